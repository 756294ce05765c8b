//! Every key of the file by its name: what it is for, which value it has, and a new file with all of them to choose from.

use std::collections::BTreeMap;
use std::fmt::Write;

use toml::{Table, Value};

use super::{Config, ShardEndpoints};

/// A key, and what it is for. docs/configuration.md says the same of it, and a test compares the two.
#[derive(Clone, Copy, Debug)]
pub struct Key {
    /// With its table, such as `listen.public`.
    pub name: &'static str,
    /// What it is for, in a few words.
    pub about: &'static str,
}

const fn key(name: &'static str, about: &'static str) -> Key {
    Key { name, about }
}

/// All keys but `peers` and `shards`, in the order in which they stand in a file: those without a table first, then table by table.
pub const KEYS: &[Key] = &[
    key(
        "data_dir",
        "log, tables, evidence, and after a change of the committee the only share: never empty it. A restored log needs `--lost-disk`",
    ),
    key(
        "genesis",
        "the chain's facts, the same file for all members",
    ),
    key("identity_keystore", "the identity's secret"),
    key(
        "share_keystore",
        "the share of the committee's key. Once another committee sits, the validator finds its share there by itself",
    ),
    key(
        "next_share_keystore",
        "the share in the next committee, from a resharing: taken once that committee sits",
    ),
    key(
        "passphrase_file",
        "its first line opens the key stores. Without it: the file that `$QUORATE_PASSPHRASE_FILE` names, then the systemd \
         credential `quorate-passphrase`",
    ),
    key(
        "ca_file",
        "certificates of those who vouch for `https://` endpoints in `shards`. Without it: the system's authorities",
    ),
    key(
        "enrol_at",
        "the public listener of a member, `\"http://HOST:7100\"`: where a validator that stands by enrols for the next committee. It is \
         asked first, and then those that `shards` has of its own shard",
    ),
    key(
        "refresh_heights",
        "once a term is so many heights old, this member names the same members for fresh shares; 0 for never, otherwise at least 100",
    ),
    key(
        "listen.public",
        "clients, relayers, and validators of other shards",
    ),
    key(
        "listen.admin",
        "operators: whoever reaches it is trusted. `\"unix:PATH\"` is a socket",
    ),
    key(
        "listen.peer",
        "the other validators. Unless it is given, it is the own address in `peers` if that is one of this machine's",
    ),
    key("listen.metrics", "Prometheus, at `/metrics`"),
    key(
        "listen.http",
        "browsers: files that prove themselves, at `/proof`; drand's clients: randomness",
    ),
    key(
        "limits.pool_bytes",
        "most bytes of transactions that wait for a block; beyond it clients are told to come back",
    ),
    key("limits.pool_transactions", "most transactions that wait"),
    key(
        "limits.block_bytes",
        "most bytes of transactions in one own block",
    ),
    key(
        "pacing.quorum_wait_ms",
        "how long a block waits for the last parents once a quorum of them is there",
    ),
    key(
        "pacing.busy_interval_ms",
        "least time between own blocks while something is not ordered. It grows, up to the idle one, under more than can be \
         executed, and up to 10 for a member that is far off",
    ),
    key(
        "pacing.idle_interval_ms",
        "least time between own blocks while nothing is to be ordered",
    ),
    key(
        "pacing.rest_interval_ms",
        "if not 0, an idle chain makes blocks only when its newest commit is so old, or a round of randomness is due. Markets, \
         beacons, and chains with `refresh_heights` or a change of the committee under way never rest: they count heights. Give all \
         members the same, or it saves nothing",
    ),
    key(
        "sync.behind_heights",
        "so many certified heights behind f + 1 peers, a validator joins at the newest state instead of fetching every block; at \
         least 256",
    ),
    key(
        "pruning.receipt_heights",
        "how many heights keep receipts and outcomes; 0 keeps all, otherwise at least 256",
    ),
    key(
        "pruning.log_rounds",
        "how many rounds of blocks that agreement is done with stay in the log for validators that were away; 0 keeps all, \
         otherwise at least 1,000",
    ),
    key(
        "pruning.log_bytes",
        "the log is not cut while it is smaller",
    ),
    key(
        "pruning.segment_bytes",
        "the log is cut at whole segments of this size",
    ),
    key(
        "log.level",
        "`error`, `warn`, `info`, `debug`, `trace`, or a list such as `\"info,quorate_consensus=debug\"`",
    ),
    key("log.format", "`\"json\"` gives an object a line"),
];

