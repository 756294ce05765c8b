//! `quorate config new`: the configuration of a member, made of what its ceremony left.

use std::net::SocketAddr;
use std::path::Path;

use anyhow::{Context, anyhow, bail};
use quorate_console::ceremony::directory::Directory;
use quorate_console::ceremony::transcript;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::genesis::{agreed, require_agreed};
use quorate_console::{output, shell, tell};
use quorate_dkg::{Enrolment, Purpose};
use quorate_files::address::own_address;
use quorate_files::config::{Config, Peer};
use quorate_files::genesis_file;
use quorate_types::Genesis;
use serde::Serialize;

use super::super::genesis::require_sound;
use super::draft::{Draft, lack, socket};
use crate::args::{ConfigNewArgs, PASSPHRASE};

/// A configuration that was written.
#[derive(Serialize)]
pub(crate) struct Written {
    config: String,
    genesis: String,
    /// Members whose genesis files differ have another one.
    chain_id: String,
    name: String,
    /// Where the others reach this validator.
    address: String,
    /// Whether its share is of a resharing, whose committee may not sit yet, or a beacon draws its seat.
    #[serde(skip)]
    stands_by: bool,
}

/// Writes the configuration of a member that has its share, and the genesis file if that is not there.
pub(crate) fn write(args: &ConfigNewArgs) -> Result<Written, Failure> {
    let draft = Draft::begin(&args.file)?;
    let directory = Directory::open(&args.ceremony).or_fail(Kind::File)?;
    if !directory.share().exists() {
        let (share, dir) = (directory.share(), args.ceremony.display().to_string());
        let error = anyhow!(
            "there is no {}: this member is not through with its ceremony ({})",
            share.display(),
            shell::command(["ceremony", "run", "--dir", &dir])
        );
        return Err(Failure::new(Kind::Incomplete, error));
    }
    let file = args.genesis.clone();
    let file = file.unwrap_or_else(|| args.file.out.with_file_name("genesis.json"));
    let genesis = find_genesis(&directory, &file)?;
    let me = directory.enrolment().or_fail(Kind::File)?;
    let identity = directory.member.identity_keystore.clone();
    let identity = identity.unwrap_or_else(|| draft.folder().join("identity.json"));
    let passphrase = identity.with_file_name(PASSPHRASE);
    let passphrase = passphrase.exists().then(|| draft.name(&passphrase));
    let members = &directory.ceremony.definition().members;
    let peer = |member: &Enrolment| Peer {
        identity: member.identity,
        address: member.address.clone(),
    };
    let usual = Config {
        identity_keystore: draft.name(&identity)?,
        share_keystore: draft.name(&directory.share())?,
        passphrase_file: passphrase.transpose()?,
        peers: members.iter().map(peer).collect(),
        ..draft.usual(&genesis, &file)?
    };
    let config = draft.adjust(&usual, &me.address)?;
    require_room(&config, me).or_fail(Kind::File)?;
    let head = format!("Validator {} of the chain \"{}\"", me.name, genesis.name);
    let names: Vec<&str> = members.iter().map(|member| member.name.as_str()).collect();
    draft.write(&config, &head, &names)?;
    if let Some(lack) = lack(&config, &genesis) {
        tell!("warning: {lack}");
    }
    Ok(Written {
        config: args.file.out.display().to_string(),
        genesis: file.display().to_string(),
        chain_id: genesis.chain_id().to_hex(),
        name: me.name.clone(),
        address: me.address.clone(),
        stands_by: directory.ceremony.is_reshare() || genesis.is_drawn(),
    })
}

/// The genesis in a file, which must be that of the ceremony's key; or the one that the members agreed on, which is written there.
fn find_genesis(directory: &Directory, file: &Path) -> Result<Genesis, Failure> {
    let definition = directory.ceremony.definition();
    if !file.exists() {
        let required = require_agreed(definition);
        let required = required.with_context(|| format!("there is no {}", file.display()));
        required.or_fail(Kind::File)?;
        let genesis = agreed(&directory.transcript())?;
        require_sound(&genesis).or_fail(Kind::File)?;
        genesis_file::write_new(&genesis, file).or_fail(Kind::File)?;
        return Ok(genesis);
    }
    let genesis = genesis_file::read(file).or_fail(Kind::File)?;
    let key = match &definition.purpose {
        Purpose::Reshare { previous } => previous.group_key,
        Purpose::Genesis | Purpose::Chain { .. } => {
            transcript::read(&directory.transcript())?.keys.group
        }
    };
    if genesis.group_key != key {
        let error = anyhow!(
            "{} is the genesis of another committee, not of the one that made the key of \"{}\"",
            file.display(),
            definition.name
        );
        return Err(Failure::new(Kind::File, error));
    }
    Ok(genesis)
}

/// Requires that no listener is where another validator of this machine is expected.
fn require_room(config: &Config, me: &Enrolment) -> anyhow::Result<()> {
    let others = config.peers.iter();
    let others = others.filter(|peer| peer.identity != me.identity);
    let taken: Vec<SocketAddr> = others
        .filter_map(|peer| own_address(&peer.address))
        .collect();
    for (name, value) in config.values() {
        let listener = socket(&value).filter(|_| name.starts_with("listen."));
        let port = listener.map(|listener| listener.port());
        if let Some(other) = taken.iter().find(|other| Some(other.port()) == port) {
            bail!(
                "{name} would be where another validator of this machine is expected, {other}: choose its place, for example \
                 --set {name}=127.0.0.1:9100"
            );
        }
    }
    Ok(())
}

impl Written {
    pub(crate) fn text(&self) -> String {
        let mut text = output::list([
            ("configuration", self.config.clone()),
            ("genesis", self.genesis.clone()),
            (
                "chain id",
                format!("{}: compare it with the others", self.chain_id),
            ),
            (
                "validator",
                format!("{}, reached at {}", self.name, self.address),
            ),
        ]);
        let flag = self.stands_by.then_some("--stand-by");
        let run = shell::command(["run", "--config", &self.config].into_iter().chain(flag));
        text.push_str(&format!("Start it:\n  {run}\n"));
        text
    }
}
