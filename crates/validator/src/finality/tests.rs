//! Finality with signatures that nobody checks.

use quorate_types::{
    BlockId, ChainId, CommitteeHash, Epoch, EpochRecordHash, Hash32, Round, ShardId,
};

use super::*;

fn header(height: u64) -> Header {
    Header {
        chain: ChainId([1; 32]),
        shard: ShardId(0),
        epoch: Epoch(0),
        height: Height(height),
        previous: HeaderHash([0; 32]),
        leader_round: Round(height),
        leader_author: ValidatorIndex(0),
        leader: BlockId([2; 32]),
        timestamp_ms: 0,
        transactions_total: 0,
        blocks_root: Hash32::ZERO,
        receipts_root: Hash32::ZERO,
        outbox_root: Hash32::ZERO,
        state_root: Hash32::ZERO,
        history_root: Hash32::ZERO,
        next_committee: CommitteeHash([0; 32]),
        epoch_record: EpochRecordHash::ZERO,
    }
}

fn share(height: u64, hash: HeaderHash, author: u16) -> FinalityShare {
    FinalityShare {
        height: Height(height),
        header_hash: hash,
        signature: Signature([u8::try_from(author).unwrap(); 48]),
    }
}

fn jobs(out: &mut Vec<Effect>) -> Vec<Candidate> {
    let mut found = Vec::new();
    out.retain(|effect| match effect {
        Effect::Compute(Job::Finality { candidates }) => {
            found.extend(candidates.clone());
            false
        }
        _ => true,
    });
    found
}

fn good(candidate: &Candidate) -> CandidateVerdict {
    CandidateVerdict::on_shares(candidate, Some(Signature([7; 48])), Vec::new())
}

/// Hands in shares of the own header, and gives what is to be verified for that.
fn hear(finality: &mut Finality, height: u64, authors: core::ops::Range<u16>) -> Vec<Candidate> {
    let mut out = Vec::new();
    for author in authors {
        let share = share(height, header(height).hash(), author);
        finality.share(ValidatorIndex(author), share, &mut out);
    }
    jobs(&mut out)
}

#[test]
fn q_shares_over_the_own_header_certify_and_q_minus_one_do_not() {
    let mut finality = Finality::new(4, 3, Height(0));
    let mut out = Vec::new();
    let hash = header(1).hash();
    finality.executed(header(1), header(1).hash(), &mut out);
    for author in 0..2 {
        finality.share(ValidatorIndex(author), share(1, hash, author), &mut out);
        finality.share(ValidatorIndex(author), share(1, hash, author), &mut out);
    }
    assert!(jobs(&mut out).is_empty(), "two members signed, twice each");
    finality.share(ValidatorIndex(2), share(1, hash, 2), &mut out);
    let batch = jobs(&mut out);
    assert_eq!(batch.len(), 1);
    finality.verdicts(vec![good(&batch[0])], &mut out);
    assert!(
        matches!(&out[..], [Effect::Certified(certificate)] if certificate.header == header(1))
    );
    assert_eq!(finality.status().certified, Height(1));
}

#[test]
fn the_last_share_is_waited_for_as_long_as_a_batch_took() {
    let mut finality = Finality::new(4, 3, Height(0));
    let mut none = Vec::new();
    for height in 1..=3 {
        finality.executed(header(height), header(height).hash(), &mut none);
    }
    let batch = hear(&mut finality, 1, 0..3);
    assert_eq!(batch.len(), 1, "nobody knows yet how long it takes");
    finality.tick(Timestamp(100), &mut none);
    finality.verdicts(batch.iter().map(good).collect(), &mut none);
    assert!(hear(&mut finality, 2, 0..3).is_empty());
    assert_eq!(finality.deadline(), Some(Timestamp(200)));
    let batch = hear(&mut finality, 3, 0..4);
    assert_eq!(batch.len(), 1, "the third height has all shares");
    finality.tick(Timestamp(200), &mut none);
    assert_eq!(finality.deadline(), None, "no tick helps a batch under way");
    let mut out = Vec::new();
    finality.verdicts(batch.iter().map(good).collect(), &mut out);
    let batch = jobs(&mut out);
    assert_eq!(batch.len(), 1, "the second height has waited");
    finality.verdicts(batch.iter().map(good).collect(), &mut out);
    assert_eq!(finality.status().certified, Height(3));
}

