//! A beacon and three abstract shards from one seed, with liars, and an oracle that believes nothing.

mod chance;
mod liars;
mod oracle;
mod shards;
mod validators;

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use quorate_types::{
    Committee, CommitteeHash, EncryptionKey, Epoch, EpochRecord, Height, IdentityKey, Placement,
    RulesNumber, ShardId, ShardKey, SortedMap, SortedSet, ThresholdKey,
};

use super::Mutation;
use super::build::*;
use crate::engine::{Beacon, Operation};
use chance::Chance;
use shards::AbstractShard;

pub(super) use liars::Lie;
pub(super) use oracle::Violation;

/// How often what happened, so that nothing is tested in vain.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Stats {
    pub(super) records: u64,
    pub(super) handovers: u64,
    pub(super) late_handovers: u64,
    pub(super) kept: u64,
    pub(super) stopped: u64,
    pub(super) refounded: u64,
    pub(super) forked: u64,
    pub(super) joined: u64,
    pub(super) left: u64,
    pub(super) lies: u64,
    pub(super) restored: u64,
}

enum Event {
    Say(Box<Operation>),
    /// Those whom a shard's members were told have made a key.
    Succeed(ShardId),
    /// A shard orders the record that names the next committee.
    Obey(ShardId),
    /// A shard hears that another one has stopped.
    HearStop {
        by: ShardId,
        of: ShardId,
        epoch: Epoch,
    },
    /// Whoever was drawn for a lost shard has a key.
    Found(ShardId),
}

impl Event {
    fn say(operation: Operation) -> Self {
        Self::Say(Box::new(operation))
    }
}

/// What the beacon was given.
enum Entry {
    Ordered(Box<Operation>),
    /// What its chain's own state says.
    Founded(Committee),
}

/// Who runs each validator, and its encryption key.
type Books = BTreeMap<IdentityKey, (IdentityKey, EncryptionKey)>;

pub(super) struct World {
    beacon: Beacon,
    placement: Placement,
    /// Under the second rules shards turn by themselves.
    rules: RulesNumber,
    chance: Chance,
    tick: u64,
    events: BTreeMap<u64, Vec<Event>>,
    shards: Vec<AbstractShard>,
    hostile: bool,
    log: Vec<(Height, Vec<Entry>)>,
    // The oracle's own books.
    validators: Books,
    frozen: Option<(Epoch, Height, Books)>,
    keys: BTreeSet<ThresholdKey>,
    /// Committees that have fresh keys.
    made: BTreeSet<CommitteeHash>,
    /// Keys of running terms that were compared with their committees.
    known_keys: Vec<ShardKey>,
    anchored: Vec<u64>,
    anchored_in: Vec<u64>,
    accepted: Vec<Operation>,
    drawn_at: Option<u64>,
    record: EpochRecord,
    /// The beacon's epoch that each shard's next committee was drawn for.
    turning: SortedMap<ShardId, Epoch>,
    next_identity: u32,
    next_key: u64,
    pub(super) stats: Stats,
}

type Checked = Result<(), Violation>;

impl World {
    pub(super) fn new(seed: u64, mutation: Option<Mutation>) -> Self {
        let mut chance = Chance(seed);
        let placement = match chance.below(3) {
            0 => Placement::Everyone,
            1 => Placement::Drawn { seats: 5 },
            _ => Placement::Partition,
        };
        let mut beacon = start(placement);
        beacon.mutation = mutation;
        let rules = match seed % 3 {
            0 => RulesNumber(2),
            _ => RulesNumber::FIRST,
        };
        beacon.set_rules(rules);
        let shards: Vec<AbstractShard> = (1..=SHARDS)
            .map(|shard| AbstractShard {
                committee: beacon.committee(ShardId(shard)).unwrap().clone(),
                height: 0,
                stalled_until: 0,
                next: None,
                consumed: SortedMap::new(),
                froze: SortedSet::new(),
                newest: None,
                anchored: None,
                is_lost: false,
            })
            .collect();
        let validators = (0..VALIDATORS)
            .map(|number| {
                (
                    identity(number),
                    (operator(number / 2), encryption_key(number, 0)),
                )
            })
            .collect();
        let record = beacon.record().clone();
        Self {
            keys: shards
                .iter()
                .map(|shard| *shard.committee.group_key())
                .collect(),
            made: BTreeSet::new(),
            beacon,
            placement,
            rules,
            chance,
            tick: 0,
            events: BTreeMap::new(),
            shards,
            hostile: true,
            log: Vec::new(),
            validators,
            frozen: None,
            known_keys: record.shards.clone(),
            anchored: [0; 3].to_vec(),
            anchored_in: [0; 3].to_vec(),
            accepted: Vec::new(),
            drawn_at: None,
            record,
            next_identity: 100,
            next_key: 1_000,
            turning: SortedMap::new(),
            stats: Stats::default(),
        }
    }

