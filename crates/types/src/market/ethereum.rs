//! What a market believes of Ethereum when it begins.

use alloc::vec::Vec;

use crate::codec::{CodecError, Decode, Encode, Reader, codec_struct, encode_list};
use crate::ids::{EthereumAddress, Hash32};
use crate::limits::ETHEREUM_FORKS_MAX;

/// Where deposits come from that Ethereum's own validators prove.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EthereumGenesis {
    /// The contract that takes deposits and pays withdrawals.
    pub vault: EthereumAddress,
    /// By which rules blocks are read.
    pub forks: EthereumForks,
    /// Where to begin.
    pub start: EthereumStart,
}
codec_struct!(EthereumGenesis {
    vault,
    forks,
    start
});

/// A final block that is trusted, and who signs in its period.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EthereumStart {
    /// The block's slot.
    pub slot: u64,
    /// Root of the sync committee that sits then.
    pub committee: Hash32,
}
codec_struct!(EthereumStart { slot, committee });

/// One of Ethereum's networks, and the forks of it that are known.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EthereumForks {
    /// How large its committees and epochs are.
    pub preset: EthereumPreset,
    /// Root of its first validators, which tells it from others.
    pub validators_root: Hash32,
    /// The forks, ascending by epoch.
    pub forks: Vec<EthereumFork>,
}

/// From when on blocks are signed and laid out in another way.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EthereumFork {
    /// The first epoch.
    pub epoch: u64,
    /// What signatures name the fork by.
    pub version: [u8; 4],
    /// Where fields stand.
    pub layout: EthereumLayout,
}
codec_struct!(EthereumFork {
    epoch,
    version,
    layout
});

/// Sizes that a network of Ethereum has for ever.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EthereumPreset {
    /// The main network and its public test networks.
    Mainnet,
    /// Small networks to try things on.
    Minimal,
}

/// Where fields stand in blocks and states.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EthereumLayout {
    /// From Capella on.
    Capella,
    /// From Deneb on: payloads have more fields.
    Deneb,
    /// From Electra on: so have states. Fulu left them as they are.
    Electra,
    /// From Gloas on: both are trees of another shape, and a block has only the hash of what was executed before it.
    Gloas,
}

impl EthereumPreset {
    /// Members of a sync committee.
    #[must_use]
    pub const fn members(self) -> u16 {
        match self {
            Self::Mainnet => 512,
            Self::Minimal => 32,
        }
    }

    /// Slots of an epoch.
    #[must_use]
    pub const fn epoch_slots(self) -> u64 {
        match self {
            Self::Mainnet => 32,
            Self::Minimal => 8,
        }
    }

    /// Epochs for which a sync committee sits.
    #[must_use]
    pub const fn period_epochs(self) -> u64 {
        match self {
            Self::Mainnet => 256,
            Self::Minimal => 8,
        }
    }
}

impl EthereumForks {
    /// The fork that a slot is of; none before the first one.
    #[must_use]
    pub fn at(&self, slot: u64) -> Option<&EthereumFork> {
        let epoch = slot / self.preset.epoch_slots();
        let mut forks = self.forks.iter().rev();
        forks.find(|fork| fork.epoch <= epoch)
    }

    /// The period that a slot is of: as long as one sync committee sits.
    #[must_use]
    pub const fn period(&self, slot: u64) -> u64 {
        slot / self.preset.epoch_slots() / self.preset.period_epochs()
    }

    /// Whether there are some, and no more than the limit, one after another.
    fn are_in_order(&self) -> bool {
        (1..=ETHEREUM_FORKS_MAX as usize).contains(&self.forks.len())
            && self.forks.windows(2).all(|two| two[0].epoch < two[1].epoch)
    }
}

impl EthereumGenesis {
    /// Whether the forks are in order, and one of them is that of the first block.
    #[must_use]
    pub fn is_valid(&self) -> bool {
        self.forks.are_in_order() && self.forks.at(self.start.slot).is_some()
    }
}

impl Encode for EthereumForks {
    fn encode(&self, out: &mut Vec<u8>) {
        self.preset.encode(out);
        self.validators_root.encode(out);
        encode_list(&self.forks, out);
    }
}

impl Decode for EthereumForks {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self {
            preset: Decode::decode(reader)?,
            validators_root: Decode::decode(reader)?,
            forks: reader.list("forks of Ethereum", ETHEREUM_FORKS_MAX)?,
        })
    }
}

/// Numbers the variants of an enum, and encodes the number.
macro_rules! numbered {
    ($name:ident, $text:literal { $($number:literal $variant:ident),* }) => {
        impl Encode for $name {
            fn encode(&self, out: &mut Vec<u8>) {
                out.push(match self {
                    $(Self::$variant => $number,)*
                });
            }
        }
        impl Decode for $name {
            fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
                match u8::decode(reader)? {
                    $($number => Ok(Self::$variant),)*
                    found => Err(CodecError::Variant { value: $text, found }),
                }
            }
        }
    };
}
numbered!(EthereumPreset, "preset of Ethereum" { 1 Mainnet, 2 Minimal });
numbered!(EthereumLayout, "layout of Ethereum" { 1 Capella, 2 Deneb, 3 Electra, 4 Gloas });
