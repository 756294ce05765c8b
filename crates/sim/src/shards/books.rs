//! The oracle: books of its own on every shard, kept from what was ordered there.
//!
//! It reads ordered transactions and whether each was applied, and works out by the plain rules SH11 to SH17 what every
//! shard must then have: who owns what, what is held, what was said to whom and how far each transaction is. It shares the form
//! of transactions with the engines and none of their rules, and its messages never travel: of a delivery it takes only which
//! messages it brings, and knows what they say.
//!
//! Balances of the fees' asset are left out, so that it need not know what a refusal costs. It is what margin is in as well: whether a
//! market has margin for a trade, the books take from its receipts.

mod atomic;
mod beacon;

use quorate_crossing::{
    AtomicId, AtomicStatus, AtomicTransaction, Bundle, Cancel, Flow, Outcome, SignedAtomic,
};
use quorate_settlement::{Body as MarketBody, SignedOperation};
use quorate_types::{
    AccountId, AssetId, Body, Decode, Epoch, Genesis, MarketEvent, Outcome as Applied, Receipt,
    ShardId, SignedTransaction, SortedMap, SortedSet,
};

use crate::shards::setup::FEES;
pub(crate) use beacon::BeaconBook;

/// Something that one shard says to another.
#[derive(Clone, Debug)]
enum Said {
    /// Vote on this.
    Prepare(AtomicId),
    Vote {
        on: AtomicId,
        yes: bool,
        /// It came from a client, and brings the transaction along.
        brings: bool,
    },
    Decision {
        on: AtomicId,
        outcome: Outcome,
        /// Until when whoever does not know it remembers it.
        expiry: Epoch,
    },
    Payments {
        asset: AssetId,
        payments: Vec<Payment>,
        /// What nobody could take comes back.
        is_back: bool,
    },
}

#[derive(Clone, Copy, Debug)]
struct Payment {
    from: AccountId,
    to: AccountId,
    amount: u128,
}

/// What one shard must have.
#[derive(Clone, Debug, Default)]
pub(crate) struct Book {
    epoch: Epoch,
    accounts: SortedSet<AccountId>,
    free: SortedMap<(AccountId, AssetId), u128>,
    /// Paid to accounts that are not there.
    kept: SortedMap<(AccountId, AssetId), u128>,
    pub(crate) flows: SortedMap<(AssetId, ShardId), Flow>,
    /// Of the transactions that it decides or has a part in, those that it remembers.
    pub(crate) standings: SortedMap<AtomicId, AtomicStatus>,
    /// How many messages it has consumed of each other shard.
    pub(crate) consumed: SortedMap<ShardId, u64>,
    /// What was sent in this commit: one message for each shard and asset, and one for what is to be posted there.
    sending: SortedMap<(ShardId, AssetId, bool), Vec<Payment>>,
    /// Lots that accounts have, on a market: of each trade that was paid for.
    pub(crate) lots: SortedMap<AccountId, i64>,
}

impl Book {
    pub(crate) fn free(&self, account: AccountId, asset: AssetId) -> u128 {
        self.free.get(&(account, asset)).copied().unwrap_or(0)
    }

    /// Changes what an account can spend. What cannot be is left to show as a difference.
    fn shift(&mut self, account: AccountId, asset: AssetId, more: u128, less: u128) {
        if asset != FEES {
            let free = self.free.entry((account, asset)).or_default();
            *free = free.wrapping_add(more).wrapping_sub(less);
        }
    }

    /// Opens an account, and pays it what was kept for it.
    fn open(&mut self, account: AccountId) {
        self.accounts.insert(account);
        for ((to, asset), amount) in std::mem::take(&mut self.kept) {
            self.pay(to, asset, amount);
        }
    }

    /// Pays an account, or keeps the money until there is such an account.
    fn pay(&mut self, account: AccountId, asset: AssetId, amount: u128) {
        if self.accounts.contains(&account) {
            self.shift(account, asset, amount, 0);
        } else {
            *self.kept.entry((account, asset)).or_default() += amount;
        }
    }

    fn flow(&mut self, asset: AssetId, peer: ShardId) -> &mut Flow {
        self.flows.entry((asset, peer)).or_default()
    }
}

/// Something that was ordered.
pub(crate) enum Asked {
    Transaction(Box<SignedTransaction>),
    /// What a market has operations of its own for.
    Operation(Box<SignedOperation>),
}

