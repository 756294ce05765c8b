//! The configuration file of one validator.
//!
//! It is TOML; unknown keys are refused, so that a misspelt one cannot be silently ignored. Relative paths are relative
//! to the directory of the file. Everything has a default but the peers.

mod keys;
mod pruning;

pub use self::keys::{KEYS, Key, values_of};
pub use self::pruning::Pruning;

use std::collections::BTreeSet;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

use quorate_types::limits::{PAYLOAD_BYTES_MAX, TRANSACTION_BYTES_MAX};
use quorate_types::{Genesis, IdentityKey, ShardId};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use toml::{Table, Value};

use crate::address::{ListenAddress, check_reachable, check_url, own_address, parse_listener};
use crate::keystore::{Keystore, PublicKey};
use crate::kind::{FileKind, OtherFile};
use crate::plain::read_text;

/// Configuration of one validator.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Config {
    /// The file that this was read from. Some of it may change there while the validator runs.
    #[serde(skip)]
    pub file: Option<PathBuf>,
    /// Where the validator keeps its log and its tables.
    pub data_dir: PathBuf,
    /// The genesis file (see [`crate::genesis_file`]).
    pub genesis: PathBuf,
    /// The key store with the identity's secret.
    pub identity_keystore: PathBuf,
    /// The key store with the secret share of the committee's key.
    pub share_keystore: PathBuf,
    /// The key store with the validator's share in the next committee, from a resharing: taken once that committee sits. From
    /// then on it can stand as `share_keystore`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_share_keystore: Option<PathBuf>,
    /// A file whose first line opens both key stores. Without it, see
    /// [`Passphrase::locate`](crate::keystore::Passphrase::locate).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub passphrase_file: Option<PathBuf>,
    /// Certificates of those who vouch for `https://` endpoints in `shards`. Without it, the system's authorities do.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ca_file: Option<PathBuf>,
    /// The public listener of a member: where a validator that sits nowhere enrols for the next committee.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub enrol_at: Option<String>,
    /// The age of a term, in heights, at which this member names the same members for fresh shares; 0 for never.
    pub refresh_heights: u64,
    /// Where to listen.
    pub listen: Listen,
    /// Bounds of what clients may leave waiting.
    pub limits: Limits,
    /// When to propose.
    pub pacing: PacingConfig,
    /// When to join at the tip instead of catching up.
    pub sync: SyncConfig,
    /// How much of the past to keep.
    pub pruning: Pruning,
    /// What to log.
    pub log: Log,
    /// Where the other members of the committee listen. All members can share one list: the validator's own entry is
    /// where the others reach it, and chooses where it listens (see [`Config::read`]).
    pub peers: Vec<Peer>,
    /// Where the other shards of the network are reached, and its beacon, which is number 0. The validator carries between them and
    /// its own shard, whose entry says where it enrols. All validators of the network can share one list.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub shards: Vec<ShardEndpoints>,
}

/// Where to listen; port 0 takes any free one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Listen {
    /// The clients' API.
    #[serde(deserialize_with = "listener")]
    pub public: SocketAddr,
    /// The operator's API: whoever reaches it is trusted, so keep it on a socket or a loopback address.
    pub admin: ListenAddress,
    /// The other validators, who authenticate themselves. Without it: see [`Config::read`].
    #[serde(deserialize_with = "listener")]
    pub peer: SocketAddr,
    /// Prometheus metrics over HTTP at `/metrics`.
    #[serde(deserialize_with = "listener")]
    pub metrics: SocketAddr,
    /// Browsers, which get `.proof` files at `/proof`. Without it there is no such listener.
    #[serde(
        deserialize_with = "optional_listener",
        skip_serializing_if = "Option::is_none"
    )]
    pub http: Option<SocketAddr>,
}

/// Another member of the committee.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Peer {
    /// Its identity key, in hexadecimal.
    #[serde(
        deserialize_with = "identity_from_hex",
        serialize_with = "identity_to_hex"
    )]
    pub identity: IdentityKey,
    /// `host:port` of its peer listener.
    #[serde(deserialize_with = "host_and_port")]
    pub address: String,
}

/// Where the validators of a shard are reached by clients.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ShardEndpoints {
    /// The shard's number.
    pub shard: u32,
    /// Public listeners of its validators, the more the better: `http://HOST:PORT`, or `https://HOST` behind TLS.
    #[serde(deserialize_with = "urls")]
    pub endpoints: Vec<String>,
}

