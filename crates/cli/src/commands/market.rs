//! `quorate market show`.

mod shown;

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::Context;
use quorate_console::caught_up::warn_if_behind;
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::output;
use quorate_console::trust::Trust;
use quorate_settlement::{Clock, Instrument, Life, ParameterState};
use quorate_types::{Decode, EntryKey};

use super::entry::{entries, instruments};
use shown::{Shown, ShownAsset, ShownFeed, ShownInstrument, ShownNext};

pub(crate) async fn show(
    path: &Path,
    all: bool,
    endpoint: &str,
    json: bool,
) -> Result<(), Failure> {
    let client = Client::connect(endpoint).await?;
    let (trust, genesis) = Trust::with_genesis(Some(path), &client).await?;
    let market = genesis.and_then(|genesis| genesis.market);
    let market = market
        .with_context(|| format!("{} is not the genesis file of a market", path.display()))
        .or_fail(Kind::File)?;
    warn_if_behind(&client).await?;
    let header = trust.verify_own(Some(&client.certificate(None).await?))?;
    // After the certificate: the list is of a newer state then, which has every instrument of this one.
    let listed = instruments(&client).await?;
    let marks: BTreeMap<_, _> = listed.iter().map(|it| (it.id, it.mark)).collect();

    let collateral = market.collateral.iter().map(|it| it.asset);
    let assets: Vec<_> = [market.quote].into_iter().chain(collateral).collect();
    let mut keys = vec![EntryKey::Clock, EntryKey::Parameters];
    keys.extend(assets.iter().copied().map(EntryKey::Asset));
    keys.extend(market.feeds.iter().map(|feed| EntryKey::Feed(feed.id)));
    keys.extend(marks.keys().copied().map(EntryKey::Instrument));
    let state = State(entries(&client, &header, keys).await?.into_iter().collect());

    let clock: Clock = state.require(EntryKey::Clock)?;
    let parameters: ParameterState = state.require(EntryKey::Parameters)?;
    let mut shown = Shown {
        height: header.header().height.0,
        round: clock.round.0,
        time_ms: clock.now_ms,
        trusted: trust.source.clone(),
        feeds: Vec::new(),
        instruments: Vec::new(),
        paid_out: 0,
        assets: Vec::new(),
        parameters: (&parameters.current).into(),
        next: parameters.next.map(|(epoch, next)| ShownNext {
            epoch: epoch.0,
            parameters: (&next).into(),
        }),
    };
    let mut feeds = BTreeMap::new();
    for id in market.feeds.iter().map(|feed| feed.id) {
        let feed = state.require(EntryKey::Feed(id))?;
        shown.feeds.push(ShownFeed::new(id, &feed, clock.now_ms));
        feeds.insert(id, feed);
    }
    for id in assets {
        let asset = state.require(EntryKey::Asset(id))?;
        shown.assets.push(ShownAsset::new(id, &asset));
    }
    for (id, mark) in marks {
        match state.get::<Instrument>(EntryKey::Instrument(id))? {
            // Listed above this height.
            None => {}
            Some(it) if it.life == Life::Purged && !all => shown.paid_out += 1,
            Some(it) => {
                let instrument = ShownInstrument::new(id, &it, mark, feeds.get(&it.feed));
                shown.instruments.push(instrument);
            }
        }
    }
    output::print(json, &shown, Shown::text)?;
    Ok(())
}

/// Entries that are proved at one height.
struct State(BTreeMap<EntryKey, Vec<u8>>);

impl State {
    fn get<T: Decode>(&self, key: EntryKey) -> Result<Option<T>, Failure> {
        let value = self.0.get(&key).map(|bytes| T::from_bytes(bytes));
        value.transpose().or_fail(Kind::Endpoint)
    }

    /// One that a market has from its genesis on.
    fn require<T: Decode>(&self, key: EntryKey) -> Result<T, Failure> {
        self.get(key)?
            .with_context(|| format!("the market's state has no entry {key:?}"))
            .or_fail(Kind::Endpoint)
    }
}
