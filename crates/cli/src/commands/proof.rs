//! `quorate proof`.

mod shown;

use std::path::Path;

use anyhow::{Context, anyhow};
use quorate_console::beacon::{key_of, read_network};
use quorate_console::bundle::{self, KeyArgs, Verdict, verify_under, vouched};
use quorate_console::caught_up::warn_if_behind;
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::losses::{Asking, remind};
use quorate_console::trust::{GIVEN, Trust, unverified};
use quorate_files::{Audience, Existing, FileKind, text, write_file};
use quorate_light::{TrustedBeacon, VerifiedBundle};
use quorate_rpc::ledger::v1::GetProofRequest;
use quorate_rpc::ledger::v1::get_proof_request::Subject;
use quorate_types::{
    Certificate, Claim, CodecError, Decode, Encode, EntryKey, Height, KeySource, ProofBundle,
    Reader, ShardId,
};

use self::shown::print;
use super::account::hint_if_key;
use crate::args::{ProofCommand, ProofGetArgs, ProofSubject};

pub(crate) async fn run(command: ProofCommand, endpoint: &str, json: bool) -> Result<(), Failure> {
    match command {
        ProofCommand::Get(subject) => get(subject, endpoint, json).await,
        ProofCommand::Verify { file, key, losses } => {
            verify(&file, &key, losses.asking(endpoint), json).await
        }
    }
}

async fn get(subject: ProofSubject, endpoint: &str, json: bool) -> Result<(), Failure> {
    let client = Client::connect(endpoint).await?;
    let (args, height, asked) = match subject {
        ProofSubject::Finality { height, get } => (get, height, None),
        ProofSubject::Account { id, height, get } => {
            let id = id.0.to_vec().into();
            (get, height, Some(Subject::AccountId(id)))
        }
        ProofSubject::Receipt { id, get } => {
            let id = id.0.to_vec().into();
            (get, None, Some(Subject::TransactionId(id)))
        }
        ProofSubject::Vault { get } => {
            let key = EntryKey::Ethereum.to_bytes().into();
            (get, None, Some(Subject::EntryKey(key)))
        }
    };
    // Who names neither a height nor a transaction asks for the newest.
    if height.is_none() && !matches!(asked, Some(Subject::TransactionId(_))) {
        warn_if_behind(&client).await?;
    }
    let fetched = fetch(&client, asked, height, &args).await;
    let Fetched {
        bytes,
        verified,
        source,
        has_beacon,
    } = fetched.map_err(|failure| args.beacon_key.doubted(failure))?;
    print(&args.out, bytes, &verified, source, None, json)?;
    if let Claim::NoAccount { id, .. } = verified.claim() {
        hint_if_key(*id);
    }
    remind(verified.head().head().shard, has_beacon);
    Ok(())
}

/// A file that was written.
pub(crate) struct Fetched {
    bytes: usize,
    verified: VerifiedBundle,
    /// For people: whose word the key is.
    source: String,
    /// Whether its chain is known to be of a network with a beacon.
    has_beacon: bool,
}

/// Fetches a proof, verifies it and writes it to a file.
pub(crate) async fn fetch(
    client: &Client,
    asked: Option<Subject>,
    height: Option<Height>,
    args: &ProofGetArgs,
) -> Result<Fetched, Failure> {
    let genesis = args.trust.genesis.as_deref();
    let pinned = args.beacon_key.trusted(genesis)?;
    let request = GetProofRequest {
        subject: asked.clone(),
        height: height.map(|height| height.0),
    };
    let file = client.proof(request).await;
    let mut bytes = file.map_err(|status| client.refused(&status))?;
    let bundle = ProofBundle::from_file(&bytes)
        .context("the endpoint's answer is malformed")
        .or_fail(Kind::Endpoint)?;
    require_about(&bundle.claim, asked.as_ref())?;
    if let KeySource::Pinned { shard, .. } = bundle.key {
        if pinned.is_some() && (args.beacon.is_none() || shard == ShardId::BEACON) {
            return Err(not_vouched(shard));
        }
        if let Some(beacon) = &args.beacon {
            let key = vouched(beacon, &beacon_key(pinned.clone(), genesis)?, &bundle).await?;
            bytes = ProofBundle { key, ..bundle }.to_bytes();
        }
    }
    let Verdict {
        verified,
        source,
        has_beacon,
        ..
    } = match (pinned, genesis) {
        (Some(beacon), _) => Verdict::under(Trust::of_beacon(beacon, GIVEN.into())?, &bytes),
        (None, Some(path)) => verify_under(path, &bytes)?.warned(),
        (None, None) => Verdict::under(Trust::establish(None, client).await?, &bytes),
    };
    let verified = verified.map_err(|error| match genesis {
        // A file does not name its chain, so a mix-up looks like a forgery.
        Some(_) => unverified("proof", error).advise(format!(
            "Unless {source} is of another chain than the endpoint."
        )),
        None => unverified("proof", error),
    })?;
    let found = verified.head().head().height;
    if height.is_some_and(|height| height != found) {
        let error = anyhow!("asked for another height, the endpoint answers with {found}");
        return Err(Failure::new(Kind::Unverified, error));
    }
    write_file(&args.out, &bytes, Audience::Everybody, Existing::Keep).or_fail(Kind::File)?;
    Ok(Fetched {
        bytes: bytes.len(),
        verified,
        source,
        has_beacon,
    })
}

