//! Key stores.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use chacha20::ChaCha20Rng;
use chacha20::rand_core::SeedableRng;
use quorate_crypto::{IdentitySecret, ShareSecret};
use quorate_files::WriteError;
use quorate_files::config::Config;
use quorate_files::keystore::{
    KeyKind, Keystore, KeystoreError, MalformedKeystore, Passphrase, PublicKey, ScryptCost,
};
use quorate_files::secrets::Secrets;
use tempfile::TempDir;

struct World {
    directory: TempDir,
    rng: ChaCha20Rng,
}

impl World {
    fn new() -> Self {
        Self {
            directory: tempfile::tempdir().unwrap(),
            rng: ChaCha20Rng::seed_from_u64(5),
        }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    fn identity(&mut self) -> (IdentitySecret, PathBuf) {
        let secret = IdentitySecret::generate(&mut self.rng);
        let path = self.path("identity.json");
        Keystore::seal_identity(&secret, &passphrase(), ScryptCost::DEVNET, &mut self.rng)
            .write_new(&path)
            .unwrap();
        (secret, path)
    }

    fn share(&mut self) -> (ShareSecret, PathBuf) {
        let secret = ShareSecret::random(&mut self.rng);
        let path = self.path("share.json");
        Keystore::seal_share(&secret, &passphrase(), ScryptCost::DEVNET, &mut self.rng)
            .write_new(&path)
            .unwrap();
        (secret, path)
    }

    fn write(&self, name: &str, content: &str, mode: u32) -> PathBuf {
        let path = self.path(name);
        std::fs::write(&path, content).unwrap();
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(mode)).unwrap();
        path
    }
}

fn passphrase() -> Passphrase {
    Passphrase::new("correct horse")
}

fn edit(path: &Path, from: &str, to: &str) {
    let text = std::fs::read_to_string(path).unwrap();
    assert!(text.contains(from), "{from} is not in {text}");
    std::fs::write(path, text.replace(from, to)).unwrap();
}

/// The error of reading and opening an identity.
fn refusal(path: &Path) -> KeystoreError {
    Keystore::read(path)
        .and_then(|keystore| keystore.open_identity(&passphrase(), path))
        .err()
        .expect("it must be refused")
}

#[test]
fn secrets_come_back_and_are_not_in_the_file() {
    let mut world = World::new();
    let (identity, identity_path) = world.identity();
    let (share, share_path) = world.share();
    for (path, secret) in [
        (&identity_path, identity.expose_bytes()),
        (&share_path, share.expose_bytes()),
    ] {
        let mode = std::fs::metadata(path).unwrap().permissions().mode();
        assert_eq!(mode & 0o7777, 0o600);
        let text = std::fs::read_to_string(path).unwrap();
        assert!(!text.contains(&hex::encode(*secret)));
        assert!(
            text.contains("\"n\": 256"),
            "the cost stands in the file: {text}"
        );
    }
    let config = Config {
        identity_keystore: identity_path,
        share_keystore: share_path,
        passphrase_file: Some(world.write("passphrase", "correct horse\nsecond line\n", 0o400)),
        ..Config::default()
    };
    let secrets = Secrets::open(&config).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(secrets.identity.public(), identity.public());
    assert_eq!(secrets.share.unwrap().public_key(), share.public_key());
}

#[test]
fn nothing_is_overwritten() {
    let mut world = World::new();
    let (secret, path) = world.identity();
    let other = Keystore::seal_identity(&secret, &passphrase(), ScryptCost::DEVNET, &mut world.rng);
    assert!(matches!(
        other.write_new(&path),
        Err(WriteError::Exists { .. })
    ));
    let nowhere = world.path("missing/identity.json");
    assert!(matches!(
        other.write_new(&nowhere),
        Err(WriteError::Io { .. })
    ));
    let files = std::fs::read_dir(world.directory.path()).unwrap().count();
    assert_eq!(files, 1, "no temporary file is left");
}

