//! The beacon's epoch records, as the shards of its network order them: their headers name the newest, and their committees' terms end with
//! the one that names the next key.
//!
//! Each comes with the beacon's certificate and one shard's key, so that nobody needs the whole record, or those before it. One that has the
//! shard's own key counts as ordered; with another shard's it says which key that shard speaks with from now on.

use quorate_crypto::GroupKey;
use quorate_types::{
    ChainId, Committee, Consent, Decode, Epoch, EpochHead, EpochProof, EpochRecordHash, Genesis,
    LastUsed, RejectCode, ShardId, ShardKey, Stop, StopProof, ThresholdKey,
};

use super::record::{Ceremony, piece};
use super::{Duties, Pieces, Successor, lowest_of, once};
use crate::state::Snapshot;

/// The beacon of a shard's network, as the shard's genesis has it: what it certifies vouches for every shard's key.
#[derive(Clone, Copy, Debug)]
pub struct Beacon {
    network: ChainId,
    /// Of all its committees.
    key: ThresholdKey,
}

impl Beacon {
    /// The beacon that says who sits in this chain, if there is one.
    #[must_use]
    pub fn of(genesis: &Genesis) -> Option<Self> {
        let network = genesis.network.as_ref()?;
        let beacon = network.beacon.as_ref()?;
        (genesis.shard != ShardId::BEACON).then(|| Self {
            network: network.id(),
            key: beacon.group_key,
        })
    }

    /// The record that a key stands in, if that is what the proof says.
    fn head(&self, proof: &EpochProof) -> Result<EpochHead, RejectCode> {
        proof.head(self.network).ok_or(RejectCode::BadEncoding)
    }

    /// Requires that the beacon has certified the record that a key stands in.
    ///
    /// # Errors
    /// 1001 if the proof leads nowhere, or 1002.
    pub fn require_certified(&self, proof: &EpochProof) -> Result<(), RejectCode> {
        let record = self.head(proof)?.hash();
        let signed = proof.beacon.certificate(self.network, record);
        let key = GroupKey::parse(&self.key).map_err(|_| RejectCode::BadSignature)?;
        let message = signed.head.hash().signing_bytes();
        let verified = key.verify(&message, &signed.signature);
        verified.map_err(|_| RejectCode::BadSignature)
    }

    /// Requires that the beacon's certified state says that a shard has stopped.
    fn require_stopped(&self, proof: &StopProof) -> Result<(), RejectCode> {
        let header = &proof.certificate.header;
        if header.chain != self.network.of_shard(ShardId::BEACON) || !proof.is_shown() {
            return Err(RejectCode::BadEncoding);
        }
        let key = GroupKey::parse(&self.key).map_err(|_| RejectCode::BadSignature)?;
        let message = header.hash().signing_bytes();
        let verified = key.verify(&message, &proof.certificate.signature);
        verified.map_err(|_| RejectCode::BadSignature)
    }
}

