//! Pending operations that no account signs, and so nobody pays for. Anybody can wrap the same one in any number of envelopes, also in
//! ones that are sure to be refused: none of that may keep out prices, or what keepers ask for.

mod oracles;

use quorate_settlement::{Body, Market, Operation};
use quorate_types::{
    Encode, FeedId, InstrumentId, PagedMap, PagedSet, RejectCode, Round, TransactionId,
};

use self::oracles::{OracleClaim, Oracles};
use super::SharedMarket;
use crate::admission::{AdmissionError, AdmissionLimits};
use crate::signatures::GROUP_SIGNED_MAX;

/// An envelope that holds for fewer rounds may expire on its way.
const SURE_ROUNDS: u64 = 64;

/// What is pending.
#[derive(Clone, Debug, Default)]
pub(super) struct Unpaid {
    pending: PagedMap<TransactionId, Claim>,
    asked: PagedSet<Asked>,
    /// How many there are in each [`Room`].
    counts: PagedMap<Room, usize>,
    /// What groups have signed, in envelopes that are sure to be good.
    sure: PagedMap<TransactionId, Statement>,
    /// How many prices were admitted: each allows for funding anew.
    prices: u64,
    oracles: Oracles,
}

/// The place of one operation.
#[derive(Clone, Copy, Debug)]
pub(super) struct Claim {
    room: Room,
    asked: Option<Asked>,
    statement: Option<Statement>,
    oracle: Option<OracleClaim>,
    /// It happens each time that it is ordered.
    is_repeatable: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Room {
    /// Signed by a group: no more than fit one block.
    Statements,
    /// About one account or one instrument, of which there are many.
    Keeping,
    Others,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Statement {
    Price,
    /// The price of a feed at an expiry.
    Settlement(FeedId, u64),
    Listing(InstrumentId),
    /// By source and number.
    Deposit(u32, u64),
    Parameters,
}

/// What waits once, whoever asks: in an envelope that is sure to be good, and in one that is not.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Asked {
    kind: &'static str,
    about: [u8; 32],
    is_sure: bool,
}

impl Unpaid {
    /// Finds an operation a place, if no account signs it.
    pub(super) fn claim(
        &self,
        operation: &Operation,
        now: Round,
        market: &SharedMarket,
        limits: &AdmissionLimits,
    ) -> Result<Option<Claim>, AdmissionError> {
        let body = &operation.body;
        if !operation.signers.is_empty() {
            return Ok(None);
        }
        let statement = Statement::of(body);
        let hash =
            |more: u64| TransactionId::of_bytes(&[body.to_bytes(), more.to_bytes()].concat()).0;
        let is_sure = operation.dependencies.is_empty()
            && operation.valid_until_round >= now.forward(SURE_ROUNDS);
        let (room, about) = match (body, body.asked_of()) {
            (_, Some(account)) => (Room::Keeping, Some(account.0)),
            (Body::Fund { .. }, _) => (Room::Keeping, Some(hash(self.prices))),
            // Each is the next page.
            (Body::ExpirePage { .. }, _) if is_sure => (Room::Others, None),
            (Body::ExpirePage { instrument, .. }, _) => {
                let about = TransactionId::of_bytes(&instrument.to_bytes());
                (Room::Keeping, Some(about.0))
            }
            // Each has many forms that all do the same: no signature covers the slot in which an update was signed.
            (Body::EthereumUpdate(update), _) => {
                let news = [update.finalized.slot, update.next.is_some().into()];
                let about = TransactionId::of_bytes(news.map(u64::to_le_bytes).as_flattened());
                (Room::Others, Some(about.0))
            }
            (Body::EthereumDeposit(proof), _) => {
                let about = TransactionId::of_bytes(&proof.deposit.to_bytes());
                (Room::Others, Some(about.0))
            }
            _ if statement.is_some() => (Room::Statements, Some(hash(0))),
            _ => (Room::Others, Some(hash(0))),
        };
        let kind = body.name();
        let asked = about.map(|about| Asked {
            kind,
            about,
            is_sure,
        });
        let waits = |asked: Asked| {
            let sure = Asked {
                is_sure: true,
                ..asked
            };
            self.asked.contains(&asked) || self.asked.contains(&sure)
        };
        if asked.is_some_and(waits) {
            // Its own id will never have a receipt.
            return Err(RejectCode::DoneAlready.into());
        }
        let limit = match room {
            Room::Keeping => limits.total / 4,
            Room::Statements | Room::Others => GROUP_SIGNED_MAX,
        };
        if self.counts.get(&room).is_some_and(|count| *count >= limit) {
            return Err(AdmissionError::Full { limit });
        }
        Ok(Some(Claim {
            room,
            asked,
            statement,
            oracle: self.oracles.claim(body, is_sure, market)?,
            is_repeatable: room == Room::Keeping || matches!(body, Body::ExpirePage { .. }),
        }))
    }

    pub(super) fn add(&mut self, id: TransactionId, claim: Claim) {
        *self.counts.entry(claim.room).or_default() += 1;
        self.asked.extend(claim.asked);
        let is_sure = claim.asked.is_some_and(|asked| asked.is_sure);
        self.sure
            .extend(claim.statement.filter(|_| is_sure).map(|it| (id, it)));
        self.prices += u64::from(claim.statement == Some(Statement::Price));
        if let Some(claim) = claim.oracle {
            self.oracles.add(claim);
        }
        self.pending.insert(id, claim);
    }

    pub(super) fn is_repeatable(&self, id: &TransactionId) -> bool {
        self.pending.get(id).is_some_and(|it| it.is_repeatable)
    }

    pub(super) fn remove(&mut self, id: &TransactionId) {
        let Some(claim) = self.pending.remove(id) else {
            return;
        };
        if let Some(count) = self.counts.get_mut(&claim.room) {
            *count -= 1;
        }
        self.sure.remove(id);
        if let Some(claim) = claim.oracle {
            self.oracles.remove(claim);
        }
        if let Some(asked) = claim.asked {
            self.asked.remove(&asked);
        }
    }

    /// Whether a statement that is sure to come before makes good what the state refuses with this code.
    pub(super) fn may_mend(&self, market: &Market, body: &Body, code: RejectCode) -> bool {
        let needed = match (body, code) {
            (Body::Deposit(deposit, _), RejectCode::DependencyMissing) => {
                let before = deposit.number.checked_sub(1);
                before.map(|before| Statement::Deposit(deposit.source, before))
            }
            (Body::ExpirePage { instrument, .. }, RejectCode::NotSettled) => {
                market.instrument(*instrument).and_then(|instrument| {
                    let expiry_ms = instrument.contract.terms().expiry_ms()?;
                    Some(Statement::Settlement(instrument.feed, expiry_ms))
                })
            }
            (Body::Fund { instrument }, RejectCode::NoInstrument) => {
                Some(Statement::Listing(*instrument))
            }
            _ => None,
        };
        needed.is_some_and(|needed| self.sure.values().any(|waiting| *waiting == needed))
    }
}

impl Statement {
    const fn of(body: &Body) -> Option<Self> {
        Some(match body {
            Body::OracleUpdate(..) => Self::Price,
            Body::SettlePrice(of, _) => Self::Settlement(of.feed, of.expiry_ms),
            Body::List(listing, _) => Self::Listing(listing.instrument),
            Body::Deposit(deposit, _) => Self::Deposit(deposit.source, deposit.number),
            Body::SetParameters(..) => Self::Parameters,
            _ => return None,
        })
    }
}
