//! What a beacon does not start from.

use alloc::vec::Vec;

use quorate_types::{Epoch, Placement, ShardId};

use super::super::build::*;
use super::super::fake::{Fake, group_key};
use crate::engine::{Beacon, BeaconError, BeaconGenesisError, Parameters, ParametersError};

#[test]
fn a_beacon_starts_from_what_everybody_can_check() {
    let refused = |change: &dyn Fn(&mut crate::engine::Founding)| {
        let mut founding = founding(Placement::Partition);
        change(&mut founding);
        Beacon::new(founding, &Fake).unwrap_err()
    };
    let parameters =
        |change: fn(&mut Parameters)| refused(&|founding| change(&mut founding.parameters));
    assert_eq!(
        parameters(|parameters| parameters.shards = 0),
        BeaconGenesisError::Parameters(ParametersError::Shards { found: 0 })
    );
    assert_eq!(
        parameters(|parameters| parameters.rules.turn_length = 0),
        BeaconGenesisError::Parameters(ParametersError::Zero {
            field: "turn length"
        })
    );
    assert_eq!(
        parameters(|parameters| parameters.rules.operators.clear()),
        BeaconGenesisError::Parameters(ParametersError::Operators {
            operators: 0,
            each: 4
        })
    );
    assert_eq!(
        parameters(|parameters| parameters.rules.placement = Placement::Drawn { seats: 200 }),
        BeaconGenesisError::Parameters(ParametersError::Seats { seats: 200 })
    );
    let shard = ShardId(2);
    assert_eq!(
        refused(&|founding| founding.committees.swap(0, 1)),
        BeaconGenesisError::Committee {
            shard: ShardId(1),
            error: BeaconError::WrongChain {
                expected: chain_of(ShardId(1)),
                found: chain_of(shard),
            }
        }
    );
    assert_eq!(
        refused(&|founding| {
            let members = founding.committees[1].members().iter();
            let members: Vec<_> = members.map(|member| member.identity).collect();
            founding.committees[1] = committee(shard, Epoch(0), group_key(1), &members);
        }),
        BeaconGenesisError::Committee {
            shard,
            error: BeaconError::KeyUsed { shard }
        }
    );
    assert_eq!(
        refused(&|founding| founding.committees.truncate(2)),
        BeaconGenesisError::Committees {
            found: 2,
            shards: 3
        }
    );
    assert_eq!(
        refused(&|founding| {
            let twice = founding.validators[0].clone();
            founding.validators.push(twice);
        }),
        BeaconGenesisError::Validator {
            identity: identity(0),
            error: BeaconError::ForeignIdentity {
                identity: identity(0),
                operator: operator(0)
            }
        }
    );
}
