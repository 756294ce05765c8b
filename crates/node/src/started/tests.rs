use chacha20::ChaCha20Rng;
use quorate_crypto::IdentitySecret;
use quorate_crypto::dealer::deal;
use quorate_types::{ChainId, Member, ShardId};
use rand_core::SeedableRng;

use super::*;

/// A committee of some chain that has neither Ada nor Bo.
pub(crate) fn committee(epoch: u64) -> Committee {
    let mut rng = ChaCha20Rng::seed_from_u64(epoch);
    let dealt = deal(4, 3, &mut rng);
    let members = dealt.shares_public.iter().map(|share_key| Member {
        identity: IdentitySecret::generate(&mut rng).public(),
        share_key: *share_key,
    });
    let (chain, members) = (ChainId([1; 32]), members.collect());
    Committee::new(chain, ShardId(0), Epoch(epoch), None, dealt.group, members).unwrap()
}

pub(crate) fn ada(committee: &Committee) -> Runner<'_> {
    let identity = &IdentityKey([0xad; 32]);
    Runner {
        committee,
        identity,
    }
}

pub(crate) fn bo(committee: &Committee) -> Runner<'_> {
    let identity = &IdentityKey([0xb0; 32]);
    Runner {
        committee,
        identity,
    }
}

#[test]
fn an_empty_directory_is_taken_once_and_then_only_if_it_is_known_to_be_lost() {
    let directory = tempfile::tempdir().unwrap();
    let config = Config {
        data_dir: directory.path().join("data"),
        share_keystore: directory.path().join("share.json"),
        ..Config::default()
    };
    check(&config, false).unwrap();
    check(&config, false).expect("a start that failed can be repeated");
    mark(&config, ada(&committee(0))).unwrap();
    let lost = check(&config, false);
    std::assert_matches!(lost, Err(StartedError::DataLost { .. }));
    check(&config, true).unwrap();
    let log = config.data_dir.join("log");
    std::fs::create_dir_all(&log).unwrap();
    assert!(check(&config, false).is_err(), "still no log");
    std::fs::create_dir(log.join("lost+found")).unwrap();
    std::fs::write(log.join(".keep"), b"").unwrap();
    assert!(check(&config, false).is_err(), "neither is a log");
    std::fs::write(log.join("0000000000000000.wal"), b"something").unwrap();
    check(&config, false).unwrap();
    assert!(directory.path().join("share.json.started").exists());
}

#[test]
fn a_share_is_needed_until_its_term_is_over() {
    let directory = tempfile::tempdir().unwrap();
    let config = Config {
        data_dir: directory.path().to_owned(),
        share_keystore: directory.path().join("share.json"),
        ..Config::default()
    };
    let share = &config.share_keystore;
    assert_eq!(needed(share), None);
    release(share, ada(&committee(0)));
    assert!(!has_run(&config, Epoch(0)), "nobody ran");
    std::fs::write(share, "a key store").unwrap();
    mark(&config, ada(&committee(3))).unwrap();
    assert!(needed(share).is_some());
    assert!(has_run(&config, Epoch(3)));
    assert!(!has_run(&config, Epoch(4)), "the same share, a new term");
    write_changed(&mark_of(share), TEXT.as_bytes()).unwrap();
    assert!(
        has_run(&config, Epoch(4)),
        "an older program does not say when"
    );
    mark(&config, ada(&committee(3))).unwrap();
    release(share, bo(&committee(4)));
    release(share, ada(&committee(3)));
    assert!(
        needed(share).is_some(),
        "only its own validator gives it up, and only later"
    );
    assert_eq!(last_share(&config.data_dir).as_ref(), Some(share));
    release(share, ada(&committee(4)));
    assert_eq!(needed(share), None);
    assert!(has_run(&config, Epoch(3)));
    mark(&config, ada(&committee(4))).unwrap();
    assert!(needed(share).is_some(), "it runs again");
}

#[test]
fn a_share_in_the_data_directory_moves_with_it_and_one_outside_stays() {
    let directory = tempfile::tempdir().unwrap();
    let root = directory.path().canonicalize().unwrap();
    let (data_dir, moved) = (root.join("data"), root.join("moved"));
    for (share, then) in [
        (data_dir.join("own.json"), moved.join("own.json")),
        (root.join("share.json"), root.join("share.json")),
    ] {
        std::fs::create_dir(&data_dir).unwrap();
        std::fs::write(&share, "a key store").unwrap();
        let config = Config {
            data_dir: data_dir.clone(),
            share_keystore: share,
            ..Config::default()
        };
        mark(&config, ada(&committee(0))).unwrap();
        std::fs::rename(&data_dir, &moved).unwrap();
        assert_eq!(last_share(&moved), Some(then));
        std::fs::remove_dir_all(&moved).unwrap();
    }
}

/// One share may serve for several terms, and a validator without its store begins in the first.
#[test]
fn a_lost_store_does_not_make_a_share_younger() {
    for last in [Some(3), None] {
        let directory = tempfile::tempdir().unwrap();
        let config = Config {
            data_dir: directory.path().to_owned(),
            share_keystore: directory.path().join("share.json"),
            ..Config::default()
        };
        match last {
            Some(last) => mark(&config, ada(&committee(last))).unwrap(),
            None => write_changed(&mark_of(&config.share_keystore), TEXT.as_bytes()).unwrap(),
        }
        assert!(!keep_loss(&config, false).unwrap());
        assert!(keep_loss(&config, true).unwrap());
        check(&config, false).expect("the operator has said so");
        mark(&config, ada(&committee(0))).unwrap();
        // Where the mark cannot tell, the log does.
        assert_eq!(has_run(&config, Epoch(3)), last.is_some());
        assert!(!ada(&committee(0)).has_spent(&config.share_keystore));
        assert!(!keep_loss(&config, false).unwrap());
    }
}
