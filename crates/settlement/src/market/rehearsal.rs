//! What an operation would do, found out by doing it and taking it back; and where that leaves an account while others
//! are pending. For admission and explanations: nothing here changes the state.

use std::sync::Arc;

use quorate_margin::{
    Change, Explanation, FeedExplanation, Grid, LEGS_MAX, Lane, LaneId, Portfolio, ScenarioTable,
    VOLATILITIES, Verdict, explain, is_risk_reducing, surplus, upper,
};
use quorate_types::{AccountId, AssetId, Hash32, InstrumentId, PagedMap, RejectCode};

use super::Market;
use super::margin::{escrow_code, margin_code};
use crate::applied::fills_of;
use crate::authentic::Believing;
use crate::entity::{Budget, BudgetKey, Doubt};
use crate::limits::INSTRUMENT_ID_MAX;
use crate::operation::{Body, Fill, Operation, SignedOperation, Signer};
use crate::prepared::Prepared;

/// A conclusion about an account with all that is pending on it, in quote atoms.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Outlook {
    /// What may be concluded.
    pub verdict: Verdict,
    /// R, less all lines of credit.
    pub robust: i128,
    /// U.
    pub upper: i128,
}

/// Why an account's outlook is what it is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reasons {
    /// The conclusion.
    pub outlook: Outlook,
    /// What it rests on, but for lines of credit, which only lower `outlook.robust`. Its lanes are those of `doubts`, one each,
    /// then the pending ones.
    pub explanation: Explanation,
    /// What is in doubt across shards, and whether it is certified to be a credit.
    pub doubts: Vec<(Hash32, bool)>,
    /// The lines of credit that the account has granted, ascending.
    pub lines: Vec<(BudgetKey, Budget)>,
    /// What the account is worth at the mark, without free balances.
    pub equity: i128,
    /// The prices behind each feed of the explanation, in its order.
    pub prices: Vec<FeedPrices>,
}

/// Prices of a feed that an explanation is made with.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FeedPrices {
    /// The last round's, in 1e-8 quote.
    pub price: i64,
    /// Price, in 1e-8 quote, and volatility factor, in 1e-4, of each scenario.
    pub scenarios: Vec<(i64, u32)>,
    /// What a lot of each position is worth at the mark, in quote atoms.
    pub marks: Vec<i64>,
}

/// What an operation would change in the margin of one account.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rehearsed {
    /// The account.
    pub account: AccountId,
    /// Changes of which any may happen without the others: one, or one for each fill. `None` for a fill that would be refused as
    /// things are, and for a change in very many positions. Those within a line of credit are left out: R counts the whole line.
    pub changes: Vec<Option<Change>>,
}

impl SignedOperation {
    /// Accounts at whose owners' word it moves positions or collateral: its signers, and whose orders it fills.
    #[must_use]
    pub fn principals(&self) -> Vec<AccountId> {
        let signers = self.operation.signers.iter();
        let mut accounts: Vec<AccountId> = signers.map(|signer| signer.account).collect();
        if let Body::FillBatch { fills, .. } = &self.operation.body {
            let orders = fills.iter().flat_map(|fill| [&fill.buy, &fill.sell]);
            accounts.extend(orders.map(|signed| signed.order.account));
        }
        accounts.sort_unstable();
        accounts.dedup();
        accounts
    }

    /// Whether [`Market::rehearse`] leaves its margin to [`Market::require_hope`].
    const fn is_weighed_later(&self) -> bool {
        matches!(
            self.operation.body,
            Body::Trade(_) | Body::Novate(_) | Body::Release { .. }
        )
    }
}

impl Market {
    /// What an operation would change in the margin of its [principals](SignedOperation::principals) if it was applied to
    /// the state as it is. Signatures, numbers and the last round are taken to be good. Margin is not tested where
    /// something pending could still provide it: see [`Market::require_hope`]. Operations that change prices are not
    /// carried out and give nothing: of them only that is checked which takes no pricing.
    ///
    /// # Errors
    /// The code with which it would be rejected.
    pub fn rehearse(&mut self, signed: &SignedOperation) -> Result<Vec<Rehearsed>, RejectCode> {
        self.rehearse_with(signed, signed.is_weighed_later())
    }

