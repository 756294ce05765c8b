//! Decoding and verifying before a block's turn to be executed.

use quorate_types::{
    AccountId, Block, BlockId, Body, ChainId, Decode, Execution as Mode, IdentityKey, RejectCode,
    RulesNumber, SignedTransaction, TransactionId,
};

use crate::duties::epochs::changes_of_peers;
use crate::market::MarketBlock;
use crate::peers::Content;
use crate::rules::Rules;
use crate::signatures::{
    GROUP_SIGNED_MAX, are_all_signed_by, are_signed_by, is_signed_by, owner_of, until_false,
};
use crate::state::Snapshot;

/// A block's transactions, decoded and with their signatures verified where the owner was known.
///
/// Made from any snapshot of the chain, before or after the block is committed, on any thread; execution gives the same
/// result with it and without, if what [`PreparedBlock::authenticated`] was told is true.
#[derive(Clone, Debug)]
pub struct PreparedBlock {
    chain: ChainId,
    block: BlockId,
    /// Which keys of other shards it was prepared with: the number of their changes.
    keys: u64,
    /// Under which rules: they say what is a transaction.
    rules: RulesNumber,
    pub(crate) payload: Payload,
}

/// A block's transactions, by what the chain does with them.
#[derive(Clone, Debug)]
pub(crate) enum Payload {
    Transactions(Vec<Item>),
    Operations(MarketBlock),
}

/// A transaction that is well-formed and has one signature by key 0 unless it is a delivery; or the receipt's facts about one whose
/// form alone condemns it.
pub(crate) type Item = Result<Formed, (TransactionId, RejectCode)>;

#[derive(Clone, Debug)]
pub(crate) struct Formed {
    pub(crate) signed: SignedTransaction,
    /// What it holds besides its own fields, once somebody has looked.
    pub(crate) content: Option<Result<Content, RejectCode>>,
    pub(crate) verified: Option<Verdict>,
}

/// What a block has shown of its author so far. An honest one takes only what it has verified, so that from rules 2 on nothing of a
/// block counts after the first false signature or certificate: nobody has to look for all that is false in junk.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Conduct {
    rules: RulesNumber,
    certificates: usize,
    is_false: bool,
}

impl Conduct {
    pub(crate) const fn new(rules: RulesNumber) -> Self {
        Self {
            rules,
            certificates: 0,
            is_false: false,
        }
    }

    /// Whether to look at what comes next in the block.
    pub(crate) fn require(&mut self, has_certificate: bool) -> Result<(), RejectCode> {
        if self.is_false {
            return Err(RejectCode::FalseBlock);
        }
        self.certificates += usize::from(has_certificate);
        if has_certificate && self.certificates > GROUP_SIGNED_MAX && self.rules >= RulesNumber(2) {
            return Err(RejectCode::TooManyGroupSigned);
        }
        Ok(())
    }

    /// Takes note of what was found of signatures and certificates.
    pub(crate) fn note<T>(&mut self, found: &Result<T, RejectCode>) {
        let is_false = matches!(
            found,
            Err(RejectCode::BadSignature | RejectCode::BundleProof | RejectCode::AtomicForm)
        );
        self.is_false |= is_false && self.rules >= RulesNumber(2);
    }
}

/// What verifying under one key gave. Says nothing about other keys.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Verdict {
    owner: IdentityKey,
    valid: bool,
}

impl Formed {
    pub(crate) const fn has_certificate(&self) -> bool {
        matches!(self.signed.transaction.body, Body::Deliver { .. })
    }

    /// What it holds, if nothing before it in its block was false and it is not itself.
    pub(crate) fn look(&self, conduct: &mut Conduct) -> Result<&Content, RejectCode> {
        conduct.require(self.has_certificate())?;
        // Whoever prepared the block has looked at all up to the first that is false.
        let found = self.content.as_ref().ok_or(RejectCode::FalseBlock)?;
        let found = found.as_ref().map_err(|code| *code);
        conduct.note(&found);
        found
    }
}

