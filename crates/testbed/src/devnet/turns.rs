//! Committee turns: while the chain runs, its key goes over to the next committee, in which the last seat has changed hands. Two
//! validators take turns on that seat; whoever does not sit, does not run.
//!
//! A committee that changes by itself is told who sits next, and nothing else; one that a beacon draws is not even told that. Under the
//! first rules committees turn as operators do it by hand.

use std::path::Path;
use std::sync::Arc;

use anyhow::{Context, ensure};
use quorate_ceremony::Threads;
use quorate_console::change;
use quorate_console::client::Client;
use quorate_console::epoch;
use quorate_console::failure::Failure;
use quorate_console::keys;
use quorate_console::trust::Trust;
use quorate_crypto::pvss::{ChunkTable, EncryptionSecret};
use quorate_crypto::{IdentitySecret, ShareSecret};
use quorate_dkg::reshare::{Handover, Ordered, Reshare};
use quorate_dkg::{Ceremony, Definition, Enrolment, Previous, Purpose, SignedDealing};
use quorate_files::config::{Config, Listen, Peer};
use quorate_files::keystore::{Keystore, Passphrase, ScryptCost};
use quorate_files::{Audience, Existing, write_file};
use quorate_ledger::duties::record::Progress;
use quorate_node::random;
use quorate_types::{
    Epoch, Genesis, Member, NextCommittee, RulesNumber, ShardId, Signature, TranscriptHash,
    ValidatorIndex,
};

use super::args::DevnetArgs;
use crate::keys::SHARE;
use crate::layout::{Network, ValidatorFiles};
use crate::ports::free_ports;
use crate::process::Committee;

/// The committee that sits, the validator that does not, and all their keys: they are on one machine.
pub(super) struct Turns {
    genesis: Genesis,
    passphrase: Passphrase,
    epoch: u64,
    previous: Previous,
    seats: Vec<Seat>,
    outside: Seat,
}

struct Seat {
    identity: IdentitySecret,
    files: ValidatorFiles,
    share: Option<ShareSecret>,
}

impl Turns {
    /// Lays out one validator more than the network has, with listeners that are not `taken`, and tells the others of it.
    pub(super) fn prepare(
        network: &Network,
        newcomer: &IdentitySecret,
        taken: &[Listen],
    ) -> anyhow::Result<Self> {
        let passphrase = Passphrase::from_file(&network.directory.join("passphrase"))?;
        let mut seats = Vec::new();
        for files in &network.validators {
            let (identity, share) = (
                files.directory.join("identity.json"),
                files.directory.join(SHARE),
            );
            seats.push(Seat {
                identity: keys::identity(&identity, &passphrase)?,
                share: Some(keys::share(&share, &passphrase)?),
                files: files.clone(),
            });
        }
        let genesis = network.genesis.clone();
        Ok(Self {
            outside: outside(network, newcomer, taken, &passphrase)?,
            epoch: genesis.epoch.0,
            previous: Previous {
                // Nobody compares it with a transcript here.
                transcript: TranscriptHash([0; 32]),
                quorum: genesis.quorum,
                group_key: genesis.group_key,
                members: genesis.members.clone(),
            },
            genesis,
            passphrase,
            seats,
        })
    }

    /// Where the validator that does not sit listens.
    pub(super) fn listener(&self) -> Listen {
        self.outside.files.listen.clone()
    }

    /// Who leaves with the next turn, and who joins.
    pub(super) fn swapped(&self) -> (&IdentitySecret, &IdentitySecret) {
        let last = self.seats.last().expect("a committee has members");
        (&last.identity, &self.outside.identity)
    }

    /// Whether a beacon draws this chain's committees, and they turn by themselves.
    pub(super) fn is_drawn(&self) -> bool {
        let genesis = &self.genesis;
        genesis.rules != RulesNumber::FIRST
            && genesis.network.is_some()
            && genesis.shard != ShardId::BEACON
    }

    /// Starts the validator that does not sit: it waits for a seat.
    pub(super) fn arrive(&self, committee: &mut Committee) -> Result<(), Failure> {
        committee.stand_by(&self.outside.files)
    }

