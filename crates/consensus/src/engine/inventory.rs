//! What members hold and this validator lacks.

use quorate_types::{BlockRef, ValidatorIndex};

use super::Consensus;
use crate::inventory::INVENTORY_MAX;
use crate::io::Effect;

impl Consensus {
    /// Asks the next member what it holds, if blocks are under way and no further round gets its quorum.
    pub(super) fn fetch_inventory(&mut self, out: &mut Vec<Effect>) {
        let round = self.dag.quorum_round();
        let is_under_way = self.dag.highest_round() > round || self.intake.waiting_count() > 0;
        let stands_at = is_under_way.then_some(round);
        let question = self
            .inventories
            .question(self.now, stands_at, self.dag.gc_round());
        out.extend(question.map(|(peer, after)| Effect::FetchInventory { peer, after }));
    }

    /// Asks a member for the lowest blocks that it names and that are not here. One of them may be a twin: no block vouches for it,
    /// so that only the pace of questions bounds how many a liar gets in.
    pub(super) fn take_inventory(
        &mut self,
        from: ValidatorIndex,
        blocks: &[BlockRef],
        out: &mut Vec<Effect>,
    ) {
        let gc_round = self.gc_round();
        let Some(mut at) = self.inventories.answer(from, gc_round) else {
            return;
        };
        if self.suspects.contains(from, self.now) {
            return;
        }
        let (highest, size) = (*self.window().end(), self.committee.size());
        let mut has_more = blocks.len() >= INVENTORY_MAX;
        let (mut lacking, mut has_twin) = (Vec::<BlockRef>::new(), false);
        for block in blocks.iter().take(INVENTORY_MAX) {
            if block.round > highest || block.author.0 >= size {
                has_more = false;
                break;
            }
            if *block <= at {
                continue;
            }
            at = *block;
            if self.dag.settled(block) || self.intake.is_waiting(block) {
                continue;
            }
            let slot = |block: &BlockRef| (block.round, block.author);
            let is_twin =
                self.intake.is_twin(block) || lacking.last().map(slot) == Some(slot(block));
            if (is_twin && has_twin) || lacking.len() >= self.options.fetch.refs_per_request_max {
                break;
            }
            has_twin |= is_twin;
            lacking.push(*block);
        }
        self.inventories
            .ask_for(from, &lacking, has_more.then_some(at), gc_round);
        if !lacking.is_empty() {
            out.push(Effect::Fetch {
                peer: from,
                blocks: lacking,
            });
        }
    }
}
