//! The chain.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use quorate_ethereum::api::{AccountProof, Bytes, Hex};
use quorate_ethereum::keccak256;
use quorate_types::{EthereumAddress, Hash32};
use ruint::aliases::U256;
use serde_json::{Value as Json, from_value, json};

use crate::abi::{Value, encode};
use crate::anvil::Anvil;
use crate::compiler::CONTRACTS;

/// What a transaction may take at most.
const GAS_LIMIT: u64 = 1 << 24;

/// The rules of an Ethereum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fork {
    /// The last ones without precompiles for BLS12-381.
    Cancun,
    /// The first ones with them.
    Prague,
    /// Those after that.
    Osaka,
}

/// An Ethereum of one's own, with a block for each transaction.
pub struct Chain {
    node: Anvil,
    /// Who sends transactions.
    pub sender: EthereumAddress,
    /// What the last transaction cost, all of it.
    pub gas: u64,
    /// The contract at each address.
    contracts: HashMap<EthereumAddress, &'static Json>,
    /// The places at which each account has stored something, at some time.
    written: HashMap<EthereumAddress, BTreeSet<Hash32>>,
}

/// What a function returned, and the events on the way.
#[derive(Clone, Debug, Default)]
pub struct Returned {
    /// Encoded: numbers in a word each, of bytes the place.
    pub data: Vec<u8>,
    /// Events.
    pub logs: Vec<Log>,
}

/// An event.
#[derive(Clone, Debug)]
pub struct Log {
    /// The contract that told of it.
    pub address: EthereumAddress,
    /// What it has besides its topics, encoded.
    pub data: Vec<u8>,
}

/// Why a transaction did nothing: the name of the contract's error, or what else ended it.
pub type Refusal = String;

impl Returned {
    /// The word at this place.
    #[must_use]
    pub fn word(&self, at: usize) -> U256 {
        U256::from_be_slice(&self.data[32 * at..32 * (at + 1)])
    }

    /// The bytes for which the word at this place stands.
    #[must_use]
    pub fn bytes(&self, at: usize) -> &[u8] {
        let start = self.word(at).to::<usize>();
        let length = U256::from_be_slice(&self.data[start..start + 32]).to::<usize>();
        &self.data[start + 32..start + 32 + length]
    }
}

impl Chain {
    /// An empty chain with the rules of this fork.
    ///
    /// # Panics
    /// If `anvil` is not installed. All methods panic if it fails.
    #[must_use]
    pub fn new(fork: Fork) -> Self {
        let mut node = Anvil::start(&format!("{fork:?}").to_lowercase());
        // Time passes only when it is set.
        node.ask("anvil_setBlockTimestampInterval", json!([0]));
        Self {
            node,
            sender: EthereumAddress([0x5e; 20]),
            gas: 0,
            contracts: HashMap::new(),
            written: HashMap::new(),
        }
    }

    /// Gives an account this many wei.
    pub fn fund(&mut self, account: EthereumAddress, wei: U256) {
        let params = json!([Hex(account.0), format!("{wei:#x}")]);
        self.node.ask("anvil_setBalance", params);
    }

    /// Sets the time of the blocks to come, in seconds. It cannot go back.
    pub fn set_time(&mut self, seconds: u64) {
        self.node.ask("evm_mine", json!([seconds]));
    }

    /// What an account has, in wei.
    pub fn balance(&mut self, account: EthereumAddress) -> U256 {
        let params = json!([Hex(account.0), "latest"]);
        number(&self.node.ask("eth_getBalance", params))
    }

    /// Stores a word for an account, without a transaction.
    pub fn store(&mut self, account: EthereumAddress, place: Hash32, word: Hash32) {
        let params = json!([Hex(account.0), Hex(place.0), Hex(word.0)]);
        self.node.ask("anvil_setStorageAt", params);
        self.written.entry(account).or_default().insert(place);
    }

    /// What an account has stored, place by place.
    pub fn storage(&mut self, account: EthereumAddress) -> BTreeMap<Hash32, Hash32> {
        let places = self.written.get(&account).into_iter().flatten();
        let stored = places.map(|place| {
            let params = json!([Hex(account.0), Hex(place.0), "latest"]);
            (*place, hash(&self.node.ask("eth_getStorageAt", params)))
        });
        stored.filter(|(_, word)| *word != Hash32::ZERO).collect()
    }

    /// Ends a block, and gives the root of its state.
    pub fn state_root(&mut self) -> Hash32 {
        self.node.ask("evm_mine", json!([]));
        let params = json!(["latest", false]);
        hash(&self.node.ask("eth_getBlockByNumber", params)["stateRoot"])
    }

    /// What `eth_getProof` answers about a place of an account.
    pub fn account_proof(&mut self, account: EthereumAddress, place: Hash32) -> AccountProof {
        let params = json!([Hex(account.0), [Hex(place.0)], "latest"]);
        from_value(self.node.ask("eth_getProof", params)).expect("a proof")
    }

    /// Deploys a contract.
    ///
    /// # Errors
    /// What its constructor refuses.
    ///
    /// # Panics
    /// If there is no contract of this name.
    pub fn deploy(&mut self, name: &str, arguments: &[Value]) -> Result<EthereumAddress, Refusal> {
        self.deploy_with(name, U256::ZERO, arguments)
    }