#[test]
fn a_wrong_passphrase_is_told_from_a_damaged_file() {
    let mut world = World::new();
    let (_, path) = world.identity();
    let keystore = Keystore::read(&path).unwrap();
    let wrong = keystore.open_identity(&Passphrase::new("correct house"), &path);
    assert!(matches!(wrong, Err(KeystoreError::WrongPassphrase { .. })));

    let text = std::fs::read_to_string(&path).unwrap();
    for length in [0, 1, text.len() / 2, text.len() - 3] {
        std::fs::write(&path, &text[..length]).unwrap();
        assert!(
            matches!(refusal(&path), KeystoreError::Truncated { .. }),
            "{length}"
        );
    }
}

#[test]
fn other_layouts_are_refused_precisely() {
    for (from, to, expected) in [
        ("\"version\": 4", "\"version\": 5", "newer"),
        ("\"version\": 4", "\"edition\": 4", "json"),
        ("\"scrypt\"", "\"pbkdf2\"", "function"),
        ("\"dklen\": 32", "\"dklen\": 16", "function"),
        ("\"n\": 256", "\"n\": 1", "cost"),
        ("\"n\": 256", "\"n\": 2097152", "cost"),
        ("\"salt\": \"", "\"salt\": \"zz", "hex"),
        ("\"pubkey\": \"", "\"pubkey\": \"00", "public key"),
        (
            "\"version\": 4",
            "\"version\": 4, \"sealing\": \"../x\"",
            "sealing name",
        ),
    ] {
        let mut world = World::new();
        let (_, path) = world.identity();
        edit(&path, from, to);
        let refusal = refusal(&path);
        let found = match &refusal {
            KeystoreError::Version { found: 5, .. } => "newer",
            KeystoreError::Malformed { source, .. } => match source {
                MalformedKeystore::Json(_) => "json",
                MalformedKeystore::Hex { .. } => "hex",
                MalformedKeystore::Function { .. } => "function",
                MalformedKeystore::Cost(_) => "cost",
                MalformedKeystore::PublicKey => "public key",
                MalformedKeystore::SealingName => "sealing name",
            },
            _ => "other",
        };
        assert_eq!(found, expected, "{to}: {refusal}");
    }
}

#[test]
fn a_changed_public_key_and_the_other_kind_are_noticed() {
    let mut world = World::new();
    let (secret, path) = world.identity();
    let other = IdentitySecret::generate(&mut world.rng).public();
    edit(&path, &secret.public().to_hex(), &other.to_hex());
    assert!(matches!(
        refusal(&path),
        KeystoreError::WrongPublicKey { .. }
    ));

    let (share, path) = world.share();
    assert_eq!(
        Keystore::read(&path).unwrap().public(),
        PublicKey::Share(share.public_key())
    );
    assert!(matches!(
        refusal(&path),
        KeystoreError::WrongKind {
            expected: KeyKind::Identity,
            found: KeyKind::Share,
            ..
        }
    ));
}

#[test]
fn files_that_others_can_read_are_refused() {
    let mut world = World::new();
    let (_, path) = world.identity();
    for mode in [0o640, 0o604, 0o620, 0o610] {
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(mode)).unwrap();
        assert!(
            matches!(refusal(&path), KeystoreError::Exposed { .. }),
            "{mode:o}"
        );
    }
    let open = world.write("passphrase", "correct horse", 0o644);
    assert!(matches!(
        Passphrase::from_file(&open),
        Err(KeystoreError::Exposed { mode: 0o644, .. })
    ));
}

