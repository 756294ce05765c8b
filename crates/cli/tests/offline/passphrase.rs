//! `keys passphrase`.

use std::fs;
use std::os::unix::fs::symlink;

use quorate_crypto::pvss::EncryptionSecret;
use quorate_files::keystore::{Keystore, Passphrase, ScryptCost};
use quorate_node::random;

use crate::{Desk, Ran};

fn wallet(desk: &Desk, name: &str, passphrase: &str) {
    let new = ["keys", "new", "--json", "--scrypt-log2=8", "--out", name];
    let made = desk.run(&[&new[..], &["--passphrase-file", passphrase]].concat());
    made.json();
}

/// A key store with a sealing key.
fn erasable(desk: &Desk, name: &str) {
    let passphrase = Passphrase::from_file(&desk.path("passphrase")).unwrap();
    let mut rng = random::generator();
    let secret = EncryptionSecret::generate(&mut rng);
    let cost = ScryptCost::new(8).unwrap();
    Keystore::create_encryption(&secret, &desk.path(name), &passphrase, cost, &mut rng).unwrap();
}

fn change(desk: &Desk, more: &[&str]) -> Ran {
    let command = ["keys", "passphrase", "--json", "--new-passphrase-file=new"];
    desk.run(&[&command[..], more].concat())
}

fn opens(desk: &Desk, name: &str, passphrase: &str) -> bool {
    let passphrase = Passphrase::from_file(&desk.path(passphrase)).unwrap();
    let keystore = Keystore::read(&desk.path(name)).unwrap();
    keystore
        .require_opens(&passphrase, &desk.path(name))
        .is_ok()
}

#[test]
fn a_change_that_got_half_way_is_finished_by_the_next() {
    let desk = Desk::new();
    wallet(&desk, "wallet.json", "passphrase");
    erasable(&desk, "encryption.json");
    let before = Keystore::read(&desk.path("wallet.json")).unwrap();
    let backup = fs::read_to_string(desk.path("encryption.json")).unwrap();

    assert_eq!(change(&desk, &["encryption.json"]).json()["drawn"], true);
    let drawn = fs::read(desk.path("new")).unwrap();
    let second = change(&desk, &["encryption.json", "wallet.json"]).json();
    assert_eq!(second["drawn"], false);
    assert_eq!(second["keystores"][0]["already"], true);
    assert_eq!(second["keystores"][1]["already"], false);
    assert_eq!(fs::read(desk.path("new")).unwrap(), drawn);

    for name in ["encryption.json", "wallet.json"] {
        assert!(opens(&desk, name, "new") && !opens(&desk, name, "passphrase"));
    }
    desk.write("copy.json", &backup, 0o600);
    assert!(!opens(&desk, "copy.json", "passphrase"));
    let after = Keystore::read(&desk.path("wallet.json")).unwrap();
    assert_eq!(
        (after.public(), after.cost()),
        (before.public(), before.cost())
    );
}

#[test]
fn nothing_is_changed_unless_all_open() {
    let desk = Desk::new();
    desk.write("another", "battery staple\n", 0o600);
    wallet(&desk, "wallet.json", "passphrase");
    wallet(&desk, "foreign.json", "another");
    let refused = change(&desk, &["wallet.json", "foreign.json"]);
    refused.fails(3, &["nothing was changed", "does not open", "foreign.json"]);
    change(&desk, &["wallet.json", "none.json"]).fails(3, &["nothing was changed"]);
    change(&desk, &[]).fails(2, &["KEYSTORE"]);
    assert!(!desk.path("new").exists());

    desk.write("new", "\n", 0o600);
    change(&desk, &["wallet.json"]).fails(3, &["is empty"]);
    fs::copy(desk.path("foreign.json"), desk.path("new")).unwrap();
    change(&desk, &["wallet.json"]).fails(3, &["new is a key store"]);
    assert!(opens(&desk, "wallet.json", "passphrase"));
}

#[test]
fn a_copy_does_not_take_the_sealing_key_of_the_key_store_beside_it() {
    let desk = Desk::new();
    erasable(&desk, "share.json");
    fs::copy(desk.path("share.json"), desk.path("backup.json")).unwrap();
    for named in [&["backup.json"][..], &["backup.json", "share.json"]] {
        change(&desk, named).fails(3, &["nothing was changed", "have one sealing key"]);
    }
    assert!(opens(&desk, "share.json", "passphrase"));
}

