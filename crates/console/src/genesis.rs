//! What becomes of a ceremony's key: the genesis that its members agreed on; and genesis files of a network, bound to each other.

use std::path::Path;

use anyhow::{Context, anyhow, ensure};
use quorate_beacon::{Beacon, CryptoVerifier, Founding};
use quorate_dkg::{Definition, Purpose};
use quorate_types::{FirstCommittee, Genesis, Network};

use crate::ceremony::transcript;
use crate::failure::{Failure, Kind, OrFail};

/// The genesis that the members of a ceremony agreed on before they had a key, from the transcript, which is verified.
pub fn agreed(file: &Path) -> Result<Genesis, Failure> {
    let verified = transcript::read_verified(file)?.verified;
    let genesis = verified.genesis();
    let genesis = genesis.ok_or_else(|| unplanned(&verified.ceremony().definition().name));
    genesis.or_fail(Kind::File)
}

/// Requires that the members of a ceremony agreed on what a chain begins with.
pub fn require_agreed(definition: &Definition) -> anyhow::Result<()> {
    match definition.purpose {
        Purpose::Chain { .. } => Ok(()),
        Purpose::Genesis | Purpose::Reshare { .. } => Err(unplanned(&definition.name)),
    }
}

fn unplanned(name: &str) -> anyhow::Error {
    anyhow!(
        "the definition of \"{name}\" does not say what a chain begins with: get the genesis file from the others, or let every \
         member make it with the same `quorate genesis new --name ... --ceremony TRANSCRIPT --asset ...`"
    )
}

/// Binds shards, and a beacon if there is one, which comes last. The beacon learns which committees the shards begin with.
pub fn bound(mut shards: Vec<Genesis>, beacon: Option<Genesis>) -> anyhow::Result<Vec<Genesis>> {
    for genesis in &shards {
        ensure!(
            genesis.beacon.is_none(),
            "\"{}\" is the genesis of a beacon: give it with --beacon",
            genesis.name
        );
    }
    let network = match beacon {
        None => Network::bind(&shards)?,
        Some(mut genesis) => {
            let part = genesis.beacon.as_mut();
            let part = part.context("the beacon's genesis is that of another kind of chain")?;
            part.committees = shards.iter().map(first_committee).collect();
            let network = Network::bind_with_beacon(&shards, &genesis)?;
            shards.push(genesis);
            network
        }
    };
    for genesis in &mut shards {
        genesis.network = Some(network.clone());
        genesis.validate()?;
        if genesis.beacon.is_some() {
            Beacon::new(Founding::of(genesis)?, &CryptoVerifier).context("the beacon's part")?;
        }
    }
    Ok(shards)
}

fn first_committee(genesis: &Genesis) -> FirstCommittee {
    FirstCommittee {
        epoch: genesis.epoch,
        quorum: genesis.quorum,
        group_key: genesis.group_key,
        members: genesis.members.clone(),
    }
}
