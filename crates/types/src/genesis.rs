//! The facts a chain starts from, agreed by all its members before anything else. Their hash is the chain's id.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;

use crate::beacon::BeaconGenesis;
use crate::codec::{CodecError, Decode, Encode, Reader, codec_struct, encode_list};
use crate::committee::{Committee, CommitteeError, Member};
use crate::domain::DomainTag;
use crate::hash::Sha256;
use crate::ids::{AssetId, ChainId, Epoch, IdentityKey, RulesNumber, ShardId, ThresholdKey};
use crate::limits::{
    ALLOCATIONS_MAX, ASSETS_MAX, COMMITTEE_MAX, GC_DEPTH_MAX, LEADERS_MAX, NAME_BYTES_MAX,
};
use crate::market::{MarketGenesis, MarketGenesisError};
use crate::network::{Network, NetworkError};
use crate::randomness::Rounds;

/// Content of a genesis file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Genesis {
    /// The rules that the chain begins under.
    pub rules: RulesNumber,
    /// A name for people; at most 64 bytes.
    pub name: String,
    /// The shard that this chain's one committee runs.
    pub shard: ShardId,
    /// The first epoch.
    pub epoch: Epoch,
    /// The committee's quorum q.
    pub quorum: u16,
    /// The committee's group key.
    pub group_key: ThresholdKey,
    /// The committee's members, in order of index.
    pub members: Vec<Member>,
    /// Parameters of the commit rule, which all members must share.
    pub rule: RuleParameters,
    /// What the chain does with the transactions it orders.
    pub execution: Execution,
    /// Cost of a transfer in atoms of `fee_asset`.
    pub transfer_fee: u128,
    /// What an account that is opened costs besides, in atoms of `fee_asset`: it stays for ever. Nothing under the first rules. Where
    /// it costs something, whoever makes the first payment to it pays for it.
    pub account_fee: u128,
    /// The asset that fees are paid in.
    pub fee_asset: AssetId,
    /// The assets, ascending by id.
    pub assets: Vec<GenesisAsset>,
    /// The first balances.
    pub allocations: Vec<Allocation>,
    /// What a market starts from: there if, and only if, `execution` is [`Execution::Market`].
    pub market: Option<MarketGenesis>,
    /// What a beacon starts from: there if, and only if, `execution` is [`Execution::Beacon`].
    pub beacon: Option<BeaconGenesis>,
    /// When rounds of randomness are due, if the chain has any.
    pub rounds: Option<Rounds>,
    /// The network that the shard belongs to, if there are other shards.
    pub network: Option<Network>,
}

/// Parameters of the slots that coins draw (AG5), and of garbage collection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RuleParameters {
    /// Length w of a wave in rounds: 4 or 5.
    pub wave: u8,
    /// Slots l that a coin draws in a round: at least 1, and all of a later committee that has fewer. Under rules 1 they lead.
    pub leaders: u16,
    /// G: a committed leader orders no block more than this many rounds below it.
    pub gc_depth: u64,
}
codec_struct!(RuleParameters {
    wave,
    leaders,
    gc_depth
});

/// What a chain does with what it orders.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Execution {
    /// Payloads are [`crate::SignedTransaction`]s, executed by the ledger.
    Ledger,
    /// Payloads are opaque bytes, ordered, counted and certified but not executed: to measure agreement alone.
    Opaque,
    /// Payloads are operations of a market of derivatives, signed ones of `quorate-settlement`.
    Market,
    /// Payloads are operations of a network's beacon, those of `quorate-beacon`.
    Beacon,
}

/// An asset at genesis.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GenesisAsset {
    /// Its number.
    pub id: AssetId,
    /// How many decimal digits of an atom amount stand behind the point when shown.
    pub decimals: u8,
}
codec_struct!(GenesisAsset { id, decimals });

