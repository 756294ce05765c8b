//! What one side makes, the other reads: the largest of everything that members of a ceremony keep, send and hand out.

use quorate_crypto::pvss::{ChunkOpening, Parameters};
use quorate_dkg::reshare::Ready;
use quorate_dkg::{
    ChainPlan, DealerEvidence, Definition, Enrolment, Keys, MEMBERS_MAX, MemberSet, Message,
    Previous, Purpose, Record, SignedDealing, Transcript, agreement,
};
use quorate_types::limits::{ASSETS_MAX, ETHEREUM_FORKS_MAX, FEEDS_MAX, NAME_BYTES_MAX};
use quorate_types::{
    Allocation, AssetId, Collateral, EthereumAddress, EthereumFork, EthereumForks, EthereumGenesis,
    EthereumLayout, EthereumPreset, EthereumStart, Execution, FeedId, GenesisAsset,
    GenesisCollateral, GenesisFeed, Hash32, IdentitySignature, MarketGenesis, MarketParameters,
    Rounds, RuleParameters, RulesNumber, ShardId, Signature, ValidatorIndex,
};

use super::generate::{Generate, Source};
use super::walk::Walk;

/// Host, colon and port: what an address may be.
const ADDRESS_BYTES: usize = 260;
/// First balances that a definition may carry.
const PLANNED_ALLOCATIONS_MAX: usize = 4_096;

fn many<T: Generate>(source: &mut Source) -> Vec<T> {
    (0..MEMBERS_MAX).map(|_| T::generate(source)).collect()
}

fn enrolment(source: &mut Source) -> Enrolment {
    Enrolment {
        name: "n".repeat(NAME_BYTES_MAX as usize),
        address: "a".repeat(ADDRESS_BYTES),
        ..Enrolment::generate(source)
    }
}

fn definition(source: &mut Source) -> Definition {
    let previous = Previous {
        members: many(source),
        ..Previous::generate(source)
    };
    Definition {
        name: "n".repeat(NAME_BYTES_MAX as usize),
        purpose: Purpose::Reshare { previous },
        members: (0..MEMBERS_MAX).map(|_| enrolment(source)).collect(),
        ..Definition::generate(source)
    }
}

/// What a definition carries of the richest market.
fn plan(source: &mut Source) -> ChainPlan {
    let collateral = |asset| GenesisCollateral {
        asset: AssetId(asset),
        terms: Collateral {
            feed: FeedId(FEEDS_MAX - 1),
            lot_atoms: u64::MAX,
            multiplier: u32::MAX,
            haircut_initial_bp: u32::MAX,
            haircut_maintenance_bp: u32::MAX,
        },
    };
    let mut feed = |id| GenesisFeed {
        id: FeedId(id),
        key: Generate::generate(source),
        grid_step: u32::MAX,
        volatility_factors: [u32::MAX; 3],
        age_most_ms: u64::MAX,
        band_bp: u32::MAX,
        confidence_low_bp: u32::MAX,
        confidence_most_bp: u32::MAX,
    };
    let feeds: Vec<GenesisFeed> = (0..FEEDS_MAX).map(&mut feed).collect();
    let fork = |epoch| EthereumFork {
        epoch,
        version: [u8::MAX; 4],
        layout: EthereumLayout::Electra,
    };
    let ethereum = EthereumGenesis {
        vault: EthereumAddress([u8::MAX; 20]),
        forks: EthereumForks {
            preset: EthereumPreset::Mainnet,
            validators_root: Hash32([u8::MAX; 32]),
            forks: (0..ETHEREUM_FORKS_MAX.into()).map(fork).collect(),
        },
        start: EthereumStart {
            slot: u64::MAX,
            committee: Hash32([u8::MAX; 32]),
        },
    };
    let market = MarketGenesis {
        quote: AssetId(0),
        bridge: feeds[0].key,
        governance: feeds[0].key,
        parameters: MarketParameters::default(),
        collateral: (0..ASSETS_MAX).map(collateral).collect(),
        feeds,
        ethereum: Some(ethereum),
    };
    let assets = (0..ASSETS_MAX).map(|id| GenesisAsset {
        id: AssetId(id),
        decimals: u8::MAX,
    });
    let allocation = Allocation {
        owner: Generate::generate(source),
        sub: u32::MAX,
        asset: AssetId(0),
        amount: u128::MAX,
    };
    ChainPlan {
        rules: RulesNumber(u16::MAX),
        shard: ShardId(u32::MAX),
        rule: RuleParameters::default(),
        execution: Execution::Market,
        transfer_fee: u128::MAX,
        account_fee: u128::MAX,
        fee_asset: AssetId(u32::MAX),
        assets: assets.collect(),
        allocations: vec![allocation; PLANNED_ALLOCATIONS_MAX],
        market: Some(market),
        rounds: Some(Rounds {
            genesis_time: u64::MAX,
            period: u32::MAX,
        }),
    }
}

