//! Where to join, of all points that peers offer.
//!
//! A point proves itself, but not that anybody will hand out its state. A liar can offer one that is higher than all others, and
//! then take its time. Among f + 1 that offer the same point one is honest.

use std::collections::BTreeMap;

use quorate_types::{Height, ValidatorIndex};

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
    offers: BTreeMap<Height, Offer>,
}

impl Choice {
    /// No answers yet, from a committee with so many liars at most.
    #[must_use]
    pub const fn new(faults: usize) -> Self {
        Self {
            faults,
            offers: BTreeMap::new(),
        }
    }

    /// Notes a peer's one answer, which was verified.
    pub fn note(&mut self, peer: ValidatorIndex, point: Point, place: Place) {
        let offer = self.offers.entry(place.header.height).or_insert(Offer {
            point,
            place,
            peers: Vec::new(),
        });
        offer.peers.push(peer);
    }

    /// Whether an honest member is among those who offer some point.
    #[must_use]
    pub fn is_sure(&self) -> bool {
        self.offers.values().any(|it| it.peers.len() > self.faults)
    }

    /// The highest point that an honest member is sure to offer; else the highest.
    #[must_use]
    pub fn best(self) -> Option<Offer> {
        let offers = self.offers.into_values();
        offers.max_by_key(|it| (it.peers.len() > self.faults, it.place.header.height))
    }

    /// The best of these, who offer the point that an earlier start has fetched parts of; unless only the `newest` are sure.
    #[must_use]
    pub fn best_or(self, newest: Self) -> Option<Offer> {
        if newest.is_sure() && !self.is_sure() {
            return newest.best();
        }
        self.best().or_else(|| newest.best())
    }
}
