//! Which committee sits, and where in it this validator does. The store is not open yet.

use quorate_files::config::Config;
use quorate_files::secrets::Secrets;
use quorate_sync::Term;
use quorate_types::{Committee, Genesis, ValidatorIndex};
use quorate_validator::KeyError;

use super::options::StartOptions;
use crate::runtime::addresses::complete_peers;
use crate::runtime::error::NodeError;
use crate::runtime::forgetting::Needed;
use crate::runtime::ports::Ports;
use crate::runtime::seats::{self, Lack};
use crate::runtime::stage::Stage;
use crate::runtime::term::{self, present};
use crate::runtime::{forgetting, rival};
use crate::started::{self, Runner};

/// A validator's place in the committee that sits.
pub(super) struct Seat {
    pub(super) committee: Committee,
    /// `None` for the committee of the genesis.
    pub(super) term: Option<Term>,
    pub(super) me: ValidatorIndex,
    /// Another process has run with this identity, and the operator says that it is gone.
    pub(super) had_rival: bool,
}

impl Seat {
    /// Finds it, or stands by for one if told so. `config` learns where the members are, and `secrets` the share.
    pub(super) async fn take(
        config: &mut Config,
        genesis: &Genesis,
        secrets: &mut Secrets,
        how: StartOptions,
        ports: &mut Ports,
        stage: &Stage,
    ) -> Result<Self, NodeError> {
        let had_rival = rival::check(&config.data_dir, how.only_one)?;
        let (mut committee, mut term) = present(&config.data_dir, genesis)?;
        let own = secrets.identity.public();
        forgetting::require_own_keys(config, &own)?;
        if !term::seats(&committee, secrets)
            && let Some(found) = term::recover(&config.data_dir, genesis, &own)?
        {
            (committee, term) = (found.committee.clone(), Some(found));
        }
        if !term::seats(&committee, secrets) {
            // That may take long, and clients had better ask another.
            ports.close();
        }
        // Where the members of a later committee are, of which the configuration may know none.
        complete_peers(config, &committee);
        let kept = seats::kept(config, secrets);
        let forget_if_left = |config: &Config, committee: &Committee| match &kept {
            Some(kept) if committee.index_of(&own).is_none() => {
                let identity = &own;
                let runner = Runner {
                    committee,
                    identity,
                };
                forgetting::forget_old_shares(config, runner, kept, Needed::default())
            }
            _ => Ok(()),
        };
        if term.is_some() {
            forget_if_left(config, &committee)?;
        }
        let waits = how.waits();
        let mut may_sit = seats::may_sit(&committee, kept.as_ref(), secrets);
        let mut lack = None;
        let me = loop {
            // Those who have the dealings may answer later; or the members have gone on without it.
            let again = matches!(lack, Some(Lack::Untold | Lack::Unheard));
            if again || (waits && !may_sit) {
                let known = (&committee, term.as_ref());
                let found = term::stand_by(config, genesis, known, secrets, how, again, stage);
                let found = found.await?;
                (committee, term) = (found.committee.clone(), Some(found));
                complete_peers(config, &committee);
                forget_if_left(config, &committee)?;
            }
            let Some(me) = committee.index_of(&own) else {
                let term = term.ok_or(KeyError::NotMember)?;
                term::see_off(config, genesis, &term, secrets).await?;
                if how.marked {
                    let runner = Runner {
                        committee: &committee,
                        identity: &own,
                    };
                    let last = started::last_share(&config.data_dir);
                    for share in last.iter().chain([&config.share_keystore]) {
                        started::release(share, runner);
                    }
                }
                let epoch = committee.epoch();
                return Err(NodeError::Left { epoch });
            };
            let is_refounded = term.as_ref().is_some_and(Term::is_refounded);
            lack = seats::take(config, &committee, is_refounded, me, secrets).await?;
            if lack.is_none_or(|lack| lack != Lack::Unheard && !waits) {
                break me;
            }
            may_sit = false;
        };
        // The dealings came with addresses.
        complete_peers(config, &committee);
        Ok(Self {
            committee,
            term,
            me,
            had_rival,
        })
    }
}

/// The committee that sits as far as a data directory knows; and why a validator would refuse to start for what stands there, or does
/// not. Nothing is changed.
///
/// # Errors
/// [`NodeError`] if the directory does not tell who sits.
pub fn sitting(
    config: &Config,
    genesis: &Genesis,
) -> Result<(Committee, Option<NodeError>), NodeError> {
    let (committee, term) = present(&config.data_dir, genesis)?;
    let mut refusal = rival::check(&config.data_dir, None).err();
    // Who has enrolled for a share in the place of a lost one has said that its disk is lost.
    let has_enrolled = crate::share::is_missing(config) && crate::kept::has_keys(&config.data_dir);
    if refusal.is_none() && term.is_none() && !has_enrolled {
        refusal = started::check(config, false).err().map(NodeError::from);
    }
    if let (None, Some(own)) = (&refusal, crate::kept::identity(config)) {
        refusal = forgetting::require_own_keys(config, &own).err();
    }
    Ok((committee, refusal))
}
