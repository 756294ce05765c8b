//! What anybody may do next, and what follows from it.

use std::collections::BTreeMap;
use std::sync::Arc;

use quorate_types::{Hash32, Height, ShardId};
use stateright::{Model, Property};

use super::super::bench::{GOLD, account, network};
use super::purse::Purse;
use super::seen::Seen;
use super::state::{Carried, Node, State};
use super::world::{EXPIRY, Flaw, LATER, LATER_HEIGHT, SHARDS, World, hash, shard_id};
use crate::channel::ChannelHead;
use crate::message::Parcel;
use crate::options::Mutation;
use crate::*;

/// What anybody may do next.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Action {
    Submit {
        transaction: usize,
        shard: usize,
    },
    Cancel {
        transaction: usize,
    },
    LetGo {
        transaction: usize,
        shard: usize,
    },
    Enter {
        shard: usize,
    },
    Forget {
        transaction: usize,
        shard: usize,
    },
    Transfer,
    Deliver {
        from: usize,
        to: usize,
        sequence: u64,
    },
}

impl Action {
    /// The shard whose log it is an entry of.
    pub(super) fn actor(self) -> u8 {
        let shard = match self {
            Self::Cancel { .. } => 0,
            Self::Transfer => 2,
            Self::Submit { shard, .. }
            | Self::LetGo { shard, .. }
            | Self::Enter { shard }
            | Self::Forget { shard, .. } => shard,
            Self::Deliver { to, .. } => to,
        };
        u8::try_from(shard).expect("three")
    }
}

/// All that a shard is given in one step.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Step {
    /// An action that concerns no other shard.
    Own(Action),
    /// The bundle with this hash.
    Take(u64),
    Acknowledge {
        to: usize,
        sequence: u64,
    },
}

impl World {
    /// Does something on one shard.
    fn on(
        &self,
        node: &Node,
        step: impl FnOnce(&mut Crossing, &mut Purse, &mut Vec<Event>) -> bool,
    ) -> Option<&'static Node> {
        let (mut crossing, mut purse) = (node.crossing.clone(), node.purse.clone());
        let mut events = Vec::new();
        if !step(&mut crossing, &mut purse, &mut events) {
            return None;
        }
        let mut seen = node.seen.clone();
        seen.note(&events, &self.ids, crossing.epoch(), EXPIRY);
        Some(self.node(crossing, purse, seen))
    }

    fn own(&self, node: &Node, action: Action) -> Option<&'static Node> {
        self.on(node, |crossing, purse, events| match action {
            Action::Submit { transaction, .. } => {
                let signed = &self.transactions[transaction];
                crossing.submit(purse, signed, events).is_ok()
            }
            Action::Cancel { transaction } => {
                crossing.cancel(&self.cancels[transaction], events).is_ok()
            }
            Action::LetGo { transaction, .. } => {
                let early = self.flaw == Flaw::AbortAfterYes && crossing.epoch() == EXPIRY;
                if !early {
                    crossing.let_go(purse, ShardId(0), self.ids[transaction], events);
                }
                !early
            }
            Action::Enter { .. } => {
                crossing.epoch() == EXPIRY && crossing.enter_epoch(LATER, events).is_ok()
            }
            Action::Forget { transaction, .. } => {
                crossing.forget_one(self.ids[transaction], events);
                !events.is_empty()
            }
            Action::Transfer => {
                if crossing.sent_ever(ShardId(1), GOLD) > 0 {
                    return false;
                }
                let transfer = Verified::<Transfer>::authorised(Transfer {
                    payer: account(2),
                    destination: ShardId(1),
                    account: account(1),
                    asset: GOLD,
                    amount: 1,
                    reference: Hash32([1; 32]),
                    post: false,
                });
                let debited = crossing.transfer(purse, &transfer).is_ok();
                debited && crossing.seal(purse, Height(1)).is_ok()
            }
            Action::Deliver { .. } => unreachable!("it concerns two shards"),
        })
    }

    fn bundle(&self, sender: &Crossing, to: usize, sequence: u64) -> Option<Carried> {
        let epoch = sender.epoch();
        let height = if epoch == EXPIRY {
            Height(1)
        } else {
            LATER_HEIGHT
        };
        let read =
            |head: &ChannelHead, sequence, parcel: &Parcel| self.read(head, sequence, parcel).0;
        let bundle = sender.opened(shard_id(to), sequence, (epoch, height), read)?;
        let Opened {
            roots,
            head,
            before,
            arrivals,
        } = &*bundle;
        let code = hash(4, &(roots, head, before, &arrivals[0].leaf));
        Some((Arc::new(bundle), code))
    }

    fn deliver(&self, state: &State, from: usize, to: usize, sequence: u64) -> Option<State> {
        let (sender, receiver) = (state.nodes[from], state.nodes[to]);
        let bundle = || self.bundle(&sender.crossing, to, sequence);
        let (bundle, code) = sender.bundles.get((to, sequence), bundle)?;
        let mut next = state.clone();
        next.nodes[to] = receiver.after.get(Step::Take(code), || {
            self.on(receiver, |crossing, purse, events| {
                crossing.deliver(purse, &bundle, events).is_ok()
            })
        })?;
        if !self.keeps() {
            next.nodes[from] = sender.after.get(Step::Acknowledge { to, sequence }, || {
                self.on(sender, |crossing, _, _| {
                    crossing.acknowledge(shard_id(to), sequence + 1);
                    true
                })
            })?;
        }
        Some(next)
    }
}