/// A first balance. Several for one account and asset add up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Allocation {
    /// The account's owner.
    pub owner: IdentityKey,
    /// The sub-account number.
    pub sub: u32,
    /// The asset.
    pub asset: AssetId,
    /// How many atoms.
    pub amount: u128,
}
codec_struct!(Allocation {
    owner,
    sub,
    asset,
    amount
});

/// Why genesis content is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum GenesisError {
    /// The chain lives under rules of another program.
    #[error(
        "the chain begins under rules {found}; this program knows 1 to {}: use a newer one",
        RulesNumber::NEWEST
    )]
    Rules {
        /// The number given.
        found: RulesNumber,
    },
    /// The committee is refused.
    #[error(transparent)]
    Committee(#[from] CommitteeError),
    /// The name is too long.
    #[error("the name has {found} bytes, the limit is {NAME_BYTES_MAX}")]
    Name {
        /// Its length.
        found: usize,
    },
    /// The first epoch leaves no room for those after it.
    #[error("the first epoch is {found}, the limit is {FIRST_EPOCH_MAX}")]
    Epoch {
        /// The epoch given.
        found: Epoch,
    },
    /// w is neither 4 nor 5.
    #[error("a wave has 4 or 5 rounds, not {found}")]
    Wave {
        /// The length given.
        found: u8,
    },
    /// l is out of range.
    #[error("a round has 1 to {most} leader slots, not {found}")]
    Leaders {
        /// The number given.
        found: u16,
        /// n, or the limit of leader slots if that is less.
        most: u16,
    },
    /// G is too small for a wave and its anchor.
    #[error("garbage collection depth {found} is outside {GC_DEPTH_MIN}..={GC_DEPTH_MAX}")]
    GcDepth {
        /// The depth given.
        found: u64,
    },
    /// Assets are not strictly ascending.
    #[error("assets are not strictly ascending at {at}")]
    Assets {
        /// The first asset out of order.
        at: AssetId,
    },
    /// An allocation or the fee names an asset that is not listed.
    #[error("asset {asset} is not listed")]
    UnknownAsset {
        /// The asset.
        asset: AssetId,
    },
    /// The supply of an asset leaves the range of signed 128-bit numbers.
    #[error("the supply of asset {asset} is above 2^127 - 1")]
    Supply {
        /// The asset.
        asset: AssetId,
    },
    /// More entries than the limit.
    #[error("{found} allocations or assets, above the limit")]
    TooMany {
        /// The number given.
        found: usize,
    },
    /// Accounts have a price where they cannot be paid for.
    #[error("accounts cost something on chains of payments alone, from rules 2 on")]
    AccountFee,
    /// The market's part is refused.
    #[error(transparent)]
    Market(#[from] MarketGenesisError),
    /// What a beacon starts from is there, and the chain runs none, or the other way round.
    #[error("a beacon's part belongs into the genesis of a beacon's chain, and into no other")]
    Beacon,
    /// A beacon's chain has accounts or fees.
    #[error("a beacon's chain has neither balances nor fees")]
    BeaconMoney,
    /// The chain's key may change, and with it what was sealed to a round could not be opened.
    #[error("rounds of randomness are for a beacon's chain, or one alone, from rules 2 on")]
    Rounds,
    /// No round is ever due, or none within thousands of years.
    #[error(
        "rounds of randomness begin at a time in seconds since 1970, before the year 10000, and are a second or more apart"
    )]
    RoundsTime,
    /// The shard is not one of the network that it names.
    #[error(transparent)]
    Network(#[from] NetworkError),
}

/// Bit of [`Genesis::rounds`] in what an encoding says there is.
const HAS_ROUNDS: u8 = 1;
/// Least G: a wave, its anchor's wave and room for stragglers.
const GC_DEPTH_MIN: u64 = 16;
/// Highest first epoch, from rules 2 on: a shard's state has the beacon's words for its keys under 31 bits of their epochs.
const FIRST_EPOCH_MAX: u64 = 1 << 30;

