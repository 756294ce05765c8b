//! Where fields stand in beacon blocks and states, fork by fork, by the generalised indices of Ethereum's specification of light
//! clients.

use quorate_types::EthereumLayout::{self, Capella, Deneb, Electra, Gloas};

/// A place in a tree: the length of its path, and on which sides siblings stand.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Place {
    pub(crate) depth: usize,
    pub(crate) index: usize,
}

impl Place {
    /// The root has the number 1, and the children of n have 2n and 2n + 1.
    pub(crate) const fn numbered(number: usize) -> Self {
        let depth = number.ilog2() as usize;
        Self {
            depth,
            index: number - (1 << depth),
        }
    }
}

/// The root of the finalised block in a state.
pub(crate) const fn finalized(layout: EthereumLayout) -> Place {
    Place::numbered(match layout {
        Capella | Deneb => 105,
        Electra => 169,
        Gloas => 735,
    })
}

/// The sitting sync committee in a state.
#[cfg(feature = "api")]
pub(crate) const fn current_committee(layout: EthereumLayout) -> Place {
    Place::numbered(match layout {
        Capella | Deneb => 54,
        Electra => 86,
        Gloas => 2_945,
    })
}

/// The next sync committee in a state.
pub(crate) const fn next_committee(layout: EthereumLayout) -> Place {
    Place::numbered(match layout {
        Capella | Deneb => 55,
        Electra => 87,
        Gloas => 2_946,
    })
}

/// In a beacon block's body, the hash of the newest execution block that is final with it: its own payload's, and from Gloas on that
/// of the block which its bid builds on.
pub(crate) const fn execution_block(layout: EthereumLayout) -> Place {
    Place::numbered(match layout {
        Capella => 412,
        Deneb | Electra => 812,
        Gloas => 2_856,
    })
}
