//! Files that are given in place of others.

use crate::{Desk, example, laid_out};

const GENESIS: &str = "net/genesis.json";

/// A file of each kind in JSON, as the program writes it, and what it is called.
fn files(desk: &Desk) -> [(&'static str, &'static str); 7] {
    let mut define = "ceremony new --name a --out ceremony.json".to_owned();
    for member in 1..=4 {
        std::fs::create_dir(desk.path(&format!("m{member}"))).unwrap();
        let enrol = format!(
            "ceremony enrol --json --name m{member} --address m{member}.example:7102 --out m{member} --scrypt-log2=10"
        );
        desk.run(&words(&enrol)).json();
        define = format!("{define} --member m{member}/enrolment.json");
    }
    let define = define + " --json --organiser-keystore m1/identity.json";
    desk.run(&words(&define)).json();
    let pin = desk.run(&["genesis", "show", "--pin", GENESIS]).out;
    desk.write("pin.json", &format!("\u{feff}{pin}"), 0o644);
    std::fs::copy(example("certificate.json"), desk.path("final.json")).unwrap();
    desk.write("round.json", r#"{"round": 1, "signature": "00"}"#, 0o644);
    [
        (GENESIS, "a genesis file"),
        ("pin.json", "a pin for light clients"),
        ("m1/identity.json", "a key store"),
        ("m1/enrolment.json", "an enrolment"),
        ("ceremony.json", "a ceremony's definition"),
        ("final.json", "a certificate"),
        ("round.json", "a round of randomness"),
    ]
}

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

#[test]
fn a_file_of_another_kind_is_called_what_it_is() {
    let desk = laid_out::chain();
    let files = files(&desk);
    let keys = "--identity-keystore m1/identity.json --encryption-keystore m1/encryption.json";
    let join = format!("ceremony join --dir key {keys} --definition");
    let verify = |what| format!("{what} verify --genesis {GENESIS}");
    for (command, wanted, code) in [
        ("genesis show", "a genesis file", 3),
        ("keys show", "a key store", 3),
        ("ceremony new --name a --out x --member", "an enrolment", 3),
        (&join, "a ceremony's definition", 3),
        (&verify("certificate"), "a certificate", 3),
        (&verify("randomness"), "a round of randomness", 3),
        (&verify("proof"), "a proof", 3),
        ("config show --config", "a configuration", 3),
        ("ceremony transcript verify", "a transcript", 5),
    ] {
        for (file, found) in files.iter().filter(|(_, found)| *found != wanted) {
            let said = match (*found, wanted) {
                ("a certificate", "a proof") => "`quorate certificate verify` checks it".to_owned(),
                _ => format!("{file} is {found}, not {wanted}: "),
            };
            let ran = desk.run(&words(&format!("{command} {file}")));
            ran.fails(code, &[&said]);
        }
    }
    desk.run(&["ceremony", "show", GENESIS])
        .fails(3, &["is a genesis file, neither an enrolment"]);
    let transcript = "net/validator-0/key/transcript.bin";
    desk.run(&words(&format!("{} {transcript}", verify("proof"))))
        .fails(3, &["is a transcript, not a proof"]);
    desk.run(&["config", "new", "--ceremony", transcript])
        .fails(3, &["is a file, and a ceremony's directory"]);
}

#[test]
fn what_is_printed_about_a_genesis_is_not_called_one() {
    let desk = laid_out::chain();
    let shown = desk.run(&["genesis", "show", "--json", GENESIS]).json();
    desk.write("shown.json", &shown.to_string(), 0o600);
    desk.run(&["keys", "show", "shown.json"])
        .fails(3, &["is no usable key store"]);
}

#[test]
fn a_later_layout_with_fields_of_another_kind_asks_for_a_newer_program() {
    let desk = Desk::new();
    let later = r#"{"version": 2, "chain_id": "", "ceremony_id": ""}"#;
    desk.write("genesis.json", later, 0o644);
    desk.run(&["genesis", "show", "genesis.json"])
        .fails(3, &["the layout has version 2"]);
}
