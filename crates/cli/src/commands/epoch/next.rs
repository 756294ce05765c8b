//! `quorate epoch next`: who sits next, said once by each operator. The validators do the rest.

use anyhow::{anyhow, ensure};
use quorate_console::change::{liars, name, proved_progress, waits};
use quorate_console::client::Client;
use quorate_console::convicted::convicted;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::keys;
use quorate_console::output;
use quorate_console::trust::Trust;
use quorate_ledger::duties::record::{Progress, Sitter};
use quorate_types::IdentityKey;
use serde::Serialize;

use crate::args::NameArgs;

/// How far a committee's change is.
#[derive(Serialize)]
pub(super) struct Change {
    /// The epoch that the next committee sits in.
    next_epoch: u64,
    /// What it waits for; absent if nobody wants one.
    waits_for: Option<String>,
    /// The validators that it waits for. Not all of them may be needed.
    missing: Vec<String>,
    /// Members whose dealings are false: not to be seated again.
    liars: Vec<String>,
    /// Whether a beacon says who sits next.
    drawn: bool,
    /// What members have said in this term.
    named: Vec<Naming>,
    /// Who sits, in order of index.
    #[serde(skip)]
    sitting: Vec<String>,
}

/// A next committee that members name.
#[derive(Serialize)]
struct Naming {
    /// The members, by their places in the sitting committee.
    by: Vec<usize>,
    join: Vec<String>,
    leave: Vec<String>,
}

impl Naming {
    /// Each once, in the order of who names it first.
    fn all(sitting: &[Sitter]) -> Vec<Self> {
        let members: Vec<IdentityKey> = sitting.iter().map(|it| it.identity).collect();
        let without = |these: &[IdentityKey], those: &[IdentityKey]| {
            let rest = these.iter().filter(|it| !those.contains(it));
            rest.map(IdentityKey::to_hex).collect()
        };
        let mut all: Vec<(&[IdentityKey], Self)> = Vec::new();
        for (member, sitter) in sitting.iter().enumerate() {
            let seats = sitter.named.as_ref().map_or(&[][..], |named| &named.seats);
            match all.iter_mut().find(|(named, _)| *named == seats) {
                Some((_, naming)) => naming.by.push(member),
                None if seats.is_empty() => {}
                None => {
                    let (join, leave) = (without(seats, &members), without(&members, seats));
                    all.push((
                        seats,
                        Self {
                            by: vec![member],
                            join,
                            leave,
                        },
                    ));
                }
            }
        }
        all.into_iter().map(|(_, naming)| naming).collect()
    }

    fn text(&self) -> String {
        let by: Vec<String> = self.by.iter().map(usize::to_string).collect();
        let join = self.join.iter().map(|it| format!(" --join {it}"));
        let flags: String = join
            .chain(self.leave.iter().map(|it| format!(" --leave {it}")))
            .collect();
        let what = if flags.is_empty() {
            " the same members"
        } else {
            &flags
        };
        format!("named by {}:{what}", by.join(", "))
    }
}

impl Change {
    pub(super) fn new(progress: &Progress) -> Self {
        let (story, missing) = waits(progress).unzip();
        let missing: Vec<IdentityKey> = missing.unwrap_or_default();
        Self {
            next_epoch: progress.epoch.0,
            waits_for: story,
            missing: missing.iter().map(IdentityKey::to_hex).collect(),
            liars: liars(progress).iter().map(IdentityKey::to_hex).collect(),
            drawn: progress.is_drawn,
            named: match progress.is_drawn {
                true => Vec::new(),
                false => Naming::all(&progress.sitting),
            },
            sitting: progress
                .sitting
                .iter()
                .map(|it| it.identity.to_hex())
                .collect(),
        }
    }

    /// For people.
    pub(super) fn text(&self) -> String {
        let Some(story) = &self.waits_for else {
            return match self.drawn {
                true => "this shard has heard of no draw by the beacon since this committee began; if `quorate validator list` has one, \
                         see with `quorate doctor` that its members reach the beacon"
                    .into(),
                false => "nobody has said who sits next with `quorate epoch next`".into(),
            };
        };
        let mut text = format!("epoch {}: {story}", self.next_epoch);
        for naming in &self.named {
            text.push_str(&format!("\n              {}", naming.text()));
        }
        for missing in &self.missing {
            let member = self.sitting.iter().position(|it| it == missing);
            let who = member.map_or("newcomer".to_owned(), |member| format!("member {member}"));
            text.push_str(&format!("\n              waits for {who}, {missing}"));
        }
        for liar in &self.liars {
            text.push_str(&format!("\n              has dealt what is false: {liar}"));
        }
        text
    }
}

#[derive(Serialize)]
struct NamedSeats {
    epoch: u64,
    /// The next committee, in order of index; nobody if the member takes back what it said.
    seats: Vec<String>,
    /// Those of them that signed two blocks of one round, as far as the endpoint has seen; proved.
    convicted: Vec<String>,
    /// How many members have named other seats. `change` is of those that most have named.
    named_otherwise: usize,
    change: Change,
    /// Whose word it is who sits now.
    trusted: String,
}

