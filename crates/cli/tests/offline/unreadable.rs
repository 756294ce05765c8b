//! What is there and cannot be read is named, and not taken for lost.

use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt, chown, symlink};

use assert_cmd::Command;
use nix::unistd::geteuid;

use crate::{Desk, Ran, laid_out};

const CONFIG: &str = "net/validator-0/validator.toml";

/// Runs a command on the first validator. Modes hold for it even where the tests run as root.
fn run(desk: &Desk, arguments: &[&str]) -> Ran {
    let program = env!("CARGO_BIN_EXE_quorate");
    let mut command = Command::new(program);
    if geteuid().is_root() {
        let without = "-dac_override,-dac_read_search";
        command = Command::new("setpriv");
        command.args(["--bounding-set", without, "--inh-caps", without, program]);
    }
    command.args(arguments).args(["--config", CONFIG]);
    desk.finish(command.env_clear())
}

/// Every way to the data directory ends with this reason, and none with advice for a loss.
#[track_caller]
fn all_say(desk: &Desk, reason: &str, is_of_store: bool) {
    let start = run(desk, &["run", "--stand-by"]);
    start.fails(9, &[reason]);
    let doctor = run(desk, &["doctor"]);
    assert_eq!(doctor.code, Some(20));
    assert!(doctor.out.contains(reason), "{}", doctor.out);
    let said = start.err + &doctor.out;
    assert!(!said.contains("--lost-disk"), "{said}");
    if is_of_store {
        run(desk, &["db", "verify"]).fails(3, &[reason]);
        run(desk, &["db", "import", "chain.export"]).fails(3, &[reason]);
    }
}

#[test]
fn what_is_closed_is_named() {
    let desk = laid_out::chain();
    let path = |name| desk.path(&format!("net/validator-0/{name}"));
    let set = |name, mode| fs::set_permissions(path(name), Permissions::from_mode(mode)).unwrap();
    for name in ["data/log", "data/keys"] {
        fs::create_dir_all(path(name)).unwrap();
    }
    for name in ["data/store-id", "data/keys/share-1.json"] {
        fs::write(path(name), "").unwrap();
    }
    for name in [
        "data",
        "data/log",
        "data/store-id",
        "data/keys/share-1.json",
    ] {
        set(name, 0);
        let reason = format!("{name} belongs to user {}, has mode 0000", geteuid());
        all_say(&desk, &reason, !name.contains("keys"));
        set(name, 0o700);
    }
    set("key", 0);
    let start = run(&desk, &["run", "--stand-by"]);
    set("key", 0o700);
    start.fails(3, &["key/share.json: Permission denied"]);
    assert!(!start.err.contains("--lost-disk"), "{}", start.err);
}

#[test]
fn what_is_no_directory_is_named() {
    let desk = laid_out::chain();
    let data = desk.path("net/validator-0/data");
    symlink("volume/data", &data).unwrap();
    all_say(&desk, "data is a link to volume/data, which is not", true);
    fs::remove_file(&data).unwrap();
    fs::write(&data, "").unwrap();
    all_say(&desk, "data is no directory", true);
}

#[test]
fn a_place_that_takes_no_socket_is_named() {
    let desk = laid_out::chain();
    let written = fs::read_to_string(desk.path(CONFIG)).unwrap();
    let admin = written.lines().find(|line| line.starts_with("admin = "));
    symlink("nowhere", desk.path("link")).unwrap();
    fs::create_dir(desk.path("closed")).unwrap();
    fs::set_permissions(desk.path("closed"), Permissions::from_mode(0o500)).unwrap();
    for (place, reason) in [
        ("link", "something else than a socket"),
        ("net", "something else than a socket"),
        ("closed/admin.sock", "Permission denied"),
    ] {
        let socket = format!("admin = \"unix:{}\"", desk.path(place).display());
        desk.write(CONFIG, &written.replace(admin.unwrap(), &socket), 0o644);
        let said = run(&desk, &["doctor"]).out;
        let fails = |line: &str| line.starts_with("FAIL  listeners") && line.contains(reason);
        assert!(said.lines().any(fails), "{said}");
    }
}

#[test]
fn root_is_warned_of_writing_for_another_user() {
    let desk = laid_out::chain();
    let warns = || {
        desk.run(&["db", "prune", "--config", CONFIG])
            .err
            .contains("chown")
    };
    assert!(!warns());
    let given = chown(
        desk.path("net/validator-0/identity.json"),
        Some(65_534),
        None,
    );
    assert_eq!(warns(), geteuid().is_root() && given.is_ok());
}
