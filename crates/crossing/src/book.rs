//! What a shard books of each asset, from which its [`Supply`](crate::Supply) is made.

use quorate_types::{AssetId, ShardId, SortedMap};

use crate::accounts::Accounts;
use crate::supply::{AssetSupply, Flow};
use crate::tracked::Tracked;

/// A shard's running totals of one asset.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Line {
    pub(crate) opening: u128,
    pub(crate) minted: u128,
    pub(crate) burned: u128,
    pub(crate) suspended: u128,
    pub(crate) waiting: u128,
    /// Opening, minted and all received, as far as 128 bits go: no balance can be more.
    pub(crate) came_in: u128,
    pub(crate) flows: SortedMap<ShardId, Flow>,
}

/// A shard's running totals.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Book(pub(crate) Tracked<AssetId, Line>);

/// A total would exceed 128 bits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Overflow;

impl Book {
    pub(crate) fn line(&mut self, asset: AssetId) -> &mut Line {
        self.0.slot(asset)
    }

    #[cfg(test)]
    pub(crate) fn lines(&self) -> impl Iterator<Item = (AssetId, &Line)> {
        self.0.iter().map(|(asset, line)| (*asset, line))
    }

    pub(crate) fn open(&mut self, asset: AssetId, amount: u128) -> Result<(), Overflow> {
        let line = self.line(asset);
        line.came_in = line.came_in.checked_add(amount).ok_or(Overflow)?;
        // No more than ever came in.
        line.opening = line.opening.saturating_add(amount);
        Ok(())
    }

    pub(crate) fn mint(&mut self, asset: AssetId, amount: u128) -> Result<(), Overflow> {
        let line = self.line(asset);
        let minted = line.minted.checked_add(amount).ok_or(Overflow)?;
        line.opening.checked_add(minted).ok_or(Overflow)?;
        line.minted = minted;
        // Whatever came in before: traffic between shards never ends.
        line.came_in = line.came_in.saturating_add(amount);
        Ok(())
    }

    pub(crate) fn burn(&mut self, asset: AssetId, amount: u128) -> Result<(), Overflow> {
        let line = self.line(asset);
        let burned = line.burned.checked_add(amount);
        line.burned = burned.filter(|all| *all <= line.came_in).ok_or(Overflow)?;
        Ok(())
    }

    /// Whether all that ever came in of an asset would exceed 128 bits.
    pub(crate) fn overflows(&self, asset: AssetId, amount: u128) -> bool {
        let line = self.0.get(&asset);
        line.is_some_and(|line| line.came_in.checked_add(amount).is_none())
    }

    pub(crate) fn receive(&mut self, asset: AssetId, from: ShardId, amount: u128) {
        let line = self.line(asset);
        line.came_in = line.came_in.saturating_add(amount);
        let flow = line.flows.entry(from).or_default();
        flow.received = flow.received.wrapping_add(amount);
    }

    pub(crate) fn send(&mut self, asset: AssetId, to: ShardId, amount: u128) {
        let flow = self.line(asset).flows.entry(to).or_default();
        flow.sent = flow.sent.wrapping_add(amount);
    }

    pub(crate) fn hold(&mut self, asset: AssetId, decider: ShardId, amount: u128) {
        let flow = self.line(asset).flows.entry(decider).or_default();
        flow.held_for = flow.held_for.saturating_add(amount);
    }

    pub(crate) fn unhold(&mut self, asset: AssetId, decider: ShardId, amount: u128) {
        let flow = self.line(asset).flows.entry(decider).or_default();
        flow.held_for = flow.held_for.saturating_sub(amount);
    }

    /// The line of every asset, with the sums of `accounts`.
    pub(crate) fn supplies(&self, accounts: &impl Accounts) -> SortedMap<AssetId, AssetSupply> {
        let lines = self.0.iter().map(|(asset, line)| {
            let (available, held) = accounts.totals(*asset);
            let supply = AssetSupply {
                available,
                held,
                suspended: line.suspended,
                waiting: line.waiting,
                opening: line.opening,
                minted: line.minted,
                burned: line.burned,
                flows: line.flows.clone(),
            };
            (*asset, supply)
        });
        lines.collect()
    }
}
