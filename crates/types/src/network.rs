//! What several shards have in common, fixed before any of them starts.
//!
//! Each shard first has a genesis of its own, as if it were alone. A [`Network`] names all of them by hash, with the keys that
//! their committees certify with, and its own hash is the network's id. A shard's genesis in the network is the one it had, and
//! the whole network beside it; its chain id is a hash of the network's id and the shard's number. So one id binds everything,
//! and whoever has any shard's genesis can verify the certificates of all.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use crate::beacon::BeaconGenesis;
use crate::codec::{CodecError, Decode, Encode, Reader, encode_list, require_ascending};
use crate::domain::DomainTag;
use crate::genesis::{Execution, Genesis, GenesisAsset};
use crate::hash::Sha256;
use crate::ids::{AssetId, ChainId, Epoch, RulesNumber, ShardId, ThresholdKey};
use crate::limits::{ASSETS_MAX, MARKET_ABROAD_MAX, MARKET_SUPPLY_MAX, SHARDS_MAX};

/// The shards of a network. They are numbered from 1: number 0 is the beacon, which has a chain like they do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Network {
    /// The assets, the same on all shards, ascending by id.
    pub assets: Vec<GenesisAsset>,
    /// The shards in order of their numbers.
    pub shards: Vec<NetworkShard>,
    /// The beacon's chain, if there is one.
    pub beacon: Option<NetworkShard>,
}

/// What a network says of one shard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NetworkShard {
    /// The epoch of its committee.
    pub epoch: Epoch,
    /// The key that its certificates verify under.
    pub group_key: ThresholdKey,
    /// The chain id that its genesis has without the network.
    pub alone: ChainId,
    /// What its accounts begin with of each asset, in atoms and in the order of [`Network::assets`].
    pub supplies: Vec<u128>,
    /// Whether it runs a market, which can take more from outside.
    pub is_market: bool,
}

/// Why shards are no network, or a genesis is none of its shards.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NetworkError {
    /// There are too few shards, or too many.
    #[error("a network has 2 to {} shards, not {found}", SHARDS_MAX - 1)]
    Shards {
        /// How many there are.
        found: usize,
    },
    /// The shard's number is none of the network's.
    #[error("the network has no shard {shard}")]
    UnknownShard {
        /// The number.
        shard: ShardId,
    },
    /// A shard stands at another place than its number.
    #[error("shard {found} stands where shard {expected} belongs")]
    Order {
        /// The number that belongs there.
        expected: ShardId,
        /// The number that the genesis has.
        found: ShardId,
    },
    /// A genesis names a network already.
    #[error("shard {shard} belongs to a network already")]
    Taken {
        /// The shard.
        shard: ShardId,
    },
    /// A shard has other assets than the network.
    #[error("shard {shard} has other assets than the network")]
    Assets {
        /// The shard.
        shard: ShardId,
    },
    /// What the network says of a shard is not what the shard's genesis says.
    #[error("the network says something else of shard {shard} than the shard's own genesis")]
    Different {
        /// The shard.
        shard: ShardId,
    },
    /// The beacon starts from other committees than the shards do.
    #[error("the beacon starts from another committee of shard {shard} than the shard")]
    Committee {
        /// The shard.
        shard: ShardId,
    },
    /// A shard executes nothing, or has the first rules in a network with a market: it has no accounts that other shards could pay.
    #[error(
        "shard {shard} keeps no accounts that other shards can pay: it executes nothing, or has rules 1 in a network with a market"
    )]
    Opaque {
        /// The shard.
        shard: ShardId,
    },
    /// Two markets name one vault, and would both credit each deposit.
    #[error(
        "shard {shard} names the vault of another market, and both would credit each deposit: give it one of its own"
    )]
    SharedVault {
        /// The later of them.
        shard: ShardId,
    },
    /// A market with a vault could be given another committee, which takes heights back that the vault has paid for.
    #[error(
        "shard {shard} has a vault on Ethereum, which would pay withdrawals that a beacon can take back with a lost shard: leave out the vault or the beacon"
    )]
    VaultUnderBeacon {
        /// The shard.
        shard: ShardId,
    },
    /// The supply of an asset over all shards leaves the range of signed 128-bit numbers, or that of a market among them.
    #[error(
        "the supply of asset {asset} over all shards is above 2^127 - 1, or with a market among them above 2^91 - 1"
    )]
    Supply {
        /// The asset.
        asset: AssetId,
    },
}

