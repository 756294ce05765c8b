//! The register of a network with a beacon: which validators may sit in committees.

use anyhow::anyhow;
use quorate_beacon::{Departure, Operation, Registration};
use quorate_crypto::IdentitySecret;
use quorate_crypto::pvss::EncryptionSecret;
use quorate_rpc::beacon::v1::TurnPhase;
use quorate_types::{DomainTag, Epoch, IdentityKey, IdentitySignature, Network};
use serde::Serialize;

use crate::beacon::{BeaconState, submit};
use crate::caught_up::caught_up;
use crate::client::Client;
use crate::failure::{Failure, Kind, OrFail};
use quorate_node::random;

/// What became of the register.
#[derive(Serialize)]
pub struct Changed {
    /// Its key.
    pub validator: String,
    /// Whether it was registered, or taken out.
    pub registered: bool,
    /// The beacon's height that has it.
    pub height: u64,
    /// The first epoch whose committees are drawn with the change.
    pub epoch: u64,
}

/// When an operator's word counts.
#[derive(Clone, Copy)]
pub struct Turn {
    /// The beacon's epoch, which it proves.
    epoch: Epoch,
    /// The operator's next number: a validator's word. A wrong one is of use to nobody after the epoch.
    sequence: u64,
}

/// Submits an operator's word, signed for the present.
pub async fn change(
    client: &Client,
    network: &Network,
    operator: &IdentitySecret,
    validator: IdentityKey,
    operation: impl FnOnce(Turn) -> Operation,
) -> Result<Changed, Failure> {
    caught_up(client).await?;
    let state = BeaconState::ask(client, network).await?;
    let key = operator.public();
    let mut operators = state.told.operators.iter();
    let found = operators.find(|operator| operator.key[..] == key.0);
    let sequence = found
        .ok_or_else(|| anyhow!("{key} is no operator of this network: its genesis names them"))
        .or_fail(Kind::Rejected)?
        .next_sequence();
    let epoch = state.record.record().epoch;
    let operation = operation(Turn { epoch, sequence });
    let height = submit(client, network, &operation).await?;
    let after = BeaconState::ask(client, network).await?;
    // Once the register is frozen, the next epoch is drawn without what came after.
    let resting = after.told.phase() == TurnPhase::Resting;
    let ahead = if resting { 1 } else { 2 };
    Ok(Changed {
        validator: validator.to_hex(),
        registered: matches!(operation, Operation::Register(_)),
        height: height.0,
        epoch: after.record.record().epoch.0.saturating_add(ahead),
    })
}

/// The word with which an operator registers a validator, and the validator consents.
pub fn registration(
    network: &Network,
    operator: &IdentitySecret,
    turn: Turn,
    identity: &IdentitySecret,
    encryption: &EncryptionSecret,
) -> Registration {
    let public = identity.public();
    let mut registration = Registration {
        network: network.id(),
        operator: operator.public(),
        epoch: turn.epoch,
        sequence: turn.sequence,
        identity: public,
        encryption_key: encryption.public(),
        proof: encryption.prove(&public.0, &mut random::generator()),
        consent: IdentitySignature([0; 64]),
        signature: IdentitySignature([0; 64]),
    };
    let message = registration.signed_bytes();
    registration.consent = identity.sign(DomainTag::RegistrationConsent, &message);
    registration.signature = operator.sign(DomainTag::Registration, &message);
    registration
}

/// The word with which an operator takes a validator out.
pub fn departure(
    network: &Network,
    operator: &IdentitySecret,
    turn: Turn,
    identity: IdentityKey,
) -> Departure {
    let mut departure = Departure {
        network: network.id(),
        operator: operator.public(),
        epoch: turn.epoch,
        sequence: turn.sequence,
        identity,
        signature: IdentitySignature([0; 64]),
    };
    departure.signature = operator.sign(DomainTag::Departure, &departure.signed_bytes());
    departure
}
