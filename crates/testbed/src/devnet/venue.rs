//! `quorate devnet --market --venue`: a committee runs a market, a venue matches orders for it, and makers and takers trade there
//! through a crash by 30 %, while the venue is killed once. With `--lose` the market is lost as well.

mod exchange;
mod house;
mod line;
mod outage;
mod report;
mod trader;

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, anyhow};
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::notes::Notes;
use quorate_console::output;
use quorate_console::tell;
use quorate_console::trust::Trust;
use quorate_crypto::IdentitySecret;
use quorate_node::random;
use quorate_node::time::unix_millis;
use quorate_settlement::synthetic::{QUOTE, Span};
use quorate_types::{AccountId, Execution, RulesNumber, ShardId};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, interval, timeout_at};

use super::args::DevnetArgs;
use super::chain::Chain;
use super::directory::Directory;
use super::hints::{self, commands};
use crate::ceremony::{DEVNET_KEYS, KeyFacts};
use crate::check::compare;
use crate::interrupt::listen_for_ctrl_c;
use crate::layout::shards::{Pace, ShardedNetwork};
use crate::layout::{Network, Plan};
use crate::process::Committee;
use crate::scrape::{Histogram, Scraper};
use crate::watch::{CERTIFICATE_LATENCY, scrape_all};
use exchange::{Exchange, held};
use house::House;
use outage::Outage;
use report::{Attended, Report};
use trader::{Books, Role, Trader};

/// How long the market goes on if nobody says.
const SECONDS: u64 = 40;
/// How often the oracle has a price.
const ORACLE: Duration = Duration::from_millis(500);
/// How long trades may take to end once nobody trades any more.
const DRAIN: Duration = Duration::from_secs(60);
/// So many milliseconds after it was killed the venue must have traded again.
const BACK_MS: u64 = 20_000;

pub(super) async fn run(args: &DevnetArgs, json: bool) -> Result<(), Failure> {
    if args.lose.is_some_and(|shard| shard != 1) {
        let error = anyhow!("a venue's market is shard 1: --lose 1");
        return Err(Failure::new(Kind::Usage, error));
    }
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
        has_http: true,
    };
    tell!("{DEVNET_KEYS}");
    let (network, key, others) = lay_out(directory.path(), &plan, args.lose.is_some()).await?;
    exchange.begin(network.genesis.chain_id(), network.genesis.shard);
    let mut outage = args
        .lose
        .map(|_| Outage::new(&network, others))
        .transpose()?;
    let mut committee = Committee::start(&network).await?;
    hints::until_they_work(std::slice::from_mut(&mut committee)).await?;
    tell!("for other terminals:\n{}", commands(&network));
    let attended = attend(&network, &mut committee, outage.as_mut(), exchange, seconds);
    let attended = Box::pin(attended).await;
    committee.stop().await;
    if let Some(outage) = &mut outage {
        outage.stop().await;
    }
    let report = attended?.report(&network, directory.kept(), key)?;
    output::print(json, &report, Report::text)?;
    Ok(())
}

/// The market and its key; and the other chains of its network, if it is to have a beacon, which comes last.
async fn lay_out(
    directory: &Path,
    plan: &Plan,
    has_beacon: bool,
) -> Result<(Network, KeyFacts, Vec<Network>), Failure> {
    if !has_beacon {
        let (network, key) = Box::pin(Network::create(directory, plan)).await?;
        tell!("{}", key.text());
        return Ok((network, key, Vec::new()));
    }
    let mut key = None;
    let told = |shard, facts: KeyFacts| match shard {
        ShardId::BEACON => tell!("beacon:  {}", facts.text()),
        _ => {
            tell!("shard {shard}: {}", facts.text());
            key.get_or_insert(facts);
        }
    };
    // A network has two shards at least. Nobody trades on the second.
    let created = ShardedNetwork::create(directory, plan, ((0, 2), Pace::FAST), told);
    let network = Box::pin(created).await?;
    let mut others = network.markets;
    others.push(network.beacon);
    Ok((others.remove(0), key.context("a market has a key")?, others))
}

async fn attend(
    network: &Network,
    committee: &mut Committee,
    mut outage: Option<&mut Outage<'_>>,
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
    let mut taken = network.listeners();
    taken.extend(outage.iter().flat_map(|outage| outage.listeners()));
    let mut house = House::open(network, &owner, &guest, &taken)?;
    let accounts = [&guest, &owner].map(|key| AccountId::derive(&key.public(), 0));
    notes.keep(&format!(
        "the venue is at {}, and quotes in asset {QUOTE}. A spare key has collateral and a line there:\n{}",
        house.url,
        hints::at_venue(network, &house.guest, accounts)
    ));
    let (stop, stopped) = watch::channel(false);
    let (certified, heard) = watch::channel(0);
    let mut trading = JoinSet::new();
    for (role, owner_of) in traders {
        let trader = Trader {
            owner: owner_of,
            role,
            url: house.url.clone(),
            chain: network.genesis.chain_id(),
            shard: network.genesis.shard,
            venue: AccountId::derive(&owner.public(), 0),
            books: Books::new(certified.clone()),
        };
        trading.spawn(trader.run(stopped.clone(), DRAIN));
    }

    let mut ctrl_c = listen_for_ctrl_c()?;
    let began = Instant::now();
    if let Some(outage) = &mut outage {
        tokio::select! {
            over = Box::pin(outage.go_through(committee, heard.clone(), &notes)) => over?,
            never = exchange.offer_prices(&clients, &trust, ORACLE) => match never? {},
            never = house.watch() => match never? {},
            _ = ctrl_c.recv() => {
                let error = anyhow!("the loss is not over, so nothing can be checked: let the devnet run until it says so");
                return Err(Failure::new(Kind::NothingCommitted, error));
            }
        }
    }
    let (start, length) = (Instant::now(), Duration::from_secs(seconds));
    let (mut has_crashed, mut killed_ms) = (false, None);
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
        if killed_ms.is_none() && start.elapsed() >= length / 3 {
            notes.keep("the venue is killed, and started again");
            house.kill().await?;
            killed_ms = Some(unix_millis());
        }
        house.require_running()?;
        let passed = start.elapsed().as_secs();
        notes.progress(&format!("trading, {passed} of {seconds} s"));
    }
    let since = killed_ms.filter(|killed| unix_millis().saturating_sub(*killed) > BACK_MS);
    notes.note("trading is over; waiting for the chain");
    let _ = stop.send(true);
    let mut done = Vec::new();
    let end = Instant::now() + 2 * DRAIN;
    let late = "traders do not get through to the venue: see its log (--keep)";
    while let Some(trader) = timeout_at(end, trading.join_next())
        .await
        .context(late)
        .or_fail(Kind::NothingCommitted)?
    {
        done.push(trader.context("a trader panicked")?);
    }
    if since.is_some_and(|killed| *heard.borrow() < killed) {
        let error = anyhow!("no trade is certified that the venue has matched after it was killed");
        return Err(Failure::new(Kind::NothingCommitted, error));
    }
    let seconds = began.elapsed().as_secs_f64();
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
