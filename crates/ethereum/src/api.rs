//! What beacon nodes and execution nodes answer, as JSON has it, and what a client takes of that.
//!
//! | Answer | Asked of |
//! | --- | --- |
//! | [`LightClientBootstrap`] | `/eth/v1/beacon/light_client/bootstrap/ROOT` |
//! | [`LightClientUpdate`] | `/eth/v1/beacon/light_client/updates`, and `finality_update`, without a next committee |
//! | [`block_header`] | `eth_getBlockByHash` |
//! | [`AccountProof`] | `eth_getProof` |

pub(crate) mod block;
mod header;
mod text;

use alloc::vec::Vec;

use quorate_types::{EthereumForks, EthereumLayout, EthereumStart, Hash32};
use serde::{Deserialize, Serialize};

use crate::block::BlockHeader;
use crate::committee::{depth, root, siblings};
use crate::layout;
use crate::merkle;
use crate::update::{Absent, BeaconHeader, CommitteeProof, NextCommittee, Update};
use crate::vault::{Deposit, DepositProof, TrieNode};
pub use block::block_header;
pub use header::{ExecutionHeader, LightClientHeader, NodeHeader};
pub use text::{Bytes, Hex, Number};

/// An answer of a beacon node.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Answer<T> {
    /// What was asked for.
    pub data: T,
}

/// All keys of a sync committee.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SyncCommittee {
    /// The members' keys.
    pub pubkeys: Vec<Hex<48>>,
    /// Their sum.
    pub aggregate_pubkey: Hex<48>,
}

/// A block to start from, and who signs then.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct LightClientBootstrap {
    /// The block's header.
    pub header: LightClientHeader,
    /// The committee that sits.
    pub current_sync_committee: SyncCommittee,
    /// Its path in the header's state.
    pub current_sync_committee_branch: Vec<Hex<32>>,
}

/// What a sync committee signed.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct LightClientUpdate {
    /// The header that was signed.
    pub attested_header: LightClientHeader,
    /// The committee of the next period, in answers that are about one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_sync_committee: Option<SyncCommittee>,
    /// Its path in the signed header's state.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub next_sync_committee_branch: Vec<Hex<32>>,
    /// The newest final header.
    pub finalized_header: LightClientHeader,
    /// Its path in the signed header's state.
    pub finality_branch: Vec<Hex<32>>,
    /// Who signed.
    pub sync_aggregate: SyncAggregate,
    /// When.
    pub signature_slot: Number,
}

/// Signatures of a sync committee.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SyncAggregate {
    /// One bit for each member, the first one lowest.
    pub sync_committee_bits: Bytes,
    /// The sum of the signatures.
    pub sync_committee_signature: Hex<96>,
}

/// What `eth_getProof` says of an account.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct AccountProof {
    /// Nodes from the state's root down to the account.
    pub account_proof: Vec<Bytes>,
    /// One for each place that was asked for.
    pub storage_proof: Vec<StorageProof>,
}

/// What it says of one place.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct StorageProof {
    /// Nodes from the storage's root down to the place.
    pub proof: Vec<Bytes>,
}

/// Why an answer makes no update or proof.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ApiError {
    /// The committee has not as many members as the network's have.
    #[error("a committee of {found} members, where there are {expected}")]
    Members {
        /// How many there are.
        found: usize,
        /// How many there should be.
        expected: usize,
    },
    /// The header is another one than was asked for.
    #[error("the header is not the one that was asked for")]
    Header,
    /// The committee is not that of the header's state.
    #[error("the committee is not the one that the header's state has")]
    Committee,
    /// The header is of a fork that is not known.
    #[error("slot {slot} is of no fork that is known")]
    Fork {
        /// The header's slot.
        slot: u64,
    },
    /// An execution block whose fields do not give its hash.
    #[error(
        "the block's fields do not give its hash: the execution node is wrong, or of a fork that this program does not know"
    )]
    Block,
    /// A proof of other places than one was asked for.
    #[error("the proof is not about one place")]
    Places,
}

impl SyncCommittee {
    /// The committee's root.
    ///
    /// # Errors
    /// [`ApiError::Members`].
    pub fn root(&self, forks: &EthereumForks) -> Result<Hash32, ApiError> {
        let levels = self.levels(forks)?;
        Ok(root(&top(&levels), &self.aggregate_pubkey.0))
    }

    /// All levels of the tree over the keys.
    fn levels(&self, forks: &EthereumForks) -> Result<Vec<Vec<Hash32>>, ApiError> {
        let members = forks.preset.members();
        if self.pubkeys.len() != usize::from(members) {
            return Err(ApiError::Members {
                found: self.pubkeys.len(),
                expected: members.into(),
            });
        }
        let keys = self.pubkeys.iter().map(|key| merkle::key(&key.0));
        Ok(merkle::levels(&keys.collect::<Vec<_>>(), depth(members)))
    }

