//! The market's values as messages.

use bytes::Bytes;
use quorate_ledger::{AccountOutlook, PendingReasons};
use quorate_margin::{FeedExplanation, Terms, Verdict};
use quorate_rpc::settlement::v1;
use quorate_rpc::types::v1 as types;
use quorate_settlement::{Account, Feed, FeedPrices, Instrument, Life, Status};
use quorate_types::{AccountId, Encode, FeedId, InstrumentId, PagedSet, RejectCode};

fn copied(bytes: impl AsRef<[u8]>) -> Bytes {
    Bytes::copy_from_slice(bytes.as_ref())
}

pub(in super::super) fn outlook_message(of: &AccountOutlook) -> types::AccountOutlook {
    let verdict = match of.outlook.verdict {
        Verdict::MustHold => types::Verdict::MustHold,
        Verdict::MustBreach => types::Verdict::MustBreach,
        Verdict::Open => types::Verdict::Open,
    };
    types::AccountOutlook {
        account_id: copied(of.account),
        verdict: verdict.into(),
        robust_atoms: of.outlook.robust.to_string(),
        upper_atoms: of.outlook.upper.to_string(),
    }
}

pub(super) fn account(account: &Account) -> v1::Account {
    let lanes = account.lanes.iter().map(|(lane, next)| v1::Lane {
        lane: Some(u32::from(*lane)),
        next_sequence: Some(*next),
    });
    let assets = account.free.keys().chain(account.collateral.keys());
    let assets: PagedSet<_> = assets.copied().collect();
    let balances = assets.into_iter().map(|asset| v1::Balance {
        asset: Some(asset.0),
        free_atoms: account.free_of(asset).to_string(),
        collateral_atoms: account.collateral_of(asset).to_string(),
    });
    let positions = account.positions.iter().map(|(id, held)| v1::Position {
        instrument: Some(id.0),
        lots: held.lots,
        entry_atoms: held.entry.to_string(),
    });
    let (status, status_round) = match account.status {
        Status::Active => (v1::AccountStatus::Active, None),
        Status::Called { deadline } => (v1::AccountStatus::Called, Some(deadline)),
        Status::Liquidating { since } => (v1::AccountStatus::Liquidating, Some(since)),
        Status::Closed => (v1::AccountStatus::Closed, None),
    };
    v1::Account {
        canonical: account.to_bytes().into(),
        account_id: copied(account.id()),
        owner: copied(account.owner),
        sub: Some(account.sub),
        lanes: lanes.collect(),
        balances: balances.collect(),
        positions: positions.collect(),
        debt_atoms: account.debt.to_string(),
        status: status.into(),
        status_round: status_round.map(|round| round.0),
    }
}

pub(super) fn feed(id: FeedId, feed: &Feed) -> v1::Feed {
    let last = feed.last.as_ref();
    v1::Feed {
        feed: Some(id.0),
        oracle_key: copied(feed.key),
        round: last.map(|last| last.round),
        timestamp_ms: last.map(|last| last.timestamp_ms),
        price: last.map(|last| last.price),
        confidence_bp: last.map(|last| last.confidence_bp),
        is_halted: feed.halt.is_some(),
    }
}

pub(super) fn instrument(
    id: InstrumentId,
    of: &Instrument,
    mark: Result<i64, RejectCode>,
) -> v1::Instrument {
    let terms = of.contract.terms();
    let (kind, strike) = match terms {
        Terms::Call { strike, .. } => (v1::InstrumentKind::Call, Some(strike)),
        Terms::Put { strike, .. } => (v1::InstrumentKind::Put, Some(strike)),
        Terms::Future { .. } => (v1::InstrumentKind::Future, None),
        Terms::Perpetual => (v1::InstrumentKind::Perpetual, None),
    };
    let (life, settlement_price) = match of.life {
        Life::Listed => (v1::InstrumentLife::Listed, None),
        Life::Trading => (v1::InstrumentLife::Trading, None),
        Life::Expired => (v1::InstrumentLife::Expired, None),
        Life::Settled { price } => (v1::InstrumentLife::Settled, Some(price)),
        Life::Purged => (v1::InstrumentLife::Purged, None),
    };
    v1::Instrument {
        instrument: Some(id.0),
        feed: Some(of.feed.0),
        kind: kind.into(),
        strike,
        expiry_ms: terms.expiry_ms(),
        multiplier: of.contract.multiplier(),
        life: life.into(),
        settlement_price,
        open_interest: Some(of.open_interest),
        open_interest_cap: of.open_interest_cap,
        mark_atoms: mark.ok(),
        tick: of.tick,
    }
}

