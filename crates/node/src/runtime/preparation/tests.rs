use std::sync::mpsc::channel;
use std::time::Duration;

use quorate_crypto::IdentitySecret;
use quorate_ledger::Ledger;
use quorate_types::{
    AssetId, BlockBuilder, Body, DomainTag, Encode, Epoch, Execution, Genesis, GenesisAsset,
    Header, IdentitySignature, KeySignature, Member, RuleParameters, RulesNumber, ShardId,
    Signature, SignedTransaction, ThresholdKey, Transaction,
};

use super::*;

const OWNER: u8 = 10;
const FORGER: u8 = 11;

fn secret(seed: u8) -> IdentitySecret {
    IdentitySecret::from_bytes(&[seed; 32])
}

fn genesis() -> Genesis {
    let member = |seed| Member {
        identity: secret(seed).public(),
        share_key: ThresholdKey([seed; 96]),
    };
    Genesis {
        rules: RulesNumber::NEWEST,
        name: "test".into(),
        shard: ShardId(0),
        epoch: Epoch(0),
        quorum: 3,
        group_key: ThresholdKey([9; 96]),
        members: (1..=4).map(member).collect(),
        rule: RuleParameters::default(),
        execution: Execution::Ledger,
        transfer_fee: 0,
        account_fee: 0,
        fee_asset: AssetId(0),
        market: None,
        assets: vec![GenesisAsset {
            id: AssetId(0),
            decimals: 0,
        }],
        allocations: Vec::new(),
        beacon: None,
        rounds: None,
        network: None,
    }
}

fn start() -> (Preparation, Snapshot) {
    (
        Preparation::new(4),
        Ledger::genesis(&genesis()).unwrap().snapshot(),
    )
}

/// A block with so many transactions of [`OWNER`], which `signer` has signed.
fn block(author: u16, round: u64, count: u32, signer: u8) -> Arc<Block> {
    let chain = genesis().chain_id();
    let body = Body::CreateAccount {
        owner: secret(OWNER).public(),
        sub: 0,
    };
    let transaction = Transaction {
        chain,
        shard: ShardId(0),
        access: body.touched(),
        body,
        dependencies: Vec::new(),
        lane: 0,
        sequence: 0,
        valid_until_round: Round(1_000),
        max_fee: 0,
    };
    let signature = secret(signer).sign(DomainTag::TransactionSignature, &transaction.id().0);
    let bytes = SignedTransaction::new(
        transaction,
        vec![KeySignature {
            key_index: 0,
            signature,
        }],
    )
    .to_bytes();
    block_of(author, round, count, &bytes)
}

fn block_of(author: u16, round: u64, count: u32, bytes: &[u8]) -> Arc<Block> {
    let builder = BlockBuilder::new(
        &genesis().chain_id(),
        ShardId(0),
        Epoch(0),
        ValidatorIndex(author),
        Round(round),
        0,
        &[] as &[BlockRef],
        &Signature([0; 48]),
        std::iter::repeat_n(bytes, count as usize),
    );
    Arc::new(builder.finish(&IdentitySignature([0; 64])).unwrap())
}

#[test]
fn small_blocks_gather_until_they_are_a_batch_and_large_ones_do_not() {
    let (preparation, _) = start();
    let [first, large, last] =
        [(0, BATCH - 1), (1, BATCH), (2, 1)].map(|(author, count)| block(author, 1, count, OWNER));
    let add = |block: &Arc<Block>| preparation.add(block, Check::Together);
    assert_eq!(add(&first), None);
    assert_eq!(add(&first), None, "it counts once");
    assert_eq!(add(&large), Some(vec![large.reference()]));
    let certified = block_of(3, 1, 1, &[0; Header::LENGTH + Signature::LENGTH]);
    assert_eq!(add(&certified), Some(vec![certified.reference()]));
    assert_eq!(add(&last), Some(vec![first.reference(), last.reference()]));
}

#[test]
fn a_commit_has_all_checked_that_has_gathered_and_who_spoils_that_is_checked_alone() {
    let (preparation, state) = start();
    let (good, forged) = (block(0, 1, 3, OWNER), block(1, 2, 3, FORGER));
    let add = |block: &Arc<Block>| preparation.add(block, Check::Together);
    let falsity = |block: &Block| {
        let taken = preparation.take(&[block.reference()], &state);
        taken
            .iter()
            .map(PreparedBlock::has_false_signature)
            .collect::<Vec<_>>()
    };
    assert_eq!((add(&good), add(&forged)), (None, None));
    assert_eq!(falsity(&good), [false]);
    let (later, of_the_forger) = (block(0, 3, 3, OWNER), block(1, 3, 3, OWNER));
    assert_eq!(add(&later), None);
    assert_eq!(add(&of_the_forger), Some(vec![of_the_forger.reference()]));
    assert_eq!(falsity(&forged), [true]);
    assert_eq!(
        falsity(&of_the_forger),
        [false],
        "though no thread came to it"
    );
    preparation.forget(Round(4));
    assert!(falsity(&later).is_empty());
}

#[test]
fn execution_waits_for_a_thread_that_has_begun_but_not_for_one_that_died() {
    let (preparation, state) = start();
    let due = preparation
        .add(&block(0, 1, 3, OWNER), Check::Alone)
        .unwrap();
    let (tell, told) = channel();
    std::thread::scope(|scope| {
        let begun = preparation.begin(&due);
        scope.spawn(|| tell.send(preparation.take(&due, &state).len()).unwrap());
        assert!(told.recv_timeout(Duration::from_millis(200)).is_err());
        drop(begun);
        assert_eq!(told.recv(), Ok(0), "the ledger prepares it itself");
    });
}
