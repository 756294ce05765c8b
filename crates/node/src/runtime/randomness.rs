//! Signatures of the chain's rounds of randomness: those since the last checkpoint in memory, the others in a table.

use std::ops::Bound;
use std::sync::{Arc, Mutex, MutexGuard};

use quorate_crypto::GroupKey;
use quorate_store::tables::{Batch, Table, Tables};
use quorate_types::{Decode, Genesis, PagedMap, RandomRound, RandomShare, Signature};
use tokio::sync::watch;

use super::error::NodeError;
use crate::api::{RandomSource, RandomView, ViewError};

/// Signatures by round. None is left out: whoever has one has all before it.
const RANDOMNESS: Table = Table("randomness");

/// What a validator has of its chain's randomness.
pub(crate) struct Randomness {
    source: RandomSource,
    key: GroupKey,
    tables: Arc<Tables>,
    newest: watch::Sender<RandomRound>,
    recent: Mutex<Recent>,
}

#[derive(Default)]
struct Recent {
    /// Signatures that may not be in the table yet.
    signatures: PagedMap<RandomRound, Signature>,
    /// Own shares for rounds that are not there yet.
    shares: PagedMap<RandomRound, Signature>,
}

/// The last round that is stored; 0 if none is.
fn last_stored(tables: &Tables) -> Result<RandomRound, NodeError> {
    let Some((key, _)) = tables.last(RANDOMNESS)? else {
        return Ok(RandomRound(0));
    };
    let key = <[u8; 8]>::try_from(&key[..]).map_err(|_| NodeError::StoredRandomness)?;
    Ok(RandomRound(u64::from_be_bytes(key)))
}

impl Randomness {
    /// What is stored, if the chain has rounds of randomness.
    pub(crate) fn open(
        genesis: &Genesis,
        tables: &Arc<Tables>,
    ) -> Result<Option<Arc<Self>>, NodeError> {
        let Some(rounds) = genesis.rounds else {
            return Ok(None);
        };
        let source = RandomSource {
            rounds,
            key: genesis.group_key,
            chain: genesis.chain_id(),
        };
        Ok(Some(Arc::new(Self {
            source,
            key: GroupKey::parse(&source.key).map_err(NodeError::GroupKey)?,
            newest: watch::Sender::new(last_stored(tables)?),
            tables: Arc::clone(tables),
            recent: Mutex::default(),
        })))
    }

    pub(crate) fn last(&self) -> RandomRound {
        *self.newest.borrow()
    }

    /// The next round has its signature.
    pub(crate) fn push(&self, round: RandomRound, signature: Signature) {
        self.recent().signatures.insert(round, signature);
        self.reach(round);
    }

    fn reach(&self, round: RandomRound) {
        let mut recent = self.recent();
        recent.shares = recent.shares.split_off(&round.next());
        drop(recent);
        self.newest.send_if_modified(|newest| {
            let is_newer = round > *newest;
            *newest = round.max(*newest);
            is_newer
        });
    }

    /// Whether these are the committee's signatures for the rounds that follow one.
    pub(crate) fn verifies(&self, above: RandomRound, signatures: &[Signature]) -> bool {
        let rounds = (above.next().0..).map(RandomRound);
        let messages = rounds
            .take(signatures.len())
            .map(RandomRound::signing_bytes);
        let messages: Vec<[u8; 32]> = messages.collect();
        let items = messages.iter().map(|message| &message[..]);
        let items: Vec<_> = items.zip(signatures.iter().copied()).collect();
        items.len() == signatures.len() && self.key.verify_many(&items).is_ok()
    }

    /// Writes the signatures that follow a round, from others and verified, and all that waits: nothing may be left out before them.
    pub(crate) fn extend(
        &self,
        above: RandomRound,
        signatures: &[Signature],
    ) -> Result<RandomRound, NodeError> {
        let mut batch = Batch::new();
        self.put(&mut batch);
        let mut round = above;
        for signature in signatures {
            round = round.next();
            batch.put(RANDOMNESS, round.0.to_be_bytes(), signature.0);
        }
        self.tables.commit(&batch)?;
        self.reach(round);
        Ok(round)
    }

    /// Adds what may not be in the table yet. The last of it goes to [`Self::written`] once the batch is committed.
    pub(crate) fn put(&self, batch: &mut Batch) -> RandomRound {
        let recent = self.recent();
        for (round, signature) in &recent.signatures {
            batch.put(RANDOMNESS, round.0.to_be_bytes(), signature.0);
        }
        let last = recent.signatures.last_key_value();
        last.map_or(RandomRound(0), |(round, _)| *round)
    }

    /// All up to this round is in the table.
    pub(crate) fn written(&self, last: RandomRound) {
        let mut recent = self.recent();
        recent.signatures = recent.signatures.split_off(&last.next());
    }

    /// Writes what no checkpoint has taken: once none comes any more.
    pub(crate) fn write_late(&self) -> Result<(), NodeError> {
        let mut batch = Batch::new();
        self.put(&mut batch);
        Ok(self.tables.commit(&batch)?)
    }

    /// At most `count` signatures that follow a round, none left out.
    pub(crate) fn signatures(
        &self,
        above: RandomRound,
        count: usize,
    ) -> Result<Vec<Signature>, NodeError> {
        let first = above.next();
        // Memory first: what leaves it is in the table by then.
        let mut found: PagedMap<RandomRound, Signature> = {
            let recent = self.recent();
            let kept = recent.signatures.range(first..).take(count);
            kept.map(|(round, signature)| (*round, *signature))
                .collect()
        };
        let start = first.0.to_be_bytes();
        let range = (Bound::Included(&start[..]), Bound::Unbounded);
        for (key, value) in self.tables.range(RANDOMNESS, range, count)? {
            let key = <[u8; 8]>::try_from(&key[..]).map_err(|_| NodeError::StoredRandomness)?;
            let signature =
                Signature::from_bytes(&value).map_err(|_| NodeError::StoredRandomness)?;
            found.insert(RandomRound(u64::from_be_bytes(key)), signature);
        }
        let consecutive =
            (first.0..=u64::MAX).map_while(|round| found.get(&RandomRound(round)).copied());
        Ok(consecutive.take(count).collect())
    }

    /// Peers may have these own shares.
    pub(crate) fn publish(&self, shares: Vec<RandomShare>) {
        let last = self.last();
        let needed = shares.into_iter().filter(|share| share.round > last);
        let needed = needed.map(|share| (share.round, share.signature));
        self.recent().shares.extend(needed);
    }

    /// Own shares for rounds that are not there yet.
    pub(crate) fn shares(&self) -> Vec<RandomShare> {
        let recent = self.recent();
        let shares = recent.shares.iter();
        shares
            .map(|(round, signature)| RandomShare {
                round: *round,
                signature: *signature,
            })
            .collect()
    }

    fn recent(&self) -> MutexGuard<'_, Recent> {
        self.recent
            .lock()
            .expect("no thread panics while it holds the rounds")
    }
}

impl RandomView for Randomness {
    fn source(&self) -> &RandomSource {
        &self.source
    }

    fn newest(&self) -> watch::Receiver<RandomRound> {
        self.newest.subscribe()
    }

    fn signature(&self, round: RandomRound) -> Result<Option<Signature>, ViewError> {
        let Some(before) = round.0.checked_sub(1) else {
            return Ok(None);
        };
        let found = self.signatures(RandomRound(before), 1)?;
        Ok(found.first().copied())
    }
}
