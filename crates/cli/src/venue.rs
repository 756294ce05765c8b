//! `quorate venue`: an order book behind JSON over WebSocket, whose trades a market's validators settle.

mod config;
mod connection;
mod courier;
mod desk;
mod endpoints;
mod house;
mod lookout;
mod unheard;
mod watched;

use std::collections::BTreeMap;
use std::fs::{File, TryLockError};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, anyhow};
use quorate_console::client::ENDPOINT;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::keys;
use quorate_console::output;
use quorate_console::trust::Trust;
use quorate_files::genesis_file;
use quorate_files::keystore::Passphrase;
use quorate_node::time::unix_millis;
use quorate_settlement::Facts;
use quorate_store::disk::OsDisk;
use quorate_store::wal::WalError;
use quorate_types::{AccountId, Blake3, DomainTag, Encode, Genesis, RulesNumber};
use quorate_venue::{Journal, JournalError, State, Venue};
use serde::Serialize;
use tokio::net::TcpListener;
use tokio::sync::{Semaphore, broadcast, mpsc, oneshot, watch};
use tokio::task::JoinSet;
use tracing::{info, warn};

use crate::args::VenueArgs;
use crate::commands::run::Stop;
use crate::log;
use config::Config;
use courier::Courier;
use desk::Desk;
use endpoints::{Endpoints, STALL, require_served};
use house::House;
use lookout::Lookout;
use watched::Watched;

/// Requests that wait for the venue; then connections wait.
const INPUTS: usize = 4_096;
/// Groups of news that a slow connection may be behind.
const NEWS: usize = 1_024;
/// Lists of batches that wait to be handed in.
const BATCHES: usize = 64;
/// Most connections at once.
const CONNECTIONS_MAX: usize = 1_024;

/// What a venue says of itself once it listens.
#[derive(Serialize)]
struct Running {
    listen: String,
    chain_id: String,
    account: String,
    open_orders: usize,
    trades_under_way: usize,
}