    /// Deploys a contract that gets some wei of the sender's.
    ///
    /// # Errors
    /// As [`Self::deploy`].
    ///
    /// # Panics
    /// As there, and if the sender does not have so much.
    pub fn deploy_with(
        &mut self,
        name: &str,
        wei: U256,
        arguments: &[Value],
    ) -> Result<EthereumAddress, Refusal> {
        let contract = CONTRACTS.get(name).expect("a contract of this name");
        let code = contract["bytecode"].as_str().unwrap();
        let mut code = hex::decode(&code[2..]).unwrap();
        code.extend(encode(arguments));
        let deployed = self.transact(contract, None, wei, code)?;
        let address = EthereumAddress(deployed.data.try_into().unwrap());
        self.contracts.insert(address, contract);
        Ok(address)
    }

    /// Sends a transaction that calls a function of a deployed contract.
    ///
    /// # Errors
    /// What the contract refuses.
    ///
    /// # Panics
    /// If it has no function of this name.
    pub fn call(
        &mut self,
        to: EthereumAddress,
        function: &str,
        arguments: &[Value],
    ) -> Result<Returned, Refusal> {
        self.send(to, U256::ZERO, &self.encoded(to, function, arguments))
    }

    /// The data of such a call.
    ///
    /// # Panics
    /// As [`Self::call`].
    #[must_use]
    pub fn encoded(&self, to: EthereumAddress, function: &str, arguments: &[Value]) -> Vec<u8> {
        let functions = self.contracts[&to]["selectors"].as_object().unwrap();
        let start = format!("{function}(");
        let found = functions.iter().find(|(name, _)| name.starts_with(&start));
        let (_, selector) = found.unwrap_or_else(|| panic!("no function {function}"));
        let mut data = hex::decode(selector.as_str().unwrap()).unwrap();
        data.extend(encode(arguments));
        data
    }

    /// Sends a transaction with this data and some wei of the sender's to a deployed contract.
    ///
    /// # Errors
    /// What the contract refuses.
    ///
    /// # Panics
    /// If the sender does not have so much, or no contract was deployed there.
    pub fn send(
        &mut self,
        to: EthereumAddress,
        wei: U256,
        data: &[u8],
    ) -> Result<Returned, Refusal> {
        self.transact(self.contracts[&to], Some(to), wei, data.to_vec())
    }

    /// Without a receiver the data are code that is deployed, and its address is returned.
    fn transact(
        &mut self,
        contract: &Json,
        to: Option<EthereumAddress>,
        wei: U256,
        data: Vec<u8>,
    ) -> Result<Returned, Refusal> {
        let transaction = json!({
            "from": Hex(self.sender.0),
            "to": to.map(|to| Hex(to.0)),
            "value": format!("{wei:#x}"),
            "input": Bytes(data),
            "gas": format!("{GAS_LIMIT:#x}"),
            "gasPrice": "0x0",
        });
        let receipt = self
            .node
            .ask("eth_sendTransactionSync", json!([transaction]));
        self.gas = number(&receipt["gasUsed"]).to();
        let id = &receipt["transactionHash"];
        // The node has kept this trace: for those of `debug_traceTransaction` it runs the transaction again.
        let call = self.node.ask("trace_transaction", json!([id]))[0].take();
        // What a constructor gives up with stands in the place of its code.
        let output = call["result"].get("output").or(call["result"].get("code"));
        let output = output.map(bytes).unwrap_or_default();
        if receipt["status"] != "0x1" {
            return Err(match call["error"].as_str().unwrap() {
                "Reverted" => error_of(contract, &output),
                other => other.to_owned(),
            });
        }
        self.note_writes(id);
        let logs = receipt["logs"].as_array().unwrap().iter().map(|log| Log {
            address: address(&log["address"]),
            data: bytes(&log["data"]),
        });
        Ok(Returned {
            data: to.map_or_else(|| bytes(&receipt["contractAddress"]), |_| output),
            logs: logs.collect(),
        })
    }

    /// Nodes do not list an account's places.
    fn note_writes(&mut self, transaction: &Json) {
        let how = json!({ "tracer": "prestateTracer", "tracerConfig": { "diffMode": true } });
        let params = json!([transaction, how]);
        let changed = self.node.ask("debug_traceTransaction", params);
        for (account, after) in changed["post"].as_object().unwrap() {
            let places = after["storage"].as_object().into_iter().flatten();
            let written = self.written.entry(address(&json!(account))).or_default();
            written.extend(places.map(|(place, _)| hash(&json!(place))));
        }
    }
}

fn number(hex: &Json) -> U256 {
    hex.as_str().unwrap().parse().unwrap()
}

fn bytes(hex: &Json) -> Vec<u8> {
    from_value::<Bytes>(hex.clone()).unwrap().0
}

fn hash(hex: &Json) -> Hash32 {
    Hash32(bytes(hex).try_into().unwrap())
}

fn address(hex: &Json) -> EthereumAddress {
    EthereumAddress(bytes(hex).try_into().unwrap())
}

/// The name of the error that a contract gave up with; what it said, in hexadecimal, if that is none of its own.
fn error_of(contract: &Json, output: &[u8]) -> Refusal {
    let entries = contract["abi"].as_array().unwrap().iter();
    let mut errors = entries.filter(|entry| entry["type"] == "error");
    let found = errors.find(|error| {
        let inputs = error["inputs"].as_array().unwrap().iter();
        let types: Vec<_> = inputs
            .map(|input| input["type"].as_str().unwrap())
            .collect();
        let text = format!("{}({})", error["name"].as_str().unwrap(), types.join(","));
        output.get(..4) == Some(&keccak256(&[text.as_bytes()]).0[..4])
    });
    found.map_or_else(
        || hex::encode(output),
        |error| error["name"].as_str().unwrap().to_owned(),
    )
}
