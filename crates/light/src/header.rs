//! What follows from a verified header.

use quorate_types::{
    Account, AccountId, AssetId, AssetInfo, Encode, EntryKey, Header, HeaderHash, Losses,
    MerkleProof, Receipt, RulesNumber, StateKey, StateProof,
};

use crate::error::{Input, LightError};

/// A header that a committee certified, itself or through a certified successor.
///
/// Only verification makes one, so holding one is the proof.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VerifiedHeader {
    header: Header,
    hash: HeaderHash,
}

impl VerifiedHeader {
    /// For callers that have just verified `header`, whose hash is `hash`.
    pub(crate) const fn trusted(header: Header, hash: HeaderHash) -> Self {
        Self { header, hash }
    }

    /// The header.
    #[must_use]
    pub const fn header(&self) -> &Header {
        &self.header
    }

    /// The header's hash.
    #[must_use]
    pub const fn hash(&self) -> HeaderHash {
        self.hash
    }

    /// Walks down the chain of hashes: `headers` are encoded headers, the first the one just below this, each next
    /// one a height lower. Gives the last of them, or this header itself if there are none. Takes hashes alone,
    /// and no pairing.
    ///
    /// # Errors
    /// [`LightError::Malformed`], [`LightError::BrokenChain`], and, for a chain that no honest committee makes,
    /// [`LightError::WrongChain`], [`LightError::WrongShard`], [`LightError::WrongEpoch`], [`LightError::NotConsecutive`].
    pub fn verify_ancestor<T: AsRef<[u8]>>(
        &self,
        headers: impl IntoIterator<Item = T>,
    ) -> Result<Self, LightError> {
        let mut lowest = self.clone();
        for (position, bytes) in headers.into_iter().enumerate() {
            lowest = lowest.verify_previous(position, bytes.as_ref())?;
        }
        Ok(lowest)
    }

    fn verify_previous(&self, position: usize, bytes: &[u8]) -> Result<Self, LightError> {
        let header: Header = Input::Header(position).decode(bytes)?;
        let found = header.hash();
        if found != self.header.previous {
            return Err(LightError::BrokenChain {
                position,
                expected: self.header.previous,
                found,
            });
        }
        if header.chain != self.header.chain {
            return Err(LightError::WrongChain {
                expected: self.header.chain,
                found: header.chain,
            });
        }
        if header.shard != self.header.shard {
            return Err(LightError::WrongShard {
                expected: self.header.shard,
                found: header.shard,
            });
        }
        if header.epoch > self.header.epoch {
            return Err(LightError::WrongEpoch {
                expected: self.header.epoch,
                found: header.epoch,
            });
        }
        if header.height.0.checked_add(1) != Some(self.header.height.0) {
            return Err(LightError::NotConsecutive {
                position,
                successor: self.header.height,
                found: header.height,
            });
        }
        Ok(Self::trusted(header, found))
    }

    /// Checks that an encoded [`Receipt`] is among those of this height. The position that the proof claims is not
    /// proved: the root does not bind the number of receipts.
    ///
    /// A transaction can be ordered several times and has a receipt for each. At most one says that it was applied, so one that says
    /// "rejected" does not show that nothing came of it.
    ///
    /// # Errors
    /// [`LightError::Malformed`], [`LightError::ReceiptNotIncluded`].
    pub fn verify_receipt(&self, receipt: &[u8], proof: &[u8]) -> Result<Receipt, LightError> {
        let decoded = Input::Receipt.decode(receipt)?;
        let proof: MerkleProof = Input::MerkleProof.decode(proof)?;
        if proof.verifies(&self.header.receipts_root, receipt) {
            Ok(decoded)
        } else {
            Err(LightError::ReceiptNotIncluded)
        }
    }

