//! `quorate run`.

use std::io::Read;

use anyhow::{Context, anyhow};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_crypto::ShareSecret;
use quorate_files::config::Config;
use quorate_files::secrets::Secrets;
use quorate_node::{DirectoryLock, Node, NodeError, Ports, Stage, StartOptions};
use quorate_node::{access, share};
use quorate_store::tables::TablesError;
use quorate_store::wal::WalError;
use quorate_types::{Epoch, Round};
use quorate_validator::KeyError;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::oneshot;
use tracing::{error, info};

use crate::args::RunArgs;
use crate::identity_lock::IdentityLock;
use crate::log;
use crate::supervisor::Supervisor;

pub(crate) const AFTER_A_TURN: &str =
    "After a turn by hand, name the new share as next_share_keystore";
const IF_NEW: &str = "A newcomer starts with --stand-by, also after the turn that seats it. Otherwise `quorate doctor` says what does not fit";
pub(crate) const IF_LOST: &str = "If the committee has changed by itself and this copy missed it, see that the validator does not run \
                                  elsewhere. Then the share is lost: set `enrol_at`, start with --lost-disk, and the next turn gives it another";
const BY_OPERATOR: &str = "the operator asked for it";

pub(crate) async fn run(args: RunArgs) -> Result<(), Failure> {
    let mut written = Config::read(&args.config).or_fail(Kind::File)?;
    log::start(&written.log)
        .with_context(|| format!("{}: log.level", args.config.display()))
        .or_fail(Kind::File)?;
    let mut stop = Stop::watch(args.exit_with_parent)?;
    let mut supervisor = Supervisor::find();
    let _lock = IdentityLock::to_run(&written.identity_keystore)?;
    access::data(&written.data_dir).or_fail(Kind::Start)?;
    let mut config = share::locate(written.clone());
    access::place(&config.share_keystore).or_fail(Kind::File)?;
    let identity = Secrets::open_newcomer(&config).or_fail(Kind::File)?;
    let mut secrets = with_shares(identity, &config, args.stand_by || args.lost_disk)?;
    let mut directory = DirectoryLock::take(&config.data_dir).or_fail(Kind::Start)?;
    let usual = StartOptions {
        marked: true,
        stand_by: args.stand_by,
        rules: args.rules,
        only_one: args.only_one.map(Round),
        ..StartOptions::default()
    };
    let mut how = StartOptions {
        lost_disk: args.lost_disk,
        lift_bound: args.lift_bound.map(Round),
        members_gone: args.members_gone.unwrap_or(0),
        ..usual
    };
    let mut ports = Ports::default();
    loop {
        directory = directory.follow(&config.data_dir).or_fail(Kind::Start)?;
        let once = run_once(
            &config,
            secrets.duplicate(),
            how,
            &mut ports,
            &mut stop,
            &mut supervisor,
        );
        match once.await? {
            End::Asked(reason) => {
                info!(reason, "stopped");
                return Ok(());
            }
            End::Failed(NodeError::Behind { height }) => {
                info!(%height, "the committee is far ahead: joining there");
                how = StartOptions {
                    join: true,
                    ..usual
                };
            }
            End::TermOver { epoch, made } => {
                info!(%epoch, "another committee goes on");
                // New members' addresses may stand there by now, and the next share.
                let next = read_again(&args, &written)?;
                let share = std::mem::replace(&mut config, share::locate(next.clone()));
                if next.next_share_keystore != written.next_share_keystore
                    || config.share_keystore != share.share_keystore
                {
                    secrets = secrets.open_shares(&config, made).or_fail(Kind::File)?;
                }
                written = next;
                // A backup may be terms old. The loss itself is written down, and must not count a second time.
                let has_lost_share = args.lost_disk && share::lacks(&config);
                how = StartOptions {
                    stand_by: usual.stand_by || has_lost_share,
                    ..usual
                };
            }
            // What is known of the disk is as true for the committee that sits.
            End::TooLate => {
                written = read_again(&args, &written)?;
                config = share::locate(written.clone());
                secrets = with_shares(secrets, &config, how.waits())?;
                how.join = false;
            }
            End::Left => {
                info!(
                    "this validator is not in the committee any more: stopped (--stand-by waits for a later one); clients must \
                     send again what waited here"
                );
                return Ok(());
            }
            // The files must be opened anew; the start waits until there is room.
            End::Failed(error) if error.passes() => {
                info!(%error, "starting again");
                how = usual;
            }
            End::Failed(error) => {
                let kind = kind_of(&error, Kind::ValidatorEnded);
                let error = anyhow!(error).context("the validator cannot go on");
                return Err(Failure::new(kind, error));
            }
        }
    }
}

