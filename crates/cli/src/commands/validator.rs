//! `quorate validator`: who may sit in the committees of a network with a beacon.

mod stopped;

use std::path::Path;

use quorate_beacon::Operation;
use quorate_console::beacon::{BeaconState, read_network};
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::keys;
use quorate_console::output;
use quorate_console::register::{Changed, change, departure, registration};
use quorate_crypto::pvss::EncryptionSecret;
use quorate_files::keystore::{Keystore, Passphrase};
use quorate_node::random;
use quorate_rpc::beacon::v1::{GetBeaconResponse, TurnPhase};
use serde::Serialize;
use stopped::{Heirs, StoppedShard};

use crate::args::{ValidatorCommand, ValidatorJoinArgs, ValidatorLeaveArgs};

pub(crate) async fn run(
    command: ValidatorCommand,
    endpoint: &str,
    json: bool,
) -> Result<(), Failure> {
    match command {
        ValidatorCommand::List { genesis } => list(&genesis, endpoint, json).await,
        ValidatorCommand::Join(args) => join(&args, endpoint, json).await,
        ValidatorCommand::Leave(args) => leave(&args, endpoint, json).await,
    }
}

#[derive(Serialize)]
struct Listed {
    network: String,
    /// The beacon's epoch.
    epoch: u64,
    /// Where the turn to the next one is: `resting`, `frozen` or `drawn`.
    phase: &'static str,
    /// The height at which the draw is due, or the record that follows it at the latest.
    #[serde(skip_serializing_if = "Option::is_none")]
    due_height: Option<u64>,
    height: u64,
    validators: Vec<ListedValidator>,
    /// Those that were ejected for what they signed.
    ejected: Vec<String>,
    /// Shards that others take nothing more of, until they have another key.
    stopped: Vec<StoppedShard>,
    heirs: Vec<Heirs>,
}

#[derive(Serialize)]
struct ListedValidator {
    identity: String,
    operator: String,
    /// The shards whose newest draw has it.
    shards: Vec<u32>,
    /// Those of them in which it does not sit yet.
    awaited_in: Vec<u32>,
}

async fn list(genesis: &Path, endpoint: &str, json: bool) -> Result<(), Failure> {
    let network = read_network(genesis)?;
    let client = Client::connect(endpoint).await?;
    let state = BeaconState::ask(&client, &network).await?;
    let told = &state.told;
    let validators = told.validators.iter().map(|validator| {
        let shards = told.shards.iter();
        let drawn = shards.filter(|shard| shard.drawn.contains(&validator.identity));
        let awaited_in = drawn.clone().filter(|shard| {
            let mut places = (0..).zip(&shard.drawn);
            places.any(|(place, it)| *it == validator.identity && shard.newcomers.contains(&place))
        });
        ListedValidator {
            awaited_in: awaited_in.map(|shard| shard.shard).collect(),
            identity: hex::encode(&validator.identity),
            operator: hex::encode(&validator.operator),
            shards: drawn.map(|shard| shard.shard).collect(),
        }
    });
    let listed = Listed {
        network: network.id().to_hex(),
        epoch: state.record.record().epoch.0,
        phase: phase_name(told.phase()),
        due_height: told.due_height,
        height: state.certificate.header.height.0,
        validators: validators.collect(),
        ejected: told.ejected.iter().map(hex::encode).collect(),
        stopped: told.shards.iter().filter_map(StoppedShard::of).collect(),
        heirs: told.shards.iter().filter_map(Heirs::of).collect(),
    };
    output::print(json, &listed, |listed| {
        let rows = listed.validators.iter().map(|validator| {
            [
                validator.identity.clone(),
                validator.operator.clone(),
                numbers(&validator.shards),
            ]
        });
        let table = output::table(["validator", "operator", "drawn for shards"], rows);
        let epoch = format!("{}, at height {}", listed.epoch, listed.height);
        let head = [
            ("network", listed.network.clone()),
            ("epoch", epoch),
            ("next one", next_one(told)),
            (
                "verified",
                "the epoch; the rest is this validator's word".to_owned(),
            ),
        ];
        let awaited = awaited(&listed.validators);
        let ejected = listed.ejected.iter();
        let ejected: String = ejected
            .map(|identity| format!("ejected  {identity}\n"))
            .collect();
        let stopped = listed.stopped.iter();
        let stopped: String = stopped.map(|it| format!("{}\n", it.text())).collect();
        let heirs: String = listed.heirs.iter().map(Heirs::text).collect();
        let head = output::list(head);
        format!("{head}{table}\n{awaited}{ejected}{stopped}{heirs}")
    })?;
    Ok(())
}

/// Whether a draw has not come at its height: the beacon then lacks validators to draw from.
pub(crate) fn is_overdue(told: &GetBeaconResponse) -> bool {
    let header = told.certificate.as_ref().and_then(|it| it.header.as_ref());
    let has_passed = |due| header.is_some_and(|header| due <= header.height());
    told.phase() == TurnPhase::Resting && told.due_height.is_some_and(has_passed)
}

