//! Makes tries and proofs out of them. Independent of what reads them, but for the hash.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use quorate_types::{EthereumAddress, Hash32};

use super::Storage;
use crate::rlp::{list, text};
use crate::vault::keccak256;

/// A trie's leaves: values by the nibbles of their keys.
type Leaves = BTreeMap<Vec<u8>, Vec<u8>>;

/// The root of a state, and its proofs.
pub(super) fn state(storage: &Storage) -> (Hash32, impl Fn(&Hash32) -> Vec<Vec<u8>>) {
    let account = |(account, stored): (&EthereumAddress, _)| {
        let root = words(stored).0;
        let code = keccak256(&[b"code"]);
        let fields = [text(&[1]), text(&[]), text(&root.0), text(&code.0)];
        (nibbles(&keccak256(&[&account.0])), list(&fields))
    };
    trie(storage.iter().map(account).collect())
}

/// The root of an account's storage, and its proofs.
pub(super) fn words(
    stored: &BTreeMap<Hash32, Hash32>,
) -> (Hash32, impl Fn(&Hash32) -> Vec<Vec<u8>> + use<>) {
    let word = |(place, word): (&Hash32, &Hash32)| {
        let zeros = word.0.iter().take_while(|byte| **byte == 0).count();
        (nibbles(&keccak256(&[&place.0])), text(&word.0[zeros..]))
    };
    trie(stored.iter().map(word).collect())
}

fn trie(leaves: Leaves) -> (Hash32, impl Fn(&Hash32) -> Vec<Vec<u8>>) {
    let all: Vec<_> = leaves.into_iter().collect();
    let root = keccak256(&[&node(&all, 0, None, &mut Vec::new())]);
    let prove = move |key: &Hash32| {
        let mut proof = Vec::new();
        node(&all, 0, Some(&nibbles(key)), &mut proof);
        proof.reverse();
        proof
    };
    (root, prove)
}

/// The node over leaves that have their first nibbles in common; notes the nodes on the way to a key, the lowest first.
fn node(
    leaves: &[(Vec<u8>, Vec<u8>)],
    depth: usize,
    key: Option<&[u8]>,
    proof: &mut Vec<Vec<u8>>,
) -> Vec<u8> {
    let encoded = match leaves {
        [] => text(&[]),
        [(path, value)] => list(&[text(&packed(&path[depth..], true)), text(value)]),
        [(first, _), .., (last, _)] => {
            let both = first[depth..].iter().zip(&last[depth..]);
            let shared = both.take_while(|(one, other)| one == other).count();
            if shared > 0 {
                let path = &first[depth..depth + shared];
                let key = key.filter(|key| key[depth..].starts_with(path));
                let below = node(leaves, depth + shared, key, proof);
                list(&[text(&packed(path, false)), reference(&below)])
            } else {
                let mut fields = Vec::new();
                for nibble in 0..16 {
                    let start = leaves.partition_point(|(path, _)| path[depth] < nibble);
                    let end = leaves.partition_point(|(path, _)| path[depth] <= nibble);
                    let key = key.filter(|key| key[depth] == nibble);
                    fields.push(if start == end {
                        text(&[])
                    } else {
                        reference(&node(&leaves[start..end], depth + 1, key, proof))
                    });
                }
                fields.push(text(&[]));
                list(&fields)
            }
        }
    };
    if key.is_some() {
        proof.push(encoded.clone());
    }
    encoded
}

/// How a node stands in the one above: these leaves are so long that it is always by hash.
fn reference(node: &[u8]) -> Vec<u8> {
    text(&keccak256(&[node]).0)
}

fn nibbles(key: &Hash32) -> Vec<u8> {
    let bytes = key.0.iter();
    bytes.flat_map(|byte| [byte >> 4, byte & 15]).collect()
}

/// Nibbles in bytes, after one or two that say whether it is a leaf's path and their number odd.
fn packed(nibbles: &[u8], is_leaf: bool) -> Vec<u8> {
    let kind = u8::from(is_leaf) * 2 + u8::from(!nibbles.len().is_multiple_of(2));
    let mut all = [kind].to_vec();
    if nibbles.len().is_multiple_of(2) {
        all.push(0);
    }
    all.extend(nibbles);
    all.chunks(2).map(|two| two[0] << 4 | two[1]).collect()
}
