//! Several shards, markets among them, and their beacon on disk. Every validator sits in every committee, as a process of its own with the same identity.

use std::path::Path;

use anyhow::Context;
use quorate_console::failure::Failure;
use quorate_console::genesis::bound;
use quorate_crypto::IdentitySecret;
use quorate_crypto::pvss::EncryptionSecret;
use quorate_files::keystore::{Keystore, Passphrase, ScryptCost};
use quorate_node::random;
use quorate_settlement::synthetic::{self, Cast, Span};
use quorate_types::{
    BeaconGenesis, BeaconRules, Execution, FirstValidator, Hash32, MarketGenesis, Placement,
    RulesNumber, ShardId,
};

use super::{ASSET, Founding, Network, Plan, rounds_from_now};
use crate::ceremony::KeyFacts;
use crate::keys::generate;

/// How fast the beacon's epochs follow each other.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pace {
    /// Heights of the beacon's chain from an epoch record to the freeze of the register.
    pub(crate) epoch_length: u64,
    /// Heights from an epoch's seed to its record, at most.
    turn_length: u64,
    /// Records in which a shard may be silent.
    stall_epochs: u64,
}

impl Pace {
    /// Some seconds, in which operators change the register, and far more than a hand-over takes.
    pub(crate) const USUAL: Self = Self {
        epoch_length: 300,
        turn_length: 1000,
        stall_epochs: 3,
    };
    /// Nobody joins or leaves, and whoever is silent is missed soon.
    pub(crate) const FAST: Self = Self {
        epoch_length: 60,
        turn_length: 200,
        stall_epochs: 2,
    };
}

/// What the keys of a market's groups follow from: play money.
pub(crate) const MARKET_SEED: u64 = 1;
/// How far a market's oracle may be ahead of the chain, in milliseconds: it has this machine's clock, and a busy chain is behind.
const DRIFT_MS: u64 = 30_000;
/// What a market's patience is measured by.
const HOUR_MS: u64 = 3_600_000;

/// The shards of a network, and its beacon.
pub(crate) struct ShardedNetwork {
    /// Those with payments alone, in the order of their numbers, from 1.
    pub(crate) shards: Vec<Network>,
    /// Those that run a market, whose numbers come after.
    pub(crate) markets: Vec<Network>,
    pub(crate) beacon: Network,
    /// Who registers validators: one for each, and one more.
    pub(crate) operators: Vec<IdentitySecret>,
}

impl ShardedNetwork {
    /// The shards, markets after the others, and the beacon last.
    pub(crate) fn all(&self) -> impl Iterator<Item = &Network> {
        self.shards
            .iter()
            .chain(&self.markets)
            .chain([&self.beacon])
    }

