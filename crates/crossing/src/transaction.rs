//! Atomic transactions: what they say (SH14).

use quorate_types::{
    AccountId, AssetId, Blake3, ChainId, CodecError, Decode, DomainTag, Encode, Epoch, Hash32,
    IdentityKey, IdentitySignature, PagedSet, Reader, ShardId, codec_struct, encode_list,
    require_ascending,
};

use crate::limits::{
    CANCEL_KEYS_MAX, LEGS_MAX, OPERATION_BYTES_MAX, PARTICIPANTS_MAX, SHARDS_MAX, SIGNATURES_MAX,
};

/// The shard of the beacon. It alone may decide a transaction that it has no legs in.
pub const BEACON: ShardId = ShardId(0);

/// What all shards have in common.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Network {
    /// The beacon's chain, which names the network.
    pub chain: ChainId,
    /// How many shards there are, the beacon included: 0 to `shards - 1`.
    pub shards: u32,
    /// Whether one of them is a market, and all know what is said to markets alone.
    pub has_market: bool,
}

impl Network {
    /// What shards have in common by a genesis.
    #[must_use]
    pub fn of(network: &quorate_types::Network) -> Self {
        let count = u32::try_from(network.shards.len()).unwrap_or(u32::MAX);
        Self {
            chain: network.id(),
            // The beacon's number counts, whether anybody answers to it or not.
            shards: count.saturating_add(1),
            has_market: network.markets().next().is_some(),
        }
    }

    /// Whether there is such a shard.
    #[must_use]
    pub const fn has(&self, shard: ShardId) -> bool {
        shard.0 < self.shards && shard.0 < SHARDS_MAX
    }
}

/// Hash of an atomic transaction's unsigned encoding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AtomicId(pub Hash32);

impl Encode for AtomicId {
    fn encode(&self, out: &mut Vec<u8>) {
        self.0.encode(out);
    }
}

impl Decode for AtomicId {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Decode::decode(reader).map(Self)
    }
}

/// What an account pays. It names the owner and not the account, so that the signature can be checked anywhere.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DebitLeg {
    /// The account's owner, who signs.
    pub owner: IdentityKey,
    /// The account's sub-account number.
    pub sub: u32,
    /// What is paid.
    pub asset: AssetId,
    /// Atoms, at least 1.
    pub amount: u128,
}
codec_struct!(DebitLeg {
    owner,
    sub,
    asset,
    amount
});

impl DebitLeg {
    /// The account that pays.
    #[must_use]
    pub fn account(&self) -> AccountId {
        AccountId::derive(&self.owner, self.sub)
    }
}

/// What an account is paid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CreditLeg {
    /// The account that is paid.
    pub account: AccountId,
    /// What it is paid.
    pub asset: AssetId,
    /// Atoms, at least 1.
    pub amount: u128,
}
codec_struct!(CreditLeg {
    account,
    asset,
    amount
});

/// A shard's part of an atomic transaction.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Participant {
    /// The shard.
    pub shard: ShardId,
    /// What its accounts pay, strictly ascending by owner, sub-account and asset.
    pub debits: Vec<DebitLeg>,
    /// What its accounts are paid, strictly ascending by account and asset.
    pub credits: Vec<CreditLeg>,
}

impl Participant {
    /// What a vote says that it was about: BLAKE3 of the shard and its legs.
    #[must_use]
    pub fn legs_digest(&self) -> Hash32 {
        let hash = Blake3::new(DomainTag::AtomicLegs).chain(self.to_bytes());
        Hash32(hash.finish())
    }

    /// Whether the shard votes, if it is not the decider: it has something to lose.
    #[must_use]
    pub const fn votes(&self) -> bool {
        !self.debits.is_empty()
    }
}

impl Encode for Participant {
    fn encode(&self, out: &mut Vec<u8>) {
        self.shard.encode(out);
        encode_list(&self.debits, out);
        encode_list(&self.credits, out);
    }
}

impl Decode for Participant {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self {
            shard: Decode::decode(reader)?,
            debits: reader.list("debits", LEGS_MAX)?,
            credits: reader.list("credits", LEGS_MAX)?,
        })
    }
}

/// Somebody whose account a market's operation is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Party {
    /// The account's owner, who signs.
    pub owner: IdentityKey,
    /// The account's sub-account number.
    pub sub: u32,
}
codec_struct!(Party { owner, sub });

impl Party {
    /// The account.
    #[must_use]
    pub fn account(&self) -> AccountId {
        AccountId::derive(&self.owner, self.sub)
    }
}

/// What a market does when all legs happen, and not otherwise. Its owners sign the transaction and nothing else, so that it is good
/// for nothing without the payments.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Operation {
    /// Between whom, in the order that the body gives a meaning.
    pub parties: [Party; 2],
    /// Canonical `Joint` of `quorate-settlement`.
    pub body: Vec<u8>,
}

impl Encode for Operation {
    fn encode(&self, out: &mut Vec<u8>) {
        for party in &self.parties {
            party.encode(out);
        }
        encode_list(&self.body, out);
    }
}

impl Decode for Operation {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        let parties = [Decode::decode(reader)?, Decode::decode(reader)?];
        let length = reader.count("operation", OPERATION_BYTES_MAX)?;
        let body = reader.take(length)?.to_vec();
        Ok(Self { parties, body })
    }
}

