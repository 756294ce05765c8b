//! Carries out what a commit orders.

use quorate_crossing::Crossing;
use quorate_settlement::Context;
use quorate_types::{BlockId, Commit, Epoch, PagedMap, RulesNumber};

use super::{Executed, Ledger, between};
use crate::duties::work;
use crate::error::LedgerError;
use crate::market::{MarketBlock, Place, execute};
use crate::prepare::{Payload, PreparedBlock};
use crate::state::Entry;
use crate::working::Working;

impl Ledger {
    /// Executes payments.
    ///
    /// Under the first rules another shard can certify what does not add up here, and nobody can execute. As nobody has gone on above
    /// such a commit, it forks nobody that the second rules execute it.
    pub(super) fn run(
        &self,
        (commit, is_last): (&Commit, bool),
        epoch: Epoch,
        prepared: Vec<PreparedBlock>,
        crossing: &mut Option<Crossing>,
    ) -> Result<Executed, LedgerError> {
        let (rules, mended) = (self.state.rules_number(), RulesNumber(2));
        let commit = (commit, is_last);
        let executed = self.run_by((rules, epoch), commit, prepared, crossing.as_mut());
        let fails = matches!(
            executed,
            Err(LedgerError::Conservation { .. } | LedgerError::Supply(_))
        );
        if !fails || rules >= mended {
            return executed;
        }
        let under = |crossing: Crossing, rules| match self.state.rules().peers() {
            Some(peers) => peers.turn(crossing, rules),
            None => crossing,
        };
        // What failed is half done.
        let (_, before) = between(self.state.clone(), self.head.epoch, None)?;
        *crossing = before.map(|crossing| under(crossing, mended));
        let executed = self.run_by((mended, epoch), commit, Vec::new(), crossing.as_mut());
        *crossing = crossing.take().map(|crossing| under(crossing, rules));
        executed
    }

    fn run_by(
        &self,
        (rules, epoch): (RulesNumber, Epoch),
        (commit, is_last): (&Commit, bool),
        prepared: Vec<PreparedBlock>,
        crossing: Option<&mut Crossing>,
    ) -> Result<Executed, LedgerError> {
        let mut working = Working::new(&self.state, crossing, commit.leader.round, rules);
        working.enter(epoch)?;
        let counts = commit.blocks.iter().map(|block| block.transaction_count());
        let counts = counts.map(|count| usize::try_from(count).unwrap_or(0));
        let mut receipts = Vec::with_capacity(counts.sum());
        for payload in self.payloads(commit, prepared) {
            if let Payload::Transactions(items) = payload {
                working.execute(&items, &mut receipts);
            }
        }
        if is_last && work::is_paid(&self.state) {
            working.share_fees(&work::done(&self.state));
        }
        let finished = working.finish(commit.height)?;
        let (gone, entries): (Vec<_>, Vec<_>) =
            finished.entries.into_iter().partition(Entry::is_gone);
        Ok(Executed {
            receipts,
            entries,
            removed: gone.into_iter().map(|entry| entry.key).collect(),
            between: finished.between,
            events: finished.events,
        })
    }

    /// Executes a market's operations, and what concerns other shards.
    pub(super) fn run_market(
        &self,
        commit: &Commit,
        epoch: Epoch,
        prepared: Vec<PreparedBlock>,
        crossing: Option<&mut Crossing>,
    ) -> Result<Executed, LedgerError> {
        let rules = self.state.rules();
        let (Some(market), Some(of)) = (&self.market, rules.market()) else {
            return Ok(Executed::default());
        };
        let context = Context {
            round: commit.leader.round,
            now_ms: self.time_of(commit),
            epoch,
        };
        // Before the lock: what is missing may take long to verify.
        let blocks = self
            .payloads(commit, prepared)
            .map(|payload| match payload {
                Payload::Operations(operations) => operations,
                Payload::Transactions(_) => MarketBlock::default(),
            });
        let blocks: Vec<_> = blocks.collect();
        let place = Place {
            context,
            height: commit.height,
            rules: self.state.rules_number(),
        };
        market.with(|market| execute(market, place, &blocks, (rules, of), crossing))
    }

    /// The commit's blocks, prepared now unless they were before.
    fn payloads(
        &self,
        commit: &Commit,
        prepared: Vec<PreparedBlock>,
    ) -> impl Iterator<Item = Payload> {
        let mut prepared: PagedMap<BlockId, PreparedBlock> = prepared
            .into_iter()
            .map(|block| (block.block(), block))
            .collect();
        commit.blocks.iter().map(move |block| {
            let id = block.reference().id;
            prepared
                .remove(&id)
                .filter(|prepared| prepared.is_of(&id, &self.state))
                .unwrap_or_else(|| PreparedBlock::new(block, &self.state))
                .payload
        })
    }
}
