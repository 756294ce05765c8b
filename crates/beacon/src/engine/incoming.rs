//! Who goes on in a shard: committees that were drawn and hold their shares.
//!
//! The committees of a running shard hand one key on, so that whoever knows it need not follow their changes. Who is drawn
//! next brings [`Operation::Next`](super::Operation::Next): a quorum of it signed with the new shares, which nobody has unless
//! the sitting committee gave them away.

use alloc::boxed::Box;
use alloc::vec::Vec;

use quorate_types::{
    Committee, Epoch, IdentityKey, NextCommittee, ShardId, TermStart, ThresholdKey,
};

use super::Beacon;
use super::effect::Effect;
use super::error::BeaconError;
use super::start::check_committee;
use super::state::Successor;
#[cfg(test)]
use crate::tests::Mutation;

impl Beacon {
    /// Takes the word of a committee that was drawn for a running shard.
    pub(super) fn next(
        &mut self,
        next: &NextCommittee,
        effects: &mut Vec<Effect>,
    ) -> Result<(), BeaconError> {
        let shard = next.shard;
        self.drawn()?;
        self.require_vacancy(shard)?;
        let state = self.shard(shard)?;
        if state.stopped.is_some() {
            return Err(BeaconError::Stopped { shard });
        }
        self.require_chain_of(shard, next.chain)?;
        let key = state.term.key.group_key;
        let signed = self
            .verifier
            .threshold(&key, &next.signing_bytes(), &next.signature);
        #[cfg(test)]
        let signed = signed || self.is_mutant(Mutation::UnsignedNext);
        if !signed {
            return Err(BeaconError::ShardSignature { shard });
        }
        // Last, for it takes longest.
        let committee = next.committee(key, TermStart::default());
        let committee = committee.map_err(|_| BeaconError::Keys { shard })?;
        self.check_drawn(&committee)?;
        self.succeed(committee, effects);
        Ok(())
    }

    /// Checks that a committee is the one drawn for its shard in this turn.
    fn check_drawn(&self, committee: &Committee) -> Result<(), BeaconError> {
        let shard = committee.shard();
        let members: Vec<IdentityKey> = self.drawn_for(shard);
        check_committee(
            &self.state.parameters,
            self.verifier,
            committee,
            shard,
            self.epoch_after(shard),
            &members,
            None,
        )
    }

    /// The epoch of a shard's next committee, by the shard's own count.
    pub(super) fn epoch_after(&self, shard: ShardId) -> Epoch {
        let running = self.shard(shard).map(|state| state.term.key.epoch.0);
        Epoch(running.unwrap_or(0).saturating_add(1))
    }

    fn succeed(&mut self, committee: Committee, effects: &mut Vec<Effect>) {
        let (shard, drawn) = (committee.shard(), self.next_epoch());
        effects.push(Effect::Turn {
            shard,
            committee: Box::new(committee.clone()),
        });
        self.shard_mut(shard).successor = Some(Successor { committee, drawn });
    }

    /// Refuses what would give a shard a second next committee while it may still hand over to the first one.
    fn require_vacancy(&self, shard: ShardId) -> Result<(), BeaconError> {
        let state = self.shard(shard)?;
        #[cfg(test)]
        if self.is_mutant(Mutation::TwoSuccessors) {
            return Ok(());
        }
        let next = self.next_epoch();
        let successor = state.successor.as_ref();
        let waits = successor.map(|successor| successor.drawn);
        match waits.or_else(|| (state.drawn == next).then_some(next)) {
            Some(epoch) => Err(BeaconError::SuccessorWaits { shard, epoch }),
            None => Ok(()),
        }
    }

    /// Whether a group key is this shard's: sitting, just ended or next. Those of others do not count: nobody proves to have a key, so a
    /// captured shard could name the one that another has just made, and keep that from ever turning.
    pub(super) fn is_key_used(&self, shard: ShardId, key: &ThresholdKey) -> bool {
        #[cfg(test)]
        if self.is_mutant(Mutation::OldKey) {
            return false;
        }
        self.shard(shard).is_ok_and(|shard| {
            let ended = shard.ended.as_ref().map(|ended| &ended.term.committee);
            let next = shard.successor.as_ref().map(|next| &next.committee);
            let committees = [Some(&shard.term.committee), ended, next];
            committees
                .into_iter()
                .flatten()
                .any(|committee| committee.group_key() == key)
        })
    }
}