/// Legs on several shards of which all happen or none.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AtomicTransaction {
    /// The network that it is for.
    pub chain: ChainId,
    /// The shard whose log decides: one of the participants, or the beacon.
    pub decider: ShardId,
    /// Chosen by the client, so that the same legs can be wanted twice.
    pub nonce: u64,
    /// The last epoch in which it can be prepared and committed.
    pub expiry: Epoch,
    /// Who may cancel it, strictly ascending.
    pub cancel_keys: Vec<IdentityKey>,
    /// The legs, strictly ascending by shard.
    pub participants: Vec<Participant>,
    /// What the decider does besides, if it is a market: the payments are for this.
    pub operation: Option<Operation>,
}

impl AtomicTransaction {
    /// The version of the encoding.
    pub const VERSION: u16 = 1;
    /// The version of the encoding with a market's operation.
    pub const VERSION_WITH_OPERATION: u16 = 2;

    /// The transaction's id, and what its signatures sign.
    #[must_use]
    pub fn id(&self) -> AtomicId {
        let hash = Blake3::new(DomainTag::AtomicId).chain(self.to_bytes());
        AtomicId(Hash32(hash.finish()))
    }

    /// The part of a shard.
    #[must_use]
    pub fn participant(&self, shard: ShardId) -> Option<&Participant> {
        let mut participants = self.participants.iter();
        participants.find(|participant| participant.shard == shard)
    }

    /// Shards that must vote YES, ascending.
    pub fn voters(&self) -> impl Iterator<Item = &Participant> {
        let decider = self.decider;
        let participants = self.participants.iter();
        participants.filter(move |participant| participant.shard != decider && participant.votes())
    }

    /// The owners of all debited accounts, and of those that the operation is about, ascending: those who sign.
    #[must_use]
    pub fn owners(&self) -> PagedSet<IdentityKey> {
        let debits = self.participants.iter().flat_map(|part| &part.debits);
        let parties = self.operation.iter().flat_map(|of| &of.parties);
        let owners = debits.map(|debit| debit.owner);
        owners.chain(parties.map(|party| party.owner)).collect()
    }
}

impl Encode for AtomicTransaction {
    fn encode(&self, out: &mut Vec<u8>) {
        let version = match self.operation {
            None => Self::VERSION,
            Some(_) => Self::VERSION_WITH_OPERATION,
        };
        version.encode(out);
        self.chain.encode(out);
        self.decider.encode(out);
        self.nonce.encode(out);
        self.expiry.encode(out);
        encode_list(&self.cancel_keys, out);
        encode_list(&self.participants, out);
        if let Some(operation) = &self.operation {
            operation.encode(out);
        }
    }
}

impl Decode for AtomicTransaction {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        let version = u16::decode(reader)?;
        let has_operation = version == Self::VERSION_WITH_OPERATION;
        if !has_operation && version != Self::VERSION {
            return Err(CodecError::Version {
                value: "atomic transaction",
                found: version,
                known: Self::VERSION_WITH_OPERATION,
            });
        }
        let transaction = Self {
            chain: Decode::decode(reader)?,
            decider: Decode::decode(reader)?,
            nonce: Decode::decode(reader)?,
            expiry: Decode::decode(reader)?,
            cancel_keys: reader.list("cancel keys", CANCEL_KEYS_MAX)?,
            participants: reader.list("participants", PARTICIPANTS_MAX)?,
            operation: if has_operation {
                Some(Decode::decode(reader)?)
            } else {
                None
            },
        };
        require_ascending(&transaction.cancel_keys, "cancel keys")?;
        Ok(transaction)
    }
}

/// An atomic transaction and its owners' signatures.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct SignedAtomic {
    /// What is signed.
    pub transaction: AtomicTransaction,
    /// Ed25519 over the id, one of each owner in [`AtomicTransaction::owners`], in that order.
    pub signatures: Vec<IdentitySignature>,
    id: AtomicId,
}

impl SignedAtomic {
    /// Puts a transaction and its signatures together.
    #[must_use]
    pub fn new(transaction: AtomicTransaction, signatures: Vec<IdentitySignature>) -> Self {
        let id = transaction.id();
        Self {
            transaction,
            signatures,
            id,
        }
    }

    /// The transaction's id, hashed once when this was made or decoded.
    #[must_use]
    pub const fn id(&self) -> AtomicId {
        self.id
    }
}

impl Encode for SignedAtomic {
    fn encode(&self, out: &mut Vec<u8>) {
        self.transaction.encode(out);
        encode_list(&self.signatures, out);
    }
}

impl Decode for SignedAtomic {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        let transaction = AtomicTransaction::decode(reader)?;
        let signatures = reader.list("signatures", SIGNATURES_MAX)?;
        Ok(Self::new(transaction, signatures))
    }
}

/// An order to the decider to abort a transaction. It carries the transaction, since the decider may not know it yet.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Cancel {
    /// What to cancel.
    pub signed: SignedAtomic,
    /// Who cancels: one of [`AtomicTransaction::cancel_keys`].
    pub key: IdentityKey,
    /// Ed25519 over the transaction's id, under a tag of its own.
    pub signature: IdentitySignature,
}
codec_struct!(Cancel {
    signed,
    key,
    signature
});
