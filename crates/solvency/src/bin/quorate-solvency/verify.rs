//! `quorate solvency verify`.

use anyhow::{Context, anyhow};
use quorate_console::bundle;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::losses::remind;
use quorate_console::output;
use quorate_solvency::{Holdings, SolvencyFile, check};
use quorate_types::{Decode, Hash32, ProofBundle};

use crate::VerifyArgs;
use crate::calls::block_on;
use crate::shown::{About, ShownHoldings};

/// Most bytes of a file that are read: a thousand parts.
const FILE_BYTES_MAX: u64 = 2 << 30;

pub(crate) fn run(args: &VerifyArgs, json: bool) -> Result<(), Failure> {
    let (file, key) = (&args.file, &args.key);
    let unreadable = || format!("cannot read {}", file.display());
    let length = std::fs::metadata(file)
        .with_context(unreadable)
        .or_fail(Kind::File)?;
    if length.len() > FILE_BYTES_MAX {
        let error = anyhow!("{} is far too long for a proof", file.display());
        return Err(Failure::new(Kind::File, error));
    }
    let bytes = std::fs::read(file)
        .with_context(unreadable)
        .or_fail(Kind::File)?;
    let no_file = || format!("{} is no file of `quorate solvency prove`", file.display());
    let found = SolvencyFile::from_bytes(&bytes)
        .with_context(no_file)
        .or_fail(Kind::File)?;
    let supply = ProofBundle::from_file(&found.supply)
        .with_context(no_file)
        .or_fail(Kind::File)?;
    let bundle::Verdict {
        verified,
        source,
        has_beacon,
    } = bundle::verify(&found.supply, &supply, key)?;
    let verified = verified
        .with_context(|| {
            let file = file.display();
            format!("the supply in {file} is not certified: the file is forged or damaged, or of another chain")
        })
        .or_fail(Kind::Unverified)?;
    // The library says why it panics where nobody can do anything about it.
    let told = std::panic::take_hook();
    std::panic::set_hook(Box::new(|_| ()));
    let holdings = check(&found.parts, &verified);
    std::panic::set_hook(told);
    let holdings = holdings
        .with_context(|| format!("{} proves nothing", file.display()))
        .or_fail(Kind::Unverified)?;
    let head = verified.head().head();
    let asking = args.losses.asking(&args.endpoint);
    // Atoms that were made are the worse news, and no validator that is away shall hide it.
    let not_void = match &asking {
        Some(asking) if holdings.is_exact() => {
            let trust = key.trust(&supply)?;
            Some(block_on(asking.ask(&trust, (head.epoch, head.height)))?)
        }
        _ => None,
    };
    let about = About {
        file: file.display().to_string(),
        bytes: bytes.len(),
        parts: found.parts.len(),
        head: verified.head(),
        state_root: verified.state_root().unwrap_or(Hash32::ZERO).to_hex(),
        key_source: source,
        not_void,
    };
    let shown = ShownHoldings::new(about, &holdings);
    output::print(json, &shown, |shown| shown.text(&holdings))?;
    require_exact(&holdings)?;
    if asking.is_none() {
        remind(head.shard, has_beacon);
    }
    Ok(())
}

/// Whatever is proved, accounts and fees must be the supply.
pub(crate) fn require_exact(holdings: &Holdings) -> Result<(), Failure> {
    if holdings.is_exact() {
        return Ok(());
    }
    let Holdings {
        accounts,
        fees,
        supply,
        ..
    } = holdings;
    let Some(should) = supply.checked_sub(*fees) else {
        let error = anyhow!("proved, and not the supply: the fees alone are more than there is");
        return Err(Failure::new(Kind::Unbalanced, error));
    };
    let (difference, what) = if *accounts > should {
        (accounts - should, "more")
    } else {
        (should - accounts, "fewer")
    };
    let error = anyhow!(
        "proved, and not the supply: the accounts hold {} atoms {what} than there are",
        output::grouped(difference)
    );
    Err(Failure::new(Kind::Unbalanced, error))
}
