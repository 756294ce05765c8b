//! What one side makes, the other reads: the largest of each type, and nothing above it.

use quorate_ethereum::limits::{
    ABSENT_MAX, ABSENT_SIBLINGS_MAX, BLOCKS_MAX, BRANCH_MAX, HEADER_BYTES_MAX, TRIE_NODE_BYTES_MAX,
    TRIE_PATH_MAX,
};
use quorate_ethereum::mock::Mock;
use quorate_ethereum::{
    Absent, BeaconHeader, BlockHeader, Client, CommitteeProof, Deposit, DepositProof,
    NextCommittee, TrieNode, Update,
};
use quorate_types::{AssetId, CodecError, Decode, Encode, Hash32, IdentityKey};

use crate::walk::Walk;

const HASH: Hash32 = Hash32([255; 32]);

fn hashes(count: u32) -> Vec<Hash32> {
    (0..count).map(|_| HASH).collect()
}

fn update(absent: u32) -> Update {
    let header = BeaconHeader {
        slot: u64::MAX,
        proposer: u64::MAX,
        parent: HASH,
        state: HASH,
        body: HASH,
    };
    let member = |index| Absent {
        index: u16::try_from(index).unwrap(),
        key: [255; 48],
    };
    Update {
        attested: header,
        finalized: header,
        finality_path: hashes(BRANCH_MAX),
        execution_block: HASH,
        execution_path: hashes(BRANCH_MAX),
        signature_slot: u64::MAX,
        signature: [255; 96],
        committee: CommitteeProof {
            sum: [255; 48],
            keys: HASH,
            absent: (0..absent).map(member).collect(),
            siblings: hashes(ABSENT_SIBLINGS_MAX),
        },
        next: Some(NextCommittee {
            root: HASH,
            path: hashes(BRANCH_MAX),
        }),
    }
}

fn proof(node_bytes: u32) -> DepositProof {
    let node = TrieNode(vec![255; node_bytes as usize]);
    let path = vec![node; TRIE_PATH_MAX as usize];
    DepositProof {
        deposit: Deposit {
            number: u64::MAX,
            owner: IdentityKey([255; 32]),
            sub: u32::MAX,
            asset: AssetId(u32::MAX),
            amount: u128::MAX,
        },
        slot: u64::MAX,
        header: BlockHeader(vec![255; HEADER_BYTES_MAX as usize]),
        account: path.clone(),
        storage: path,
    }
}

#[test]
fn the_largest_of_everything_is_read() {
    let mut walk = Walk::default();
    walk.read(&update(ABSENT_MAX));
    walk.read(&proof(TRIE_NODE_BYTES_MAX));
    let mut ethereum = Mock::new(2);
    let mut client = Client::new(ethereum.forks(), &ethereum.start());
    for _ in 0..BLOCKS_MAX {
        let update = ethereum.update();
        client.advance(ethereum.forks(), &update).unwrap();
    }
    walk.read(&client);
    let parts = [
        "Absent",
        "BeaconHeader",
        "BlockHeader",
        "CommitteeProof",
        "Deposit",
        "FinalBlock",
        "NextCommittee",
        "TrieNode",
    ];
    walk.finish(&[env!("CARGO_MANIFEST_DIR")], &parts);
}

#[test]
fn what_is_cut_off_or_too_long_is_not_read() {
    let bytes = update(3).to_bytes();
    for end in (0..bytes.len()).step_by(7) {
        let error = Update::from_bytes(&bytes[..end]).unwrap_err();
        std::assert_matches!(error, CodecError::Truncated { .. }, "{end}: {error}");
    }
    let too_many = Update::from_bytes(&update(ABSENT_MAX + 1).to_bytes());
    std::assert_matches!(too_many, Err(CodecError::TooMany { .. }));
    let too_long = DepositProof::from_bytes(&proof(TRIE_NODE_BYTES_MAX + 1).to_bytes());
    std::assert_matches!(too_long, Err(CodecError::TooMany { .. }));
    let mut twice = update(2);
    twice.committee.absent[1].index = 0;
    let error = Update::from_bytes(&twice.to_bytes());
    std::assert_matches!(error, Err(CodecError::NotCanonical { .. }));
}
