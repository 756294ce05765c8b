//! The tables of `docs/operation-formats.md` and `docs/payment-formats.md` read what the code writes.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use quorate_settlement::simulation::Input;
use quorate_settlement::{
    Body, Operation, ParameterChange, Parameters, SettlementStatement, SignedOperation, Signer,
};
use quorate_types::{
    AccountId, AssetId, Body as Payment, ChainId, Encode, Epoch, FeedId, Hash32, IdentityKey,
    IdentitySignature, InstrumentId, KeySignature, Predecessor, Round, ShardId, Signature,
    SignedTransaction, Transaction,
};

use crate::encodings::LOG;

const OPERATIONS: &str = include_str!("../../../../docs/operation-formats.md");
const PAYMENTS: &str = include_str!("../../../../docs/payment-formats.md");

/// The cells of the rows of all tables whose last column has this title, each behind the title of its table's first column.
fn rows(page: &'static str, last: &str) -> Vec<(&'static str, Vec<&'static str>)> {
    let cells = |line: &'static str| line.trim_matches('|').split('|').map(str::trim).collect();
    let tables = page.split("\n\n").filter(|part| part.starts_with('|'));
    let tables = tables.map(|table| table.lines().map(cells).collect::<Vec<Vec<_>>>());
    let tables = tables.filter(|table| table[0].last() == Some(&last));
    let rows = tables.flat_map(|table| {
        let title = table[0][0];
        table.into_iter().skip(2).map(move |row| (title, row))
    });
    rows.collect()
}

/// Somebody who knows the page, and no code.
struct Reader {
    /// Rows by `Value` and a name, or by a type and the number of its variant.
    rows: BTreeMap<(&'static str, &'static str), Vec<&'static str>>,
    used: BTreeSet<(&'static str, &'static str)>,
    /// What was read: the names of variants, and those of numbers with their values.
    read: Vec<(&'static str, Option<i128>)>,
}

impl Reader {
    fn value(&mut self, name: &'static str, kind: &'static str, bytes: &mut &[u8]) {
        let mut number = |width: usize| {
            let mut wide = [0; 16];
            wide[..width].copy_from_slice(bytes.split_off(..width).expect(name));
            i128::from_le_bytes(wide)
        };
        let bits = kind.strip_prefix(['u', 'i']);
        if let Some(bits) = bits.map(|bits| bits.parse::<usize>().unwrap()) {
            let spare = if kind.starts_with('i') { 128 - bits } else { 0 };
            let value = number(bits / 8) << spare >> spare;
            match name.parse::<i128>() {
                Ok(constant) => assert_eq!(value, constant),
                Err(_) => self.read.push((name, Some(value))),
            }
        } else if let Some(length) = kind.strip_prefix("bytes") {
            bytes.split_off(..length.parse().unwrap()).expect(name);
        } else if kind.starts_with('[') {
            for _ in 0..number(4) {
                self.value(name, kind.trim_matches(['[', ']']), bytes);
            }
        } else if self.rows.contains_key(&("Value", kind)) {
            self.fields(("Value", kind), bytes);
        } else {
            let variant = number(1).to_string();
            let row = self.rows.keys().find(|it| **it == (kind, &variant));
            let row = *row.expect(kind);
            self.read.push((self.rows[&row][1].trim_matches('`'), None));
            self.fields(row, bytes);
        }
    }

