//! A copy of the market as far as a venue's clients see it: the market itself judges each fill before anybody is told of it.
//!
//! It has the clients' accounts and lines as the chain certified them, and one account more that stands on the other side of all
//! they hold. So it is a whole market, and keeps all of its promises.

use quorate_margin::SCALE;
use quorate_settlement::{
    Account, Asset, Authenticator, Body, BudgetKey, Clock, Context, EntryKey, Facts, Fill,
    Instrument, Life, Market, MarketError, Operation, Order, Position, SignedOperation,
    SignedOrder, Signer, fills_of,
};
use quorate_types::{
    AccountId, AssetId, CodecError, Decode, DomainTag, Encode, FeedId, IdentityKey,
    IdentitySignature, InstrumentId, Losses, PagedMap, RejectCode, Round, Signature, SortedMap,
    ThresholdKey,
};

use crate::limits::BATCH_LANE;
use crate::trade::At;

/// Certified entries of the market, for a copy to be made of.
#[derive(Clone, Debug)]
pub struct View {
    /// Where they stand.
    pub at: At,
    /// The market's losses up to that epoch.
    pub losses: Losses,
    /// The clock, the parameters, all assets, feeds and instruments; accounts of the venue and its clients, and their lines and
    /// cancels there.
    pub entries: Vec<(EntryKey, Vec<u8>)>,
}

/// Positions of one account that stands on the other side: an account has no more than 1,024.
const CHUNK: usize = 512;
/// Quote atoms behind each of these, more than any position takes.
const BACKING: u128 = 1 << 80;

/// Who owns the other side of everything. Anybody can sign for this key, so what the chain has of its accounts is left out.
const OTHERS: IdentityKey = IdentityKey([0; 32]);

/// The copy.
pub(crate) struct Copy {
    market: Market,
    venue: AccountId,
}

/// Why a fill cannot be, and whose order is the reason.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Refused {
    pub(crate) code: RejectCode,
    /// Whether the order that buys would be refused by itself, and the one that sells.
    pub(crate) sides: [bool; 2],
}

/// The venue verified all signatures when they came.
struct Verified;

impl Authenticator for Verified {
    fn is_signed(&self, _: &IdentityKey, _: DomainTag, _: &[u8], _: &IdentitySignature) -> bool {
        true
    }

    fn is_certified(&self, _: &ThresholdKey, _: &[u8], _: &Signature) -> bool {
        false
    }
}

impl Copy {
    /// A copy from a view.
    ///
    /// # Errors
    /// [`MarketError`] for anything but entries of one market.
    pub(crate) fn new(facts: Facts, venue: AccountId, view: &View) -> Result<Self, MarketError> {
        let entries = Entries::read(&view.entries)?;
        let market = Market::restore(facts, entries.balanced(facts))?;
        Ok(Self { market, venue })
    }

    pub(crate) const fn market(&self) -> &Market {
        &self.market
    }

    /// What governs a price at the mark.
    pub(crate) fn clock(&self) -> &Clock {
        self.market.clock()
    }

    /// Whether an account granted the venue a line on a feed, which has not ended.
    pub(crate) fn has_line(&self, account: AccountId, feed: FeedId) -> bool {
        let key = BudgetKey {
            account,
            venue: self.venue,
            feed,
        };
        let line = self.market.budget(&key);
        line.is_some_and(|line| line.ends.is_none_or(|ends| ends > self.clock().round))
    }

    /// Carries a fill out as the chain would.
    pub(crate) fn fill(&mut self, fill: &Fill) -> Result<(), Refused> {
        let signed = self.batch(fill);
        let clock = self.clock();
        let context = Context {
            round: clock.round,
            now_ms: clock.now_ms,
            epoch: clock.epoch,
        };
        let applied = self.market.apply_with(context, &signed, &Verified);
        let result = applied.and_then(|applied| {
            let first = fills_of(&applied.events).into_iter().next();
            first.unwrap_or(Err(RejectCode::BadEncoding))
        });
        result.map_err(|code| Refused {
            code,
            sides: [
                self.would_fill(&fill.buy, fill.lots, fill.price).is_err(),
                self.would_fill(&fill.sell, fill.lots, fill.price).is_err(),
            ],
        })
    }

