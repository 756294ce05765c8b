//! Vertices of the DAG.
//!
//! A block is kept as the bytes it was signed as; [`Block`] gives views into them, so a payload is copied once when
//! it is built and never again. The signature is over a hash of the encoding rather than the encoding itself, so that
//! a payload is hashed once, with the fastest hash at hand.
//!
//! From rules 2 on it is over a short [`SignedHead`], which shows what a block's author did without the block.

use alloc::vec::Vec;

use bytes::Bytes;

use crate::codec::{CodecError, Decode, Encode, Reader, codec_struct, decode_version, encode_list};
use crate::domain::DomainTag;
use crate::hash::Blake3;
use crate::ids::{
    BlockId, ChainId, Epoch, Hash32, IdentitySignature, Round, RulesNumber, ShardId, Signature,
    ValidatorIndex,
};
use crate::limits::{
    BLOCK_BYTES_MAX, COMMITTEE_MAX, PAYLOAD_BYTES_MAX, PAYLOAD_TRANSACTIONS_MAX,
    TRANSACTION_BYTES_MAX,
};
use crate::next_committee::NextCommittee;

/// Names one block: its slot and its id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct BlockRef {
    /// The round; first, so that references sort by round.
    pub round: Round,
    /// The author.
    pub author: ValidatorIndex,
    /// The block's id.
    pub id: BlockId,
}
codec_struct!(BlockRef { round, author, id });

impl BlockRef {
    /// The implicit block of `author` at round 0, which every validator holds.
    #[must_use]
    pub fn genesis(chain: &ChainId, shard: ShardId, epoch: Epoch, author: ValidatorIndex) -> Self {
        let id = Blake3::new(DomainTag::GenesisBlock)
            .chain(chain)
            .chain(shard.0.to_le_bytes())
            .chain(epoch.0.to_le_bytes())
            .chain(author.0.to_le_bytes())
            .finish();
        Self {
            round: Round(0),
            author,
            id: BlockId(id),
        }
    }
}

/// How a block is encoded, and what its signature is over. Its number is the encoding's version.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BlockFormat {
    /// Under rules 1: the digest is a hash of all that is signed.
    Whole = 1,
    /// From rules 2 on: it is the hash of a [`SignedHead`], with which the encoding begins.
    Headed = 2,
}

impl BlockFormat {
    /// That of all blocks of a term under these rules.
    #[must_use]
    pub fn under(rules: RulesNumber) -> Self {
        match rules {
            RulesNumber::FIRST => Self::Whole,
            _ => Self::Headed,
        }
    }

    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        match u16::decode(reader)? {
            1 => Ok(Self::Whole),
            2 => Ok(Self::Headed),
            found => Err(CodecError::Version {
                value: "block",
                found,
                known: 2,
            }),
        }
    }
}

/// What the author of a block signs from rules 2 on, with the signature. Two of one slot convict it, and so does a bad share of the
/// coin, whatever the blocks carry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SignedHead {
    /// The chain.
    pub chain: ChainId,
    /// The shard.
    pub shard: ShardId,
    /// The epoch.
    pub epoch: Epoch,
    /// The author.
    pub author: ValidatorIndex,
    /// The round.
    pub round: Round,
    /// The author's share of the coin of this round.
    pub coin_share: Signature,
    /// BLAKE3 of all else in the block: timestamp, parents and payload.
    pub body: Hash32,
    /// The author's Ed25519 signature over [`SignedHead::digest`].
    pub signature: IdentitySignature,
}

impl SignedHead {
    /// Bytes of a block before what [`SignedHead::body`] is the hash of.
    const IN_BLOCK: usize = 2 + 32 + 4 + 8 + 2 + 8 + Signature::LENGTH;

    fn encode_unsigned(&self, out: &mut Vec<u8>) {
        (BlockFormat::Headed as u16).encode(out);
        self.chain.encode(out);
        self.shard.encode(out);
        self.epoch.encode(out);
        self.author.encode(out);
        self.round.encode(out);
        self.coin_share.encode(out);
        self.body.encode(out);
    }

    /// What the author signs under [`DomainTag::BlockSignature`]: the digest of its block.
    #[must_use]
    pub fn digest(&self) -> [u8; 32] {
        let mut unsigned = Vec::with_capacity(Self::IN_BLOCK + self.body.0.len());
        self.encode_unsigned(&mut unsigned);
        Blake3::new(DomainTag::BlockDigest).chain(unsigned).finish()
    }

    /// The block's name.
    #[must_use]
    pub fn reference(&self) -> BlockRef {
        BlockRef {
            round: self.round,
            author: self.author,
            id: block_id(&self.digest(), &self.signature),
        }
    }
}

