//! Random traffic on four shards, carried at random: late, twice, in pieces, in any order.
//!
//! After every step: what is consumed is consumed once and in turn (I21); no transaction is committed here and aborted there
//! or decided twice (I19, I20); a market's operation happens with its payments (I56); what is held is what was voted YES on (I22); every line adds up, all lines add up to what there is,
//! and so do older lines whenever they are a cut (I24); nothing is forgotten early (I26); there is no alarm. In the end, when
//! everything has been carried, nothing is open, nothing is remembered, and the money is all there (I27).
//!
//! One seed again: `QUORATE_SEED=17 cargo test -p quorate-crossing --lib traffic -- --nocapture`. More of them: `QUORATE_SEEDS=5000`.

use std::collections::BTreeMap;
use std::sync::Arc;

use quorate_types::{Epoch, Hash32, Height, ShardId};

use super::bench::*;
use crate::options::Mutation;
use crate::*;

const SHARDS: u32 = 4;
const STEPS: usize = 120;
/// About one seed in thirty notices the rarest of the deliberate mistakes: six of these.
const SEEDS: u64 = 200;
/// The last epoch that is entered while there is traffic; transactions expire at 0 to 4.
const EPOCHS: u64 = 5;
/// Bundles that are in somebody's hands.
const CARRIED_MAX: usize = 24;

/// Owners of a shard's three accounts, and one that is nobody's there.
fn owner(shard: u32, number: u64) -> u8 {
    u8::try_from(u64::from(shard) * 4 + number % 4).unwrap()
}

/// SplitMix64 (Steele, Lea, Flood 2014).
struct Chance(u64);

impl Chance {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut word = self.0;
        word = (word ^ (word >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        word = (word ^ (word >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        word ^ (word >> 31)
    }

    fn below(&mut self, limit: u64) -> u64 {
        self.next() % limit
    }

    fn shard(&mut self) -> u32 {
        u32::try_from(self.below(u64::from(SHARDS))).unwrap()
    }

    fn other(&mut self, shard: u32) -> u32 {
        let step = u32::try_from(1 + self.below(u64::from(SHARDS) - 1)).unwrap();
        (shard + step) % SHARDS
    }
}

/// Transactions with their signatures checked, made once for all seeds.
struct Pool {
    signed: Vec<Arc<Verified<SignedAtomic>>>,
    cancels: Vec<Verified<Cancel>>,
}

impl Pool {
    fn new() -> Self {
        let mut chance = Chance(7);
        let mut pool = Self {
            signed: Vec::new(),
            cancels: Vec::new(),
        };
        while pool.signed.len() < 24 {
            let mut debits: BTreeMap<(u32, u8), u128> = BTreeMap::new();
            let mut credits: BTreeMap<(u32, u8), u128> = BTreeMap::new();
            for _ in 0..=chance.below(3) {
                let (from, to) = (chance.shard(), chance.shard());
                let amount = u128::from(1 + chance.below(60));
                *debits
                    .entry((from, owner(from, chance.below(3))))
                    .or_default() += amount;
                *credits.entry((to, owner(to, chance.below(4)))).or_default() += amount;
            }
            let legs = |legs: &BTreeMap<(u32, u8), u128>| -> Vec<Leg> {
                legs.iter()
                    .map(|((shard, owner), amount)| (*shard, *owner, *amount))
                    .collect()
            };
            let (debits, credits) = (legs(&debits), legs(&credits));
            let shards: Vec<u32> = debits.iter().chain(&credits).map(|leg| leg.0).collect();
            let at =
                usize::try_from(chance.below(u64::try_from(shards.len()).unwrap() + 1)).unwrap();
            let decider = shards.get(at).copied().unwrap_or(0);
            let mut wanted = transaction(decider, chance.below(EPOCHS), &debits, &credits);
            if decider != BEACON.0 && chance.below(2) == 0 {
                let party = |number| Party {
                    owner: key(owner(decider, number)),
                    sub: 0,
                };
                wanted.operation = Some(Operation {
                    parties: [party(0), party(1)],
                    // One in four is refused.
                    body: vec![7; usize::from(chance.below(4) > 0)],
                });
            }
            let signed = sign(wanted);
            let checked = Verified::<SignedAtomic>::check(signed.clone(), &network(SHARDS));
            let by = debits[0].1;
            let cancel = Verified::<Cancel>::check(cancel(&signed, by), &network(SHARDS));
            pool.signed.push(Arc::new(checked.unwrap()));
            pool.cancels.push(cancel.unwrap());
        }
        pool
    }
}

/// What was seen of a transaction.
#[derive(Default)]
struct Fate {
    commits: [bool; SHARDS as usize],
    aborted: bool,
    decided: Option<Outcome>,
}

struct Traffic<'a> {
    pool: &'a Pool,
    chance: Chance,
    shards: Vec<Shard>,
    carried: Vec<(usize, Verified<Opened>)>,
    fates: BTreeMap<AtomicId, Fate>,
    consumed: BTreeMap<(ShardId, ShardId), u64>,
    /// Older lines.
    lines: Vec<Vec<Supply>>,
    supply: u128,
    committed: u64,
}

/// Says how to see a failing seed again.
struct Seed(u64);

impl Drop for Seed {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let command = "cargo test -p quorate-crossing --lib traffic -- --nocapture";
            println!("seed {0} failed; again: QUORATE_SEED={0} {command}", self.0);
        }
    }
}

