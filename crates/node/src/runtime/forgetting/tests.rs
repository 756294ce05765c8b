use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::sync::Arc;

use quorate_crypto::IdentitySecret;
use quorate_crypto::dealer::deal;
use quorate_dkg::Keys;
use quorate_files::keystore::{Keystore, Passphrase, ScryptCost};
use quorate_ledger::duties::record::{Enrolled, Made, Makers, Seat};
use quorate_types::{CeremonyId, Epoch, Height, TranscriptHash};
use tempfile::TempDir;

use super::*;
use crate::random::generator;
use crate::started::mark;
use crate::started::tests::{ada, bo, committee};

/// A validator's files. Ada has run there in epoch 4, with a share that she has made; the one of the configuration is not there yet.
struct Home {
    _directory: TempDir,
    config: Config,
    kept: Kept,
    share: PathBuf,
}

impl Home {
    fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let config = Config {
            data_dir: directory.path().to_owned(),
            identity_keystore: directory.path().join("identity.json"),
            share_keystore: directory.path().join("share.json"),
            ..Config::default()
        };
        let (identity, path) = (
            IdentitySecret::from_bytes(&[1; 32]),
            &config.identity_keystore,
        );
        let sealed = Keystore::seal_identity(&identity, &passphrase(), cheap(), &mut generator());
        sealed.write_new(path).unwrap();
        let kept = Kept::new(&config, Arc::new(passphrase()));
        let share = &deal(4, 3, &mut generator()).secrets[0];
        let share = kept.keep_share(share, &mut generator()).unwrap();
        let running = Config {
            share_keystore: share.clone(),
            ..config.clone()
        };
        mark(&running, ada(&committee(4))).unwrap();
        Self {
            _directory: directory,
            config,
            kept,
            share,
        }
    }

    /// Starts as somebody whom a committee does without, which has come by itself.
    fn leave(&self, runner: Runner<'_>) {
        let members = runner.committee.members().iter();
        let lines = members.map(|member| format!("{} there:1\n", member.identity.to_hex()));
        let addresses = self.config.data_dir.join("addresses");
        std::fs::write(addresses, lines.collect::<String>()).unwrap();
        forget_old_shares(&self.config, runner, &self.kept, Needed::default()).unwrap();
    }

    fn enrol(&self, epoch: u64) -> EncryptionKey {
        let secret = self.kept.new_encryption(Epoch(epoch), &mut generator());
        secret.unwrap().public()
    }
}

fn passphrase() -> Passphrase {
    Passphrase::new("of a test")
}

fn cheap() -> ScryptCost {
    ScryptCost::new(10).unwrap()
}

#[test]
fn who_has_left_keeps_what_it_has_enrolled_with_since() {
    let home = Home::new();
    let keys = [4, 5, 6, 9].map(|epoch| home.enrol(epoch));
    home.leave(ada(&committee(5)));
    assert!(!home.share.exists());
    let kept = keys.map(|key| home.kept.has_encryption(&key));
    assert_eq!(kept, [false, false, true, true]);
}

#[test]
fn the_share_of_a_turn_by_hand_can_be_erased_after_the_next() {
    let (home, keys) = (Home::new(), tempfile::tempdir().unwrap());
    let dealt = deal(4, 3, &mut generator());
    let [second, third] = [0, 1].map(|index| {
        let (secret, path) = (&dealt.secrets[index], keys.path().join(index.to_string()));
        Keystore::create_erasable_share(secret, &path, &passphrase(), cheap(), &mut generator())
            .unwrap();
        path
    });
    let start = |share: &PathBuf, epoch| {
        let config = Config {
            share_keystore: share.clone(),
            ..home.config.clone()
        };
        release_last(&config, ada(&committee(epoch)));
        let is_needed = started::needed(&second).is_some();
        mark(&config, ada(&committee(epoch))).unwrap();
        is_needed
    };
    start(&second, 5);
    assert!(start(&second, 6), "one share may serve for several terms");
    assert!(!start(&third, 7));
    assert!(started::needed(&third).is_some());
}

