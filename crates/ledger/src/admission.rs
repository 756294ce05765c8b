//! Which transactions a validator takes into its pool.
//!
//! Admission is one validator's own view and optimistic: it reserves numbers and balances for what is pending *here*, so
//! that honest clients of one validator never see their transactions fail when ordered. Only execution decides.

mod deliveries;
mod pending;

use quorate_crossing::AtomicStatus;
use quorate_crossing::limits::EXPIRY_AHEAD_MAX;
use quorate_types::{
    AccountId, AssetId, Body, Commit, Epoch, Predecessor, RejectCode, Round, SignedTransaction,
    StateKey, Transaction, TransactionId, ValidatorIndex,
};

pub(crate) use self::deliveries::{Deliveries, require_room};
pub(crate) use self::pending::{Reservation, Reservations, has_room};
use crate::duties::epochs::is_stopped;
use crate::ledger::Execution;
use crate::peers::Content;
use crate::prepare::{is_known, signer_of};
use crate::signatures::are_signed_by;
use crate::state::Snapshot;

/// A transaction of this chain, signed by the owner of its account, or a delivery, which its certificate proves. Made without any
/// lock, so that signatures are verified on many threads before [`Admission::reserve`].
#[derive(Clone, Debug)]
pub struct Authenticated {
    signed: SignedTransaction,
    content: Content,
}

impl Authenticated {
    /// Checks form and signature.
    ///
    /// # Errors
    /// A code of [`Rules::check_form`](crate::Rules::check_form), 2001 or 1002.
    pub fn new(signed: SignedTransaction, snapshot: &Snapshot) -> Result<Self, RejectCode> {
        let mut verdicts = Self::batch(vec![signed], snapshot);
        verdicts.pop().unwrap_or(Err(RejectCode::BadEncoding))
    }

    /// [`Authenticated::new`] for many, for much less than one by one, with a verdict on each in order.
    #[must_use]
    pub fn batch(
        signed: Vec<SignedTransaction>,
        snapshot: &Snapshot,
    ) -> Vec<Result<Self, RejectCode>> {
        let owners: Vec<_> = signed
            .iter()
            .map(|signed| {
                snapshot.rules().check_form(signed)?;
                if !is_known(&signed.transaction.body, snapshot.rules_number()) {
                    return Err(RejectCode::BadEncoding);
                }
                if let Body::Deliver { .. } = signed.transaction.body {
                    return Ok(None);
                }
                let owner = signer_of(snapshot, signed);
                owner.map(Some).ok_or(RejectCode::NoAccount)
            })
            .collect();
        let known: Vec<_> = signed
            .iter()
            .zip(&owners)
            .filter_map(|(signed, owner)| Some((signed, owner.ok()??)))
            .collect();
        let mut valid = are_signed_by(&known, snapshot.rules().known_keys()).into_iter();
        signed
            .into_iter()
            .zip(owners)
            .map(|(signed, owner)| {
                if owner?.is_some() && valid.next() != Some(true) {
                    return Err(RejectCode::BadSignature);
                }
                // Last, for it may take a hundred times as long.
                let content = snapshot.rules().check_content(&signed, snapshot)?;
                Ok(Self { signed, content })
            })
            .collect()
    }

    /// The transaction.
    #[must_use]
    pub const fn signed(&self) -> &SignedTransaction {
        &self.signed
    }

    /// What it holds besides its own fields.
    pub(crate) const fn content(&self) -> &Content {
        &self.content
    }

    /// The transaction.
    #[must_use]
    pub fn into_signed(self) -> SignedTransaction {
        self.signed
    }
}

/// How much may be pending.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AdmissionLimits {
    /// Most pending transactions of one account: a client that sends faster than commits come waits for them.
    pub per_account: usize,
    /// Most pending transactions together: some seconds of a full pipeline, at a few hundred bytes each.
    pub total: usize,
    /// Most pending deliveries of one other shard: some commits' worth of messages on their way. One that doubles these is taken besides.
    pub per_shard: usize,
}

