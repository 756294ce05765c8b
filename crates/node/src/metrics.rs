//! What a validator tells Prometheus about itself.

mod beacon;
mod feeds;
mod latency;
pub(crate) mod text;

use std::sync::atomic::Ordering;

use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use quorate_types::{Committee, Header, RejectCode, ValidatorIndex};
use quorate_validator::PoolLimits;

use beacon::BeaconMetrics;
use feeds::Feeds;
use latency::LatencyHistogram;

/// What a peer can be refused for.
const PEER_REFUSALS: &[&str] = &[
    "block",
    "block_encoding",
    "certificate",
    "coin_share",
    "envelope",
    "fetched_block",
    "foreign_block",
    "random_share",
    "random_signature",
    "round_order",
    "share",
    "sync_point",
    "term",
    "too_many_envelopes",
    "twins",
    "unasked_block",
];
/// Why a client can be turned away, besides what is wrong with its transaction.
const SUBMISSION_REFUSALS: &[&str] = &["NotReady", "PoolFull", "Replaced", "Stopped"];
/// Longest version of a peer's program that is shown.
const VERSION_MAX: usize = 40;

/// A peer, as a label.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct PeerLabel {
    /// The peer's index.
    pub peer: u16,
}

/// The program that the validator runs, as labels.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct BuildLabels {
    /// The program's version.
    pub version: &'static str,
    /// The validator's index in its committee.
    pub validator: u16,
}

/// The program that a peer runs, as labels.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct PeerVersionLabels {
    /// The peer's index.
    pub peer: u16,
    /// The version that it tells.
    pub version: String,
}

/// Another shard, as a label; 0 is the beacon.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct ShardLabel {
    /// The shard's number.
    pub shard: u32,
}

/// A reason, as a label.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct ReasonLabel {
    /// The reason's name.
    pub reason: &'static str,
}

/// Shows what somebody else counts.
pub(crate) fn show(counter: &Counter, count: u64) {
    counter.inner().store(count, Ordering::Relaxed);
}

/// A gauge's value: far below 2^63.
pub(crate) fn gauge(value: u64) -> i64 {
    i64::try_from(value).unwrap_or(i64::MAX)
}

/// Counts by reason that somebody else keeps. A counter's name ends in `_total`, and dashboards know these by a name without, as a
/// gauge: they have both.
#[derive(Clone, Debug, Default)]
pub struct Tally {
    totals: Family<ReasonLabel, Counter>,
    gauges: Family<ReasonLabel, Gauge>,
}

impl Tally {
    /// Shows this count for a reason from now on.
    pub fn set(&self, reason: &'static str, count: u64) {
        let label = ReasonLabel { reason };
        show(&self.totals.get_or_create(&label), count);
        let gauge = i64::try_from(count).unwrap_or(i64::MAX);
        self.gauges.get_or_create(&label).set(gauge);
    }
}

