//! The beacon as a state machine over its own ordered log.
//!
//! [`Beacon`] is fed with the beacon committee's log: [`Beacon::advance`] begins a height, [`Beacon::apply`] takes its entries in
//! order. It reads nothing else, so all members of the beacon's committee have the same state and get the same [`Effect`]s,
//! and [`Beacon::state_hash`] compares them.
//!
//! # The turn to the next epoch
//!
//! 1. *Resting.* Operators register validators and take them out. When the newest record is
//!    [`epoch_length`](quorate_types::BeaconRules::epoch_length) heights old, the registry is **frozen** for the next epoch
//!    ([`Effect::AwaitSeed`]).
//! 2. *Frozen.* The certificate of that height comes back as [`Operation::Seed`]. Its signature is the seed: a threshold
//!    signature is the same whoever makes it, and members sign a height only once it is decided, so that who is registered
//!    cannot depend on the seed, nor the seed on anybody. It **draws** the committees by [`Assignment`] ([`Effect::Staff`]).
//! 3. *Drawn.* Those that were drawn make a fresh key for their shard, on its own log: its members read in the beacon's state who sits next
//!    ([`DrawnSeats`]), and its certified state shows that they have their shares ([`Operation::Succession`], [`Effect::Turn`]). The next
//!    record names them, and the shard goes over where it orders that.
//!    By hand, those who were drawn say that they hold shares of the key that there is ([`Operation::Next`]). Then the shard may
//!    turn ([`Effect::Turn`]), and its last certificate, which names the next committee, ends the term ([`Operation::Anchor`]).
//! 4. When all shards have a next committee with its key, or handed over, or
//!    [`turn_length`](quorate_types::BeaconRules::turn_length) heights after the seed, the **epoch record** is issued
//!    ([`Effect::HandedOver`], [`Effect::Recorded`]). The header of that height names it.
//!
//! No shard is waited for. One whose next committee is late keeps its committee and key in the new record, and the record after names the
//! late one. By hand it may still hand over to it at any time, and to no other meanwhile. Each seed is used for one draw:
//! an attempt that failed everywhere still ends in a record, so that the next attempt has another seed than one that
//! everybody knows before the freeze.
//!
//! # Shards that have stopped
//!
//! From a shard without a new anchor for [`stall_epochs`](quorate_types::BeaconRules::stall_epochs) records nothing was heard, and one whose
//! running term certified two things that contradict each other ([`Operation::Fraud`]) is forked. The state says so of both
//! ([`Stop`](quorate_types::Stop), [`Effect::Stopped`]), and all others take nothing more of them, and answer how far they did
//! ([`Operation::Answer`]). Who was drawn there gets a key on the beacon's own log ([`Beacon::found`]), and a record names them once **all**
//! have answered, and somebody has shown the newest certificate. A shard whose headers name the newest record is back: it goes on as ever,
//! and is heard again with its next key.
//!
//! The rules are SH5 to SH9, and SH20 for shards that have stopped.

mod anchor;
mod draw;
mod effect;
mod error;
mod founding;
mod incoming;
#[cfg(test)]
mod largest;
mod operation;
mod parameters;
mod report;
mod seats;
mod shortfall;
mod start;
mod state;
mod stopped;
mod succession;
mod turn;
mod validators;
mod verifier;
#[cfg(test)]
#[path = "../../types/tests/it/walk.rs"]
mod walk;

pub use anchor::contradict;
pub use effect::{Applied, Effect, Seat};
pub use error::{BeaconError, BeaconGenesisError, Phase};
pub use founding::Founding;
pub use operation::{
    Answer, Departure, FreezeAck, KeyProposal, MemberReady, Operation, Registration, Seated,
    Succession,
};
pub use parameters::{Parameters, ParametersError};
pub use report::Report;
pub use seats::{DrawnSeats, NextSeats};
pub use shortfall::Shortfall;
pub use stopped::Standstill;
#[cfg(feature = "crypto")]
pub use verifier::CryptoVerifier;
pub use verifier::Verifier;

use alloc::vec::Vec;

use quorate_types::{
    Blake3, ChainId, CodecError, Committee, Decode, DomainTag, Encode, EncryptionKey, Epoch,
    EpochRecord, Hash32, Height, IdentityKey, RulesNumber, ShardId, ShardKey,
};