impl Default for AdmissionLimits {
    fn default() -> Self {
        Self {
            per_account: 4_096,
            total: 262_144,
            per_shard: 8,
        }
    }
}

/// Why a transaction is not admitted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AdmissionError {
    /// Execution would reject it.
    #[error("{0}")]
    Rejected(RejectCode),
    /// It is pending already.
    #[error("the transaction is pending already")]
    AlreadyPending,
    /// The account has as many pending transactions as it may. Try again after the next commit.
    #[error("{limit} transactions of the account are pending, as many as may be")]
    AccountFull {
        /// The limit.
        limit: usize,
    },
    /// As many transactions are pending as may be. Try again after the next commit.
    #[error("{limit} transactions are pending, as many as may be")]
    Full {
        /// The limit.
        limit: usize,
    },
}

impl From<RejectCode> for AdmissionError {
    fn from(code: RejectCode) -> Self {
        Self::Rejected(code)
    }
}

/// What is pending at one validator, over the newest state. Debits and numbers are reserved until the transaction is
/// executed or dropped; pending credits do not count.
#[derive(Clone, Debug)]
pub struct Admission {
    me: ValidatorIndex,
    limits: AdmissionLimits,
    snapshot: Snapshot,
    /// Of the committee that this validator began in.
    first_epoch: Epoch,
    reservations: Reservations,
    deliveries: Deliveries,
}

impl Admission {
    /// Nothing pending at validator `me`.
    #[must_use]
    pub fn new(me: ValidatorIndex, snapshot: Snapshot, limits: AdmissionLimits) -> Self {
        Self {
            me,
            limits,
            snapshot,
            first_epoch: Epoch::default(),
            reservations: Reservations::default(),
            deliveries: Deliveries::default(),
        }
    }

    /// For a committee whose term begins with the next commit: the state does not know of it yet.
    #[must_use]
    pub const fn from_epoch(mut self, epoch: Epoch) -> Self {
        self.first_epoch = epoch;
        self
    }

    /// The state that pending transactions are judged over.
    #[must_use]
    pub const fn snapshot(&self) -> &Snapshot {
        &self.snapshot
    }

    /// How many transactions are pending.
    #[must_use]
    pub fn len(&self) -> usize {
        self.reservations.len() + self.deliveries.len()
    }

    /// Whether this transaction is pending.
    #[must_use]
    pub fn is_pending(&self, id: &TransactionId) -> bool {
        self.reservations.contains(id) || self.deliveries.contains(id)
    }

    /// Whether nothing is pending.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The number that the account's next transaction in `lane` must have.
    #[must_use]
    pub fn next_sequence(&self, account: &AccountId, lane: u16) -> u64 {
        let next = next_of(&self.snapshot, account, lane);
        self.reservations.next_sequence(account, lane, next)
    }

    /// [`Authenticated::new`] and [`Admission::reserve`].
    ///
    /// # Errors
    /// Theirs.
    pub fn admit(
        &mut self,
        signed: SignedTransaction,
        now_round: Round,
    ) -> Result<Authenticated, AdmissionError> {
        let authenticated = Authenticated::new(signed, &self.snapshot)?;
        self.reserve(&authenticated, now_round)?;
        Ok(authenticated)
    }

    /// Admits a transaction and reserves its number and debits. `now_round` is the validator's newest round: a
    /// transaction that expires before it would be ordered too late.
    ///
    /// # Errors
    /// [`AdmissionError`]; nothing is reserved then.
    pub fn reserve(
        &mut self,
        authenticated: &Authenticated,
        now_round: Round,
    ) -> Result<(), AdmissionError> {
        let Authenticated { signed, content } = authenticated;
        let (id, transaction) = (signed.id(), &signed.transaction);
        if self.is_pending(&id) {
            return Err(AdmissionError::AlreadyPending);
        }
        let Some(account) = transaction.body.signer() else {
            let (state, limits) = (&self.snapshot, &self.limits);
            return self.deliveries.reserve(state, limits, id, content);
        };
        let debits = self.judge(transaction, content, account, now_round)?;
        self.reservations.check_room(&self.limits, [&account])?;
        let reservation = Reservation {
            account,
            lane: transaction.lane,
            sequence: transaction.sequence,
            debits,
        };
        self.reservations.add(id, vec![reservation]);
        Ok(())
    }

