//! Whatever is lost on the way and whenever the venue is killed, and though the market is lost: each trade ends once, as the chain has it.

use std::collections::BTreeMap;

use chacha20::ChaCha8Rng;
use chacha20::rand_core::{Rng, SeedableRng};
use quorate_settlement::SignedOperation;
use quorate_types::{Decode, Encode, Hash32, Height, Outcome};
use quorate_venue::limits::BATCH_ROUNDS;
use quorate_venue::{At, JournalError, Manner, Refusal, State, Trade};

use super::world::{ADA, BOB, World};

/// What clients were told of trades: how many lots each, and whether they were certified.
#[derive(Default)]
struct Heard(BTreeMap<u64, (Trade, Option<bool>)>);

impl Heard {
    fn hear(&mut self, trades: &[Trade]) {
        for trade in trades {
            let is_certified = trade.end.map(|end| end.refused.is_none());
            let (first, known) = self.0.entry(trade.number).or_insert((*trade, None));
            assert_eq!((first.parties, first.lots), (trade.parties, trade.lots));
            assert!(
                known.is_none() || *known == is_certified || trade.voided > first.voided,
                "an end stays what it is, unless it is taken back"
            );
            (*first, *known) = (*trade, is_certified);
        }
    }
}

/// The network between venue and chain: it loses, repeats and holds back.
#[derive(Default)]
struct Pool {
    batches: Vec<SignedOperation>,
    receipts: Vec<(Hash32, At, Outcome)>,
    /// All that the venue has handed in.
    signed: Vec<SignedOperation>,
    /// Receipts above a loss: validators of the lost committee still hand them out.
    void: Vec<(Hash32, At, Outcome)>,
}

impl Pool {
    /// The chain goes back to a height. Whoever has a batch hands it in again.
    fn lose(&mut self, last: Height) {
        let receipts = std::mem::take(&mut self.receipts).into_iter();
        (self.receipts, self.void) = receipts.partition(|(_, at, _)| at.height <= last);
        self.batches.append(&mut self.signed);
    }
}

/// Gives how many trades there were, how many crashes, and how many trades had an end that was void.
fn run(seed: u64) -> [usize; 3] {
    let mut dice = ChaCha8Rng::seed_from_u64(seed);
    let mut below = |count: u64| dice.next_u64() % count;
    let (mut world, mut pool, mut heard) = (World::new(), Pool::default(), Heard::default());
    let mut crashes = 0;
    let start = world.held(ADA);
    let mut kept = None;
    for step in 0..400 {
        if step == 20 && seed % 2 == 1 {
            kept = Some(world.keep());
        }
        if step == 60 && kept.is_some() {
            (0..BATCH_ROUNDS).for_each(|_| world.end_block());
        }
        if let Some(kept) = kept.take_if(|_| step == 150) {
            pool.lose(kept.0);
            world.turn(Some(kept));
        }
        // At the end all is quiet, and everything must come to rest.
        let is_calm = step >= 300;
        match below(8) {
            0..4 if !is_calm => {
                let (who, lots) = ([ADA, BOB][step % 2], [-3, 2][step / 2 % 2]);
                let price = 1_998 + i64::try_from(below(5)).unwrap();
                // Lines run out now and then.
                let _ = world.place(who, lots, price, Manner::Limit);
            }
            4 if !is_calm => {
                world.crash(below(u64::MAX));
                crashes += 1;
            }
            _ => world.see(),
        }
        // Killed before the disk has it: then nobody has heard of it either.
        if is_calm || below(10) > 0 {
            let effects = world.effects();
            heard.hear(&effects.trades);
            for batch in &effects.batches {
                if !pool.signed.contains(batch) {
                    pool.signed.push(batch.clone());
                }
            }
            let lost = !is_calm && below(3) == 0;
            pool.batches
                .extend(effects.batches.into_iter().filter(|_| !lost));
        }
        if !pool.batches.is_empty() && below(2) == 0 {
            // In any order, and some of them twice.
            let place = usize::try_from(below(pool.batches.len().try_into().unwrap())).unwrap();
            let batch = pool.batches.swap_remove(place);
            let (id, outcome) = world.order(&batch);
            if below(4) == 0 {
                pool.batches.push(batch);
            }
            // Validators answer that it was executed, if it was.
            let known = pool
                .receipts
                .iter()
                .any(|(other, _, before)| *other == id && matches!(before, Outcome::Market { .. }));
            if !known {
                pool.receipts.push((id, world.next(), outcome));
            }
        }
        world.pass(500);
        let under_way: Vec<Hash32> = world.venue.under_way().collect();
        for (id, at, outcome) in pool.void.iter().chain(&pool.receipts) {
            if under_way.contains(id) && (is_calm || below(2) == 0) {
                world.venue.settle(*id, *at, outcome);
            }
        }
    }
    for _ in 0..600 {
        world.see();
        let effects = world.effects();
        heard.hear(&effects.trades);
        for batch in effects.batches {
            let (id, outcome) = world.order(&batch);
            let before = pool.receipts.iter();
            let mut before = before
                .filter(|(other, _, of)| *other == id && matches!(of, Outcome::Market { .. }));
            let outcome = before
                .next()
                .map_or(outcome, |(_, _, outcome)| outcome.clone());
            world.venue.settle(id, world.next(), &outcome);
        }
        world.pass(3_100);
    }
    heard.hear(&world.effects().trades);
    let state = world.venue.state();
    assert_eq!(&State::from_bytes(&state.to_bytes()).unwrap(), state);
    // Whoever was away asks.
    heard.hear(&world.venue.trades_since(world.id(ADA), 0));
    let mut lots = 0;
    for (trade, is_certified) in heard.0.values() {
        let is_certified =
            is_certified.unwrap_or_else(|| panic!("seed {seed}: {trade:?} has no end"));
        let buys = trade.parties[0].account == world.id(ADA);
        let signed = i64::try_from(trade.lots).unwrap() * if buys { 1 } else { -1 };
        lots += if is_certified { signed } else { 0 };
    }
    assert_eq!(
        world.held(ADA),
        start + lots,
        "seed {seed}: what was certified is what changed hands"
    );
    let void = heard.0.values().filter(|(it, _)| it.voided.is_some());
    [heard.0.len(), crashes, void.count()]
}

