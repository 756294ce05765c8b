//! The commit rule broken in one place at a time: agreement must be seen to fail.

use quorate_consensus::{Leading, Mutation, Options};
use stateright::Model;

use super::views::Adjust;
use super::{Limits, QUORUM, World, explore, limits, states};

fn assert_found(adjust: Adjust, limits: impl Fn(Leading, u8) -> Limits) {
    for (leading, wave) in [(Leading::Drawn, 4), (Leading::Drawn, 5), (Leading::All, 4)] {
        // The checker would go on for long after the first state that shows it.
        let world = World::new(limits(leading, wave), adjust);
        let agrees = world.property("agreement").condition;
        let is_found = states(&world).any(|state| !agrees(&world, &state));
        assert!(is_found, "{leading:?}, w = {wave}");
    }
}

/// The liar votes for the leader's block and against it: a quorum skips, and one vote less than a quorum certifies.
#[test]
fn a_certificate_below_a_quorum_is_found() {
    let adjust = |options: &mut Options| options.mutation = Some(Mutation::CertificateBelowQuorum);
    assert_found(adjust, |leading, wave| Limits {
        certificate: QUORUM - 1,
        ..limits(leading, wave, 0, 1)
    });
}

/// Only a leader with two blocks can have one of them judged alone.
#[test]
fn skipping_one_twin_for_both_is_found() {
    let adjust = |options: &mut Options| options.mutation = Some(Mutation::SkipPerTwin);
    assert_found(adjust, |leading, wave| limits(leading, wave, 0, 0));
}

/// One block of the certify round need not have the certificates of the others below it.
#[test]
fn an_anchor_too_early_is_found() {
    let adjust = |options: &mut Options| options.mutation = Some(Mutation::AnchorTooEarly);
    assert_found(adjust, |leading, wave| limits(leading, wave, 0, 1));
}

/// Where every slot leads, a block that reaches two blocks of one slot votes for neither. A vote for the one that was met first would be
/// another one at each member.
#[test]
fn a_vote_between_twins_is_found() {
    let adjust = |options: &mut Options| options.mutation = Some(Mutation::VoteBetweenTwins);
    let failed = explore(World::new(limits(Leading::All, 4, 0, 0), adjust)).failed;
    assert!(failed.contains("agreement"), "{failed:?}");
}
