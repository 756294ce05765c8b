//! `quorate genesis`.

mod beacon;
mod market;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow, ensure};
use quorate_console::ceremony::transcript::read_verified;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::genesis::{agreed, bound};
use quorate_console::parse::NOBODYS;
use quorate_console::pin::Pin;
use quorate_console::time::date_of;
use quorate_console::{output, tell};
use quorate_crypto::{GroupKey, KeysError, ThresholdPublic};
use quorate_dkg::{ChainPlan, VerifiedTranscript};
use quorate_files::genesis_file;
use quorate_files::read_text;
use quorate_light::can_be_owned;
use quorate_node::time::unix_millis;
use quorate_settlement::Market;
use quorate_types::{
    AccountId, Allocation, AssetId, Execution, Genesis, GenesisAsset, Member, RandomRound, Rounds,
    RuleParameters, RulesNumber, ShardId, ThresholdKey,
};
use serde::{Deserialize, Serialize};

use self::beacon::ShownBeacon;
pub(crate) use self::beacon::warn_of_register;
pub(crate) use self::market::ShownMarket;
use crate::args::{ChainArgs, GenesisCommand, GenesisNewArgs};

/// Most first balances that are shown to people; programs get all.
const SHOWN_BALANCES: usize = 20;
/// Most rounds of randomness that may be due before a chain begins: it signs them all, some at each height.
const ROUNDS_DUE_MAX: u64 = 1_000_000;
/// Longest wait for the first round, or the next, that somebody may mean: ten years.
const ROUND_WAIT_SECONDS_MAX: u64 = 3_653 * 86_400;

/// Public result of a key ceremony.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct GroupFile {
    group_key: String,
    share_keys: Vec<String>,
}

#[derive(Serialize)]
struct Shown {
    file: String,
    chain_id: String,
    /// The network's id, if there are several shards.
    #[serde(skip_serializing_if = "Option::is_none")]
    network: Option<String>,
    name: String,
    shard: u32,
    epoch: u64,
    validators: usize,
    quorum: u16,
    wave: u8,
    execution: &'static str,
    group_key: String,
    assets: usize,
    asset_decimals: BTreeMap<u32, u8>,
    /// What a transfer and a new account cost, in atoms of `fee_asset`.
    transfer_fee: String,
    account_fee: String,
    fee_asset: u32,
    allocations: usize,
    first_balances: Vec<ShownAllocation>,
    #[serde(skip_serializing_if = "Option::is_none")]
    rounds: Option<ShownRounds>,
    #[serde(skip_serializing_if = "Option::is_none")]
    market: Option<ShownMarket>,
    #[serde(skip_serializing_if = "Option::is_none")]
    beacon: Option<ShownBeacon>,
}

/// When rounds of randomness are due.
#[derive(Serialize)]
pub(crate) struct ShownRounds {
    genesis_time: u64,
    period: u32,
    /// By which drand's clients know the chain, once it has a key.
    #[serde(skip_serializing_if = "Option::is_none")]
    hash: Option<String>,
}

impl ShownRounds {
    pub(crate) const fn new(rounds: &Rounds) -> Self {
        Self {
            genesis_time: rounds.genesis_time,
            period: rounds.period,
            hash: None,
        }
    }

    fn of(genesis: &Genesis) -> Option<Self> {
        let rounds = genesis.rounds.as_ref()?;
        let hash = rounds.hash(&genesis.group_key, &genesis.chain_id(), None);
        Some(Self {
            hash: Some(hash.to_hex()),
            ..Self::new(rounds)
        })
    }

    pub(crate) fn text(&self) -> String {
        let (period, time) = (self.period, self.genesis_time);
        let date = date_of(time.saturating_mul(1_000));
        let mut text =
            format!("randomness     a round every {period} s, the first at {time} ({date})\n");
        if let Some(hash) = &self.hash {
            text.push_str(&format!(
                "               drand's clients know it by {hash}\n"
            ));
        }
        text
    }
}

/// A first balance, with the account's id: owners know theirs by it.
#[derive(Serialize)]
pub(crate) struct ShownAllocation {
    owner: String,
    account: String,
    asset: u32,
    atoms: String,
    /// Whether anybody can have the owner's key.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    lost: bool,
}

impl ShownAllocation {
    pub(crate) fn new(allocation: &Allocation) -> Self {
        let owner = &allocation.owner;
        Self {
            owner: owner.to_hex(),
            account: AccountId::derive(owner, allocation.sub).to_hex(),
            asset: allocation.asset.0,
            atoms: allocation.amount.to_string(),
            lost: !can_be_owned(owner),
        }
    }

