//! Whether this validator can listen where its configuration says, or does already.

use std::io::{self, ErrorKind};
use std::os::unix::net::UnixStream;
use std::path::absolute;
use std::time::Duration;

use quorate_console::client::Client;
use quorate_files::address::ListenAddress;
use quorate_files::config::Config;
use quorate_node::net::{could_listen, could_make_socket};
use quorate_node::{SEAT_TAKEN, database, share};
use quorate_rpc::admin::v1::{GetStatusRequest, GetStatusResponse};
use quorate_rpc::common::v1::ErrorReason;
use quorate_rpc::{metadata_of, reason_of};
use tonic::{Response, Status};

use super::files::Known;
use super::finding::Finding;

/// How long whoever has the operator's address may take to say who it is.
const PATIENCE: Duration = Duration::from_secs(3);
/// The same for a validator that runs, and may be busy.
const HANGS_AFTER: Duration = Duration::from_secs(8);

/// What the validator's own process does.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Process {
    Absent,
    /// It has no seat. If it had one before, it tells peers who sits.
    StandsBy,
    Runs,
}

pub(super) async fn look(config: &Config, known: &Known, found: &mut Vec<Finding>) -> Process {
    let before = found.len();
    let directory = config.data_dir.display();
    let busy = match database::in_use(&config.data_dir) {
        Ok(busy) => busy,
        Err(error) => {
            let says = format!("{directory} cannot be used: {error}");
            found.push(Finding::fail("data", says));
            false
        }
    };
    let listen = &config.listen;
    let listeners = [
        ("public", Some(listen.public.into())),
        ("admin", Some(listen.admin.clone())),
        ("peer", Some(listen.peer.into())),
        ("metrics", Some(listen.metrics.into())),
        ("http", listen.http.map(ListenAddress::Tcp)),
    ];
    let listeners = listeners
        .into_iter()
        .filter_map(|(name, address)| Some((name, address?)));
    let mut taken = Vec::new();
    for (name, address) in listeners {
        match is_free(&address) {
            Ok(true) => {}
            Err(error) if error.kind() == ErrorKind::NotFound && is_made(config, &address) => {}
            Ok(false) => taken.push((name, address)),
            Err(error) => {
                let why = match error.kind() {
                    ErrorKind::AddrNotAvailable => "this machine does not have the address",
                    ErrorKind::PermissionDenied => "this user may not listen there",
                    _ => "nobody can listen there",
                };
                let says = format!("listen.{name} is {address}, and {why}: {error}");
                found.push(Finding::fail("listeners", says));
            }
        }
    }
    let runs = busy && taken.iter().any(|(name, _)| *name == "peer");
    if busy && !runs {
        let says = format!(
            "another process runs on {directory}, and does not listen where this configuration says: unless it starts or ends just now, stop it, or correct data_dir"
        );
        found.push(Finding::fail("data", says));
    }
    let patience = if runs { HANGS_AFTER } else { PATIENCE };
    let status = match (runs || !busy) && taken.iter().any(|(name, _)| *name == "admin") {
        true => tokio::time::timeout(patience, status(config)).await,
        false => Ok(None),
    };
    if runs && status.is_err() {
        let says = format!(
            "the validator's process is there, and has not answered in {patience:?}: it still starts, is paused, or hangs. See its log"
        );
        found.push(Finding::fail("listeners", says));
    }
    let status = status.ok().flatten();
    // A survivor has its store open and listens to peers, as if it ran.
    let stands_by = |refusal| story(refusal, known, ErrorReason::StandingBy).is_some();
    let runs = runs && !matches!(&status, Some(Err(refusal)) if stands_by(refusal));
    let does = match runs {
        true => ErrorReason::Joining,
        false => ErrorReason::StandingBy,
    };
    let story = match status {
        Some(Ok(status)) if runs && !status.waits_for.is_empty() => {
            let says = format!(
                "the validator runs, and is not ready: it waits for {}",
                status.waits_for
            );
            found.push(Finding::fail("ready", says));
            None
        }
        Some(Err(refusal)) => story(&refusal, known, does),
        Some(Ok(_)) | None => None,
    };
    let process = match (runs, &story) {
        (true, _) => Process::Runs,
        (false, Some(_)) => Process::StandsBy,
        (false, None) => Process::Absent,
    };
    if story.is_some() {
        // What it listens on meanwhile.
        taken.retain(|(name, _)| !["admin", "metrics", "peer"].contains(name));
    }
    if !runs {
        for (name, address) in taken {
            let says = format!(
                "listen.{name} is {address}, which another process has: stop that, or choose another address"
            );
            found.push(Finding::fail("listeners", says));
        }
    }
    if story
        .as_deref()
        .is_some_and(|story| story.contains(SEAT_TAKEN))
    {
        found.push(Finding::fail("identity", SEAT_TAKEN));
    }
    if found.len() == before {
        let says = match story {
            Some(story) if runs => format!("the validator joins by state sync: {story}"),
            Some(story) => format!("the validator stands by: {story}"),
            None if runs => "the validator runs".into(),
            // Meanwhile it holds neither ports nor its store.
            None if share::lacks(config) => {
                "the validator does not run, or still asks the others for its share; it can listen where it must".into()
            }
            None => "the validator does not run, and can listen where it must".into(),
        };
        found.push(Finding::ok("listeners", says));
    }
    if runs && database::in_use_unlocked(&config.data_dir) {
        let says = "the validator runs 0.1.0, which cannot say whether it is ready, and is left behind at a turn to later rules: start it with this program (docs/upgrading.md)";
        found.push(Finding::warn("program", says));
    }
    process
}