#[test]
fn no_trade_is_lost_or_settled_twice_whenever_the_venue_is_killed() {
    let runs: Vec<_> = (0..6).map(run).collect();
    let [trades, crashes, void] = [0, 1, 2].map(|at| runs.iter().map(|run| run[at]).sum::<usize>());
    assert!(
        trades > 100 && crashes > 100 && void > 10,
        "{trades} trades, {crashes} crashes, {void} void"
    );
}

#[test]
fn a_journal_that_lacks_executed_batches_is_noticed() {
    let mut world = World::new();
    let mut states = Vec::new();
    for _ in 0..3 {
        let batches = world.trade();
        states.push(world.venue.state().clone());
        world.settle(&batches[0]);
        states.push(world.venue.state().clone());
    }
    let lacking = states.into_iter().map(|state| {
        world.go_back_to(state);
        world.see();
        match world.venue.require_whole_journal() {
            Ok(()) => 0,
            Err(JournalError::Behind(batches)) => batches,
            Err(error) => panic!("{error}"),
        }
    });
    assert_eq!(lacking.collect::<Vec<_>>(), [2, 2, 1, 1, 0, 0]);
}

#[test]
fn a_new_journal_matches_nothing_while_a_batch_of_the_lost_one_may_come() {
    // It comes in its last round, or never. The first view of the new journal is older than the batch.
    for comes in [true, false] {
        let mut world = World::new();
        let first = world.trade().remove(0);
        world.settle(&first);
        let old = world.view();
        world.pass(1_000);
        world.outlast_batches();
        let (held, late) = (world.held(ADA), world.trade().remove(0));
        world.lose_journal();
        world.venue.see(&old, world.now_ms).unwrap();
        world.place(BOB, -2, 2_000, Manner::Limit).unwrap();
        let buy = |world: &mut World| world.place(ADA, 2, 2_000, Manner::Limit).map(drop);
        while world.next().height.0 < late.operation.valid_until_round.0 {
            world.end_block();
            world.see();
            assert_eq!(buy(&mut world), Err(Refusal::NewJournal));
        }
        if comes {
            assert!(world.carry_out(&late).is_ok());
            world.outlast_batches();
            assert_eq!(buy(&mut world), Err(Refusal::NewJournal));
            world.venue.require_whole_journal().unwrap();
        }
        world.outlast_batches();
        buy(&mut world).unwrap();
        let batch = world.effects().batches.remove(0);
        world.settle(&batch);
        assert_eq!(world.held(ADA), held + 2 + i64::from(comes));
    }
}

#[test]
fn a_new_journal_gives_way_to_a_process_whose_batches_keep_coming() {
    // The other one has traded before the first view, or has not. Its last batch is too late to be of a lost journal.
    for has_traded in [true, false] {
        let mut world = World::new();
        let mut views = Vec::new();
        for trades in [has_traded, true, false, true] {
            if trades {
                let batch = world.trade().remove(0);
                world.settle(&batch);
            } else if !views.is_empty() {
                world.outlast_batches();
            }
            world.end_block();
            views.push((world.view(), world.now_ms));
        }
        world.lose_journal();
        let gives_way = views.iter().map(|(view, now_ms)| {
            world.venue.see(view, *now_ms).unwrap();
            let whole = world.venue.require_whole_journal();
            matches!(whole, Err(JournalError::Rival))
        });
        assert_eq!(gives_way.collect::<Vec<_>>(), [false, false, false, true]);
    }
}

#[test]
fn a_new_journal_does_not_wait_for_a_clock_that_was_ahead() {
    let mut world = World::new();
    let first = world.trade().remove(0);
    world.settle(&first);
    world.lose_journal();
    let (view, ahead_ms) = (world.view(), world.now_ms + 3_600_000);
    world.venue.see(&view, ahead_ms).unwrap();
    for _ in 0..3 {
        assert!(world.venue.waits_for_earlier_batches());
        world.outlast_batches();
    }
    assert!(!world.venue.waits_for_earlier_batches());
}