    fn fields(&mut self, row: (&'static str, &'static str), bytes: &mut &[u8]) {
        self.used.insert(row);
        for field in self.rows[&row].last().unwrap().split_terminator(", ") {
            let (name, kind) = field.split_once(' ').unwrap();
            self.value(name.trim_matches('`'), kind, bytes);
        }
    }
}

/// Those of a seeded market that the page is about, and one of each kind that it may lack.
fn operations() -> Vec<SignedOperation> {
    let (chain, shard, account) = (ChainId([1; 32]), ShardId(7), AccountId([2; 32]));
    let change = ParameterChange {
        chain,
        shard,
        epoch: Epoch(9),
        parameters: Parameters::default(),
    };
    let settled = SettlementStatement {
        chain,
        feed: FeedId(3),
        expiry_ms: 11,
        price: 12,
    };
    let rare = [
        Body::SettlePrice(settled, Signature([5; 48])),
        Body::ExpirePage {
            instrument: InstrumentId(6),
            accounts: 8,
        },
        Body::CreateAccount {
            owner: IdentityKey([3; 32]),
            sub: 4,
        },
        Body::CloseAccount,
        Body::Transfer {
            to: account,
            asset: AssetId(13),
            amount: 14,
        },
        Body::SetParameters(change, Signature([5; 48])),
        Body::Absorb {
            account,
            rounds: Vec::new(),
        },
    ];
    let rare = rare.map(|body| SignedOperation::unsigned(chain, shard, body));
    let seeded = LOG.iter().filter_map(|(_, input)| match input {
        Input::Operation(signed) => Some((**signed).clone()),
        _ => None,
    });
    let is_told = |it: &SignedOperation| !matches!(it.operation.body.kind(), 22..=24 | 26 | 27);
    seeded.filter(is_told).chain(rare).collect()
}

/// The page's example.
fn payment() -> Transaction {
    let body = Payment::Transfer {
        from: AccountId([3; 32]),
        to: AccountId([2; 32]),
        asset: AssetId(0),
        amount: 2_500_000,
    };
    Transaction {
        chain: ChainId([1; 32]),
        shard: ShardId(0),
        access: body.touched(),
        body,
        dependencies: Vec::new(),
        lane: 0,
        sequence: 5,
        valid_until_round: Round(u64::MAX),
        max_fee: 9,
    }
}

/// One of each kind that the page is about.
fn payments() -> Vec<SignedTransaction> {
    let (from, owner) = (AccountId([3; 32]), IdentityKey([4; 32]));
    let (sub, asset, amount) = (6, AssetId(7), 8);
    let send = |post| Payment::Send {
        from,
        destination: ShardId(11),
        to: from,
        asset,
        amount,
        reference: Hash32::ZERO,
        post,
    };
    let opening = Payment::OpenAccount {
        from,
        owner,
        sub,
        asset,
        amount,
    };
    let creation = Payment::CreateAccount { owner, sub };
    let sign = |body| {
        let dependencies = vec![Predecessor {
            account: from,
            lane: 12,
            sequence: 13,
        }];
        let transaction = Transaction {
            body,
            dependencies,
            ..payment()
        };
        let signature = KeySignature {
            key_index: 0,
            signature: IdentitySignature([5; 64]),
        };
        SignedTransaction::new(transaction, vec![signature])
    };
    let bodies = [creation, payment().body, send(false), opening, send(true)];
    bodies.map(sign).into()
}

/// Reads these by the tables of a page, which they must use up.
fn read_by<T: Encode + Debug>(page: &'static str, all: &[T]) {
    let rows = rows(page, "Fields").into_iter();
    let mut reader = Reader {
        rows: rows.map(|(title, row)| ((title, row[0]), row)).collect(),
        used: BTreeSet::new(),
        read: Vec::new(),
    };
    for signed in all {
        let bytes = signed.to_bytes();
        let mut rest = &bytes[..];
        reader.value("", "Signed", &mut rest);
        assert!(rest.is_empty(), "{signed:?}");
        // The code has the same names, and a value stands behind its name, or behind that and a type's.
        let shown = format!("{signed:?}")
            .replace("true", "1")
            .replace("false", "0");
        let words = shown.split(|it: char| !it.is_alphanumeric() && !"_-".contains(it));
        let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
        let has_orders = words.contains(&"FillBatch");
        for (name, value) in reader.read.drain(..) {
            let mut named = (0..words.len()).filter(|at| words[*at] == name);
            let has = |at: usize| {
                let mut behind = words[at + 1..].iter().take(3);
                value.is_none_or(|value| behind.find_map(|it| number(it)) == Some(value))
            };
            // An order's version follows from its expiry.
            assert!(
                named.any(has) || (has_orders && name == "version"),
                "{name} {value:?}: {shown}"
            );
        }
    }
    let unused = reader.rows.keys().filter(|row| !reader.used.contains(row));
    assert_eq!(unused.collect::<Vec<_>>(), [&("", ""); 0]);
}

#[test]
fn every_field_stands_where_the_page_says() {
    read_by(OPERATIONS, &operations());
    read_by(PAYMENTS, &payments());
}

#[test]
fn groups_sign_what_the_page_says() {
    let fronts = rows(OPERATIONS, "In front of it in the message").into_iter();
    let fronts: BTreeMap<_, _> = fronts
        .map(|(_, row)| (row[0], row[2].trim_matches('`')))
        .collect();
    let mut seen = BTreeSet::new();
    for signed in operations() {
        let (name, message, statement) = match &signed.operation.body {
            Body::OracleUpdate(it, _) => ("Round", it.signing_bytes(), it.to_bytes()),
            Body::SettlePrice(it, _) => ("Settlement", it.signing_bytes(), it.to_bytes()),
            Body::Deposit(it, _) => ("Deposit", it.signing_bytes(), it.to_bytes()),
            Body::SetParameters(it, _) => ("Change", it.signing_bytes(), it.to_bytes()),
            Body::List(it, _) => ("Listing", it.signing_bytes(), it.to_bytes()),
            _ => continue,
        };
        assert_eq!(
            digits(message.strip_suffix(&statement[..]).unwrap()),
            fronts[name]
        );
        seen.insert(name);
    }
    assert!(seen.iter().eq(fronts.keys()), "{seen:?}");
}

#[test]
fn the_examples_have_their_bytes_and_their_ids() {
    let operation = Operation {
        chain: ChainId([1; 32]),
        shard: ShardId(0),
        signers: vec![Signer {
            account: AccountId([2; 32]),
            lane: 0,
            sequence: 5,
        }],
        dependencies: Vec::new(),
        valid_until_round: Round(u64::MAX),
        max_fee: 0,
        body: Body::Withdraw {
            asset: AssetId(0),
            amount: 2_500_000,
            destination: Hash32([3; 32]),
        },
    };
    for (page, bytes, id) in [
        (OPERATIONS, operation.to_bytes(), operation.id()),
        (PAYMENTS, payment().to_bytes(), Hash32(payment().id().0)),
    ] {
        let example = page.split("```").nth(1).unwrap().split_whitespace().skip(1);
        assert_eq!(example.collect::<String>(), digits(&bytes));
        assert!(page.contains(&format!("Its id is `{id}`")), "{id}");
    }
}

/// The largest of 128 bits count from the other end.
fn number(word: &str) -> Option<i128> {
    let unsigned = word.parse().map(u128::cast_signed);
    unsigned.or_else(|_| word.parse()).ok()
}

fn digits(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}