impl<'a> Traffic<'a> {
    fn new(seed: u64, pool: &'a Pool, mutation: Option<Mutation>) -> Self {
        let mut chance = Chance(seed);
        let window = 1 + chance.below(12);
        let mut supply = 0;
        let shards = (0..SHARDS).map(|shard| {
            let mut options = Options::new(network(SHARDS), ShardId(shard));
            options.window = window;
            options.mutation = mutation;
            if chance.below(2) == 0 {
                options.transactions_max = 4;
            }
            for peer in (0..SHARDS).filter(|peer| *peer != shard) {
                if chance.below(3) == 0 {
                    let cap = u128::from(chance.below(150));
                    options.caps.insert((ShardId(peer), GOLD), cap);
                }
            }
            let balances = [0, 1, 2].map(|number| (owner(shard, number), GOLD, 100));
            supply += 300;
            Shard::with(options, &balances)
        });
        let shards: Vec<Shard> = shards.collect();
        let lines = shards.iter().map(|shard| vec![shard.supply()]).collect();
        Self {
            pool,
            chance,
            shards,
            carried: Vec::new(),
            fates: BTreeMap::new(),
            consumed: BTreeMap::new(),
            lines,
            supply,
            committed: 0,
        }
    }

    fn step(&mut self) {
        let at = self.chance.shard();
        let shard = usize::try_from(at).unwrap();
        match self.chance.below(24) {
            0..=4 => self.submit(shard),
            5 => self.cancel(),
            6..=8 => self.transfer(at, shard),
            9 if self.shards[shard].crossing.epoch().0 < EPOCHS => {
                let next = self.shards[shard].crossing.epoch().0 + 1 + self.chance.below(2);
                self.enter(shard, next.min(EPOCHS));
            }
            10 => {
                let most = usize::try_from(self.chance.below(3)).unwrap();
                let Shard {
                    crossing, events, ..
                } = &mut self.shards[shard];
                crossing.forget(most, events);
            }
            11 => self.mint(at, shard),
            12 => self.anchor(at, shard),
            13..=17 => self.pick_up(at, shard),
            _ => self.bring(),
        }
        self.note(shard);
    }

    fn submit(&mut self, shard: usize) {
        let at = usize::try_from(self.chance.below(self.pool.signed.len() as u64)).unwrap();
        let Shard {
            crossing,
            accounts,
            events,
            ..
        } = &mut self.shards[shard];
        let _ = crossing.submit(accounts, &self.pool.signed[at], events);
    }

    fn cancel(&mut self) {
        let at = usize::try_from(self.chance.below(self.pool.signed.len() as u64)).unwrap();
        let decider = self.pool.signed[at].transaction.decider;
        let shard = usize::try_from(decider.0).unwrap();
        let Shard {
            crossing, events, ..
        } = &mut self.shards[shard];
        let _ = crossing.cancel(&self.pool.cancels[at], events);
        self.note(shard);
    }