/// The chain may have its word that it holds it, and asks for nothing more.
#[test]
fn a_start_spares_the_share_of_the_next_term() {
    let (home, sitting) = (Home::new(), committee(4));
    let runner = ada(&sitting);
    let dealt = deal(4, 3, &mut generator());
    let keep = |index: usize| {
        home.kept
            .keep_share(&dealt.secrets[index], &mut generator())
    };
    let (next, stray) = (keep(0).unwrap(), keep(1).unwrap());
    let seat = Seat {
        identity: *runner.identity,
        encryption_key: home.enrol(5),
        address: "there:1".into(),
    };
    let keys = Keys {
        group: dealt.group,
        shares: dealt.shares_public,
    };
    let newest = Ceremony {
        epoch: Epoch(5),
        id: CeremonyId([0; 32]),
        began: Height(1),
        makers: Makers::Sitting,
        quorum: 3,
        seats: vec![seat],
        dealings: Vec::new(),
        made: Some(Made {
            transcript: TranscriptHash([0; 32]),
            keys,
        }),
        ready: Vec::new(),
    };
    let present = kept::opens(&home.share).unwrap();
    let old = home.enrol(4);
    let away = Enrolments(vec![Enrolled {
        seat: Seat {
            encryption_key: old,
            ..newest.seats[0].clone()
        },
        sequence: 0,
        height: Height(1),
        spent: true,
    }]);
    let needed = Needed::new(present, Some(&newest), &away, runner.identity);
    forget_old_shares(&home.config, runner, &home.kept, needed).unwrap();
    assert!(home.share.exists() && next.exists() && !stray.exists());
    assert!(home.kept.has_encryption(&old));
}

#[test]
fn an_old_share_that_others_can_read_is_erased_too() {
    let home = Home::new();
    std::fs::set_permissions(&home.share, std::fs::Permissions::from_mode(0o644)).unwrap();
    home.leave(ada(&committee(5)));
    assert!(!home.share.exists());
}

#[test]
fn an_old_copy_of_the_store_destroys_no_later_share() {
    let home = Home::new();
    home.leave(ada(&committee(3)));
    assert!(kept::opens(&home.share).is_some());
}

#[test]
fn a_share_in_the_store_is_erased_by_its_own_validator_alone() {
    let home = Home::new();
    home.leave(bo(&committee(5)));
    assert!(kept::opens(&home.share).is_some());
}

#[test]
fn keys_are_of_the_identity_that_has_made_them() {
    let home = Home::new();
    require_own_keys(&home.config, &kept::identity(&home.config).unwrap()).unwrap();
    let refused = require_own_keys(&home.config, bo(&committee(5)).identity);
    std::assert_matches!(refused, Err(NodeError::OtherIdentity { .. }));
}

#[test]
fn a_share_that_the_configuration_names_is_erased_by_its_own_validator_alone() {
    let home = Home::new();
    let (share, path) = (
        &deal(4, 3, &mut generator()).secrets[0],
        &home.config.share_keystore,
    );
    Keystore::create_erasable_share(share, path, &passphrase(), cheap(), &mut generator()).unwrap();
    let elsewhere = tempfile::tempdir().unwrap();
    let owner = Config {
        data_dir: elsewhere.path().to_owned(),
        ..home.config.clone()
    };
    let (first, later) = (committee(0), committee(7));
    for (runner, stays) in [
        (bo(&first), true),
        (ada(&later), true),
        (ada(&first), false),
    ] {
        started::forget(path);
        mark(&owner, runner).unwrap();
        home.leave(ada(&committee(5)));
        assert_eq!(kept::opens(path).is_some(), stays);
    }
}

#[test]
fn a_share_is_kept_again_where_a_crash_has_left_its_erased_file() {
    let (home, dealt) = (Home::new(), deal(4, 3, &mut generator()));
    let keep = || home.kept.keep_share(&dealt.secrets[0], &mut generator());
    assert!(keystore::erase(&keep().unwrap()).unwrap());
    keep().unwrap();
    let kept = home.kept.share(&dealt.shares_public[0]).unwrap();
    assert!(kept.is_some());
}