    /// As [`Market::rehearse`] where nothing is pending on any principal: margin is tested as execution will.
    ///
    /// # Errors
    /// The code with which it would be rejected.
    pub fn rehearse_alone(
        &mut self,
        signed: &SignedOperation,
    ) -> Result<Vec<Rehearsed>, RejectCode> {
        self.rehearse_with(signed, false)
    }

    fn rehearse_with(
        &mut self,
        signed: &SignedOperation,
        is_weighed_later: bool,
    ) -> Result<Vec<Rehearsed>, RejectCode> {
        if let Some(foreseen) = self.foresee(&signed.operation.body) {
            return foreseen.map(|()| Vec::new());
        }
        let prepared = Prepared::new(signed);
        if let Some((venue, fills)) = self.fills_alone(&prepared) {
            return self
                .trial(&prepared)
                .rehearse_fills(venue, fills, &prepared);
        }
        let before = self.portfolios(signed)?;
        self.is_rehearsing = is_weighed_later;
        let result = self.dispatch(&prepared, &Believing);
        self.is_rehearsing = false;
        let after = result.and_then(|()| self.portfolios(signed));
        self.take_back();
        let changes = before.into_iter().zip(after?);
        changes
            .map(|((account, before), (_, after))| {
                let change = match &signed.operation.body {
                    // What is in doubt is reserved beside the portfolio.
                    Body::CrossPrepare { cash, .. } => {
                        Some(Change::new(*cash, &[]).map_err(margin_code)?)
                    }
                    _ => difference(&before, &after)?,
                };
                Ok(Rehearsed {
                    account,
                    changes: vec![change],
                })
            })
            .collect()
    }

    /// What would become of fills if they were a venue's next batch, one after another, each with the code that it would be
    /// refused with. Signatures are taken to be good: a batch with a false one is refused whole.
    ///
    /// # Errors
    /// The code with which the batch would be refused whole.
    pub fn check_fills(
        &mut self,
        venue: AccountId,
        fills: Vec<Fill>,
    ) -> Result<Vec<Result<(), RejectCode>>, RejectCode> {
        let sequence = self.account(&venue).map_or(0, |of| of.venue_sequence);
        let signer = Signer {
            account: venue,
            lane: 0,
            sequence: 0,
        };
        let signed = SignedOperation {
            operation: Operation {
                chain: self.facts.chain,
                shard: self.facts.shard,
                signers: vec![signer],
                dependencies: Vec::new(),
                valid_until_round: self.clock.round,
                max_fee: 0,
                body: Body::FillBatch { sequence, fills },
            },
            signatures: Vec::new(),
        };
        let Body::FillBatch { fills, .. } = &signed.operation.body else {
            unreachable!("it is made so above");
        };
        let prepared = Prepared::new(&signed);
        let mut trial = self.trial(&prepared);
        let applied = trial.settle_fills(venue, fills, &prepared.orders, &Believing)?;
        Ok(fills_of(&applied.events))
    }

    /// [`Market::rehearse`] for a batch, on a market that is forgotten afterwards.
    fn rehearse_fills(
        mut self,
        venue: AccountId,
        fills: &[Fill],
        prepared: &Prepared<'_>,
    ) -> Result<Vec<Rehearsed>, RejectCode> {
        let principals = prepared.signed.principals().into_iter();
        let mut rehearsed: PagedMap<_, _> = principals.map(|id| (id, Vec::new())).collect();
        for (fill, orders) in fills.chunks(1).zip(prepared.orders.chunks(1)) {
            let sides = [fill[0].buy.order.account, fill[0].sell.order.account];
            let before = sides.map(|id| self.portfolio_at(id));
            let applied = self.settle_fills(venue, fill, orders, &Believing)?;
            let is_filled = fills_of(&applied.events) == [Ok(())];
            let feed = self.instruments.get(&fill[0].buy.order.instrument);
            let feed = feed.map(|instrument| instrument.feed);
            for (account, before) in sides.into_iter().zip(before) {
                let line = feed.map(|feed| BudgetKey {
                    account,
                    venue,
                    feed,
                });
                if is_filled && line.is_some_and(|line| self.budgets.contains_key(&line)) {
                    continue;
                }
                let change = before.and_then(|of| difference(&of, &self.portfolio_at(account)?));
                let changes = rehearsed.entry(account).or_default();
                changes.push(change.ok().flatten().filter(|_| is_filled));
            }
        }
        let rehearsed = rehearsed.into_iter();
        let rehearsed = rehearsed.map(|(account, changes)| Rehearsed { account, changes });
        Ok(rehearsed.collect())
    }

