//! The first state: everything in it is checked, because people bring it.

use alloc::vec::Vec;

use quorate_types::{
    BeaconGenesis, ChainId, Committee, Epoch, EpochOrigin, EpochRecord, EpochRecordHash,
    FirstValidator, Height, IdentityKey, Placement, ShardId, ShardKey, SortedMap, ThresholdKey,
};

use super::Beacon;
use super::error::{BeaconError, BeaconGenesisError};
use super::founding::Founding;
use super::parameters::Parameters;
use super::state::{Anchor, Shard, State, Term, Turn};
use super::validators::Validators;
use super::verifier::Verifier;
use crate::SHARDS_MAX;
use crate::assignment::Assignment;
use crate::registry::Registry;

/// Checks the rules, and registers the first validators.
fn register(
    parameters: &Parameters,
    first: &[FirstValidator],
) -> Result<(Validators, Registry), BeaconGenesisError> {
    parameters.check()?;
    let mut validators = Validators::default();
    for first in first {
        let identity = first.identity;
        validators
            .found(parameters, first.operator, identity, first.encryption_key)
            .map_err(|error| BeaconGenesisError::Validator { identity, error })?;
    }
    let registry = Registry::new(validators.seats().into_keys().collect())?;
    Ok((validators, registry))
}

impl Beacon {
    /// Checks rules and first validators before there are shards, or keys.
    ///
    /// # Errors
    /// [`BeaconGenesisError`]: what [`Beacon::new`] refuses whatever the shards are.
    pub fn check_register(genesis: &BeaconGenesis) -> Result<(), BeaconGenesisError> {
        // The most shards have room for the most validators. Neither check reads network or key.
        let parameters = Parameters {
            network: ChainId([0; _]),
            beacon_key: ThresholdKey([0; _]),
            shards: SHARDS_MAX,
            rules: genesis.rules.clone(),
        };
        let (_, registry) = register(&parameters, &genesis.validators)?;
        // Only in a partition do the sizes of committees depend on how many there are.
        let placement = genesis.rules.placement;
        if placement != Placement::Partition {
            Assignment::first(placement, 1, &registry, &genesis.seed)?;
        }
        Ok(())
    }

    /// Starts a beacon at height 0, with the record of epoch 0.
    ///
    /// # Errors
    /// [`BeaconGenesisError`]: the first thing that is wrong.
    pub fn new(
        founding: Founding,
        verifier: &'static dyn Verifier,
    ) -> Result<Self, BeaconGenesisError> {
        let parameters = founding.parameters;
        let (validators, registry) = register(&parameters, &founding.validators)?;
        let shards = parameters.shards;
        let assignment = Assignment::first(
            parameters.rules.placement,
            shards,
            &registry,
            &founding.seed,
        )?;
        if u32::try_from(founding.committees.len()) != Ok(shards) {
            return Err(BeaconGenesisError::Committees {
                found: founding.committees.len(),
                shards,
            });
        }
        let mut terms: Vec<Term> = Vec::new();
        for (shard, committee) in (1..).map(ShardId).zip(founding.committees) {
            let taken = terms
                .iter()
                .any(|term| term.key.group_key == *committee.group_key());
            let members: Vec<IdentityKey> = assignment.members(shard).copied().collect();
            let checked = if taken {
                Err(BeaconError::KeyUsed { shard })
            } else {
                check_committee(
                    &parameters,
                    verifier,
                    &committee,
                    shard,
                    committee.epoch(),
                    &members,
                    None,
                )
            };
            checked.map_err(|error| BeaconGenesisError::Committee { shard, error })?;
            terms.push(Term::new(committee, Height(1)));
        }
        let record = EpochRecord {
            chain: parameters.network,
            epoch: Epoch(0),
            origin: EpochOrigin {
                height: Height(0),
                seed: founding.seed,
                previous: EpochRecordHash::ZERO,
            },
            shards: terms.iter().map(|term| term.key).collect(),
        };
        let state = State {
            parameters,
            height: Height(0),
            validators,
            record,
            assignment,
            turn: Turn::Resting,
            shards: terms.into_iter().map(Shard::new).collect(),
            seats: SortedMap::new(),
        };
        Ok(Self::of(state, verifier))
    }
}

impl Term {
    /// The term of `committee` from height `first` on.
    pub(super) fn new(committee: Committee, first: Height) -> Self {
        let key = ShardKey {
            shard: committee.shard(),
            epoch: committee.epoch(),
            committee: committee.hash(),
            group_key: *committee.group_key(),
            quorum: committee.quorum(),
            first,
        };
        Self { committee, key }
    }
}

impl Shard {
    const fn new(term: Term) -> Self {
        Self {
            term,
            drawn: Epoch(0),
            ended: None,
            anchor: Anchor {
                height: Height(0),
                hash: None,
                epoch: Epoch(0),
            },
            successor: None,
            stopped: None,
            forked: false,
            hears: false,
            shortfall: None,
        }
    }
}

/// Checks what can be checked of a committee without its ceremony: that it is the one that was drawn, and its keys. That
/// the group key is a fresh one is the caller's to check.
///
/// Its quorum is that of its size, unless it must be a `raised` one.
pub(super) fn check_committee(
    parameters: &Parameters,
    verifier: &dyn Verifier,
    committee: &Committee,
    shard: ShardId,
    epoch: Epoch,
    members: &[IdentityKey],
    raised: Option<u16>,
) -> Result<(), BeaconError> {
    let expected = parameters.chain_of(shard);
    if committee.chain() != expected {
        return Err(BeaconError::WrongChain {
            expected,
            found: committee.chain(),
        });
    }
    if committee.epoch() != epoch {
        return Err(BeaconError::WrongEpoch {
            expected: epoch,
            found: committee.epoch(),
        });
    }
    // Seats are numbered as the committee likes; no identity has two.
    let mut seated = committee.members().iter();
    let drawn = seated.all(|member| members.contains(&member.identity));
    if committee.shard() != shard || committee.members().len() != members.len() || !drawn {
        return Err(BeaconError::OtherMembers { shard });
    }
    let expected = raised.unwrap_or_else(|| quorum(parameters, members.len()));
    if committee.quorum() != expected {
        return Err(BeaconError::OtherQuorum {
            expected,
            found: committee.quorum(),
        });
    }
    if *committee.group_key() == parameters.beacon_key {
        return Err(BeaconError::KeyUsed { shard });
    }
    let shares: Vec<_> = committee
        .members()
        .iter()
        .map(|member| member.share_key)
        .collect();
    if !verifier.group(committee.group_key(), &shares, committee.quorum()) {
        return Err(BeaconError::Keys { shard });
    }
    Ok(())
}

/// q of a committee of this size.
pub(super) fn quorum(parameters: &Parameters, members: usize) -> u16 {
    let members = u32::try_from(members).unwrap_or(u32::MAX);
    let quorum = parameters.quorum().quorum(members);
    quorum
        .ok()
        .and_then(|quorum| u16::try_from(quorum).ok())
        .expect("assignments have committees of 4 to COMMITTEE_MAX members")
}
