//! Batches: how trades reach the chain, once each.
//!
//! A batch has a number in a lane of the venue's account, so that it is executed once at most, however often it is handed in. One that
//! expires is renewed with the same numbers and trades: a lost market goes back to rounds at which the expired form is good again, and
//! then it must not matter which is executed. Trades go into another batch only if theirs has expired and the chain will never take it:
//! it does not come to its numbers, or has lost an account that it names.

use quorate_settlement::{
    Body, Event, Fill, Operation, SignedOperation, Signer, fills_of, limits::FILLS_MAX,
};
use quorate_types::{DomainTag, Hash32, IdentitySignature, Outcome, RejectCode, Round};

use super::Venue;
use crate::journal::JournalError;
use crate::limits::{BATCH_LANE, BATCH_ROUNDS, BATCHES_MAX, BATCHES_SMALL, EXPIRED_MAX, RESEND_MS};
use crate::record::{Batched, Record};
use crate::trade::At;

impl Venue {
    /// Operations whose end is not known.
    pub fn under_way(&self) -> impl Iterator<Item = Hash32> {
        self.state.batches.values().map(|batch| batch.operation)
    }

    /// Learns what the chain has certified of a batch. What is no batch under way is ignored, and so is what is void.
    pub fn settle(&mut self, operation: Hash32, at: At, outcome: &Outcome) {
        let Some(verdict) = verdict(outcome).filter(|_| !self.state.is_void(at)) else {
            return;
        };
        let batch = self.state.batches.values().find(|batch| {
            batch.operation == operation
                || self.expired(batch).any(|form| form.operation == operation)
        });
        let Some((number, count)) = batch.map(|batch| (batch.batch, batch.trades.len())) else {
            return;
        };
        let refused = match verdict {
            Ok(events) => fills_of(events).into_iter().map(Result::err).collect(),
            Err(code) => vec![Some(code); count],
        };
        self.end_batch(number, operation, at, refused);
    }

    fn end_batch(
        &mut self,
        number: u64,
        operation: Hash32,
        at: At,
        refused: Vec<Option<RejectCode>>,
    ) {
        let Some(batch) = self.state.batches.get(&number) else {
            return;
        };
        let trades = batch.trades.clone();
        self.ended = self.ended.max(at);
        self.sent.remove(&number);
        self.record(Record::Settled {
            batch: number,
            operation,
            at,
            refused,
        });
        let ended = trades
            .iter()
            .filter_map(|trade| self.state.trades.get(trade));
        self.effects.trades.extend(ended.copied());
    }

    /// Sees to batches that have expired, as a view shows `at` which these `numbers` come next, and goes on with those numbers once no
    /// batch waits.
    pub(super) fn follow(&mut self, at: At, numbers: (u64, u64)) {
        let round = self.round();
        let waiting = self
            .state
            .batches
            .range(numbers.1..)
            .map(|(_, batch)| batch);
        let late = waiting
            .zip(0..)
            .filter(|(batch, _)| batch.valid_until < round);
        let late: Vec<(Batched, u64)> = late.map(|(batch, place)| (batch.clone(), place)).collect();
        let mut is_in_line = true;
        for (batch, place) in late {
            is_in_line &= (batch.sequence, batch.batch) == (numbers.0 + place, numbers.1 + place)
                && batch.trades.iter().all(|trade| self.has_accounts(*trade));
            if is_in_line {
                if usize::try_from(place).is_ok_and(|place| place < BATCHES_MAX) {
                    self.renew(batch);
                }
            } else if at >= self.ended {
                // In an older view the gap may be a batch that has ended since.
                self.next = None;
                self.sent.remove(&batch.batch);
                self.record(Record::Returned(batch.batch));
            }
        }
        self.executed = numbers.1;
        if self.waiting() == 0 && at >= self.ended {
            self.next = Some(numbers);
        }
    }

    /// Whether the market has both accounts of a trade. A loss can take one away, and validators take no batch whose signatures they
    /// cannot verify.
    fn has_accounts(&self, trade: u64) -> bool {
        let (Some(market), Some(due)) = (self.market(), self.state.due.get(&trade)) else {
            return false;
        };
        let orders = [&due.fill.buy.order, &due.fill.sell.order];
        orders
            .iter()
            .all(|it| market.account(&it.account).is_some())
    }

