//! The turn to the next epoch: freeze, seed, draw, record.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use quorate_types::{
    Certificate, EncryptionKey, EpochOrigin, EpochRecord, Hash32, Height, IdentityKey, Placement,
    RulesNumber, ShardId, epoch_seed,
};

use super::Beacon;
use super::effect::{Effect, Seat};
use super::error::{BeaconError, Phase};
use super::parameters::BEACON;
use super::start::quorum;
use super::state::{Drawn, Frozen, Shard, Turn};
use crate::assignment::Assignment;
use crate::error::AssignmentError;
use crate::registry::Registry;
#[cfg(test)]
use crate::tests::Mutation;

/// The first rules under which shards are told who sits next, and make themselves a key.
pub(super) const TURNS_FROM: RulesNumber = RulesNumber(2);

impl Beacon {
    /// The height at which the registry is to be frozen, or once committees are drawn, the record is issued at the latest.
    /// None while the seed is waited for.
    #[must_use]
    pub const fn due_at(&self) -> Option<Height> {
        let rules = &self.state.parameters.rules;
        let (since, length) = match &self.state.turn {
            Turn::Resting => (self.state.record.origin.height, rules.epoch_length),
            Turn::Frozen(_) => return None,
            Turn::Drawn(drawn) => (drawn.at, rules.turn_length),
        };
        Some(Height(since.0.saturating_add(length)))
    }

    /// What is due because a height began.
    pub(super) fn pass_time(&mut self, effects: &mut Vec<Effect>) {
        match &self.state.turn {
            Turn::Resting => self.freeze_registry(effects),
            Turn::Frozen(_) => {}
            Turn::Drawn(drawn) => {
                let waited = self.state.height.0.saturating_sub(drawn.at.0);
                let over = waited >= self.state.parameters.rules.turn_length;
                #[cfg(test)]
                let over = over && !self.is_mutant(Mutation::WaitForShards);
                if over {
                    self.issue_record(effects);
                }
            }
        }
    }

    /// Freezes the registry, if that is due and there are enough validators to draw from. Otherwise the epoch goes on.
    fn freeze_registry(&mut self, effects: &mut Vec<Effect>) {
        let height = self.state.height;
        let rested = height.0.saturating_sub(self.state.record.origin.height.0);
        if rested < self.state.parameters.rules.epoch_length {
            return;
        }
        let seats = self.state.validators.seats();
        if self.registry_of(&seats).is_err() {
            return;
        }
        self.state.turn = Turn::Frozen(Frozen { at: height, seats });
        effects.push(Effect::AwaitSeed {
            epoch: self.next_epoch(),
            frozen_at: height,
        });
    }

    /// The registry of these validators, if committees of all shards can be drawn from it.
    pub(super) fn registry_of(
        &self,
        seats: &BTreeMap<IdentityKey, EncryptionKey>,
    ) -> Result<Registry, AssignmentError> {
        let registry = Registry::new(seats.keys().copied().collect())?;
        let parameters = &self.state.parameters;
        let placement = parameters.rules.placement;
        if let Placement::Drawn { .. } | Placement::Partition = placement {
            // Only whether sizes fit: that does not depend on the seed.
            let any = Hash32::ZERO;
            Assignment::first(placement, parameters.shards, &registry, &any)?;
        }
        Ok(registry)
    }

