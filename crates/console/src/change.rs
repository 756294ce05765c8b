//! A committee that changes by itself: who names whom, and what it waits for.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::anyhow;
use quorate_crypto::IdentitySecret;
use quorate_ledger::duties::record::{Ceremony, Progress};
use quorate_rpc::ledger::v1::GetTermRequest;
use quorate_rpc::submit::v1::{SubmitTransactionRequest, WaitFor};
use quorate_rpc::{ErrorReason, reason_of, rejection_of};
use quorate_types::limits::{COMMITTEE_MAX, COMMITTEE_MIN};
use quorate_types::{
    ChainId, Committee, Decode, DomainTag, Duty, Encode, Epoch, Genesis, IdentityKey,
    IdentitySignature, RejectCode, Seats,
};
use tokio::time::Instant;
use tonic::Status;

use crate::client::{Client, DEADLINE, within};
use crate::epoch::look;
use crate::failure::{Failure, Kind, OrFail};
use crate::trust::Trust;

/// Pause between two looks at whether a word was ordered.
const LOOK_EVERY: Duration = Duration::from_millis(250);

/// How long a change may take that nobody holds up.
const PATIENCE: Duration = Duration::from_secs(120);

/// How long an honest validator may tell of one committee and prove another, at a turn.
const TURNING: Duration = Duration::from_secs(2);

/// How far ahead of the clock a member's last word may be numbered, in milliseconds.
const AHEAD_MAX: u64 = 60_000;

/// How far the change is, by the endpoint's word. None where the committee does not change by itself: the chain lives under the first
/// rules, or the endpoint's program is as old as they are.
pub async fn progress(client: &Client) -> Result<Option<Progress>, Failure> {
    let asked = within(GetTermRequest {}, DEADLINE);
    let answer = client.ledger().get_term(asked).await;
    let answer = answer
        .map_err(|status| client.refused(&status))?
        .into_inner();
    match &answer.change[..] {
        [] => Ok(None),
        bytes => Progress::from_bytes(bytes)
            .map(Some)
            .or_fail(Kind::Endpoint),
    }
}

