//! `quorate config join`: the configuration of a newcomer, who has no share and enrols for one.

use anyhow::{Context, ensure};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::{output, shell, tell};
use quorate_files::config::{Config, Peer};
use quorate_files::genesis_file;
use quorate_types::Genesis;
use serde::Serialize;

use super::draft::{Draft, lack};
use crate::args::ConfigJoinArgs;
use crate::identity::{Identity, Made};

/// A newcomer's configuration that was written.
#[derive(Serialize)]
pub(super) struct Joining {
    config: String,
    genesis: String,
    chain_id: String,
    identity: String,
    /// Where the others reach this validator.
    address: String,
    /// Where its operator does.
    admin: String,
    /// Whether a beacon says who sits, not the members' operators.
    drawn: bool,
    #[serde(flatten)]
    made: Made,
}

/// Writes the configuration, and makes an identity if there is none.
pub(super) fn write(args: &ConfigJoinArgs) -> Result<Joining, Failure> {
    require_flags(&args.file.settings).or_fail(Kind::Usage)?;
    let draft = Draft::begin(&args.file)?;
    let genesis = genesis_file::read(&args.genesis);
    let genesis = genesis.context("a newcomer needs the chain's genesis file, from any member");
    let genesis = genesis.or_fail(Kind::File)?;
    let usual = Config {
        enrol_at: args.enrol_at.clone(),
        ..draft.usual(&genesis, &args.genesis)?
    };
    require_way_in(&usual, &genesis).or_fail(Kind::Usage)?;
    // Nothing is made for a command line that is refused.
    draft.adjust(&usual, &args.address)?;
    let named = args.identity_keystore.as_deref();
    let own = Identity::find(named, draft.folder(), &args.passphrase, &args.scrypt);
    let own = own.or_fail(Kind::File)?;
    let identity = own.secret.public();
    let passphrase_file = own.passphrase_file.map(|file| draft.name(&file));
    let usual = Config {
        identity_keystore: draft.name(&own.keystore)?,
        passphrase_file: passphrase_file.transpose()?,
        // The others' addresses come with their enrolments.
        peers: vec![Peer {
            identity,
            address: args.address.clone(),
        }],
        ..usual
    };
    let config = draft.adjust(&usual, &args.address)?;
    let head = format!("A validator that joins the chain \"{}\"", genesis.name);
    let config = draft.write(&config, &head, &["this validator"])?;
    if let Some(lack) = lack(&config, &genesis) {
        tell!("warning: {lack}");
    }
    Ok(Joining {
        config: args.file.out.display().to_string(),
        genesis: args.genesis.display().to_string(),
        chain_id: genesis.chain_id().to_hex(),
        identity: identity.to_hex(),
        address: args.address.clone(),
        admin: config.listen.admin.url(),
        drawn: genesis.is_drawn(),
        made: own.made,
    })
}

/// Refuses `--set` for the keys that have flags: what is checked, made and printed here would be of another value.
fn require_flags(settings: &[(String, String)]) -> anyhow::Result<()> {
    for (key, _) in settings {
        let has_flag = ["enrol_at", "genesis", "identity_keystore"].contains(&key.as_str());
        let flag = key.replace('_', "-");
        ensure!(!has_flag, "--set {key}: give it as --{flag}");
    }
    Ok(())
}

/// Requires that the validator finds members to enrol at, and hears of a beacon's draws.
fn require_way_in(config: &Config, genesis: &Genesis) -> anyhow::Result<()> {
    let own = genesis.shard;
    ensure!(
        config.enrols_at(own).next().is_some(),
        "no --shard is for the own one, {own}: give the public listener of a member, with --enrol-at URL or --shard {own}=URL"
    );
    ensure!(
        !config.lacks_beacon(genesis),
        "a beacon says who sits in shard {own}: give the public listener of one of its validators, with --shard 0=URL"
    );
    Ok(())
}

impl Joining {
    pub(super) fn text(&self) -> String {
        let mut text = output::list([
            ("configuration", self.config.clone()),
            (
                "chain id",
                format!("{}: compare it with the members'", self.chain_id),
            ),
            ("identity", self.identity.clone()),
            ("reached at", self.address.clone()),
        ]);
        text.push_str(&self.made.text());
        let doctor = shell::command(["doctor", "--config", &self.config]);
        let run = shell::command(["run", "--config", &self.config, "--stand-by"]);
        let status = shell::command(["status", "--admin", &self.admin]);
        text.push_str(&format!(
            "Check it and start it. It waits for its seat, and says how that stands:\n  {doctor}\n  {run}\n  {status}\n"
        ));
        text.push_str(&match self.drawn {
            true => "The beacon can draw it once it is registered:\n  quorate validator join --help\n".into(),
            false => format!(
                "Operators of a quorum of the members seat it. Each says, beside its own validator:\n  quorate epoch next --join {}\n",
                self.identity
            ),
        });
        text
    }
}
