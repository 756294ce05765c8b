//! What anybody may tell a market of Ethereum: updates, deposits, and the nodes of tries.

use std::sync::LazyLock;

use quorate_ethereum::mock::Mock;
use quorate_ethereum::{
    Client, Deposit, DepositProof, TrieNode, Update, keccak256, storage_root, stored_word,
};
use quorate_types::{AssetId, EthereumAddress, EthereumForks, IdentityKey};

use super::types::codec;
use crate::Target;
use crate::canonical::{canonical, encoded};

pub(super) fn targets() -> Vec<Target> {
    vec![
        Target::new("ethereum-update", update, || encoded(SEEN.updates.clone())),
        Target::new("ethereum-deposit", deposit, || {
            encoded([SEEN.proof.clone()])
        }),
        Target::new("ethereum-trie", trie, leaves),
        codec!(
            "ethereum-client",
            Client,
            [SEEN.before.clone(), SEEN.after.clone()]
        ),
    ]
}

/// One final state of a made-up Ethereum with deposits, and a client before and after it has heard of that.
struct Seen {
    forks: EthereumForks,
    vault: EthereumAddress,
    before: Client,
    after: Client,
    /// Of that state: signed by all, and by all but two.
    updates: [Update; 2],
    /// Of the first deposit.
    proof: DepositProof,
}

static SEEN: LazyLock<Seen> = LazyLock::new(|| {
    let mut ethereum = Mock::new(3);
    let before = Client::new(ethereum.forks(), &ethereum.start());
    let pay = |owner| ethereum.pay_in(IdentityKey([owner; 32]), AssetId(1), 5_000_000);
    let deposits: Vec<Deposit> = (1..=20).map(pay).collect();
    let update = ethereum.update();
    let mut after = before.clone();
    after.advance(ethereum.forks(), &update).unwrap();
    Seen {
        forks: ethereum.forks().clone(),
        vault: ethereum.vault(),
        before,
        after,
        updates: [update, ethereum.update_without(&[1, 7])],
        proof: ethereum.proof(&deposits[0]),
    }
});

/// An update that is taken tells what the committee signed; any other changes nothing.
fn update(bytes: &[u8]) -> bool {
    let Some(update) = canonical::<Update>(bytes) else {
        return false;
    };
    let mut client = SEEN.before.clone();
    let is_taken = client.advance(&SEEN.forks, &update).is_ok();
    if is_taken {
        let mut signed = SEEN.updates.iter();
        assert!(
            signed.any(|it| it.signature == update.signature),
            "a signature that nobody made"
        );
        assert_eq!(
            client.blocks(),
            SEEN.after.blocks(),
            "a block that nobody signed"
        );
    } else {
        assert_eq!(client, SEEN.before, "a refused update left a trace");
    }
    is_taken
}

/// A deposit that is taken is the vault's first; any other changes nothing.
fn deposit(bytes: &[u8]) -> bool {
    let Some(proof) = canonical::<DepositProof>(bytes) else {
        return false;
    };
    let mut client = SEEN.after.clone();
    let taken = client.deposit(&SEEN.vault, &proof);
    match taken {
        Ok(deposit) => assert_eq!(deposit, SEEN.proof.deposit, "a deposit that nobody made"),
        Err(_) => assert_eq!(client, SEEN.after, "a refused deposit left a trace"),
    }
    taken.is_ok()
}

/// Any bytes as the one node of a trie, under their own hash: in a proof, no changed node gets past its hash to be read.
fn trie(bytes: &[u8]) -> bool {
    let (root, nodes) = (keccak256(&[bytes]), [TrieNode(bytes.to_vec())]);
    let account = storage_root(&root, &SEEN.vault, &nodes);
    let word = stored_word(&root, &Deposit::place(0), &nodes);
    account.is_ok() || word.is_ok()
}

/// Tries of one leaf, in RLP: of the word 5, and of an account with nonce, balance, root of its storage and hash of its code.
fn leaves() -> Vec<Vec<u8>> {
    let path = |key: &[u8]| [&[0xa1, 0x20][..], &keccak256(&[key]).0].concat();
    let hash = [&[0xa0][..], &[7; 32]].concat();
    let account = [&[0xb8, 70, 0xf8, 68, 1, 0x80][..], &hash, &hash].concat();
    vec![
        [&[0xe3][..], &path(&Deposit::place(0).0), &[5]].concat(),
        [&[0xf8, 106][..], &path(&SEEN.vault.0), &account].concat(),
    ]
}
