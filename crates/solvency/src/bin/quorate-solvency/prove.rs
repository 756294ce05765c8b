//! `quorate solvency prove`.

use std::time::Instant;

use anyhow::{Context, anyhow};
use quorate_console::beacon::{key_of, read_network};
use quorate_console::bundle::{Verdict, verify_under, vouched};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::notes::Notes;
use quorate_console::trust::unverified;
use quorate_console::{output, tell};
use quorate_files::genesis_file;
use quorate_files::{Audience, Existing, write_file};
use quorate_node::database::{DatabaseError, ExportedState, read_state};
use quorate_solvency::{Holdings, ProveError, SolvencyFile, State};
use quorate_types::{
    AssetId, AssetInfo, Claim, ContentField, Decode, Encode, KeySource, ProofBundle, StateKey,
};

use crate::ProveArgs;
use crate::calls::block_on;
use crate::faster;
use crate::shown::{About, ShownHoldings};

pub(crate) fn run(args: &ProveArgs, json: bool) -> Result<(), Failure> {
    if args.out.exists() {
        let error = anyhow!("{} is there already", args.out.display());
        return Err(Failure::new(Kind::File, error));
    }
    let notes = Notes::new();
    if let Some(hint) = faster::hint() {
        notes.keep(hint);
    }
    let genesis = genesis_file::read(&args.genesis).or_fail(Kind::File)?;
    let asset = args.asset.unwrap_or(genesis.fee_asset);
    let mut told = |what: &'static str, done: u64, all: u64| {
        let (done, all) = (output::grouped(done), output::grouped(all));
        notes.progress(&format!("checking the export: {what} {done} of {all}"));
    };
    let exported = read_state(&genesis, &args.file, &mut told).map_err(failed)?;
    let exported = exported
        .with_context(|| {
            let file = args.file.display();
            format!("{file} has no state: write it with `quorate db export --state`")
        })
        .or_fail(Kind::File)?;
    let certificate = exported.certificate.clone();
    let info = asset_in(&exported, asset)?;
    let count = exported.entries.len();
    let state = State::new(exported.entries, certificate.header.height).map_err(refused)?;
    let claim = Claim::Asset {
        id: asset,
        asset: info,
        siblings: state.siblings(&StateKey::Asset(asset)),
        state: certificate.header.prove(ContentField::State),
    };
    let mut supply = ProofBundle::pinned(&certificate, claim);
    supply.key = match (exported.vouched, &args.beacon) {
        (Some(word), _) => KeySource::Beacon(Box::new(word)),
        (None, Some(beacon)) => {
            let key = key_of(&read_network(&args.genesis)?)?;
            block_on(vouched(beacon, &key, &supply))?
        }
        (None, None) => supply.key,
    };
    let supply = supply.to_bytes();
    let Verdict {
        verified, source, ..
    } = verify_under(&args.genesis, &supply)?;
    let verified = verified.map_err(|error| unverified("supply", error))?;

    let started = Instant::now();
    let parts = state.prove(asset, |done, all| {
        let left = started.elapsed().as_secs() * (all - done) as u64 / done.max(1) as u64;
        let time = if done == 0 {
            String::new()
        } else {
            format!(", some {left} s left")
        };
        if done < all {
            let entries = output::grouped(count as u64);
            notes.note(&format!(
                "proving {entries} entries: part {} of {all}{time}",
                done + 1
            ));
        }
    });
    notes.end();
    let parts = parts.map_err(refused)?;
    let holdings = Holdings {
        asset,
        decimals: info.decimals,
        accounts: parts.iter().map(|part| part.total()).sum(),
        fees: info.fees,
        supply: info.supply,
    };
    let file = SolvencyFile { supply, parts };
    let bytes = file.to_bytes();
    write_file(&args.out, &bytes, Audience::Everybody, Existing::Keep).or_fail(Kind::File)?;
    let about = About {
        file: args.out.display().to_string(),
        bytes: bytes.len(),
        parts: file.parts.len(),
        head: verified.head(),
        state_root: state.root().to_hex(),
        key_source: source,
        not_void: None,
    };
    let shown = ShownHoldings::new(about, &holdings);
    output::print(json, &shown, |shown| shown.text(&holdings))?;
    if !holdings.is_exact() {
        tell!("warning: that is not the supply, and `quorate solvency verify` will say so");
    }
    Ok(())
}

fn failed(error: DatabaseError) -> Failure {
    let kind = match &error {
        DatabaseError::Fault(_) | DatabaseError::File { .. } => Kind::Unverified,
        _ => Kind::File,
    };
    Failure::new(kind, error)
}

fn refused(error: ProveError) -> Failure {
    let kind = match &error {
        ProveError::Outdated { .. } => Kind::Incomplete,
        ProveError::NoAccounts => Kind::File,
        ProveError::Overflow | ProveError::Library(_) => Kind::Other,
    };
    Failure::new(kind, error)
}

/// What the state says of an asset.
fn asset_in(exported: &ExportedState, asset: AssetId) -> Result<AssetInfo, Failure> {
    let mut known = Vec::new();
    for (key, value) in &exported.entries {
        match key {
            StateKey::Asset(id) if *id == asset => {
                return AssetInfo::from_bytes(value).or_fail(Kind::File);
            }
            StateKey::Asset(id) => known.push(id.0),
            _ => {}
        }
    }
    known.sort_unstable();
    let error = if known.is_empty() {
        ProveError::NoAccounts.into()
    } else {
        anyhow!("there is no asset {asset} in this state, only {known:?}")
    };
    Err(Failure::new(Kind::Usage, error))
}
