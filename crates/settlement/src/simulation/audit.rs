//! What a step between two states must not do: a model beside the market, which knows what happened before.

use std::collections::{BTreeMap, BTreeSet};

use quorate_margin::Portfolio;
use quorate_types::{AccountId, Hash32, InstrumentId, RejectCode, Round};

use super::input::Input;
use crate::applied::{Applied, Bucket, Context, Event, fills_of};
use crate::entity::Life;
use crate::limits::INSTRUMENT_ID_MAX;
use crate::market::Market;
use crate::operation::{Body, Fill, SignedOperation};

/// A step that broke a promise.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Breach {
    /// An owner's operation left an account below R = 0 without reducing its risk.
    #[error("account {0} was left short by what its owner did")]
    Margin(AccountId),
    /// A call or liquidation with U >= 0.
    #[error("account {0} was called or liquidated above maintenance margin")]
    Healthy(AccountId),
    /// A loss taken from somebody without positions.
    #[error("account {0} paid for others without a position")]
    Bystander(AccountId),
    /// A free balance debited without its owner's signature.
    #[error("account {0} lost free balance without signing")]
    Free(AccountId),
    /// A signer's number was not taken.
    #[error("a number of account {0} was not taken")]
    Number(AccountId),
    /// A deposit credited twice.
    #[error("deposit {number} of source {source_number} was credited twice")]
    Deposit {
        /// The source.
        source_number: u32,
        /// The number.
        number: u64,
    },
    /// A deposit on Ethereum credited twice.
    #[error("deposit {0} on Ethereum was credited twice")]
    Ethereum(u64),
    /// An order filled beyond its quantity, all fills counted here.
    #[error("order {0} was filled beyond its quantity")]
    Order(Hash32),
    /// An order filled after it was cancelled.
    #[error("order {0} was filled after it was cancelled")]
    Cancelled(Hash32),
    /// An account whose position did not change by what was filled of its orders.
    #[error("account {0} has other lots than its fills gave it")]
    Fill(AccountId),
    /// A round's funding applied twice.
    #[error("funding of instrument {0} was applied twice for one round")]
    Funding(InstrumentId),
    /// A trade outside an instrument's life.
    #[error("instrument {0} was traded outside its life")]
    Traded(InstrumentId),
    /// An account paid twice for one instrument.
    #[error("account {account} was paid twice for instrument {instrument}")]
    PaidTwice {
        /// The account.
        account: AccountId,
        /// The instrument.
        instrument: InstrumentId,
    },
    /// An operation across shards decided twice, or differently.
    #[error("operation {0} was decided twice")]
    Decided(Hash32),
    /// A margin of an account cannot be computed.
    #[error("account {account} has no margin: {code}")]
    NoMargin {
        /// The account.
        account: AccountId,
        /// Why.
        code: RejectCode,
    },
}

/// What was before.
#[derive(Debug, Default)]
pub(super) struct Before {
    /// R and portfolios.
    margins: Vec<(AccountId, i128, Portfolio)>,
    /// What the same accounts were worth, and M on the maintenance table.
    covers: Vec<(AccountId, (i128, i128))>,
    /// U of who is called or liquidated.
    upper: Option<i128>,
    bystanders: Vec<(AccountId, u128)>,
}

/// Remembers what may happen only once.
#[derive(Debug, Default)]
pub(super) struct Audit {
    deposits: BTreeSet<(u32, u64)>,
    from_ethereum: BTreeSet<u64>,
    orders: BTreeMap<Hash32, u64>,
    /// Whose orders at which venue are cancelled: those with lower nonces than the number, after the round.
    cancels: Vec<(AccountId, AccountId, u64, Round)>,
    funded: BTreeSet<(InstrumentId, u64)>,
    paid: BTreeSet<(AccountId, InstrumentId)>,
    decided: BTreeSet<Hash32>,
}

impl Audit {
    /// Looks at what an input may change.
    pub(super) fn before(&self, market: &mut Market, input: &Input) -> Result<Before, Breach> {
        let mut before = Before::default();
        let Input::Operation(signed) = input else {
            return Ok(before);
        };
        for id in judged(signed) {
            let (robust, portfolio) = margin(market, id)?;
            before.margins.push((id, robust, portfolio));
            before
                .covers
                .extend(cover(market, id).map(|cover| (id, cover)));
        }
        if let Body::MarginCall { account, .. } | Body::Liquidate { account, .. } =
            &signed.operation.body
        {
            before.upper = market
                .standing(*account)
                .ok()
                .map(|standing| standing.upper);
        }
        if let Body::Absorb { account, .. } = &signed.operation.body {
            before.bystanders = bystanders(market, *account);
        }
        Ok(before)
    }