impl Genesis {
    /// The version of the encoding without a network, under the first rules.
    pub const VERSION: u16 = 1;
    /// The version of the encoding with a network, under the first rules.
    pub const VERSION_IN_NETWORK: u16 = 2;
    /// The version of the encoding without a network, under later rules, which it names.
    pub const VERSION_WITH_RULES: u16 = 3;
    /// The version of the encoding with a network, under later rules, which it names.
    pub const VERSION_WITH_RULES_IN_NETWORK: u16 = 4;
    /// The version of the encoding without a network, under later rules, with what not every chain has: a byte says what there is.
    pub const VERSION_WITH_OPTIONS: u16 = 5;
    /// The version of the encoding with a network, under later rules, with what not every chain has.
    pub const VERSION_WITH_OPTIONS_IN_NETWORK: u16 = 6;

    /// Whether a beacon draws this chain's committees.
    #[must_use]
    pub fn is_drawn(&self) -> bool {
        let network = self.network.as_ref();
        network.is_some_and(|network| network.beacon.is_some()) && self.shard != ShardId::BEACON
    }

    /// Checks everything that does not take cryptography.
    ///
    /// # Errors
    /// [`GenesisError`].
    pub fn validate(&self) -> Result<(), GenesisError> {
        if !self.rules.is_known() {
            return Err(GenesisError::Rules { found: self.rules });
        }
        if self.name.len() > NAME_BYTES_MAX as usize {
            return Err(GenesisError::Name {
                found: self.name.len(),
            });
        }
        if self.rules != RulesNumber::FIRST && self.epoch.0 > FIRST_EPOCH_MAX {
            return Err(GenesisError::Epoch { found: self.epoch });
        }
        self.committee()?;
        self.rule.validate(self.members.len())?;
        let most = self.allocations.len().max(self.assets.len());
        if self.allocations.len() > ALLOCATIONS_MAX as usize
            || self.assets.len() > ASSETS_MAX as usize
        {
            return Err(GenesisError::TooMany { found: most });
        }
        if let Some(pair) = self.assets.windows(2).find(|pair| pair[0].id >= pair[1].id) {
            return Err(GenesisError::Assets { at: pair[1].id });
        }
        let mut supplies: BTreeMap<AssetId, i128> =
            self.assets.iter().map(|asset| (asset.id, 0)).collect();
        let costs = self.transfer_fee > 0 || self.account_fee > 0;
        if costs && !supplies.contains_key(&self.fee_asset) {
            return Err(GenesisError::UnknownAsset {
                asset: self.fee_asset,
            });
        }
        for Allocation { asset, amount, .. } in &self.allocations {
            let supply = supplies
                .get_mut(asset)
                .ok_or(GenesisError::UnknownAsset { asset: *asset })?;
            *supply = i128::try_from(*amount)
                .ok()
                .and_then(|amount| supply.checked_add(amount))
                .ok_or(GenesisError::Supply { asset: *asset })?;
        }
        let has_price = self.rules != RulesNumber::FIRST && self.execution == Execution::Ledger;
        if self.account_fee > 0 && !has_price {
            return Err(GenesisError::AccountFee);
        }
        self.validate_market()?;
        if self.beacon.is_some() != (self.execution == Execution::Beacon) {
            return Err(GenesisError::Beacon);
        }
        if self.beacon.is_some() && (self.transfer_fee > 0 || !self.allocations.is_empty()) {
            return Err(GenesisError::BeaconMoney);
        }
        self.validate_rounds()?;
        if let Some(network) = &self.network {
            network.check(self)?;
        }
        Ok(())
    }

    fn validate_rounds(&self) -> Result<(), GenesisError> {
        let Some(rounds) = &self.rounds else {
            return Ok(());
        };
        let keeps_key = self.beacon.is_some() || self.network.is_none();
        if !keeps_key || self.rules == RulesNumber::FIRST {
            return Err(GenesisError::Rounds);
        }
        rounds
            .is_valid()
            .then_some(())
            .ok_or(GenesisError::RoundsTime)
    }

