//! What tells a client of newer blocks.

use alloc::vec::Vec;

use quorate_types::{
    CodecError, Decode, Encode, EthereumForks, Hash32, Reader, codec_struct, decode_option,
    encode_list, encode_option,
};

use crate::claim::Claim;
use crate::error::UpdateError;
use crate::layout::{self, Place};
use crate::limits::{ABSENT_MAX, ABSENT_SIBLINGS_MAX, BRANCH_MAX};
use crate::merkle;

/// The domain of sync committees' signatures.
const DOMAIN_SYNC_COMMITTEE: [u8; 4] = [7, 0, 0, 0];

/// A beacon block's header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BeaconHeader {
    /// When it was proposed.
    pub slot: u64,
    /// By whom.
    pub proposer: u64,
    /// Root of the block before.
    pub parent: Hash32,
    /// Root of the beacon state.
    pub state: Hash32,
    /// Root of the block's body.
    pub body: Hash32,
}
codec_struct!(BeaconHeader {
    slot,
    proposer,
    parent,
    state,
    body
});

impl BeaconHeader {
    /// The block's root.
    #[must_use]
    pub fn root(&self) -> Hash32 {
        let none = merkle::pair(&Hash32::ZERO, &Hash32::ZERO);
        let first = merkle::pair(&merkle::number(self.slot), &merkle::number(self.proposer));
        let second = merkle::pair(&self.parent, &self.state);
        let third = merkle::pair(&self.body, &Hash32::ZERO);
        merkle::pair(&merkle::pair(&first, &second), &merkle::pair(&third, &none))
    }
}

/// A header that a sync committee signed, and what it proves. With everybody present it takes about 1 kB, with a next committee 1.2.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Update {
    /// The header that was signed.
    pub attested: BeaconHeader,
    /// The newest header that this one calls final.
    pub finalized: BeaconHeader,
    /// The path of that header's root in the signed one's state.
    pub finality_path: Vec<Hash32>,
    /// Hash of the newest execution block that is final with it.
    pub execution_block: Hash32,
    /// Its path in the final header's body.
    pub execution_path: Vec<Hash32>,
    /// When the committee signed: at least a slot later.
    pub signature_slot: u64,
    /// The signatures' sum.
    pub signature: [u8; 96],
    /// Who the committee is, and who of it did not sign.
    pub committee: CommitteeProof,
    /// Who signs in the period after the signed header's.
    pub next: Option<NextCommittee>,
}

/// A committee by the sum of its keys, and the keys of those who are to be taken off.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommitteeProof {
    /// The sum of all keys.
    pub sum: [u8; 48],
    /// Root of all keys.
    pub keys: Hash32,
    /// Who did not sign, ascending.
    pub absent: Vec<Absent>,
    /// What leads from their keys to the root, level by level.
    pub siblings: Vec<Hash32>,
}

/// A member who did not sign.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Absent {
    /// Its place in the committee.
    pub index: u16,
    /// Its key.
    pub key: [u8; 48],
}
codec_struct!(Absent { index, key });

/// A committee that will sit, by its root.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NextCommittee {
    /// The root.
    pub root: Hash32,
    /// Its path in the signed header's state.
    pub path: Vec<Hash32>,
}

impl Update {
    /// Checks all that takes neither a client nor a signature: how many signed, and that everything is in the signed header.
    pub(crate) fn check(&self, forks: &EthereumForks) -> Result<(), UpdateError> {
        let (attested, finalized) = (&self.attested, &self.finalized);
        let members = usize::from(forks.preset.members());
        let signed = members.saturating_sub(self.committee.absent.len());
        if 3 * signed < 2 * members {
            return Err(UpdateError::TooFew { signed, members });
        }
        if self.signature_slot <= attested.slot || attested.slot < finalized.slot {
            return Err(UpdateError::Slots);
        }
        let layout = |slot| {
            let fork = forks.at(slot).ok_or(UpdateError::Fork { slot })?;
            Ok(fork.layout)
        };
        let state = layout(attested.slot)?;
        let in_state = |leaf: &Hash32, path: &[Hash32], place, error| {
            require_path(leaf, path, place, (&attested.state, attested.slot), error)
        };
        in_state(
            &finalized.root(),
            &self.finality_path,
            layout::finalized(state),
            UpdateError::NotFinal,
        )?;
        if let Some(NextCommittee { root, path }) = &self.next {
            let place = layout::next_committee(state);
            in_state(root, path, place, UpdateError::NextCommittee)?;
        }
        require_path(
            &self.execution_block,
            &self.execution_path,
            layout::execution_block(layout(finalized.slot)?),
            (&finalized.body, finalized.slot),
            UpdateError::Execution,
        )
    }

