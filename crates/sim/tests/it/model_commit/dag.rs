//! DAGs, layer by layer, told apart by what matters about one slot of round 1.
//!
//! Block by block, what the rest of a DAG can see of the slot is little. Up to the vote round it is which of the slot's blocks a
//! block supports: the first that any parent, in stored order, supports or is. At the certify round it is which of them a quorum
//! of its parents vote for. One round above it is which of them somebody below certifies. Where every slot leads it is which one a
//! block links, which it reaches and seals, and which it or somebody below seals or certifies. That is a block's [`Node::label`], and
//! two blocks of one author and round with one label are interchangeable in whatever is built on them, so one is kept: the
//! first of them, or any other, by [`StandIn`].

use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use quorate_consensus::Leading;

/// n.
pub(crate) const MEMBERS: u16 = 4;
/// q.
pub(crate) const QUORUM: usize = 3;

/// Which of the blocks with one label stands for all.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StandIn {
    First,
    Last,
    /// One of them by the number given, another for each round, author and label.
    Mixed(usize),
}

/// What is explored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Limits {
    /// w.
    pub(crate) wave: u8,
    /// Whether the slot leads because a coin draws it, or as all do.
    pub(crate) leading: Leading,
    /// Author of the slot, which is at round 1.
    pub(crate) leader: u16,
    /// Who may have several blocks in a round.
    pub(crate) liar: u16,
    /// Votes that make a certificate.
    pub(crate) certificate: usize,
    pub(crate) stand_in: StandIn,
}

impl Limits {
    pub(crate) const fn vote_round(&self) -> usize {
        self.certify_round() - 1
    }

    pub(crate) const fn certify_round(&self) -> usize {
        match self.leading {
            Leading::Drawn => self.wave as usize,
            Leading::All => 4,
        }
    }

    /// The last round explored.
    pub(crate) const fn anchor_round(&self) -> usize {
        self.certify_round() + 1
    }
}

/// A block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Node {
    pub(crate) author: u16,
    /// What matters of it: a block of the slot, by number from 1, that it supports, or is; from the certify round on
    /// a set of them.
    pub(crate) label: u8,
    parents: [Option<u8>; MEMBERS as usize],
}

impl Node {
    fn new(author: u16, label: u8, parents: &[usize]) -> Self {
        let parent = |at| Some(u8::try_from(*parents.get(at)?).expect("layers are small"));
        Self {
            author,
            label,
            parents: std::array::from_fn(parent),
        }
    }

    /// Positions in the layer below, in stored order.
    pub(crate) fn parents(self) -> impl Iterator<Item = usize> {
        self.parents.into_iter().flatten().map(usize::from)
    }
}

/// The blocks of a round, ascending by author and label.
pub(crate) type Layer = Vec<Node>;

/// A DAG; the layer at position i is round i + 1.
#[derive(Clone, Debug)]
pub(crate) struct Dag {
    pub(crate) layers: Vec<Arc<[Node]>>,
}

/// All that the future of a DAG depends on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct Key {
    rounds: usize,
    /// By author, the labels of the last round's blocks: one bit for each.
    last: [u16; MEMBERS as usize],
    /// Of the vote round: how many authors support none; each block of the slot, or seal it; and all but that block. Known once
    /// the round is past.
    votes: Option<[u32; 5]>,
    /// How many authors certify each block of the slot, likewise.
    certificates: Option<[u32; 2]>,
}

impl Dag {
    /// Round 1: everybody has a block; the leader has two if it is the liar.
    pub(crate) fn first(limits: &Limits) -> Self {
        let mut layer = Layer::new();
        for author in 0..MEMBERS {
            let is_leader = author == limits.leader;
            let twins = 1 + u8::from(is_leader && author == limits.liar);
            let label = |twin| if is_leader { twin + 1 } else { 0 };
            layer.extend((0..twins).map(|twin| Node::new(author, label(twin), &[])));
        }
        let layers = vec![layer.into()];
        Self { layers }
    }

    /// The same with one more round.
    pub(crate) fn with(&self, layer: Layer) -> Self {
        let layers = self.layers.iter().cloned().chain([layer.into()]);
        Self {
            layers: layers.collect(),
        }
    }

    /// The last round.
    pub(crate) fn rounds(&self) -> usize {
        self.layers.len()
    }

    pub(crate) fn last(&self) -> &[Node] {
        self.layers.last().expect("there is a round 1")
    }

    /// All layers that may come next, up to labels: every honest author has one block, the liar any number of them.
    pub(crate) fn next_layers(&self, limits: &Limits) -> Vec<Layer> {
        let mut layers = vec![Layer::new()];
        for author in 0..MEMBERS {
            let nodes = self.next_nodes(limits, author);
            let sets: Vec<Layer> = if author == limits.liar {
                subsets(&nodes)
            } else {
                nodes.into_iter().map(|node| vec![node]).collect()
            };
            layers = layers
                .iter()
                .flat_map(|layer| sets.iter().map(|set| [layer.as_slice(), set].concat()))
                .collect();
        }
        layers
    }

