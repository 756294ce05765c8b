//! Relayers: whoever carries messages, and those who carry the wrong ones, twice, late, in pieces or to the wrong place.

use quorate_crossing::Sealed;
use quorate_ledger::bundle_for;
use quorate_ledger::duties::epochs;
use quorate_types::{Certificate, Encode, Height, ShardId, SignedTransaction, SortedMap};

use crate::dice::Dice;
use crate::shards::chain::Chain;

/// Deliveries that somebody keeps to bring them again.
const BAG_MAX: usize = 24;
/// How much room in bytes a relayer may have: for one message, a few, or all that a transaction takes.
const ROOM: [usize; 3] = [0, 800, 10_000];

pub(crate) type Chains = SortedMap<ShardId, Chain>;

/// What `to` has not heard yet of all that `from` has certified; none if it has heard everything.
pub(crate) fn carry(chains: &mut Chains, from: ShardId, to: ShardId) -> Option<SignedTransaction> {
    let target = chains[&to].snapshot().sealed()?;
    let (next, acknowledged) = (target.consumed(from), target.acknowledged(from));
    let known = epochs::peer(chains[&to].snapshot(), from);
    let source = chains.get_mut(&from)?;
    let height = source.certified().next_back()?;
    // Under a key that is over there it counts no more, and it comes again under the next one.
    let epoch = source.header(height)?.epoch;
    if known.is_some_and(|known| known.epoch != epoch) {
        return None;
    }
    let snapshot = source.at(height)?.clone();
    let sealed = snapshot.sealed()?;
    let head = sealed.heads.iter().find(|head| head.destination == to)?;
    if head.sent <= next && head.consumed <= acknowledged {
        return None;
    }
    let bundle = bundle_for(sealed, to, next).ok()?;
    let certificate = source.certificate(height)?;
    Some(chains[&to].delivery(certificate, bundle.to_bytes()))
}

/// What odd relayers keep, with where they bring it.
#[derive(Default)]
pub(crate) struct Relayers(Vec<(ShardId, SignedTransaction)>);

impl Relayers {
    /// Draws a delivery that may be good, useless or forged.
    pub(crate) fn odd(
        &mut self,
        chains: &mut Chains,
        (from, to): (ShardId, ShardId),
        dice: &mut Dice,
    ) -> Option<(ShardId, SignedTransaction)> {
        if !self.0.is_empty() && dice.per_mille(300) {
            return Some(dice.pick(&self.0).clone());
        }
        let source = chains.get_mut(&from)?;
        let heights: Vec<Height> = source.certified().collect();
        if heights.is_empty() {
            return None;
        }
        let height = *dice.pick(&heights);
        let snapshot = source.at(height)?.clone();
        let mut bundle = any_bundle(snapshot.sealed()?, to, dice)?;
        let mut certificate = source.certificate(height)?;
        let mut target = to;
        match dice.below(10) {
            0 => {
                let place = dice.below(bundle.len() as u64);
                bundle[usize::try_from(place).ok()?] ^= 1 << dice.below(8);
            }
            1 => bundle.truncate(usize::try_from(dice.below(bundle.len() as u64)).ok()?),
            2 => certificate = source.certificate(*dice.pick(&heights))?,
            3 => forge(&mut certificate, dice),
            4 => {
                let all = chains.keys().copied();
                let all: Vec<ShardId> = all.filter(|shard| *shard != ShardId::BEACON).collect();
                target = *dice.pick(&all);
            }
            _ => {}
        }
        let delivery = chains[&target].delivery(certificate, bundle);
        if self.0.len() == BAG_MAX {
            let lost = usize::try_from(dice.below(BAG_MAX as u64)).ok()?;
            self.0.swap_remove(lost);
        }
        self.0.push((target, delivery.clone()));
        Some((target, delivery))
    }
}

/// Some of the messages that were there, from before, at or after those that are next.
fn any_bundle(sealed: &Sealed, to: ShardId, dice: &mut Dice) -> Option<Vec<u8>> {
    let head = sealed.heads.iter().find(|head| head.destination == to)?;
    let start = dice.between(sealed.acknowledged(to), head.sent);
    let bundle = sealed.bundle(to, start, *dice.pick(&ROOM)).ok()?;
    Some(bundle.to_bytes())
}

/// Changes what the certificate says, or its signature.
fn forge(certificate: &mut Certificate, dice: &mut Dice) {
    match dice.below(4) {
        0 => certificate.signature.0[47] ^= 1,
        1 => certificate.header.epoch.0 = 0,
        2 => certificate.header.shard.0 = 0,
        _ => certificate.header.outbox_root.0[0] ^= 1,
    }
}
