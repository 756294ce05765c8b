//! What the nodes of a made-up Ethereum answer to relayers, in the words of their standard APIs.

use alloc::borrow::ToOwned;
use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use quorate_types::{AssetId, EthereumAddress, Hash32, IdentityKey};
use serde_json::{Value, json};

use super::Mock;
use crate::api::{Bytes, Hex, LightClientUpdate};
use crate::vault::keccak256;

/// Most blocks that one question for events may span: providers limit them.
const BLOCKS_MAX: u64 = 10;

/// A beacon node and an execution node that follow the same Ethereum. Who serves them brings the questions.
#[derive(Clone, Debug)]
pub struct Nodes {
    /// What they follow.
    pub mock: Mock,
    /// The best update of each period.
    updates: BTreeMap<u64, LightClientUpdate>,
    /// The block of each deposit, and what the vault told of it.
    deposited: Vec<(u64, Vec<u8>)>,
    /// Atoms that the vault holds of any token.
    pub held: u128,
}

impl Nodes {
    /// Nodes that have seen nothing yet.
    #[must_use]
    pub const fn new(mock: Mock) -> Self {
        Self {
            mock,
            updates: BTreeMap::new(),
            deposited: Vec::new(),
            held: 0,
        }
    }

    /// Ends an epoch, which is final.
    pub fn end_epoch(&mut self) {
        self.mock.end_epoch();
        let update = self.mock.answer(&[3, 17]);
        if update.next_sync_committee.is_some() {
            let slot = update.attested_header.beacon.slot.0;
            self.updates.insert(self.mock.forks().period(slot), update);
        }
    }

    /// Pays into the made-up vault.
    pub fn pay_in(&mut self, owner: IdentityKey, asset: AssetId, amount: u128) {
        let deposit = self.mock.pay_in(owner, asset, amount);
        let mut data = deposit.owner.0.to_vec();
        for number in [deposit.sub.into(), deposit.asset.0.into(), deposit.amount] {
            data.extend([0; 16]);
            data.extend(u128::to_be_bytes(number));
        }
        self.log(data);
    }

    /// Remembers the data of the event by which a vault told of its next deposit.
    pub fn log(&mut self, data: Vec<u8>) {
        self.deposited.push((self.mock.final_slot() + 1, data));
    }

    /// The answer to a question: none if relayers have no such question, or there is no answer. Beacon nodes are asked by the path
    /// alone, execution nodes by a body.
    #[must_use]
    pub fn answer(&self, path: &str, body: &str) -> Option<String> {
        let answer = if body.is_empty() {
            self.beacon(path)
        } else {
            self.execution(&serde_json::from_str(body).ok()?)
        };
        answer.map(|answer| answer.to_string())
    }

    fn beacon(&self, path: &str) -> Option<Value> {
        let (path, query) = path.split_once('?').unwrap_or((path, ""));
        let data = match path.strip_prefix("/eth/v1/")? {
            "beacon/genesis" => {
                json!({ "genesis_validators_root": Hex(self.mock.forks().validators_root.0) })
            }
            "config/spec" => json!({
                "PRESET_BASE": "minimal",
                "ALTAIR_FORK_EPOCH": "0",
                "ELECTRA_FORK_EPOCH": "0",
                "ELECTRA_FORK_VERSION": "0x05000001",
                "GLOAS_FORK_EPOCH": self.mock.forks.forks.get(1).map_or(u64::MAX, |fork| fork.epoch).to_string(),
                "GLOAS_FORK_VERSION": "0x07000001",
                "HEZE_FORK_EPOCH": u64::MAX.to_string(),
                "BLOB_SCHEDULE": [],
            }),
            "beacon/headers/finalized" => json!({ "root": Hex(self.mock.bootstrap().0.0) }),
            "beacon/light_client/finality_update" => {
                let mut update = self.mock.answer(&[5]);
                update.next_sync_committee = None;
                update.next_sync_committee_branch.clear();
                json!(update)
            }
            "beacon/light_client/updates" => {
                let period = query.strip_prefix("start_period=")?;
                let period = period.strip_suffix("&count=1")?.parse().ok()?;
                let update = self.updates.get(&period);
                let update = update.map(|update| json!({ "version": "electra", "data": update }));
                return Some(Vec::from_iter(update).into());
            }
            path => {
                let asked = path.strip_prefix("beacon/light_client/bootstrap/")?;
                let updates = self.updates.values();
                let slots = updates.map(|update| update.finalized_header.beacon.slot.0);
                let slots = slots.chain([self.mock.final_slot()]);
                let mut blocks = slots.map(|slot| self.mock.bootstrap_at(slot));
                json!(blocks.find(|(root, _)| asked == format!("0x{root}"))?.1)
            }
        };
        Some(json!({ "version": "electra", "data": data }))
    }

    fn execution(&self, question: &Value) -> Option<Value> {
        let params = &question["params"];
        let result = match question["method"].as_str()? {
            "eth_getStorageAt" => {
                let account = EthereumAddress::from_hex(digits(&params[0])?)?;
                let place = Hash32::from_hex(&format!("{:0>64}", digits(&params[1])?))?;
                let slot = match params[2].as_str()? {
                    "latest" | "finalized" => self.mock.final_slot(),
                    _ => number(&params[2])?,
                };
                let words = self.mock.stored(slot, &account);
                json!(Hex(words.get(&place).map_or([0; 32], |word| word.0)))
            }
            "eth_getLogs" => {
                let blocks = number(&params[0]["fromBlock"])?..=number(&params[0]["toBlock"])?;
                if blocks.end().checked_sub(*blocks.start())? >= BLOCKS_MAX {
                    let error = json!({ "code": -32602, "message": "too many blocks" });
                    return Some(json!({ "jsonrpc": "2.0", "id": question["id"], "error": error }));
                }
                let topics = &params[0]["topics"];
                let event = keccak256(&[b"Deposited(uint64,bytes32,uint32,uint32,uint128)"]);
                let told = topics[1].as_array()?.iter().filter_map(|topic| {
                    let (block, data) =
                        self.deposited.get(usize::try_from(number(topic)?).ok()?)?;
                    let log =
                        json!({ "topics": [topics[0], topic], "data": Bytes(data.to_owned()) });
                    (blocks.contains(block) && topics[0] == format!("0x{event}")).then_some(log)
                });
                Vec::from_iter(told).into()
            }
            // `balanceOf`.
            "eth_call" if digits(&params[0]["data"])?.starts_with("70a08231") => {
                json!(format!("0x{:064x}", self.held))
            }
            "eth_getBlockByHash" => {
                let hash = Hash32::from_hex(digits(&params[0])?)?;
                let mut slots = self.mock.finals.keys().rev();
                let slot = slots.find(|slot| self.mock.header(**slot).hash() == hash);
                slot.map_or(Value::Null, |slot| self.mock.block_fields(*slot))
            }
            "eth_getProof" => {
                let account = EthereumAddress::from_hex(digits(&params[0])?)?;
                let place = Hash32::from_hex(digits(&params[1][0])?)?;
                let slot = number(&params[2])?;
                json!(self.mock.account_proof(slot, &account, &place)?)
            }
            _ => return None,
        };
        Some(json!({ "jsonrpc": "2.0", "id": question["id"], "result": result }))
    }
}

fn digits(text: &Value) -> Option<&str> {
    text.as_str()?.strip_prefix("0x")
}

fn number(text: &Value) -> Option<u64> {
    u64::from_str_radix(digits(text)?, 16).ok()
}