    /// An account's portfolio; an empty one if it does not exist.
    fn portfolio_at(&self, id: AccountId) -> Result<Portfolio, RejectCode> {
        match self.account(&id) {
            Some(account) => self.portfolio_of(account),
            None => Portfolio::new(0, &[]).map_err(margin_code),
        }
    }

    /// Portfolios of an operation's principals, as far as they exist.
    fn portfolios(
        &self,
        signed: &SignedOperation,
    ) -> Result<Vec<(AccountId, Portfolio)>, RejectCode> {
        let principals = signed.principals().into_iter();
        principals
            .map(|id| Ok((id, self.portfolio_at(id)?)))
            .collect()
    }

    /// That an operation with this change can pass its test of margin, if the best of what is `pending` comes before it.
    ///
    /// # Errors
    /// 4001 or 4003, if it cannot, whatever the order.
    pub fn require_hope(
        &mut self,
        id: AccountId,
        signed: &SignedOperation,
        change: &Change,
        pending: &[Lane],
    ) -> Result<(), RejectCode> {
        if !signed.is_weighed_later() {
            return Ok(());
        }
        let tables = self.tables()?;
        let account = self.account(&id).ok_or(RejectCode::NoAccount)?;
        let now = self.portfolio_of(account)?;
        let mut after = now.clone();
        after.apply(change).map_err(margin_code)?;
        let mut possible = pending.to_vec();
        possible.extend(self.doubt_lanes(id)?);
        if upper(&tables.initial, &after, &possible).map_err(margin_code)? >= 0 {
            return Ok(());
        }
        if surplus(&tables.initial, &now).map_err(margin_code)? >= 0 {
            return Err(RejectCode::InitialMargin);
        }
        match is_risk_reducing(&tables.initial, &tables.maintenance, &now, &after) {
            Ok(true) => Ok(()),
            Ok(false) => Err(RejectCode::NotRiskReducing),
            Err(error) => Err(margin_code(error)),
        }
    }

    /// What may be concluded about an account with `pending` on it, at the present rounds.
    ///
    /// # Errors
    /// 2001, 3005 for something without a price, 4006 if more is pending than margin is computed for.
    pub fn outlook(&mut self, id: AccountId, pending: &[Lane]) -> Result<Outlook, RejectCode> {
        let initial = self.tables()?.initial;
        let robust = self.robust_with(id, initial, pending)?;
        let upper = self.upper_bound(id)?;
        Ok(Outlook {
            verdict: Verdict::of(robust, upper),
            robust,
            upper,
        })
    }

    fn robust_with(
        &self,
        id: AccountId,
        table: Arc<ScenarioTable>,
        pending: &[Lane],
    ) -> Result<i128, RejectCode> {
        let account = self.account(&id).ok_or(RejectCode::NoAccount)?;
        let mut escrow = self.build_escrow(id, account, table)?;
        // From the top, where no number of a doubt will ever be.
        for (name, lane) in (0..=u64::MAX).rev().zip(pending) {
            for change in &lane.changes {
                let pushed = escrow.push(LaneId(name), change.clone());
                pushed.map_err(escrow_code)?;
            }
        }
        Ok(escrow.surplus())
    }

