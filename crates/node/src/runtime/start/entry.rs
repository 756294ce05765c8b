//! Brings an opened store into the term of a [`Seat`], and writes down whether it may have forgotten what it said. Nothing is
//! signed before that.

use quorate_files::config::Config;
use quorate_rpc::peer::v1::sync_service_client::SyncServiceClient;
use quorate_sync::{Term, Trust};
use quorate_types::{Genesis, ValidatorIndex};
use tonic::transport::Channel;

use super::options::{StartOptions, pool_limits};
use super::seat::Seat;
use crate::fresh;
use crate::metrics::Metrics;
use crate::runtime::archive::{Archive, Restored};
use crate::runtime::error::NodeError;
use crate::runtime::founding::{Founder, look_now_and_then, until_replaced};
use crate::runtime::listen::Listeners;
use crate::runtime::stage::Stage;
use crate::runtime::store::Store;
use crate::runtime::term::{self, Begun};
use crate::runtime::{blocks, forgetting, recovery, rival, sync};
use crate::started::{self, Runner};

/// What the mark beside the share's key store and the operator say of earlier runs.
#[derive(Clone, Copy)]
pub(super) struct Past {
    /// It has run with this share.
    ran: bool,
    lost_disk: bool,
}

impl Past {
    /// Before the store is opened, which would create a log where there is none.
    pub(super) fn read(config: &Config, seat: &Seat, how: StartOptions) -> Result<Self, NodeError> {
        let ran = how.marked && started::has_run(config, seat.committee.epoch());
        if how.marked && seat.term.is_none() {
            started::check(config, how.lost_disk)?;
        }
        let share = &seat.committee.members()[seat.me.position()].share_key;
        let told = how.lost_disk && !fresh::made().has(share);
        let lost_disk = match how.marked {
            true => started::keep_loss(config, told)?,
            false => told,
        };
        Ok(Self { ran, lost_disk })
    }
}

/// What entering a term needs besides the store.
#[derive(Clone, Copy)]
pub(super) struct Entry<'a> {
    pub(super) config: &'a Config,
    pub(super) genesis: &'a Genesis,
    pub(super) how: StartOptions,
    pub(super) seat: &'a Seat,
    pub(super) past: Past,
    pub(super) trust: &'a Trust,
    pub(super) peers: &'a [(ValidatorIndex, Channel)],
    /// Who has no seat, and may have the state that a lost shard's term begins with.
    pub(super) survivors: &'a [(ValidatorIndex, Channel)],
    pub(super) listeners: &'a Listeners,
    pub(super) metrics: &'a Metrics,
    pub(super) stage: &'a Stage,
}

/// A store in its term.
pub(super) struct Entered {
    /// What the tables hold.
    pub(super) restored: Restored,
    /// The validator may have said what its log does not know.
    pub(super) lost: bool,
    /// The state is a peer's.
    pub(super) has_joined: bool,
}

impl Entry<'_> {
    /// The `founder` enrols while the validator waits for a state: nobody may be left to give one.
    pub(super) async fn run(
        self,
        opened: &mut Store,
        founder: Option<Founder>,
    ) -> Result<Entered, NodeError> {
        let Self {
            config,
            genesis,
            how,
            seat,
            ..
        } = self;
        let Past { ran, lost_disk } = self.past;
        let (committee, of, me) = (&seat.committee, seat.term.as_ref(), seat.me);
        let own = &committee.members()[me.position()].identity;
        term::catch_up(&config.data_dir, genesis, committee, &opened.tables)?;
        let mut restored = Archive::restore(&opened.tables)?;
        let (tables, wal) = (&opened.tables, &mut opened.wal);
        // Whoever has run with this share, and not from this store, may have said what it does not know. So has a rival.
        let mut told_lost = lost_disk || seat.had_rival || opened.is_cut_short;
        // With a share that it has not run with it has proposed nothing.
        let is_used = how.marked && started::has_mark(&config.share_keystore);
        if is_used && term::inherits_loss(of, tables, wal, &restored)? {
            told_lost = started::keep_loss(config, true)?;
        }
        let mut begun = term::enter(committee, of, me, tables, wal, &restored, told_lost || ran)?;
        if let (Begun::Missing, Some(term)) = (begun, of)
            && term::reach(genesis, own, term, tables, wal)?
        {
            restored = Archive::restore(tables)?;
            begun = term::enter(committee, of, me, tables, wal, &restored, told_lost || ran)?;
        }
        restored = Archive::restore(&opened.tables)?;
        let lost = told_lost || (ran && begun != Begun::Before);
        let before = restored.certified;
        if how.join || begun == Begun::Missing {
            let begins = of.filter(|_| begun == Begun::Missing);
            // All members may be waiting like this one, and then none tells of the next committee.
            let replaced = async {
                match begins.filter(|term| term.is_refounded()) {
                    Some(term) => until_replaced(config, genesis, term).await,
                    None => std::future::pending().await,
                }
            };
            tokio::select! {
                biased;
                joined = self.join(opened, &restored, begins, lost) => joined?,
                over = Box::pin(replaced) => return Err(over),
                never = look_now_and_then(founder, drop) => match never {},
            }
            restored = Archive::restore(&opened.tables)?;
        }
        if lost {
            recovery::note_loss(&mut opened.wal)?;
        }
        if opened.is_cut_short {
            blocks::forget_beyond(&opened.tables, me, opened.end)?;
        }
        if seat.had_rival {
            rival::unmark(&config.data_dir)?;
        }
        // From here on something may leave.
        fresh::made().note_use(&committee.members()[me.position()].share_key);
        if how.marked {
            let runner = Runner {
                committee,
                identity: own,
            };
            forgetting::release_last(config, runner);
            started::mark(config, runner)?;
        }
        Ok(Entered {
            has_joined: restored.certified > before,
            restored,
            lost,
        })
    }

    /// Takes a peer's state, which is at least that with which a term `begins`.
    async fn join(
        self,
        opened: &mut Store,
        restored: &Restored,
        begins: Option<&Term>,
        lost: bool,
    ) -> Result<(), NodeError> {
        let Self {
            config,
            genesis,
            seat,
            ..
        } = self;
        let (committee, me) = (&seat.committee, seat.me);
        let own = &committee.members()[me.position()].identity;
        let shown = sync::Shown::new(genesis.chain_id(), *own, self.stage);
        let join = sync::Join {
            me,
            genesis,
            trust: self.trust,
            tables: &opened.tables,
            peers: sync_clients(self.peers),
            survivors: sync_clients(self.survivors),
            faults: usize::from(committee.faults()),
            start: committee.start().height,
            above: restored.certified,
            lost,
            term: seat.term.as_ref(),
            begins,
            wrote_as: term::writer_of_log(&opened.tables, genesis, own)?,
            waiting_bytes: pool_limits(config).bytes_max,
            data_dir: &config.data_dir,
            epoch: committee.epoch(),
            metrics: self.metrics,
            shown: &shown,
        };
        let joining = Box::pin(join.run(&mut opened.wal, restored.replay_from));
        shown.during(self.listeners, self.metrics, joining).await
    }
}

pub(super) fn sync_clients(
    channels: &[(ValidatorIndex, Channel)],
) -> Vec<(ValidatorIndex, SyncServiceClient)> {
    let channels = channels.iter();
    channels
        .map(|(index, channel)| (*index, sync::client(channel.clone())))
        .collect()
}
