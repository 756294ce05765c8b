use quorate_crossing::{AtomicStatus, Outcome};
use quorate_light::Payee;
use quorate_types::{AccountId, ChainId, GenesisAsset, NetworkShard, ThresholdKey};

use super::*;
use crate::atomic::shown::{Shown, Standing};

/// Two shards of payments and a market.
fn network() -> Shards {
    let shard = |number| NetworkShard {
        epoch: Epoch(0),
        group_key: ThresholdKey([number; 96]),
        alone: ChainId([number; 32]),
        supplies: vec![1],
        is_market: number == 3,
    };
    let (id, decimals) = (AssetId(0), 6);
    Shards {
        assets: vec![GenesisAsset { id, decimals }],
        shards: [1, 2, 3].map(shard).into(),
        beacon: None,
    }
}

/// What a file says, once the keys and accounts of Ada and Ben are put in.
fn read(text: &str) -> anyhow::Result<AtomicTransaction> {
    let mut text = text.to_owned();
    for (name, key) in [
        (
            "ADA",
            "8a88e3dd7409f195fd52db2d3cba5d72ca6709bf1d94121bf3748801b40f6f5c",
        ),
        (
            "BEN",
            "8139770ea87d175f56a35466c34c7ecccb8d8a91b4ee37a25df60f5b8fc9b394",
        ),
    ] {
        let account = party(key)?.account().to_hex();
        text = text.replace(&format!("{name}-KEY"), key);
        text = text.replace(&format!("{name}-ACCOUNT"), &account);
    }
    toml::from_str::<File>(&text)?.transaction(&network())
}

const EXAMPLE: &str = include_str!("../../../../../docs/examples/delivery.toml");

#[test]
fn the_example_says_what_it_describes() {
    let transaction = read(EXAMPLE).unwrap();
    let operation = transaction.operation.as_ref().unwrap();
    let [ada, ben] = operation.parties.each_ref().map(Party::account);
    let paid = |shard| -> Vec<(AccountId, u128)> {
        let part = transaction.participant(ShardId(shard)).unwrap();
        part.credits
            .iter()
            .map(|leg| (leg.account, leg.amount))
            .collect()
    };
    assert_eq!(
        (paid(1), paid(3)),
        (vec![(ben, 70)], vec![(ada, 500_000_000)])
    );
    assert_eq!(transaction.owners().len(), 2);
    let leg = Leg {
        instrument: InstrumentId(1),
        lots: 100,
        price: 200_000_000_000,
    };
    let joint = Joint {
        posts: [500_000_000, 0],
        body: JointBody::Trade {
            legs: vec![leg],
            max_fee: 2_000_000,
        },
    };
    assert_eq!(operation.body, joint.to_bytes());
}

#[test]
fn a_payee_stands_for_an_owner_and_for_an_account() {
    let by_digits = read(EXAMPLE).unwrap();
    let mut text = EXAMPLE.to_owned();
    let parties = &by_digits.operation.as_ref().unwrap().parties;
    for (name, &Party { owner, sub }) in ["ADA", "BEN"].into_iter().zip(parties) {
        for value in ["KEY", "ACCOUNT"] {
            let payee = Payee { owner, sub }.to_string();
            text = text.replace(&format!("{name}-{value}"), &payee);
        }
    }
    assert_eq!(text.matches("quorate1").count(), 5);
    assert_eq!(read(&text).unwrap(), by_digits);
}

#[test]
fn what_is_wrong_with_a_file_is_said() {
    for (from, to, part) in [
        ("decider = 3", "decider = 2", "no market"),
        ("decider = 3", "decider = 9", "no market"),
        ("atoms = \"70\"", "atoms = \"71\"", "debited"),
        ("atoms = \"70\"", "atoms = \"7x\"", "amount 7x"),
        (
            "BEN-ACCOUNT",
            "BEN-KEY",
            "both for an owner and for an account",
        ),
        ("shard = 1\naccount", "shard = 0\naccount", "no accounts"),
        ("[trade]", "[barter]", "barter"),
        ("2000.00", "2000.000000001", "2000.000000001"),
    ] {
        assert!(EXAMPLE.contains(from));
        let error = read(&EXAMPLE.replace(from, to)).unwrap_err();
        let story = format!("{error:#}");
        assert!(story.contains(part), "{part} is missing in: {story}");
    }
}