#[test]
fn passphrase_files_must_hold_text() {
    let world = World::new();
    let empty = world.write("empty", "\nsecond line\n", 0o600);
    assert!(matches!(
        Passphrase::from_file(&empty),
        Err(KeystoreError::EmptyPassphrase { .. })
    ));
    let long = world.write("long", &"x".repeat(5000), 0o600);
    assert!(matches!(
        Passphrase::from_file(&long),
        Err(KeystoreError::TooLong { found: 5000, .. })
    ));
    let binary = world.write("binary", "", 0o600);
    let refused = |content: &[u8], reason: &str| {
        std::fs::write(&binary, content).unwrap();
        let refused = Passphrase::from_file(&binary).err().expect("it is no text");
        assert!(refused.to_string().contains(reason), "{refused}");
    };
    refused(b"\xff\xfec\0o\0r\0", "UTF-16");
    refused(b"M\xfcnchen", "not UTF-8");
    let folder = Passphrase::from_file(world.directory.path());
    let folder = folder.err().expect("it is no file").to_string();
    assert!(folder.contains("is a directory"), "{folder}");
    let missing = world.path("missing");
    assert!(matches!(
        Passphrase::from_file(&missing),
        Err(KeystoreError::Read { .. })
    ));
}

#[test]
fn what_an_editor_leaves_around_a_passphrase_is_no_part_of_it() {
    let mut world = World::new();
    let (secret, path) = world.identity();
    let marked = world.write("marked", "\u{feff}correct horse\r\n", 0o600);
    let opened = |passphrase: &Passphrase, path: &Path| {
        let opened = Keystore::read(path).and_then(|it| it.open_identity(passphrase, path));
        opened.map(|secret| secret.public()).ok()
    };
    let marked = Passphrase::from_file(&marked).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(opened(&marked, &path), Some(secret.public()));

    let spaced = world.write("spaced", "correct horse  \n", 0o600);
    let spaced = Passphrase::from_file(&spaced).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(opened(&spaced, &path), Some(secret.public()));
    // What is sealed next opens with the passphrase as it was.
    let next = world.path("next.json");
    Keystore::seal_identity(&secret, &spaced, ScryptCost::DEVNET, &mut world.rng)
        .write_new(&next)
        .unwrap();
    assert_eq!(opened(&passphrase(), &next), Some(secret.public()));

    // Key stores may be sealed with the mark: its file opens them, and only that.
    let old = world.path("old.json");
    let with_mark = Passphrase::new("\u{feff}correct horse");
    Keystore::seal_identity(&secret, &with_mark, ScryptCost::DEVNET, &mut world.rng)
        .write_new(&old)
        .unwrap();
    assert_eq!(opened(&marked, &old), Some(secret.public()));
    assert_eq!(opened(&passphrase(), &old), None);
}

#[test]
fn key_stores_of_other_programs_are_read_or_refused_by_name() {
    let mut world = World::new();
    let (_, path) = world.identity();
    // EIP-2335 asks for neither description nor path, and forbids no other fields.
    edit(
        &path,
        "\"description\": \"Quorate validator identity\",",
        "\"name\": \"mine\",",
    );
    edit(&path, "\"dklen\": 32,", "\"dklen\": 32, \"more\": 1,");
    let keystore = Keystore::read(&path).unwrap_or_else(|error| panic!("{error}"));
    keystore
        .open_identity(&passphrase(), &path)
        .unwrap_or_else(|error| panic!("{error}"));

    let foreign = "{\"crypto\": {\"kdf\": {\"function\": \"pbkdf2\", \"params\": {\"c\": 262144}}}, \"version\": 4}";
    // Its mode is its own program's concern.
    let foreign = world.write("foreign.json", foreign, 0o644);
    let refused = refusal(&foreign).to_string();
    assert!(
        refused.contains("`pbkdf2`, as another program"),
        "{refused}"
    );
}

/// Erasable key stores.
mod erasable {
    use quorate_crypto::pvss::EncryptionSecret;
    use quorate_files::keystore::{SEALING_SUFFIX, erase, is_erased, rotate};

    use super::*;

    impl World {
        fn encryption(&mut self) -> (EncryptionSecret, PathBuf) {
            let secret = EncryptionSecret::generate(&mut self.rng);
            let path = self.path("encryption.json");
            let cost = ScryptCost::DEVNET;
            Keystore::create_encryption(&secret, &path, &passphrase(), cost, &mut self.rng)
                .unwrap();
            (secret, path)
        }

