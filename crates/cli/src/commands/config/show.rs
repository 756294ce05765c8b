//! `quorate config show`: what a validator goes by.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::Context;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::{output, tell};
use quorate_files::config::{Config, KEYS, Peer, ShardEndpoints, values_of};
use quorate_files::read_text;
use serde::Serialize;
use toml::Value;

use super::slips::slips;
use crate::log;

/// What a validator goes by.
#[derive(Serialize)]
pub(super) struct ShownConfig {
    file: String,
    /// By key; null where there is neither a value nor a default.
    values: BTreeMap<&'static str, Option<Value>>,
    /// Keys that the file does not have.
    defaults: Vec<&'static str>,
    peers: Vec<Peer>,
    /// Where other shards are, if it carries between them and its own.
    shards: Vec<ShardEndpoints>,
}

impl ShownConfig {
    pub(super) fn read(file: &Path) -> Result<Self, Failure> {
        let config = Config::read(file).or_fail(Kind::File)?;
        let text = read_text(file).context("cannot read it again");
        let given = values_of(&text.or_fail(Kind::File)?).or_fail(Kind::File)?;
        log::filter_of(&config.log.level)
            .with_context(|| format!("{}: log.level", file.display()))
            .or_fail(Kind::File)?;
        slips(&config).for_each(|slip| tell!("warning: {slip}"));
        let mut values = config.values();
        let names = KEYS.iter().map(|key| key.name);
        Ok(Self {
            file: file.display().to_string(),
            defaults: names
                .clone()
                .filter(|name| !given.contains_key(*name))
                .collect(),
            values: names.map(|name| (name, values.remove(name))).collect(),
            peers: config.peers,
            shards: config.shards,
        })
    }

    pub(super) fn text(&self) -> String {
        let keys = KEYS.iter().map(|key| {
            let value = self.values.get(key.name).and_then(Option::as_ref);
            let value = value.map_or_else(|| "none".into(), ToString::to_string);
            let is_default = self.defaults.contains(&key.name);
            let from = if is_default { "default" } else { "" };
            [key.name.to_owned(), value, from.to_owned()]
        });
        let peers = self.peers.iter();
        let peers = peers.map(|peer| [peer.identity.to_hex(), peer.address.clone()]);
        let mut text = output::table(["key", "value", ""], keys);
        text.push('\n');
        text.push_str(&output::table(["peer", "address"], peers));
        if !self.shards.is_empty() {
            let shards = self.shards.iter();
            let shards = shards.map(|it| [it.shard.to_string(), it.endpoints.join(" ")]);
            text.push('\n');
            text.push_str(&output::table(["shard", "endpoints"], shards));
        }
        text
    }
}
