//! Rounds of public randomness, held against what drand's quicknet publishes of itself.

use quorate_types::*;

use crate::generate::{Generate, Source};

/// `/info` of drand's quicknet: key and seed.
const QUICKNET_KEY: &str = "83cf0f2896adee7eb8b5f01fcad3912212c437e0073e911fb90022d3e760183c8c4b450b6a0a6c3ac6a5776a2d1064510d1fec758c921cc22b0e17e63aaf4bcb5ed66304de9cf809bd274ca73bab4af5a6e9c76a4bc09e76eae8991ef5ece45a";
const QUICKNET_SEED: &str = "f477d5c89f21a17c863a7f937c6a6d15859414d2be09cd448d4279af331c5d3e";
const QUICKNET: Rounds = Rounds {
    genesis_time: 1_692_803_367,
    period: 3,
};

#[test]
fn quicknets_facts_have_quicknets_hash() {
    let key = ThresholdKey::from_hex(QUICKNET_KEY).unwrap();
    let seed = ChainId::from_hex(QUICKNET_SEED).unwrap();
    let hash = QUICKNET.hash(&key, &seed, Some("quicknet"));
    assert_eq!(
        hash.to_hex(),
        "52db9ba70e0cc0f6eaf7803dd07447a1f5477735fd3f661792ba94600c84e971"
    );
    assert_ne!(QUICKNET.hash(&key, &seed, None), hash);
}

#[test]
fn a_round_is_due_from_its_time_on_and_not_before() {
    let first = QUICKNET.genesis_time * 1_000;
    for (time, due) in [
        (0, 0),
        (first - 1, 0),
        (first, 1),
        (first + 2_999, 1),
        (first + 3_000, 2),
    ] {
        assert_eq!(QUICKNET.due_at(time), RandomRound(due), "at {time}");
    }
    for round in [1, 2, 13_335, 1 << 40].map(RandomRound) {
        let time = QUICKNET.time_of(round);
        assert_eq!(QUICKNET.due_at(time), round);
        assert_eq!(QUICKNET.due_at(time - 1).next(), round);
    }
    // Times that no chain has make no panic either.
    let odd = Rounds {
        genesis_time: u64::MAX,
        period: 0,
    };
    assert_eq!(odd.due_at(u64::MAX), RandomRound(0));
    assert_eq!(odd.time_of(RandomRound(u64::MAX)), u64::MAX);
}

fn genesis(change: impl FnOnce(&mut Genesis)) -> Genesis {
    let mut source = Source::new("randomness", 0);
    let mut genesis = Genesis {
        rules: RulesNumber::NEWEST,
        execution: Execution::Opaque,
        epoch: Epoch(0),
        quorum: 3,
        members: (0..4).map(|_| Member::generate(&mut source)).collect(),
        rule: RuleParameters::default(),
        assets: Vec::new(),
        allocations: Vec::new(),
        transfer_fee: 0,
        rounds: Some(QUICKNET),
        ..Generate::generate(&mut source)
    };
    change(&mut genesis);
    genesis
}

#[test]
fn rounds_are_part_of_a_chain_and_chains_without_are_written_as_ever() {
    let with = genesis(|_| {});
    let without = genesis(|genesis| genesis.rounds = None);
    for genesis in [&with, &without] {
        assert_eq!(genesis.validate(), Ok(()));
        assert_eq!(
            Genesis::from_bytes(&genesis.to_bytes()).as_ref(),
            Ok(genesis)
        );
    }
    assert_ne!(with.chain_id(), without.chain_id());
    let version = |genesis: &Genesis| genesis.to_bytes()[..2].to_vec();
    assert_eq!(version(&without), Genesis::VERSION_WITH_RULES.to_bytes());
    assert_eq!(version(&with), Genesis::VERSION_WITH_OPTIONS.to_bytes());

    // Two ways to write one genesis would be two chains.
    let mut nothing = without.to_bytes();
    nothing[..2].copy_from_slice(&Genesis::VERSION_WITH_OPTIONS.to_bytes());
    nothing.push(0);
    let refused = Err(CodecError::NotCanonical { field: "options" });
    assert_eq!(Genesis::from_bytes(&nothing), refused);
}

#[test]
fn rounds_are_for_chains_whose_key_stays_and_begin_at_a_time() {
    type Change = fn(&mut Genesis);
    let cases: [(Change, GenesisError); 4] = [
        (|it| it.rules = RulesNumber::FIRST, GenesisError::Rounds),
        (
            |it| {
                it.network = Some(Network {
                    assets: Vec::new(),
                    shards: Vec::new(),
                    beacon: None,
                });
            },
            GenesisError::Rounds,
        ),
        (
            |it| {
                it.rounds = Some(Rounds {
                    period: 0,
                    ..QUICKNET
                })
            },
            GenesisError::RoundsTime,
        ),
        // Somebody gave milliseconds.
        (
            |it| {
                it.rounds = Some(Rounds {
                    genesis_time: 1_692_803_367_000,
                    ..QUICKNET
                });
            },
            GenesisError::RoundsTime,
        ),
    ];
    for (number, (change, expected)) in cases.into_iter().enumerate() {
        assert_eq!(genesis(change).validate(), Err(expected), "case {number}");
    }
}
