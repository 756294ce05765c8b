//! The margin of an account of a running market, as a validator explains it.

use anyhow::Context;
use quorate_console::client::{Client, DEADLINE, array, within};
use quorate_console::decimal::{price, quote};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_rpc::settlement::v1::settlement_service_client::SettlementServiceClient;
use quorate_rpc::settlement::v1::{
    CreditLine, FeedMargin, GetMarginRequest, GetMarginResponse, PendingOperation, PositionMargin,
    Scenario,
};
use quorate_rpc::types::v1::Verdict;
use quorate_settlement::{Account, Clock, Feed};
use quorate_types::limits::FEEDS_MAX;
use quorate_types::{AccountId, Decode, EntryKey, FeedId};
use tonic::Code;

use super::plot::{self, Figure, Point};
use super::shown::{
    Facts, FeedFacts, LineFacts, OperationFacts, PartFacts, PositionFacts, ScenarioFacts,
};
use crate::commands::account::ShownStatus;
use crate::commands::entry::stated;

/// Collateral stands under its asset's number with this bit set.
const COLLATERAL: u32 = 1 << 31;
/// Bytes of an id that tell operations apart.
const SHORT: usize = 6;
/// Above all amounts of a market, and low enough for adding a few.
const ATOMS_MAX: u128 = 1 << 120;

/// Asks a validator, and gives what it says with a picture.
pub(super) async fn ask(account: &AccountId, endpoint: &str) -> Result<(Facts, String), Failure> {
    let client = Client::connect(endpoint).await?;
    let request = GetMarginRequest {
        account_id: account.0.to_vec().into(),
    };
    let mut settlement = SettlementServiceClient::new(client.channel());
    let answer = settlement.get_margin(within(request, DEADLINE)).await;
    let answer = answer.map_err(|status| match status.code() {
        Code::Unimplemented => client.refused(&status).context("no market is served there"),
        _ => client.refused(&status),
    })?;
    let answer = answer.into_inner();
    let (mut facts, picture) = read(&answer).or_fail(Kind::Endpoint)?;
    // Entries are of the certified height, which may not have the account yet.
    let held: Option<Account> = stated(&client, &EntryKey::Account(*account)).await?;
    facts.status = held.as_ref().map(ShownStatus::new);
    for (facts, feed) in facts.feeds.iter_mut().zip(&answer.feeds) {
        // The clock first: a later one could make a round look stale that has a successor.
        let clock: Clock = required(&client, EntryKey::Clock).await?;
        let feed: Feed = required(&client, EntryKey::Feed(FeedId(feed.feed()))).await?;
        facts.out = feed
            .fresh_round(clock.now_ms)
            .err()
            .map(|code| code.to_string());
    }
    Ok((facts, picture))
}

/// An entry that every market has. Like all else here, it is the validator's word.
async fn required<T: Decode>(client: &Client, key: EntryKey) -> Result<T, Failure> {
    let found = stated(client, &key).await?;
    found.ok_or_else(|| client.incomplete("entry"))
}

fn read(answer: &GetMarginResponse) -> anyhow::Result<(Facts, String)> {
    let feeds = answer.feeds.len();
    anyhow::ensure!(feeds <= FEEDS_MAX as usize, "the answer has {feeds} feeds");
    let outlook = answer.outlook.as_ref();
    let outlook = outlook.context("the answer has no verdict")?;
    let (robust, surplus) = (atoms(&outlook.robust_atoms)?, atoms(&answer.surplus_atoms)?);
    let facts = Facts {
        verdict: match outlook.verdict() {
            Verdict::MustHold => "must_hold",
            Verdict::MustBreach => "must_breach",
            Verdict::Open => "open",
            Verdict::Unspecified => anyhow::bail!("the answer's verdict is unknown"),
        },
        status: None,
        robust: quote(robust),
        upper: quote(atoms(&outlook.upper_atoms)?),
        surplus: quote(surplus),
        cash: quote(atoms(&answer.cash_atoms)?),
        loose: quote(atoms(&answer.loose_atoms)?),
        add_on: quote(atoms(&answer.add_on_atoms)?),
        lines: Some(quote(atoms(&answer.lines_atoms)?)),
        granted: all(&answer.lines, line_facts)?,
        feeds: all(&answer.feeds, |feed| feed_facts(feed, &answer.operations))?,
        operations: all(&answer.operations, operation_facts)?,
    };
    let figures = all(&answer.feeds, figure)?;
    Ok((facts, plot::svg(robust, surplus, &figures)))
}

