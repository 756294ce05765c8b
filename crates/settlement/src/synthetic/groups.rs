//! What the oracle, the bridge and governance say, and what everybody may ask for then.

use quorate_margin::{AddOn, Contract, RATIO_SCALE, SVI_SCALE, SviParameters, Terms};
use quorate_types::{Decode, PagedSet};

use super::FEED;
use super::path::CRASH;
use super::plan::{MULTIPLIER, PERPETUAL, Planned};
use super::step::{Step, certify};
use crate::entity::{CurvePoint, EntryKey, FeedRound, FundingRate, Life};
use crate::limits::PAGE_MAX;
use crate::operation::{Body, DepositStatement, Listing, OracleStatement, SettlementStatement};

/// Deposits and listings of one step: each costs a validator a pairing.
const CERTIFIED_MAX: usize = 16;
/// How long after the crash the oracle is less certain.
const DOUBTFUL: u64 = 12;
/// Ticks over which the price's trend makes funding.
const TREND: u64 = 12;
/// The most that a perpetual's holders pay for a round, in 1e-8 of the price.
const FUNDING_MOST: i64 = 10_000;

impl Step<'_> {
    pub(super) fn groups(&mut self) {
        self.oracle();
        self.expiries();
        self.listings();
        self.deposits();
    }

    /// A round for each tick, and its funding.
    fn oracle(&mut self) {
        let tick = self.generator.plan.span().tick(self.context.now_ms);
        let round = tick + 1;
        let Some(feed) = self.market.feed(FEED) else {
            return;
        };
        if feed.round_seen().is_some_and(|seen| seen >= round) {
            return;
        }
        let statement = OracleStatement {
            chain: self.generator.facts.chain,
            feed: FEED,
            round: self.round(tick),
        };
        self.ask(self.generator.cast.tell(statement));
        if self.tradable.contains(&PERPETUAL) && self.last_round().is_some() {
            self.ask(Body::Fund {
                instrument: PERPETUAL,
            });
        }
    }

    fn round(&self, tick: u64) -> FeedRound {
        let (plan, path) = (&self.generator.plan, &self.generator.path);
        let since = tick.checked_sub(CRASH);
        // Annual variance: 0.35, and 1.2 from the crash on, less with time.
        let fear = since.map_or(0, |since| 85_000_000 / (1 + since / 20));
        let smile = SviParameters {
            level: 35_000_000 + i64::try_from(fear).unwrap_or(0),
            slope: SVI_SCALE / 10,
            correlation: -SVI_SCALE / 4,
            shift: 0,
            width: SVI_SCALE / 5,
        };
        let curves = plan.expiries.iter().map(|expiry_ms| CurvePoint {
            expiry_ms: *expiry_ms,
            basis: RATIO_SCALE + RATIO_SCALE / 1_000,
            rate: 0,
            smile,
        });
        let price = path.price(tick);
        let before = path.price(tick.saturating_sub(TREND));
        let trend = (price - before) / (before / 1_000_000);
        let funding = FundingRate {
            instrument: PERPETUAL,
            rate: (trend / 5).clamp(-FUNDING_MOST, FUNDING_MOST),
        };
        let is_doubtful = since.is_some_and(|since| since < DOUBTFUL);
        FeedRound {
            round: tick + 1,
            timestamp_ms: self.context.now_ms,
            price,
            confidence_bp: if is_doubtful { 60 } else { 10 },
            curves: curves.collect(),
            funding: vec![funding],
        }
    }

    /// Settlement prices, and payoffs page by page.
    fn expiries(&mut self) {
        let mut expired = PagedSet::new();
        let mut settled = Vec::new();
        for (id, instrument) in self.market.instruments() {
            match (instrument.life, instrument.contract.terms().expiry_ms()) {
                (Life::Expired, Some(expiry_ms)) => {
                    expired.insert(expiry_ms);
                }
                (Life::Settled { .. }, _) => settled.push(*id),
                _ => {}
            }
        }
        for expiry_ms in expired {
            let tick = self.generator.plan.span().tick(expiry_ms);
            let statement = SettlementStatement {
                chain: self.generator.facts.chain,
                feed: FEED,
                expiry_ms,
                price: self.generator.path.mean(tick),
            };
            let oracle = &self.generator.cast.groups.oracle;
            let signature = certify(oracle, &statement.signing_bytes());
            self.ask(Body::SettlePrice(statement, signature));
        }
        for instrument in settled {
            self.ask(Body::ExpirePage {
                instrument,
                accounts: PAGE_MAX,
            });
        }
    }

    fn listings(&mut self) {
        let plan = &self.generator.plan;
        let tick = plan.span().tick(self.context.now_ms);
        let due = plan.instruments.iter().filter(|planned| {
            let expiry_ms = planned.terms.expiry_ms();
            planned.listed <= tick && expiry_ms.is_none_or(|expiry| expiry > self.context.now_ms)
        });
        let missing = due.filter(|planned| self.market.instrument(planned.id).is_none());
        let missing: Vec<Planned> = missing.take(CERTIFIED_MAX).copied().collect();
        for planned in missing {
            let facts = &self.generator.facts;
            let is_option = !matches!(planned.terms, Terms::Future { .. } | Terms::Perpetual);
            let Ok(contract) = Contract::new(planned.terms, MULTIPLIER) else {
                continue;
            };
            let listing = Listing {
                chain: facts.chain,
                shard: facts.shard,
                instrument: planned.id,
                feed: FEED,
                contract,
                tick: 1_000_000,
                trading_from_ms: 0,
                open_interest_cap: 1_000_000,
                add_on: AddOn {
                    short_per_lot: if is_option { 2_000_000 } else { 0 },
                    per_lot: 1,
                    large_per_lot: 1_000_000,
                    large_from: 20_000,
                },
            };
            self.ask(self.generator.cast.list(listing));
        }
    }

    /// What people bring and has not arrived.
    fn deposits(&mut self) {
        let mut left = CERTIFIED_MAX;
        for person in self.people_of() {
            let next = self.market.entry(&EntryKey::Source(person.number));
            let next = next.and_then(|bytes| u64::from_bytes(&bytes).ok());
            let next = next.unwrap_or(0);
            let due = (0..)
                .zip(&person.deposits)
                .filter(|(number, _)| *number >= next);
            for (number, (asset, amount)) in due.take(left) {
                left -= 1;
                let facts = &self.generator.facts;
                let statement = DepositStatement {
                    chain: facts.chain,
                    shard: facts.shard,
                    source: person.number,
                    number,
                    owner: person.owner(),
                    sub: 0,
                    asset: *asset,
                    amount: *amount,
                };
                let bridge = &self.generator.cast.groups.bridge;
                let signature = certify(bridge, &statement.signing_bytes());
                self.ask(Body::Deposit(statement, signature));
            }
        }
    }
}
