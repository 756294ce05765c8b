//! What the engine asks of peers, on its way to them.

use std::collections::VecDeque;

use futures_util::FutureExt;
use quorate_consensus::InventoryPart;
use quorate_types::{BlockRef, RandomRound, Round, ValidatorIndex};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::peers::Peer;

/// Most requests for blocks that one peer has to answer at once: each may take up a whole message here.
const FETCHES_AT_ONCE: usize = 4;
/// Most blocks in one of them: a whole round of the largest committee.
const FETCH_BLOCKS_MAX: usize = 128;
/// Most blocks that wait to be asked of one peer. What does not fit is asked of the next by the engine.
const FETCH_WAITING_MAX: usize = 1024;

/// What the engine asks of a peer.
pub(crate) enum Fetch {
    Blocks(Vec<BlockRef>),
    /// Which blocks it holds.
    Inventory(InventoryPart),
    /// The peer's own, apart from its blocks.
    CoinShares(Vec<Round>),
    /// Signatures of the rounds of randomness that follow one.
    Randomness(RandomRound),
}

/// What is to be asked of one peer.
#[derive(Default)]
struct Fetches {
    waiting: VecDeque<BlockRef>,
    running: usize,
    /// What else it is being asked for: one question of each kind at a time. The engine asks again for what is still missing.
    open: Vec<Kind>,
}

/// What has ended, and at whom.
type Ended = (usize, Kind);

/// What was asked for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Blocks,
    Inventory,
    CoinShares,
    Randomness,
}

impl Fetches {
    /// Queues blocks; returns how many found no room.
    fn push(&mut self, blocks: Vec<BlockRef>) -> usize {
        let mut refused = 0;
        for block in blocks {
            if self.waiting.contains(&block) {
                continue;
            }
            if self.waiting.len() < FETCH_WAITING_MAX {
                self.waiting.push_back(block);
            } else {
                refused += 1;
            }
        }
        refused
    }

    /// Whether a question of this kind may be asked now.
    fn begin(&mut self, kind: Kind) -> bool {
        let is_free = !self.open.contains(&kind);
        self.open.extend(is_free.then_some(kind));
        is_free
    }

    fn end(&mut self, kind: Kind) {
        self.running -= usize::from(kind == Kind::Blocks);
        self.open.retain(|open| *open != kind);
    }

    /// The next request, if the peer may get one more.
    fn next(&mut self) -> Option<Vec<BlockRef>> {
        if self.running >= FETCHES_AT_ONCE || self.waiting.is_empty() {
            return None;
        }
        self.running += 1;
        let count = self.waiting.len().min(FETCH_BLOCKS_MAX);
        Some(self.waiting.drain(..count).collect())
    }
}

/// Hands fetches to their peers until the node stops. What the engine asks for waits here, in queues of bounded length, while
/// a peer has as much to answer as it may.
pub(crate) async fn run(
    mut fetches: mpsc::UnboundedReceiver<(ValidatorIndex, Fetch)>,
    peers: Vec<Option<Peer>>,
    stop: CancellationToken,
) {
    let mut queues: Vec<Fetches> = peers.iter().map(|_| Fetches::default()).collect();
    let mut running: JoinSet<Ended> = JoinSet::new();
    loop {
        let position = tokio::select! {
            () = stop.cancelled() => break,
            next = fetches.recv() => {
                let Some((index, fetch)) = next else {
                    break;
                };
                let position = index.position();
                let Some(Some(peer)) = peers.get(position) else {
                    continue;
                };
                let queue = &mut queues[position];
                let question = match fetch {
                    Fetch::Blocks(blocks) => {
                        let refused = queue.push(blocks);
                        if refused > 0 {
                            tracing::debug!(peer = %index, refused, "too many fetches of one peer");
                        }
                        None
                    }
                    Fetch::Inventory(part) => Some((Kind::Inventory, peer.clone().fetch_inventory(part).boxed())),
                    Fetch::CoinShares(rounds) => Some((Kind::CoinShares, peer.clone().fetch_coin_shares(rounds).boxed())),
                    Fetch::Randomness(above) => Some((Kind::Randomness, peer.clone().fetch_randomness(above).boxed())),
                };
                if let Some((kind, asked)) = question && queue.begin(kind) {
                    running.spawn(asked.map(move |()| (position, kind)));
                }
                position
            }
            Some(ended) = running.join_next() => {
                let (position, kind) = ended.expect("a fetch panics nowhere, and none is aborted before the end");
                queues[position].end(kind);
                position
            }
        };
        let Some(peer) = &peers[position] else {
            continue;
        };
        while let Some(blocks) = queues[position].next() {
            let peer = peer.clone();
            running.spawn(async move {
                peer.fetch(blocks).await;
                (position, Kind::Blocks)
            });
        }
    }
    running.shutdown().await;
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_types::BlockId;

    #[test]
    fn a_peer_has_one_question_of_each_other_kind_to_answer() {
        let mut fetches = Fetches::default();
        assert!(fetches.begin(Kind::Randomness) && fetches.begin(Kind::Inventory));
        assert!(!fetches.begin(Kind::Randomness));
        fetches.end(Kind::Randomness);
        assert!(fetches.begin(Kind::Randomness) && !fetches.begin(Kind::Inventory));
    }

    #[test]
    fn fetches_of_one_peer_wait_in_a_bounded_queue() {
        let block = |round| BlockRef {
            round: Round(round),
            author: ValidatorIndex(1),
            id: BlockId([0; 32]),
        };
        let mut fetches = Fetches::default();
        assert_eq!(fetches.push((0..100).map(block).collect()), 0);
        assert_eq!(
            fetches.push((50..2_000).map(block).collect()),
            2_000 - 1_024
        );
        for _ in 0..4 {
            assert_eq!(fetches.next().map(|blocks| blocks.len()), Some(128));
        }
        assert_eq!(fetches.next(), None, "as many run as may");
        fetches.end(Kind::Blocks);
        let next = fetches.next().expect("one has ended");
        assert_eq!(next[0], block(512));
    }
}