fn feed_facts(feed: &FeedMargin, pending: &[PendingOperation]) -> anyhow::Result<FeedFacts> {
    let scenarios = all(&feed.scenarios, scenario_facts)?;
    let binding = feed.scenarios.get(usize::try_from(feed.binding())?);
    let binding = binding.context("the binding scenario is not among those given")?;
    Ok(FeedFacts {
        feed: format!("feed {}", feed.feed()),
        price: price(feed.price),
        out: None,
        binding: scenario_facts(binding)?,
        scenarios,
        positions: all(&feed.positions, position_facts)?,
        operations: all(&feed.operations, |part| {
            let operation = pending.get(usize::try_from(part.operation())?);
            let operation = operation.context("a pending operation is not among those given")?;
            Ok(PartFacts {
                operation: name(operation),
                value: quote(atoms(&part.value_atoms)?),
            })
        })?,
    })
}

fn line_facts(line: &CreditLine) -> anyhow::Result<LineFacts> {
    Ok(LineFacts {
        venue: AccountId(array(&line.venue_id, "venue")?).to_hex(),
        feed: line.feed(),
        granted: quote(atoms(&line.granted_atoms)?),
        left: quote(atoms(&line.left_atoms)?),
        ends_round: line.ends_round,
    })
}

fn scenario_facts(scenario: &Scenario) -> anyhow::Result<ScenarioFacts> {
    Ok(ScenarioFacts {
        price: price(scenario.price),
        volatility_factor: scenario.volatility_factor,
        settled: quote(atoms(&scenario.settled_atoms)?),
        pending: quote(atoms(&scenario.pending_atoms)?),
    })
}

fn position_facts(position: &PositionMargin) -> anyhow::Result<PositionFacts> {
    let id = position.instrument();
    let instrument = if id & COLLATERAL == 0 {
        format!("instrument {id}")
    } else {
        format!("collateral of asset {}", id & !COLLATERAL)
    };
    Ok(PositionFacts {
        instrument,
        lots: position.lots,
        marked: quote(atoms(&position.marked_atoms)?),
        value: quote(atoms(&position.value_atoms)?),
    })
}

fn operation_facts(operation: &PendingOperation) -> anyhow::Result<OperationFacts> {
    Ok(OperationFacts {
        operation: name(operation),
        certified: operation.is_certified,
        lowest: quote(atoms(&operation.lowest_atoms)?),
        highest: quote(atoms(&operation.highest_atoms)?),
    })
}

fn figure(feed: &FeedMargin) -> anyhow::Result<Figure> {
    Ok(Figure {
        name: format!("feed {}", feed.feed()),
        binding: usize::try_from(feed.binding())?,
        points: all(&feed.scenarios, |scenario| {
            Ok(Point {
                price: scenario.price,
                volatility_factor: scenario.volatility_factor,
                settled: atoms(&scenario.settled_atoms)?,
                pending: atoms(&scenario.pending_atoms)?,
            })
        })?,
    })
}

fn name(operation: &PendingOperation) -> String {
    hex::encode(operation.id.get(..SHORT).unwrap_or(&operation.id))
}

fn atoms(text: &str) -> anyhow::Result<i128> {
    let parsed = text.parse::<i128>().ok();
    let parsed = parsed.filter(|atoms| atoms.unsigned_abs() <= ATOMS_MAX);
    parsed.with_context(|| format!("the answer has \"{text}\" where an amount should be"))
}

fn all<T, U>(from: &[T], to: impl Fn(&T) -> anyhow::Result<U>) -> anyhow::Result<Vec<U>> {
    from.iter().map(to).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_no_market_has_is_neither_kept_nor_added() {
        let long = PendingOperation {
            id: vec![0xab; 1 << 20].into(),
            ..PendingOperation::default()
        };
        let name = name(&long);
        assert!(name == "abababababab" && name.capacity() < 100);
        assert_eq!(atoms("-5").unwrap(), -5);
        assert!(atoms(&i128::MIN.to_string()).is_err());
    }
}
