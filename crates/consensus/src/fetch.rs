//! Which missing blocks to ask of whom, and when.

use quorate_types::{BlockRef, PagedMap, PagedSet, SortedMap, Timestamp, ValidatorIndex};

use crate::authors::AuthorSet;
use crate::options::FetchOptions;

/// The missing blocks and their requests.
///
/// The first to be asked is the peer that sent a block with the missing parent, then the authors of the blocks that
/// wait for it, then its author, then everybody, over and over, with waits that double up to a bound.
///
/// Every question is asked on behalf of a member whose blocks wait for the answer and who is no suspect. Blocks by suspects are
/// asked for at a limited rate for each such member.
#[derive(Debug)]
pub(crate) struct Fetcher {
    options: FetchOptions,
    me: ValidatorIndex,
    size: u16,
    wanted: PagedMap<BlockRef, Ask>,
    /// When to look at each wanted block again.
    due: PagedSet<(Timestamp, BlockRef)>,
    /// By author, how many blocks are being asked for on its behalf.
    in_flight: Vec<usize>,
    /// By author, until when blocks by suspects that were asked for on its behalf use up its rate.
    suspects_until: Vec<Timestamp>,
}

/// How many blocks by suspects may be asked for at once on behalf of an author that had none for a while: in one round, as many as
/// there can be liars, and as many again.
const SUSPECTS_AT_ONCE: u64 = 84;

/// Blocks without an allowance are looked at so many microseconds apart on average, however many parents liars invent.
const LOOK_MICROS: u64 = 20;

#[derive(Debug)]
struct Ask {
    due: Timestamp,
    /// The peer that made the block known.
    source: Option<ValidatorIndex>,
    /// Peers asked since everybody was.
    asked: AuthorSet,
    tries: u32,
    /// On whose behalf.
    charged: Option<ValidatorIndex>,
}

