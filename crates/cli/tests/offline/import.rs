//! `keys import`.

use crate::{Desk, Ran};

/// Test 1 of RFC 8032, and its sub-account 17.
const SEED: &str = "9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60";
const KEY: &str = "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a";
const PAYEE: &str = "quorate16adfsqvzky9t042tlmfujeq88g8wzuhnm2nzxfd0qgdx3ac82ydpzqqqqq8ulu97";

fn import(desk: &Desk, content: &str, mode: u32) -> Ran {
    desk.write("seed", content, mode);
    let import = ["keys", "import", "seed", "--payee", PAYEE, "--json"];
    let store = ["--out", "wallet.json", "--passphrase-file", "passphrase"];
    desk.run(&[&import[..], &store, &["--scrypt-log2=10"]].concat())
}

#[test]
fn a_seed_becomes_a_key_store_that_opens() {
    let saved = format!("\u{feff}{}\r\n", SEED.to_uppercase());
    for content in [SEED, &saved] {
        let desk = Desk::new();
        let made = import(&desk, content, 0o600).json();
        assert_eq!([&made["public_key"], &made["payee"]], [KEY, PAYEE]);
        let open = ["keys", "passphrase", "wallet.json", "--json"];
        let open = [&open[..], &["--new-passphrase-file", "new"]].concat();
        desk.run(&open).json();
        import(&desk, content, 0o600).fails(3, &["wallet.json exists already"]);
    }
}

#[test]
fn what_is_not_the_payees_secret_is_neither_stored_nor_shown() {
    let desk = Desk::new();
    let (prefixed, long) = (format!("0x{SEED}"), format!("{SEED}00"));
    desk.identity("keys");
    let keystore = std::fs::read_to_string(desk.path("keys/identity.json")).unwrap();
    for (content, mode, said) in [
        (SEED, 0o644, "chmod 600"),
        (KEY, 0o600, "is not the secret key of that payee"),
        (&SEED[..62], 0o600, "64 hexadecimal digits"),
        (&prefixed, 0o600, "without 0x"),
        (&long, 0o600, "64 hexadecimal digits"),
        (&keystore, 0o600, "needs no import"),
    ] {
        let ran = import(&desk, content, mode);
        ran.fails(3, &["seed", said]);
        assert!(!ran.err.contains(&content[2..12]), "{}", ran.err);
        assert!(!desk.path("wallet.json").exists());
    }
}

#[test]
fn a_secret_in_place_of_its_file_is_not_repeated() {
    let import = ["keys", "import", SEED, "--payee", PAYEE, "--out", "."];
    let ran = Desk::new().run(&import);
    ran.fails(2, &["give a file"]);
    assert!(!ran.err.contains(SEED), "{}", ran.err);
}