/// Bounds of the pool of waiting transactions and of the blocks made from it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Limits {
    /// Most bytes of transactions that wait for a block; above it clients are told to retry later.
    pub pool_bytes: u64,
    /// Most transactions that wait for a block.
    pub pool_transactions: u64,
    /// Most bytes of transactions in one own block.
    pub block_bytes: u32,
}

/// When to propose within what the protocol allows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct PacingConfig {
    /// Extra wait for the last parents once a quorum of them is there, in milliseconds.
    pub quorum_wait_ms: u64,
    /// Least time between own blocks while some payload is not ordered, in milliseconds. Under more load than can be
    /// executed at that pace it grows, up to the idle interval.
    pub busy_interval_ms: u64,
    /// Least time between own blocks while nothing is to be ordered and something counts heights, in milliseconds.
    pub idle_interval_ms: u64,
    /// How old the newest commit becomes where nothing does, in milliseconds; 0 goes on at the idle interval.
    pub rest_interval_ms: u64,
}

/// When to join at the tip instead of catching up block by block.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct SyncConfig {
    /// How many certified heights behind f + 1 peers a validator fetches a state snapshot instead of every block since, unless its own
    /// last block is above what agreement there has forgotten.
    pub behind_heights: u64,
}

/// What to log, on standard error.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Log {
    /// A level (`error`, `warn`, `info`, `debug`, `trace`) or a list such as `info,quorate_consensus=debug`.
    pub level: String,
    /// For people or for machines.
    pub format: LogFormat,
}

/// How log lines look.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    /// Lines for people.
    #[default]
    Text,
    /// One JSON object a line.
    Json,
}

/// Why a configuration file is refused.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// The file cannot be read.
    #[error("cannot read the configuration {}: {source}{}", path.display(), if_missing(source))]
    Read {
        /// The file.
        path: PathBuf,
        /// The operating system's answer.
        source: std::io::Error,
    },
    /// The text is no TOML, or not the keys and values that belong there. The source shows line and column.
    #[error("{}: {source}", path.display())]
    Parse {
        /// The file.
        path: PathBuf,
        /// Where and what.
        source: Box<toml::de::Error>,
    },
    /// The file is of another kind.
    #[error(transparent)]
    OtherFile(#[from] OtherFile),
    /// A key of the whole file stands below a table's heading, where TOML takes it for one of that table.
    #[error(
        "{}: `{key}` stands in the table `{table}`, and is no key of it: move it up, above the first table",
        path.display()
    )]
    BelowTable {
        /// The file.
        path: PathBuf,
        /// The key.
        key: &'static str,
        /// The table that it stands in.
        table: String,
    },
    /// Two listeners have the same address.
    #[error(
        "{}: listen.{first} and listen.{second} are both {address}: give each a port of its own",
        path.display()
    )]
    SameAddress {
        /// The file.
        path: PathBuf,
        /// One key under `listen`.
        first: &'static str,
        /// The other.
        second: &'static str,
        /// Their address.
        address: SocketAddr,
    },
    /// A number is out of its range.
    #[error("{}: {key} is {found}, it must be {}", path.display(), range_of(*least, *most))]
    Range {
        /// The file.
        path: PathBuf,
        /// The key.
        key: &'static str,
        /// Its value.
        found: u64,
        /// The least value.
        least: u64,
        /// The greatest value.
        most: u64,
    },
    /// A peer is listed twice.
    #[error("{}: the peer {identity} is listed twice: remove one entry", path.display())]
    DuplicatePeer {
        /// The file.
        path: PathBuf,
        /// Its identity.
        identity: IdentityKey,
    },
    /// A shard is listed twice.
    #[error("{}: shard {shard} is listed twice: put all its endpoints into one entry", path.display())]
    DuplicateShard {
        /// The file.
        path: PathBuf,
        /// Its number.
        shard: u32,
    },
}

fn if_missing(error: &std::io::Error) -> &'static str {
    match error.kind() {
        std::io::ErrorKind::NotFound => {
            ". Name another with --config; a first one comes from `quorate ceremony run --config`, `config new` or `config join`"
        }
        _ => "",
    }
}

fn range_of(least: u64, most: u64) -> String {
    match most {
        u64::MAX => format!("at least {least}"),
        _ => format!("between {least} and {most}"),
    }
}

