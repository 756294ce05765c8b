//! What a chain's certificates verify under, for whoever has its genesis.

use quorate_crypto::{GroupKey, PointError};
use quorate_ledger::Snapshot;
use quorate_ledger::duties::Pieces;
use quorate_ledger::duties::epochs::{Beacon, vouched};
use quorate_types::{
    Certificate, ChainId, Consent, Epoch, EpochProof, Genesis, ShardId, ShardKey, SortedMap,
    ThresholdKey,
};

/// What a genesis vouches for: the key of the chain's first committee, which later ones may have, and the beacon, which vouches for fresh
/// ones.
#[derive(Clone, Debug)]
pub struct Root {
    chain: ChainId,
    shard: ShardId,
    first: ThresholdKey,
    /// The one epoch that has the first key, where the rules let no committee hand it on (SH8).
    first_alone: Option<Epoch>,
    beacon: Option<Beacon>,
    is_stated: bool,
}

impl Root {
    /// That of a genesis.
    #[must_use]
    pub fn of(genesis: &Genesis) -> Self {
        let has_fresh_keys = genesis.is_drawn() && genesis.rules >= Consent::ASKED_FROM;
        Self {
            chain: genesis.chain_id(),
            shard: genesis.shard,
            first: genesis.group_key,
            first_alone: has_fresh_keys.then_some(genesis.epoch),
            beacon: Beacon::of(genesis),
            is_stated: false,
        }
    }

    /// That of a chain whose committees all have one key.
    #[must_use]
    pub const fn pinned(chain: ChainId, shard: ShardId, first: ThresholdKey) -> Self {
        Self {
            chain,
            shard,
            first,
            first_alone: None,
            beacon: None,
            is_stated: false,
        }
    }

    /// The same as somebody states it whose word is taken, for fresh keys too.
    #[must_use]
    pub fn stated(self) -> Self {
        Self {
            is_stated: true,
            ..self
        }
    }

    /// Whether somebody's word is taken for everything.
    pub(crate) const fn is_stated(&self) -> bool {
        self.is_stated
    }

    /// The chain.
    #[must_use]
    pub const fn chain(&self) -> ChainId {
        self.chain
    }

    /// The shard.
    #[must_use]
    pub const fn shard(&self) -> ShardId {
        self.shard
    }

    /// The key of a committee: a fresh one if a proof holds, and without a proof the first, if that committee can have it.
    #[must_use]
    pub fn key(&self, epoch: Epoch, proof: Option<&EpochProof>) -> Option<ThresholdKey> {
        let Some(proof) = proof else {
            let can_have_it = self.first_alone.is_none_or(|only| only == epoch);
            return can_have_it.then_some(self.first);
        };
        let ShardKey {
            shard,
            epoch: found,
            group_key,
            ..
        } = proof.key.key;
        let is_vouched = match &self.beacon {
            // Records name the first key too, and it must not pass for a fresh one.
            Some(beacon) => group_key != self.first && beacon.require_certified(proof).is_ok(),
            None => self.is_stated,
        };
        ((shard, found) == (self.shard, epoch) && is_vouched).then_some(group_key)
    }
}

/// The keys of all a chain's committees.
#[derive(Clone, Debug)]
pub struct Keys {
    first: ThresholdKey,
    fresh: SortedMap<Epoch, ThresholdKey>,
}

impl Keys {
    /// One key that all have.
    #[must_use]
    pub const fn one(key: ThresholdKey) -> Self {
        Self {
            first: key,
            fresh: SortedMap::new(),
        }
    }

    /// Those that a beacon vouches for. None if it does not.
    #[must_use]
    pub fn vouched(root: &Root, words: &[EpochProof]) -> Option<Self> {
        let fresh = words.iter().map(|word| {
            let epoch = word.key.key.epoch;
            Some((epoch, root.key(epoch, Some(word))?))
        });
        Some(Self {
            first: root.first,
            fresh: fresh.collect::<Option<_>>()?,
        })
    }

    /// Those that the chain's own certified state knows.
    #[must_use]
    pub fn of(genesis: &Genesis, state: &Snapshot) -> Self {
        let sitting = state.sitting_committee();
        let last = sitting.map_or(genesis.epoch, |sitting| sitting.epoch());
        let words = words(state, (genesis.epoch, last)).into_iter();
        Self {
            first: genesis.group_key,
            fresh: words
                .map(|it| (it.key.key.epoch, it.key.key.group_key))
                .collect(),
        }
    }

    /// The same, and those of words that were verified.
    #[must_use]
    pub fn and<'a>(mut self, words: impl Iterator<Item = &'a EpochProof>) -> Self {
        for key in words.map(|word| word.key.key) {
            self.fresh.insert(key.epoch, key.group_key);
        }
        self
    }

    /// The key that certificates of an epoch verify under.
    #[must_use]
    pub fn of_epoch(&self, epoch: Epoch) -> &ThresholdKey {
        self.fresh.get(&epoch).unwrap_or(&self.first)
    }

    /// Checks certificates' signatures, those of one epoch together, and gives the places of the bad ones.
    ///
    /// # Errors
    /// A key cannot be read.
    pub fn verify(&self, certificates: &[Certificate]) -> Result<Vec<usize>, PointError> {
        let mut bad = Vec::new();
        let mut start = 0;
        let of_one = |a: &Certificate, b: &Certificate| a.header.epoch == b.header.epoch;
        for group in certificates.chunk_by(of_one) {
            let key = GroupKey::parse(self.of_epoch(group[0].header.epoch))?;
            let messages = group.iter().map(|it| it.header.hash().signing_bytes());
            let messages: Vec<[u8; 40]> = messages.collect();
            let items = messages.iter().zip(group);
            let items = items.map(|(message, it)| (message.as_slice(), it.signature));
            if let Err(found) = key.verify_many(&items.collect::<Vec<_>>()) {
                bad.extend(found.into_iter().map(|place| start + place));
            }
            start += group.len();
        }
        Ok(bad)
    }
}

/// What a chain's state has to vouch for the keys of its committees, of these epochs at most.
fn words(state: &dyn Pieces, (first, last): (Epoch, Epoch)) -> Vec<EpochProof> {
    let epochs = (first.0..=last.0).map(Epoch);
    epochs.filter_map(|epoch| vouched(state, epoch)).collect()
}