/// Every metric of one validator.
#[derive(Clone, Debug, Default)]
pub struct Metrics {
    /// 1, with the program's version.
    pub build_info: Family<BuildLabels, Gauge>,
    /// Number of the committee's term.
    pub epoch: Gauge,
    /// How many members must take part.
    pub quorum: Gauge,
    /// Dealings that count in the ceremony for the next committee, 0 if there is none.
    pub ceremony_dealings: Gauge,
    /// Next members that have their shares.
    pub ceremony_ready: Gauge,
    /// Own last round.
    pub round: Gauge,
    /// Highest executed height.
    pub height: Gauge,
    /// Highest height with a certificate, all below having one too.
    pub certified_height: Gauge,
    /// The newest round of randomness, 0 if the chain has none.
    pub random_round: Gauge,
    /// Rounds of randomness whose time has come by this machine's clock, and which are not there.
    pub random_rounds_late: Gauge,
    /// Transactions ordered since genesis.
    pub transactions_committed: Counter,
    /// Transactions that wait in the pool.
    pub pool_transactions: Gauge,
    /// Bytes that wait in the pool.
    pub pool_bytes: Gauge,
    /// How many transactions the pool takes.
    pub pool_limit_transactions: Gauge,
    /// How many bytes the pool takes.
    pub pool_limit_bytes: Gauge,
    /// Slots decided, by how.
    pub slots_decided: Tally,
    /// Bytes of blocks that wait for a parent.
    pub waiting_bytes: Gauge,
    /// Blocks that agreement did not take, by why.
    pub blocks_refused: Tally,
    /// From arrival in the pool to execution here.
    pub commit_latency: LatencyHistogram,
    /// From arrival in the pool to the certificate here.
    pub certificate_latency: LatencyHistogram,
    /// Bytes of blocks, shares and certificates sent to peers, before TLS and HTTP/2 framing.
    pub peer_sent_bytes: Counter,
    /// Bytes of blocks, shares and certificates received from peers.
    pub peer_received_bytes: Family<PeerLabel, Counter>,
    /// 1 while the stream from a peer is up.
    pub peer_connected: Family<PeerLabel, Gauge>,
    /// 1 for the version that a peer told last.
    pub peer_version: Family<PeerVersionLabels, Gauge>,
    /// The highest round that a block of a peer came for.
    pub peer_round: Family<PeerLabel, Gauge>,
    /// What peers sent that was refused.
    pub peer_refused: Family<ReasonLabel, Counter>,
    /// Transactions refused at admission.
    pub submissions_refused: Family<ReasonLabel, Counter>,
    /// Bytes appended to the log.
    pub log_bytes: Counter,
    /// Syncs of the log.
    pub log_syncs: Counter,
    /// How long they take.
    pub log_sync: LatencyHistogram,
    /// What the file system of the data directory has left for the validator.
    pub disk_free_bytes: Gauge,
    /// Misbehaviour found since the start.
    pub evidence: Counter,
    /// 1 while the validator takes part, is in step, and heights are certified.
    pub ready: Gauge,
    /// Height at which state sync joined, 0 if it did not.
    pub sync_height: Gauge,
    /// Bytes that joining took from peers: point, commits and state.
    pub sync_bytes: Counter,
    /// What this validator has carried from another shard, or to the beacon.
    pub carried: Family<ShardLabel, Counter>,
    /// How often nothing came of asking there.
    pub carrying_failed: Family<ShardLabel, Counter>,
    /// Messages of another shard that are not here yet, as far as it was heard of last.
    pub shard_behind: Family<ShardLabel, Gauge>,
    /// Messages to another shard that it has acknowledged, since genesis.
    pub shard_acknowledged: Family<ShardLabel, Gauge>,
    /// Those that it has not.
    pub shard_unacknowledged: Family<ShardLabel, Gauge>,
    /// How the prices of a market stand.
    pub(crate) feeds: Feeds,
    /// How the shards of a beacon stand.
    pub(crate) beacon: BeaconMetrics,
}

impl Metrics {
    /// Those of a member. Whatever can be refused starts at 0, or the first refusal would be no increase.
    #[must_use]
    #[inline]
    pub fn new(committee: &Committee, me: ValidatorIndex, pool: &PoolLimits) -> Self {
        let metrics = Self::default();
        let labels = BuildLabels {
            version: env!("CARGO_PKG_VERSION"),
            validator: me.0,
        };
        metrics.build_info.get_or_create(&labels).set(1);
        metrics.epoch.set(gauge(committee.epoch().0));
        metrics.quorum.set(committee.quorum().into());
        metrics
            .pool_limit_transactions
            .set(gauge(pool.transactions_max as u64));
        metrics.pool_limit_bytes.set(gauge(pool.bytes_max as u64));
        for peer in committee.indices().filter(|peer| *peer != me) {
            let label = PeerLabel { peer: peer.0 };
            drop(metrics.peer_connected.get_or_create(&label));
            drop(metrics.peer_received_bytes.get_or_create(&label));
            drop(metrics.peer_round.get_or_create(&label));
        }
        for reason in PEER_REFUSALS.iter().copied() {
            let label = ReasonLabel { reason };
            drop(metrics.peer_refused.get_or_create(&label));
        }
        let codes = RejectCode::ALL.iter().map(|code| code.name());
        for reason in codes.chain(SUBMISSION_REFUSALS.iter().copied()) {
            let label = ReasonLabel { reason };
            drop(metrics.submissions_refused.get_or_create(&label));
        }
        metrics
    }

    /// Counts something of a peer that was refused.
    pub(crate) fn refuse_peer(&self, reason: &'static str) {
        debug_assert!(PEER_REFUSALS.contains(&reason), "{reason} must start at 0");
        let label = ReasonLabel { reason };
        self.peer_refused.get_or_create(&label).inc();
    }

    /// Shows how far the ledger has come.
    pub(crate) fn show_executed(&self, head: &Header) {
        self.height.set(gauge(head.height.0));
        show(&self.transactions_committed, head.transactions_total);
    }

    /// Shows the version that a peer tells, which may be any text, in place of the one that it told before.
    pub(crate) fn tell_version(&self, peer: ValidatorIndex, told: &mut String, version: &str) {
        let plain = |letter: char| letter.is_ascii_alphanumeric() || ".+-_".contains(letter);
        let version: String = version
            .chars()
            .filter(|letter| plain(*letter))
            .take(VERSION_MAX)
            .collect();
        if *told == version {
            return;
        }
        let labels = |version: &str| PeerVersionLabels {
            peer: peer.0,
            version: version.to_owned(),
        };
        self.peer_version.remove(&labels(told));
        self.peer_version.get_or_create(&labels(&version)).set(1);
        *told = version;
    }

