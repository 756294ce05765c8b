//! What clients sign.

use alloc::boxed::Box;
use alloc::vec::Vec;

use crate::codec::{
    CodecError, Decode, Encode, Reader, codec_struct, decode_version, encode_list,
    require_ascending,
};
use crate::domain::DomainTag;
use crate::finality::Certificate;
use crate::hash::Blake3;
use crate::ids::{
    AccountId, AssetId, ChainId, Hash32, IdentityKey, IdentitySignature, Round, ShardId,
    TransactionId,
};
use crate::limits::{ACCESS_MAX, DEPENDENCIES_MAX, SIGNATURES_MAX, TRANSACTION_BYTES_MAX};

/// An operation on the ledger, before it is signed (SE2).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Transaction {
    /// The chain it is meant for.
    pub chain: ChainId,
    /// The shard it is meant for.
    pub shard: ShardId,
    /// What it does.
    pub body: Body,
    /// Every account it touches, ascending.
    pub access: Vec<AccountId>,
    /// What must be executed before it, ascending: without that it is rejected.
    pub dependencies: Vec<Predecessor>,
    /// Which of the signer's independent sequences it stands in.
    pub lane: u16,
    /// Its number in the lane: exactly the lane's next one.
    pub sequence: u64,
    /// Last leader round at which it may be executed.
    pub valid_until_round: Round,
    /// Most it may cost, in atoms of the fee asset.
    pub max_fee: u128,
}

/// Something that an account's owner signed, by its place in the account's sequences. The state alone tells whether it was
/// executed, applied or not: then the lane's next number is greater.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Predecessor {
    /// The account.
    pub account: AccountId,
    /// Which of its independent sequences.
    pub lane: u16,
    /// The number in it.
    pub sequence: u64,
}
codec_struct!(Predecessor {
    account,
    lane,
    sequence
});

/// The kinds of transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Body {
    /// Opens the account of `owner` and `sub`; signed by `owner`.
    CreateAccount {
        /// The key that will own the account.
        owner: IdentityKey,
        /// The sub-account number.
        sub: u32,
    },
    /// Moves free balance; signed by the owner of `from`.
    Transfer {
        /// The debited account.
        from: AccountId,
        /// The credited account.
        to: AccountId,
        /// The asset.
        asset: AssetId,
        /// How many atoms.
        amount: u128,
    },
    /// Moves free balance to an account on another shard; signed by the owner of `from`.
    Send {
        /// The debited account.
        from: AccountId,
        /// The other shard.
        destination: ShardId,
        /// The account to credit there.
        to: AccountId,
        /// The asset.
        asset: AssetId,
        /// How many atoms, at least 1.
        amount: u128,
        /// The client's own reference: it comes with the credit.
        reference: Hash32,
        /// Whether a market is to put it behind the account's positions. From rules 2 on, in networks with a market.
        post: bool,
    },
    /// Brings messages that another shard certified. Nobody signs it: see [`Transaction::delivery`].
    Deliver {
        /// The other shard's certificate.
        certificate: Box<Certificate>,
        /// Canonical `Bundle` of `quorate-crossing`: messages, proved under the certificate.
        bundle: Vec<u8>,
    },
    /// Submits an atomic transaction to this shard, which decides it or votes on it; signed by the owner of `from`, who pays
    /// the fee and need have no part in it.
    SubmitAtomic {
        /// The account that pays the fee.
        from: AccountId,
        /// Canonical `SignedAtomic` of `quorate-crossing`.
        atomic: Vec<u8>,
    },
    /// Orders the decider to abort an atomic transaction; signed by the owner of `from`, who pays the fee.
    CancelAtomic {
        /// The account that pays the fee.
        from: AccountId,
        /// Canonical `Cancel` of `quorate-crossing`.
        cancel: Vec<u8>,
    },
    /// The first payment to somebody: opens the account of `owner` and `sub`, and moves free balance to it; signed by the owner of
    /// `from`, who pays for the account. From rules 2 on.
    OpenAccount {
        /// The debited account.
        from: AccountId,
        /// The key that will own the account.
        owner: IdentityKey,
        /// The sub-account number.
        sub: u32,
        /// The asset.
        asset: AssetId,
        /// How many atoms.
        amount: u128,
    },
}