/// The configuration as it stands now. Turns come while nobody watches, so a slip in the file ends only a validator whose next share
/// may be named there.
fn read_again(args: &RunArgs, known: &Config) -> Result<Config, Failure> {
    match Config::read(&args.config) {
        Err(error) if !share::lacks(known) => {
            error!(%error, "the configuration is refused: going on with the one before. Mend it, or the next start fails");
            Ok(known.clone())
        }
        read => read.or_fail(Kind::File),
    }
}

/// Opens the shares. Whoever `waits` for a seat need not have a share, and neither does one that has left: it may be the only one
/// who can tell the others who sits.
fn with_shares(secrets: Secrets, config: &Config, waits: bool) -> Result<Secrets, Failure> {
    match (share::is_missing(config), waits || share::has_left(config)) {
        (false, _) => secrets.open_shares(config, None).or_fail(Kind::File),
        (true, true) => Ok(Secrets {
            share: None,
            next_share: None,
            ..secrets
        }),
        (true, false) => {
            let opened = secrets.open_shares(config, None);
            let story = format!(
                "this validator has no share, nor has its data directory {}: see that `data_dir` is right, for after a turn the only \
                 share is in its `keys`. A newcomer waits for one with --stand-by; a member that has lost its own, with --lost-disk",
                config.data_dir.display()
            );
            opened.context(story).or_fail(Kind::File)
        }
    }
}

/// What a person, the system or the parent stops the process with.
pub(crate) struct Stop {
    terminated: Signal,
    interrupted: Signal,
    parent: Option<oneshot::Receiver<()>>,
}

impl Stop {
    pub(crate) fn watch(exit_with_parent: bool) -> anyhow::Result<Self> {
        let terminated = signal(SignalKind::terminate()).context("cannot watch for SIGTERM")?;
        let interrupted = signal(SignalKind::interrupt()).context("cannot watch for SIGINT")?;
        Ok(Self {
            terminated,
            interrupted,
            parent: exit_with_parent.then(watch_parent),
        })
    }

    pub(crate) async fn asked(&mut self) -> &'static str {
        tokio::select! {
            _ = self.terminated.recv() => "SIGTERM",
            _ = self.interrupted.recv() => "SIGINT",
            () = parent_gone(self.parent.as_mut()) => "the parent is gone",
        }
    }
}

