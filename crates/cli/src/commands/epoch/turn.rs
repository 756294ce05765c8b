//! `quorate epoch turn`: combines members' words, and hands the chain over.

use std::cmp::Ordering;
use std::path::PathBuf;

use anyhow::{Context, anyhow};
use quorate_console::client::Client;
use quorate_console::epoch::{Rules, hand_over, look, rules};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::output::{self, listed};
use quorate_console::tell;
use quorate_console::trust::Trust;
use quorate_crypto::CombineError;
use quorate_dkg::Purpose;
use quorate_files::genesis_file;
use quorate_types::{Epoch, Member, NextCommittee, RulesNumber, Signature, ValidatorIndex};
use serde::Serialize;

use super::word::{Seat, unsigned};
use crate::args::TurnArgs;

#[derive(Serialize)]
struct Turned {
    epoch: u64,
    after_height: u64,
    members: usize,
    /// The rules that it goes on under.
    rules: u16,
    /// Members that have signed for these and no later ones, where others have.
    held_back_by: Vec<u16>,
}

pub(super) async fn turn(args: &TurnArgs, endpoint: &str, json: bool) -> Result<(), Failure> {
    let (mut next, checked) = unsigned(&args.next)?;
    let seats = read(&args.seats, next.epoch)?;
    let genesis = genesis_file::read(&args.next.genesis).or_fail(Kind::File)?;
    let client = Client::connect(endpoint).await?;
    let trust = Trust::from_genesis(&genesis, args.next.genesis.display().to_string())?;
    let (term, _) = look(&client, &trust).await?;
    let Rules {
        number: present,
        members: programs,
    } = rules(&client, &trust).await?;
    let sits = term
        .as_ref()
        .map_or(genesis.epoch, |term| term.committee.epoch());
    // Whoever runs a turn again is refused in many words, none of which says that it is done.
    let told = |failure: Failure| match sits.0.saturating_add(1).cmp(&args.next.epoch) {
        Ordering::Greater => {
            failure.context(format!("epoch {sits} sits already, under rules {present}"))
        }
        Ordering::Less => failure
            .context(format!("epoch {sits} sits"))
            .advise(format!(
                "Unless this validator is behind, members must sign again, with --epoch {}",
                sits.0 + 1
            )),
        Ordering::Equal => failure,
    };
    if let Some(term) = &term
        && !matches!(
            checked.transcript.definition.purpose,
            Purpose::Reshare { .. }
        )
        && term.committee.members() != next.members
    {
        let error = anyhow!(
            "{} is about the chain's first committee, which sits no more: take the transcript of the last resharing",
            args.next.transcript.display()
        );
        return Err(told(Failure::new(Kind::File, error)));
    }
    next.rules = lowest(&seats, present)?.min(args.rules.unwrap_or(RulesNumber::NEWEST));
    // It would say that it cannot read the turn, after a beacon has taken it.
    if programs.is_empty() && next.rules > present {
        let error = anyhow!(
            "the program at {endpoint} knows no rules {}: upgrade it before this turn",
            next.rules
        );
        return Err(Failure::new(Kind::Incomplete, error));
    }
    let shares = seats.iter().filter_map(|seat| seat.share(next.rules));
    let shares: Vec<(ValidatorIndex, Signature)> = shares.collect();
    let message = next.signing_bytes();
    let combined = checked.verified.public().combine(&message, &shares);
    let has_bad = matches!(&combined, Err(CombineError::NotEnough { bad, .. }) if !bad.is_empty());
    let combined = combined
        .context("the next committee's members have not said enough: give --seat for each of a quorum of them")
        .or_fail(Kind::Incomplete)
        .map_err(|failure| match has_bad {
            true => failure.advise("Words count only with the --transcript and --genesis that `epoch seat` was given.".into()),
            false => failure,
        })?;
    next.signature = combined.signature;

    let beacon = args.beacon.as_deref();
    let committee = hand_over(endpoint, &genesis, &next, beacon).await;
    let committee = committee.map_err(told)?;
    let sitting = term
        .as_ref()
        .map_or(&genesis.members[..], |term| term.committee.members());
    let behind = left_behind(sitting, &programs, &next);
    if !behind.is_empty() {
        tell!(
            "warning: the programs of members {} know no rules {}: these validators end now, and go on once they are upgraded",
            listed(&behind),
            next.rules
        );
    }
    let newest = seats.iter().map(Seat::highest).max();
    let holds_back = |seat: &&Seat| seat.highest() == next.rules && newest > Some(next.rules);
    let holding = seats.iter().filter(holds_back).map(|seat| seat.member);
    let turned = Turned {
        epoch: committee.epoch().0,
        after_height: committee.start().height.0,
        members: committee.members().len(),
        rules: next.rules.max(present).0,
        held_back_by: holding.collect(),
    };
    output::print(json, &turned, |turned| {
        output::list([
            ("epoch", turned.epoch.to_string()),
            (
                "committee",
                format!(
                    "{} members, after height {}",
                    turned.members, turned.after_height
                ),
            ),
            (
                "rules",
                match &turned.held_back_by[..] {
                    [] => turned.rules.to_string(),
                    members => format!(
                        "{}; members {} have signed for no later ones",
                        turned.rules,
                        listed(members)
                    ),
                },
            ),
        ])
    })?;
    Ok(())
}

