//! Seeded values of every type that has a canonical encoding.

mod beacon;
mod blocks;
mod chain;
mod crossing;
mod market;
mod plain;
mod proofs;
mod transactions;

use std::collections::BTreeSet;
use std::fmt::Debug;

use quorate_types::{CodecError, Decode, Encode};

pub(crate) use beacon::BeaconChain;
pub(crate) use blocks::{HeadedBlock, WholeBlock};
pub(crate) use crossing::{BoundGenesis, CrossingBody, CrossingKey, HeldAccount, LaterBody};
pub(crate) use market::{MarketChain, VaultMarket};
pub(crate) use transactions::AccountInBlocks;

const BLOCKS_BYTES: usize = 1024;
/// Elements of a long list that are drawn.
const DRAWN_MAX: usize = 4096;

/// Bytes that depend on a label and a number alone, for ever: BLAKE3's extended output.
pub(crate) struct Source {
    output: blake3::OutputReader,
    /// The output's last blocks, and how much of them is used: it makes a whole block for every read.
    blocks: [u8; BLOCKS_BYTES],
    used: usize,
    /// Whether lists are as long as whoever makes them may make them.
    fills: bool,
}

impl Source {
    pub(crate) fn new(label: &str, seed: u64) -> Self {
        let mut hasher = blake3::Hasher::new();
        hasher.update(label.as_bytes()).update(&seed.to_le_bytes());
        Self {
            output: hasher.finalize_xof(),
            blocks: [0; BLOCKS_BYTES],
            used: BLOCKS_BYTES,
            fills: false,
        }
    }

    /// Makes the largest value of each type.
    pub(crate) fn largest(label: &str, seed: u64) -> Self {
        Self {
            fills: true,
            ..Self::new(label, seed)
        }
    }

    fn fill(&mut self, mut bytes: &mut [u8]) {
        while bytes.len() > BLOCKS_BYTES - self.used {
            let (first, rest) = bytes.split_at_mut(BLOCKS_BYTES - self.used);
            first.copy_from_slice(&self.blocks[self.used..]);
            self.output.fill(&mut self.blocks);
            (bytes, self.used) = (rest, 0);
        }
        let end = self.used + bytes.len();
        bytes.copy_from_slice(&self.blocks[self.used..end]);
        self.used = end;
    }

    pub(crate) fn bytes<const N: usize>(&mut self) -> [u8; N] {
        let mut bytes = [0; N];
        self.fill(&mut bytes);
        bytes
    }

    pub(crate) fn vec(&mut self, length: u64) -> Vec<u8> {
        let mut bytes = vec![0; usize::try_from(length).unwrap()];
        self.fill(&mut bytes);
        bytes
    }

    /// A number below `limit`, nearly uniform.
    pub(crate) fn below(&mut self, limit: u64) -> u64 {
        u64::from_le_bytes(self.bytes()) % limit
    }

    /// Small, extreme or any: what breaks integer codecs.
    fn wide(&mut self) -> u128 {
        match self.below(4) {
            0 => u128::from(self.below(4)),
            1 => u128::MAX - u128::from(self.below(4)),
            2 => u128::from(self.below(1 << 32)),
            _ => u128::from_le_bytes(self.bytes()),
        }
    }

    /// How long a list is: usually at most `usual`, and `limit` if lists are filled.
    fn length(&mut self, usual: u64, limit: u32) -> u64 {
        let drawn = self.below(usual + 1);
        if self.fills { u64::from(limit) } else { drawn }
    }

    fn list<T: Generate>(&mut self, usual: u64, limit: u32) -> Vec<T> {
        (0..self.length(usual, limit))
            .map(|_| T::generate(self))
            .collect()
    }

    /// A list whose limit is very high, and whose elements may be alike: a long one repeats its beginning.
    fn long_list<T: Generate + Copy>(&mut self, usual: u64, limit: u32) -> Vec<T> {
        let length = usize::try_from(self.length(usual, limit)).unwrap();
        let first: Vec<T> = (0..length.min(DRAWN_MAX))
            .map(|_| T::generate(self))
            .collect();
        let mut list = first.repeat(length.div_ceil(DRAWN_MAX));
        list.truncate(length);
        list
    }

    fn ascending<T: Generate + Ord>(&mut self, usual: u64, limit: u32) -> Vec<T> {
        let set: BTreeSet<T> = self.list(usual, limit).into_iter().collect();
        set.into_iter().collect()
    }
}

/// A type that can be made from a source.
pub(crate) trait Generate: Sized {
    fn generate(source: &mut Source) -> Self;
}

/// A type with one canonical encoding, whichever way it is spelled.
pub(crate) trait Canonical: Generate + PartialEq + Debug {
    fn encoded(&self) -> Vec<u8>;
    fn decoded(bytes: &[u8]) -> Result<Self, CodecError>;
}

impl<T: Generate + Encode + Decode + PartialEq + Debug> Canonical for T {
    fn encoded(&self) -> Vec<u8> {
        self.to_bytes()
    }
    fn decoded(bytes: &[u8]) -> Result<Self, CodecError> {
        Self::from_bytes(bytes)
    }
}

/// Calls a macro with every type that [`Canonical`] covers.
macro_rules! for_each_type {
    ($apply:ident) => {
        $apply! {
            u8, u16, u32, u64, u128, i64, i128,
            Round, Height, Epoch, ShardId, ValidatorIndex, AssetId, Timestamp,
            Hash32, ChainId, BlockId, TransactionId, AccountId, HeaderHash, CommitteeHash,
            IdentityKey, IdentitySignature, Signature, ThresholdKey, EncryptionKey, KeyProof,
            CeremonyId, DealingHash, TranscriptHash, EpochRecordHash,
            ShardKey, EpochOrigin, EpochHead, EpochRecord, ShardKeyProof, BeaconCertificate, EpochProof,
            HeaderHead, ContentPath, HeadCertificate, MerklePath, Claim, KeySource, NewestHead, ProofBundle,
            Account, Allocation, AssetInfo, BlockRef, Body, Certificate, Committee, Delta, Execution,
            AccountInBlocks, HeldAccount, BoundGenesis, CrossingBody, LaterBody, CrossingKey, Network, BeaconChain,
            FinalityShare, Genesis, GenesisAsset, Header, KeySignature, Member, MerkleProof, Outcome, Peaks,
            BalanceDelta, Collateral, EntryKey, GenesisFeed, MarketChain, MarketEvent, MarketGenesis, MarketParameters,
            EthereumAddress, EthereumGenesis, VaultMarket,
            RangeProof, Receipt, RuleParameters, SignedHead, SignedTransaction, StateKey, StateProof, Transaction,
        }
    };
}
pub(crate) use for_each_type;
