//! Genesis, key stores, passphrase and data directory: whether they are there, closed to others, and fit each other.

use std::path::{Path, PathBuf};

use quorate_ceremony::SHARE_FILE;
use quorate_console::ceremony::directory::Directory;
use quorate_console::shell;
use quorate_crypto::IdentitySecret;
use quorate_dkg::Purpose;
use quorate_files::config::Config;
use quorate_files::keystore::{Keystore, KeystoreError, Passphrase, PublicKey, is_erased};
use quorate_files::{genesis_file, seat};
use quorate_node::{share, sitting, started};
use quorate_types::{Committee, Genesis, IdentityKey, ThresholdKey, ValidatorIndex};

use super::finding::Finding;
use crate::commands::run::{AFTER_A_TURN, IF_LOST};

/// What the files say, as far as they can be used.
#[derive(Default)]
pub(super) struct Known {
    /// Who sits, and the chain's facts.
    pub(super) chain: Option<(Genesis, Committee)>,
    pub(super) identity: Option<IdentityKey>,
    pub(super) secret: Option<IdentitySecret>,
}

impl Known {
    /// The validator's seat.
    pub(super) fn seat(&self) -> Option<(&Committee, ValidatorIndex)> {
        let (_, committee) = self.chain.as_ref()?;
        Some((committee, committee.index_of(&self.identity?)?))
    }
}

pub(super) fn look(config: &Config, found: &mut Vec<Finding>) -> Known {
    let before = found.len();
    let mut known = Known::default();
    match genesis_file::read(&config.genesis) {
        Ok(genesis) => {
            // Whatever keeps it from starting, the others can be looked at.
            let (committee, refusal) = match sitting(config, &genesis) {
                Ok((committee, refusal)) => (Some(committee), refusal),
                Err(error) => (genesis.committee().ok(), Some(error)),
            };
            found.extend(refusal.map(|error| Finding::fail("data", error.to_string())));
            known.chain = committee.map(|committee| (genesis, committee));
        }
        Err(error) => found.push(Finding::fail("genesis", error.to_string())),
    }
    let awaits_share = awaits_share(config, &known);
    if awaits_share {
        let says = format!(
            "there is none, nor in the data directory {}: a newcomer enrols for one with --stand-by, a member that has lost its own with --lost-disk",
            config.data_dir.display()
        );
        found.push(Finding::warn("share", says));
    }
    let has_left = !awaits_share && share::has_left(config);
    let mut read = |about, path: &Path| {
        let keystore = Keystore::read(path);
        let told = keystore.map_err(|error| found.push(Finding::fail(about, error.to_string())));
        told.ok()
    };
    let stores = Stores {
        identity: read("identity", &config.identity_keystore),
        share: match awaits_share || has_left {
            true => None,
            false => read("share", &config.share_keystore),
        },
        next_share: config
            .next_share_keystore
            .as_ref()
            .and_then(|path| read("next share", path)),
    };
    if let Some(PublicKey::Identity(identity)) = stores.identity.as_ref().map(Keystore::public) {
        known.identity = Some(identity);
    }
    match Passphrase::locate(config.passphrase_file.as_deref()) {
        Ok(passphrase) => known.secret = stores.open(config, &passphrase, found),
        // A service may have it as a credential, which nobody else sees.
        Err(error @ KeystoreError::NoPassphrase) => {
            let says = format!("the key stores were not opened: {error}");
            found.push(Finding::warn("passphrase", says));
        }
        Err(error) => found.push(Finding::fail("passphrase", error.to_string())),
    }
    if let (Some((genesis, committee)), Some(identity)) = (&known.chain, known.identity) {
        let Some((_, me)) = known.seat() else {
            if has_left {
                let says = format!(
                    "the committee of epoch {} goes on without this validator, and its share is erased; to be named again it needs `enrol_at` and --stand-by",
                    committee.epoch()
                );
                found.push(Finding::warn("committee", says));
            } else {
                outside(config, (genesis, committee), &identity, awaits_share, found);
            }
            return known;
        };
        found.extend(stores.misfit(config, (genesis, committee), me));
        if found.len() == before {
            let (chain, epoch) = (&genesis.chain_id().to_hex()[..12], committee.epoch());
            let says = format!(
                "chain {chain}, member {me} of epoch {epoch}; share and passphrase fit, and nobody else can read them"
            );
            found.push(Finding::ok("files", says));
        }
    }
    known
}

