//! Asks a network's beacon who is to sit next in one shard. Its certified state says so, so that nobody who answers is trusted.

use std::error::Error;
use std::time::Duration;

use quorate_beacon::DrawnSeats;
use quorate_crypto::GroupKey;
use quorate_types::{Certificate, ChainId, Decode, Height, Network, ShardId, StateProof};
use tokio::time::sleep;

use super::Trouble;
use super::remote::Remote;
use super::told::Told as Story;

/// Pause between two questions. Each member of the shard asks for itself.
const PAUSE: Duration = Duration::from_secs(2);

/// What the beacon's state says of a shard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Told {
    /// The height of the beacon that this is of.
    pub height: Height,
    /// Who is to sit next, if the shard has not gone over to them.
    pub seats: Option<DrawnSeats>,
}

/// Asks for one shard.
pub struct Draws {
    chain: ChainId,
    key: GroupKey,
    shard: ShardId,
    remotes: Vec<Remote>,
}

impl Draws {
    /// For a shard of a network, of these validators of its beacon. None if it has no beacon, or nobody can be asked.
    #[must_use]
    #[inline]
    pub fn new(network: &Network, shard: ShardId, remotes: Vec<Remote>) -> Option<Self> {
        let beacon = network.beacon.as_ref()?;
        Some(Self {
            chain: network.chain_of(ShardId::BEACON),
            key: GroupKey::parse(&beacon.group_key).ok()?,
            shard,
            remotes,
        })
        .filter(|draws| !draws.remotes.is_empty())
    }

    /// Asks one validator after the other, beginning with this one, until it is dropped. What is older than what was told is left out.
    pub async fn run(self, first: usize, mut tell: impl FnMut(Told)) {
        let mut story = Story::new("from the beacon".into());
        let mut newest = None;
        for remote in self.remotes.iter().cycle().skip(first % self.remotes.len()) {
            match self.ask(remote).await {
                Ok(told) => {
                    story.went_well();
                    if newest < Some(told.height) {
                        newest = Some(told.height);
                        tell(told);
                    }
                }
                Err(trouble) => story.failed(&trouble),
            }
            sleep(PAUSE).await;
        }
    }

    /// Asks one validator, another one with each number.
    pub(crate) async fn once(&self, turn: usize) -> Result<(Told, &Remote), Trouble> {
        let remote = &self.remotes[turn % self.remotes.len()];
        Ok((self.ask(remote).await?, remote))
    }

    async fn ask(&self, remote: &Remote) -> Result<Told, Trouble> {
        let (certificate, seats, proof) = remote.drawn_seats(self.shard).await?;
        let told = self.verify(&certificate, seats.as_deref(), &proof);
        told.map_err(|why| remote.lies(why))
    }

    #[inline]
    fn verify(
        &self,
        certificate: &Certificate,
        seats: Option<&[u8]>,
        proof: &StateProof,
    ) -> Result<Told, Box<dyn Error + Send + Sync>> {
        let header = &certificate.header;
        if header.chain != self.chain {
            return Err("the certificate is of another chain".into());
        }
        let message = header.hash().signing_bytes();
        self.key.verify(&message, &certificate.signature)?;
        let place = DrawnSeats::key(self.shard).hash();
        match seats {
            Some(seats) => proof.verify_present(&header.state_root, &place, seats)?,
            None => proof.verify_absent(&header.state_root, &place)?,
        }
        // Of a shard that has gone over an empty entry is left.
        let seats = seats.filter(|seats| !seats.is_empty());
        Ok(Told {
            height: header.height,
            seats: seats.map(DrawnSeats::from_bytes).transpose()?,
        })
    }
}

#[cfg(test)]
mod tests {
    use quorate_crypto::ShareSecret;
    use quorate_types::{
        Encode, Epoch, Hash32, IdentityKey, NetworkShard, SparseLeaf, ThresholdKey, leaf_hash,
    };

    use super::super::tests::certificate;
    use super::*;

    const SHARD: ShardId = ShardId(2);

    #[test]
    fn only_the_beacons_certified_state_says_who_was_drawn() {
        let secret = ShareSecret::from_bytes(&[5; 32]).unwrap();
        let shard = |group_key| NetworkShard {
            epoch: Epoch(0),
            group_key,
            alone: ChainId([1; 32]),
            supplies: Vec::new(),
            is_market: false,
        };
        let network = Network {
            assets: Vec::new(),
            shards: vec![shard(ThresholdKey([1; 96])); 2],
            beacon: Some(shard(secret.public_key())),
        };
        let draws = Draws {
            chain: network.chain_of(ShardId::BEACON),
            key: GroupKey::parse(&secret.public_key()).unwrap(),
            shard: SHARD,
            remotes: Vec::new(),
        };
        let certify = |chain, state_root| {
            let mut certificate = certificate(Height(9));
            certificate.header.chain = chain;
            certificate.header.state_root = state_root;
            let message = certificate.header.hash().signing_bytes();
            certificate.signature = secret.sign_share(&message);
            certificate
        };
        let seats = DrawnSeats {
            shard: SHARD,
            epoch: Epoch(3),
            drawn: Epoch(2),
            until: Height(90),
            quorum_per_mille: 0,
            is_vacant: false,
            shortfall: None,
            members: (1..5).map(|byte| IdentityKey([byte; 32])).collect(),
            departed: Vec::new(),
        };
        let leaf = |shard, bytes: &[u8]| SparseLeaf::new(DrawnSeats::key(shard).hash(), bytes);
        let proof = |leaf| StateProof {
            leaf,
            siblings: Vec::new(),
        };
        let beacon = network.chain_of(ShardId::BEACON);
        let bytes = seats.to_bytes();
        let of = leaf(SHARD, &bytes);
        let good = certify(beacon, leaf_hash(&of));
        let told = |certificate: &Certificate, seats: Option<&[u8]>, proof: &StateProof| {
            draws.verify(certificate, seats, proof).ok()
        };
        let said = told(&good, Some(&bytes), &proof(Some(of)));
        assert_eq!(said.unwrap().seats, Some(seats.clone()));

        let mut others = seats;
        others.members[0].0[0] = 0;
        let others = others.to_bytes();
        let mut forged = good.clone();
        let lie = leaf(SHARD, &others);
        forged.header.state_root = leaf_hash(&lie);
        let foreign = certify(network.chain_of(SHARD), leaf_hash(&of));
        let elsewhere = leaf(ShardId(1), &bytes);
        let moved = certify(beacon, leaf_hash(&elsewhere));
        for (certificate, seats, leaf) in [
            (&good, Some(&others), of),
            (&forged, Some(&others), lie),
            (&foreign, Some(&bytes), of),
            (&moved, Some(&bytes), elsewhere),
            (&good, None, of),
        ] {
            let seats = seats.map(|seats| &seats[..]);
            assert_eq!(told(certificate, seats, &proof(Some(leaf))), None);
        }
        // Nobody was drawn, or the shard has gone over.
        let empty = certify(beacon, Hash32::ZERO);
        assert_eq!(told(&empty, None, &proof(None)).unwrap().seats, None);
        let gone = leaf(SHARD, &[]);
        let certificate = certify(beacon, leaf_hash(&gone));
        let said = told(&certificate, Some(&[]), &proof(Some(gone)));
        assert_eq!(said.unwrap().seats, None);
    }
}
