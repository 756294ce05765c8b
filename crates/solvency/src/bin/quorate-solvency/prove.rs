//! `quorate solvency prove`.

use std::time::Instant;

use anyhow::anyhow;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::notes::Notes;
use quorate_console::{output, tell};
use quorate_files::{Audience, Existing, write_file};
use quorate_node::database::ExportedState;
use quorate_solvency::{Holdings, ProveError, SolvencyFile, State};
use quorate_types::{AssetId, AssetInfo, Claim, ContentField, Decode, Encode, StateKey};

use crate::ProveArgs;
use crate::export::{Proved, refused};
use crate::faster;
use crate::shown::{About, ShownHoldings};

pub(crate) fn run(args: &ProveArgs, json: bool) -> Result<(), Failure> {
    let notes = Notes::new();
    if let Some(hint) = faster::hint() {
        notes.keep(hint);
    }
    let (genesis, exported) = args.export.read(&notes)?;
    let asset = args.asset.unwrap_or(genesis.fee_asset);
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
    let Proved {
        bytes: supply,
        verified,
        source,
    } = args.export.prove(&certificate, exported.vouched, claim)?;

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
    write_file(
        &args.export.out,
        &bytes,
        Audience::Everybody,
        Existing::Keep,
    )
    .or_fail(Kind::File)?;
    let about = About {
        file: args.export.out.display().to_string(),
        bytes: bytes.len(),
        parts: file.parts.len(),
        head: verified.head(),
        state_root: state.root().to_hex(),
        key_source: source,
        not_void: None,
        counted: None,
    };
    let shown = ShownHoldings::new(about, &holdings);
    output::print(json, &shown, |shown| shown.text(&holdings))?;
    if !holdings.is_exact() {
        tell!("warning: that is not the supply, and `quorate solvency verify` will say so");
    }
    Ok(())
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
