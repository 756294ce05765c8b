//! From what is on disk to a validator that goes on where it was.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use quorate_consensus::{Options, VerifiedBlock};
use quorate_files::config::Config;
use quorate_ledger::Ledger;
use quorate_store::disk::AnyDisk;
use quorate_store::tables::Tables;
use quorate_store::wal::{Position, RecordRef, Wal};
use quorate_sync::Term;
use quorate_types::{Block, Genesis, Round};
use quorate_validator::{Effect, Input, Logged, Record, Resume, Unlifted, Validator};

use super::archive::{Archive, Restored, Seals};
use super::error::NodeError;
use super::shared::Shared;
use super::{execution, term};
use crate::api::RandomView;

/// A validator that has read its log, and its ledger.
pub(crate) struct Recovered {
    pub(crate) validator: Validator,
    pub(crate) ledger: Ledger,
    /// Effects of recovery that the running node must carry out.
    pub(crate) effects: Vec<Effect>,
}

/// The ledger at the last checkpoint, or at genesis.
pub(crate) fn ledger(
    genesis: &Genesis,
    restored: &Restored,
    tables: &Tables,
) -> Result<Ledger, NodeError> {
    let mut ledger = match &restored.head {
        Some(head) => {
            let entries = Archive::state_entries(tables)?;
            let (head, history) = (head.clone(), restored.history.clone());
            Ledger::restore(genesis, head, history, entries.into_iter())?
        }
        None => Ledger::genesis(genesis)?,
    };
    let term = term::recorded(tables)?.filter(Term::is_refounded);
    if let Some(Term { committee, .. }) = term
        && ledger.head().height == committee.start().height
    {
        // Nothing in the state says so.
        ledger.refound(committee);
    }
    Ok(ledger)
}

/// Puts into the log that blocks may have left which it lacks. The operator says so once, and a later start could not tell: this one
/// fails unless the log knows.
pub(crate) fn note_loss(wal: &mut Wal<AnyDisk>) -> Result<(), NodeError> {
    wal.append(Record::Lost.kind(), &Record::Lost.payload())?;
    wal.flush()?;
    Ok(())
}

/// Replays the log.
pub(crate) fn run(
    config: &Config,
    ledger: Ledger,
    restored: Restored,
    wal: &Wal<AnyDisk>,
    shared: &Arc<Shared>,
    lost: bool,
) -> Result<Recovered, NodeError> {
    let mut options = Options::new(ledger.snapshot().rules_number(), shared.genesis.rule);
    options.pacing.quorum_wait_micros = config.pacing.quorum_wait_ms * 1000;
    options.pacing.busy_interval_micros = config.pacing.busy_interval_ms * 1000;
    options.pacing.idle_interval_micros = config.pacing.idle_interval_ms * 1000;
    options.pacing.rest_interval_micros = config.pacing.rest_interval_ms * 1000;
    let gc_round = restored
        .checkpoint
        .as_ref()
        .map_or(Round(0), |checkpoint| checkpoint.gc_round);
    let replay_from = restored.replay_from;
    let resume = Resume {
        checkpoint: restored.checkpoint,
        certified: restored.certified,
        uncertified: restored.uncertified,
        lost,
    };
    let committee = &shared.committee;
    let mut validator = Validator::new(committee, shared.me, options, resume);
    if let Some(randomness) = &shared.randomness {
        let rounds = randomness.source().rounds;
        validator = validator.with_randomness(committee, rounds, randomness.last());
    }
    // Nothing below the garbage-collection round is of use, so no peer need send it again.
    for received in &shared.received {
        received.fetch_max(gc_round.0.saturating_sub(1), Ordering::Relaxed);
    }
    let mut replay = Replay {
        recovered: Recovered {
            validator,
            ledger,
            effects: Vec::new(),
        },
        gc_round,
        shared,
        records: 0,
        seals: Seals::default(),
    };
    let mut failed = None;
    wal.replay(replay_from, |record| {
        if failed.is_none() {
            failed = replay.record(&record).err();
        }
    })?;
    if let Some(error) = failed {
        return Err(error);
    }
    for certificate in shared.archive.kept_certificates(&replay.seals)? {
        let from = shared.me;
        replay.step(Input::Certificate { from, certificate })?;
    }
    tracing::info!(
        records = replay.records,
        height = %replay.recovered.ledger.head().height,
        round = %replay.recovered.validator.status().round,
        "recovered"
    );
    Ok(replay.recovered)
}

/// Does what `--lift-bound` says, if that can be meant.
pub(crate) fn lift_bound(validator: &mut Validator, round: Round, gone: u16) {
    let Err(unlifted) = validator.lift_bound(round, gone.into()) else {
        return tracing::warn!(%round, gone, "the bound is lifted: this validator proposes above what all other members that are not gone show of it. Heights that only lost stores had are made anew");
    };
    let why = match unlifted {
        Unlifted::NoBound => "this validator waits for none: take --lift-bound out".into(),
        Unlifted::JustLost => {
            "this start has found that the store is not the newest: `quorate status` says what it waits for".into()
        }
        Unlifted::Other(bound) => format!("if the chain stands, give --lift-bound {bound}"),
        Unlifted::NoneGone => {
            "too few members have answered: start them, or say with --members-gone how many never will".into()
        }
        Unlifted::TooManyGone(most) => {
            format!("--members-gone counts members, and the quorum can miss {most}")
        }
    };
    tracing::warn!(%round, "no bound is lifted: {why}");
}

struct Replay<'a> {
    recovered: Recovered,
    gc_round: Round,
    shared: &'a Arc<Shared>,
    records: u64,
    seals: Seals,
}

impl Replay<'_> {
    fn record(&mut self, record: &RecordRef<'_>) -> Result<(), NodeError> {
        let logged = Logged::decode(record.kind, Bytes::copy_from_slice(record.payload))?;
        if logged.round().is_some_and(|round| round < self.gc_round) {
            return Ok(());
        }
        self.records += 1;
        self.seals.note(&logged);
        let record = logged.into_record(|block| self.block(block, record.position))?;
        let mut out = Vec::new();
        let validator = &mut self.recovered.validator;
        validator.recover(self.shared.now(), record, &mut out);
        self.carry_out(out)
    }

    fn block(&self, block: Block, position: Position) -> Result<VerifiedBlock, NodeError> {
        let block = self.shared.cryptography.recovered_block(block)?;
        self.shared.blocks.insert(&block, position);
        let author = block.author().position();
        self.shared.received[author].fetch_max(block.round().0, Ordering::Relaxed);
        self.shared.held[author].fetch_max(block.round().0, Ordering::Relaxed);
        if block.author() == self.shared.me {
            self.shared.publish_block(block.round());
        }
        Ok(block)
    }

    fn step(&mut self, input: Input) -> Result<(), NodeError> {
        let mut out = Vec::new();
        let validator = &mut self.recovered.validator;
        validator.step(self.shared.now(), input, &mut out);
        self.carry_out(out)
    }

    /// Executes what recovery commits again; everything else waits for the node to run.
    fn carry_out(&mut self, effects: Vec<Effect>) -> Result<(), NodeError> {
        for effect in effects {
            match effect {
                Effect::Execute(commit) => {
                    let input =
                        execution::replay(&mut self.recovered.ledger, &commit, self.shared)?;
                    if let Some(input) = input {
                        self.step(input)?;
                    }
                }
                Effect::Diverged {
                    height,
                    own,
                    certified,
                } => {
                    return Err(NodeError::Diverged {
                        height,
                        own,
                        certified,
                    });
                }
                effect => self.recovered.effects.push(effect),
            }
        }
        Ok(())
    }
}
