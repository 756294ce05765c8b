//! Where to join, of all points that peers offer.
//!
//! A point proves itself, but not that anybody will hand out its state. A liar can offer one that is higher than all others, and
//! then take its time. Among f + 1 that offer the same point one is honest.
//!
//! Nor does it prove that others have the certificates below it: a liar can make them of others' shares and keep them. Who joins
//! signs none of those heights, and they may need its share. So f + 1 must have come as far as the point.

use quorate_types::{Height, PagedMap, ValidatorIndex};

use crate::point::{Place, Point};

/// A point and who offers it.
#[derive(Clone, Debug)]
pub struct Offer {
    /// The point.
    pub point: Point,
    /// What it was verified to mean.
    pub place: Place,
    /// Who offers it.
    pub peers: Vec<ValidatorIndex>,
}

/// The points that peers have answered one question with.
#[derive(Clone, Debug)]
pub struct Choice {
    faults: usize,
    start: Height,
    offers: PagedMap<Height, Offer>,
    /// How far each peer says it has come.
    claims: PagedMap<ValidatorIndex, Height>,
}

impl Choice {
    /// No answers yet, from a committee with so many liars at most, whose term begins above `start`.
    #[must_use]
    pub const fn new(faults: usize, start: Height) -> Self {
        Self {
            faults,
            start,
            offers: PagedMap::new(),
            claims: PagedMap::new(),
        }
    }

    /// Notes a peer's one answer, which was verified.
    pub fn note(&mut self, peer: ValidatorIndex, point: Point, place: Place) {
        self.note_certified(peer, place.header.height);
        let offer = self.offers.entry(place.header.height).or_insert(Offer {
            point,
            place,
            peers: Vec::new(),
        });
        offer.peers.push(peer);
    }

    /// Notes that a peer has the certificate of a height, whatever it offers.
    pub fn note_certified(&mut self, peer: ValidatorIndex, height: Height) {
        let claim = self.claims.entry(peer).or_insert(height);
        *claim = height.max(*claim);
    }

    /// Whether an honest member is among those who offer some point.
    #[must_use]
    pub fn is_sure(&self) -> bool {
        self.offers.values().any(|it| it.peers.len() > self.faults)
    }

    /// The heights of the points, the highest first.
    #[must_use]
    pub fn heights(&self) -> Vec<Height> {
        self.offers.keys().rev().copied().collect()
    }

    /// The highest point that an honest member has reached; else that at which the term begins, if it is offered.
    #[must_use]
    pub fn reached(&self) -> Option<Height> {
        self.offers.keys().rev().copied().find(|height| {
            let peers = self.claims.values().filter(|claim| *claim >= height);
            peers.count() > self.faults || *height <= self.start
        })
    }

    /// The highest point that an honest member is sure to offer; else the one that is [`Choice::reached`].
    #[must_use]
    pub fn best(mut self) -> Option<Offer> {
        let sure = self
            .offers
            .iter()
            .rev()
            .find(|(_, offer)| offer.peers.len() > self.faults);
        let height = sure.map(|(height, _)| *height).or_else(|| self.reached())?;
        self.offers.remove(&height)
    }

    /// The best of these, who offer the point that an earlier start has fetched parts of; unless only the `newest` are sure.
    #[must_use]
    pub fn best_or(self, newest: Self) -> Option<Offer> {
        if newest.is_sure() && !self.is_sure() {
            return newest.best();
        }
        let begun = self.offers.into_values();
        let begun = begun.max_by_key(|offer| offer.peers.len());
        begun.or_else(|| newest.best())
    }
}