#[test]
fn what_has_a_quorum_joins_another_verification_without_waiting() {
    let mut finality = Finality::new(4, 3, Height(0));
    let mut out = Vec::new();
    for height in 1..=3 {
        finality.executed(header(height), header(height).hash(), &mut out);
    }
    let first = hear(&mut finality, 1, 0..3);
    finality.tick(Timestamp(5_000), &mut out);
    finality.verdicts(vec![good(&first[0])], &mut out);
    assert!(
        hear(&mut finality, 2, 0..3).is_empty(),
        "the last share is waited for"
    );
    assert!(hear(&mut finality, 3, 0..2).is_empty(), "they are too few");
    finality.join(&mut out);
    let joined: Vec<Height> = jobs(&mut out).iter().map(|joined| joined.height).collect();
    assert_eq!(joined, [Height(2)]);
    finality.join(&mut out);
    assert!(jobs(&mut out).is_empty(), "one batch runs at a time");
}

#[test]
fn a_share_of_a_liar_joins_nothing() {
    let mut finality = Finality::new(4, 3, Height(0));
    let mut out = Vec::new();
    let liar = ValidatorIndex(2);
    for height in 1..=3 {
        finality.executed(header(height), header(height).hash(), &mut out);
    }
    for height in 1..=2 {
        let batch = hear(&mut finality, height, 0..3);
        let verdict = CandidateVerdict::on_shares(&batch[0], None, vec![liar]);
        finality.verdicts(vec![verdict], &mut out);
    }
    assert!(
        hear(&mut finality, 3, 0..3).is_empty(),
        "others are waited for"
    );
    finality.join(&mut out);
    assert!(jobs(&mut out).is_empty(), "they still are");
}

#[test]
fn certificates_come_out_in_order_and_one_batch_runs_at_a_time() {
    let mut finality = Finality::new(4, 3, Height(0));
    let mut out = Vec::new();
    for height in 1..=3 {
        finality.executed(header(height), header(height).hash(), &mut out);
    }
    for height in [2, 3, 1] {
        for author in 0..3 {
            let hash = header(height).hash();
            finality.share(
                ValidatorIndex(author),
                share(height, hash, author),
                &mut out,
            );
        }
    }
    let first = jobs(&mut out);
    assert_eq!(
        first.len(),
        1,
        "height 2 was ready first and its batch is under way"
    );
    finality.verdicts(first.iter().map(good).collect(), &mut out);
    assert!(
        !out.iter()
            .any(|effect| matches!(effect, Effect::Certified(_)))
    );
    let second = jobs(&mut out);
    assert_eq!(second.len(), 2, "heights 1 and 3 go together");
    finality.verdicts(second.iter().map(good).collect(), &mut out);
    let heights: Vec<u64> = out
        .iter()
        .filter_map(|effect| match effect {
            Effect::Certified(certificate) => Some(certificate.header.height.0),
            _ => None,
        })
        .collect();
    assert_eq!(heights, [1, 2, 3]);
}

#[test]
fn a_bad_share_is_blamed_and_waits_for_a_good_one() {
    let mut finality = Finality::new(4, 3, Height(0));
    let mut out = Vec::new();
    let hash = header(1).hash();
    finality.executed(header(1), header(1).hash(), &mut out);
    for author in 0..3 {
        finality.share(ValidatorIndex(author), share(1, hash, author), &mut out);
    }
    let batch = jobs(&mut out);
    let verdict = CandidateVerdict::on_shares(&batch[0], None, vec![ValidatorIndex(1)]);
    finality.verdicts(vec![verdict], &mut out);
    std::assert_matches!(
        &out[..],
        [Effect::Evidence(
            Evidence::BadFinalityShare {
                author: ValidatorIndex(1),
                height: Height(1)
            },
            _
        )]
    );
    out.clear();
    finality.share(ValidatorIndex(1), share(1, hash, 1), &mut out);
    assert!(
        jobs(&mut out).is_empty(),
        "the convicted member is not heard again"
    );
    assert!(finality.waits_for(Height(1)));
    finality.share(ValidatorIndex(3), share(1, hash, 3), &mut out);
    assert_eq!(jobs(&mut out).len(), 1);
}

#[test]
fn a_certificate_for_another_header_is_reported_only_if_it_verifies() {
    let mut other = header(1);
    other.timestamp_ms = 5;
    let offer = Certificate {
        header: other,
        signature: Signature([9; 48]),
    };
    for verifies in [true, false] {
        let mut finality = Finality::new(4, 3, Height(0));
        let mut out = Vec::new();
        finality.certificate(ValidatorIndex(2), &offer, &mut out);
        assert!(
            jobs(&mut out).is_empty(),
            "nothing to compare with before execution"
        );
        finality.executed(header(1), header(1).hash(), &mut out);
        let batch = jobs(&mut out);
        let signature = Signature([9; 48]);
        let verdict = CandidateVerdict::on_offer(&batch[0], ValidatorIndex(2), signature, verifies);
        finality.verdicts(vec![verdict], &mut out);
        let diverged = out
            .iter()
            .any(|effect| matches!(effect, Effect::Diverged { .. }));
        let blamed = out
            .iter()
            .any(|effect| matches!(effect, Effect::Evidence(..)));
        assert_eq!((diverged, blamed), (verifies, !verifies));
    }
}

