//! `quorate certificate`.

mod file;
mod follow;
mod report;

use std::path::Path;

use anyhow::{Context, anyhow};
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::losses::{Asking, NotVoid, remind};
use quorate_console::time::time_of;
use quorate_console::trust::{GIVEN, Trust};
use quorate_console::{output, tell};
use quorate_files::genesis_file;
use quorate_light::TrustedBeacon;
use quorate_types::{EpochProof, Header, Height, ShardId, ThresholdKey};
use serde::Serialize;

use self::file::{open, verified};
use crate::args::{CertificateCommand, TrustArgs};
use crate::shown::ShownCertificate;

/// What `certificate verify` found.
#[derive(Serialize)]
struct Verified {
    verified: bool,
    chain: String,
    shard: u32,
    height: u64,
    header_hash: String,
    trusted: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    not_void: Option<NotVoid>,
}

/// What a certificate is verified under.
enum Key<'a> {
    Group(ThresholdKey),
    Beacon(&'a TrustedBeacon),
    Genesis(&'a Path),
}

impl Key<'_> {
    /// What verifies a header that comes with this word of a beacon, or with none.
    fn trust(&self, header: &Header, word: Option<&EpochProof>) -> Result<Trust, Failure> {
        let (source, shard) = (GIVEN.to_owned(), header.shard);
        match (self, word) {
            (&Self::Group(key), _) => Trust::new(header.chain, shard, header.epoch, key, source),
            (Self::Genesis(path), _) => {
                let genesis = genesis_file::read(path).or_fail(Kind::File)?;
                Trust::from_genesis(&genesis, format!("the genesis file {}", path.display()))
            }
            (&Self::Beacon(beacon), Some(word)) => Trust::of_word(beacon.clone(), word, source),
            (&Self::Beacon(beacon), None) if shard == ShardId::BEACON => {
                Trust::of_beacon(beacon.clone(), source)
            }
            (Self::Beacon(_), None) => {
                let error = anyhow!(
                    "the certificate has no word of the beacon for its key, as in a shard's first term, and is not verified: give \
                     --genesis FILE of shard {shard} in place of --beacon-key and --chain, or verify a file of \
                     `quorate proof get finality --beacon URL`"
                );
                Err(Failure::new(Kind::Unverified, error))
            }
        }
    }
}

pub(crate) async fn run(
    command: CertificateCommand,
    endpoint: &str,
    json: bool,
) -> Result<(), Failure> {
    match command {
        CertificateCommand::Show { height, trust } => show(height, &trust, endpoint, json).await,
        CertificateCommand::Follow(args) => follow::run(args, endpoint, json).await,
        CertificateCommand::Verify {
            file,
            group_key,
            genesis,
            beacon_key,
            losses,
        } => {
            let beacon = beacon_key.trusted(genesis.as_deref())?;
            let key = (group_key.map(Key::Group))
                .or(beacon.as_ref().map(Key::Beacon))
                .or(genesis.as_deref().map(Key::Genesis));
            verify(&file, key, losses.asking(endpoint), json).await
        }
        CertificateCommand::Report {
            first,
            second,
            genesis,
        } => {
            report::run(
                [open(&first)?.1, open(&second)?.1],
                &genesis,
                endpoint,
                json,
            )
            .await
        }
    }
}