impl Model for World {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        let nodes = [0, 1, 2].map(|shard| {
            let mut options = Options::new(network(3), shard_id(shard));
            if let Flaw::Engine(mutation) = self.flaw {
                options.mutation = Some(mutation);
            }
            let opening = BTreeMap::from([(GOLD, 1)]);
            let mut crossing = Crossing::new(options, EXPIRY, &opening).unwrap();
            for peer in (0..SHARDS).filter(|peer| *peer != shard) {
                let peer = shard_id(peer);
                crossing.begin_term(peer, EXPIRY, Height(1)).unwrap();
                crossing.begin_term(peer, LATER, LATER_HEIGHT).unwrap();
            }
            let purse = Purse {
                account: account(u8::try_from(shard).expect("three")),
                available: 1,
                held: 0,
            };
            self.node(crossing, purse, Seen::default())
        });
        vec![State { nodes }]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        for transaction in 0..self.limits.transactions {
            actions.extend((0..SHARDS).map(|shard| Action::Submit { transaction, shard }));
            actions.extend((0..SHARDS).map(|shard| Action::Forget { transaction, shard }));
            if self.limits.cancel {
                actions.push(Action::Cancel { transaction });
            }
            if matches!(self.flaw, Flaw::CancelAtParticipant | Flaw::AbortAfterYes) {
                actions.extend((1..SHARDS).map(|shard| Action::LetGo { transaction, shard }));
            }
        }
        actions.extend((0..SHARDS).map(|shard| Action::Enter { shard }));
        if self.limits.transfer {
            actions.push(Action::Transfer);
        }
        for from in 0..SHARDS {
            for to in (0..SHARDS).filter(|to| *to != from) {
                let next = state.nodes[to].crossing.next_sequence(shard_id(from));
                let sent = state.nodes[from].crossing.sent(shard_id(to)).0;
                let sequences = match self.flaw {
                    Flaw::Engine(Mutation::SequenceUnchecked) => 0..(next + 1).min(sent),
                    Flaw::Engine(Mutation::LooseOrder) => 0..sent,
                    _ => next..(next + 1).min(sent),
                };
                actions.extend(sequences.map(|sequence| Action::Deliver { from, to, sequence }));
            }
        }
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        let next = if let Action::Deliver { from, to, sequence } = action {
            self.deliver(state, from, to, sequence)?
        } else {
            let mut next = state.clone();
            let node = &mut next.nodes[usize::from(action.actor())];
            *node = node
                .after
                .get(Step::Own(action), || self.own(node, action))?;
            next
        };
        (next != *state).then_some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let sometimes = Property::sometimes;
        vec![
            Property::always("every promise holds", |world: &Self, state: &State| {
                world.broken_promise(state).is_none()
            }),
            sometimes("T1 commits", |_, state: &State| {
                state.summary().shows("T1 commits")
            }),
            sometimes("T1 aborts", |_, state: &State| {
                state.summary().shows("T1 aborts")
            }),
        ]
    }
}
