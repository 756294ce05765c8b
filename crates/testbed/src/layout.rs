//! Keys, genesis and configurations of a devnet, on disk.

pub(crate) mod hosts;
pub(crate) mod shards;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::Context;
use quorate_console::failure::Failure;
use quorate_crypto::IdentitySecret;
use quorate_dkg::VerifiedTranscript;
use quorate_files::config::{Config, Listen, Log, PacingConfig, Peer, ShardEndpoints};
use quorate_files::genesis_file;
use quorate_files::keystore::{Keystore, Passphrase, ScryptCost};
use quorate_files::{Audience, Existing, write_file};
use quorate_light::Payee;
use quorate_load::{Domain, Payer, Transfers};
use quorate_node::random;
use quorate_node::time::unix_millis;
use quorate_settlement::synthetic;
use quorate_types::{
    AccountId, Allocation, AssetId, Epoch, Execution, Genesis, GenesisAsset, MarketGenesis, Rounds,
    RuleParameters, RulesNumber, ShardId,
};

use crate::ceremony::{self, KeyFacts};
use crate::keys::{self, SHARE, Seat};
use crate::ports::free_ports;

/// The devnet's one asset; fees are paid in it.
pub(crate) const ASSET: AssetId = AssetId(0);
/// First balance of an account in atoms.
pub(crate) const FUNDS: u128 = 1_000_000_000_000;
/// How many of the funded accounts get a key store, for commands to play with.
const ACCOUNT_KEYSTORES: usize = 4;
/// Lane of the load's transfers within a shard.
pub(crate) const LOAD_LANE: u16 = 0;
/// Lane of transfers to other shards.
pub(crate) const SEND_LANE: u16 = 1;
/// Seconds between two rounds of randomness.
const PERIOD: u32 = 1;

/// What to lay out.
pub(crate) struct Plan {
    pub(crate) rules: RulesNumber,
    pub(crate) validators: u16,
    pub(crate) wave: u8,
    pub(crate) execution: Execution,
    pub(crate) accounts: u16,
    pub(crate) transfer_fee: u128,
    /// What the validators' configurations have in common: files and addresses are laid out.
    pub(crate) config: Config,
    /// What a market starts from, if `execution` says that there is one. Its assets take the place of the devnet's, if it has others.
    pub(crate) market: Option<MarketGenesis>,
    /// When rounds of randomness are due, if there are any.
    pub(crate) rounds: Option<Rounds>,
    /// Whether validators listen for browsers. Version 0.1.0 reads no configuration that says so.
    pub(crate) has_http: bool,
}

/// Rounds of randomness of which the first is due now.
pub(crate) fn rounds_from_now() -> Rounds {
    Rounds {
        genesis_time: unix_millis() / 1_000,
        period: PERIOD,
    }
}

impl Plan {
    fn genesis(
        &self,
        shard: ShardId,
        accounts: &[Arc<IdentitySecret>],
        transcript: &VerifiedTranscript,
    ) -> Genesis {
        let fund = |owner: &Arc<IdentitySecret>| Allocation {
            owner: owner.public(),
            sub: 0,
            asset: ASSET,
            amount: FUNDS,
        };
        let (fee_asset, assets) = match &self.market {
            Some(market) if market.quote != ASSET => (market.quote, synthetic::genesis_assets()),
            _ => {
                let (id, decimals) = (ASSET, 6);
                (ASSET, vec![GenesisAsset { id, decimals }])
            }
        };
        Genesis {
            rules: self.rules,
            name: "devnet".into(),
            shard,
            epoch: Epoch(0),
            quorum: transcript.ceremony().quorum(),
            group_key: transcript.keys().group,
            members: transcript.members(),
            rule: RuleParameters {
                wave: self.wave,
                ..RuleParameters::default()
            },
            execution: self.execution,
            transfer_fee: self.transfer_fee,
            account_fee: 0,
            fee_asset,
            market: self
                .market
                .clone()
                .filter(|_| self.execution == Execution::Market),
            assets,
            allocations: accounts.iter().map(fund).collect(),
            beacon: None,
            rounds: self.rounds,
            network: None,
        }
    }
}

/// A network that was laid out.
pub(crate) struct Network {
    pub(crate) directory: PathBuf,
    pub(crate) genesis: Genesis,
    pub(crate) validators: Vec<ValidatorFiles>,
    /// Owners of the funded accounts.
    pub(crate) accounts: Vec<Arc<IdentitySecret>>,
}

/// One validator's part.
#[derive(Clone)]
pub(crate) struct ValidatorFiles {
    pub(crate) name: String,
    pub(crate) directory: PathBuf,
    pub(crate) config: PathBuf,
    pub(crate) listen: Listen,
}

impl Network {
    /// Has the committee make its key in a ceremony between processes, and writes everything that `quorate run` needs.
    pub(crate) async fn create(directory: &Path, plan: &Plan) -> Result<(Self, KeyFacts), Failure> {
        let identities = keys::generate(plan.validators);
        let founding = Founding::prepare(directory, plan, ShardId(0), &identities, &[]);
        let (founding, facts) = founding.await?;
        let network = founding
            .write(&plan.config, &[])
            .context("cannot lay out the network")?;
        Ok((network, facts))
    }
}

