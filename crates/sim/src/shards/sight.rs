//! What can be seen of a shard after a commit: what its state says, proved or counted, and nothing of how it came to it.

use quorate_crossing::{AtomicId, AtomicStatus, AtomicTransaction, Supply};
use quorate_ledger::Snapshot;
use quorate_types::{AccountId, AssetId, ShardId, SortedMap, StateKey};

use crate::shards::market::Seen;
use crate::shards::setup::{FEES, GOLD, SILVER};

/// One end of a channel with another shard.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct End {
    /// Messages of the other shard that were consumed.
    pub(crate) consumed: u64,
    /// Messages to it, and those that wait for room.
    pub(crate) said: u64,
    /// How many of them it has not acknowledged.
    pub(crate) open: u64,
}

/// What a shard's state says.
#[derive(Clone, Debug)]
pub(crate) struct Sight {
    pub(crate) supply: Supply,
    /// What is free and what is held, of everybody's accounts that are there.
    pub(crate) balances: SortedMap<(AccountId, AssetId), (u128, u128)>,
    /// On a market, what the accounts have that are there.
    pub(crate) lots: SortedMap<AccountId, i64>,
    /// Of the transactions that the shard remembers.
    pub(crate) standings: SortedMap<AtomicId, AtomicStatus>,
    pub(crate) ends: SortedMap<ShardId, End>,
}

impl Sight {
    pub(crate) fn new(
        snapshot: &Snapshot,
        people: impl Iterator<Item = AccountId>,
        transactions: &SortedMap<AtomicId, AtomicTransaction>,
    ) -> Self {
        let sealed = snapshot.sealed().expect("there are other shards");
        let mut balances = SortedMap::new();
        let mut lots = SortedMap::new();
        for id in people {
            let on_market = Seen::new(snapshot, id);
            lots.extend(on_market.as_ref().map(|seen| (id, seen.lots())));
            for asset in [FEES, GOLD, SILVER] {
                let account = snapshot.account(&id);
                let balance = account.map(|it| (it.free_of(asset), it.held_of(asset)));
                let balance = balance.or(on_market.as_ref().map(|seen| seen.balance(asset)));
                balances.extend(balance.map(|balance| ((id, asset), balance)));
            }
        }
        let standings = transactions.iter().filter_map(|(id, transaction)| {
            let place = AtomicStatus::key(sealed.supply.shard, transaction.decider, *id);
            let entry = snapshot.prove(&StateKey::Crossing(place)).0?;
            let standing = AtomicStatus::from_entry(&place, &entry);
            Some((*id, standing.expect("the ledger wrote the entry")))
        });
        let ends = sealed.heads.iter().map(|head| {
            let open = sealed.load(head.destination);
            let end = End {
                consumed: head.consumed,
                said: sealed.acknowledged(head.destination) + open,
                open,
            };
            (head.destination, end)
        });
        Self {
            balances,
            lots,
            standings: standings.collect(),
            ends: ends.collect(),
            supply: sealed.supply.clone(),
        }
    }

    /// What is not over here, in words; nothing if the shard is at rest.
    pub(crate) fn open(&self) -> Option<String> {
        let held = self.balances.values().filter(|(_, held)| *held > 0).count();
        let standings = self.standings.values();
        let waits = |it: &&AtomicStatus| !matches!(it, AtomicStatus::Decided { .. });
        let undecided = standings.filter(waits).count();
        let unheard: u64 = self.ends.values().map(|end| end.open).sum();
        ((held, undecided, unheard) != (0, 0, 0)).then(|| {
            format!("{held} holds, {undecided} transactions without a decision, {unheard} messages")
        })
    }
}