/// That each deposit of a vault is credited once, and each withdrawal stays.
fn check_vaults(shards: &[Genesis], has_beacon: bool) -> Result<(), NetworkError> {
    let mut known = Vec::new();
    for genesis in shards {
        let Some(ethereum) = genesis.market.as_ref().and_then(|of| of.ethereum.as_ref()) else {
            continue;
        };
        let (shard, vault) = (
            genesis.shard,
            (ethereum.forks.validators_root, ethereum.vault),
        );
        if has_beacon {
            return Err(NetworkError::VaultUnderBeacon { shard });
        }
        if known.contains(&vault) {
            return Err(NetworkError::SharedVault { shard });
        }
        known.push(vault);
    }
    Ok(())
}

impl Network {
    /// The version of the encoding without a beacon.
    pub const VERSION: u16 = 1;
    /// The version of the encoding with a beacon.
    pub const VERSION_WITH_BEACON: u16 = 2;
    /// The version of the encoding with markets among the shards, and without a beacon.
    pub const VERSION_WITH_MARKETS: u16 = 3;
    /// The version of the encoding with markets among the shards, and with a beacon.
    pub const VERSION_WITH_MARKETS_AND_BEACON: u16 = 4;

    /// Binds shards together: each genesis names no network, and they stand in the order of their numbers, from 1.
    ///
    /// # Errors
    /// [`NetworkError`].
    pub fn bind(shards: &[Genesis]) -> Result<Self, NetworkError> {
        Self::bind_all(shards, None)
    }

    /// As [`Network::bind`], with a beacon.
    ///
    /// # Errors
    /// [`NetworkError`].
    pub fn bind_with_beacon(shards: &[Genesis], beacon: &Genesis) -> Result<Self, NetworkError> {
        Self::bind_all(shards, Some(beacon))
    }

    fn bind_all(shards: &[Genesis], beacon: Option<&Genesis>) -> Result<Self, NetworkError> {
        check_vaults(shards, beacon.is_some())?;
        let assets = shards.first().map(|first| first.assets.clone());
        let network = Self {
            assets: assets.unwrap_or_default(),
            shards: shards.iter().map(NetworkShard::of).collect(),
            beacon: beacon.map(NetworkShard::of),
        };
        if let Some(beacon) = beacon {
            if beacon.network.is_some() {
                return Err(NetworkError::Taken {
                    shard: beacon.shard,
                });
            }
            network.check(beacon)?;
        }
        for (number, genesis) in (1..).map(ShardId).zip(shards) {
            if genesis.shard != number {
                return Err(NetworkError::Order {
                    expected: number,
                    found: genesis.shard,
                });
            }
            if genesis.network.is_some() {
                return Err(NetworkError::Taken { shard: number });
            }
            network.check(genesis)?;
        }
        network.check_supplies()?;
        Ok(network)
    }

    /// SHA-256 of the canonical encoding under its tag.
    #[must_use]
    pub fn id(&self) -> ChainId {
        let hash = Sha256::new(DomainTag::Network).chain(self.to_bytes());
        ChainId(hash.finish())
    }

    /// What the network says of a shard, or of the beacon under its number.
    #[must_use]
    pub fn shard(&self, shard: ShardId) -> Option<&NetworkShard> {
        if shard == ShardId::BEACON {
            return self.beacon.as_ref();
        }
        let place = usize::try_from(shard.0.checked_sub(1)?).ok()?;
        self.shards.get(place)
    }

    /// The numbers of all shards, without the beacon's.
    pub fn numbers(&self) -> impl Iterator<Item = ShardId> + use<> {
        let count = u32::try_from(self.shards.len()).unwrap_or(SHARDS_MAX);
        (1..=count).map(ShardId)
    }