    fn transfer(&mut self, at: u32, shard: usize) {
        let to = self.chance.other(at);
        let payer = owner(at, self.chance.below(3));
        // One in four accounts does not exist, and the receipt bounces.
        let account = owner(to, self.chance.below(4));
        let amount = u128::from(1 + self.chance.below(50));
        let _ = self.shards[shard].transfer(payer, (to, account), amount);
    }

    /// Everybody is told that the shard has another committee, from its next height on.
    fn enter(&mut self, shard: usize, epoch: u64) {
        self.shards[shard].enter(epoch);
        let own = self.shards[shard].shard();
        let first = Height(self.shards[shard].height + 1);
        for peer in (0..self.shards.len()).filter(|peer| *peer != shard) {
            let crossing = &mut self.shards[peer].crossing;
            crossing.begin_term(own, Epoch(epoch), first).unwrap();
        }
        self.shards[shard].seal();
    }

    fn mint(&mut self, at: u32, shard: usize) {
        let account = account(owner(at, self.chance.below(3)));
        let Shard {
            crossing, accounts, ..
        } = &mut self.shards[shard];
        if self.chance.below(2) == 0 {
            crossing.minted(GOLD, 9).unwrap();
            accounts.credit(&account, GOLD, 9).unwrap();
            self.supply += 9;
        } else if accounts.debit(&account, GOLD, 3).is_ok() {
            crossing.burned(GOLD, 3).unwrap();
            self.supply -= 3;
        }
    }

    fn anchor(&mut self, at: u32, shard: usize) {
        let to = usize::try_from(self.chance.other(at)).unwrap();
        let sealed = self.shards[shard].seal();
        let roots = Verified::certified(sealed.roots(Finality::Anchored));
        let (own, peer) = (ShardId(at), self.shards[to].shard());
        let consumed = self.shards[to].crossing.next_sequence(own);
        let anchor = self.shards[shard]
            .crossing
            .anchor_for(&sealed, peer, consumed);
        let anchor = anchor.unwrap().open(&roots).unwrap();
        let Shard {
            crossing,
            accounts,
            events,
            ..
        } = &mut self.shards[to];
        match crossing.anchor(accounts, &roots, &anchor, events) {
            Ok(()) | Err(DeliverError::Stale { .. }) => {}
            Err(error) => panic!("{error}"),
        }
        self.note(to);
    }

    /// Somebody takes a few messages along.
    fn pick_up(&mut self, at: u32, shard: usize) {
        let to = self.chance.other(at);
        let (sent, base) = self.shards[shard].crossing.sent(ShardId(to));
        let start = base + self.chance.below(sent - base + 1);
        let most = u32::try_from(self.chance.below(5)).unwrap();
        let sealed = self.shards[shard].seal();
        let roots = Verified::certified(sealed.roots(Finality::Shard));
        let bundle = self.shards[shard]
            .crossing
            .bundle(&sealed, ShardId(to), start, most);
        let bundle = bundle.unwrap().open(&network(SHARDS), &roots).unwrap();
        if self.carried.len() == CARRIED_MAX {
            let lost = usize::try_from(self.chance.below(CARRIED_MAX as u64)).unwrap();
            self.carried.swap_remove(lost);
        }
        self.carried.push((usize::try_from(to).unwrap(), bundle));
    }

    /// Somebody brings what it has, and keeps it to bring it again.
    fn bring(&mut self) {
        if self.carried.is_empty() {
            return;
        }
        let at = usize::try_from(self.chance.below(self.carried.len() as u64)).unwrap();
        let (to, bundle) = &self.carried[at];
        let to = *to;
        match self.shards[to].deliver(bundle) {
            Ok(_) | Err(DeliverError::Gap { .. } | DeliverError::Stale { .. }) => {}
            // Its committee's term is too long ago.
            Err(DeliverError::Term(TermError::Unknown { .. })) => {}
            Err(error) => panic!("{error}"),
        }
        self.note(to);
    }

