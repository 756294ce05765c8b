//! `quorate status`.

use anyhow::anyhow;
use quorate_console::client::{Client, DEADLINE, within};
use quorate_console::failure::{Failure, Kind};
use quorate_console::output::{self, grouped};
use quorate_rpc::admin::v1::{ConnectionState, GetStatusRequest, GetStatusResponse};
use quorate_rpc::common::v1::{Execution, ServiceInfo};
use quorate_rpc::{ErrorReason, reason_of};
use serde::Serialize;

use crate::args::StatusArgs;

#[derive(Serialize)]
struct ShownInfo {
    chain_id: String,
    chain_name: String,
    shard: u32,
    epoch: u64,
    head_height: u64,
    lowest_available_height: u64,
    group_public_key: String,
    build_version: String,
    executes: bool,
    /// As `genesis show` names it; absent if the validator does not say.
    execution: Option<&'static str>,
    /// Absent if the validator does not say.
    ready: Option<bool>,
}

#[derive(Serialize)]
struct ShownStatus {
    info: ShownInfo,
    validator: u32,
    recovering: bool,
    own_round: u64,
    highest_round: u64,
    committed_height: u64,
    executed_height: u64,
    certified_height: u64,
    transactions_total: u64,
    pool_transactions: u64,
    pool_bytes: u64,
    log_bytes: u64,
    tables_bytes: u64,
    uptime_seconds: u64,
    /// What keeps it from being ready.
    waits_for: Option<String>,
    peers: Vec<ShownPeer>,
}

#[derive(Serialize)]
struct ShownPeer {
    validator: u32,
    address: String,
    state: &'static str,
    /// Whether it reads this validator's blocks; absent if the validator does not say.
    reads: Option<bool>,
    highest_round: u64,
    rounds_behind: u64,
    silent_ms: Option<u64>,
    last_error: String,
}

impl ShownPeer {
    /// Each side dials the other, so blocks may go one way alone.
    fn state_text(&self) -> String {
        let other_way = match (self.state, self.reads) {
            ("connected", Some(false)) => ", does not read",
            ("connecting" | "disconnected", Some(true)) => ", but reads",
            _ => "",
        };
        format!("{}{other_way}", self.state)
    }

    /// That of a connected peer is no present trouble, but tells of one that breaks rules again and again.
    fn last_error_text(&self) -> String {
        let cause = output::short_cause(&self.last_error);
        if self.state == "connected" && !cause.is_empty() {
            return format!("earlier: {cause}");
        }
        cause
    }
}

pub(crate) async fn run(args: StatusArgs, endpoint: &str, json: bool) -> Result<(), Failure> {
    let Some(admin) = args.admin else {
        let info = ShownInfo::new(&Client::connect(endpoint).await?.info().await?);
        output::print(json, &info, |info| {
            let warning = match info.ready {
                Some(false) => {
                    "The validator is not ready: it may be behind or cut off, or the chain may stand.\n"
                }
                _ => "",
            };
            info_text(info) + warning
        })?;
        return require_ready(args.ready, &info, "ask --admin what it waits for");
    };
    let client = Client::connect(&admin).await?;
    let answer = client
        .admin()
        .get_status(within(GetStatusRequest {}, DEADLINE))
        .await;
    let status = answer.map_err(|status| {
        let does = match reason_of(&status) {
            Some(ErrorReason::StandingBy) if args.ready => "stands by",
            Some(ErrorReason::Joining) if args.ready => "joins by state sync",
            _ => return client.refused(&status),
        };
        let story = status.message();
        let error = anyhow!("the validator is not ready: it {does}: {story}");
        Failure::new(Kind::NotReady, error)
    });
    let status = status?.into_inner();
    let info = status
        .info
        .as_ref()
        .ok_or_else(|| client.incomplete("service info"))?;
    let shown = ShownStatus::new(&status, ShownInfo::new(info));
    output::print(json, &shown, status_text)?;
    let waits = shown.waits_for.as_deref().unwrap_or_default();
    require_ready(args.ready, &shown.info, &format!("it waits for {waits}"))
}

/// Ends the command with a code of its own if the validator must be ready and is not.
fn require_ready(asked: bool, info: &ShownInfo, why: &str) -> Result<(), Failure> {
    let why = match info.ready {
        Some(true) => return Ok(()),
        Some(false) => why,
        None => "its program is too old to say whether it is",
    };
    if !asked {
        return Ok(());
    }
    let error = anyhow!("the validator is not ready: {why}");
    Err(Failure::new(Kind::NotReady, error))
}

impl ShownInfo {
    fn new(info: &ServiceInfo) -> Self {
        Self {
            chain_id: hex::encode(&info.chain_id),
            chain_name: info.chain_name.clone(),
            shard: info.shard.unwrap_or_default(),
            epoch: info.epoch.unwrap_or_default(),
            head_height: info.head_height.unwrap_or_default(),
            lowest_available_height: info.lowest_available_height.unwrap_or_default(),
            group_public_key: hex::encode(&info.group_public_key),
            build_version: info.build_version.clone(),
            executes: info.executes.unwrap_or_default(),
            execution: match info.execution() {
                Execution::Unspecified => None,
                Execution::Ledger => Some("ledger"),
                Execution::Opaque => Some("opaque"),
                Execution::Market => Some("market"),
                Execution::Beacon => Some("beacon"),
            },
            ready: info.ready,
        }
    }
}