    /// Those that mean something while the validator joins by state sync.
    #[inline]
    pub(crate) fn registry_while_joining(&self) -> Registry {
        let mut registry = Registry::with_prefix("quorate");
        self.register_joining(&mut registry);
        registry
    }

    #[inline]
    fn register_joining(&self, registry: &mut Registry) {
        let help = "Whether the validator takes part, is in step, and heights are certified";
        registry.register("ready", help, self.ready.clone());
        let help = "Height at which state sync joined, 0 if it did not";
        registry.register("sync_height", help, self.sync_height.clone());
        let help = "Bytes of point, commits and state that joining took from peers";
        registry.register("sync_bytes", help, self.sync_bytes.clone());
    }

    /// Registers all metrics under the prefix `quorate`.
    #[must_use]
    #[inline]
    pub fn registry(&self) -> Registry {
        let mut registry = Registry::with_prefix("quorate");
        let help = "1, with the version of the program and the validator's index";
        registry.register("build_info", help, self.build_info.clone());
        registry.register(
            "epoch",
            "Number of the committee's term",
            self.epoch.clone(),
        );
        let help = "Members that must take part, this one among them";
        registry.register("quorum", help, self.quorum.clone());
        let help = "Dealings that count in the ceremony for the next committee";
        registry.register("ceremony_dealings", help, self.ceremony_dealings.clone());
        let help = "Members of the next committee that have their shares";
        registry.register("ceremony_ready", help, self.ceremony_ready.clone());
        registry.register("round", "Own last round", self.round.clone());
        registry.register("height", "Highest executed height", self.height.clone());
        let help = "Highest height up to which every height has a certificate";
        registry.register("certified_height", help, self.certified_height.clone());
        let help = "Newest round of randomness";
        registry.register("random_round", help, self.random_round.clone());
        let help = "Rounds of randomness that are due by this machine's clock and not there";
        registry.register("random_rounds_late", help, self.random_rounds_late.clone());
        let help = "Transactions ordered since genesis";
        registry.register(
            "transactions_committed",
            help,
            self.transactions_committed.clone(),
        );
        registry.register(
            "pool_transactions",
            "Transactions waiting",
            self.pool_transactions.clone(),
        );
        registry.register(
            "pool_bytes",
            "Bytes of transactions waiting",
            self.pool_bytes.clone(),
        );
        let help = "Transactions that may wait";
        registry.register(
            "pool_limit_transactions",
            help,
            self.pool_limit_transactions.clone(),
        );
        let help = "Bytes of transactions that may wait";
        registry.register("pool_limit_bytes", help, self.pool_limit_bytes.clone());
        let help = "Slots decided since the start, by how";
        let Tally { totals, gauges } = self.slots_decided.clone();
        registry.register("decided_slots", help, totals);
        registry.register("slots_decided", help, gauges);
        let help = "Bytes of blocks that wait for a parent";
        registry.register("waiting_bytes", help, self.waiting_bytes.clone());
        let help = "Blocks not taken by agreement since the start, by reason";
        let Tally { totals, gauges } = self.blocks_refused.clone();
        registry.register("refused_blocks", help, totals);
        registry.register("blocks_refused", help, gauges);
        let help = "Seconds from arrival in the pool to execution";
        registry.register("commit_latency_seconds", help, self.commit_latency.clone());
        let help = "Seconds from arrival in the pool to the certificate";
        registry.register(
            "certificate_latency_seconds",
            help,
            self.certificate_latency.clone(),
        );
        let help = "Bytes of consensus messages sent to peers";
        registry.register("peer_sent_bytes", help, self.peer_sent_bytes.clone());
        let help = "Bytes of consensus messages received from peers";
        registry.register(
            "peer_received_bytes",
            help,
            self.peer_received_bytes.clone(),
        );
        let help = "Whether the stream from the peer is up";
        registry.register("peer_connected", help, self.peer_connected.clone());
        let help = "1 for the version of its program that the peer told last";
        registry.register("peer_version", help, self.peer_version.clone());
        let help = "Highest round that a block of the peer came for";
        registry.register("peer_round", help, self.peer_round.clone());
        let help = "Messages of peers refused, by reason";
        registry.register("peer_refused", help, self.peer_refused.clone());
        let help = "Transactions refused at admission, by reason";
        registry.register(
            "submissions_refused",
            help,
            self.submissions_refused.clone(),
        );
        registry.register(
            "log_bytes",
            "Bytes appended to the log",
            self.log_bytes.clone(),
        );
        registry.register("log_syncs", "Syncs of the log", self.log_syncs.clone());
        let help = "Seconds that a sync of the log takes";
        registry.register("log_sync_seconds", help, self.log_sync.clone());
        let help = "Bytes that the data directory's file system has left for the validator";
        registry.register("disk_free_bytes", help, self.disk_free_bytes.clone());
        registry.register(
            "evidence",
            "Misbehaviour found since the start",
            self.evidence.clone(),
        );
        self.register_joining(&mut registry);
        let help = "Deliveries of another shard's messages that this validator brought; for shard 0, certificates to the beacon";
        registry.register("carried", help, self.carried.clone());
        let help = "Questions to another shard, or the beacon, of which nothing came";
        registry.register("carrying_failed", help, self.carrying_failed.clone());
        let help =
            "Messages of another shard that have not arrived, as far as it was heard of last";
        registry.register("shard_behind", help, self.shard_behind.clone());
        let help = "Messages to another shard that it has acknowledged, since genesis";
        registry.register("shard_acknowledged", help, self.shard_acknowledged.clone());
        let help = "Messages to another shard that it has not acknowledged";
        registry.register(
            "shard_unacknowledged",
            help,
            self.shard_unacknowledged.clone(),
        );
        self.beacon.register(&mut registry);
        self.feeds.register(&mut registry);
        registry
    }
}

