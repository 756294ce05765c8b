//! Which operations a validator takes into its pool, on a chain that runs a market.
//!
//! As with payments, this is one validator's own view and optimistic: only execution decides. An operation is tried out on
//! the newest state ([`Market::rehearse`]). What fails there is refused with its code, unless something that is pending
//! here for the same accounts could make it good. What passes is weighed together with all that is pending, and the client
//! learns for each account whether everything is sure to hold, at the present prices: by the same function of margin that
//! judges when it is executed.

use quorate_margin::{Change, Verdict};
use quorate_settlement::{Body, Market, Outlook, Reasons, Rehearsed, SignedOperation, Signer};
use quorate_types::{
    AccountId, AssetId, Commit, EntryKey, Predecessor, RejectCode, Round, StateKey, TransactionId,
    ValidatorIndex,
};

use super::prepare::{PreparedOperation, passing};
use super::unpaid::Unpaid;
use super::waiting::{PendingLanes, Place, Waiting};
use super::{Prepared, SharedMarket};
use crate::admission::{
    AdmissionError, AdmissionLimits, Authenticated, Deliveries, Reservation, Reservations,
    has_room, require_room,
};
use crate::ledger::Execution;
use crate::state::Snapshot;

/// An operation of this chain whose signatures are all good; or, on a market among other shards, a transaction that concerns these. Made without any lock, so that signatures are verified on
/// many threads before [`MarketAdmission::reserve`].
#[derive(Clone, Debug)]
pub struct AuthenticatedOperation {
    id: TransactionId,
    content: Content,
}

#[derive(Clone, Debug)]
enum Content {
    Operation(Box<Prepared>),
    Transaction(Box<Authenticated>),
}

impl AuthenticatedOperation {
    /// Decodes operations and checks form and signatures, with the operation's id and a verdict for each, in order.
    #[must_use]
    pub fn batch<'a>(
        operations: impl IntoIterator<Item = &'a [u8]>,
        snapshot: &Snapshot,
    ) -> Vec<(TransactionId, Result<Self, RejectCode>)> {
        let (rules, number) = (snapshot.rules(), snapshot.rules_number());
        let Some(of) = rules.market() else {
            return Vec::new();
        };
        let mut decoded = Vec::new();
        let mut transactions = Vec::new();
        // For each in turn, whether it is an operation.
        let mut order = Vec::new();
        for bytes in operations {
            let transaction = passing(bytes, rules, number);
            order.push(transaction.is_none());
            match transaction {
                Some(transaction) => transactions.push(transaction),
                None => decoded.push(PreparedOperation::decode(bytes, of, number)),
            }
        }
        PreparedOperation::verify(&mut decoded, snapshot, of);
        let mut operations = decoded.into_iter();
        let mut operation = || {
            let PreparedOperation { id, content } = operations.next()?;
            let authentic = content.and_then(|prepared| match prepared.fault() {
                None => Ok(Content::Operation(Box::new(prepared))),
                Some(code) => Err(code),
            });
            Some((id, authentic))
        };
        let mut transactions = transactions.into_iter();
        let mut transaction = || {
            Some(match transactions.next()? {
                Ok(formed) => {
                    let id = formed.signed.id();
                    let authentic = Authenticated::new(formed.signed, snapshot);
                    (id, authentic.map(|it| Content::Transaction(Box::new(it))))
                }
                Err((id, code)) => (id, Err(code)),
            })
        };
        let all = order.into_iter().filter_map(|is_operation| {
            if is_operation {
                operation()
            } else {
                transaction()
            }
        });
        all.map(|(id, content)| (id, content.map(|content| Self { id, content })))
            .collect()
    }

    /// The operation's id: its receipt names it.
    #[must_use]
    pub const fn id(&self) -> TransactionId {
        self.id
    }
}

/// What may be concluded about one account once an operation is pending.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AccountOutlook {
    /// The account.
    pub account: AccountId,
    /// The conclusion.
    pub outlook: Outlook,
}

/// Why an account stands where it does, with the operations that are pending here.
#[derive(Clone, Debug)]
pub struct PendingReasons {
    /// The reasons. Of the lanes that they speak of, the first ones are those of doubts.
    pub reasons: Reasons,
    /// The operations of the lanes that follow.
    pub operations: Vec<Vec<TransactionId>>,
}

/// What is pending at one validator, over the market's newest state. Numbers of lanes and debits of free balances are
/// reserved until the operation is executed or dropped; pending credits do not count.
#[derive(Debug)]
pub struct MarketAdmission {
    me: ValidatorIndex,
    limits: AdmissionLimits,
    market: SharedMarket,
    /// What passes between this shard and others, as of the last commit.
    snapshot: Snapshot,
    deliveries: Deliveries,
    reservations: Reservations,
    waiting: Waiting,
    unpaid: Unpaid,
}

