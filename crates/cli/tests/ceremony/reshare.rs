//! Hand-overs by files: 4 to 7 to 5 members, and a refresh.

use serde_json::Value;

use crate::desk::{Desk, Ran};
use crate::key;

/// Those that the first key was made with.
const ENROLMENTS: [&str; 4] = [
    "m0/enrolment.json",
    "m1/enrolment.json",
    "m2/enrolment.json",
    "m3/enrolment.json",
];

/// A committee whose members are the first ones of a desk, each with its newest share.
struct Committee {
    members: usize,
    transcript: String,
    /// The share's key store of each member.
    shares: Vec<String>,
}

fn quorum(members: usize) -> usize {
    members - (members - 1) / 3
}

/// The committee of the first key.
fn first_key() -> (Desk, Committee) {
    let committee = Committee {
        members: key::HOLDERS,
        transcript: "transcript.bin".into(),
        shares: (0..key::HOLDERS)
            .map(|member| format!("m{member}/key/share.json"))
            .collect(),
    };
    (key::held(), committee)
}

/// Definition of the hand-over to the first `members` members, who enrol afresh.
fn define(desk: &Desk, old: &Committee, members: usize, name: &str) -> String {
    let mut enrolments: Vec<String> = Vec::new();
    for member in 0..members {
        let folder = format!("m{member}/{name}");
        desk.make(&folder);
        desk.enrol(member, &folder);
        enrolments.extend(["--member".into(), format!("{folder}/enrolment.json")]);
    }
    let enrolments: Vec<&str> = enrolments.iter().map(String::as_str).collect();
    let out = format!("{name}.json");
    let new = ["ceremony", "reshare", "new", "--name", name, "--out", &out];
    let from = ["--previous", &old.transcript];
    let organiser = ["--organiser-keystore", "m0/identity.json"];
    desk.ok(&[&new[..], &from, &organiser].concat(), &enrolments);
    out
}

fn deal(desk: &Desk, old: &Committee, definition: &str, member: usize, out: &str) -> Ran {
    let identity = format!("m{member}/identity.json");
    let deal = ["ceremony", "reshare", "deal", "--definition", definition];
    let keys = [
        "--identity-keystore",
        &identity,
        "--share-keystore",
        &old.shares[member],
    ];
    desk.run(&[&deal[..], &keys, &["--out", out]].concat())
}

fn order(desk: &Desk, definition: &str, dealings: &[String], out: &str) -> Ran {
    let order = ["ceremony", "reshare", "order", "--json", "--out", out];
    let mut files = vec!["--definition", definition];
    for dealing in dealings {
        files.extend(["--dealing", dealing]);
    }
    desk.run(&[&order[..], &files].concat())
}

fn ready(desk: &Desk, definition: &str, list: &str, member: usize, name: &str) -> Ran {
    let keystore = format!("m{member}/{name}/encryption.json");
    let dir = format!("m{member}/{name}/key");
    let ready = ["ceremony", "reshare", "ready", "--json", "--dir", &dir];
    let files = ["--definition", definition, "--list", list];
    let key = ["--encryption-keystore", &keystore];
    desk.run_cheaply(&[&ready[..], &files, &key].concat())
}

fn finish(desk: &Desk, definition: &str, list: &str, words: &[String], out: &str) -> Ran {
    let finish = ["ceremony", "reshare", "finish", "--json", "--out", out];
    let mut files = vec!["--definition", definition, "--list", list];
    for word in words {
        files.extend(["--ready", word]);
    }
    desk.run(&[&finish[..], &files].concat())
}

fn verified(desk: &Desk, transcript: &str, more: &[&str]) -> Value {
    let verify = ["ceremony", "transcript", "verify", "--json", transcript];
    desk.run(&[&verify, more].concat()).json()
}