impl Encode for SignedHead {
    fn encode(&self, out: &mut Vec<u8>) {
        self.encode_unsigned(out);
        self.signature.encode(out);
    }
}

impl Decode for SignedHead {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        decode_version(reader, "block head", BlockFormat::Headed as u16)?;
        Ok(Self {
            chain: Decode::decode(reader)?,
            shard: Decode::decode(reader)?,
            epoch: Decode::decode(reader)?,
            author: Decode::decode(reader)?,
            round: Decode::decode(reader)?,
            coin_share: Decode::decode(reader)?,
            body: Decode::decode(reader)?,
            signature: Decode::decode(reader)?,
        })
    }
}

/// A signed block, decoded and bounded but not verified.
#[derive(Clone, PartialEq, Eq)]
pub struct Block {
    bytes: Bytes,
    reference: BlockRef,
    chain: ChainId,
    shard: ShardId,
    epoch: Epoch,
    timestamp_ms: u64,
    parents: Vec<BlockRef>,
    coin_share: Signature,
    hashed: Hashed,
    signature: IdentitySignature,
    transactions: u32,
    payload_start: usize,
    is_about_committee: bool,
}

impl core::fmt::Debug for Block {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Block")
            .field("reference", &self.reference)
            .field("parents", &self.parents)
            .field("transactions", &self.transactions)
            .finish_non_exhaustive()
    }
}

impl Block {
    /// Decodes a block that takes up all of `bytes` and keeps them. Checks form and bounds only: not the signature,
    /// not the committee, not the rules about parents.
    ///
    /// # Errors
    /// The bytes are no canonical block, or above a limit.
    pub fn decode(bytes: Bytes) -> Result<Self, CodecError> {
        Self::read(bytes, None)
    }

    /// `hashed`: the hashes of these bytes, where they are known.
    fn read(bytes: Bytes, hashed: Option<Hashed>) -> Result<Self, CodecError> {
        let length = bytes.len() as u64;
        if length > u64::from(BLOCK_BYTES_MAX) {
            return Err(CodecError::TooMany {
                field: "block bytes",
                count: length,
                limit: u64::from(BLOCK_BYTES_MAX),
            });
        }
        let mut reader = Reader::new(&bytes);
        let format = BlockFormat::decode(&mut reader)?;
        let chain = ChainId::decode(&mut reader)?;
        let shard = ShardId::decode(&mut reader)?;
        let epoch = Epoch::decode(&mut reader)?;
        let author = ValidatorIndex::decode(&mut reader)?;
        let round = Round::decode(&mut reader)?;
        let in_head = match format {
            BlockFormat::Whole => None,
            BlockFormat::Headed => Some(Signature::decode(&mut reader)?),
        };
        let timestamp_ms = u64::decode(&mut reader)?;
        let parents = reader.list("parents", u32::from(COMMITTEE_MAX))?;
        let coin_share = in_head.map_or_else(|| Signature::decode(&mut reader), Ok)?;
        let transactions = u32::decode(&mut reader)?;
        let payload_start = reader.offset();
        let is_about_committee = skip_payload(&mut reader, transactions)?;
        let hashed = hashed.unwrap_or_else(|| Hashed::new(format, &bytes[..reader.offset()]));
        let signature = IdentitySignature::decode(&mut reader)?;
        reader.finish()?;
        let id = block_id(&hashed.digest, &signature);
        Ok(Self {
            reference: BlockRef { round, author, id },
            chain,
            shard,
            epoch,
            timestamp_ms,
            parents,
            coin_share,
            hashed,
            signature,
            transactions,
            payload_start,
            is_about_committee,
            bytes,
        })
    }

    /// The round in a block's encoding, without a look at the rest: for bytes that were decoded before.
    ///
    /// # Errors
    /// The bytes do not begin as a block does.
    pub fn encoded_round(bytes: &[u8]) -> Result<Round, CodecError> {
        let mut reader = Reader::new(bytes);
        BlockFormat::decode(&mut reader)?;
        ChainId::decode(&mut reader)?;
        ShardId::decode(&mut reader)?;
        Epoch::decode(&mut reader)?;
        ValidatorIndex::decode(&mut reader)?;
        Round::decode(&mut reader)
    }

