//! What all new configurations have in common: where their files and listeners are, and what the command line changes.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow, bail, ensure};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::shell;
use quorate_files::address::own_address;
use quorate_files::config::{Config, KEYS, Listen, PacingConfig, ShardEndpoints};
use quorate_files::{Audience, Existing, WriteError, write_file};
use quorate_types::{Genesis, ShardId};
use toml::{Table, Value};

use crate::args::ConfigFileArgs;

/// A configuration that is about to be written.
pub(super) struct Draft<'a>(&'a ConfigFileArgs);

impl<'a> Draft<'a> {
    /// Requires that the file is not there, and that its folder is.
    pub(super) fn begin(args: &'a ConfigFileArgs) -> Result<Self, Failure> {
        if args.out.exists() {
            let path = args.out.clone();
            return Err(Failure::new(Kind::File, WriteError::Exists { path }));
        }
        let draft = Self(args);
        if !draft.folder().is_dir() {
            let (folder, quoted) = (draft.folder().display(), shell::quoted(draft.folder()));
            let error =
                anyhow!("there is no directory {folder}: create it first (mkdir -p {quoted})");
            return Err(Failure::new(Kind::File, error));
        }
        Ok(draft)
    }

    pub(super) fn folder(&self) -> &'a Path {
        let folder = self.0.out.parent();
        let folder = folder.filter(|folder| !folder.as_os_str().is_empty());
        folder.unwrap_or(Path::new("."))
    }

    /// A file as the configuration names it.
    pub(super) fn name(&self, file: &Path) -> Result<PathBuf, Failure> {
        seen_from(self.folder(), file).or_fail(Kind::File)
    }

    /// What any validator of a chain begins with.
    pub(super) fn usual(&self, genesis: &Genesis, file: &Path) -> Result<Config, Failure> {
        Ok(Config {
            genesis: self.name(file)?,
            pacing: PacingConfig::resting(),
            shards: shards(genesis, &self.0.shards).or_fail(Kind::Usage)?,
            ..Config::default()
        })
    }

    /// Puts the listeners around the address where the others reach the validator, and takes what the command line sets.
    pub(super) fn adjust(&self, usual: &Config, address: &str) -> Result<Config, Failure> {
        let adjusted = || -> anyhow::Result<Config> {
            let mut table: Table = usual.to_toml().parse()?;
            if let Some(Value::Table(listen)) = table.get_mut("listen") {
                move_listeners(listen, address)?;
            }
            for (key, value) in &self.0.settings {
                set(&mut table, key, value).with_context(|| format!("--set {key}={value}"))?;
            }
            let config: Config = table.try_into().context("--set")?;
            config.check(&self.0.out)?;
            Ok(config)
        };
        adjusted().or_fail(Kind::File)
    }

    /// Writes the file. `head` says whose it is, and `names` are the peers'. Gives what a validator reads there.
    pub(super) fn write(
        &self,
        config: &Config,
        head: &str,
        names: &[&str],
    ) -> Result<Config, Failure> {
        let head = format!(
            "{head}. What is commented out has its default; `quorate config show` prints what counts."
        );
        let (text, out) = (config.to_commented_toml(&head, names), &self.0.out);
        // Whoever starts the validator must not be the first to find a fault.
        let read = Config::parse(&text, out).or_fail(Kind::File)?;
        write_file(out, text.as_bytes(), Audience::Everybody, Existing::Keep)
            .or_fail(Kind::File)?;
        Ok(read)
    }
}

/// What keeps a validator that starts from doing its part in a network.
pub(super) fn lack(config: &Config, genesis: &Genesis) -> Option<String> {
    let shard = genesis.shard;
    if genesis.network.is_none() && (shard != ShardId::BEACON || genesis.beacon.is_some()) {
        return Some(
            "this genesis is bound to no network: take the file that `quorate genesis bind` makes of it".into(),
        );
    }
    if config.has_one_beacon_endpoint(genesis) {
        return Some(format!(
            "shard {shard} is stopped if its members know one validator of the beacon, and that is away: give --shard 0=URL for several"
        ));
    }
    config.lacks_beacon(genesis).then(|| {
        format!("shard {shard} never turns if its members do not know where the beacon is: give --shard 0=URL, or add it under `shards`")
    })
}

/// An entry for each shard of the network that listeners are given of.
fn shards(genesis: &Genesis, given: &[(ShardId, String)]) -> anyhow::Result<Vec<ShardEndpoints>> {
    let mut all = BTreeMap::<u32, Vec<String>>::new();
    for (shard, url) in given {
        let Some(network) = &genesis.network else {
            bail!(
                "--shard {shard}: the chain \"{}\" stands alone. If it is to be a shard, give the genesis file that `genesis bind` wrote",
                genesis.name
            );
        };
        let beacon = network.beacon.as_ref().map(|_| ShardId::BEACON);
        let is_known = network.numbers().chain(beacon).any(|known| known == *shard);
        ensure!(is_known, "--shard {shard}: the network has no such shard");
        all.entry(shard.0).or_default().push(url.clone());
    }
    let entry = |(shard, endpoints)| ShardEndpoints { shard, endpoints };
    Ok(all.into_iter().map(entry).collect())
}

/// The IP address and port that a value is.
pub(super) fn socket(value: &Value) -> Option<SocketAddr> {
    value.as_str()?.parse().ok()
}

/// Gives all listeners the ports around the one where the others reach the validator, as the usual ones are around 7102: so
/// several have room on one machine.
fn move_listeners(listen: &mut Table, address: &str) -> anyhow::Result<()> {
    let (_, port) = address
        .rsplit_once(':')
        .context("the address has no port")?;
    let (port, usual) = (port.parse::<u16>()?, Listen::default().peer.port());
    for (name, value) in listen.iter_mut() {
        let Some(mut listener) = socket(value) else {
            continue;
        };
        let moved = i32::from(listener.port()) + i32::from(port) - i32::from(usual);
        if let Some(moved) = u16::try_from(moved).ok().filter(|port| *port > 0) {
            listener.set_port(moved);
        }
        if name == "peer" {
            listener = own_address(address).unwrap_or(listener);
        }
        *value = listener.to_string().into();
    }
    Ok(())
}

/// Puts a value where a key such as `log.format` has its place. What is no TOML is text.
fn set(table: &mut Table, key: &str, value: &str) -> anyhow::Result<()> {
    let known = KEYS.iter().any(|known| known.name == key);
    ensure!(known, "there is no such key: `quorate config show` has all");
    let parsed = format!("value = {value}").parse::<Table>().ok();
    let parsed = parsed.and_then(|mut table| table.remove("value"));
    let value = parsed.unwrap_or_else(|| value.into());
    let (place, short) = match key.split_once('.') {
        None => (table, key),
        Some((name, short)) => {
            let inner = table.entry(name).or_insert_with(|| Table::new().into());
            (inner.as_table_mut().context("is no table")?, short)
        }
    };
    place.insert(short.to_owned(), value);
    Ok(())
}

/// A file as the configuration in a folder names it: relative, if it is below.
fn seen_from(folder: &Path, file: &Path) -> anyhow::Result<PathBuf> {
    let full = |path: &Path| {
        let found = path.canonicalize();
        found.with_context(|| format!("cannot find {}", path.display()))
    };
    let (folder, file) = (full(folder)?, full(file)?);
    let seen = file.strip_prefix(&folder).unwrap_or(&file);
    ensure!(seen.to_str().is_some(), "{} is not UTF-8", seen.display());
    Ok(seen.to_owned())
}
