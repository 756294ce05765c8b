//! Margin with operations pending: one account with 30 positions of 200 instruments on one feed of 27 scenarios, and
//! pending changes of one or two legs, or of cash, mixed.

use std::hint::black_box;
use std::rc::Rc;
use std::sync::Arc;

use chacha20::ChaCha8Rng;
use chacha20::rand_core::{Rng, SeedableRng};
use quorate_margin::{
    AddOn, Change, Escrow, Lane, LaneId, Portfolio, Row as TableRow, ScenarioTable, robust,
    surplus, verdict,
};
use quorate_types::{FeedId, InstrumentId};

use super::{Row, time};

const INSTRUMENTS: u32 = 200;
const SCENARIOS: i64 = 27;

pub(crate) struct Pending {
    table: Arc<ScenarioTable>,
    portfolio: Portfolio,
    changes: Vec<Change>,
    lanes: Vec<Lane>,
}

impl Pending {
    pub(crate) fn new() -> Self {
        let mut random = ChaCha8Rng::seed_from_u64(42);
        let table = Arc::new(table(&mut random));
        let positions: Vec<_> = (0..30)
            .map(|number| (InstrumentId(number * 6), 1 + i64::from(number % 5)))
            .map(|(id, lots)| (id, if id.0 % 4 == 0 { lots } else { -lots }))
            .collect();
        let portfolio = Portfolio::new(1_000_000_000_000_000, &positions).expect("in range");
        let changes: Vec<Change> = (0..1_000).map(|_| change(&mut random)).collect();
        Self {
            table,
            portfolio,
            lanes: changes.iter().cloned().map(Lane::from).collect(),
            changes,
        }
    }

    fn escrow(&self, pending: usize) -> Escrow {
        let mut escrow = Escrow::new(self.table.clone(), &self.portfolio).expect("known");
        for (number, change) in (0..).zip(&self.changes[..pending]) {
            escrow
                .push(LaneId(number), change.clone())
                .expect("in range");
        }
        escrow
    }
}

pub(crate) fn rows() -> Vec<Row> {
    let pending = Rc::new(Pending::new());
    let row = |name, stated, times: usize, turn: fn(&Pending, usize), count| {
        let pending = pending.clone();
        Row::new(name, stated, move || {
            time(times, || (0..times).for_each(|_| turn(&pending, count)))
        })
    };
    let full = |of: &Pending, count| {
        let some = &of.lanes[..count];
        assert!(black_box(robust(&of.table, black_box(&of.portfolio), some)).is_ok());
    };
    let judged = |of: &Pending, count| {
        // Credits alone can be certified.
        let (some, certified) = (&of.lanes[..count], &of.lanes[..1]);
        let portfolio = black_box(&of.portfolio);
        let verdict = verdict(&of.table, &of.table, portfolio, some, certified);
        assert!(black_box(verdict).is_ok());
    };
    let plain = |of: &Pending, _| {
        assert!(black_box(surplus(&of.table, black_box(&of.portfolio))).is_ok());
    };
    let incremental = |name, count: usize| {
        let (escrow, pending) = (pending.escrow(count), pending.clone());
        Row::new(name, 0.12, move || {
            time(pending.changes.len(), || {
                for change in &pending.changes {
                    let admitted = escrow.admits(LaneId(u64::MAX), black_box(change));
                    assert!(black_box(admitted).is_ok());
                }
            })
        })
    };
    vec![
        row("plain margin, 30 positions", Some(1.4), 1_000, plain, 0),
        row("R, 10 pending", Some(2.0), 1_000, full, 10),
        row("R, 1,000 pending", Some(88.0), 20, full, 1_000),
        row("verdict (R and U), 10 pending", None, 1_000, judged, 10),
        row("verdict (R and U), 1,000 pending", None, 20, judged, 1_000),
        incremental("admit one more operation, 10 pending", 10),
        incremental("admit one more operation, 1,000 pending", 1_000),
    ]
}

fn table(random: &mut ChaCha8Rng) -> ScenarioTable {
    let rows = (0..INSTRUMENTS).map(|instrument| TableRow {
        instrument: InstrumentId(instrument),
        feed: FeedId(0),
        values: (0..SCENARIOS).map(|_| below(random, 500_000_000)).collect(),
        add_on: AddOn {
            short_per_lot: 20_000_000,
            per_lot: 1,
            large_per_lot: 1_000_000,
            large_from: 100,
        },
    });
    ScenarioTable::new(rows.collect()).expect("in range")
}

/// Cash paid in, one time in ten, or out, two in ten; otherwise a trade of one or two legs of a few lots.
fn change(random: &mut ChaCha8Rng) -> Change {
    let cash = i128::from(below(random, 800_000_000));
    match below(random, 10) {
        0 => Change::new(cash, &[]),
        1 | 2 => Change::new(-cash, &[]),
        _ => {
            let legs: Vec<_> = (0..=below(random, 2)).map(|_| leg(random)).collect();
            Change::new(cash - 400_000_000, &legs)
        }
    }
    .expect("in range")
}

fn leg(random: &mut ChaCha8Rng) -> (InstrumentId, i64) {
    let number = u32::try_from(below(random, i64::from(INSTRUMENTS))).expect("small");
    let lots = 1 + below(random, 3);
    let sold = below(random, 2) == 0;
    (InstrumentId(number), if sold { -lots } else { lots })
}

fn below(random: &mut ChaCha8Rng, count: i64) -> i64 {
    i64::try_from(random.next_u64() % u64::try_from(count).expect("positive")).expect("below count")
}
