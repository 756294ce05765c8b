//! The slots of all members, which lead (AG16), and what is decided about them without a coin.
//!
//! Of a block L at round r, others are told apart by how they stand to it:
//!
//! - at r + 1 a block *links* L if L is its parent;
//! - at r + 2 it *seals* L if a quorum of its parents link L, and *votes* for L if it reaches L and no other block of the slot;
//! - at r + 3 it *certifies* L if a quorum of its parents vote for L.
//!
//! A block is counted once, when it is accepted, against what its parents were counted as.

use std::collections::VecDeque;

use quorate_types::{PagedSet, Round, ValidatorIndex};

use crate::authors::AuthorSet;
use crate::journal::Journal;
#[cfg(any(test, feature = "mutants"))]
use crate::options::Mutation;
use crate::rule::{Decision, Place, Rule, View};

/// An anchor stands so many rounds above what it decides: a quorum that certifies stands one round below.
const ANCHOR_ABOVE: u64 = 4;
/// In one of so many rounds whoever was late leads again.
const ALL_LEAD_EVERY: u64 = 32;

/// The slots of all members from the first round on that is not decided.
#[derive(Debug)]
pub(crate) struct Slots {
    size: u16,
    quorum: u16,
    /// The first round with an undecided slot.
    round: Round,
    /// Whose slots lead in it.
    leading: AuthorSet,
    /// The slots of `round` and the rounds after it, by author.
    rounds: VecDeque<Vec<Slot>>,
    journal: Journal,
    #[cfg(any(test, feature = "mutants"))]
    mutation: Option<Mutation>,
}

#[derive(Clone, Debug, Default)]
struct Slot {
    /// By number, the blocks of the slot that others have met.
    blocks: Vec<Standing>,
    /// Authors of blocks two rounds above that reach no block of the slot.
    against: AuthorSet,
    decision: Option<Decision>,
}

/// The blocks that link, seal, vote for and certify one.
#[derive(Clone, Debug, Default)]
struct Standing {
    links: Blocks,
    seals: Blocks,
    votes: Blocks,
    certificates: Blocks,
}

/// Blocks of one round: for each number that a block can have among those of its slot, the authors.
#[derive(Clone, Debug, Default)]
struct Blocks {
    /// All blocks of honest authors are here.
    first: AuthorSet,
    twins: Vec<(u16, AuthorSet)>,
}

impl Blocks {
    fn insert(&mut self, block: Place) {
        if block.twin == 0 {
            self.first.insert(block.author);
            return;
        }
        let known = self.twins.iter().position(|(twin, _)| *twin == block.twin);
        let at = known.unwrap_or_else(|| {
            self.twins.push((block.twin, AuthorSet::default()));
            self.twins.len() - 1
        });
        self.twins[at].1.insert(block.author);
    }

    fn of_twins(&self, twin: u16) -> AuthorSet {
        let found = self.twins.iter().find(|(other, _)| *other == twin);
        found.map(|(_, authors)| *authors).unwrap_or_default()
    }

    /// Whose blocks are here.
    fn authors(&self) -> AuthorSet {
        let twins = self.twins.iter().map(|(_, authors)| *authors);
        twins.fold(self.first, AuthorSet::union)
    }

    /// How many blocks are in both.
    fn common(&self, other: &Self) -> u16 {
        let twins = self.twins.iter();
        let twins = twins.map(|(twin, authors)| authors.intersection(other.of_twins(*twin)));
        twins.fold(self.first.intersection(other.first).count(), |sum, both| {
            sum.saturating_add(both.count())
        })
    }
}

impl Slots {
    /// Begins at a round; of the one before, the blocks by these authors were committed.
    pub(crate) fn new(rule: &Rule, round: Round, committed: AuthorSet) -> Self {
        Self {
            size: rule.size,
            quorum: rule.quorum,
            round,
            leading: Self::leading(rule.size, rule.quorum, round, committed),
            rounds: VecDeque::new(),
            journal: Journal::default(),
            #[cfg(any(test, feature = "mutants"))]
            mutation: rule.mutation,
        }
    }

    /// Whose slots lead in a round. Who is late may hold up a decision for long, so those lead who were not late in the round before. If
    /// they are no quorum, all do: then some block is committed, whatever the network does.
    fn leading(size: u16, quorum: u16, round: Round, committed: AuthorSet) -> AuthorSet {
        if committed.count() >= quorum && !round.0.is_multiple_of(ALL_LEAD_EVERY) {
            return committed;
        }
        AuthorSet::of((0..size).map(ValidatorIndex))
    }

    /// The first round with an undecided slot.
    pub(crate) const fn next_round(&self) -> Round {
        self.round
    }

    pub(crate) const fn journal(&self) -> &Journal {
        &self.journal
    }

