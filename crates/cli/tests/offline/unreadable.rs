//! What is there and cannot be read is named, and not taken for lost.

use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt, chown, symlink};
use std::os::unix::net::UnixListener;

use assert_cmd::Command;
use nix::unistd::geteuid;

use crate::{Desk, Ran, laid_out};

const CONFIG: &str = "net/validator-0/validator.toml";

/// The program. Modes hold for it even where the tests run as root.
fn bound() -> Command {
    let program = env!("CARGO_BIN_EXE_quorate");
    let mut command = Command::new(program);
    if geteuid().is_root() {
        let without = "-dac_override,-dac_read_search";
        command = Command::new("setpriv");
        command.args(["--bounding-set", without, "--inh-caps", without, program]);
    }
    command.env_clear();
    command
}

/// Runs a command on the first validator.
fn run(desk: &Desk, arguments: &[&str]) -> Ran {
    desk.finish(bound().args(arguments).args(["--config", CONFIG]))
}

/// A start ends with this code and reason, the doctor has the same, and neither advises what is for a loss.
#[track_caller]
fn is_refused(desk: &Desk, code: i32, reason: &str) {
    let start = run(desk, &["run", "--stand-by"]);
    start.fails(code, &[reason]);
    let doctor = run(desk, &["doctor"]);
    assert_eq!(doctor.code, Some(20));
    assert!(doctor.out.contains(reason), "{}", doctor.out);
    let said = start.err + &doctor.out;
    assert!(!said.contains("--lost-disk"), "{said}");
}

#[track_caller]
fn store_is_refused(desk: &Desk, reason: &str) {
    is_refused(desk, 9, reason);
    run(desk, &["db", "verify"]).fails(3, &[reason]);
    run(desk, &["db", "import", "chain.export"]).fails(3, &[reason]);
}

#[test]
fn what_is_closed_is_named() {
    let desk = laid_out::chain();
    let path = |name: &str| desk.path(&format!("net/validator-0/{name}"));
    let set =
        |name: &str, mode| fs::set_permissions(path(name), Permissions::from_mode(mode)).unwrap();
    let while_closed = |name: &str, look: &dyn Fn(&str)| {
        if !path(name).exists() {
            fs::write(path(name), "").unwrap();
        }
        set(name, 0);
        look(&format!(
            "{name} belongs to user {}, has mode 0000",
            geteuid()
        ));
        set(name, 0o700);
    };
    for name in ["data/log/lost+found", "data/keys"] {
        fs::create_dir_all(path(name)).unwrap();
    }
    // That is in nobody's way.
    set("data/log/lost+found", 0);
    for name in ["data", "data/log", "data/log/0.wal", "data/store-id"] {
        while_closed(name, &|reason| store_is_refused(&desk, reason));
    }
    for (name, code) in [
        ("data/keys/share.json", 9),
        ("data/evidence.jsonl", 9),
        ("key", 3),
        ("key/share.json", 3),
    ] {
        while_closed(name, &|reason| is_refused(&desk, code, reason));
    }
    set("data/log/lost+found", 0o700);
}

#[test]
fn what_is_no_directory_is_named() {
    let desk = laid_out::chain();
    let [data, key] = ["data", "key"].map(|name| desk.path("net/validator-0").join(name));
    let files = fs::read_dir(&key).unwrap().map(|file| file.unwrap().path());
    for sealing in files.filter(|file| file.extension().is_some_and(|it| it == "sealing")) {
        fs::remove_file(&sealing).unwrap();
        symlink("volume/sealing", &sealing).unwrap();
    }
    is_refused(&desk, 3, "is a link to volume/sealing, which is not");
    fs::remove_dir_all(&key).unwrap();
    symlink("volume/key", &key).unwrap();
    is_refused(&desk, 3, "key is a link to volume/key, which is not");
    symlink("volume/data", &data).unwrap();
    store_is_refused(&desk, "data is a link to volume/data, which is not");
    fs::remove_file(&data).unwrap();
    fs::write(&data, "").unwrap();
    store_is_refused(&desk, "data is no directory");
}

#[test]
fn a_place_that_takes_no_socket_is_named() {
    let desk = laid_out::chain();
    let written = fs::read_to_string(desk.path(CONFIG)).unwrap();
    let admin = written.lines().find(|line| line.starts_with("admin = "));
    symlink("nowhere", desk.path("link")).unwrap();
    fs::create_dir(desk.path("closed")).unwrap();
    fs::set_permissions(desk.path("closed"), Permissions::from_mode(0o500)).unwrap();
    let doctor_with = |place: &str| {
        let socket = format!("admin = \"unix:{}\"", desk.path(place).display());
        desk.write(CONFIG, &written.replace(admin.unwrap(), &socket), 0o644);
        run(&desk, &["doctor"]).out
    };
    for (place, reason) in [
        ("link", "something else than a socket"),
        ("net", "something else than a socket"),
        ("closed/admin.sock", "Permission denied"),
        ("missing/admin.sock", "No such file"),
    ] {
        let said = doctor_with(place);
        let fails = |line: &str| line.starts_with("FAIL  listeners") && line.contains(reason);
        assert!(said.lines().any(fails), "{said}");
    }
    // The first start makes this one.
    let said = doctor_with("net/validator-0/data/admin.sock");
    assert!(!said.contains("listen.admin"), "{said}");
}

#[test]
fn a_socket_of_another_user_is_not_taken_for_an_absent_validator() {
    let desk = laid_out::chain();
    let socket = desk.path("admin.sock");
    let _listener = UnixListener::bind(&socket).unwrap();
    fs::set_permissions(&socket, Permissions::from_mode(0o000)).unwrap();
    let admin = format!("unix:{}", socket.display());
    let asked = desk.finish(bound().args(["status", "--admin", &admin]));
    asked.fails(4, &["as the validator's user"]);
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