    /// Follows the ledger: takes over its state, and releases what own blocks carried and what can no longer be executed
    /// because its number is taken. To be called with every commit, in order.
    ///
    /// Receipts for the blocks of others release nothing by themselves: another validator may order a pending
    /// transaction with a forged signature or before its time, and the own copy is still good.
    pub fn settle(&mut self, commit: &Commit, execution: &Execution) {
        self.snapshot = execution.snapshot.clone();
        let mut receipts = execution.receipts.iter();
        for block in &commit.blocks {
            let count = usize::try_from(block.transaction_count()).unwrap_or(usize::MAX);
            for receipt in receipts.by_ref().take(count) {
                if block.author() == self.me {
                    self.dropped(&receipt.transaction);
                }
            }
        }
        for (key, _) in &execution.changes {
            if let StateKey::Account(id) = key {
                self.release_taken(id);
            }
        }
    }

    /// Releases a transaction that will not be proposed any more.
    pub fn dropped(&mut self, id: &TransactionId) {
        if self.deliveries.remove(id) {
            return;
        }
        let next = |account: &AccountId, lane: u16| next_of(&self.snapshot, account, lane);
        self.reservations.remove(id, next);
    }

    /// Releases all of an account's reservations whose numbers the state has gone past.
    fn release_taken(&mut self, id: &AccountId) {
        let next = |account: &AccountId, lane: u16| next_of(&self.snapshot, account, lane);
        self.reservations.release_taken(id, next);
    }

    /// The checks of execution after form and signature, with what is pending taken off; gives the debits to reserve.
    fn judge(
        &self,
        transaction: &Transaction,
        content: &Content,
        signer: AccountId,
        now_round: Round,
    ) -> Result<Vec<(AssetId, u128)>, RejectCode> {
        let account = self.snapshot.account(&signer);
        match (&transaction.body, account) {
            (Body::CreateAccount { .. }, Some(_)) => return Err(RejectCode::AccountExists),
            (Body::CreateAccount { .. }, None) if transaction.lane != 0 => {
                return Err(RejectCode::BadSequence);
            }
            (Body::CreateAccount { .. }, None) if !self.snapshot.rules().opens_for_nothing() => {
                return Err(RejectCode::InsufficientFree);
            }
            (Body::CreateAccount { .. }, None) => {}
            (_, None) => return Err(RejectCode::NoAccount),
            _ => {}
        }
        if transaction.sequence != self.next_sequence(&signer, transaction.lane) {
            return Err(RejectCode::BadSequence);
        }
        let pending = self.reservations.of(&signer);
        let used = account.map_or(0, |account| account.lanes.len());
        let is_used = |lane| account.is_some_and(|account| account.lanes.contains_key(&lane));
        if !has_room(used, is_used, pending, transaction.lane) {
            return Err(RejectCode::TooManyLanes);
        }
        if transaction.valid_until_round < now_round {
            return Err(RejectCode::Expired);
        }
        if transaction.sequence == u64::MAX {
            return Err(RejectCode::Overflow);
        }
        // What waits here comes before it: a block takes transactions in the order in which they were admitted.
        let is_before = |of: &Predecessor| of.sequence < self.next_sequence(&of.account, of.lane);
        if !transaction.dependencies.iter().all(is_before) {
            return Err(RejectCode::DependencyMissing);
        }
        let rules = self.snapshot.rules();
        let now = (self.snapshot.rules_number(), self.epoch());
        let fee = rules.fee(&transaction.body, content, now);
        if fee > transaction.max_fee {
            return Err(RejectCode::FeeCap);
        }
        let (asset, amount) = match transaction.body {
            Body::CreateAccount { .. } | Body::Deliver { .. } => return Ok(Vec::new()),
            Body::Transfer {
                to, asset, amount, ..
            } => {
                if rules.has_asset(asset) {
                    self.snapshot.account(&to).ok_or(RejectCode::NoAccount)?;
                }
                (asset, amount)
            }
            Body::OpenAccount {
                owner,
                sub,
                asset,
                amount,
                ..
            } => {
                let opened = AccountId::derive(&owner, sub);
                if self.snapshot.account(&opened).is_some() {
                    return Err(RejectCode::AccountExists);
                }
                (asset, amount)
            }
            Body::Send {
                destination,
                asset,
                amount,
                ..
            } => {
                require_room(&self.snapshot, destination)?;
                (asset, amount)
            }
            Body::SubmitAtomic { .. } | Body::CancelAtomic { .. } => {
                self.judge_atomic(content, signer, fee)?;
                (rules.fee_asset(), 0)
            }
        };
        if !rules.has_asset(asset) {
            return Err(RejectCode::NoAsset);
        }
        let debits = rules.debits(asset, amount, fee)?;
        for (asset, sum) in &debits {
            let free = account.map_or(0, |account| account.free_of(*asset));
            let reserved = pending.map_or(0, |pending| pending.debit(*asset));
            let total = reserved.checked_add(*sum).ok_or(RejectCode::Overflow)?;
            if total > free {
                return Err(RejectCode::InsufficientFree);
            }
        }
        Ok(debits)
    }

