//! Payments: the first to somebody, one with witnesses, and one whose validator starts again.

use std::path::Path;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use quorate_console::shell::quoted;
use serde_json::Value;

use crate::committee::{Committee, ended, finished, telling, typed};

#[tokio::test(flavor = "multi_thread")]
async fn a_first_payment_opens_an_account_that_costs_something() {
    let mut committee = Committee::lay_out();
    let file = committee.path("genesis.json");
    let mut genesis = quorate_files::genesis_file::read(&file).unwrap();
    genesis.account_fee = 20;
    std::fs::remove_file(&file).unwrap();
    quorate_files::genesis_file::write_new(&genesis, &file).unwrap();
    for index in 0..4 {
        committee.run(index);
    }
    committee.reach(&[0, 1, 2, 3], 1).await;

    let path = |name: &str| committee.path(name).display().to_string();
    let (endpoint, genesis, passphrase) = (
        committee.public(0),
        path("genesis.json"),
        path("passphrase"),
    );
    // An identity is a key like others, and has no account.
    let [payer, newcomer] = ["accounts/0.json", "validator-3/identity.json"].map(path);
    let keys = |sub: &str| {
        let shown = finished(&["--json", "keys", "show", &newcomer, "--sub", sub]);
        let shown: Value = serde_json::from_slice(&shown.stdout).unwrap();
        ["public_key", "account", "payee"].map(|of| shown[of].as_str().unwrap().to_owned())
    };
    let first = keys("0");
    let [owner, account, payee] = first.each_ref().map(String::as_str);
    let [_, third_account, third] = &keys("3");
    let tx = |what: &[&str], key: &str| {
        let keys = ["--from-key", key, "--passphrase-file", &passphrase];
        let at = ["--endpoint", &endpoint, "--genesis", &genesis];
        let output = finished(&[&["--json", "tx"], what, &keys, &at].concat());
        let code = output.status.code();
        let told = match code {
            Some(0) => output.stdout,
            _ => output.stderr,
        };
        (code, String::from_utf8(told).unwrap())
    };

    let (code, told) = tx(&["create-account"], &newcomer);
    assert_eq!(code, Some(10), "{told}");
    assert!(told.contains(&format!("--to-new {payee} ")), "{told}");
    let (code, told) = tx(&["transfer", "--to", account, "--amount", "7"], &payer);
    assert_eq!(code, Some(10), "{told}");
    assert!(told.contains("--to-new PAYEE"), "{told}");
    // What a payer without an account is told to run gets as far as the chain, which wants its price.
    let unopened = ["transfer", "--sub", "3", "--to", account, "--amount", "7"];
    let (code, told) = tx(&unopened, &newcomer);
    assert_eq!(code, Some(10), "{told}");
    let programs = Path::new(env!("CARGO_BIN_EXE_quorate")).parent().unwrap();
    let exports = format!("PATH={}", quoted(programs));
    let opened = typed(&exports, told.lines().last().unwrap());
    let told = String::from_utf8_lossy(&opened.stderr);
    assert_eq!(opened.status.code(), Some(10), "{told}");
    assert!(told.contains(&format!("--to-new {third} ")), "{told}");

    let pay = ["transfer", "--to-new", payee, "--amount", "7"];
    let (code, told) = tx(&pay, &payer);
    assert_eq!(code, Some(0), "{told}");
    let paid: Value = serde_json::from_str(&told).unwrap();
    assert_eq!(paid["fee"]["atoms"], "21", "{told}");
    let show = ["--json", "account", "show", account, "--endpoint"];
    let shown = finished(&[&show[..], &[&endpoint, "--genesis", &genesis]].concat());
    let shown: Value = serde_json::from_slice(&shown.stdout).unwrap();
    assert_eq!(shown["free"][0]["atoms"], "7");
    // Who repeats it with its number is not told to pay in another way. Who pays anew is.
    let number = paid["sequence"].to_string();
    let repeated = ["--sequence", &number, "--max-fee", "999"];
    for (more, is_advised) in [(&repeated[..], false), (&[], true)] {
        let (code, told) = tx(&[&pay[..], more].concat(), &payer);
        assert_eq!(code, Some(10), "{told}");
        assert_eq!(told.contains("take --to"), is_advised, "{told}");
        assert_eq!(told.contains("that has paid"), is_advised, "{told}");
    }
    let mixed_up = finished(&["account", "show", owner, "--endpoint", &endpoint]);
    let told = String::from_utf8_lossy(&mixed_up.stderr);
    assert!(
        told.contains(&format!("its first account is {account}")),
        "{told}"
    );
    let (code, told) = tx(&pay, &payer);
    assert_eq!(code, Some(10), "{told}");
    assert!(told.contains(&format!("{account} is open")), "{told}");
    let (code, told) = tx(&["create-account"], &newcomer);
    assert_eq!(code, Some(10), "{told}");
    assert!(told.contains(&format!("{account} is open")), "{told}");
    let unknown = ["transfer", "--to", payee, "--asset", "9", "--amount", "7"];
    let (code, told) = tx(&unknown, &payer);
    assert_eq!(code, Some(10), "{told}");
    assert!(told.contains("this chain has no asset 9"), "{told}");

    // A payment is called off by one of nothing with its number.
    let with_number = |to: &str, amount: &str| {
        let pay = ["transfer", "--lane", "5", "--sequence", "0"];
        tx(
            &[&pay[..], &["--to", to, "--amount", amount]].concat(),
            &payer,
        )
    };
    let own = paid["account"].as_str().unwrap();
    let (code, told) = with_number(own, "0");
    assert_eq!(code, Some(0), "{told}");
    let (code, told) = with_number(account, "7");
    assert_eq!(code, Some(10), "{told}");
    assert!(told.contains("BadSequence"), "{told}");

    // Who has too little is told how much, and of the fees if they are what is lacking.
    for (amount, lacks_fees) in [("8", false), ("7", true)] {
        let (code, told) = tx(
            &["transfer", "--to-new", third, "--amount", amount],
            &newcomer,
        );
        assert_eq!(code, Some(10), "{told}");
        let balance = format!("has 7 atoms of asset 0 free, and is to pay {amount}");
        assert!(told.contains(&balance), "{told}");
        assert!(told.contains("(InsufficientFree, 2005)"), "{told}");
        assert_eq!(told.contains("besides the fee"), lacks_fees, "{told}");
    }

    // Digits could be a wrong key, and nobody could spend what is paid to that.
    let mistyped = third.replace("quorate1", "quoratel");
    for (mistaken, reason) in [
        (owner, "a payee is needed"),
        (third_account, "a payee is needed"),
        (&mistyped, "mistyped"),
    ] {
        let (code, told) = tx(&["transfer", "--to-new", mistaken, "--amount", "7"], &payer);
        assert_eq!(code, Some(2), "{told}");
        assert!(told.contains(reason), "{told}");
    }
    // One value opens a sub-account, pays to it again and shows it.
    for flag in ["--to-new", "--to"] {
        let (code, told) = tx(&["transfer", flag, third, "--amount", "4"], &payer);
        assert_eq!(code, Some(0), "{told}");
    }
    let shown = finished(&["--json", "account", "show", third, "--endpoint", &endpoint]);
    let shown: Value = serde_json::from_slice(&shown.stdout).unwrap();
    assert_eq!(shown["account"], *third_account);
    assert_eq!(shown["free"][0]["atoms"], "8");
    let id = finished(&["account", "id", third]);
    assert_eq!(String::from_utf8_lossy(&id.stdout).trim(), third_account);
    for sub in ["0", "4"] {
        let other = finished(&["account", "id", third, "--sub", sub]);
        assert_eq!(other.status.code(), Some(2), "{sub}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn f_and_one_equal_receipts_spare_the_wait_for_a_certificate() {
    let mut committee = Committee::lay_out();
    for index in 0..3 {
        committee.run(index);
    }
    committee.reach(&[0, 1, 2], 1).await;
    let path = |name: &str| committee.path(name).display().to_string();
    let [payer, payee, passphrase, genesis] = [
        "accounts/0.json",
        "accounts/1.json",
        "passphrase",
        "genesis.json",
    ]
    .map(path);
    let shown = finished(&["--json", "keys", "show", &payee]);
    let shown: Value = serde_json::from_slice(&shown.stdout).unwrap();
    let to = shown["account"].as_str().unwrap();
    let endpoint = committee.public(0);
    let pay = |more: &[&str]| {
        let what = ["--json", "tx", "transfer", "--to", to, "--amount", "7"];
        let keys = ["--from-key", &payer, "--passphrase-file", &passphrase];
        let at = ["--endpoint", &endpoint, "--genesis", &genesis];
        finished(&[&what[..], &keys, &at, more].concat())
    };

    // One of two witnesses is not there.
    let [gone, other] = [3, 1].map(|index| committee.public(index));
    let witnesses = ["--witness", &gone, "--witness", &other];
    let output = pay(&[&["--wait", "committed"][..], &witnesses].concat());
    let told = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(0), "{told}");
    let shown: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert!(shown["agreed"] == 2 || shown["verified"] == true, "{shown}");

    for (wrong, told) in [
        (
            ["--wait", "committed", "--witness", &format!("{endpoint}/")],
            "named twice",
        ),
        (
            ["--wait", "certified", "--witness", &other],
            "--wait committed",
        ),
    ] {
        let output = pay(&wrong);
        assert_eq!(output.status.code(), Some(2));
        assert!(String::from_utf8_lossy(&output.stderr).contains(told));
    }

    // A program learns why a payment was refused.
    let output = pay(&["--lane", "1", "--sequence", "1000000"]);
    assert_eq!(output.status.code(), Some(10));
    let error = &serde_json::from_slice::<Value>(&output.stdout).unwrap()["error"];
    assert!(
        error["rejected"] == "BadSequence" && error["lane"] == 1,
        "{error}"
    );
}

/// One that stops keeps what waits for a block, and one that is killed does not.
#[tokio::test(flavor = "multi_thread")]
async fn a_payment_happens_once_though_its_validator_starts_again() {
    let mut committee = Committee::lay_out();
    let files = [
        "accounts/0.json",
        "accounts/1.json",
        "passphrase",
        "genesis.json",
    ];
    let [payer, payee, passphrase, genesis] =
        files.map(|name| committee.path(name).display().to_string());
    let json =
        |arguments: &[&str]| serde_json::from_slice::<Value>(&finished(arguments).stdout).unwrap();
    let shown = json(&["--json", "keys", "show", &payee]);
    let (to, endpoint) = (shown["account"].as_str().unwrap(), committee.public(0));
    let at = ["--endpoint", &endpoint, "--genesis", &genesis];
    let balance = || {
        let shown = json(&[&["--json", "account", "show", to], &at[..]].concat());
        shown["free"][0]["atoms"]
            .as_str()
            .unwrap()
            .parse::<u64>()
            .unwrap()
    };
    let what = ["tx", "transfer", "--to", to, "--amount", "7"];
    let keys = ["--from-key", &payer, "--passphrase-file", &passphrase];
    (0..3).for_each(|index| committee.run(index));
    committee.reach(&[0], 1).await;
    for (signal, sub) in [(Signal::SIGTERM, "1"), (Signal::SIGKILL, "2")] {
        let had = balance();
        committee.kill(2);
        // Something else takes the last block that it can make without a quorum.
        let other = ["tx", "create-account", "--sub", sub, "--wait", "accepted"];
        assert!(
            finished(&[&other[..], &keys, &at].concat())
                .status
                .success()
        );
        tokio::time::sleep(std::time::Duration::from_millis(500)).await;
        let paying = telling(&[&what[..], &keys, &at].concat(), "waiting for");
        kill(Pid::from_raw(committee.pid(0).cast_signed()), signal).unwrap();
        ended(committee.take(0)).await;
        committee.run(0);
        committee.run(2);
        let paid = paying.wait_with_output().unwrap();
        let told = String::from_utf8_lossy(&paid.stderr);
        assert!(paid.status.success(), "{signal}: {told}");
        assert_eq!(balance(), had + 7, "{signal}");
    }
}

/// A start goes back to the last checkpoint, where the payer's next number is one that it has used.
#[tokio::test(flavor = "multi_thread")]
async fn an_equal_payment_at_a_validator_that_has_just_started_is_another_one() {
    let mut committee = Committee::lay_out();
    let files = ["accounts/0.json", "accounts/1.json", "passphrase"];
    let [payer, payee, passphrase] = files.map(|name| committee.path(name).display().to_string());
    let json = |output: &[u8]| serde_json::from_slice::<Value>(output).unwrap();
    let shown = json(&finished(&["--json", "keys", "show", &payee]).stdout);
    let (to, endpoint) = (shown["account"].as_str().unwrap(), committee.public(0));
    let what = ["--json", "tx", "transfer", "--to", to, "--amount", "7"];
    let keys = ["--from-key", &payer, "--passphrase-file", &passphrase];
    let pay = [&what[..], &keys, &["--endpoint", &endpoint]].concat();
    (0..3).for_each(|index| committee.run(index));
    committee.reach(&[0], 1).await;
    assert_eq!(json(&finished(&pay).stdout)["sequence"], 0);

    (0..3).for_each(|index| committee.kill(index));
    committee.run(0);
    committee.reach(&[0], 0).await;
    let out = committee.path("old.proof").display().to_string();
    let get = ["proof", "get", "account", to, "--out", &out];
    let got = finished(&[&get[..], &["--endpoint", &endpoint]].concat());
    let warning = String::from_utf8_lossy(&got.stderr);
    assert!(warning.contains("what it shows may be old"), "{warning}");
    let paying = telling(&pay, "has caught up");
    (1..3).for_each(|index| committee.run(index));
    let paid = json(&paying.wait_with_output().unwrap().stdout);
    assert_eq!(
        (&paid["sequence"], &paid["status"]),
        (&1.into(), &"certified".into())
    );

    // A number that the payer has counted waits for a validator that knows of neither payment. The others only sleep: after a start
    // they would tell of earlier heights.
    let height = committee.highest(&[0]).await;
    committee.reach(&[1, 2], height).await;
    let others = [0, 1, 2].map(|index| Pid::from_raw(committee.pid(index).cast_signed()));
    let signal = |signal| {
        for pid in others {
            kill(pid, signal).unwrap();
        }
    };
    signal(Signal::SIGSTOP);
    committee.run(3);
    committee.reach(&[3], 0).await;
    let counted = ["--sequence", "2", "--endpoint", &committee.public(3)];
    let paying = telling(&[&what[..], &keys, &counted].concat(), "has caught up");
    signal(Signal::SIGCONT);
    let paid = json(&paying.wait_with_output().unwrap().stdout);
    assert_eq!(paid["status"], "certified", "{paid}");
}
