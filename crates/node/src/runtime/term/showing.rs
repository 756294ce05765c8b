//! A survivor that cannot run: it has lost its share, or has left, and has kept its store. It may be the only one with the state if its
//! shard is lost. So it does for the beacon what a running member does, which takes no share: it shows its newest certificate, and gives
//! way to the committee that the record names (SH20).

use std::sync::Arc;

use quorate_files::config::Config;
use quorate_rpc::beacon::v1::GetBeaconResponse;
use quorate_store::tables::TablesError;
use quorate_sync::Term;
use quorate_types::{Committee, Encode, EpochProof, Genesis, Height, IdentityKey, ShardId};

use super::super::archive::Archive;
use super::super::dealings::beacon;
use super::super::error::NodeError;
use super::super::founding::{GOES_ON, PAUSE, refounded, vouched_by};
use super::super::standing_by::StandingBy;
use super::super::store::{self, Owner};
use super::ending::{reach, replayed};
use super::write;
use crate::carrier::{Remote, anchor, founded, known, word_for};

/// What its operator is told while the shard is lost, and its store is as far as the beacon asks.
const NEEDED: &str = "this shard has stopped; this validator has its state, and no share: let it run, and keep its data directory";

/// A validator that stands by, and the committee that sits as far as its data directory knows.
pub(super) struct Showing<'a> {
    pub(super) config: &'a Config,
    pub(super) genesis: &'a Genesis,
    pub(super) committee: &'a Committee,
    pub(super) term: Option<&'a Term>,
    pub(super) identity: &'a IdentityKey,
    pub(super) shown: &'a StandingBy,
}

impl Showing<'_> {
    /// Resolves once another committee goes on from a height of this store, with why the validator must start again. Never, for
    /// whoever has no store of that committee's term.
    pub(super) async fn until_replaced(self) -> NodeError {
        match self.follow().await {
            Ok(Some(term)) => {
                let epoch = term.committee.epoch();
                let written = write(&self.config.data_dir, self.genesis, &term);
                return written.err().unwrap_or(NodeError::TermOver { epoch });
            }
            Ok(None) => {}
            Err(error) if error.passes() => return error,
            // It may still get a seat, and the state from others.
            Err(error) => tracing::error!(%error, "the lost shard's state cannot be read here"),
        }
        std::future::pending().await
    }

    async fn follow(&self) -> Result<Option<Term>, NodeError> {
        let shard = self.genesis.shard;
        if !self.genesis.is_drawn()
            || shard == ShardId::BEACON
            || store::lacks_log(&self.config.data_dir)?
        {
            return Ok(None);
        }
        let remotes = beacon(self.config)?;
        let (mut read, mut unneeded) = (None, 0);
        for remote in remotes.iter().cycle() {
            tokio::time::sleep(PAUSE).await;
            let Ok(answer) = remote.beacon().await else {
                continue;
            };
            let known = known(remote, &answer, shard).ok().filter(|it| it.is_lost);
            let named = self.named(remote, &answer).await;
            if known.is_none() && named.is_none() {
                // One of them may lag or lie, and reading the store again replays its log.
                unneeded += 1;
                if unneeded >= remotes.len() {
                    self.shown.tell_of_survivor(None);
                    read = None;
                }
                continue;
            }
            unneeded = 0;
            if read.is_none() {
                read = match tokio::task::block_in_place(|| self.read()) {
                    // An operator's command has them for the moment.
                    Err(NodeError::Tables(TablesError::AlreadyOpen)) => continue,
                    found => found?,
                };
                if let Some(height) = read.as_ref().map(Archive::certified) {
                    tracing::info!(%height, "this store is certified up to this height");
                }
            }
            let Some(archive) = &read else {
                tracing::info!("this store is of an earlier term: the beacon is shown nothing");
                break;
            };
            if let Some((record, committee)) = named
                && let last = Height(record.key.key.first.0.saturating_sub(1))
                && let Some(certificate) = archive.certificate(last)?
            {
                let state = archive.latest_snapshot();
                let before = vouched_by(&state, self.term, certificate.header.epoch);
                let next = refounded(self.genesis, &record, committee, certificate, before);
                if next.is_some() {
                    tracing::warn!(height = %last, "{GOES_ON}");
                    return Ok(next);
                }
            }
            let is_needed = known.is_some_and(|known| archive.certified() >= known.height);
            self.shown.tell_of_survivor(is_needed.then_some(NEEDED));
            let newest = archive.certificate(archive.certified())?;
            if let Some((height, word)) =
                newest.zip(known).and_then(|(it, known)| anchor(it, known))
            {
                let shown = remote.submit(word.to_bytes()).await;
                tracing::debug!(%height, ?shown, "the beacon is shown where this shard can go on");
            }
        }
        Ok(None)
    }

    /// A later committee whose key was made on the beacon's log, and the record that names it. Neither is verified.
    async fn named(
        &self,
        remote: &Remote,
        answer: &GetBeaconResponse,
    ) -> Option<(EpochProof, Committee)> {
        let shard = self.genesis.shard;
        let record = word_for(remote, answer, shard).ok()?;
        let epoch = record.key.key.epoch;
        if epoch <= self.committee.epoch() {
            return None;
        }
        let committee = founded(remote, shard).await.ok()??;
        (committee.epoch() == epoch).then_some((record, committee))
    }

    /// What the store has of this committee's term. None if it does not reach to where that begins.
    #[inline]
    fn read(&self) -> Result<Option<Archive>, NodeError> {
        let (genesis, identity) = (self.genesis, self.identity);
        let (data_dir, segment_bytes) = (&self.config.data_dir, self.config.pruning.segment_bytes);
        let owner = Owner { genesis, identity };
        let opened = store::open(data_dir, None, owner, segment_bytes, &Arc::default())?;
        // Who has heard of a turn from a peer may have its last commit in the log alone.
        if let Some(term) = self.term.filter(|term| !term.is_refounded()) {
            reach(genesis, identity, term, &opened.tables, &opened.wal)?;
        }
        replayed(owner, self.committee, &opened.tables, &opened.wal)
    }
}
