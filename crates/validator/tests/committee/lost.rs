//! Validators whose log is older than they are.

use quorate_validator::Unlifted;

use super::*;

/// Its blocks are all known to the others: `perform` would notice a second one of a round.
#[test]
fn a_lost_log_leads_to_no_second_block() {
    let (committee, keys) = committee();
    let mut net = net(&committee, &keys);
    net.run_until(Height(8));
    let last = *net.members[2].sent_blocks.last_key_value().unwrap().0;
    net.members[2].log.clear();
    net.members[2].certificates.clear();
    net.restart_with(2, &committee, true);
    net.greet(2);
    net.stream_finality_again(2);
    assert!(!net.members[2].validator.may_propose());
    net.run_until(Height(30));
    assert!(net.members[2].validator.may_propose());
    let again = net.members[2]
        .sent_blocks
        .keys()
        .filter(|round| **round > last);
    assert!(again.count() > 2, "it takes part again");
    // What it has learned is in the new log.
    net.restart(2, &committee);
    net.stream_finality_again(2);
    net.run_until(Height(40));
}

/// Its log is cut at a checkpoint of the time before it knew what it had sent, and nobody says again that its disk was lost.
#[test]
fn a_lost_log_is_remembered_when_the_log_is_cut() {
    let (committee, keys) = committee();
    let mut net = net(&committee, &keys);
    net.run_until(Height(8));
    net.members[2].log.clear();
    net.restart_with(2, &committee, true);
    net.stream_finality_again(2);
    net.run_until(Height(CHECKPOINT_HEIGHTS + 5));
    assert!(!net.members[2].validator.may_propose(), "nobody greeted it");
    let checkpoint = net.members[2].checkpoint.take().unwrap();
    assert!(checkpoint.gc_round > Round(8));
    net.restart_from(2, &committee, checkpoint);
    // As many as an ordinary start waits for, and they hide what they hold.
    for peer in [0, 1] {
        let from = ValidatorIndex(peer);
        let round = net.members[0].validator.status().round;
        let held = Round(0);
        let greeting = Greeting { held, round };
        net.queue.push_back((2, Input::Greeting { from, greeting }));
    }
    net.stream_finality_again(2);
    net.run_until(Height(CHECKPOINT_HEIGHTS + 10));
    assert!(!net.members[2].validator.may_propose());
    net.greet(2);
    net.run_until(Height(CHECKPOINT_HEIGHTS + 15));
    assert!(net.members[2].validator.may_propose());
}

/// It is lost again soon after a bound. A bound that came after that in the log would end the loss, if the log were cut there.
#[test]
fn who_is_lost_writes_no_old_bound_at_a_checkpoint() {
    let (committee, keys) = committee();
    let mut net = net(&committee, &keys);
    let past = Record::ProposedPast {
        round: Round(1_000_000),
    };
    net.members[3].log = [&past, &Record::Lost]
        .map(|record| (record.kind(), record.payload()))
        .into();
    net.restart_with(3, &committee, false);
    net.run_until(Height(CHECKPOINT_HEIGHTS + 5));
    let written = &net.members[3].log[2..];
    assert!(written.iter().any(|(kind, _)| *kind == Record::Lost.kind()));
    assert!(written.iter().all(|(kind, _)| *kind != past.kind()));
}

#[test]
fn what_was_output_before_a_checkpoint_is_not_given_back() {
    let (committee, keys) = committee();
    let mut net = net(&committee, &keys);
    net.run_until(Height(CHECKPOINT_HEIGHTS + 5));
    let checkpoint = net.members[3].checkpoint.take().unwrap();
    let own = checkpoint.output.iter().filter(|block| block.author.0 == 3);
    let last = own.map(|block| block.round).max().unwrap();
    net.restart_from(3, &committee, checkpoint);
    let mut out = Vec::new();
    net.members[3].validator.give_back(&mut out);
    assert!(!out.is_empty());
    for effect in out {
        assert!(
            matches!(effect, Effect::Reclaim { round, .. } if round > last),
            "{effect:?}"
        );
    }
}

/// The bound lies above all that the checkpoint rules out.
#[test]
fn a_bound_is_remembered_when_the_log_is_cut() {
    let (committee, keys) = committee();
    let mut net = net(&committee, &keys);
    let bound = Round(1_000_000);
    let past = Record::ProposedPast { round: bound };
    net.members[3].log = vec![(past.kind(), past.payload())];
    net.restart(3, &committee);
    net.run_until(Height(CHECKPOINT_HEIGHTS + 5));
    let checkpoint = net.members[3].checkpoint.take().unwrap();
    net.restart_from(3, &committee, checkpoint);
    assert_eq!(net.members[3].validator.consensus().proposed_past(), bound);
}

/// A loss that is mended leaves older own blocks in doubt, and no more than that: a log that is cut says it again in one record.
#[test]
fn a_doubt_is_remembered_when_the_log_is_cut() {
    let (committee, keys) = committee();
    let mut net = net(&committee, &keys);
    let past = Record::ProposedPast {
        round: Round(1_000_000),
    };
    let lost = Record::Lost;
    net.members[3].log = vec![(lost.kind(), lost.payload()), (past.kind(), past.payload())];
    net.restart(3, &committee);
    net.members[3].log.clear();
    net.run_until(Height(CHECKPOINT_HEIGHTS + 5));
    let log = &net.members[3].log;
    let doubtful = Record::Doubtful {
        round: Round(1_000_000),
    };
    assert!(log.contains(&(doubtful.kind(), doubtful.payload())));
    assert!(
        log.iter().all(|(kind, _)| *kind != lost.kind()),
        "it is not lost again"
    );
}