    /// Looks at what an applied input changed.
    pub(super) fn after(
        &mut self,
        market: &mut Market,
        context: Context,
        before: &Before,
        input: &Input,
        applied: &Applied,
    ) -> Result<(), Breach> {
        self.events(applied)?;
        let Input::Operation(signed) = input else {
            return Ok(());
        };
        let operation = &signed.operation;
        for signer in &operation.signers {
            let account = market.account(&signer.account);
            let next = account.map_or(0, |account| account.next_sequence(signer.lane));
            let batch = account.map_or(0, |account| account.venue_sequence);
            let keeps_batch = matches!(&operation.body, Body::FillBatch { sequence, .. }
                if batch != sequence.wrapping_add(1));
            if next != signer.sequence.wrapping_add(1) || keeps_batch {
                return Err(Breach::Number(signer.account));
            }
        }
        let debited = applied.deltas.iter().find(|delta| {
            let signs = |signer: &crate::operation::Signer| signer.account == delta.account;
            delta.bucket == Bucket::Free && delta.change < 0 && !operation.signers.iter().any(signs)
        });
        if let Some(delta) = debited {
            return Err(Breach::Free(delta.account));
        }
        match &operation.body {
            Body::MarginCall { account, .. } | Body::Liquidate { account, .. }
                if before.upper.is_none_or(|upper| upper >= 0) =>
            {
                return Err(Breach::Healthy(*account));
            }
            Body::Absorb { .. } => {
                // Whoever had no position before; others may have lost theirs just now.
                let mut people = before.bystanders.iter();
                if let Some((id, _)) = people.find(|(id, had)| owned(market, id) != *had) {
                    return Err(Breach::Bystander(*id));
                }
            }
            _ => {}
        }
        if let Body::FillBatch { fills, .. } = &operation.body {
            let results = fills_of(&applied.events).into_iter().zip(fills);
            let filled = results.filter_map(|(result, fill)| result.is_ok().then_some(fill));
            let filled: Vec<&Fill> = filled.collect();
            self.fills(context, &filled)?;
            moved(market, before, &filled)?;
            let instruments = filled.iter().map(|fill| fill.buy.order.instrument);
            traded(market, context, instruments)?;
        }
        self.once(market, context, signed)?;
        traded(market, context, instruments_of(&operation.body))?;
        margins(market, before)
    }