impl MarketAdmission {
    /// Nothing pending at validator `me`, over a state and the market that it is of.
    #[must_use]
    pub fn new(
        me: ValidatorIndex,
        (snapshot, market): (Snapshot, SharedMarket),
        limits: AdmissionLimits,
    ) -> Self {
        Self {
            me,
            limits,
            market,
            snapshot,
            deliveries: Deliveries::default(),
            reservations: Reservations::default(),
            waiting: Waiting::default(),
            unpaid: Unpaid::default(),
        }
    }

    /// How many operations are pending.
    #[must_use]
    pub fn len(&self) -> usize {
        self.reservations.len() + self.deliveries.len()
    }

    /// Whether nothing is pending.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Whether this operation is pending.
    #[must_use]
    pub fn is_pending(&self, id: &TransactionId) -> bool {
        self.reservations.contains(id) || self.deliveries.contains(id)
    }

    /// Whether this operation is pending, and happens again if it has happened before: what keepers ask for.
    #[must_use]
    pub fn is_repeatable(&self, id: &TransactionId) -> bool {
        self.unpaid.is_repeatable(id)
    }

    /// The number that the account's next operation in `lane` must have.
    #[must_use]
    pub fn next_sequence(&self, account: &AccountId, lane: u16) -> u64 {
        let next = self.market.with(|market| next_of(market, account, lane));
        self.reservations.next_sequence(account, lane, next)
    }

    /// Admits an operation and reserves its numbers and debits. `now_round` is the validator's newest round: an operation
    /// that expires before it would be ordered too late. Gives the outlook of each account at whose owner's word it moves
    /// something, ascending; of none for operations that anybody may ask for.
    ///
    /// # Errors
    /// [`AdmissionError`]; nothing is reserved then.
    pub fn reserve(
        &mut self,
        operation: &AuthenticatedOperation,
        now_round: Round,
    ) -> Result<Vec<AccountOutlook>, AdmissionError> {
        let id = operation.id;
        if self.is_pending(&id) {
            return Err(AdmissionError::AlreadyPending);
        }
        let prepared = match &operation.content {
            Content::Operation(prepared) => prepared,
            Content::Transaction(transaction) => {
                self.reserve_transaction(transaction, now_round)?;
                return Ok(Vec::new());
            }
        };
        let signed = prepared.signed();
        let unpaid = self
            .unpaid
            .claim(&signed.operation, now_round, &self.market, &self.limits)?;
        if signed.operation.valid_until_round < now_round {
            return Err(RejectCode::Expired.into());
        }
        let signers = signed.operation.signers.iter();
        let accounts = signers.map(|signer| &signer.account);
        self.reservations.check_room(&self.limits, accounts)?;
        let market = self.market.clone();
        let (reserved, changes, outlooks) = market.with(|market| {
            let reserved = self.judge(market, signed)?;
            let changes = self.rehearse(market, signed)?;
            let outlooks = self.weigh(market, id, signed, &changes)?;
            Ok::<_, RejectCode>((reserved, changes, outlooks))
        })?;
        self.reservations.add(id, reserved);
        for rehearsed in changes {
            for (place, change) in placed(id, signed, &rehearsed) {
                self.waiting.add(rehearsed.account, place, change);
            }
        }
        if let Some(claim) = unpaid {
            self.unpaid.add(id, claim);
        }
        Ok(outlooks)
    }

    /// Admits a transaction that concerns other shards.
    fn reserve_transaction(
        &mut self,
        authenticated: &Authenticated,
        now_round: Round,
    ) -> Result<(), AdmissionError> {
        let (signed, content) = (authenticated.signed(), authenticated.content());
        let (id, transaction) = (signed.id(), &signed.transaction);
        let quorate_types::Body::Send {
            from: account,
            destination,
            asset,
            amount,
            ..
        } = transaction.body
        else {
            let (state, limits) = (&self.snapshot, &self.limits);
            return self.deliveries.reserve(state, limits, id, content);
        };
        if transaction.valid_until_round < now_round {
            return Err(RejectCode::Expired.into());
        }
        self.reservations.check_room(&self.limits, [&account])?;
        if !self.snapshot.rules().has_asset(asset) {
            return Err(RejectCode::NoAsset.into());
        }
        let signer = Signer {
            account,
            lane: transaction.lane,
            sequence: transaction.sequence,
        };
        let market = self.market.clone();
        let reserved = market.with(|market| {
            self.require_before(market, &transaction.dependencies)?;
            self.judge_signer(market, &signer, vec![(asset, amount)])
        })?;
        // After its number: one that was executed and comes again must not be told to try later.
        require_room(&self.snapshot, destination)?;
        self.reservations.add(id, vec![reserved]);
        Ok(())
    }

