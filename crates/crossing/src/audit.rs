//! Conservation without a global clock: what the lines of all shards say together (SH18).
//!
//! Sums over all shards come out right whatever the lines' heights are; what makes a set of lines a *cut* is that nothing
//! was received that was not sent. A decider books what voters pay when it decides, and they book it when they learn of it: in
//! between, their holds for this decider cover the difference.

use quorate_types::{AssetId, ShardId, SortedMap};

use crate::supply::{AssetSupply, Supply};

/// One asset over all shards, in atoms.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct GlobalAsset {
    /// On accounts, suspended or waiting.
    pub balances: u128,
    /// Sent and not received yet, less what deciders have booked ahead of the voters.
    pub in_flight: i128,
    /// Opening balances and what was minted since, less what was burned.
    pub supply: u128,
}

/// Every asset over all shards.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GlobalSupply {
    /// By asset.
    pub assets: SortedMap<AssetId, GlobalAsset>,
}

/// Why lines do not add up.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AuditError {
    /// A shard is there twice.
    #[error("shard {shard} is there twice")]
    Twice {
        /// The shard.
        shard: ShardId,
    },
    /// A shard is missing that another one names.
    #[error("shard {shard} is missing")]
    Missing {
        /// The shard.
        shard: ShardId,
    },
    /// A shard's own line does not add up: it made or lost money.
    #[error("asset {asset} does not add up on shard {shard}")]
    Local {
        /// The shard.
        shard: ShardId,
        /// The asset.
        asset: AssetId,
    },
    /// A shard holds more or less than it has holds for.
    #[error("holds of asset {asset} on shard {shard} are not those for deciders")]
    Holds {
        /// The shard.
        shard: ShardId,
        /// The asset.
        asset: AssetId,
    },
    /// More was received than was sent: the sender's line is older than the receiver's, or one of them lies. A newer line of
    /// the sender tells which.
    #[error(
        "shard {to} received {received} atoms of asset {asset} from shard {from}, which sent {sent} and holds {held}"
    )]
    Cut {
        /// The sender.
        from: ShardId,
        /// The receiver.
        to: ShardId,
        /// The asset.
        asset: AssetId,
        /// Atoms received.
        received: u128,
        /// Atoms sent.
        sent: u128,
        /// Atoms held for what the receiver decides.
        held: u128,
    },
    /// A sum does not fit into 128 bits, or what is in flight is not what it must be.
    #[error("sums of asset {asset} do not fit, or do not add up")]
    Global {
        /// The asset.
        asset: AssetId,
    },
}

/// Adds up one line of each shard, whatever their heights (SH18).
///
/// # Errors
/// [`AuditError`].
pub fn audit(lines: &[Supply]) -> Result<GlobalSupply, AuditError> {
    let mut shards: SortedMap<ShardId, &Supply> = SortedMap::new();
    for line in lines {
        line.check()?;
        if shards.insert(line.shard, line).is_some() {
            return Err(AuditError::Twice { shard: line.shard });
        }
    }
    let mut global = GlobalSupply::default();
    for line in lines {
        for (asset, own) in &line.assets {
            let too_much = AuditError::Global { asset: *asset };
            let sums = global.assets.entry(*asset).or_default();
            for &shard in own.flows.keys() {
                let peer = shards.get(&shard).ok_or(AuditError::Missing { shard })?;
                // The way there is counted with the peer's line, if that names this shard.
                let theirs = peer.assets.get(asset);
                let is_named = theirs.is_some_and(|theirs| theirs.flows.contains_key(&line.shard));
                let here = under_way(peer, line, *asset)?;
                let there = if is_named {
                    0
                } else {
                    under_way(line, peer, *asset)?
                };
                for atoms in [here, there] {
                    sums.in_flight = sums.in_flight.checked_add(atoms).ok_or(too_much)?;
                }
            }
            add_line(sums, own).ok_or(too_much)?;
        }
    }
    for (asset, sums) in &mut global.assets {
        // Last: a market may have burned what began on any shard.
        let mut own = lines.iter().filter_map(|line| line.assets.get(asset));
        let supply = own.try_fold(sums.supply, |sum, own| sum.checked_sub(own.burned));
        let whole = sums.balances.checked_add_signed(sums.in_flight);
        let supply = supply.filter(|supply| whole == Some(*supply));
        sums.supply = supply.ok_or(AuditError::Global { asset: *asset })?;
    }
    Ok(global)
}

/// What one shard has sent another and that has not received. Counters wrap, so each way is judged and counted by itself.
fn under_way(from: &Supply, to: &Supply, asset: AssetId) -> Result<i128, AuditError> {
    let theirs = from.flow(to.shard, asset);
    let received = to.flow(from.shard, asset).received;
    if !from.covers(to.shard, asset, received) {
        return Err(AuditError::Cut {
            from: from.shard,
            to: to.shard,
            asset,
            received,
            sent: theirs.sent,
            held: theirs.held_for,
        });
    }
    Ok(theirs.sent.wrapping_sub(received).cast_signed())
}

fn add_line(sums: &mut GlobalAsset, own: &AssetSupply) -> Option<()> {
    for part in [own.available, own.held, own.suspended, own.waiting] {
        sums.balances = sums.balances.checked_add(part)?;
    }
    sums.supply = sums.supply.checked_add(own.opening)?;
    sums.supply = sums.supply.checked_add(own.minted)?;
    Some(())
}

impl Supply {
    /// Checks the local law for every asset.
    ///
    /// # Errors
    /// [`AuditError::Local`], [`AuditError::Holds`].
    pub fn check(&self) -> Result<(), AuditError> {
        for (asset, line) in &self.assets {
            let (shard, asset) = (self.shard, *asset);
            if !line.holds() {
                return Err(AuditError::Local { shard, asset });
            }
            if !line.holds_are_for_deciders() {
                return Err(AuditError::Holds { shard, asset });
            }
        }
        Ok(())
    }
}
