//! The genesis file: JSON that people read and compare, of exactly the content of [`Genesis`].
//!
//! Keys are hexadecimal, amounts are decimal text (JSON numbers lose digits above 2^53). The file states the chain's id;
//! reading computes it again, so that a changed file is noticed. Unknown fields are refused.
//!
//! Reading checks all but the keys' cryptography: that the share keys and the group key lie on one polynomial is
//! checked where they are parsed, by `quorate_crypto::ThresholdPublic`.

mod beacon;
mod error;
mod ethereum;
mod market;
mod network;
mod plan;

use std::path::Path;

use quorate_types::{
    Allocation, AssetId, BeaconGenesis, ChainId, Epoch, Execution, Genesis, GenesisAsset,
    IdentityKey, MarketGenesis, Member, Network, Rounds, RuleParameters, RulesNumber, ShardId,
    ThresholdKey,
};
use serde::{Deserialize, Serialize};

use crate::json_text as text;
use crate::kind::FileKind;
use crate::plain::{Audience, Existing, WriteError, read_text, write_file};
use beacon::BeaconDocument;
pub use error::GenesisFileError;
pub use ethereum::EthereumSettings;
use market::MarketDocument;
pub use market::ParametersDocument;
use network::ShardDocument;
pub(crate) use plan::PlanDocument;

/// Version of the file's layout.
const VERSION: u32 = 1;
/// Largest file that is read: the most allocations take about 200 bytes each.
const GENESIS_BYTES_MAX: u64 = 256 << 20;

/// Reads and checks a genesis file.
///
/// # Errors
/// [`GenesisFileError`].
pub fn read(path: &Path) -> Result<Genesis, GenesisFileError> {
    let failed = |source| GenesisFileError::Read {
        path: path.to_owned(),
        source,
    };
    let found = std::fs::metadata(path).map_err(failed)?.len();
    if found > GENESIS_BYTES_MAX {
        return Err(GenesisFileError::TooLong {
            path: path.to_owned(),
            found,
        });
    }
    parse(read_text(path).map_err(failed)?.as_bytes(), path)
}

/// Reads what a market starts from, in TOML: the fields of a genesis file's `market` part, of which parameters and collateral
/// may be left out.
///
/// # Errors
/// [`GenesisFileError::Settings`], [`GenesisFileError::Toml`].
pub fn read_market(path: &Path) -> Result<MarketGenesis, GenesisFileError> {
    read_toml::<MarketDocument>(path).map(Into::into)
}

/// Reads what a beacon starts from, in TOML: the fields of a genesis file's `beacon` part, less the shards' first committees.
///
/// # Errors
/// [`GenesisFileError::Settings`], [`GenesisFileError::Toml`].
pub fn read_beacon(path: &Path) -> Result<BeaconGenesis, GenesisFileError> {
    let mut beacon = BeaconGenesis::from(read_toml::<BeaconDocument>(path)?);
    // People list them as they like; the encoding has one order.
    beacon.rules.operators.sort_unstable();
    Ok(beacon)
}

fn read_toml<T: for<'de> Deserialize<'de>>(path: &Path) -> Result<T, GenesisFileError> {
    let text = read_text(path).map_err(|source| GenesisFileError::Settings {
        path: path.to_owned(),
        source,
    })?;
    toml::from_str(&text).map_err(|source| GenesisFileError::Toml {
        path: path.to_owned(),
        source: Box::new(source),
    })
}

/// Parses and checks the text of the file at `path`.
///
/// # Errors
/// [`GenesisFileError`].
pub fn parse(text: &[u8], path: &Path) -> Result<Genesis, GenesisFileError> {
    checked(text, path).map_err(|error| FileKind::Genesis.refusal(text, path, error))
}

fn checked(text: &[u8], path: &Path) -> Result<Genesis, GenesisFileError> {
    let refused = |source| GenesisFileError::Json {
        path: path.to_owned(),
        source,
    };
    let versioned = serde_json::from_slice(text);
    let Versioned { version } = versioned.map_err(|source| GenesisFileError::Foreign {
        path: path.to_owned(),
        source,
    })?;
    if version != VERSION {
        return Err(GenesisFileError::Version {
            path: path.to_owned(),
            found: version,
        });
    }
    let document: Document = serde_json::from_slice(text).map_err(refused)?;
    let stated = document.chain_id;
    let genesis = Genesis::from(document);
    genesis
        .validate()
        .map_err(|source| GenesisFileError::Content {
            path: path.to_owned(),
            source,
        })?;
    let computed = genesis.chain_id();
    if stated != computed {
        return Err(GenesisFileError::ChainId {
            path: path.to_owned(),
            stated,
            computed,
        });
    }
    Ok(genesis)
}

