//! What can be said of operations that change prices without carrying them out, which takes long. They cost nothing, and anybody can
//! repeat old ones.

use quorate_margin::{Terms, check_price};
use quorate_types::{InstrumentId, RejectCode};

use super::Market;
use crate::entity::Life;
use crate::limits::PAGE_MAX;
use crate::operation::{Body, OracleStatement, SettlementStatement};

impl Market {
    /// Refuses what the state as it is would refuse, but for what the next price or a later time makes good. None for an operation that changes no prices.
    pub(super) fn foresee(&self, body: &Body) -> Option<Result<(), RejectCode>> {
        Some(match body {
            Body::OracleUpdate(statement, _) => self.foresee_round(statement),
            Body::SettlePrice(statement, _) => self.foresee_settlement(statement),
            Body::ExpirePage {
                instrument,
                accounts,
            } => self.foresee_page(*instrument, *accounts),
            Body::Fund { instrument } => self.foresee_funding(*instrument),
            Body::List(listing, _) => {
                let ours = self.require_ours(listing.chain, listing.shard);
                ours.and_then(|()| self.listed(listing).map(drop))
            }
            _ => return None,
        })
    }

    fn foresee_round(&self, statement: &OracleStatement) -> Result<(), RejectCode> {
        if statement.chain != self.facts.chain {
            return Err(RejectCode::WrongChain);
        }
        let feed = self.feeds.get(&statement.feed);
        let (feed, round) = (feed.ok_or(RejectCode::NoInstrument)?, &statement.round);
        match self.check_time(feed, round) {
            // Its time may have come by then.
            Err(RejectCode::StalePrice) if round.timestamp_ms > self.clock.now_ms => {}
            checked => checked?,
        }
        match round.confidence_bp > feed.confidence_most_bp {
            true => Err(RejectCode::LowConfidence),
            false => Ok(()),
        }
    }

    fn foresee_settlement(&self, statement: &SettlementStatement) -> Result<(), RejectCode> {
        if statement.chain != self.facts.chain {
            return Err(RejectCode::WrongChain);
        }
        check_price(statement.price).map_err(|_| RejectCode::Overflow)?;
        let of_expiry = self.instruments.values().filter(|instrument| {
            instrument.feed == statement.feed
                && instrument.contract.terms().expiry_ms() == Some(statement.expiry_ms)
        });
        let waits = of_expiry.map(|it| !matches!(it.life, Life::Settled { .. } | Life::Purged));
        match waits.max() {
            None => Err(RejectCode::NoInstrument),
            Some(false) => Err(RejectCode::SettlePriceExists),
            Some(true) => Ok(()),
        }
    }

    fn foresee_page(&self, id: InstrumentId, accounts: u32) -> Result<(), RejectCode> {
        if accounts == 0 || accounts > PAGE_MAX {
            return Err(RejectCode::BadEncoding);
        }
        let instrument = self.instruments.get(&id).ok_or(RejectCode::NoInstrument)?;
        match instrument.life {
            Life::Settled { .. } => Ok(()),
            Life::Purged => Err(RejectCode::AlreadySettled),
            Life::Listed | Life::Trading | Life::Expired => Err(RejectCode::NotSettled),
        }
    }

    fn foresee_funding(&self, id: InstrumentId) -> Result<(), RejectCode> {
        let instrument = self.instruments.get(&id).ok_or(RejectCode::NoInstrument)?;
        match instrument.contract.terms() {
            Terms::Perpetual => Ok(()),
            _ => Err(RejectCode::NotTrading),
        }
    }
}