/// Most that the pool may hold, in bytes: a validator should not die of its clients.
const POOL_BYTES_MOST: u64 = 16 << 30;
/// Most transactions that the pool may hold.
const POOL_TRANSACTIONS_MOST: u64 = 10_000_000;
/// Fewest heights behind which state sync makes sense: twice what lies between the points that peers offer.
const BEHIND_HEIGHTS_LEAST: u64 = 256;
/// Shortest term after which members take fresh shares: a ceremony takes some tens of heights.
const REFRESH_HEIGHTS_LEAST: u64 = 100;
/// Longest interval that pacing may ask for: an hour without a block looks like a dead validator.
const INTERVAL_MS_MOST: u64 = 3_600_000;

impl Config {
    /// Reads and checks a file, and makes its paths absolute or relative to the working directory.
    ///
    /// A file that does not say where to listen for peers means the address of this machine where they reach it, if `peers` has one:
    /// then no other network can connect.
    ///
    /// # Errors
    /// [`ConfigError`].
    pub fn read(path: &Path) -> Result<Self, ConfigError> {
        let text = read_text(path).map_err(|source| ConfigError::Read {
            path: path.to_owned(),
            source,
        })?;
        let mut config = Self::parse(&text, path)?;
        let given = text.parse::<Table>().ok();
        let given = given.and_then(|table| table.get("listen")?.get("peer").cloned());
        if given.is_none()
            && let Some(address) = config.reached_at()
        {
            config.listen.peer = address;
            config.check_addresses(path)?;
        }
        Ok(config)
    }

    /// The one address of this machine where the others reach it, as far as `peers` tells.
    fn reached_at(&self) -> Option<SocketAddr> {
        let keystore = Keystore::read(&self.identity_keystore).ok()?;
        let own = |peer: &&Peer| keystore.public() == PublicKey::Identity(peer.identity);
        if let Some(own) = self.peers.iter().find(own) {
            return own_address(&own.address);
        }
        // Those who are all on this machine reach it from there.
        let mut others = self.peers.iter().map(|peer| own_address(&peer.address));
        let local = !self.peers.is_empty()
            && others.all(|other| other.is_some_and(|other| other.ip().is_loopback()));
        let port = self.listen.peer.port();
        local.then(|| SocketAddr::from((Ipv4Addr::LOCALHOST, port)))
    }

    /// The public listeners where a validator of a shard enrols while it has no share.
    pub fn enrols_at(&self, own: ShardId) -> impl Iterator<Item = &String> {
        let own = self.shards.iter().filter(move |it| it.shard == own.0);
        let own = own.flat_map(|it| &it.endpoints);
        self.enrol_at.iter().chain(own)
    }

    /// Whether a beacon draws this chain's committees, and `shards` does not say where that is.
    #[must_use]
    pub fn lacks_beacon(&self, genesis: &Genesis) -> bool {
        genesis.is_drawn() && self.shards.iter().all(|it| it.shard != ShardId::BEACON.0)
    }

    /// Whether it hears of its draws through one endpoint alone. A shard whose members all do is stopped while that one is away.
    #[must_use]
    pub fn has_one_beacon_endpoint(&self, genesis: &Genesis) -> bool {
        let beacon = self
            .shards
            .iter()
            .filter(|it| it.shard == ShardId::BEACON.0);
        genesis.is_drawn() && beacon.flat_map(|it| &it.endpoints).count() == 1
    }

    /// What the file says by now, if this was read from one.
    ///
    /// # Errors
    /// [`ConfigError`].
    pub fn read_again(&self) -> Result<Self, ConfigError> {
        self.file
            .as_deref()
            .map_or_else(|| Ok(self.clone()), Self::read)
    }

    /// Parses and checks the text of the file at `path`.
    ///
    /// # Errors
    /// [`ConfigError`], but not [`ConfigError::Read`].
    pub fn parse(text: &str, path: &Path) -> Result<Self, ConfigError> {
        let mut config: Self = toml::from_str(text).map_err(|source| {
            let (file, source) = (path.to_owned(), Box::new(source));
            let error = match keys::below_table(text) {
                Some((key, table)) => ConfigError::BelowTable {
                    path: file,
                    key,
                    table,
                },
                None => ConfigError::Parse { path: file, source },
            };
            FileKind::Configuration.refusal(text.as_bytes(), path, error)
        })?;
        config.check(path)?;
        let directory = path.parent().unwrap_or(Path::new(""));
        let paths = [
            Some(&mut config.data_dir),
            Some(&mut config.genesis),
            Some(&mut config.identity_keystore),
            Some(&mut config.share_keystore),
            config.next_share_keystore.as_mut(),
            config.passphrase_file.as_mut(),
            config.ca_file.as_mut(),
            match &mut config.listen.admin {
                ListenAddress::Unix(socket) => Some(socket),
                ListenAddress::Tcp(_) => None,
            },
        ];
        for relative in paths.into_iter().flatten() {
            *relative = directory.join(&*relative);
        }
        config.file = Some(path.to_owned());
        Ok(config)
    }

