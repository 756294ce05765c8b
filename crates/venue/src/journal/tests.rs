use quorate_settlement::{Expiry, Order, SignedOrder};
use quorate_store::disk::MemoryDisk;
use quorate_types::{AccountId, ChainId, Hash32, IdentitySignature, InstrumentId, ShardId};

use super::*;
use crate::limits::{OPEN_FILLS_MAX, PAST_FILLS_MAX};
use crate::record::Batched;
use crate::trade::At;

/// A journal with short segments, and the state that it stands for.
struct Desk {
    disk: MemoryDisk,
    journal: Journal<MemoryDisk>,
    state: State,
}

impl Desk {
    fn open(disk: MemoryDisk) -> Self {
        let mut options = WalOptions::new([1; 32]);
        options.segment_bytes = 64 << 10;
        let (journal, state, _) = Journal::open_with(disk.clone(), options).unwrap();
        Self {
            disk,
            journal,
            state,
        }
    }

    fn step(&mut self, records: &[Record]) {
        for record in records {
            self.state.apply(record).unwrap();
        }
        self.journal.append(records).unwrap();
        self.journal.flush().unwrap();
    }

    fn rest(&mut self, is_buy: bool, lots: usize) -> Hash32 {
        let order = Order {
            chain: ChainId([1; 32]),
            shard: ShardId(0),
            account: AccountId([is_buy.into(); 32]),
            venue: AccountId([2; 32]),
            instrument: InstrumentId(1),
            is_buy,
            lots: lots.try_into().unwrap(),
            limit_price: 1,
            fee_cap_ppm: 0,
            is_reduce_only: false,
            expires: Expiry::Time(1),
            nonce: self.state.arrivals + 1,
        };
        let signature = IdentitySignature([0; 64]);
        self.step(&[Record::Opened(SignedOrder { order, signature })]);
        order.id()
    }

    fn trade(&mut self, count: usize) {
        let (maker, taker) = (self.rest(true, count), self.rest(false, count));
        let (lots, time_ms) = (1, 0);
        self.step(&vec![
            Record::Matched {
                maker,
                taker,
                lots,
                time_ms
            };
            count
        ]);
    }

    /// Puts the next trades into a batch.
    fn batch(&mut self, batch: u64, count: usize) {
        let trades = self.state.loose.iter().take(count).copied().collect();
        self.step(&[Record::Batched(Batched {
            batch,
            sequence: batch,
            valid_until: quorate_types::Round(0),
            expired: Vec::new(),
            trades,
            operation: Hash32::ZERO,
            signature: IdentitySignature([0; 64]),
        })]);
    }

    fn renew(&mut self) {
        self.journal.since = ANEW_BYTES;
        self.journal.renew(&self.state).unwrap();
    }

    fn assert_opens_again(&mut self) {
        self.journal.flush().unwrap();
        assert!(Self::open(self.disk.copy()).state == self.state);
    }
}

#[test]
fn a_journal_opens_after_its_first_segments_are_gone() {
    let mut desk = Desk::open(MemoryDisk::new());
    let mut order = desk.rest(true, 1);
    let first = desk.disk.list().unwrap();
    for round in 0..1_000 {
        let next = desk.rest(true, 1);
        desk.step(&[Record::Closed(std::mem::replace(&mut order, next))]);
        if round % 100 == 0 {
            desk.renew();
            desk.assert_opens_again();
        }
    }
    assert!(!desk.disk.list().unwrap().contains(&first[0]));
}

#[test]
fn a_damaged_state_is_not_taken_for_an_empty_one() {
    let mut desk = Desk::open(MemoryDisk::new());
    // It is longer than a segment, and so stands in one of its own.
    desk.trade(1_000);
    desk.renew();
    desk.journal.flush().unwrap();
    let [segment] = &desk.disk.list().unwrap()[..] else {
        panic!("all before it is gone");
    };
    assert!(desk.disk.flip_byte(segment, 10_000, 1));
    for _ in 0..2 {
        let opened = Journal::open(desk.disk.clone(), [1; 32]).map(drop);
        std::assert_matches!(opened, Err(JournalError::StateLost));
    }
}

#[test]
fn a_state_waits_for_room_like_any_step() {
    let mut desk = Desk::open(MemoryDisk::new());
    desk.rest(true, 1);
    desk.disk.set_capacity(Some(0));
    desk.renew();
    assert!(desk.journal.flush().unwrap_err().passes());
    desk.disk.set_capacity(None);
    desk.assert_opens_again();
}

