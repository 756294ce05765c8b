//! Why a market has rejected an operation, as far as its certified state tells.

use std::ffi::OsStr;
use std::path::Path;

use quorate_console::failure::Failure;
use quorate_console::shell;
use quorate_settlement::{Account, Body, Budget, Status};
use quorate_types::{AccountId, AssetId, FeedId, RejectCode};

use crate::commands::account::ShownStatus;
use crate::commands::transaction::{MARKET_LACKS, is_rejected_with};

/// What the state has of all that an operation names.
pub(super) struct Seen {
    id: AccountId,
    held: Option<Account>,
    pub(super) other: Other,
    pub(super) line: Option<Budget>,
}

/// The account that is paid, or is the venue's.
pub(super) enum Other {
    /// It is there, or none is named.
    Sound,
    Absent,
    /// What is named is the public key of this account's owner.
    Owns(AccountId),
}

impl Seen {
    pub(super) const fn new(id: AccountId, held: Option<Account>) -> Self {
        Self {
            id,
            held,
            other: Other::Sound,
            line: None,
        }
    }

    pub(super) fn explain(&self, failure: Failure, body: &Body, from_key: &Path) -> Failure {
        let id = self.id;
        let Some(held) = &self.held else {
            return failure.context(format!(
                "the account {id} does not exist yet: `quorate tx create-account` opens it, or its first deposit (--sub names another one of the same owner)"
            ));
        };
        let is_with = |code| is_rejected_with(&failure, code);
        let story = match *body {
            Body::Release { .. } | Body::GrantBudget { .. }
                if is_with(RejectCode::Frozen)
                    && matches!(held.status, Status::Liquidating { .. }) =>
            {
                ShownStatus::new(held).warning()
            }
            Body::Withdraw { asset, amount, .. }
                if is_with(RejectCode::InsufficientFree) && amount <= held.free_of(asset) =>
            {
                Some(format!(
                    "the account has that much, unless a payment is under way; but {MARKET_LACKS}"
                ))
            }
            Body::Transfer {
                to, asset, amount, ..
            } => self
                .of_other("the account to be paid", to)
                .or_else(|| (amount > held.free_of(asset)).then(|| balances(held, asset))),
            Body::CancelOrders { venue, .. } => self.of_other(VENUE, venue),
            Body::GrantBudget { venue, feed, .. } => self
                .of_other(VENUE, venue)
                .or_else(|| self.of_revoked(feed)),
            Body::RevokeBudget { venue, feed } => {
                let none = || {
                    format!(
                        "the account {id} has no line of credit to this venue on feed {}",
                        feed.0
                    )
                };
                let story = self
                    .of_other(VENUE, venue)
                    .or_else(|| self.of_revoked(feed));
                story.or_else(|| self.line.is_none().then(none))
            }
            Body::Post { asset, amount } | Body::Withdraw { asset, amount, .. } => {
                (amount > held.free_of(asset)).then(|| balances(held, asset))
            }
            Body::Release { asset, amount } => {
                (amount > held.collateral_of(asset)).then(|| balances(held, asset))
            }
            _ => None,
        };
        let failure = match story {
            Some(story) => failure.context(story),
            None if lacks_margin(&failure) => {
                return failure.advise(format!(
                    "Only collateral counts: `quorate margin post` makes that of what is free.\nWhat the account has to spare, and what binds it:\n  quorate margin explain {id}"
                ));
            }
            None => return failure,
        };
        match release_first(held, body, from_key) {
            Some(advice) => failure.advise(advice),
            None => failure,
        }
    }

    fn of_other(&self, role: &str, named: AccountId) -> Option<String> {
        match self.other {
            Other::Sound => None,
            Other::Absent => Some(format!(
                "{role}, {named}, does not exist: its owner opens it with `quorate tx create-account`"
            )),
            Other::Owns(owned) => Some(format!(
                "{named} is no account but the public key of an owner: its first account is {owned}"
            )),
        }
    }

    fn of_revoked(&self, feed: FeedId) -> Option<String> {
        let ends = self.line.as_ref()?.ends?;
        Some(format!(
            "the line to this venue on feed {} is revoked and ends at round {ends}, from which another one can be granted",
            feed.0
        ))
    }
}

const VENUE: &str = "the venue's account";

fn balances(held: &Account, asset: AssetId) -> String {
    let (id, free, collateral) = (held.id(), held.free_of(asset), held.collateral_of(asset));
    let story = format!(
        "of asset {asset} the account {id} has {free} atoms free and {collateral} as collateral"
    );
    match held.free.keys().chain(held.collateral.keys()).min() {
        Some(other) if free == 0 && collateral == 0 => {
            format!("{story} (it has some of asset {other}: --asset {other})")
        }
        _ => story,
    }
}

fn lacks_margin(failure: &Failure) -> bool {
    use RejectCode::{InitialMargin, InsufficientCollateral, RobustMargin};
    let codes = [InitialMargin, RobustMargin, InsufficientCollateral];
    codes.iter().any(|code| is_rejected_with(failure, *code))
}