async fn show(
    height: Option<Height>,
    trust: &TrustArgs,
    endpoint: &str,
    json: bool,
) -> Result<(), Failure> {
    let client = Client::connect(endpoint).await?;
    let trust = Trust::establish(trust.genesis.as_deref(), &client).await?;
    let answer = client.certificate(height).await?;
    let verified = trust.verify(Some(&answer))?;
    let (header, found) = (verified.header(), verified.header().height);
    if height.is_some_and(|height| height != found) {
        let error = anyhow!("asked for another height, the endpoint answers with {found}");
        return Err(Failure::new(Kind::Unverified, error));
    }
    let shown = ShownCertificate::of_answer(&answer, &trust.group_key).or_fail(Kind::Endpoint)?;
    output::print(json, &shown, |shown| {
        output::list([
            ("height", header.height.to_string()),
            ("header hash", header.hash().to_hex()),
            ("chain", header.chain.to_hex()),
            (
                "shard, epoch",
                format!("{}, {}", header.shard, header.epoch),
            ),
            ("time", time_of(header.timestamp_ms)),
            (
                "leader",
                format!(
                    "round {}, validator {}",
                    header.leader_round, header.leader_author
                ),
            ),
            (
                "transactions",
                format!(
                    "{} since genesis",
                    output::grouped(header.transactions_total)
                ),
            ),
            ("state root", header.state_root.to_hex()),
            ("receipts root", header.receipts_root.to_hex()),
            ("group key", shown.group_public_key.clone()),
            ("signing bytes", shown.signing_bytes.clone()),
            ("signature", shown.signature.clone()),
            (
                "verified",
                format!("yes; {}", trust.whose_key(shown.vouched.is_some())),
            ),
        ])
    })?;
    Ok(())
}

async fn verify(
    file: &Path,
    key: Option<Key<'_>>,
    asking: Option<Asking<'_>>,
    json: bool,
) -> Result<(), Failure> {
    let (shown, certificate) = open(file)?;
    let header = &certificate.header;
    let key = key.context(
        "give the key to trust: --group-key KEY or --genesis FILE, or --beacon-key KEY with --chain ID",
    );
    let key = key.or_fail(Kind::Usage)?;
    let word = match key {
        // Whoever names the committee's key needs nobody's word for it.
        Key::Group(_) => Ok(None),
        Key::Beacon(_) | Key::Genesis(_) => shown.to_word(),
    };
    let word = word.with_context(|| file.display().to_string());
    let word = word.or_fail(Kind::File)?;
    let trust = key.trust(header, word.as_ref())?;
    let verified = verified(file, &certificate, word.as_ref(), &trust).map_err(|failure| {
        match key {
            Key::Group(_) if shown.vouched.is_some() => failure.advise(
                "Each committee of a shard has a key of its own: --genesis FILE, or --beacon-key KEY with --chain ID, verifies for all."
                    .to_owned(),
            ),
            _ => failure,
        }
    })?;
    let key_used =
        ShownCertificate::new(&certificate, word.as_ref(), &trust.group_key).group_public_key;
    if !shown.group_public_key.eq_ignore_ascii_case(&key_used) {
        let name = file.display();
        tell!(
            "warning: `group_public_key` in {name} is not the key that signed: that is {key_used}"
        );
    }
    let whose = trust.whose_key(word.is_some());
    let mut not_void = None;
    if let Some(asking) = asking {
        // The beacon's genesis verifies certificates of all shards, and the question is about one.
        let of_shard = match key {
            Key::Genesis(path) => &Trust::of_shard(path, header.shard)?,
            Key::Group(_) | Key::Beacon(_) => &trust,
        };
        not_void = Some(asking.ask(of_shard, &header.head()).await?);
    }
    let verdict = Verified {
        verified: true,
        chain: verified.header().chain.to_hex(),
        shard: verified.header().shard.0,
        height: verified.header().height.0,
        header_hash: verified.hash().to_hex(),
        trusted: trust.source,
        not_void,
    };
    let has_beacon = trust.key.beacon().is_some() || shown.vouched.is_some();
    // A beacon's key admits all chains of its network.
    let which = match header.shard {
        _ if !has_beacon => String::new(),
        ShardId::BEACON => " (the beacon)".to_owned(),
        shard => format!(" (shard {shard})"),
    };
    output::print(json, &verdict, |verdict| {
        let not_void = verdict.not_void.as_ref();
        let not_void = not_void.map_or_else(String::new, |it| format!(", not void {}", it.text()));
        format!(
            "height {} of chain {}{which} is final{not_void}; {whose}",
            verdict.height, verdict.chain
        )
    })?;
    if verdict.not_void.is_none() {
        remind(header.shard, has_beacon);
    }
    Ok(())
}
