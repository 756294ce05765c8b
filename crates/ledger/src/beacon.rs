//! Chains that run a network's beacon: the engine of `quorate-beacon` over the chain's own log.
//!
//! The engine's state stands in the state tree as bytes, in pieces of which a commit writes those that it changed; whoever has
//! all of them has the engine. Nothing is written when only the height went on: the header has that.

mod admission;

use std::sync::{Arc, Mutex};

use quorate_beacon::{Beacon, BeaconError, CryptoVerifier, Founding, Operation};
use quorate_crypto::identity;
use quorate_types::{
    Commit, Decode, Encode, EpochRecordHash, Genesis, Height, NextCommittee, Outcome, PagedMap,
    Receipt, RejectCode, RulesNumber, ShardId, StateKey, TransactionId,
};

use crate::duties::vacant::founded;
use crate::error::LedgerError;
use crate::ledger::Executed;
use crate::state::{Entry, Snapshot, Value};
pub use admission::{BeaconAdmission, BeaconRefusal, BeaconTrial, Tried};

/// Most operations of one block that are looked at: each takes some pairings, here where everybody waits. Nothing behind one that
/// is forged is looked at either: honest members try what they put in.
const OPERATIONS_MAX: usize = 32;
/// Most bytes of a piece of state: below what a state sync takes as one value.
const PIECE_BYTES: usize = 48 * 1024;

/// The engine's newest state. Copies are the same engine.
#[derive(Clone, Debug)]
pub struct SharedBeacon(Arc<Mutex<Beacon>>);

impl SharedBeacon {
    fn new(beacon: Beacon) -> Self {
        Self(Arc::new(Mutex::new(beacon)))
    }

    /// The state that a genesis begins with.
    pub(crate) fn genesis(genesis: &Genesis) -> Result<Self, LedgerError> {
        Ok(Self::new(Beacon::new(
            Founding::of(genesis)?,
            &CryptoVerifier,
        )?))
    }

    /// The state at a height, from its pieces in ascending order of their keys.
    pub(crate) fn restore(
        height: Height,
        pieces: impl Iterator<Item = Vec<u8>>,
    ) -> Result<Self, LedgerError> {
        let mut bytes = height.to_bytes();
        bytes.extend(pieces.flatten());
        let beacon = Beacon::restore(&bytes, &CryptoVerifier).map_err(LedgerError::BeaconState)?;
        Ok(Self::new(beacon))
    }

    /// Goes on under the rules of this number.
    pub(crate) fn set_rules(&self, rules: RulesNumber) {
        self.with_mut(|beacon| beacon.set_rules(rules));
    }

    /// Another engine in the same state.
    pub(crate) fn fork(&self) -> Self {
        Self::new(self.with(Beacon::clone))
    }

    /// Looks at the state as the last commit left it. Execution waits meanwhile.
    ///
    /// # Panics
    /// If execution has panicked: the state may be half of a commit then.
    pub fn with<T>(&self, read: impl FnOnce(&Beacon) -> T) -> T {
        self.with_mut(|beacon| read(beacon))
    }

    fn with_mut<T>(&self, change: impl FnOnce(&mut Beacon) -> T) -> T {
        let beacon = self.0.lock();
        change(&mut beacon.expect("execution has not panicked in the middle of a commit"))
    }

    /// Hash of the newest epoch record: what the header says.
    pub(crate) fn record(&self) -> EpochRecordHash {
        self.with(|beacon| beacon.record().hash())
    }

    /// All pieces of the state.
    pub(crate) fn entries(&self) -> Vec<Entry> {
        let sections = self.with(Beacon::sections);
        let pieces = sections.iter().flat_map(|(number, section)| {
            let pieces = section.chunks(PIECE_BYTES).zip(*number << 16..);
            pieces.map(|(bytes, key)| piece(StateKey::Beacon(key), bytes))
        });
        pieces.collect()
    }

    /// Applies a commit's operations, in order.
    pub(crate) fn execute(
        &self,
        commit: &Commit,
        before: &Snapshot,
    ) -> Result<Executed, LedgerError> {
        let rules = before.rules_number();
        let mut receipts = Vec::new();
        let changed = self.with_mut(|beacon| {
            beacon.set_rules(rules);
            let begun = beacon.advance(commit.height)?;
            let mut changed = !begun.effects.is_empty();
            let shards = (1..=beacon.parameters().shards).map(ShardId);
            for shard in shards
                .filter(|shard| beacon.is_vacant(*shard))
                .collect::<Vec<_>>()
            {
                let drawn = beacon.seats(shard).map(|seats| seats.drawn);
                if let Some(committee) = drawn.and_then(|drawn| founded(before, shard, drawn)) {
                    changed |= beacon.found(&committee).is_ok();
                }
            }
            for block in &commit.blocks {
                let mut left = OPERATIONS_MAX;
                for bytes in block.payload() {
                    // What the committee's change is about is no operation: parts of a dealing, say.
                    let is_duty = rules >= RulesNumber(2) && NextCommittee::is_meant(bytes);
                    let applied = if is_duty {
                        Err(RejectCode::BadEncoding)
                    } else if left > 0 {
                        apply(beacon, commit.height, rules, bytes)
                    } else {
                        Err(RejectCode::TooManyGroupSigned)
                    };
                    left = match applied {
                        Err(RejectCode::BadSignature) => 0,
                        _ if is_duty => left,
                        _ => left.saturating_sub(1),
                    };
                    changed |= applied.is_ok();
                    receipts.push(Receipt {
                        transaction: TransactionId::of_bytes(bytes),
                        outcome: match applied {
                            Ok(()) => Outcome::Applied { deltas: Vec::new() },
                            Err(code) => Outcome::Rejected { code },
                        },
                    });
                }
            }
            Ok::<_, BeaconError>(changed)
        })?;
        let mut executed = Executed {
            receipts,
            ..Executed::default()
        };
        if changed {
            let mut entries: PagedMap<StateKey, Entry> = before
                .beacon_pieces()
                .map(|(key, _)| (key, piece(key, &[])))
                .collect();
            entries.extend(self.entries().into_iter().map(|entry| (entry.key, entry)));
            let entries = entries.into_values();
            executed.entries = entries.filter(|entry| !before.has(entry)).collect();
        }
        Ok(executed)
    }
}

