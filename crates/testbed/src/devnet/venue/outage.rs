//! The market is lost with trades on it that traders know to be certified.
//!
//! For that the validator that is left must be behind, and the beacon must not have anchored what that one lacks: both are away while the
//! others certify the last trades.

use std::time::Duration;

use anyhow::{Context, anyhow};
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind};
use quorate_console::notes::Notes;
use quorate_console::shell::quoted;
use quorate_files::config::Listen;
use quorate_files::{Audience, Existing, write_file};
use quorate_node::time::unix_millis;
use quorate_rpc::ledger::v1::GetProofRequest;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use crate::devnet::loss::Loss;
use crate::devnet::settling::Settling;
use crate::layout::Network;
use crate::ports::keep_ports;
use crate::process::Committee;

/// How long each step may take.
const PATIENCE: Duration = Duration::from_secs(300);
/// How often to look whether it is done.
const POLL: Duration = Duration::from_secs(1);

/// A market that is to be lost, and the rest of its network.
pub(super) struct Outage<'a> {
    market: &'a Network,
    /// The beacon comes last. They run while it does.
    others: Vec<Network>,
    running: Vec<Committee>,
    loss: Loss,
}

impl<'a> Outage<'a> {
    pub(super) fn new(market: &'a Network, others: Vec<Network>) -> anyhow::Result<Self> {
        let (shards, beacon) = (market.genesis.network.clone(), others.last());
        let (shards, beacon) = shards.zip(beacon).context("a network with a beacon")?;
        Ok(Self {
            loss: Loss::new(market, shards, beacon.validators[0].public_url()),
            market,
            others,
            running: Vec::new(),
        })
    }

    /// Those of the other chains.
    pub(super) fn listeners(&self) -> impl Iterator<Item = Listen> {
        self.others.iter().flat_map(Network::listeners)
    }

    /// Loses the market, and waits until trades are certified again. `certified` says when the newest certified trade was matched.
    /// Afterwards the beacon is away, so that the committee stays.
    pub(super) async fn go_through(
        &mut self,
        committee: &mut Committee,
        mut certified: watch::Receiver<u64>,
        notes: &Notes,
    ) -> Result<(), Failure> {
        let mut trade = async || {
            let now_ms = unix_millis();
            let newer = certified.wait_for(|matched_ms| *matched_ms > now_ms).await;
            newer.map(drop).context("no trader is left")?;
            Ok(())
        };
        self.start_beacon(notes).await?;
        let anchored = async {
            loop {
                if let Some(epoch) = self.loss.anchored().await? {
                    return Ok(epoch);
                }
                self.pause(committee).await?;
            }
        };
        let epoch = waiting(notes, "the beacon anchors the market", anchored).await?;
        self.stop_beacon(committee, notes).await?;
        waiting(notes, "a trade is certified", trade()).await?;

        committee.kill(0).await?;
        notes.keep("the beacon and the market's first validator are away, and trading goes on");
        waiting(notes, "the others certify a trade", trade()).await?;
        let hint = self.keep_proof(committee).await?;
        notes.keep(&self.loss.lose(committee, epoch).await?);
        committee.restart(0, &self.market.validators[0])?;
        self.start_beacon(notes).await?;

        let recovered = async {
            while !self.loss.is_over() {
                let told = self.loss.step(committee).await?;
                told.iter().for_each(|told| notes.keep(told));
                self.pause(committee).await?;
            }
            Ok(())
        };
        waiting(notes, "the market has another committee", recovered).await?;
        self.stop_beacon(committee, notes).await?;
        waiting(notes, "the new committee certifies a trade", trade()).await?;
        notes.keep(&format!(
            "the loss is over, and the beacon stays away. What the lost committee certified last still verifies, and is void. While this runs:\n  {hint}"
        ));
        Ok(())
    }

    /// Stops the other chains, the beacon first: it would miss them.
    pub(super) async fn stop(&mut self) {
        while let Some(mut committee) = self.running.pop() {
            committee.stop().await;
        }
    }

    async fn start_beacon(&mut self, notes: &Notes) -> Result<(), Failure> {
        notes.note("starting the other shard and the beacon");
        for network in &self.others {
            self.running.push(Committee::start(network).await?);
        }
        Ok(())
    }

    /// Stops the beacon, and waits until the market has gone over to whom it drew last.
    async fn stop_beacon(
        &mut self,
        committee: &mut Committee,
        notes: &Notes,
    ) -> Result<(), Failure> {
        self.stop().await;
        self.listeners().for_each(|listen| keep_ports(&listen));
        let settled = async {
            let mut settling = Settling::default();
            while !settling.is_over()? {
                self.pause(committee).await?;
                let members = committee.members().iter();
                settling.look(members.map(|member| &member.public)).await;
            }
            Ok(())
        };
        waiting(notes, "the market's committee stays as it is", settled).await
    }

    /// Lets a moment pass, in which no validator may end.
    async fn pause(&mut self, committee: &mut Committee) -> Result<(), Failure> {
        sleep(POLL).await;
        let mut all = self.running.iter_mut().chain([committee]);
        all.try_for_each(Committee::require_all_running)
    }

    /// Writes down that the newest height of a validator that will be lost is final. Gives the command that asks whether it is.
    async fn keep_proof(&self, committee: &Committee) -> Result<String, Failure> {
        let client = Client::connect(&committee.members()[1].public).await?;
        let proof = client.proof(GetProofRequest::default()).await;
        let proof = proof.map_err(|status| client.refused(&status))?;
        let path = self.market.directory.join("void.proof");
        write_file(&path, &proof, Audience::Everybody, Existing::Keep)
            .context("cannot keep a proof")?;
        Ok(format!("quorate proof verify {} --losses", quoted(path)))
    }
}

/// Says what is waited for, and gives up on it in the end.
async fn waiting<T>(
    notes: &Notes,
    what: &str,
    work: impl Future<Output = Result<T, Failure>>,
) -> Result<T, Failure> {
    notes.note(&format!("waiting until {what}"));
    timeout(PATIENCE, work).await.unwrap_or_else(|_| {
        let error =
            anyhow!("waited in vain until {what}: see the logs of validators and venue (--keep)");
        Err(Failure::new(Kind::NothingCommitted, error))
    })
}
