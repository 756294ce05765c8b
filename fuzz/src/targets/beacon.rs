//! What shards and their beacon tell each other of committees.

use quorate_beacon::{DrawnSeats, Operation, Shortfall, Succession};
use quorate_types::{Epoch, Hash32, Height, IdentityKey, ShardId, SparseLeaf, StateProof};

use super::types::codec;
use crate::Target;
use crate::samples::chain::CHAIN;

pub(super) fn targets() -> Vec<Target> {
    vec![
        codec!(
            "beacon-seats",
            DrawnSeats,
            [
                None,
                Some(Shortfall {
                    drawn: 10,
                    spare: 1
                })
            ]
            .map(seats)
        ),
        codec!(
            "beacon-operation",
            Operation,
            [
                Operation::Succession(Box::new(succession())),
                Operation::Anchor(Box::new(CHAIN.certificate.clone())),
            ]
        ),
    ]
}

fn identities() -> Vec<IdentityKey> {
    let members = CHAIN.committee.members().iter();
    members.map(|member| member.identity).collect()
}

fn seats(shortfall: Option<Shortfall>) -> DrawnSeats {
    let mut members = identities();
    members.sort_unstable();
    DrawnSeats {
        shard: ShardId(1),
        epoch: Epoch(2),
        drawn: Epoch(3),
        until: Height(4),
        quorum_per_mille: 700,
        is_vacant: false,
        shortfall,
        departed: members.split_off(3),
        members,
    }
}

fn succession() -> Succession {
    let proof = StateProof {
        leaf: Some(SparseLeaf {
            key_hash: Hash32([1; 32]),
            value_hash: Hash32([2; 32]),
        }),
        siblings: vec![Hash32([3; 32])],
    };
    let (committee, certificate) = (&CHAIN.committee, CHAIN.certificate.clone());
    let shown = Succession::of(committee, &seats(None), &identities(), certificate, proof);
    shown.expect("all of them sit")
}
