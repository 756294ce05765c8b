//! What must hold in every state: I19 to I24 and I26.

use super::super::bench::GOLD;
use super::state::{Node, State, join};
use super::world::{Flaw, World};
use crate::*;

impl World {
    pub(super) fn broken_promise(&self, state: &State) -> Option<String> {
        let seen = [0, 1, 2].map(|shard| &state.nodes[shard].seen);
        for (at, _) in self.ids.iter().enumerate() {
            if seen.iter().any(|seen| seen.decided[at] == [true, true]) {
                return Some(format!("I20: T{} was decided twice", at + 1));
            }
            let commits = seen.iter().any(|seen| seen.commits[at] > 0);
            if commits && seen.iter().any(|seen| seen.aborts[at]) {
                return Some(format!("I19: T{} was committed and aborted", at + 1));
            }
            if seen.iter().any(|seen| seen.commits[at] > 1) {
                return Some(format!("I21: T{} was committed twice on a shard", at + 1));
            }
        }
        if seen.iter().any(|seen| seen.transfers > 1) {
            return Some("I21: the transfer was credited twice".to_owned());
        }
        if seen.iter().any(|seen| seen.again) && self.flaw == Flaw::None {
            return Some("I21: a message was consumed twice".to_owned());
        }
        if seen.iter().any(|seen| seen.early) && self.flaw == Flaw::None {
            return Some("I26: a transaction was forgotten early".to_owned());
        }
        let money = join(
            state.nodes[0].money,
            state.nodes[1].money,
            state.nodes[2].money,
        );
        if let Some(broken) = self.audits.get(money, || broken_money(&state.nodes)) {
            return Some(broken);
        }
        // An alarm is no harm yet. But where nothing is wrong there is none, and what the ledger refuses is an overdraft.
        let alarm = seen.iter().find_map(|seen| seen.alarm.as_ref())?;
        let counts = self.flaw == Flaw::None || alarm.starts_with("Ledger");
        counts.then(|| format!("I23: {alarm}"))
    }
}

/// I22 and I24: holds are those of votes, and money is conserved.
pub(super) fn broken_money(nodes: &[&Node]) -> Option<String> {
    let mut lines = Vec::new();
    for node in nodes {
        if node.crossing.held_by_votes(GOLD) != node.purse.held {
            return Some(format!(
                "I22: shard {} holds without a vote",
                node.crossing.shard()
            ));
        }
        lines.push(node.crossing.supply(&node.purse));
    }
    match audit(&lines) {
        Err(error @ AuditError::Holds { .. }) => Some(format!("I22: {error}")),
        Err(error) => Some(format!("I24: {error}")),
        Ok(global) => {
            let supply = global.assets.get(&GOLD).map(|gold| gold.supply);
            (supply != Some(3)).then(|| format!("I24: {global:?}"))
        }
    }
}