/// A committee that has its key, and accounts, but no genesis on disk.
struct Founding {
    directory: PathBuf,
    seats: Vec<Seat>,
    accounts: Vec<Arc<IdentitySecret>>,
    genesis: Genesis,
}

impl Founding {
    /// Has a committee of these members make its key. No listener is one of `taken`.
    async fn prepare(
        directory: &Path,
        plan: &Plan,
        shard: ShardId,
        identities: &[IdentitySecret],
        taken: &[Listen],
    ) -> Result<(Self, KeyFacts), Failure> {
        let passphrase = directory.join("passphrase");
        let mut seats = enrol(directory, identities, &passphrase, taken)
            .context("cannot lay out the key ceremony")?;
        for seat in &mut seats {
            seat.listen.http.take_if(|_| !plan.has_http);
        }
        let (transcript, facts) = Box::pin(ceremony::run(&seats, &passphrase, shard)).await?;
        let mut rng = random::generator();
        let accounts: Vec<_> = (0..plan.accounts)
            .map(|_| Arc::new(IdentitySecret::generate(&mut rng)))
            .collect();
        let founding = Self {
            directory: directory.to_owned(),
            genesis: plan.genesis(shard, &accounts, &transcript),
            seats,
            accounts,
        };
        Ok((founding, facts))
    }

    /// Where its validators can be asked.
    fn endpoints(&self) -> ShardEndpoints {
        let seats = self.seats.iter();
        ShardEndpoints {
            shard: self.genesis.shard.0,
            endpoints: seats.map(|seat| url(&seat.listen)).collect(),
        }
    }

    /// Writes genesis, configurations and accounts. `shards` is where those of the network are.
    fn write(self, common: &Config, shards: &[ShardEndpoints]) -> anyhow::Result<Network> {
        let Self {
            directory,
            seats,
            accounts,
            genesis,
        } = self;
        let mut rng = random::generator();
        genesis.validate()?;
        genesis_file::write_new(&genesis, &directory.join("genesis.json"))?;
        let peers: Vec<Peer> = seats
            .iter()
            .map(|seat| Peer {
                identity: seat.identity,
                address: seat.listen.peer.to_string(),
            })
            .collect();
        let mut validators = Vec::new();
        for seat in seats {
            let files = ValidatorFiles {
                config: seat.directory.join("validator.toml"),
                directory: seat.directory,
                name: seat.name,
                listen: seat.listen,
            };
            let config = Config {
                shards: shards.to_vec(),
                ..files.config(&peers, common)
            };
            write_file(
                &files.config,
                config.to_short_toml().as_bytes(),
                Audience::Everybody,
                Existing::Keep,
            )?;
            validators.push(files);
        }
        let folder = directory.join("accounts");
        std::fs::create_dir(&folder)
            .with_context(|| format!("cannot make {}", folder.display()))?;
        let passphrase = Passphrase::from_file(&directory.join("passphrase"))?;
        for (index, owner) in accounts.iter().take(ACCOUNT_KEYSTORES).enumerate() {
            Keystore::seal_identity(owner, &passphrase, ScryptCost::DEVNET, &mut rng)
                .write_new(&folder.join(format!("{index}.json")))?;
        }
        Ok(Network {
            directory,
            genesis,
            validators,
            accounts,
        })
    }
}

impl Network {
    /// Sources of transfers from each account to the next, with their endpoints: `connections` of each validator, every
    /// account on one of them.
    pub(crate) fn transfers(&self, connections: u16) -> Vec<(String, Transfers)> {
        let endpoints = self.endpoints(connections);
        let count = self.accounts.len();
        let domain = Domain::of(&self.genesis);
        let mut payers: Vec<Vec<Payer>> = endpoints.iter().map(|_| Vec::new()).collect();
        for (index, owner) in self.accounts.iter().enumerate() {
            let to = self.account((index + 1) % count);
            let payer = Payer::new(domain, Arc::clone(owner), to, LOAD_LANE);
            payers[index % endpoints.len()].push(payer);
        }
        endpoints
            .into_iter()
            .zip(payers.into_iter().map(Transfers::new))
            .collect()
    }

    /// Sources of transfers from each account to one of another shard, in a lane of their own.
    pub(crate) fn sends(&self, other: &Self) -> Vec<(String, Transfers)> {
        self.sends_in(SEND_LANE, other)
    }

    /// The same in another lane.
    pub(crate) fn sends_in(&self, lane: u16, other: &Self) -> Vec<(String, Transfers)> {
        let endpoints = self.endpoints(1);
        let domain = Domain::of(&self.genesis);
        let mut payers: Vec<Vec<Payer>> = endpoints.iter().map(|_| Vec::new()).collect();
        let accounts = self.accounts.iter().enumerate();
        for (index, owner) in accounts.take(other.accounts.len()) {
            let to = other.account(index);
            let payer = Payer::new(domain, Arc::clone(owner), to, lane);
            let payer = payer.abroad(other.genesis.shard);
            payers[index % endpoints.len()].push(payer);
        }
        endpoints
            .into_iter()
            .zip(payers.into_iter().map(Transfers::new))
            .collect()
    }

