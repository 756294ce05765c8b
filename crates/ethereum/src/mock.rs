//! An Ethereum made up for tests: small committees whose keys follow from a seed, and a state with a vault in it.
//!
//! Anybody can sign for it. Its epochs have 8 slots and its periods 8 epochs, as on Ethereum's own test networks.

mod nodes;
mod tree;
mod trie;

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::ToString;
use alloc::vec::Vec;

use quorate_crypto::bls::{G1, Scalar, hash_to_g2};
use quorate_types::{
    AssetId, ChainId, EthereumAddress, EthereumFork, EthereumForks, EthereumGenesis,
    EthereumLayout, EthereumPreset, EthereumStart, Hash32, IdentityKey,
};
use serde_json::{Value, json};

use crate::api::block::encoded;
use crate::api::{
    AccountProof, Bytes, ExecutionHeader, Hex, LightClientBootstrap, LightClientHeader,
    LightClientUpdate, Number, StorageProof, SyncAggregate, SyncCommittee,
};
use crate::block::BlockHeader;
use crate::claim::DST;
use crate::layout::{self, Place};
use crate::merkle;
use crate::update::{BeaconHeader, Update};
use crate::vault::{Deposit, DepositProof, keccak256};
pub use nodes::Nodes;
use tree::Tree;

/// Slots of an epoch.
const EPOCH: u64 = 8;
/// The execution payload in the body of a block from before Gloas.
const PAYLOAD: Place = Place::numbered(25);
/// Accounts beside the vault, so that paths have some length.
const OTHERS: u8 = 40;

/// What accounts have stored, place by place.
type Storage = BTreeMap<EthereumAddress, BTreeMap<Hash32, Hash32>>;

/// The made-up Ethereum.
#[derive(Clone, Debug)]
pub struct Mock {
    seed: u64,
    forks: EthereumForks,
    vault: EthereumAddress,
    deposits: Vec<Deposit>,
    storage: Storage,
    /// What was stored at the end of each final slot.
    finals: BTreeMap<u64, Storage>,
    /// Committees by period, with their roots.
    committees: BTreeMap<u64, (SyncCommittee, Hash32)>,
}