impl PreparedBlock {
    /// Prepares a block. Empty on a chain that does not execute what it orders.
    #[must_use]
    pub fn new(block: &Block, snapshot: &Snapshot) -> Self {
        Self::with(block, snapshot, verify)
    }

    /// [`PreparedBlock::new`] of each block, with one check for all signatures of transfers: each of a thousand costs less than
    /// each of a dozen. If one is false, that check was in vain.
    #[must_use]
    pub fn together(blocks: &[&Block], snapshot: &Snapshot) -> Vec<Self> {
        let unverified = |block: &&Block| Self::with(block, snapshot, |_, _| ());
        let mut prepared: Vec<Self> = blocks.iter().map(unverified).collect();
        let all = prepared.iter_mut().flat_map(Self::items);
        let (known, verdicts) = signers(all, snapshot);
        if are_all_signed_by(&known, snapshot.rules().known_keys()) {
            for (verified, (_, owner)) in verdicts.into_iter().zip(known) {
                *verified = Some(Verdict { owner, valid: true });
            }
        } else {
            for block in &mut prepared {
                verify(block.items(), snapshot);
            }
        }
        prepared
    }

    /// Whether the signature of a transfer was found false. No honest member makes such a block.
    #[must_use]
    pub fn has_false_signature(&self) -> bool {
        let Payload::Transactions(items) = &self.payload else {
            return false;
        };
        let mut verdicts = items.iter().flatten().filter_map(|formed| formed.verified);
        verdicts.any(|verdict| !verdict.valid)
    }

    fn items(&mut self) -> &mut [Item] {
        match &mut self.payload {
            Payload::Transactions(items) => items,
            Payload::Operations(_) => &mut [],
        }
    }

    /// Prepares a block of transfers that this validator made of transactions that it had [authenticated](crate::Authenticated)
    /// itself: their signatures are not verified again. Operations of a market are.
    #[must_use]
    pub fn authenticated(block: &Block, snapshot: &Snapshot) -> Self {
        Self::with(block, snapshot, |items, snapshot| {
            for formed in items.iter_mut().flatten() {
                let owner = owner_of(snapshot, &formed.signed);
                formed.verified = owner.map(|owner| Verdict { owner, valid: true });
            }
        })
    }

    fn with(
        block: &Block,
        snapshot: &Snapshot,
        verify: impl FnOnce(&mut [Item], &Snapshot),
    ) -> Self {
        let rules = snapshot.rules();
        let payload = match (rules.mode(), rules.market()) {
            (Mode::Market, Some(market)) => {
                Payload::Operations(MarketBlock::new(block, snapshot, market))
            }
            (Mode::Ledger, _) => {
                let number = snapshot.rules_number();
                let decoded = block.payload().map(|bytes| decode(bytes, rules, number));
                let mut items: Vec<Item> = decoded.collect();
                prepare(&mut items, snapshot, verify);
                Payload::Transactions(items)
            }
            (Mode::Opaque | Mode::Market | Mode::Beacon, _) => Payload::Transactions(Vec::new()),
        };
        Self {
            chain: rules.chain(),
            block: block.reference().id,
            keys: changes_of_peers(snapshot),
            rules: snapshot.rules_number(),
            payload,
        }
    }

    /// Whether this is a preparation of `block` that holds over a state of its chain.
    pub(crate) fn is_of(&self, block: &BlockId, state: &Snapshot) -> bool {
        self.block == *block
            && self.chain == state.rules().chain()
            && self.keys == changes_of_peers(state)
            && self.rules == state.rules_number()
    }

    /// The block.
    #[must_use]
    pub const fn block(&self) -> BlockId {
        self.block
    }
}

impl Verdict {
    /// Whether `signed` is signed by `owner`, verified now unless that was done before.
    pub(crate) fn settle(
        verified: Option<Self>,
        signed: &SignedTransaction,
        owner: &IdentityKey,
    ) -> bool {
        match verified {
            Some(verdict) if verdict.owner == *owner => verdict.valid,
            _ => is_signed_by(signed, owner),
        }
    }
}

