//! Epochs of a network with a beacon: one operator takes its validator out, another one registers one, and that is all that people do. The
//! beacon draws the next committees, and every shard goes over to its own, by hand under the first rules alone. The beacon's committee is
//! told who sits next.

use std::time::Duration;

use quorate_beacon::Operation;
use quorate_console::beacon::BeaconState;
use quorate_console::client::Client;
use quorate_console::failure::Failure;
use quorate_console::register::{change, departure, registration};
use quorate_crypto::IdentitySecret;
use quorate_crypto::pvss::EncryptionSecret;
use quorate_node::random;
use quorate_rpc::beacon::v1::TurnPhase;
use quorate_types::{Epoch, IdentityKey, Network};
use tokio::time::Instant;

use super::turns::Turns;
use crate::process::Committee;

/// How long a step may take before what went wrong last is the devnet's failure.
const PATIENCE: Duration = Duration::from_secs(180);

/// What the operators of a devnet do, one step after another.
pub(super) struct Epochs {
    network: Network,
    /// A validator of the beacon's chain that never leaves.
    endpoint: String,
    operators: Vec<IdentitySecret>,
    /// Whose validator sits last, and whose does not sit: by the operators' numbers.
    seated: usize,
    outside: usize,
    step: Step,
    since: Instant,
    /// How many epochs have turned.
    pub(super) turned: u32,
    /// The epoch of the newest record that a [look](Epochs::look) has found.
    pub(super) newest: Option<u64>,
}

#[derive(Clone, Copy)]
enum Step {
    /// One validator is to leave, and one to join.
    Change,
    /// Committees are to be drawn with that.
    Draw,
    /// All shards went over to them, and the beacon is to record it.
    Record(Epoch),
}

impl Epochs {
    /// `operators` has one for each validator, and one more.
    pub(super) fn new(network: Network, endpoint: String, operators: Vec<IdentitySecret>) -> Self {
        let outside = operators.len() - 1;
        Self {
            network,
            endpoint,
            operators,
            seated: outside - 1,
            outside,
            step: Step::Change,
            since: Instant::now(),
            turned: 0,
            newest: None,
        }
    }

    /// Takes the next step if it is time. The beacon's committee is the last one. Gives what there is to tell.
    pub(super) async fn step(
        &mut self,
        committees: &mut [Committee],
        turns: &mut [Turns],
    ) -> Result<Vec<String>, Failure> {
        let (client, state) = match self.ask().await {
            Ok(answer) => answer,
            // Its validator may just be going over to the next committee.
            Err(_) if self.since.elapsed() < PATIENCE => return Ok(Vec::new()),
            Err(failure) => return Err(failure),
        };
        let told = match self.step {
            Step::Change if state.told.phase() == TurnPhase::Resting => {
                self.step = Step::Draw;
                let told = self.change(&client, &turns[0]).await?;
                for (committee, turns) in committees.iter_mut().zip(&*turns) {
                    if turns.is_drawn() {
                        turns.arrive(committee)?;
                    }
                }
                vec![told]
            }
            Step::Draw if self.is_drawn(&state, &turns[0]) => {
                self.step = Step::Record(Epoch(state.record.record().epoch.0 + 1));
                self.hand_over(committees, turns).await?
            }
            Step::Record(epoch) if state.record.record().epoch >= epoch => {
                self.step = Step::Change;
                self.turned += 1;
                std::mem::swap(&mut self.seated, &mut self.outside);
                vec![recorded(epoch, committees, turns).await?]
            }
            _ => return Ok(Vec::new()),
        };
        self.since = Instant::now();
        Ok(told)
    }

    /// Whether committees may be going over to what operators have changed.
    pub(super) async fn is_turning(&self) -> bool {
        let rests = |(_, state): (_, BeaconState)| state.told.phase() == TurnPhase::Resting;
        match self.step {
            Step::Change => false,
            Step::Draw => !self.ask().await.is_ok_and(rests),
            Step::Record(_) => true,
        }
    }

    /// Asks for the beacon's newest record. Whether that is news.
    pub(super) async fn look(&mut self) -> bool {
        let state = self.ask().await.ok();
        let epoch = state.map(|(_, state)| state.record.record().epoch.0);
        let is_news = epoch > self.newest;
        self.newest = self.newest.max(epoch);
        is_news
    }

    async fn ask(&self) -> Result<(Client, BeaconState), Failure> {
        let client = Client::connect(&self.endpoint).await?;
        let state = BeaconState::ask(&client, &self.network).await?;
        Ok((client, state))
    }

    /// Operators sign that one validator leaves and another one joins.
    async fn change(&self, client: &Client, turns: &Turns) -> Result<String, Failure> {
        let (leaver, newcomer) = turns.swapped();
        let network = &self.network;
        let operator = &self.operators[self.seated];
        let gone = change(client, network, operator, leaver.public(), |turn| {
            Operation::Depart(departure(network, operator, turn, leaver.public()))
        });
        gone.await?;
        let operator = &self.operators[self.outside];
        let encryption = EncryptionSecret::generate(&mut random::generator());
        let come = change(client, network, operator, newcomer.public(), |turn| {
            let signed = registration(network, operator, turn, newcomer, &encryption);
            Operation::Register(signed)
        });
        let epoch = come.await?.epoch;
        Ok(format!(
            "beacon: a validator leaves and another one joins, from epoch {epoch} on"
        ))
    }

    /// Whether the beacon has drawn committees without the one that leaves, and with the one that joins.
    fn is_drawn(&self, state: &BeaconState, turns: &Turns) -> bool {
        let (leaver, newcomer) = turns.swapped();
        let told = &state.told;
        let has = |key: &IdentityKey| {
            let mut shards = told.shards.iter();
            shards.any(|shard| shard.drawn.iter().any(|member| member[..] == key.0))
        };
        told.phase() == TurnPhase::Drawn && has(&newcomer.public()) && !has(&leaver.public())
    }

    /// Waits until every shard has gone over to the committee that was drawn for it.
    async fn hand_over(
        &self,
        committees: &mut [Committee],
        turns: &mut [Turns],
    ) -> Result<Vec<String>, Failure> {
        let shards = committees.len() - 1;
        let mut told = Vec::new();
        for (position, committee) in committees[..shards].iter_mut().enumerate() {
            let turned = turns[position]
                .turn(committee, Some(&self.endpoint))
                .await?;
            told.push(format!("shard {}, {turned}", position + 1));
        }
        Ok(told)
    }
}

/// The beacon has the epoch's record: its own committee is next.
async fn recorded(
    epoch: Epoch,
    committees: &mut [Committee],
    turns: &mut [Turns],
) -> Result<String, Failure> {
    let beacon = committees.len() - 1;
    let turned = turns[beacon].turn(&mut committees[beacon], None).await?;
    Ok(format!(
        "beacon: epoch {epoch} is recorded; its own {turned}"
    ))
}