    /// [`Market::outlook`] with all its reasons.
    ///
    /// # Errors
    /// As [`Market::outlook`].
    pub fn reasons(&mut self, id: AccountId, pending: &[Lane]) -> Result<Reasons, RejectCode> {
        let outlook = self.outlook(id, pending)?;
        let tables = self.tables()?;
        let account = self.account(&id).ok_or(RejectCode::NoAccount)?;
        let mut lanes = self.doubt_lanes(id)?;
        let certified = self.doubts_of(id).zip(&lanes);
        let certified = certified.filter(|(doubt, _)| self.counts_as_credit(doubt));
        let certified: Vec<Lane> = certified.map(|(_, lane)| lane.clone()).collect();
        lanes.extend_from_slice(pending);
        let (initial, maintenance) = (&tables.initial, &tables.maintenance);
        let portfolio = self.portfolio_of(account)?;
        let explanation = explain(initial, maintenance, &portfolio, &lanes, &certified);
        let explanation = explanation.map_err(margin_code)?;
        let prices = explanation.feeds.iter().map(|of| self.prices_of(of));
        let prices = prices.collect::<Result<_, _>>()?;
        let doubts = self.crosses_of(id).zip(self.doubts_of(id));
        Ok(Reasons {
            outlook,
            explanation,
            prices,
            doubts: doubts
                .map(|(cross, doubt)| (*cross, self.counts_as_credit(doubt)))
                .collect(),
            lines: self
                .budgets_of(id)
                .map(|(key, line)| (*key, line.clone()))
                .collect(),
            equity: self.equity(account)?,
        })
    }

    /// Each of an account's doubts as a lane.
    fn doubt_lanes(&self, id: AccountId) -> Result<Vec<Lane>, RejectCode> {
        let doubts = self.doubts_of(id);
        doubts
            .map(|doubt| Change::new(doubt.cash, &[]).map(Lane::from))
            .collect::<Result<_, _>>()
            .map_err(margin_code)
    }

    /// Whether a doubt counts in U: a credit that all peers prepared, until its deadline.
    pub(super) fn counts_as_credit(&self, doubt: &Doubt) -> bool {
        let in_time = self.clock.round <= doubt.deadline;
        doubt.cash > 0 && doubt.is_certified() && !doubt.is_refused && in_time
    }

    fn prices_of(&self, of: &FeedExplanation) -> Result<FeedPrices, RejectCode> {
        let feed = self.feeds.get(&of.feed).ok_or(RejectCode::NoInstrument)?;
        let price = feed.last.as_ref().ok_or(RejectCode::NoPrice)?.price;
        let centre = |grid: Grid| grid.prices_around(grid.centre(price)?);
        let nodes = Grid::new(feed.grid_step).and_then(centre);
        let nodes = nodes.map_err(|_| RejectCode::NoPrice)?;
        let cells = self.initial_window(of.feed).cells();
        let factors = &feed.volatility_factors;
        let scenarios =
            cells.map(|cell| (nodes[cell / VOLATILITIES], factors[cell % VOLATILITIES]));
        let marks = of
            .positions
            .iter()
            .map(|held| self.row_mark(held.instrument));
        Ok(FeedPrices {
            price,
            scenarios: scenarios.collect(),
            marks: marks.collect::<Result<_, _>>()?,
        })
    }

    /// What a lot of a position in margin's terms is worth at the mark, in quote atoms: of an instrument, or of collateral,
    /// which stands under its asset's number with the highest bit set.
    fn row_mark(&self, row: InstrumentId) -> Result<i64, RejectCode> {
        if row.0 <= INSTRUMENT_ID_MAX {
            return self.mark_of(row);
        }
        self.collateral_mark(AssetId(row.0 - INSTRUMENT_ID_MAX - 1))
    }
}

/// The difference that a change of an account makes in margin's terms. `None`: it is in more positions than a change has legs, as when
/// a slice of a large account is taken over.
fn difference(before: &Portfolio, after: &Portfolio) -> Result<Option<Change>, RejectCode> {
    let changed = |of: &Portfolio, other: &Portfolio| {
        let positions = of.positions().iter().copied();
        let changed = positions.filter(|it| other.positions().binary_search(it).is_err());
        changed.collect::<Vec<_>>()
    };
    let mut legs = changed(after, before);
    for (id, lots) in changed(before, after) {
        match legs.iter_mut().find(|(other, _)| *other == id) {
            Some((_, now)) => *now -= lots,
            None => legs.push((id, -lots)),
        }
    }
    if legs.len() > LEGS_MAX {
        return Ok(None);
    }
    let cash = after.cash().checked_sub(before.cash());
    let change = Change::new(cash.ok_or(RejectCode::Overflow)?, &legs);
    change.map(Some).map_err(margin_code)
}
