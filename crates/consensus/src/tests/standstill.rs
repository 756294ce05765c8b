//! Three honest members of four, whom the fourth has left in a fix before it fell silent.

use std::collections::{BTreeMap, VecDeque};

use quorate_types::{
    BlockId, BlockRef, Committee, Round, RuleParameters, RulesNumber, Timestamp, ValidatorIndex,
};

use crate::test_utils;
use crate::{Consensus, Effect, INVENTORY_MAX, Input, Options, Source, VerifiedBlock};

const A: u16 = 0;
const B: u16 = 1;
const C: u16 = 2;
/// The liar.
const Z: u16 = 3;
const GC_DEPTH: u64 = 8;

struct World {
    committee: Committee,
    engines: Vec<Consensus>,
    /// What each has stored.
    logs: Vec<Vec<VerifiedBlock>>,
    /// Twins that liars get into A's log, one each second.
    twins: Vec<VerifiedBlock>,
    /// The blocks that were made by hand, by round and author.
    made: BTreeMap<(u64, u16), VerifiedBlock>,
    queue: VecDeque<(u16, Input)>,
    now: Timestamp,
}

fn options() -> Options {
    let rule = RuleParameters {
        wave: 4,
        leaders: 1,
        gc_depth: GC_DEPTH,
    };
    Options::new(RulesNumber::NEWEST, rule)
}

impl World {
    fn new(options: Options) -> Self {
        let committee = test_utils::committee(4);
        let engine = |me| Consensus::new(committee.clone(), ValidatorIndex(me), options, None);
        Self {
            engines: [A, B, C].map(engine).into(),
            logs: vec![Vec::new(); 3],
            twins: Vec::new(),
            made: BTreeMap::new(),
            queue: VecDeque::new(),
            now: Timestamp(0),
            committee,
        }
    }

    /// A block on those of these authors in the round before, and on an own one further down.
    fn block(
        &self,
        author: u16,
        round: u64,
        on: &[u16],
        own: Option<BlockRef>,
        nonce: u8,
    ) -> VerifiedBlock {
        let parent = |author: &u16| match round {
            1 => self.committee.genesis_block(ValidatorIndex(*author)),
            _ => self.made[&(round - 1, *author)].reference(),
        };
        let mut parents: Vec<_> = on.iter().map(parent).chain(own).collect();
        parents.sort_by_key(|parent| (parent.author.0 != author, parent.author));
        let author = ValidatorIndex(author);
        test_utils::block(&self.committee, author, Round(round), &parents, &[], nonce)
    }

    /// Blocks of `authors`, which the `holders` have in their logs.
    fn make(&mut self, authors: &[u16], round: u64, on: &[u16], holders: &[u16]) {
        for &author in authors {
            let block = self.block(author, round, on, None, 0);
            for holder in holders {
                self.recover(*holder, &block);
            }
            self.made.insert((round, author), block);
        }
    }

    fn recover(&mut self, holder: u16, block: &VerifiedBlock) -> Vec<Effect> {
        self.logs[usize::from(holder)].push(block.clone());
        let (source, block) = (Source::Recovered, block.clone());
        self.step(holder, Input::Block { source, block })
    }

    fn step(&mut self, at: u16, input: Input) -> Vec<Effect> {
        let mut out = Vec::new();
        self.engines[usize::from(at)].step(self.now, input, &mut out);
        out
    }

    fn send(&mut self, from: u16, to: u16, block: &VerifiedBlock) {
        let (source, block) = (Source::Peer(ValidatorIndex(from)), block.clone());
        self.queue.push_back((to, Input::Block { source, block }));
    }

    /// Twenty seconds in which all that the three send arrives. Gives the lowest height that one of them has committed.
    fn run(mut self, tells_inventory: bool) -> u64 {
        for at in [A, B, C] {
            let mut out = Vec::new();
            self.engines[usize::from(at)].start(self.now, &mut out);
            self.carry_out(at, out, tells_inventory);
        }
        for tenth in 0..200 {
            if tenth % 10 == 0
                && let Some(twin) = self.twins.pop()
            {
                let out = self.recover(A, &twin);
                self.carry_out(A, out, tells_inventory);
            }
            while let Some((at, input)) = self.queue.pop_front() {
                let out = self.step(at, input);
                self.carry_out(at, out, tells_inventory);
            }
            self.now = self.now.plus_micros(100_000);
            for at in [A, B, C] {
                let due = self.engines[usize::from(at)].deadline();
                if due.is_some_and(|due| due <= self.now) {
                    self.queue.push_back((at, Input::Tick));
                }
            }
        }
        let heights = self
            .engines
            .iter()
            .map(|engine| engine.committed_height().0);
        heights.min().unwrap()
    }