/// One order may sweep a whole book, and of one batch the end may never be known.
#[test]
fn many_trades_make_no_state_that_cannot_be_read() {
    const BATCH: usize = 16;
    let mut desk = Desk::open(MemoryDisk::new());
    desk.trade(PAST_FILLS_MAX + OPEN_FILLS_MAX + BATCH);
    desk.renew();
    assert!(desk.journal.anew.is_some(), "a few above the limit");
    desk.assert_opens_again();
    desk.trade(PAST_FILLS_MAX + OPEN_FILLS_MAX);
    desk.renew();
    desk.assert_opens_again();
    desk.batch(0, BATCH);
    let mut batch = 0;
    while let Some(&first) = desk.state.loose.first() {
        batch += 1;
        desk.batch(batch, BATCH);
        let refused = vec![Some(quorate_types::RejectCode::NoPrice); BATCH];
        let (operation, at) = (Hash32::ZERO, At::default());
        desk.step(&[Record::Settled {
            batch,
            operation,
            at,
            refused,
        }]);
        assert!(
            desk.state.trades[&first].end.is_some(),
            "it can be reported"
        );
    }
    assert_eq!(desk.state.trades.len(), PAST_FILLS_MAX + BATCH);
    // Whoever asks for what is gone is told from where on nothing is.
    let (client, stranger) = (AccountId([1; 32]), AccountId([9; 32]));
    let ends = desk.state.trades.values().filter_map(|trade| trade.end);
    let after = ends.map(|end| end.report).min().unwrap() - 1;
    let asked = |account, report| desk.state.require_remembered(account, report);
    assert_eq!(
        asked(&client, after - 1),
        Err(crate::Refusal::Forgotten { after })
    );
    assert_eq!(
        (asked(&client, after), asked(&stranger, 0)),
        (Ok(()), Ok(()))
    );
    desk.renew();
    assert!(desk.journal.anew.is_some());
    desk.assert_opens_again();

    let (batch, at, refused) = (0, At::default(), vec![None; BATCH]);
    desk.step(&[Record::Settled {
        batch,
        operation: Hash32::ZERO,
        at,
        refused,
    }]);
    assert_eq!(desk.state.trades.len(), PAST_FILLS_MAX);
    assert!(desk.state.trades[&1].end.is_some(), "a late end too");
}

#[test]
fn numbers_ascend_though_a_journal_or_its_end_was_lost() {
    // All that is left of an earlier run is `kept` trades.
    let after_a_trade = |kept, now_ms| {
        let mut desk = Desk::open(MemoryDisk::new());
        if kept > 0 {
            desk.journal.start(&mut desk.state, 5_000).unwrap();
            desk.trade(kept);
        }
        desk.journal.start(&mut desk.state, now_ms).unwrap();
        desk.trade(1);
        assert_eq!(Desk::open(desk.disk.clone()).state, desk.state);
        (desk.state.count, desk.state.reports)
    };
    // A clock that has gone back takes no number back.
    let lost = after_a_trade(3, 4_000);
    assert_eq!(lost, (5_000_004, 5_000_004));
    for kept in [0, 1] {
        let next = after_a_trade(kept, 5_001);
        assert!(next.0 > lost.0 && next.1 > lost.1, "{lost:?}, {next:?}");
    }
}

#[test]
fn who_has_a_report_of_a_lost_journal_is_told_that_later_ones_are_forgotten() {
    let mut desk = Desk::open(MemoryDisk::new());
    desk.journal.start(&mut desk.state, 5).unwrap();
    desk.trade(1);
    desk.journal.start(&mut desk.state, 9).unwrap();
    let bytes = desk.state.to_bytes();
    let replayed = Desk::open(desk.disk.clone()).state;
    let forgotten = Err(crate::Refusal::Forgotten { after: 5_000 });
    for state in [&desk.state, &replayed, &State::from_bytes(&bytes).unwrap()] {
        // One that has traded since, and one that has not.
        for account in [AccountId([1; 32]), AccountId([9; 32])] {
            let asked = [0, 4_999, 5_000, 5_001].map(|it| state.require_remembered(&account, it));
            assert_eq!(asked, [Ok(()), forgotten, Ok(()), Ok(())]);
        }
    }
    let third = State::from_bytes(&[&[3, 0], &bytes[10..]].concat());
    assert_eq!(
        third.unwrap(),
        State {
            began: 0,
            ..desk.state
        }
    );
}
