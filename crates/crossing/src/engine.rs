//! One shard's side of everything that passes between shards.

mod atomic;
mod credits;
mod deciding;
mod deliver;
mod entry;
mod participating;
mod state;
#[cfg(test)]
mod view;

use std::collections::BTreeMap;
use std::sync::Arc;

use quorate_types::{
    AccountId, AssetId, Encode, Epoch, Hash32, Height, MerkleProof, MerkleTree, PagedMap, ShardId,
    SortedMap,
};

use crate::accounts::Accounts;
use crate::book::Book;
use crate::bundle::{Anchor, Bundle};
use crate::channel::{CertifiedRoots, ChannelHead, Finality, Inbox, Outbox, Said, outbox_tree};
use crate::decider::Deciding;
use crate::error::{OrderError, ProveError, RequestError, SetupError};
use crate::limits::{BUNDLE_MESSAGES_MAX, CHANGES_MAX};
use crate::message::{Body, Credit, fit_receipt};
use crate::options::Options;
use crate::participant::Participation;
use crate::supply::Supply;
use crate::tracked::{Aside, Tracked};
use crate::transaction::AtomicId;

pub use credits::Transfer;
pub use deliver::Delivered;
pub use state::{AtomicStatus, StateError, Suspended};

/// The state between shards of one shard, and every operation on it.
///
/// Each operation is one entry of the shard's ordered log: all validators apply the same ones in the same order to the same
/// `accounts`, and get the same. Operations of clients and relayers may be refused, with an error and without any change. What
/// a message says is never refused: it is applied, or ignored with an [`Alarm`](crate::Alarm).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Crossing {
    options: Arc<Options>,
    /// The epoch that this shard's log has reached.
    epoch: Epoch,
    /// The last height that was sealed.
    height: Height,
    inboxes: Tracked<ShardId, Inbox>,
    outboxes: Tracked<ShardId, Outbox>,
    /// By peer, which messages are in the stored state: from the first to before the second.
    written: Aside<SortedMap<ShardId, (u64, u64)>>,
    /// By decider and id: what a shard says of a transaction that another one decides has no effect on it.
    participations: Tracked<(ShardId, AtomicId), Participation>,
    decidings: Tracked<AtomicId, Deciding>,
    /// Credits of transfers since the last seal, by where they go.
    unsealed: PagedMap<credits::Heading, Vec<Credit>>,
    /// Credits above a cap, by message.
    waiting: Tracked<credits::Place, credits::Arrived>,
    /// Credits to accounts that are missing.
    suspended: Tracked<(AccountId, AssetId), u128>,
    /// What was taken in this epoch without an anchor.
    inflow: Tracked<(ShardId, AssetId), u128>,
    book: Book,
}

/// What a shard's header commits to at one height: the root and all that it is made of.
#[derive(Clone, Debug)]
pub struct Sealed {
    /// Conservation at this height.
    pub supply: Supply,
    /// Every channel, ascending by destination.
    pub heads: Vec<ChannelHead>,
    tree: MerkleTree,
    outboxes: SortedMap<ShardId, SealedOutbox>,
}

/// What was said to a peer when the rest was sealed.
#[derive(Clone, Debug)]
struct SealedOutbox {
    said: Arc<Said>,
    /// Messages that are not acknowledged, and those that wait for room.
    load: u64,
}

impl Sealed {
    /// The root for the header: over the conservation line and the heads.
    #[must_use]
    pub fn outbox_root(&self) -> Hash32 {
        self.tree.root()
    }

    /// What a certificate over that header says.
    #[must_use]
    pub fn roots(&self, finality: Finality) -> CertifiedRoots {
        CertifiedRoots {
            shard: self.supply.shard,
            epoch: self.supply.epoch,
            height: self.supply.height,
            outbox_root: self.outbox_root(),
            finality,
        }
    }

    /// How many messages of a peer were consumed: the sequence of the next one.
    #[must_use]
    pub fn consumed(&self, source: ShardId) -> u64 {
        let mut heads = self.heads.iter();
        let head = heads.find(|head| head.destination == source);
        head.map_or(0, |head| head.consumed)
    }

    /// How many messages to a peer it has acknowledged.
    #[must_use]
    pub fn acknowledged(&self, destination: ShardId) -> u64 {
        let outbox = self.outboxes.get(&destination);
        outbox.map_or(0, |outbox| outbox.said.acknowledged())
    }

    /// Messages to a peer that it has not acknowledged, and those that wait for room.
    #[must_use]
    pub fn load(&self, destination: ShardId) -> u64 {
        let outbox = self.outboxes.get(&destination);
        outbox.map_or(0, |outbox| outbox.load)
    }

    /// Proof that [`Sealed::supply`] is under the root.
    #[must_use]
    pub fn supply_proof(&self) -> Option<MerkleProof> {
        self.tree.proof(0)
    }

