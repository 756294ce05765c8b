//! A key made in one process from the members' own key stores: quicker than a ceremony, where another one is tested.

use std::path::Path;
use std::sync::LazyLock;

use chacha20::ChaCha20Rng;
use chacha20::rand_core::SeedableRng;
use quorate_crypto::pvss::{ChunkTable, EncryptionSecret, Sequential};
use quorate_crypto::{IdentitySecret, ShareSecret};
use quorate_dkg::{Addition, Ceremony, HIGH, SignedDealing, Transcript, transcript_hash};
use quorate_files::ceremony_file;
use quorate_files::keystore::{Keystore, Passphrase};
use quorate_types::{Encode, ValidatorIndex};

use crate::desk::Desk;
use crate::kept::Kept;

/// Members of [`held`], and how many of them have the key.
const MEMBERS: usize = 7;
pub(crate) const HOLDERS: usize = 4;

/// A desk with `ceremony.json` and `transcript.bin` of its first members, and each one's share computed from that. All tests get copies
/// of the same one.
pub(crate) fn held() -> Desk {
    static HELD: LazyLock<Kept> = LazyLock::new(|| {
        let desk = Desk::enrolled(MEMBERS);
        desk.define("ceremony.json", HOLDERS, &[]);
        make(
            &desk,
            "ceremony.json",
            HOLDERS,
            &desk.path("transcript.bin"),
        );
        for member in 0..HOLDERS {
            let folder = format!("m{member}/key");
            desk.make(&folder);
            let keystore = format!("m{member}/encryption.json");
            let recover = ["ceremony", "recover", "--transcript", "transcript.bin"];
            let places = ["--encryption-keystore", &keystore, "--out", &folder];
            desk.run_cheaply(&[&recover[..], &places].concat()).ok();
        }
        Kept::read(&desk.path(""))
    });
    let desk = Desk::empty(MEMBERS);
    HELD.write(&desk.path(""));
    desk
}

/// Deals for all members of a definition and writes the transcript.
pub(crate) fn make(desk: &Desk, definition: &str, members: usize, out: &Path) {
    let definition = ceremony_file::read_definition(&desk.path(definition)).unwrap();
    let ceremony = Ceremony::new(definition).unwrap();
    let passphrase = Passphrase::from_file(&desk.path("passphrase")).unwrap();
    let mut rng = ChaCha20Rng::seed_from_u64(7);
    let deal = |member| {
        let identity = identity(desk, member, &passphrase);
        SignedDealing::deal(&ceremony, &identity, None, &mut rng).unwrap()
    };
    let signed: Vec<SignedDealing> = (0..members).map(deal).collect();
    let dealings: Vec<_> = signed
        .iter()
        .map(|dealing| dealing.validate(&ceremony, &Sequential).unwrap())
        .collect();
    let names: Vec<_> = signed.iter().map(SignedDealing::name).collect();
    let addition = Addition::new(&ceremony, HIGH, &names);
    let keys = addition.keys(&dealings);
    let message = ceremony.completion_message(&transcript_hash(&ceremony.id(), &names, &keys));
    let table = ChunkTable::new();
    let sign = |index: ValidatorIndex| {
        let secret = encryption(desk, index.position(), &passphrase);
        let lanes: Vec<ShareSecret> = dealings
            .iter()
            .map(|dealing| {
                let mut decrypted = dealing.decrypt(&secret, index, &table).unwrap();
                decrypted.shares.swap_remove(HIGH)
            })
            .collect();
        (index, addition.share(index, &lanes).sign_share(&message))
    };
    let quorum = usize::from(ceremony.quorum());
    let shares: Vec<_> = ceremony.indices().take(quorum).map(sign).collect();
    let public = keys.parse(ceremony.quorum()).unwrap();
    let certificate = public.combine(&message, &shares).unwrap().signature;
    let transcript = Transcript {
        definition: ceremony.definition().clone(),
        dealings: signed,
        keys,
        certificate,
    };
    std::fs::write(out, transcript.to_bytes()).unwrap();
}

fn identity(desk: &Desk, member: usize, passphrase: &Passphrase) -> IdentitySecret {
    let path = desk.path(&format!("m{member}/identity.json"));
    let keystore = Keystore::read(&path).unwrap();
    keystore.open_identity(passphrase, &path).unwrap()
}

fn encryption(desk: &Desk, member: usize, passphrase: &Passphrase) -> EncryptionSecret {
    let path = desk.path(&format!("m{member}/encryption.json"));
    let keystore = Keystore::read(&path).unwrap();
    keystore.open_encryption(passphrase, &path).unwrap()
}
