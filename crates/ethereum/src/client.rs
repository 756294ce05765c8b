//! What is known of Ethereum, and how it grows.

use alloc::vec::Vec;

use quorate_types::{
    CodecError, Decode, Encode, EthereumAddress, EthereumForks, EthereumStart, Hash32, Reader,
    codec_struct, decode_option, decode_version, encode_list, encode_option,
};

use crate::claim::Claim;
use crate::error::{DepositError, UpdateError};
use crate::limits::BLOCKS_MAX;
use crate::trie::{storage_root, stored_word};
use crate::update::Update;
use crate::vault::{Deposit, DepositProof};

/// An execution block that is final.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FinalBlock {
    /// Slot of the beacon block that it is final with.
    pub slot: u64,
    /// Its hash.
    pub hash: Hash32,
}
codec_struct!(FinalBlock { slot, hash });

/// All that is remembered of Ethereum: 700 bytes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Client {
    /// Slot of the newest final header.
    slot: u64,
    /// The period that `sitting` is of.
    period: u64,
    /// Root of that period's committee.
    sitting: Hash32,
    /// Root of the next one's, once it is proved.
    next: Option<Hash32>,
    /// Execution blocks of the newest final headers, ascending.
    blocks: Vec<FinalBlock>,
    /// How many deposits were taken.
    deposits: u64,
}

/// What an update brings that is new.
struct News {
    /// Whether its final header is newer.
    is_newer: bool,
    /// The period, and the committees of it and the one after.
    committees: (u64, Hash32, Option<Hash32>),
}

impl Client {
    /// The version of the encoding.
    pub const VERSION: u16 = 1;

    /// A client that believes in one committee.
    #[must_use]
    pub fn new(forks: &EthereumForks, start: &EthereumStart) -> Self {
        Self {
            slot: start.slot,
            period: forks.period(start.slot),
            sitting: start.committee,
            next: None,
            blocks: Vec::new(),
            deposits: 0,
        }
    }

    /// Slot of the newest final header.
    #[must_use]
    pub const fn slot(&self) -> u64 {
        self.slot
    }

    /// The first period whose committee no update has proved yet.
    #[must_use]
    pub fn missing_period(&self) -> u64 {
        self.period + 1 + u64::from(self.next.is_some())
    }

    /// The execution blocks that deposits may be proved under, ascending.
    #[must_use]
    pub fn blocks(&self) -> &[FinalBlock] {
        &self.blocks
    }

    /// How many deposits were taken: the next one's number.
    #[must_use]
    pub const fn deposits(&self) -> u64 {
        self.deposits
    }

    /// Takes an update: one pairing, if everything else is right.
    ///
    /// # Errors
    /// [`UpdateError`]; nothing has changed then.
    #[cfg(feature = "crypto")]
    pub fn advance(&mut self, forks: &EthereumForks, update: &Update) -> Result<(), UpdateError> {
        self.advance_with(forks, update, Claim::is_valid)
    }

    /// [`Client::advance`], with the signature judged by `is_signed`, which is asked last.
    ///
    /// # Errors
    /// As [`Client::advance`].
    pub fn advance_with(
        &mut self,
        forks: &EthereumForks,
        update: &Update,
        is_signed: impl FnOnce(&Claim) -> bool,
    ) -> Result<(), UpdateError> {
        update.check(forks)?;
        let sitting = self.committee_of(forks.period(update.signature_slot))?;
        let news = self.news(forks, update)?;
        if update.committee.root(forks.preset.members()) != Some(sitting) {
            return Err(UpdateError::Committee);
        }
        let slot = update.signature_slot;
        let claim = update.claim(forks).ok_or(UpdateError::Fork { slot })?;
        if !is_signed(&claim) {
            return Err(UpdateError::Signature);
        }

        (self.period, self.sitting, self.next) = news.committees;
        if news.is_newer {
            let slot = update.finalized.slot;
            self.slot = slot;
            if self.blocks.len() >= BLOCKS_MAX as usize {
                self.blocks.remove(0);
            }
            self.blocks.push(FinalBlock {
                slot,
                hash: update.execution_block,
            });
        }
        Ok(())
    }