/// As [`progress`], for whoever signs by it: who sits, and in which epoch, is what a term proves. Before the first turn it is what the
/// genesis says, if there is one. A term that is over gives a word that the chain refuses.
pub async fn proved_progress(
    client: &Client,
    trust: &Trust,
    genesis: Option<&Genesis>,
) -> Result<Option<Progress>, Failure> {
    let start = Instant::now();
    loop {
        let told = match progress(client).await? {
            Some(told) if !told.is_drawn => told,
            // Members have no say.
            other => return Ok(other),
        };
        let (term, _) = look(client, trust).await?;
        let (epoch, members) = match (&term, genesis) {
            (Some(term), _) => (term.committee.epoch(), term.committee.members()),
            (None, Some(genesis)) => (genesis.epoch, &genesis.members[..]),
            (None, None) => return Ok(Some(told)),
        };
        let sitting = told.sitting.iter().map(|sitter| sitter.identity);
        let members = members.iter().map(|member| member.identity);
        if epoch.0.checked_add(1) == Some(told.epoch.0) && sitting.eq(members) {
            return Ok(Some(told));
        }
        if start.elapsed() > TURNING {
            let error = anyhow!(
                "nothing is signed: the endpoint tells of another committee than it proves, that of epoch {epoch}. Ask your own validator"
            );
            return Err(Failure::new(Kind::Unverified, error));
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

/// Says as a sitting member who sits next, and waits until that is ordered.
pub async fn name(
    client: &Client,
    chain: ChainId,
    before: &Progress,
    identity: &IdentitySecret,
    seats: Vec<IdentityKey>,
) -> Result<Progress, Failure> {
    let (by, size) = (identity.public(), seats.len());
    let known = |progress: &Progress| {
        let mut sitting = progress.sitting.iter();
        let own = sitting.find(|sitter| sitter.identity == by)?;
        own.named.as_ref().map(|named| named.sequence)
    };
    let now = SystemTime::now().duration_since(UNIX_EPOCH);
    let now = now.map_or(0, |since| {
        u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
    });
    let mut word = Seats {
        chain,
        epoch: before.epoch,
        sequence: sequence_after(known(before), now)?,
        by,
        seats,
        quorum: None,
        signature: IdentitySignature([0; IdentitySignature::LENGTH]),
    };
    word.signature = identity.sign(DomainTag::Seats, &word.signed_bytes());
    let sequence = word.sequence;
    let request = SubmitTransactionRequest {
        transaction: Duty::Seats(word).to_bytes().into(),
        wait: WaitFor::Unspecified.into(),
    };
    let start = Instant::now();
    let mut service = client.submit();
    loop {
        let submitted = within(request.clone(), DEADLINE);
        let submitted = service.submit_transaction(submitted).await;
        let refused = submitted.as_ref().err();
        if let Some(reason) = refused.and_then(|status| hopeless(status, &by, size)) {
            return Err(Failure::new(Kind::Rejected, anyhow!(reason)));
        }
        let found = progress(client).await?;
        match found {
            Some(found) if found.epoch > before.epoch || known(&found) >= Some(sequence) => {
                return Ok(found);
            }
            _ if start.elapsed() > DEADLINE => {
                return Err(not_ordered(client, submitted.err()));
            }
            _ => tokio::time::sleep(LOOK_EVERY).await,
        }
    }
}

/// The failure for a word that is not ordered in time, and how it was last refused, if it was.
fn not_ordered(client: &Client, refused: Option<Status>) -> Failure {
    let story = match refused {
        None => "the committee has not ordered it",
        // A validator takes one word of a member at a time.
        Some(status) if reason_of(&status) == Some(ErrorReason::PoolFull) => {
            "it is not taken: an earlier word of this member waits there, or too much else does, and has not been ordered"
        }
        Some(status) => return client.refused(&status),
    };
    let error = anyhow!("{story} in {DEADLINE:?}");
    let advice = "Does the chain stand? `quorate status` says what a validator waits for.";
    Failure::new(Kind::Incomplete, error).advise(advice.to_owned())
}

/// The number of a member's next word. An endpoint must not talk it into one that outranks what it says later.
fn sequence_after(known: Option<u64>, now: u64) -> Result<u64, Failure> {
    let next = known.map_or(0, |known| known.saturating_add(1));
    let ahead = next.saturating_sub(now);
    if ahead > AHEAD_MAX {
        let error = anyhow!(
            "nothing is signed: the endpoint says that this member's last word is {} s ahead of this clock. Set the clock, or ask your \
             own validator",
            ahead / 1_000
        );
        return Err(Failure::new(Kind::Endpoint, error));
    }
    Ok(next.max(now))
}

/// Why a word for so many seats is refused, where it would be as long as this committee sits.
fn hopeless(status: &Status, by: &IdentityKey, size: usize) -> Option<String> {
    let sizes = usize::from(COMMITTEE_MIN)..=usize::from(COMMITTEE_MAX);
    match rejection_of(status)? {
        RejectCode::NoValidator => Some(format!(
            "{by} does not sit, and only members say who sits next: --identity-keystore takes a member's identity"
        )),
        RejectCode::BadEncoding if !sizes.contains(&size) => Some(format!(
            "the next committee would have {size} members, and a committee has {COMMITTEE_MIN} at least and {COMMITTEE_MAX} at \
             most: let one --join for each that leaves"
        )),
        RejectCode::TooFewStay => Some(
            "too few members would stay: they must be 2f + 1 of this committee, and a quorum of the next. Let fewer join and leave \
             in one turn: of four members, change one at a time"
                .to_owned(),
        ),
        _ => None,
    }
}

/// Waits until a committee of this epoch or a later one sits. Validators start again at the turn, so that calls may fail.
pub async fn turned(endpoint: &str, trust: &Trust, epoch: Epoch) -> Result<Committee, Failure> {
    let start = Instant::now();
    loop {
        let found = match Client::connect(endpoint).await {
            Ok(client) => match look(&client, trust).await {
                Ok((term, _)) => Ok((term, progress(&client).await.ok().flatten())),
                Err(error) => Err(error),
            },
            Err(error) => Err(error),
        };
        match found {
            Ok((Some(term), _)) if term.committee.epoch() >= epoch => return Ok(term.committee),
            Err(error) if start.elapsed() > PATIENCE => return Err(error),
            Ok((_, progress)) if start.elapsed() > PATIENCE => {
                let waits = progress.as_ref().and_then(waits);
                let story = waits.map_or_else(String::new, |(story, _)| format!(": {story}"));
                let error = anyhow!("epoch {epoch} has not begun in {PATIENCE:?}{story}");
                return Err(Failure::new(Kind::Incomplete, error));
            }
            _ => tokio::time::sleep(LOOK_EVERY).await,
        }
    }
}

/// Whom most of those members name who name somebody.
#[must_use]
pub fn favourite(progress: &Progress) -> Option<(&[IdentityKey], usize)> {
    let named = progress
        .sitting
        .iter()
        .filter_map(|sitter| sitter.named.as_ref());
    let named: Vec<&[IdentityKey]> = named
        .map(|named| &named.seats[..])
        .filter(|seats| !seats.is_empty())
        .collect();
    let count = |seats: &[IdentityKey]| named.iter().filter(|other| **other == seats).count();
    named
        .iter()
        .map(|seats| (*seats, count(seats)))
        .max_by_key(|(_, count)| *count)
}

/// What the change waits for, and of whom; nothing if nobody wants one.
#[must_use]
pub fn waits(progress: &Progress) -> Option<(String, Vec<IdentityKey>)> {
    if let Some(ceremony) = &progress.ceremony {
        return Some(waits_in(ceremony, progress));
    }
    let (seats, count) = favourite(progress)?;
    let quorum = usize::from(progress.quorum);
    if count < quorum {
        let silent = progress.sitting.iter().filter(|sitter| {
            let named = sitter.named.as_ref();
            named.is_none_or(|named| named.seats != seats)
        });
        let story = format!("{quorum} members must name the same seats, and {count} did");
        return Some((story, silent.map(|sitter| sitter.identity).collect()));
    }
    let enrolled = |identity: &&IdentityKey| {
        let mut enrolled = progress.enrolled.0.iter();
        enrolled.any(|it| it.seat.identity == **identity && !it.spent)
    };
    let missing = seats.iter().filter(|seat| !enrolled(seat)).copied();
    let story = "not all have enrolled: start them. Whoever has in an earlier term is waited for 2,000 heights, anybody else for ever";
    Some((story.into(), missing.collect()))
}

/// Members whose dealings in the present ceremony are false: they lie, or their programs do.
#[must_use]
pub fn liars(progress: &Progress) -> Vec<IdentityKey> {
    let Some(ceremony) = &progress.ceremony else {
        return Vec::new();
    };
    let (dealers, _) = ceremony.dealers(&progress.sitting, progress.quorum);
    let dealings = ceremony.dealings.iter();
    let lies = dealings.filter(|dealt| dealt.judged.is_some_and(|judged| !judged.counts));
    let liars = lies.filter_map(|dealt| dealers.get(dealt.dealer.position()));
    liars.copied().collect()
}

fn waits_in(ceremony: &Ceremony, progress: &Progress) -> (String, Vec<IdentityKey>) {
    if ceremony.made.is_none() {
        let counted = ceremony.counted();
        let (dealers, needed) = ceremony.dealers(&progress.sitting, progress.quorum);
        let sits = |dealer: &IdentityKey| {
            let mut sitting = progress.sitting.iter();
            sitting.any(|sitter| sitter.identity == *dealer)
        };
        let dealers = (0..).map(quorate_types::ValidatorIndex).zip(dealers);
        let silent = dealers.filter(|(index, _)| ceremony.dealt(*index).is_none());
        let silent = silent.map(|(_, dealer)| dealer).filter(sits);
        let story = match counted.len() {
            counted if counted < needed.into() => format!("{counted} of {needed} dealings count"),
            _ => return ("enough dealings count, and are added up".into(), Vec::new()),
        };
        return (story, silent.collect());
    }
    if ceremony.awaits_record() {
        let story = "the next committee has its key, and waits for the beacon's record";
        return (story.into(), Vec::new());
    }
    let ready = |index: u16| ceremony.ready.iter().any(|holder| holder.member.0 == index);
    let missing = (0..)
        .zip(&ceremony.seats)
        .filter(|(index, _)| !ready(*index));
    let story = format!(
        "{} of {} members that must have their shares do",
        ceremony.ready.len(),
        ceremony.quorum
    );
    (story, missing.map(|(_, seat)| seat.identity).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_word_leaves_room_for_a_later_one() {
        let now = 1_800_000_000_000;
        let after = |known, now| sequence_after(known, now).ok();
        assert_eq!(after(None, now), Some(now));
        assert_eq!(after(Some(u64::MAX - 1), now), None);
        let furthest = after(Some(now + AHEAD_MAX - 1), now);
        assert_eq!(after(furthest, now + 1), Some(now + AHEAD_MAX + 1));
    }
}