    /// As [`Crossing::bundle`], of the messages that were there when this was sealed, and as many of them as take at most `bytes`
    /// together and are applied at once; but one, if there is any.
    ///
    /// # Errors
    /// [`ProveError`].
    pub fn bundle(
        &self,
        destination: ShardId,
        start: u64,
        bytes: usize,
    ) -> Result<Bundle, ProveError> {
        let outbox = self.outboxes.get(&destination);
        let outbox = outbox.ok_or(ProveError::NoChannel { shard: destination })?;
        let mut left = bytes;
        let fit = outbox.said.parcels_from(start).take_while(|parcel| {
            let rest = left.checked_sub(parcel.encoded_length());
            left = rest.unwrap_or(0);
            rest.is_some()
        });
        let fit = fit_receipt(fit.map(|parcel| parcel.credits.len()), CHANGES_MAX);
        let fit = u32::try_from(fit).unwrap_or(u32::MAX);
        self.bundle_of(&outbox.said, destination, start, fit.max(1))
    }

    fn bundle_of(
        &self,
        said: &Said,
        destination: ShardId,
        start: u64,
        most: u32,
    ) -> Result<Bundle, ProveError> {
        let (head, head_proof) = self.head(destination)?;
        let most = u64::from(most.min(BUNDLE_MESSAGES_MAX));
        let end = start.saturating_add(most).min(head.sent);
        let range = said.tree().prove(start, end, head.sent)?;
        let parcels = said.parcels_from(start);
        let count = usize::try_from(end.saturating_sub(start)).unwrap_or(usize::MAX);
        Ok(Bundle {
            head,
            head_proof,
            range,
            parcels: parcels.take(count).cloned().collect(),
        })
    }

    fn head(&self, destination: ShardId) -> Result<(ChannelHead, MerkleProof), ProveError> {
        let no_channel = ProveError::NoChannel { shard: destination };
        let mut heads = self.heads.iter();
        let at = heads.position(|head| head.destination == destination);
        let at = at.ok_or(no_channel)?;
        let head = self.heads.get(at).ok_or(no_channel)?;
        // The conservation line comes first.
        let proof = self.tree.proof(at.saturating_add(1)).ok_or(no_channel)?;
        Ok((*head, proof))
    }
}

impl Crossing {
    /// A shard at genesis. `opening` is what its accounts hold of each asset.
    ///
    /// # Errors
    /// [`SetupError`].
    pub fn new(
        options: Options,
        epoch: Epoch,
        opening: &BTreeMap<AssetId, u128>,
    ) -> Result<Self, SetupError> {
        options.check()?;
        let mut book = Book::default();
        for (asset, amount) in opening {
            let opened = book.open(*asset, *amount);
            opened.map_err(|_| SetupError::Overflow { asset: *asset })?;
        }
        let peers = options.peers();
        Ok(Self {
            options: Arc::new(options),
            epoch,
            height: Height(0),
            inboxes: peers.iter().map(|peer| (*peer, Inbox::default())).collect(),
            outboxes: peers
                .iter()
                .map(|peer| (*peer, Outbox::default()))
                .collect(),
            written: Aside::default(),
            participations: Tracked::default(),
            decidings: Tracked::default(),
            unsealed: PagedMap::new(),
            waiting: Tracked::default(),
            suspended: Tracked::default(),
            inflow: Tracked::default(),
            book,
        })
    }

    /// The same state under other parameters.
    #[must_use]
    pub fn with_options(mut self, change: impl FnOnce(&mut Options)) -> Self {
        change(Arc::make_mut(&mut self.options));
        self
    }

    /// This shard.
    #[must_use]
    pub fn shard(&self) -> ShardId {
        self.options.shard
    }

    /// The epoch that this shard's log has reached.
    #[must_use]
    pub const fn epoch(&self) -> Epoch {
        self.epoch
    }

    /// The highest certified height of a peer that was used.
    #[must_use]
    pub fn used(&self, source: ShardId) -> Option<Height> {
        let inbox = self.inboxes.get(&source)?;
        Some(inbox.height)
    }

    /// Sequence of the next message of a peer: how many were consumed.
    #[must_use]
    pub fn next_sequence(&self, source: ShardId) -> u64 {
        let inbox = self.inboxes.get(&source);
        inbox.map_or(0, |inbox| inbox.consumed.count())
    }

    /// Messages to a peer: how many there are, and how many it has acknowledged.
    #[must_use]
    pub fn sent(&self, destination: ShardId) -> (u64, u64) {
        let said = self.outboxes.get(&destination).map(Outbox::said);
        said.map_or((0, 0), |said| (said.sent(), said.acknowledged()))
    }

    /// Whether nothing is open here: no hold, nothing undecided, nothing to say that was not said.
    #[must_use]
    pub fn is_quiet(&self) -> bool {
        self.participations.values().all(Participation::is_decided)
            && self.decidings.values().all(Deciding::is_done)
            && self.unsealed.is_empty()
            && self.outboxes.values().all(|outbox| outbox.load() == 0)
    }

