//! Merkle Patricia tries: what a proof of `eth_getProof` shows.
//!
//! A node's children stand in it by hash. Ethereum puts nodes of less than 32 bytes into their parents instead; accounts and hashes
//! are longer, so that those two kinds of leaves never stand so, and neither does anything above them.

use alloc::vec::Vec;

use quorate_types::{EthereumAddress, Hash32};

use crate::rlp::{Item, only_list, split};
use crate::vault::{TrieNode, keccak256};

/// Nibbles of a key.
const KEY_NIBBLES: usize = 64;

/// Why a proof shows no value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TrieError {
    /// A node is not the one that the node above names, or is none.
    #[error("the proof does not lead down from the root")]
    Broken,
    /// The proof ends before the key does, or goes on after it.
    #[error("the proof is cut off, or goes on after the value")]
    Length,
    /// Another key stands where this one would.
    #[error("the trie has no such key")]
    Absent,
}

/// The root of an account's storage, under the root of an execution state.
///
/// # Errors
/// [`TrieError`].
pub fn storage_root(
    state: &Hash32,
    account: &EthereumAddress,
    nodes: &[TrieNode],
) -> Result<Hash32, TrieError> {
    let value = value(state, &keccak256(&[&account.0]), nodes)?;
    // Nonce, balance, root of the storage, hash of the code.
    match only_list(value).and_then(items).as_deref() {
        Some([_, _, Item::Text(root), _]) => {
            let root = (*root).try_into().map_err(|_| TrieError::Broken)?;
            Ok(Hash32(root))
        }
        _ => Err(TrieError::Broken),
    }
}

/// The word in a place of an account's storage, under that storage's root.
///
/// # Errors
/// [`TrieError`]; [`TrieError::Absent`] for a word of zeros, which is not stored.
pub fn stored_word(
    storage: &Hash32,
    place: &Hash32,
    nodes: &[TrieNode],
) -> Result<Hash32, TrieError> {
    let value = value(storage, &keccak256(&[&place.0]), nodes)?;
    let Some((Item::Text(digits), [])) = split(value) else {
        return Err(TrieError::Broken);
    };
    // A number, without the zeros in front.
    let mut word = Hash32::ZERO;
    let start = word.0.len().checked_sub(digits.len());
    word.0[start.ok_or(TrieError::Broken)?..].copy_from_slice(digits);
    Ok(word)
}

/// The value under a key, by the nodes from the root down to it.
fn value<'a>(root: &Hash32, key: &Hash32, nodes: &'a [TrieNode]) -> Result<&'a [u8], TrieError> {
    let mut expected = *root;
    let mut depth = 0;
    for (place, TrieNode(node)) in nodes.iter().enumerate() {
        if keccak256(&[node]) != expected {
            return Err(TrieError::Broken);
        }
        let fields = only_list(node).and_then(items).ok_or(TrieError::Broken)?;
        let below = match fields.as_slice() {
            [Item::Text(path), below] => {
                let (is_leaf, path) = read_path(path).ok_or(TrieError::Broken)?;
                if !path.iter().copied().eq((depth..KEY_NIBBLES)
                    .map(|at| nibble(key, at))
                    .take(path.len()))
                {
                    return Err(TrieError::Absent);
                }
                depth += path.len();
                if is_leaf {
                    let Item::Text(value) = below else {
                        return Err(TrieError::Broken);
                    };
                    let is_end = depth == KEY_NIBBLES && place + 1 == nodes.len();
                    return if is_end {
                        Ok(value)
                    } else {
                        Err(TrieError::Length)
                    };
                }
                below
            }
            branch if branch.len() == 17 && depth < KEY_NIBBLES => {
                let below = &branch[usize::from(nibble(key, depth))];
                depth += 1;
                below
            }
            _ => return Err(TrieError::Broken),
        };
        expected = match below {
            Item::Text([]) => return Err(TrieError::Absent),
            Item::Text(hash) => Hash32((*hash).try_into().map_err(|_| TrieError::Broken)?),
            Item::List(_) => return Err(TrieError::Broken),
        };
    }
    Err(TrieError::Length)
}

fn nibble(key: &Hash32, at: usize) -> u8 {
    let byte = key.0[at / 2];
    if at.is_multiple_of(2) {
        byte >> 4
    } else {
        byte & 15
    }
}

/// Whether a path is a leaf's, and its nibbles: the first one says both, and whether their number is odd.
fn read_path(bytes: &[u8]) -> Option<(bool, Vec<u8>)> {
    let (first, rest) = bytes.split_first()?;
    let (is_leaf, is_odd) = match first >> 4 {
        kind @ 0..=3 => (kind & 2 != 0, kind & 1 != 0),
        _ => return None,
    };
    let mut nibbles = Vec::with_capacity(2 * bytes.len());
    if is_odd {
        nibbles.push(first & 15);
    }
    nibbles.extend(rest.iter().flat_map(|byte| [byte >> 4, byte & 15]));
    Some((is_leaf, nibbles))
}

/// The items of a list; none if there are more than a node has.
fn items(mut content: &[u8]) -> Option<Vec<Item<'_>>> {
    let mut items = Vec::new();
    while !content.is_empty() {
        let (item, rest) = split(content)?;
        content = rest;
        items.push(item);
        if items.len() > 17 {
            return None;
        }
    }
    Some(items)
}
