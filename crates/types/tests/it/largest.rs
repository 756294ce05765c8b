//! What one side makes, the other reads: the largest value of each type that is stored or sent.

use quorate_types::limits::{ADDRESS_BYTES_MAX, COMMITTEE_MAX, TRANSACTION_BYTES_MAX};
use quorate_types::*;

use crate::generate::{
    AccountInBlocks, BeaconChain, BoundGenesis, Canonical, CrossingBody, CrossingKey, Generate,
    HeadedBlock, HeldAccount, LaterBody, MarketChain, Source, VaultMarket, WholeBlock,
    for_each_type,
};
use crate::walk::Walk;

/// Enough to come by every variant of an enum.
const VALUES: u64 = 24;
/// Of values longer than this one is enough.
const LONG: usize = 1 << 20;

fn read_largest<T: PartialEq>(
    walk: &mut Walk,
    name: &str,
    generate: fn(&mut Source) -> T,
    encode: fn(&T) -> Vec<u8>,
    decode: fn(&[u8]) -> Result<T, CodecError>,
) {
    for seed in 0..VALUES {
        let value = generate(&mut Source::largest(name, seed));
        if walk.read_as(&value, encode, decode) > LONG {
            return;
        }
    }
}

/// It has to fit into a transaction.
fn next_committee(source: &mut Source) -> NextCommittee {
    let members = (0..NextCommittee::MEMBERS_MAX).map(|_| Member::generate(source));
    NextCommittee {
        rules: RulesNumber(u16::MAX),
        members: members.collect(),
        chain: Generate::generate(source),
        shard: Generate::generate(source),
        epoch: Generate::generate(source),
        quorum: NextCommittee::MEMBERS_MAX,
        signature: Generate::generate(source),
    }
}

/// It has to fit into a transaction, too.
fn consent(source: &mut Source) -> Consent {
    Consent {
        next: next_committee(source),
        last: Generate::generate(source),
    }
}

/// Everybody consents to something.
fn sitting(source: &mut Source) -> Sitting {
    let consents = (0..COMMITTEE_MAX).map(|member| Consenting {
        member: ValidatorIndex(member),
        next: Generate::generate(source),
        last: Generate::generate(source),
    });
    Sitting {
        members: COMMITTEE_MAX,
        consents: consents.collect(),
    }
}

/// Each of them has to fit into a transaction as well.
fn duties(source: &mut Source) -> [Duty; 7] {
    let identity = |source: &mut Source| IdentityKey::generate(source);
    let ready = Ready {
        ceremony: CeremonyId([255; 32]),
        rules: RulesNumber(u16::MAX),
        share: Generate::generate(source),
    };
    [
        Duty::Seats(Seats {
            chain: Generate::generate(source),
            epoch: Generate::generate(source),
            sequence: u64::MAX,
            by: identity(source),
            seats: (0..COMMITTEE_MAX).map(|_| identity(source)).collect(),
            quorum: Some(COMMITTEE_MAX),
            signature: Generate::generate(source),
        }),
        Duty::Enrol(Enrol {
            chain: Generate::generate(source),
            epoch: Generate::generate(source),
            sequence: u64::MAX,
            identity: identity(source),
            address: "a".repeat(ADDRESS_BYTES_MAX as usize),
            encryption_key: EncryptionKey([255; 48]),
            proof: KeyProof([255; 80]),
            signature: Generate::generate(source),
        }),
        Duty::Deal(Deal {
            ceremony: CeremonyId([255; 32]),
            part: u16::MAX,
            bytes: vec![255; Deal::PART_BYTES.into()],
        }),
        Duty::Ready(ready),
        Duty::Record(Box::new(Generate::generate(source))),
        Duty::Stop(Box::new(StopProof {
            certificate: Generate::generate(source),
            stop: Stop {
                shard: ShardId(u32::MAX),
                epoch: Generate::generate(source),
            },
            proof: Generate::generate(source),
        })),
        Duty::Held {
            member: ValidatorIndex(u16::MAX),
            ready,
        },
    ]
}

#[test]
fn the_largest_value_of_every_type_is_read() {
    let mut walk = Walk::default();
    macro_rules! check_types {
        ($($name:ident),* $(,)?) => {$(
            read_largest::<$name>(
                &mut walk,
                stringify!($name),
                Generate::generate,
                Canonical::encoded,
                Canonical::decoded,
            );
        )*};
    }
    for_each_type!(check_types);
    read_largest::<WholeBlock>(
        &mut walk,
        "Block",
        Generate::generate,
        WholeBlock::encoded,
        WholeBlock::decoded,
    );
    read_largest::<HeadedBlock>(
        &mut walk,
        "HeadedBlock",
        Generate::generate,
        HeadedBlock::encoded,
        HeadedBlock::decoded,
    );
    for seed in 0..VALUES {
        let mut source = Source::largest("committees", seed);
        walk.read(&next_committee(&mut source));
        walk.read(&consent(&mut source));
        walk.read(&sitting(&mut source));
        for duty in duties(&mut source) {
            assert!(Duty::is_meant(&duty.to_bytes()));
            let bytes = walk.read(&duty);
            assert!(bytes <= TRANSACTION_BYTES_MAX as usize, "{bytes}");
        }
        walk.read(&Rounds::generate(&mut source));
        walk.read(&RandomShare::generate(&mut source));
    }
    // The generators leave these out, for their samples are those of old.
    let account = AccountId([0xff; 32]);
    walk.read(&EntryKey::Cancels(OrdersKey {
        account,
        venue: account,
    }));
    walk.read(&EntryKey::Holds(account));
    let mut network = Network::generate(&mut Source::largest("committees", 0));
    network.shards.iter_mut().for_each(|it| it.is_market = true);
    walk.read(&network);
    walk.read(&MarketEvent::Refused {
        order: Hash32([0xff; 32]),
        lots: u64::MAX,
        code: RejectCode::OrderCancelled,
    });
    let losses = (1..1_000).map(|epoch| Loss {
        epoch: Epoch(epoch),
        last: Height(u64::MAX),
    });
    walk.read(&losses.collect::<Losses>());
    let parts = [
        "BeaconGenesis",
        "BeaconRules",
        "Bucket",
        "BudgetKey",
        "Consenting",
        "EthereumFork",
        "EthereumForks",
        "EthereumStart",
        "FirstCommittee",
        "FirstValidator",
        "GenesisCollateral",
        "LastUsed",
        "Loss",
        "NetworkShard",
        "OrdersKey",
        "Placement",
        "Predecessor",
        "Ready",
        "RejectCode",
        "Stop",
        "StopProof",
        "TermStart",
        "bool",
    ];
    walk.finish(&[env!("CARGO_MANIFEST_DIR")], &parts);
}