/// The command that frees what a withdrawal lacks, if the collateral has that much.
fn release_first(held: &Account, body: &Body, from_key: &Path) -> Option<String> {
    let Body::Withdraw { asset, amount, .. } = *body else {
        return None;
    };
    let missing = amount.saturating_sub(held.free_of(asset));
    if missing > held.collateral_of(asset) {
        return None;
    }
    let (asset, amount, sub) = (asset.to_string(), missing.to_string(), held.sub.to_string());
    let release = ["margin", "release", "--asset", &asset, "--amount", &amount];
    let release = release.iter().map(OsStr::new);
    let key = [OsStr::new("--from-key"), from_key.as_os_str()];
    let sub = ["--sub", &sub].map(OsStr::new);
    let sub = sub.into_iter().filter(|_| held.sub != 0);
    let command = shell::command(release.chain(key).chain(sub));
    Some(format!(
        "Only what is free can be withdrawn. Release the rest first:\n  {command}"
    ))
}

#[cfg(test)]
mod tests {
    use anyhow::anyhow;
    use quorate_console::failure::Kind;
    use quorate_types::{Hash32, IdentityKey, Round};
    use serde_json::json;

    use super::*;

    const ASSET: AssetId = AssetId(3);

    /// What is said to who has 5 atoms free and 20 as collateral.
    fn told(sub: u32, body: &Body) -> String {
        let mut held = Account::new(IdentityKey([7; 32]), sub);
        held.free.insert(ASSET, 5);
        held.collateral.insert(ASSET, 20);
        story(&Seen::new(held.id(), Some(held)), body, None)
    }

    fn story(seen: &Seen, body: &Body, code: Option<RejectCode>) -> String {
        let failure = Failure::new(Kind::Rejected, anyhow!("refused"));
        let failure = failure.with_facts(json!({ "rejected": code.map(RejectCode::name) }));
        let failure = seen.explain(failure, body, Path::new("my key"));
        assert_eq!(failure.kind(), Kind::Rejected);
        failure.to_string()
    }

    fn withdraw(amount: u128) -> Body {
        Body::Withdraw {
            asset: ASSET,
            amount,
            destination: Hash32::ZERO,
        }
    }

    #[test]
    fn who_withdraws_collateral_learns_to_release_it() {
        let release = "quorate margin release --asset 3 --amount 20 --from-key 'my key'";
        let story = told(0, &withdraw(25));
        assert!(
            story.contains("5 atoms free and 20 as collateral"),
            "{story}"
        );
        assert!(story.ends_with(release), "{story}");
        assert!(told(4, &withdraw(25)).ends_with(&format!("{release} --sub 4")));
        // Nothing would help.
        let story = told(0, &withdraw(26));
        assert!(
            story.contains("20 as collateral") && !story.contains("release"),
            "{story}"
        );
        // It was refused for something else.
        assert_eq!(told(0, &withdraw(5)), "refused");
    }

    #[test]
    fn a_refusal_that_is_not_for_the_balance_says_what_it_is_for() {
        let mut held = Account::new(IdentityKey([7; 32]), 0);
        held.free.insert(ASSET, 5);
        (held.status, held.debt) = (Status::Liquidating { since: Round(4) }, 9);
        let seen = Seen::new(held.id(), Some(held));
        let lacks = |amount| story(&seen, &withdraw(amount), Some(RejectCode::InsufficientFree));
        assert!(lacks(5).contains(MARKET_LACKS) && !lacks(6).contains(MARKET_LACKS));
        let release = Body::Release {
            asset: ASSET,
            amount: 1,
        };
        let frozen = story(&seen, &release, Some(RejectCode::Frozen));
        assert!(frozen.contains("owes 9 atoms"), "{frozen}");
    }

    #[test]
    fn each_operation_needs_its_own_balance() {
        let (asset, amount) = (ASSET, 6);
        assert!(told(0, &Body::Post { asset, amount }).contains("5 atoms free"));
        assert_eq!(told(0, &Body::Release { asset, amount }), "refused");
        assert!(!told(0, &Body::Post { asset, amount }).contains("--asset"));
        let asset = AssetId(0);
        assert!(told(0, &Body::Post { asset, amount }).contains("--asset 3"));
    }

    #[test]
    fn a_line_that_is_refused_says_what_stands_in_the_way() {
        let held = Account::new(IdentityKey([7; 32]), 0);
        let mut seen = Seen::new(held.id(), Some(held));
        let (venue, feed, amount) = (AccountId([9; 32]), FeedId(2), 10);
        let grant = Body::GrantBudget {
            venue,
            feed,
            amount,
        };
        let revoke = Body::RevokeBudget { venue, feed };
        assert_eq!(story(&seen, &grant, Some(RejectCode::NoPrice)), "refused");
        let short = story(&seen, &grant, Some(RejectCode::RobustMargin));
        assert!(
            short.ends_with(&format!("quorate margin explain {}", seen.id)),
            "{short}"
        );
        assert!(story(&seen, &revoke, None).contains("no line of credit to this venue on feed 2"));

        let mut line = Budget {
            number: 0,
            granted: 5,
            left: Vec::new(),
            ends: None,
        };
        seen.line = Some(line.clone());
        assert_eq!(story(&seen, &revoke, None), "refused");
        line.ends = Some(Round(77));
        seen.line = Some(line);
        for body in [&grant, &revoke] {
            assert!(story(&seen, body, None).contains("revoked and ends at round 77"));
        }

        seen.other = Other::Absent;
        assert!(story(&seen, &grant, None).contains(&format!("{venue}, does not exist")));
        let owned = AccountId([8; 32]);
        seen.other = Other::Owns(owned);
        assert!(story(&seen, &grant, None).contains(&format!("its first account is {owned}")));
    }
}
