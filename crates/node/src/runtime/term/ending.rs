//! The last state of a term: written once its certificate is there, or found again from the log when the certificate comes
//! from elsewhere.

use std::sync::Arc;

use bytes::Bytes;
use quorate_consensus::{Checkpoint, Options, Verifier};
use quorate_ledger::Ledger;
use quorate_store::disk::AnyDisk;
use quorate_store::tables::Tables;
use quorate_store::wal::{RecordRef, Wal};
use quorate_sync::Term;
use quorate_types::{
    Committee, Genesis, Header, Height, IdentityKey, Round, Timestamp, ValidatorIndex,
};
use quorate_validator::{Effect, Input, KeyError, Logged, Resume, Validator};

use super::super::archive::{Archive, ArchiveBatch, Restored, Seals, put_certificate};
use super::super::error::NodeError;
use super::super::pruning::Floor;
use super::super::store::Owner;
use super::super::{recovery, waiting};
use super::{record, recorded, sat_before};

/// Everything up to the commit that a term begins after. The ledger stands there.
pub(crate) fn last_batch(archive: &Archive, term: &Term) -> Result<ArchiveBatch, NodeError> {
    let start = Checkpoint::start(term.committee.start());
    let mut written = archive.batch(&start, None, &[])?;
    let batch = &mut written.batch;
    archive.put_gap_below(batch, term.certificate.header.height);
    put_certificate(batch, &term.certificate);
    record(batch, term);
    Ok(written)
}

/// Goes on, from the last checkpoint and by the log alone, to where a term begins: what others may have nobody else to get from is
/// not given up because a certificate was lacking. `false` if the log does not go so far.
pub(crate) fn reach(
    genesis: &Genesis,
    identity: &IdentityKey,
    term: &Term,
    tables: &Arc<Tables>,
    wal: &Wal<AnyDisk>,
) -> Result<bool, NodeError> {
    let Some(committee) = sat_before(tables, genesis)? else {
        return Ok(false);
    };
    let follows = match term.is_refounded() {
        // A log does not lead to what a later committee has certified, even if it has that height.
        true => committee.epoch() >= term.certificate.header.epoch,
        false => committee.epoch().0 + 1 == term.committee.epoch().0,
    };
    let Some(me) = committee.index_of(identity).filter(|_| follows) else {
        return Ok(false);
    };
    let replay = Replay::of(genesis, &committee, me, Some(term), tables, wal)?;
    let Some(own) = &replay.last else {
        return Ok(false);
    };
    let certified = &term.certificate.header;
    if own != certified {
        return Err(NodeError::Diverged {
            height: own.height,
            own: own.hash(),
            certified: certified.hash(),
        });
    }
    replay.certify()?;
    let mut written = last_batch(&replay.archive, term)?;
    replay.archive.put_certificates(&mut written);
    waiting::put(tables, &mut written.batch, replay.give_back())?;
    written.commit(tables)?;
    Ok(true)
}

/// All that a store has of a committee's term, with the log's heights in memory. None if it is of another term.
pub(super) fn replayed(
    Owner { genesis, identity }: Owner<'_>,
    committee: &Committee,
    tables: &Arc<Tables>,
    wal: &Wal<AnyDisk>,
) -> Result<Option<Archive>, NodeError> {
    let Some(sat) = sat_before(tables, genesis)? else {
        // The tables stand where a term begins, and the log has nothing of that.
        if recorded(tables)?.is_none_or(|term| term.committee != *committee) {
            return Ok(None);
        }
        let (.., archive) = at_checkpoint(genesis, tables)?;
        return Ok(Some(archive));
    };
    let Some(me) = committee.index_of(identity).filter(|_| sat == *committee) else {
        return Ok(None);
    };
    let replay = Replay::of(genesis, committee, me, None, tables, wal)?;
    replay.certify()?;
    Ok(Some(replay.archive))
}

fn at_checkpoint(
    genesis: &Genesis,
    tables: &Arc<Tables>,
) -> Result<(Restored, Ledger, Archive), NodeError> {
    let restored = Archive::restore(tables)?;
    let ledger = recovery::ledger(genesis, &restored, tables)?;
    let archive = Archive::new(tables, &restored, &ledger, Floor::restore(tables)?.receipts);
    Ok((restored, ledger, archive))
}