/// A fresh key for the largest committee takes both lanes.
fn dealing() -> SignedDealing {
    let parameters = Parameters::new(MEMBERS_MAX, &[MEMBERS_MAX, MEMBERS_MAX]).unwrap();
    SignedDealing {
        dealer: ValidatorIndex(MEMBERS_MAX - 1),
        body: vec![255; parameters.dealing_bytes()].into(),
        signature: IdentitySignature([255; 64]),
    }
}

fn messages(source: &mut Source) -> Vec<Message> {
    let (dealer, proposer) = (ValidatorIndex(127), ValidatorIndex(127));
    let (set, share) = (MemberSet::all(MEMBERS_MAX), Signature([255; 48]));
    let round = agreement::ROUND_MAX;
    vec![
        Message::Dealing(dealing()),
        Message::Echo {
            dealer,
            hash: Generate::generate(source),
            signature: Generate::generate(source),
        },
        Message::Ready {
            dealer,
            hash: Generate::generate(source),
        },
        Message::Proposal { set },
        Message::ProposalEcho { proposer, set },
        Message::ProposalReady { proposer, set },
        Message::Agreement {
            proposer,
            message: agreement::Message::Echo3 {
                round,
                value: Some(true),
            },
        },
        Message::CoinShare {
            proposer,
            round,
            share,
        },
        Message::CompletionShare {
            transcript: Generate::generate(source),
            share,
        },
        Message::Complete {
            set,
            hashes: many(source),
            certificate: share,
        },
    ]
}

#[test]
fn the_largest_of_everything_is_read() {
    let mut walk = Walk::default();
    let source = &mut Source::new("largest", 0);
    for message in messages(source) {
        walk.read(&message);
        walk.read(&Record::Unsaid(message.clone()));
        walk.read(&Record::Outgoing(message));
    }
    walk.read(&Record::Body(dealing()));
    for finish in [None, Some(agreement::ROUND_MAX)] {
        walk.read(&agreement::Message::Finish {
            value: true,
            round: finish,
        });
    }
    let keys = Keys {
        group: Generate::generate(source),
        shares: many(source),
    };
    walk.read(&Transcript {
        definition: definition(source),
        dealings: vec![dealing(); MEMBERS_MAX.into()],
        keys,
        certificate: Generate::generate(source),
    });
    let plan = Box::new(plan(source));
    walk.read(&Definition {
        purpose: Purpose::Chain { plan },
        ..definition(source)
    });
    walk.read(&DealerEvidence::TwoDealings {
        dealer: ValidatorIndex(127),
        first: Generate::generate(source),
        second: Generate::generate(source),
    });
    walk.read(&DealerEvidence::InvalidDealing(dealing()));
    walk.read(&DealerEvidence::BadChunk {
        dealing: dealing(),
        opening: ChunkOpening::generate(source),
    });
    walk.read(&Ready::generate(source));
    walk.read(&enrolment(source));
    let parts = [
        "ChunkOpening",
        "Keys",
        "MemberSet",
        "Previous",
        "Purpose",
        "SignedDealing",
        "SignedHash",
    ];
    let crypto = concat!(env!("CARGO_MANIFEST_DIR"), "/../crypto");
    walk.finish(&[env!("CARGO_MANIFEST_DIR"), crypto], &parts);
}
