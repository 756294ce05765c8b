//! `quorate config`: the configuration of a validator, made of what its ceremony left; and what a validator goes by.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow, bail, ensure};
use quorate_console::ceremony::directory::Directory;
use quorate_console::ceremony::transcript;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::genesis::{agreed, require_agreed};
use quorate_console::{output, shell};
use quorate_dkg::{Enrolment, Purpose};
use quorate_files::address::own_address;
use quorate_files::config::{Config, KEYS, Listen, PacingConfig, Peer, ShardEndpoints, values_of};
use quorate_files::genesis_file;
use quorate_files::{Audience, Existing, WriteError, read_text, write_file};
use quorate_types::Genesis;
use serde::Serialize;
use toml::{Table, Value};

use super::genesis::require_sound;
use crate::args::{ConfigCommand, ConfigNewArgs, PASSPHRASE};

/// A configuration that was written.
#[derive(Serialize)]
pub(crate) struct Written {
    config: String,
    genesis: String,
    /// Members whose genesis files differ have another one.
    chain_id: String,
    name: String,
    /// Where the others reach this validator.
    address: String,
}

/// What a validator goes by.
#[derive(Serialize)]
struct ShownConfig {
    file: String,
    /// By key; null where there is neither a value nor a default.
    values: BTreeMap<&'static str, Option<Value>>,
    /// Keys that the file does not have.
    defaults: Vec<&'static str>,
    peers: Vec<Peer>,
    /// Where other shards are, if it carries between them and its own.
    shards: Vec<ShardEndpoints>,
}

pub(crate) fn run(command: ConfigCommand, json: bool) -> Result<(), Failure> {
    match command {
        ConfigCommand::New(args) => {
            let written = write(&args)?;
            output::print(json, &written, Written::text)?;
        }
        ConfigCommand::Show { config } => {
            let shown = ShownConfig::read(&config)?;
            output::print(json, &shown, ShownConfig::text)?;
        }
    }
    Ok(())
}

/// Writes the configuration of a member that has its share, and the genesis file if that is not there.
pub(crate) fn write(args: &ConfigNewArgs) -> Result<Written, Failure> {
    if args.out.exists() {
        let path = args.out.clone();
        return Err(Failure::new(Kind::File, WriteError::Exists { path }));
    }
    let directory = Directory::open(&args.ceremony).or_fail(Kind::File)?;
    if !directory.share().exists() {
        let (share, dir) = (directory.share(), args.ceremony.display().to_string());
        let error = anyhow!(
            "there is no {}: this member is not through with its ceremony ({})",
            share.display(),
            shell::command(["ceremony", "run", "--dir", &dir])
        );
        return Err(Failure::new(Kind::Incomplete, error));
    }
    let beside = |name| args.out.with_file_name(name);
    let file = args.genesis.clone();
    let file = file.unwrap_or_else(|| beside("genesis.json"));
    let genesis = find_genesis(&directory, &file)?;
    let me = directory.enrolment().or_fail(Kind::File)?;
    let config = configure(args, &directory, me, &file).or_fail(Kind::File)?;
    let head = format!(
        "Validator {} of the chain \"{}\". What is commented out has its default; `quorate config show` prints what counts.",
        me.name, genesis.name
    );
    let members = directory.ceremony.definition().members.iter();
    let names: Vec<&str> = members.map(|member| member.name.as_str()).collect();
    let text = config.to_commented_toml(&head, &names);
    // Whoever starts the validator must not be the first to find a fault.
    Config::parse(&text, &args.out).or_fail(Kind::File)?;
    write_file(
        &args.out,
        text.as_bytes(),
        Audience::Everybody,
        Existing::Keep,
    )
    .or_fail(Kind::File)?;
    Ok(Written {
        config: args.out.display().to_string(),
        genesis: file.display().to_string(),
        chain_id: genesis.chain_id().to_hex(),
        name: me.name.clone(),
        address: me.address.clone(),
    })
}

