//! What the beacon must have: who is registered, how far each shard is, and its records, from what was ordered there and what the
//! shards themselves did.

use quorate_beacon::{Beacon, Operation};
use quorate_types::{
    Committee, CommitteeHash, Epoch, EpochRecord, EpochRecordHash, Genesis, Header, HeaderHash,
    Height, IdentityKey, Round, ShardId, ShardKey, SortedMap, SortedSet, TermStart,
};

use crate::shards::failure::BeaconViolation;

/// A committee's term, as the shard's own log has it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Term {
    epoch: Epoch,
    committee: CommitteeHash,
    first: Height,
}

impl Term {
    fn is(&self, key: &ShardKey) -> bool {
        (key.epoch, key.committee, key.first) == (self.epoch, self.committee, self.first)
    }
}

/// What is known of a shard.
#[derive(Clone, Debug)]
struct Known {
    /// The term that the newest record names.
    running: Term,
    /// The newest committee that has made a key, and whether the beacon was shown that.
    made: Option<CommitteeHash>,
    next: Option<Term>,
    anchored: Option<(Height, HeaderHash)>,
    /// The epoch of the newest record that it has ordered.
    ordered: Option<Epoch>,
    /// Who may go on if it is lost, as if their term were the first.
    founders: Option<Committee>,
}

impl Known {
    /// The term of those who go on above what is anchored. Rounds have the numbers of heights.
    fn refounded(&self) -> Option<Term> {
        let (last, header) = self.anchored?;
        let committee = self.founders.clone()?.starting(TermStart {
            height: last,
            round: Round(last.0),
        });
        Some(Term {
            epoch: committee.epoch(),
            committee: committee.hash_after(&header),
            first: last.next(),
        })
    }
}

/// The beacon's book.
#[derive(Clone, Debug)]
pub(crate) struct BeaconBook {
    turn_length: u64,
    registered: SortedSet<IdentityKey>,
    /// How often each operator's word was taken.
    words: SortedMap<IdentityKey, u64>,
    shards: SortedMap<ShardId, Known>,
    /// All records, by the height of the first header that names them.
    records: SortedMap<Height, EpochRecord>,
    /// Those heights, by the hashes of the records.
    named: SortedMap<EpochRecordHash, Height>,
    /// Where committees were drawn for the next record.
    drawn: Option<Height>,
}

type Checked = Result<(), BeaconViolation>;

