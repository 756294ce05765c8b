//! `quorate margin`: what pending operations can do to an account, and the collateral behind it.

mod file;
mod plot;
mod remote;
mod shown;
mod situation;

use std::path::Path;

use anyhow::{Context, anyhow};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::{output, tell};
use quorate_files::read_text;
use quorate_settlement::Body;
use quorate_types::FeedId;

use crate::args::{MarginCommand, MarginExplainArgs, MarginSubject, account_id};
use crate::commands::operation::Market;
use crate::commands::transaction;

use file::File;
use shown::Facts;
use situation::Situation;

/// The factor that leaves a volatility as it is.
const UNCHANGED: u32 = 10_000;

pub(crate) async fn run(command: MarginCommand, endpoint: &str, json: bool) -> Result<(), Failure> {
    let (body, from_key, signing) = match command {
        MarginCommand::Explain(args) => return explain(&args, endpoint, json).await,
        MarginCommand::Post(args) => {
            let (asset, amount) = (args.asset, args.amount);
            (Body::Post { asset, amount }, args.from_key, args.signing)
        }
        MarginCommand::Release(args) => {
            let (asset, amount) = (args.asset, args.amount);
            (Body::Release { asset, amount }, args.from_key, args.signing)
        }
        MarginCommand::Grant { amount, line } => {
            let body = Body::GrantBudget {
                venue: line.client.venue,
                feed: FeedId(line.feed),
                amount,
            };
            (body, line.client.from_key, line.client.signing)
        }
        MarginCommand::Revoke(line) => {
            let (venue, feed) = (line.client.venue, FeedId(line.feed));
            let body = Body::RevokeBudget { venue, feed };
            (body, line.client.from_key, line.client.signing)
        }
        MarginCommand::Cancel {
            below_nonce,
            client,
        } => {
            let venue = client.venue;
            let body = Body::CancelOrders { venue, below_nonce };
            (body, client.from_key, client.signing)
        }
    };
    let is_revoked = matches!(body, Body::RevokeBudget { .. });
    let market = Market::look(endpoint, &signing.trust).await?;
    let shown = Box::pin(market.carry_out(body, &from_key, &signing)).await?;
    transaction::print(&shown, json)?;
    if is_revoked {
        tell!(
            "note: this cancels no order. Once the line has ended, the venue can fill those that have not expired against all your \
             margin: `quorate margin cancel` rules that out"
        );
    }
    Ok(())
}

async fn explain(args: &MarginExplainArgs, endpoint: &str, json: bool) -> Result<(), Failure> {
    let (facts, picture) = match &args.subject {
        MarginSubject::Account(account) => remote::ask(account, endpoint).await?,
        MarginSubject::File(file) => {
            let place = |path: &Path| path.canonicalize().ok();
            if place(file).is_some() && place(file) == args.svg.as_deref().and_then(place) {
                let error = anyhow!(
                    "--svg would write over {}: name another file",
                    file.display()
                );
                return Err(Failure::new(Kind::Usage, error));
            }
            from_file(file)?
        }
    };
    if let Some(path) = &args.svg {
        output::write(path, picture.as_bytes())?;
    }
    output::print(json, &facts, Facts::text)?;
    if !json && matches!(args.subject, MarginSubject::Account(_)) {
        tell!(
            "note: this is the word of {endpoint}, and no proof: `quorate account show` proves balances, positions and calls"
        );
    }
    Ok(())
}

/// The same for a situation that a file describes.
fn from_file(path: &Path) -> Result<(Facts, String), Failure> {
    let name = path.display();
    let text = read_text(path)
        .with_context(|| match account_id(&name.to_string()) {
            Err(why) => format!("cannot read {name}, which is no account either ({why})"),
            Ok(_) => format!("cannot read {name}"),
        })
        .or_fail(Kind::File)?;
    let file: File = toml::from_str(&text)
        .with_context(|| format!("{name} is not what `quorate margin` reads"))
        .or_fail(Kind::File)?;
    let situation = Situation::new(&file)
        .with_context(|| format!("{name} makes no sense"))
        .or_fail(Kind::File)?;
    for feed in &file.feed {
        if !feed.volatility_factors.contains(&UNCHANGED) {
            tell!(
                "warning: no scenario of {} has the volatility as it is, so the verdict may be too good: volatility_factors are in \
                 1e-4, and one should be {UNCHANGED}",
                feed.name
            );
        }
    }
    let figures = plot::figures(&situation)?;
    let of = &situation.explanation;
    let picture = plot::svg(of.robust, of.surplus, &figures);
    Ok((Facts::new(&situation)?, picture))
}

#[cfg(test)]
mod tests {
    use quorate_settlement::{Account, Status};
    use quorate_types::{IdentityKey, Round};

    use super::*;
    use crate::commands::account::ShownStatus;

    #[test]
    fn a_good_verdict_does_not_hide_a_call() {
        let examples = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/examples/margin");
        let (mut facts, _) = from_file(&examples.join("holds.toml")).unwrap();
        let mut account = Account::new(IdentityKey([1; 32]), 0);
        account.status = Status::Called { deadline: Round(9) };
        facts.status = Some(ShownStatus::new(&account));
        let text = facts.text();
        let (verdict, rest) = text.split_once('\n').unwrap();
        assert!(verdict.starts_with("MUST HOLD"), "{text}");
        assert!(rest.starts_with("Mind: the account is called"), "{text}");
        // Nor do the others speak of whether it may be called.
        for verdict in ["must_breach", "open"] {
            facts.verdict = verdict;
            let text = facts.text();
            assert!(!text.lines().next().unwrap().contains("call"), "{text}");
        }
    }
}