pub(crate) fn decode(bytes: &[u8], rules: &Rules, number: RulesNumber) -> Item {
    let signed = SignedTransaction::from_bytes(bytes).ok();
    let Some(signed) = signed.filter(|signed| is_known(&signed.transaction.body, number)) else {
        return Err((TransactionId::of_bytes(bytes), RejectCode::BadEncoding));
    };
    match rules.check_form(&signed) {
        Ok(()) => Ok(Formed {
            signed,
            content: None,
            verified: None,
        }),
        Err(code) => Err((signed.id(), code)),
    }
}

/// Whether the rules of this number have such transactions.
pub(crate) fn is_known(body: &Body, number: RulesNumber) -> bool {
    let is_later = matches!(
        body,
        Body::OpenAccount { .. } | Body::Send { post: true, .. }
    );
    !is_later || number >= RulesNumber(2)
}

/// Checks what a block's transactions hold, and who signed them, as far as they may count.
pub(crate) fn prepare(
    items: &mut [Item],
    snapshot: &Snapshot,
    verify: impl FnOnce(&mut [Item], &Snapshot),
) {
    let worthy = look_into(items, snapshot);
    verify(&mut items[..worthy], snapshot);
}

/// The key that must have signed a transaction, as far as the snapshot tells.
pub(crate) fn signer_of(snapshot: &Snapshot, signed: &SignedTransaction) -> Option<IdentityKey> {
    if snapshot.rules().market().is_some() {
        return snapshot.market_owner(&signed.transaction.body.signer()?);
    }
    owner_of(snapshot, signed)
}

/// Checks what transactions hold, as far as they may count, and says how many do.
fn look_into(items: &mut [Item], snapshot: &Snapshot) -> usize {
    let mut conduct = Conduct::new(snapshot.rules_number());
    for (place, item) in items.iter_mut().enumerate() {
        let Ok(formed) = item else { continue };
        match conduct.require(formed.has_certificate()) {
            Ok(()) => {
                let content = snapshot.rules().check_content(&formed.signed, snapshot);
                conduct.note(&content);
                formed.content = Some(content);
            }
            Err(RejectCode::FalseBlock) => return place,
            Err(_) => {}
        }
    }
    items.len()
}

/// A transaction, and the key that must have signed it.
type Claim<'a> = (&'a SignedTransaction, IdentityKey);

/// Transactions whose signers are known, and where the verdict on each belongs.
fn signers<'a>(
    items: impl Iterator<Item = &'a mut Item>,
    snapshot: &Snapshot,
) -> (Vec<Claim<'a>>, Vec<&'a mut Option<Verdict>>) {
    // Neighbours are often of one account, which is then looked up once.
    let mut last: Option<(AccountId, IdentityKey)> = None;
    let known = items.flatten().filter_map(|formed| {
        // What nobody has looked into does not count.
        formed.content.as_ref()?;
        let account = formed.signed.transaction.body.signer()?;
        let owner = match last {
            Some((before, owner)) if before == account => owner,
            _ => signer_of(snapshot, &formed.signed)?,
        };
        // An account that is to be created may never be there.
        let is_there = !matches!(formed.signed.transaction.body, Body::CreateAccount { .. });
        last = is_there.then_some((account, owner));
        Some(((&formed.signed, owner), &mut formed.verified))
    });
    known.unzip()
}

/// Verifies signatures; from rules 2 on, up to the first that is false.
pub(crate) fn verify(items: &mut [Item], snapshot: &Snapshot) {
    let (known, verdicts) = signers(items.iter_mut(), snapshot);
    let are_signed = |items: &[_]| are_signed_by(items, snapshot.rules().known_keys());
    let valid = if snapshot.rules_number() < RulesNumber(2) {
        are_signed(&known)
    } else {
        until_false(&known, are_signed)
    };
    for ((verified, (_, owner)), valid) in verdicts.into_iter().zip(known).zip(valid) {
        *verified = Some(Verdict { owner, valid });
    }
}