    /// The chain id of a shard: see [`ChainId::of_shard`].
    #[must_use]
    pub fn chain_of(&self, shard: ShardId) -> ChainId {
        self.id().of_shard(shard)
    }

    /// What all shards together begin with of each asset.
    #[must_use]
    pub fn supplies(&self) -> BTreeMap<AssetId, u128> {
        let sum = |place: usize| {
            let amounts = self.shards.iter().filter_map(|it| it.supplies.get(place));
            // `Network::check` has added them without leaving their range.
            amounts.fold(0u128, |sum, amount| sum.saturating_add(*amount))
        };
        let assets = self.assets.iter().enumerate();
        assets
            .map(|(place, asset)| (asset.id, sum(place)))
            .collect()
    }

    /// Most that there can ever be of each asset on all shards: a market takes deposits from outside, up to a limit.
    #[must_use]
    pub fn supplies_most(&self) -> BTreeMap<AssetId, u128> {
        let markets = u128::try_from(self.markets().count()).unwrap_or(u128::MAX);
        let deposits = markets.saturating_mul(MARKET_SUPPLY_MAX);
        let mut supplies = self.supplies();
        for supply in supplies.values_mut() {
            *supply = supply.saturating_add(deposits);
        }
        supplies
    }

    /// The shards that run a market, ascending.
    pub fn markets(&self) -> impl Iterator<Item = ShardId> + '_ {
        let shards = self.numbers().zip(&self.shards);
        shards.filter_map(|(number, shard)| shard.is_market.then_some(number))
    }

    /// Checks that a genesis is that of its shard here, and the network itself.
    pub(crate) fn check(&self, genesis: &Genesis) -> Result<(), NetworkError> {
        let shard = genesis.shard;
        let most = SHARDS_MAX as usize - 1;
        if !(2..=most).contains(&self.shards.len()) {
            return Err(NetworkError::Shards {
                found: self.shards.len(),
            });
        }
        let own = self.shard(shard);
        let own = own.ok_or(NetworkError::UnknownShard { shard })?;
        match &genesis.beacon {
            Some(beacon) if shard == ShardId::BEACON => self.check_committees(beacon)?,
            None if shard != ShardId::BEACON && self.can_pay(genesis) => {}
            _ => return Err(NetworkError::Opaque { shard }),
        }
        if genesis.assets != self.assets {
            return Err(NetworkError::Assets { shard });
        }
        if *own != NetworkShard::of(genesis) {
            return Err(NetworkError::Different { shard });
        }
        self.check_supplies()
    }

    /// Whether a shard has accounts that others can pay. The first rules know nothing of markets among shards.
    fn can_pay(&self, genesis: &Genesis) -> bool {
        let has_accounts = matches!(genesis.execution, Execution::Ledger | Execution::Market);
        let has_market = self.markets().next().is_some();
        has_accounts && (genesis.rules != RulesNumber::FIRST || !has_market)
    }

    /// Checks that a beacon starts from the committees that the shards do.
    fn check_committees(&self, beacon: &BeaconGenesis) -> Result<(), NetworkError> {
        let committees = &beacon.committees;
        if committees.len() != self.shards.len() {
            return Err(NetworkError::Shards {
                found: committees.len(),
            });
        }
        for (shard, committee) in self.numbers().zip(committees) {
            let own = self.shard(shard);
            let own = own.ok_or(NetworkError::UnknownShard { shard })?;
            if (own.epoch, own.group_key) != (committee.epoch, committee.group_key) {
                return Err(NetworkError::Committee { shard });
            }
        }
        Ok(())
    }

    fn check_supplies(&self) -> Result<(), NetworkError> {
        let has_market = self.markets().next().is_some();
        // All of it could go to the market.
        let fits = |sum: i128| !has_market || sum.unsigned_abs() < MARKET_ABROAD_MAX;
        for (place, asset) in self.assets.iter().enumerate() {
            let mut amounts = self.shards.iter().map(|it| it.supplies.get(place));
            let sum = amounts.try_fold(0i128, |sum, amount| {
                sum.checked_add(i128::try_from(*amount?).ok()?)
            });
            if !sum.is_some_and(fits) {
                return Err(NetworkError::Supply { asset: asset.id });
            }
        }
        Ok(())
    }
}

