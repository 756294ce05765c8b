//! `quorate ceremony prove`.

use anyhow::Context;
use quorate_console::ceremony::remote::{Remote, check_proof};
use quorate_console::ceremony::transcript;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::output;
use quorate_node::random;
use serde::Serialize;

use crate::args::ProveArgs;

#[derive(Serialize)]
struct Shown {
    proved: bool,
    member: u16,
    name: String,
    share_key: String,
    challenge: String,
    signature: String,
    /// Whose word says which key the share has.
    transcript: String,
}

pub(crate) async fn run(args: ProveArgs, json: bool) -> Result<(), Failure> {
    let remote = Remote::connect(&args.admin).await?;
    let (checked, source) = match &args.transcript {
        Some(file) => (transcript::read_verified(file)?, file.display().to_string()),
        None => {
            let transcript = remote.transcript().await?;
            let source = "the member's own, verified here".to_owned();
            (transcript::verify(transcript, &args.admin)?, source)
        }
    };
    let challenge = args.challenge.unwrap_or_else(random::bytes);
    let answer = remote.prove(&challenge).await?;
    let (member, signature) = check_proof(&answer, &challenge, &checked.verified)
        .with_context(|| format!("the member at {} does not prove its share", args.admin))
        .or_fail(Kind::Liar)?;
    let position = member.position();
    let shown = Shown {
        proved: true,
        member: member.0,
        name: checked.transcript.definition.members[position].name.clone(),
        share_key: checked.transcript.keys.shares[position].to_hex(),
        challenge: hex::encode(challenge),
        signature: signature.to_hex(),
        transcript: source,
    };
    output::print(json, &shown, |shown| {
        output::list([
            (
                "proved",
                format!("member {} ({}) holds its share", shown.member, shown.name),
            ),
            ("share key", shown.share_key.clone()),
            ("challenge", shown.challenge.clone()),
            ("signature", shown.signature.clone()),
            ("transcript", shown.transcript.clone()),
        ])
    })?;
    Ok(())
}
