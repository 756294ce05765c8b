//! Why something said of Ethereum is refused.

/// Why an update is refused. The client is as it was.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UpdateError {
    /// Too few members signed.
    #[error("{signed} of {members} members signed, and two thirds must")]
    TooFew {
        /// How many did.
        signed: usize,
        /// How many there are.
        members: usize,
    },
    /// What is signed comes after its signature, or is older than what it finalises.
    #[error("its slots are not in order")]
    Slots,
    /// No known fork, or proofs that are laid out as under another one.
    #[error("slot {slot} is of a fork that is not known, or proved as under another one")]
    Fork {
        /// The slot.
        slot: u64,
    },
    /// Neither a newer final header nor a committee that was missing.
    #[error("it says nothing new")]
    Known,
    /// Signed by a committee that no update has proved yet.
    #[error(
        "the committee of period {period} is not known: an update of the period before comes first"
    )]
    MissingCommittee {
        /// When the committee sits.
        period: u64,
    },
    /// Keys that are not those of the committee that sits.
    #[error("the keys are not those of the committee that sits")]
    Committee,
    /// The header that should be final is not what the signed one calls so.
    #[error("the signed header does not call the other one final")]
    NotFinal,
    /// The execution block is not that of the final header.
    #[error("the execution block is not that of the final header")]
    Execution,
    /// A next committee that the signed header's state does not have, that is not final yet, or another one than is known.
    #[error("nothing final proves the next committee")]
    NextCommittee,
    /// The signature is not that of the members who are not absent: under the fork of its slot, over this header.
    #[error("the committee's signature does not verify")]
    Signature,
}

/// Why a deposit is refused. The client is as it was.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DepositError {
    /// It was taken before.
    #[error("deposit {number} was credited before")]
    Done {
        /// Its number.
        number: u64,
    },
    /// The proof stands under a block that is not known to be final, or so old that it was forgotten.
    #[error("the block of slot {slot} is not final, or forgotten: prove it under a newer one")]
    Block {
        /// The slot of the block.
        slot: u64,
    },
    /// The header is not that of the final block.
    #[error("the header is not that of the final block")]
    Header,
    /// The state has no such vault, or the proof is about another contract.
    #[error("the proof is not about the vault")]
    Vault,
    /// The vault has no such deposit under this number.
    #[error("the vault has no such deposit")]
    Unknown,
    /// It was made, and others before it were not taken yet.
    #[error("deposit {next} comes first")]
    Early {
        /// The number that is next.
        next: u64,
    },
}