    /// The whole signed encoding.
    #[must_use]
    pub const fn bytes(&self) -> &Bytes {
        &self.bytes
    }
    /// The block's name.
    #[must_use]
    pub const fn reference(&self) -> BlockRef {
        self.reference
    }
    /// The author.
    #[must_use]
    pub const fn author(&self) -> ValidatorIndex {
        self.reference.author
    }
    /// The round.
    #[must_use]
    pub const fn round(&self) -> Round {
        self.reference.round
    }
    /// The chain it is meant for.
    #[must_use]
    pub const fn chain(&self) -> &ChainId {
        &self.chain
    }
    /// The shard it is meant for.
    #[must_use]
    pub const fn shard(&self) -> ShardId {
        self.shard
    }
    /// The epoch it is meant for.
    #[must_use]
    pub const fn epoch(&self) -> Epoch {
        self.epoch
    }
    /// When the author says it made the block, in milliseconds since the Unix epoch. No rule of agreement reads it.
    #[must_use]
    pub const fn timestamp_ms(&self) -> u64 {
        self.timestamp_ms
    }
    /// The parents, in the order in which the commit rule walks them: the author's own previous block first.
    #[must_use]
    pub fn parents(&self) -> &[BlockRef] {
        &self.parents
    }
    /// The author's share of the coin of this round.
    #[must_use]
    pub const fn coin_share(&self) -> &Signature {
        &self.coin_share
    }
    /// How it is encoded.
    #[must_use]
    pub const fn format(&self) -> BlockFormat {
        match self.hashed.body {
            None => BlockFormat::Whole,
            Some(_) => BlockFormat::Headed,
        }
    }
    /// What [`Block::signature`] signs under its tag.
    #[must_use]
    pub const fn digest(&self) -> &[u8; 32] {
        &self.hashed.digest
    }
    /// What the author signed, apart from the block; none under rules 1.
    #[must_use]
    pub fn head(&self) -> Option<SignedHead> {
        let body = self.hashed.body?;
        Some(SignedHead {
            chain: self.chain,
            shard: self.shard,
            epoch: self.epoch,
            author: self.reference.author,
            round: self.reference.round,
            coin_share: self.coin_share,
            body,
            signature: self.signature,
        })
    }
    /// The author's Ed25519 signature over the digest.
    #[must_use]
    pub const fn signature(&self) -> &IdentitySignature {
        &self.signature
    }
    /// How many transactions it carries.
    #[must_use]
    pub const fn transaction_count(&self) -> u32 {
        self.transactions
    }
    /// The transactions' bytes, in order.
    #[must_use]
    pub fn payload(&self) -> PayloadIter<'_> {
        PayloadIter {
            reader: Reader::new(&self.bytes[self.payload_start..]),
            left: self.transactions,
        }
    }
    /// The transactions that are [about the committee](NextCommittee::is_meant), each with its place in the payload. Few blocks
    /// have one, and the others are not read again.
    pub fn about_committee(&self) -> impl Iterator<Item = (usize, &[u8])> {
        let payload = self.is_about_committee.then(|| self.payload()).into_iter();
        let placed = payload.flatten().enumerate();
        placed.filter(|(_, bytes)| NextCommittee::is_meant(bytes))
    }
    /// Bytes of all transactions together, without their length fields.
    #[must_use]
    pub fn payload_bytes(&self) -> usize {
        let fields = self.transactions as usize * 4 + IdentitySignature::LENGTH;
        self.bytes.len() - self.payload_start - fields
    }
}

/// Walks over a payload and checks its bounds. Says whether a transaction is about the committee.
fn skip_payload(reader: &mut Reader<'_>, transactions: u32) -> Result<bool, CodecError> {
    if transactions > PAYLOAD_TRANSACTIONS_MAX {
        return Err(CodecError::TooMany {
            field: "transactions",
            count: u64::from(transactions),
            limit: u64::from(PAYLOAD_TRANSACTIONS_MAX),
        });
    }
    let (mut total, mut found) = (0u64, false);
    for _ in 0..transactions {
        let length = reader.count("transaction bytes", TRANSACTION_BYTES_MAX)?;
        found |= NextCommittee::is_meant(reader.take(length)?);
        total += length as u64;
    }
    if total > u64::from(PAYLOAD_BYTES_MAX) {
        return Err(CodecError::TooMany {
            field: "payload bytes",
            count: total,
            limit: u64::from(PAYLOAD_BYTES_MAX),
        });
    }
    Ok(found)
}

/// Hashes of what is signed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Hashed {
    digest: [u8; 32],
    /// That of all behind the head, if the block has one.
    body: Option<Hash32>,
}