        /// All sealing files, sorted.
        fn sealing(&self) -> Vec<PathBuf> {
            let entries = std::fs::read_dir(self.directory.path()).unwrap();
            let mut found: Vec<PathBuf> = entries.map(|entry| entry.unwrap().path()).collect();
            found.retain(|path| path.to_string_lossy().ends_with(SEALING_SUFFIX));
            found.sort();
            found
        }
    }

    fn open(path: &Path, passphrase: &Passphrase) -> Result<EncryptionSecret, KeystoreError> {
        Keystore::read(path)?.open_encryption(passphrase, path)
    }

    fn error(path: &Path) -> KeystoreError {
        open(path, &passphrase()).err().expect("it must be refused")
    }

    #[test]
    fn they_open_with_passphrase_and_sealing_key_together() {
        let mut world = World::new();
        let (secret, path) = world.encryption();
        let opened = open(&path, &passphrase()).unwrap();
        assert_eq!(opened.public(), secret.public());
        let keystore = Keystore::read(&path).unwrap();
        assert!(keystore.is_erasable());
        assert_eq!(keystore.public(), PublicKey::Encryption(secret.public()));
        assert!(matches!(
            open(&path, &Passphrase::new("correct house")),
            Err(KeystoreError::WrongPassphrase { .. })
        ));

        let sealing = world.sealing().pop().unwrap();
        let mode = std::fs::metadata(&sealing).unwrap().permissions().mode();
        assert_eq!(mode & 0o7777, 0o600);
        let content = std::fs::read(&sealing).unwrap();
        let mut changed = content.clone();
        changed[40] ^= 1;
        std::fs::write(&sealing, &changed).unwrap();
        assert!(matches!(
            error(&path),
            KeystoreError::WrongPassphrase { .. }
        ));
        changed[3] ^= 1;
        for damaged in [&changed[..], &content[..50], &[]] {
            std::fs::write(&sealing, damaged).unwrap();
            assert!(matches!(error(&path), KeystoreError::ForeignSealing { .. }));
        }
        std::fs::write(&sealing, &content).unwrap();
        std::fs::set_permissions(&sealing, std::fs::Permissions::from_mode(0o640)).unwrap();
        assert!(matches!(error(&path), KeystoreError::Exposed { .. }));
    }

    #[test]
    fn erasing_is_for_ever_and_may_be_repeated_and_interrupted() {
        let mut world = World::new();
        let (_, path) = world.encryption();
        let backup = world.path("backup.json");
        std::fs::copy(&path, &backup).unwrap();
        let sealing = world.sealing().pop().unwrap();

        // A crash after the overwriting, before the removal.
        let length = std::fs::metadata(&sealing).unwrap().len();
        std::fs::write(&sealing, vec![0; usize::try_from(length).unwrap()]).unwrap();
        assert!(matches!(error(&path), KeystoreError::Erased { .. }));
        assert!(erase(&path).unwrap());
        assert_eq!(world.sealing(), [] as [PathBuf; 0]);
        assert!(!erase(&path).unwrap(), "nothing was left");
        for copy in [&path, &backup] {
            assert!(matches!(error(copy), KeystoreError::Erased { .. }));
        }
        assert!(path.exists(), "what it was can still be seen");

        let (_, identity) = world.identity();
        assert!(matches!(
            erase(&identity),
            Err(KeystoreError::NotErasable { .. })
        ));
    }

    #[test]
    fn rotation_changes_passphrase_and_sealing_key_and_old_copies_open_no_more() {
        let mut world = World::new();
        let (secret, path) = world.encryption();
        let backup = world.path("backup.json");
        std::fs::copy(&path, &backup).unwrap();
        let before = world.sealing();
        let (new, cost) = (Passphrase::new("battery staple"), ScryptCost::DEVNET);

        let wrong = rotate(&path, &new, &passphrase(), cost, &mut world.rng);
        assert!(matches!(wrong, Err(KeystoreError::WrongPassphrase { .. })));
        assert_eq!(world.sealing(), before);

        rotate(&path, &passphrase(), &new, cost, &mut world.rng).unwrap();
        assert_eq!(open(&path, &new).unwrap().public(), secret.public());
        assert!(matches!(
            error(&path),
            KeystoreError::WrongPassphrase { .. }
        ));
        assert!(matches!(error(&backup), KeystoreError::Erased { .. }));
        assert_eq!(world.sealing().len(), 1);

        // One that is not erasable stays so.
        let (identity, path) = world.identity();
        rotate(&path, &passphrase(), &new, cost, &mut world.rng).unwrap();
        let opened = Keystore::read(&path).unwrap().open_identity(&new, &path);
        assert_eq!(opened.unwrap().public(), identity.public());
        assert!(!Keystore::read(&path).unwrap().is_erasable());
    }