    /// Whether an order would be filled if somebody with enough of everything stood against it. Changes nothing.
    pub(crate) fn would_fill(
        &mut self,
        signed: &SignedOrder,
        lots: u64,
        price: i64,
    ) -> Result<(), RejectCode> {
        let other = SignedOrder {
            order: Order {
                account: AccountId::derive(&OTHERS, 0),
                is_buy: !signed.order.is_buy,
                limit_price: price,
                fee_cap_ppm: u32::MAX,
                is_reduce_only: false,
                ..signed.order
            },
            signature: signed.signature,
        };
        let (buy, sell) = if signed.order.is_buy {
            (*signed, other)
        } else {
            (other, *signed)
        };
        let fill = Fill {
            buy,
            sell,
            lots,
            price,
        };
        let checked = self.market.check_fills(self.venue, vec![fill])?;
        checked
            .into_iter()
            .next()
            .unwrap_or(Err(RejectCode::BadEncoding))
    }

    /// The venue's next batch here, of one fill.
    fn batch(&self, fill: &Fill) -> SignedOperation {
        let (lane, batch) = self.numbers();
        SignedOperation {
            operation: Operation {
                chain: self.market.facts().chain,
                shard: self.market.facts().shard,
                signers: vec![Signer {
                    account: self.venue,
                    lane: BATCH_LANE,
                    sequence: lane,
                }],
                dependencies: Vec::new(),
                valid_until_round: Round(u64::MAX),
                max_fee: 0,
                body: Body::FillBatch {
                    sequence: batch,
                    fills: vec![*fill],
                },
            },
            signatures: vec![IdentitySignature([0; 64])],
        }
    }

    /// Numbers of the venue's next batch: in its lane, and among its batches.
    pub(crate) fn numbers(&self) -> (u64, u64) {
        self.market.account(&self.venue).map_or((0, 0), |account| {
            (account.next_sequence(BATCH_LANE), account.venue_sequence)
        })
    }
}

/// Entries of a view, as far as they must be changed.
struct Entries {
    instruments: PagedMap<InstrumentId, Instrument>,
    accounts: PagedMap<AccountId, Account>,
    assets: SortedMap<AssetId, Asset>,
    rest: Vec<(EntryKey, Vec<u8>)>,
}

impl Entries {
    fn read(entries: &[(EntryKey, Vec<u8>)]) -> Result<Self, MarketError> {
        let mut read = Self {
            instruments: PagedMap::new(),
            accounts: PagedMap::new(),
            assets: SortedMap::new(),
            rest: Vec::new(),
        };
        for (key, bytes) in entries {
            let put = read.put(*key, bytes);
            put.map_err(|error| MarketError::Entry { key: *key, error })?;
        }
        Ok(read)
    }

    fn put(&mut self, key: EntryKey, bytes: &[u8]) -> Result<(), CodecError> {
        match key {
            EntryKey::Instrument(id) => {
                self.instruments.insert(id, Decode::from_bytes(bytes)?);
            }
            EntryKey::Account(id) => {
                let account = Account::from_bytes(bytes)?;
                if account.owner != OTHERS {
                    self.accounts.insert(id, account);
                }
            }
            EntryKey::Asset(id) => {
                self.assets.insert(id, Decode::from_bytes(bytes)?);
            }
            _ => self.rest.push((key, bytes.to_vec())),
        }
        Ok(())
    }

