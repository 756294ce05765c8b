//! The state as entries of a ledger's state tree.
//!
//! Each entry stands under the hash of its own key, which its bytes begin with. Only what an operation changed is written, and
//! everything is found again by [`Crossing::restore`]. So a node that restarts, or joins by state sync, has what it needs of
//! the channels, and whatever stands here can be proved to anybody.

use std::sync::Arc;

use quorate_types::{
    AccountId, AssetId, CodecError, Encode, Epoch, Hash32, Height, PagedMap, Peaks, ShardId,
    SortedMap,
};

use super::Crossing;
use super::credits::{Arrived, Place};
use super::entry::{Entry, Key};
use crate::book::{Book, Line};
use crate::channel::{Inbox, Outbox};
use crate::decider::Deciding;
use crate::error::SetupError;
use crate::message::{Outcome, Parcel};
use crate::options::Options;
use crate::participant::Participation;
use crate::tracked::{Aside, Tracked};
use crate::transaction::{AtomicId, BEACON};

/// Why stored entries are no state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StateError {
    /// The shard itself is refused.
    #[error(transparent)]
    Setup(#[from] SetupError),
    /// The beacon keeps more than these entries.
    #[error("the beacon's state is not kept in these entries")]
    Beacon,
    /// An entry is malformed.
    #[error("an entry between shards is malformed: {0}")]
    Codec(#[from] CodecError),
    /// An entry stands under another key than its own.
    #[error("an entry between shards stands under another key than its own")]
    Misplaced,
    /// A channel lacks an entry, or has one too many.
    #[error("the channel with shard {peer} is not whole")]
    Channel {
        /// The other shard.
        peer: ShardId,
    },
}

/// What a shard's state says of an atomic transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AtomicStatus {
    /// The shard decides, and waits for votes; these are there.
    Pending {
        /// Who voted YES.
        voted: Vec<ShardId>,
    },
    /// The shard voted YES, holds what it pays, and waits for the decision.
    Held,
    /// The shard voted NO, and waits for the decision, which can only be an abort.
    Refused,
    /// It is over here.
    Decided {
        /// How it ended.
        outcome: Outcome,
    },
}

impl AtomicStatus {
    /// Where the state of shard `own` says what became of a transaction that `decider` decides.
    #[must_use]
    pub fn key(own: ShardId, decider: ShardId, transaction: AtomicId) -> Hash32 {
        if own == decider {
            Key::Deciding(transaction).hash()
        } else {
            Key::Participation(decider, transaction).hash()
        }
    }

    /// Reads the entry under that key.
    ///
    /// # Errors
    /// [`StateError`].
    pub fn from_entry(place: &Hash32, bytes: &[u8]) -> Result<Self, StateError> {
        Ok(match read(place, bytes)? {
            Entry::Deciding(_, Deciding::Pending(pending)) => Self::Pending {
                voted: pending.votes.keys().copied().collect(),
            },
            Entry::Participation(_, Participation::Yes(_)) => Self::Held,
            Entry::Participation(_, Participation::No { .. }) => Self::Refused,
            Entry::Deciding(_, Deciding::Done { outcome, .. }) => Self::Decided { outcome },
            Entry::Participation(_, Participation::Committed { .. }) => Self::Decided {
                outcome: Outcome::Commit,
            },
            Entry::Participation(_, Participation::Aborted { .. }) => Self::Decided {
                outcome: Outcome::Abort,
            },
            _ => return Err(StateError::Misplaced),
        })
    }
}

/// What has come for an account that is not open, of one asset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Suspended(pub u128);

impl Suspended {
    /// Where the state says how much that is, if it is anything.
    #[must_use]
    pub fn key(account: AccountId, asset: AssetId) -> Hash32 {
        Key::Suspended(account, asset).hash()
    }

    /// Reads the entry under that key.
    ///
    /// # Errors
    /// [`StateError`].
    pub fn from_entry(place: &Hash32, bytes: &[u8]) -> Result<Self, StateError> {
        match read(place, bytes)? {
            Entry::Suspended(_, atoms) => Ok(Self(atoms)),
            _ => Err(StateError::Misplaced),
        }
    }
}

impl Crossing {
    /// What has changed since this was last asked: places in ascending order, and the bytes that stand there now; none where
    /// an entry is gone. To be asked between a seal and the next operation.
    pub fn take_changes(&mut self) -> Vec<(Hash32, Vec<u8>)> {
        let mut changes = Changes(Vec::new());
        changes.add(&mut self.inboxes, Key::Inbox);
        changes.add(&mut self.participations, |(decider, id)| {
            Key::Participation(decider, id)
        });
        changes.add(&mut self.decidings, Key::Deciding);
        changes.add(&mut self.waiting, Key::Waiting);
        changes.add(&mut self.suspended, |(account, asset)| {
            Key::Suspended(account, asset)
        });
        changes.add(&mut self.inflow, |(peer, asset)| Key::Inflow(peer, asset));
        changes.add(&mut self.book.0, Key::Line);
        for peer in self.outboxes.take_touched() {
            let Some(outbox) = self.outboxes.get(&peer) else {
                continue;
            };
            let (first, end) = self.written.0.get(&peer).copied().unwrap_or_default();
            let now = outbox.kept();
            for gone in first..end.min(now.0) {
                changes.put(Key::Parcel(peer, gone), None::<&Parcel>);
            }
            for (sequence, parcel) in outbox.all_from(end) {
                changes.put(Key::Parcel(peer, sequence), Some(parcel));
            }
            changes.put(Key::Outbox(peer), Some(outbox));
            self.written.0.insert(peer, now);
        }
        changes.0.sort_unstable();
        changes.0
    }

