//! What a market's validator takes into its pool.

use quorate_crypto::IdentitySecret;
use quorate_ledger::{
    AdmissionError, AdmissionLimits, AuthenticatedOperation, Execution, MarketAdmission,
};
use quorate_margin::{CASH_LIMIT, Terms, Verdict};
use quorate_settlement::limits::SUPPLY_MAX;
use quorate_settlement::simulation::{ETH_FEED, QUOTE, listing_of, round_of};
use quorate_settlement::{Body, Context, Leg, SignedOperation, fills_of};
use quorate_types::{
    AccountId, DomainTag, Encode, InstrumentId, Outcome, RejectCode, Round, ValidatorIndex,
};

use super::{DOLLAR, PERPETUAL, PRICE, World, doubt};
use crate::support::codes;

pub(super) const ME: u16 = 2;

pub(super) struct Gate {
    pub(super) world: World,
    admission: MarketAdmission,
}

impl Gate {
    fn new() -> Self {
        Self::over(World::new())
    }

    pub(super) fn over(world: World) -> Self {
        let of = (world.ledger.snapshot(), world.ledger.market().unwrap());
        let limits = AdmissionLimits::default();
        Self {
            admission: MarketAdmission::new(ValidatorIndex(ME), of, limits),
            world,
        }
    }

    /// The verdicts on the operation's accounts, in the order of their owners.
    pub(super) fn offer(
        &mut self,
        signed: &SignedOperation,
    ) -> Result<Vec<Verdict>, AdmissionError> {
        let bytes = signed.to_bytes();
        let snapshot = self.world.ledger.snapshot();
        let (_, authentic) = AuthenticatedOperation::batch([bytes.as_slice()], &snapshot).remove(0);
        let outlooks = self.admission.reserve(&authentic?, Round(1))?;
        let of = |owner| {
            let account = self.world.keys.account(owner);
            outlooks.iter().find(move |of| of.account == account)
        };
        let found = (0..3).filter_map(of);
        Ok(found.map(|of| of.outlook.verdict).collect())
    }

    /// What the validator's own block carries is no longer pending afterwards.
    pub(super) fn commit(&mut self, author: u16, operations: &[SignedOperation]) -> Execution {
        let commit = self.world.commit_of(author, operations);
        let execution = self.world.ledger.execute(&commit).unwrap();
        self.admission.settle(&commit, &execution);
        execution
    }
}

#[test]
fn clients_learn_what_is_sure_to_hold_and_hopeless_operations_cost_no_block() {
    let refused = |code| Err(AdmissionError::Rejected(code));
    let mut gate = Gate::new();
    let first = [0, 1, 2].map(|owner| gate.world.post(owner, 0, 30));
    assert_eq!(codes(&gate.commit(0, &first)), [None; 3]);
    // 100 lots are worth 2,000 and need some hundred of margin: with 30 posted and nothing pending there is no hope.
    let trade = gate.world.trade([(0, 1), (1, 1)], 100);
    assert_eq!(gate.offer(&trade), refused(RejectCode::InitialMargin));
    assert!(gate.admission.is_empty());
    let posts = [gate.world.post(0, 1, 900), gate.world.post(1, 1, 900)];
    assert_eq!(gate.offer(&posts[0]), Ok(vec![Verdict::MustHold]));
    assert_eq!(gate.offer(&posts[0]), Err(AdmissionError::AlreadyPending));
    let early = gate.world.trade([(0, 2), (1, 1)], 100);
    assert_eq!(gate.offer(&early), refused(RejectCode::InitialMargin));
    assert_eq!(gate.offer(&posts[1]), Ok(vec![Verdict::MustHold]));
    // In their lanes the posts come first, whatever happens.
    let trade = gate.world.trade([(0, 2), (1, 2)], 100);
    assert_eq!(gate.offer(&trade), Ok(vec![Verdict::MustHold; 2]));
    let execution = gate.commit(ME, &[posts[0].clone(), posts[1].clone(), trade]);
    assert_eq!(codes(&execution), [None; 3]);
    assert!(gate.admission.is_empty());

    // Margin for either of two trades, not for both: which one comes to pass depends on the order.
    let deep = gate.world.post(2, 1, 100_000);
    gate.commit(0, &[deep]);
    let lots = 120;
    let one = gate.world.trade([(0, 3), (2, 2)], lots);
    let mut other = gate.world.trade([(0, 0), (2, 3)], lots).operation;
    other.signers[0].lane = 7;
    let other = gate.world.keys.sign_operation(&[0, 2], other);
    assert_eq!(gate.offer(&one), Ok(vec![Verdict::MustHold; 2]));
    let verdicts = gate.offer(&other);
    assert_eq!(verdicts, Ok(vec![Verdict::Open, Verdict::MustHold]));
    let account = gate.world.keys.account(0);
    let found = gate.admission.reasons(account).unwrap();
    assert_eq!(found.reasons.outlook.verdict, Verdict::Open);
    assert_eq!(found.operations.len(), 2);
    assert_eq!(found.reasons.explanation.operations.len(), 2);
    let execution = gate.commit(ME, &[one, other]);
    assert_eq!(codes(&execution), [None, Some(RejectCode::InitialMargin)]);
}