    /// The text of the file.
    ///
    /// # Panics
    /// If a path is not Unicode: TOML has no other text.
    #[must_use]
    pub fn to_toml(&self) -> String {
        toml::to_string(self).expect("tables of text and numbers have a TOML form")
    }

    /// The same without what is as usual: a program of another version may not know every key.
    ///
    /// # Panics
    /// Never: as [`Self::to_toml`].
    #[must_use]
    pub fn to_short_toml(&self) -> String {
        let table = |config: &Self| -> Table {
            let text = config.to_toml();
            text.parse().expect("it was just written")
        };
        unusual(table(self), &table(&Self::default())).to_string()
    }

    /// Checks what was changed since it was read from the file at `path`.
    ///
    /// # Errors
    /// [`ConfigError`].
    pub fn check(&self, path: &Path) -> Result<(), ConfigError> {
        self.check_addresses(path)?;
        let ranges = [
            (
                "limits.pool_bytes",
                self.limits.pool_bytes,
                u64::from(TRANSACTION_BYTES_MAX),
                POOL_BYTES_MOST,
            ),
            (
                "limits.pool_transactions",
                self.limits.pool_transactions,
                1,
                POOL_TRANSACTIONS_MOST,
            ),
            (
                "limits.block_bytes",
                u64::from(self.limits.block_bytes),
                u64::from(TRANSACTION_BYTES_MAX),
                u64::from(PAYLOAD_BYTES_MAX),
            ),
            (
                "pacing.quorum_wait_ms",
                self.pacing.quorum_wait_ms,
                0,
                INTERVAL_MS_MOST,
            ),
            (
                "pacing.busy_interval_ms",
                self.pacing.busy_interval_ms,
                0,
                INTERVAL_MS_MOST,
            ),
            (
                "pacing.idle_interval_ms",
                self.pacing.idle_interval_ms,
                self.pacing.busy_interval_ms,
                INTERVAL_MS_MOST,
            ),
            (
                "pacing.rest_interval_ms",
                self.pacing.rest_interval_ms,
                0,
                INTERVAL_MS_MOST,
            ),
            (
                "refresh_heights",
                self.refresh_heights,
                if self.refresh_heights == 0 {
                    0
                } else {
                    REFRESH_HEIGHTS_LEAST
                },
                u64::MAX,
            ),
            (
                "sync.behind_heights",
                self.sync.behind_heights,
                BEHIND_HEIGHTS_LEAST,
                u64::MAX,
            ),
        ];
        let ranges = ranges.into_iter().chain(self.pruning.ranges());
        for (key, found, least, most) in ranges {
            if !(least..=most).contains(&found) {
                return Err(ConfigError::Range {
                    path: path.to_owned(),
                    key,
                    found,
                    least,
                    most,
                });
            }
        }
        let mut seen = BTreeSet::new();
        if let Some(twice) = self.shards.iter().find(|it| !seen.insert(it.shard)) {
            return Err(ConfigError::DuplicateShard {
                path: path.to_owned(),
                shard: twice.shard,
            });
        }
        let mut seen = BTreeSet::new();
        match self.peers.iter().find(|peer| !seen.insert(peer.identity)) {
            Some(twice) => Err(ConfigError::DuplicatePeer {
                path: path.to_owned(),
                identity: twice.identity,
            }),
            None => Ok(()),
        }
    }

    fn check_addresses(&self, path: &Path) -> Result<(), ConfigError> {
        let listeners = [
            ("public", Some(self.listen.public)),
            ("admin", self.listen.admin.tcp()),
            ("peer", Some(self.listen.peer)),
            ("metrics", Some(self.listen.metrics)),
            ("http", self.listen.http),
        ];
        for (position, (second, address)) in listeners.iter().enumerate() {
            let Some(address) = address.filter(|address| address.port() != 0) else {
                continue;
            };
            let same = listeners[..position]
                .iter()
                .find(|(_, earlier)| *earlier == Some(address));
            if let Some((first, _)) = same {
                return Err(ConfigError::SameAddress {
                    path: path.to_owned(),
                    first,
                    second,
                    address,
                });
            }
        }
        Ok(())
    }
}