/// A whole hand-over, with the last members of the old committee dealing, and every step run `times` times.
fn hand_over(desk: &Desk, old: &Committee, members: usize, name: &str, times: usize) -> Committee {
    let definition = define(desk, old, members, name);
    let first = old.members - quorum(old.members);
    let mut dealings = Vec::new();
    for member in first..old.members {
        let out = format!("{name}-dealing-{member}.bin");
        deal(desk, old, &definition, member, &out).ok();
        // Killed between two writes or run again: it is the same dealing, wherever it is put.
        let again = format!("{name}-again-{member}.bin");
        deal(desk, old, &definition, member, &again).ok();
        assert_eq!(desk.read(&out), desk.read(&again));
        dealings.push(out);
    }
    let list = format!("{name}-list.bin");
    order(desk, &definition, &dealings[1..], &list).fails(11, &["not written"]);
    for _ in 0..times {
        order(desk, &definition, &dealings, &list).ok();
    }
    let mut words = Vec::new();
    for member in 0..members {
        let said: Vec<Value> = (0..times)
            .map(|_| ready(desk, &definition, &list, member, name).json())
            .collect();
        assert!(said.iter().all(|one| *one == said[0]), "{said:?}");
        words.push(format!("m{member}/{name}/key/ready.bin"));
    }
    let transcript = format!("{name}-transcript.bin");
    let few = &words[..quorum(members) - 1];
    finish(desk, &definition, &list, few, &transcript).fails(11, &["are needed"]);
    assert!(!desk.path(&transcript).exists());
    let enough = &words[members - quorum(members)..];
    for _ in 0..times {
        finish(desk, &definition, &list, enough, &transcript).ok();
    }
    let before = verified(desk, &old.transcript, &[]);
    let follows = ["--definition", &definition, "--previous", &old.transcript];
    let shown = verified(desk, &transcript, &follows);
    assert_eq!(shown["group_key"], before["group_key"]);
    assert_eq!(shown["previous_checked"], true);
    let new = Committee {
        members,
        transcript,
        shares: (0..members)
            .map(|member| format!("m{member}/{name}/key/share.json"))
            .collect(),
    };
    erase(desk, old, &new, name);
    new
}

/// Removes some files of a folder.
fn forget(desk: &Desk, folder: &str, is_gone: fn(&str) -> bool) {
    for file in desk.names(folder).iter().filter(|file| is_gone(file)) {
        std::fs::remove_file(desk.path(&format!("{folder}/{file}"))).unwrap();
    }
}

/// Old shares go, new ones do not.
fn erase(desk: &Desk, old: &Committee, new: &Committee, name: &str) {
    let erase = |share: &str| {
        let erase = ["ceremony", "reshare", "erase", "--json"];
        let files = ["--share-keystore", share, "--transcript", &new.transcript];
        desk.run(&[&erase[..], &files].concat())
    };
    erase(&new.shares[0]).fails(3, &["nothing was erased"]);
    for share in &old.shares {
        assert_eq!(erase(share).json()["already"], false);
    }
    assert_eq!(erase(&old.shares[0]).json()["already"], true);
    // Member 0 had not dealt.
    let late = deal(desk, old, &format!("{name}.json"), 0, "late.bin");
    late.fails(3, &["sealed by"]);
    // The last one comes late, and has nothing but its encryption key and the transcript.
    let late = format!("m{}/{name}", new.members - 1);
    forget(desk, &late, |file| file.contains("ready"));
    std::fs::remove_dir_all(desk.path(&format!("{late}/key"))).unwrap();
    // Some make the directory first.
    if new.members == 5 {
        std::fs::create_dir(desk.path(&format!("{late}/key"))).unwrap();
    }
    let key = ["--encryption-keystore", &format!("{late}/encryption.json")];
    let recover = ["ceremony", "recover", "--transcript", &new.transcript];
    let out = ["--out", &format!("{late}/key")];
    desk.run_cheaply(&[&recover[..], &key, &out].concat()).ok();
    let abandon = [
        "ceremony",
        "reshare",
        "abandon",
        "--definition",
        &format!("{name}.json"),
    ];
    let abandoned = desk.run(&[&abandon[..], &key].concat());
    abandoned.fails(3, &["nothing was erased", "--dir"]);
    for member in 0..new.members {
        let dir = format!("m{member}/{name}/key");
        let erase = ["ceremony", "erase", "--dir", &dir, "--transcript"];
        desk.ok(&erase, &[&new.transcript]);
    }
}

#[test]
fn four_hand_over_to_seven_and_they_to_five_and_those_refresh() {
    let (desk, four) = first_key();
    let key = verified(&desk, &four.transcript, &[])["group_key"].clone();
    let seven = hand_over(&desk, &four, 7, "seven", 1);
    let five = hand_over(&desk, &seven, 5, "five", 1);
    let fresh = hand_over(&desk, &five, 5, "fresh", 2);
    let last = verified(&desk, &fresh.transcript, &["--previous", &five.transcript]);
    assert_eq!(last["group_key"], key);
    // A transcript does not follow one that is two steps back.
    let verify = ["ceremony", "transcript", "verify", &fresh.transcript];
    let skipped = desk.run(&[&verify[..], &["--previous", &seven.transcript]].concat());
    skipped.fails(5, &["does not follow"]);
}