pub(crate) async fn run(args: VenueArgs, endpoint: &str, json: bool) -> Result<(), Failure> {
    let config = Config::read(&args.config).or_fail(Kind::File)?;
    let started = log::start(&config.log);
    started
        .with_context(|| format!("{}: log.level", args.config.display()))
        .or_fail(Kind::File)?;
    let is_it = |other: &String| other.trim_end_matches('/') == endpoint.trim_end_matches('/');
    if endpoint != ENDPOINT && !config.endpoints.iter().any(is_it) {
        let file = args.config.display();
        warn!(
            "--endpoint and $QUORATE_ENDPOINT are not used: a venue asks the `endpoints` of {file}"
        );
    }
    let mut stop = Stop::watch(args.exit_with_parent)?;
    let genesis = Arc::new(genesis_file::read(&config.genesis).or_fail(Kind::File)?);
    let facts = facts(&genesis, &config.genesis).or_fail(Kind::File)?;
    let trust = Trust::from_genesis(&genesis, "the genesis file".into())?;
    let passphrase = Passphrase::locate(config.passphrase_file.as_deref()).or_fail(Kind::File)?;
    let key = keys::identity(&config.keystore, &passphrase).or_fail(Kind::File)?;
    let account = AccountId::derive(&key.public(), config.sub);

    let journal = config.data_dir.join("journal");
    // A journal is of one chain for good. Once it is there, no endpoint's word keeps the venue from starting.
    if !journal.exists() {
        tokio::select! {
            served = require_served(&config.endpoints, facts.chain) => {
                served.map_err(|failure| failure.context(config.genesis.display().to_string()))?;
            }
            _ = stop.asked() => return Ok(()),
        }
    }
    let disk = OsDisk::open(journal)
        .with_context(|| format!("cannot use {}", config.data_dir.display()))
        .or_fail(Kind::File)?;
    let _lock = lock(&config.data_dir)?;
    let opened = open_journal(disk, &facts, account);
    let (journal, state) = opened.map_err(|error| cannot_open(error, &config.data_dir))?;
    let (open_orders, trades_under_way) = (state.open_orders(), state.trades_under_way());
    let watched = Watched::new(state.accounts());
    let epoch = state.epoch();
    let venue = Venue::new(facts, account, key, state);

    let listener = TcpListener::bind(config.listen).await;
    let listener = listener
        .with_context(|| format!("cannot listen on {}", config.listen))
        .or_fail(Kind::Start)?;
    let listen = listener.local_addr().context("no address")?;
    let (desk, inputs) = mpsc::channel(INPUTS);
    let (batches, handed) = mpsc::channel(BATCHES);
    let news = broadcast::Sender::new(NEWS);
    let trust = Arc::new(trust);
    let house = House {
        chain: facts.chain,
        shard: facts.shard,
        venue: account,
        desk: desk.clone(),
        news: news.clone(),
        watched: watched.clone(),
    };
    let (ended, mut end) = oneshot::channel();
    let work = Desk {
        venue,
        journal,
        watched: watched.clone(),
        news,
        batches,
    };
    std::thread::Builder::new()
        .name("venue".into())
        .spawn(move || ended.send(work.work(inputs)))
        .context("cannot start a thread")?;
    let mut tasks = JoinSet::new();
    let losses = watch::Sender::default();
    let courier = Courier {
        endpoints: Endpoints::new(config.endpoints.clone(), STALL),
        trust: trust.clone(),
        batches: handed,
        desk: desk.clone(),
        wanted: watched.wanted.clone(),
        under_way: BTreeMap::new(),
        token: None,
        refusals: 0,
        losses: losses.subscribe(),
    };
    tasks.spawn(courier.run());
    let lookout = Lookout {
        endpoints: Endpoints::new(config.endpoints, lookout::PATIENCE),
        trust,
        genesis: genesis.clone(),
        venue: account,
        watched,
        desk,
        losses,
        proved: None,
    };
    tasks.spawn(lookout.run(epoch));
    tasks.spawn(listen_to_clients(listener, house));
    let running = Running {
        listen: format!("ws://{listen}"),
        chain_id: facts.chain.to_hex(),
        account: account.to_hex(),
        open_orders,
        trades_under_way,
    };
    info!(listen = running.listen, %account, open_orders, trades_under_way, "running");
    output::print(json, &running, Running::text)?;

    let reason = tokio::select! {
        reason = stop.asked() => reason,
        done = &mut end => {
            let done = done.context("the venue's thread panicked")?;
            done.map_err(|error| cannot_go_on(error, &config.data_dir))?;
            return Err(anyhow!("the venue ended by itself").into());
        }
    };
    info!(reason, "stopping");
    // Once nobody can ask any more, the venue finishes what it has.
    tasks.shutdown().await;
    let done = end.await.context("the venue's thread panicked")?;
    done.context("while stopping")
        .or_fail(Kind::ValidatorEnded)?;
    info!("stopped: orders and trades go on at the next start");
    Ok(())
}

fn cannot_go_on(error: JournalError, data_dir: &Path) -> Failure {
    let advice = match error {
        JournalError::Behind(_) => Some(format!(
            "Going on could settle trades twice. Stop any other venue with this key. {}",
            begin_anew(data_dir)
        )),
        JournalError::Rival => Some(
            "A batch from here would end that venue. Stop that one, and name its data_dir here. Or make this a venue of its own, with another \
             `sub` and data_dir: `quorate tx create-account --sub N` opens its account, and clients grant it lines."
                .to_owned(),
        ),
        _ => None,
    };
    let error = anyhow::Error::from(error).context("the venue cannot go on");
    let failure = Failure::new(Kind::ValidatorEnded, error);
    match advice {
        Some(advice) => failure.advise(advice),
        None => failure,
    }
}

fn cannot_open(error: anyhow::Error, data_dir: &Path) -> Failure {
    let is_damaged = error.downcast_ref().is_some_and(JournalError::is_damage);
    let error = error.context(format!("the journal in {}", data_dir.display()));
    let failure = Failure::new(Kind::File, error);
    match is_damaged {
        true => failure.advise(format!("The disk may be failing. {}", begin_anew(data_dir))),
        false => failure,
    }
}

