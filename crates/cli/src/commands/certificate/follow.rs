//! `quorate certificate follow`: a line for each height, verified, as long as a validator tells of them.

mod chain;
mod subscription;

use std::ops::ControlFlow;
use std::path::Path;

use anyhow::anyhow;
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::time::time_of;
use quorate_console::trust::Trust;
use quorate_console::{epoch, output, tell};
use quorate_rpc::ledger::v1::SubscribeFinalityRequest;
use quorate_rpc::ledger::v1::subscribe_finality_request::Start;
use quorate_rpc::types::v1::Certificate;
use quorate_types::{Header, Height};

use self::chain::Chain;
use self::subscription::{End, follow};
use super::file::{LastLine, last_line};
use crate::args::FollowArgs;
use crate::shown::ShownCertificate;

pub(super) async fn run(args: FollowArgs, endpoint: &str, json: bool) -> Result<(), Failure> {
    if let Some((from, to)) = args.from.zip(args.to).filter(|(from, to)| from > to) {
        let error = anyhow!("--from {from} is above --to {to}");
        return Err(Failure::new(Kind::Usage, error));
    }
    let client = Client::connect(endpoint).await?;
    let trust = Trust::establish(args.trust.genesis.as_deref(), &client).await?;
    // The channel connects again by itself.
    let subscribe = async |start| {
        let mut ledger = client.ledger();
        let answer = ledger.subscribe_finality(SubscribeFinalityRequest { start });
        Ok(answer.await?.into_inner())
    };
    let mut chain = match &args.after {
        None => Chain::new(&trust, args.from),
        Some(file) => Chain::after(&trust, kept(file, &client, &trust, json).await?),
    };
    if let Some((last, to)) = chain.last().map(|last| last.height).zip(args.to)
        && to <= last
    {
        let error = anyhow!("--to {to} is not above height {last}, which --after names");
        return Err(Failure::new(Kind::Usage, error));
    }
    let start = chain.due().map(|height| Start::FromHeight(height.0));
    let mut is_told = false;
    let print = |certificate: &Certificate| {
        let header = chain.append(certificate)?;
        if !std::mem::replace(&mut is_told, true) {
            let whose = trust.whose_key(!certificate.vouched.is_empty());
            tell!("each height is verified; {whose}");
        }
        let shown = ShownCertificate::of_answer(certificate, &trust.group_key);
        let shown = shown.or_fail(Kind::Endpoint)?;
        let reader = output::line(json, &shown, |_| line(header))?;
        let is_last = args.to == Some(header.height);
        Ok(if is_last {
            ControlFlow::Break(())
        } else {
            reader
        })
    };
    match follow(start, subscribe, print).await {
        Ok(()) => Ok(()),
        Err(End::Taking(failure)) => Err(failure),
        Err(End::Void { above }) => {
            let printed = chain.last().map(|last| last.height);
            Err(void(above, printed, endpoint, json))
        }
        Err(End::Refused(status)) => Err(match chain.last() {
            None => client.refused(&status),
            Some(last) => client.refused(&status).advise(go_on(last.height, json)),
        }),
    }
}

/// The header that an earlier run has ended with, unless a loss has made it void.
async fn kept(file: &Path, client: &Client, trust: &Trust, json: bool) -> Result<Header, Failure> {
    let kept = match last_line(file, trust)? {
        LastLine::Certified(header) => *header,
        LastLine::VoidAbove(above) => {
            return Err(void(above, None, &file.display().to_string(), json));
        }
    };
    let endpoint = client.endpoint();
    let (newest, losses) = epoch::losses(client, trust).await?;
    if let Some(above) = losses.void_above(kept.epoch, kept.height) {
        return Err(void(above, None, endpoint, json));
    }
    // A replaced committee may have that height too, and would seem to have forked.
    if newest.header.epoch < kept.epoch {
        let error = anyhow!(
            "{endpoint} is in epoch {}, and height {} is of epoch {}: ask again, or another validator",
            newest.header.epoch,
            kept.height,
            kept.epoch
        );
        return Err(Failure::new(Kind::Incomplete, error));
    }
    Ok(kept)
}

/// The failure for a loss that `source` tells of. Programs get a last line. Whatever is said, the advice skips no height.
fn void(above: Height, printed: Option<Height>, source: &str, json: bool) -> Failure {
    let above = printed.map_or(above, |printed| above.min(printed));
    if json {
        let facts = serde_json::json!({ "error": { "void_above": above.0 } });
        // The exit code and the message say what matters more.
        let _ = output::line(true, &facts, |_| String::new());
    }
    let error =
        anyhow!("the shard was lost, says {source}: what was printed above height {above} is void");
    Failure::new(Kind::Void, error).advise(format!("Undo that. {}", go_on(above, json)))
}

/// How another run begins for whoever keeps the heights up to this one.
fn go_on(kept: Height, json: bool) -> String {
    match (kept, json) {
        (Height(0), _) => "Begin again with --from 1.".to_owned(),
        (_, true) => format!(
            "Go on at any validator of the chain, with the line of height {kept} as the file of --after."
        ),
        (_, false) => format!(
            "Go on with --from {kept}, at any validator of the chain: that height must come again with the same header. With lines \
             of --json, --after checks that."
        ),
    }
}

fn line(header: &Header) -> String {
    let (height, epoch) = (header.height, header.epoch);
    let (time, hash) = (time_of(header.timestamp_ms), header.hash());
    format!("height {height}  epoch {epoch}  {time:29}  header {hash}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn after_a_loss_the_advice_skips_no_height() {
        for (said, kept, advice) in [
            (7, 7, "Go on with --from 7,"),
            (90, 9, "Go on with --from 9,"),
            (0, 0, "Begin again with --from 1."),
        ] {
            let failure = void(Height(said), Some(Height(9)), "it", false);
            assert_eq!(failure.kind(), Kind::Void);
            let told = failure.to_string();
            assert!(told.contains(&format!("above height {kept} is")), "{told}");
            assert!(told.contains(advice), "{told}");
        }
    }
}
