//! `quorate epoch`: who sits, and how a chain is handed over to the next committee.

mod next;
mod prepared;
mod seat;

use std::cmp::Ordering;
use std::collections::BTreeMap;

use anyhow::{Context, anyhow, ensure};
use quorate_console::ceremony::transcript;
use quorate_console::change::progress;
use quorate_console::client::{Client, DEADLINE, within};
use quorate_console::convicted::convicted;
use quorate_console::epoch::{Rules, hand_over, look, rules};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::keys;
use quorate_console::output;
use quorate_console::trust::Trust;
use quorate_crypto::CombineError;
use quorate_dkg::Purpose;
use quorate_files::genesis_file;
use quorate_files::keystore::Keystore;
use quorate_files::{Audience, Existing, write_file};
use quorate_rpc::beacon::v1::GetBeaconRequest;
use quorate_sync::Term;
use quorate_types::{
    Epoch, Hash32, Height, IdentityKey, NextCommittee, RulesNumber, ShardId, Signature, Sitting,
    ValidatorIndex,
};
use serde::Serialize;
use tonic::Code;

use self::next::Change;
use self::seat::{Seat, names};
use super::validator::{is_overdue, phase_name};
use crate::args::{EpochCommand, NextArgs, SeatArgs, TrustArgs, TurnArgs};

pub(crate) async fn run(command: EpochCommand, endpoint: &str, json: bool) -> Result<(), Failure> {
    match command {
        EpochCommand::Status { trust } => status(&trust, endpoint, json).await,
        EpochCommand::Next(args) => next::next(&args, endpoint, json).await,
        EpochCommand::Seat(args) => seat(&args, json),
        EpochCommand::Turn(args) => turn(&args, endpoint, json).await,
    }
}

#[derive(Serialize)]
struct Status {
    epoch: u64,
    /// The height that its term begins above.
    after_height: u64,
    quorum: Option<u16>,
    /// Absent while the first committee sits: the genesis file has them.
    members: Vec<String>,
    /// Committees that members consent to.
    next: Vec<ShownNext>,
    /// The rules that the chain lives under.
    rules: u16,
    /// The highest rules that each member's program knows, in order of the members; none of whom the endpoint has not heard.
    programs: Vec<Option<u16>>,
    /// Members whose programs know less than others'.
    lagging: Vec<u16>,
    /// Members that signed two blocks of one round, as far as the endpoint has seen; proved.
    convicted: Vec<String>,
    /// How far the change to the next committee is, by the endpoint's word; absent where the committee does not change by itself.
    change: Option<Change>,
    /// On a beacon's chain: where the turn of the shards is.
    shards: Option<ShardsTurn>,
    /// Where a beacon says who sits: its newest record that the chain has ordered, by the endpoint's word.
    record: Option<OrderedRecord>,
    trusted: String,
}

/// A record of the beacon's.
#[derive(Serialize)]
struct OrderedRecord {
    /// The beacon's epoch.
    epoch: u64,
    /// The epoch, by the shard's own count, of the committee that it names for this shard.
    names_epoch: u64,
}

/// The turn of all shards to the committees that the beacon draws, by the endpoint's word.
#[derive(Serialize)]
struct ShardsTurn {
    /// The beacon's epoch that it leads to.
    epoch: u64,
    /// `resting`, `frozen` or `drawn`.
    phase: &'static str,
    /// Shards that have not gone over yet.
    missing: Vec<u32>,
    /// Shards that others take nothing more of.
    stopped: Vec<u32>,
    /// Whether the draw waits for more validators to be registered.
    is_overdue: bool,
}

impl ShardsTurn {
    /// None if the chain is no beacon's: others may have its number.
    async fn ask(client: &Client) -> Result<Option<Self>, Failure> {
        let mut beacon = client.beacon();
        let answer = beacon.get_beacon(within(GetBeaconRequest {}, DEADLINE));
        let told = match answer.await {
            Ok(answer) => answer.into_inner(),
            Err(status) if status.code() == Code::Unimplemented => return Ok(None),
            Err(status) => return Err(client.refused(&status)),
        };
        let missing = told.shards.iter().filter(|it| it.next_epoch.is_some());
        let stopped = told.shards.iter().filter(|it| it.stopped.is_some());
        Ok(Some(Self {
            epoch: told.epoch().saturating_add(1),
            phase: phase_name(told.phase()),
            missing: missing.map(|shard| shard.shard).collect(),
            stopped: stopped.map(|shard| shard.shard).collect(),
            is_overdue: is_overdue(&told),
        }))
    }

