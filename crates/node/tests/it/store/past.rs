//! Chains that are made once, for all tests that need no more than to find one in the stores.

use std::path::{Path, PathBuf};

use quorate_types::Execution;
use quorate_validator::CHECKPOINT_HEIGHTS;
use tokio::sync::OnceCell;

use super::committee::{Committee, SIZE, stop_all, until, until_settled};
use super::sync::reach;

/// Heights that the committee of [`stopped`] has run for: two checkpoints, and some more.
pub(super) const HEIGHTS: u64 = 280;
/// Transfers that it has executed, at its first heights.
pub(super) const TRANSFERS: u64 = 5;

/// Heights that the committee of [`without_the_last`] has run for: a checkpoint, and some more.
pub(super) const FEWER_HEIGHTS: u64 = CHECKPOINT_HEIGHTS + 12;

/// The files that a committee leaves behind.
pub(super) struct Past(OnceCell<Vec<(PathBuf, Vec<u8>)>>);

impl Past {
    pub(super) const fn new() -> Self {
        Self(OnceCell::const_new())
    }

    /// Gives a committee the files that `run` makes. Only the first one runs: all must have the same genesis.
    pub(super) async fn give(&self, committee: &Committee, run: impl Future<Output = ()>) {
        let root = committee.directory.path();
        let made = self.0.get_or_init(|| async {
            run.await;
            content(root)
                .into_iter()
                .map(|(path, bytes)| (path.strip_prefix(root).unwrap().to_owned(), bytes))
                .collect()
        });
        for (path, bytes) in made.await {
            let path = root.join(path);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, bytes).unwrap();
        }
    }
}

/// Every file below a directory.
pub(super) fn content(directory: &Path) -> Vec<(PathBuf, Vec<u8>)> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            found.extend(content(&path));
        } else {
            found.push((path.clone(), std::fs::read(&path).unwrap()));
        }
    }
    found.sort();
    found
}

/// A committee that ran and was stopped. Its logs have many segments, and nothing is pruned.
pub(super) async fn stopped() -> Committee {
    static PAST: Past = Past::new();
    let committee = Committee::executing(40, Execution::Ledger);
    let run = async {
        let mut members = Vec::new();
        for index in 0..SIZE {
            let mut config = committee.config(index);
            config.pruning.segment_bytes = 32 << 10;
            members.push(committee.start_with(config, index).await);
        }
        for sequence in 0..TRANSFERS {
            members[0].submit_named(committee.transfer(sequence)).await;
        }
        until_settled(&members, TRANSFERS).await;
        until("heights are certified", || async {
            members[0].certified().await > HEIGHTS
        })
        .await;
        stop_all(members).await;
    };
    PAST.give(&committee, Box::pin(run)).await;
    committee
}

/// A committee whose last member has never run. The others ordered one transaction, and were stopped. Their logs have one segment.
pub(super) async fn without_the_last() -> Committee {
    static PAST: Past = Past::new();
    let committee = Committee::new(31);
    let run = async {
        let members = committee.start_all_but_the_last().await;
        members[0].submit(vec![1; 100]).await.unwrap();
        until_settled(&members, 1).await;
        reach(&members, FEWER_HEIGHTS).await;
        stop_all(members).await;
    };
    PAST.give(&committee, Box::pin(run)).await;
    committee
}