    /// Runs so many heights with liars and stalls, then some without, in which everything must recover.
    pub(super) fn run(&mut self, heights: u64) -> Checked {
        for _ in 0..heights {
            self.step()?;
        }
        self.hostile = false;
        for shard in &mut self.shards {
            shard.stalled_until = 0;
        }
        let before = self.stats.records;
        for _ in 0..300 {
            self.step()?;
        }
        // Nobody goes on in a shard that has contradicted itself, and others that are lost wait for it. One may have been unlucky at the very
        // end.
        let is_forked = (1..=SHARDS).any(|shard| self.beacon.is_forked(ShardId(shard)));
        let present = self.record.epoch;
        let stuck = (1..=SHARDS).map(ShardId).any(|shard| {
            let stopped = self.beacon.stopped(shard);
            stopped.is_some_and(|it| it.since.0 + 8 < present.0)
        });
        if (stuck && !is_forked) || self.stats.records < before + 3 {
            return Err(Violation::Stuck);
        }
        self.replay()
    }

    fn step(&mut self) -> Checked {
        self.tick += 1;
        let height = Height(self.tick);
        self.log.push((height, Vec::new()));
        let applied = self.beacon.advance(height).unwrap();
        self.follow(applied.effects)?;
        self.check()?;
        for event in self.events.remove(&self.tick).unwrap_or_default() {
            match event {
                Event::Say(operation) => {
                    self.say(*operation)?;
                }
                Event::Succeed(shard) => self.succeed(shard)?,
                Event::Obey(shard) => self.obey(shard),
                Event::HearStop { by, of, epoch } => self.hear_stop(by, of, epoch)?,
                Event::Found(shard) => self.found(shard),
            }
        }
        for shard in (1..=SHARDS).map(ShardId) {
            self.act(shard)?;
        }
        if self.hostile {
            self.operators()?;
            if self.chance.one_in(2) {
                self.lie()?;
            }
            self.misfortune()?;
        }
        if self.chance.one_in(60) {
            self.restore()?;
        }
        let length = self.beacon.parameters().rules.turn_length;
        match self.drawn_at {
            Some(at) if self.tick > at + length => Err(Violation::Stuck),
            _ => Ok(()),
        }
    }

    fn note(&mut self, entry: Entry) {
        self.log.last_mut().unwrap().1.push(entry);
    }

    fn later(&mut self, ticks: u64, event: Event) {
        self.events
            .entry(self.tick + ticks)
            .or_default()
            .push(event);
    }

    /// Gives an operation to the beacon. Whether it was taken.
    fn say(&mut self, operation: Operation) -> Result<bool, Violation> {
        let height = Height(self.tick);
        self.note(Entry::Ordered(Box::new(operation.clone())));
        let before = self.chance.one_in(16).then(|| self.beacon.to_bytes());
        match self.beacon.apply(height, &operation) {
            Err(_) => match before {
                Some(before) if before != self.beacon.to_bytes() => Err(Violation::RefusalChanged),
                _ => Ok(false),
            },
            Ok(applied) => {
                self.book(&operation)?;
                self.follow(applied.effects)?;
                self.check()?;
                Ok(true)
            }
        }
    }
}

/// For tests of encodings.
impl World {
    pub(super) fn state_after(&mut self, heights: u64) -> Vec<u8> {
        for _ in 0..heights {
            self.step().unwrap();
        }
        self.beacon.to_bytes()
    }

    pub(super) fn operations_of(&mut self, heights: u64) -> Vec<Operation> {
        self.state_after(heights);
        let entries = self.log.iter().flat_map(|(_, entries)| entries);
        let operations = entries.filter_map(|entry| match entry {
            Entry::Ordered(operation) => Some((**operation).clone()),
            Entry::Founded(_) => None,
        });
        operations.collect()
    }
}