    fn renew(&mut self, mut batch: Batched) {
        // Those behind it were refused for want of it.
        drop(self.sent.split_off(&batch.batch));
        if batch.expired.len() >= EXPIRED_MAX.into() {
            batch.expired.remove(0);
        }
        batch.expired.push(batch.valid_until);
        batch.valid_until = self.round().forward(BATCH_ROUNDS);
        self.record(Record::Renewed(self.sign(batch)));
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

    /// Requires that the last view has no batch beyond the journal's. One without any may be the new journal of a venue that has traded
    /// before, unless batches keep coming.
    ///
    /// # Errors
    /// [`JournalError::Behind`]: trades that seem to wait may be settled, so no effects are to be taken any more.
    /// [`JournalError::Rival`].
    pub fn require_whole_journal(&self) -> Result<(), JournalError> {
        match (self.last_batch, self.executed.checked_sub(1)) {
            (None, _) if self.earlier.has_rival() => Err(JournalError::Rival),
            (Some(last), Some(executed)) if executed > last => {
                Err(JournalError::Behind(executed - last))
            }
            _ => Ok(()),
        }
    }

    /// Whether the chain has executed batches though the journal has none, and more of them may come. Nothing is matched meanwhile.
    #[must_use]
    pub const fn waits_for_earlier_batches(&self) -> bool {
        self.earlier.may_come() && self.last_batch.is_none()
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
        {
            let loose = self.state.loose.iter().copied();
            let trades = loose.filter(|trade| self.has_accounts(*trade));
            let trades: Vec<u64> = trades.take(most).collect();
            if trades.is_empty() || (trades.len() < most && self.waiting() >= BATCHES_SMALL) {
                break;
            }
            let batched = self.sign(Batched {
                batch,
                sequence,
                valid_until: self.round().forward(BATCH_ROUNDS),
                expired: Vec::new(),
                trades,
                operation: Hash32::ZERO,
                signature: IdentitySignature([0; 64]),
            });
            self.record(Record::Batched(batched));
            self.next = Some((sequence + 1, batch + 1));
            self.last_batch = self.last_batch.max(Some(batch));
        }
        // After a loss there can be more: their turn comes.
        for (number, batch) in self.state.batches.iter().take(BATCHES_MAX) {
            let sent = self.sent.get(number);
            if sent.is_none_or(|sent| now_ms.saturating_sub(*sent) >= RESEND_MS) {
                self.sent.insert(*number, now_ms);
                let mut forms = vec![batch.clone()];
                // It is executed, and no receipt has come: that may be another form's.
                forms.extend(self.expired(batch).filter(|_| *number < self.executed));
                for form in forms {
                    self.effects.batches.push(SignedOperation {
                        operation: self.operation(&form),
                        signatures: vec![form.signature],
                    });
                }
            }
        }
    }

    /// The same with the id and the signature that follow from the rest.
    fn sign(&self, mut batched: Batched) -> Batched {
        batched.operation = self.operation(&batched).id();
        let tag = DomainTag::SettlementSignature;
        batched.signature = self.key.sign(tag, &batched.operation.0);
        batched
    }

    /// The forms that a batch had before it was renewed.
    fn expired(&self, batch: &Batched) -> impl Iterator<Item = Batched> {
        batch.expired.iter().map(|&valid_until| {
            self.sign(Batched {
                valid_until,
                ..batch.clone()
            })
        })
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

/// Whether a batch is over that came to this.
#[must_use]
pub fn ends_a_batch(outcome: &Outcome) -> bool {
    verdict(outcome).is_some()
}

/// What happened by a batch that is over, or why it was refused whole.
fn verdict(outcome: &Outcome) -> Option<Result<&[Event], RejectCode>> {
    match outcome {
        Outcome::Market { events, .. } => Some(Ok(events)),
        Outcome::Rejected { code } if uses_up_numbers(*code) => Some(Err(*code)),
        // It came too early, or in a block of junk. It is handed in again, and may be executed yet.
        Outcome::Rejected { .. } | Outcome::Applied { .. } => None,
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
