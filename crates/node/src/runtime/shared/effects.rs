//! How the effects of the validator are carried out.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, sync_channel};

use quorate_types::{Commit, FinalityShare, Round};
use quorate_validator::{Effect, Input, Record, Seal};

use super::{JournalItem, Shared};
use crate::journey::{self, Step};
use crate::runtime::error::NodeError;
use crate::runtime::execution::ExecutionItem;
use crate::runtime::fetches::Fetch;
use crate::runtime::preparation::Check;

impl Shared {
    /// Carries out effects, in order.
    pub(crate) fn perform(self: &Arc<Self>, effects: impl IntoIterator<Item = Effect>) {
        // Peers' streams are told once, so that what leaves together makes one message.
        let mut leaves = false;
        for effect in effects {
            match effect {
                Effect::Persist { record, then } => {
                    let mut bytes = 0;
                    if let Record::Block(block) = &record {
                        self.prepare(block, Check::Together);
                        bytes = block.bytes().len();
                        let is_own = block.author() == self.me;
                        let step = if is_own { Step::Kept } else { Step::Taken };
                        journey::block(step, &block.reference());
                    }
                    let room = self.journal_room.take(bytes);
                    let item = JournalItem::Record { record, then, room };
                    let _ = self.journal.send(item);
                }
                Effect::SendBlock(block) => {
                    journey::block(Step::Durable, &block.reference());
                    self.own_round.fetch_max(block.round().0, Ordering::Relaxed);
                    leaves = true;
                }
                Effect::SendShare(share) => {
                    journey::height(Step::Voted, share.height, Round(0));
                    self.publish_share(share);
                    leaves = true;
                    self.answer(Input::ShareSent(share));
                }
                Effect::Fetch { peer, blocks } => {
                    let _ = self.fetches.send((peer, Fetch::Blocks(blocks)));
                }
                Effect::FetchInventory { peer, part } => {
                    let _ = self.fetches.send((peer, Fetch::Inventory(part)));
                }
                Effect::FetchCoinShares { peer, rounds } => {
                    let _ = self.fetches.send((peer, Fetch::CoinShares(rounds)));
                }
                Effect::SendRandomShares(shares) => {
                    if let Some(randomness) = &self.randomness {
                        randomness.publish(shares);
                        self.wake_streams();
                    }
                }
                Effect::Random { round, signature } => {
                    if let Some(randomness) = &self.randomness {
                        randomness.push(round, signature);
                    }
                }
                Effect::FetchRandom { peer, above } => {
                    let _ = self.fetches.send((peer, Fetch::Randomness(above)));
                }
                Effect::Compute(job) => self.compute(job),
                Effect::Execute(commit) => {
                    self.follow(&commit);
                    let blocks = commit.blocks.iter();
                    let bytes = blocks.map(|block| block.bytes().len()).sum();
                    let room = self.execution_room.take(bytes);
                    self.execute(ExecutionItem::Commit { commit, room });
                }
                Effect::Checkpoint(checkpoint) => {
                    // A checkpoint rests on blocks that may not be durable yet, and on none that come later.
                    self.execute(ExecutionItem::Checkpoint {
                        checkpoint,
                        durable: self.when_durable(),
                    });
                }
                Effect::Certified(certificate) => {
                    if self.may_be_lost() {
                        // Nothing waits for it: like a block of another member, it is synced within moments.
                        let record = Record::Certified(Seal::from(&*certificate));
                        let (then, room) = (Vec::new(), self.journal_room.take(0));
                        let _ = self
                            .journal
                            .send(JournalItem::Record { record, then, room });
                    }
                    self.execute(ExecutionItem::Certified(certificate))
                }
                Effect::Reclaim {
                    round,
                    transactions,
                } => {
                    self.restore(round, transactions);
                    self.backlog.give_back(self.land(round).weight);
                    self.payload_waiting();
                }
                Effect::Evidence(evidence, heads) => self.keep_evidence(evidence, heads),
                Effect::Amnesia { round } => self.tell_amnesia(round),
                Effect::Diverged {
                    height,
                    own,
                    certified,
                } => {
                    self.fail(NodeError::Diverged {
                        height,
                        own,
                        certified,
                    });
                }
                Effect::Deceived { of } => self.fail(NodeError::Deceived { of }),
            }
        }
        if leaves {
            self.wake_streams();
        }
    }

    /// Resolves once all is durable that the log was given so far; to an error if the log ends before.
    pub(super) fn when_durable(&self) -> Receiver<()> {
        let (done, durable) = sync_channel(1);
        let _ = self.journal.send(JournalItem::Barrier(done));
        durable
    }

    /// Tells which own blocks a commit has.
    fn follow(&self, commit: &Commit) {
        let own = commit.blocks.iter();
        for block in own.filter(|block| block.author() == self.me) {
            journey::block_before(Step::Ordered, block.round(), commit.height.0, 0);
        }
    }

    /// Whoever misses one own block mostly misses many: people are told once.
    fn tell_amnesia(&self, round: Round) {
        if !self.amnesia_told.swap(true, Ordering::Relaxed) {
            tracing::error!(
                %round,
                "a peer shows an own block that the log lacks: this store is older than the validator; it proposes nothing until \
                 enough others have said what they hold"
            );
        }
    }

    fn publish_share(&self, share: FinalityShare) {
        let mut shares = self
            .shares
            .lock()
            .expect("no thread panics while it holds the shares");
        shares.insert(share.height, share);
        self.voted.fetch_max(share.height.0, Ordering::Relaxed);
    }
}
