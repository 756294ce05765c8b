//! The operations of one step while they are put together.

use quorate_crypto::threshold::ShareSecret;
use quorate_types::{AccountId, DomainTag, IdentitySignature, InstrumentId, PagedMap, Signature};

use super::cast::Person;
use super::dice::Dice;
use super::{FEED, Generator};
use crate::applied::Context;
use crate::entity::{Account, FeedRound, Life};
use crate::market::Market;
use crate::operation::{Body, Operation, SignedOperation, Signer};

/// Rounds for which an operation is good.
const GOOD_FOR: u64 = 1_000;
/// Most that anybody pays in fees for one operation: 10,000 quote.
const FEE_MAX: u128 = 10_000_000_000;
/// Streams of a seed below this are for other things than steps.
const FIRST_STREAM: u64 = 16;

/// One step: the market as it is, and what was asked of it so far.
pub(super) struct Step<'a> {
    pub(super) generator: &'a Generator,
    pub(super) market: &'a mut Market,
    pub(super) context: Context,
    pub(super) dice: Dice,
    /// Instruments that can be traded now.
    pub(super) tradable: Vec<InstrumentId>,
    /// Next numbers of signers in this step.
    numbers: PagedMap<AccountId, u64>,
    operations: Vec<SignedOperation>,
    most: usize,
}

impl<'a> Step<'a> {
    pub(super) fn new(
        generator: &'a Generator,
        market: &'a mut Market,
        context: Context,
        most: usize,
    ) -> Self {
        let stream = context.round.0.saturating_add(FIRST_STREAM);
        let instruments = market.instruments().filter(|(id, instrument)| {
            let expiry_ms = instrument.contract.terms().expiry_ms();
            instrument.life == Life::Trading
                && expiry_ms.is_none_or(|expiry_ms| expiry_ms > context.now_ms)
                && market.mark_price(**id).is_ok()
        });
        Self {
            tradable: instruments.map(|(id, _)| *id).collect(),
            generator,
            market,
            context,
            dice: Dice::new(generator.seed, stream),
            numbers: PagedMap::new(),
            operations: Vec::new(),
            most,
        }
    }

    pub(super) fn finish(self) -> Vec<SignedOperation> {
        self.operations
    }

    /// How many operations still fit.
    pub(super) const fn room(&self) -> usize {
        self.most.saturating_sub(self.operations.len())
    }

    pub(super) fn people_of(&self) -> &'a [Person] {
        &self.generator.cast.people
    }

    pub(super) fn account(&self, person: &Person) -> Option<&Account> {
        self.market.account(&person.id)
    }

    /// The last round that counts, unless the feed is halted.
    pub(super) fn last_round(&self) -> Option<&FeedRound> {
        let feed = self.market.feed(FEED)?;
        feed.last.as_ref().filter(|_| feed.halt.is_none())
    }

    /// How many batches of a venue the step has.
    pub(super) fn batches_of(&self, venue: &Person) -> u64 {
        let operations = self.operations.iter().map(|signed| &signed.operation);
        let batches = operations.filter(|of| matches!(of.body, Body::FillBatch { .. }));
        let own = batches.filter(|of| of.signers.iter().any(|signer| signer.account == venue.id));
        own.map(|_| 1).sum()
    }

    /// Something that nobody signs but, if anybody, a group.
    pub(super) fn ask(&mut self, body: Body) {
        self.sign(&[], body);
    }

    /// Something that these people sign. What no longer fits into the step is left out, to be thought of again.
    pub(super) fn sign(&mut self, signers: &[&Person], body: Body) {
        if self.room() == 0 {
            return;
        }
        let places = signers.iter().map(|person| self.place(person));
        let places = places.collect();
        let facts = &self.generator.facts;
        // Operations that are alike in all else have different ids by this.
        let place = u64::try_from(self.operations.len()).unwrap_or(0);
        let operation = Operation {
            chain: facts.chain,
            shard: facts.shard,
            signers: places,
            dependencies: Vec::new(),
            valid_until_round: self.context.round.forward(GOOD_FOR + place),
            max_fee: FEE_MAX,
            body,
        };
        let id = operation.id();
        let signatures = signers
            .iter()
            .map(|person| sign(person, DomainTag::SettlementSignature, &id.0));
        self.operations.push(SignedOperation {
            signatures: signatures.collect(),
            operation,
        });
    }

    fn place(&mut self, person: &Person) -> Signer {
        let account = self.market.account(&person.id);
        let next = account.map_or(0, |account| account.next_sequence(0));
        let number = self.numbers.entry(person.id).or_insert(next);
        let sequence = *number;
        *number += 1;
        Signer {
            account: person.id,
            lane: 0,
            sequence,
        }
    }
}

pub(super) fn sign(person: &Person, tag: DomainTag, message: &[u8]) -> IdentitySignature {
    person.secret.sign(tag, message)
}

/// The signature of a group of one.
pub(super) fn certify(group: &ShareSecret, message: &[u8]) -> Signature {
    group.sign_share(message)
}