    /// Hands the chain over to the next committee, and waits until it sits. The network's beacon hears of it first, if there is one.
    pub(super) async fn turn(
        &mut self,
        committee: &mut Committee,
        beacon: Option<&str>,
    ) -> Result<String, Failure> {
        let client = Client::connect(&self.seats[0].files.public_url()).await?;
        if let Some(before) = change::progress(&client).await? {
            let told = (!self.is_drawn()).then_some(&client);
            return self.turn_by_itself(committee, told, &before).await;
        }
        let last = self.seats.len() - 1;
        std::mem::swap(&mut self.seats[last], &mut self.outside);
        let next = tokio::task::block_in_place(|| self.reshare()).context("the key's hand-over")?;
        self.configure(&next)?;
        let newcomer = &self.seats[last].files;
        committee.stand_by(newcomer)?;
        // Not the seat that changes hands.
        let endpoint = self.seats[0].files.public_url();
        let begun = epoch::hand_over(&endpoint, &self.genesis, &next, beacon).await?;
        committee.take_seat(last, newcomer).await?;
        Ok(format!(
            "epoch {}: {} sits for {} after height {}, under rules {}",
            self.epoch,
            newcomer.name,
            self.outside.files.name,
            begun.start().height,
            next.rules
        ))
    }

    /// Waits until the next committee sits. Where no beacon draws it, `told` hears who that is, as their operators say it who stay.
    async fn turn_by_itself(
        &mut self,
        committee: &mut Committee,
        told: Option<&Client>,
        before: &Progress,
    ) -> Result<String, Failure> {
        let endpoint = self.seats[0].files.public_url();
        if told.is_some() {
            edit(&self.outside.files.config, |config| {
                config.enrol_at = Some(endpoint.clone());
            })?;
            self.arrive(committee)?;
        }
        let last = self.seats.len() - 1;
        std::mem::swap(&mut self.seats[last], &mut self.outside);
        self.epoch += 1;
        let newcomer = &self.seats[last].files;
        let chain = self.genesis.chain_id();
        if let Some(client) = told {
            let seats = self.seats.iter();
            let seats: Vec<_> = seats.map(|seat| seat.identity.public()).collect();
            for seat in self.seats.iter().take(usize::from(before.quorum)) {
                change::name(client, chain, before, &seat.identity, seats.clone()).await?;
            }
        }
        let trust = Trust::from_genesis(&self.genesis, "the genesis".into())?;
        // Committees that a beacon draws may have taken fresh shares in between.
        let joined = self.seats[last].identity.public();
        let mut begun = change::turned(&endpoint, &trust, Epoch(1)).await?;
        while begun.index_of(&joined).is_none() {
            let next = Epoch(begun.epoch().0 + 1);
            begun = change::turned(&endpoint, &trust, next).await?;
        }
        committee.take_seat(last, newcomer).await?;
        Ok(format!(
            "epoch {}: {} sits for {} after height {}, by the committee itself",
            begun.epoch(),
            newcomer.name,
            self.outside.files.name,
            begun.start().height
        ))
    }

    /// New shares for those who sit now, from those of the committee before, and their word that they go on.
    fn reshare(&mut self) -> anyhow::Result<NextCommittee> {
        self.epoch += 1;
        let mut rng = random::generator();
        let encryption: Vec<_> = (0..self.seats.len())
            .map(|_| EncryptionSecret::generate(&mut rng))
            .collect();
        let mut enrolments = Vec::new();
        for (seat, secret) in self.seats.iter().zip(&encryption) {
            let (name, address) = (seat.files.name.clone(), seat.files.listen.peer.to_string());
            enrolments.push(Enrolment::new(
                &seat.identity,
                secret,
                name,
                address,
                &mut rng,
            )?);
        }
        let purpose = Purpose::Reshare {
            previous: self.previous.clone(),
        };
        let organiser = IdentitySecret::generate(&mut rng);
        let name = format!("epoch {}", self.epoch);
        let ceremony = Ceremony::new(Definition::sign(
            name, purpose, 0, None, enrolments, &organiser,
        ))?;
        let mut reshare = Reshare::new(Arc::new(ceremony.clone()))?;
        for seat in self.seats.iter().take(usize::from(self.previous.quorum)) {
            let dealing =
                SignedDealing::deal(&ceremony, &seat.identity, seat.share.as_ref(), &mut rng)?;
            ensure!(
                reshare.order(dealing, &Threads) == Ordered::Counted,
                "a dealing does not count"
            );
        }
        let handover = reshare.handover()?;
        let table = ChunkTable::new();
        for ((seat, secret), me) in self
            .seats
            .iter_mut()
            .zip(&encryption)
            .zip((0..).map(ValidatorIndex))
        {
            seat.share = Some(handover.recover(secret, me, &table)?.share);
        }
        self.outside.share = None;
        let next = self.sign(handover)?;
        self.previous = Previous {
            transcript: handover.hash(),
            quorum: next.quorum,
            group_key: self.previous.group_key,
            members: next.members.clone(),
        };
        Ok(next)
    }