/// What the answer of `--beacon` is verified under.
fn beacon_key(
    pinned: Option<TrustedBeacon>,
    genesis: Option<&Path>,
) -> Result<TrustedBeacon, Failure> {
    match (pinned, genesis) {
        (Some(beacon), _) => Ok(beacon),
        (None, Some(path)) => key_of(&read_network(path)?),
        (None, None) => {
            let error = anyhow!(
                "with --beacon, give the network: --genesis FILE, or --beacon-key KEY with --chain ID"
            );
            Err(Failure::new(Kind::Usage, error))
        }
    }
}

/// Why a file that starts from its committee's key is of no use under a beacon's.
fn not_vouched(shard: ShardId) -> Failure {
    let error = match shard {
        ShardId::BEACON => anyhow!(
            "the endpoint is of a beacon, or of a chain without one, whose files start from its own key: give --endpoint a validator of a shard, or --genesis FILE in place of --beacon-key and --chain"
        ),
        _ => anyhow!(
            "the endpoint has no word of the beacon for the key of shard {shard}, as in a shard's first term: add --beacon URL, a validator of the beacon"
        ),
    };
    Failure::new(Kind::Usage, error)
}

/// A good proof about something else is no answer.
fn require_about(claim: &Claim, asked: Option<&Subject>) -> Result<(), Failure> {
    let (what, is_asked_for) = match (claim, asked) {
        (Claim::Finality { .. }, None) => return Ok(()),
        (Claim::Account { account, .. }, Some(Subject::AccountId(id))) => {
            (format!("account {}", account.id()), account.id().0 == **id)
        }
        (Claim::NoAccount { id: found, .. }, Some(Subject::AccountId(id))) => {
            (format!("account {found}"), found.0 == **id)
        }
        (Claim::Receipt { receipt, .. }, Some(Subject::TransactionId(id))) => {
            let found = receipt.transaction;
            (format!("transaction {found}"), found.0 == **id)
        }
        (Claim::Entry { key: found, .. }, Some(Subject::EntryKey(key))) => {
            ("another entry".to_owned(), found.to_bytes() == **key)
        }
        _ => ("something else".to_owned(), false),
    };
    if is_asked_for {
        return Ok(());
    }
    let error = anyhow!("the endpoint answers with a proof about {what}");
    Err(Failure::new(Kind::Unverified, error))
}

async fn verify(
    file: &Path,
    key: &KeyArgs,
    asking: Option<Asking<'_>>,
    json: bool,
) -> Result<(), Failure> {
    let bytes = std::fs::read(file)
        .with_context(|| format!("cannot read {}", file.display()))
        .or_fail(Kind::File)?;
    let bundle = ProofBundle::from_file(&bytes)
        .map_err(|error| no_proof(file, &bytes, error))
        .or_fail(Kind::File)?;
    let Verdict {
        verified,
        source,
        has_beacon,
        ..
    } = bundle::verify(&bytes, &bundle, key)?.warned();
    let verified = verified
        .with_context(|| {
            let file = file.display();
            format!("{file} does not verify with the key of {source}: it is forged or damaged, or of another chain")
        })
        .or_fail(Kind::Unverified)?;
    let head = verified.head().head();
    if let Some(asking) = asking {
        let trust = key.trust(&bundle)?;
        let not_void = Some(asking.ask(&trust, head).await?);
        return print(file, bytes.len(), &verified, source, not_void, json);
    }
    print(file, bytes.len(), &verified, source, None, json)?;
    remind(head.shard, has_beacon);
    Ok(())
}

/// Says what a file is instead of a proof.
fn no_proof(file: &Path, bytes: &[u8], error: CodecError) -> anyhow::Error {
    if FileKind::of(bytes) == Some(FileKind::Certificate) {
        let name = file.display();
        return anyhow!("{name} is a certificate: `quorate certificate verify` checks it");
    }
    FileKind::Proof.refusal(bytes, file, of_no_kind(file, bytes, error))
}

/// The same for what [`FileKind`] cannot tell.
fn of_no_kind(file: &Path, bytes: &[u8], error: CodecError) -> anyhow::Error {
    let name = file.display();
    if bytes.is_empty() {
        return anyhow!("{name} is empty: get it again");
    }
    if text(bytes).is_ok_and(|text| text.trim_start().starts_with('{')) {
        return anyhow!(
            "{name} looks like JSON: a proof is the file that `quorate proof get` writes to --out"
        );
    }
    if Certificate::from_bytes(bytes).is_ok() {
        return anyhow!(
            "{name} has a certificate's `canonical` bytes, and is no proof: `quorate proof get finality --height HEIGHT` writes one"
        );
    }
    // Behind its version and a length it has the `.proof` file of a supply.
    let mut reader = Reader::new(bytes.get(2..).unwrap_or_default());
    let supply = reader
        .count("supply", u32::MAX)
        .and_then(|length| reader.take(length));
    if supply.is_ok_and(|supply| ProofBundle::from_file(supply).is_ok()) {
        return anyhow!("{name} is a proof of solvency: `quorate solvency verify` checks it");
    }
    if matches!(error, CodecError::Truncated { .. }) {
        let length = bytes.len();
        return anyhow!("{name} is cut off at byte {length}, or damaged: get it again");
    }
    anyhow!(error).context(format!(
        "{name} is damaged, or no file of `quorate proof get`"
    ))
}
