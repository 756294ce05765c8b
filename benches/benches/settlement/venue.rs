//! Orders through a venue: from the client's message to the answer, with signature, book, copy of the market, batches and journal;
//! without sockets and without waiting for a disk.

use std::hint::black_box;

use quorate_crypto::IdentitySecret;
use quorate_margin::Terms;
use quorate_settlement::simulation::{ETH_FEED, QUOTE, Setting, Stamps, listing_of, round_of};
use quorate_settlement::{Body, Context, Expiry, Market, Order, SignedOrder};
use quorate_store::disk::MemoryDisk;
use quorate_types::{AccountId, DomainTag, EntryKey, Epoch, Height, InstrumentId, Losses, Round};
use quorate_venue::message::{Answer, Call, Request, tell};
use quorate_venue::{At, Journal, Manner, State, Venue, View};

use super::{Row, time};

/// Orders of one turn: fewer trades than a venue leaves open.
const ORDERS: u64 = 2_000;
const PERPETUAL: InstrumentId = InstrumentId(1);
const PRICE: i64 = 200_000_000_000;
const MILLION: u128 = 1_000_000_000_000;
const NOW_MS: u64 = 1_000_000_000;

struct Floor {
    setting: Setting,
    market: Market,
    keys: Vec<IdentitySecret>,
}

impl Floor {
    /// A venue, and two clients with lines there.
    fn new() -> Self {
        let setting = Setting::default();
        let keys = (1..=3).map(|seed| IdentitySecret::from_bytes(&[seed; 32]));
        let mut floor = Self {
            market: setting.market(),
            setting,
            keys: keys.collect(),
        };
        let round = round_of(1, NOW_MS, PRICE, &[], &[]);
        let price = floor.setting.oracle(&floor.market, ETH_FEED, round);
        let listing = listing_of(PERPETUAL, ETH_FEED, Terms::Perpetual);
        let listing = floor.setting.list(listing);
        floor.ask(None, price);
        floor.ask(None, listing);
        for who in 0..3 {
            let owner = floor.keys[who].public();
            let number = u64::try_from(who).expect("three");
            let deposit = floor.setting.deposit(number, owner, QUOTE, 4 * MILLION);
            floor.ask(None, deposit);
            let (asset, amount) = (QUOTE, 4 * MILLION);
            floor.ask(Some(who), Body::Post { asset, amount });
        }
        let (venue, feed, amount) = (floor.id(0), ETH_FEED, MILLION);
        for who in 1..3 {
            let grant = Body::GrantBudget {
                venue,
                feed,
                amount,
            };
            floor.ask(Some(who), grant);
        }
        floor
    }

    fn id(&self, who: usize) -> AccountId {
        AccountId::derive(&self.keys[who].public(), 0)
    }

    fn ask(&mut self, signer: Option<usize>, body: Body) {
        let signers: Vec<AccountId> = signer.iter().map(|who| self.id(*who)).collect();
        let signed = self.setting.signed(&self.market, &signers, body);
        let context = Context {
            round: Round(1),
            now_ms: NOW_MS,
            epoch: Epoch(1),
        };
        let applied = self.market.apply_with(context, &signed, &Stamps);
        let _ = applied.expect("the floor is laid by the rules");
    }

    fn view(&self) -> View {
        let entries = self.market.entries();
        let entries =
            entries.filter(|(key, _)| !matches!(key, EntryKey::Source(_) | EntryKey::Ethereum));
        View {
            at: At {
                epoch: Epoch(0),
                height: Height(1),
            },
            losses: Losses::default(),
            entries: entries.collect(),
        }
    }

    /// The message that places an order for a lot.
    fn message(&self, nonce: u64, is_buy: bool, price: i64, manner: Manner) -> String {
        let who = if is_buy { 1 } else { 2 };
        let order = Order {
            chain: self.setting.facts.chain,
            shard: self.setting.facts.shard,
            account: self.id(who),
            venue: self.id(0),
            instrument: PERPETUAL,
            is_buy,
            lots: 1,
            limit_price: price,
            fee_cap_ppm: 1_000,
            is_reduce_only: false,
            expires: Expiry::Time(2 * NOW_MS),
            nonce,
        };
        let signature = self.keys[who].sign(DomainTag::OrderSignature, &order.id().0);
        let signed = SignedOrder { order, signature };
        Request::Order(Box::new(signed), manner).write(nonce)
    }

    /// Hands messages to a new venue, and times one.
    fn row(self, name: &'static str, messages: Vec<String>) -> Row {
        let view = self.view();
        Row::new(name, None, move || {
            let key = IdentitySecret::from_bytes(&[1; 32]);
            let mut venue = Venue::new(self.setting.facts, self.id(0), key, State::default());
            venue.see(&view, NOW_MS).expect("it is a market");
            let (mut journal, ..) = Journal::open(MemoryDisk::new(), [1; 32]).expect("it is new");
            time(messages.len(), || {
                // As many at once as come while a disk is written.
                for messages in messages.chunks(100) {
                    for text in messages {
                        let call = Call::read(text);
                        let request = call.request.expect("it is one");
                        let answer = venue.answer(&request, NOW_MS);
                        assert!(answer.is_ok(), "{answer:?}");
                        black_box(serde_json::to_string(&Answer::new(call.id, answer)).ok());
                    }
                    let effects = venue.take_effects(NOW_MS);
                    journal.append(&effects.records).expect("there is room");
                    journal.flush().expect("it is memory");
                    black_box(tell(&effects));
                }
            })
        })
    }
}

pub(crate) fn rows() -> Vec<Row> {
    let resting = Floor::new();
    let quotes = (1..=ORDERS / 2).map(|nonce| {
        let step = i64::try_from(nonce % 100).expect("below a hundred") * 1_000_000;
        resting.message(
            nonce,
            nonce % 2 == 0,
            if nonce % 2 == 0 {
                PRICE - step - 1_000_000
            } else {
                PRICE + step
            },
            Manner::PostOnly,
        )
    });
    let quotes = quotes.collect();
    let trading = Floor::new();
    let pairs = (1..=ORDERS).map(|nonce| {
        // Who is there first takes turns, and so does who buys: nobody ends with a position.
        trading.message(nonce, nonce % 4 < 2, PRICE, Manner::Limit)
    });
    let pairs = pairs.collect();
    vec![
        resting.row("an order to a venue that rests", quotes),
        trading.row("an order to a venue, every second one trades", pairs),
    ]
}
