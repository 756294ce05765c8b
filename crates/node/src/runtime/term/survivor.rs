//! A member of a lost committee that has no seat in the next one, or no share of it. It may be the only one with the state that the term
//! begins with, so it gives that to the members, and the history below it (SH20).

use std::ops::Range;
use std::sync::Arc;

use quorate_files::config::Config;
use quorate_ledger::{Snapshot, StateChunk};
use quorate_store::tables::{Tables, TablesError};
use quorate_sync::{Point, Term, Withdrawal};
use quorate_types::{Certificate, Genesis, Hash32, Header, Height, IdentityKey};

use super::super::archive::stored::stored_certificate;
use super::super::archive::{Archive, withdrawals};
use super::super::error::NodeError;
use super::super::founding::PAUSE;
use super::super::recovery;
use super::super::store::{self, Owner};
use super::{entered, reach};
use crate::api::ViewError;

/// A store that stands where a lost shard's term begins.
pub(super) struct Survivor {
    certificate: Certificate,
    state: Snapshot,
    tables: Arc<Tables>,
    /// The lowest height from which on all certificates are there.
    lowest: Height,
}

impl Survivor {
    /// None unless the term is a lost shard's, this validator has never run in it, and its store gets to where that begins. Waits while
    /// an operator's command has the tables.
    pub(super) async fn open_when_free(
        config: &Config,
        genesis: &Genesis,
        identity: &IdentityKey,
        term: &Term,
    ) -> Result<Option<Self>, NodeError> {
        let mut told = false;
        loop {
            match Self::open(config, genesis, identity, term) {
                Err(error @ NodeError::Tables(TablesError::AlreadyOpen)) => {
                    if !std::mem::replace(&mut told, true) {
                        tracing::warn!(%error, "the lost shard's state is read once the store is free");
                    }
                    tokio::time::sleep(PAUSE).await;
                }
                opened => return opened,
            }
        }
    }

    #[inline]
    fn open(
        config: &Config,
        genesis: &Genesis,
        identity: &IdentityKey,
        term: &Term,
    ) -> Result<Option<Self>, NodeError> {
        let (data_dir, certificate) = (&config.data_dir, &term.certificate);
        if !term.is_refounded() || store::lacks_log(data_dir)? {
            return Ok(None);
        }
        let (owner, segment_bytes) = (Owner { genesis, identity }, config.pruning.segment_bytes);
        let opened = store::open(data_dir, None, owner, segment_bytes, &Arc::default())?;
        let tables = opened.tables;
        if entered(&tables)? == Some(term.committee.epoch()) {
            return Ok(None);
        }
        // No log leads back from a checkpoint.
        let is_below = |head: Header| head.height <= certificate.header.height;
        if Archive::restore(&tables)?.head.is_none_or(is_below) {
            reach(genesis, identity, term, &tables, &opened.wal)?;
        }
        let restored = Archive::restore(&tables)?;
        if restored.head.as_ref() != Some(&certificate.header) {
            return Ok(None);
        }
        Ok(Some(Self {
            certificate: certificate.clone(),
            state: recovery::ledger(genesis, &restored, &tables)?.snapshot(),
            tables,
            lowest: restored.lowest,
        }))
    }

    pub(super) const fn height(&self) -> Height {
        self.certificate.header.height
    }

    /// The one point that there is, unless another is `wanted`.
    pub(super) fn point(&self, wanted: Option<Height>) -> Option<Point> {
        let is_wanted = wanted.is_none_or(|wanted| wanted == self.height());
        is_wanted.then(|| Point {
            certificate: self.certificate.clone(),
            history: self.state.history().clone(),
        })
    }

    pub(super) fn chunk(&self, point: Height, start: &Hash32, bytes: usize) -> Option<StateChunk> {
        (point == self.height()).then(|| self.state.chunk(start, bytes))
    }

    /// At most `count` consecutive certificates up to that of `to`. Those above the point never happened.
    pub(super) fn certificates_to(
        &self,
        to: Height,
        count: u32,
    ) -> Result<Vec<Certificate>, ViewError> {
        let (lowest, head) = (self.lowest, self.height());
        if to > head {
            return Err(ViewError::NotReached { height: to, head });
        }
        if to < lowest {
            return Err(ViewError::Pruned { lowest });
        }
        let from = (to.0 + 1).saturating_sub(count.into()).max(lowest.0);
        let stored = |height| {
            let stored = stored_certificate(&self.tables, height)?;
            Ok(stored.ok_or(NodeError::MissingHeight(height))?)
        };
        (from..=to.0).map(Height).map(stored).collect()
    }

    pub(super) fn withdrawals(
        &self,
        numbers: &Range<u64>,
        count: usize,
    ) -> Result<Vec<Withdrawal>, ViewError> {
        Ok(withdrawals::some(&self.tables, numbers, count)?)
    }
}