impl Body {
    /// The account whose sequence the transaction takes and whose owner signs it; none for a delivery.
    #[must_use]
    pub fn signer(&self) -> Option<AccountId> {
        match self {
            Self::CreateAccount { owner, sub } => Some(AccountId::derive(owner, *sub)),
            Self::Transfer { from, .. }
            | Self::Send { from, .. }
            | Self::SubmitAtomic { from, .. }
            | Self::CancelAtomic { from, .. }
            | Self::OpenAccount { from, .. } => Some(*from),
            Self::Deliver { .. } => None,
        }
    }

    /// Every account the operation touches, ascending and without duplicates; but not those that messages of other shards, or
    /// the legs of an atomic transaction, are about.
    #[must_use]
    pub fn touched(&self) -> Vec<AccountId> {
        let mut touched: Vec<AccountId> = self.signer().into_iter().collect();
        match self {
            Self::Transfer { to, .. } => touched.push(*to),
            Self::OpenAccount { owner, sub, .. } => touched.push(AccountId::derive(owner, *sub)),
            _ => {}
        }
        touched.sort_unstable();
        touched.dedup();
        touched
    }
}

impl Encode for Body {
    fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Self::CreateAccount { owner, sub } => {
                out.push(1);
                owner.encode(out);
                sub.encode(out);
            }
            Self::Transfer {
                from,
                to,
                asset,
                amount,
            } => {
                out.push(2);
                from.encode(out);
                to.encode(out);
                asset.encode(out);
                amount.encode(out);
            }
            Self::Send {
                from,
                destination,
                to,
                asset,
                amount,
                reference,
                post,
            } => {
                out.push(if *post { 8 } else { 3 });
                from.encode(out);
                destination.encode(out);
                to.encode(out);
                asset.encode(out);
                amount.encode(out);
                reference.encode(out);
            }
            Self::Deliver {
                certificate,
                bundle,
            } => {
                out.push(4);
                certificate.encode(out);
                encode_list(bundle, out);
            }
            Self::SubmitAtomic { from, atomic } => {
                out.push(5);
                from.encode(out);
                encode_list(atomic, out);
            }
            Self::CancelAtomic { from, cancel } => {
                out.push(6);
                from.encode(out);
                encode_list(cancel, out);
            }
            Self::OpenAccount {
                from,
                owner,
                sub,
                asset,
                amount,
            } => {
                out.push(7);
                from.encode(out);
                owner.encode(out);
                sub.encode(out);
                asset.encode(out);
                amount.encode(out);
            }
        }
    }
}

impl Decode for Body {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        match u8::decode(reader)? {
            1 => Ok(Self::CreateAccount {
                owner: Decode::decode(reader)?,
                sub: Decode::decode(reader)?,
            }),
            2 => Ok(Self::Transfer {
                from: Decode::decode(reader)?,
                to: Decode::decode(reader)?,
                asset: Decode::decode(reader)?,
                amount: Decode::decode(reader)?,
            }),
            kind @ (3 | 8) => Ok(Self::Send {
                from: Decode::decode(reader)?,
                destination: Decode::decode(reader)?,
                to: Decode::decode(reader)?,
                asset: Decode::decode(reader)?,
                amount: Decode::decode(reader)?,
                reference: Decode::decode(reader)?,
                post: kind == 8,
            }),
            4 => Ok(Self::Deliver {
                certificate: Box::new(Decode::decode(reader)?),
                bundle: bytes(reader, "bundle")?,
            }),
            5 => Ok(Self::SubmitAtomic {
                from: Decode::decode(reader)?,
                atomic: bytes(reader, "atomic transaction")?,
            }),
            6 => Ok(Self::CancelAtomic {
                from: Decode::decode(reader)?,
                cancel: bytes(reader, "cancel")?,
            }),
            7 => Ok(Self::OpenAccount {
                from: Decode::decode(reader)?,
                owner: Decode::decode(reader)?,
                sub: Decode::decode(reader)?,
                asset: Decode::decode(reader)?,
                amount: Decode::decode(reader)?,
            }),
            found => Err(CodecError::Variant {
                value: "transaction body",
                found,
            }),
        }
    }
}

fn bytes(reader: &mut Reader<'_>, field: &'static str) -> Result<Vec<u8>, CodecError> {
    let length = reader.count(field, TRANSACTION_BYTES_MAX)?;
    Ok(reader.take(length)?.to_vec())
}