/// One piece. A section that became shorter leaves empty ones behind: what the genesis wrote cannot be taken away.
fn piece(key: StateKey, bytes: &[u8]) -> Entry {
    Entry {
        key,
        value: Value::Beacon(bytes.to_vec()),
    }
}

fn apply(
    beacon: &mut Beacon,
    height: Height,
    rules: RulesNumber,
    bytes: &[u8],
) -> Result<(), RejectCode> {
    let operation = Operation::from_bytes(bytes).map_err(|_| RejectCode::BadEncoding)?;
    require_known(&operation, rules)?;
    if rules >= RulesNumber(2) {
        require_holder(&operation)?;
    }
    let applied = beacon.apply(height, &operation);
    applied.map(|_| ()).map_err(|error| code_of(&error))
}

/// Refuses under the first rules what programs that know no others do not read.
fn require_known(operation: &Operation, rules: RulesNumber) -> Result<(), RejectCode> {
    let is_later = match operation {
        Operation::Next(next) => next.rules > RulesNumber::FIRST,
        Operation::Report(report) => report.has_heads(),
        Operation::Succession(_) | Operation::Answer(_) => true,
        _ => false,
    };
    match is_later && rules == RulesNumber::FIRST {
        true => Err(RejectCode::BadEncoding),
        false => Ok(()),
    }
}

/// Refuses to register an identity that nobody can hold: what it signs says nothing.
fn require_holder(operation: &Operation) -> Result<(), RejectCode> {
    let Operation::Register(registration) = operation else {
        return Ok(());
    };
    identity::require_holder(&registration.identity).map_err(|_| RejectCode::BadSignature)
}

/// The code that a receipt has for a refusal.
const fn code_of(error: &BeaconError) -> RejectCode {
    use BeaconError as E;
    match error {
        E::WrongChain { .. } => RejectCode::WrongChain,
        E::UnknownShard { .. } => RejectCode::NoShard,
        E::UnknownOperator { .. } | E::ForeignIdentity { .. } => RejectCode::NotOperator,
        E::Sequence { .. } => RejectCode::BadSequence,
        E::ForeignEncryptionKey { .. } | E::KeyUsed { .. } => RejectCode::KeyTaken,
        E::Ejected { .. } => RejectCode::ValidatorEjected,
        E::UnknownValidator { .. } | E::UnknownMember { .. } => RejectCode::NoValidator,
        E::TooFewStay { .. } => RejectCode::TooFewStay,
        E::OperatorFull { .. } | E::RegistryFull { .. } => RejectCode::RegistryFull,
        E::OperatorSignature
        | E::IdentitySignature
        | E::EncryptionKeyProof
        | E::BeaconSignature
        | E::ShardSignature { .. }
        | E::BlockSignature => RejectCode::BadSignature,
        E::HeightBehind { .. }
        | E::HeightNotOpen { .. }
        | E::Phase { .. }
        | E::SeedTooEarly { .. }
        | E::NobodyDrawn { .. }
        | E::OtherHeight { .. } => RejectCode::OtherPhase,
        E::WrongEpoch { .. } => RejectCode::OtherEpoch,
        E::OtherMembers { .. }
        | E::OtherQuorum { .. }
        | E::Keys { .. }
        | E::OtherSuccessor { .. } => RejectCode::OtherCommittee,
        E::SuccessorWaits { .. } => RejectCode::HasSuccessor,
        E::WrongTerm { .. }
        | E::AnchorBehind { .. }
        | E::HighestHeight { .. }
        | E::Stopped { .. } => RejectCode::AnchorBehind,
        E::AboveLast { .. } | E::TwoLast { .. } | E::TwoCertificates { .. } | E::Forked { .. } => {
            RejectCode::ShardForked
        }
        E::NoContradiction | E::NoOffence => RejectCode::NoOffence,
        E::NotStopped { .. } | E::AnsweredAlready { .. } | E::NoAnswer { .. } => {
            RejectCode::NotStalled
        }
        E::NotServed => RejectCode::NotServed,
    }
}