    /// The epoch of the next commit, as far as is known here.
    fn epoch(&self) -> Epoch {
        let sealed = self.snapshot.sealed().map(|sealed| sealed.supply.epoch);
        sealed.unwrap_or_default().max(self.first_epoch)
    }

    /// Refuses an atomic transaction, or its cancel, that this shard would refuse, and one whose debits here are not covered now,
    /// once `signer` has paid the fee.
    fn judge_atomic(
        &self,
        content: &Content,
        signer: AccountId,
        fee: u128,
    ) -> Result<(), RejectCode> {
        let rules = self.snapshot.rules();
        let own = rules.shard();
        let (transaction, submitted) = match content {
            Content::Atomic(atomic) => (&atomic.transaction, true),
            Content::Cancel(cancel) => (&cancel.signed.transaction, false),
            Content::Plain | Content::Delivery(_) => return Err(RejectCode::BadEncoding),
        };
        let votes = transaction.voters().any(|voter| voter.shard == own);
        if transaction.decider != own && !(submitted && votes) {
            return Err(RejectCode::AtomicElsewhere);
        }
        let ahead = transaction.expiry.0.checked_sub(self.epoch().0);
        // A voter in a later epoch can make one known whose expiry is too far ahead here: a cancel is what ends it.
        let has_heard = || {
            let place = AtomicStatus::key(own, own, transaction.id());
            self.snapshot.prove(&StateKey::Crossing(place)).0.is_some()
        };
        if ahead.is_none_or(|ahead| ahead > EXPIRY_AHEAD_MAX && (submitted || !has_heard())) {
            return Err(RejectCode::AtomicExpired);
        }
        // What a stopped shard decides may be held for ever, and what it is credited be lost. A cancel only frees.
        let parts = transaction.participants.iter().map(|part| part.shard);
        let mut shards = parts.chain([transaction.decider]);
        if submitted && shards.any(|shard| is_stopped(&self.snapshot, shard)) {
            return Err(RejectCode::ChannelFull);
        }
        let part = transaction.participant(own).filter(|_| submitted);
        for leg in part.map_or(&[][..], |part| part.debits.as_slice()) {
            let account = self.snapshot.account(&leg.account());
            let account = account.ok_or(RejectCode::NoAccount)?;
            let pays_fee = leg.account() == signer && leg.asset == rules.fee_asset();
            let fee = if pays_fee { fee } else { 0 };
            if account.free_of(leg.asset).saturating_sub(fee) < leg.amount {
                return Err(RejectCode::InsufficientFree);
            }
        }
        Ok(())
    }
}

/// The state's next number of a lane.
fn next_of(snapshot: &Snapshot, account: &AccountId, lane: u16) -> u64 {
    let account = snapshot.account(account);
    account.map_or(0, |account| account.next_sequence(lane))
}
