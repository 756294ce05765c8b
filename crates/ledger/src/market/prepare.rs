//! Operations decoded and with their signatures verified before their turn.

use quorate_settlement::{
    Authenticator, Body, Cryptography, GroupClaim, OwnerClaim, SignedOperation,
};
use quorate_types::{
    Block, Decode, DomainTag, IdentityKey, IdentitySignature, RejectCode, RulesNumber, Signature,
    SignedTransaction, ThresholdKey, TransactionId,
};

use super::MarketRules;
use crate::prepare::Item;
use crate::rules::Rules;
use crate::signatures::{GROUP_SIGNED_MAX, are_valid, until_false};
use crate::state::Snapshot;

/// A key, the tag and the message that it should have signed, and the signature.
type Claim<'a> = (IdentityKey, DomainTag, &'a [u8], IdentitySignature);

/// What a block of a market holds: operations, and on a market among other shards transactions that concern these.
#[derive(Clone, Debug, Default)]
pub(crate) struct MarketBlock {
    /// For each in turn, whether it is an operation.
    pub(crate) order: Vec<bool>,
    pub(crate) operations: Vec<PreparedOperation>,
    pub(crate) transactions: Vec<Item>,
}

impl MarketBlock {
    /// Prepares a block.
    pub(crate) fn new(block: &Block, snapshot: &Snapshot, rules: &MarketRules) -> Self {
        let passing = |bytes: &[u8]| passing(bytes, snapshot.rules(), snapshot.rules_number());
        let mut prepared = Self::default();
        let mut operations = Vec::new();
        for bytes in block.payload() {
            let transaction = passing(bytes);
            prepared.order.push(transaction.is_none());
            match transaction {
                Some(transaction) => prepared.transactions.push(transaction),
                None => operations.push(bytes),
            }
        }
        prepared.operations = PreparedOperation::all(&operations, snapshot, rules);
        crate::prepare::prepare(&mut prepared.transactions, snapshot, crate::prepare::verify);
        prepared
    }
}

/// The transaction that these bytes are, if they are one that a market among other shards takes beside its operations. No operation is
/// one: it has up to two signers where a transaction has its kind, which is 3 or more for these.
pub(super) fn passing(bytes: &[u8], rules: &Rules, number: RulesNumber) -> Option<Item> {
    rules.peers()?;
    let signed = SignedTransaction::from_bytes(bytes).ok()?;
    let is_taken = matches!(
        signed.transaction.body,
        quorate_types::Body::Send { .. } | quorate_types::Body::Deliver { .. }
    );
    is_taken.then(|| crate::prepare::decode(bytes, rules, number))
}

/// One operation of a block, with the id that its receipt names.
#[derive(Clone, Debug)]
pub(crate) struct PreparedOperation {
    pub(crate) id: TransactionId,
    /// The code, if its form alone condemns it.
    pub(crate) content: Result<Prepared, RejectCode>,
}

/// An operation and the verdicts on those of its signatures whose keys were known.
#[derive(Clone, Debug)]
pub(crate) struct Prepared {
    signed: SignedOperation,
    owners: Vec<(OwnerClaim, bool)>,
    group: Option<(GroupClaim, bool)>,
    /// Of a sync committee of Ethereum. In blocks it is left to the operation's turn, which most of them do not live to see.
    attested: Option<(quorate_ethereum::Claim, bool)>,
}

