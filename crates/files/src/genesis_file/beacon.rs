//! The `beacon` part of a genesis file.

use quorate_types::{
    BeaconGenesis, BeaconRules, EncryptionKey, Epoch, FirstCommittee, FirstValidator, Hash32,
    IdentityKey, Placement, ThresholdKey,
};
use serde::{Deserialize, Serialize};

use super::MemberDocument;
use crate::json_text as text;

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct BeaconDocument {
    #[serde(default)]
    placement: PlacementDocument,
    #[serde(default)]
    quorum_per_mille: u32,
    epoch_length: u64,
    turn_length: u64,
    stall_epochs: u64,
    validators_per_operator: u32,
    #[serde(with = "text")]
    seed: Hash32,
    operators: Vec<OperatorDocument>,
    validators: Vec<ValidatorDocument>,
    /// The first committees of shards 1, 2, .. in order: `genesis bind` fills them in.
    #[serde(default)]
    committees: Vec<CommitteeDocument>,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(rename_all = "lowercase", deny_unknown_fields)]
enum PlacementDocument {
    #[default]
    Everyone,
    Drawn {
        seats: u32,
    },
    Partition,
}

#[derive(Serialize, Deserialize)]
#[serde(transparent)]
struct OperatorDocument {
    #[serde(with = "text")]
    key: IdentityKey,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct ValidatorDocument {
    #[serde(with = "text")]
    operator: IdentityKey,
    #[serde(with = "text")]
    identity: IdentityKey,
    #[serde(with = "text")]
    encryption_key: EncryptionKey,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct CommitteeDocument {
    epoch: u64,
    quorum: u16,
    #[serde(with = "text")]
    group_key: ThresholdKey,
    members: Vec<MemberDocument>,
}

impl From<&BeaconGenesis> for BeaconDocument {
    fn from(beacon: &BeaconGenesis) -> Self {
        let rules = &beacon.rules;
        let operator = |key: &IdentityKey| OperatorDocument { key: *key };
        let validator = |validator: &FirstValidator| ValidatorDocument {
            operator: validator.operator,
            identity: validator.identity,
            encryption_key: validator.encryption_key,
        };
        let committee = |committee: &FirstCommittee| CommitteeDocument {
            epoch: committee.epoch.0,
            quorum: committee.quorum,
            group_key: committee.group_key,
            members: committee.members.iter().map(Into::into).collect(),
        };
        Self {
            placement: match rules.placement {
                Placement::Everyone => PlacementDocument::Everyone,
                Placement::Drawn { seats } => PlacementDocument::Drawn { seats },
                Placement::Partition => PlacementDocument::Partition,
            },
            quorum_per_mille: rules.quorum_per_mille,
            epoch_length: rules.epoch_length,
            turn_length: rules.turn_length,
            stall_epochs: rules.stall_epochs,
            validators_per_operator: rules.validators_per_operator,
            seed: beacon.seed,
            operators: rules.operators.iter().map(operator).collect(),
            validators: beacon.validators.iter().map(validator).collect(),
            committees: beacon.committees.iter().map(committee).collect(),
        }
    }
}

impl From<BeaconDocument> for BeaconGenesis {
    fn from(document: BeaconDocument) -> Self {
        let validator = |validator: ValidatorDocument| FirstValidator {
            operator: validator.operator,
            identity: validator.identity,
            encryption_key: validator.encryption_key,
        };
        let committee = |committee: CommitteeDocument| FirstCommittee {
            epoch: Epoch(committee.epoch),
            quorum: committee.quorum,
            group_key: committee.group_key,
            members: committee.members.into_iter().map(Into::into).collect(),
        };
        Self {
            rules: BeaconRules {
                placement: match document.placement {
                    PlacementDocument::Everyone => Placement::Everyone,
                    PlacementDocument::Drawn { seats } => Placement::Drawn { seats },
                    PlacementDocument::Partition => Placement::Partition,
                },
                quorum_per_mille: document.quorum_per_mille,
                epoch_length: document.epoch_length,
                turn_length: document.turn_length,
                stall_epochs: document.stall_epochs,
                operators: document.operators.into_iter().map(|it| it.key).collect(),
                validators_per_operator: document.validators_per_operator,
            },
            seed: document.seed,
            validators: document.validators.into_iter().map(validator).collect(),
            committees: document.committees.into_iter().map(committee).collect(),
        }
    }
}