    /// One block for each label that an author's next block can have.
    fn next_nodes(&self, limits: &Limits, author: u16) -> Vec<Node> {
        let mut by_label: BTreeMap<u8, Vec<Vec<usize>>> = BTreeMap::new();
        for parents in self.parent_lists(author) {
            let label = self.label(limits, &parents);
            by_label.entry(label).or_default().push(parents);
        }
        let stand_in = |(label, lists): (u8, Vec<Vec<usize>>)| {
            let count = lists.len();
            let mixed = 7 * self.rounds() + 5 * usize::from(author) + usize::from(label);
            let at = match limits.stand_in {
                StandIn::First => 0,
                StandIn::Last => count - 1,
                StandIn::Mixed(seed) => seed * mixed % count,
            };
            Node::new(author, label, &lists[at])
        };
        by_label.into_iter().map(stand_in).collect()
    }

    /// All that the parents of an author's next block can be: an own block first, then at most one of each other author, a
    /// quorum in all.
    fn parent_lists(&self, author: u16) -> Vec<Vec<usize>> {
        let of = |author: u16| {
            let nodes = self.last().iter().enumerate();
            let own = nodes.filter(move |(_, node)| node.author == author);
            own.map(|(at, _)| at)
        };
        let mut lists: Vec<Vec<usize>> = of(author).map(|own| vec![own]).collect();
        for other in (0..MEMBERS).filter(|other| *other != author) {
            let mut longer = Vec::new();
            for list in &lists {
                longer.extend(of(other).map(|at| [list.as_slice(), &[at]].concat()));
            }
            lists.extend(longer);
        }
        lists.retain(|list| list.len() >= QUORUM);
        lists
    }

    /// The label of a block of the next round with these parents.
    fn label(&self, limits: &Limits, parents: &[usize]) -> u8 {
        let labels = parents.iter().map(|at| self.last()[*at].label);
        let next = self.rounds() + 1;
        if limits.leading == Leading::All && next > 2 {
            return label_of_all(limits, next, &labels.collect::<Vec<_>>());
        }
        if next <= limits.vote_round() {
            return labels.into_iter().find(|label| *label != 0).unwrap_or(0);
        }
        if next > limits.certify_round() {
            return labels.fold(0, |all, some| all | some);
        }
        let labels: Vec<u8> = labels.collect();
        let votes = |twin: u8| labels.iter().filter(|label| **label == twin).count();
        let certified = |twin: u8| votes(twin) >= limits.certificate;
        u8::from(certified(1)) | u8::from(certified(2)) << 1
    }

    /// What tells this DAG from others.
    pub(crate) fn key(&self, limits: &Limits) -> Key {
        let mut last = [0; MEMBERS as usize];
        for node in self.last() {
            last[usize::from(node.author)] |= 1 << node.label;
        }
        // What a label of the vote round says of the blocks of the slot.
        let votes: [&dyn Fn(u8) -> bool; 5] = match limits.leading {
            Leading::Drawn => [
                &|label| label == 0,
                &|label| label == 1,
                &|label| label == 2,
                &|label| label != 1,
                &|label| label != 2,
            ],
            Leading::All => [
                &|label| label & 3 == 0,
                &|label| label & 4 != 0,
                &|label| label & 8 != 0,
                &|label| matches!(label & 3, 0 | 2),
                &|label| matches!(label & 3, 0 | 1),
            ],
        };
        let past = |round: usize| (self.rounds() > round).then(|| &self.layers[round - 1]);
        let count = |layer: &[Node], wanted: &dyn Fn(u8) -> bool| {
            let nodes = layer.iter().filter(|node| wanted(node.label));
            let authors = nodes.fold(0u8, |authors, node| authors | 1 << node.author);
            authors.count_ones()
        };
        Key {
            rounds: self.rounds(),
            last,
            votes: past(limits.vote_round()).map(|layer| votes.map(|vote| count(layer, vote))),
            certificates: past(limits.certify_round())
                .map(|layer| [1, 2].map(|twin| count(layer, &|label| label & twin != 0))),
        }
    }
}

/// The label of a block of this round where every slot leads. A set of the slot's blocks has bit 0 for the first, bit 1 for the second.
///
/// At round 3: the set that it reaches, and two bits higher the one that it seals. At round 4: the one that it certifies, and two bits
/// higher what is sealed below. Above: what is sealed or certified below.
fn label_of_all(limits: &Limits, round: usize, parents: &[u8]) -> u8 {
    let parts = |of: &dyn Fn(u8) -> u8| parents.iter().fold(0, |all, label| all | of(*label));
    let of_quorum = |of: &dyn Fn(u8) -> u8| {
        let by = |part: u8| parents.iter().filter(|label| of(**label) == part).count();
        [1, 2]
            .into_iter()
            .filter(|part| by(*part) >= limits.certificate)
            .sum::<u8>()
    };
    match round {
        3 => parts(&|label| label) | of_quorum(&|label| label) << 2,
        4 => of_quorum(&|label| label & 3) | parts(&|label| label & 12),
        _ => parts(&|label| label & 3 | label >> 2),
    }
}

/// All subsets but the empty one, each in order.
fn subsets(nodes: &[Node]) -> Vec<Layer> {
    let members = |set: usize| {
        let nodes = nodes.iter().enumerate();
        let nodes = nodes.filter(move |(at, _)| set >> at & 1 == 1);
        nodes.map(|(_, node)| *node).collect()
    };
    (1..1 << nodes.len()).map(members).collect()
}

/// A DAG as a state: two with one key are one.
#[derive(Clone, Debug)]
pub(crate) struct State {
    pub(crate) dag: Dag,
    pub(crate) key: Key,
}

impl PartialEq for State {
    fn eq(&self, other: &Self) -> bool {
        self.key == other.key
    }
}

impl Eq for State {}

impl Hash for State {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.key.hash(state);
    }
}
