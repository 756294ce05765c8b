//! Output that cannot be written.

use std::fs::{File, OpenOptions};

use super::Desk;

/// Takes nothing, as a file on a full disk.
fn full() -> File {
    OpenOptions::new().write(true).open("/dev/full").unwrap()
}

#[test]
fn a_message_that_cannot_be_written_changes_no_exit_code() {
    let desk = Desk::new();
    for arguments in [
        ["keys", "show", "none.json"],
        ["db", "verify", "--config=none.toml"],
    ] {
        let ended = std::process::Command::new(env!("CARGO_BIN_EXE_quorate"))
            .args(arguments)
            .current_dir(&desk.0)
            .stdout(full())
            .stderr(full())
            .status();
        assert_eq!(ended.unwrap().code(), Some(3), "{arguments:?}");
    }
}

#[test]
fn long_work_does_not_begin_if_its_file_cannot_be_written() {
    let desk = Desk::new();
    desk.identity("wallet");
    for command in [
        ["bench", "soak", "--svg"],
        ["devnet", "--market", "--log"],
        ["sim", "--seeds=0..100000", "--html"],
    ] {
        for (file, why) in [
            ("wallet/identity.json", "key store"),
            ("wallet", "it is a directory"),
            ("missing/file", "no such directory"),
        ] {
            desk.run(&[&command[..], &[file]].concat()).fails(3, &[why]);
        }
    }
}

#[test]
fn a_log_is_not_drawn_over() {
    let desk = Desk::new();
    let ran = desk.run(&["settle", "generate", "--out=log", "--svg=./log"]);
    ran.fails(2, &["would write over"]);
    desk.write("log", "", 0o644);
    let ran = desk.run(&["settle", "replay", "log", "--svg=./log"]);
    ran.fails(2, &["would write over"]);
}
