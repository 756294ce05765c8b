//! `quorate solvency account`: validators prove accounts of their newest heights only, so whoever has the export proves them of its.

use anyhow::Context;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::notes::Notes;
use quorate_console::output;
use quorate_files::{Audience, Existing, write_file};
use quorate_solvency::State;
use quorate_types::{Account, Claim, ContentField, Decode, StateKey};
use serde::Serialize;

use crate::AccountArgs;
use crate::export::refused;

#[derive(Serialize)]
struct Written {
    file: String,
    account: String,
    height: u64,
    state_root: String,
}

pub(crate) fn run(args: &AccountArgs, json: bool) -> Result<(), Failure> {
    let notes = Notes::new();
    let (_, exported) = args.export.read(&notes)?;
    notes.end();
    let (id, header) = (args.id, &exported.certificate.header);
    let key = StateKey::Account(id);
    let found = exported.entries.iter().find(|(found, _)| *found == key);
    let value = found.map(|(_, value)| value.clone());
    // First, for a market has accounts too, under other keys.
    let state = State::new(exported.entries, header.height).map_err(refused)?;
    let value = value
        .with_context(|| format!("there is no account {id} at height {}", header.height))
        .or_fail(Kind::Usage)?;
    let account = Account::from_bytes(&value).or_fail(Kind::File)?;
    let claim = Claim::Account {
        account,
        siblings: state.siblings(&key),
        state: header.prove(ContentField::State),
    };
    let proved = args
        .export
        .prove(&exported.certificate, exported.vouched, claim)?;
    let out = &args.export.out;
    write_file(out, &proved.bytes, Audience::Everybody, Existing::Keep).or_fail(Kind::File)?;
    let written = Written {
        file: out.display().to_string(),
        account: id.to_hex(),
        height: header.height.0,
        state_root: state.root().to_hex(),
    };
    output::print(json, &written, |written| {
        output::list([
            ("written", written.file.clone()),
            ("account", written.account.clone()),
            ("height", output::grouped(written.height)),
            ("state root", written.state_root.clone()),
        ])
    })?;
    Ok(())
}