/// The words in these files, each once.
fn read(paths: &[PathBuf], epoch: Epoch) -> Result<Vec<Seat>, Failure> {
    let mut seats: Vec<(&PathBuf, Seat)> = Vec::new();
    for path in paths {
        let seat = Seat::read(path).or_fail(Kind::File)?;
        if seat.epoch != epoch.0 {
            let (path, found) = (path.display(), seat.epoch);
            let error = anyhow!("{path} is about epoch {found}, not {epoch}");
            return Err(Failure::new(Kind::File, error));
        }
        match seats.iter().find(|(_, known)| known.member == seat.member) {
            None => seats.push((path, seat)),
            Some((_, known)) if *known == seat => {}
            Some((first, _)) => {
                let (first, second, member) = (first.display(), path.display(), seat.member);
                let error = anyhow!(
                    "{first} and {second} are two words of member {member}: give the one that it signed last"
                );
                return Err(Failure::new(Kind::Incomplete, error));
            }
        }
    }
    Ok(seats.into_iter().map(|(_, seat)| seat).collect())
}

/// The places in the next committee of those who sit, and whose `programs` do not know its rules.
fn left_behind(
    sitting: &[Member],
    programs: &[Option<RulesNumber>],
    next: &NextCommittee,
) -> Vec<u16> {
    let lags = |member: &Member| {
        let known = sitting
            .iter()
            .zip(programs)
            .find(|(sits, _)| sits.identity == member.identity);
        known.is_some_and(|(_, known)| known.is_some_and(|known| known < next.rules))
    };
    let members = next.members.iter().zip(0..);
    members
        .filter(|(member, _)| lags(member))
        .map(|(_, place)| place)
        .collect()
}

/// The highest rules that all who have signed can go on under.
fn lowest(seats: &[Seat], present: RulesNumber) -> Result<RulesNumber, Failure> {
    let behind = seats.iter().filter(|seat| seat.highest() < present);
    let behind: Vec<u16> = behind.map(|seat| seat.member).collect();
    if !behind.is_empty() {
        let error = anyhow!(
            "the chain lives under rules {present}, which members {} have not signed for: upgrade their programs, and let them sign \
             again",
            listed(&behind)
        );
        return Err(Failure::new(Kind::Incomplete, error));
    }
    let lowest = seats.iter().map(Seat::highest).min();
    Ok(lowest.unwrap_or(RulesNumber::FIRST))
}