/// What is left to do without a whole journal.
fn begin_anew(data_dir: &Path) -> String {
    format!(
        "Unless the whole journal is somewhere, move {} away: the venue then begins with an empty book, and clients take their \
         positions from the chain.",
        data_dir.display()
    )
}

/// Gives the journal and its state. Its heights and batches mean something on one shard alone.
fn open_journal(
    disk: OsDisk,
    facts: &Facts,
    account: AccountId,
) -> anyhow::Result<(Journal<OsDisk>, State)> {
    let id = Blake3::new(DomainTag::Store)
        .chain(facts.chain)
        .chain(facts.shard.to_bytes())
        .chain(account.0)
        .finish();
    let (mut journal, mut state, recovered) = Journal::open(disk, id).map_err(|error| match error {
        JournalError::Log(WalError::ForeignStore { .. }) => {
            anyhow!(
                "it is of another chain, shard or account: give this venue a data_dir of its own"
            )
        }
        error => error.into(),
    })?;
    if recovered.cut_bytes > 0 {
        warn!(
            bytes = recovered.cut_bytes,
            "a write was cut from the end of the journal: after a crash nobody was told of it; without one the disk has damaged it: \
             check that, and have clients look at their orders"
        );
    }
    journal.start(&mut state, unix_millis())?;
    Ok((journal, state))
}

impl Running {
    fn text(&self) -> String {
        output::list([
            ("listening", self.listen.clone()),
            ("venue", self.account.clone()),
            ("chain", self.chain_id.clone()),
            (
                "goes on with",
                format!(
                    "{} orders and {} trades under way",
                    self.open_orders, self.trades_under_way
                ),
            ),
        ])
    }
}

/// What the market's genesis fixes, if a venue can work with it.
fn facts(genesis: &Genesis, path: &Path) -> anyhow::Result<Facts> {
    let shown = path.display();
    let market = genesis.market.as_ref();
    let market = market.with_context(|| format!("{shown}: this chain runs no market"))?;
    anyhow::ensure!(
        genesis.rules >= RulesNumber(2),
        "{shown}: under this chain's rules one bad fill takes all of its batch with it; venues need rules 2"
    );
    Ok(Facts {
        chain: genesis.chain_id(),
        shard: genesis.shard,
        quote: market.quote,
        bridge: market.bridge,
        governance: market.governance,
    })
}

/// Takes the directory for this process: two would sign other batches with the same numbers.
fn lock(directory: &Path) -> Result<File, Failure> {
    let path = directory.join("lock");
    let file = File::options()
        .create(true)
        .truncate(false)
        .write(true)
        .open(&path);
    let file = file
        .with_context(|| format!("cannot write {}", path.display()))
        .or_fail(Kind::File)?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => {
            let error = anyhow!("another venue runs on {}", directory.display());
            Err(Failure::new(Kind::Busy, error))
        }
        Err(TryLockError::Error(error)) => Err(Failure::new(Kind::File, error)),
    }
}

async fn listen_to_clients(listener: TcpListener, house: House) {
    let seats = Arc::new(Semaphore::new(CONNECTIONS_MAX));
    let mut connections = JoinSet::new();
    loop {
        let seat = seats.clone().acquire_owned().await;
        let accepted = listener.accept().await;
        while connections.try_join_next().is_some() {}
        match accepted {
            Ok((stream, _)) => {
                let house = house.clone();
                connections.spawn(async move {
                    connection::serve(house, stream).await;
                    drop(seat);
                });
            }
            Err(error) => {
                warn!(%error, "cannot take a connection");
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_damaged_journal_is_to_be_moved_away() {
        let data_dir = Path::new("book");
        let damaged = cannot_open(JournalError::StateLost.into(), data_dir).to_string();
        assert!(damaged.contains("move book away"), "{damaged}");
        let closed = cannot_open(anyhow!("permission denied"), data_dir).to_string();
        assert!(!closed.contains("move"), "{closed}");
        let second = cannot_go_on(JournalError::Rival, data_dir).to_string();
        assert!(second.contains("with another `sub`"), "{second}");
        assert!(!second.contains("move"), "{second}");
    }
}
