//! The file in which a member of the next committee says that it goes on, and under which rules it can.

use std::path::Path;

use anyhow::{Context, anyhow};
use quorate_console::ceremony::transcript;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_crypto::ShareSecret;
use quorate_files::{genesis_file, read_text};
use quorate_types::{Epoch, NextCommittee, RulesNumber, Signature, ValidatorIndex};
use serde::{Deserialize, Serialize};

use crate::args::NextArgs;

/// A member's word that the next committee goes on.
#[derive(PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Seat {
    pub(super) epoch: u64,
    pub(super) member: u16,
    /// Its share of the signature that the chain goes on, under the rules that it has.
    share: String,
    /// The same for each later number of rules that the member's program knows.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    later: Vec<Later>,
}

#[derive(PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct Later {
    rules: u16,
    share: String,
}

/// What is signed, without the signature, and the transcript that it is taken from.
pub(super) fn unsigned(args: &NextArgs) -> Result<(NextCommittee, transcript::Checked), Failure> {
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

/// What names one committee under each of the rules up to a number.
pub(super) fn names(next: &NextCommittee, highest: RulesNumber) -> Vec<NextCommittee> {
    let numbers = (RulesNumber::FIRST.0..=highest.0).map(RulesNumber);
    let name = |rules| NextCommittee {
        rules,
        ..next.clone()
    };
    numbers.map(name).collect()
}

impl Seat {
    /// Signs all the names, of which the first one has the first rules.
    pub(super) fn sign(member: u16, share: &ShareSecret, names: &[NextCommittee]) -> Self {
        let mut signed = names.iter().map(|next| Later {
            rules: next.rules.0,
            share: share.sign_share(&next.signing_bytes()).to_hex(),
        });
        Self {
            epoch: names.first().map_or(0, |next| next.epoch.0),
            member,
            share: signed.next().map_or_else(String::new, |first| first.share),
            later: signed.collect(),
        }
    }

    pub(super) fn read(path: &Path) -> anyhow::Result<Self> {
        let text = read_text(path).with_context(|| format!("cannot read {}", path.display()))?;
        let seat = serde_json::from_str(&text);
        seat.with_context(|| {
            format!(
                "{} is no member's word, as `epoch seat` writes to its --out",
                path.display()
            )
        })
    }

    /// The highest rules that the member can go on under.
    pub(super) fn highest(&self) -> RulesNumber {
        let later = self.later.iter().map(|later| RulesNumber(later.rules));
        later.max().unwrap_or(RulesNumber::FIRST)
    }

    /// The member's share of the signature for these rules, if it has given one.
    pub(super) fn share(&self, rules: RulesNumber) -> Option<(ValidatorIndex, Signature)> {
        let later = self.later.iter().find(|later| later.rules == rules.0);
        let share = match rules {
            RulesNumber::FIRST => &self.share,
            _ => &later?.share,
        };
        let mut bytes = [0; 48];
        hex::decode_to_slice(share, &mut bytes).ok()?;
        Some((ValidatorIndex(self.member), Signature(bytes)))
    }
}
