//! Where a validator without a seat, or without a share, enrols: whether a validator of its chain answers there.

use quorate_files::config::Config;
use quorate_node::share;
use quorate_rpc::common::v1::ServiceInfo;
use quorate_types::ChainId;

use super::files::Known;
use super::finding::Finding;
use super::shards::{ask, believe};

/// Asks all endpoints at once.
pub(super) async fn look(config: &Config, known: &Known, found: &mut Vec<Finding>) {
    let Some((genesis, _)) = &known.chain else {
        return;
    };
    let endpoints: Vec<&String> = config.enrols_at(genesis.shard).collect();
    if endpoints.is_empty() || (known.seat().is_some() && !share::is_missing(config)) {
        return;
    }
    if let Err(says) = believe(config) {
        return found.push(Finding::fail("enrolling", says));
    }
    let asking = endpoints.iter().map(|it| tokio::spawn(ask((*it).clone())));
    let asking: Vec<_> = asking.collect();
    let mut answers = Vec::new();
    for asking in asking {
        answers.push(asking.await.expect("asking does not panic"));
    }
    // One that answers is enough.
    let silent = match answers.iter().any(Result::is_ok) {
        true => Finding::warn,
        false => Finding::fail,
    };
    for (endpoint, answer) in endpoints.into_iter().zip(answers) {
        found.push(match answer {
            Ok(info) => judge(genesis.chain_id(), endpoint, &info),
            Err(why) => {
                let says =
                    format!("the public listener of a member must be where it enrols: {why}");
                silent("enrolling", says)
            }
        });
    }
}

fn judge(own: ChainId, endpoint: &str, info: &ServiceInfo) -> Finding {
    if info.chain_id[..] == own.0 {
        return Finding::ok("enrolling", format!("{endpoint} is on this chain"));
    }
    let theirs = hex::encode(&info.chain_id);
    let says = format!(
        "{endpoint} is on chain {theirs:.12}..., and this genesis file makes chain {:.12}...: get the members' file, or correct where it enrols",
        own.to_hex()
    );
    Finding::fail("enrolling", says)
}