#[test]
fn pending_fills_count_one_by_one_and_a_batch_is_taken_whatever_becomes_of_them() {
    let mut gate = Gate::new();
    let posts = [(0, 900), (1, 90_000), (2, 1)];
    let posts = posts.map(|(owner, dollars)| gate.world.post(owner, 0, dollars));
    assert_eq!(codes(&gate.commit(0, &posts)), [None; 3]);
    let (holds, open) = (Verdict::MustHold, Verdict::Open);
    // Margin for one of the fills, or for two.
    let small = gate.world.batch(1, 0, &[(50, PRICE), (50, PRICE)]);
    assert_eq!(gate.offer(&small), Ok(vec![holds; 3]));
    // One of these is too dear, and the buyer has no margin for the other: neither is sure, and nothing is refused.
    let large = gate.world.batch(2, 1, &[(5, 2 * PRICE), (900, PRICE)]);
    assert_eq!(gate.offer(&large), Ok(vec![open, open, holds]));
    // The number after the next one can only come from elsewhere.
    let early = gate.world.batch(0, 1, &[(1, PRICE)]);
    let gap = Err(AdmissionError::Rejected(RejectCode::VenueSequenceGap));
    assert_eq!(Gate::new().offer(&early), gap);
    let execution = gate.commit(ME, &[small, large]);
    assert_eq!(codes(&execution), [None; 2]);
    let Outcome::Market { events, .. } = &execution.receipts[1].outcome else {
        panic!("a market's operation");
    };
    let refused = [RejectCode::PriceBand, RejectCode::InitialMargin].map(Err);
    assert_eq!(fills_of(events), refused);
    assert!(gate.admission.is_empty());

    // What a line has reserved is not counted again, though there is margin for nothing beside it.
    let (venue, feed) = (gate.world.keys.account(2), ETH_FEED);
    let buyer = gate.world.keys.account(0);
    let robust = |gate: &Gate| {
        gate.admission
            .reasons(buyer)
            .unwrap()
            .reasons
            .outlook
            .robust
    };
    let grant = Body::GrantBudget {
        venue,
        feed,
        amount: robust(&gate).unsigned_abs(),
    };
    let grant = gate.world.keys.sign(&[(0, 1)], grant);
    assert_eq!(codes(&gate.commit(0, &[grant])), [None]);
    assert_eq!(robust(&gate), 0);
    let covered = gate.world.batch(3, 2, &[(5, PRICE), (5, PRICE)]);
    assert_eq!(gate.offer(&covered), Ok(vec![holds; 3]));
}

#[test]
fn numbers_and_free_balances_are_reserved_until_they_are_used() {
    let refused = |code| Err(AdmissionError::Rejected(code));
    let mut gate = Gate::new();
    let to = gate.world.keys.account(1);
    let send = |gate: &Gate, sequence, dollars: u128| {
        let (asset, amount) = (QUOTE, dollars * DOLLAR);
        let body = Body::Transfer { to, asset, amount };
        gate.world.keys.sign(&[(0, sequence)], body)
    };
    let first = send(&gate, 0, 600_000);
    assert!(gate.offer(&first).is_ok());
    let again = send(&gate, 0, 1);
    assert_eq!(gate.offer(&again), refused(RejectCode::BadSequence));
    let beyond = send(&gate, 1, 600_000);
    assert_eq!(gate.offer(&beyond), refused(RejectCode::InsufficientFree));
    let within = send(&gate, 1, 400_000);
    assert!(gate.offer(&within).is_ok());
    assert_eq!(gate.admission.len(), 2);
    // Another validator orders them: their numbers are taken, so nothing is pending any more.
    let execution = gate.commit(0, &[first, within]);
    assert_eq!(codes(&execution), [None; 2]);
    assert!(gate.admission.is_empty());
    assert_eq!(gate.world.account(0).free_of(QUOTE), 0);
    assert_eq!(gate.world.account(1).free_of(QUOTE), 2_000_000 * DOLLAR);
}