    /// What an update says of the committee whose members signed as these bits say.
    fn proof(&self, forks: &EthereumForks, bits: &[u8]) -> Result<CommitteeProof, ApiError> {
        let levels = self.levels(forks)?;
        let has_signed = |index: u16| {
            let byte = bits.get(usize::from(index / 8));
            byte.is_some_and(|byte| byte >> (index % 8) & 1 == 1)
        };
        let members = (0..).zip(&self.pubkeys);
        let absent = members.filter(|(index, _)| !has_signed(*index));
        let absent: Vec<_> = absent
            .map(|(index, key)| Absent { index, key: key.0 })
            .collect();
        let places: Vec<u16> = absent.iter().map(|absent| absent.index).collect();
        Ok(CommitteeProof {
            sum: self.aggregate_pubkey.0,
            keys: top(&levels),
            absent,
            siblings: if places.is_empty() {
                Vec::new()
            } else {
                siblings(&levels, &places)
            },
        })
    }
}

impl LightClientBootstrap {
    /// Where a client starts that trusts the block with this root.
    ///
    /// # Errors
    /// [`ApiError`], if this is about another block or committee.
    pub fn start(
        &self,
        forks: &EthereumForks,
        trusted: &Hash32,
    ) -> Result<EthereumStart, ApiError> {
        let header = BeaconHeader::from(&self.header.beacon);
        if header.root() != *trusted {
            return Err(ApiError::Header);
        }
        let slot = header.slot;
        let fork = forks.at(slot).ok_or(ApiError::Fork { slot })?;
        let place = layout::current_committee(fork.layout);
        let committee = self.current_sync_committee.root(forks)?;
        let path = hashes(&self.current_sync_committee_branch);
        let leads = merkle::root_of_path(&committee, &path, place.index) == header.state;
        if path.len() != place.depth || !leads {
            return Err(ApiError::Committee);
        }
        Ok(EthereumStart { slot, committee })
    }
}

impl LightClientUpdate {
    /// What a client takes of it, if `committee` is the one that signed. Whether it is true is for the client to say.
    ///
    /// # Errors
    /// [`ApiError::Members`], and [`ApiError::Fork`] for a final header that no known fork has.
    pub fn to_update(
        &self,
        forks: &EthereumForks,
        committee: &SyncCommittee,
    ) -> Result<Update, ApiError> {
        let next = self.next_sync_committee.as_ref();
        let next = next.map(|next| {
            Ok::<_, ApiError>(NextCommittee {
                root: next.root(forks)?,
                path: hashes(&self.next_sync_committee_branch),
            })
        });
        let slot = self.finalized_header.beacon.slot.0;
        let place = forks
            .at(slot)
            .map(|fork| layout::execution_block(fork.layout));
        let execution = place.and_then(|place| self.finalized_header.execution_block(place));
        let (execution_block, execution_path) = execution.ok_or(ApiError::Fork { slot })?;
        Ok(Update {
            attested: (&self.attested_header.beacon).into(),
            finalized: (&self.finalized_header.beacon).into(),
            finality_path: hashes(&self.finality_branch),
            execution_block,
            execution_path,
            signature_slot: self.signature_slot.0,
            signature: self.sync_aggregate.sync_committee_signature.0,
            committee: committee.proof(forks, &self.sync_aggregate.sync_committee_bits.0)?,
            next: next.transpose()?,
        })
    }
}

impl AccountProof {
    /// The proof of a deposit, if this is about the vault and the deposit's place, after the block that is final with a slot.
    ///
    /// # Errors
    /// [`ApiError::Places`].
    pub fn to_proof(
        &self,
        deposit: Deposit,
        slot: u64,
        header: BlockHeader,
    ) -> Result<DepositProof, ApiError> {
        let nodes = |nodes: &[Bytes]| nodes.iter().map(|node| TrieNode(node.0.clone())).collect();
        let [storage] = self.storage_proof.as_slice() else {
            return Err(ApiError::Places);
        };
        Ok(DepositProof {
            deposit,
            slot,
            header,
            account: nodes(&self.account_proof),
            storage: nodes(&storage.proof),
        })
    }
}

/// The root of a tree by its levels.
fn top(levels: &[Vec<Hash32>]) -> Hash32 {
    let root = levels.last().and_then(|level| level.first());
    root.copied().unwrap_or(Hash32::ZERO)
}

fn hashes(path: &[Hex<32>]) -> Vec<Hash32> {
    path.iter().map(|hash| Hash32(hash.0)).collect()
}

/// How a fork lays fields out, by the name that beacon nodes give it in their settings. None for one that is not known.
#[must_use]
pub fn layout_of(fork: &str) -> Option<EthereumLayout> {
    match fork {
        "CAPELLA" => Some(EthereumLayout::Capella),
        "DENEB" => Some(EthereumLayout::Deneb),
        "ELECTRA" | "FULU" => Some(EthereumLayout::Electra),
        "GLOAS" => Some(EthereumLayout::Gloas),
        _ => None,
    }
}
