//! `quorate margin`: what pending operations can do to an account, and the collateral behind it.

mod file;
mod plot;
mod remote;
mod shown;
mod situation;

use std::path::Path;

use anyhow::Context;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::output;
use quorate_files::read_text;
use quorate_settlement::Body;
use quorate_types::FeedId;

use crate::args::{MarginCommand, MarginExplainArgs, MarginSubject, SigningArgs};
use crate::commands::market::Market;
use crate::commands::transaction;

use file::File;
use shown::Facts;
use situation::Situation;

pub(crate) async fn run(command: MarginCommand, endpoint: &str, json: bool) -> Result<(), Failure> {
    match command {
        MarginCommand::Explain(args) => explain(&args, endpoint, json).await,
        MarginCommand::Post(args) => {
            let (asset, amount) = (args.asset, args.amount);
            let body = Body::Post { asset, amount };
            Box::pin(carry_out(
                body,
                &args.from_key,
                &args.signing,
                endpoint,
                json,
            ))
            .await
        }
        MarginCommand::Release(args) => {
            let (asset, amount) = (args.asset, args.amount);
            let body = Body::Release { asset, amount };
            Box::pin(carry_out(
                body,
                &args.from_key,
                &args.signing,
                endpoint,
                json,
            ))
            .await
        }
        MarginCommand::Grant { amount, line } => {
            let (venue, feed) = (line.venue, FeedId(line.feed));
            let body = Body::GrantBudget {
                venue,
                feed,
                amount,
            };
            Box::pin(carry_out(
                body,
                &line.from_key,
                &line.signing,
                endpoint,
                json,
            ))
            .await
        }
        MarginCommand::Revoke(line) => {
            let (venue, feed) = (line.venue, FeedId(line.feed));
            let body = Body::RevokeBudget { venue, feed };
            Box::pin(carry_out(
                body,
                &line.from_key,
                &line.signing,
                endpoint,
                json,
            ))
            .await
        }
    }
}

async fn carry_out(
    body: Body,
    from_key: &Path,
    signing: &SigningArgs,
    endpoint: &str,
    json: bool,
) -> Result<(), Failure> {
    let market = Market::look(endpoint, &signing.trust).await?;
    let shown = market.carry_out(body, from_key, signing).await?;
    transaction::print(&shown, json)
}

async fn explain(args: &MarginExplainArgs, endpoint: &str, json: bool) -> Result<(), Failure> {
    let (facts, picture) = match &args.subject {
        MarginSubject::Account(account) => remote::ask(account, endpoint).await?,
        MarginSubject::File(file) => from_file(file)?,
    };
    if let Some(path) = &args.svg {
        output::write(path, picture.as_bytes())?;
    }
    output::print(json, &facts, Facts::text)?;
    Ok(())
}

/// The same for a situation that a file describes.
fn from_file(path: &Path) -> Result<(Facts, String), Failure> {
    let name = path.display();
    let text = read_text(path)
        .with_context(|| format!("cannot read {name}"))
        .or_fail(Kind::File)?;
    let file: File = toml::from_str(&text)
        .with_context(|| format!("{name} is not what `quorate margin` reads"))
        .or_fail(Kind::File)?;
    let situation = Situation::new(&file)
        .with_context(|| format!("{name} makes no sense"))
        .or_fail(Kind::File)?;
    let figures = plot::figures(&situation)?;
    let of = &situation.explanation;
    let picture = plot::svg(of.robust, of.surplus, &figures);
    Ok((Facts::new(&situation)?, picture))
}
