//! `quorate epoch status`: who sits, under which rules, and how far the next committee is.

use std::collections::BTreeMap;

use quorate_console::change::progress;
use quorate_console::client::{Client, DEADLINE, within};
use quorate_console::convicted::convicted;
use quorate_console::epoch::{Rules, look, rules};
use quorate_console::failure::Failure;
use quorate_console::output::{self, listed};
use quorate_console::trust::Trust;
use quorate_rpc::beacon::v1::GetBeaconRequest;
use quorate_types::{Committee, Hash32, Height, IdentityKey, RulesNumber, ShardId, Sitting};
use serde::Serialize;
use tonic::Code;

use super::next::Change;
use crate::args::TrustArgs;
use crate::commands::validator::{is_overdue, phase_name};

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

pub(super) async fn status(args: &TrustArgs, endpoint: &str, json: bool) -> Result<(), Failure> {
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
    let committee = term.map(|term| term.committee);
    let committee = committee.as_ref();
    let epoch = match committee {
        Some(committee) => committee.epoch(),
        // The newest certificate says so, if it is one of this chain.
        None => {
            let newest = client.certificate(None).await?;
            trust.verify(Some(&newest))?.header().epoch
        }
    };
    let members = committee.into_iter().flat_map(Committee::members);
    let shown = Status {
        epoch: epoch.0,
        after_height: committee.map_or(0, |committee| committee.start().height.0),
        quorum: committee.map(Committee::quorum),
        members: members.map(|member| member.identity.to_hex()).collect(),
        next,
        rules: number.0,
        programs,
        lagging,
        convicted,
        change,
        shards,
        record,
        trusted: trust.source.clone(),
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