    fn text(&self) -> String {
        let lost = if self.lost {
            format!(", lost: {NOBODYS}")
        } else {
            String::new()
        };
        format!(
            "first balance  account {}: {} atoms of asset {}{lost}\n",
            self.account, self.atoms, self.asset
        )
    }
}

#[derive(Serialize)]
struct ShownNetwork {
    network: String,
    shards: usize,
    beacon: bool,
}

pub(crate) fn run(command: GenesisCommand, json: bool) -> Result<(), Failure> {
    let (file, genesis) = match command {
        GenesisCommand::New(args) => {
            let genesis = match (&args.name, &args.ceremony) {
                (Some(name), _) => build(&args, name, Committee::of(&args)?).or_fail(Kind::File)?,
                (None, Some(transcript)) => agreed(transcript)?,
                (None, None) => {
                    let error = anyhow!("give the chain a --name");
                    return Err(Failure::new(Kind::Usage, error));
                }
            };
            require_sound(&genesis).or_fail(Kind::File)?;
            genesis_file::write_new(&genesis, &args.out).or_fail(Kind::File)?;
            (args.out, genesis)
        }
        GenesisCommand::Bind { files, beacon, out } => {
            return bind(&files, beacon.as_deref(), &out, json);
        }
        GenesisCommand::Show { file, pin } => {
            let genesis = read_checked(&file)?;
            if pin {
                output::print(true, &Pin::of(&genesis), |_| String::new())?;
                return Ok(());
            }
            (file, genesis)
        }
    };
    show(file, &genesis, json)
}

/// Who signs, and with which keys.
struct Committee {
    quorum: u16,
    group_key: ThresholdKey,
    members: Vec<Member>,
}

impl Committee {
    /// Of a transcript, which is verified here, or of the keys that a ceremony gave.
    fn of(args: &GenesisNewArgs) -> Result<Self, Failure> {
        match (&args.ceremony, &args.group) {
            (Some(transcript), _) => Ok(Self::of_transcript(&read_verified(transcript)?.verified)),
            (None, Some(group)) => Self::of_group(args, group).or_fail(Kind::File),
            (None, None) => {
                let error =
                    anyhow!("give --ceremony TRANSCRIPT, or --group FILE with --member KEY");
                Err(Failure::new(Kind::Usage, error))
            }
        }
    }

    fn of_transcript(transcript: &VerifiedTranscript) -> Self {
        Self {
            quorum: transcript.ceremony().quorum(),
            group_key: transcript.keys().group,
            members: transcript.members(),
        }
    }

    fn of_group(args: &GenesisNewArgs, group: &Path) -> anyhow::Result<Self> {
        let (group_key, share_keys) = read_group(group)?;
        if share_keys.len() != args.members.len() {
            return Err(anyhow!(
                "{} has {} share keys for {} members: give --member once for each, in order",
                group.display(),
                share_keys.len(),
                args.members.len()
            ));
        }
        let members = args.members.iter().zip(share_keys);
        let size = u16::try_from(args.members.len()).unwrap_or(u16::MAX);
        Ok(Self {
            quorum: args.quorum.unwrap_or(size - size.saturating_sub(1) / 3),
            group_key,
            members: members
                .map(|(identity, share_key)| Member {
                    identity: *identity,
                    share_key,
                })
                .collect(),
        })
    }
}

/// Makes a network of shards that each have a genesis.
fn bind(files: &[PathBuf], beacon: Option<&Path>, out: &Path, json: bool) -> Result<(), Failure> {
    let shards = files.iter().map(|file| read_checked(file));
    let shards = shards.collect::<Result<Vec<_>, _>>()?;
    let beacon = beacon.map(read_checked).transpose()?;
    for genesis in shards.iter().chain(&beacon) {
        check_owners(genesis).or_fail(Kind::File)?;
    }
    require_order(files, &shards).or_fail(Kind::File)?;
    let mut bound = bound(shards, beacon).or_fail(Kind::File)?;
    // The beacon stands last.
    let network = bound.last().and_then(|genesis| genesis.network.clone());
    let network = network.expect("each is bound to the network");
    std::fs::create_dir_all(out)
        .with_context(|| format!("cannot make {}", out.display()))
        .or_fail(Kind::File)?;
    let mut files = Vec::new();
    for genesis in &mut bound {
        let path = match genesis.shard {
            ShardId::BEACON => out.join("beacon.json"),
            shard => out.join(format!("shard-{shard}.json")),
        };
        genesis_file::write_new(genesis, &path).or_fail(Kind::File)?;
        warn_of_unbacked(genesis);
        files.push(path.display().to_string());
    }
    let shown = ShownNetwork {
        network: network.id().to_hex(),
        shards: network.shards.len(),
        beacon: network.beacon.is_some(),
    };
    output::print(json, &shown, |shown| {
        output::list([
            ("network", shown.network.clone()),
            ("shards", shown.shards.to_string()),
            (
                "beacon",
                if shown.beacon { "yes" } else { "none" }.to_owned(),
            ),
            ("files", files.join(", ")),
        ])
    })?;
    Ok(())
}

