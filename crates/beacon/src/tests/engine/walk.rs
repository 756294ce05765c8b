//! A beacon that is led through its turns, step by step.

use alloc::boxed::Box;
use alloc::vec;
use alloc::vec::Vec;

use quorate_types::{Committee, Decode, Encode, Epoch, IdentityKey, Placement, ShardId};

use super::super::build::*;
use crate::engine::{Beacon, BeaconError, Effect, Operation, Phase};

/// A beacon and its log's height.
pub(super) struct Walk {
    pub(super) beacon: Beacon,
}

impl Walk {
    pub(super) fn new(placement: Placement) -> Self {
        Self {
            beacon: start(placement),
        }
    }

    pub(super) fn height(&self) -> u64 {
        self.beacon.height().0
    }

    pub(super) fn pass(&mut self, heights: u64) -> Vec<Effect> {
        let mut effects = vec![];
        for _ in 0..heights {
            let next = self.beacon.height().next();
            effects.extend(self.beacon.advance(next).unwrap().effects);
        }
        effects
    }

    pub(super) fn take(&mut self, operation: Operation) -> Vec<Effect> {
        let height = self.beacon.height();
        let bytes = operation.to_bytes();
        assert_eq!(Operation::from_bytes(&bytes), Ok(operation.clone()));
        self.beacon.apply(height, &operation).unwrap().effects
    }

    /// Expects a refusal that changes nothing.
    pub(super) fn refuse(&mut self, operation: Operation) -> BeaconError {
        let before = self.beacon.to_bytes();
        let height = self.beacon.height();
        let error = self.beacon.apply(height, &operation).unwrap_err();
        assert_eq!(self.beacon.to_bytes(), before, "{error}");
        error
    }

    pub(super) fn freeze(&mut self) {
        let wait = self.beacon.parameters().rules.epoch_length;
        let epoch = Epoch(self.beacon.record().epoch.0 + 1);
        let effects = self.pass(wait);
        let frozen_at = self.beacon.height();
        assert_eq!(effects, [Effect::AwaitSeed { epoch, frozen_at }]);
    }

    pub(super) fn draw(&mut self) {
        self.freeze();
        let frozen_at = self.height();
        assert_eq!(self.pass(1), []);
        let staffed = self.take(seed_of(frozen_at));
        assert_eq!(staffed.len(), 3);
    }

    pub(super) fn drawn(&self, shard: u32) -> Vec<IdentityKey> {
        self.beacon
            .assignment()
            .members(ShardId(shard))
            .copied()
            .collect()
    }

    /// The committee that was drawn, with the key that there is.
    pub(super) fn incoming(&self, shard: u32) -> Committee {
        let sitting = self.sitting(shard);
        let epoch = Epoch(sitting.epoch().0 + 1);
        let key = *sitting.group_key();
        committee(ShardId(shard), epoch, key, &self.drawn(shard))
    }

    /// Brings the committee that was drawn so far that the shard may turn by hand.
    pub(super) fn make_ready(&mut self, shard: u32) -> Committee {
        let committee = self.incoming(shard);
        let effects = self.take(next_of(&committee));
        let turn = Effect::Turn {
            shard: committee.shard(),
            committee: Box::new(committee.clone()),
        };
        assert_eq!(effects, [turn]);
        committee
    }

    pub(super) fn sitting(&self, shard: u32) -> Committee {
        self.beacon.committee(ShardId(shard)).unwrap().clone()
    }

    pub(super) fn hand_over(&mut self, shard: u32, height: u64) -> Vec<Effect> {
        let sitting = self.sitting(shard);
        let next = self.beacon.successor(ShardId(shard)).unwrap();
        self.take(anchor(last_of(&sitting, height, next)))
    }

    /// A turn in which these shards hand over at a height.
    pub(super) fn turn(&mut self, shards: &[u32], height: u64) {
        self.draw();
        for shard in shards {
            self.make_ready(*shard);
            self.hand_over(*shard, height);
        }
        if self.beacon.phase() == Phase::Drawn {
            let wait = self.beacon.parameters().rules.turn_length;
            self.pass(wait);
        }
        assert_eq!(self.beacon.phase(), Phase::Resting);
    }
}
