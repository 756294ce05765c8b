//! `quorate solvency verify`.

use std::path::Path;

use anyhow::{Context, anyhow};
use quorate_console::bundle::{self, KeyArgs};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::losses::remind;
use quorate_console::output;
use quorate_files::FileKind;
use quorate_light::VerifiedBundle;
use quorate_solvency::{Holdings, SolvencyFile, check};
use quorate_types::{AssetId, Claim, CodecError, Decode, Hash32, ProofBundle};

use crate::VerifyArgs;
use crate::calls::block_on;
use crate::shown::{About, Counted, ShownHoldings};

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
    let found = SolvencyFile::from_bytes(&bytes).map_err(|error| match error {
        _ if ProofBundle::from_file(&bytes).is_ok() => anyhow!(
            "{} is a .proof file: `quorate proof verify` checks it, and --account takes one here",
            file.display()
        ),
        error => {
            let error = match error {
                CodecError::Truncated { .. } => {
                    anyhow!("{} is cut off, or damaged: get it again", file.display())
                }
                error => anyhow!(error).context(no_file()),
            };
            FileKind::Solvency.refusal(&bytes, file, error)
        }
    });
    let found = found.or_fail(Kind::File)?;
    let supply = ProofBundle::from_file(&found.supply)
        .with_context(no_file)
        .or_fail(Kind::File)?;
    let bundle::Verdict {
        verified,
        source,
        has_beacon,
        ..
    } = bundle::verify(&found.supply, &supply, key)?.warned();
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
    let account = args.account.as_deref();
    let counted = account.map(|path| counted(path, key, &verified, holdings.asset));
    let counted = counted.transpose()?;
    let head = verified.head().head();
    let asking = args.losses.asking(&args.endpoint);
    // Atoms that were made are the worse news, and no validator that is away shall hide it.
    let not_void = match &asking {
        Some(asking) if holdings.is_exact() => {
            let trust = key.trust(&supply)?;
            Some(block_on(asking.ask(&trust, head))?)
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
        counted,
    };
    let shown = ShownHoldings::new(about, &holdings);
    output::print(json, &shown, |shown| shown.text(&holdings))?;
    require_exact(&holdings)?;
    if asking.is_none() {
        remind(head.shard, has_beacon);
    }
    Ok(())
}

/// What the account of a `.proof` file adds to the sum, if it stands in the same state as the supply.
fn counted(
    path: &Path,
    key: &KeyArgs,
    supply: &VerifiedBundle,
    asset: AssetId,
) -> Result<Counted, Failure> {
    let name = path.display();
    let bytes = std::fs::read(path)
        .with_context(|| format!("cannot read {name}"))
        .or_fail(Kind::File)?;
    let bundle = ProofBundle::from_file(&bytes)
        .with_context(|| format!("{name} is damaged, or no .proof file"))
        .or_fail(Kind::File)?;
    let verified = bundle::verify(&bytes, &bundle, key)?.verified;
    let verified = verified
        .with_context(|| format!("{name} is forged or damaged, or of another chain"))
        .or_fail(Kind::Unverified)?;
    let Claim::Account { account, .. } = verified.claim() else {
        let error = anyhow!("{name} proves no account");
        return Err(Failure::new(Kind::File, error));
    };
    // The header's hash covers chain, shard, height and root.
    if verified.head().hash() != supply.head().hash() {
        let [own, proved] = [&verified, supply].map(|it| it.head().head());
        let error = anyhow!(
            "{name} is of another state: of height {} of shard {}, and the sum of height {} of shard {}",
            own.height,
            own.shard,
            proved.height,
            proved.shard
        );
        let advice = "Whoever made the proof writes the right file: quorate solvency account EXPORT ACCOUNT --out FILE";
        return Err(Failure::new(Kind::Unverified, error).advise(advice.to_owned()));
    }
    let held = account.held.get(&asset).copied().unwrap_or(0);
    Ok(Counted {
        account: account.id().to_hex(),
        // The proved sum has both, and is in range.
        atoms: account.free_of(asset).saturating_add(held).to_string(),
    })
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
