//! Rounds that execution refuses keep no good one out of a pool.

use quorate_ledger::AdmissionError;
use quorate_settlement::SignedOperation;
use quorate_settlement::simulation::round_of;
use quorate_types::{FeedId, RejectCode, Round, RulesNumber};

use super::admission::{Gate, ME};
use super::{PRICE, World};
use crate::support::codes;

const FEEDS: u32 = 8;

fn gate() -> Gate {
    Gate::over(World::with_feeds(RulesNumber::NEWEST, FEEDS))
}

fn good(gate: &Gate, feed: u32, round: u64) -> SignedOperation {
    let round = round_of(round, 2_000, PRICE, &[], &[]);
    gate.world.keys.price(FeedId(feed), round)
}

/// Nothing can be priced by its curve.
fn bad(gate: &Gate, feed: u32, round: u64) -> SignedOperation {
    let mut round = round_of(round, 1_000 + round, PRICE, &[60_000], &[]);
    round.curves[0].basis = 0;
    gate.world.keys.price(FeedId(feed), round)
}

/// Offers all, and gives those for which there was room.
fn flood(gate: &mut Gate, all: &[SignedOperation]) -> Vec<SignedOperation> {
    let taken = all.iter().filter(|signed| match gate.offer(signed) {
        Ok(_) => true,
        Err(AdmissionError::Full { .. }) => false,
        Err(other) => panic!("{other}"),
    });
    taken.cloned().collect()
}

#[test]
fn an_oracle_that_signs_without_end_leaves_room_for_others() {
    let mut gate = gate();
    for (feed, places) in [(1, 32), (2, 16), (3, 8)] {
        let endless: Vec<_> = (2..40).map(|round| bad(&gate, feed, round)).collect();
        assert_eq!(flood(&mut gate, &endless).len(), places);
    }
    let others = [good(&gate, 4, 2), gate.world.keys.deposit(0, 0, 1)];
    assert_eq!(flood(&mut gate, &others), others);
}

#[test]
fn refused_rounds_that_come_again_keep_out_no_later_one() {
    let mut gate = gate();
    let rounds = (2..10).flat_map(|round| (1..=FEEDS).map(move |feed| (feed, round)));
    let refused: Vec<_> = rounds
        .map(|(feed, round)| bad(&gate, feed, round))
        .collect();
    for half in refused.chunks(32) {
        assert_eq!(flood(&mut gate, half), half);
        let done = gate.commit(ME, half);
        assert_eq!(codes(&done), [Some(RejectCode::NoPrice); 32]);
    }

    let mut block = flood(&mut gate, &refused);
    assert_eq!(block.len(), 32);
    for feed in 1..=FEEDS {
        // Somebody is quicker than the oracle, with an envelope that expires.
        let mended = good(&gate, feed, 10);
        let mut hasty = mended.clone();
        hasty.operation.valid_until_round = Round(1);
        block.extend(flood(&mut gate, &[hasty, mended]));
    }
    let each = [Some(RejectCode::Expired), None];
    assert_eq!(codes(&gate.commit(ME, &block))[32..], each.repeat(8));
}

#[test]
fn rounds_with_false_numbers_and_times_end_no_feed() {
    let mut gate = gate();
    let never = (0..40).map(|less| round_of(u64::MAX - less, u64::MAX, PRICE, &[], &[]));
    let never: Vec<_> = never
        .map(|round| gate.world.keys.price(FeedId(1), round))
        .collect();
    let mut block = flood(&mut gate, &never);
    let mended = good(&gate, 1, 2);
    block.extend(flood(&mut gate, &[mended]));
    let done = gate.commit(ME, &block);
    assert_eq!(codes(&done)[31..], [Some(RejectCode::StalePrice), None]);
}

#[test]
fn a_settlement_price_out_of_range_is_refused_at_once() {
    let mut gate = gate();
    let settled = gate.world.settled(1_000, -1);
    assert_eq!(gate.offer(&settled), Err(RejectCode::Overflow.into()));
    let done = gate.commit(0, &[settled]);
    assert_eq!(codes(&done), [Some(RejectCode::Overflow)]);
}