pub(super) async fn next(args: &NameArgs, endpoint: &str, json: bool) -> Result<(), Failure> {
    let passphrase = args.passphrase.open_beside(&args.identity_keystore);
    let passphrase = passphrase.or_fail(Kind::File)?;
    let identity = keys::identity(&args.identity_keystore, &passphrase).or_fail(Kind::File)?;
    let client = Client::connect(endpoint).await?;
    let (trust, genesis) = Trust::with_genesis(args.trust.genesis.as_deref(), &client).await?;
    let Some(before) = proved_progress(&client, &trust, genesis.as_ref()).await? else {
        let error = anyhow!(
            "this committee does not change by itself: the chain lives under rules 1 (quorate epoch seat and turn)"
        );
        return Err(Failure::new(Kind::Usage, error));
    };
    if before.is_drawn {
        let error = anyhow!(
            "the network's beacon draws this committee, and it changes without a word: quorate validator join and leave say whom it draws from"
        );
        return Err(Failure::new(Kind::Usage, error));
    }
    let seats = if args.withdraw {
        Vec::new()
    } else {
        let sitting = before.sitting.iter().map(|sitter| sitter.identity);
        seats(sitting.collect(), &args.join, &args.leave).or_fail(Kind::Usage)?
    };
    let liars = convicted(&client, trust.key.chain()).await?;
    let liars = liars.iter().filter(|liar| seats.contains(liar));
    let convicted = liars.map(IdentityKey::to_hex).collect();
    let shown = seats.iter().map(IdentityKey::to_hex).collect();
    let epoch = before.epoch.0;
    let after = name(
        &client,
        trust.key.chain(),
        &before,
        &identity,
        seats.clone(),
    )
    .await?;
    let words = after.sitting.iter().filter_map(|it| it.named.as_ref());
    let otherwise = words.filter(|word| !word.seats.is_empty() && word.seats != seats);
    let named = NamedSeats {
        epoch,
        seats: shown,
        convicted,
        named_otherwise: otherwise.count(),
        change: Change::new(&after),
        trusted: trust.source,
    };
    output::print(json, &named, |named| {
        let mut text = output::list([
            ("for epoch", named.epoch.to_string()),
            ("next", named.change.text()),
            (
                "verified",
                format!("who sits now, trusting {}", named.trusted),
            ),
            (
                "seats",
                match named.seats.len() {
                    0 => "none: this member's word is withdrawn".to_owned(),
                    seats => format!(
                        "{seats} are named; nothing changes until `quorate epoch status` shows epoch {}:",
                        named.epoch
                    ),
                },
            ),
        ]);
        for (index, member) in named.seats.iter().enumerate() {
            text.push_str(&format!("{index:>9}  {member}\n"));
        }
        if named.named_otherwise > 0 && !named.seats.is_empty() {
            text.push_str(&format!(
                "{} of the members have named other seats than these: `next` counts for those that most have named\n",
                named.named_otherwise
            ));
        }
        for member in &named.convicted {
            text.push_str(&format!(
                "convicted  {member} signed two blocks of one round: name others with --leave\n"
            ));
        }
        text
    })?;
    Ok(())
}

/// The sitting members without those who leave. Whoever joins takes their places, in an order that does not depend on how it is typed, so
/// that all operators name the same.
fn seats(
    mut sitting: Vec<IdentityKey>,
    join: &[IdentityKey],
    leave: &[IdentityKey],
) -> anyhow::Result<Vec<IdentityKey>> {
    let mut joining = join.to_vec();
    joining.sort_unstable();
    joining.dedup();
    for identity in &joining {
        ensure!(
            !sitting.contains(identity),
            "{identity} sits already: if others have named it, the turn is done"
        );
    }
    for identity in leave {
        ensure!(
            sitting.contains(identity),
            "{identity} does not sit: `quorate epoch status` lists who does, and `genesis show` the first committee"
        );
    }
    let mut joining = joining.into_iter();
    sitting = sitting
        .into_iter()
        .filter_map(|seat| {
            if leave.contains(&seat) {
                joining.next()
            } else {
                Some(seat)
            }
        })
        .collect();
    sitting.extend(joining);
    Ok(sitting)
}

#[cfg(test)]
mod tests {
    use quorate_ledger::duties::record::Named;

    use super::*;

    #[test]
    fn operators_see_who_has_named_what() {
        let key = |byte| IdentityKey([byte; 32]);
        let words: [Option<&[u8]>; 5] = [
            Some(&[1, 2, 3, 4, 7]),
            Some(&[]),
            Some(&[1, 2, 3, 4, 5]),
            None,
            Some(&[1, 2, 3, 4, 7]),
        ];
        let sitter = |(member, seats): (u8, Option<&[u8]>)| Sitter {
            identity: key(member),
            named: seats.map(|seats| Named {
                sequence: 0,
                seats: seats.iter().copied().map(key).collect(),
                quorum: None,
            }),
        };
        let sitting: Vec<_> = (1..).zip(words).map(sitter).collect();
        let told: Vec<_> = Naming::all(&sitting).iter().map(Naming::text).collect();
        let exchange = format!("named by 0, 4: --join {} --leave {}", key(7), key(5));
        assert_eq!(told, [&exchange, "named by 2: the same members"]);
    }

    #[test]
    fn operators_name_the_same_whatever_order_they_type() {
        let key = |byte| IdentityKey([byte; 32]);
        let sitting = vec![key(9), key(1), key(5), key(3)];
        let next = |join: &[u8], leave: &[u8]| {
            let keys = |list: &[u8]| list.iter().map(|byte| key(*byte)).collect::<Vec<_>>();
            seats(sitting.clone(), &keys(join), &keys(leave))
        };
        assert_eq!(next(&[], &[]).unwrap(), sitting);
        let exchanged = next(&[7, 2], &[3, 9]).unwrap();
        assert_eq!(exchanged, [key(2), key(1), key(5), key(7)]);
        assert_eq!(exchanged, next(&[2, 7], &[9, 3]).unwrap());
        assert_eq!(next(&[7], &[]).unwrap()[4], key(7));
        assert_eq!(next(&[], &[1]).unwrap(), [key(9), key(5), key(3)]);
        assert!(next(&[5], &[]).is_err() && next(&[], &[7]).is_err());
    }
}