/// The text of the file.
#[must_use]
pub fn to_text(genesis: &Genesis) -> String {
    let document = Document::from(genesis);
    let mut text =
        serde_json::to_string_pretty(&document).expect("text and numbers have a JSON form");
    text.push('\n');
    text
}

/// Writes a new file. Nothing is overwritten.
///
/// # Errors
/// [`WriteError`].
pub fn write_new(genesis: &Genesis, path: &Path) -> Result<(), WriteError> {
    let text = to_text(genesis);
    write_file(path, text.as_bytes(), Audience::Everybody, Existing::Keep)
}

/// The one field that is read before all others.
#[derive(Deserialize)]
struct Versioned {
    version: u32,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Document {
    version: u32,
    #[serde(with = "text")]
    chain_id: ChainId,
    #[serde(default = "first_rules", skip_serializing_if = "is_first")]
    rules: u16,
    name: String,
    shard: u32,
    epoch: u64,
    quorum: u16,
    #[serde(with = "text")]
    group_key: ThresholdKey,
    members: Vec<MemberDocument>,
    rule: RuleDocument,
    execution: ExecutionDocument,
    #[serde(with = "text")]
    transfer_fee: u128,
    #[serde(default, with = "text", skip_serializing_if = "is_nothing")]
    account_fee: u128,
    fee_asset: u32,
    assets: Vec<AssetDocument>,
    allocations: Vec<AllocationDocument>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    market: Option<MarketDocument>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    beacon: Option<BeaconDocument>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    rounds: Option<RoundsDocument>,
    /// The shards of the network, in order of their numbers, if there are several.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    network: Vec<ShardDocument>,
    /// What the network says of its beacon's chain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    network_beacon: Option<ShardDocument>,
}

/// What a file says that names no rules.
const fn first_rules() -> u16 {
    RulesNumber::FIRST.0
}

#[expect(
    clippy::trivially_copy_pass_by_ref,
    reason = "serde hands out references"
)]
fn is_first(rules: &u16) -> bool {
    *rules == first_rules()
}

