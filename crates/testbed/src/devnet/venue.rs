//! `quorate devnet --market --venue`: a committee runs a market, a venue matches orders for it, and makers and takers trade there
//! through a crash by 30 %, while the venue is killed once.

mod exchange;
mod line;
mod trader;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, anyhow};
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind};
use quorate_console::notes::Notes;
use quorate_console::output::{self, grouped};
use quorate_console::tell;
use quorate_console::trust::Trust;
use quorate_crypto::IdentitySecret;
use quorate_files::keystore::{Keystore, Passphrase, ScryptCost};
use quorate_files::{Audience, Existing, write_file};
use quorate_node::random;
use quorate_settlement::synthetic::Span;
use quorate_types::{AccountId, Execution, RulesNumber};
use serde::Serialize;
use tokio::process::Child;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, interval, sleep};

use super::args::DevnetArgs;
use super::chain::Chain;
use super::directory::Directory;
use super::hints::exports;
use crate::ceremony::{DEVNET_KEYS, KeyFacts};
use crate::check::{Compared, compare};
use crate::interrupt::listen_for_ctrl_c;
use crate::layout::{Network, Plan};
use crate::ports::free_ports;
use crate::process::Committee;
use crate::program;
use crate::scrape::{Histogram, Scraper};
use crate::watch::{CERTIFICATE_LATENCY, scrape_all};
use exchange::{Exchange, held};
use trader::{Books, Ended, Role, Trader};

/// How long the market goes on if nobody says.
const SECONDS: u64 = 40;
/// How often the oracle has a price.
const ORACLE: Duration = Duration::from_millis(500);
/// How long trades may take to end once nobody trades any more.
const DRAIN: Duration = Duration::from_secs(60);
/// How long the venue is gone after it was killed.
const GONE: Duration = Duration::from_millis(500);

/// What a venue on a committee came to.
#[derive(Serialize)]
struct Report {
    chain_id: String,
    data_dir: Option<String>,
    key_ceremony: KeyFacts,
    seconds: f64,
    #[serde(flatten)]
    compared: Compared,
    /// Orders that traders sent.
    orders: u64,
    /// Trades that were reported as matched.
    matched: u64,
    /// Those that the chain certified.
    certified: u64,
    /// Those that it refused, by code.
    failed: BTreeMap<String, u64>,
    /// Orders that were refused or cancelled, by reason.
    refused: BTreeMap<String, u64>,
    /// Times that traders connected.
    connections: u64,
    /// Milliseconds.
    to_matched: Latency,
    to_certified: Latency,
    /// The validators' own, from taking an operation to its certificate.
    chain_to_certificate: Latency,
}

/// Milliseconds that half, and 99 of 100, take at most.
#[derive(Clone, Copy, Serialize)]
struct Latency {
    p50_ms: f64,
    p99_ms: f64,
}

impl Latency {
    fn of(mut times: Vec<Duration>) -> Self {
        times.sort_unstable();
        let at = |percent: usize| {
            let place = (times.len() * percent / 100).min(times.len().saturating_sub(1));
            times
                .get(place)
                .map_or(0.0, |time| time.as_secs_f64() * 1e3)
        };
        Self {
            p50_ms: at(50),
            p99_ms: at(99),
        }
    }

    fn text(self) -> String {
        format!("{:.0} ms, of 99 in 100 {:.0} ms", self.p50_ms, self.p99_ms)
    }
}

pub(super) async fn run(args: &DevnetArgs, json: bool) -> Result<(), Failure> {
    let directory = Directory::new(args.data_dir.as_ref(), args.keep)?;
    let seconds = args.seconds.unwrap_or(SECONDS);
    let mut exchange = Exchange::new();
    let span = Span {
        start_ms: 0,
        length_ms: 60_000,
        rounds: 1_800,
    };
    let plan = Plan {
        rules: RulesNumber::NEWEST,
        validators: args.validators,
        wave: args.wave,
        execution: Execution::Market,
        accounts: 0,
        transfer_fee: 0,
        config: args.config(),
        market: Some(exchange.genesis(span)),
        rounds: None,
    };
    tell!("{DEVNET_KEYS}");
    let (network, key) = Box::pin(Network::create(directory.path(), &plan)).await?;
    tell!("{}", key.text());
    exchange.begin(network.genesis.chain_id(), network.genesis.shard);
    let mut committee = Committee::start(&network).await?;
    tell!("for other terminals:\n  {}", exports(&network));
    let attended = Box::pin(attend(&network, &mut committee, exchange, seconds)).await;
    committee.stop().await;
    let attended = attended?;
    let report = attended.report(&network, directory.kept(), key)?;
    output::print(json, &report, Report::text)?;
    Ok(())
}

/// What was found while traders traded.
struct Attended {
    seconds: f64,
    compared: Compared,
    books: Vec<Books>,
    chain: Histogram,
}