    fn validate_market(&self) -> Result<(), MarketGenesisError> {
        match (&self.market, self.execution) {
            (Some(_), Execution::Market) if self.transfer_fee > 0 => {
                Err(MarketGenesisError::TransferFee)
            }
            (Some(market), Execution::Market) => market.validate(&self.assets),
            (None, Execution::Ledger | Execution::Opaque | Execution::Beacon) => Ok(()),
            _ => Err(MarketGenesisError::Presence),
        }
    }

    /// The chain's id: SHA-256 of the canonical encoding under its tag; in a network of several shards,
    /// [`Network::chain_of`] the shard.
    #[must_use]
    pub fn chain_id(&self) -> ChainId {
        match &self.network {
            None => self.alone(),
            Some(network) => network.chain_of(self.shard),
        }
    }

    /// The chain's id if there were no other shards.
    pub(crate) fn alone(&self) -> ChainId {
        let mut bytes = Vec::new();
        self.encode_alone(self.version(false), &mut bytes);
        ChainId(Sha256::new(DomainTag::Genesis).chain(bytes).finish())
    }

    fn version(&self, in_network: bool) -> u16 {
        match (self.rules == RulesNumber::FIRST, self.options(), in_network) {
            (true, 0, false) => Self::VERSION,
            (true, 0, true) => Self::VERSION_IN_NETWORK,
            (false, 0, false) => Self::VERSION_WITH_RULES,
            (false, 0, true) => Self::VERSION_WITH_RULES_IN_NETWORK,
            (_, _, false) => Self::VERSION_WITH_OPTIONS,
            (_, _, true) => Self::VERSION_WITH_OPTIONS_IN_NETWORK,
        }
    }

    /// What there is of what not every chain has, a bit for each.
    fn options(&self) -> u8 {
        self.rounds.map_or(0, |_| HAS_ROUNDS)
    }

    fn encode_alone(&self, version: u16, out: &mut Vec<u8>) {
        let has_rules = version >= Self::VERSION_WITH_RULES;
        version.encode(out);
        if has_rules {
            self.rules.encode(out);
        }
        encode_list(self.name.as_bytes(), out);
        self.shard.encode(out);
        self.epoch.encode(out);
        self.quorum.encode(out);
        self.group_key.encode(out);
        encode_list(&self.members, out);
        self.rule.encode(out);
        self.execution.encode(out);
        self.transfer_fee.encode(out);
        if has_rules {
            self.account_fee.encode(out);
        }
        self.fee_asset.encode(out);
        encode_list(&self.assets, out);
        encode_list(&self.allocations, out);
        // Each says for itself whether it is there: by `execution`.
        if let Some(market) = &self.market {
            market.encode(out);
        }
        if let Some(beacon) = &self.beacon {
            beacon.encode(out);
        }
        if version >= Self::VERSION_WITH_OPTIONS {
            self.options().encode(out);
        }
        if let Some(rounds) = &self.rounds {
            rounds.encode(out);
        }
    }

    /// The first committee.
    ///
    /// # Errors
    /// [`CommitteeError`].
    pub fn committee(&self) -> Result<Committee, CommitteeError> {
        Committee::new(
            self.chain_id(),
            self.shard,
            self.epoch,
            Some(self.quorum),
            self.group_key,
            self.members.clone(),
        )
    }
}

impl RuleParameters {
    /// The setting for low latency: w = 4, two leaders a round.
    #[must_use]
    pub const fn low_latency() -> Self {
        Self {
            wave: 4,
            leaders: 2,
            gc_depth: 64,
        }
    }