/// Warns of a share that the validator has gone on without, and nobody has erased.
pub(super) fn still_opens(share: &Path) -> Option<Finding> {
    (started::is_released(share) && share.exists() && !is_erased(share)).then(|| {
        let file = share.display().to_string();
        let erase = shell::command(["ceremony", "reshare", "erase", "--share-keystore", &file]);
        let says = format!(
            "{file} has served, and still opens. Once the next committee runs: {erase} --transcript FILE"
        );
        Finding::warn("old share", says)
    })
}

/// Warns of a share that has served and is erased, while the key that it was encrypted to still opens.
pub(super) fn not_gone(share: &Path) -> Option<Finding> {
    let directory = Directory::around(share)?.with_key_at_hand();
    let key = &directory.member.encryption_keystore;
    let is_spent = is_erased(share) && started::is_released(share);
    (is_spent && directory.enrolment().is_ok() && !is_erased(key)).then(|| {
        let dir = directory.path.display().to_string();
        let erase = shell::command(["ceremony", "erase", "--dir", &dir]);
        let says = format!("{} gives it back: {erase}", key.display());
        Finding::warn("old share", says)
    })
}

/// Whether there is no share, and somewhere to enrol for one.
fn awaits_share(config: &Config, known: &Known) -> bool {
    let enrols = match &known.chain {
        Some((genesis, _)) => config.enrols_at(genesis.shard).next().is_some(),
        None => config.enrol_at.is_some(),
    };
    enrols && share::is_missing(config)
}

/// The key stores that can be read.
struct Stores {
    identity: Option<Keystore>,
    share: Option<Keystore>,
    next_share: Option<Keystore>,
}

impl Stores {
    /// Opens all, and gives the identity's secret. A passphrase that opens none is one fault.
    fn open(
        &self,
        config: &Config,
        passphrase: &Passphrase,
        found: &mut Vec<Finding>,
    ) -> Option<IdentitySecret> {
        let mut wrong = false;
        let mut tell = |about, error: KeystoreError| {
            let is_wrong = matches!(error, KeystoreError::WrongPassphrase { .. });
            if is_wrong && std::mem::replace(&mut wrong, true) {
                return;
            }
            found.push(match error {
                // That keeps nobody from starting.
                KeystoreError::Erased { .. } if about == "next share" => {
                    let says = "it is erased, as after it has served or its resharing was given up: then take `next_share_keystore` out";
                    Finding::warn(about, format!("{says}. Otherwise: {error}"))
                }
                _ => Finding::fail(about, error.to_string()),
            });
        };
        let path = &config.identity_keystore;
        let opened = self.identity.as_ref();
        let opened = opened.map(|keystore| keystore.open_identity(passphrase, path));
        let secret = opened.and_then(|opened| opened.map_err(|error| tell("identity", error)).ok());
        let shares = [
            ("share", &self.share, Some(&config.share_keystore)),
            (
                "next share",
                &self.next_share,
                config.next_share_keystore.as_ref(),
            ),
        ];
        for (about, keystore, path) in shares {
            if let (Some(keystore), Some(path)) = (keystore, path)
                && let Err(error) = keystore.open_share(passphrase, path)
            {
                tell(about, error);
            }
        }
        secret
    }