use crate::assignment::Assignment;
#[cfg(test)]
use crate::tests::Mutation;
use state::{Shard, State, Turn};

/// One replica of the beacon.
#[derive(Clone, Debug)]
pub struct Beacon {
    state: State,
    verifier: &'static dyn Verifier,
    /// Those of the beacon's chain. They stand in its state, not in the engine's.
    rules: RulesNumber,
    #[cfg(test)]
    pub(crate) mutation: Option<Mutation>,
}

impl Beacon {
    /// The replica whose [`Beacon::to_bytes`] these are.
    ///
    /// # Errors
    /// The bytes are no encoding of a state. What they say is believed: compare [`Beacon::state_hash`].
    pub fn restore(bytes: &[u8], verifier: &'static dyn Verifier) -> Result<Self, CodecError> {
        let beacon = Self::of(State::from_bytes(bytes)?, verifier);
        if let Turn::Frozen(frozen) = &beacon.state.turn
            && beacon.registry_of(&frozen.seats).is_err()
        {
            return Err(CodecError::NotCanonical {
                field: "frozen registry",
            });
        }
        Ok(beacon)
    }

    fn of(state: State, verifier: &'static dyn Verifier) -> Self {
        Self {
            state,
            verifier,
            rules: RulesNumber::FIRST,
            #[cfg(test)]
            mutation: None,
        }
    }

    /// Goes on under the rules of this number. A replica begins under the first ones.
    pub const fn set_rules(&mut self, rules: RulesNumber) {
        self.rules = rules;
    }

    /// The rules that it goes by.
    #[must_use]
    pub const fn rules(&self) -> RulesNumber {
        self.rules
    }

    /// Begins the entries of a height of the log. Heights without entries may be left out.
    ///
    /// # Errors
    /// [`BeaconError::HeightBehind`] unless it is above the newest height.
    pub fn advance(&mut self, height: Height) -> Result<Applied, BeaconError> {
        let current = self.state.height;
        if height <= current {
            return Err(BeaconError::HeightBehind {
                current,
                found: height,
            });
        }
        self.state.height = height;
        let mut effects = Vec::new();
        self.pass_time(&mut effects);
        Ok(Applied { effects })
    }

    /// Takes the next entry of the height that was begun.
    ///
    /// # Errors
    /// [`BeaconError`]: the entry is refused and changed nothing. The log goes on.
    pub fn apply(&mut self, height: Height, operation: &Operation) -> Result<Applied, BeaconError> {
        let current = self.state.height;
        if height != current {
            return Err(BeaconError::HeightNotOpen {
                current,
                found: height,
            });
        }
        let mut effects = Vec::new();
        match operation {
            Operation::Register(registration) => self.register(registration)?,
            Operation::Depart(departure) => self.depart(departure)?,
            Operation::Seed(certificate) => self.seed(certificate, &mut effects)?,
            Operation::Next(next) => self.next(next, &mut effects)?,
            Operation::Anchor(certificate) => self.anchor(certificate, &mut effects)?,
            Operation::Succession(next) => self.succession(next, &mut effects)?,
            Operation::Fraud { first, second } => self.fraud(first, second, &mut effects)?,
            Operation::Report(report) => self.report(report, &mut effects)?,
            Operation::Answer(answer) => self.answer(answer, &mut effects)?,
            Operation::Propose(_)
            | Operation::Ready(_)
            | Operation::ForceAbort { .. }
            | Operation::Freeze { .. }
            | Operation::FreezeAck(_)
            | Operation::Retire { .. } => return Err(BeaconError::NotServed),
        }
        Ok(Applied { effects })
    }

    /// Applies an operation in a height of its own: for whoever asks a copy what would become of it.
    ///
    /// # Errors
    /// [`BeaconError`].
    pub fn try_next(&mut self, operation: &Operation) -> Result<(), BeaconError> {
        let height = self.state.height.next();
        let Applied { .. } = self.advance(height)?;
        let Applied { .. } = self.apply(height, operation)?;
        Ok(())
    }

    /// All of [`Beacon::to_bytes`] after the height, in numbered sections that change at different times: the rules, the registry, the
    /// newest record with its assignment, the turn, each shard, and who is to sit there. None changes in a height without operations and
    /// effects.
    #[must_use]
    pub fn sections(&self) -> Vec<(u32, Vec<u8>)> {
        self.state.sections()
    }

