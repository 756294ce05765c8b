//! Members whose shares are bad: what they cost, what they stop, and what becomes of them when they agree.

use quorate_consensus::{Patience, Shares};
use quorate_crypto::bls::pairings_made;
use quorate_crypto::{IndexedShare, ShareSecret};
use quorate_types::{Evidence, Signature};
use quorate_validator::{Deceit, Signed};

use super::*;

/// A committee of n, the keys of its last member, and everybody's secrets.
fn dealt(size: u16, quorum: u16) -> (Committee, BlsCryptography, Vec<ShareSecret>) {
    let mut rng = ChaCha20Rng::seed_from_u64(u64::from(size));
    let dealt = deal(size, quorum, &mut rng);
    let again = deal(
        size,
        quorum,
        &mut ChaCha20Rng::seed_from_u64(u64::from(size)),
    );
    let identities: Vec<IdentitySecret> = (0..size)
        .map(|_| IdentitySecret::generate(&mut rng))
        .collect();
    let members = identities.iter().zip(&dealt.shares_public);
    let members = members.map(|(identity, share)| Member {
        identity: identity.public(),
        share_key: *share,
    });
    let (chain, members) = (ChainId([9; 32]), members.collect());
    let committee =
        Committee::new(chain, ShardId(0), Epoch(0), None, dealt.group, members).unwrap();
    let identity = identities.into_iter().next_back().unwrap();
    let share = dealt.secrets.into_iter().next_back().unwrap();
    let keys = BlsCryptography::new(committee.clone(), identity, share).unwrap();
    (committee, keys, again.secrets)
}

/// Everybody's shares of a coin; those of the first `liars` members are of another one.
fn shares(
    committee: &Committee,
    secrets: &[ShareSecret],
    round: Round,
    liars: usize,
) -> Vec<IndexedShare> {
    let share = |(at, secret): (usize, &ShareSecret)| {
        let round = if at < liars { round.next() } else { round };
        let member = ValidatorIndex(u16::try_from(at).unwrap());
        (member, secret.sign_share(&committee.coin_message(round)))
    };
    secrets.iter().enumerate().map(share).collect()
}

/// What finding f liars costs is paid once.
#[test]
fn liars_cost_nothing_once_they_are_convicted() {
    for (size, quorum) in [(4, 3), (31, 21)] {
        let (committee, keys, secrets) = dealt(size, quorum);
        let liars = usize::from(size - quorum);
        let mut patience = Patience::<Round>::new(size.into(), quorum.into());
        let mut cost = |round: u64, liars| {
            let round = Round(round);
            let shares = patience.select(shares(&committee, &secrets, round, liars));
            let before = pairings_made();
            let verdict = keys.combine_coin(round, &shares);
            let cost = pairings_made() - before;
            assert!(verdict.signature.is_some());
            for liar in &verdict.bad {
                patience.convict(*liar);
            }
            (cost, verdict.bad.len())
        };
        let (first, found) = cost(1, liars);
        assert!(first > 6, "{first} pairings");
        assert_eq!(found, liars);
        for round in 2..5 {
            assert_eq!(cost(round, liars), (2, 0), "as if nobody lied");
        }
    }
}

/// With a member down, one that lied before is needed. It is tried by itself, and costs one equation whether it lies or not.
#[test]
fn a_liar_that_is_needed_is_verified_by_itself() {
    let (committee, keys, secrets) = dealt(31, 21);
    let round = Round(7);
    for (lies, cost) in [(0, 4), (1, 2)] {
        let mut all = shares(&committee, &secrets, round, lies);
        let trusted = all.split_off(11);
        let doubted = vec![all[0]];
        let before = pairings_made();
        let verdict = keys.combine_coin(round, &Shares { trusted, doubted });
        assert_eq!(pairings_made() - before, cost);
        assert_eq!(
            (verdict.signature.is_none(), verdict.bad.len()),
            (lies == 1, lies)
        );
    }
}

/// While member 2 is down, member 3 sends bad coin shares: no coin of those rounds has enough good ones in blocks. Then all are
/// honest, and member 2 is back, with its disk or without, where it may make no block of those rounds.
#[test]
fn a_lost_disk_and_a_brief_liar_stop_nobody_for_long() {
    for lost in [false, true] {
        let (committee, keys) = committee();
        let mut net = net(&committee, &keys);
        net.run_until(Height(8));
        net.liar = Some((3, spoiled()));
        net.away = Some(2);
        let until = net.members[0].validator.status().round.forward(12);
        while net.members[0].validator.status().round < until {
            net.advance();
        }
        let stopped = net.members[0].validator.status().committed_height;
        net.away = None;
        // What it makes is honest from now on; what others found out about it stays true.
        net.liar = Some((N.into(), spoiled()));
        if lost {
            net.members[2].log.clear();
            net.members[2].certificates.clear();
        }
        net.restart_with(2, &committee, lost);
        net.greet(2);
        net.stream_finality_again(2);
        net.run_until(Height(stopped.0 + 20));
    }
}