impl Transaction {
    /// The version of the encoding.
    pub const VERSION: u16 = 1;

    /// What brings messages of another shard to `shard`. Nobody signs it, so it says nothing but what it brings: whoever carries
    /// the same messages under the same certificate makes the same transaction.
    #[must_use]
    pub fn delivery(
        chain: ChainId,
        shard: ShardId,
        certificate: Box<Certificate>,
        bundle: Vec<u8>,
    ) -> Self {
        Self {
            chain,
            shard,
            body: Body::Deliver {
                certificate,
                bundle,
            },
            access: Vec::new(),
            dependencies: Vec::new(),
            lane: 0,
            sequence: 0,
            valid_until_round: Round(u64::MAX),
            max_fee: 0,
        }
    }

    /// BLAKE3 of the canonical encoding: the transaction's id, and what its signatures sign.
    #[must_use]
    pub fn id(&self) -> TransactionId {
        TransactionId::of_bytes(&self.to_bytes())
    }
}

impl TransactionId {
    /// The id of a transaction with these unsigned bytes, and of whatever else is ordered in a transaction's place: a hash under
    /// its tag.
    #[must_use]
    pub fn of_bytes(unsigned: &[u8]) -> Self {
        Self(Blake3::of(DomainTag::TransactionId, unsigned))
    }
}

impl Encode for Transaction {
    fn encode(&self, out: &mut Vec<u8>) {
        Self::VERSION.encode(out);
        self.chain.encode(out);
        self.shard.encode(out);
        self.body.encode(out);
        encode_list(&self.access, out);
        encode_list(&self.dependencies, out);
        self.lane.encode(out);
        self.sequence.encode(out);
        self.valid_until_round.encode(out);
        self.max_fee.encode(out);
    }
}

impl Decode for Transaction {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        decode_version(reader, "transaction", Self::VERSION)?;
        let transaction = Self {
            chain: Decode::decode(reader)?,
            shard: Decode::decode(reader)?,
            body: Decode::decode(reader)?,
            access: reader.list("access list", ACCESS_MAX)?,
            dependencies: reader.list("dependencies", DEPENDENCIES_MAX)?,
            lane: Decode::decode(reader)?,
            sequence: Decode::decode(reader)?,
            valid_until_round: Decode::decode(reader)?,
            max_fee: Decode::decode(reader)?,
        };
        require_ascending(&transaction.access, "access list")?;
        require_ascending(&transaction.dependencies, "dependencies")?;
        Ok(transaction)
    }
}

/// One signature and the account key it is by.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeySignature {
    /// Which of the account's keys signed; 0 is the owner.
    pub key_index: u8,
    /// Ed25519 over the transaction's id.
    pub signature: IdentitySignature,
}
codec_struct!(KeySignature {
    key_index,
    signature
});

/// A transaction and its signatures, ascending by key index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SignedTransaction {
    /// What is signed.
    pub transaction: Transaction,
    /// By whom.
    pub signatures: Vec<KeySignature>,
    id: TransactionId,
}

impl SignedTransaction {
    /// Puts a transaction and its signatures together.
    #[must_use]
    pub fn new(transaction: Transaction, signatures: Vec<KeySignature>) -> Self {
        let id = transaction.id();
        Self {
            transaction,
            signatures,
            id,
        }
    }

    /// The transaction's id, hashed once when it was made or decoded.
    #[must_use]
    pub const fn id(&self) -> TransactionId {
        self.id
    }
}

impl Encode for SignedTransaction {
    fn encode(&self, out: &mut Vec<u8>) {
        self.transaction.encode(out);
        encode_list(&self.signatures, out);
    }
}

impl Decode for SignedTransaction {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        let start = reader.clone();
        let transaction = Transaction::decode(reader)?;
        let length = reader.offset() - start.offset();
        let id = TransactionId::of_bytes(start.clone().take(length)?);
        let signatures: Vec<KeySignature> = reader.list("signatures", SIGNATURES_MAX)?;
        if !signatures
            .windows(2)
            .all(|pair| pair[0].key_index < pair[1].key_index)
        {
            return Err(CodecError::NotCanonical {
                field: "signatures",
            });
        }
        Ok(Self {
            transaction,
            signatures,
            id,
        })
    }
}
