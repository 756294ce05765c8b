//! What becomes of a ceremony's key: the genesis that its members agreed on; and genesis files of a network, bound to each other.

use std::path::Path;

use anyhow::{Context, anyhow, ensure};
use quorate_beacon::{Beacon, BeaconError, BeaconGenesisError, CryptoVerifier, Founding};
use quorate_dkg::{Definition, Purpose};
use quorate_types::{BeaconGenesis, FirstCommittee, Genesis, Network};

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
         member make it with the same `quorate genesis new --name ... --ceremony TRANSCRIPT --asset ...`; a shard's is the \
         one that `genesis bind` wrote"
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
        if let Some(part) = &genesis.beacon {
            Beacon::new(Founding::of(genesis)?, &CryptoVerifier)
                .map_err(|error| anyhow!("the beacon's part: {error}{}", remedy(&error, part)))?;
        }
    }
    Ok(shards)
}

/// Which file to correct: a ceremony is much work, and seldom at fault.
fn remedy(error: &BeaconGenesisError, part: &BeaconGenesis) -> String {
    const ANEW: &str =
        "correct beacon.toml, and make the beacon's genesis anew with `genesis new --beacon`";
    match error {
        BeaconGenesisError::Committee {
            error: BeaconError::OtherMembers { .. },
            ..
        } => {
            let is_listed = |key: &_| part.validators.iter().any(|first| first.identity == *key);
            let members = part.committees.iter().flat_map(|first| &first.members);
            match members.map(|it| it.identity).find(|key| !is_listed(key)) {
                Some(member) => format!(": none of `validators` has the `identity` of the member {member}. If that shard's genesis is of the right ceremony, {ANEW}"),
                None => ": `quorate committee draw` says who makes which shard's key".into(),
            }
        }
        BeaconGenesisError::Committee {
            error: BeaconError::KeyUsed { .. },
            ..
        } => ". Two of the genesis files, the beacon's included, were made of one transcript: each chain has a ceremony of its own".into(),
        BeaconGenesisError::Committee {
            error: BeaconError::OtherQuorum { .. },
            ..
        } => format!(": `quorum_per_mille` must give the quorum of the shard's ceremony. Hold that again with --quorum, or {ANEW}"),
        BeaconGenesisError::Parameters(_)
        | BeaconGenesisError::Assignment(_)
        | BeaconGenesisError::Validator { .. } => format!("; {ANEW}"),
        _ => String::new(),
    }
}

fn first_committee(genesis: &Genesis) -> FirstCommittee {
    FirstCommittee {
        epoch: genesis.epoch,
        quorum: genesis.quorum,
        group_key: genesis.group_key,
        members: genesis.members.clone(),
    }
}