    /// Has every committee make its key, and writes everything that `quorate run` needs. Markets are the plan's, if it has one.
    pub(crate) async fn create(
        directory: &Path,
        plan: &Plan,
        ((shards, markets), pace): ((u16, u16), Pace),
        mut told: impl FnMut(ShardId, KeyFacts),
    ) -> Result<Self, Failure> {
        let identities = generate(plan.validators);
        let beacon_plan = Plan {
            execution: Execution::Beacon,
            accounts: 0,
            transfer_fee: 0,
            // All chains have the same assets.
            market: plan.market.clone(),
            // The first rules know of none.
            rounds: (plan.rules != RulesNumber::FIRST).then(rounds_from_now),
            config: plan.config.clone(),
            ..*plan
        };
        let market_plan = Plan {
            execution: Execution::Market,
            transfer_fee: 0,
            market: Some(plan.market.clone().unwrap_or_else(market)),
            config: plan.config.clone(),
            ..*plan
        };
        let (mut foundings, mut taken) = (Vec::new(), Vec::new());
        for shard in (0..=u32::from(shards + markets)).map(ShardId) {
            let (folder, plan) = match shard {
                ShardId::BEACON => (directory.join("beacon"), &beacon_plan),
                ShardId(number) if number > u32::from(shards) => {
                    (directory.join(format!("shard-{shard}")), &market_plan)
                }
                _ => (directory.join(format!("shard-{shard}")), plan),
            };
            std::fs::create_dir(&folder)
                .with_context(|| format!("cannot make {}", folder.display()))?;
            let founding = Founding::prepare(&folder, plan, shard, &identities, &taken);
            let (founding, facts) = Box::pin(founding).await?;
            told(shard, facts);
            taken.extend(founding.seats.iter().map(|seat| seat.listen.clone()));
            foundings.push(founding);
        }
        let operators = generate(plan.validators.saturating_add(1));
        let mut beacon = foundings.remove(0);
        let part = register(&beacon.directory, &operators, &identities, pace);
        beacon.genesis.beacon = Some(part.context("cannot lay out the beacon")?);
        // The beacon comes last, where they are bound as here.
        foundings.push(beacon);
        let mut alone: Vec<_> = foundings.iter().map(|it| it.genesis.clone()).collect();
        let beacon = alone.pop();
        let all = bound(alone, beacon).context("the shards are no network")?;
        let endpoints: Vec<_> = foundings.iter().map(Founding::endpoints).collect();
        let mut networks = Vec::new();
        for (mut founding, genesis) in foundings.into_iter().zip(all) {
            founding.genesis = genesis;
            let written = founding.write(&plan.config, &endpoints);
            networks.push(written.context("cannot lay out a shard")?);
        }
        let beacon = networks.pop().context("there is a beacon")?;
        let markets = networks.split_off(usize::from(shards));
        Ok(Self {
            shards: networks,
            markets,
            beacon,
            operators,
        })
    }
}

/// What a market among shards starts from: it trades in the devnet's asset, and its groups' keys follow from a seed, for play money.
fn market() -> MarketGenesis {
    let span = Span {
        start_ms: 0,
        length_ms: HOUR_MS,
        rounds: HOUR_MS / 30,
    };
    let mut market = MarketGenesis {
        quote: ASSET,
        collateral: Vec::new(),
        ..synthetic::genesis(&Cast::new(MARKET_SEED), span)
    };
    market.parameters.clock_drift_ms = DRIFT_MS;
    market
}

/// Writes the operators' keys, and gives what the beacon starts from: one operator for each validator.
fn register(
    directory: &Path,
    operators: &[IdentitySecret],
    identities: &[IdentitySecret],
    pace: Pace,
) -> anyhow::Result<BeaconGenesis> {
    let folder = directory.join("operators");
    std::fs::create_dir(&folder).with_context(|| format!("cannot make {}", folder.display()))?;
    let passphrase = Passphrase::from_file(&directory.join("passphrase"))?;
    let (mut rng, cost) = (random::generator(), ScryptCost::DEVNET);
    for (number, operator) in operators.iter().enumerate() {
        Keystore::seal_identity(operator, &passphrase, cost, &mut rng)
            .write_new(&folder.join(format!("{number}.json")))?;
    }
    let mut validators = Vec::new();
    for (number, (operator, identity)) in operators.iter().zip(identities).enumerate() {
        let encryption = EncryptionSecret::generate(&mut rng);
        let path = folder.join(format!("encryption-{number}.json"));
        Keystore::create_encryption(&encryption, &path, &passphrase, cost, &mut rng)?;
        validators.push(FirstValidator {
            operator: operator.public(),
            identity: identity.public(),
            encryption_key: encryption.public(),
        });
    }
    let mut keys: Vec<_> = operators.iter().map(IdentitySecret::public).collect();
    keys.sort_unstable();
    Ok(BeaconGenesis {
        rules: BeaconRules {
            placement: Placement::Everyone,
            quorum_per_mille: 667,
            epoch_length: pace.epoch_length,
            turn_length: pace.turn_length,
            stall_epochs: pace.stall_epochs,
            operators: keys,
            validators_per_operator: 2,
        },
        // Everybody sits everywhere, so that nothing is drawn with it.
        seed: Hash32(random::bytes()),
        validators,
        committees: Vec::new(),
    })
}
