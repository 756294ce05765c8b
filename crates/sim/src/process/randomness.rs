//! Rounds of randomness: what a validator sends and keeps of them.

use quorate_types::{RandomRound, RandomShare, Signature, SortedMap, ValidatorIndex};
use quorate_validator::Input;

use super::{Process, clock_ms};
use crate::event::Message;
use crate::hub::Hub;

/// What a validator has of the chain's randomness.
#[derive(Debug, Default)]
pub(super) struct Randomness {
    /// Signatures by round, none left out.
    pub(super) signatures: SortedMap<RandomRound, Signature>,
    /// Own shares for rounds that have none yet.
    shares: SortedMap<RandomRound, Signature>,
}

impl Randomness {
    /// Goes on with what the tables hold.
    pub(super) const fn stored(signatures: SortedMap<RandomRound, Signature>) -> Self {
        Self {
            signatures,
            shares: SortedMap::new(),
        }
    }

    pub(super) fn last(&self) -> RandomRound {
        let last = self.signatures.last_key_value();
        last.map_or(RandomRound(0), |(round, _)| *round)
    }

    fn keep(&mut self, round: RandomRound, signature: Signature) {
        self.signatures.insert(round, signature);
        self.shares = self.shares.split_off(&round.next());
    }
}

impl Process {
    /// The last round up to which all have signatures here.
    pub(crate) fn random_round(&self) -> RandomRound {
        self.randomness.last()
    }

    pub(super) fn send_random_shares(&mut self, shares: Vec<RandomShare>, hub: &mut Hub) {
        let latest = clock_ms(ValidatorIndex(hub.setup.committee.size()), hub.now);
        for share in &shares {
            hub.checker.random_share(self.me, share.round, latest);
        }
        let shares = match &mut self.liar {
            Some(liar) => liar.change_random_shares(shares),
            None => shares,
        };
        let last = self.randomness.last();
        let kept = shares.iter().filter(|share| share.round > last);
        let kept = kept.map(|share| (share.round, share.signature));
        self.randomness.shares.extend(kept);
        for peer in hub.peers(self.me) {
            hub.send(self.me, peer, Message::RandomShares(shares.clone()));
        }
    }

    /// Tells a peer that has just come what it may lack.
    pub(super) fn send_random_again(&self, peer: ValidatorIndex, hub: &mut Hub) {
        let shares = self.randomness.shares.iter();
        let shares = shares.map(|(round, signature)| RandomShare {
            round: *round,
            signature: *signature,
        });
        let shares: Vec<RandomShare> = shares.collect();
        if !shares.is_empty() {
            hub.send(self.me, peer, Message::RandomShares(shares));
        }
    }

    pub(super) fn keep_random(&mut self, round: RandomRound, signature: Signature, hub: &mut Hub) {
        let setup = std::sync::Arc::clone(&hub.setup);
        let before = self.randomness.last();
        hub.checker
            .random(self.me, before, round, &signature, &setup);
        self.randomness.keep(round, signature);
    }

    /// The answer to a peer that asks for what follows a round.
    pub(super) fn random_above(&self, above: RandomRound) -> Message {
        let signatures = self.randomness.signatures.range(above.next()..);
        Message::Random {
            above,
            signatures: signatures.map(|(_, signature)| *signature).collect(),
        }
    }

    /// Takes what verifies, as a driver must, and writes it down at once.
    pub(super) fn take_random(
        &mut self,
        above: RandomRound,
        signatures: &[Signature],
        hub: &mut Hub,
    ) {
        let rounds = (above.next().0..).map(RandomRound);
        let rounds: Vec<_> = rounds.zip(signatures).collect();
        let verifies =
            |(round, signature): &(RandomRound, &Signature)| hub.setup.is_random(*round, signature);
        if above > self.randomness.last() || !rounds.iter().all(verifies) {
            return;
        }
        for (round, signature) in &rounds {
            self.randomness.keep(*round, **signature);
        }
        self.tables.keep_random(&self.randomness.signatures);
        if let Some((last, _)) = rounds.last() {
            self.step(Input::RandomFetched(*last), hub);
        }
    }
}