/// What is said at the operator's address, if anybody can be asked there.
async fn status(config: &Config) -> Option<Result<GetStatusResponse, Status>> {
    let admin = match &config.listen.admin {
        ListenAddress::Tcp(address) => format!("http://{address}"),
        socket @ ListenAddress::Unix(_) => socket.to_string(),
    };
    let client = Client::connect(&admin).await.ok()?;
    let answer = client.admin().get_status(GetStatusRequest {}).await;
    Some(answer.map(Response::into_inner))
}

/// How this validator says that it stands, if it has no status for this reason.
fn story(refusal: &Status, known: &Known, reason: ErrorReason) -> Option<String> {
    let (chain, identity) = (known.chain.as_ref()?.0.chain_id(), known.identity?);
    let is_own = reason_of(refusal) == Some(reason)
        && metadata_of(refusal, "chain_id") == Some(chain.to_string())
        && metadata_of(refusal, "identity") == Some(identity.to_string());
    is_own.then(|| refusal.message().to_owned())
}

/// Whether a socket's folder is one that a start makes: the data directory, or one above it.
fn is_made(config: &Config, address: &ListenAddress) -> bool {
    let ListenAddress::Unix(path) = address else {
        return false;
    };
    let (Ok(socket), Ok(data)) = (absolute(path), absolute(&config.data_dir)) else {
        return false;
    };
    let folder = socket.parent();
    folder.is_some_and(|folder| data.starts_with(folder))
}

/// Whether nobody listens there, and this process could.
fn is_free(address: &ListenAddress) -> io::Result<bool> {
    match address {
        ListenAddress::Tcp(address) => match could_listen(*address) {
            Ok(()) => Ok(true),
            Err(error) if error.kind() == ErrorKind::AddrInUse => Ok(false),
            Err(error) => Err(error),
        },
        // Binding would make a file.
        ListenAddress::Unix(path) => match UnixStream::connect(path) {
            Ok(_) => Ok(false),
            Err(error)
                if matches!(
                    error.kind(),
                    ErrorKind::ConnectionRefused | ErrorKind::NotFound
                ) =>
            {
                could_make_socket(path).map(|()| true)
            }
            Err(error) => Err(error),
        },
    }
}