const fn is_nothing(amount: &u128) -> bool {
    *amount == 0
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct MemberDocument {
    #[serde(with = "text")]
    identity: IdentityKey,
    #[serde(with = "text")]
    share_key: ThresholdKey,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct RuleDocument {
    wave: u8,
    leaders: u16,
    gc_depth: u64,
}

/// When rounds of randomness are due, in seconds.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct RoundsDocument {
    genesis_time: u64,
    period: u32,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum ExecutionDocument {
    Ledger,
    Opaque,
    Market,
    Beacon,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct AssetDocument {
    id: u32,
    decimals: u8,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct AllocationDocument {
    #[serde(with = "text")]
    owner: IdentityKey,
    sub: u32,
    asset: u32,
    #[serde(with = "text")]
    amount: u128,
}

impl From<&Member> for MemberDocument {
    fn from(member: &Member) -> Self {
        Self {
            identity: member.identity,
            share_key: member.share_key,
        }
    }
}

impl From<MemberDocument> for Member {
    fn from(member: MemberDocument) -> Self {
        Self {
            identity: member.identity,
            share_key: member.share_key,
        }
    }
}

impl From<RuleParameters> for RuleDocument {
    fn from(rule: RuleParameters) -> Self {
        Self {
            wave: rule.wave,
            leaders: rule.leaders,
            gc_depth: rule.gc_depth,
        }
    }
}

impl From<RuleDocument> for RuleParameters {
    fn from(rule: RuleDocument) -> Self {
        Self {
            wave: rule.wave,
            leaders: rule.leaders,
            gc_depth: rule.gc_depth,
        }
    }
}

impl From<Rounds> for RoundsDocument {
    fn from(rounds: Rounds) -> Self {
        Self {
            genesis_time: rounds.genesis_time,
            period: rounds.period,
        }
    }
}

impl From<RoundsDocument> for Rounds {
    fn from(rounds: RoundsDocument) -> Self {
        Self {
            genesis_time: rounds.genesis_time,
            period: rounds.period,
        }
    }
}

impl From<Execution> for ExecutionDocument {
    fn from(execution: Execution) -> Self {
        match execution {
            Execution::Ledger => Self::Ledger,
            Execution::Opaque => Self::Opaque,
            Execution::Market => Self::Market,
            Execution::Beacon => Self::Beacon,
        }
    }
}

impl From<ExecutionDocument> for Execution {
    fn from(execution: ExecutionDocument) -> Self {
        match execution {
            ExecutionDocument::Ledger => Self::Ledger,
            ExecutionDocument::Opaque => Self::Opaque,
            ExecutionDocument::Market => Self::Market,
            ExecutionDocument::Beacon => Self::Beacon,
        }
    }
}

impl From<&GenesisAsset> for AssetDocument {
    fn from(asset: &GenesisAsset) -> Self {
        Self {
            id: asset.id.0,
            decimals: asset.decimals,
        }
    }
}

impl From<AssetDocument> for GenesisAsset {
    fn from(asset: AssetDocument) -> Self {
        Self {
            id: AssetId(asset.id),
            decimals: asset.decimals,
        }
    }
}

impl From<&Allocation> for AllocationDocument {
    fn from(allocation: &Allocation) -> Self {
        Self {
            owner: allocation.owner,
            sub: allocation.sub,
            asset: allocation.asset.0,
            amount: allocation.amount,
        }
    }
}

impl From<AllocationDocument> for Allocation {
    fn from(allocation: AllocationDocument) -> Self {
        Self {
            owner: allocation.owner,
            sub: allocation.sub,
            asset: AssetId(allocation.asset),
            amount: allocation.amount,
        }
    }
}

impl From<&Genesis> for Document {
    fn from(genesis: &Genesis) -> Self {
        Self {
            version: VERSION,
            chain_id: genesis.chain_id(),
            rules: genesis.rules.0,
            name: genesis.name.clone(),
            shard: genesis.shard.0,
            epoch: genesis.epoch.0,
            quorum: genesis.quorum,
            group_key: genesis.group_key,
            members: genesis.members.iter().map(Into::into).collect(),
            rule: genesis.rule.into(),
            execution: genesis.execution.into(),
            transfer_fee: genesis.transfer_fee,
            account_fee: genesis.account_fee,
            fee_asset: genesis.fee_asset.0,
            assets: genesis.assets.iter().map(Into::into).collect(),
            allocations: genesis.allocations.iter().map(Into::into).collect(),
            market: genesis.market.as_ref().map(Into::into),
            beacon: genesis.beacon.as_ref().map(Into::into),
            rounds: genesis.rounds.map(Into::into),
            network: genesis.network.iter().flat_map(shards).collect(),
            network_beacon: genesis.network.as_ref().and_then(beacon_of),
        }
    }
}

fn shards(network: &Network) -> impl Iterator<Item = ShardDocument> {
    network.shards.iter().map(Into::into)
}

fn beacon_of(network: &Network) -> Option<ShardDocument> {
    network.beacon.as_ref().map(Into::into)
}

impl From<Document> for Genesis {
    fn from(document: Document) -> Self {
        let assets: Vec<GenesisAsset> = document.assets.into_iter().map(Into::into).collect();
        let shards: Vec<_> = document.network.into_iter().map(Into::into).collect();
        Self {
            // A shard has the assets of its network.
            network: (!shards.is_empty()).then(|| Network {
                assets: assets.clone(),
                shards,
                beacon: document.network_beacon.map(Into::into),
            }),
            rules: RulesNumber(document.rules),
            name: document.name,
            shard: ShardId(document.shard),
            epoch: Epoch(document.epoch),
            quorum: document.quorum,
            group_key: document.group_key,
            members: document.members.into_iter().map(Into::into).collect(),
            rule: document.rule.into(),
            execution: document.execution.into(),
            transfer_fee: document.transfer_fee,
            account_fee: document.account_fee,
            fee_asset: AssetId(document.fee_asset),
            assets,
            allocations: document.allocations.into_iter().map(Into::into).collect(),
            market: document.market.map(Into::into),
            beacon: document.beacon.map(Into::into),
            rounds: document.rounds.map(Into::into),
        }
    }
}
