//! Who runs a chain and what it starts from: committees, epoch records, genesis.

use quorate_types::limits::{
    ALLOCATIONS_MAX, ASSETS_MAX, COMMITTEE_MAX, NAME_BYTES_MAX, SHARDS_MAX,
};
use quorate_types::{
    Committee, EpochRecord, Execution, Genesis, Member, RulesNumber, ShardId, ShardKey,
};

use super::{Generate, Source};

impl Generate for EpochRecord {
    fn generate(source: &mut Source) -> Self {
        let shards = 1 + u32::try_from(source.length(19, SHARDS_MAX - 1)).unwrap();
        let key = |shard| ShardKey {
            shard: ShardId(shard),
            ..ShardKey::generate(source)
        };
        let shards = (1..=shards).map(key).collect();
        Self {
            chain: Generate::generate(source),
            epoch: Generate::generate(source),
            origin: Generate::generate(source),
            shards,
        }
    }
}

impl Generate for Committee {
    fn generate(source: &mut Source) -> Self {
        let size = 4 + source.length(6, u32::from(COMMITTEE_MAX) - 4);
        let members = (0..size).map(|_| Member::generate(source)).collect();
        let quorum = size - source.below((size - 1) / 3 + 1);
        Self::new(
            Generate::generate(source),
            Generate::generate(source),
            Generate::generate(source),
            Some(u16::try_from(quorum).unwrap()),
            Generate::generate(source),
            members,
        )
        .unwrap()
    }
}

impl Generate for Execution {
    fn generate(source: &mut Source) -> Self {
        [Self::Ledger, Self::Opaque][usize::try_from(source.below(2)).unwrap()]
    }
}

impl Generate for Genesis {
    fn generate(source: &mut Source) -> Self {
        let letters = ["q", "Q", "7", "-", "é", "量"];
        // The largest letter has three bytes.
        let name = (0..source.length(11, NAME_BYTES_MAX / 3))
            .map(|_| letters[usize::try_from(source.below(6)).unwrap()])
            .collect();
        Self {
            rules: RulesNumber::FIRST,
            name,
            shard: Generate::generate(source),
            epoch: Generate::generate(source),
            quorum: Generate::generate(source),
            group_key: Generate::generate(source),
            members: source.list(7, u32::from(COMMITTEE_MAX)),
            rule: Generate::generate(source),
            execution: Generate::generate(source),
            transfer_fee: Generate::generate(source),
            account_fee: 0,
            fee_asset: Generate::generate(source),
            market: None,
            assets: source.list(4, ASSETS_MAX),
            allocations: source.long_list(5, ALLOCATIONS_MAX),
            beacon: None,
            rounds: None,
            network: None,
        }
    }
}
