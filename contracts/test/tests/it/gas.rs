//! What transactions cost that verify. Gas is exact: the same on every machine.

use quorate_contracts::committee::{Committee, above, siblings};
use quorate_contracts::{Chain, Fork, light};
use quorate_types::{
    Account, AccountId, AccountLayout, AssetId, Claim, Delta, EthereumAddress, Hash32, IdentityKey,
    MerklePath, Outcome, Receipt, TransactionId,
};

use crate::proved::{bytes_of, files};

/// What is proved, and the most that it may cost.
fn claims() -> [(&'static str, Claim, u64); 3] {
    let finality = Claim::Finality {
        content: Hash32([0xab; 32]),
    };
    let delta = |account, change| Delta {
        account: AccountId([account; 32]),
        asset: AssetId(1),
        change,
    };
    let receipt = Claim::Receipt {
        receipt: Receipt {
            transaction: TransactionId([0x72; 32]),
            outcome: Outcome::Applied {
                deltas: vec![delta(0x3a, -1_000_001), delta(0xb3, 1_000_000)],
            },
        },
        path: MerklePath {
            sides: 0b01_1010_0110,
            siblings: siblings(10),
        },
        receipts: above(),
    };
    let mut account = Account::new(IdentityKey([0x1d; 32]), 0);
    account.layout = AccountLayout::Blocks;
    account.lanes.insert(0, 77);
    account.free.insert(AssetId(1), 1_000_000);
    account.free.insert(AssetId(2), 2_000_000);
    let account = Claim::Account {
        account,
        siblings: siblings(20),
        state: above(),
    };
    [
        ("Finality", finality, 150_000),
        ("Receipt, 1,024 in the commit", receipt, 170_000),
        ("Account among a million", account, 360_000),
    ]
}

fn deploy(fork: Fork, pin: &serde_json::Value) -> (Chain, EthereumAddress) {
    let mut chain = Chain::new(fork);
    let contract = chain.deploy("QuorateLight", &[light::pin(pin)]).unwrap();
    (chain, contract)
}

#[test]
fn verifying_stays_below_its_limits() {
    let committee = Committee::new(1);
    let forks = [Fork::Prague, Fork::Osaka];
    let mut rows: Vec<(String, Vec<u64>)> = Vec::new();
    for (name, claim, most) in claims() {
        let file = committee.prove(1_000_000, claim);
        let gas = forks.map(|fork| {
            let (mut chain, contract) = deploy(fork, &committee.pin());
            let arguments = light::arguments(&file);
            chain
                .call(contract, light::function(&file), &arguments)
                .unwrap();
            let gas = chain.gas;
            assert!(gas <= most, "{name}: {gas} gas on {fork:?}, {most} at most");
            gas
        });
        rows.push((name.to_owned(), gas.to_vec()));
    }
    let under_beacon = files()
        .into_iter()
        .find(|file| file["what"] == "finality under a beacon's key");
    let under_beacon = under_beacon.unwrap();
    let arguments = light::arguments(&bytes_of(&under_beacon["file"]));
    let costs = forks.map(|fork| {
        let (mut chain, contract) = deploy(fork, &under_beacon["pin"]);
        let deployed = chain.gas;
        let steps = ["finality", "learn", "finality"];
        let [first, learn, later] = steps.map(|function| {
            chain.call(contract, function, &arguments).unwrap();
            chain.gas
        });
        [first, learn, later, deployed]
    });
    let names = [
        "Finality under a beacon's key, 16 shards",
        "`learn`, once for a shard's term",
        "Finality after that",
        "Deploying",
    ];
    for (at, name) in names.into_iter().enumerate() {
        rows.push((name.to_owned(), costs.iter().map(|cost| cost[at]).collect()));
    }
    println!("| Transaction | Prague | Osaka |\n| --- | ---: | ---: |");
    for (name, gas) in rows {
        println!("| {name} | {} | {} |", grouped(gas[0]), grouped(gas[1]));
    }
}

/// Thousands apart.
fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let groups: Vec<_> = digits
        .as_bytes()
        .rchunks(3)
        .rev()
        .map(|group| str::from_utf8(group).unwrap())
        .collect();
    groups.join(",")
}