/// Why a node ended.
enum End {
    Asked(&'static str),
    Failed(NodeError),
    /// Another committee goes on, in which it may have made its share.
    TermOver {
        epoch: Epoch,
        made: Option<ShareSecret>,
    },
    /// It was about to start in a term that is over.
    TooLate,
    /// The next committee does without it.
    Left,
}

async fn run_once(
    config: &Config,
    secrets: Secrets,
    how: StartOptions,
    ports: &mut Ports,
    stop: &mut Stop,
    supervisor: &mut Supervisor,
) -> Result<End, Failure> {
    let stage = Stage::default();
    let starting = Node::start_at(config.clone(), secrets, how, std::mem::take(ports), &stage);
    // Joining may wait long for peers; what it has fetched by then is kept, and so is what waits for a block.
    let started = tokio::select! {
        started = starting => started,
        reason = stop.asked() => return Ok(End::Asked(reason)),
        never = supervisor.starting(&stage) => match never {},
    };
    match started {
        Err(NodeError::Left { .. }) => return Ok(End::Left),
        Err(NodeError::TermOver { .. }) => return Ok(End::TooLate),
        Err(NodeError::StopRequested) => return Ok(End::Asked(BY_OPERATOR)),
        _ => {}
    }
    let mut node = started.map_err(|error| {
        let kind = kind_of(&error, Kind::Start);
        let data_dir = config.data_dir.display();
        let story = format!("the validator with its data in {data_dir} cannot start");
        let advice = match &error {
            NodeError::Keys(_) if share::lacks(config) => Some(format!(
                "{AFTER_A_TURN}: `quorate doctor` looks for it.\n{IF_LOST}"
            )),
            NodeError::Keys(KeyError::NotMember) => Some(IF_NEW.to_owned()),
            other => if_damaged(other).map(str::to_owned),
        };
        let failure = Failure::new(kind, anyhow!(error).context(story));
        match advice {
            Some(advice) => failure.advise(advice),
            None => failure,
        }
    })?;
    let addresses = node.addresses();
    info!(
        chain = %node.chain_id(),
        validator = node.index().0,
        public = %addresses.public,
        admin = %addresses.admin,
        peer = %addresses.peer,
        metrics = %addresses.metrics,
        http = addresses.http.map(display),
        epoch = %node.epoch(),
        "running"
    );
    let waits_for = node.waits_for();
    let ended = tokio::select! {
        never = supervisor.attend(waits_for) => match never {},
        ended = node.wait() => ended.map_or(Ok(BY_OPERATOR), Err),
        reason = stop.asked() => Ok(reason),
    };
    match ended {
        Ok(reason) => {
            info!(reason, "stopping");
            supervisor.stopping();
            match node.shutdown().await {
                // Neither is a failure: the next start goes on from there.
                Err(NodeError::TermOver { .. } | NodeError::Behind { .. }) => {}
                stopped => stopped.context("while stopping")?,
            }
            Ok(End::Asked(reason))
        }
        Err(error) => {
            let made = node.next_share();
            if matches!(error, NodeError::TermOver { .. }) {
                *ports = node.keep_ports();
            }
            // What still can be written is written; the first error is the one to tell.
            let _ = node.shutdown().await;
            Ok(match error {
                NodeError::TermOver { epoch } => End::TermOver { epoch, made },
                error => End::Failed(error),
            })
        }
    }
}

/// What to do about a damaged store, if that is the trouble.
pub(crate) const fn if_damaged(error: &NodeError) -> Option<&'static str> {
    use TablesError::{Corrupt, Damaged, NotTables};
    match error {
        NodeError::Tables(Corrupt | Damaged { .. } | NotTables)
        | NodeError::Log(
            WalError::Corrupt { .. } | WalError::MissingSegment { .. } | WalError::NoSuchRecord(_),
        ) => Some(
            "Move log, tables.redb and store-id out of the data directory, and start once with --lost-disk. Leave the rest: the only \
             share may be there",
        ),
        _ => None,
    }
}

/// Supervisors must tell what another start does not mend from everything else.
const fn kind_of(error: &NodeError, otherwise: Kind) -> Kind {
    match error {
        NodeError::Rival(_) => Kind::Rival,
        NodeError::Rules { .. } => Kind::Outdated,
        _ => otherwise,
    }
}

/// Reads standard input to its end, which comes when the parent that holds its other end is gone, however it ended.
///
/// A thread of its own: the runtime could not stop while one of its threads waits in a read.
pub(crate) fn watch_parent() -> oneshot::Receiver<()> {
    let (gone_in, gone) = oneshot::channel();
    std::thread::spawn(move || {
        let mut ignored = [0; 64];
        while std::io::stdin()
            .read(&mut ignored)
            .is_ok_and(|read| read > 0)
        {}
        let _ = gone_in.send(());
    });
    gone
}

/// Waits until the parent is gone; for ever if it is not watched.
pub(crate) async fn parent_gone(parent: Option<&mut oneshot::Receiver<()>>) {
    match parent {
        Some(gone) => {
            let _ = gone.await;
        }
        None => std::future::pending().await,
    }
}