    #[test]
    fn a_rotation_that_was_cut_off_anywhere_leaves_a_key_store_that_opens_and_can_be_erased() {
        let (new, cost) = (Passphrase::new("battery staple"), ScryptCost::DEVNET);
        // Before the key store was replaced: the new sealing key lies about.
        let mut world = World::new();
        let (_, path) = world.encryption();
        let old = (
            std::fs::read(&path).unwrap(),
            world.sealing().pop().unwrap(),
        );
        let old_sealing = std::fs::read(&old.1).unwrap();
        rotate(&path, &passphrase(), &new, cost, &mut world.rng).unwrap();
        let replaced = std::fs::read(&path).unwrap();
        for (keystore, right) in [(&old.0, passphrase()), (&replaced, new)] {
            std::fs::write(&path, keystore).unwrap();
            std::fs::write(&old.1, &old_sealing).unwrap();
            std::fs::set_permissions(&old.1, std::fs::Permissions::from_mode(0o600)).unwrap();
            assert_eq!(world.sealing().len(), 2);
            assert!(open(&path, &right).is_ok());
        }
        assert!(erase(&path).unwrap());
        assert_eq!(world.sealing(), [] as [PathBuf; 0]);
        std::fs::write(&path, &old.0).unwrap();
        assert!(matches!(error(&path), KeystoreError::Erased { .. }));
    }

    #[test]
    fn a_key_store_that_was_moved_aside_keeps_its_sealing_key_until_its_own_turn() {
        let (new, cost) = (Passphrase::new("battery staple"), ScryptCost::DEVNET);
        let mut world = World::new();
        let (_, path) = world.encryption();
        let (first, backup) = (world.path("first.json"), world.path("backup.json"));
        std::fs::rename(&path, &first).unwrap();
        std::fs::copy(&first, &backup).unwrap();
        world.encryption();
        rotate(&path, &passphrase(), &new, cost, &mut world.rng).unwrap();
        assert!(erase(&path).unwrap());
        assert!(open(&first, &passphrase()).is_ok());

        rotate(&first, &passphrase(), &new, cost, &mut world.rng).unwrap();
        assert!(matches!(error(&backup), KeystoreError::Erased { .. }));
        assert!(open(&first, &new).is_ok());
    }

    #[test]
    fn no_other_file_is_destroyed_for_being_named_as_a_sealing_key() {
        let mut world = World::new();
        let (_, identity) = world.identity();
        let (_, path) = world.encryption();
        let (first, its) = (world.path("first.json"), world.sealing().pop().unwrap());
        std::fs::rename(&path, &first).unwrap();
        world.encryption();
        let sealing = world
            .sealing()
            .into_iter()
            .find(|file| *file != its)
            .unwrap();
        let name = |path: &Path| path.file_name().unwrap().to_str().unwrap().to_owned();
        let text = std::fs::read_to_string(&path).unwrap();
        for other in [name(&its), name(&identity), identity.display().to_string()] {
            std::fs::write(&path, text.replace(&name(&sealing), &other)).unwrap();
            assert!(erase(&path).is_err());
            assert!(Keystore::read(&identity).is_ok() && open(&first, &passphrase()).is_ok());
        }
    }