/// The genesis in a file, which must be that of the ceremony's key; or the one that the members agreed on, which is written there.
fn find_genesis(directory: &Directory, file: &Path) -> Result<Genesis, Failure> {
    let definition = directory.ceremony.definition();
    if !file.exists() {
        require_agreed(definition).or_fail(Kind::File)?;
        let genesis = agreed(&directory.transcript())?;
        require_sound(&genesis).or_fail(Kind::File)?;
        genesis_file::write_new(&genesis, file).or_fail(Kind::File)?;
        return Ok(genesis);
    }
    let genesis = genesis_file::read(file).or_fail(Kind::File)?;
    let key = match &definition.purpose {
        Purpose::Reshare { previous } => previous.group_key,
        Purpose::Genesis | Purpose::Chain { .. } => {
            transcript::read(&directory.transcript())?.keys.group
        }
    };
    if genesis.group_key != key {
        let error = anyhow!(
            "{} is the genesis of another committee, not of the one that made the key of \"{}\"",
            file.display(),
            definition.name
        );
        return Err(Failure::new(Kind::File, error));
    }
    Ok(genesis)
}

fn configure(
    args: &ConfigNewArgs,
    directory: &Directory,
    me: &Enrolment,
    genesis: &Path,
) -> anyhow::Result<Config> {
    let folder = args.out.with_file_name("");
    let folder = match folder.as_os_str().is_empty() {
        true => Path::new("."),
        false => &folder,
    };
    let identity = directory.member.identity_keystore.clone();
    let identity = identity.unwrap_or_else(|| folder.join("identity.json"));
    let passphrase = identity.with_file_name(PASSPHRASE);
    let passphrase = passphrase.exists().then_some(passphrase);
    let members = directory.ceremony.definition().members.iter();
    let usual = Config {
        genesis: seen_from(folder, genesis)?,
        identity_keystore: seen_from(folder, &identity)?,
        share_keystore: seen_from(folder, &directory.share())?,
        passphrase_file: passphrase
            .map(|file| seen_from(folder, &file))
            .transpose()?,
        peers: members
            .map(|member| Peer {
                identity: member.identity,
                address: member.address.clone(),
            })
            .collect(),
        pacing: PacingConfig::resting(),
        ..Config::default()
    };
    let mut table: Table = usual.to_toml().parse()?;
    if let Some(Value::Table(listen)) = table.get_mut("listen") {
        move_listeners(listen, &me.address)?;
    }
    for (key, value) in &args.settings {
        set(&mut table, key, value).with_context(|| format!("--set {key}={value}"))?;
    }
    let config: Config = table.try_into().context("--set")?;
    config.check(&args.out)?;
    require_room(&config, me)?;
    Ok(config)
}

/// Requires that no listener is where another validator of this machine is expected.
fn require_room(config: &Config, me: &Enrolment) -> anyhow::Result<()> {
    let others = config.peers.iter();
    let others = others.filter(|peer| peer.identity != me.identity);
    let taken: Vec<SocketAddr> = others
        .filter_map(|peer| own_address(&peer.address))
        .collect();
    for (name, value) in config.values() {
        let listener = socket(&value).filter(|_| name.starts_with("listen."));
        let port = listener.map(|listener| listener.port());
        if let Some(other) = taken.iter().find(|other| Some(other.port()) == port) {
            bail!(
                "{name} would be where another validator of this machine is expected, {other}: choose its place, for example \
                 --set {name}=127.0.0.1:9100"
            );
        }
    }
    Ok(())
}

/// The IP address and port that a value is.
fn socket(value: &Value) -> Option<SocketAddr> {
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

impl Written {
    pub(crate) fn text(&self) -> String {
        let mut text = output::list([
            ("configuration", self.config.clone()),
            ("genesis", self.genesis.clone()),
            (
                "chain id",
                format!("{}: compare it with the others", self.chain_id),
            ),
            (
                "validator",
                format!("{}, reached at {}", self.name, self.address),
            ),
        ]);
        let run = shell::command(["run", "--config", &self.config]);
        text.push_str(&format!("Start it:\n  {run}\n"));
        text
    }
}

impl ShownConfig {
    fn read(file: &Path) -> Result<Self, Failure> {
        let config = Config::read(file).or_fail(Kind::File)?;
        let text = read_text(file).context("cannot read it again");
        let given = values_of(&text.or_fail(Kind::File)?).or_fail(Kind::File)?;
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

    fn text(&self) -> String {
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
