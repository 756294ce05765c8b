//! Definitions and their members as people and programs see them.

use std::path::Path;

use quorate_console::ceremony::fingerprint::fingerprint;
use quorate_console::output;
use quorate_dkg::{Ceremony, ChainPlan, Definition, Enrolment, Purpose};
use quorate_light::Payee;
use serde::Serialize;

use crate::commands::genesis::{
    ShownAllocation, ShownMarket, ShownRounds, execution, first_balances,
};

/// A definition, verified.
#[derive(Serialize)]
pub(crate) struct ShownDefinition {
    file: String,
    ceremony_id: String,
    fingerprint: String,
    version: u16,
    name: String,
    purpose: &'static str,
    attempt: u32,
    quorum: u16,
    faults: u16,
    organiser: String,
    members: Vec<ShownMember>,
    #[serde(skip_serializing_if = "Option::is_none")]
    previous: Option<ShownPrevious>,
    #[serde(skip_serializing_if = "Option::is_none")]
    chain: Option<ShownPlan>,
}

/// What the members agree that their chain begins with.
#[derive(Serialize)]
struct ShownPlan {
    rules: u16,
    shard: u32,
    execution: &'static str,
    assets: Vec<String>,
    transfer_fee: String,
    account_fee: String,
    fee_asset: u32,
    first_balances: Vec<ShownAllocation>,
    #[serde(skip_serializing_if = "Option::is_none")]
    rounds: Option<ShownRounds>,
    #[serde(skip_serializing_if = "Option::is_none")]
    market: Option<ShownMarket>,
}

/// An enrolment, verified.
#[derive(Serialize)]
pub(crate) struct ShownMember {
    #[serde(skip_serializing_if = "Option::is_none")]
    index: Option<usize>,
    name: String,
    identity: String,
    /// The identity's first account.
    payee: String,
    address: String,
    encryption_key: String,
}

#[derive(Serialize)]
struct ShownPrevious {
    transcript: String,
    group_key: String,
    quorum: u16,
    members: Vec<String>,
}

impl ShownMember {
    pub(crate) fn new(index: Option<usize>, enrolment: &Enrolment) -> Self {
        let owner = enrolment.identity;
        Self {
            index,
            name: enrolment.name.clone(),
            identity: enrolment.identity.to_hex(),
            payee: Payee { owner, sub: 0 }.to_string(),
            address: enrolment.address.clone(),
            encryption_key: enrolment.encryption_key.to_hex(),
        }
    }

    pub(crate) fn text(&self) -> String {
        output::list([
            ("name", self.name.clone()),
            ("identity", self.identity.clone()),
            ("payee", self.payee.clone()),
            ("address", self.address.clone()),
            ("encryption key", self.encryption_key.clone()),
        ])
    }
}

impl ShownDefinition {
    pub(crate) fn new(file: &Path, ceremony: &Ceremony) -> Self {
        let definition = ceremony.definition();
        let members = definition.members.iter().enumerate();
        Self {
            file: file.display().to_string(),
            ceremony_id: ceremony.id().to_hex(),
            fingerprint: fingerprint(&ceremony.id()),
            version: definition.version,
            name: definition.name.clone(),
            purpose: purpose(&definition.purpose),
            attempt: definition.attempt,
            quorum: ceremony.quorum(),
            faults: ceremony.faults(),
            organiser: definition.organiser.to_hex(),
            members: members
                .map(|(index, member)| ShownMember::new(Some(index), member))
                .collect(),
            chain: match &definition.purpose {
                Purpose::Genesis | Purpose::Reshare { .. } => None,
                Purpose::Chain { plan } => Some(ShownPlan::new(plan)),
            },
            previous: match &definition.purpose {
                Purpose::Genesis | Purpose::Chain { .. } => None,
                Purpose::Reshare { previous } => Some(ShownPrevious {
                    transcript: previous.transcript.to_hex(),
                    group_key: previous.group_key.to_hex(),
                    quorum: previous.quorum,
                    members: previous
                        .members
                        .iter()
                        .map(|member| member.identity.to_hex())
                        .collect(),
                }),
            },
        }
    }

    pub(crate) fn text(&self) -> String {
        let rows = self.members.iter().map(|member| {
            [
                member.index.unwrap_or_default().to_string(),
                member.name.clone(),
                member.identity.clone(),
                member.address.clone(),
            ]
        });
        let mut text = output::table(["member", "name", "identity", "address"], rows);
        text.push('\n');
        text.push_str(&output::list([
            (
                "ceremony",
                format!("{} (attempt {})", self.name, self.attempt),
            ),
            ("purpose", self.purpose_text()),
            (
                "quorum",
                format!(
                    "{} of {} sign; up to {} may lie or stay away",
                    self.quorum,
                    self.members.len(),
                    self.faults
                ),
            ),
            ("organiser", self.organiser.clone()),
            ("id", self.ceremony_id.clone()),
            ("read aloud", self.fingerprint.clone()),
        ]));
        if let Some(plan) = &self.chain {
            text.push_str(&plan.text());
        }
        if self.version < Definition::OFFSET_SINCE {
            text.push_str(&format!(
                "\nThis definition has version {}, with which one member can stop the ceremony for good: unless it runs \
                 already, have the organiser make it anew.\n",
                self.version
            ));
        }
        text
    }

    fn purpose_text(&self) -> String {
        self.previous.as_ref().map_or_else(
            || "a new key".into(),
            |previous| {
                format!(
                    "new shares of group key {}, dealt by {} of its {} members (transcript {})",
                    previous.group_key,
                    previous.quorum,
                    previous.members.len(),
                    previous.transcript
                )
            },
        )
    }
}

impl ShownPlan {
    fn new(plan: &ChainPlan) -> Self {
        let assets = plan.assets.iter();
        Self {
            rules: plan.rules.0,
            shard: plan.shard.0,
            execution: execution(plan.execution),
            assets: assets
                .map(|asset| format!("{}:{}", asset.id.0, asset.decimals))
                .collect(),
            transfer_fee: plan.transfer_fee.to_string(),
            account_fee: plan.account_fee.to_string(),
            fee_asset: plan.fee_asset.0,
            first_balances: plan.allocations.iter().map(ShownAllocation::new).collect(),
            rounds: plan.rounds.as_ref().map(ShownRounds::new),
            market: plan.market.as_ref().map(ShownMarket::new),
        }
    }

    fn text(&self) -> String {
        let mut text = output::list([
            (
                "chain",
                format!(
                    "{}, rules {}, assets {}",
                    self.execution,
                    self.rules,
                    self.assets.join(" ")
                ),
            ),
            (
                "fees",
                format!(
                    "{} a transfer, {} a new account, in atoms of asset {}",
                    self.transfer_fee, self.account_fee, self.fee_asset
                ),
            ),
        ]);
        text.push_str(&first_balances(&self.first_balances));
        text.extend(self.rounds.as_ref().map(ShownRounds::text));
        text.extend(self.market.as_ref().map(ShownMarket::text));
        text
    }
}

/// A word for what a ceremony is for.
pub(crate) const fn purpose(purpose: &Purpose) -> &'static str {
    match purpose {
        Purpose::Genesis | Purpose::Chain { .. } => "genesis",
        Purpose::Reshare { .. } => "reshare",
    }
}