impl Asked {
    pub(crate) fn read(bytes: &[u8]) -> Option<Self> {
        if let Ok(signed) = SignedTransaction::from_bytes(bytes) {
            return Some(Self::Transaction(Box::new(signed)));
        }
        let signed = SignedOperation::from_bytes(bytes).ok()?;
        Some(Self::Operation(Box::new(signed)))
    }

    pub(crate) fn transaction(&self) -> Option<&SignedTransaction> {
        match self {
            Self::Transaction(signed) => Some(signed),
            Self::Operation(_) => None,
        }
    }
}

/// What was ordered, and what came of it.
pub(crate) type Ordered<'a> = (Asked, &'a Receipt);

/// The books on all shards.
#[derive(Clone, Debug)]
pub(crate) struct Books {
    /// Most transactions that a shard remembers in either role.
    room: usize,
    /// Most balances that one delivery may change.
    changes: usize,
    transactions: SortedMap<AtomicId, AtomicTransaction>,
    /// Those whose trade a market has refused.
    refused: SortedSet<AtomicId>,
    shards: SortedMap<ShardId, Book>,
    /// All that was ever said, by who said it to whom.
    said: SortedMap<(ShardId, ShardId), Vec<Said>>,
}

impl Books {
    pub(crate) fn new<'a>(
        (room, changes): (usize, usize),
        all: impl Iterator<Item = &'a Genesis>,
    ) -> Self {
        let shards = all.map(|genesis| {
            let mut book = Book {
                epoch: genesis.epoch,
                ..Book::default()
            };
            for first in &genesis.allocations {
                let account = AccountId::derive(&first.owner, first.sub);
                book.accounts.insert(account);
                book.shift(account, first.asset, first.amount, 0);
            }
            (genesis.shard, book)
        });
        Self {
            room,
            changes,
            transactions: SortedMap::new(),
            refused: SortedSet::new(),
            shards: shards.collect(),
            said: SortedMap::new(),
        }
    }

    pub(crate) fn of(&self, shard: ShardId) -> &Book {
        &self.shards[&shard]
    }

    fn at(&mut self, shard: ShardId) -> &mut Book {
        self.shards.get_mut(&shard).expect("every shard has a book")
    }

    /// All atomic transactions that anybody has heard of.
    pub(crate) const fn transactions(&self) -> &SortedMap<AtomicId, AtomicTransaction> {
        &self.transactions
    }

    /// How many messages there are from one shard to another, with those that wait for room.
    pub(crate) fn said(&self, from: ShardId, to: ShardId) -> u64 {
        self.said
            .get(&(from, to))
            .map_or(0, |said| said.len() as u64)
    }

    fn say(&mut self, from: ShardId, to: ShardId, what: Said) {
        self.said.entry((from, to)).or_default().push(what);
    }

    /// Follows a commit that a committee of `epoch` ordered.
    pub(crate) fn follow(&mut self, shard: ShardId, epoch: Epoch, ordered: &[Ordered<'_>]) {
        if epoch > self.at(shard).epoch {
            self.enter(shard, epoch);
        }
        for (asked, receipt) in ordered {
            match &receipt.outcome {
                Applied::Rejected { .. } => continue,
                Applied::Applied { .. } => {}
                Applied::Market { events, .. } => {
                    let refused = events.iter().filter_map(|event| match event {
                        MarketEvent::Refused { order, .. } => Some(AtomicId(*order)),
                        _ => None,
                    });
                    self.refused.extend(refused);
                }
            }
            match asked {
                Asked::Transaction(signed) => self.apply(shard, &signed.transaction.body),
                Asked::Operation(signed) => self.operate(shard, signed),
            }
        }
        let sending = std::mem::take(&mut self.at(shard).sending);
        for ((to, asset, _), payments) in sending {
            let payments = Said::Payments {
                asset,
                payments,
                is_back: false,
            };
            self.say(shard, to, payments);
        }
    }

    fn apply(&mut self, shard: ShardId, body: &Body) {
        match body {
            Body::CreateAccount { owner, sub } => {
                self.at(shard).open(AccountId::derive(owner, *sub));
            }
            Body::OpenAccount {
                from,
                owner,
                sub,
                asset,
                amount,
            } => {
                let account = AccountId::derive(owner, *sub);
                let book = self.at(shard);
                book.open(account);
                book.shift(*from, *asset, 0, *amount);
                book.shift(account, *asset, *amount, 0);
            }
            Body::Transfer {
                from,
                to,
                asset,
                amount,
            } => {
                self.at(shard).shift(*from, *asset, 0, *amount);
                self.at(shard).shift(*to, *asset, *amount, 0);
            }
            Body::Send {
                from,
                destination,
                to,
                asset,
                amount,
                post,
                ..
            } => {
                let book = self.at(shard);
                book.shift(*from, *asset, 0, *amount);
                book.flow(*asset, *destination).sent += amount;
                let heading = (*destination, *asset, *post);
                let sending = book.sending.entry(heading).or_default();
                sending.push(Payment {
                    from: *from,
                    to: *to,
                    amount: *amount,
                });
            }
            Body::Deliver { bundle, .. } => {
                let bundle = Bundle::from_bytes(bundle).expect("it was applied");
                let end = bundle.range.start + bundle.parcels.len() as u64;
                self.consume(shard, bundle.head.source, end);
            }
            Body::SubmitAtomic { atomic, .. } => {
                let signed = SignedAtomic::from_bytes(atomic).expect("it was applied");
                let id = signed.id();
                self.transactions.insert(id, signed.transaction);
                self.submit(shard, id);
            }
            Body::CancelAtomic { cancel, .. } => {
                let signed = Cancel::from_bytes(cancel).expect("it was applied").signed;
                let id = signed.id();
                self.transactions.insert(id, signed.transaction);
                self.cancel(shard, id);
            }
        }
    }

    /// What happens on a market alone. Nothing but the quote asset can stand behind positions there.
    fn operate(&mut self, shard: ShardId, signed: &SignedOperation) {
        let operation = &signed.operation;
        match (&operation.body, operation.signers.first()) {
            (MarketBody::CreateAccount { owner, sub }, _) => {
                self.at(shard).open(AccountId::derive(owner, *sub));
            }
            (MarketBody::Transfer { to, asset, amount }, Some(from)) => {
                self.at(shard).shift(from.account, *asset, 0, *amount);
                self.at(shard).shift(*to, *asset, *amount, 0);
            }
            _ => {}
        }
    }

    /// Consumes the messages of a shard before `end` that were not consumed before, until they could change too many balances.
    fn consume(&mut self, shard: ShardId, source: ShardId, end: u64) {
        let start = *self.at(shard).consumed.entry(source).or_default();
        let mut room = self.changes;
        let said = self
            .said
            .get(&(source, shard))
            .map_or(&[][..], Vec::as_slice);
        let fresh = said
            .iter()
            .zip(0..)
            .filter(|(_, at)| (start..end).contains(at));
        let fresh = fresh.map(|(said, _)| said.clone()).take_while(|said| {
            let changes = match said {
                Said::Payments { payments, .. } => payments.len(),
                // Sixteen legs that pay, and sixteen that are paid.
                _ => 32,
            };
            let fits = changes <= room;
            room = room.saturating_sub(changes);
            fits
        });
        let fresh: Vec<Said> = fresh.collect();
        self.at(shard)
            .consumed
            .insert(source, start + fresh.len() as u64);
        for said in fresh {
            match said {
                Said::Prepare(id) => self.prepare(shard, id),
                Said::Vote { on, yes, brings } => self.count(shard, source, on, yes, brings),
                Said::Decision {
                    on,
                    outcome,
                    expiry,
                } => self.learn_decision(shard, source, on, outcome, expiry),
                Said::Payments {
                    asset,
                    payments,
                    is_back,
                } => self.take_payments(shard, source, asset, &payments, is_back),
            }
        }
    }

    fn take_payments(
        &mut self,
        shard: ShardId,
        source: ShardId,
        asset: AssetId,
        payments: &[Payment],
        is_back: bool,
    ) {
        let book = self.at(shard);
        let mut back = Vec::new();
        for payment in payments {
            book.flow(asset, source).received += payment.amount;
            if is_back || book.accounts.contains(&payment.to) {
                book.pay(payment.to, asset, payment.amount);
            } else {
                book.flow(asset, source).sent += payment.amount;
                back.push(Payment {
                    from: payment.to,
                    to: payment.from,
                    amount: payment.amount,
                });
            }
        }
        if !back.is_empty() {
            let back = Said::Payments {
                asset,
                payments: back,
                is_back: true,
            };
            self.say(shard, source, back);
        }
    }
}
