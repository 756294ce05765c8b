//! A market with a vault on Ethereum: what reaches the chain's state, what a validator takes into its pool, and chains without a vault.

use std::cell::RefCell;
use std::collections::BTreeMap;

use quorate_ethereum::Deposit;
use quorate_ethereum::mock::Mock;
use quorate_ledger::{
    AdmissionError, AdmissionLimits, AuthenticatedOperation, Execution, Ledger, MarketAdmission,
    PreparedBlock,
};
use quorate_settlement::simulation::{Keys, QUOTE};
use quorate_settlement::{Account, Body, Ethereum, SignedOperation};
use quorate_types::{
    Decode, Encode, EntryKey, Genesis, RejectCode, Round, StateKey, TransactionId, ValidatorIndex,
};

use crate::support::{block, codes, commit, genesis};

struct World {
    keys: Keys,
    genesis: Genesis,
    ledger: Ledger,
    ethereum: Mock,
}

impl World {
    /// Two people with a thousand atoms each, on a chain that may have a vault.
    fn new(has_vault: bool) -> Self {
        let mut keys = Keys::new(2);
        let mut genesis = genesis(&[], 0);
        keys.settle(&mut genesis, 1_000);
        let ethereum = Mock::new(5);
        if has_vault {
            keys.open_vault(&mut genesis, ethereum.genesis());
        }
        let ledger = Ledger::genesis(&genesis).unwrap();
        Self {
            keys,
            genesis,
            ledger,
            ethereum,
        }
    }

    fn pay_in(&mut self, owner: usize, atoms: u128) -> Deposit {
        let key = self.account(owner).owner;
        self.ethereum.pay_in(key, QUOTE, atoms)
    }

    fn update(&mut self) -> SignedOperation {
        let update = self.ethereum.update();
        self.keys.sign(&[], Body::EthereumUpdate(Box::new(update)))
    }

    fn proof(&self, deposit: &Deposit) -> SignedOperation {
        let proof = self.ethereum.proof(deposit);
        self.keys.sign(&[], Body::EthereumDeposit(Box::new(proof)))
    }

    fn commit_of(&self, operations: &[SignedOperation]) -> quorate_types::Commit {
        let payload: Vec<Vec<u8>> = operations.iter().map(Encode::to_bytes).collect();
        let height = self.ledger.head().height.0 + 1;
        commit(height, vec![block(&self.genesis, 0, height, &payload)])
    }

    fn run(&mut self, operations: &[SignedOperation]) -> Execution {
        let commit = self.commit_of(operations);
        self.ledger.execute(&commit).unwrap()
    }

    fn account(&self, owner: usize) -> Account {
        let key = EntryKey::Account(self.keys.account(owner));
        let snapshot = self.ledger.snapshot();
        Account::from_bytes(snapshot.market_entry(&key).unwrap()).unwrap()
    }
}

#[test]
fn a_deposit_on_ethereum_becomes_collateral_once() {
    let mut world = World::new(true);
    let deposits = [(0, 70), (1, 80)].map(|(owner, atoms)| world.pay_in(owner, atoms));
    let news = world.update();
    let proofs = deposits.map(|deposit| world.proof(&deposit));
    let operations = [
        proofs[0].clone(),
        news.clone(),
        news,
        proofs[1].clone(),
        proofs[0].clone(),
        proofs[0].clone(),
        proofs[1].clone(),
    ];
    let commit = world.commit_of(&operations);
    let prepared = PreparedBlock::new(&commit.blocks[0], &world.ledger.snapshot());
    let mut other = world.ledger.clone();
    let execution = world.ledger.execute(&commit).unwrap();
    let helped = other.execute_prepared(&commit, vec![prepared]).unwrap();
    assert_eq!(execution.header, helped.header);
    let expected = [
        Some(RejectCode::EthereumProof),
        None,
        Some(RejectCode::EthereumKnown),
        Some(RejectCode::DependencyMissing),
        None,
        Some(RejectCode::CrossReplay),
        None,
    ];
    assert_eq!(codes(&execution), expected);
    assert_eq!(world.account(0).free_of(QUOTE), 1_070);
    assert_eq!(world.account(1).free_of(QUOTE), 1_080);
    let (asset, amount) = (QUOTE, 1_070);
    let post = world.keys.sign(&[(0, 0)], Body::Post { asset, amount });
    assert_eq!(codes(&world.run(&[post])), [None]);
    assert_eq!(world.account(0).collateral_of(QUOTE), 1_070);

    // What is known of Ethereum is proved like every entry, and a restart goes on with it.
    let place = StateKey::Market(EntryKey::Ethereum);
    let snapshot = world.ledger.snapshot();
    let (value, proof) = snapshot.prove(&place);
    let value = value.unwrap();
    let root = world.ledger.head().state_root;
    assert_eq!(proof.verify_present(&root, &place.hash(), &value), Ok(()));
    let known = Ethereum::from_bytes(&value).unwrap();
    assert_eq!(known.client.deposits(), 2);
    let entries: BTreeMap<_, _> = snapshot.entries().collect();
    let (head, history) = (world.ledger.head().clone(), snapshot.history().clone());
    let restored = Ledger::restore(&world.genesis, head, history, entries.into_iter());
    let deposit = world.pay_in(1, 5);
    let next = [world.update(), world.proof(&deposit)];
    let next = world.commit_of(&next);
    let expected = world.ledger.execute(&next).unwrap();
    assert_eq!(codes(&expected), [None; 2]);
    let found = restored.unwrap().execute(&next).unwrap();
    assert_eq!(found.header, expected.header);
}