#[cfg(test)]
mod tests {
    use quorate_types::{ChainId, Epoch, IdentityKey, Member, ShardId, ThresholdKey};

    use super::*;

    fn text_of(metrics: &Metrics) -> String {
        text::encode(&metrics.registry(), None).1
    }

    #[test]
    fn a_validator_begins_with_who_it_is_and_no_refusals() {
        let members = (1..=4).map(|seed| Member {
            identity: IdentityKey([seed; 32]),
            share_key: ThresholdKey([seed; 96]),
        });
        let (chain, group) = (ChainId([1; 32]), ThresholdKey([0; 96]));
        let committee = Committee::new(chain, ShardId(0), Epoch(7), None, group, members.collect());
        let metrics = Metrics::new(
            &committee.unwrap(),
            ValidatorIndex(2),
            &PoolLimits::default(),
        );
        let text = text_of(&metrics);
        for line in [
            concat!(
                "quorate_build_info{version=\"",
                env!("CARGO_PKG_VERSION"),
                "\",validator=\"2\"} 1"
            ),
            "quorate_epoch 7",
            "quorate_quorum 3",
            "quorate_peer_connected{peer=\"3\"} 0",
            "quorate_peer_refused_total{reason=\"twins\"} 0",
            "quorate_submissions_refused_total{reason=\"BadSequence\"} 0",
            "quorate_submissions_refused_total{reason=\"PoolFull\"} 0",
        ] {
            assert!(text.contains(line), "{line} is missing in\n{text}");
        }
        assert!(!text.contains("peer=\"2\""), "it is no peer of itself");
    }

    #[test]
    fn a_peer_has_one_version_whatever_it_tells() {
        let (metrics, mut told) = (Metrics::default(), String::new());
        let long = "9".repeat(1_000);
        for version in ["0.1.0", "0.1.0", &long, "0.2.0\"}\n"] {
            metrics.tell_version(ValidatorIndex(1), &mut told, version);
            let text = text_of(&metrics);
            let of_peer: Vec<_> = text
                .lines()
                .filter(|line| line.starts_with("quorate_peer_version{"))
                .collect();
            assert_eq!(of_peer.len(), 1, "{text}");
            assert!(of_peer[0].len() < 100);
        }
        assert!(text_of(&metrics).contains("quorate_peer_version{peer=\"1\",version=\"0.2.0\"} 1"));
    }

    #[test]
    fn the_text_names_every_metric() {
        let metrics = Metrics::default();
        metrics.commit_latency.observe(1_500, 3);
        metrics.peer_sent_bytes.inc_by(7);
        show(&metrics.transactions_committed, 9);
        metrics.blocks_refused.set("known", 4);
        metrics
            .peer_received_bytes
            .get_or_create(&PeerLabel { peer: 2 })
            .inc_by(8);
        let mut text = String::new();
        prometheus_client::encoding::text::encode(&mut text, &metrics.registry())
            .expect("a string never fails");
        for line in [
            "quorate_round 0",
            "quorate_ready 0",
            "# TYPE quorate_transactions_committed counter",
            "quorate_transactions_committed_total 9",
            "# TYPE quorate_refused_blocks counter",
            "quorate_refused_blocks_total{reason=\"known\"} 4",
            "quorate_blocks_refused{reason=\"known\"} 4",
            "quorate_commit_latency_seconds_count 3",
            "quorate_commit_latency_seconds_bucket{le=\"+Inf\"} 3",
            "quorate_peer_sent_bytes_total 7",
            "quorate_peer_received_bytes_total{peer=\"2\"} 8",
        ] {
            assert!(text.contains(line), "{line} is missing in\n{text}");
        }
    }
}
