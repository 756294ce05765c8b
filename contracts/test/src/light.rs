//! What `QuorateLight` takes: keys and points with both coordinates.

use blst::min_sig::{PublicKey, Signature};
use quorate_types::{Claim, KeySource, ProofBundle};
use ruint::aliases::U256;
use serde_json::Value as Json;

use crate::abi::Value;

/// The argument of the constructor, from what `quorate genesis show --pin` prints. A key that is no point gets zeros for y.
///
/// # Panics
/// If it is no pin.
#[must_use]
pub fn pin(pin: &Json) -> Value {
    let bytes = |name: &str| hex::decode(pin[name].as_str().unwrap()).unwrap();
    let number = |name: &str| U256::from(pin[name].as_u64().unwrap_or(0));
    let beacon = pin.get("network").is_some();
    let chain = bytes(if beacon { "network" } else { "chain" });
    let key = bytes("groupKey");
    let mut words = vec![
        U256::from(beacon),
        U256::from_be_slice(&chain),
        number("shard"),
        number("epoch"),
    ];
    // The part with i stands first in a compressed point, and its highest bits are no number's.
    words.extend(words_of(&key[48..]));
    let mut second = key[..48].to_vec();
    second[0] &= 0x1f;
    words.extend(words_of(&second));
    words.extend(y_of_key(&key));
    Value::Words(words)
}

/// The function for what a file claims.
///
/// # Panics
/// If it is no `.proof` file.
#[must_use]
pub fn function(file: &[u8]) -> &'static str {
    match ProofBundle::from_file(file).expect("a .proof file").claim {
        Claim::Finality { .. } => "finality",
        Claim::Account { .. } => "account",
        Claim::NoAccount { .. } => "noAccount",
        Claim::Asset { .. } => "asset",
        Claim::Receipt { .. } => "receipt",
        Claim::Entry { .. } => "entry",
    }
}

/// The arguments of every function that takes a file.
///
/// # Panics
/// If it is no `.proof` file.
#[must_use]
pub fn arguments(file: &[u8]) -> [Value; 2] {
    [file.into(), points(file).expect("a .proof file")]
}

/// The y of each point in a file, or zeros where there is none. `None` if it is no `.proof` file.
#[must_use]
pub fn points(file: &[u8]) -> Option<Value> {
    let bundle = ProofBundle::from_file(file).ok()?;
    let mut words = y_of_signature(&bundle.newest.signature.0).to_vec();
    if let KeySource::Beacon(proof) = &bundle.key {
        words.extend(y_of_signature(&proof.beacon.signature.0));
        words.extend(y_of_key(&proof.key.key.group_key.0));
    }
    words.resize(8, U256::ZERO);
    Some(Value::Words(words))
}

fn y_of_signature(compressed: &[u8]) -> [U256; 2] {
    let Ok(point) = Signature::uncompress(compressed) else {
        return [U256::ZERO; 2];
    };
    words_of(&point.serialize()[48..])
}

fn y_of_key(compressed: &[u8]) -> [U256; 4] {
    let Ok(point) = PublicKey::uncompress(compressed) else {
        return [U256::ZERO; 4];
    };
    let point = point.serialize();
    let [first, second] = [words_of(&point[144..]), words_of(&point[96..144])];
    [first[0], first[1], second[0], second[1]]
}

/// A number of the field in two words, the higher one first.
fn words_of(number: &[u8]) -> [U256; 2] {
    let (high, low) = number.split_at(16);
    [U256::from_be_slice(high), U256::from_be_slice(low)]
}