#[test]
fn a_validator_takes_in_what_counts_and_nothing_else() {
    let mut world = World::new(true);
    let deposit = world.pay_in(0, 70);
    let news = world.update();
    let of = (world.ledger.snapshot(), world.ledger.market().unwrap());
    let limits = AdmissionLimits::default();
    let admission = RefCell::new(MarketAdmission::new(ValidatorIndex(2), of, limits));
    let offer = |world: &World, signed: &SignedOperation| -> Result<(), AdmissionError> {
        let (bytes, snapshot) = (signed.to_bytes(), world.ledger.snapshot());
        let (_, authentic) = AuthenticatedOperation::batch([bytes.as_slice()], &snapshot).remove(0);
        admission
            .borrow_mut()
            .reserve(&authentic?, Round(1))
            .map(drop)
    };
    let refused = |code| Err(AdmissionError::Rejected(code));
    let mut forged = news.clone();
    if let Body::EthereumUpdate(update) = &mut forged.operation.body {
        update.signature_slot += 1;
        update.attested.proposer += 1;
    }
    assert_eq!(offer(&world, &forged), refused(RejectCode::BadSignature));
    let early = offer(&world, &world.proof(&deposit));
    assert_eq!(early, refused(RejectCode::EthereumProof));
    assert_eq!(offer(&world, &news), Ok(()));
    let mut twin = news.clone();
    if let Body::EthereumUpdate(update) = &mut twin.operation.body {
        update.signature_slot += 1;
    }
    assert_eq!(offer(&world, &twin), refused(RejectCode::DoneAlready));
    assert_eq!(codes(&world.run(std::slice::from_ref(&news))), [None]);
    let mut again = news.clone();
    again.operation.max_fee = 0;
    assert_eq!(offer(&world, &again), refused(RejectCode::DoneAlready));
    let id = TransactionId(news.operation.id().0);
    admission.borrow_mut().dropped(&id);
    assert_eq!(offer(&world, &again), refused(RejectCode::EthereumKnown));
    assert_eq!(offer(&world, &world.proof(&deposit)), Ok(()));
    let later = world.update();
    assert_eq!(codes(&world.run(&[later])), [None]);
    let twin = offer(&world, &world.proof(&deposit));
    assert_eq!(twin, refused(RejectCode::DoneAlready));
}

#[test]
fn a_market_without_a_vault_knows_nothing_of_ethereum() {
    let mut world = World::new(false);
    let deposit = world.pay_in(0, 70);
    let operations = [world.update(), world.proof(&deposit)];
    let execution = world.run(&operations);
    assert_eq!(codes(&execution), [Some(RejectCode::BadEncoding); 2]);
    for (receipt, operation) in execution.receipts.iter().zip(&operations) {
        // As of all bytes that are no operation.
        assert_eq!(
            receipt.transaction,
            TransactionId::of_bytes(&operation.to_bytes())
        );
    }
    let entries = world.ledger.snapshot();
    assert!(
        entries
            .entries()
            .all(|(key, _)| key != StateKey::Market(EntryKey::Ethereum))
    );
}