    fn validate(&self, members: usize) -> Result<(), GenesisError> {
        if !(4..=5).contains(&self.wave) {
            return Err(GenesisError::Wave { found: self.wave });
        }
        let most = u16::try_from(members).unwrap_or(u16::MAX).min(LEADERS_MAX);
        if self.leaders == 0 || self.leaders > most {
            return Err(GenesisError::Leaders {
                found: self.leaders,
                most,
            });
        }
        if !(GC_DEPTH_MIN..=GC_DEPTH_MAX.into()).contains(&self.gc_depth) {
            return Err(GenesisError::GcDepth {
                found: self.gc_depth,
            });
        }
        Ok(())
    }
}

impl Default for RuleParameters {
    /// The asynchronous guarantee: w = 5, two leaders a round, 64 rounds kept.
    fn default() -> Self {
        Self {
            wave: 5,
            ..Self::low_latency()
        }
    }
}

impl Encode for Execution {
    fn encode(&self, out: &mut Vec<u8>) {
        out.push(match self {
            Self::Ledger => 1,
            Self::Opaque => 2,
            Self::Market => 3,
            Self::Beacon => 4,
        });
    }
}

impl Decode for Execution {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        match u8::decode(reader)? {
            1 => Ok(Self::Ledger),
            2 => Ok(Self::Opaque),
            3 => Ok(Self::Market),
            4 => Ok(Self::Beacon),
            found => Err(CodecError::Variant {
                value: "execution",
                found,
            }),
        }
    }
}

impl Encode for Genesis {
    fn encode(&self, out: &mut Vec<u8>) {
        self.encode_alone(self.version(self.network.is_some()), out);
        if let Some(network) = &self.network {
            network.encode(out);
        }
    }
}

impl Decode for Genesis {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        let version = u16::decode(reader)?;
        if !(Self::VERSION..=Self::VERSION_WITH_OPTIONS_IN_NETWORK).contains(&version) {
            return Err(CodecError::Version {
                value: "genesis",
                found: version,
                known: Self::VERSION_WITH_OPTIONS_IN_NETWORK,
            });
        }
        let has_rules = version >= Self::VERSION_WITH_RULES;
        // Each comes without a network and with one.
        let in_network = version % 2 == 0;
        let rules = if has_rules {
            RulesNumber::decode(reader)?
        } else {
            RulesNumber::FIRST
        };
        if has_rules && rules <= RulesNumber::FIRST {
            return Err(CodecError::NotCanonical { field: "rules" });
        }
        let name = reader.list("name", NAME_BYTES_MAX)?;
        let mut genesis = Self {
            rules,
            name: String::from_utf8(name)
                .map_err(|_| CodecError::NotCanonical { field: "name" })?,
            shard: Decode::decode(reader)?,
            epoch: Decode::decode(reader)?,
            quorum: Decode::decode(reader)?,
            group_key: Decode::decode(reader)?,
            members: reader.list("members", u32::from(COMMITTEE_MAX))?,
            rule: Decode::decode(reader)?,
            execution: Decode::decode(reader)?,
            transfer_fee: Decode::decode(reader)?,
            account_fee: if has_rules {
                Decode::decode(reader)?
            } else {
                0
            },
            fee_asset: Decode::decode(reader)?,
            assets: reader.list("assets", ASSETS_MAX)?,
            allocations: reader.list("allocations", ALLOCATIONS_MAX)?,
            market: None,
            beacon: None,
            rounds: None,
            network: None,
        };
        if genesis.execution == Execution::Market {
            genesis.market = Some(Decode::decode(reader)?);
        }
        if genesis.execution == Execution::Beacon {
            genesis.beacon = Some(Decode::decode(reader)?);
        }
        if version >= Self::VERSION_WITH_OPTIONS {
            if u8::decode(reader)? != HAS_ROUNDS {
                return Err(CodecError::NotCanonical { field: "options" });
            }
            genesis.rounds = Some(Decode::decode(reader)?);
        }
        if in_network {
            genesis.network = Some(Decode::decode(reader)?);
        }
        Ok(genesis)
    }
}