/// Names the file that is out of its place. A beacon's among them is told of when they are bound.
fn require_order(files: &[PathBuf], shards: &[Genesis]) -> anyhow::Result<()> {
    if shards.iter().any(|genesis| genesis.beacon.is_some()) {
        return Ok(());
    }
    for ((file, genesis), expected) in files.iter().zip(shards).zip((1..).map(ShardId)) {
        let (file, found) = (file.display(), genesis.shard);
        ensure!(
            found == expected,
            "{file}: shard {found} stands where shard {expected} belongs: give the files in the order of their numbers, or make this \
             one anew with `genesis new --shard {expected}`"
        );
    }
    Ok(())
}

fn read_checked(file: &Path) -> Result<Genesis, Failure> {
    let genesis = genesis_file::read(file).or_fail(Kind::File)?;
    check_keys(&genesis)
        .with_context(|| format!("{}", file.display()))
        .or_fail(Kind::File)?;
    Ok(genesis)
}

fn build(args: &GenesisNewArgs, name: &str, committee: Committee) -> anyhow::Result<Genesis> {
    let Committee {
        quorum,
        group_key,
        members,
    } = committee;
    let plan = plan(&args.chain)?;
    let mut genesis = plan.genesis(name.to_owned(), quorum, group_key, members);
    if let Some(file) = &args.beacon {
        genesis.execution = Execution::Beacon;
        let beacon = genesis.beacon.insert(genesis_file::read_beacon(file)?);
        warn_of_register(beacon, file);
    }
    Ok(genesis)
}

/// Refuses times that are slips: they are fixed with the chain.
fn require_timely(rounds: &Rounds, now_ms: u64) -> anyhow::Result<()> {
    let (due, period) = (rounds.due_at(now_ms).0, rounds.period);
    ensure!(
        u64::from(period) <= ROUND_WAIT_SECONDS_MAX,
        "rounds of randomness would be {period} s apart, more than ten years: --rounds takes the first one's time, and then the period"
    );
    ensure!(
        rounds.genesis_time <= now_ms / 1_000 + ROUND_WAIT_SECONDS_MAX,
        "the first round of randomness would be more than ten years from now, at {}: see the digits of its time",
        date_of(rounds.time_of(RandomRound(1)))
    );
    ensure!(
        due <= ROUNDS_DUE_MAX,
        "{due} rounds of randomness are due already, and the chain would have to make them all: let the first one be later"
    );
    Ok(())
}

/// What the command line says that a chain begins with.
pub(crate) fn plan(args: &ChainArgs) -> anyhow::Result<ChainPlan> {
    let market = args.market.as_deref().map(genesis_file::read_market);
    let market = market.transpose()?;
    if let Some(rounds) = &args.rounds {
        require_timely(rounds, unix_millis())?;
    }
    warn_of_unchecked(args);
    Ok(ChainPlan {
        rules: RulesNumber(args.rules),
        shard: ShardId(args.shard),
        rule: RuleParameters {
            wave: args.wave,
            ..RuleParameters::default()
        },
        execution: match &market {
            Some(_) => Execution::Market,
            None if args.opaque => Execution::Opaque,
            None => Execution::Ledger,
        },
        transfer_fee: args.transfer_fee,
        account_fee: args.account_fee,
        fee_asset: AssetId(args.fee_asset),
        market,
        rounds: args.rounds,
        assets: args
            .assets
            .iter()
            .map(|(id, decimals)| GenesisAsset {
                id: *id,
                decimals: *decimals,
            })
            .collect(),
        allocations: args
            .allocations
            .iter()
            .map(|first| Allocation {
                owner: first.owner,
                sub: 0,
                asset: first.asset,
                amount: first.amount,
            })
            .collect(),
    })
}