/// A key of the whole file that a text has in a table, and that table: where a line ends up that is added at the end.
pub(super) fn below_table(text: &str) -> Option<(&'static str, String)> {
    let file: Table = text.parse().ok()?;
    file.into_iter().find_map(|(name, value)| {
        let tables = match value {
            Value::Array(entries) => entries,
            other => vec![other],
        };
        let is_below = |key: &&str| tables.iter().any(|table| table.get(key).is_some());
        Some((KEYS.iter().map(|key| key.name).find(is_below)?, name))
    })
}

/// Longest line of a comment, in characters.
const COMMENT_WIDTH: usize = 100;

/// The values of a file's text by their keys, without the peers and the shards.
///
/// # Errors
/// The text is no TOML.
pub fn values_of(text: &str) -> Result<BTreeMap<String, Value>, toml::de::Error> {
    let mut values = BTreeMap::new();
    for (name, value) in text.parse::<Table>()? {
        match value {
            Value::Table(table) => {
                let inner = table.into_iter();
                values.extend(inner.map(|(key, value)| (format!("{name}.{key}"), value)));
            }
            Value::Array(_) => {}
            value => drop(values.insert(name, value)),
        }
    }
    Ok(values)
}

impl Config {
    /// The values by their keys, without the peers and the shards. Keys that have neither a value nor a default are missing.
    ///
    /// # Panics
    /// As [`Self::to_toml`].
    #[must_use]
    pub fn values(&self) -> BTreeMap<String, Value> {
        values_of(&self.to_toml()).expect("it was just written")
    }

    /// The text of a new file for people: every key with what it is for, and those that have their defaults as comments.
    /// `head` comes first, and `names` are the peers'.
    ///
    /// # Panics
    /// As [`Self::to_toml`].
    #[must_use]
    pub fn to_commented_toml(&self, head: &str, names: &[&str]) -> String {
        let (values, defaults) = (self.values(), Self::default().values());
        let mut text = comment(head);
        let mut table = "";
        for Key { name, about } in KEYS {
            let (of, short) = name.rsplit_once('.').unwrap_or(("", name));
            text.push('\n');
            if of != table {
                table = of;
                add(&mut text, format_args!("[{table}]\n"));
            }
            text.push_str(&comment(about));
            match (values.get(*name), defaults.get(*name)) {
                (None, _) => add(&mut text, format_args!("# {short} =\n")),
                (Some(value), default) => {
                    let mark = if default == Some(value) { "# " } else { "" };
                    add(&mut text, format_args!("{mark}{short} = {value}\n"));
                }
            }
        }
        for (position, peer) in self.peers.iter().enumerate() {
            let name = names.get(position).map(|name| format!(" # {name}"));
            let (name, identity) = (name.unwrap_or_default(), peer.identity.to_hex());
            let address = Value::from(peer.address.as_str());
            add(
                &mut text,
                format_args!("\n[[peers]]{name}\nidentity = \"{identity}\"\naddress = {address}\n"),
            );
        }
        for ShardEndpoints { shard, endpoints } in &self.shards {
            let endpoints = Value::from(endpoints.clone());
            add(
                &mut text,
                format_args!("\n[[shards]]\nshard = {shard}\nendpoints = {endpoints}\n"),
            );
        }
        text
    }
}

fn add(text: &mut String, more: std::fmt::Arguments<'_>) {
    text.write_fmt(more).expect("a string takes everything");
}

/// Lines of a comment, broken between words.
fn comment(words: &str) -> String {
    let mut text = String::new();
    for line in words.lines() {
        let mut width = COMMENT_WIDTH;
        for word in line.split(' ') {
            let length = word.chars().count() + 1;
            if width + length > COMMENT_WIDTH {
                text.push_str(if text.is_empty() { "#" } else { "\n#" });
                width = 1;
            }
            text.push(' ');
            text.push_str(word);
            width += length;
        }
    }
    text.push('\n');
    text
}
