//! `quorate proof`: files that prove themselves after the committee that made them is gone.

use serde_json::Value;

use crate::committee::{Committee, finished, until};
use crate::follower;
use crate::fork::tell_fork;

/// Runs a command that must succeed, and gives its JSON.
fn run(arguments: &[&str]) -> Value {
    let output = finished(&[&["--json"][..], arguments].concat());
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{arguments:?}: {error}");
    serde_json::from_slice(&output.stdout).unwrap()
}

fn code(arguments: &[&str]) -> Option<i32> {
    finished(arguments).status.code()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_proves_itself_to_whoever_has_the_key() {
    let mut committee = Committee::start();
    committee.reach(&[0, 1, 2, 3], 1).await;
    let path = |name: &str| committee.path(name).display().to_string();
    let (endpoint, genesis) = (committee.public(1), path("genesis.json"));
    let [payer, payee] = [0, 1].map(|index| path(&format!("accounts/{index}.json")));
    let owner = run(&["keys", "show", &payee]);
    let [payee, owner] = ["account", "public_key"].map(|name| owner[name].as_str().unwrap());
    let passphrase = path("passphrase");
    let pay = ["tx", "transfer", "--amount", "7", "--to", payee];
    let keys = ["--from-key", &payer, "--passphrase-file", &passphrase];
    let at = ["--endpoint", &endpoint, "--genesis", &genesis];
    let paid = run(&[&pay[..], &keys, &at].concat());
    let transaction = paid["transaction"].as_str().unwrap();

    let absent = "00".repeat(32);
    let subjects: [(&str, &[&str]); 4] = [
        ("finality", &["finality"]),
        ("account", &["account", payee]),
        ("no_account", &["account", &absent]),
        ("receipt", &["receipt", transaction]),
    ];
    let files = subjects.map(|(claim, _)| path(&format!("{claim}.proof")));
    for ((claim, subject), file) in subjects.iter().zip(&files) {
        let get = ["proof", "get"];
        let shown = run(&[&get[..], subject, &["--out", file], &at].concat());
        assert_eq!(shown["claim"], *claim);
    }
    // Keys in place of ids: an owner's, and one that has no first account.
    let stranger = run(&["keys", "show", &path("validator-0/identity.json")]);
    let stranger = stranger["public_key"].as_str().unwrap();
    let file = path("key.proof");
    let (get, show) = (
        ["proof", "get", "account", "--out", &file],
        ["account", "show"],
    );
    let perhaps = "if you gave a public key";
    for (command, id, hint) in [
        (&get[..], owner, Some(perhaps)),
        (&show, owner, Some(payee)),
        (&show, stranger, Some(perhaps)),
        (&show, &absent, None),
    ] {
        let got = finished(&[command, &[id, "--json"], &at].concat());
        let said = String::from_utf8_lossy(&got.stderr);
        assert!(got.status.success(), "{said}");
        assert_eq!(said.contains("public key"), hint.is_some(), "{said}");
        assert!(hint.is_none_or(|hint| said.contains(hint)), "{said}");
    }
    // Under the certificate of now, so that a reader need not know what held then.
    committee.reach(&[1], 3).await;
    let old = path("old.proof");
    let get = ["proof", "get", "finality", "--height", "1", "--out", &old];
    let shown = run(&[&get[..], &at].concat());
    let certified_height = shown["certified_height"].as_u64();
    assert_eq!(shown["height"], 1);
    assert!(certified_height > Some(1), "{shown}");
    let (own, file) = (paid["account"].as_str().unwrap(), path("payer.proof"));
    let shown = run(&[&["proof", "get", "account", own, "--out", &file][..], &at].concat());
    let next = paid["sequence"].as_u64().unwrap() + 1;
    assert_eq!(shown["lanes"][0]["next_sequence"], next, "{shown}");
    let chain = run(&["--endpoint", &endpoint, "status"])["chain_id"].clone();
    let certificate = run(&["--endpoint", &endpoint, "certificate", "show"]);
    // A chain alone is never lost, and proves that too.
    let losses = [&["proof", "verify", &old, "--losses"][..], &at].concat();
    let not_void = &run(&losses)["not_void"];
    assert!(not_void["height"].as_u64() >= certified_height);
    assert_eq!(not_void["in_history"], true);
    follower::require_ends(&endpoint).await;
    tell_fork(&committee, &endpoint).await;
    let anchor = [&losses[..], &["--anchor", &endpoint]].concat();
    assert_eq!(code(&anchor), Some(2));
    for index in 0..4 {
        committee.kill(index);
    }
    until("the committee's end", String::new, async || {
        committee.head(1).await.is_none()
    })
    .await;

    assert_eq!(code(&losses), Some(4));
    let with_genesis = ["--genesis", &genesis];
    for ((claim, _), file) in subjects.iter().zip(&files) {
        let shown = run(&[&["proof", "verify", file][..], &with_genesis].concat());
        assert_eq!(
            (&shown["claim"], &shown["verified"]),
            (&(*claim).into(), &true.into())
        );
    }
    let shown = run(&["proof", "verify", &files[1], "--genesis", &genesis]);
    assert_eq!(shown["free"][0]["atoms"], "1000000000007");
    let shown = run(&["proof", "verify", &files[3], "--genesis", &genesis]);
    assert_eq!(
        (&shown["transaction"], &shown["height"]),
        (&paid["transaction"], &paid["height"])
    );

    let shown = run(&["proof", "verify", &old, "--genesis", &genesis]);
    assert_eq!(shown["certified_height"].as_u64(), certified_height);

    // The two keys that a wallet may have pinned.
    let chain = ["--chain", chain.as_str().unwrap()];
    let key = certificate["group_public_key"].as_str().unwrap();
    let verify = ["proof", "verify", &files[1]];
    run(&[&verify[..], &chain, &["--group-key", key]].concat());
    let beacon = [&verify[..], &chain, &["--beacon-key", key]].concat();
    let mistaken = finished(&beacon);
    assert_eq!(mistaken.status.code(), Some(5));
    assert!(String::from_utf8_lossy(&mistaken.stderr).contains("--group-key KEY"));
    assert_eq!(code(&verify), Some(2));

    // A file that was touched, and one that is something else.
    let mut bytes = std::fs::read(&files[1]).unwrap();
    let last = bytes.len() - 1;
    bytes[last] ^= 1;
    std::fs::write(&files[1], &bytes).unwrap();
    assert_eq!(code(&[&verify[..], &with_genesis].concat()), Some(5));
    assert_eq!(
        code(&["proof", "verify", &genesis, "--genesis", &genesis]),
        Some(3)
    );

    // A validator that has nothing yet is behind, and no liar.
    std::fs::remove_dir_all(committee.path("validator-1/data")).unwrap();
    committee.run_with(1, &["--lost-disk"]);
    let story = || committee.log(1);
    until("it answers", story, async || code(&losses) != Some(4)).await;
    assert_eq!(code(&losses), Some(11));
}