#[test]
fn what_costs_nothing_keeps_out_no_price_and_no_keeper() {
    let mut gate = Gate::new();
    let until = |signed: &SignedOperation, round| {
        let mut other = signed.clone();
        other.operation.valid_until_round = Round(round);
        other
    };
    let refused = |code: RejectCode| Err(code.into());
    let unsigned = |gate: &Gate, body| gate.world.keys.sign(&[], body);

    // One statement waits once, and once more in an envelope that may expire.
    let price = gate.world.price(2, PRICE);
    let (hasty, sure) = (until(&price, 1), until(&price, 1_000));
    assert_eq!(gate.offer(&hasty), Ok(vec![]));
    assert_eq!(
        gate.offer(&until(&price, 2)),
        refused(RejectCode::DoneAlready)
    );
    assert_eq!(gate.offer(&sure), Ok(vec![]));
    assert_eq!(
        gate.offer(&until(&price, 1_001)),
        refused(RejectCode::DoneAlready)
    );

    // What is past, or about nothing, is not taken, whatever waits.
    let old = gate.world.price(1, PRICE);
    assert_eq!(gate.offer(&old), refused(RejectCode::OldRound));
    let listed = gate
        .world
        .keys
        .list(listing_of(PERPETUAL, ETH_FEED, Terms::Perpetual));
    assert_eq!(gate.offer(&listed), refused(RejectCode::ParameterVersion));
    let (instrument, accounts) = (PERPETUAL, 1);
    let page = unsigned(
        &gate,
        Body::ExpirePage {
            instrument,
            accounts,
        },
    );
    assert_eq!(gate.offer(&page), refused(RejectCode::NotSettled));
    let new = InstrumentId(2);
    let fund_new = unsigned(&gate, Body::Fund { instrument: new });
    assert_eq!(gate.offer(&fund_new), refused(RejectCode::NoInstrument));
    let listing = gate
        .world
        .keys
        .list(listing_of(new, ETH_FEED, Terms::Perpetual));
    assert_eq!(gate.offer(&listing), Ok(vec![]));
    assert_eq!(gate.offer(&fund_new), Ok(vec![]));
    let nothing = InstrumentId(3);
    let fund_nothing = unsigned(
        &gate,
        Body::Fund {
            instrument: nothing,
        },
    );
    assert_eq!(gate.offer(&fund_nothing), refused(RejectCode::NoInstrument));

    // A deposit follows the one before it, if that is sure to come.
    let [first, second, third] = [0, 1, 2].map(|number| gate.world.keys.deposit(number, 0, 1));
    assert_eq!(gate.offer(&until(&first, 1)), Ok(vec![]));
    assert_eq!(gate.offer(&second), refused(RejectCode::DependencyMissing));
    assert_eq!(gate.offer(&first), Ok(vec![]));
    assert_eq!(gate.offer(&third), refused(RejectCode::DependencyMissing));
    assert_eq!(gate.offer(&second), Ok(vec![]));

    // Funding waits once for each price.
    let fund = unsigned(&gate, Body::Fund { instrument });
    assert_eq!(gate.offer(&until(&fund, 1_000)), Ok(vec![]));
    assert_eq!(
        gate.offer(&until(&fund, 1_001)),
        refused(RejectCode::DoneAlready)
    );
    let next = gate.world.price(3, PRICE);
    assert_eq!(gate.offer(&next), Ok(vec![]));
    assert_eq!(gate.offer(&until(&fund, 1_001)), Ok(vec![]));

    // Its place is free once it is executed.
    gate.commit(ME, &[hasty, sure, until(&fund, 1_001)]);
    assert_eq!(gate.offer(&until(&fund, 1_002)), Ok(vec![]));
}

#[test]
fn a_client_beyond_the_range_of_margin_holds_up_no_batch() {
    let mut gate = Gate::new();
    let (instrument, strike, expiry_ms) = (InstrumentId(2), PRICE, 10_000);
    let listing = listing_of(instrument, ETH_FEED, Terms::Call { strike, expiry_ms });
    let keys = &gate.world.keys;
    let leg = Leg {
        instrument,
        lots: 1,
        price: PRICE / 100,
    };
    let opened = [
        keys.list(listing),
        keys.price(ETH_FEED, round_of(2, 2_000, PRICE, &[expiry_ms], &[])),
        gate.world.post(0, 0, 900),
        gate.world.post(1, 0, 900),
        keys.sign(&[(0, 1), (1, 1)], Body::Trade(vec![leg])),
    ];
    assert_eq!(codes(&gate.commit(0, &opened)), [None; 5]);
    // Doubts from before the chain went over, as large as they can be.
    let cash = i128::try_from(gate.world.account(0).collateral_of(QUOTE)).unwrap();
    let most = i128::try_from(SUPPLY_MAX).unwrap() - 1;
    let amounts = [vec![most; 15], vec![CASH_LIMIT - 1 - cash - 15 * most]].concat();
    for (name, cash) in (2..).zip(amounts) {
        let signed = gate.world.keys.sign(&[(0, name.into())], doubt(name, cash));
        gate.world.ledger.market().unwrap().with(|market| {
            let clock = market.clock();
            let (round, now_ms, epoch) = (clock.round, clock.now_ms, clock.epoch);
            let context = Context {
                round,
                now_ms,
                epoch,
            };
            drop(market.apply(context, &signed).unwrap());
        });
    }
    for _ in 0..10 {
        gate.commit(0, &[]);
    }
    let accounts = 8;
    let page = Body::ExpirePage {
        instrument,
        accounts,
    };
    let paid = [
        gate.world.settled(expiry_ms, 2 * PRICE),
        gate.world.keys.sign(&[], page),
    ];
    assert_eq!(codes(&gate.commit(0, &paid)), [None; 2]);
    let batch = gate.world.batch(0, 0, &[(1, PRICE)]);
    // Of the buyer nothing can be said.
    assert_eq!(gate.offer(&batch).map(|verdicts| verdicts.len()), Ok(2));
    assert_eq!(codes(&gate.commit(ME, &[batch])), [None]);
}