impl Fetcher {
    pub(crate) fn new(options: FetchOptions, me: ValidatorIndex, size: u16) -> Self {
        Self {
            options,
            me,
            size,
            wanted: PagedMap::new(),
            due: PagedSet::new(),
            in_flight: vec![0; usize::from(size)],
            suspects_until: vec![Timestamp(0); usize::from(size)],
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.wanted.len()
    }

    pub(crate) fn want(&mut self, block: BlockRef, source: Option<ValidatorIndex>, now: Timestamp) {
        if self.wanted.contains_key(&block) {
            return;
        }
        let ask = Ask {
            due: now,
            source: source.filter(|source| *source != self.me),
            asked: AuthorSet::default(),
            tries: 0,
            charged: None,
        };
        self.wanted.insert(block, ask);
        self.due.insert((now, block));
    }

    /// Whether somebody was asked for the block, and it is still needed.
    pub(crate) fn has_asked(&self, block: &BlockRef) -> bool {
        self.wanted
            .get(block)
            .is_some_and(|ask| ask.charged.is_some())
    }

    /// The block arrived, or is not wanted any more.
    pub(crate) fn settle(&mut self, block: &BlockRef) {
        let Some(ask) = self.wanted.remove(block) else {
            return;
        };
        self.due.remove(&(ask.due, *block));
        if let Some(author) = ask.charged {
            self.in_flight[author.position()] -= 1;
        }
    }

    pub(crate) fn deadline(&self) -> Option<Timestamp> {
        self.due.first().map(|(due, _)| *due)
    }

    /// The requests that are due, by peer. `dependents` are the authors of the blocks that wait for a block,
    /// at first hand or not; one that is no suspect and has room is charged.
    pub(crate) fn requests(
        &mut self,
        now: Timestamp,
        dependents: impl Fn(&BlockRef) -> Vec<ValidatorIndex>,
        suspected: impl Fn(ValidatorIndex) -> bool,
    ) -> Vec<(ValidatorIndex, Vec<BlockRef>)> {
        let mut requests: SortedMap<ValidatorIndex, Vec<BlockRef>> = SortedMap::new();
        let crowded = self.wanted.len() as u64 * LOOK_MICROS;
        while let Some(&(due, block)) = self.due.first() {
            if due > now {
                break;
            }
            self.due.pop_first();
            let authors = dependents(&block);
            let ask = self.wanted.get_mut(&block).expect("what is due is wanted");
            // Who was caught since needs nothing any more.
            if let Some(author) = ask.charged.take_if(|author| suspected(*author)) {
                self.in_flight[author.position()] -= 1;
                ask.tries = 0;
            }
            if ask.charged.is_none() {
                let room = self.options.in_flight_per_author_max;
                let of_suspect = suspected(block.author);
                let interval = self.options.suspects_interval_micros;
                let ahead = now.plus_micros(SUSPECTS_AT_ONCE * interval);
                let free = |author: &&ValidatorIndex| {
                    let position = author.position();
                    self.in_flight[position] < room
                        && !suspected(**author)
                        && (!of_suspect || self.suspects_until[position] < ahead)
                };
                ask.charged = authors.iter().find(free).copied();
                if let Some(author) = ask.charged {
                    self.in_flight[author.position()] += 1;
                    if of_suspect {
                        let until = &mut self.suspects_until[author.position()];
                        *until = now.max(*until).plus_micros(interval);
                    }
                }
            }
            let mut wait = self.options.retry_wait_micros(ask.tries);
            if ask.charged.is_none() {
                wait = wait.max(crowded);
            } else {
                ask.tries += 1;
                let peer = ask.next_peer(&block, &authors, self.me, self.size);
                requests.entry(peer).or_default().push(block);
            }
            ask.due = now.plus_micros(wait);
            self.due.insert((ask.due, block));
        }
        let mut bounded = Vec::new();
        for (peer, mut blocks) in requests {
            blocks.sort_unstable();
            let chunks = blocks.chunks(self.options.refs_per_request_max.max(1));
            bounded.extend(chunks.map(|chunk| (peer, chunk.to_vec())));
        }
        bounded
    }
}

impl Ask {
    fn next_peer(
        &mut self,
        block: &BlockRef,
        authors: &[ValidatorIndex],
        me: ValidatorIndex,
        size: u16,
    ) -> ValidatorIndex {
        // Everybody, beginning after the block's author, so that requests for different authors' blocks spread.
        let everybody = (1..=size).map(|step| ValidatorIndex((block.author.0 + step) % size));
        let candidates: Vec<ValidatorIndex> = self
            .source
            .into_iter()
            .chain(authors.iter().copied())
            .chain([block.author])
            .chain(everybody)
            .filter(|peer| *peer != me)
            .collect();
        let fresh = candidates.iter().find(|peer| !self.asked.contains(**peer));
        let peer = fresh.copied().unwrap_or_else(|| {
            self.asked = AuthorSet::default();
            candidates[0]
        });
        self.asked.insert(peer);
        peer
    }
}

impl FetchOptions {
    fn retry_wait_micros(&self, tries: u32) -> u64 {
        let factor = 1u64.checked_shl(tries).unwrap_or(u64::MAX);
        let wait = self.retry_first_micros.saturating_mul(factor);
        // At least a microsecond, so that a request moves on.
        wait.min(self.retry_most_micros).max(1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_types::{BlockId, Round};

    fn block(author: u16, id: u8) -> BlockRef {
        BlockRef {
            round: Round(5),
            author: ValidatorIndex(author),
            id: BlockId([id; 32]),
        }
    }

    #[test]
    fn the_sender_is_asked_first_and_then_everybody_with_growing_waits() {
        let mut fetcher = Fetcher::new(FetchOptions::default(), ValidatorIndex(0), 5);
        let wanted = block(4, 1);
        fetcher.want(wanted, Some(ValidatorIndex(3)), Timestamp(0));
        let (mut peers, mut waits) = (Vec::new(), Vec::new());
        let mut now = Timestamp(0);
        for _ in 0..8 {
            let requests = fetcher.requests(now, |_| vec![ValidatorIndex(2)], |_| false);
            assert_eq!(requests.len(), 1);
            assert_eq!(requests[0].1, [wanted]);
            peers.push(requests[0].0.0);
            let next = fetcher.deadline().expect("still wanted");
            waits.push(next.micros_since(now) / 1000);
            now = next;
        }
        assert_eq!(peers, [3, 2, 4, 1, 3, 2, 4, 1]);
        assert_eq!(waits, [50, 100, 200, 400, 800, 1600, 2000, 2000]);
        fetcher.settle(&wanted);
        assert_eq!(fetcher.deadline(), None);
        assert_eq!(fetcher.in_flight, [0; 5]);
    }

    #[test]
    fn one_authors_invented_parents_leave_room_for_the_others() {
        let options = FetchOptions {
            in_flight_per_author_max: 3,
            refs_per_request_max: 2,
            ..FetchOptions::default()
        };
        let mut fetcher = Fetcher::new(options, ValidatorIndex(0), 4);
        for id in 0..10 {
            fetcher.want(block(1, id), Some(ValidatorIndex(1)), Timestamp(0));
        }
        fetcher.want(block(3, 99), Some(ValidatorIndex(2)), Timestamp(0));
        let dependents =
            |block: &BlockRef| vec![ValidatorIndex(if block.id.0[0] == 99 { 2 } else { 1 })];
        let requests = fetcher.requests(Timestamp(0), dependents, |_| false);
        let sizes: Vec<_> = requests
            .iter()
            .map(|(peer, blocks)| (peer.0, blocks.len()))
            .collect();
        assert_eq!(sizes, [(1, 2), (1, 1), (2, 1)]);
    }

    #[test]
    fn many_invented_parents_are_each_looked_at_more_rarely() {
        let mut fetcher = Fetcher::new(FetchOptions::default(), ValidatorIndex(0), 4);
        for round in (0..50_000).map(Round) {
            fetcher.want(
                BlockRef {
                    round,
                    ..block(1, 1)
                },
                None,
                Timestamp(0),
            );
        }
        let looks = std::cell::Cell::new(0);
        let dependents = |_: &BlockRef| {
            looks.set(looks.get() + 1);
            vec![ValidatorIndex(1)]
        };
        while let Some(now) = fetcher.deadline().filter(|now| now.0 < 1_000_000) {
            fetcher.requests(now, dependents, |_| false);
        }
        assert_eq!(
            looks.get(),
            50_000 + 4 * 256,
            "those that are asked for, five times"
        );
    }

    /// Blocks by 4, who was caught, are asked for on behalf of 2, and never of 4 itself; and of 2 no more than its rate allows.
    #[test]
    fn what_suspects_made_is_asked_for_slowly_and_only_for_others() {
        let options = FetchOptions {
            in_flight_per_author_max: 1_000,
            suspects_interval_micros: 50_000,
            ..FetchOptions::default()
        };
        let mut fetcher = Fetcher::new(options, ValidatorIndex(0), 5);
        let suspected = |author: ValidatorIndex| author.0 == 4;
        fetcher.want(block(4, 0), None, Timestamp(0));
        let asked = fetcher.requests(Timestamp(0), |_| vec![ValidatorIndex(4)], suspected);
        assert_eq!(asked, []);
        assert!(!fetcher.has_asked(&block(4, 0)));
        for id in 1..=200 {
            fetcher.want(block(4, id), None, Timestamp(0));
        }
        fetcher.want(block(3, 0), None, Timestamp(0));
        let mut counts = Vec::new();
        for now in [10_000_000, 11_000_000, 12_000_000] {
            let both = |_: &BlockRef| vec![ValidatorIndex(4), ValidatorIndex(2)];
            fetcher.requests(Timestamp(now), both, suspected);
            counts.push(fetcher.in_flight[2]);
        }
        let first = usize::try_from(SUSPECTS_AT_ONCE).expect("small") + 1;
        assert_eq!(counts, [first, first + 20, first + 40]);
        assert!(fetcher.has_asked(&block(3, 0)), "others' blocks are free");
        assert_eq!(fetcher.in_flight[4], 0);
    }
}