    fn events(&mut self, applied: &Applied) -> Result<(), Breach> {
        for event in &applied.events {
            match event {
                Event::PaidOut {
                    account,
                    instrument,
                    ..
                } if !self.paid.insert((*account, *instrument)) => {
                    return Err(Breach::PaidTwice {
                        account: *account,
                        instrument: *instrument,
                    });
                }
                Event::Decided { cross, .. } if !self.decided.insert(*cross) => {
                    return Err(Breach::Decided(*cross));
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn once(
        &mut self,
        market: &Market,
        context: Context,
        signed: &SignedOperation,
    ) -> Result<(), Breach> {
        match &signed.operation.body {
            Body::Deposit(statement, _) => {
                let key = (statement.source, statement.number);
                if !self.deposits.insert(key) {
                    return Err(Breach::Deposit {
                        source_number: key.0,
                        number: key.1,
                    });
                }
            }
            Body::EthereumDeposit(proof) => {
                let deposit = &proof.deposit;
                if !self.from_ethereum.insert(deposit.number) {
                    return Err(Breach::Ethereum(deposit.number));
                }
            }
            Body::Fund { instrument } => {
                let feed = market.instrument(*instrument).map(|facts| facts.feed);
                let feed = feed.and_then(|feed| market.feed(feed)?.last.as_ref());
                let round = feed.map_or(0, |last| last.round);
                if !self.funded.insert((*instrument, round)) {
                    return Err(Breach::Funding(*instrument));
                }
            }
            Body::CancelOrders { venue, below_nonce } => {
                let last = context.round.forward(market.parameters().unbonding_rounds);
                let signers = signed.operation.signers.iter();
                let cancels = signers.map(|of| (of.account, *venue, *below_nonce, last));
                self.cancels.extend(cancels);
            }
            _ => {}
        }
        Ok(())
    }

    /// That orders allowed these fills, all fills counted here.
    fn fills(&mut self, context: Context, fills: &[&Fill]) -> Result<(), Breach> {
        for (fill, signed) in fills.iter().flat_map(|of| [(of, &of.buy), (of, &of.sell)]) {
            let (order, id) = (&signed.order, signed.order.id());
            let filled = self.orders.entry(id).or_insert(0);
            *filled = filled.saturating_add(fill.lots);
            if *filled > order.lots {
                return Err(Breach::Order(id));
            }
            let mut cancels = self.cancels.iter();
            let is_cancelled = cancels.any(|(account, venue, below, last)| {
                (*account, *venue) == (order.account, order.venue)
                    && order.nonce < *below
                    && context.round > *last
            });
            if is_cancelled {
                return Err(Breach::Cancelled(id));
            }
        }
        Ok(())
    }
}

/// Accounts whose margin an operation is judged by.
fn judged(signed: &SignedOperation) -> Vec<AccountId> {
    let operation = &signed.operation;
    let mut ids: Vec<AccountId> = match &operation.body {
        Body::Trade(_)
        | Body::Novate(_)
        | Body::Release { .. }
        | Body::GrantBudget { .. }
        | Body::CrossPrepare { .. } => operation.signers.iter().map(|of| of.account).collect(),
        // The account liquidated is judged by U alone.
        Body::Liquidate { .. } => operation.signers.iter().map(|of| of.account).collect(),
        Body::FillBatch { fills, .. } => fills
            .iter()
            .flat_map(|fill| [fill.buy.order.account, fill.sell.order.account])
            .collect(),
        _ => Vec::new(),
    };
    ids.sort_unstable();
    ids.dedup();
    ids
}

/// R and portfolio, from scratch.
fn margin(market: &mut Market, id: AccountId) -> Result<(i128, Portfolio), Breach> {
    match market.robust(id) {
        // Hostile operations name accounts that are not there.
        Err(RejectCode::NoAccount) => Ok((0, Portfolio::default())),
        other => other.map_err(|code| Breach::NoMargin { account: id, code }),
    }
}

fn cover(market: &mut Market, id: AccountId) -> Option<(i128, i128)> {
    let standing = market.standing(id).ok()?;
    Some((standing.equity, standing.maintenance))
}

/// What everybody without positions owns, but for one account.
fn bystanders(market: &Market, but: AccountId) -> Vec<(AccountId, u128)> {
    let accounts = market.accounts();
    let without = accounts.filter(|(id, account)| **id != but && account.positions.is_empty());
    without.map(|(id, _)| (*id, owned(market, id))).collect()
}

/// All atoms of an account, less debt.
fn owned(market: &Market, id: &AccountId) -> u128 {
    market.account(id).map_or(0, |account| {
        let all = account.free.values().chain(account.collateral.values());
        let sum = all.fold(0_u128, |sum, amount| sum.saturating_add(*amount));
        sum.saturating_sub(account.debt)
    })
}

/// That accounts hold what they held, and what fills gave them.
fn moved(market: &Market, before: &Before, fills: &[&Fill]) -> Result<(), Breach> {
    for (id, _, portfolio) in &before.margins {
        let mut expected: BTreeMap<_, _> = portfolio.positions().iter().copied().collect();
        for fill in fills {
            let lots = i64::try_from(fill.lots).unwrap_or(i64::MAX);
            for (signed, lots) in [(&fill.buy, lots), (&fill.sell, -lots)] {
                if signed.order.account == *id {
                    *expected.entry(signed.order.instrument).or_insert(0) += lots;
                }
            }
        }
        expected.retain(|instrument, lots| *lots != 0 && instrument.0 <= INSTRUMENT_ID_MAX);
        let held = market.account(id).into_iter();
        let held = held.flat_map(|account| account.positions.iter());
        if !held.map(|(id, held)| (*id, held.lots)).eq(expected) {
            return Err(Breach::Fill(*id));
        }
    }
    Ok(())
}

fn instruments_of(body: &Body) -> Vec<InstrumentId> {
    match body {
        Body::Trade(legs) => legs.iter().map(|leg| leg.instrument).collect(),
        Body::Novate(leg) => vec![leg.instrument],
        _ => Vec::new(),
    }
}

fn traded(
    market: &Market,
    context: Context,
    instruments: impl IntoIterator<Item = InstrumentId>,
) -> Result<(), Breach> {
    for id in instruments {
        let alive = market.instrument(id).is_some_and(|instrument| {
            let expiry = instrument.contract.terms().expiry_ms();
            let early = expiry.is_none_or(|expiry_ms| context.now_ms < expiry_ms);
            instrument.life == Life::Trading && early
        });
        if !alive {
            return Err(Breach::Traded(id));
        }
    }
    Ok(())
}

/// Invariant 4: after an owner's operation R is not negative; or it was, and the operation reduced risk; or a line paid
/// for it, and R is no lower. It takes no account below maintenance margin, nor below nothing or further.
fn margins(market: &mut Market, before: &Before) -> Result<(), Breach> {
    for (id, (equity, maintenance)) in &before.covers {
        let holds = |now: (i128, i128)| now.0 >= 0.min(*equity) && (now.1 >= 0 || *maintenance < 0);
        if !cover(market, *id).is_some_and(holds) {
            return Err(Breach::Margin(*id));
        }
    }
    for (id, robust, portfolio) in &before.margins {
        let (now, after) = margin(market, *id)?;
        if now >= 0 || now >= *robust {
            continue;
        }
        if *robust >= 0 || market.reduces_risk(portfolio, &after) != Ok(true) {
            return Err(Breach::Margin(*id));
        }
    }
    Ok(())
}