impl ShownStatus {
    fn new(status: &GetStatusResponse, info: ShownInfo) -> Self {
        let store = status.store.unwrap_or_default();
        let peers = status.peers.iter().map(|peer| ShownPeer {
            validator: peer.validator.unwrap_or_default(),
            address: peer.address.clone(),
            state: match peer.state() {
                ConnectionState::Connected => "connected",
                ConnectionState::Connecting => "connecting",
                ConnectionState::Disconnected => "disconnected",
                ConnectionState::Unspecified => "unknown",
            },
            reads: peer.reads,
            highest_round: peer.highest_round.unwrap_or_default(),
            rounds_behind: peer.rounds_behind.unwrap_or_default(),
            silent_ms: peer.silent_ms,
            last_error: peer.last_error.clone(),
        });
        Self {
            info,
            validator: status.validator.unwrap_or_default(),
            recovering: status.recovering.unwrap_or_default(),
            own_round: status.own_round.unwrap_or_default(),
            highest_round: status.highest_round.unwrap_or_default(),
            committed_height: status.committed_height.unwrap_or_default(),
            executed_height: status.executed_height.unwrap_or_default(),
            certified_height: status.certified_height.unwrap_or_default(),
            transactions_total: status.transactions_total.unwrap_or_default(),
            pool_transactions: status.pool_transactions.unwrap_or_default(),
            pool_bytes: status.pool_bytes.unwrap_or_default(),
            log_bytes: store.log_bytes.unwrap_or_default(),
            tables_bytes: store.tables_bytes.unwrap_or_default(),
            uptime_seconds: status.uptime_seconds.unwrap_or_default(),
            waits_for: Some(status.waits_for.clone()).filter(|waits| !waits.is_empty()),
            peers: peers.collect(),
        }
    }
}

fn info_text(info: &ShownInfo) -> String {
    let executes = match info.execution {
        Some("ledger") => "payments",
        Some("market") => "operations of a market",
        Some("beacon") => "operations of a network's beacon",
        _ if info.executes => "transactions",
        _ => "nothing: opaque payloads",
    };
    let whose = match info.execution {
        Some("beacon") => ": that of its own committee, not of its records",
        _ => "",
    };
    output::list([
        ("chain", format!("{} ({})", info.chain_id, info.chain_name)),
        (
            "shard, epoch",
            format!("{}, {}{whose}", info.shard, info.epoch),
        ),
        ("certified", format!("height {}", grouped(info.head_height))),
        (
            "available",
            format!("from height {}", grouped(info.lowest_available_height)),
        ),
        ("executes", executes.into()),
        ("group key", info.group_public_key.clone()),
        ("program", info.build_version.clone()),
    ])
}

fn status_text(status: &ShownStatus) -> String {
    let state = match &status.waits_for {
        Some(waits) => format!("waits for {waits}"),
        None => "in step".to_owned(),
    };
    let mut text = info_text(&status.info);
    text.push_str(&output::list([
        (
            "validator",
            format!(
                "{}, {state}, up for {} s",
                status.validator,
                grouped(status.uptime_seconds)
            ),
        ),
        (
            "round",
            format!(
                "{} of {}",
                grouped(status.own_round),
                grouped(status.highest_round)
            ),
        ),
        (
            "heights",
            format!(
                "committed {}, executed {}, certified {}",
                grouped(status.committed_height),
                grouped(status.executed_height),
                grouped(status.certified_height)
            ),
        ),
        (
            "transactions",
            format!(
                "{} ordered, {} waiting ({} bytes)",
                grouped(status.transactions_total),
                grouped(status.pool_transactions),
                grouped(status.pool_bytes)
            ),
        ),
        (
            "disk",
            format!(
                "log {} bytes, tables {} bytes",
                grouped(status.log_bytes),
                grouped(status.tables_bytes)
            ),
        ),
    ]));
    let rows = status.peers.iter().map(|peer| {
        [
            peer.validator.to_string(),
            peer.address.clone(),
            peer.state_text(),
            grouped(peer.highest_round),
            grouped(peer.rounds_behind),
            peer.silent_ms
                .map_or_else(|| "never heard".into(), |silent| format!("{silent} ms")),
            peer.last_error_text(),
        ]
    });
    let head = [
        "peer",
        "address",
        "state",
        "round",
        "behind",
        "silent for",
        "last error",
    ];
    text + &output::table(head, rows)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_error_of_a_connected_peer_is_told_as_past() {
        let told = |state, last_error: &str| {
            let peer = ShownPeer {
                validator: 1,
                address: String::new(),
                state,
                reads: None,
                highest_round: 0,
                rounds_behind: 0,
                silent_ms: None,
                last_error: last_error.into(),
            };
            peer.last_error_text()
        };
        assert_eq!(told("disconnected", "refused"), "refused");
        assert_eq!(told("connected", "refused"), "earlier: refused");
        assert_eq!(told("connected", ""), "");
    }
}