    fn text(&self) -> String {
        let mut text = format!("{} for epoch {}", self.phase, self.epoch);
        if self.is_overdue {
            text.push_str(", overdue: too few validators are registered");
        }
        let mut name = |what: &str, shards: &[u32]| {
            if !shards.is_empty() {
                let shards: Vec<String> = shards.iter().map(u32::to_string).collect();
                text.push_str(&format!("; {what}: {}", shards.join(" ")));
            }
        };
        name("not gone over yet", &self.missing);
        name("stopped (`quorate validator list`)", &self.stopped);
        text
    }
}

/// A committee that may be the next one, by the endpoint's word.
#[derive(Serialize)]
struct ShownNext {
    /// The hash of what names it.
    name: String,
    consent: usize,
    needed: u16,
    /// The last height at which the first of the consents counts.
    until_height: u64,
}

/// The committees that somebody consents to.
fn named(sitting: &Sitting) -> Vec<ShownNext> {
    let mut names = BTreeMap::<Hash32, Vec<Height>>::new();
    for consent in &sitting.consents {
        names.entry(consent.next).or_default().push(consent.last);
    }
    let shown = |(name, lasts): (Hash32, Vec<Height>)| ShownNext {
        name: name.to_hex(),
        consent: lasts.len(),
        needed: sitting.needed(),
        until_height: lasts.into_iter().min().unwrap_or_default().0,
    };
    names.into_iter().map(shown).collect()
}

async fn status(args: &TrustArgs, endpoint: &str, json: bool) -> Result<(), Failure> {
    let client = Client::connect(endpoint).await?;
    let trust = Trust::establish(args.genesis.as_deref(), &client).await?;
    let (term, sitting) = look(&client, &trust).await?;
    let next = sitting.as_ref().map_or_else(Vec::new, named);
    let progress = progress(&client).await?;
    let change = progress.as_ref().map(Change::new);
    let record = progress.and_then(|progress| progress.record);
    let record = record.map(|record| OrderedRecord {
        epoch: record.epoch.0,
        names_epoch: record.key.key.epoch.0,
    });
    let shards = match trust.key.shard() == ShardId::BEACON {
        true => ShardsTurn::ask(&client).await?,
        false => None,
    };
    let convicted = convicted(&client, trust.key.chain()).await?;
    let convicted = convicted.iter().map(IdentityKey::to_hex).collect();
    let Rules { number, members } = rules(&client, &trust).await?;
    let newest = members.iter().flatten().max().copied();
    let lags = |known: &Option<RulesNumber>| known.is_some() && *known < newest;
    let lagging = members.iter().zip(0..).filter(|(known, _)| lags(known));
    let lagging: Vec<u16> = lagging.map(|(_, member)| member).collect();
    let programs: Vec<Option<u16>> = members.iter().map(|known| Some((*known)?.0)).collect();
    let shown = match &term {
        // The newest certificate says so, if it is one of this chain.
        None => Status {
            epoch: {
                let newest = client.certificate(None).await?;
                trust.verify(Some(&newest))?.header().epoch.0
            },
            after_height: 0,
            quorum: None,
            members: Vec::new(),
            next,
            rules: number.0,
            programs,
            lagging,
            convicted,
            change,
            shards,
            record,
            trusted: trust.source.clone(),
        },
        Some(Term { committee, .. }) => Status {
            epoch: committee.epoch().0,
            after_height: committee.start().height.0,
            quorum: Some(committee.quorum()),
            members: committee
                .members()
                .iter()
                .map(|member| member.identity.to_hex())
                .collect(),
            next,
            rules: number.0,
            programs,
            lagging,
            convicted,
            change,
            shards,
            record,
            trusted: trust.source.clone(),
        },
    };
    output::print(json, &shown, |shown| {
        let mut text = output::list([
            ("epoch", shown.epoch.to_string()),
            (
                "committee",
                match shown.quorum {
                    Some(quorum) => format!(
                        "{} members, {quorum} sign, after height {}",
                        shown.members.len(),
                        shown.after_height
                    ),
                    None => "the first one, as in the genesis file".into(),
                },
            ),
            ("rules", rules_story(shown)),
            (
                "next",
                match &shown.change {
                    Some(change) => change.text(),
                    None => "this committee does not change by itself".into(),
                },
            ),
            (
                "verified",
                format!(
                    "the committee and the rules, trusting {}; the rest, and that none is newer, is this validator's word",
                    shown.trusted
                ),
            ),
        ]);
        if let Some(shards) = &shown.shards {
            text.push_str(&output::list([("shards   ", shards.text())]));
        }
        if let Some(record) = &shown.record {
            let story = format!(
                "{} is the newest of the beacon's that is ordered here; it names the committee of epoch {}",
                record.epoch, record.names_epoch
            );
            text.push_str(&output::list([("record   ", story)]));
        }
        for (index, member) in shown.members.iter().enumerate() {
            text.push_str(&format!("{index:>9}  {member}\n"));
        }
        for member in &shown.convicted {
            text.push_str(&format!(
                "convicted  {member} signed two blocks of one round{}\n",
                match shown.change {
                    Some(_) => ": leave it out, quorate epoch next --leave",
                    None => "",
                }
            ));
        }
        for next in &shown.next {
            text.push_str(&format!(
                "     next  {}: {} of {} members that must consent do, until height {}\n",
                next.name, next.consent, next.needed, next.until_height
            ));
        }
        text
    })?;
    Ok(())
}