/// Nobody told it. It waits, since no greeting counts, until a block of its own comes back to it.
#[test]
fn a_log_that_was_lost_unnoticed_leads_to_no_second_block() {
    let (committee, keys) = committee();
    let mut net = net(&committee, &keys);
    net.run_until(Height(8));
    net.members[1].log.clear();
    net.members[1].certificates.clear();
    net.restart(1, &committee);
    net.stream_finality_again(1);
    net.run_until(Height(20));
    let lost = Record::Lost.kind();
    let records = net.members[1].log.iter();
    assert!(records.map(|(kind, _)| *kind).any(|kind| kind == lost));
    assert!(net.members[1].validator.may_propose());
}

/// `perform` would notice a second block of a round.
#[test]
fn two_of_four_that_are_lost_stand_until_their_bounds_are_lifted() {
    let (committee, keys) = committee();
    let mut net = net(&committee, &keys);
    net.run_until(Height(8));
    let pass = |net: &mut Net<'_>| (0..3_000).for_each(|_| net.advance());
    for at in [2, 3] {
        net.restart_with(at, &committee, true);
    }
    // The harness sends nothing again by itself.
    for at in [2, 3] {
        net.stream_blocks_again(at);
    }
    pass(&mut net);
    [2, 3].into_iter().for_each(|at| net.greet(at));
    pass(&mut net);
    let round = net.members[0].validator.status().round;
    pass(&mut net);
    assert_eq!(net.members[0].validator.status().round, round);

    for at in [2, 3] {
        let validator = &net.members[at].validator;
        assert!(validator.may_propose() && !validator.has_rejoined());
        let bound = validator.consensus().proposed_past();
        net.restart_told(at, &committee, false, |validator| {
            let refused = validator.lift_bound(bound.forward(1), 0);
            assert_eq!(refused, Err(Unlifted::Other(bound)));
            validator.lift_bound(bound, 0).unwrap();
        });
    }
    for at in [2, 3] {
        net.greet(at);
        net.stream_finality_again(at);
    }
    net.run_until(Height(30));
    // A flag that is left in does nothing: the other bound has passed, and the last own block is none.
    let own = net.members[2].validator.consensus().proposed_past();
    net.restart_told(2, &committee, false, |validator| {
        assert!((1..=own.0).all(|round| validator.lift_bound(Round(round), 0).is_err()));
    });
    net.greet(2);
    net.stream_finality_again(2);
    net.run_until(Height(40));
}

/// Member 3 never answers, so member 2 finds no bound. `perform` would notice a second block of a round.
#[test]
fn one_that_is_lost_beside_one_that_is_gone_goes_on_by_its_operators_word() {
    let (committee, keys) = committee();
    for (is_log_lost, is_behind) in [(false, false), (true, false), (false, true), (true, true)] {
        let mut net = net(&committee, &keys);
        net.run_until(Height(8));
        let pass = |net: &mut Net<'_>| (0..3_000).for_each(|_| net.advance());
        // The others go on without it, so that the newest rounds are undecided and have no block of it.
        net.away = Some(2);
        while is_behind && net.members[0].head.height < Height(20) {
            net.advance();
        }
        net.away = Some(3);
        let reconnect = |net: &mut Net<'_>, others: &[u16]| {
            net.stream_blocks_again(2);
            net.stream_finality_again(2);
            pass(net);
            net.greet(2);
            net.queue.retain(
                |(_, input)| !matches!(input, Input::Greeting { from, .. } if !others.contains(&from.0)),
            );
            pass(net);
        };
        if is_log_lost {
            net.members[2].log.clear();
        }
        net.restart_with(2, &committee, true);
        reconnect(&mut net, &[0, 1]);
        let round = net.members[2].validator.unanswered_in().unwrap();
        let height = net.members[0].head.height;

        net.restart_told(2, &committee, false, |validator| {
            for (named, gone, refusal) in [
                (round.back(1), 1, Unlifted::Other(round)),
                (round, 0, Unlifted::NoneGone),
                (round, 2, Unlifted::TooManyGone(1)),
            ] {
                assert_eq!(validator.lift_bound(named, gone), Err(refusal));
            }
            validator.lift_bound(round, 1).unwrap();
        });
        reconnect(&mut net, &[0]);
        assert_eq!(net.members[0].head.height, height, "all others must answer");
        reconnect(&mut net, &[1]);
        let later = Height(height.0 + 3);
        assert!(net.members[2].certificates.contains_key(&later));

        // A word that is left in does nothing, also after another loss.
        net.restart_told(2, &committee, false, |validator| {
            assert_eq!(validator.lift_bound(round, 1), Err(Unlifted::NoBound));
        });
        net.restart_with(2, &committee, true);
        net.restart_told(2, &committee, false, |validator| {
            let refused = validator.lift_bound(round, 1);
            std::assert_matches!(refused, Err(Unlifted::Other(_)));
        });
    }
}