/// A log that is read to the end of its term.
struct Replay {
    me: ValidatorIndex,
    validator: Validator,
    verifier: Verifier,
    ledger: Ledger,
    archive: Archive,
    gc_round: Round,
    /// The header that names the next committee, or the last one that counts.
    last: Option<Header>,
    /// Where that is, if nobody here said so.
    end: Option<Height>,
    /// Own transactions that were ordered after it.
    void: Vec<Bytes>,
    seals: Seals,
}

impl Replay {
    /// Reads the log of a committee's member from the last checkpoint on, and executes no more than is below the next `term`.
    fn of(
        genesis: &Genesis,
        committee: &Committee,
        me: ValidatorIndex,
        term: Option<&Term>,
        tables: &Arc<Tables>,
        wal: &Wal<AnyDisk>,
    ) -> Result<Self, NodeError> {
        let (restored, ledger, archive) = at_checkpoint(genesis, tables)?;
        let checkpoint = restored.checkpoint.as_ref();
        let gc_round = checkpoint.map_or(Round(0), |checkpoint| checkpoint.gc_round);
        let resume = Resume {
            checkpoint: restored.checkpoint,
            certified: restored.certified,
            uncertified: restored.uncertified,
            lost: false,
        };
        let rules = ledger.snapshot().rules_number();
        let options = Options::new(rules, genesis.rule);
        let verifier = Verifier::new(committee).map_err(KeyError::from)?;
        let mut replay = Self {
            me,
            validator: Validator::new(committee, me, options, resume),
            verifier: verifier.under(rules),
            ledger,
            archive,
            gc_round,
            // The checkpoint itself may stand there.
            last: restored
                .head
                .filter(|head| term.is_some_and(|term| *head == term.certificate.header)),
            end: term
                .filter(|term| term.is_refounded())
                .map(|term| term.committee.start().height),
            void: Vec::new(),
            seals: Seals::default(),
        };
        let mut failed = None;
        wal.replay(restored.replay_from, |record| {
            if failed.is_none() {
                failed = replay.record(&record).err();
            }
        })?;
        failed.map_or(Ok(replay), Err)
    }

    /// Gives the heights that were executed again their certificates.
    fn certify(&self) -> Result<(), NodeError> {
        for certificate in self.archive.kept_certificates(&self.seals)? {
            self.archive.certify(&certificate);
        }
        Ok(())
    }

    fn record(&mut self, record: &RecordRef<'_>) -> Result<(), NodeError> {
        let logged = Logged::decode(record.kind, Bytes::copy_from_slice(record.payload))?;
        if logged.round().is_some_and(|round| round < self.gc_round) {
            return Ok(());
        }
        self.seals.note(&logged);
        let record = logged.into_record(|block| self.verifier.recovered(block))?;
        let mut effects = Vec::new();
        self.validator.recover(Timestamp(0), record, &mut effects);
        while !effects.is_empty() {
            for effect in std::mem::take(&mut effects) {
                self.carry_out(effect, &mut effects)?;
            }
        }
        Ok(())
    }

    fn carry_out(&mut self, effect: Effect, more: &mut Vec<Effect>) -> Result<(), NodeError> {
        match effect {
            Effect::Execute(commit) if self.last.is_some() => {
                let own = commit.blocks.iter();
                for block in own.filter(|block| block.author() == self.me) {
                    let payload = block.payload();
                    self.void
                        .extend(payload.map(|bytes| block.bytes().slice_ref(bytes)));
                }
            }
            Effect::Execute(commit) => {
                let execution = self.ledger.execute(&commit)?;
                let header = execution.header.clone();
                if execution.next_committee.is_some() || self.end == Some(header.height) {
                    self.last = Some(header.clone());
                }
                self.archive.push(execution);
                self.validator
                    .step(Timestamp(0), Input::Executed(header), more);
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
            // Nothing leaves, and what there is to write is in the log.
            _ => {}
        }
        Ok(())
    }

    /// Own transactions that the term has not executed.
    fn give_back(mut self) -> Vec<Bytes> {
        let mut effects = Vec::new();
        self.validator.give_back(&mut effects);
        let reclaimed = effects.into_iter().filter_map(|effect| match effect {
            Effect::Reclaim { transactions, .. } => Some(transactions),
            _ => None,
        });
        let mut reclaimed: Vec<Vec<Bytes>> = reclaimed.collect();
        reclaimed.reverse();
        self.void.extend(reclaimed.into_iter().flatten());
        self.void
    }
}