    /// The same as a whole market, in which everything adds up.
    fn balanced(mut self, facts: Facts) -> Vec<(EntryKey, Vec<u8>)> {
        let is_known = |id: &AccountId| self.accounts.contains_key(id);
        self.rest.retain(|(key, _)| match key {
            EntryKey::Budget(key) => is_known(&key.account) && is_known(&key.venue),
            EntryKey::Cancels(key) => is_known(&key.account),
            _ => true,
        });
        let others = self.others(facts);
        self.accounts.extend(others);
        for (id, instrument) in self.instruments.iter_mut() {
            let held = self.accounts.values().map(|account| account.lots_of(*id));
            let longs: i64 = held.map(|lots| lots.max(0)).sum();
            let longs = longs.unsigned_abs();
            // There is as much room below the cap as there was.
            let room = instrument.open_interest_cap;
            let room = room.saturating_sub(instrument.open_interest);
            instrument.open_interest_cap = longs.saturating_add(room);
            instrument.open_interest = longs;
            instrument.pool = 0;
        }
        for (id, asset) in &mut self.assets {
            let accounts = self.accounts.values();
            asset.deposited = accounts.map(|account| account.collateral_of(*id)).sum();
            (asset.withdrawn, asset.abroad) = (0, 0);
            (asset.insurance, asset.fees, asset.dust) = (0, 0, 0);
            if *id == facts.quote {
                // What clients have paid to others and got from them, or owe.
                asset.abroad = self.accounts.values().map(entries_less_debt).sum();
            }
        }
        let mut entries = self.rest;
        let instruments = self.instruments.iter();
        entries.extend(instruments.map(|(id, of)| (EntryKey::Instrument(*id), of.to_bytes())));
        let accounts = self.accounts.iter();
        entries.extend(accounts.map(|(id, of)| (EntryKey::Account(*id), of.to_bytes())));
        let assets = self.assets.iter();
        entries.extend(assets.map(|(id, of)| (EntryKey::Asset(*id), of.to_bytes())));
        entries
    }

    /// Leaves in each account what stands behind its positions, and makes the accounts on the other side.
    fn others(&mut self, facts: Facts) -> Vec<(AccountId, Account)> {
        let mut sums: SortedMap<InstrumentId, Position> = SortedMap::new();
        for account in self.accounts.values_mut() {
            account.free = SortedMap::new();
            let held: Vec<_> = account
                .positions
                .iter()
                .map(|(id, of)| (*id, *of))
                .collect();
            for (id, mut position) in held {
                let instrument = self.instruments.get(&id);
                let live = instrument.filter(|of| of.life != Life::Purged);
                let Some(index) = live.and_then(Instrument::funding_index) else {
                    // Listed since the view was taken: nobody trades it here yet.
                    account.positions.remove(&id);
                    continue;
                };
                let rise = i128::from(index) - i128::from(position.funding_index);
                position.entry -= i128::from(position.lots) * rise;
                position.funding_index = index;
                account.positions.insert(id, position);
                let sum = sums.entry(id).or_default();
                sum.lots -= position.lots;
                sum.funding_index = index;
            }
        }
        sums.retain(|_, sum| sum.lots != 0);
        let sums: Vec<_> = sums.into_iter().collect();
        // Orders are tried against the first. It holds nothing, so that it is never the reason for a refusal.
        let chunks = std::iter::once(&sums[..0]).chain(sums.chunks(CHUNK));
        let others = (0..).zip(chunks).map(|(sub, chunk)| {
            let mut account = Account::new(OTHERS, sub);
            account.collateral.insert(facts.quote, BACKING);
            for (id, position) in chunk {
                account.positions.insert(*id, *position);
            }
            (account.id(), account)
        });
        others.collect()
    }
}

fn entries_less_debt(account: &Account) -> i128 {
    let entries: i128 = account.positions.values().map(|of| of.entry).sum();
    entries - i128::try_from(account.debt).unwrap_or(i128::MAX)
}

/// The mark as a price, in 1e-8 quote; none while there is none.
pub(crate) fn mark(market: &Market, id: InstrumentId) -> Option<i64> {
    let atoms = i128::from(market.mark_price(id).ok()?);
    let lot = i128::from(market.instrument(id)?.contract.multiplier());
    i64::try_from(atoms * SCALE / lot).ok()
}