impl ShardId {
    /// The number of the beacon's chain in every network.
    pub const BEACON: Self = Self(0);
}

impl ChainId {
    /// The chain id of a shard of the network with this id: SHA-256 of both under a tag.
    #[must_use]
    pub fn of_shard(&self, shard: ShardId) -> Self {
        let hash = Sha256::new(DomainTag::ShardChain).chain(self);
        Self(hash.chain(shard.to_bytes()).finish())
    }
}

impl NetworkShard {
    /// What a network says of a shard with this genesis.
    fn of(genesis: &Genesis) -> Self {
        let supply = |asset: &GenesisAsset| {
            let allocations = genesis.allocations.iter();
            let amounts = allocations.filter(|first| first.asset == asset.id);
            amounts.fold(0u128, |sum, first| sum.saturating_add(first.amount))
        };
        Self {
            epoch: genesis.epoch,
            group_key: genesis.group_key,
            alone: genesis.alone(),
            supplies: genesis.assets.iter().map(supply).collect(),
            is_market: genesis.execution == Execution::Market,
        }
    }
}

impl Encode for NetworkShard {
    /// All but whether it is a market: the network says that of all its shards together.
    fn encode(&self, out: &mut Vec<u8>) {
        self.epoch.encode(out);
        self.group_key.encode(out);
        self.alone.encode(out);
        encode_list(&self.supplies, out);
    }
}

impl Decode for NetworkShard {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self {
            epoch: Decode::decode(reader)?,
            group_key: Decode::decode(reader)?,
            alone: Decode::decode(reader)?,
            supplies: reader.list("supplies", ASSETS_MAX)?,
            is_market: false,
        })
    }
}

impl Encode for Network {
    fn encode(&self, out: &mut Vec<u8>) {
        let markets: Vec<ShardId> = self.markets().collect();
        let version = match (markets.is_empty(), &self.beacon) {
            (true, None) => Self::VERSION,
            (true, Some(_)) => Self::VERSION_WITH_BEACON,
            (false, None) => Self::VERSION_WITH_MARKETS,
            (false, Some(_)) => Self::VERSION_WITH_MARKETS_AND_BEACON,
        };
        version.encode(out);
        encode_list(&self.assets, out);
        encode_list(&self.shards, out);
        if !markets.is_empty() {
            encode_list(&markets, out);
        }
        if let Some(beacon) = &self.beacon {
            beacon.encode(out);
        }
    }
}

impl Decode for Network {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        let version = u16::decode(reader)?;
        if !(Self::VERSION..=Self::VERSION_WITH_MARKETS_AND_BEACON).contains(&version) {
            return Err(CodecError::Version {
                value: "network",
                found: version,
                known: Self::VERSION_WITH_MARKETS_AND_BEACON,
            });
        }
        let mut network = Self {
            assets: reader.list("assets", ASSETS_MAX)?,
            shards: reader.list("shards", SHARDS_MAX)?,
            beacon: None,
        };
        if version >= Self::VERSION_WITH_MARKETS {
            network.decode_markets(reader)?;
        }
        // Each comes without a beacon and with one.
        if version % 2 == 0 {
            network.beacon = Some(Decode::decode(reader)?);
        }
        Ok(network)
    }
}

impl Network {
    fn decode_markets(&mut self, reader: &mut Reader<'_>) -> Result<(), CodecError> {
        const MARKETS: CodecError = CodecError::NotCanonical { field: "markets" };
        let markets: Vec<ShardId> = reader.list("markets", SHARDS_MAX)?;
        require_ascending(&markets, "markets")?;
        if markets.is_empty() {
            return Err(MARKETS);
        }
        for shard in markets {
            let place = shard
                .0
                .checked_sub(1)
                .and_then(|it| usize::try_from(it).ok());
            let shard = place.and_then(|place| self.shards.get_mut(place));
            shard.ok_or(MARKETS)?.is_market = true;
        }
        Ok(())
    }
}