    /// Why an account stands where it does, with all that is pending here.
    ///
    /// # Errors
    /// As [`Market::reasons`].
    pub fn reasons(&self, account: AccountId) -> Result<PendingReasons, RejectCode> {
        let pending = self.waiting.of(&account);
        let mut reasons = self
            .market
            .with(|market| market.reasons(account, &pending.lanes))?;
        reasons.outlook = sobered(reasons.outlook, &pending);
        Ok(PendingReasons {
            reasons,
            operations: pending.operations,
        })
    }

    /// Follows the ledger, as [`Admission::settle`](crate::Admission::settle) does.
    pub fn settle(&mut self, commit: &Commit, execution: &Execution) {
        self.snapshot = execution.snapshot.clone();
        let market = self.market.clone();
        market.with(|market| {
            let next = |account: &AccountId, lane: u16| next_of(market, account, lane);
            let mut receipts = execution.receipts.iter();
            for block in &commit.blocks {
                let count = usize::try_from(block.transaction_count()).unwrap_or(usize::MAX);
                for receipt in receipts.by_ref().take(count) {
                    if block.author() == self.me {
                        self.deliveries.remove(&receipt.transaction);
                        self.reservations.remove(&receipt.transaction, next);
                        self.waiting.remove(&receipt.transaction);
                        self.unpaid.remove(&receipt.transaction);
                    }
                }
            }
            for (key, _) in &execution.changes {
                if let StateKey::Market(EntryKey::Account(id)) = key {
                    for gone in self.reservations.release_taken(id, next) {
                        self.waiting.remove(&gone);
                    }
                }
            }
        });
    }

    /// Releases an operation that will not be proposed any more.
    pub fn dropped(&mut self, id: &TransactionId) {
        if self.deliveries.remove(id) {
            return;
        }
        let market = self.market.clone();
        market.with(|market| {
            let next = |account: &AccountId, lane: u16| next_of(market, account, lane);
            self.reservations.remove(id, next);
        });
        self.waiting.remove(id);
        self.unpaid.remove(id);
    }

    /// What an operation would change in the margin of its principals; `None` where that depends on what is pending.
    fn rehearse(
        &self,
        market: &mut Market,
        signed: &SignedOperation,
    ) -> Result<Vec<Rehearsed>, RejectCode> {
        let principals = signed.principals();
        let is_busy = principals
            .iter()
            .any(|account| self.reservations.of(account).is_some() || self.waiting.has(account));
        let rehearsed = if is_busy {
            market.rehearse(signed)
        } else {
            market.rehearse_alone(signed)
        };
        match rehearsed {
            Ok(rehearsed) => Ok(rehearsed),
            Err(code) => {
                if !is_busy && !self.unpaid.may_mend(market, &signed.operation.body, code) {
                    return Err(code);
                }
                let principals = principals.into_iter();
                let unknown = principals.map(|account| Rehearsed {
                    account,
                    changes: vec![None],
                });
                Ok(unknown.collect())
            }
        }
    }

    /// The outlook of all principals, if the operation can pass its test of margin at all.
    fn weigh(
        &self,
        market: &mut Market,
        id: TransactionId,
        signed: &SignedOperation,
        changes: &[Rehearsed],
    ) -> Result<Vec<AccountOutlook>, RejectCode> {
        let is_batch = matches!(signed.operation.body, Body::FillBatch { .. });
        let mut outlooks = Vec::with_capacity(changes.len());
        for rehearsed in changes {
            let account = rehearsed.account;
            if market.account(&account).is_none() {
                continue;
            }
            let pending = self.waiting.of(&account);
            if let [Some(change)] = rehearsed.changes.as_slice()
                && !pending.has_unknown
            {
                market.require_hope(account, signed, change, &pending.lanes)?;
            }
            let mut pending = self.waiting.with(&account, placed(id, signed, rehearsed));
            let outlook = match market.outlook(account, &pending.lanes) {
                // More than margin is computed for. Each fill is judged when its turn has come: no client holds up a venue's batches.
                Err(_) if is_batch => {
                    pending.has_unknown = true;
                    let Ok(alone) = market.outlook(account, &[]) else {
                        continue;
                    };
                    alone
                }
                other => other?,
            };
            outlooks.push(AccountOutlook {
                account,
                outlook: sobered(outlook, &pending),
            });
        }
        Ok(outlooks)
    }

