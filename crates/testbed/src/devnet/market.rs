//! `quorate devnet --market`: a committee runs a market of derivatives, whose oracle's price crashes by 30 % half way.

mod driver;
mod proofs;
pub(crate) mod visits;

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::anyhow;
use futures_util::FutureExt;
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::notes::Notes;
use quorate_console::output::{self, grouped, write};
use quorate_console::tell;
use quorate_console::trust::Trust;
use quorate_settlement::Market;
use quorate_settlement::log::Recorder;
use quorate_settlement::synthetic::{self, Cast, Generator, Span};
use quorate_types::{Execution, RulesNumber};
use serde::Serialize;
use tokio::time::Instant;

use super::args::DevnetArgs;
use super::chain::Chain;
use super::directory::Directory;
use super::hints::{self, commands};
use crate::ceremony::{DEVNET_KEYS, KeyFacts};
use crate::check::{Compared, compare};
use crate::interrupt::listen_for_ctrl_c;
use crate::layout::{Network, Plan};
use crate::process::Committee;
use crate::settle::plot::svg as picture;
use crate::settle::shown::{Summary, Written};
use crate::settle::watch::Watch;

use driver::Driver;

/// How long the market goes on if nobody says.
const SECONDS: u64 = 60;
/// Rounds that a committee on one machine makes in a second, about: calls and auctions wait for a number of rounds.
const ROUNDS_PER_SECOND: u64 = 30;
/// What must be said about keys that one process makes from a seed.
const MARKET_KEYS: &str = "keys of the oracle, the bridge, governance and all traders follow from a seed on this machine: for play money";

/// What a market on a committee came to.
#[derive(Serialize)]
struct Report {
    chain_id: String,
    data_dir: Option<String>,
    key_ceremony: KeyFacts,
    seconds: f64,
    #[serde(flatten)]
    compared: Compared,
    receipts_proved: u64,
    entries_proved: usize,
    /// Operations that validators refused to take, by reason.
    refused: BTreeMap<String, u64>,
    #[serde(flatten)]
    market: Summary,
}

pub(super) async fn run(args: &DevnetArgs, json: bool) -> Result<(), Failure> {
    let directory = Directory::new(args.data_dir.as_ref(), args.keep)?;
    output::require_writable(args.svg.iter().chain(&args.log))?;
    output::require_apart(args.log.as_deref(), args.svg.as_deref())?;
    let cast = Cast::new(args.seed);
    let span = span(args);
    let plan = Plan {
        rules: RulesNumber::NEWEST,
        validators: args.validators,
        wave: args.wave,
        execution: Execution::Market,
        accounts: 0,
        transfer_fee: 0,
        config: args.config(),
        market: Some(synthetic::genesis(&cast, span)),
        rounds: None,
        has_http: true,
    };
    tell!("{DEVNET_KEYS}\n{MARKET_KEYS}");
    let (network, key) = Box::pin(Network::create(directory.path(), &plan)).await?;
    tell!("{}", key.text());
    let mut committee = Committee::start(&network).await?;
    hints::until_they_work(std::slice::from_mut(&mut committee)).await?;
    tell!("for other terminals:\n{}", commands(&network));
    let ran = Box::pin(attend(args, &network, &mut committee, cast)).await;
    committee.stop().await;
    let ran = ran?;
    let report = Report {
        chain_id: network.genesis.chain_id().to_hex(),
        data_dir: directory.kept().map(|path| path.display().to_string()),
        key_ceremony: key,
        seconds: ran.seconds,
        compared: ran.compared,
        receipts_proved: ran.receipts_proved,
        entries_proved: ran.entries_proved,
        refused: ran.refused,
        market: ran.market,
    };
    output::print(json, &report, Report::text)?;
    // Whoever gave it too little time still gets summary and picture.
    ran.story
}

/// The market's time begins with its first operation.
fn span(args: &DevnetArgs) -> Span {
    let seconds = args.seconds.unwrap_or(SECONDS);
    Span {
        start_ms: 0,
        length_ms: seconds * 1_000,
        rounds: seconds * ROUNDS_PER_SECOND,
    }
}

/// What was found while the committee ran.
struct Ran {
    seconds: f64,
    compared: Compared,
    receipts_proved: u64,
    entries_proved: usize,
    refused: BTreeMap<String, u64>,
    market: Summary,
    /// The failure, if the market had no time for its crash and all that follows.
    story: Result<(), Failure>,
}

