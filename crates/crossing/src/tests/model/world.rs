//! The world that is explored: three shards, two transactions, a transfer, a client and relayers.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use quorate_types::{Epoch, Hash32, Height, ShardId};

use super::super::bench::{GOLD, cancel, network, sign, transaction};
use super::explore::Graph;
use super::memo::Memo;
use super::purse::Purse;
use super::seen::Seen;
use super::state::{Key, Node, State, Summary};
use super::steps::Action;
use crate::bundle::Arrival;
use crate::channel::ChannelHead;
use crate::message::{Body, Message, Parcel};
use crate::options::Mutation;
use crate::*;

pub(super) const SHARDS: usize = 3;
/// The last epoch in which the transactions may happen; shards begin in it.
pub(super) const EXPIRY: Epoch = Epoch(0);
pub(super) const LATER: Epoch = Epoch(1);
/// Where the later epoch's term begins.
pub(super) const LATER_HEIGHT: Height = Height(1000);

/// What is done wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Flaw {
    None,
    Engine(Mutation),
    /// A participant takes a cancel and lets go of its hold by itself.
    CancelAtParticipant,
    /// A participant that voted YES lets go by itself in the epoch after the expiry.
    AbortAfterYes,
}

/// How much is explored.
#[derive(Clone, Copy, Debug)]
pub(super) struct Limits {
    /// T1, or T1 and T2.
    pub(super) transactions: usize,
    pub(super) transfer: bool,
    pub(super) cancel: bool,
    /// Nothing is merged.
    pub(super) whole: bool,
}

impl Limits {
    pub(super) const ALL: Self = Self {
        transactions: 2,
        transfer: true,
        cancel: true,
        whole: false,
    };
}

pub(super) struct World {
    pub(super) limits: Limits,
    pub(super) flaw: Flaw,
    network: Network,
    pub(super) transactions: Vec<Arc<Verified<SignedAtomic>>>,
    pub(super) cancels: Vec<Verified<Cancel>>,
    pub(super) ids: Vec<AtomicId>,
    /// Messages as they are read, with a hash of what they say.
    memory: Memo<Vec<u8>, (Arc<Arrival>, u64)>,
    /// By a hash of all that is in them.
    nodes: Memo<u64, &'static Node>,
    /// The promise about money that is broken, by the shards' [`Node::money`].
    pub(super) audits: Memo<u64, Option<String>>,
}

impl World {
    pub(super) fn new(limits: Limits, flaw: Flaw) -> Self {
        let first = transaction(0, EXPIRY.0, &[(1, 1, 1), (2, 2, 1)], &[(0, 0, 2)]);
        let second = transaction(
            0,
            EXPIRY.0,
            &[(0, 0, 1), (1, 1, 1)],
            &[(0, 0, 1), (2, 2, 1)],
        );
        Self::of(network(3), &[sign(first), sign(second)], limits, flaw)
    }

    pub(super) fn of(
        network: Network,
        signed: &[SignedAtomic],
        limits: Limits,
        flaw: Flaw,
    ) -> Self {
        let check = |signed: &SignedAtomic| {
            let checked = Verified::<SignedAtomic>::check(signed.clone(), &network);
            Arc::new(checked.unwrap())
        };
        let cancels = signed.iter().map(|signed| {
            let by = if signed.transaction.decider == ShardId(0) {
                1
            } else {
                2
            };
            Verified::<Cancel>::check(cancel(signed, by), &network).unwrap()
        });
        Self {
            limits,
            flaw,
            network,
            transactions: signed.iter().map(check).collect(),
            cancels: cancels.collect(),
            ids: signed.iter().map(SignedAtomic::id).collect(),
            memory: Memo::new(),
            nodes: Memo::new(),
            audits: Memo::new(),
        }
    }

    /// Whether what was consumed stays, so that it can be carried again.
    pub(super) const fn keeps(&self) -> bool {
        matches!(
            self.flaw,
            Flaw::Engine(Mutation::SequenceUnchecked | Mutation::LooseOrder)
        ) || self.network.shards > 3
    }

    /// What a message says, whatever its place and the voter's epoch, which nobody reads.
    pub(super) fn read(
        &self,
        head: &ChannelHead,
        sequence: u64,
        parcel: &Parcel,
    ) -> (Arc<Arrival>, u64) {
        self.memory.get(parcel.message.clone(), || {
            let arrival = Arrival::read(&self.network, head, sequence, parcel.clone()).unwrap();
            let message: Message = quorate_types::Decode::from_bytes(&parcel.message).unwrap();
            let mut body = message.body;
            if let Body::Vote(vote) = &mut body {
                vote.epoch = Epoch(0);
            }
            (Arc::new(arrival), hash(0, &(body, &parcel.credits)))
        })
    }

    fn head(from: usize, to: usize) -> ChannelHead {
        ChannelHead {
            source: shard_id(from),
            destination: shard_id(to),
            sent: 0,
            root: Hash32::ZERO,
            consumed: 0,
        }
    }

    /// A node after it changed.
    pub(super) fn node(&self, crossing: Crossing, purse: Purse, seen: Seen) -> &'static Node {
        let whole = hash(1, &(&crossing, &purse, &seen));
        self.nodes.get(whole, || {
            Box::leak(Box::new(self.new_node(crossing, purse, seen, whole)))
        })
    }

    fn new_node(&self, crossing: Crossing, purse: Purse, seen: Seen, whole: u64) -> Node {
        let own = usize::try_from(crossing.shard().0).expect("few");
        let shards = usize::try_from(self.network.shards).expect("few");
        let mut channels: Vec<Vec<u64>> = Vec::new();
        for peer in (0..shards).filter(|peer| *peer != own) {
            let first = crossing.sent(shard_id(peer)).1;
            let parcels = crossing.unacknowledged(shard_id(peer));
            let codes = (first..)
                .zip(parcels)
                .map(|(sequence, parcel)| self.read(&Self::head(own, peer), sequence, parcel).1);
            channels.push(codes.collect());
        }
        let mut counted = seen.clone();
        if !self.keeps() {
            counted.consumed = [0; 4];
        }
        let matters = (
            crossing.epoch().0,
            &purse,
            &counted,
            crossing.memories(),
            crossing.book(),
            channels,
        );
        let print = (hash(2, &matters), if self.limits.whole { whole } else { 0 });
        let money = (
            crossing.held_by_votes(GOLD),
            purse.held,
            crossing.supply(&purse),
        );
        Node {
            crossing,
            purse,
            seen,
            print,
            money: hash(3, &money),
            after: Memo::new(),
            bundles: Memo::new(),
        }
    }
}

impl Graph for World {
    type Key = Key;
    type Summary = Summary;
    fn key(&self, state: &State) -> Key {
        state.key()
    }
    fn summary(state: &State) -> Summary {
        state.summary()
    }
    fn actor(action: &Action) -> u8 {
        action.actor()
    }
    fn broken(&self, state: &State) -> Option<String> {
        self.broken_promise(state)
    }
}

pub(super) fn shard_id(shard: usize) -> ShardId {
    ShardId(u32::try_from(shard).expect("three"))
}

pub(super) fn hash(salt: u8, value: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    salt.hash(&mut hasher);
    value.hash(&mut hasher);
    hasher.finish()
}
