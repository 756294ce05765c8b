//! What is given to those who join, and to those who fill in their history.

use std::ops::Range;
use std::sync::Arc;

use quorate_ledger::StateChunk;
use quorate_ledger::duties::Pieces;
use quorate_sync::{CommitRecord, Point, Term, Withdrawal};
use quorate_types::{Certificate, Hash32, Height, RandomRound, Signature, ValidatorIndex};

use super::{Service, certificate, certificates};
use crate::api::{SyncSource, ViewError};
use crate::runtime::archive::withdrawals;
use crate::runtime::lanes::Lane;

impl Service {
    /// Waits until a restart would find the certificates up to a certified height. Whoever hears of it may join there, and then signs
    /// nothing below: no quorum may be left to make them again.
    async fn keep(&self, height: Height) -> Result<(), ViewError> {
        if height <= self.shared.certificates_kept() {
            return Ok(());
        }
        let kept = self.read(Lane::Keeping, move |shared| {
            shared.keep_certificates(height)
        });
        kept.await
    }
}

impl SyncSource for Service {
    fn term(&self) -> Option<Term> {
        self.shared.term.clone()
    }

    fn piece(&self, number: u32) -> Option<Arc<[u8]>> {
        self.shared.archive.latest_snapshot().piece(number)
    }

    async fn randomness(
        &self,
        above: RandomRound,
        count: usize,
    ) -> Result<Vec<Signature>, ViewError> {
        self.read(Lane::Joiners, move |shared| match &shared.randomness {
            Some(randomness) => Ok(randomness.signatures(above, count)?),
            None => Ok(Vec::new()),
        })
        .await
    }

    async fn withdrawals(
        &self,
        numbers: Range<u64>,
        count: usize,
    ) -> Result<Vec<Withdrawal>, ViewError> {
        self.read(Lane::Joiners, move |shared| {
            Ok(withdrawals::some(&shared.tables, &numbers, count)?)
        })
        .await
    }

    async fn point(&self, height: Option<Height>) -> Result<Option<Point>, ViewError> {
        let point = self.read(Lane::Peers, move |shared| {
            let found = shared.points.find(height, shared.archive.certified());
            let found = found.and_then(|height| Some((height, shared.points.snapshot(height)?)));
            let point = found.map(|(height, state)| {
                Ok(Point {
                    certificate: certificate(shared, height)?,
                    history: state.history().clone(),
                })
            });
            point.transpose()
        });
        let point = point.await?;
        if let Some(point) = &point {
            self.keep(point.certificate.header.height).await?;
        }
        Ok(point)
    }

    fn keep_for(&self, member: ValidatorIndex, point: Height) {
        let now = self.shared.now();
        self.shared.points.keep_for(member, point, now);
    }

    async fn commits(
        &self,
        point: Height,
        from: Height,
        bytes_max: usize,
    ) -> Result<Option<Vec<Arc<CommitRecord>>>, ViewError> {
        Ok(self.shared.points.commits(point, from, bytes_max))
    }

    async fn chunk(
        &self,
        point: Height,
        start: Hash32,
        bytes_max: usize,
    ) -> Result<Option<StateChunk>, ViewError> {
        self.read(Lane::Joiners, move |shared| {
            let snapshot = shared.points.snapshot(point);
            Ok(snapshot.map(|snapshot| snapshot.chunk(&start, bytes_max)))
        })
        .await
    }

    async fn certificates_to(&self, to: Height, count: u32) -> Result<Vec<Certificate>, ViewError> {
        let lowest = self.shared.archive.lowest();
        let head = self.shared.archive.certified();
        if to > head {
            return Err(ViewError::NotReached { height: to, head });
        }
        if to < lowest {
            return Err(ViewError::NotFetched { lowest });
        }
        self.keep(to).await?;
        let from = to.0.saturating_sub(u64::from(count) - 1).max(lowest.0);
        let count = u32::try_from(to.0 - from + 1).unwrap_or(count);
        self.read(Lane::Joiners, move |shared| {
            certificates(shared, Height(from), count)
        })
        .await
    }
}