#[test]
fn liars_are_named_and_a_member_is_ready_for_one_list() {
    let (desk, old) = first_key();
    let definition = define(&desk, &old, 4, "next");
    let mut dealings = Vec::new();
    for member in 0..4 {
        let out = format!("dealing-{member}.bin");
        deal(&desk, &old, &definition, member, &out).ok();
        dealings.push(out);
    }
    // Somebody changed a dealing on the way: that says nothing about its dealer.
    let mut bytes = desk.read("dealing-0.bin");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    desk.write("dealing-0.bin", &bytes, 0o644);
    let ordered = order(&desk, &definition, &dealings, "list.bin").json();
    assert_eq!(ordered["counted"], serde_json::json!([1, 2, 3]));
    assert_eq!(ordered["dealings"][0]["evidence"], Value::Null);

    // A dealer that forgot its first dealing and makes another convicts itself.
    for name in desk.names("m1/key") {
        if name.contains("dealt") {
            std::fs::remove_file(desk.path(&format!("m1/key/{name}"))).unwrap();
        }
    }
    deal(&desk, &old, &definition, 1, "second.bin").ok();
    let list = |names: &[&str]| -> Vec<String> {
        names.iter().map(|name| format!("{name}.bin")).collect()
    };
    let both = list(&["dealing-1", "second", "dealing-2", "dealing-3"]);
    let ordered = order(&desk, &definition, &both, "list.bin").json();
    assert_eq!(ordered["counted"], serde_json::json!([1, 2, 3]));
    let evidence = ordered["dealings"][1]["evidence"].as_str().unwrap();
    let judge = |definition: &str| {
        let verify = ["ceremony", "evidence", "verify", "--json", evidence];
        desk.run(&[&verify[..], &["--definition", definition]].concat())
    };
    assert_eq!(judge(&definition).json()["convicts"], 1);
    judge("ceremony.json").fails(5, &["convicts nobody"]);

    ready(&desk, &definition, "list.bin", 2, "next").ok();
    let other = list(&["dealing-3", "dealing-2", "dealing-1"]);
    order(&desk, &definition, &other, "other.bin").ok();
    let refused = ready(&desk, &definition, "other.bin", 2, "next");
    refused.fails(3, &["ready for another list"]);
}

#[test]
fn after_a_resharing_old_keys_go_in_any_order_and_the_new_share_by_no_slip() {
    let (desk, mut old) = first_key();
    let key = ["--encryption-keystore", "m0/encryption.json"];
    let join = [
        "ceremony",
        "join",
        "--definition",
        "ceremony.json",
        "--dir",
        "m0/joined",
    ];
    desk.ok(
        &join,
        &[&key[..], &["--identity-keystore", "m0/identity.json"]].concat(),
    );
    let recover = |out| {
        let recover = [
            "ceremony",
            "recover",
            "--transcript",
            "transcript.bin",
            "--out",
            out,
        ];
        desk.run_cheaply(&[&recover[..], &key].concat())
    };
    recover("m0/joined").ok();
    old.shares[0] = "m0/joined/share.json".into();
    let new = hand_over(&desk, &old, 4, "next", 1);

    let erase_share = || {
        let erase = [
            "ceremony",
            "reshare",
            "erase",
            "--share-keystore",
            &old.shares[0],
        ];
        desk.run(&[&erase[..], &["--transcript", &new.transcript]].concat())
    };
    let erase_key = ["ceremony", "erase", "--dir", "m0/joined", "--transcript"];
    let advised = format!("{} {}", erase_key.join(" "), new.transcript);
    assert!(erase_share().err.contains(&advised));
    let lost = desk.run(&[&erase_key[..], &["transcript.bin"]].concat());
    lost.fails(3, &["nothing was erased", "ceremony recover"]);
    // Another key lies where the directory looks for its own.
    let own = desk.read("m0/encryption.json");
    desk.write(
        "m0/encryption.json",
        &desk.read("m1/encryption.json"),
        0o600,
    );
    let other = desk.run(&[&erase_key[..], &[&new.transcript]].concat());
    other.fails(3, &["nothing was erased", "not the key that gave"]);
    desk.write("m0/encryption.json", &own, 0o600);
    desk.ok(&erase_key, &[&new.transcript]);
    assert_eq!(erase_share().err, "");
    desk.make("m0/back");
    recover("m0/back").fails(3, &["sealed by"]);

    let abandon = |definition, more: &[&str]| {
        let abandon = ["ceremony", "reshare", "abandon", "--definition", definition];
        let key = ["--encryption-keystore", "m0/next/encryption.json"];
        desk.run(&[&abandon[..], &key, more].concat())
    };
    let again = [
        "ceremony",
        "reshare",
        "new",
        "--name",
        "next",
        "--attempt",
        "1",
        "--out",
        "again.json",
    ];
    let mut files = vec![
        "--previous",
        &old.transcript,
        "--organiser-keystore",
        "m0/identity.json",
    ];
    let enrolments = [0, 1, 2, 3].map(|member| format!("m{member}/next/enrolment.json"));
    files.extend(enrolments.iter().flat_map(|file| ["--member", file]));
    desk.ok(&again, &files);
    abandon("again.json", &[]).fails(3, &["ready in another resharing"]);
    abandon("next.json", &["--dir", "m0/next/key"]).fails(3, &["nothing was erased", "--finished"]);
    let is_sealed = || {
        desk.names("m0/next/key")
            .iter()
            .any(|name| name.ends_with(".sealing"))
    };
    assert!(is_sealed());
    abandon("next.json", &["--dir", "m0/next/key", "--finished"]).ok();
    assert!(!is_sealed());
}