    /// Numbers and free balances, with what is pending taken off; gives what to reserve.
    fn judge(
        &self,
        market: &Market,
        signed: &SignedOperation,
    ) -> Result<Vec<Reservation>, RejectCode> {
        let operation = &signed.operation;
        self.require_before(market, &operation.dependencies)?;
        let mut reservations = Vec::with_capacity(operation.signers.len());
        for signer in &operation.signers {
            let account = market.account(&signer.account);
            let opens = matches!(operation.body, Body::CreateAccount { .. });
            match account {
                Some(_) if opens => return Err(RejectCode::AccountExists),
                None if !opens => return Err(RejectCode::NoAccount),
                None if operation.body.opens() != Some(signer.account) => {
                    return Err(RejectCode::KeyScope);
                }
                None if signer.lane != 0 => return Err(RejectCode::BadSequence),
                _ => {}
            }
            let debits = debit_of(&operation.body).into_iter().collect();
            reservations.push(self.judge_signer(market, signer, debits)?);
            if let Body::FillBatch { sequence, .. } = &operation.body {
                let next = account.map_or(0, |account| account.venue_sequence);
                // What waits here may bring those before it.
                let pending = self.reservations.of(&signer.account);
                if *sequence < next || (*sequence > next && pending.is_none()) {
                    return Err(RejectCode::VenueSequenceGap);
                }
            }
        }
        Ok(reservations)
    }

    /// That all is executed, or waits here and so comes before, that something depends on.
    fn require_before(
        &self,
        market: &Market,
        dependencies: &[Predecessor],
    ) -> Result<(), RejectCode> {
        let is_before = |of: &Predecessor| {
            let next = next_of(market, &of.account, of.lane);
            of.sequence < self.reservations.next_sequence(&of.account, of.lane, next)
        };
        if dependencies.iter().all(is_before) {
            Ok(())
        } else {
            Err(RejectCode::DependencyMissing)
        }
    }

    /// A signer's number, and what is taken from its free balances.
    fn judge_signer(
        &self,
        market: &Market,
        signer: &Signer,
        debits: Vec<(AssetId, u128)>,
    ) -> Result<Reservation, RejectCode> {
        let account = market.account(&signer.account);
        let pending = self.reservations.of(&signer.account);
        let next = account.map_or(0, |account| account.next_sequence(signer.lane));
        let expected = (self.reservations).next_sequence(&signer.account, signer.lane, next);
        if signer.sequence != expected {
            return Err(RejectCode::BadSequence);
        }
        let used = account.map_or(0, |account| account.lanes.len());
        let is_used = |lane| account.is_some_and(|account| account.lanes.contains_key(&lane));
        if !has_room(used, is_used, pending, signer.lane) {
            return Err(RejectCode::TooManyLanes);
        }
        for (asset, amount) in &debits {
            let free = account.map_or(0, |account| account.free_of(*asset));
            let reserved = pending.map_or(0, |pending| pending.debit(*asset));
            let total = reserved.checked_add(*amount).ok_or(RejectCode::Overflow)?;
            if total > free {
                return Err(RejectCode::InsufficientFree);
            }
        }
        Ok(Reservation {
            account: signer.account,
            lane: signer.lane,
            sequence: signer.sequence,
            debits,
        })
    }
}

/// Where an operation's changes of an account stand among those that wait. Fills stand alone, as each is judged alone.
fn placed<'a>(
    operation: TransactionId,
    signed: &SignedOperation,
    of: &'a Rehearsed,
) -> impl Iterator<Item = (Place, Option<Change>)> + use<'a> {
    let is_batch = matches!(signed.operation.body, Body::FillBatch { .. });
    let mut signers = signed.operation.signers.iter();
    let signer = signers.find(|signer| signer.account == of.account && !is_batch);
    let number = signer.map(|signer| (signer.lane, signer.sequence));
    let changes = of.changes.iter().cloned().enumerate();
    changes.map(move |(part, change)| {
        let place = Place {
            number,
            operation,
            part,
        };
        (place, change)
    })
}

/// Nothing is sure to hold beside what cannot be told yet.
fn sobered(outlook: Outlook, pending: &PendingLanes) -> Outlook {
    let verdict = match outlook.verdict {
        Verdict::MustHold if pending.has_unknown => Verdict::Open,
        verdict => verdict,
    };
    Outlook { verdict, ..outlook }
}

/// What an operation takes from its signer's free balances.
const fn debit_of(body: &Body) -> Option<(AssetId, u128)> {
    match body {
        Body::Post { asset, amount }
        | Body::Withdraw { asset, amount, .. }
        | Body::Transfer { asset, amount, .. } => Some((*asset, *amount)),
        _ => None,
    }
}

/// The state's next number of a lane.
fn next_of(market: &Market, account: &AccountId, lane: u16) -> u64 {
    let account = market.account(account);
    account.map_or(0, |account| account.next_sequence(lane))
}
