//! Ethereum's nodes: their standard APIs, in JSON. Nothing that they say is believed but by those who begin with it.

use std::ops::RangeInclusive;

use anyhow::{Context, anyhow, ensure};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_ethereum::api::{
    AccountProof, Answer, Hex, LightClientBootstrap, LightClientUpdate, block_header,
};
use quorate_ethereum::{BlockHeader, Deposit, keccak256};
use quorate_types::{AssetId, ChainId, EthereumAddress, Hash32, IdentityKey};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};

use super::http::Node;

/// A node that follows Ethereum's beacon chain.
pub(super) struct BeaconNode(Node);

#[derive(Deserialize)]
struct Genesis {
    genesis_validators_root: Hex<32>,
}

#[derive(Deserialize)]
struct Header {
    root: Hex<32>,
}

impl BeaconNode {
    pub(super) fn new(url: &str) -> anyhow::Result<Self> {
        let doubt = "is --beacon a consensus node that serves light clients, and has its network a final block yet?";
        Node::new(url, "--beacon", doubt).map(Self)
    }

    async fn get<T: DeserializeOwned>(&self, path: &str) -> anyhow::Result<T> {
        let Answer { data } = self.0.ask(path, None).await?;
        Ok(data)
    }

    /// Root of the network's first validators.
    pub(super) async fn validators_root(&self) -> anyhow::Result<Hash32> {
        let genesis: Genesis = self.get("/eth/v1/beacon/genesis").await?;
        Ok(Hash32(genesis.genesis_validators_root.0))
    }

    /// The network's settings.
    pub(super) async fn spec(&self) -> anyhow::Result<Map<String, Value>> {
        self.get("/eth/v1/config/spec").await
    }

    /// Root of the newest final block.
    pub(super) async fn final_root(&self) -> anyhow::Result<Hash32> {
        let header: Header = self.get("/eth/v1/beacon/headers/finalized").await?;
        Ok(Hash32(header.root.0))
    }

    /// A block to begin with.
    pub(super) async fn bootstrap(&self, root: &Hash32) -> anyhow::Result<LightClientBootstrap> {
        let path = format!("/eth/v1/beacon/light_client/bootstrap/0x{root}");
        self.get(&path).await
    }

    /// The newest block that a sync committee calls final.
    pub(super) async fn finality(&self) -> anyhow::Result<LightClientUpdate> {
        self.get("/eth/v1/beacon/light_client/finality_update")
            .await
    }

    /// The best update of a period, which brings the next one's committee.
    pub(super) async fn update(&self, period: u64) -> anyhow::Result<LightClientUpdate> {
        let path = format!("/eth/v1/beacon/light_client/updates?start_period={period}&count=1");
        let answers: Vec<Answer<LightClientUpdate>> = self.0.ask(&path, None).await?;
        let answer = answers.into_iter().next();
        let answer =
            answer.with_context(|| format!("the node has no update of period {period}"))?;
        Ok(answer.data)
    }
}

/// A node that executes Ethereum's blocks.
pub(super) struct ExecutionNode {
    node: Node,
    vault: EthereumAddress,
}

#[derive(Deserialize)]
struct Said {
    #[serde(default)]
    result: Value,
    #[serde(default)]
    error: Value,
}

#[derive(Deserialize)]
struct Log {
    /// Which event it is, and the deposit's number.
    topics: [Hex<32>; 2],
    /// Key, number of the account, asset and amount, each in 32 bytes.
    data: Hex<128>,
}

impl Log {
    fn deposit(&self) -> Option<Deposit> {
        let data = &self.data.0;
        Some(Deposit {
            number: number_in(&self.topics[1].0)?,
            owner: IdentityKey(*data.first_chunk()?),
            sub: number_in(&data[32..64])?,
            asset: AssetId(number_in(&data[64..96])?),
            amount: number_in(&data[96..])?,
        })
    }
}

impl ExecutionNode {
    pub(super) fn new(url: &str, vault: EthereumAddress) -> anyhow::Result<Self> {
        let node = Node::new(
            url,
            "--execution",
            "is --execution the JSON-RPC of an execution node?",
        )?;
        Ok(Self { node, vault })
    }

    /// Asks about this vault from now on.
    pub(super) const fn turn_to(&mut self, vault: EthereumAddress) {
        self.vault = vault;
    }

    async fn call<T: DeserializeOwned>(&self, method: &str, params: Value) -> anyhow::Result<T> {
        let question = json!({ "jsonrpc": "2.0", "id": 1, "method": method, "params": params });
        let said: Said = self.node.ask("", Some(question)).await?;
        ensure!(
            said.error.is_null(),
            "{method} is refused: {}",
            self.node.quoted(&said.error.to_string())
        );
        serde_json::from_value(said.result)
            .with_context(|| format!("{method} answers something else"))
    }

    /// The header of a block.
    pub(super) async fn header(&self, hash: &Hash32) -> anyhow::Result<BlockHeader> {
        let params = json!([format!("0x{hash}"), false]);
        let block: Value = self.call("eth_getBlockByHash", params).await?;
        ensure!(
            !block.is_null(),
            "the execution node lacks the final block 0x{hash}: it is behind, or of another network"
        );
        Ok(block_header(hash, |name| block[name].as_str())?)
    }