    fn carry_out(&mut self, at: u16, out: Vec<Effect>, tells_inventory: bool) {
        for effect in out {
            match effect {
                Effect::Store(block) => {
                    self.logs[usize::from(at)].push(block);
                }
                Effect::Propose(proposal) => {
                    let (me, parents) = (ValidatorIndex(at), &proposal.parents);
                    let block =
                        test_utils::block(&self.committee, me, proposal.round, parents, &[], 0);
                    let (source, own) = (Source::Own, block.clone());
                    self.queue
                        .push_back((at, Input::Block { source, block: own }));
                    for to in [A, B, C].into_iter().filter(|to| *to != at) {
                        self.send(at, to, &block);
                    }
                }
                Effect::Fetch { peer, blocks } if peer.0 != Z => {
                    for block in blocks {
                        let mut log = self.logs[peer.position()].iter();
                        if let Some(block) = log.find(|it| it.reference() == block).cloned() {
                            self.send(peer.0, at, &block);
                        }
                    }
                }
                Effect::FetchInventory { peer, part } if peer.0 != Z && tells_inventory => {
                    let held = self.logs[peer.position()]
                        .iter()
                        .map(|block| block.reference());
                    let blocks = part.of(held.zip(0..));
                    self.queue
                        .push_back((at, Input::Inventory { from: peer, blocks }));
                }
                Effect::CombineCoin { round, .. } => {
                    let (signature, bad) = (test_utils::coin(1, round), Vec::new());
                    self.queue.push_back((
                        at,
                        Input::Coin {
                            round,
                            signature,
                            bad,
                        },
                    ));
                }
                _ => {}
            }
        }
    }

    /// A stands at round 2, which it alone has a block of.
    fn standing() -> Self {
        let mut world = Self::new(options());
        world.make(&[A, B, C, Z], 1, &[A, B, C, Z], &[A]);
        world.make(&[A], 2, &[A, B, C, Z], &[A]);
        world.engines[0].start(world.now, &mut Vec::new());
        world
    }

    /// Waits until A asks B; gives after which block.
    fn question(&mut self) -> Option<BlockRef> {
        for _ in 0..3 {
            self.now = self.engines[0].deadline().unwrap();
            if let [
                Effect::FetchInventory {
                    peer: ValidatorIndex(B),
                    part,
                },
            ] = self.step(A, Input::Tick)[..]
            {
                return part.after;
            }
        }
        panic!("each of the three has its turn");
    }

    /// What A asks B for upon this answer.
    fn answer(&mut self, blocks: &[BlockRef]) -> Vec<BlockRef> {
        let (from, blocks) = (ValidatorIndex(B), blocks.to_vec());
        match &self.step(A, Input::Inventory { from, blocks })[..] {
            [] => Vec::new(),
            [Effect::Fetch { peer, blocks }] if *peer == from => blocks.clone(),
            other => panic!("{other:?}"),
        }
    }
}

fn invented(round: u64, author: u16, id: u8) -> BlockRef {
    BlockRef {
        round: Round(round),
        author: ValidatorIndex(author),
        id: BlockId([id; 32]),
    }
}

/// Z lets A alone commit round 12, by a block that nothing references. Then it gives A a block with a parent that does not exist, of the
/// round that only A has forgotten. A builds on that, and the others need A's block.
fn a_commit_that_one_alone_has(hidden_is_twin: bool) -> World {
    let (mut world, all) = (World::new(options()), [A, B, C]);
    for round in 1..=12 {
        world.make(&[A, B, C, Z], round, &[A, B, C, Z], &all);
    }
    world.make(&[A, B, Z], 13, &[A, B, C], &all);
    world.make(&[C], 13, &[A, B, C, Z], &all);
    world.make(&[A, B], 14, &[A, B, Z], &all);
    world.make(&[C], 14, &[A, B, C], &all);
    world.make(&[Z], 14, &[A, B, Z], &[A]);
    if hidden_is_twin {
        world.make(&[Z], 14, &[A, B, C, Z], &[B, C]);
    }
    world.make(&all, 15, &all, &all);
    let forgotten = invented(12 - GC_DEPTH - 1, Z, 9);
    let bait = world.block(Z, 15, &all, Some(forgotten), 0);
    world.recover(A, &bait);
    assert!(world.engines[0].holds(&bait.reference()));
    assert_eq!(world.engines[1].gc_round(), forgotten.round);
    world
}