/// Once the dealings are public the new committee has the key, whatever becomes of the resharing.
#[test]
fn what_an_abandoned_resharing_left_can_be_destroyed() {
    let (desk, old) = first_key();
    let definition = define(&desk, &old, 4, "given-up");
    let mut dealings = Vec::new();
    for member in 0..3 {
        let out = format!("dealing-{member}.bin");
        deal(&desk, &old, &definition, member, &out).ok();
        dealings.push(out);
    }
    order(&desk, &definition, &dealings, "list.bin").ok();
    ready(&desk, &definition, "list.bin", 0, "given-up").ok();
    let abandon = |member: usize, more: &[&str]| {
        let keystore = format!("m{member}/given-up/encryption.json");
        let abandon = ["ceremony", "reshare", "abandon", "--json"];
        let files = [
            "--definition",
            &definition,
            "--encryption-keystore",
            &keystore,
        ];
        desk.run(&[&abandon[..], &files, more].concat())
    };
    // Member 0 has a share, which might be in use.
    abandon(0, &[]).fails(3, &["nothing was erased", "--dir"]);
    ready(&desk, &definition, "list.bin", 0, "given-up").ok();
    let dir = ["--dir", "m0/given-up/key"];
    // As `epoch seat` leaves it: by this a validator consents to a turn.
    let (share, word) = (
        "m0/given-up/key/share.json",
        "m0/given-up/key/share.json.seat",
    );
    let sign = || desk.write(word, &[b'7'; 64], 0o644);
    sign();
    abandon(0, &dir).fails(3, &["nothing was erased", word]);
    abandon(0, &[&dir[..], &["--finished"]].concat()).fails(3, &[word]);
    std::fs::remove_file(desk.path(word)).unwrap();
    for _ in 0..2 {
        let shown = abandon(0, &dir).json();
        assert_eq!(shown["share_keystore"], share);
        sign();
        assert!(quorate_files::seat::read(&desk.path(share)).is_empty());
    }
    abandon(1, &["--dir", "m1/given-up/key"]).fails(3, &["nothing was erased", "leaves --dir out"]);
    assert_eq!(abandon(1, &[]).json()["share_keystore"], Value::Null);
    // Killed before it had sealed its share.
    ready(&desk, &definition, "list.bin", 2, "given-up").ok();
    for folder in ["m2/given-up", "m2/given-up/key"] {
        forget(&desk, folder, |it| {
            it.starts_with("share") || it.contains("ready")
        });
    }
    abandon(2, &["--dir", "m2/given-up/key"]).ok();
    for member in 0..3 {
        let late = ready(&desk, &definition, "list.bin", member, "given-up");
        late.fails(3, &["sealed by"]);
    }
    let left = desk.names("m0/given-up/key");
    assert!(
        left.iter().all(|name| !name.ends_with(".sealing")),
        "{left:?}"
    );
    // The old committee has its shares, and can hand over anew.
    deal(&desk, &old, &definition, 3, "later.bin").ok();
}

#[test]
fn encryption_keys_that_served_before_are_refused() {
    let (desk, old) = first_key();
    let mut new = vec!["ceremony", "reshare", "new", "--name", "again"];
    new.extend(["--previous", &old.transcript, "--out", "again.json"]);
    new.extend(["--organiser-keystore", "m0/identity.json"]);
    for enrolment in ENROLMENTS {
        new.extend(["--member", enrolment]);
    }
    desk.run(&new)
        .fails(3, &["m0/enrolment.json", "a fresh one"]);
    assert!(!desk.path("again.json").exists(), "nothing is written");
}
