//! What a validator that joins is told by its peers.

use quorate_consensus::Checkpoint;
use quorate_ledger::StateChunk;
use quorate_sync::{CommitRecord, History, Keys, Point, Tail, Term, Trust, Withdrawal};
use quorate_types::{
    AccountId, AssetId, Certificate, Decode, Encode, Hash32, Height, MarketEvent, Outcome, Receipt,
    TermStart, TransactionId,
};

use super::types::codec;
use crate::Target;
use crate::canonical::canonical;
use crate::choices::{Choices, with_length};
use crate::samples::chain::CHAIN;

/// Bytes of a chunk that is not the whole state.
const PART_BYTES: usize = 300;

pub(super) fn targets() -> Vec<Target> {
    vec![
        Target::new("sync-point", point, || vec![sample_point().to_bytes()]).mutations(200),
        codec!("sync-commit", CommitRecord, [record()]).allocated_max(256 << 10),
        codec!(
            "sync-term",
            Term,
            [Term {
                committee: CHAIN.committee.clone(),
                certificate: CHAIN.certificate.clone(),
                vouched: None,
                vouched_before: None,
            }]
        ),
        Target::new("sync-tail", tail, || {
            vec![with_length(&record().to_bytes())]
        }),
        Target::new("sync-chunk", chunk, chunks),
        Target::new("sync-history", history, || {
            vec![with_length(&CHAIN.certificate.to_bytes())]
        })
        .mutations(200),
        codec!("sync-withdrawal", Withdrawal, withdrawals()),
        codec!(
            "consensus-checkpoint",
            Checkpoint,
            [Checkpoint::start(TermStart::default()), checkpoint()]
        ),
    ]
}

fn trust() -> Trust {
    Trust::new(CHAIN.committee.clone(), CHAIN.genesis.rule).unwrap()
}

fn record() -> CommitRecord {
    CommitRecord {
        header: CHAIN.execution.header.clone(),
        blocks: CHAIN.commit.references().collect(),
    }
}

fn withdrawals() -> Vec<Withdrawal> {
    let event = MarketEvent::Withdrawn {
        number: 1,
        account: AccountId([2; 32]),
        asset: AssetId(3),
        amount: 4,
        destination: Hash32([5; 32]),
    };
    let mut receipts = CHAIN.execution.receipts.clone();
    receipts.push(Receipt {
        transaction: TransactionId([6; 32]),
        outcome: Outcome::Market {
            deltas: Vec::new(),
            events: vec![event],
        },
    });
    Withdrawal::among(Height(1), &receipts)
}

fn checkpoint() -> Checkpoint {
    Checkpoint {
        output: CHAIN.commit.references().collect(),
        ..Checkpoint::start(TermStart::default())
    }
}

fn sample_point() -> Point {
    Point {
        certificate: CHAIN.certificate.clone(),
        history: CHAIN.ledger.snapshot().history().clone(),
    }
}

/// A header that was not certified is refused.
fn point(bytes: &[u8]) -> bool {
    let Some(point) = canonical::<Point>(bytes) else {
        return false;
    };
    if let Ok(place) = trust().point(&point) {
        let found = (place.header, &place.history);
        let history = sample_point().history;
        assert_eq!(
            found,
            (CHAIN.execution.header.clone(), &history),
            "a false point"
        );
    }
    true
}

/// Records that are offered one after another below the sample's height: none but the true ones are taken.
fn tail(bytes: &[u8]) -> bool {
    let header = &CHAIN.execution.header;
    let mut tail = Tail::new(quorate_sync::Place {
        header: header.clone(),
        signature: CHAIN.certificate.signature,
        history: sample_point().history,
        slot_round: header.leader_round.next(),
        gc_round: header.leader_round.back(CHAIN.genesis.rule.gc_depth),
        start: Height(0),
    });
    let mut choices = Choices::new(bytes);
    while !choices.is_empty() {
        let Ok(offered) = CommitRecord::from_bytes(choices.bytes()) else {
            continue;
        };
        let taken = tail.push(offered.clone());
        assert!(taken.is_err() || offered == record(), "a false commit");
    }
    let Some(checkpoint) = tail.checkpoint() else {
        return false;
    };
    assert!(checkpoint.output.into_iter().eq(CHAIN.commit.references()));
    true
}

/// A chunk that verifies is what the state has there.
fn chunk(bytes: &[u8]) -> bool {
    let (Some(start), Some(rest)) = (bytes.first_chunk::<32>(), bytes.get(32..)) else {
        return false;
    };
    let Some(chunk) = canonical::<StateChunk>(rest) else {
        return false;
    };
    let (start, snapshot) = (Hash32(*start), CHAIN.ledger.snapshot());
    let Ok(range) = chunk.verify(&snapshot.root(), &start) else {
        return false;
    };
    let there: Vec<_> = snapshot
        .entries()
        .filter(|(key, _)| range.contains(&key.hash()))
        .collect();
    assert_eq!(chunk.entries, there, "a false chunk");
    true
}

fn chunks() -> Vec<Vec<u8>> {
    let snapshot = CHAIN.ledger.snapshot();
    let chunk = |start: Hash32, bytes| {
        let chunk = snapshot.chunk(&start, bytes);
        [start.0.to_vec(), chunk.to_bytes()].concat()
    };
    vec![
        chunk(Hash32([0; 32]), usize::MAX),
        chunk(Hash32([0; 32]), PART_BYTES),
        chunk(Hash32([0xff; 32]), PART_BYTES),
    ]
}

/// Certificates below a header: none but the true one is taken.
fn history(bytes: &[u8]) -> bool {
    let mut choices = Choices::new(bytes);
    let mut certificates = Vec::new();
    while !choices.is_empty() && certificates.len() < 4 {
        certificates.extend(Certificate::from_bytes(choices.bytes()));
    }
    let mut above = CHAIN.execution.header.clone();
    above.height = above.height.next();
    above.previous = CHAIN.execution.header.hash();
    let mut history = History::below(&above);
    let keys = Keys::one(CHAIN.genesis.group_key);
    let taken = history.take(&keys, &certificates);
    let taken = taken.is_ok() && !certificates.is_empty();
    assert_eq!(history.wanted().is_none(), taken);
    if taken {
        assert_eq!(certificates.len(), 1);
        assert_eq!(certificates[0], CHAIN.certificate, "a false past");
    }
    taken
}
