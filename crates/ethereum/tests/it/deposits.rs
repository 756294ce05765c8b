//! Deposits: each once, in order, out of one vault, after final blocks alone.

use std::collections::BTreeMap;

use quorate_ethereum::mock::Mock;
use quorate_ethereum::{Client, Deposit, DepositError, DepositProof, TrieNode};
use quorate_types::{AssetId, EthereumAddress, IdentityKey};

fn paid(ethereum: &mut Mock, count: u8) -> Vec<Deposit> {
    let owners = (1..=count).map(|number| IdentityKey([number; 32]));
    let deposit = |owner| ethereum.pay_in(owner, AssetId(1), 5_000_000);
    owners.map(deposit).collect()
}

#[test]
fn each_deposit_is_taken_once_and_in_order() {
    let mut ethereum = Mock::new(3);
    let mut client = Client::new(ethereum.forks(), &ethereum.start());
    let deposits = paid(&mut ethereum, 40);
    let update = ethereum.update();
    client.advance(ethereum.forks(), &update).unwrap();
    let proofs: Vec<DepositProof> = deposits.iter().map(|of| ethereum.proof(of)).collect();
    let vault = ethereum.vault();

    let early = client.deposit(&vault, &proofs[1]);
    assert_eq!(early, Err(DepositError::Early { next: 0 }));
    for (deposit, proof) in deposits.iter().zip(&proofs) {
        assert_eq!(client.deposit(&vault, proof), Ok(*deposit));
        let again = client.deposit(&vault, proof);
        assert_eq!(
            again,
            Err(DepositError::Done {
                number: deposit.number
            })
        );
    }
    assert_eq!(client.deposits(), 40);
}

#[test]
fn deposits_go_on_over_gloas() {
    let mut ethereum = Mock::new(5).with_gloas(6);
    let mut client = Client::new(ethereum.forks(), &ethereum.start());
    for _ in 0..8 {
        let deposit = paid(&mut ethereum, 1)[0];
        let update = ethereum.update();
        client.advance(ethereum.forks(), &update).unwrap();
        let proof = ethereum.proof(&deposit);
        assert_eq!(client.deposit(&ethereum.vault(), &proof), Ok(deposit));
    }
}

#[test]
fn what_the_vault_does_not_have_is_refused() {
    let mut ethereum = Mock::new(4);
    let mut client = Client::new(ethereum.forks(), &ethereum.start());
    let [deposit] = paid(&mut ethereum, 1)[..] else {
        panic!("there is one");
    };
    let before = ethereum.final_slot();
    // Somebody else's contract with the same content, word by word.
    let copy = EthereumAddress([0xbb; 20]);
    let words = BTreeMap::from([(Deposit::place(0), deposit.hash())]);
    ethereum.store(copy, words);
    let update = ethereum.update();
    let proof = ethereum.proof(&deposit);
    let vault = ethereum.vault();

    // Paid, and not final yet for all that the client knows.
    let slot = ethereum.final_slot();
    assert_eq!(
        client.deposit(&vault, &proof),
        Err(DepositError::Block { slot })
    );
    client.advance(ethereum.forks(), &update).unwrap();

    let mut refused = |change: &dyn Fn(&mut DepositProof)| {
        let mut proof = proof.clone();
        change(&mut proof);
        client.deposit(&vault, &proof).unwrap_err()
    };
    assert_eq!(
        refused(&|proof| proof.slot = before),
        DepositError::Block { slot: before }
    );
    // A state that has the deposit, under a header that nobody has called final.
    let unsigned = ethereum.header(slot + 1);
    assert_eq!(unsigned.state(), proof.header.state());
    assert_eq!(
        refused(&|proof| proof.header = unsigned.clone()),
        DepositError::Header
    );
    for byte in 0..proof.header.0.len() {
        assert_eq!(
            refused(&|proof| proof.header.0[byte] ^= 1),
            DepositError::Header
        );
    }
    let elsewhere = ethereum
        .account_proof(slot, &copy, &Deposit::place(0))
        .unwrap();
    let elsewhere = elsewhere
        .to_proof(deposit, slot, ethereum.header(slot))
        .unwrap();
    assert_eq!(
        refused(&|proof| *proof = elsewhere.clone()),
        DepositError::Vault
    );
    assert_eq!(refused(&|proof| proof.account.clear()), DepositError::Vault);
    assert_eq!(
        refused(&|proof| proof.deposit.amount += 1),
        DepositError::Unknown
    );
    assert_eq!(
        refused(&|proof| proof.deposit.owner.0[0] ^= 1),
        DepositError::Unknown
    );
    assert_eq!(
        refused(&|proof| proof.deposit.number = 1),
        DepositError::Unknown
    );
    assert_eq!(
        refused(&|proof| proof.storage.clear()),
        DepositError::Unknown
    );
    // Every byte of every node counts, and none makes a panic.
    for at in 0..proof.account.len() {
        for byte in 0..proof.account[at].0.len() {
            let error = refused(&|proof| proof.account[at].0[byte] ^= 1);
            assert_eq!(error, DepositError::Vault);
        }
    }
    for at in 0..proof.storage.len() {
        let error = refused(&|proof| proof.storage.insert(at, TrieNode(vec![0xc0])));
        assert_eq!(error, DepositError::Unknown);
    }
    assert_eq!(client.deposit(&vault, &proof), Ok(deposit));
}

#[test]
fn places_of_an_array_carry_over() {
    // The hash of 32 zeros ends with …e563.
    let first = Deposit::place(0);
    assert_eq!(
        first.to_hex(),
        "290decd9548b62a8d60345a988386fc84ba6bc95484008f6362f93160ef3e563"
    );
    let last = Deposit::place(u64::MAX);
    assert_eq!(
        last.to_hex(),
        "290decd9548b62a8d60345a988386fc84ba6bc95484008f7362f93160ef3e562"
    );
}
