//! `quorate certificate follow` beside a committee to which things happen.

use std::fs::File;
use std::path::Path;
use std::process::Child;

use serde_json::Value;

use crate::committee::{Committee, ended, finished, quorate, until};

/// Follows validator 0 from height 1 on.
pub(crate) struct Follower(Child);

impl Follower {
    /// Comes back once the first height is printed.
    pub(crate) async fn start(committee: &Committee) -> Self {
        let file = |name| File::create(committee.path(name)).unwrap();
        let mut command = quorate(&["certificate", "follow", "--json", "--from", "1"]);
        command.args(["--endpoint", &committee.public(0), "--genesis"]);
        command.arg(committee.path("genesis.json"));
        command
            .stdout(file("followed"))
            .stderr(file("follower.log"));
        let follower = Self(command.spawn().unwrap());
        printed(committee, 1).await;
        follower
    }

    /// Requires a line for each height up to this one, of which the last is a certificate of an epoch for other commands too.
    pub(crate) async fn require(self, committee: &Committee, height: u64, epoch: u64) {
        let lines = printed(committee, height).await;
        let headers = lines.iter().map(|line| {
            let mut shown: Value = serde_json::from_str(line).unwrap();
            shown["header"].take()
        });
        let headers: Vec<Value> = headers.collect();
        for (header, height) in headers.iter().zip(1..) {
            assert_eq!(header["height"], height);
        }
        assert_eq!(headers.last().unwrap()["epoch"], epoch);

        let [file, genesis] = ["last.json", "genesis.json"].map(|name| committee.path(name));
        std::fs::write(&file, lines.last().unwrap()).unwrap();
        let [file, genesis] = [&file, &genesis].map(|path| path.to_str().unwrap());
        let verified = finished(&["certificate", "verify", file, "--genesis", genesis]);
        assert!(verified.status.success(), "{verified:?}");

        // Another run goes on from a line of the first epoch.
        std::fs::write(file, &lines[0]).unwrap();
        let (endpoint, to) = (committee.public(0), height.to_string());
        let follow = ["certificate", "follow", "--json", "--after", file];
        let at = ["--to", &to, "--endpoint", &endpoint, "--genesis", genesis];
        let again = finished(&[&follow[..], &at].concat());
        assert!(again.status.success(), "{again:?}");
        let again = String::from_utf8(again.stdout).unwrap();
        assert!(again.lines().eq(&lines[1..]), "{again}");
    }
}

impl Drop for Follower {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn read(path: &Path) -> String {
    std::fs::read_to_string(path).unwrap()
}

/// Waits for so many whole lines.
async fn printed(committee: &Committee, count: u64) -> Vec<String> {
    let count = usize::try_from(count).unwrap();
    let text = || read(&committee.path("followed"));
    let story = || read(&committee.path("follower.log"));
    let has_them = async || text().matches('\n').count() >= count;
    until("the follower's lines", story, has_them).await;
    text().lines().take(count).map(str::to_owned).collect()
}

/// It ends by itself at the last height that is asked for, and when nobody reads on. The validator must have height 3, and go on.
pub(crate) async fn require_ends(endpoint: &str) {
    let follow = ["certificate", "follow", "--endpoint", endpoint];
    let some = finished(&[&follow[..], &["--from", "2", "--to", "3"]].concat());
    assert!(some.status.success(), "{some:?}");
    let text = String::from_utf8(some.stdout).unwrap();
    let heights: Vec<_> = text.lines().map(|line| line.split("  ").next()).collect();
    assert_eq!(heights, [Some("height 2"), Some("height 3")]);
    let said = String::from_utf8(some.stderr).unwrap();
    assert!(said.contains("pin the key with --genesis"), "{said}");

    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    let unread = quorate(&follow).stdout(writer).spawn().unwrap();
    assert_eq!(ended(unread).await, Some(0));
}