    /// A word of the vault's storage. Its `place` is in hexadecimal digits.
    async fn stored(&self, place: &str, block: &str) -> anyhow::Result<[u8; 32]> {
        let params = json!([format!("0x{}", self.vault), format!("0x{place}"), block]);
        let word: Hex<32> = self.call("eth_getStorageAt", params).await?;
        Ok(word.0)
    }

    /// How many deposits the vault had after a block, or the newest final one: the length of the array that stands first in its
    /// storage.
    pub(super) async fn count(&self, block: Option<u64>) -> anyhow::Result<u64> {
        let block = block.map_or_else(|| "finalized".to_owned(), |block| format!("0x{block:x}"));
        number_in(&self.stored("0", &block).await?).context("the vault is another contract")
    }

    /// The chain that the vault is open for, by the third place of its storage.
    pub(super) async fn open_for(&self) -> anyhow::Result<Option<ChainId>> {
        let chain = self.stored("2", "latest").await?;
        Ok((chain != [0; 32]).then_some(ChainId(chain)))
    }

    /// Requires that the vault is open for this chain: it pays for no other's withdrawals.
    pub(super) async fn require_open_for(&self, chain: ChainId) -> Result<(), Failure> {
        let vault = self.vault;
        let error = match self.open_for().await.or_fail(Kind::Endpoint)? {
            Some(found) if found == chain => return Ok(()),
            None => anyhow!(
                "the vault 0x{vault} is not open, or --execution is a node of another network"
            ),
            Some(found) => anyhow!(
                "the vault 0x{vault} is open for chain {found}, and pays nothing of this one, {chain}: each genesis needs a vault of its own"
            ),
        };
        Err(Failure::new(Kind::Usage, error))
    }

    /// The token that the vault has for an asset now, in the mapping that stands fourth in its storage.
    pub(super) async fn token(&self, asset: AssetId) -> anyhow::Result<Option<EthereumAddress>> {
        let place = keccak256(&[&[0; 28], &asset.0.to_be_bytes(), &[0; 31], &[3]]);
        let word = self.stored(&place.to_hex(), "latest").await?;
        let mut token = EthereumAddress([0; EthereumAddress::LENGTH]);
        token.0.copy_from_slice(&word[12..]);
        Ok((word != [0; 32]).then_some(token))
    }

    /// Whether the vault has paid a withdrawal of this number, by the mapping that stands fifth in its storage.
    pub(super) async fn has_paid(&self, number: u64) -> anyhow::Result<bool> {
        let place = keccak256(&[&[0; 24], &number.to_be_bytes(), &[0; 31], &[4]]);
        Ok(self.stored(&place.to_hex(), "latest").await? != [0; 32])
    }

    /// Atoms of a token that the vault holds now.
    pub(super) async fn holds(&self, token: EthereumAddress) -> anyhow::Result<u128> {
        let function = hex::encode(&keccak256(&[b"balanceOf(address)"]).0[..4]);
        let data = format!("0x{function}{:0>64}", self.vault.to_hex());
        let params = json!([{ "to": format!("0x{token}"), "data": data }, "latest"]);
        let word: Hex<32> = self.call("eth_call", params).await?;
        Ok(number_in(&word.0).unwrap_or(u128::MAX))
    }

    /// A deposit and the one before it, as far as the vault told of them in these blocks.
    pub(super) async fn deposits(
        &self,
        number: u64,
        blocks: RangeInclusive<u64>,
    ) -> anyhow::Result<Vec<Deposit>> {
        let event = keccak256(&[b"Deposited(uint64,bytes32,uint32,uint32,uint128)"]);
        let numbers = (number.saturating_sub(1)..=number).map(|number| format!("0x{number:064x}"));
        let filter = json!({
            "address": format!("0x{}", self.vault),
            "fromBlock": format!("0x{:x}", blocks.start()),
            "toBlock": format!("0x{:x}", blocks.end()),
            "topics": [format!("0x{event}"), Vec::from_iter(numbers)],
        });
        let logs: Vec<Log> = self.call("eth_getLogs", json!([filter])).await?;
        let deposits = logs.iter().map(Log::deposit).collect::<Option<_>>();
        deposits.context("eth_getLogs answers with an event that is no deposit")
    }

    /// The proof of a deposit after a block.
    pub(super) async fn proof(&self, number: u64, block: u64) -> anyhow::Result<AccountProof> {
        let (vault, place) = (format!("0x{}", self.vault), Deposit::place(number));
        let params = json!([vault, [format!("0x{place}")], format!("0x{block:x}")]);
        let proof = self.call("eth_getProof", params).await;
        proof.with_context(|| format!("no proof for block {block}, the newest final one: does the execution node prove states that are an hour old?"))
    }
}

/// The number in a word, if it fits.
fn number_in<N: TryFrom<u128>>(word: &[u8]) -> Option<N> {
    let (high, low) = word.split_last_chunk()?;
    let number = N::try_from(u128::from_be_bytes(*low)).ok()?;
    high.iter().all(|byte| *byte == 0).then_some(number)
}
