//! Every value that crosses a boundary in Quorate, and its one canonical encoding.
//!
//! This crate says *what* is signed, hashed, stored and sent: identifiers, the [`Committee`] with its quorum
//! parameter, [`Block`]s of the DAG, [`SignedTransaction`]s, [`Receipt`]s, [`Header`]s, [`Certificate`]s and the
//! Merkle proofs that tie them together. It verifies hash paths; it checks no signature (see `quorate-crypto` and
//! `quorate-light`), does no I/O, owns no clock and allocates only in proportion to bytes already received.
//!
//! Model: committees of 4 <= n <= 128 members, at most f = floor((n-1)/3) of them Byzantine, quorum q with
//! n-f <= q <= n.
//!
//! ```
//! use quorate_types::{Decode, Encode, Height};
//! let bytes = Height(7).to_bytes();
//! assert_eq!(bytes, 7u64.to_le_bytes());
//! assert_eq!(Height::from_bytes(&bytes), Ok(Height(7)));
//! ```
#![cfg_attr(not(feature = "std"), no_std)]
#![forbid(unsafe_code)]

extern crate alloc;

mod account;
mod beacon;
mod block;
mod codec;
mod commit;
mod committee;
mod domain;
mod duty;
mod epoch;
mod evidence;
mod finality;
mod genesis;
mod hash;
mod head;
mod ids;
mod losses;
mod market;
mod merkle;
mod mmr;
mod network;
mod next_committee;
mod paged;
mod proof_bundle;
mod randomness;
mod receipt;
mod sorted;
mod state_proof;
mod stop;
mod transaction;

pub use account::{Account, AccountLayout, AssetInfo, STATE_ACCOUNT, StateKey};
pub use beacon::{BeaconGenesis, BeaconRules, FirstCommittee, FirstValidator, Placement};
pub use block::{Block, BlockBuilder, BlockFormat, BlockRef, PayloadIter, SignedHead};
pub use codec::{
    CodecError, Decode, Encode, Reader, decode_flag, decode_map, decode_option, decode_version,
    encode_flag, encode_list, encode_map, encode_option, macros, require_ascending,
};
pub use commit::{Commit, blocks_root};
pub use committee::{Committee, CommitteeError, Member, TermStart};
pub use domain::DomainTag;
pub use duty::{Deal, Duty, Enrol, Ready, Seats};
pub use epoch::{
    EpochHead, EpochOrigin, EpochRecord, ShardKey, ShardKeyProof, SuccessionError, epoch_seed,
};
pub use evidence::Evidence;
pub use finality::{Certificate, FinalityShare, Header};
pub use genesis::{Allocation, Execution, Genesis, GenesisAsset, GenesisError, RuleParameters};
pub use hash::{Blake3, Sha256};
pub use head::{ContentField, ContentPath, HeadCertificate, HeaderHead};
pub use ids::{
    AccountId, AssetId, BlockId, CeremonyId, ChainId, CommitteeHash, DealingHash, EncryptionKey,
    Epoch, EpochRecordHash, EthereumAddress, FeedId, Hash32, HeaderHash, Height, IdentityKey,
    IdentitySignature, InstrumentId, KeyProof, RandomRound, Round, RulesNumber, ShardId, Signature,
    ThresholdKey, Timestamp, TransactionId, TranscriptHash, ValidatorIndex,
};
pub use losses::{Loss, Losses};
pub use market::{
    BalanceDelta, Bucket, BudgetKey, Collateral, EntryKey, EthereumFork, EthereumForks,
    EthereumGenesis, EthereumLayout, EthereumPreset, EthereumStart, GenesisCollateral, GenesisFeed,
    MarketEvent, MarketGenesis, MarketGenesisError, MarketParameters, OrdersKey,
};
pub use merkle::{MerklePath, MerkleProof, MerkleTree, merkle_root};
pub use mmr::{Mmr, MmrError, Peaks, RangeProof, STORED_LEVEL_MIN, Subtree, Subtrees};
pub use network::{Network, NetworkError, NetworkShard};
pub use next_committee::{Consent, Consenting, NextCommittee, Sitting};
pub use paged::{IntoPagedEntries, PagedEntries, PagedEntry, PagedMap, PagedSet};
pub use proof_bundle::{
    BeaconCertificate, Claim, EpochProof, KeySource, NewestHead, PastHead, ProofBundle,
};
pub use randomness::{RandomShare, Rounds};
pub use receipt::{Delta, Outcome, Receipt, RejectCode};
pub use sorted::{SortedEntry, SortedMap, SortedSet, search_sorted};
pub use state_proof::{
    EMPTY_STATE_ROOT, SparseLeaf, StateProof, StateProofError, internal_hash, leaf_hash,
    state_root_of,
};
pub use stop::{LastUsed, Stop, StopProof};
pub use transaction::{Body, KeySignature, Predecessor, SignedTransaction, Transaction};
pub mod limits;