#[test]
fn nobody_is_shown_a_way_back_where_a_market_decides() {
    let may_cancel = |text: &str| {
        let transaction = read(&format!("cancel = [\"ADA-KEY\"]\n{text}")).unwrap();
        let shown = Shown::new(&transaction, &network());
        shown.text().contains("may cancel")
    };
    assert!(!may_cancel(EXAMPLE));
    let (payments, _) = EXAMPLE.split_once("[trade]").unwrap();
    assert!(may_cancel(&payments.replace("decider = 3", "decider = 1")));
}

#[test]
fn what_a_shard_does_not_know_may_have_happened() {
    let mut transaction = read(EXAMPLE).unwrap();
    transaction.expiry = Epoch(1);
    let standing =
        |shard, epoch, status| Standing::of((ShardId(shard), Epoch(epoch)), status, &transaction);
    let held = Some(&AtomicStatus::Held);
    for (standing, text, may_be_forgotten, has_part) in [
        (
            standing(3, 1, None),
            "unknown, as shard 3 proves",
            false,
            true,
        ),
        (
            standing(1, 3, None),
            "unknown: it may have committed",
            true,
            true,
        ),
        (standing(1, 3, held), "held, as shard 1", false, true),
        (
            standing(2, 1, None),
            "unknown: shard 2 has no part",
            false,
            false,
        ),
        (
            standing(2, 3, None),
            "unknown: shard 2 has no part",
            true,
            false,
        ),
    ] {
        let json = serde_json::to_value(&standing).unwrap();
        assert_eq!(json["may_be_forgotten"], may_be_forgotten, "{json}");
        assert_eq!(json["has_part"], has_part, "{json}");
        let shown = Shown::new(&transaction, &network()).standing(standing);
        assert!(shown.text().contains(text), "{}", shown.text());
    }
}

#[test]
fn only_the_decider_in_the_epoch_after_the_expiry_proves_that_nothing_happened() {
    let mut transaction = read(EXAMPLE).unwrap();
    transaction.expiry = Epoch(1);
    let [commit, abort] =
        [Outcome::Commit, Outcome::Abort].map(|outcome| AtomicStatus::Decided { outcome });
    for (shard, epoch, status, text, never_commits) in [
        (3, 1, None, "unknown, as shard 3 proves", false),
        (3, 2, None, "unknown: it has expired without", true),
        (3, 3, None, "unknown: it may have committed", false),
        (1, 2, None, "unknown: it may have committed", false),
        (3, 2, Some(&commit), "committed, as shard 3", false),
        (3, 2, Some(&abort), "aborted, as shard 3", true),
        (1, 1, Some(&AtomicStatus::Refused), "refused, as", true),
        (1, 2, Some(&AtomicStatus::Held), "held, as", false),
    ] {
        let standing = Standing::of((ShardId(shard), Epoch(epoch)), status, &transaction);
        let json = serde_json::to_value(&standing).unwrap();
        assert_eq!(json["never_commits"], never_commits, "{json}");
        assert_eq!(json["may_be_forgotten"], text.contains("may"), "{json}");
        let shown = Shown::new(&transaction, &network()).standing(standing);
        assert!(shown.text().contains(text), "{}", shown.text());
        let refers = shown.text().contains("Ask the decider");
        assert_eq!(refers, shard == 1 && status.is_none());
    }
}

#[test]
fn a_signer_is_shown_which_payments_are_its_own() {
    let transaction = read(EXAMPLE).unwrap();
    let [ada, ben] = &transaction.operation.as_ref().unwrap().parties;
    for (party, count) in [(ada, 2), (ben, 1)] {
        let signature = quorate_types::IdentitySignature([0; 64]);
        let shown = Shown::new(&transaction, &network());
        let text = shown.signed(&transaction, &party.owner, &signature).text();
        let own: Vec<&str> = text
            .lines()
            .filter(|it| it.ends_with("(your account)"))
            .collect();
        assert_eq!(own.len(), count, "{text}");
        assert!(own.iter().all(|it| it.contains(&party.account().to_hex())));
    }
}
