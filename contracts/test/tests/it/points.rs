//! What callers say of points, keys that are learnt, and chains without the precompiles.

use quorate_contracts::committee::Committee;
use quorate_contracts::{Chain, Fork, U256, Value, light};
use quorate_types::{Claim, Hash32};
use serde_json::Value as Json;

use crate::proved::{bytes_of, files};

/// What a call may cost besides its pairing, which gets 110,000 and no more.
const BESIDES_PAIRING: u64 = 45_000;

fn words(value: &Value) -> Vec<U256> {
    match value {
        Value::Words(words) => words.clone(),
        Value::Bytes(_) => panic!("points are words"),
    }
}

fn named(what: &str) -> Json {
    let mut files = files().into_iter();
    files.find(|file| file["what"] == what).unwrap()
}

/// y + p or p - y, as two words.
fn with_prime(y: &[U256], subtract: bool) -> [U256; 2] {
    let high = U256::from(0x1a0111ea397fe69a4b1ba7b6434bacd7_u128);
    let low = "0x64774b84f38512bf6730d2a0f6b0f6241eabfffeb153ffffb9feffffffffaaab";
    let low: U256 = low.parse().unwrap();
    if subtract {
        let (rest, borrow) = low.overflowing_sub(y[1]);
        [high - y[0] - U256::from(borrow), rest]
    } else {
        let (sum, carry) = low.overflowing_add(y[1]);
        [high + y[0] + U256::from(carry), sum]
    }
}

#[test]
fn no_other_y_will_do() {
    let entry = named("finality under a beacon's key");
    let file = bytes_of(&entry["file"]);
    let mut chain = Chain::new(Fork::Prague);
    let contract = chain
        .deploy("QuorateLight", &[light::pin(&entry["pin"])])
        .unwrap();
    let good = words(&light::points(&file).unwrap());
    let mut refused = |what: &str, points: Vec<U256>| {
        let arguments = [file[..].into(), Value::Words(points)];
        let refusal = chain
            .call(contract, "finality", &arguments)
            .expect_err(what);
        assert_eq!(refusal, "NoPoint", "{what}");
    };
    for at in 0..8 {
        for bit in [0, 127, 255] {
            let mut points = good.clone();
            points[at] ^= U256::from(1) << bit;
            refused(&format!("bit {bit} of word {at}"), points);
        }
    }
    // The signatures', and both parts of the key's.
    for at in [0, 2, 4, 6] {
        for (what, subtract) in [("negated", true), ("not reduced", false)] {
            let mut points = good.clone();
            points[at..at + 2].copy_from_slice(&with_prime(&good[at..at + 2], subtract));
            refused(&format!("{what} from word {at} on"), points);
        }
    }
    let mut negated = good.clone();
    for at in [4, 6] {
        negated[at..at + 2].copy_from_slice(&with_prime(&good[at..at + 2], true));
    }
    refused("the key negated", negated);
    refused("zeros, which stand for the identity", vec![U256::ZERO; 8]);
    let arguments = [file[..].into(), Value::Words(good)];
    chain.call(contract, "finality", &arguments).unwrap();
}

#[test]
fn a_call_that_ends_early_proves_nothing() {
    let committee = Committee::new(1);
    let content = Hash32([7; 32]);
    let file = committee.prove(9, Claim::Finality { content });
    let mut chain = Chain::new(Fork::Prague);
    let contract = chain
        .deploy("QuorateLight", &[light::pin(&committee.pin())])
        .unwrap();
    let data = chain.encoded(contract, "finality", &light::arguments(&file));
    chain.send(contract, U256::ZERO, &data).unwrap();
    // The last word of the file is filled up with zeros, which nobody reads.
    let end = data.len() - (32 - file.len() % 32);
    for length in (0..end).step_by(7).chain([end - 1]) {
        assert!(
            chain.send(contract, U256::ZERO, &data[..length]).is_err(),
            "{length} of {end} bytes"
        );
    }
}

#[test]
fn a_bad_point_burns_what_the_pairing_gets() {
    let entry = named("finality under a committee's key");
    let mut file = bytes_of(&entry["file"]);
    // x = 4 is on the curve and outside the subgroup.
    file[31..79].fill(0);
    (file[31], file[78]) = (0x80, 4);
    let mut chain = Chain::new(Fork::Prague);
    let contract = chain
        .deploy("QuorateLight", &[light::pin(&entry["pin"])])
        .unwrap();
    let refusal = chain
        .call(contract, "finality", &light::arguments(&file))
        .unwrap_err();
    assert_eq!(refusal, "NoPoint");
    let most = 110_000 + BESIDES_PAIRING;
    assert!((110_000..most).contains(&chain.gas), "{} gas", chain.gas);
}

#[test]
fn a_learnt_key_costs_no_second_pairing() {
    let entry = named("finality under a beacon's key");
    let file = bytes_of(&entry["file"]);
    let arguments = light::arguments(&file);
    let mut chain = Chain::new(Fork::Prague);
    let contract = chain
        .deploy("QuorateLight", &[light::pin(&entry["pin"])])
        .unwrap();
    let mut forged = file.clone();
    forged[100] ^= 1;
    let refusal = chain
        .call(
            contract,
            "learn",
            &[forged[..].into(), arguments[1].clone()],
        )
        .unwrap_err();
    assert_eq!(refusal, "NotSignedByBeacon");

    let known = |chain: &mut Chain| {
        chain
            .call(contract, "knows", &[file[..].into()])
            .unwrap()
            .word(0)
    };
    chain.call(contract, "finality", &arguments).unwrap();
    let before = chain.gas;
    assert_eq!(known(&mut chain), U256::ZERO);
    chain.call(contract, "learn", &arguments).unwrap();
    assert_eq!(known(&mut chain), U256::from(1));
    chain.call(contract, "finality", &arguments).unwrap();
    let after = chain.gas;
    assert!(
        after + 110_000 < before,
        "{before} gas before, {after} after"
    );

    // The shard's entry, and all that the committee signed, is looked at as before.
    let entry = 3 + 212;
    for at in (entry..entry + 150)
        .step_by(13)
        .chain(file.len() - 98..file.len())
    {
        let mut changed = file.clone();
        changed[at] ^= 1;
        let arguments = [changed[..].into(), arguments[1].clone()];
        assert!(
            chain.call(contract, "finality", &arguments).is_err(),
            "byte {at}"
        );
    }

    let alone = Committee::new(1);
    let contract = chain
        .deploy("QuorateLight", &[light::pin(&alone.pin())])
        .unwrap();
    let refusal = chain.call(contract, "learn", &arguments).unwrap_err();
    assert_eq!(refusal, "NoRecord");
}

#[test]
fn without_precompiles_there_is_no_contract() {
    let pin = light::pin(&Committee::new(1).pin());
    for (fork, deploys) in [
        (Fork::Cancun, false),
        (Fork::Prague, true),
        (Fork::Osaka, true),
    ] {
        let contract = Chain::new(fork).deploy("QuorateLight", std::slice::from_ref(&pin));
        let expected = (!deploys).then(|| "NoPrecompiles".to_owned());
        assert_eq!(contract.err(), expected, "{fork:?}");
    }
    // Zeros for a key, which would stand for the identity.
    let mut nobody = words(&pin);
    nobody[4..].fill(U256::ZERO);
    let refusal = Chain::new(Fork::Prague).deploy("QuorateLight", &[Value::Words(nobody)]);
    assert_eq!(refusal.unwrap_err(), "NoPoint");
}