/// Which rules hold, and what keeps the next turn from bringing later ones.
fn rules_story(shown: &Status) -> String {
    let rules = shown.rules;
    let newest = shown.programs.iter().flatten().max().copied();
    let Some(newest) = newest else {
        return format!("{rules}, and the endpoint's program knows no later ones");
    };
    let mut story = rules.to_string();
    if newest > rules && shown.lagging.is_empty() {
        story.push_str(&format!("; the next turn can bring {newest}"));
    }
    if !shown.lagging.is_empty() {
        story.push_str(&format!(
            "; rules {newest} are not known to the programs of members {}: upgrade them before the next turn",
            listed(&shown.lagging)
        ));
    }
    let silent = shown.programs.iter().zip(0u16..);
    let silent = silent.filter(|(known, _)| known.is_none());
    let silent: Vec<u16> = silent.map(|(_, member)| member).collect();
    if !silent.is_empty() {
        story.push_str(&format!(
            "; nothing is heard of members {}",
            listed(&silent)
        ));
    }
    story
}

/// What is signed, without the signature, and how many members stay.
fn next(args: &NextArgs) -> Result<(NextCommittee, transcript::Checked), Failure> {
    let genesis = genesis_file::read(&args.genesis).or_fail(Kind::File)?;
    let checked = transcript::read_verified(&args.transcript)?;
    let made = checked.verified.as_previous();
    if made.group_key != genesis.group_key {
        let error = anyhow!(
            "{} is about another key than that of {}: only a resharing of the chain's key makes a next committee",
            args.transcript.display(),
            args.genesis.display()
        );
        return Err(Failure::new(Kind::File, error));
    }
    let next = NextCommittee {
        chain: genesis.chain_id(),
        shard: genesis.shard,
        epoch: Epoch(args.epoch),
        rules: RulesNumber::FIRST,
        quorum: made.quorum,
        members: made.members,
        signature: Signature([0; 48]),
    };
    Ok((next, checked))
}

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

fn seat(args: &SeatArgs, json: bool) -> Result<(), Failure> {
    let (next, checked) = next(&args.next)?;
    require_overlap(&next, &checked.transcript.definition.purpose).or_fail(Kind::File)?;
    let passphrase = args.passphrase.open_beside(&args.share_keystore);
    let passphrase = passphrase.or_fail(Kind::File)?;
    let share = keys::share(&args.share_keystore, &passphrase).or_fail(Kind::File)?;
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

async fn turn(args: &TurnArgs, endpoint: &str, json: bool) -> Result<(), Failure> {
    let (mut next, checked) = next(&args.next)?;
    let mut seats = Vec::new();
    for path in &args.seats {
        let seat = Seat::read(path).or_fail(Kind::File)?;
        if seat.epoch != next.epoch.0 {
            let (path, found) = (path.display(), seat.epoch);
            let error = anyhow!("{path} is about epoch {found}, not {}", next.epoch);
            return Err(Failure::new(Kind::File, error));
        }
        seats.push(seat);
    }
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
        Ordering::Less => failure.context(format!("epoch {sits} sits")),
        Ordering::Equal => failure,
    };
    if let Some(term) = term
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

fn listed(members: &[u16]) -> String {
    let members: Vec<String> = members.iter().map(u16::to_string).collect();
    members.join(", ")
}