impl PreparedOperation {
    /// Prepares a block's operations.
    fn all(operations: &[&[u8]], snapshot: &Snapshot, rules: &MarketRules) -> Vec<Self> {
        let number = snapshot.rules_number();
        let mut groups = 0;
        let decoded = operations.iter().map(|bytes| {
            let operation = Self::decode(bytes, rules, number);
            let is_group_signed = operation.content.as_ref();
            groups += usize::from(is_group_signed.is_ok_and(Prepared::is_group_signed));
            if groups > GROUP_SIGNED_MAX {
                let content = operation.content.and_then(|prepared| {
                    if prepared.is_group_signed() {
                        Err(RejectCode::TooManyGroupSigned)
                    } else {
                        Ok(prepared)
                    }
                });
                return Self {
                    content,
                    ..operation
                };
            }
            operation
        });
        let mut operations: Vec<Self> = decoded.collect();
        let is_first = number < RulesNumber(2);
        let are_valid = |claims: &[Claim<'_>]| are_valid(claims, snapshot.rules().known_keys());
        Self::verify_with(&mut operations, snapshot, rules, |claims| {
            if is_first {
                are_valid(claims)
            } else {
                until_false(claims, are_valid)
            }
        });
        operations
    }

    /// One operation, of which nothing is verified yet.
    pub(crate) fn decode(bytes: &[u8], rules: &MarketRules, number: RulesNumber) -> Self {
        let signed = SignedOperation::from_bytes(bytes).ok();
        let is_known = |of: &SignedOperation| {
            let body = &of.operation.body;
            // No chain can end a doubt: it would lock its money, and keep the account's fills from settling.
            let is_retired = number >= RulesNumber(2) && matches!(body, Body::CrossPrepare { .. });
            body.since() <= number
                && !is_retired
                && (rules.ethereum.is_some() || !body.is_of_ethereum())
        };
        let Some(signed) = signed.filter(is_known) else {
            return Self {
                id: TransactionId::of_bytes(bytes),
                content: Err(RejectCode::BadEncoding),
            };
        };
        let id = TransactionId(signed.operation.id().0);
        let content = check_form(&signed, rules).map(|()| Prepared {
            signed,
            owners: Vec::new(),
            group: None,
            attested: None,
        });
        Self { id, content }
    }

    /// Verifies the signatures of all whose keys the snapshot knows, owners' in one batch.
    pub(crate) fn verify(operations: &mut [Self], snapshot: &Snapshot, rules: &MarketRules) {
        Self::verify_with(operations, snapshot, rules, |claims| {
            are_valid(claims, snapshot.rules().known_keys())
        });
        for prepared in operations.iter_mut().flat_map(|of| &mut of.content) {
            let (Body::EthereumUpdate(update), Some(forks)) =
                (&prepared.signed.operation.body, &rules.ethereum)
            else {
                continue;
            };
            prepared.attested = update.claim(forks).map(|claim| {
                let is_valid = rules.cryptography.is_attested(&claim);
                (claim, is_valid)
            });
        }
    }

    /// The same with owners' signatures verified by `are_valid`, which may leave the last ones out.
    fn verify_with(
        operations: &mut [Self],
        snapshot: &Snapshot,
        rules: &MarketRules,
        are_valid: impl Fn(&[Claim<'_>]) -> Vec<bool>,
    ) {
        let mut counts = Vec::with_capacity(operations.len());
        let mut claims: Vec<OwnerClaim> = Vec::with_capacity(operations.len());
        for operation in operations.iter_mut() {
            let Ok(prepared) = &mut operation.content else {
                counts.push(0);
                continue;
            };
            let id = quorate_types::Hash32(operation.id.0);
            let owner = |account: &quorate_types::AccountId| snapshot.market_owner(account);
            let found = prepared.signed.owner_claims(id, owner);
            counts.push(found.len());
            claims.extend(found);
            let group = prepared
                .signed
                .group_claim(&rules.facts, |feed| rules.oracle(feed));
            prepared.group = group.map(|claim| {
                let (key, message) = (&claim.key, claim.message.as_slice());
                let is_valid = rules
                    .cryptography
                    .is_certified(key, message, &claim.signature);
                (claim, is_valid)
            });
        }
        let batch: Vec<Claim<'_>> = claims
            .iter()
            .map(|claim| {
                let message = claim.message.0.as_slice();
                (claim.key, claim.tag, message, claim.signature)
            })
            .collect();
        let valid = are_valid(&batch);
        let mut verdicts = claims.into_iter().zip(valid);
        for (operation, count) in operations.iter_mut().zip(counts) {
            if let Ok(prepared) = &mut operation.content {
                prepared.owners = verdicts.by_ref().take(count).collect();
            }
        }
    }
}

/// Chain, shard and number of signers, as the market checks them: what fails here need not have its signatures verified.
fn check_form(signed: &SignedOperation, rules: &MarketRules) -> Result<(), RejectCode> {
    let operation = &signed.operation;
    if operation.chain != rules.facts.chain {
        return Err(RejectCode::WrongChain);
    }
    if operation.shard != rules.facts.shard {
        return Err(RejectCode::WrongShard);
    }
    let signers = operation.body.signers();
    if operation.signers.len() != signers || signed.signatures.len() != signers {
        return Err(RejectCode::BadSignature);
    }
    Ok(())
}

impl Prepared {
    pub(crate) const fn signed(&self) -> &SignedOperation {
        &self.signed
    }

    pub(crate) const fn is_group_signed(&self) -> bool {
        self.signed.operation.body.is_group_signed()
    }

    /// What is wrong with its signatures, once they were verified: 2001 if somebody's account is not known, 3001 if a feed
    /// is not, 1002 if one is false.
    pub(crate) fn fault(&self) -> Option<RejectCode> {
        let orders = match &self.signed.operation.body {
            Body::FillBatch { fills, .. } => 2 * fills.len(),
            _ => 0,
        };
        if self.owners.len() < self.signed.signatures.len() + orders {
            return Some(RejectCode::NoAccount);
        }
        if self.group.is_none() && self.is_group_signed() {
            return Some(RejectCode::NoInstrument);
        }
        let owners = self.owners.iter().map(|(_, valid)| *valid);
        let group = self.group.iter().map(|(_, valid)| *valid);
        let attested = self.attested.iter().map(|(_, valid)| *valid);
        let all_good = owners.chain(group).chain(attested).all(|valid| valid);
        (!all_good).then_some(RejectCode::BadSignature)
    }

    pub(crate) const fn verified<'a>(&'a self, cryptography: &'a Cryptography) -> Verified<'a> {
        Verified {
            prepared: self,
            cryptography,
        }
    }
}

/// Answers from what was verified before, and verifies the rest.
pub(crate) struct Verified<'a> {
    prepared: &'a Prepared,
    cryptography: &'a Cryptography,
}

impl Authenticator for Verified<'_> {
    fn is_signed(
        &self,
        key: &IdentityKey,
        tag: DomainTag,
        message: &[u8],
        signature: &IdentitySignature,
    ) -> bool {
        let known = self.prepared.owners.iter().find(|(claim, _)| {
            claim.key == *key
                && claim.tag == tag
                && claim.message.0 == *message
                && claim.signature == *signature
        });
        match known {
            Some((_, valid)) => *valid,
            None => self.cryptography.is_signed(key, tag, message, signature),
        }
    }

    fn is_certified(&self, key: &ThresholdKey, message: &[u8], signature: &Signature) -> bool {
        match &self.prepared.group {
            Some((claim, valid))
                if claim.key == *key
                    && claim.message == message
                    && claim.signature == *signature =>
            {
                *valid
            }
            _ => self.cryptography.is_certified(key, message, signature),
        }
    }

    fn is_attested(&self, claim: &quorate_ethereum::Claim) -> bool {
        match &self.prepared.attested {
            Some((known, valid)) if known == claim => *valid,
            _ => self.cryptography.is_attested(claim),
        }
    }
}