    /// The canonical encoding of everything that the replica knows.
    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        self.state.to_bytes()
    }

    /// BLAKE3 of [`Beacon::to_bytes`] under its tag: what replicas compare.
    #[must_use]
    pub fn state_hash(&self) -> Hash32 {
        Hash32(
            Blake3::new(DomainTag::BeaconState)
                .chain(self.to_bytes())
                .finish(),
        )
    }

    /// The rules.
    #[must_use]
    pub const fn parameters(&self) -> &Parameters {
        &self.state.parameters
    }
    /// The newest height of the log.
    #[must_use]
    pub const fn height(&self) -> Height {
        self.state.height
    }
    /// The newest epoch record.
    #[must_use]
    pub const fn record(&self) -> &EpochRecord {
        &self.state.record
    }
    /// The height whose certificate is the seed of the next epoch, while it is waited for.
    #[must_use]
    pub const fn frozen_at(&self) -> Option<Height> {
        match &self.state.turn {
            Turn::Frozen(frozen) => Some(frozen.at),
            Turn::Resting | Turn::Drawn(_) => None,
        }
    }
    /// Where the turn to the next epoch is.
    #[must_use]
    pub const fn phase(&self) -> Phase {
        match self.state.turn {
            Turn::Resting => Phase::Resting,
            Turn::Frozen(_) => Phase::Frozen,
            Turn::Drawn(_) => Phase::Drawn,
        }
    }
    /// The newest assignment. A shard that did not hand over lags behind it.
    #[must_use]
    pub const fn assignment(&self) -> &Assignment {
        &self.state.assignment
    }
    /// Who is to sit next in a shard that turns by itself, until it has gone over.
    #[must_use]
    pub fn seats(&self, shard: ShardId) -> Option<&DrawnSeats> {
        self.state.seats.get(&shard)
    }
    /// The sitting committee of a shard: of its running term, which may have begun after the newest record.
    #[must_use]
    pub fn committee(&self, shard: ShardId) -> Option<&Committee> {
        Some(&self.shard(shard).ok()?.term.committee)
    }
    /// The key of a shard's running term, which may have begun after the newest record.
    #[must_use]
    pub fn key(&self, shard: ShardId) -> Option<&ShardKey> {
        Some(&self.shard(shard).ok()?.term.key)
    }
    /// The next committee of a shard, once it is ready and until the shard handed over to it.
    #[must_use]
    pub fn successor(&self, shard: ShardId) -> Option<&Committee> {
        Some(&self.shard(shard).ok()?.successor.as_ref()?.committee)
    }
    /// Whether that committee has a key of its own: the next record names it. One that goes on by hand has the key of those before.
    #[must_use]
    pub fn has_next_key(&self, shard: ShardId) -> bool {
        self.shard(shard).is_ok_and(Shard::has_fresh_successor)
    }
    /// The highest anchored height of a shard, which stands even if the shard is lost; `None` before the first.
    #[must_use]
    pub fn anchored(&self, shard: ShardId) -> Option<Height> {
        let height = self.shard(shard).ok()?.anchor.height;
        (height > Height(0)).then_some(height)
    }
    /// Whether a shard's running term contradicted itself.
    #[must_use]
    pub fn is_forked(&self, shard: ShardId) -> bool {
        self.shard(shard).is_ok_and(|shard| shard.forked)
    }
    /// An operator's next sequence number.
    #[must_use]
    pub fn sequence(&self, operator: &IdentityKey) -> u64 {
        self.state.validators.sequence(operator)
    }
    /// All registered validators: identity, operator and encryption key, ascending by identity.
    pub fn validators(&self) -> impl Iterator<Item = (&IdentityKey, &IdentityKey, &EncryptionKey)> {
        self.state.validators.all()
    }
    /// Whether a validator is registered.
    #[must_use]
    pub fn is_registered(&self, identity: &IdentityKey) -> bool {
        self.state.validators.contains(identity)
    }
    /// All validators that were ejected, ascending.
    pub fn ejected(&self) -> impl Iterator<Item = &IdentityKey> {
        self.state.validators.ejected()
    }
    /// Whether a validator was ejected.
    #[must_use]
    pub fn is_ejected(&self, identity: &IdentityKey) -> bool {
        self.state.validators.is_ejected(identity)
    }

    fn register(&mut self, registration: &Registration) -> Result<(), BeaconError> {
        self.require_network(registration.network)?;
        self.require_epoch(registration.epoch)?;
        let State {
            validators,
            parameters,
            ..
        } = &mut self.state;
        validators.register(
            parameters,
            registration,
            self.verifier,
            #[cfg(test)]
            self.mutation,
        )
    }

    fn depart(&mut self, departure: &Departure) -> Result<(), BeaconError> {
        self.require_network(departure.network)?;
        self.require_epoch(departure.epoch)?;
        self.require_staying(&departure.identity)?;
        let State {
            validators,
            parameters,
            ..
        } = &mut self.state;
        validators.depart(
            parameters,
            departure,
            self.verifier,
            #[cfg(test)]
            self.mutation,
        )
    }

    fn require_network(&self, found: ChainId) -> Result<(), BeaconError> {
        require_chain(self.state.parameters.network, found)
    }

    fn require_epoch(&self, found: Epoch) -> Result<(), BeaconError> {
        let expected = self.state.record.epoch;
        if found == expected {
            Ok(())
        } else {
            Err(BeaconError::WrongEpoch { expected, found })
        }
    }

    /// Refuses a departure after which a shard could not hand over: of n members, 2f + 1 must go on, for it is from them that the
    /// others get the chain's state. They may go one after another, as committees turn. Where these turn by themselves a quorum must
    /// go on: else one that has left would have to stay, beside its operator's next one.
    fn require_staying(&self, leaver: &IdentityKey) -> Result<(), BeaconError> {
        for (shard, state) in (1..).map(ShardId).zip(&self.state.shards) {
            let successor = state.successor.as_ref().map(|next| &next.committee);
            let committees = [Some(&state.term.committee), successor]
                .into_iter()
                .flatten();
            let seated = committees.map(|of| {
                let members = of.members().iter().map(|it| it.identity);
                (members.collect(), Some(of.quorum()))
            });
            let drawn = self
                .seats(shard)
                .map(|seats| (seats.members.clone(), seats.quorum(seats.members.len())));
            for (members, quorum) in seated.chain(drawn) {
                let members = members.iter();
                let others = members.len().saturating_sub(1);
                let mut needed = others / 3 * 2 + 1;
                if self.rules >= turn::TURNS_FROM {
                    needed = needed.max(quorum.map_or(0, usize::from).min(others));
                }
                let stays = |member: &&IdentityKey| *member != leaver && self.is_registered(member);
                let leaves = members.clone().any(|member| member == leaver);
                if leaves && !state.is_lost() && members.filter(stays).count() < needed {
                    return Err(BeaconError::TooFewStay { shard, needed });
                }
            }
        }
        Ok(())
    }

    fn require_chain_of(&self, shard: ShardId, found: ChainId) -> Result<(), BeaconError> {
        require_chain(self.state.parameters.chain_of(shard), found)
    }

    fn shard(&self, shard: ShardId) -> Result<&Shard, BeaconError> {
        let known = position(shard).and_then(|position| self.state.shards.get(position));
        known.ok_or(BeaconError::UnknownShard {
            shard,
            shards: self.state.parameters.shards,
        })
    }

    /// For shards that [`Beacon::shard`] found.
    fn shard_mut(&mut self, shard: ShardId) -> &mut Shard {
        let known = position(shard).and_then(|position| self.state.shards.get_mut(position));
        known.expect("looked up before")
    }

    /// The epoch that the turn leads to.
    fn next_epoch(&self) -> Epoch {
        Epoch(self.state.record.epoch.0.saturating_add(1))
    }

    #[cfg(test)]
    fn is_mutant(&self, mutation: Mutation) -> bool {
        self.mutation == Some(mutation)
    }
}

/// Where a shard stands among the others: they are numbered from 1.
fn position(shard: ShardId) -> Option<usize> {
    usize::try_from(shard.0.checked_sub(1)?).ok()
}

fn require_chain(expected: ChainId, found: ChainId) -> Result<(), BeaconError> {
    if found == expected {
        return Ok(());
    }
    Err(BeaconError::WrongChain { expected, found })
}
