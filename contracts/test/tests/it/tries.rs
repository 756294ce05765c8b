//! Tries that a node makes are read by `quorate-ethereum`, word by word, and its mock makes the same ones.

use quorate_contracts::{Chain, Fork};
use quorate_ethereum::api::{AccountProof, Bytes};
use quorate_ethereum::mock::Mock;
use quorate_ethereum::{Deposit, TrieNode, keccak256, storage_root, stored_word};
use quorate_types::{EthereumAddress, Hash32};

/// The root of an account's storage, and the word at a place, as a proof shows them under the root of a state.
fn read(
    state: Hash32,
    account: EthereumAddress,
    place: Hash32,
    proof: &AccountProof,
) -> [Hash32; 2] {
    let nodes = |nodes: &[Bytes]| -> Vec<_> {
        let nodes = nodes.iter();
        nodes.map(|node| TrieNode(node.0.clone())).collect()
    };
    let root = storage_root(&state, &account, &nodes(&proof.account_proof)).unwrap();
    let word = stored_word(&root, &place, &nodes(&proof.storage_proof[0].proof));
    [root, word.unwrap()]
}

#[test]
fn a_node_makes_the_tries_that_are_read() {
    let mut chain = Chain::new(Fork::Prague);
    let mut mock = Mock::new(1);
    let vault = mock.vault();
    for count in [1, 2, 17, 60] {
        let word = |number: u64| (Deposit::place(number), keccak256(&[&number.to_be_bytes()]));
        let words: Vec<_> = (0..count).map(word).collect();
        for &(place, word) in &words {
            chain.store(vault, place, word);
        }
        let state = chain.state_root();
        mock.store(vault, chain.storage(vault));
        mock.end_epoch();
        let slot = mock.final_slot();
        for (place, word) in words {
            let found = read(state, vault, place, &chain.account_proof(vault, place));
            assert_eq!(found[1], word, "{count} words");
            let proof = mock.account_proof(slot, &vault, &place).unwrap();
            let made_up = read(mock.state_root(slot).unwrap(), vault, place, &proof);
            assert_eq!(made_up, found, "{count} words");
        }
    }
}