impl BeaconBook {
    pub(crate) fn new<'a>(all: impl Iterator<Item = &'a Genesis>) -> Self {
        let mut book = Self {
            turn_length: 0,
            registered: SortedSet::new(),
            words: SortedMap::new(),
            shards: SortedMap::new(),
            records: SortedMap::new(),
            named: SortedMap::new(),
            drawn: None,
        };
        for genesis in all {
            if let Some(beacon) = &genesis.beacon {
                book.turn_length = beacon.rules.turn_length;
                let first = beacon.validators.iter().map(|it| it.identity);
                book.registered = first.collect();
                continue;
            }
            let committee = genesis.committee().expect("the genesis was checked");
            let first = Term {
                epoch: genesis.epoch,
                committee: committee.hash(),
                first: Height(1),
            };
            let known = Known {
                running: first,
                made: None,
                next: None,
                anchored: None,
                ordered: None,
                founders: None,
            };
            book.shards.insert(genesis.shard, known);
        }
        book
    }

    /// A shard's next committee has made a key.
    pub(crate) fn made(&mut self, shard: ShardId, committee: CommitteeHash) {
        if let Some(known) = self.shards.get_mut(&shard) {
            known.made = Some(committee);
        }
    }

    /// Whoever was drawn for a lost shard has a key.
    pub(crate) fn founded(&mut self, shard: ShardId, founders: Committee) {
        if let Some(known) = self.shards.get_mut(&shard) {
            known.founders = Some(founders);
        }
    }

    /// Whether a shard goes over to `next` exactly if the record that it has just ordered names that committee.
    pub(crate) fn obeys(&self, header: &Header, is_new: bool, next: Option<&Committee>) -> bool {
        let record = self.named_by(header).filter(|_| is_new);
        let key = record.and_then(|record| record.key(header.shard));
        let key = key.filter(|key| key.epoch > header.epoch);
        match (key, next) {
            (None, None) => true,
            (Some(key), Some(next)) => {
                key.committee == next.clone().starting(TermStart::default()).hash()
            }
            _ => false,
        }
    }

    /// The newest record at a height of the beacon's.
    pub(crate) fn record(&self, height: Height) -> Option<&EpochRecord> {
        let (_, record) = self.records.range(..=height).next_back()?;
        Some(record)
    }

    /// The record that a header names, if it is one of the beacon's.
    fn named_by(&self, header: &Header) -> Option<&EpochRecord> {
        self.records.get(self.named.get(&header.epoch_record)?)
    }

    /// The records that a shard's headers name are the beacon's, and never go back. Whether this is the first header that names one.
    pub(crate) fn ordered(&mut self, header: &Header) -> Result<bool, BeaconViolation> {
        let (shard, height) = (header.shard, header.height);
        let named = header.epoch_record;
        let found = self.named_by(header).map(|record| record.epoch);
        let known = self.shards.get_mut(&shard);
        let known = known.ok_or(BeaconViolation::Registry)?;
        if found < known.ordered || (found.is_none() && named != EpochRecordHash::ZERO) {
            return Err(BeaconViolation::Ordered { shard, height });
        }
        Ok(std::mem::replace(&mut known.ordered, found) != found)
    }

    /// Follows a commit of the beacon's with the operations that it took, and compares.
    pub(crate) fn follow(
        &mut self,
        header: &Header,
        taken: &[Operation],
        beacon: &Beacon,
    ) -> Checked {
        let waited = self.drawn.map_or(0, |drawn| header.height.0 - drawn.0);
        // A record that is due comes before what is ordered in its height.
        let due = (waited >= self.turn_length).then(|| self.next());
        for operation in taken {
            self.apply(header.height, operation)?;
        }
        self.check_record(header, due, beacon)?;
        for (shard, known) in &mut self.shards {
            // One that is stopped needs another next committee.
            let is_stopped = beacon.stopped(*shard).is_some();
            known.next = known
                .next
                .filter(|_| !is_stopped || beacon.successor(*shard).is_some());
        }
        let registered = beacon.validators().map(|(identity, ..)| *identity);
        if !registered.eq(self.registered.iter().copied()) {
            return Err(BeaconViolation::Registry);
        }
        for (shard, known) in &self.shards {
            let (shard, running) = (*shard, known.running);
            if !beacon.key(shard).is_some_and(|key| running.is(key)) {
                return Err(BeaconViolation::Term { shard });
            }
            let (expected, found) = (known.anchored.map(|it| it.0), beacon.anchored(shard));
            if expected != found {
                return Err(BeaconViolation::Anchor {
                    shard,
                    expected,
                    found,
                });
            }
            if beacon.is_forked(shard) {
                return Err(BeaconViolation::Accused { shard });
            }
        }
        Ok(())
    }

    /// The terms that the next record names.
    fn next(&self) -> Vec<Term> {
        let next = |known: &Known| {
            let (next, (last, _)) = (known.next?, known.anchored?);
            // What is anchored meanwhile is of the term before.
            Some(Term {
                first: last.next(),
                ..next
            })
        };
        let shards = self.shards.values();
        shards
            .map(|known| next(known).unwrap_or(known.running))
            .collect()
    }

    fn apply(&mut self, height: Height, operation: &Operation) -> Checked {
        let (operator, sequence) = match operation {
            Operation::Register(word) => {
                self.registered.insert(word.identity);
                (word.operator, word.sequence)
            }
            Operation::Depart(word) => {
                self.registered.remove(&word.identity);
                (word.operator, word.sequence)
            }
            Operation::Seed(_) => {
                self.drawn = Some(height);
                return Ok(());
            }
            Operation::Next(_) => return Ok(()),
            Operation::Anchor(certificate) => return self.anchor(&certificate.header),
            Operation::Answer(answer) => return self.anchor(&answer.certificate.header),
            Operation::Succession(shown) => {
                let header = &shown.certificate.header;
                let known = self.shards.get_mut(&header.shard);
                let known = known.ok_or(BeaconViolation::Registry)?;
                known.anchored = known.anchored.max(Some((header.height, header.hash())));
                known.next = Some(Term {
                    epoch: Epoch(known.running.epoch.0 + 1),
                    committee: known.made.ok_or(BeaconViolation::Taken)?,
                    first: header.height.next(),
                });
                return Ok(());
            }
            // Nobody has a reason for any other one.
            _ => return Err(BeaconViolation::Taken),
        };
        let words = self.words.entry(operator).or_default();
        if *words != sequence {
            return Err(BeaconViolation::Word { operator });
        }
        *words += 1;
        Ok(())
    }

    fn anchor(&mut self, header: &Header) -> Checked {
        let known = self.shards.get_mut(&header.shard);
        let known = known.ok_or(BeaconViolation::Registry)?;
        known.anchored = known.anchored.max(Some((header.height, header.hash())));
        Ok(())
    }

    /// Records follow each other, are in time, are certified, and name the keys of terms that shards have.
    fn check_record(
        &mut self,
        header: &Header,
        due: Option<Vec<Term>>,
        beacon: &Beacon,
    ) -> Checked {
        let now = beacon.record();
        let broken = Err(BeaconViolation::Record {
            height: header.height,
        });
        if header.epoch_record != now.hash() {
            return broken;
        }
        let before = self.record(header.height).cloned();
        if before.as_ref() == Some(now) {
            if due.is_some() {
                return Err(BeaconViolation::Late {
                    height: header.height,
                });
            }
            return Ok(());
        }
        self.records.insert(header.height, now.clone());
        self.named.insert(header.epoch_record, header.height);
        self.drawn = None;
        let follows = before.is_none_or(|before| {
            now.epoch.0 == before.epoch.0 + 1 && now.origin.previous == before.hash()
        });
        let mut running = due.unwrap_or_else(|| self.next());
        for (known, (running, key)) in self
            .shards
            .values()
            .zip(running.iter_mut().zip(&now.shards))
        {
            // When that may be has tests of its own.
            let refounded = known.refounded().filter(|term| term.is(key));
            *running = refounded.unwrap_or(*running);
        }
        for (known, running) in self.shards.values_mut().zip(&running) {
            if known.running != *running {
                (known.running, known.next) = (*running, None);
            }
        }
        let same = running.len() == now.shards.len()
            && running
                .iter()
                .zip(&now.shards)
                .all(|(term, key)| term.is(key));
        if follows && same { Ok(()) } else { broken }
    }
}