    /// The state at a height, from all entries that were there.
    ///
    /// The caller knows them to be the state's: signatures of transactions are not checked again.
    ///
    /// # Errors
    /// [`StateError`].
    pub fn restore<'a>(
        options: Options,
        epoch: Epoch,
        height: Height,
        entries: impl IntoIterator<Item = (Hash32, &'a [u8])>,
    ) -> Result<Self, StateError> {
        options.check()?;
        if options.shard == BEACON {
            return Err(StateError::Beacon);
        }
        let mut found = Found::default();
        for (place, bytes) in entries {
            found.take(read(&place, bytes)?);
        }
        let (mut outboxes, mut written) = (PagedMap::new(), SortedMap::new());
        let peers = options.peers();
        for peer in &peers {
            let whole = found.outbox(*peer);
            let whole = whole.filter(|_| found.inboxes.contains_key(peer));
            let outbox = whole.ok_or(StateError::Channel { peer: *peer })?;
            written.insert(*peer, outbox.kept());
            outboxes.insert(*peer, outbox);
        }
        let strangers = found.inboxes.keys().chain(found.heads.keys());
        let strangers = strangers.chain(found.parcels.keys().map(|(peer, _)| peer));
        if let Some(peer) = strangers.copied().find(|peer| !outboxes.contains_key(peer)) {
            return Err(StateError::Channel { peer });
        }
        Ok(Self {
            options: Arc::new(options),
            epoch,
            height,
            inboxes: Tracked::stored(found.inboxes),
            outboxes: Tracked::stored(outboxes),
            written: Aside(written),
            participations: Tracked::stored(found.participations),
            decidings: Tracked::stored(found.decidings),
            unsealed: PagedMap::new(),
            waiting: Tracked::stored(found.waiting),
            suspended: Tracked::stored(found.suspended),
            inflow: Tracked::stored(found.inflow),
            book: Book(Tracked::stored(found.lines)),
        })
    }

    /// Checks that bytes are an entry, and says where it belongs.
    ///
    /// # Errors
    /// [`StateError::Codec`].
    pub fn place_of(bytes: &[u8]) -> Result<Hash32, StateError> {
        Ok(Entry::decode_all(bytes)?.0)
    }
}

/// Reads the entry that stands at a place.
fn read(place: &Hash32, bytes: &[u8]) -> Result<Entry, StateError> {
    match Entry::decode_all(bytes)? {
        (found, entry) if found == *place => Ok(entry),
        _ => Err(StateError::Misplaced),
    }
}

struct Changes(Vec<(Hash32, Vec<u8>)>);

impl Changes {
    fn add<K: Ord + Copy, V: Encode>(&mut self, map: &mut Tracked<K, V>, place: impl Fn(K) -> Key) {
        for key in map.take_touched() {
            self.put(place(key), map.get(&key));
        }
    }

    fn put<V: Encode>(&mut self, key: Key, value: Option<&V>) {
        let mut bytes = Vec::new();
        if let Some(value) = value {
            key.encode(&mut bytes);
            value.encode(&mut bytes);
        }
        self.0.push((key.hash(), bytes));
    }
}

#[derive(Default)]
struct Found {
    inboxes: PagedMap<ShardId, Inbox>,
    heads: PagedMap<ShardId, (Peaks, u64)>,
    parcels: PagedMap<(ShardId, u64), Parcel>,
    participations: PagedMap<(ShardId, AtomicId), Participation>,
    decidings: PagedMap<AtomicId, Deciding>,
    waiting: PagedMap<Place, Arrived>,
    suspended: PagedMap<(AccountId, AssetId), u128>,
    inflow: PagedMap<(ShardId, AssetId), u128>,
    lines: PagedMap<AssetId, Line>,
}

impl Found {
    fn take(&mut self, entry: Entry) {
        match entry {
            Entry::Inbox(peer, inbox) => {
                self.inboxes.insert(peer, inbox);
            }
            Entry::Outbox(peer, base, sent) => {
                self.heads.insert(peer, (base, sent));
            }
            Entry::Parcel(peer, sequence, parcel) => {
                self.parcels.insert((peer, sequence), parcel);
            }
            Entry::Participation(key, state) => {
                self.participations.insert(key, state);
            }
            Entry::Deciding(id, state) => {
                self.decidings.insert(id, state);
            }
            Entry::Waiting(place, arrived) => {
                self.waiting.insert(place, arrived);
            }
            Entry::Suspended(key, amount) => {
                self.suspended.insert(key, amount);
            }
            Entry::Inflow(key, amount) => {
                self.inflow.insert(key, amount);
            }
            Entry::Line(asset, line) => {
                self.lines.insert(asset, line);
            }
        }
    }

    /// The outbox to a peer, if its messages follow each other from the first one that is kept.
    fn outbox(&self, peer: ShardId) -> Option<Outbox> {
        let (base, sent) = self.heads.get(&peer)?;
        let parcels = self.parcels.range((peer, 0)..=(peer, u64::MAX));
        let follows = (base.count()..)
            .zip(parcels.clone())
            .all(|(expected, ((_, found), _))| expected == *found);
        let parcels = parcels.map(|(_, parcel)| parcel.clone());
        follows.then(|| Outbox::restored(base.clone(), *sent, parcels))?
    }
}