#[test]
fn a_commit_that_one_member_alone_can_make_halts_nobody() {
    for twin in [false, true] {
        assert_eq!(a_commit_that_one_alone_has(twin).run(false), 11);
        let height = a_commit_that_one_alone_has(twin).run(true);
        assert!(height > 100, "{height}");
    }
}

#[test]
fn twins_that_come_later_do_not_hide_what_matters() {
    let mut world = a_commit_that_one_alone_has(true);
    let twin = |nonce| world.block(Z, 6, &[A, B, C, Z], None, nonce);
    let mut twins: Vec<_> = (1..=40).map(twin).collect();
    twins.sort_by_key(|twin| std::cmp::Reverse(twin.reference()));
    world.twins = twins;
    let height = world.run(true);
    assert!(height > 100, "{height}");
}

/// A lacks Z's blocks, has no room for the newest of B and C, and these wait for A's.
fn no_room_for_the_newest() -> World {
    let mut options = options();
    options.pending_per_author_max = 2;
    let mut world = World::new(options);
    for round in 1..=7 {
        let authors = if round < 7 { &[B, C, Z][..] } else { &[B, C] };
        world.make(authors, round, &[B, C, Z], &[B, C]);
        for author in [B, C] {
            world.send(author, A, &world.made[&(round, author)].clone());
        }
    }
    world
}

#[test]
fn the_newest_blocks_are_fetched_though_nothing_references_them() {
    assert!(no_room_for_the_newest().run(false) < 7);
    let height = no_room_for_the_newest().run(true);
    assert!(height > 100, "{height}");
}

#[test]
fn an_inventory_counts_once_and_as_far_as_it_makes_sense() {
    let mut world = World::standing();
    let named = [invented(2, B, 1), invented(2, C, 1)];
    assert_eq!(world.answer(&named), [], "not asked");
    world.question();
    assert_eq!(world.answer(&named), named);
    assert_eq!(world.answer(&named), [], "asked once");
    assert_eq!(world.question(), None, "nothing that lacks is passed over");
    assert_eq!(
        world.answer(&[invented(2, 4, 1), invented(u64::MAX, B, 1)]),
        []
    );
    world.question();
    let many = (2..2_000).flat_map(|round| [B, C, Z].map(|author| invented(round, author, 1)));
    let many: Vec<_> = many.collect();
    assert_eq!(world.answer(&many), many[..128]);
}

#[test]
fn an_inventory_that_fills_an_answer_goes_on_in_the_next() {
    let mut world = World::standing();
    let held = world.made[&(1, C)].reference();
    world.question();
    assert_eq!(world.answer(&vec![held; INVENTORY_MAX]), []);
    assert_eq!(world.question(), Some(held));
    assert_eq!(world.answer(&[held]), []);
    assert_eq!(world.question(), None);
}

#[test]
fn an_inventory_gets_in_one_twin_and_that_of_a_suspect_nothing() {
    for (author, taken) in [(Z, 3), (B, 1)] {
        let mut world = World::standing();
        let twin = |nonce| world.block(author, 1, &[A, B, C, Z], None, nonce);
        let mut twins: Vec<_> = (1..=9).map(twin).collect();
        twins.sort_by_key(|twin| twin.reference());
        let named: Vec<_> = twins.iter().map(|twin| twin.reference()).collect();
        for _ in 0..3 {
            world.question();
            assert!(world.answer(&named).len() <= 1);
            for block in twins.iter().cloned() {
                let source = Source::Peer(ValidatorIndex(B));
                world.step(A, Input::Block { source, block });
            }
        }
        let held = named.iter().filter(|twin| world.engines[0].holds(twin));
        assert_eq!(held.count(), taken);
    }
}

#[test]
fn blocks_that_are_named_for_an_empty_slot_are_twins_all_the_same() {
    let mut world = World::standing();
    let twin = |nonce| world.block(Z, 2, &[A, B, C, Z], None, nonce);
    let twins: Vec<_> = (1..=9).map(twin).collect();
    let named: Vec<_> = twins.iter().map(|twin| twin.reference()).collect();
    world.question();
    assert_eq!(world.answer(&named), named);
    for block in twins {
        let source = Source::Peer(ValidatorIndex(B));
        world.step(A, Input::Block { source, block });
    }
    let held = named.iter().filter(|twin| world.engines[0].holds(twin));
    assert_eq!(held.count(), 2);
}