    /// The public endpoint of every validator, `connections` times.
    pub(crate) fn endpoints(&self, connections: u16) -> Vec<String> {
        (0..connections)
            .flat_map(|_| &self.validators)
            .map(ValidatorFiles::public_url)
            .collect()
    }

    /// Has the chain begin under these rules. Nothing of it may have run.
    pub(crate) fn begin_under(&mut self, rules: RulesNumber) -> anyhow::Result<()> {
        self.genesis.rules = rules;
        let path = self.genesis_file();
        std::fs::remove_file(&path)
            .with_context(|| format!("cannot replace {}", path.display()))?;
        Ok(genesis_file::write_new(&self.genesis, &path)?)
    }

    /// Has the validators rest while they have nothing to do, as those of `quorate config new` do.
    pub(crate) fn let_rest(&self) -> anyhow::Result<()> {
        for ValidatorFiles { config: path, .. } in &self.validators {
            let config = Config {
                pacing: PacingConfig::resting(),
                ..Config::read(path)?
            };
            let text = config.to_short_toml();
            write_file(
                path,
                text.as_bytes(),
                Audience::Everybody,
                Existing::Replace,
            )?;
        }
        Ok(())
    }

    /// The same network in another directory, which is empty. Nothing of this one may have run.
    pub(crate) fn copy_to(&self, directory: &Path) -> anyhow::Result<Self> {
        copy_directory(&self.directory, directory)?;
        let moved = |path: &Path| match path.strip_prefix(&self.directory) {
            Ok(inside) => directory.join(inside),
            Err(_) => path.to_owned(),
        };
        let validators = self.validators.iter().map(|files| ValidatorFiles {
            name: files.name.clone(),
            directory: moved(&files.directory),
            config: moved(&files.config),
            listen: files.listen.clone(),
        });
        Ok(Self {
            directory: directory.to_owned(),
            genesis: self.genesis.clone(),
            validators: validators.collect(),
            accounts: self.accounts.clone(),
        })
    }

    pub(crate) fn genesis_file(&self) -> PathBuf {
        self.directory.join("genesis.json")
    }

    /// Where its validators listen.
    pub(crate) fn listeners(&self) -> Vec<Listen> {
        let validators = self.validators.iter();
        validators.map(|files| files.listen.clone()).collect()
    }

    /// The funded account at `index`.
    pub(crate) fn account(&self, index: usize) -> AccountId {
        AccountId::derive(&self.accounts[index].public(), 0)
    }

    /// The same account as its owner would tell it to a payer.
    pub(crate) fn payee(&self, index: usize) -> Payee {
        let owner = self.accounts[index].public();
        Payee { owner, sub: 0 }
    }
}

impl ValidatorFiles {
    fn config(&self, peers: &[Peer], common: &Config) -> Config {
        Config {
            genesis: "../genesis.json".into(),
            share_keystore: SHARE.into(),
            passphrase_file: Some("../passphrase".into()),
            listen: self.listen.clone(),
            log: Log {
                level: "info".into(),
                ..Log::default()
            },
            peers: peers.to_vec(),
            ..common.clone()
        }
    }

    pub(crate) fn public_url(&self) -> String {
        url(&self.listen)
    }
}

fn url(listen: &Listen) -> String {
    format!("http://{}", listen.public)
}

/// Copies what a directory holds into one that exists, with the rights to it.
fn copy_directory(from: &Path, to: &Path) -> anyhow::Result<()> {
    let entries = std::fs::read_dir(from);
    for entry in entries.with_context(|| format!("cannot read {}", from.display()))? {
        let (source, target) = {
            let entry = entry?;
            (entry.path(), to.join(entry.file_name()))
        };
        let copied = || format!("cannot copy {} to {}", source.display(), target.display());
        if source.is_dir() {
            std::fs::create_dir(&target).with_context(copied)?;
            copy_directory(&source, &target)?;
            let rights = source.metadata().with_context(copied)?.permissions();
            std::fs::set_permissions(&target, rights).with_context(copied)?;
        } else {
            std::fs::copy(&source, &target).with_context(copied)?;
        }
    }
    Ok(())
}

/// Makes a passphrase and everything that a ceremony of these members starts from.
fn enrol(
    directory: &Path,
    identities: &[IdentitySecret],
    passphrase: &Path,
    taken: &[Listen],
) -> anyhow::Result<Vec<Seat>> {
    let text = hex::encode(random::bytes());
    write_file(passphrase, text.as_bytes(), Audience::Owner, Existing::Keep)?;
    let listeners = free_ports(identities.len(), taken)?;
    keys::enrol(directory, identities, &listeners, &Passphrase::new(&text))
}