    /// The first round with a slot that may be the anchor of an undecided one.
    pub(crate) fn anchor_round(&self) -> Round {
        #[cfg(any(test, feature = "mutants"))]
        if self.mutation == Some(Mutation::AnchorTooEarly) {
            return self.round.forward(ANCHOR_ABOVE - 1);
        }
        self.round.forward(ANCHOR_ABOVE)
    }

    /// How many votes make a certificate, and how many links a seal: q.
    fn needed(&self) -> u16 {
        #[cfg(any(test, feature = "mutants"))]
        if self.mutation == Some(Mutation::CertificateBelowQuorum) {
            return self.quorum - 1;
        }
        self.quorum
    }

    /// Counts a block that has just been accepted.
    pub(crate) fn add_block<V: View>(&mut self, view: &V, block: Place) {
        let parents = view.parents(block);
        let mut below = Blocks::default();
        for parent in parents {
            let Some(standing) = self.standing(*parent) else {
                continue;
            };
            if parent.round.next() == block.round {
                standing.links.insert(block);
                below.insert(*parent);
            }
        }
        let needed = self.needed();
        #[cfg(any(test, feature = "mutants"))]
        let takes_first = self.mutation == Some(Mutation::VoteBetweenTwins);
        #[cfg(not(any(test, feature = "mutants")))]
        let takes_first = false;
        if let Some(slots) = self.at(block.round, 2) {
            let direct = parents
                .iter()
                .filter(|at| at.round.forward(2) == block.round);
            let mut reached = vec![None; slots.len()];
            for parent in direct {
                reached[parent.author.position()] = Some(parent.twin);
            }
            for (slot, direct) in slots.iter_mut().zip(reached) {
                slot.meet(block, &below, direct, needed, takes_first);
            }
            self.decide(block.round.back(2));
        }
        if let Some(slots) = self.at(block.round, 3) {
            for standing in slots.iter_mut().flat_map(|slot| &mut slot.blocks) {
                if standing.votes.common(&below) >= needed {
                    standing.certificates.insert(block);
                }
            }
            self.decide(block.round.back(3));
        }
    }

    /// What is known of a block that some other one has as a parent, if its slot is of interest.
    fn standing(&mut self, block: Place) -> Option<&mut Standing> {
        let offset = usize::try_from(block.round.0.checked_sub(self.round.0)?).ok()?;
        if self.rounds.len() <= offset {
            let slots = vec![Slot::default(); self.size.into()];
            self.rounds.resize(offset + 1, slots);
        }
        let blocks = &mut self.rounds[offset][block.author.position()].blocks;
        let number = usize::from(block.twin);
        if blocks.len() <= number {
            blocks.resize_with(number + 1, Standing::default);
        }
        Some(&mut blocks[number])
    }

    /// The slots so many rounds below `round`.
    fn at(&mut self, round: Round, below: u64) -> Option<&mut Vec<Slot>> {
        let offset = round.0.checked_sub(below)?.checked_sub(self.round.0)?;
        self.rounds.get_mut(usize::try_from(offset).ok()?)
    }

    /// Decides what the blocks above `round` decide by themselves.
    fn decide(&mut self, round: Round) {
        let quorum = self.quorum;
        #[cfg(any(test, feature = "mutants"))]
        let per_twin = self.mutation == Some(Mutation::SkipPerTwin);
        let mut made = Vec::new();
        let slots = self.at(round, 0).into_iter().flatten();
        for (author, slot) in (0..).map(ValidatorIndex).zip(slots) {
            if slot.decision.is_none() {
                slot.decision = slot.directly(round, author, quorum);
                #[cfg(any(test, feature = "mutants"))]
                if per_twin && slot.decision.is_none() && slot.lacks_votes(quorum) {
                    slot.decision = Some(Decision::Skip);
                }
                made.extend(slot.decision.map(|decision| (author, decision)));
            }
        }
        for (author, decision) in made {
            self.journal.note(round, author, decision, true);
        }
    }

    /// What is decided about the slots that lead in the next round, in their order, if all are.
    ///
    /// Another member's slot comes first in each round, so that nobody is always last.
    fn next_decisions(&self) -> Option<Vec<Decision>> {
        let slots = self.rounds.front()?;
        let first = u16::try_from(self.round.0 % u64::from(self.size)).expect("below the size");
        let authors = (first..self.size).chain(0..first).map(ValidatorIndex);
        let leading = authors.filter(|author| self.leading.contains(*author));
        leading
            .map(|author| slots[author.position()].decision)
            .collect()
    }

    /// Whether all slots that lead in the next round are decided.
    pub(crate) fn is_next_decided(&self) -> bool {
        self.next_decisions().is_some()
    }

