//! What is wrong around the store: directories, ports, keys, peers.

use std::net::{Ipv4Addr, SocketAddr};

use quorate_files::config::Config;
use quorate_files::secrets::Secrets;
use quorate_node::{Node, NodeError, StartOptions};
use quorate_store::disk::DiskError;
use quorate_types::ValidatorIndex;
use quorate_validator::KeyError;
use tokio::net::TcpListener;

use super::committee::{Committee, Seat, until};

async fn refusal(config: Config, secrets: Secrets) -> NodeError {
    let started = Node::start(config, secrets).await;
    started.err().expect("the start is refused")
}

#[tokio::test]
async fn a_directory_that_cannot_be_made_is_named() {
    let committee = Committee::new(8);
    let file = committee.directory.path().join("a-file");
    std::fs::write(&file, b"in the way").unwrap();
    for directory in [file.join("data"), file.clone()] {
        let config = committee.lone_config(0, &directory);
        let error = refusal(config, committee.secrets(0)).await;
        let NodeError::DataDirectory { path, error } = error else {
            panic!("{error:?}");
        };
        assert_eq!(path, directory);
        std::assert_matches!(error, DiskError::Io { .. } | DiskError::AlreadyExists);
    }
    assert_eq!(std::fs::read(&file).unwrap(), b"in the way");
}

#[tokio::test]
async fn a_port_in_use_is_named_and_nothing_is_made() {
    let committee = Committee::new(9);
    let taken = TcpListener::bind(SocketAddr::from((Ipv4Addr::LOCALHOST, 0)));
    let taken = taken.await.unwrap();
    let in_use = taken.local_addr().unwrap();
    for name in ["public", "admin", "peer", "metrics"] {
        let mut config = committee.lone_config(0, committee.data_dir(0));
        match name {
            "public" => config.listen.public = in_use,
            "admin" => config.listen.admin = in_use.into(),
            "peer" => config.listen.peer = in_use,
            _ => config.listen.metrics = in_use,
        }
        let error = refusal(config, committee.secrets(0)).await;
        assert!(error.to_string().contains(&in_use.to_string()), "{error}");
        let NodeError::Listen {
            what,
            address,
            error,
        } = error
        else {
            panic!("{error:?}");
        };
        assert_eq!((what, address), (name, in_use.into()));
        assert_eq!(error.kind(), std::io::ErrorKind::AddrInUse);
        assert!(!committee.data_dir(0).exists());
    }
}

/// The operator says it once, and the start may end before the log has it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_loss_counts_also_if_the_start_that_was_told_of_it_fails() {
    let committee = Committee::new(63);
    let mut config = committee.config(0);
    config.share_keystore = committee.directory.path().join("share.json");
    let start = |config: &Config, lost_disk| {
        let how = StartOptions {
            marked: true,
            lost_disk,
            ..StartOptions::default()
        };
        Node::start_how(config.clone(), committee.secrets(0), how)
    };
    let asks = async |peers: &str| {
        let seat = Seat::new(start(&config, false).await.unwrap());
        until(peers, || async {
            seat.status().await.waits_for.contains(peers)
        })
        .await;
        seat.node.shutdown().await.unwrap();
    };
    asks("2 of 3 peers").await;
    let taken = TcpListener::bind(config.listen.peer).await.unwrap();
    let failed = start(&config, true).await.err();
    std::assert_matches!(failed, Some(NodeError::Listen { .. }));
    drop(taken);
    asks("3 of 3 peers").await;
    let mark = std::fs::read_to_string(committee.directory.path().join("share.json.started"));
    assert!(!mark.unwrap().ends_with("lost\n"), "the log has it now");
}

#[tokio::test]
async fn keys_that_are_no_members_are_refused() {
    let committee = Committee::new(10);
    let stranger = Committee::new(11);
    let config = committee.lone_config(0, committee.data_dir(0));
    let error = refusal(config.clone(), stranger.secrets(0)).await;
    std::assert_matches!(error, NodeError::Keys(KeyError::NotMember));

    let mixed = Secrets {
        identity: committee.secrets(0).identity,
        share: committee.secrets(1).share,
        next_share: None,
        passphrase: None,
    };
    let error = refusal(config, mixed).await;
    std::assert_matches!(
        error,
        NodeError::Keys(KeyError::ForeignShare {
            index: ValidatorIndex(0)
        })
    );
    assert!(!committee.data_dir(0).exists());
}
