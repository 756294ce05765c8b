//! What members hold and this validator lacks.

use quorate_types::{BlockRef, ValidatorIndex};

use super::Consensus;
use crate::inventory::{INVENTORY_MAX, InventoryPart};
use crate::io::Effect;

impl Consensus {
    /// Asks the next member what it holds, if blocks are under way and no further round gets its quorum.
    pub(super) fn fetch_inventory(&mut self, out: &mut Vec<Effect>) {
        let round = self.dag.quorum_round();
        let is_under_way = self.dag.highest_round() > round || self.intake.waiting_count() > 0;
        let stands_at = is_under_way.then_some(round);
        if let Some((peer, after)) = self.inventories.question(self.now, stands_at) {
            let (lowest, highest) = self.window().into_inner();
            let part = InventoryPart {
                lowest,
                highest,
                after,
            };
            out.push(Effect::FetchInventory { peer, part });
        }
    }

    /// Asks a member for the first blocks that it names and that are not here. One of them may be a twin: no block vouches for it,
    /// so that only the pace of questions bounds how many a liar gets in.
    pub(super) fn take_inventory(
        &mut self,
        from: ValidatorIndex,
        blocks: &[BlockRef],
        out: &mut Vec<Effect>,
    ) {
        if !self.inventories.answer(from) || self.suspects.contains(from, self.now) {
            return;
        }
        let (window, size) = (self.window(), self.committee.size());
        let (mut lacking, mut has_twin) = (Vec::new(), false);
        for block in blocks.iter().take(INVENTORY_MAX) {
            let can_be = window.contains(&block.round) && block.author.0 < size;
            if !can_be || self.dag.settled(block) || self.intake.is_waiting(block) {
                continue;
            }
            let is_twin = self.intake.is_twin(block);
            if (is_twin && has_twin) || lacking.len() >= self.options.fetch.refs_per_request_max {
                break;
            }
            has_twin |= is_twin;
            lacking.push(*block);
        }
        if lacking.is_empty() {
            self.inventories
                .pass(from, blocks.get(INVENTORY_MAX - 1).copied());
        } else {
            self.inventories.ask_for(from, &lacking, self.gc_round());
            out.push(Effect::Fetch {
                peer: from,
                blocks: lacking,
            });
        }
    }
}