    /// Looks at what happened on a shard, and at the money.
    fn note(&mut self, shard: usize) {
        let events = std::mem::take(&mut self.shards[shard].events);
        let own = self.shards[shard].shard();
        for event in events {
            self.note_event(shard, own, &event);
        }
        self.check_operations(shard, own);
        let touched = &self.shards[shard];
        let line = touched.supply();
        line.check().unwrap();
        assert_eq!(
            touched.crossing.held_by_votes(GOLD),
            line.assets[&GOLD].held,
            "I22"
        );
        let now: Vec<Supply> = self.shards.iter().map(Shard::supply).collect();
        let global = audit(&now).unwrap_or_else(|error| panic!("I24: {error}"));
        assert_eq!(global.assets[&GOLD].supply, self.supply, "I24");
        self.lines[shard].push(line);
        // Lines of other times either are no cut, or add up; what was made and burned since does not matter then.
        let mixed = self.lines.iter().map(|lines| {
            let at = self.chance.below(lines.len() as u64);
            lines[usize::try_from(at).unwrap()].clone()
        });
        match audit(&mixed.collect::<Vec<_>>()) {
            Ok(_) | Err(AuditError::Cut { .. }) => {}
            Err(error) => panic!("I24: {error}"),
        }
    }

    /// A market's operations are those of the transactions that it has committed, each once.
    fn check_operations(&self, shard: usize, own: ShardId) {
        let done = self.shards[shard].accounts.operations();
        for signed in &self.pool.signed {
            let transaction = &signed.transaction;
            if transaction.decider != own || transaction.operation.is_none() {
                continue;
            }
            let fate = self.fates.get(&signed.id());
            let is_committed = fate.is_some_and(|fate| fate.decided == Some(Outcome::Commit));
            let times = done.iter().filter(|id| **id == signed.id()).count();
            assert_eq!(times, usize::from(is_committed), "I56");
        }
    }

    fn note_event(&mut self, shard: usize, own: ShardId, event: &Event) {
        match event {
            Event::Consumed { source, sequence } => {
                let next = self.consumed.entry((*source, own)).or_default();
                assert_eq!(next, sequence, "I21");
                *next += 1;
            }
            Event::Decided {
                transaction,
                outcome,
            } => {
                let fate = self.fates.entry(*transaction).or_default();
                assert_eq!(fate.decided, None, "I20");
                fate.decided = Some(*outcome);
                self.committed += u64::from(*outcome == Outcome::Commit);
            }
            Event::Applied {
                transaction,
                outcome,
            } => {
                let fate = self.fates.entry(*transaction).or_default();
                match outcome {
                    Outcome::Commit => {
                        assert!(!fate.commits[shard], "I21: committed twice");
                        fate.commits[shard] = true;
                    }
                    Outcome::Abort => fate.aborted = true,
                }
                let split = fate.aborted && fate.commits.contains(&true);
                assert!(!split, "I19: {transaction:?}");
            }
            Event::Forgotten { transaction } => {
                let known = self
                    .pool
                    .signed
                    .iter()
                    .find(|signed| signed.id() == *transaction);
                let expiry = known.unwrap().transaction.expiry;
                assert!(self.shards[shard].crossing.epoch() > expiry, "I26");
            }
            Event::Alarm(alarm) => panic!("{alarm:?}"),
            _ => {}
        }
    }

    /// Everybody enters an epoch after all expiries, everything is carried and anchored, and everything is forgotten.
    fn finish(&mut self) {
        for shard in 0..self.shards.len() {
            self.enter(shard, EPOCHS + 1);
            self.note(shard);
        }
        for _ in 0..200 {
            for from in 0..self.shards.len() {
                for to in (0..self.shards.len()).filter(|to| *to != from) {
                    self.carry_all(from, to);
                }
            }
            if self.is_quiet() {
                break;
            }
        }
        assert!(self.is_quiet(), "I27");
        for shard in 0..self.shards.len() {
            let Shard {
                crossing, events, ..
            } = &mut self.shards[shard];
            crossing.forget(usize::MAX, events);
            assert_eq!(crossing.remembered(), 0, "I27");
            self.note(shard);
        }
        let lines: Vec<Supply> = self.shards.iter().map(Shard::supply).collect();
        let gold = audit(&lines).unwrap().assets[&GOLD];
        assert_eq!(
            (gold.balances, gold.in_flight, gold.supply),
            (self.supply, 0, self.supply)
        );
        assert!(
            lines
                .iter()
                .all(|line| line.assets[&GOLD].held == 0 && line.assets[&GOLD].waiting == 0)
        );
    }