    /// Whether the share is another one than the member's.
    fn misfit(
        &self,
        config: &Config,
        (genesis, committee): (&Genesis, &Committee),
        me: ValidatorIndex,
    ) -> Option<Finding> {
        let PublicKey::Share(held) = self.share.as_ref()?.public() else {
            return None;
        };
        let members = committee.members();
        if members[me.position()].share_key == held {
            return None;
        }
        let identity = &members[me.position()].identity;
        let mut owners = committee.indices().zip(members);
        let whose = match owners.find(|(_, member)| member.share_key == held) {
            Some((other, _)) => format!("of member {other}"),
            None if is_for_later(&config.share_keystore, (genesis, committee), identity) => {
                let says = format!(
                    "{} is for a later committee than this data directory knows: keep it. If that one sits, a start with --stand-by, \
                     or --lost-disk after a loss, learns of it; until then the share belongs under `next_share_keystore`",
                    config.share_keystore.display()
                );
                return Some(Finding::fail("share", says));
            }
            None if share::is_to_serve(config) => {
                let says = format!(
                    "{} is not for the committee of epoch {}, the newest that this data directory knows: keep it. The validator has \
                     made it for another one, of which it learns with --stand-by",
                    config.share_keystore.display(),
                    committee.epoch()
                );
                // An empty store knows the first committee, however long ago that sat.
                return Some(match committee.epoch() > genesis.epoch {
                    true => Finding::fail("share", says),
                    false => Finding::warn("share", says),
                });
            }
            None => "of no member of this committee".to_owned(),
        };
        let folder = config.identity_keystore.parent().unwrap_or(Path::new(""));
        let advice = match committee.epoch() > genesis.epoch {
            false => "put the share there that this validator's ceremony gave".to_owned(),
            true => match share_below(folder, members[me.position()].share_key, 2) {
                Some(own) => format!(
                    "its share is {}. Name that as `next_share_keystore`, above the first table",
                    own.display()
                ),
                None => format!("its own share is not found. {AFTER_A_TURN}. {IF_LOST}"),
            },
        };
        let says = format!(
            "{} holds the share {whose}, and the identity is member {me}: {advice}",
            config.share_keystore.display()
        );
        Some(Finding::fail("share", says))
    }
}

/// The key store with this share, in a ceremony's directory at most so many levels below a folder.
fn share_below(folder: &Path, wanted: ThresholdKey, levels: u8) -> Option<PathBuf> {
    let share = folder.join(SHARE_FILE);
    let holds = |keystore: Keystore| keystore.public() == PublicKey::Share(wanted);
    if share.is_file() && Keystore::inspect(&share).is_ok_and(holds) && !is_erased(&share) {
        return Some(share);
    }
    let levels = levels.checked_sub(1)?;
    let mut entries = std::fs::read_dir(folder.join(".")).ok()?.flatten();
    entries.find_map(|entry| share_below(&folder.join(entry.file_name()), wanted, levels))
}

/// Whether a share lies in the directory of a resharing that hands the chain's key on to this identity, after the committee that is known.
fn is_for_later(
    share: &Path,
    (genesis, committee): (&Genesis, &Committee),
    identity: &IdentityKey,
) -> bool {
    let Some(directory) = Directory::around(share) else {
        return false;
    };
    let Purpose::Reshare { previous } = &directory.ceremony.definition().purpose else {
        return false;
    };
    // Who has lost its data directory knows the first committee alone.
    let is_later = previous.members == committee.members() || committee.epoch() == genesis.epoch;
    let is_own = directory
        .enrolment()
        .is_ok_and(|it| it.identity == *identity);
    is_later
        && is_own
        && !started::is_released(share)
        && previous.group_key == *committee.group_key()
}

/// The committee that sits does without this validator.
fn outside(
    config: &Config,
    (genesis, committee): (&Genesis, &Committee),
    identity: &IdentityKey,
    awaits_share: bool,
    found: &mut Vec<Finding>,
) {
    let epoch = committee.epoch();
    let named = [
        Some(&config.share_keystore),
        config.next_share_keystore.as_ref(),
    ];
    let comes = named
        .into_iter()
        .flatten()
        .any(|share| seat::is_taken(share) || is_for_later(share, (genesis, committee), identity));
    found.push(if comes || awaits_share || share::is_to_serve(config) {
        let when = match genesis.is_drawn() {
            true => "when the beacon draws it; `quorate validator list` shows whether it is registered",
            false => "in the next one that names it",
        };
        let says = format!(
            "not in the committee of epoch {epoch} yet: if it runs with --stand-by, it takes its seat {when}"
        );
        Finding::warn("committee", says)
    } else if share::has_sat(config, genesis, identity) {
        let says = format!(
            "the committee of epoch {epoch} does not have this validator, and {} still opens: if that share has served, erase it",
            config.share_keystore.display()
        );
        Finding::warn("committee", says)
    } else {
        let says = format!(
            "the committee of epoch {epoch} does not have the identity {identity}: is {} the right key store, and {} the right chain?",
            config.identity_keystore.display(),
            config.genesis.display()
        );
        Finding::fail("committee", says)
    });
}
