//! An atomic transaction pays somebody who does not sign, and on another shard.

use serde_json::{Value, json};

use crate::committee::{finished, until};
use crate::pair::{Relay, Shard, start_apart};

#[tokio::test(flavor = "multi_thread")]
async fn a_payee_who_does_not_sign_must_have_an_open_account() {
    let directory = tempfile::tempdir().unwrap();
    let [one, two] = start_apart(directory.path()).await;
    let key = |shard: &Shard| shard.genesis.allocations[0].owner.to_hex();
    let submit = |account: &str, more: &[&str], (code, why): (i32, &str)| {
        let file = one.committee.path("stranger.toml").display().to_string();
        let text = format!(
            "decider = 2\nexpiry = 0\npays = [{{ shard = 1, owner = '{}', atoms = '7' }}]\n\
             gets = [{{ shard = 2, account = '{account}', atoms = '7' }}]",
            key(&one)
        );
        std::fs::write(&file, text).unwrap();
        let output = one.try_atomic(&["submit", &file, "--from-key"], more);
        let story = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(code), "{story}");
        assert!(story.contains(why), "{story}");
    };
    let (open, wrong) = (two.account().to_hex(), "ab".repeat(32));
    let ask = format!("--shard=2={}", two.committee.public(0));
    submit(&open, &[], (2, "--shard 2=URL"));
    let other = format!("--shard=2={}", one.committee.public(0));
    submit(&open, &[&other], (2, "is no validator of shard 2"));
    submit(&wrong, &[&ask], (2, "has no account there"));
    submit(
        &key(&two),
        &[&ask],
        (2, &format!("its first account is {open}")),
    );
    let elsewhere = one.account().to_hex();
    submit(&open, &[&ask, "--max-fee=0"], (10, "This decides nothing"));
    submit(&elsewhere, &[&ask], (0, "is kept until that is opened"));
    submit(&elsewhere, &["--max-fee=1"], (10, "is 2 atoms of asset 0"));
    submit(&open, &[&ask, "--max-fee=2"], (0, "It is handed in"));
    submit(&wrong, &["--unopened"], (0, "It is handed in"));

    // Whoever asks for that account is told what waits for it.
    let _relay = Relay::start([&one, &two], directory.path().join("relay.log"));
    let (url, genesis) = (two.committee.public(0), two.genesis_file());
    let show = |account: &str, more: &[&str]| {
        let show = ["account", "show", account, "--endpoint", &url];
        let output = finished(&[&show[..], &["--genesis", &genesis], more].concat());
        String::from_utf8(output.stdout).unwrap()
    };
    let told = || show(&wrong, &[]);
    let is_kept = async || told().contains("7 atoms kept until it is opened");
    until("the payment is kept", told, is_kept).await;
    let suspended = |account: &str| {
        let shown: Value = serde_json::from_str(&show(account, &["--json"])).unwrap();
        assert_eq!(shown["exists"], false);
        shown["suspended"].clone()
    };
    assert_eq!(suspended(&wrong), json!([{ "asset": 0, "atoms": "7" }]));
    assert_eq!(suspended(&"cd".repeat(32)), Value::Null);
}
