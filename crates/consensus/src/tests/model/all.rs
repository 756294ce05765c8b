//! Every slot leads: AG16.

use std::collections::BTreeSet;

use quorate_types::{BlockRef, Round, ValidatorIndex};

use super::{Decision, Model};

/// A slot that a coin draws, and what is decided of it.
type Drawn = ((Round, ValidatorIndex), Decision);

impl Model<'_> {
    /// The committed leaders of all rounds that are decided.
    pub(super) fn rounds_of_all(&self) -> Vec<Vec<BlockRef>> {
        let drawn = self.slots();
        let drawn: Vec<Drawn> = drawn.iter().copied().zip(self.decisions(&drawn)).collect();
        let mut rounds: Vec<Vec<BlockRef>> = Vec::new();
        for round in (1..).map(Round) {
            let first = u16::try_from(round.0 % u64::from(self.size)).expect("below the size");
            let before = rounds
                .last()
                .filter(|committed| committed.len() >= self.quorum && round.0 % 32 != 0);
            let leads = |author: &ValidatorIndex| {
                before.is_none_or(|committed| committed.iter().any(|of| of.author == *author))
            };
            let authors = (first..self.size).chain(0..first).map(ValidatorIndex);
            let authors = authors.filter(leads);
            let slots: Vec<Decision> = authors
                .map(|author| self.slot(round, author, &drawn))
                .collect();
            if slots.contains(&Decision::Undecided) {
                break;
            }
            let committed = slots.into_iter().filter_map(|decision| match decision {
                Decision::Commit(leader) => Some(leader),
                Decision::Skip | Decision::Undecided => None,
            });
            rounds.push(committed.collect());
        }
        rounds
    }

    fn slot(&self, round: Round, author: ValidatorIndex, drawn: &[Drawn]) -> Decision {
        let is_by = |block: &&BlockRef| block.author == author;
        let candidates: Vec<&BlockRef> = self.at(round).filter(is_by).collect();
        let authors = |blocks: Vec<&BlockRef>| {
            let authors = blocks.into_iter().map(|block| block.author);
            authors.collect::<BTreeSet<_>>().len()
        };
        for &leader in &candidates {
            if authors(self.seals(leader)) >= self.quorum
                || authors(self.certificates(leader)) >= self.quorum
            {
                return Decision::Commit(*leader);
            }
        }
        let above = self.at(round.forward(2));
        let against = above.filter(|block| self.reached(block, round, author).is_empty());
        if authors(against.collect()) >= self.quorum {
            return Decision::Skip;
        }
        let Some(anchor) = self.anchor(round.forward(4), drawn) else {
            return Decision::Undecided;
        };
        let mut below = BTreeSet::new();
        self.ancestors(&anchor, round, &mut below);
        let committed = candidates.into_iter().find(|leader| {
            let proofs = [self.seals(leader), self.certificates(leader)].concat();
            proofs.iter().any(|block| below.contains(*block))
        });
        committed.map_or(Decision::Skip, |leader| Decision::Commit(*leader))
    }

    /// Blocks two rounds above a quorum of whose parents have it as a parent.
    fn seals(&self, leader: &BlockRef) -> Vec<&BlockRef> {
        let links = |block: &BlockRef| {
            let parents = self.blocks.get(block).map(|block| block.parents());
            parents.is_some_and(|parents| parents.contains(leader))
        };
        let between = leader.round.next();
        let seals = |block: &&BlockRef| {
            let parents = self.blocks[*block].parents().iter();
            let between = parents.filter(|parent| parent.round == between);
            between.filter(|parent| links(parent)).count() >= self.quorum
        };
        self.at(leader.round.forward(2)).filter(seals).collect()
    }

    /// Blocks three rounds above a quorum of whose parents have it, and no other block of its slot, as an ancestor.
    fn certificates(&self, leader: &BlockRef) -> Vec<&BlockRef> {
        let votes =
            |block: &&BlockRef| self.reached(block, leader.round, leader.author) == [*leader];
        let votes: Vec<&BlockRef> = self.at(leader.round.forward(2)).filter(votes).collect();
        let certifies = |block: &&BlockRef| {
            let parents = self.blocks[*block].parents().iter();
            parents.filter(|parent| votes.contains(parent)).count() >= self.quorum
        };
        self.at(leader.round.forward(3)).filter(certifies).collect()
    }

    /// The blocks of a slot that are ancestors of a block.
    fn reached(&self, from: &BlockRef, round: Round, author: ValidatorIndex) -> Vec<BlockRef> {
        let mut ancestors = BTreeSet::new();
        self.ancestors(from, round, &mut ancestors);
        let is_in = |block: &BlockRef| (block.round, block.author) == (round, author);
        ancestors.into_iter().filter(is_in).collect()
    }

    /// The first slot from a round on that a coin draws and that is not skipped, if it is committed.
    fn anchor(&self, from: Round, drawn: &[Drawn]) -> Option<BlockRef> {
        for round in (from.0..).map(Round) {
            // A round whose coin is not known has undecided slots.
            self.leaders.get(&round)?;
            let of_round = drawn.iter().filter(|((at, _), _)| *at == round);
            let first = of_round
                .map(|(_, decision)| *decision)
                .find(|decision| *decision != Decision::Skip);
            match first {
                None => {}
                Some(Decision::Commit(anchor)) => return Some(anchor),
                Some(_) => return None,
            }
        }
        None
    }
}