async fn attend(
    network: &Network,
    committee: &mut Committee,
    mut exchange: Exchange,
    seconds: u64,
) -> Result<Attended, Failure> {
    let trust = Trust::from_genesis(&network.genesis, "the devnet's genesis".into())?;
    let mut clients = Vec::new();
    for member in committee.members() {
        clients.push(Client::connect(&member.public).await?);
    }
    Chain::follow(&trust, clients[0].clone())
        .await?
        .until_it_has_a_time()
        .await?;
    let new = || IdentitySecret::generate(&mut random::generator());
    let (owner, guest) = (new(), new());
    let traders = [Role::Maker, Role::Maker, Role::Taker, Role::Taker].map(|role| (role, new()));
    let notes = Notes::new();
    notes.note("people bring money and grant the venue lines of credit");
    let mut people: Vec<&IdentitySecret> = traders.iter().map(|(_, owner)| owner).collect();
    people.push(&guest);
    exchange.open(&clients[0], &trust, &owner, &people).await?;
    let mut house = House::open(network, &owner, &guest)?;
    let (stop, stopped) = watch::channel(false);
    let mut trading = JoinSet::new();
    for (role, owner_of) in traders {
        let trader = Trader {
            owner: owner_of,
            role,
            url: house.url.clone(),
            chain: network.genesis.chain_id(),
            shard: network.genesis.shard,
            venue: AccountId::derive(&owner.public(), 0),
            books: Books::default(),
        };
        trading.spawn(trader.run(stopped.clone(), DRAIN));
    }

    let mut ctrl_c = listen_for_ctrl_c()?;
    let (start, length) = (Instant::now(), Duration::from_secs(seconds));
    let (mut has_crashed, mut was_killed) = (false, false);
    let mut tick = interval(ORACLE);
    while start.elapsed() < length {
        tokio::select! {
            _ = tick.tick() => {}
            _ = ctrl_c.recv() => break,
        }
        committee.require_all_running()?;
        let crashes = !has_crashed && start.elapsed() >= length / 2;
        has_crashed |= crashes;
        exchange.tell_price(&clients[0], &trust, crashes).await?;
        if !was_killed && start.elapsed() >= length / 3 {
            was_killed = true;
            notes.keep("the venue is killed, and started again");
            house.kill().await?;
        }
        house.require_running()?;
        notes.note(&format!("{:4} s", start.elapsed().as_secs()));
    }
    notes.note("trading is over; waiting for the chain");
    let _ = stop.send(true);
    let mut done = Vec::new();
    while let Some(trader) = trading.join_next().await {
        done.push(trader.context("a trader panicked")?);
    }
    let seconds = start.elapsed().as_secs_f64();
    // What everybody was told must be what the chain has, whoever is asked.
    for (trader, client) in done.iter().zip(clients.iter().cycle()) {
        let id = AccountId::derive(&trader.owner.public(), 0);
        let told = trader.books.held();
        let found = held(client, &trust, id, told).await?;
        if found != told {
            let error = anyhow!("account {id} holds {found} lots, and was told of {told}");
            return Err(Failure::new(Kind::Disagreement, error));
        }
    }
    house.stop().await;
    let height = clients[0].certificate(None).await?;
    let height = trust.verify(Some(&height))?.header().height.0;
    let compared = compare(&trust, &clients, committee.members(), height).await?;
    let scrapes = scrape_all(&Scraper::new(), committee.members()).await;
    notes.end();
    Ok(Attended {
        seconds,
        compared,
        books: done.into_iter().map(|trader| trader.books).collect(),
        chain: scrapes.iter().fold(Histogram::default(), |merged, scrape| {
            merged.merged(&scrape.histogram(CERTIFICATE_LATENCY))
        }),
    })
}

impl Attended {
    /// Demands that every trade that was reported has ended.
    fn report(
        self,
        network: &Network,
        kept: Option<&Path>,
        key_ceremony: KeyFacts,
    ) -> Result<Report, Failure> {
        let (mut failed, mut refused) = (BTreeMap::new(), BTreeMap::new());
        let mut trades: BTreeMap<u64, Option<Ended>> = BTreeMap::new();
        let (mut to_matched, mut to_certified) = (Vec::new(), Vec::new());
        let (mut orders, mut connections) = (0, 0);
        for books in self.books {
            for (number, (_, ended)) in books.trades {
                let known = trades.entry(number).or_insert_with(|| ended.clone());
                if *known != ended {
                    let error = anyhow!("the two sides of trade {number} were told different ends");
                    return Err(Failure::new(Kind::Disagreement, error));
                }
            }
            for (name, count) in books.refused {
                *refused.entry(name).or_default() += count;
            }
            to_matched.extend(books.to_matched);
            to_certified.extend(books.to_certified);
            orders += books.orders;
            connections += books.connections;
        }
        let (mut certified, mut open) = (0, 0);
        for ended in trades.values() {
            match ended {
                Some(Ended::Certified) => certified += 1,
                Some(Ended::Failed(name)) => *failed.entry(name.clone()).or_default() += 1,
                None => open += 1,
            }
        }
        if open > 0 || certified == 0 {
            let error = anyhow!(
                "of {} trades that were reported as matched, {certified} were certified and {open} have no end",
                trades.len()
            );
            return Err(Failure::new(Kind::NothingCommitted, error));
        }
        let quantile = |quantile| self.chain.quantile(quantile).unwrap_or(0.0) * 1e3;
        Ok(Report {
            chain_id: network.genesis.chain_id().to_hex(),
            data_dir: kept.map(|path| path.display().to_string()),
            key_ceremony,
            seconds: self.seconds,
            compared: self.compared,
            orders,
            matched: u64::try_from(trades.len()).unwrap_or(u64::MAX),
            certified,
            failed,
            refused,
            connections,
            to_matched: Latency::of(to_matched),
            to_certified: Latency::of(to_certified),
            chain_to_certificate: Latency {
                p50_ms: quantile(0.5),
                p99_ms: quantile(0.99),
            },
        })
    }
}