/// The keys of member 3, but for the threshold share, which is one of another group.
fn spoiled() -> BlsCryptography {
    let mut rng = ChaCha20Rng::seed_from_u64(7);
    let _ = deal(N, 3, &mut rng);
    let identities: Vec<IdentitySecret> =
        (0..N).map(|_| IdentitySecret::generate(&mut rng)).collect();
    let other = deal(N, 3, &mut rng);
    let members = identities.iter().zip(&other.shares_public);
    let members = members.map(|(identity, share)| Member {
        identity: identity.public(),
        share_key: *share,
    });
    let (chain, members) = (ChainId([9; 32]), members.collect());
    let committee =
        Committee::new(chain, ShardId(0), Epoch(0), None, other.group, members).unwrap();
    let identity = identities.into_iter().next_back().unwrap();
    let share = other.secrets.into_iter().next_back().unwrap();
    let keys = BlsCryptography::new(committee, identity, share).unwrap();
    keys.under(RulesNumber::NEWEST)
}

/// Two of four add to their shares what a polynomial has that is zero at the others' points: (x - 1)(x - 2).
fn agreed_on_by_liars(
    committee: &Committee,
    secrets: &[ShareSecret],
    round: Round,
) -> Vec<IndexedShare> {
    let extra = ShareSecret::random(&mut ChaCha20Rng::seed_from_u64(3));
    let mut shares = shares(committee, secrets, round, 0);
    for (at, times) in [(2, 2), (3, 6)] {
        let terms = [&secrets[at]].into_iter().chain(vec![&extra; times]);
        let message = committee.coin_message(round);
        shares[at].1 = ShareSecret::sum(terms).sign_share(&message);
    }
    shares
}

#[test]
fn what_too_many_liars_agree_on_is_found_out_afterwards() {
    let (committee, keys, secrets) = dealt(4, 3);
    let take = |round, trusted| {
        let doubted = Vec::new();
        let before = pairings_made();
        let verdict = keys.combine_coin(round, &Shares { trusted, doubted });
        assert_eq!((pairings_made() - before, verdict.bad), (0, vec![]));
        verdict.signature.unwrap()
    };
    for round in (1..=100).map(Round) {
        take(round, shares(&committee, &secrets, round, 0));
    }
    let before = pairings_made();
    assert_eq!(keys.review(&[]), []);
    assert_eq!(pairings_made() - before, 2, "one equation has all of them");

    let round = Round(101);
    let of = Signed::Coin(round);
    let forged = take(round, agreed_on_by_liars(&committee, &secrets, round));
    let liars = vec![ValidatorIndex(2), ValidatorIndex(3)];
    assert_eq!(keys.review(&[]), [Deceit { of, liars }]);
    assert_eq!(keys.review(&[]), [], "once");
    // A log that was written before it was found out.
    let liars = Vec::new();
    let recovered: &[(Round, Signature)] = &[(round, forged)];
    assert_eq!(keys.review(recovered), [Deceit { of, liars }]);
}

/// It runs until enough was taken for a review; two of its peers have agreed on a false coin by then.
#[test]
fn a_validator_that_was_deceived_accuses_and_stops() {
    let (committee, keys) = committee();
    let mut net = net(&committee, &keys);
    net.run_until(Height(3));
    let round = Round(9);
    let deceit = Deceit {
        of: Signed::Coin(round),
        liars: vec![ValidatorIndex(2), ValidatorIndex(3)],
    };
    let mut out = Vec::new();
    let validator = &mut net.members[0].validator;
    validator.step(Timestamp(net.now), Input::Reviewed(vec![deceit]), &mut out);
    let accused = |effect: &Effect| match effect {
        Effect::Evidence(Evidence::BadCoinShare { author, .. }, _) => Some(author.0),
        _ => None,
    };
    let accused: Vec<u16> = out.iter().filter_map(accused).collect();
    assert_eq!(accused, [2, 3]);
    std::assert_matches!(out.last(), Some(Effect::Deceived { .. }));
    out.clear();
    validator.step(Timestamp(net.now + 1_000_000), Input::Tick, &mut out);
    assert!(out.is_empty(), "{out:?}");
}
