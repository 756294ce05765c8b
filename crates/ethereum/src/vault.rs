//! Deposits as the vault's contract keeps them, and their proofs.
//!
//! `QuorateVault` has an array of hashes in its first place of storage, one for each deposit, by number. The array's first element
//! stands under the hash of that place.

use alloc::vec::Vec;

use quorate_types::{
    AccountId, AssetId, CodecError, Decode, Encode, Hash32, IdentityKey, Reader, codec_struct,
    encode_list,
};
use sha3::{Digest, Keccak256};

use crate::block::BlockHeader;
use crate::limits::{TRIE_NODE_BYTES_MAX, TRIE_PATH_MAX};

/// Ethereum's hash of byte strings, one after another.
#[must_use]
pub fn keccak256(parts: &[&[u8]]) -> Hash32 {
    let mut hash = Keccak256::new();
    for part in parts {
        hash.update(part);
    }
    Hash32(hash.finalize().into())
}

/// What somebody paid into the vault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Deposit {
    /// Its number, without gaps.
    pub number: u64,
    /// Whose account gets it.
    pub owner: IdentityKey,
    /// Which of the owner's accounts.
    pub sub: u32,
    /// The asset, by the market's number.
    pub asset: AssetId,
    /// How many atoms.
    pub amount: u128,
}
codec_struct!(Deposit {
    number,
    owner,
    sub,
    asset,
    amount
});

impl Deposit {
    /// What the vault keeps of it.
    #[must_use]
    pub fn hash(&self) -> Hash32 {
        keccak256(&[
            &self.owner.0,
            &self.sub.to_be_bytes(),
            &self.asset.0.to_be_bytes(),
            &self.amount.to_be_bytes(),
        ])
    }

    /// Where the vault keeps it: the array's first element, and as many places on.
    #[must_use]
    pub fn place(number: u64) -> Hash32 {
        let mut place = keccak256(&[&[0; 32]]);
        let mut carry = u128::from(number);
        for byte in place.0.iter_mut().rev() {
            carry += u128::from(*byte);
            *byte = carry.to_le_bytes()[0];
            carry >>= 8;
        }
        place
    }

    /// The account that gets it.
    #[must_use]
    pub fn account(&self) -> AccountId {
        AccountId::derive(&self.owner, self.sub)
    }
}

/// A node of a trie, as Ethereum encodes it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TrieNode(pub Vec<u8>);

impl Encode for TrieNode {
    fn encode(&self, out: &mut Vec<u8>) {
        encode_list(&self.0, out);
    }
}

impl Decode for TrieNode {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        let length = reader.count("node of a trie", TRIE_NODE_BYTES_MAX)?;
        Ok(Self(reader.take(length)?.to_vec()))
    }
}

/// A deposit, and what shows that the vault has it after a final block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DepositProof {
    /// The deposit.
    pub deposit: Deposit,
    /// Slot of the beacon block that the execution block is final with.
    pub slot: u64,
    /// The execution block's header.
    pub header: BlockHeader,
    /// Nodes from its state's root down to the vault's account.
    pub account: Vec<TrieNode>,
    /// Nodes from the root of the vault's storage down to the deposit's place.
    pub storage: Vec<TrieNode>,
}

impl Encode for DepositProof {
    fn encode(&self, out: &mut Vec<u8>) {
        self.deposit.encode(out);
        self.slot.encode(out);
        self.header.encode(out);
        encode_list(&self.account, out);
        encode_list(&self.storage, out);
    }
}

impl Decode for DepositProof {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self {
            deposit: Decode::decode(reader)?,
            slot: Decode::decode(reader)?,
            header: Decode::decode(reader)?,
            account: reader.list("path of an account", TRIE_PATH_MAX)?,
            storage: reader.list("path in a storage", TRIE_PATH_MAX)?,
        })
    }
}
