//! How operators and their supervisors reach a validator: a socket of its own, and systemd's.

use std::os::unix::fs::PermissionsExt;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use quorate_files::address::ListenAddress;
use quorate_files::config::Config;

use crate::committee::{Committee, ended, finished, until};
use crate::systemd::Systemd;

#[tokio::test(flavor = "multi_thread")]
async fn operators_come_by_a_socket_and_systemd_is_told() {
    let mut committee = Committee::lay_out();
    let mut config = Config::read(&committee.config(0)).unwrap();
    // In the directory that the validator locks.
    config.listen.admin = ListenAddress::Unix("data/admin.sock".into());
    std::fs::write(committee.config(0), config.to_toml()).unwrap();
    let socket = committee.path("validator-0/data/admin.sock");
    let url = format!("unix:{}", socket.display());
    let status = || finished(&["status", "--ready", "--admin", &url]);

    let systemd = Systemd::at(committee.path("notified"));
    let hears = |what: &str| systemd.has_heard(what);
    let start = |committee: &mut Committee| committee.spawn(0, systemd.runs(&[]));
    start(&mut committee);
    until("a word", String::new, async || {
        hears("waits for 2 of 3 peers")
    })
    .await;
    assert!(!hears("READY=1"), "it is alone");
    assert!(hears("EXTEND_TIMEOUT_USEC="), "and may be for long");
    assert_eq!(status().status.code(), Some(20));
    let mode = std::fs::metadata(&socket).unwrap().permissions().mode();
    assert_eq!(mode & 0o777, 0o600);

    // What a dead process leaves is no obstacle.
    committee.kill(0);
    assert!(socket.exists());
    assert_eq!(status().status.code(), Some(4));
    start(&mut committee);
    committee.run(1);
    committee.run(2);
    until("readiness", || committee.log(0), async || hears("READY=1")).await;
    assert_eq!(status().status.code(), Some(0));

    let stopped = committee.take(0);
    kill(
        Pid::from_raw(i32::try_from(stopped.id()).unwrap()),
        Signal::SIGTERM,
    )
    .unwrap();
    assert_eq!(ended(stopped).await, Some(0), "{}", committee.log(0));
    assert!(hears("STOPPING=1"));
    assert!(!socket.exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn who_asks_at_the_wrong_listener_is_told_the_right_one() {
    let mut committee = Committee::lay_out();
    committee.run(0);
    committee.reach(&[0], 0).await;
    let listen = committee.listen(0);
    let [peer, metrics] = [listen.peer, listen.metrics].map(|it| format!("http://{it}"));
    for (command, flag, wrong, right) in [
        (
            &["certificate", "show"][..],
            "--endpoint",
            listen.admin.url(),
            "public",
        ),
        (
            &["status", "--ready"],
            "--admin",
            committee.public(0),
            "admin",
        ),
    ] {
        for url in [&wrong, &peer, &metrics] {
            let output = finished(&[command, &[flag, url]].concat());
            let story = String::from_utf8_lossy(&output.stderr);
            assert_eq!(output.status.code(), Some(4), "{story}");
            assert!(story.contains(&format!("at `listen.{right}`")), "{story}");
        }
    }
}
