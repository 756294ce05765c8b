//! Batches: how trades reach the chain, once each.
//!
//! A batch has a number in a lane of the venue's account, so that it is executed once at most, however often it is handed in. Its
//! trades go into another batch only if it is certain that it never will be: its last round has passed, and its number is free.

use quorate_settlement::{
    Body, Fill, Operation, SignedOperation, Signer, fills_of, limits::FILLS_MAX,
};
use quorate_types::{DomainTag, Hash32, IdentitySignature, Outcome, RejectCode, Round};

use super::Venue;
use crate::limits::{BATCH_LANE, BATCH_ROUNDS, BATCHES_MAX, BATCHES_SMALL, RESEND_MS};
use crate::record::{Batched, Record};
use crate::trade::At;

impl Venue {
    /// Operations whose end is not known.
    pub fn under_way(&self) -> impl Iterator<Item = Hash32> {
        self.state.batches.values().map(|batch| batch.operation)
    }

    /// Learns what the chain has certified of a batch. What is no batch under way is ignored, and so is what is void.
    pub fn settle(&mut self, operation: Hash32, at: At, outcome: &Outcome) {
        if self.state.is_void(at) {
            return;
        }
        let mut batches = self.state.batches.values();
        let batch = batches.find(|batch| batch.operation == operation);
        let Some((number, count)) = batch.map(|batch| (batch.batch, batch.trades.len())) else {
            return;
        };
        let refused = match outcome {
            Outcome::Market { events, .. } => {
                let results = fills_of(events).into_iter();
                results.map(Result::err).collect()
            }
            Outcome::Rejected { code } if uses_up_numbers(*code) => vec![Some(*code); count],
            // It came too early, or in a block of junk. It is handed in again, and may be executed yet.
            Outcome::Rejected { .. } | Outcome::Applied { .. } => return,
        };
        self.end_batch(number, at, refused);
    }

    fn end_batch(&mut self, number: u64, at: At, refused: Vec<Option<RejectCode>>) {
        let Some(batch) = self.state.batches.get(&number) else {
            return;
        };
        let trades = batch.trades.clone();
        self.ended = self.ended.max(at);
        self.sent.remove(&number);
        self.record(Record::Settled {
            batch: number,
            at,
            refused,
        });
        let ended = trades
            .iter()
            .filter_map(|trade| self.state.trades.get(trade));
        self.effects.trades.extend(ended.copied());
    }

    /// Takes batches back that will never be executed, as a view shows `at` which these `numbers` come next, and goes on with
    /// those numbers once no batch waits.
    pub(super) fn give_up(&mut self, at: At, numbers: (u64, u64)) {
        let round = self.round();
        let waiting = self.state.batches.range(numbers.1..);
        let late = waiting.filter(|(_, batch)| batch.valid_until < round);
        let late: Vec<u64> = late.map(|(number, _)| *number).collect();
        for batch in late {
            self.next = None;
            self.sent.remove(&batch);
            self.record(Record::Returned(batch));
        }
        self.executed = numbers.1;
        if self.waiting() == 0 && at >= self.ended {
            self.next = Some(numbers);
        }
    }

    /// How many batches are not executed yet. Of the others the receipt may never come, and they must hold up none.
    fn waiting(&self) -> usize {
        self.state.batches.range(self.executed..).count()
    }

    /// How many batches were executed long ago, and nobody has shown how.
    #[must_use]
    pub fn unheard(&self) -> usize {
        let executed = self.state.batches.range(..self.executed);
        executed
            .filter(|(_, batch)| batch.valid_until < self.round())
            .count()
    }

    /// The last round that is certified, as far as is known.
    fn round(&self) -> Round {
        self.copy
            .as_ref()
            .map_or(Round(0), |copy| copy.clock().round)
    }

    /// Puts trades that wait into batches, and hands in what nobody has heard of for a while.
    pub(super) fn make_batches(&mut self, now_ms: u64) {
        let most = usize::try_from(FILLS_MAX).unwrap_or(1);
        while let Some((sequence, batch)) = self.next
            && self.state.batches.len() < BATCHES_MAX
            && !self.state.loose.is_empty()
            && (self.waiting() < BATCHES_SMALL || self.state.loose.len() >= most)
        {
            let trades: Vec<u64> = self.state.loose.iter().take(most).copied().collect();
            let mut batched = Batched {
                batch,
                sequence,
                valid_until: self.round().forward(BATCH_ROUNDS),
                trades,
                operation: Hash32::ZERO,
                signature: IdentitySignature([0; 64]),
            };
            batched.operation = self.operation(&batched).id();
            let tag = DomainTag::SettlementSignature;
            batched.signature = self.key.sign(tag, &batched.operation.0);
            self.record(Record::Batched(batched));
            self.next = Some((sequence + 1, batch + 1));
        }
        // After a loss there can be more: their turn comes.
        for (number, batch) in self.state.batches.iter().take(BATCHES_MAX) {
            let sent = self.sent.get(number);
            if sent.is_none_or(|sent| now_ms.saturating_sub(*sent) >= RESEND_MS) {
                self.sent.insert(*number, now_ms);
                self.effects.batches.push(SignedOperation {
                    operation: self.operation(batch),
                    signatures: vec![batch.signature],
                });
            }
        }
    }

    /// The operation that a batch is.
    fn operation(&self, batch: &Batched) -> Operation {
        let fills = batch
            .trades
            .iter()
            .filter_map(|trade| self.state.due.get(trade));
        let fills: Vec<Fill> = fills.map(|due| due.fill).collect();
        Operation {
            chain: self.facts.chain,
            shard: self.facts.shard,
            signers: vec![Signer {
                account: self.account,
                lane: BATCH_LANE,
                sequence: batch.sequence,
            }],
            dependencies: Vec::new(),
            valid_until_round: batch.valid_until,
            max_fee: 0,
            body: Body::FillBatch {
                sequence: batch.batch,
                fills,
            },
        }
    }
}

/// Whether a batch that was rejected with this code has used up its numbers, so that it is over. An id does not cover the venue's
/// signature: a lying validator can order a copy with a false one.
const fn uses_up_numbers(code: RejectCode) -> bool {
    !matches!(
        code,
        RejectCode::BadSequence
            | RejectCode::BadSignature
            | RejectCode::VenueSequenceGap
            | RejectCode::Expired
            | RejectCode::FalseBlock
            | RejectCode::NoAccount
            | RejectCode::TooManyLanes
            | RejectCode::WrongChain
            | RejectCode::WrongShard
    )
}
