//! The program, on exports of chains whose committee certifies what the tests want.
#![allow(clippy::unwrap_used, reason = "in tests a panic is the report")]

mod chain;

use std::path::Path;
use std::process::{Command, Output};

use quorate_types::{Account, AccountLayout, Decode, Encode, StateKey};
use serde_json::Value;

use chain::{ASSET, Chain, Entries, FEES};

fn run(args: &[&str], dir: &Path) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_quorate-solvency"));
    command.current_dir(dir).env_remove("QUORATE_GENESIS");
    command.args(args).output().unwrap()
}

/// What a call ends with.
#[track_caller]
fn ends(args: &[&str], dir: &Path, code: i32) -> String {
    let output = run(args, dir);
    let told = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_eq!(output.status.code(), Some(code), "{args:?}: {told}");
    told + &String::from_utf8_lossy(&output.stdout)
}

/// The values of all accounts.
fn accounts(entries: &mut Entries) -> impl Iterator<Item = &mut Vec<u8>> {
    let accounts = entries
        .iter_mut()
        .filter(|(key, _)| matches!(key, StateKey::Account(_)));
    accounts.map(|(_, value)| value)
}

/// Exports a state and proves it.
fn prove(chain: &Chain, dir: &Path, name: &str, change: impl FnOnce(&mut Entries)) -> Value {
    let mut entries = chain.entries();
    change(&mut entries);
    chain.export(entries, &dir.join(format!("{name}.export")));
    let (export, out) = (format!("{name}.export"), format!("{name}.solvency"));
    let args = [
        "prove",
        &export,
        "--genesis",
        "genesis.json",
        "--out",
        &out,
        "--json",
    ];
    let output = run(&args, dir);
    let told = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{told}");
    serde_json::from_slice(&output.stdout).unwrap()
}

#[test]
fn what_is_proved_is_compared_with_the_supply() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let chain = Chain::new(1, 6);
    chain.write_genesis(&dir.join("genesis.json"));
    let shown = prove(&chain, dir, "good", |_| ());
    assert_eq!(shown["is_exact"], true);
    assert_eq!(shown["accounts"], (6 * 1_000 - FEES).to_string());
    let verify = |file| ["verify", file, "--genesis", "genesis.json"];
    let told = ends(&verify("good.solvency"), dir, 0);
    assert!(told.contains("6,000 atoms"), "{told}");
    assert!(told.contains("a loss of shard 1"), "{told}");
    // Without an answer about losses there is no verdict.
    let nobody = ["--losses", "--endpoint", "nowhere"];
    let asking = |file| [&verify(file)[..], &nobody].concat();
    let told = ends(&asking("good.solvency"), dir, 2);
    assert!(told.contains("nowhere"), "{told}");
    assert!(!told.contains("6,000 atoms"), "{told}");

    // A committee that certifies one atom too many.
    let made = |entries: &mut Entries| {
        let value = accounts(entries).next().unwrap();
        let mut account = Account::from_bytes(value).unwrap();
        *account.free.get_mut(&ASSET).unwrap() += 1;
        *value = account.to_bytes();
    };
    let shown = prove(&chain, dir, "made", made);
    assert_eq!(shown["is_exact"], false);
    let told = ends(&asking("made.solvency"), dir, 18);
    assert!(told.contains("1 atoms more"), "{told}");

    // An owner sees that its account is counted: in this state, and by no file of another one.
    let first = Account::from_bytes(accounts(&mut chain.entries()).next().unwrap()).unwrap();
    let id = first.id().to_hex();
    let account = |export, id, out| {
        [
            "account",
            export,
            id,
            "--genesis",
            "genesis.json",
            "--out",
            out,
        ]
    };
    ends(&account("good.export", &id, "good.proof"), dir, 0);
    ends(&account("made.export", &id, "made.proof"), dir, 0);
    let nobodys = "0".repeat(64);
    ends(&account("good.export", &nobodys, "none.proof"), dir, 2);
    let counted = |file| [&verify("good.solvency")[..], &["--account", file]].concat();
    let told = ends(&counted("good.proof"), dir, 0);
    let atoms = first.free_of(ASSET) + first.held.get(&ASSET).unwrap_or(&0);
    assert!(
        told.contains(&format!("{atoms} atoms of account {id}")),
        "{told}"
    );
    let told = ends(&counted("made.proof"), dir, 5);
    assert!(told.contains("another state"), "{told}");
    let told = ends(&verify("good.proof"), dir, 3);
    assert!(told.contains("quorate proof verify"), "{told}");

    // What was made of other states, chains, or changed.
    let (good, made) = ("good.solvency", "made.solvency");
    let read = |name: &str| std::fs::read(dir.join(name)).unwrap();
    let (good, made) = (read(good), read(made));
    let refused = |what: &str, bytes: &[u8], code: i32| {
        std::fs::write(dir.join("bad.solvency"), bytes).unwrap();
        let output = run(&verify("bad.solvency"), dir);
        let told = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(code), "{what}: {told}");
    };
    let supply = 2 + 4 + u32::from_le_bytes(good[2..6].try_into().unwrap()) as usize;
    let mixed = [&good[..supply], &made[supply..]].concat();
    refused("the parts of another state", &mixed, 5);
    refused("cut", &good[..good.len() - 1], 3);
    refused("longer", &[&good[..], &[0]].concat(), 3);
    // Behind the supply: number of parts, rows, total, number of roots, a root.
    let flip = |at: usize| {
        let mut bytes = good.clone();
        bytes[at] ^= 1;
        bytes
    };
    refused("another total", &flip(supply + 5), 5);
    refused("another root", &flip(supply + 30), 5);
    refused("another proof", &flip(good.len() / 2), 5);
    refused("another supply", &flip(supply / 2), 5);

    Chain::new(2, 6).write_genesis(&dir.join("other.json"));
    ends(
        &["verify", "good.solvency", "--genesis", "other.json"],
        dir,
        5,
    );
    let args = [
        "prove",
        "good.export",
        "--genesis",
        "genesis.json",
        "--out",
        "x",
    ];
    let told = ends(&[&args[..], &["--asset", "9"]].concat(), dir, 2);
    assert!(told.contains("no asset 9"), "{told}");
}

/// Accounts of rules 1 are named, with the height from which on there will be none.
#[test]
fn a_chain_that_went_over_lately_is_told_when_to_try_again() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let chain = Chain::new(1, 3);
    chain.write_genesis(&dir.join("genesis.json"));
    let mut entries = chain.entries();
    for value in accounts(&mut entries) {
        let mut account = Account::from_bytes(value).unwrap();
        account.layout = AccountLayout::Lists;
        *value = account.to_bytes();
    }
    chain.export(entries, &dir.join("old.export"));
    let args = [
        "prove",
        "old.export",
        "--genesis",
        "genesis.json",
        "--out",
        "x",
    ];
    let told = ends(&args, dir, 11);
    assert!(told.contains("3 accounts are still written"), "{told}");
}