    /// Decides all that this anchor decides: the slots far enough below it.
    pub(crate) fn decide_by<V: View>(&mut self, view: &V, anchor: Place) {
        let above = self.anchor_round().0 - self.round.0;
        let last = anchor.round.back(above);
        let below = self.ancestors(view, anchor);
        for round in (self.round.0..=last.0).map(Round) {
            let layer =
                |above: u64| below.get(usize::try_from(round.0 + above - self.round.0).ok()?);
            let (sealing, certifying) = (layer(2).cloned(), layer(3).cloned());
            let (sealing, certifying) =
                (sealing.unwrap_or_default(), certifying.unwrap_or_default());
            let mut made = Vec::new();
            let slots = self.at(round, 0).into_iter().flatten();
            for (author, slot) in (0..).map(ValidatorIndex).zip(slots) {
                if slot.decision.is_none() {
                    let decision = slot.by_anchor(round, author, &sealing, &certifying);
                    slot.decision = Some(decision);
                    made.push((author, decision));
                }
            }
            for (author, decision) in made {
                self.journal.note(round, author, decision, false);
            }
        }
    }

    /// A block's ancestors, and it itself, by how far they stand above the next round.
    fn ancestors<V: View>(&self, view: &V, block: Place) -> Vec<Blocks> {
        let rounds = usize::try_from(block.round.0 - self.round.0).expect("rounds are held");
        let mut found = vec![Blocks::default(); rounds + 1];
        let mut open = PagedSet::from([block]);
        while let Some(block) = open.pop_last() {
            let at = usize::try_from(block.round.0 - self.round.0).expect("it is no higher");
            found[at].insert(block);
            let parents = view.parents(block).iter();
            open.extend(parents.filter(|parent| parent.round >= self.round));
        }
        found
    }

    /// The committed leaders of the next round, in the order of their slots, if all are decided; the sequence moves on.
    pub(crate) fn take_round(&mut self) -> Option<Vec<Place>> {
        let decisions = self.next_decisions()?.into_iter();
        let committed = decisions.filter_map(|decision| match decision {
            Decision::Commit(leader) => Some(leader),
            Decision::Skip => None,
        });
        let committed: Vec<Place> = committed.collect();
        self.rounds.pop_front();
        self.round = self.round.next();
        let authors = AuthorSet::of(committed.iter().map(|leader| leader.author));
        self.leading = Self::leading(self.size, self.quorum, self.round, authors);
        Some(committed)
    }
}

impl Slot {
    /// Counts a block two rounds above: whose parents at the round between are `below`, and which has a parent in the slot itself if
    /// `direct` names one.
    fn meet(
        &mut self,
        block: Place,
        below: &Blocks,
        direct: Option<u16>,
        needed: u16,
        takes_first: bool,
    ) {
        let mut reached = Vec::new();
        for (number, standing) in (0..).zip(&mut self.blocks) {
            let links = standing.links.common(below);
            if links >= needed {
                standing.seals.insert(block);
            }
            if links > 0 || direct == Some(number) {
                reached.push(usize::from(number));
            }
        }
        match reached[..] {
            [] => {
                self.against.insert(block.author);
            }
            [one] => self.blocks[one].votes.insert(block),
            [first, ..] if takes_first => self.blocks[first].votes.insert(block),
            // It stands between two blocks of a liar, and for neither.
            _ => {}
        }
    }

    /// What a quorum of blocks decides about the slot, if one does. No two of these hold: see AG14.
    fn directly(&self, round: Round, author: ValidatorIndex, quorum: u16) -> Option<Decision> {
        let committed = (0..).zip(&self.blocks).find(|(_, standing)| {
            standing.seals.authors().count() >= quorum
                || standing.certificates.authors().count() >= quorum
        });
        let place = |twin| Place {
            round,
            author,
            twin,
        };
        if let Some((twin, _)) = committed {
            return Some(Decision::Commit(place(twin)));
        }
        (self.against.count() >= quorum).then_some(Decision::Skip)
    }

    /// Whether some block of the slot, judged alone, is voted against: the mistake that tests must notice.
    #[cfg(any(test, feature = "mutants"))]
    fn lacks_votes(&self, quorum: u16) -> bool {
        (0..self.blocks.len()).any(|block| {
            let others = self.blocks.iter().enumerate();
            let others = others.filter(|(other, _)| *other != block);
            let against = others.fold(self.against, |against, (_, standing)| {
                against.union(standing.votes.authors())
            });
            against.count() >= quorum
        })
    }

    /// What an anchor decides with these ancestors two and three rounds above the slot.
    fn by_anchor(
        &self,
        round: Round,
        author: ValidatorIndex,
        sealing: &Blocks,
        certifying: &Blocks,
    ) -> Decision {
        let committed = (0..).zip(&self.blocks).find(|(_, standing)| {
            standing.seals.common(sealing) > 0 || standing.certificates.common(certifying) > 0
        });
        committed.map_or(Decision::Skip, |(twin, _)| {
            Decision::Commit(Place {
                round,
                author,
                twin,
            })
        })
    }
}