    /// Conservation now. Between a transfer and the seal after it, what was debited counts as sent.
    #[must_use]
    pub fn supply(&self, accounts: &impl Accounts) -> Supply {
        Supply {
            shard: self.shard(),
            epoch: self.epoch,
            height: self.height,
            assets: self.book.supplies(accounts),
        }
    }

    /// Tells the books that the ledger made atoms of an asset.
    ///
    /// # Errors
    /// [`RequestError::Overflow`].
    pub fn minted(&mut self, asset: AssetId, amount: u128) -> Result<(), RequestError> {
        let minted = self.book.mint(asset, amount);
        minted.map_err(|_| RequestError::Overflow { asset })
    }

    /// Tells the books that the ledger destroyed atoms of an asset.
    ///
    /// # Errors
    /// [`RequestError::Overflow`].
    pub fn burned(&mut self, asset: AssetId, amount: u128) -> Result<(), RequestError> {
        let burned = self.book.burn(asset, amount);
        burned.map_err(|_| RequestError::Overflow { asset })
    }

    /// Ends a commit: nets the transfers since the last one into receipts, and says what the header commits to.
    ///
    /// # Errors
    /// [`OrderError::Height`] if the height does not come after the last one.
    pub fn seal(&mut self, accounts: &impl Accounts, height: Height) -> Result<Sealed, OrderError> {
        if height <= self.height {
            return Err(OrderError::Height {
                epoch: self.epoch,
                height: self.height,
                wanted: height,
            });
        }
        self.say_receipts();
        self.height = height;
        Ok(self.sealed(accounts))
    }

    /// What the last seal committed to, if nothing happened since.
    #[must_use]
    pub fn sealed(&self, accounts: &impl Accounts) -> Sealed {
        let supply = self.supply(accounts);
        let heads = self
            .outboxes
            .iter()
            .map(|(destination, outbox)| ChannelHead {
                source: self.shard(),
                destination: *destination,
                sent: outbox.said().sent(),
                root: outbox.said().root(),
                consumed: self.next_sequence(*destination),
            });
        let heads: Vec<ChannelHead> = heads.collect();
        let tree = outbox_tree(&supply.to_bytes(), &heads);
        let outboxes = self.outboxes.iter().map(|(destination, outbox)| {
            let (said, load) = (Arc::clone(outbox.said()), outbox.load());
            (*destination, SealedOutbox { said, load })
        });
        Sealed {
            supply,
            heads,
            tree,
            outboxes: outboxes.collect(),
        }
    }

    /// Messages for `destination` from `start` on, at most `most` of them, with proofs against what was sealed. `start` may be
    /// the number of all messages: the bundle then brings an acknowledgement alone.
    ///
    /// # Errors
    /// [`ProveError`].
    pub fn bundle(
        &self,
        sealed: &Sealed,
        destination: ShardId,
        start: u64,
        most: u32,
    ) -> Result<Bundle, ProveError> {
        sealed.bundle_of(self.said(destination)?, destination, start, most)
    }

    /// What shows `destination`, which has consumed `consumed` messages, how many of them are under what was sealed.
    ///
    /// # Errors
    /// [`ProveError`].
    pub fn anchor_for(
        &self,
        sealed: &Sealed,
        destination: ShardId,
        consumed: u64,
    ) -> Result<Anchor, ProveError> {
        let (head, head_proof) = sealed.head(destination)?;
        let tree = self.said(destination)?.tree();
        let shorter = head.sent.min(consumed);
        let prefix = tree.prove(shorter, shorter, head.sent.max(consumed))?;
        Ok(Anchor {
            head,
            head_proof,
            prefix,
        })
    }

    fn said(&self, destination: ShardId) -> Result<&Said, ProveError> {
        let outbox = self.outboxes.get(&destination);
        let outbox = outbox.ok_or(ProveError::NoChannel { shard: destination })?;
        Ok(outbox.said())
    }

    /// Says something to a peer, after all that was said before. A peer that does not exist is not spoken to: transactions
    /// are checked to name none.
    fn say(&mut self, destination: ShardId, body: Body, credits: Vec<Credit>) {
        let ends = (self.options.shard, destination);
        if let Some(outbox) = self.outboxes.get_mut(&destination) {
            outbox.say(ends, self.options.window, body, credits);
        }
    }

    /// Refuses a client while a peer has the window full (SH11).
    fn check_room(&self, destination: ShardId) -> Result<(), RequestError> {
        let outbox = self.outboxes.get(&destination);
        let outbox = outbox.ok_or(RequestError::UnknownShard { shard: destination })?;
        let unsealed = self.unsealed.keys().filter(|(to, ..)| *to == destination);
        let unsealed = u64::try_from(unsealed.count()).unwrap_or(u64::MAX);
        let load = outbox.load().saturating_add(unsealed);
        let window = self.options.window;
        if load >= window {
            return Err(RequestError::Window {
                destination,
                load,
                window,
            });
        }
        Ok(())
    }
}