    fn carry_all(&mut self, from: usize, to: usize) {
        let (source, target) = (self.shards[from].shard(), self.shards[to].shard());
        let sealed = self.shards[from].seal();
        let roots = Verified::certified(sealed.roots(Finality::Anchored));
        let start = self.shards[to].crossing.next_sequence(source);
        let bundle = self.shards[from]
            .crossing
            .bundle(&sealed, target, start, 256);
        let bundle = bundle.unwrap().open(&network(SHARDS), &roots).unwrap();
        match self.shards[to].deliver(&bundle) {
            Ok(_) | Err(DeliverError::Stale { .. }) => self.note(to),
            Err(error) => panic!("{error}"),
        }
    }

    fn is_quiet(&self) -> bool {
        self.shards.iter().all(|shard| shard.crossing.is_quiet())
    }
}

/// Runs a seed, and returns how many transactions were committed, and how many of them with an operation.
fn run(seed: u64, pool: &Pool, mutation: Option<Mutation>) -> [u64; 2] {
    let mut traffic = Traffic::new(seed, pool, mutation);
    for _ in 0..STEPS {
        traffic.step();
    }
    traffic.finish();
    let operations = traffic.shards.iter();
    let operations = operations.map(|shard| shard.accounts.operations().len() as u64);
    [traffic.committed, operations.sum()]
}

#[test]
fn random_traffic_keeps_every_promise_and_comes_to_rest() {
    let pool = Pool::new();
    if let Ok(seed) = std::env::var("QUORATE_SEED") {
        let seed = seed.parse().unwrap();
        let _again = Seed(seed);
        run(seed, &pool, None);
        return;
    }
    let seeds = std::env::var("QUORATE_SEEDS").map_or(SEEDS, |text| text.parse().unwrap());
    let mut sums = [0; 2];
    for seed in 0..seeds {
        let _again = Seed(seed);
        let counts = run(seed, &pool, None);
        sums = [sums[0] + counts[0], sums[1] + counts[1]];
    }
    let [committed, operations] = sums;
    println!("{seeds} seeds, {committed} transactions committed, {operations} with an operation");
    assert!(committed > seeds && operations > seeds / 8, "{sums:?}");
}

#[test]
fn one_seed_gives_the_same_run_twice() {
    let pool = Pool::new();
    let run = |seed| {
        let mut traffic = Traffic::new(seed, &pool, None);
        for _ in 0..STEPS {
            traffic.step();
        }
        traffic
            .shards
            .iter_mut()
            .map(|shard| shard.seal().outbox_root())
            .collect::<Vec<Hash32>>()
    };
    assert_eq!(run(3), run(3));
    assert_ne!(run(3), run(4));
}

#[test]
fn deliberate_mistakes_do_not_survive_random_traffic() {
    let pool = Pool::new();
    let mutations = [
        Mutation::SequenceUnchecked,
        Mutation::TombstoneDropped,
        Mutation::ForgetEarly,
        Mutation::FirstYesCommits,
        Mutation::ActBeforeVotes,
        Mutation::CancelAfterCommit,
        Mutation::YesWithoutHold,
        Mutation::HoldStays,
    ];
    for mutation in mutations {
        let survives = |seed: &u64| {
            let run = std::panic::AssertUnwindSafe(|| run(*seed, &pool, Some(mutation)));
            std::panic::catch_unwind(run).is_ok()
        };
        let noticed = (0..300).find(|seed| !survives(seed));
        assert!(noticed.is_some(), "{mutation:?} goes unnoticed");
    }
}