    fn sign(&self, handover: &Handover) -> anyhow::Result<NextCommittee> {
        let members = self.seats.iter().zip(&handover.keys().shares);
        let mut next = NextCommittee {
            // Between shards all must know what is signed, the beacon above all.
            rules: match self.genesis.network {
                Some(_) => self.genesis.rules,
                None => RulesNumber::NEWEST,
            },
            chain: self.genesis.chain_id(),
            shard: self.genesis.shard,
            epoch: Epoch(self.epoch),
            quorum: self.genesis.quorum,
            members: members
                .map(|(seat, share_key)| Member {
                    identity: seat.identity.public(),
                    share_key: *share_key,
                })
                .collect(),
            signature: Signature([0; 48]),
        };
        let message = next.signing_bytes();
        let shares = (0..).map(ValidatorIndex).zip(&self.seats);
        let shares: Vec<_> = shares
            .filter_map(|(index, seat)| Some((index, seat.share.as_ref()?.sign_share(&message))))
            .take(usize::from(next.quorum))
            .collect();
        next.signature = handover.public().combine(&message, &shares)?.signature;
        Ok(next)
    }

    /// Writes the new shares where validators look for them when the term ends, or when they start, and that they go on with them.
    fn configure(&self, next: &NextCommittee) -> anyhow::Result<()> {
        let last = self.seats.len() - 1;
        for (position, seat) in self.seats.iter().enumerate() {
            let share = seat
                .share
                .as_ref()
                .context("everybody who sits has a share")?;
            let path = seat
                .files
                .directory
                .join(format!("share-{}.json", self.epoch));
            Keystore::seal_share(
                share,
                &self.passphrase,
                ScryptCost::DEVNET,
                &mut random::generator(),
            )
            .write_new(&path)?;
            quorate_files::seat::write(&path, [next])?;
            edit(&seat.files.config, |config| {
                if position == last {
                    config.share_keystore = path.clone();
                } else {
                    config.next_share_keystore = Some(path.clone());
                }
            })?;
        }
        Ok(())
    }
}

/// Leaves out the last validator, which leaves with the first turn if there is one.
pub(super) fn to_who_stays<S>(
    mut sources: Vec<(String, S)>,
    args: &DevnetArgs,
) -> Vec<(String, S)> {
    let stays = sources.first().map(|(endpoint, _)| endpoint.clone());
    if let (Some(stays), Some((endpoint, _))) = (stays, sources.last_mut())
        && args.turns() > 0
    {
        *endpoint = stays;
    }
    sources
}

/// One validator more, with a key store and a configuration, that nobody knew before.
fn outside(
    network: &Network,
    newcomer: &IdentitySecret,
    taken: &[Listen],
    passphrase: &Passphrase,
) -> anyhow::Result<Seat> {
    let listen = free_ports(1, taken)?.remove(0);
    let name = format!("validator-{}", network.validators.len());
    let directory = network.directory.join(&name);
    std::fs::create_dir(&directory)
        .with_context(|| format!("cannot make {}", directory.display()))?;
    let keystore = directory.join("identity.json");
    Keystore::seal_identity(
        newcomer,
        passphrase,
        ScryptCost::DEVNET,
        &mut random::generator(),
    )
    .write_new(&keystore)?;
    let identity = keys::identity(&keystore, passphrase)?;
    let peer = Peer {
        identity: identity.public(),
        address: listen.peer.to_string(),
    };
    // Where a committee changes by itself, newcomers say where they are.
    if network.genesis.rules == RulesNumber::FIRST {
        for files in &network.validators {
            edit(&files.config, |config| config.peers.push(peer.clone()))?;
        }
    }
    let files = ValidatorFiles {
        config: directory.join("validator.toml"),
        directory,
        name,
        listen: listen.clone(),
    };
    let known = Config::read(&network.validators[0].config)?;
    let mut peers = known.peers.clone();
    peers.retain(|known| known.identity != peer.identity);
    peers.push(peer);
    let config = Config {
        peers,
        share_keystore: files.directory.join(SHARE),
        data_dir: files.directory.join("data"),
        identity_keystore: files.directory.join("identity.json"),
        listen,
        ..known
    };
    write(&files.config, &config)?;
    Ok(Seat {
        identity,
        files,
        share: None,
    })
}

fn edit(path: &Path, edit: impl FnOnce(&mut Config)) -> anyhow::Result<()> {
    let mut config = Config::read(path)?;
    edit(&mut config);
    write(path, &config)
}

fn write(path: &Path, config: &Config) -> anyhow::Result<()> {
    let text = config.to_toml();
    write_file(
        path,
        text.as_bytes(),
        Audience::Everybody,
        Existing::Replace,
    )?;
    Ok(())
}
