//! What a validator does about what comes late: finality, and the verification of what members' shares agreed on.

use quorate_types::Signature;
use quorate_validator::{CoinVerdict, Proposal};

use super::*;

fn proposal(out: &[Effect]) -> Option<(Round, Vec<BlockRef>)> {
    out.iter().find_map(|effect| match effect {
        Effect::Compute(Job::Propose { proposal: next, .. }) => {
            Some((next.round, next.parents.clone()))
        }
        _ => None,
    })
}

/// The 88 heights beyond 512 have the next own block wait as many milliseconds, and not for ever.
#[test]
fn own_blocks_wait_while_finality_is_far_behind() {
    let start = TermStart {
        height: Height(600),
        round: Round(600),
    };
    let (committee, keys) = committee_from(start);
    let header = genesis_header(&committee);
    let uncertified = (1..=start.height.0).map(|height| Header {
        height: Height(height),
        ..header.clone()
    });
    let resume = Resume {
        checkpoint: Some(Checkpoint::start(start)),
        uncertified: uncertified.collect(),
        ..Resume::default()
    };
    let mut validator = Validator::new(&committee, ValidatorIndex(0), options(), resume);
    let mut out = Vec::new();
    validator.start(Timestamp(0), &mut out);
    let greeting = Greeting {
        held: Round(0),
        round: start.round,
    };
    for from in [1, 2].map(ValidatorIndex) {
        validator.step(Timestamp(0), Input::Greeting { from, greeting }, &mut out);
    }
    // All make their first blocks of the term.
    let (round, parents) = proposal(&out).expect("it may go on");
    out.clear();
    for (from, keys) in (0..3).map(ValidatorIndex).zip(&keys) {
        // The own parent stands first.
        let mut parents = parents.clone();
        parents[..=from.position()].rotate_right(1);
        let block = keys
            .propose(&Proposal::new(round, parents), 0, &[])
            .unwrap();
        let input = match from {
            ValidatorIndex(0) => Input::Built(block),
            _ => Input::Block { from, block },
        };
        validator.step(Timestamp(0), input, &mut out);
    }

    let due = Timestamp(88_000);
    validator.step(Timestamp(due.0 - 1), Input::Tick, &mut out);
    assert_eq!(proposal(&out), None, "it does not wait");
    assert!(validator.deadline() <= Some(due), "nobody wakes it");
    validator.step(due, Input::Tick, &mut out);
    let next = proposal(&out).map(|(round, _)| round);
    assert_eq!(next, Some(round.next()), "it waits longer");
}

#[test]
fn what_shares_agreed_on_is_reviewed() {
    let (committee, _) = committee();
    let mut validator = Validator::new(&committee, ValidatorIndex(0), options(), Resume::default());
    let mut out = Vec::new();
    validator.start(Timestamp(0), &mut out);
    let coin = || Input::Coin {
        round: Round(1),
        verdict: CoinVerdict {
            signature: Some(Signature([1; 48])),
            bad: Vec::new(),
        },
    };
    let mut reviewed_after = |most: u32| {
        (1..=most).find(|_| {
            out.clear();
            validator.step(Timestamp(1), coin(), &mut out);
            let mut effects = out.iter();
            effects.any(|effect| matches!(effect, Effect::Compute(Job::Review { .. })))
        })
    };
    assert_eq!(reviewed_after(10_000), Some(128));
    assert_eq!(reviewed_after(1_000), None, "one is under way");
}
