//! Ethereum's part of a market in a genesis file.

use quorate_types::{
    EthereumAddress, EthereumFork, EthereumForks, EthereumGenesis, EthereumLayout, EthereumPreset,
    EthereumStart, Hash32,
};
use serde::{Deserialize, Serialize};

use crate::json_text as text;

/// Ethereum's part of a market's settings, as a table of its own.
#[derive(Serialize)]
pub struct EthereumSettings {
    ethereum: EthereumDocument,
}

impl From<&EthereumGenesis> for EthereumSettings {
    fn from(ethereum: &EthereumGenesis) -> Self {
        let ethereum = ethereum.into();
        Self { ethereum }
    }
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct EthereumDocument {
    #[serde(with = "text")]
    vault: EthereumAddress,
    preset: PresetDocument,
    #[serde(with = "text")]
    validators_root: Hash32,
    slot: u64,
    #[serde(with = "text")]
    committee: Hash32,
    forks: Vec<ForkDocument>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct ForkDocument {
    epoch: u64,
    version: [u8; 4],
    layout: LayoutDocument,
}

/// An enum's variants in small letters, and the conversions between the two.
macro_rules! document {
    ($document:ident: $of:ident { $($variant:ident),* }) => {
        #[derive(Serialize, Deserialize)]
        #[serde(rename_all = "lowercase")]
        enum $document { $($variant),* }

        impl From<$of> for $document {
            fn from(of: $of) -> Self {
                match of { $($of::$variant => Self::$variant),* }
            }
        }
        impl From<$document> for $of {
            fn from(document: $document) -> Self {
                match document { $($document::$variant => Self::$variant),* }
            }
        }
    };
}
document!(PresetDocument: EthereumPreset { Mainnet, Minimal });
document!(LayoutDocument: EthereumLayout { Capella, Deneb, Electra, Gloas });

impl From<&EthereumGenesis> for EthereumDocument {
    fn from(ethereum: &EthereumGenesis) -> Self {
        let fork = |fork: &EthereumFork| ForkDocument {
            epoch: fork.epoch,
            version: fork.version,
            layout: fork.layout.into(),
        };
        Self {
            vault: ethereum.vault,
            preset: ethereum.forks.preset.into(),
            validators_root: ethereum.forks.validators_root,
            slot: ethereum.start.slot,
            committee: ethereum.start.committee,
            forks: ethereum.forks.forks.iter().map(fork).collect(),
        }
    }
}

impl From<EthereumDocument> for EthereumGenesis {
    fn from(document: EthereumDocument) -> Self {
        let fork = |fork: ForkDocument| EthereumFork {
            epoch: fork.epoch,
            version: fork.version,
            layout: fork.layout.into(),
        };
        Self {
            vault: document.vault,
            forks: EthereumForks {
                preset: document.preset.into(),
                validators_root: document.validators_root,
                forks: document.forks.into_iter().map(fork).collect(),
            },
            start: EthereumStart {
                slot: document.slot,
                committee: document.committee,
            },
        }
    }
}