#[test]
fn a_link_stays_one_or_is_refused() {
    let desk = Desk::new();
    wallet(&desk, "wallet.json", "passphrase");
    erasable(&desk, "encryption.json");
    symlink("wallet.json", desk.path("link.json")).unwrap();
    symlink("encryption.json", desk.path("sealed.json")).unwrap();

    change(&desk, &["sealed.json"]).fails(3, &["is a link"]);
    let changed = change(&desk, &["link.json", "wallet.json"]).json();
    assert_eq!(changed["keystores"].as_array().unwrap().len(), 1);
    assert!(desk.path("link.json").is_symlink() && opens(&desk, "link.json", "new"));
}

const CONFIG: &str = "passphrase_file = \"../passphrase\"\n";

/// A folder with an identity and a configuration.
fn validator(desk: &Desk, folder: &str) {
    fs::create_dir_all(desk.path(folder).join("data/keys")).unwrap();
    wallet(desk, &format!("{folder}/identity.json"), "passphrase");
    desk.write(&format!("{folder}/validator.toml"), CONFIG, 0o644);
}

#[test]
fn no_key_store_in_a_validators_folder_is_left_with_the_old_passphrase() {
    let desk = Desk::new();
    validator(&desk, "ada");
    erasable(&desk, "ada/data/keys/encryption-1-00.json");
    wallet(&desk, "ada/operator.json", "passphrase");
    desk.write("another", "battery staple\n", 0o600);
    wallet(&desk, "ada/foreign.json", "another");

    let config = "--config=ada/validator.toml";
    change(&desk, &[config]).fails(3, &["nothing was changed", "operator.json"]);
    change(&desk, &[config, "ada/operator.json"]).json();
    for name in ["identity", "operator", "data/keys/encryption-1-00"] {
        assert!(opens(&desk, &format!("ada/{name}.json"), "new"), "{name}");
    }
    let again = change(&desk, &[config, "--passphrase-file=new"]);
    again.fails(3, &["is the old one"]);
}

#[test]
fn a_change_and_a_validator_keep_each_other_out() {
    let desk = Desk::new();
    validator(&desk, "ada");
    let config = "--config=ada/validator.toml";
    let identity = fs::File::open(desk.path("ada/identity.json")).unwrap();
    identity.lock().unwrap();
    desk.run(&["run", config]).fails(17, &["is being changed"]);
    identity.lock_shared().unwrap();
    for named in [config, "ada/identity.json"] {
        change(&desk, &[named]).fails(17, &["nothing was changed", "a validator runs"]);
    }
    identity.unlock().unwrap();
    change(&desk, &[config, config, "ada/identity.json"]).json();
}

#[test]
fn a_copy_of_a_folder_changes_nothing_of_the_original() {
    let desk = Desk::new();
    validator(&desk, "copy");
    erasable(&desk, "original.json");
    let remembered = desk.path("original.json");
    desk.write("copy/data/share", remembered.to_str().unwrap(), 0o644);

    let config = "--config=copy/validator.toml";
    change(&desk, &[config]).fails(3, &["original.json lies outside"]);
    assert!(opens(&desk, "original.json", "passphrase"));
    change(&desk, &[config, "original.json"]).json();
}

#[test]
fn a_new_key_without_a_passphrase_says_how_to_make_one() {
    let desk = Desk::new();
    let new = ["keys", "new", "--out", "wallet.json", "--scrypt-log2=8"];
    let new = [&new[..], &["--passphrase-file", "my words"]].concat();
    let refused = desk.run(&new);
    refused.fails(3, &["or draw one"]);
    let mut shell = std::process::Command::new("sh");
    shell.args(["-c", refused.err.lines().last().unwrap()]);
    assert!(shell.current_dir(desk.path("")).status().unwrap().success());
    assert_eq!(desk.run(&new).code, Some(0));

    let mistaken = ["--member", "wallet.json", "--out", "ceremony.json"];
    desk.run(&[&["ceremony", "new", "--name", "x"], &mistaken[..]].concat())
        .fails(3, &["wallet.json is a key store"]);
}
