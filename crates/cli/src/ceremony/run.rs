//! `quorate ceremony run`.

use std::net::{Ipv6Addr, SocketAddr};
use std::path::Path;

use anyhow::{Context, anyhow};
use quorate_ceremony::{
    self as node, CeremonyConfig, CeremonyError, CeremonyNode, CeremonySecrets, Ended,
};
use quorate_console::ceremony::directory::Directory;
use quorate_console::ceremony::remote::Remote;
use quorate_console::ceremony::status::ShownStatus;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::genesis::require_agreed;
use quorate_console::{keys, output, shell, tell};
use quorate_files::address::own_address;
use quorate_files::config::Log;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::oneshot;
use tokio::time::{Duration, Instant, MissedTickBehavior, interval_at};
use tracing::info;

use super::explain::Explained;
use super::join::{Joining, expected};
use super::progress::Progress;
use super::shown::ShownDefinition;
use crate::args::{CeremonyRunArgs, ConfigFileArgs, ConfigNewArgs, Until};
use crate::commands::config::new::{self as config, Written};
use crate::commands::run::{parent_gone, watch_parent};
use crate::log;

/// How often it is looked whether the ceremony stands still.
const LOOK: Duration = Duration::from_secs(5);

/// Why a run ends.
enum End {
    /// What `--until` says has come.
    Reached,
    /// Somebody asked for it.
    Asked(&'static str),
    /// The member cannot go on.
    Failed(Box<CeremonyError>),
}

/// Who may ask a member to stop.
struct Stops {
    terminated: Signal,
    interrupted: Signal,
    parent: Option<oneshot::Receiver<()>>,
}

pub(crate) async fn run(args: CeremonyRunArgs, json: bool) -> Result<(), Failure> {
    let log = Log {
        level: args.log.clone(),
        ..Log::default()
    };
    log::start(&log).or_fail(Kind::Usage)?;
    let joined = args.definition.as_deref();
    let joined = joined.map(|definition| join(&args, definition, json));
    let joined = joined.transpose()?;
    let directory = Directory::open(&args.dir).or_fail(Kind::File)?;
    if let Some(file) = &args.config
        && !file.with_file_name("genesis.json").exists()
    {
        let agreed = require_agreed(directory.ceremony.definition()).or_fail(Kind::File);
        let advice = "So run the ceremony without --config first; `quorate config new` writes that once there is a genesis file";
        agreed.map_err(|failure| failure.advise(advice.to_owned()))?;
    }
    let config = configure(&args, &directory).or_fail(Kind::File)?;
    let secrets = match joined {
        Some(secrets) => secrets,
        None => open(&args, &directory).or_fail(Kind::File)?,
    };
    let mut stops = Stops {
        terminated: signal(SignalKind::terminate()).context("cannot watch for SIGTERM")?,
        interrupted: signal(SignalKind::interrupt()).context("cannot watch for SIGINT")?,
        parent: args.exit_with_parent.then(watch_parent),
    };
    let mut node = CeremonyNode::start(config, secrets)
        .await
        .with_context(|| format!("the member in {} cannot start", args.dir.display()))
        .or_fail(Kind::Start)?;
    let addresses = node.addresses();
    let admin = addresses.admin.url();
    info!(%admin, peer = %addresses.peer, member = node.member().0, "running");
    let remote = Remote::connect(&admin).await?;
    let mut progress = Progress::new(json, &directory.path);
    progress.running(&admin, &addresses.peer.to_string(), node.member().0)?;
    let end = tokio::select! {
        ended = node.wait() => match ended {
            Err(error) => End::Failed(Box::new(error)),
            Ok(Ended::Asked) => End::Asked("the operator asked for it"),
            Ok(Ended::Done) => End::Reached,
        },
        reached = attend(&remote, args.until, &mut progress) => reached?,
        reason = stops.asked() => End::Asked(reason),
    };
    let status = remote.status().await.ok();
    let status = status.as_ref().map(ShownStatus::new);
    if let Some(status) = &status {
        progress.show(status)?;
    }
    progress.end();
    // What is under way is written before the end is told.
    let stopped = node.stop().await;
    let complete = status.as_ref().is_some_and(|status| status.complete);
    let written = match &args.config {
        Some(file) if complete => write_config(&args, file),
        _ => Ok(None),
    };
    progress.ended(complete, written.as_ref().ok().and_then(Option::as_ref))?;
    finish(end, status.as_ref(), &directory, json)?;
    if let Some(written) = written?
        && !json
    {
        output::print(false, &written, Written::text)?;
    }
    stopped.context("while stopping")?;
    Ok(())
}

fn configure(args: &CeremonyRunArgs, directory: &Directory) -> anyhow::Result<CeremonyConfig> {
    let ceremony = directory.ceremony.clone();
    let me = directory.enrolment()?;
    Ok(CeremonyConfig {
        listen: listen(args.listen, &me.address)?,
        ceremony: ceremony.clone(),
        data_dir: directory.path.clone(),
        admin: args.admin.clone(),
        peers: args.peers.iter().cloned().collect(),
        until: match args.until {
            Until::All => node::Until::All,
            // What those who are connected still need is for `attend` to see.
            Until::Done | Until::Stopped => node::Until::Stopped,
        },
        recover: args.recover,
        scrypt: args.scrypt.cost(),
    })
}

/// Joins with the key stores of the working directory.
fn join(args: &CeremonyRunArgs, definition: &Path, json: bool) -> Result<CeremonySecrets, Failure> {
    let identity = Path::new("identity.json");
    let expect = expected(&args.expect)?;
    let passphrase = args.passphrase.open_beside(identity);
    let joining = Joining {
        definition,
        identity,
        encryption: Path::new("encryption.json"),
        dir: &args.dir,
        expect: expect.as_deref(),
    };
    let joined = joining.join(passphrase.or_fail(Kind::File)?)?;
    if !json {
        let shown = ShownDefinition::new(definition, &joined.ceremony).text();
        tell!(
            "{shown}\nYou are member {}. Compare the id with the others.",
            joined.member
        );
    }
    Ok(joined.secrets)
}

/// Writes what the validator starts with, unless an earlier run did.
fn write_config(args: &CeremonyRunArgs, file: &Path) -> Result<Option<Written>, Failure> {
    if file.exists() {
        tell!("{} is there already, and stays as it is", file.display());
        return Ok(None);
    }
    let written = config::write(&ConfigNewArgs {
        ceremony: args.dir.clone(),
        genesis: None,
        file: ConfigFileArgs {
            out: file.to_owned(),
            shards: Vec::new(),
            settings: Vec::new(),
        },
    })?;
    if !args.peers.is_empty() || args.listen.is_some() {
        tell!(
            "warning: --peer and --listen count for the ceremony alone: {} has the addresses of the enrolments. Correct those that are wrong",
            file.display()
        );
    }
    Ok(Some(written))
}

fn open(args: &CeremonyRunArgs, directory: &Directory) -> anyhow::Result<CeremonySecrets> {
    let member = &directory.member;
    let identity = member.identity_keystore.as_ref();
    let identity = identity.context("a resharing needs no process: see `ceremony reshare`")?;
    let passphrase = args.passphrase.open_beside(identity)?;
    Ok(CeremonySecrets {
        identity: keys::identity(identity, &passphrase)?,
        encryption: keys::encryption(&member.encryption_keystore, &passphrase)?,
        passphrase,
    })
}

/// Follows the member; until it and those who are connected are complete, if that is what to wait for.
async fn attend(remote: &Remote, until: Until, progress: &mut Progress) -> Result<End, Failure> {
    let mut statuses = remote.watch().await?;
    let mut looks = interval_at(Instant::now() + LOOK, LOOK);
    looks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        let status = tokio::select! {
            status = statuses.next() => ShownStatus::new(&status?),
            _ = looks.tick() => {
                // A busy machine may be late with the answer: there is another look.
                if let Ok((status, waits)) = remote.explain().await {
                    let status = ShownStatus::new(&status);
                    progress.look(&status, &Explained::new(&status, &waits))?;
                }
                continue;
            }
        };
        progress.show(&status)?;
        if until == Until::Done && status.connected_complete() {
            return Ok(End::Reached);
        }
    }
}

