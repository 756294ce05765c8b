//! `docs/vectors/orders.json`: what whoever signs orders in another language must come to. `QUORATE_REWRITE=1` writes it anew.

use std::path::Path;

use chacha20::ChaCha20Rng;
use quorate_crypto::IdentitySecret;
use quorate_files::keystore::{Keystore, Passphrase, ScryptCost};
use quorate_settlement::{Body, Expiry, Operation, Order, SignedOperation, SignedOrder, Signer};
use quorate_types::{AccountId, ChainId, DomainTag, Encode, InstrumentId, Round, ShardId};
use rand_core::SeedableRng;
use serde_json::{Value, json};

const CHAIN: ChainId = ChainId([0xc4; 32]);
const VENUE: AccountId = AccountId([0x5e; 32]);
/// With letters that have several encodings, and one that nobody can see.
const PASSPHRASE: &str = "Caf\u{e9} \u{2168}\u{7f}";

/// Whose key and account it is, and what these are called.
fn signer(seed: u8, sub: u32) -> (IdentitySecret, AccountId, Value) {
    let secret = IdentitySecret::from_bytes(&[seed; 32]);
    let account = AccountId::derive(&secret.public(), sub);
    let shown = json!({
        "seed": hex::encode([seed; 32]),
        "sub": sub,
        "owner": secret.public().to_hex(),
        "account": account.to_hex(),
    });
    (secret, account, shown)
}

fn join(first: Value, second: Value) -> Value {
    let (Value::Object(mut first), Value::Object(second)) = (first, second) else {
        panic!("only objects have fields");
    };
    first.extend(second);
    Value::Object(first)
}

fn order(what: &str, seed: u8, sub: u32, change: impl Fn(&mut Order)) -> Value {
    let (secret, account, shown) = signer(seed, sub);
    let mut order = Order {
        chain: CHAIN,
        shard: ShardId(0),
        account,
        venue: VENUE,
        instrument: InstrumentId(1),
        is_buy: true,
        lots: 10,
        limit_price: 200_000_000_000,
        fee_cap_ppm: 500,
        is_reduce_only: false,
        expires: Expiry::Time(1_767_225_600_000),
        nonce: 1,
    };
    change(&mut order);
    let Expiry::Time(expires) = order.expires else {
        panic!("others than programs in Rust sign no orders that expire with a round");
    };
    let signature = secret.sign(DomainTag::OrderSignature, &order.id().0);
    let signed = json!({
        "what": what,
        "order": {
            "chain": order.chain.to_hex(),
            "shard": order.shard.0,
            "venue": order.venue.to_hex(),
            "instrument": order.instrument.0,
            "side": if order.is_buy { "buy" } else { "sell" },
            "lots": order.lots.to_string(),
            "limitPrice": order.limit_price.to_string(),
            "feeCapPpm": order.fee_cap_ppm,
            "reduceOnly": order.is_reduce_only,
            "expires": expires.to_string(),
            "nonce": order.nonce.to_string(),
        },
        "id": order.id().to_hex(),
        "signed": hex::encode(SignedOrder { order, signature }.to_bytes()),
    });
    join(signed, shown)
}

fn cancel(what: &str, place: (u16, u64), below_nonce: u64) -> Value {
    let (secret, account, shown) = signer(7, 0);
    let (lane, sequence) = place;
    let operation = Operation {
        chain: CHAIN,
        shard: ShardId(3),
        signers: vec![Signer {
            account,
            lane,
            sequence,
        }],
        dependencies: Vec::new(),
        valid_until_round: Round(90_000),
        max_fee: 0,
        body: Body::CancelOrders {
            venue: VENUE,
            below_nonce,
        },
    };
    let id = operation.id();
    let signed = SignedOperation {
        signatures: vec![secret.sign(DomainTag::SettlementSignature, &id.0)],
        operation,
    };
    let signed = json!({
        "what": what,
        "cancel": {
            "chain": CHAIN.to_hex(),
            "shard": 3,
            "venue": VENUE.to_hex(),
            "belowNonce": below_nonce.to_string(),
            "lane": lane,
            "sequence": sequence.to_string(),
            "validUntilRound": "90000",
        },
        "id": id.to_hex(),
        "signed": hex::encode(signed.to_bytes()),
    });
    join(signed, shown)
}

fn keystore() -> Value {
    let (secret, ..) = signer(7, 0);
    let mut rng = ChaCha20Rng::seed_from_u64(7);
    let passphrase = Passphrase::new(PASSPHRASE);
    let cost = ScryptCost::new(10).unwrap();
    let sealed = Keystore::seal_identity(&secret, &passphrase, cost, &mut rng);
    let content: Value = serde_json::from_str(&sealed.to_text()).unwrap();
    json!({"passphrase": PASSPHRASE, "content": content})
}

#[test]
fn orders_are_signed_alike_in_all_languages() {
    let about = "Orders and cancels of owners whose Ed25519 seed is known, and a key store of one of them. `id` is what is signed, `signed` \
        what is sent. docs/venues.md says what they mean.";
    let orders = [
        order("an order to buy", 7, 0, |_| ()),
        order("an order to sell that only reduces", 7, 0, |order| {
            (order.is_buy, order.is_reduce_only, order.nonce) = (false, true, 2);
        }),
        order("the largest numbers, of another account", 8, 5, |order| {
            (order.shard, order.instrument) = (ShardId(u32::MAX), InstrumentId(u32::MAX));
            (order.lots, order.limit_price) = (u64::MAX, i64::MAX);
            (order.fee_cap_ppm, order.nonce) = (u32::MAX, u64::MAX);
            order.expires = Expiry::Time(u64::MAX);
        }),
    ];
    let cancels = [
        cancel("a cancel of the first nine orders", (0, 12), 10),
        cancel(
            "a cancel of all there may ever be",
            (u16::MAX, u64::MAX - 1),
            u64::MAX,
        ),
    ];
    let lines = |values: &[Value]| {
        let lines: Vec<String> = values.iter().map(Value::to_string).collect();
        lines.join(",\n")
    };
    let text = format!(
        "{{\"about\": {},\n\"keystore\": {},\n\"orders\": [\n{}\n],\n\"cancels\": [\n{}\n]}}\n",
        json!(about),
        keystore(),
        lines(&orders),
        lines(&cancels),
    );
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/vectors/orders.json");
    if std::env::var_os("QUORATE_REWRITE").is_some() {
        std::fs::write(&path, &text).unwrap();
    }
    assert!(
        std::fs::read_to_string(&path).unwrap() == text,
        "docs/vectors/orders.json is stale: QUORATE_REWRITE=1 cargo test -p quorate-node --test it orders"
    );
}
