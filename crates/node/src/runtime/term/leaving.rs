//! Outside the committee: a validator that has left it, or waits for one that it is in.
//!
//! Whoever leaves may be the only one that has the certificate with which the next committee begins. So it says who sits until enough
//! of those who do have shown that they know: one honest one among them is enough for the others.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use quorate_files::config::{Config, Peer};
use quorate_files::secrets::Secrets;
use quorate_rpc::peer::v1::GetTermRequest;
use quorate_sync::Term;
use quorate_types::limits::COMMITTEE_MAX;
use quorate_types::{Committee, Genesis, IdentityKey, RulesNumber, SortedSet, ValidatorIndex};
use tokio::time::Instant;

use super::super::addresses::unlisted;
use super::super::error::NodeError;
use super::super::founding::{Founder, look_now_and_then};
use super::super::newcomer::Newcomer;
use super::super::seats::{kept, may_sit};
use super::super::stage::Stage;
use super::super::standing_by::{StandingBy, warn_of_taken};
use super::super::sync::{Client, client};
use super::showing::Showing;
use super::word::Word;
use super::{verified, write};
use crate::StartOptions;
use crate::net::{PeerTls, peer_channel};

/// How long a peer may take to say which committee sits.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);
/// Pause before all peers are asked again.
const PAUSE: Duration = Duration::from_millis(500);
/// How long a member stands by, and enrols, before it looks for its share again.
const AGAIN_AFTER: Duration = Duration::from_secs(20);

/// Waits until a committee sits that has this validator, with a share that it may find, and writes it down. That is a later one than
/// the one that is known; or that one `again`, after a while. Whoever was not told to wait for a seat takes any later one.
pub(crate) async fn stand_by(
    config: &Config,
    genesis: &Genesis,
    (committee, term): (&Committee, Option<&Term>),
    secrets: &Secrets,
    how: StartOptions,
    again: bool,
    stage: &Stage,
) -> Result<Term, NodeError> {
    let word = Word::spread(config, genesis, term, secrets).await?;
    let mut asked = peers(&config.peers, genesis, secrets)?;
    tracing::info!(
        peers = asked.len(),
        "standing by for a committee that has this validator"
    );
    let kept = kept(config, secrets);
    let mut newcomer = Newcomer::new(config, genesis, term, secrets, how.lost_disk)?;
    let own = secrets.identity.public();
    let shown = StandingBy::begin(config, genesis.chain_id(), own, stage).await;
    shown.tell_of_survivor(word.story());
    warn_of_taken(&config.listen, word.listens());
    shown.note_seat(committee.index_of(&own).is_some());
    let newest = AtomicU64::new(committee.epoch().0);
    let sits = |term: &Term| {
        let heard = &term.committee;
        if heard.epoch().0 > newest.fetch_max(heard.epoch().0, Ordering::Relaxed) {
            shown.note_seat(heard.index_of(&own).is_some());
        }
        // The shard has gone on: a later loss takes a later state.
        if heard.start().height > committee.start().height {
            shown.tell_of_survivor(None);
        }
        let serves = !how.waits() || may_sit(heard, kept.as_ref(), secrets);
        heard.epoch() > committee.epoch() && serves
    };
    // Who comes by hand brings its share.
    if newcomer.is_none() && (secrets.share.is_none() || term.is_some()) {
        shown.warn(
            "this validator cannot enrol, and `quorate epoch next` gives it no share: set `enrol_at`, above the first table of its \
             configuration, to the public listener of a member, and start it again. Under rules 1 only a resharing by hand gives it one",
        );
    }
    let rules = RulesNumber::NEWEST;
    let founder = Founder::new(config, genesis, secrets.duplicate(), rules)?;
    let showing = Showing {
        config,
        genesis,
        committee,
        term,
        identity: &own,
        shown: &shown,
    };
    let until = Instant::now() + AGAIN_AFTER;
    let waiting = async {
        let mut others = Vec::new();
        loop {
            if let Some(term) = look(&mut asked, genesis, term, &sits).await {
                break Ok(term);
            }
            if let Some(newcomer) = &mut newcomer
                && let Some(term) = newcomer.look(&sits, &shown).await
            {
                break Ok(term);
            }
            // The member at which it has enrolled may be the one that leaves: then those who have enrolled with it know who sits.
            let mut enrolled = match &newcomer {
                Some(newcomer) if newcomer.is_unanswered() => unlisted(config),
                _ => Vec::new(),
            };
            enrolled.truncate(COMMITTEE_MAX.into());
            if enrolled != others {
                asked = peers(&[&config.peers[..], &enrolled].concat(), genesis, secrets)?;
                others = enrolled;
            }
            // The next newcomer begins with the first endpoint again, which may be gone for good.
            let has_tried = newcomer.as_ref().is_none_or(Newcomer::has_tried);
            if let Some(known) = term.filter(|_| again && has_tried && Instant::now() >= until) {
                break Ok(known.clone());
            }
            tokio::time::sleep(PAUSE).await;
        }
    };
    let found = tokio::select! {
        found = waiting => found,
        ended = word.outdated(config, genesis) => Err(ended),
        // Who hands the state over has the store open, and shows the beacon nothing.
        ended = Box::pin(showing.until_replaced()), if word.story().is_none() => Err(ended),
        () = shown.stop_requested() => Err(NodeError::StopRequested),
        never = look_now_and_then(founder, |story| shown.tell_of_lost_shard(story)) => match never {},
    };
    shown.end().await;
    word.end().await;
    let found = found?;
    write(&config.data_dir, genesis, &found)?;
    Ok(found)
}