    /// Takes the certificate that made the freeze final and draws the committees by its signature, which is the same whoever
    /// made it and which nobody knew when the registry was frozen.
    pub(super) fn seed(
        &mut self,
        certificate: &Certificate,
        effects: &mut Vec<Effect>,
    ) -> Result<(), BeaconError> {
        let header = &certificate.header;
        self.require_chain_of(BEACON, header.chain)?;
        #[cfg(test)]
        if self.is_mutant(Mutation::SeedBeforeFreeze) && self.phase() == Phase::Resting {
            let (at, seats) = (header.height, self.state.validators.seats());
            self.state.turn = Turn::Frozen(Frozen { at, seats });
        }
        let Turn::Frozen(frozen) = &self.state.turn else {
            return Err(self.wrong_phase(Phase::Frozen));
        };
        let too_early = self.state.height <= frozen.at;
        #[cfg(test)]
        let too_early = too_early && !self.is_mutant(Mutation::SeedBeforeFreeze);
        if too_early {
            return Err(BeaconError::SeedTooEarly {
                frozen_at: frozen.at,
            });
        }
        if header.height != frozen.at {
            return Err(BeaconError::OtherHeight {
                expected: frozen.at,
                found: header.height,
            });
        }
        let (key, signature) = (&self.state.parameters.beacon_key, &certificate.signature);
        let message = header.hash().signing_bytes();
        if !self.verifier.threshold(key, &message, signature) {
            return Err(BeaconError::BeaconSignature);
        }
        let seats = frozen.seats.clone();
        #[cfg(test)]
        let seats = if self.is_mutant(Mutation::LiveRegistry) {
            self.state.validators.seats()
        } else {
            seats
        };
        self.draw(epoch_seed(signature), &seats, effects);
        Ok(())
    }

    fn draw(
        &mut self,
        seed: Hash32,
        seats: &BTreeMap<IdentityKey, EncryptionKey>,
        effects: &mut Vec<Effect>,
    ) {
        let registry = self.registry_of(seats).expect("checked at the freeze");
        self.state.assignment = self.next_assignment(&registry, &seed);
        for shard in (1..=self.state.parameters.shards).map(ShardId) {
            let members = self.state.assignment.members(shard);
            let seats: Vec<Seat> = members
                .map(|identity| Seat {
                    identity: *identity,
                    encryption_key: seats[identity],
                })
                .collect();
            effects.push(Effect::Staff {
                shard,
                epoch: self.epoch_after(shard),
                quorum: quorum(&self.state.parameters, seats.len()),
                seats,
            });
        }
        self.state.turn = Turn::Drawn(Drawn {
            at: self.state.height,
            seed,
        });
        if self.rules >= TURNS_FROM {
            self.tell_seats(|identity| seats.contains_key(identity));
        }
    }

    /// Issues the record as soon as no shard is left whose next committee could still come.
    pub(super) fn issue_if_all_turned(&mut self, effects: &mut Vec<Effect>) {
        let next = self.next_epoch();
        let comes =
            |shard: &Shard| shard.drawn == next || shard.has_fresh_successor() || shard.is_lost();
        let all = self.state.shards.iter().all(comes);
        if all && self.phase() == Phase::Drawn {
            self.issue_record(effects);
        }
    }

    fn issue_record(&mut self, effects: &mut Vec<Effect>) {
        let Turn::Drawn(Drawn { seed, .. }) = self.state.turn else {
            return;
        };
        self.enthrone(effects);
        self.refound(effects);
        let epoch = self.next_epoch();
        #[cfg(test)]
        let epoch = match self.mutation {
            Some(Mutation::TwoRecords) => self.state.record.epoch,
            Some(Mutation::SkipEpoch) => quorate_types::Epoch(epoch.0 + 1),
            _ => epoch,
        };
        let record = EpochRecord {
            chain: self.state.parameters.network,
            epoch,
            origin: EpochOrigin {
                height: self.state.height,
                seed,
                previous: self.state.record.hash(),
            },
            shards: self
                .state
                .shards
                .iter()
                .map(|shard| shard.term.key)
                .collect(),
        };
        effects.push(Effect::Recorded {
            epoch,
            hash: record.hash(),
        });
        self.state.record = record;
        self.state.turn = Turn::Resting;
        if self.rules >= TURNS_FROM {
            self.stop_silent(effects);
        }
    }

    pub(super) fn drawn(&self) -> Result<&Drawn, BeaconError> {
        match &self.state.turn {
            Turn::Drawn(drawn) => Ok(drawn),
            Turn::Resting | Turn::Frozen(_) => Err(self.wrong_phase(Phase::Drawn)),
        }
    }

    const fn wrong_phase(&self, expected: Phase) -> BeaconError {
        BeaconError::Phase {
            expected,
            found: self.phase(),
        }
    }
}
