//! What one validator says of itself and of the others: whether it is ready, who came, and who does not belong there.

use std::net::SocketAddr;

use quorate_files::config::{Config, Listen};
use quorate_files::genesis_file;

use crate::committee::{Committee, finished, until};

/// The first three validators make a quorum; the genesis file of the last has another letter.
#[tokio::test(flavor = "multi_thread")]
async fn a_validator_says_what_it_waits_for_and_what_is_wrong() {
    let mut committee = Committee::lay_out();
    let mut genesis = genesis_file::read(&committee.path("genesis.json")).unwrap();
    let chain = genesis.chain_id().to_hex()[..32].to_owned();
    genesis.name = "devnat".into();
    let other = genesis.chain_id().to_hex()[..32].to_owned();
    let path = committee.path("validator-3/genesis.json");
    genesis_file::write_new(&genesis, &path).unwrap();
    let mut config = Config::read(&committee.config(3)).unwrap();
    config.genesis = path;
    std::fs::write(committee.config(3), config.to_toml()).unwrap();

    committee.run(0);
    let admin = format!("http://{}", committee.listen(0).admin);
    let status = || finished(&["status", "--ready", "--admin", &admin]);
    let story = || committee.log(0);
    let says = |text: &str| String::from_utf8(status().stdout).unwrap().contains(text);
    until("it waits", story, async || says("waits for 2 of 3 peers")).await;
    assert_eq!(status().status.code(), Some(20));
    let public = committee.public(0);
    let public = || finished(&["status", "--ready", "--endpoint", &public]);
    assert_eq!(public().status.code(), Some(20));

    let line = "waits for 2 of 3 peers";
    until("a line in the log", story, async || story().contains(line)).await;

    for index in 1..4 {
        committee.run(index);
    }
    let story = || committee.log(0);
    until("it is ready", story, async || status().status.success()).await;
    assert!(says("in step"));
    assert!(public().status.success());
    for (index, own, theirs) in [(0, &chain, &other), (3, &other, &chain)] {
        let story = || committee.log(index);
        let named = format!("is on chain {theirs}..., this validator on chain {own}...");
        until(&named, story, async || story().contains(&named)).await;
    }
    for line in [
        "waits for 2 of 3 peers",
        "connected to 2 of 3 peers",
        "certified the first height since the start",
        "in step",
    ] {
        let story = || committee.log(0);
        until(line, story, async || story().contains(line)).await;
        assert!(story().matches(line).count() <= 2, "{}", story());
    }

    // Somebody starts validator 2 once more, from a new data directory.
    let mut config = Config::read(&committee.config(2)).unwrap();
    config.data_dir = committee.path("second");
    config.listen = Listen {
        public: ([127, 0, 0, 1], 0).into(),
        admin: SocketAddr::from(([127, 0, 0, 1], 0)).into(),
        peer: ([127, 0, 0, 1], 0).into(),
        metrics: ([127, 0, 0, 1], 0).into(),
        http: None,
    };
    let path = committee.path("second.toml");
    std::fs::write(&path, config.to_toml()).unwrap();
    let second = finished(&["run", "--lost-disk", "--config", path.to_str().unwrap()]);
    let last = String::from_utf8(second.stderr).unwrap();
    assert_eq!(second.status.code(), Some(21), "{last}");
    assert!(
        last.contains("another process signs with this identity"),
        "{last}"
    );
    let height = committee.highest(&[0]).await;
    committee.reach(&[0, 1, 2], height + 20).await;
}