impl Default for Config {
    fn default() -> Self {
        Self {
            file: None,
            data_dir: "data".into(),
            genesis: "genesis.json".into(),
            identity_keystore: "identity.json".into(),
            share_keystore: "share.json".into(),
            next_share_keystore: None,
            passphrase_file: None,
            ca_file: None,
            enrol_at: None,
            refresh_heights: 0,
            listen: Listen::default(),
            limits: Limits::default(),
            pacing: PacingConfig::default(),
            sync: SyncConfig::default(),
            pruning: Pruning::default(),
            log: Log::default(),
            peers: Vec::new(),
            shards: Vec::new(),
        }
    }
}

impl Default for Listen {
    /// Peers from anywhere, unless [`Config::read`] knows better; everything else from this machine only.
    fn default() -> Self {
        let local = |port| SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        Self {
            public: local(7100),
            admin: local(7101).into(),
            peer: SocketAddr::from((Ipv4Addr::UNSPECIFIED, 7102)),
            metrics: local(7103),
            http: None,
        }
    }
}

impl Default for Limits {
    /// Some seconds' worth of a saturated validator, and blocks of at most 2 MiB.
    fn default() -> Self {
        Self {
            pool_bytes: 64 << 20,
            pool_transactions: 200_000,
            block_bytes: 2 << 20,
        }
    }
}

impl PacingConfig {
    /// What new configurations have: a chain with nothing to do rests for five seconds. It is not the default, since whoever
    /// watches a validator with an older file may count on heights that never pause.
    #[must_use]
    pub fn resting() -> Self {
        Self {
            rest_interval_ms: 5_000,
            ..Self::default()
        }
    }
}

impl Default for PacingConfig {
    /// The engine's own defaults, in milliseconds.
    fn default() -> Self {
        Self {
            quorum_wait_ms: 2,
            busy_interval_ms: 5,
            idle_interval_ms: 100,
            rest_interval_ms: 0,
        }
    }
}

impl Default for SyncConfig {
    /// Minutes of a busy chain: blocks of so many heights are about as quickly fetched and executed as a small state.
    fn default() -> Self {
        Self {
            behind_heights: 5_000,
        }
    }
}

impl Default for Log {
    fn default() -> Self {
        Self {
            level: "info".into(),
            format: LogFormat::Text,
        }
    }
}

/// What of a table is not the same in another one.
fn unusual(table: Table, usual: &Table) -> Table {
    let entries = table.into_iter();
    let left = entries.filter_map(|(key, value)| match (value, usual.get(&key)) {
        (Value::Table(own), Some(Value::Table(usual))) => {
            let own = unusual(own, usual);
            (!own.is_empty()).then_some((key, Value::Table(own)))
        }
        (value, usual) => (usual != Some(&value)).then_some((key, value)),
    });
    left.collect()
}

fn identity_from_hex<'de, D: Deserializer<'de>>(deserializer: D) -> Result<IdentityKey, D::Error> {
    let text = String::deserialize(deserializer)?;
    IdentityKey::from_hex(&text).ok_or_else(|| {
        let digits = IdentityKey::LENGTH * 2;
        let found = text.chars().count();
        serde::de::Error::custom(format_args!(
            "an identity key is {digits} hexadecimal digits, this is another text of {found} characters; \
             `quorate keys show` prints a key"
        ))
    })
}

fn identity_to_hex<S: Serializer>(key: &IdentityKey, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&key.to_hex())
}

fn host_and_port<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    let text = String::deserialize(deserializer)?;
    check_reachable(&text).map_err(serde::de::Error::custom)?;
    Ok(text)
}

fn urls<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<String>, D::Error> {
    let urls = Vec::<String>::deserialize(deserializer)?;
    if urls.is_empty() {
        return Err(serde::de::Error::custom(
            "a shard without endpoints is not reached: name some, or leave the entry out",
        ));
    }
    let refused = |url: &String| check_url(url).err().map(|error| format!("{url}: {error}"));
    match urls.iter().find_map(refused) {
        Some(refused) => Err(serde::de::Error::custom(refused)),
        None => Ok(urls),
    }
}

fn optional_listener<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<SocketAddr>, D::Error> {
    listener(deserializer).map(Some)
}

fn listener<'de, D: Deserializer<'de>>(deserializer: D) -> Result<SocketAddr, D::Error> {
    let text = String::deserialize(deserializer)?;
    parse_listener(&text).map_err(serde::de::Error::custom)
}