/// Why an account stands where it does.
pub(super) fn margin(account: AccountId, of: &PendingReasons) -> v1::GetMarginResponse {
    let reasons = &of.reasons;
    let explanation = &reasons.explanation;
    // What pending operations are called, lane by lane: those across shards come first, one each.
    let doubts = reasons.doubts.iter();
    let mut names: Vec<Vec<(Bytes, bool)>> = doubts
        .map(|(cross, is_certified)| vec![(copied(cross), *is_certified)])
        .collect();
    names.extend(of.operations.iter().map(|lane| {
        let ids = lane.iter().map(|id| (copied(id), false));
        ids.collect()
    }));
    let operations = explanation.operations.iter().map(|operation| {
        let (id, is_certified) = names[operation.lane][operation.change].clone();
        v1::PendingOperation {
            id,
            is_certified,
            lowest_atoms: operation.lowest.to_string(),
            highest_atoms: operation.highest.to_string(),
        }
    });
    let place = |lane: usize, change: usize| {
        let operations = &explanation.operations;
        let found = operations
            .iter()
            .position(|of| (of.lane, of.change) == (lane, change));
        found.and_then(|position| u32::try_from(position).ok())
    };
    let feeds = explanation.feeds.iter().zip(&reasons.prices);
    let lines = reasons.lines.iter().map(|(key, line)| v1::CreditLine {
        venue_id: Bytes::copy_from_slice(&key.venue.0),
        feed: Some(key.feed.0),
        granted_atoms: line.granted.to_string(),
        left_atoms: line.left.iter().min().copied().unwrap_or(0).to_string(),
        ends_round: line.ends.map(|round| round.0),
    });
    v1::GetMarginResponse {
        outlook: Some(outlook_message(&AccountOutlook {
            account,
            outlook: reasons.outlook,
        })),
        surplus_atoms: explanation.surplus.to_string(),
        equity_atoms: reasons.equity.to_string(),
        cash_atoms: explanation.cash.to_string(),
        loose_atoms: explanation.loose.to_string(),
        add_on_atoms: explanation.add_on.to_string(),
        lines_atoms: (explanation.robust - reasons.outlook.robust).to_string(),
        feeds: feeds
            .map(|(of, prices)| feed_margin(of, prices, place))
            .collect(),
        operations: operations.collect(),
        lines: lines.collect(),
    }
}

fn feed_margin(
    of: &FeedExplanation,
    prices: &FeedPrices,
    place: impl Fn(usize, usize) -> Option<u32>,
) -> v1::FeedMargin {
    let scenarios = prices.scenarios.iter().zip(&of.scenarios);
    let scenarios = scenarios.map(|((price, factor), (settled, pending))| v1::Scenario {
        price: *price,
        volatility_factor: *factor,
        settled_atoms: settled.to_string(),
        pending_atoms: pending.to_string(),
    });
    let positions = of.positions.iter().zip(&prices.marks);
    let positions = positions.map(|(held, mark)| v1::PositionMargin {
        instrument: Some(held.instrument.0),
        lots: held.quantity,
        marked_atoms: (i128::from(*mark) * i128::from(held.quantity)).to_string(),
        value_atoms: held.value.to_string(),
    });
    let operations = of.operations.iter().map(|part| v1::OperationMargin {
        operation: place(part.lane, part.change),
        value_atoms: part.value.to_string(),
    });
    v1::FeedMargin {
        feed: Some(of.feed.0),
        price: prices.price,
        binding: u32::try_from(of.scenario).ok(),
        scenarios: scenarios.collect(),
        positions: positions.collect(),
        operations: operations.collect(),
    }
}