/// Requires that a chain can begin so, and that nothing goes to keys that nobody has. Warns of slips.
pub(crate) fn require_sound(genesis: &Genesis) -> anyhow::Result<()> {
    genesis.validate()?;
    check_keys(genesis)?;
    check_owners(genesis)?;
    check_market(genesis)?;
    warn_of_slips(genesis);
    Ok(())
}

/// Warns of what a chain can begin with, and hardly should.
pub(crate) fn warn_of_slips(genesis: &Genesis) {
    warn_of_fees(genesis);
    warn_of_unbacked(genesis);
}

/// Warns of owners without a checksum. Only the command line shows that: a genesis has keys alone.
fn warn_of_unchecked(args: &ChainArgs) {
    let unchecked = args.allocations.iter().filter(|first| first.is_unchecked);
    let owners: BTreeSet<_> = unchecked.map(|first| first.owner).collect();
    if owners.is_empty() {
        return;
    }
    tell!(
        "warning: --allocation has keys in place of payees. A key has no checksum, and the money of a wrong one is lost: have each owner compare the `account` that `quorate keys show` prints"
    );
    for owner in owners {
        tell!(
            "  key {owner} has the account {}",
            AccountId::derive(&owner, 0)
        );
    }
}

/// Warns of first balances that a market's vault would pay out, if it listed their assets.
fn warn_of_unbacked(genesis: &Genesis) {
    let market = genesis.market.as_ref();
    if market.is_none_or(|market| market.ethereum.is_none()) {
        return;
    }
    let own = genesis.allocations.iter().map(|it| (it.asset, it.amount));
    let all = own.chain(
        genesis
            .network
            .iter()
            .flat_map(quorate_types::Network::supplies),
    );
    let assets: BTreeSet<_> = all.filter(|(_, atoms)| *atoms > 0).map(|it| it.0).collect();
    for asset in assets {
        tell!(
            "warning: asset {asset} has first balances, so the vault must not list it: it would pay them out of others' deposits"
        );
    }
}

/// Warns if nobody can pay a chain's fees.
fn warn_of_fees(genesis: &Genesis) {
    // Shards of a network can get it from each other.
    let is_alone = genesis.execution == Execution::Ledger && genesis.shard == ShardId(0);
    let has_fees = genesis.transfer_fee > 0 || genesis.account_fee > 0;
    let mut assets = genesis.allocations.iter().map(|first| first.asset);
    if is_alone && has_fees && !assets.any(|asset| asset == genesis.fee_asset) {
        tell!(
            "warning: fees are due in asset {}, which nobody gets: nobody could ever pay them. Define the chain with an --allocation of it, or another --fee-asset",
            genesis.fee_asset
        );
    }
}

/// Requires that a market, if the chain runs one, can begin with its settings.
pub(crate) fn check_market(genesis: &Genesis) -> anyhow::Result<()> {
    if let Some(market) = &genesis.market {
        let oracles = market.feeds.iter().map(|feed| ("an oracle", &feed.key));
        let fixed = [
            ("the bridge", &market.bridge),
            ("governance", &market.governance),
        ];
        for (whose, key) in fixed.into_iter().chain(oracles) {
            GroupKey::parse(key).with_context(|| format!("the group key of {whose}"))?;
        }
        Market::genesis(genesis).context("the market's settings")?;
    }
    Ok(())
}

fn read_group(path: &Path) -> anyhow::Result<(ThresholdKey, Vec<ThresholdKey>)> {
    let text = read_text(path).with_context(|| format!("cannot read {}", path.display()))?;
    let file: GroupFile =
        serde_json::from_str(&text).with_context(|| format!("{}", path.display()))?;
    let key = |name: &str, text: &str| {
        ThresholdKey::from_hex(text).ok_or_else(|| {
            anyhow!(
                "{}: `{name}` must be 192 hexadecimal digits",
                path.display()
            )
        })
    };
    let shares = file.share_keys.iter().enumerate();
    let shares: Result<_, _> = shares
        .map(|(index, text)| key(&format!("share_keys[{index}]"), text))
        .collect();
    Ok((key("group_key", &file.group_key)?, shares?))
}