/// Where the turn to the next epoch is, and until when.
fn next_one(told: &GetBeaconResponse) -> String {
    let name = phase_name(told.phase());
    match (told.phase(), told.due_height) {
        (_, Some(due)) if is_overdue(told) => format!(
            "{name}; the draw is overdue since height {due}, and no lost shard is noticed, for too few validators are registered: \
             `quorate validator join`"
        ),
        (TurnPhase::Resting, Some(due)) => format!("{name}; the draw is due at height {due}"),
        (TurnPhase::Drawn, Some(due)) => format!("{name}; it begins by height {due}"),
        _ => name.to_owned(),
    }
}

fn numbers(shards: &[u32]) -> String {
    let numbers: Vec<String> = shards.iter().map(u32::to_string).collect();
    numbers.join(" ")
}

/// Who is drawn and does not sit, and where to learn more.
fn awaited(validators: &[ListedValidator]) -> String {
    let awaited = validators.iter().filter(|it| !it.awaited_in.is_empty());
    let mut lines: String = awaited
        .map(|it| {
            format!(
                "awaited  {} in shards {}\n",
                it.identity,
                numbers(&it.awaited_in)
            )
        })
        .collect();
    if !lines.is_empty() {
        lines
            .push_str("Whom a turn waits for: quorate epoch status, at a validator of the shard.\nA shard that has turned without them waits for them again after the next draw.\n");
    }
    lines
}

/// Where the turn to the next epoch is.
pub(crate) const fn phase_name(phase: TurnPhase) -> &'static str {
    match phase {
        TurnPhase::Unspecified => "unknown",
        TurnPhase::Resting => "resting",
        TurnPhase::Frozen => "frozen",
        TurnPhase::Drawn => "drawn",
    }
}

async fn join(args: &ValidatorJoinArgs, endpoint: &str, json: bool) -> Result<(), Failure> {
    let network = read_network(&args.genesis)?;
    let passphrase = args.passphrase.open_beside(&args.identity_keystore);
    let passphrase = passphrase.or_fail(Kind::File)?;
    let operators = args.operator_passphrase_file.as_deref();
    let operators = operators.map(|file| Passphrase::locate(Some(file)));
    let operators = operators.transpose().or_fail(Kind::File)?;
    let operators = operators.as_ref().unwrap_or(&passphrase);
    let operator = keys::identity(&args.operator_keystore, operators).or_fail(Kind::File);
    let advice =
        "If the operator's key store has a passphrase of its own: --operator-passphrase-file FILE";
    let operator = operator.map_err(|failure| match args.operator_passphrase_file {
        None => failure.advise(advice.to_owned()),
        Some(_) => failure,
    })?;
    let identity = keys::identity(&args.identity_keystore, &passphrase).or_fail(Kind::File)?;
    let keystore = &args.encryption_keystore;
    let encryption = if keystore.exists() {
        keys::encryption(keystore, &passphrase).or_fail(Kind::File)?
    } else {
        let mut rng = random::generator();
        let secret = EncryptionSecret::generate(&mut rng);
        let cost = args.scrypt.cost();
        Keystore::create_encryption(&secret, keystore, &passphrase, cost, &mut rng)
            .or_fail(Kind::File)?;
        secret
    };
    let client = Client::connect(endpoint).await?;
    let key = identity.public();
    let changed = change(&client, &network, &operator, key, |turn| {
        Operation::Register(registration(
            &network,
            &operator,
            turn,
            &identity,
            &encryption,
        ))
    });
    print(&changed.await?, json)
}

async fn leave(args: &ValidatorLeaveArgs, endpoint: &str, json: bool) -> Result<(), Failure> {
    let network = read_network(&args.genesis)?;
    let passphrase = args.passphrase.open_beside(&args.operator_keystore);
    let passphrase = passphrase.or_fail(Kind::File)?;
    let operator = keys::identity(&args.operator_keystore, &passphrase).or_fail(Kind::File)?;
    let client = Client::connect(endpoint).await?;
    let changed = change(&client, &network, &operator, args.identity, |turn| {
        Operation::Depart(departure(&network, &operator, turn, args.identity))
    });
    print(&changed.await?, json)
}

fn print(changed: &Changed, json: bool) -> Result<(), Failure> {
    output::print(json, changed, |changed| {
        let what = if changed.registered {
            "registered"
        } else {
            "taken out"
        };
        let counts = format!("epoch {} on", changed.epoch);
        let counts = match changed.registered {
            true => counts,
            false => format!(
                "{counts}; keep it running until its shards have turned. It ends by itself then, unless it runs with \
                 --stand-by: stop that one once the next committees certify without it (`quorate epoch status`)"
            ),
        };
        output::list([
            ("validator", changed.validator.clone()),
            (what, format!("at height {}", changed.height)),
            ("counts from", counts),
        ])
    })?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use quorate_rpc::types::v1::{Certificate, Header};

    use super::*;

    #[test]
    fn a_draw_that_has_not_come_at_its_height_lacks_validators() {
        let resting = |due_height, height| {
            let header = Some(Header {
                height: Some(height),
                ..Header::default()
            });
            next_one(&GetBeaconResponse {
                phase: TurnPhase::Resting.into(),
                certificate: Some(Certificate {
                    header,
                    ..Certificate::default()
                }),
                due_height,
                ..GetBeaconResponse::default()
            })
        };
        assert_eq!(
            resting(Some(100), 99),
            "resting; the draw is due at height 100"
        );
        assert!(resting(Some(100), 100).contains("too few validators"));
        assert_eq!(resting(None, 100), "resting");
    }
}