impl Mock {
    /// An Ethereum at its first epoch, with an empty vault.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        let vault = EthereumAddress([0xaa; 20]);
        let accounts = (0..OTHERS).map(|number| EthereumAddress([number; 20]));
        let storage: Storage = accounts
            .chain([vault])
            .map(|account| (account, BTreeMap::new()))
            .collect();
        let mut mock = Self {
            seed,
            forks: EthereumForks {
                preset: EthereumPreset::Minimal,
                validators_root: merkle::number(seed),
                forks: [EthereumFork {
                    epoch: 0,
                    version: [5, 0, 0, 1],
                    layout: EthereumLayout::Electra,
                }]
                .into(),
            },
            vault,
            deposits: Vec::new(),
            finals: BTreeMap::from([(EPOCH, storage.clone())]),
            storage,
            committees: BTreeMap::new(),
        };
        mock.seat_committees();
        mock
    }

    /// The same, with Gloas from an epoch on.
    #[must_use]
    pub fn with_gloas(mut self, epoch: u64) -> Self {
        self.forks.forks.push(EthereumFork {
            epoch,
            version: [7, 0, 0, 1],
            layout: EthereumLayout::Gloas,
        });
        self
    }

    /// Draws the committees that the newest final epoch and what is said of it need.
    fn seat_committees(&mut self) {
        let period = self.forks.period(self.final_slot());
        for period in period..=period + 2 {
            if !self.committees.contains_key(&period) {
                let committee = self.draw(period);
                let root = committee.root(&self.forks);
                let root = root.expect("committees are whole");
                self.committees.insert(period, (committee, root));
            }
        }
    }

    /// Its forks.
    #[must_use]
    pub const fn forks(&self) -> &EthereumForks {
        &self.forks
    }

    /// The vault's address.
    #[must_use]
    pub const fn vault(&self) -> EthereumAddress {
        self.vault
    }

    /// Where a client starts: at the first epoch.
    #[must_use]
    pub fn start(&self) -> EthereumStart {
        EthereumStart {
            slot: EPOCH,
            committee: self.root_of(self.forks.period(EPOCH)),
        }
    }

    /// What a market with the vault has in its genesis.
    #[must_use]
    pub fn genesis(&self) -> EthereumGenesis {
        EthereumGenesis {
            vault: self.vault,
            forks: self.forks.clone(),
            start: self.start(),
        }
    }

    /// Opens the vault for a chain, which stands in the third place of its storage.
    pub fn open(&mut self, chain: ChainId) {
        let mut place = Hash32::ZERO;
        place.0[31] = 2;
        let words = self.storage.entry(self.vault).or_default();
        words.insert(place, Hash32(chain.0));
    }

    /// Pays into the vault.
    pub fn pay_in(&mut self, owner: IdentityKey, asset: AssetId, amount: u128) -> Deposit {
        let number = u64::try_from(self.deposits.len()).unwrap_or(u64::MAX);
        let deposit = Deposit {
            number,
            owner,
            sub: 0,
            asset,
            amount,
        };
        self.deposits.push(deposit);
        let mut words = self.storage.remove(&self.vault).unwrap_or_default();
        words.insert(Deposit::place(number), deposit.hash());
        // How many there are stands in the first place.
        let mut count = Hash32::ZERO;
        count.0[24..].copy_from_slice(&(number + 1).to_be_bytes());
        words.insert(Hash32::ZERO, count);
        self.store(self.vault, words);
        deposit
    }

    /// Sets all that an account has stored, as something else has computed it.
    pub fn store(&mut self, account: EthereumAddress, words: BTreeMap<Hash32, Hash32>) {
        self.storage.insert(account, words);
    }

    /// Ends an epoch, which is final, and gives what the sync committee says of it.
    ///
    /// # Panics
    /// Never: the committees have as many members as they should.
    pub fn update(&mut self) -> Update {
        self.end_epoch();
        self.update_without(&[])
    }

    /// What the committee says of the newest final epoch without these members.
    ///
    /// # Panics
    /// Never, as [`Mock::update`].
    #[must_use]
    pub fn update_without(&self, absent: &[u16]) -> Update {
        let answer = self.answer(absent);
        let committee = self.committee(self.forks.period(answer.signature_slot.0));
        let update = answer.to_update(&self.forks, &committee);
        update.expect("committees are whole")
    }

    /// Ends an epoch, which is final.
    pub fn end_epoch(&mut self) {
        let slot = self.final_slot() + EPOCH;
        self.finals.insert(slot, self.storage.clone());
        self.seat_committees();
    }

    /// The newest final slot.
    #[must_use]
    pub fn final_slot(&self) -> u64 {
        self.finals
            .last_key_value()
            .map_or(EPOCH, |(slot, _)| *slot)
    }

    /// What beacon nodes answer about the newest final epoch, signed by all but some members.
    #[must_use]
    pub fn answer(&self, absent: &[u16]) -> LightClientUpdate {
        let slot = self.final_slot();
        // Two epochs later everybody knows.
        let (attested_slot, signature_slot) = (slot + 2 * EPOCH, slot + 2 * EPOCH + 1);
        let layout = self.layout(attested_slot);
        let (finalized, _) = self.block(slot, &Hash32::ZERO, layout);
        let root = BeaconHeader::from(&finalized.beacon).root();
        let (attested, state) = self.block(attested_slot, &root, layout);
        let period = self.forks.period(attested_slot);
        let is_certain = period == self.forks.period(slot);
        let mut answer = LightClientUpdate {
            next_sync_committee: is_certain.then(|| self.committee(period + 1)),
            next_sync_committee_branch: if is_certain {
                state.path(layout::next_committee(layout))
            } else {
                Vec::new()
            },
            finalized_header: finalized,
            finality_branch: state.path(layout::finalized(layout)),
            sync_aggregate: SyncAggregate {
                sync_committee_bits: Bytes(Vec::new()),
                sync_committee_signature: Hex([0; 96]),
            },
            signature_slot: Number(signature_slot),
            attested_header: attested,
        };
        self.sign(&mut answer, absent);
        answer
    }

    /// Signs what an answer says, by all but some members of the committee of its slot.
    ///
    /// # Panics
    /// Never, as [`Mock::update`].
    pub fn sign(&self, answer: &mut LightClientUpdate, absent: &[u16]) {
        let period = self.forks.period(answer.signature_slot.0);
        let present = (0..self.forks.preset.members()).filter(|index| !absent.contains(index));
        let mut bits = [0; 4];
        let mut secret = 0;
        for index in present {
            bits[usize::from(index / 8)] |= 1 << (index % 8);
            secret += self.secret(period, index);
        }
        answer.sync_aggregate.sync_committee_bits = Bytes(bits.to_vec());
        let update = answer.to_update(&self.forks, &self.committee(period));
        let claim = update.expect("committees are whole").claim(&self.forks);
        let message = claim.expect("the fork is known").message;
        let signature = hash_to_g2(&message.0, DST).multiply(&Scalar::from(secret));
        answer.sync_aggregate.sync_committee_signature = Hex(signature.to_bytes());
    }

    /// The newest final block's root, and what beacon nodes answer to who starts from it.
    #[must_use]
    pub fn bootstrap(&self) -> (Hash32, LightClientBootstrap) {
        self.bootstrap_at(self.final_slot())
    }

    /// The same of any final slot.
    fn bootstrap_at(&self, slot: u64) -> (Hash32, LightClientBootstrap) {
        let layout = self.layout(slot);
        let (header, state) = self.block(slot, &Hash32::ZERO, layout);
        let root = BeaconHeader::from(&header.beacon).root();
        let bootstrap = LightClientBootstrap {
            header,
            current_sync_committee: self.committee(self.forks.period(slot)),
            current_sync_committee_branch: state.path(layout::current_committee(layout)),
        };
        (root, bootstrap)
    }

    /// What `eth_getProof` answers about a place of an account after a final slot; none if it was not one.
    #[must_use]
    pub fn account_proof(
        &self,
        slot: u64,
        account: &EthereumAddress,
        place: &Hash32,
    ) -> Option<AccountProof> {
        let storage = self.finals.get(&slot)?;
        let bytes = |nodes: Vec<Vec<u8>>| nodes.into_iter().map(Bytes).collect();
        let words = storage.get(account)?;
        Some(AccountProof {
            account_proof: bytes(trie::state(storage).1(&keccak256(&[&account.0]))),
            storage_proof: [StorageProof {
                proof: bytes(trie::words(words).1(&keccak256(&[&place.0]))),
            }]
            .into(),
        })
    }

    /// The proof of a deposit under the newest final state.
    ///
    /// # Panics
    /// Never: that state is there.
    #[must_use]
    pub fn proof(&self, deposit: &Deposit) -> DepositProof {
        let slot = self.final_slot();
        let place = Deposit::place(deposit.number);
        let proof = self.account_proof(slot, &self.vault, &place);
        let proof = proof.expect("the vault is in every state");
        proof
            .to_proof(*deposit, slot, self.header(slot))
            .expect("it is about one place")
    }

    /// What an account has stored after a final slot.
    #[must_use]
    pub fn stored(&self, slot: u64, account: &EthereumAddress) -> BTreeMap<Hash32, Hash32> {
        let storage = self.finals.get(&slot);
        let words = storage.and_then(|storage| storage.get(account));
        words.cloned().unwrap_or_default()
    }

    /// The execution state's root after a final slot.
    #[must_use]
    pub fn state_root(&self, slot: u64) -> Option<Hash32> {
        self.finals.get(&slot).map(|storage| trie::state(storage).0)
    }

    /// The committee of a period: the newest final epoch's, an older one, or one of the next two.
    ///
    /// # Panics
    /// For others.
    #[must_use]
    pub fn committee(&self, period: u64) -> SyncCommittee {
        self.committees[&period].0.clone()
    }

    fn draw(&self, period: u64) -> SyncCommittee {
        let key = |secret: u64| Hex(G1::generator().multiply(&Scalar::from(secret)).to_bytes());
        let secrets = (0..self.forks.preset.members()).map(|index| self.secret(period, index));
        SyncCommittee {
            pubkeys: secrets.clone().map(key).collect(),
            aggregate_pubkey: key(secrets.sum()),
        }
    }

    fn root_of(&self, period: u64) -> Hash32 {
        self.committees[&period].1
    }

    /// A member's secret, which is none.
    fn secret(&self, period: u64, index: u16) -> u64 {
        (self.seed % 1_000_000) * 1_000_000_000 + period * 1_000 + u64::from(index) + 1
    }

    fn layout(&self, slot: u64) -> EthereumLayout {
        let fork = self.forks.at(slot);
        fork.map_or(EthereumLayout::Electra, |fork| fork.layout)
    }

    /// The block of a slot as an answer of some fork tells of it, and its state, which calls one root final.
    fn block(
        &self,
        slot: u64,
        finalized: &Hash32,
        told: EthereumLayout,
    ) -> (LightClientHeader, Tree) {
        let (period, own) = (self.forks.period(slot), self.layout(slot));
        let state = Tree::new([
            (layout::finalized(own), *finalized),
            (layout::current_committee(own), self.root_of(period)),
            (layout::next_committee(own), self.root_of(period + 1)),
        ]);
        let execution = self.execution(slot);
        let fields = execution.levels();
        let (place, leaf) = match own {
            EthereumLayout::Gloas => (layout::execution_block(own), Hash32(execution.block_hash.0)),
            _ => (PAYLOAD, fields[5][0]),
        };
        let body = Tree::new([(place, leaf)]);
        let mut path = body.path(place);
        if own != told {
            let inner = merkle::path(&fields, 12)
                .into_iter()
                .map(|hash| Hex(hash.0));
            path = [Hex([0; 32]); 2]
                .into_iter()
                .chain(inner)
                .chain(path)
                .collect();
        }
        let beacon = BeaconHeader {
            slot,
            proposer: 1,
            parent: Hash32::ZERO,
            state: state.root(),
            body: body.root(),
        };
        let is_hash = told == EthereumLayout::Gloas;
        let header = LightClientHeader {
            beacon: (&beacon).into(),
            execution_block_hash: is_hash.then_some(execution.block_hash),
            execution: (!is_hash).then_some(execution),
            execution_branch: path,
        };
        (header, state)
    }

    /// What `eth_getBlockByHash` answers about the block of a slot, which has that number too: as many fields as are read.
    fn block_fields(&self, slot: u64) -> Value {
        let state = trie::state(self.finals.get(&slot).unwrap_or(&self.storage)).0;
        json!({
            "parentHash": Hex([1; 32]),
            "sha3Uncles": Hex([7; 32]),
            "miner": Hex([2; 20]),
            "stateRoot": Hex(state.0),
            "transactionsRoot": Hex([5; 32]),
            "receiptsRoot": Hex([3; 32]),
            "logsBloom": Hex([0; 256]),
            "difficulty": "0x0",
            "number": format!("{slot:#x}"),
        })
    }

    /// The header of the execution block of a slot.
    ///
    /// # Panics
    /// Never: its fields are in hexadecimal digits.
    #[must_use]
    pub fn header(&self, slot: u64) -> BlockHeader {
        let fields = self.block_fields(slot);
        encoded(|name| fields[name].as_str()).expect("the fields are right")
    }

    fn execution(&self, slot: u64) -> ExecutionHeader {
        let header = self.header(slot);
        ExecutionHeader {
            parent_hash: Hex([1; 32]),
            fee_recipient: Hex([2; 20]),
            state_root: Hex(header.state().unwrap_or(Hash32::ZERO).0),
            receipts_root: Hex([3; 32]),
            logs_bloom: Hex([0; 256]),
            prev_randao: Hex([4; 32]),
            block_number: Number(slot),
            gas_limit: Number(36_000_000),
            gas_used: Number(0),
            timestamp: Number(6 * slot),
            extra_data: Bytes(b"mock".to_vec()),
            base_fee_per_gas: 7.to_string(),
            block_hash: Hex(header.hash().0),
            transactions_root: Hex([5; 32]),
            withdrawals_root: Hex([6; 32]),
            blob_gas_used: Some(Number(0)),
            excess_blob_gas: Some(Number(0)),
        }
    }
}
