//! What the engine asks of peers, on its way to them.

use std::collections::VecDeque;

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
    /// Which blocks it holds after one.
    Inventory(BlockRef),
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
    /// Whether it is being asked for coin shares.
    coin_shares: bool,
    /// Whether it is being asked what it holds.
    inventory: bool,
}

/// What has ended, and at whom.
type Ended = (usize, Kind);

/// What was asked for.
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
                let Some(queue) = queues.get_mut(index.position()) else {
                    continue;
                };
                let blocks = match fetch {
                    Fetch::Blocks(blocks) => blocks,
                    Fetch::Inventory(after) => {
                        // The engine asks again while it gets no further.
                        if let Some(peer) = peers[index.position()].clone()
                            && !queue.inventory
                        {
                            queue.inventory = true;
                            running.spawn(async move {
                                peer.fetch_inventory(after).await;
                                (index.position(), Kind::Inventory)
                            });
                        }
                        continue;
                    }
                    Fetch::CoinShares(rounds) => {
                        // The engine asks again for what is still missing.
                        if let Some(peer) = peers[index.position()].clone()
                            && !queue.coin_shares
                        {
                            queue.coin_shares = true;
                            running.spawn(async move {
                                peer.fetch_coin_shares(rounds).await;
                                (index.position(), Kind::CoinShares)
                            });
                        }
                        continue;
                    }
                    // The engine asks one after another, and each some time after the last.
                    Fetch::Randomness(above) => {
                        if let Some(peer) = peers[index.position()].clone() {
                            running.spawn(async move {
                                peer.fetch_randomness(above).await;
                                (index.position(), Kind::Randomness)
                            });
                        }
                        continue;
                    }
                };
                let refused = queue.push(blocks);
                if refused > 0 {
                    tracing::debug!(peer = %index, refused, "too many fetches of one peer");
                }
                index.position()
            }
            Some(ended) = running.join_next() => {
                let (position, kind) = ended.expect("a fetch panics nowhere, and none is aborted before the end");
                match kind {
                    Kind::Blocks => queues[position].running -= 1,
                    Kind::Inventory => queues[position].inventory = false,
                    Kind::CoinShares => queues[position].coin_shares = false,
                    Kind::Randomness => {}
                }
                position
            }
        };
        let Some(peer) = &peers[position] else {
            queues[position].waiting.clear();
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
        fetches.running -= 1;
        let next = fetches.next().expect("one has ended");
        assert_eq!(next[0], block(512));
    }
}