impl Duties<'_> {
    /// Takes a record that is newer than all before, or has a fresh key that the state lacks. The next committee goes on if that is what the record says.
    pub(super) fn record(
        &mut self,
        record: &EpochProof,
        checked: &mut bool,
    ) -> Result<Option<Successor>, RejectCode> {
        let rules = self.state.rules();
        let beacon = rules.beacon().ok_or(RejectCode::NotServed)?;
        let key = &record.key.key;
        let is_own = key.shard == rules.shard();
        let is_late = match is_own {
            true => newest(self).is_some_and(|known| record.epoch <= known.epoch),
            false => {
                let peers = rules.peers().ok_or(RejectCode::NoShard)?;
                let (epoch, group) = match peer(self, key.shard) {
                    Some(known) => (known.epoch, known.group_key),
                    None => peers.first_key(key.shard).ok_or(RejectCode::NoShard)?,
                };
                key.epoch <= epoch || key.group_key == group
            }
        };
        // Nobody but the beacon names those who go on in a lost shard, and they may be lost in turn before they have ordered that.
        let term = piece::term(key.epoch);
        let sits = (key.epoch, &key.group_key) == (self.sitting.epoch(), self.sitting.group_key());
        let is_lacking = is_own
            && key.group_key != *rules.group_key()
            && (sits || key.epoch < self.sitting.epoch())
            && self.piece(term).is_none();
        if is_late && !is_lacking {
            return Err(RejectCode::OtherEpoch);
        }
        once(checked)?;
        beacon.require_certified(record)?;
        if !is_own {
            self.write(piece::peer(key.shard), key);
            self.change_peers();
            return Ok(None);
        }
        if is_lacking {
            self.write(term, record);
        }
        if is_late {
            return Ok(None);
        }
        self.write(piece::RECORD, record);
        Ok(self.successor(key))
    }

    /// Takes the beacon's word that another shard has stopped. From the next commit on nothing of its committees until now counts here.
    pub(super) fn stop(&mut self, proof: &StopProof, checked: &mut bool) -> Result<(), RejectCode> {
        let rules = self.state.rules();
        let beacon = rules.beacon().ok_or(RejectCode::NotServed)?;
        let peers = rules.peers().ok_or(RejectCode::NoShard)?;
        let Stop { shard, epoch } = proof.stop;
        let (first, _) = peers.first_key(shard).ok_or(RejectCode::NoShard)?;
        let newest = peer(self, shard).map_or(first, |key| key.epoch);
        // The state hears of this commit's stops only at its end.
        let ordered = self.stopped.iter().find(|stop| stop.shard == shard);
        let known = last_used(self, shard).map(|known| known.epoch);
        if epoch < newest || known.max(ordered.map(|stop| stop.epoch)) >= Some(epoch) {
            return Err(RejectCode::OtherEpoch);
        }
        once(checked)?;
        beacon.require_stopped(proof)?;
        self.stopped.retain(|stop| stop.shard != shard);
        self.stopped.push(proof.stop);
        self.change_peers();
        Ok(())
    }

    /// What was prepared with what the chain knew of other shards is to be looked at again.
    fn change_peers(&mut self) {
        let changes = changes_of_peers(self);
        self.write(piece::PEERS, &(changes + 1));
    }

    /// The next committee, if the record names it.
    fn successor(&self, key: &ShardKey) -> Option<Successor> {
        let next: Committee = self.read(piece::SUCCESSOR)?;
        (next.hash() == key.committee)
            .then(|| self.enthroned(next))
            .flatten()
    }

    fn enthroned(&self, next: Committee) -> Option<Successor> {
        let ceremony: Ceremony = self.read(piece::CEREMONY)?;
        Some(Successor {
            committee: next.starting(self.start),
            rules: lowest_of(&ceremony),
        })
    }

    /// The next committee, whatever the beacon says.
    #[cfg(feature = "test-utils")]
    pub(crate) fn hasty_successor(&self) -> Option<Successor> {
        self.enthroned(self.read(piece::SUCCESSOR)?)
    }
}

/// The newest record that the chain has ordered, with what it says of this shard.
#[must_use]
pub fn newest(pieces: &dyn Pieces) -> Option<EpochProof> {
    EpochProof::from_bytes(&pieces.piece(piece::RECORD)?).ok()
}

/// What vouches for the key of this chain's committee of an epoch, if that was a fresh one.
#[must_use]
pub fn vouched(pieces: &dyn Pieces, epoch: Epoch) -> Option<EpochProof> {
    EpochProof::from_bytes(&pieces.piece(piece::term(epoch))?).ok()
}

/// The fresh key that another shard speaks with, as far as the chain has heard of one.
#[must_use]
pub fn peer(pieces: &dyn Pieces, shard: ShardId) -> Option<ShardKey> {
    ShardKey::from_bytes(&pieces.piece(piece::peer(shard))?).ok()
}

/// How far this shard has used the certificates of another one that has stopped, and of which committees it takes nothing more.
#[must_use]
pub fn last_used(pieces: &dyn Pieces, shard: ShardId) -> Option<LastUsed> {
    LastUsed::from_bytes(&pieces.piece(LastUsed::piece(shard))?).ok()
}

/// Whether another shard has stopped, and the chain has heard of no later key of it.
#[must_use]
pub fn is_stopped(pieces: &dyn Pieces, shard: ShardId) -> bool {
    let last = last_used(pieces, shard);
    last.is_some_and(|last| peer(pieces, shard).is_none_or(|key| key.epoch <= last.epoch))
}

/// How often the chain has heard of a stop, or of a fresh key.
pub(crate) fn changes_of_peers(pieces: &dyn Pieces) -> u64 {
    let changes = pieces.piece(piece::PEERS);
    let changes = changes.and_then(|bytes| u64::from_bytes(&bytes).ok());
    changes.unwrap_or(0)
}

/// What headers name of records.
pub(crate) fn named(state: &Snapshot) -> EpochRecordHash {
    let head = state.rules().beacon().zip(newest(state));
    let head = head.and_then(|(beacon, record)| beacon.head(&record).ok());
    head.map_or(EpochRecordHash::ZERO, |head| head.hash())
}

/// Whether the next commit orders records, and the committee's term ends with one.
#[must_use]
pub fn are_ordered(state: &Snapshot) -> bool {
    state.rules().beacon().is_some() && state.rules_number() >= Consent::ASKED_FROM
}