#[test]
fn a_certificate_that_comes_after_the_own_header_is_checked_for_what_it_names() {
    let mut other = header(1);
    other.timestamp_ms = 5;
    for offered in [header(1), other] {
        let mut finality = Finality::new(4, 3, Height(0));
        let mut out = Vec::new();
        finality.executed(header(1), header(1).hash(), &mut out);
        let offer = Certificate {
            header: offered,
            signature: Signature([9; 48]),
        };
        finality.certificate(ValidatorIndex(2), &offer, &mut out);
        assert_eq!(jobs(&mut out)[0].header_hash, offer.header.hash());
    }
}

#[test]
fn what_lies_outside_the_window_is_not_kept() {
    let mut finality = Finality::new(4, 3, Height(10));
    let mut out = Vec::new();
    let hash = header(1).hash();
    for height in [0, 10, 10 + FINALITY_WINDOW + 1, u64::MAX] {
        finality.share(ValidatorIndex(0), share(height, hash, 0), &mut out);
    }
    assert!(finality.slots.is_empty());
    finality.share(
        ValidatorIndex(0),
        share(10 + FINALITY_WINDOW, hash, 0),
        &mut out,
    );
    assert_eq!(finality.slots.len(), 1);
}

/// One member signs nothing, and one is away for longer than the window: nobody sends this validator its own shares again.
#[test]
fn own_shares_are_kept_however_far_finality_is_behind() {
    let mut finality = Finality::new(4, 3, Height(0));
    let mut out = Vec::new();
    let far = FINALITY_WINDOW + 2;
    for height in 1..=far {
        finality.executed(header(height), header(height).hash(), &mut out);
        let own = share(height, header(height).hash(), 0);
        finality.own_share(ValidatorIndex(0), own, &mut out);
    }
    assert!(jobs(&mut out).is_empty());
    for height in 1..=far {
        for author in 1..3 {
            let other = share(height, header(height).hash(), author);
            finality.share(ValidatorIndex(author), other, &mut out);
        }
        while let batch = jobs(&mut out)
            && !batch.is_empty()
        {
            finality.verdicts(batch.iter().map(good).collect(), &mut out);
        }
    }
    assert_eq!(finality.status().certified, Height(far));
}

#[test]
fn a_bad_certificate_convicts_its_sender_alone() {
    let mut finality = Finality::new(4, 3, Height(0));
    let mut out = Vec::new();
    for from in 1..4 {
        let offer = Certificate {
            header: header(1),
            signature: Signature([u8::try_from(from).unwrap(); 48]),
        };
        finality.certificate(ValidatorIndex(from), &offer, &mut out);
    }
    finality.executed(header(1), header(1).hash(), &mut out);
    let batch = jobs(&mut out);
    let bad = CandidateVerdict::on_offer(&batch[0], ValidatorIndex(1), Signature([1; 48]), false);
    finality.verdicts(vec![bad], &mut out);
    let convicted = out
        .iter()
        .filter(|effect| matches!(effect, Effect::Evidence(..)));
    assert_eq!(convicted.count(), 1);
    let next = jobs(&mut out);
    std::assert_matches!(
        next[..],
        [Candidate {
            proof: Proof::Signature {
                from: ValidatorIndex(2),
                ..
            },
            ..
        }],
        "the next peer's offer is looked at: {next:?}"
    );
    let verdict = CandidateVerdict::on_offer(&next[0], ValidatorIndex(2), Signature([2; 48]), true);
    finality.verdicts(vec![verdict], &mut out);
    assert_eq!(finality.status().certified, Height(1));
}

#[test]
fn bad_shares_do_not_condemn_a_certificate_that_waits() {
    let mut finality = Finality::new(4, 3, Height(0));
    let mut out = Vec::new();
    finality.executed(header(1), header(1).hash(), &mut out);
    for author in 0..3 {
        finality.share(
            ValidatorIndex(author),
            share(1, header(1).hash(), author),
            &mut out,
        );
    }
    let batch = jobs(&mut out);
    let offer = Certificate {
        header: header(1),
        signature: Signature([7; 48]),
    };
    finality.certificate(ValidatorIndex(3), &offer, &mut out);
    let verdict = CandidateVerdict::on_shares(&batch[0], None, vec![ValidatorIndex(0)]);
    finality.verdicts(vec![verdict], &mut out);
    let next = jobs(&mut out);
    std::assert_matches!(
        next[..],
        [Candidate {
            proof: Proof::Signature { .. },
            ..
        }],
        "{next:?}"
    );
}