    #[test]
    fn a_key_store_is_erased_under_its_own_name_and_whatever_its_modes() {
        let mut world = World::new();
        let (_, path) = world.encryption();
        let sealing = world.sealing().pop().unwrap();
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o644)).unwrap();
        std::fs::set_permissions(sealing, std::fs::Permissions::from_mode(0o400)).unwrap();
        let elsewhere = tempfile::tempdir().unwrap();
        let link = elsewhere.path().join("link.json");
        std::os::unix::fs::symlink(&path, &link).unwrap();
        assert!(matches!(erase(&link), Err(KeystoreError::Link { .. })));
        assert!(erase(&path).unwrap());
        assert!(!erase(&link).unwrap());
        assert_eq!(world.sealing(), [] as [PathBuf; 0]);
    }

    #[test]
    fn a_sealing_key_on_a_volume_that_is_not_mounted_is_not_erased() {
        let mut world = World::new();
        let (_, path) = world.encryption();
        let sealing = world.sealing().pop().unwrap();
        let volume = tempfile::tempdir().unwrap();
        let (mounted, away) = (volume.path().join("key"), volume.path().join("away"));
        std::fs::rename(&sealing, &away).unwrap();
        std::os::unix::fs::symlink(&mounted, &sealing).unwrap();
        for refused in [error(&path), erase(&path).unwrap_err()] {
            assert!(matches!(refused, KeystoreError::SealingOutOfReach { .. }));
        }
        assert!(!is_erased(&path));

        std::fs::rename(&away, &mounted).unwrap();
        open(&path, &passphrase()).unwrap();
        assert!(erase(&path).unwrap() && is_erased(&path));
        let left = std::fs::read(&mounted).unwrap();
        assert!(left.iter().all(|byte| *byte == 0));
    }

    #[test]
    fn what_opens_a_key_store_is_no_place_for_anything_else() {
        let mut world = World::new();
        world.encryption();
        let (drawn, other) = (world.path("drawn"), world.path("other"));
        Passphrase::create(&drawn, &mut world.rng).unwrap();
        for path in [drawn, world.sealing().pop().unwrap()] {
            let refused = Keystore::require_none(&path);
            assert!(matches!(refused, Err(WriteError::Opener { .. })));
        }
        for length in [0, 49, 68] {
            std::fs::write(&other, vec![b'a'; length]).unwrap();
            Keystore::require_none(&other).unwrap();
        }
    }

    #[test]
    fn shares_can_be_erasable_too() {
        let mut world = World::new();
        let secret = ShareSecret::random(&mut world.rng);
        let (path, cost) = (world.path("share.json"), ScryptCost::DEVNET);
        let mut create = |secret| {
            Keystore::create_erasable_share(secret, &path, &passphrase(), cost, &mut world.rng)
        };
        create(&secret).unwrap();
        assert!(matches!(create(&secret), Err(WriteError::Exists { .. })));
        let opened = Keystore::read(&path).unwrap();
        let opened = opened.open_share(&passphrase(), &path).unwrap();
        assert_eq!(opened.public_key(), secret.public_key());
        assert_eq!(world.sealing().len(), 1);
    }
}

#[test]
fn passphrases_come_over_descriptors() {
    use std::os::fd::AsRawFd;
    let (reader, mut writer) = std::io::pipe().unwrap();
    std::io::Write::write_all(&mut writer, b"correct horse\nrest").unwrap();
    drop(writer);
    let descriptor = u32::try_from(reader.as_raw_fd()).unwrap();
    let passphrase = Passphrase::from_descriptor(descriptor).unwrap();
    let mut world = World::new();
    let (_, path) = world.identity();
    let keystore = Keystore::read(&path).unwrap();
    assert!(keystore.open_identity(&passphrase, &path).is_ok());

    let (reader, mut writer) = std::io::pipe().unwrap();
    std::io::Write::write_all(&mut writer, &[b'x'; 5000]).unwrap();
    drop(writer);
    let descriptor = u32::try_from(reader.as_raw_fd()).unwrap();
    assert!(matches!(
        Passphrase::from_descriptor(descriptor),
        Err(KeystoreError::TooLong { most: 4096, .. })
    ));
    assert!(matches!(
        Passphrase::from_descriptor(987_654),
        Err(KeystoreError::Read { .. })
    ));
}