#[test]
fn what_only_a_line_of_credit_stands_against_is_refused_at_once() {
    let mut gate = Gate::new();
    let grant = Body::GrantBudget {
        venue: gate.world.keys.account(2),
        feed: ETH_FEED,
        amount: 800 * DOLLAR,
    };
    let granted = [
        gate.world.post(0, 0, 900),
        gate.world.keys.sign(&[(0, 1)], grant),
    ];
    assert_eq!(codes(&gate.commit(0, &granted)), [None; 2]);
    let (asset, amount) = (QUOTE, 200 * DOLLAR);
    let keys = &gate.world.keys;
    let release = keys.sign(&[(0, 2)], Body::Release { asset, amount });
    let code = RejectCode::RobustMargin;
    assert_eq!(gate.offer(&release), Err(code.into()));
    assert_eq!(codes(&gate.commit(0, &[release])), [Some(code)]);
}

#[test]
fn pages_that_may_expire_wait_once_for_each_instrument() {
    let mut gate = Gate::new();
    let (expiry_ms, instruments) = (10_000, [2, 3].map(InstrumentId));
    let listings = instruments.map(|id| listing_of(id, ETH_FEED, Terms::Future { expiry_ms }));
    let listings = listings.map(|listing| gate.world.keys.list(listing));
    assert_eq!(codes(&gate.commit(0, &listings)), [None; 2]);
    for _ in 0..10 {
        gate.commit(0, &[]);
    }
    let settled = gate.world.settled(expiry_ms, PRICE);
    assert_eq!(gate.offer(&settled), Ok(vec![]));
    let mut page = |instrument, accounts| {
        let mut page = gate.world.keys.sign(
            &[],
            Body::ExpirePage {
                instrument,
                accounts,
            },
        );
        page.operation.valid_until_round = Round(30);
        gate.offer(&page)
    };
    assert_eq!(instruments.map(|id| page(id, 1)), [Ok(vec![]), Ok(vec![])]);
    assert_eq!(page(instruments[0], 2), Err(RejectCode::DoneAlready.into()));
}

#[test]
fn nobody_takes_the_number_of_an_account_that_is_not_its_own() {
    let mut gate = Gate::new();
    let owner = IdentitySecret::from_bytes(&[77; 32]);
    let body = Body::CreateAccount {
        owner: owner.public(),
        sub: 0,
    };
    let mut signed = gate.world.keys.sign(&[(0, 0)], body);
    for (account, verdict) in [
        (AccountId([9; 32]), Err(RejectCode::KeyScope.into())),
        (AccountId::derive(&owner.public(), 0), Ok(vec![])),
    ] {
        signed.operation.signers[0].account = account;
        let id = signed.operation.id();
        signed.signatures = vec![owner.sign(DomainTag::SettlementSignature, &id.0)];
        assert_eq!(gate.offer(&signed), verdict);
    }
}

#[test]
fn what_nobody_signs_waits_once_and_is_done_once_a_round() {
    let mut gate = Gate::new();
    let account = gate.world.keys.account(0);
    let mark = |gate: &Gate, round| {
        let mut mark = gate.world.keys.sign(&[], Body::Mark { account });
        mark.operation.valid_until_round = Round(round);
        mark
    };
    let marks = [mark(&gate, 1_000), mark(&gate, 1_001)];
    assert_eq!(gate.offer(&marks[0]), Ok(vec![]));
    assert_eq!(gate.offer(&marks[1]), Err(RejectCode::DoneAlready.into()));
    let again = Some(RejectCode::DoneAlready);
    assert_eq!(codes(&gate.commit(ME, &marks)), [None, again]);
    // The next round is another one.
    assert_eq!(gate.offer(&marks[1]), Ok(vec![]));
    assert_eq!(codes(&gate.commit(ME, &marks[1..])), [None]);
}