impl Hashed {
    fn new(format: BlockFormat, unsigned: &[u8]) -> Self {
        let hash = |tag, bytes: &[u8]| Blake3::new(tag).chain(bytes);
        match format {
            BlockFormat::Whole => Self {
                digest: hash(DomainTag::BlockDigest, unsigned).finish(),
                body: None,
            },
            BlockFormat::Headed => {
                let (head, body) = unsigned.split_at(SignedHead::IN_BLOCK);
                let body = hash(DomainTag::BlockBody, body).finish();
                let digest = hash(DomainTag::BlockDigest, head).chain(body).finish();
                Self {
                    digest,
                    body: Some(Hash32(body)),
                }
            }
        }
    }
}

fn block_id(digest: &[u8; 32], signature: &IdentitySignature) -> BlockId {
    BlockId(
        Blake3::new(DomainTag::BlockId)
            .chain(digest)
            .chain(signature)
            .finish(),
    )
}

/// The transactions of a block, each as its bytes.
#[derive(Clone, Debug)]
pub struct PayloadIter<'a> {
    reader: Reader<'a>,
    left: u32,
}

impl<'a> Iterator for PayloadIter<'a> {
    type Item = &'a [u8];

    fn next(&mut self) -> Option<&'a [u8]> {
        self.left = self.left.checked_sub(1)?;
        let length =
            u32::decode(&mut self.reader).expect("bounds were checked when the block was decoded");
        let bytes = self.reader.take(length as usize);
        Some(bytes.expect("bounds were checked when the block was decoded"))
    }
}

/// Builds the unsigned encoding of a block, whose digest is then signed.
#[derive(Clone, Debug)]
pub struct BlockBuilder {
    unsigned: Vec<u8>,
    hashed: Hashed,
}

impl BlockBuilder {
    /// [`BlockBuilder::with_format`] under the first rules.
    #[expect(clippy::too_many_arguments, reason = "one for each field of the block")]
    #[must_use]
    pub fn new<'a>(
        chain: &ChainId,
        shard: ShardId,
        epoch: Epoch,
        author: ValidatorIndex,
        round: Round,
        timestamp_ms: u64,
        parents: &[BlockRef],
        coin_share: &Signature,
        payload: impl Iterator<Item = &'a [u8]> + Clone,
    ) -> Self {
        Self::with_format(
            BlockFormat::under(RulesNumber::FIRST),
            chain,
            shard,
            epoch,
            author,
            round,
            timestamp_ms,
            parents,
            coin_share,
            payload,
        )
    }

    /// Encodes all but the signature. `payload` yields the transactions' bytes; the caller keeps within
    /// [`crate::limits`], which decoding enforces.
    #[expect(clippy::too_many_arguments, reason = "one for each field of the block")]
    #[must_use]
    pub fn with_format<'a>(
        format: BlockFormat,
        chain: &ChainId,
        shard: ShardId,
        epoch: Epoch,
        author: ValidatorIndex,
        round: Round,
        timestamp_ms: u64,
        parents: &[BlockRef],
        coin_share: &Signature,
        payload: impl Iterator<Item = &'a [u8]> + Clone,
    ) -> Self {
        let (count, length) = payload
            .clone()
            .fold((0u32, 0usize), |(count, length), bytes| {
                (count + 1, length + 4 + bytes.len())
            });
        let mut unsigned =
            Vec::with_capacity(256 + parents.len() * 42 + length + IdentitySignature::LENGTH);
        (format as u16).encode(&mut unsigned);
        chain.encode(&mut unsigned);
        shard.encode(&mut unsigned);
        epoch.encode(&mut unsigned);
        author.encode(&mut unsigned);
        round.encode(&mut unsigned);
        if format == BlockFormat::Headed {
            coin_share.encode(&mut unsigned);
        }
        timestamp_ms.encode(&mut unsigned);
        encode_list(parents, &mut unsigned);
        if format == BlockFormat::Whole {
            coin_share.encode(&mut unsigned);
        }
        count.encode(&mut unsigned);
        for bytes in payload {
            let length = u32::try_from(bytes.len()).expect("a transaction is far below 4 GiB");
            length.encode(&mut unsigned);
            unsigned.extend_from_slice(bytes);
        }
        let hashed = Hashed::new(format, &unsigned);
        Self { unsigned, hashed }
    }

    /// What the author must sign, under [`DomainTag::BlockSignature`].
    #[must_use]
    pub const fn digest(&self) -> &[u8; 32] {
        &self.hashed.digest
    }

    /// Adds the signature.
    ///
    /// # Errors
    /// The block is above a limit.
    pub fn finish(self, signature: &IdentitySignature) -> Result<Block, CodecError> {
        let mut bytes = self.unsigned;
        signature.encode(&mut bytes);
        Block::read(bytes.into(), Some(self.hashed))
    }
}