/// A term that has this validator, if a peer proves that there is one.
async fn look(
    peers: &mut [(IdentityKey, Client)],
    genesis: &Genesis,
    known: Option<&Term>,
    sits: &(impl Fn(&Term) -> bool + Sync),
) -> Option<Term> {
    let asked = peers.iter_mut().map(|(_, peer)| ask(peer, genesis, known));
    let mut asked: FuturesUnordered<_> = asked.collect();
    while let Some(answer) = asked.next().await {
        if let Ok(Some(term)) = answer
            && sits(&term)
        {
            return Some(term);
        }
    }
    None
}

/// Tells those who sit that they do, until f + 1 of them know.
pub(crate) async fn see_off(
    config: &Config,
    genesis: &Genesis,
    term: &Term,
    secrets: &Secrets,
) -> Result<(), NodeError> {
    let word = Word::spread(config, genesis, Some(term), secrets).await?;
    let mut peers = peers(&config.peers, genesis, secrets)?;
    peers.retain(|(identity, _)| term.committee.index_of(identity).is_some());
    let (epoch, enough) = (term.committee.epoch(), term.committee.faults() + 1);
    tracing::info!(
        %epoch,
        "the committee goes on without this validator, which stays until {enough} of its members have shown that they know"
    );
    let mut knowing = SortedSet::new();
    let told = async {
        while knowing.len() < usize::from(enough) {
            for (identity, peer) in &mut peers {
                if let Ok(Some(theirs)) = ask(peer, genesis, Some(term)).await
                    && theirs.committee.epoch() >= epoch
                {
                    knowing.insert(*identity);
                }
            }
            tokio::time::sleep(PAUSE).await;
        }
    };
    let told = tokio::select! {
        () = told => Ok(()),
        ended = word.outdated(config, genesis) => Err(ended),
    };
    word.end().await;
    told
}

/// A peer has not proved the term that it tells of. The log says why.
pub(crate) struct Refused;

/// Which committee a peer says sits. None while the first one does, or if it does not answer.
pub(crate) async fn ask(
    peer: &mut Client,
    genesis: &Genesis,
    known: Option<&Term>,
) -> Result<Option<Term>, Refused> {
    let asked = tokio::time::timeout(ANSWER_TIMEOUT, peer.get_term(GetTermRequest {}));
    let Ok(Ok(answer)) = asked.await else {
        return Ok(None);
    };
    match &answer.get_ref().term[..] {
        [] => Ok(None),
        bytes => verified(bytes, genesis, known).map(Some).map_err(|reason| {
            tracing::warn!(reason, "a peer's word about the committee is refused");
            Refused
        }),
    }
}

/// Clients of all these validators but the own.
#[inline]
fn peers(
    all: &[Peer],
    genesis: &Genesis,
    secrets: &Secrets,
) -> Result<Vec<(IdentityKey, Client)>, NodeError> {
    let own = secrets.identity.public();
    let others = all.iter().filter(|peer| peer.identity != own);
    let tls = PeerTls::for_newcomer(
        &genesis.chain_id(),
        genesis.shard,
        &secrets.identity,
        others.clone().map(|peer| peer.identity),
    )?;
    let mut peers = Vec::new();
    for (index, peer) in (1..).map(ValidatorIndex).zip(others) {
        let channel = peer_channel(&tls, index, &peer.address)?;
        peers.push((peer.identity, client(channel)));
    }
    Ok(peers)
}