    /// The root of a period's committee.
    fn committee_of(&self, period: u64) -> Result<Hash32, UpdateError> {
        match period.checked_sub(self.period) {
            None => Err(UpdateError::Known),
            Some(0) => Ok(self.sitting),
            Some(1) => self.next.ok_or(UpdateError::MissingCommittee { period }),
            Some(_) => Err(UpdateError::MissingCommittee {
                period: self.period + 1,
            }),
        }
    }

    /// What an update would bring if all of it is true.
    fn news(&self, forks: &EthereumForks, update: &Update) -> Result<News, UpdateError> {
        let of_final = forks.period(update.finalized.slot);
        // A state names the committee of the next period from the first slot of its own on. It is certain once that slot is final.
        let is_certain = forks.period(update.attested.slot) == of_final;
        let next = update.next.as_ref().map(|next| next.root);
        if next.is_some() && !is_certain {
            return Err(UpdateError::NextCommittee);
        }
        let committees = match (of_final.checked_sub(self.period), self.next) {
            (Some(1), Some(sitting)) => (of_final, sitting, next),
            (Some(0), known) => {
                if known.is_some() && next.is_some() && next != known {
                    return Err(UpdateError::NextCommittee);
                }
                (self.period, self.sitting, known.or(next))
            }
            _ => (self.period, self.sitting, self.next),
        };
        let is_newer = update.finalized.slot > self.slot;
        let is_new = is_newer || committees != (self.period, self.sitting, self.next);
        if is_new {
            Ok(News {
                is_newer,
                committees,
            })
        } else {
            Err(UpdateError::Known)
        }
    }

    /// Takes the next deposit out of `vault`, by hashes alone.
    ///
    /// # Errors
    /// [`DepositError`]; nothing has changed then. [`DepositError::Early`] says that all else is right.
    pub fn deposit(
        &mut self,
        vault: &EthereumAddress,
        proof: &DepositProof,
    ) -> Result<Deposit, DepositError> {
        let (deposit, slot) = (proof.deposit, proof.slot);
        let number = deposit.number;
        if number < self.deposits {
            return Err(DepositError::Done { number });
        }
        let block = self.blocks.iter().find(|block| block.slot == slot);
        let block = block.ok_or(DepositError::Block { slot })?;
        let state = proof
            .header
            .state()
            .filter(|_| proof.header.hash() == block.hash);
        let state = state.ok_or(DepositError::Header)?;
        let storage = storage_root(&state, vault, &proof.account);
        let storage = storage.map_err(|_| DepositError::Vault)?;
        let stored = stored_word(&storage, &Deposit::place(number), &proof.storage);
        if stored != Ok(deposit.hash()) {
            return Err(DepositError::Unknown);
        }
        if number > self.deposits {
            let next = self.deposits;
            return Err(DepositError::Early { next });
        }
        self.deposits = number.checked_add(1).ok_or(DepositError::Unknown)?;
        Ok(deposit)
    }
}

impl Encode for Client {
    fn encode(&self, out: &mut Vec<u8>) {
        Self::VERSION.encode(out);
        self.slot.encode(out);
        self.period.encode(out);
        self.sitting.encode(out);
        encode_option(self.next.as_ref(), out);
        encode_list(&self.blocks, out);
        self.deposits.encode(out);
    }
}

impl Decode for Client {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        decode_version(reader, "Ethereum's client", Self::VERSION)?;
        Ok(Self {
            slot: Decode::decode(reader)?,
            period: Decode::decode(reader)?,
            sitting: Decode::decode(reader)?,
            next: decode_option(reader, "next committee")?,
            blocks: reader.list("final blocks", BLOCKS_MAX)?,
            deposits: Decode::decode(reader)?,
        })
    }
}