/// Requires that somebody can have each key that money or a right is given to. Chains that run already are not asked.
fn check_owners(genesis: &Genesis) -> anyhow::Result<()> {
    let balances = genesis.allocations.iter();
    let balances = balances.map(|first| ("the owner of a first balance", first.owner));
    let rules = genesis.beacon.iter().map(|beacon| &beacon.rules);
    let operators = rules.flat_map(|rules| &rules.operators);
    let operators = operators.map(|operator| ("an operator", *operator));
    let members = genesis.members.iter();
    let members = members.map(|member| ("a member", member.identity));
    for (whose, key) in balances.chain(operators).chain(members) {
        ensure!(can_be_owned(&key), "{whose} is {key}: {NOBODYS}");
    }
    Ok(())
}

/// Whether the keys of a genesis are points of one polynomial of the right degree.
fn check_keys(genesis: &Genesis) -> Result<(), KeysError> {
    let shares: Vec<ThresholdKey> = genesis
        .members
        .iter()
        .map(|member| member.share_key)
        .collect();
    ThresholdPublic::parse(&genesis.group_key, &shares, usize::from(genesis.quorum)).map(|_| ())
}

fn show(file: PathBuf, genesis: &Genesis, json: bool) -> Result<(), Failure> {
    let shown = Shown {
        file: file.display().to_string(),
        chain_id: genesis.chain_id().to_hex(),
        network: genesis.network.as_ref().map(|it| it.id().to_hex()),
        name: genesis.name.clone(),
        shard: genesis.shard.0,
        epoch: genesis.epoch.0,
        validators: genesis.members.len(),
        quorum: genesis.quorum,
        wave: genesis.rule.wave,
        execution: execution(genesis.execution),
        group_key: genesis.group_key.to_hex(),
        assets: genesis.assets.len(),
        asset_decimals: (genesis.assets.iter())
            .map(|it| (it.id.0, it.decimals))
            .collect(),
        transfer_fee: genesis.transfer_fee.to_string(),
        account_fee: genesis.account_fee.to_string(),
        fee_asset: genesis.fee_asset.0,
        allocations: genesis.allocations.len(),
        first_balances: genesis
            .allocations
            .iter()
            .map(ShownAllocation::new)
            .collect(),
        rounds: ShownRounds::of(genesis),
        market: genesis.market.as_ref().map(ShownMarket::new),
        beacon: genesis
            .beacon
            .as_ref()
            .map(|it| ShownBeacon::new(&it.rules)),
    };
    output::print(json, &shown, |shown| {
        let mut text = output::list([
            ("file", shown.file.clone()),
            ("chain id", shown.chain_id.clone()),
            (
                "network",
                shown
                    .network
                    .clone()
                    .unwrap_or_else(|| "of this shard alone".into()),
            ),
            ("name", shown.name.clone()),
            ("shard, epoch", format!("{}, {}", shown.shard, shown.epoch)),
            (
                "validators",
                format!("{}, quorum {}", shown.validators, shown.quorum),
            ),
            (
                "execution",
                format!("{}, w = {}", shown.execution, shown.wave),
            ),
            ("group key", shown.group_key.clone()),
            ("assets", assets(&shown.asset_decimals)),
            (
                "fees",
                format!(
                    "{} a transfer, {} a new account, in atoms of asset {}",
                    shown.transfer_fee, shown.account_fee, shown.fee_asset
                ),
            ),
            ("allocations", shown.allocations.to_string()),
        ]);
        text.push_str(&first_balances(&shown.first_balances));
        text.extend(shown.rounds.as_ref().map(ShownRounds::text));
        text.extend(shown.market.as_ref().map(ShownMarket::text));
        text.extend(shown.beacon.as_ref().map(ShownBeacon::text));
        text
    })?;
    Ok(())
}

fn assets(decimals: &BTreeMap<u32, u8>) -> String {
    let each = decimals.iter();
    let each = each.map(|(id, decimals)| format!("number {id} with {decimals} decimals"));
    match decimals.is_empty() {
        true => "none".into(),
        false => each.collect::<Vec<_>>().join(", "),
    }
}

/// First balances, a line for each, as far as people read.
pub(crate) fn first_balances(balances: &[ShownAllocation]) -> String {
    let shown = balances.iter().take(SHOWN_BALANCES);
    let mut text: String = shown.map(ShownAllocation::text).collect();
    if balances.len() > SHOWN_BALANCES {
        text.push_str("               ... (--json has all)\n");
    }
    text
}

/// A word for what a chain does.
pub(crate) const fn execution(execution: Execution) -> &'static str {
    match execution {
        Execution::Ledger => "ledger",
        Execution::Opaque => "opaque",
        Execution::Market => "market",
        Execution::Beacon => "beacon",
    }
}