    /// The signature, as the forks say that it was made; none before the first fork that is known.
    #[must_use]
    pub fn claim(&self, forks: &EthereumForks) -> Option<Claim> {
        let version = forks.at(self.signature_slot.checked_sub(1)?)?.version;
        let fork = merkle::pair(&merkle::short(&version), &forks.validators_root);
        let mut domain = Hash32::ZERO;
        domain.0[..4].copy_from_slice(&DOMAIN_SYNC_COMMITTEE);
        domain.0[4..].copy_from_slice(&fork.0[..28]);
        Some(Claim {
            sum: self.committee.sum,
            absent: self
                .committee
                .absent
                .iter()
                .map(|absent| absent.key)
                .collect(),
            message: merkle::pair(&self.attested.root(), &domain),
            signature: self.signature,
        })
    }
}

/// That a path leads from a leaf to the root of something in a block of this slot.
fn require_path(
    leaf: &Hash32,
    path: &[Hash32],
    place: Place,
    (root, slot): (&Hash32, u64),
    error: UpdateError,
) -> Result<(), UpdateError> {
    if path.len() != place.depth {
        return Err(UpdateError::Fork { slot });
    }
    if merkle::root_of_path(leaf, path, place.index) != *root {
        return Err(error);
    }
    Ok(())
}

impl Encode for CommitteeProof {
    fn encode(&self, out: &mut Vec<u8>) {
        self.sum.encode(out);
        self.keys.encode(out);
        encode_list(&self.absent, out);
        encode_list(&self.siblings, out);
    }
}

impl Decode for CommitteeProof {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        let proof = Self {
            sum: Decode::decode(reader)?,
            keys: Decode::decode(reader)?,
            absent: reader.list("absent members", ABSENT_MAX)?,
            siblings: reader.list("siblings of keys", ABSENT_SIBLINGS_MAX)?,
        };
        if proof
            .absent
            .windows(2)
            .all(|two| two[0].index < two[1].index)
        {
            Ok(proof)
        } else {
            let field = "absent members";
            Err(CodecError::NotCanonical { field })
        }
    }
}

impl Encode for NextCommittee {
    fn encode(&self, out: &mut Vec<u8>) {
        self.root.encode(out);
        encode_list(&self.path, out);
    }
}

impl Decode for NextCommittee {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self {
            root: Decode::decode(reader)?,
            path: reader.list("path of a committee", BRANCH_MAX)?,
        })
    }
}

impl Encode for Update {
    fn encode(&self, out: &mut Vec<u8>) {
        self.attested.encode(out);
        self.finalized.encode(out);
        encode_list(&self.finality_path, out);
        self.execution_block.encode(out);
        encode_list(&self.execution_path, out);
        self.signature_slot.encode(out);
        self.signature.encode(out);
        self.committee.encode(out);
        encode_option(self.next.as_ref(), out);
    }
}

impl Decode for Update {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self {
            attested: Decode::decode(reader)?,
            finalized: Decode::decode(reader)?,
            finality_path: reader.list("path of finality", BRANCH_MAX)?,
            execution_block: Decode::decode(reader)?,
            execution_path: reader.list("path of a block", BRANCH_MAX)?,
            signature_slot: Decode::decode(reader)?,
            signature: Decode::decode(reader)?,
            committee: Decode::decode(reader)?,
            next: decode_option(reader, "next committee")?,
        })
    }
}