    /// Checks that `account`, an encoded [`Account`], is what the state holds under `id` after this height.
    ///
    /// # Errors
    /// [`LightError::Malformed`], [`LightError::State`], [`LightError::WrongAccount`].
    pub fn verify_account(
        &self,
        id: &AccountId,
        account: &[u8],
        proof: &[u8],
    ) -> Result<Account, LightError> {
        let decoded: Account = Input::Account.decode(account)?;
        self.verify_present(&StateKey::Account(*id), account, proof)?;
        let found = decoded.id();
        if found != *id {
            return Err(LightError::WrongAccount {
                expected: *id,
                found,
            });
        }
        Ok(decoded)
    }

    /// Checks that there is no account `id` after this height, on a chain whose state is accounts: a market keeps them elsewhere, and
    /// this says nothing about it.
    ///
    /// # Errors
    /// [`LightError::Malformed`], [`LightError::State`].
    pub fn verify_absent_account(&self, id: &AccountId, proof: &[u8]) -> Result<(), LightError> {
        self.verify_absent(&StateKey::Account(*id), proof)
    }

    /// Checks that `asset`, an encoded [`AssetInfo`], is what the state holds about asset `id` after this height.
    ///
    /// # Errors
    /// [`LightError::Malformed`], [`LightError::State`].
    pub fn verify_asset(
        &self,
        id: AssetId,
        asset: &[u8],
        proof: &[u8],
    ) -> Result<AssetInfo, LightError> {
        let decoded = Input::Asset.decode(asset)?;
        self.verify_present(&StateKey::Asset(id), asset, proof)?;
        Ok(decoded)
    }

    /// Checks that `value` is what the state holds of a market under `key` after this height. What it says is for
    /// `quorate-settlement` to decode.
    ///
    /// # Errors
    /// [`LightError::Malformed`], [`LightError::State`].
    pub fn verify_entry(
        &self,
        key: &EntryKey,
        value: &[u8],
        proof: &[u8],
    ) -> Result<(), LightError> {
        self.verify_present(&StateKey::Market(*key), value, proof)
    }

    /// Checks that the state holds nothing of a market under `key` after this height.
    ///
    /// # Errors
    /// [`LightError::Malformed`], [`LightError::State`].
    pub fn verify_absent_entry(&self, key: &EntryKey, proof: &[u8]) -> Result<(), LightError> {
        self.verify_absent(&StateKey::Market(*key), proof)
    }

    /// Checks that the chain lives under the rules of this number after this height.
    ///
    /// # Errors
    /// [`LightError::Malformed`], [`LightError::State`].
    pub fn verify_rules(&self, rules: RulesNumber, proof: &[u8]) -> Result<(), LightError> {
        match rules {
            RulesNumber::FIRST => self.verify_absent(&StateKey::Rules, proof),
            later => self.verify_present(&StateKey::Rules, &later.to_bytes(), proof),
        }
    }

    /// Checks that these are all [`Losses`] that the shard knows of after this height. With them [`Losses::void_above`] tells whether a
    /// header of this epoch or an earlier one counts.
    ///
    /// # Errors
    /// [`LightError::Malformed`], [`LightError::State`].
    pub fn verify_losses(&self, losses: &Losses, proof: &[u8]) -> Result<(), LightError> {
        match losses.all() {
            [] => self.verify_absent(&StateKey::LOSSES, proof),
            _ => self.verify_present(&StateKey::LOSSES, &losses.to_bytes(), proof),
        }
    }

    fn verify_absent(&self, key: &StateKey, proof: &[u8]) -> Result<(), LightError> {
        let proof: StateProof = Input::StateProof.decode(proof)?;
        Ok(proof.verify_absent(&self.header.state_root, &key.hash())?)
    }

    fn verify_present(&self, key: &StateKey, value: &[u8], proof: &[u8]) -> Result<(), LightError> {
        let proof: StateProof = Input::StateProof.decode(proof)?;
        Ok(proof.verify_present(&self.header.state_root, &key.hash(), value)?)
    }
}
