//! What a new market's settings say of Ethereum.

use anyhow::{Context, anyhow};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::{output, tell};
use quorate_ethereum::api::layout_of;
use quorate_files::genesis_file::EthereumSettings;
use quorate_types::{EthereumFork, EthereumForks, EthereumGenesis, EthereumPreset};
use serde_json::{Map, Value};

use super::nodes::BeaconNode;
use crate::args::EthereumSettingsArgs;

/// What nodes say of forks that have no date yet.
const NEVER: u64 = u64::MAX;

pub(super) async fn run(args: EthereumSettingsArgs, json: bool) -> Result<(), Failure> {
    let node = BeaconNode::new(&args.beacon).or_fail(Kind::Usage)?;
    let genesis = gather(&node, &args).await.or_fail(Kind::Endpoint)?;
    let settings = EthereumSettings::from(&genesis);
    let text = toml::to_string(&settings).context("the settings have no TOML form")?;
    output::print(json, &settings, |_| text)?;
    Ok(())
}

async fn gather(node: &BeaconNode, args: &EthereumSettingsArgs) -> anyhow::Result<EthereumGenesis> {
    let forks = EthereumForks {
        validators_root: node.validators_root().await?,
        ..forks(&node.spec().await?)?
    };
    let root = match args.block {
        Some(root) => root,
        None => node.final_root().await?,
    };
    let bootstrap = node.bootstrap(&root).await?;
    let start = bootstrap.start(&forks, &root);
    Ok(EthereumGenesis {
        vault: args.vault,
        start: start.context("the node does not prove who signs at that block")?,
        forks,
    })
}

/// The forks in a node's settings, from Capella on. Those that this program does not know are told of.
fn forks(spec: &Map<String, Value>) -> anyhow::Result<EthereumForks> {
    let text = |key: &str| {
        let value = spec.get(key).and_then(Value::as_str);
        value.with_context(|| format!("the node's settings have no {key}"))
    };
    let mut forks = Vec::new();
    for name in spec
        .keys()
        .filter_map(|key| key.strip_suffix("_FORK_EPOCH"))
    {
        let epoch: u64 = text(&format!("{name}_FORK_EPOCH"))?.parse()?;
        if epoch == NEVER || matches!(name, "ALTAIR" | "BELLATRIX") {
            continue;
        }
        let Some(layout) = layout_of(name) else {
            tell!(
                "from epoch {epoch} on, Ethereum's fork {name} is not known here: no deposits will be credited then"
            );
            continue;
        };
        let version = text(&format!("{name}_FORK_VERSION"))?;
        let mut bytes = [0; 4];
        hex::decode_to_slice(version.trim_start_matches("0x"), &mut bytes)
            .map_err(|_| anyhow!("{version} is no fork's version"))?;
        forks.push(EthereumFork {
            epoch,
            version: bytes,
            layout,
        });
    }
    // Of several that begin at once, only the last one ever counts.
    forks.sort_by_key(|fork| (fork.epoch, fork.version));
    forks.reverse();
    forks.dedup_by_key(|fork| fork.epoch);
    forks.reverse();
    Ok(EthereumForks {
        preset: match text("PRESET_BASE")? {
            "mainnet" => EthereumPreset::Mainnet,
            "minimal" => EthereumPreset::Minimal,
            other => return Err(anyhow!("the preset {other} is not known")),
        },
        validators_root: quorate_types::Hash32::ZERO,
        forks,
    })
}