impl Stops {
    async fn asked(&mut self) -> &'static str {
        tokio::select! {
            _ = self.terminated.recv() => "SIGTERM",
            _ = self.interrupted.recv() => "SIGINT",
            () = parent_gone(self.parent.as_mut()) => "the parent is gone",
        }
    }
}

/// A share that is there and of no use is a file to put right, as one that is refused at the start.
const fn kind_of(error: &CeremonyError) -> Kind {
    match error {
        CeremonyError::Keystore(_) | CeremonyError::OtherShare { .. } => Kind::File,
        _ => Kind::ValidatorEnded,
    }
}

/// Tells how it ended.
fn finish(
    end: End,
    status: Option<&ShownStatus>,
    directory: &Directory,
    json: bool,
) -> Result<(), Failure> {
    let complete = status.is_some_and(|status| status.complete);
    match end {
        End::Failed(error) => {
            let kind = kind_of(&error);
            let error = anyhow!(error).context("the member cannot go on");
            return Err(Failure::new(kind, error));
        }
        End::Asked(reason) if !complete => {
            let error = anyhow!(
                "stopped before this member was complete ({reason}): run it again and it goes on"
            );
            return Err(Failure::new(Kind::Incomplete, error));
        }
        End::Asked(_) | End::Reached => {}
    }
    let Some(status) = status.filter(|_| !json) else {
        return Ok(());
    };
    let dir = directory.path.display();
    output::print(false, status, |status| {
        let hash = &status.transcript_hash;
        let mut text = output::list([
            ("group key", status.group_key.clone()),
            ("transcript", format!("{dir}/transcript.bin, {hash}")),
            ("share", format!("{dir}/share.json")),
        ]);
        let others = status.peers.iter();
        let late: Vec<&str> = others
            .filter(|peer| peer.member != status.member && !peer.complete)
            .map(|peer| peer.name.as_str())
            .collect();
        let erase = if late.is_empty() {
            "Destroy the encryption key:".to_owned()
        } else {
            format!(
                "Not complete yet: {}. They may need this member: run it again with --until all, and only then destroy the encryption \
                 key:",
                late.join(", ")
            )
        };
        let file = |name: &str| format!("{dir}/{name}");
        let (transcript, definition) = (file("transcript.bin"), file("ceremony.json"));
        let verify = [
            "ceremony",
            "transcript",
            "verify",
            &transcript,
            "--definition",
            &definition,
        ];
        text.push_str(&format!(
            "Check it:\n  {}\n{erase}\n  {}\n",
            shell::command(verify),
            shell::command(["ceremony", "erase", "--dir", &dir.to_string()])
        ));
        text
    })?;
    Ok(())
}

