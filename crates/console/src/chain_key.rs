//! What a chain's certificates verify under.

use std::sync::{Mutex, PoisonError};

use quorate_light::{LightError, TrustedBeacon, TrustedKey, VerifiedBundle, VerifiedHeader};
use quorate_rpc::types::v1::Certificate;
use quorate_types::{
    ChainId, Decode, Encode, EpochProof, Genesis, KeySource, ProofBundle, ShardId,
};

/// The key of a chain's genesis, and those that take its place.
pub struct ChainKey {
    first: TrustedKey,
    later: Later,
    /// The word that was verified last, and the key that it is for.
    known: Mutex<Option<(Vec<u8>, TrustedKey)>>,
}

/// Whose word is taken for the keys of later committees.
enum Later {
    /// They have the first one.
    Nobody,
    /// Whoever is asked: nothing else is known of the chain.
    Anybody,
    /// The beacon of the chain's network.
    Beacon(TrustedBeacon),
}

impl ChainKey {
    /// One key for all committees.
    #[must_use]
    pub const fn one(first: TrustedKey) -> Self {
        Self {
            first,
            later: Later::Nobody,
            known: Mutex::new(None),
        }
    }

    /// The same as an endpoint states it, whose word is taken for others too.
    #[must_use]
    pub fn stated(self) -> Self {
        Self {
            later: Later::Anybody,
            ..self
        }
    }

    /// The same, and any that the beacon of a genesis' network vouches for: with the beacon's own genesis, those of all shards.
    ///
    /// # Errors
    /// The beacon's key is none.
    pub fn vouched_in(self, genesis: &Genesis) -> Result<Self, LightError> {
        let network = genesis.network.as_ref();
        let beacon = network.and_then(|network| Some((network, network.beacon.as_ref()?)));
        let Some((network, beacon)) = beacon else {
            return Ok(self);
        };
        let beacon = TrustedBeacon::new(network.id(), &beacon.group_key)?;
        Ok(self.vouched_by(beacon))
    }

    /// The same, and any that a beacon vouches for.
    #[must_use]
    pub fn vouched_by(self, beacon: TrustedBeacon) -> Self {
        Self {
            later: Later::Beacon(beacon),
            ..self
        }
    }

    /// The chain.
    #[must_use]
    pub const fn chain(&self) -> ChainId {
        self.first.chain()
    }

    /// The shard.
    #[must_use]
    pub const fn shard(&self) -> ShardId {
        self.first.shard()
    }

    /// The beacon by whose word later keys count.
    #[must_use]
    pub const fn beacon(&self) -> Option<&TrustedBeacon> {
        match &self.later {
            Later::Beacon(beacon) => Some(beacon),
            Later::Nobody | Later::Anybody => None,
        }
    }

    /// Verifies a certificate as a validator hands it out.
    ///
    /// # Errors
    /// [`LightError`].
    pub fn verify(&self, certificate: &Certificate) -> Result<VerifiedHeader, LightError> {
        self.verify_bytes(&certificate.canonical, &certificate.vouched)
    }

    /// The same in parts: the certificate, and the beacon's word for its key, or nothing.
    ///
    /// # Errors
    /// [`LightError`].
    pub fn verify_bytes(
        &self,
        certificate: &[u8],
        vouched: &[u8],
    ) -> Result<VerifiedHeader, LightError> {
        if vouched.is_empty() {
            return self.first.verify_certificate(certificate);
        }
        let known = || self.known.lock().unwrap_or_else(PoisonError::into_inner);
        let key = known().clone().filter(|(word, _)| word == vouched);
        let key = match key {
            Some((_, key)) => key,
            None => {
                let key = self.fresh(vouched);
                let key = key.map_err(|error| self.mix_up(certificate).unwrap_or(error))?;
                *known() = Some((vouched.to_vec(), key.clone()));
                key
            }
        };
        key.verify_certificate(certificate)
    }

    /// Verifies a `.proof` file that starts from this chain's key, or from the beacon's.
    ///
    /// # Errors
    /// [`LightError`].
    pub fn verify_bundle(&self, bytes: &[u8]) -> Result<VerifiedBundle, LightError> {
        let bundle = ProofBundle::from_file(bytes);
        let (Later::Anybody | Later::Beacon(_), Ok(bundle)) = (&self.later, bundle) else {
            return self.first.verify_bundle(bytes);
        };
        match (&self.later, &bundle.key) {
            (Later::Beacon(beacon), KeySource::Beacon(_)) => beacon.verify_bundle(bytes),
            (Later::Anybody, KeySource::Beacon(word)) => {
                let key = self.fresh(&word.to_bytes())?;
                let (shard, epoch) = bundle.key.place();
                let pinned = ProofBundle {
                    key: KeySource::Pinned { shard, epoch },
                    ..bundle
                };
                key.verify_bundle(&pinned.to_bytes())
            }
            _ => self.first.verify_bundle(bytes),
        }
    }

    /// Why no word verifies for a certificate, if that names a chain which this key knows nothing of.
    fn mix_up(&self, certificate: &[u8]) -> Option<LightError> {
        let named = quorate_types::Certificate::from_bytes(certificate).ok()?;
        let (expected, found) = (self.chain(), named.header.chain);
        let of_network = |beacon: &TrustedBeacon| beacon.network().of_shard(named.header.shard);
        (found != expected && self.beacon().map(of_network) != Some(found))
            .then_some(LightError::WrongChain { expected, found })
    }

    /// The key that a word is for. It must be this chain's, unless this is the beacon's, which stands for all.
    fn fresh(&self, word: &[u8]) -> Result<TrustedKey, LightError> {
        match &self.later {
            Later::Nobody => Err(LightError::NeedsBeacon),
            Later::Beacon(beacon) => {
                let key = beacon.verify_key(word)?;
                let (expected, found) = (self.chain(), key.chain());
                if found != expected && self.shard() != ShardId::BEACON {
                    return Err(LightError::WrongChain { expected, found });
                }
                Ok(key)
            }
            Later::Anybody => {
                let word = EpochProof::from_bytes(word);
                let key = word.map_err(|_| LightError::KeyNotIncluded)?.key.key;
                let (chain, shard) = (self.chain(), self.shard());
                TrustedKey::from_height(chain, shard, key.epoch, &key.group_key, key.first)
            }
        }
    }
}

#[cfg(test)]
pub(crate) mod tests;
