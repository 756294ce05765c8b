//! Later terms: which committee sits, and where one can join it.

use quorate_consensus::Checkpoint;
use quorate_sync::{Point, PointError, Root, Tail, Term, TermError, Trust};
use quorate_types::{
    ChainId, Committee, CommitteeHash, Decode, Encode, Epoch, Height, Round, TermStart,
};

use crate::points::Chain;

/// Where the second term begins.
const START: TermStart = TermStart {
    height: Height(30),
    round: Round(30),
};

/// The same members go on with the chain.
fn next(chain: &Chain) -> Committee {
    let first = &chain.committee;
    let (key, members) = (*first.group_key(), first.members().to_vec());
    Committee::new(first.chain(), first.shard(), Epoch(1), None, key, members)
        .unwrap()
        .starting(START)
}

fn term(chain: &Chain) -> Term {
    let committee = next(chain);
    let mut header = chain.record(START.height.0).header;
    header.next_committee = committee.hash();
    Term {
        committee,
        certificate: chain.certify(header),
        vouched: None,
        vouched_before: None,
    }
}

fn verify(chain: &Chain, term: &Term) -> Result<(), TermError> {
    let committee = &chain.committee;
    term.verify(&Root::pinned(
        committee.chain(),
        committee.shard(),
        *committee.group_key(),
    ))
}

#[test]
fn a_term_proves_itself_under_the_chains_key() {
    let chain = Chain::new(40);
    let good = term(&chain);
    assert_eq!(verify(&chain, &good), Ok(()));
    assert_eq!(Term::from_bytes(&good.to_bytes()), Ok(good.clone()));

    let height = START.height;
    let not_named = Err(TermError::NotNamed { height });
    let changed = |change: &dyn Fn(&mut Term)| {
        let mut term = good.clone();
        change(&mut term);
        verify(&chain, &term)
    };
    let later = TermStart {
        round: Round(31),
        ..START
    };
    let with =
        |start| move |term: &mut Term| term.committee = term.committee.clone().starting(start);
    assert_eq!(changed(&with(later)), not_named);
    assert_eq!(
        changed(&|term| term.committee = chain.committee.clone()),
        not_named
    );
    // Certified, but it names nobody.
    assert_eq!(
        changed(&|term| term.certificate = chain.certificate(30)),
        not_named
    );
    let unsigned = changed(&|term| term.certificate.header.timestamp_ms += 1);
    assert_eq!(unsigned, Err(TermError::Signature { height }));
    let foreign = changed(&|term| term.certificate.header.chain = ChainId([9; 32]));
    assert_eq!(foreign, Err(TermError::Foreign));
    let other = Chain::new(1);
    assert_eq!(verify(&other, &good), Ok(()), "the same chain");
    let mut key = *chain.committee.group_key();
    key.0[95] ^= 1;
    let root = Root::pinned(chain.committee.chain(), chain.committee.shard(), key);
    let stolen = good.verify(&root);
    assert_eq!(stolen, Err(TermError::Foreign));
    assert_ne!(
        good.certificate.header.next_committee,
        CommitteeHash([0; 32])
    );
}

#[test]
fn one_joins_a_term_where_it_begins_or_later_and_not_before() {
    let mut chain = Chain::new(30);
    chain.committee = next(&chain);
    (31..=40).for_each(|height| chain.commit(height));
    let trust = Trust::new(chain.committee.clone(), chain.rule).unwrap();
    let start = Height(30);
    let early = trust.point(&chain.point(29)).unwrap_err();
    let height = Height(29);
    assert_eq!(early, PointError::EarlierTerm { height, start });

    // Nothing of the term before matters: there is no tail to fetch.
    let last = Point {
        certificate: term(&chain).certificate,
        ..chain.point(30)
    };
    let place = trust.point(&last).unwrap();
    let tail = Tail::new(place);
    assert_eq!(tail.wanted(), None);
    assert_eq!(tail.checkpoint(), Some(Checkpoint::start(START)));

    // Soon after, the tail ends where the term begins.
    let place = trust.point(&chain.point(36)).unwrap();
    assert_eq!((place.gc_round, place.slot_round), (Round(30), Round(37)));
    let mut tail = Tail::new(place);
    let mut taken = Vec::new();
    while let Some(height) = tail.wanted() {
        tail.push(chain.record(height.0)).unwrap();
        taken.push(height.0);
    }
    assert_eq!(taken, [36, 35, 34, 33, 32, 31]);
    assert!(
        tail.checkpoint()
            .unwrap()
            .output
            .iter()
            .all(|block| block.round >= Round(30))
    );
}

/// Who joined there would not know that the term is over, and sign what its committee orders above the end.
#[test]
fn nobody_joins_a_term_where_it_ends() {
    let chain = Chain::new(30);
    let trust = Trust::new(chain.committee.clone(), chain.rule).unwrap();
    assert!(trust.point(&chain.point(30)).is_ok());
    let last = Point {
        certificate: term(&chain).certificate,
        ..chain.point(30)
    };
    assert_eq!(trust.certificate(&last.certificate), Ok(()));
    let height = START.height;
    assert_eq!(trust.point(&last), Err(PointError::LastOfTerm { height }));
}

/// One peer's offer is enough there, and the shares that sign it are old.
#[test]
fn a_term_begins_with_the_state_that_its_certificate_names() {
    let chain = Chain::new(30);
    let Term {
        committee,
        certificate,
        ..
    } = term(&chain);
    let trust = Trust::new(committee, chain.rule).unwrap();
    let trust = trust.after(certificate.clone());
    let mut other = certificate.header.clone();
    other.state_root.0[0] ^= 1;
    let offered = |certificate| {
        trust.point(&Point {
            certificate,
            ..chain.point(30)
        })
    };
    assert!(offered(certificate).is_ok());
    let height = START.height;
    assert_eq!(
        offered(chain.certify(other)),
        Err(PointError::Certificate { height })
    );
}