/// Where to listen: as told, else at the address of the enrolment if it is one of this machine, and on its port on all interfaces
/// otherwise.
fn listen(told: Option<SocketAddr>, address: &str) -> anyhow::Result<SocketAddr> {
    if let Some(told) = told {
        return Ok(told);
    }
    if let Some(own) = own_address(address) {
        return Ok(own);
    }
    let (_, port) = address
        .rsplit_once(':')
        .context("the enrolment's address has no port")?;
    let port = port.parse().context("the enrolment's port")?;
    Ok(SocketAddr::from((Ipv6Addr::UNSPECIFIED, port)))
}

#[cfg(test)]
mod tests {
    use super::listen;

    #[test]
    fn listeners_follow_the_enrolment_unless_told() {
        let told = "10.0.0.1:9".parse().unwrap();
        assert_eq!(listen(Some(told), "x:1").unwrap(), told);
        for (address, wanted) in [
            ("127.0.0.1:7201", "127.0.0.1:7201"),
            ("localhost:7201", "127.0.0.1:7201"),
            ("node.example.net:7201", "[::]:7201"),
            ("192.0.2.7:7201", "[::]:7201"),
        ] {
            assert_eq!(listen(None, address).unwrap().to_string(), wanted);
        }
        assert!(listen(None, "nothing").is_err());
    }
}
