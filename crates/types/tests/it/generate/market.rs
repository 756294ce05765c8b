//! What only chains with a market have.

use quorate_types::limits::{ASSETS_MAX, ETHEREUM_FORKS_MAX, FEEDS_MAX};
use quorate_types::{
    Bucket, CodecError, Decode, Encode, EntryKey, EthereumFork, EthereumForks, EthereumGenesis,
    EthereumLayout, EthereumPreset, EthereumStart, Execution, Genesis, GenesisFeed, MarketEvent,
    MarketGenesis, Reader,
};

use super::{Generate, Source};

/// The genesis of a chain that runs a market. [`Genesis`] has none, so that its samples are those of old.
#[derive(Debug, PartialEq)]
pub(crate) struct MarketChain(Genesis);

impl Generate for MarketChain {
    fn generate(source: &mut Source) -> Self {
        Self(Genesis {
            execution: Execution::Market,
            market: Some(Generate::generate(source)),
            ..Generate::generate(source)
        })
    }
}

impl Encode for MarketChain {
    fn encode(&self, out: &mut Vec<u8>) {
        self.0.encode(out);
    }
}

impl Decode for MarketChain {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Decode::decode(reader).map(Self)
    }
}

impl Generate for MarketGenesis {
    fn generate(source: &mut Source) -> Self {
        Self {
            quote: Generate::generate(source),
            bridge: Generate::generate(source),
            governance: Generate::generate(source),
            parameters: Generate::generate(source),
            collateral: source.list(3, ASSETS_MAX),
            feeds: source.list(3, FEEDS_MAX),
            ethereum: None,
        }
    }
}

/// A market with a vault on Ethereum. [`MarketGenesis`] has none, for the same reason.
#[derive(Debug, PartialEq)]
pub(crate) struct VaultMarket(MarketGenesis);

impl Generate for VaultMarket {
    fn generate(source: &mut Source) -> Self {
        Self(MarketGenesis {
            ethereum: Some(Generate::generate(source)),
            ..Generate::generate(source)
        })
    }
}

impl Encode for VaultMarket {
    fn encode(&self, out: &mut Vec<u8>) {
        self.0.encode(out);
    }
}

impl Decode for VaultMarket {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Decode::decode(reader).map(Self)
    }
}

impl Generate for EthereumGenesis {
    fn generate(source: &mut Source) -> Self {
        let presets = [EthereumPreset::Mainnet, EthereumPreset::Minimal];
        Self {
            vault: Generate::generate(source),
            forks: EthereumForks {
                preset: presets[usize::try_from(source.below(2)).unwrap()],
                validators_root: Generate::generate(source),
                forks: source.list(3, ETHEREUM_FORKS_MAX),
            },
            start: EthereumStart {
                slot: Generate::generate(source),
                committee: Generate::generate(source),
            },
        }
    }
}

impl Generate for EthereumFork {
    fn generate(source: &mut Source) -> Self {
        use EthereumLayout::{Capella, Deneb, Electra, Gloas};
        Self {
            epoch: Generate::generate(source),
            version: source.bytes(),
            layout: [Capella, Deneb, Electra, Gloas][usize::try_from(source.below(4)).unwrap()],
        }
    }
}

impl Generate for GenesisFeed {
    fn generate(source: &mut Source) -> Self {
        Self {
            id: Generate::generate(source),
            key: Generate::generate(source),
            grid_step: Generate::generate(source),
            volatility_factors: std::array::from_fn(|_| Generate::generate(source)),
            age_most_ms: Generate::generate(source),
            band_bp: Generate::generate(source),
            confidence_low_bp: Generate::generate(source),
            confidence_most_bp: Generate::generate(source),
        }
    }
}

impl Generate for Bucket {
    fn generate(source: &mut Source) -> Self {
        [Self::Free, Self::Collateral][usize::try_from(source.below(2)).unwrap()]
    }
}

/// All but the last two, which came later: the samples are those of old.
impl Generate for EntryKey {
    fn generate(source: &mut Source) -> Self {
        match source.below(11) {
            0 => Self::Clock,
            1 => Self::Parameters,
            2 => Self::Asset(Generate::generate(source)),
            3 => Self::Feed(Generate::generate(source)),
            4 => Self::Instrument(Generate::generate(source)),
            5 => Self::Account(Generate::generate(source)),
            6 => Self::Source(Generate::generate(source)),
            7 => Self::Order(Generate::generate(source)),
            8 => Self::Budget(Generate::generate(source)),
            9 => Self::Doubt(Generate::generate(source)),
            _ => Self::Decision(Generate::generate(source)),
        }
    }
}

/// One arm for each event, in the order of their numbers, but for the last one: the samples are those of old.
macro_rules! generate_events {
    ($($number:literal $name:ident { $($field:ident),* })*) => {
        impl Generate for MarketEvent {
            fn generate(source: &mut Source) -> Self {
                match source.below(11) {
                    $($number => Self::$name { $($field: Generate::generate(source)),* },)*
                    _ => unreachable!("there are eleven"),
                }
            }
        }
    };
}
generate_events! {
    0 Priced { feed, round }
    1 Halted { feed, round }
    2 Withdrawn { number, account, asset, amount, destination }
    3 Filled { order, lots, price }
    4 Called { account, deadline }
    5 Cured { account }
    6 Liquidated { account, penalty }
    7 Absorbed { account, insurance, shared, left }
    8 PaidOut { account, instrument, payoff }
    9 Purged { instrument }
    10 Decided { cross, is_applied }
}
