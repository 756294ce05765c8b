//! What clients and venue say to each other.

use quorate_types::{Encode, InstrumentId};
use quorate_venue::message::{Answer, Call, Channel, FillShown, PlacedShown, Request, Stage, tell};
use quorate_venue::{Manner, Refusal};
use serde_json::{Value, json};

use super::world::{ADA, BOB, NOW_MS, ONE, PERPETUAL, World};

#[test]
fn requests_are_read_as_they_were_written_and_others_say_what_is_wrong() {
    let mut world = World::new();
    let ada = world.id(ADA);
    let order = world.draft(ADA, 1, 1_990);
    let signed = world.sign(ADA, order);
    let requests = [
        Request::Login(Box::new(signed)),
        Request::Order(Box::new(signed), Manner::PostOnly),
        Request::Order(Box::new(signed), Manner::Immediate),
        Request::Cancel(ada, order.id()),
        Request::CancelAll(ada, Some(PERPETUAL)),
        Request::Orders(ada),
        Request::Fills(ada, 7),
        Request::Lines(ada),
        Request::Book(PERPETUAL),
        Request::Trades(PERPETUAL),
        Request::Instruments,
        Request::Subscribe(vec![Channel::Book(PERPETUAL), Channel::Fills(ada)]),
        Request::Unsubscribe(vec![Channel::Ticker(PERPETUAL)]),
    ];
    for (id, request) in (1..).zip(requests) {
        let call = Call::read(&request.write(id));
        assert_eq!((call.id, call.request), (json!(id), Ok(request)));
    }
    let cancel = |order: String| json!({"id": 1, "method": "cancel", "params": {"account": ada.to_hex(), "order": order}});
    for wrong in [
        "",
        &cancel(format!("0x{}", order.id().to_hex())).to_string(),
        &cancel(hex::encode(signed.to_bytes())).to_string(),
        "[]",
        r#"{"id": 1}"#,
        r#"{"id": 1, "method": "buy"}"#,
        r#"{"id": 1, "method": "book"}"#,
        r#"{"id": 1, "method": "book", "params": {"instrument": 1, "depth": 5}}"#,
        r#"{"id": 1, "method": "order", "params": {"order": "00"}}"#,
        r#"{"id": 1, "method": "subscribe", "params": {"channels": ["fills.me"]}}"#,
    ] {
        let refused = Call::read(wrong).request;
        std::assert_matches!(refused, Err(Refusal::Malformed(_)), "{wrong}: {refused:?}");
    }
}

fn ask(world: &mut World, request: &Request) -> Value {
    let answer = world.venue.answer(request, NOW_MS);
    let answer = Answer::new(json!(1), answer);
    answer.result.unwrap_or_else(|| json!(answer.error))
}

#[test]
fn a_client_hears_of_each_trade_twice_and_sees_gaps_in_a_book() {
    let mut world = World::new();
    let (ada, bob) = (world.id(ADA), world.id(BOB));
    let place = |world: &mut World, who, lots, price| {
        let order = world.draft(who, lots, price);
        let signed = world.sign(who, order);
        let shown = ask(world, &Request::Order(Box::new(signed), Manner::Limit));
        serde_json::from_value::<PlacedShown>(shown).unwrap()
    };
    place(&mut world, ADA, -3, 2_001);
    let first = tell(&world.effects());
    assert_eq!(first.len(), 1);
    let book = world
        .venue
        .catch_up(Channel::Book(PERPETUAL), None)
        .remove(0);
    assert_eq!(book.number, first[0].number);
    assert!(
        book.text.contains(r#""asks":[["2001.00",3]]"#),
        "{}",
        book.text
    );
    let taken = place(&mut world, BOB, 2, 2_001);
    assert_eq!((taken.filled, taken.resting), (2, 0));
    let effects = world.effects();
    let told = tell(&effects);
    let channels: Vec<Channel> = told.iter().map(|told| told.channel).collect();
    let (trades, book) = (Channel::Trades(PERPETUAL), Channel::Book(PERPETUAL));
    assert_eq!(
        channels,
        [Channel::Fills(bob), Channel::Fills(ada), trades, book]
    );
    let change = &told[3].text;
    assert!(
        change.contains(r#""change_id":2"#) && change.contains(r#""prev_change_id":1"#),
        "{change}"
    );
    let (id, outcome) = world.order(&effects.batches[0]);
    world.end_block();
    world.venue.settle(id, world.at(), &outcome);
    assert_eq!(tell(&world.effects()).len(), 2);
    let fills = ask(&mut world, &Request::Fills(ada, 0));
    let fills: Vec<FillShown> = serde_json::from_value(fills).unwrap();
    let stages: Vec<_> = fills.iter().map(|fill| (fill.report, fill.state)).collect();
    assert_eq!(stages, [(1, Stage::Matched), (2, Stage::Certified)]);
    assert_eq!(
        (fills[1].side.as_str(), fills[1].lots, fills[1].maker),
        ("sell", 2, true)
    );
    assert_eq!(fills[1].operation, Some(id.to_hex()));
    let missed = world.venue.catch_up(Channel::Fills(bob), Some(1));
    assert_eq!(missed.len(), 1);
    let lines = ask(&mut world, &Request::Lines(ada));
    let left: u64 = lines[0]["left_atoms"].as_str().unwrap().parse().unwrap();
    assert!(left < 10_000_000_000 && left > 9_900_000_000, "{lines}");
    let shown = ask(&mut world, &Request::Instruments);
    assert_eq!(
        (&shown[0]["mark_price"], &shown[0]["lot"]),
        (&json!("2000.00"), &json!("0.01"))
    );
    let unknown = ask(&mut world, &Request::Book(InstrumentId(9)));
    assert_eq!(unknown["bids"], json!([]));
}

#[test]
fn a_book_shows_no_price_of_an_order_that_never_rested() {
    let mut world = World::new();
    let mut changes = |who, lots, price, manner| {
        let order = world.draft(who, lots, price);
        let signed = world.sign(who, order);
        world.venue.order(&signed, manner, NOW_MS).unwrap();
        let books = world.effects().books.into_iter();
        books.map(|it| (it.bids, it.asks)).collect::<Vec<_>>()
    };
    let ask = |lots| [(vec![], vec![(2_001 * ONE, lots)])];
    assert_eq!(changes(ADA, -3, 2_001, Manner::Limit), ask(3));
    assert_eq!(changes(BOB, 2, 2_050, Manner::Limit), ask(1));
    assert_eq!(changes(BOB, 2, 2_000, Manner::Immediate), []);
    // It would trade with itself.
    assert_eq!(changes(ADA, 1, 2_030, Manner::Limit), []);
    let rest = (vec![(2_010 * ONE, 4)], vec![(2_001 * ONE, 0)]);
    assert_eq!(changes(BOB, 5, 2_010, Manner::Limit), [rest]);
}
