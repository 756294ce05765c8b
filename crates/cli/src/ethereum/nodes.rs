//! Ethereum's nodes: their standard APIs, in JSON. Nothing that they say is believed but by those who begin with it.

use std::time::Duration;

use anyhow::{Context, anyhow, bail, ensure};
use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::Request;
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioExecutor;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::tls;
use quorate_ethereum::api::{AccountProof, Answer, Hex, LightClientBootstrap, LightClientUpdate};
use quorate_ethereum::{Deposit, keccak256};
use quorate_types::{AssetId, ChainId, EthereumAddress, Hash32, IdentityKey};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};

/// Longest answer that is read, in bytes: an update of the main network has 70,000.
const ANSWER_BYTES_MAX: usize = 4 << 20;
/// How long an answer may take.
const DEADLINE: Duration = Duration::from_secs(30);

/// A node that answers over HTTP.
struct Node {
    url: String,
    client: Client<HttpsConnector<HttpConnector>, Full<Bytes>>,
}

impl Node {
    fn new(url: &str) -> anyhow::Result<Self> {
        ensure!(
            url.starts_with("http://") || url.starts_with("https://"),
            "{url} is no address: http://HOST:PORT or https://HOST is needed"
        );
        let connector = HttpsConnectorBuilder::new()
            .with_tls_config(tls::settings()?)
            .https_or_http()
            .enable_http1()
            .build();
        Ok(Self {
            url: url.trim_end_matches('/').to_owned(),
            client: Client::builder(TokioExecutor::new()).build(connector),
        })
    }

    async fn ask<T: DeserializeOwned>(
        &self,
        path: &str,
        question: Option<Value>,
    ) -> anyhow::Result<T> {
        let url = format!("{}{path}", self.url);
        let request = Request::builder()
            .uri(&url)
            .method(if question.is_some() { "POST" } else { "GET" })
            .header("accept", "application/json")
            .header("content-type", "application/json");
        let body = question.map_or_else(Bytes::new, |question| question.to_string().into());
        let request = request.body(Full::new(body));
        let request = request.with_context(|| format!("{url} is no address"))?;
        let answer = tokio::time::timeout(DEADLINE, async {
            let answer = self.client.request(request).await?;
            let status = answer.status();
            let body = Limited::new(answer.into_body(), ANSWER_BYTES_MAX);
            let body = body.collect().await.map_err(|error| anyhow!(error))?;
            Ok::<_, anyhow::Error>((status, body.to_bytes()))
        });
        let answer = answer
            .await
            .with_context(|| format!("{url} does not answer"))?;
        let (status, body) = answer.with_context(|| format!("cannot read {url}"))?;
        if !status.is_success() {
            let start: String = String::from_utf8_lossy(&body).chars().take(200).collect();
            bail!("{url} answers {status}: {start}");
        }
        serde_json::from_slice(&body).with_context(|| format!("{url} answers something else"))
    }
}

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
        Node::new(url).map(Self)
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
    data: Hex<128>,
}

impl ExecutionNode {
    pub(super) fn new(url: &str, vault: EthereumAddress) -> anyhow::Result<Self> {
        let node = Node::new(url)?;
        Ok(Self { node, vault })
    }

    async fn call<T: DeserializeOwned>(&self, method: &str, params: Value) -> anyhow::Result<T> {
        let question = json!({ "jsonrpc": "2.0", "id": 1, "method": method, "params": params });
        let said: Said = self.node.ask("", Some(question)).await?;
        ensure!(said.error.is_null(), "{method} is refused: {}", said.error);
        serde_json::from_value(said.result)
            .with_context(|| format!("{method} answers something else"))
    }

    /// A word of the vault's storage. Its `place` is in hexadecimal digits.
    async fn stored(&self, place: &str, block: &str) -> anyhow::Result<[u8; 32]> {
        let params = json!([format!("0x{}", self.vault), format!("0x{place}"), block]);
        let word: Hex<32> = self.call("eth_getStorageAt", params).await?;
        Ok(word.0)
    }

    /// How many deposits the vault had after a block: the length of the array that stands first in its storage.
    pub(super) async fn count(&self, block: u64) -> anyhow::Result<u64> {
        let word = self.stored("0", &format!("0x{block:x}")).await?;
        let (high, low) = word.split_at(24);
        ensure!(
            high.iter().all(|byte| *byte == 0),
            "the vault is another contract"
        );
        Ok(low.iter().fold(0, |sum, byte| sum << 8 | u64::from(*byte)))
    }

    /// Requires that the vault is open for this chain, by the third place of its storage: it pays for no other's withdrawals.
    pub(super) async fn require_open_for(&self, chain: ChainId) -> Result<(), Failure> {
        let vault = self.vault;
        let error = match self.stored("2", "latest").await.or_fail(Kind::Endpoint)? {
            found if found == chain.0 => return Ok(()),
            found if found == [0; 32] => anyhow!(
                "the vault 0x{vault} is not open, or --execution is a node of another network"
            ),
            found => anyhow!(
                "the vault 0x{vault} is open for chain {}, and pays nothing of this one, {chain}: each genesis needs a vault of its own",
                ChainId(found)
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

    /// A deposit, as the vault told of it.
    pub(super) async fn deposit(&self, number: u64, blocks: (u64, u64)) -> anyhow::Result<Deposit> {
        let event = keccak256(&[b"Deposited(uint64,bytes32,uint32,uint32,uint128)"]);
        let filter = json!({
            "address": format!("0x{}", self.vault),
            "fromBlock": format!("0x{:x}", blocks.0),
            "toBlock": format!("0x{:x}", blocks.1),
            "topics": [format!("0x{event}"), format!("0x{number:064x}")],
        });
        let logs: Vec<Value> = self.call("eth_getLogs", json!([filter])).await?;
        let log = logs.into_iter().next();
        let log = log.with_context(|| {
            format!(
                "no event tells of deposit {number} from block {} on: see --since",
                blocks.0
            )
        })?;
        let Log { data } = serde_json::from_value(log)?;
        Ok(read_deposit(number, &data.0))
    }

    /// The proof of a deposit after a block.
    pub(super) async fn proof(&self, number: u64, block: u64) -> anyhow::Result<AccountProof> {
        let (vault, place) = (format!("0x{}", self.vault), Deposit::place(number));
        let params = json!([vault, [format!("0x{place}")], format!("0x{block:x}")]);
        self.call("eth_getProof", params).await
    }
}

/// The event's data: key, number of the account, asset and amount, each in 32 bytes.
fn read_deposit(number: u64, data: &[u8; 128]) -> Deposit {
    let word = |at: usize| {
        let mut low = [0; 16];
        low.copy_from_slice(&data[32 * at + 16..32 * at + 32]);
        u128::from_be_bytes(low)
    };
    // What does not fit is no deposit of the vault's: its hash will not be the one that is proved.
    let short = |at| u32::try_from(word(at)).unwrap_or(u32::MAX);
    let mut owner = [0; 32];
    owner.copy_from_slice(&data[..32]);
    Deposit {
        number,
        owner: IdentityKey(owner),
        sub: short(1),
        asset: AssetId(short(2)),
        amount: word(3),
    }
}