/// The venue's process and files.
struct House {
    url: String,
    config: PathBuf,
    log: PathBuf,
    process: Child,
}

impl House {
    /// Writes what a venue needs, and a key store for whoever wants to try a program of its own; and starts the venue.
    fn open(
        network: &Network,
        owner: &IdentitySecret,
        guest: &IdentitySecret,
    ) -> anyhow::Result<Self> {
        let directory = network.directory.join("venue");
        std::fs::create_dir(&directory)
            .with_context(|| format!("cannot make {}", directory.display()))?;
        let passphrase = Passphrase::from_file(&network.directory.join("passphrase"))?;
        let mut rng = random::generator();
        for (secret, name) in [(owner, "venue.json"), (guest, "maker.json")] {
            Keystore::seal_identity(secret, &passphrase, ScryptCost::DEVNET, &mut rng)
                .write_new(&directory.join(name))?;
        }
        let listen = free_ports(1, &network.listeners())?[0].public;
        let endpoints = network.endpoints(1);
        let config = directory.join("venue.toml");
        let text = format!(
            "listen = \"{listen}\"\ngenesis = \"../genesis.json\"\nendpoints = {endpoints:?}\npassphrase_file = \"../passphrase\"\n"
        );
        write_file(
            &config,
            text.as_bytes(),
            Audience::Everybody,
            Existing::Keep,
        )?;
        let log = directory.join("log.txt");
        let process = spawn(&config, &log)?;
        Ok(Self {
            url: format!("ws://{listen}"),
            config,
            log,
            process,
        })
    }

    /// Kills it with SIGKILL, and starts it again.
    async fn kill(&mut self) -> anyhow::Result<()> {
        self.process.kill().await.context("cannot kill the venue")?;
        sleep(GONE).await;
        self.process = spawn(&self.config, &self.log)?;
        Ok(())
    }

    fn require_running(&mut self) -> Result<(), Failure> {
        let status = self.process.try_wait().context("cannot watch the venue")?;
        let Some(status) = status else {
            return Ok(());
        };
        let log = program::last_lines(&self.log);
        let error = anyhow!("the venue ended by itself with {status}; its last words:\n{log}");
        Err(Failure::new(Kind::ValidatorEnded, error))
    }

    async fn stop(mut self) {
        // It stops when its standard input closes.
        drop(self.process.stdin.take());
        let _ = tokio::time::timeout(Duration::from_secs(15), self.process.wait()).await;
    }
}

fn spawn(config: &Path, log: &Path) -> anyhow::Result<Child> {
    let arguments = ["venue".as_ref(), "--config".as_ref(), config.as_os_str()];
    program::spawn(&arguments, log).context("cannot start the venue")
}

impl Report {
    fn text(&self) -> String {
        let failed: u64 = self.failed.values().sum();
        let by_name = |counts: &BTreeMap<String, u64>| {
            let counts = counts
                .iter()
                .map(|(name, count)| format!("{name} {}", grouped(*count)));
            let counts: Vec<String> = counts.collect();
            if counts.is_empty() {
                String::new()
            } else {
                format!(" ({})", counts.join(", "))
            }
        };
        let mut text = output::list([
            ("chain", self.chain_id.clone()),
            (
                "orders",
                format!(
                    "{} in {:.1} s{}",
                    grouped(self.orders),
                    self.seconds,
                    by_name(&self.refused)
                ),
            ),
            (
                "trades",
                format!(
                    "{} matched: {} certified, {failed} failed{}",
                    grouped(self.matched),
                    grouped(self.certified),
                    by_name(&self.failed)
                ),
            ),
            ("to matched", self.to_matched.text()),
            ("to certified", self.to_certified.text()),
            ("chain alone", self.chain_to_certificate.text()),
            (
                "agreement",
                format!(
                    "positions of all traders are proved, and what they were told; {} heights are the same on all {} validators",
                    self.compared.heights_compared, self.compared.validators
                ),
            ),
        ]);
        if let Some(directory) = &self.data_dir {
            text.push_str(&format!("kept          {directory}\n"));
        }
        text
    }
}
