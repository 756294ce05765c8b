//! `quorate epoch seat`: a member of the next committee signs its word.

use anyhow::{Context, anyhow, ensure};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::{keys, output};
use quorate_dkg::Purpose;
use quorate_files::config::Config;
use quorate_files::keystore::{Keystore, KeystoreError, Passphrase};
use quorate_files::{Audience, Existing, write_file};
use quorate_types::{NextCommittee, RulesNumber};

use super::prepared;
use super::word::{Seat, names, unsigned};
use crate::args::SeatArgs;

const TURNED: &str = "If the committee has changed by itself since, its validator has erased this share and holds a newer one: such turns \
                      take `quorate epoch next`";

/// New members get the chain's state from those who stay, so one honest member must that has it. f may lie, and f more may not
/// have executed the last commit when the others leave. Whoever signs sees to it.
fn require_overlap(next: &NextCommittee, purpose: &Purpose) -> anyhow::Result<()> {
    let Purpose::Reshare { previous } = purpose else {
        // The first committee goes on as it is, with the shares that it has.
        return Ok(());
    };
    let stays = |member: &&quorate_types::Member| previous.index_of(&member.identity).is_some();
    let staying = next.members.iter().filter(stays).count();
    let needed = previous.members.len().saturating_sub(1) / 3 * 2 + 1;
    ensure!(
        staying >= needed,
        "{staying} members of the present committee stay, at least {needed} must: the others get the chain's state from them"
    );
    Ok(())
}

pub(super) fn seat(args: &SeatArgs, json: bool) -> Result<(), Failure> {
    let (next, checked) = unsigned(&args.next)?;
    require_overlap(&next, &checked.transcript.definition.purpose).or_fail(Kind::File)?;
    let passphrase = passphrase(args).or_fail(Kind::File)?;
    let share = keys::share(&args.share_keystore, &passphrase).or_fail(Kind::File);
    let share = share.map_err(|failure| match failure.cause() {
        Some(KeystoreError::Erased { .. }) => failure.advise(TURNED.to_owned()),
        _ => failure,
    })?;
    let key = share.public_key();
    let member = next
        .members
        .iter()
        .position(|member| member.share_key == key);
    let member = member
        .and_then(|member| u16::try_from(member).ok())
        .with_context(|| {
            let (share, transcript) = (&args.share_keystore, &args.next.transcript);
            format!(
                "{} is no share of {}",
                share.display(),
                transcript.display()
            )
        })
        .or_fail(Kind::File)?;
    if let Some(config) = &args.config {
        let share = &args.share_keystore;
        prepared::require(config, &next, member, share, &passphrase)
            .with_context(|| format!("nothing is signed: {}", config.display()))
            .or_fail(Kind::File)?;
    }
    let names = names(&next, args.rules.unwrap_or(RulesNumber::NEWEST));
    let seat = Seat::sign(member, &share, &names);
    let text = serde_json::to_string_pretty(&seat).or_fail(Kind::Other)?;
    Keystore::require_none(&args.out).or_fail(Kind::File)?;
    if quorate_files::seat::lies_at(&args.share_keystore, &args.out) {
        let error = anyhow!(
            "{} is for the validator's consent: give another --out",
            args.out.display()
        );
        return Err(Failure::new(Kind::File, error));
    }
    let consent = quorate_files::seat::write(&args.share_keystore, &names).or_fail(Kind::File)?;
    write_file(
        &args.out,
        text.as_bytes(),
        Audience::Everybody,
        Existing::Replace,
    )
    .or_fail(Kind::File)?;
    output::print(json, &seat, |seat| {
        output::list([
            ("member", seat.member.to_string()),
            ("goes on in", format!("epoch {}", seat.epoch)),
            ("rules", format!("up to {}", seat.highest())),
            ("word", args.out.display().to_string()),
            (
                "configuration",
                match &args.config {
                    Some(config) => format!("{} is ready for the turn", config.display()),
                    None => "not checked: sign with --config before you hand the word on".into(),
                },
            ),
            (
                "consent",
                format!(
                    "by the validator that has this share, or names it as next_share_keystore, from {}; under rules 1 nobody is \
                     asked, and this word cannot be taken back",
                    consent.display()
                ),
            ),
        ])
    })?;
    Ok(())
}

/// As other commands find it, or else as the validator does.
fn passphrase(args: &SeatArgs) -> anyhow::Result<Passphrase> {
    let found = args.passphrase.open_beside(&args.share_keystore);
    Ok(match (found, &args.config) {
        (Err(KeystoreError::NoPassphrase), Some(config)) => {
            Passphrase::locate(Config::read(config)?.passphrase_file.as_deref())?
        }
        (found, _) => found?,
    })
}
