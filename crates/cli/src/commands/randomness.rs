//! `quorate randomness`.

use std::path::Path;

use anyhow::{Context, anyhow, ensure};
use quorate_console::client::{Client, array};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::time::date_of;
use quorate_console::trust::{GIVEN, Trust};
use quorate_console::{output, tell};
use quorate_files::{FileKind, genesis_file, read_text};
use quorate_light::verify_message;
use quorate_node::time::unix_millis;
use quorate_types::{RandomRound, Rounds, Signature, ThresholdKey};
use serde::{Deserialize, Serialize};

use crate::args::{RandomnessCommand, TrustArgs};

/// A round as drand's servers write it: it may have more fields.
#[derive(Deserialize, Serialize)]
struct ShownRound {
    round: u64,
    /// Version 2 of their API leaves it out.
    randomness: Option<String>,
    signature: String,
}

/// What `randomness verify` found.
#[derive(Serialize)]
struct VerifiedRound {
    verified: bool,
    round: u64,
    randomness: String,
    trusted: String,
}

impl ShownRound {
    fn new(round: RandomRound, signature: &Signature) -> Self {
        Self {
            round: round.0,
            randomness: Some(signature.randomness().to_hex()),
            signature: signature.to_hex(),
        }
    }

    /// Checks it under a key, and gives its randomness.
    fn verify(&self, key: &ThresholdKey) -> anyhow::Result<String> {
        let signature = Signature::from_hex(&self.signature);
        let signature = signature.context("the signature has not 96 hexadecimal digits")?;
        let message = RandomRound(self.round).signing_bytes();
        verify_message(key, &message, &signature).context("the signature is not this key's")?;
        let (randomness, stated) = (signature.randomness().to_hex(), self.randomness.as_ref());
        ensure!(
            stated.is_none_or(|stated| stated.eq_ignore_ascii_case(&randomness)),
            "the randomness is not that of the signature"
        );
        Ok(randomness)
    }
}

pub(crate) async fn run(
    command: RandomnessCommand,
    endpoint: &str,
    json: bool,
) -> Result<(), Failure> {
    match command {
        RandomnessCommand::Show { round, trust } => show(round, &trust, endpoint, json).await,
        RandomnessCommand::Verify {
            file,
            group_key,
            genesis,
        } => verify(&file, group_key, genesis.as_deref(), json),
    }
}

/// The key that signs rounds, whose word it is, and when they are due. A shard that has none of its own has its beacon's key alone.
fn key_in(path: &Path) -> Result<(ThresholdKey, String, Option<Rounds>), Failure> {
    let genesis = genesis_file::read(path).or_fail(Kind::File)?;
    let file = format!("the genesis file {}", path.display());
    let beacon = genesis.network.and_then(|network| network.beacon);
    Ok(match beacon.filter(|_| genesis.rounds.is_none()) {
        Some(beacon) => (beacon.group_key, format!("the beacon in {file}"), None),
        None => (genesis.group_key, file, genesis.rounds),
    })
}

async fn show(
    round: Option<RandomRound>,
    trust: &TrustArgs,
    endpoint: &str,
    json: bool,
) -> Result<(), Failure> {
    let client = Client::connect(endpoint).await?;
    let (key, source, rounds) = match &trust.genesis {
        Some(path) => key_in(path)?,
        None => {
            let trust = Trust::establish(None, &client).await?;
            (trust.group_key, trust.source, None)
        }
    };
    let answer = client.randomness(round).await;
    let answer = answer.map_err(|failure| match rounds.zip(round) {
        Some((rounds, round)) => failure.advise(format!(
            "Round {round} is due at {}; by this clock it is time for round {}.",
            date_of(rounds.time_of(round)),
            rounds.due_at(unix_millis())
        )),
        None => failure,
    })?;
    let found = RandomRound(answer.round);
    let signature = array(&answer.signature, "signature").or_fail(Kind::Endpoint)?;
    let shown = ShownRound::new(found, &Signature(signature));
    if round.is_some_and(|round| round != found) {
        let error = anyhow!("asked for another round, the endpoint answers with {found}");
        return Err(Failure::new(Kind::Unverified, error));
    }
    let randomness = shown
        .verify(&key)
        .with_context(|| {
            format!("the round does not verify under the key of {source}: the endpoint is of another chain, or lies")
        })
        .or_fail(Kind::Unverified)?;
    let due = rounds.map(|rounds| rounds.due_at(unix_millis()));
    // One round may be in the making.
    if let Some(due) = due.filter(|due| round.is_none() && found.next() < *due) {
        tell!(
            "warning: by this clock it is time for round {due}: the chain is late, or the endpoint keeps newer rounds back"
        );
    }
    if json && trust.genesis.is_none() {
        tell!("the group key is that of {source}");
    }
    output::print(json, &shown, |shown| {
        let due = rounds.map(|rounds| ("due", date_of(rounds.time_of(found))));
        let mut rows = vec![
            ("round", shown.round.to_string()),
            ("randomness", randomness),
            ("signature", shown.signature.clone()),
            (
                "verified",
                format!("yes; the group key is that of {source}"),
            ),
        ];
        rows.extend(due);
        output::list(rows)
    })?;
    Ok(())
}

fn verify(
    file: &Path,
    group_key: Option<ThresholdKey>,
    genesis: Option<&Path>,
    json: bool,
) -> Result<(), Failure> {
    let text = read_text(file)
        .with_context(|| format!("cannot read {}", file.display()))
        .or_fail(Kind::File)?;
    let shown: ShownRound = serde_json::from_str(&text)
        .with_context(|| format!("{} is no round of randomness", file.display()))
        .map_err(|error| FileKind::Round.refusal(text.as_bytes(), file, error))
        .or_fail(Kind::File)?;
    let (key, trusted, _) = match (group_key, genesis) {
        (Some(key), _) => (key, GIVEN.to_owned(), None),
        (None, Some(path)) => key_in(path)?,
        (None, None) => {
            let error = anyhow!("give the group key to trust: --group-key KEY or --genesis FILE");
            return Err(Failure::new(Kind::Usage, error));
        }
    };
    let randomness = shown
        .verify(&key)
        .with_context(|| {
            format!(
                "{} does not verify under the key of {trusted}",
                file.display()
            )
        })
        .or_fail(Kind::Unverified)?;
    let verdict = VerifiedRound {
        verified: true,
        round: shown.round,
        randomness,
        trusted,
    };
    output::print(json, &verdict, |verdict| {
        format!(
            "round {} is {}; the group key is that of {}",
            verdict.round, verdict.randomness, verdict.trusted
        )
    })?;
    Ok(())
}