async fn attend(
    args: &DevnetArgs,
    network: &Network,
    committee: &mut Committee,
    cast: Cast,
) -> Result<Ran, Failure> {
    let trust = Trust::from_genesis(&network.genesis, "the devnet's genesis".into())?;
    let mut clients = Vec::new();
    for member in committee.members() {
        clients.push(Client::connect(&member.public).await?);
    }
    let mut chain = Chain::follow(&trust, clients[0].clone()).await?;
    let recorder = Recorder::new(Market::genesis(&network.genesis).or_fail(Kind::Other)?);
    let first = chain.until_it_has_a_time().await?;
    let start_ms = first
        .last()
        .map_or(0, |header| header.header().timestamp_ms);
    let span = Span {
        start_ms,
        ..span(args)
    };
    let genesis = &network.genesis;
    let generator = Generator::new(cast, genesis.chain_id(), genesis.shard, span);
    let mut driver = Driver::new(generator, recorder, chain, &clients);
    driver.skip(first)?;

    let mut ctrl_c = listen_for_ctrl_c()?;
    let (start, notes) = (Instant::now(), Notes::new());
    let length = Duration::from_millis(span.length_ms);
    // A step that is cut short would leave operations without proof.
    while start.elapsed() < length && ctrl_c.recv().now_or_never().is_none() {
        driver.step().await?;
        committee.require_all_running()?;
        notes.progress(&driver.progress(start.elapsed()));
    }
    let seconds = start.elapsed().as_secs_f64();
    notes.note("the market has closed; checking");
    let entries_proved = proofs::prove_entries(&mut driver, &clients[0]).await?;
    let compared = compare(
        &trust,
        &clients,
        committee.members(),
        driver.head()?.header().height.0,
    )
    .await?;
    notes.end();
    finish(args, driver, compared, entries_proved, seconds)
}

/// Checks the copy's books, and writes what was asked for.
fn finish(
    args: &DevnetArgs,
    mut driver: Driver<'_>,
    compared: Compared,
    entries_proved: usize,
    seconds: f64,
) -> Result<Ran, Failure> {
    driver.recorder.market().check().or_fail(Kind::Other)?;
    if let Some(path) = &args.svg {
        write(path, picture(&driver.watch.samples).as_bytes())?;
    }
    let mut written = None;
    if let Some(path) = &args.log {
        let file = driver.recorder.log().to_file();
        write(path, &file)?;
        written = Some(Written {
            log: path.display().to_string(),
            bytes: file.len(),
        });
    }
    let blocks = driver.recorder.log().blocks.len();
    let market = Summary::new(&driver.watch, driver.recorder.market(), blocks, written)?;
    Ok(Ran {
        seconds,
        compared,
        receipts_proved: driver.accepted,
        entries_proved,
        refused: driver.refused,
        market,
        story: require_story(&driver.watch),
    })
}

/// A market without a crash, a call, a liquidation or an expiry showed nothing.
fn require_story(watch: &Watch) -> Result<(), Failure> {
    let total = &watch.total;
    let happened = [
        ("a halt of the oracle", total.halts),
        ("a margin call", total.calls),
        ("a liquidation", total.liquidations),
        ("an expiry", total.purged),
    ];
    let missing: Vec<&str> = happened
        .iter()
        .filter(|(_, count)| *count == 0)
        .map(|(name, _)| *name)
        .collect();
    if missing.is_empty() {
        return Ok(());
    }
    let error = anyhow!(
        "the market went on without {}: give it more time (--seconds, and no Ctrl-C)",
        missing.join(", ")
    );
    Err(Failure::new(Kind::NothingCommitted, error))
}

impl Report {
    fn text(&self) -> String {
        let compared = &self.compared;
        let refused: u64 = self.refused.values().sum();
        let mut text = self.market.text();
        text.push_str(&output::list([
            ("chain", self.chain_id.clone()),
            (
                "agreement",
                format!(
                    "{} heights from 1 to {} are the same on all {} validators",
                    compared.heights_compared, compared.common_height, compared.validators
                ),
            ),
            (
                "certificates",
                format!("{} verified by the light client", compared.certificates_verified),
            ),
            (
                "receipts",
                format!(
                    "all {} operations ordered in {:.1} s have one, proved under a certificate; {} were refused before",
                    grouped(self.receipts_proved),
                    self.seconds,
                    grouped(refused)
                ),
            ),
            (
                "state",
                format!(
                    "{} entries proved, and the same as in a copy that followed the receipts",
                    self.entries_proved
                ),
            ),
        ]));
        if let Some(directory) = &self.data_dir {
            text.push_str(&format!("kept          {directory}\n"));
        }
        text
    }
}
