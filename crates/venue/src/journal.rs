//! The journal: a venue's records on a disk, so that it goes on after a crash where it was.
//!
//! What one step of the venue records stands in one record of the log, so that it is there or not, as a whole. After so many bytes
//! the log begins anew with the whole state.

use quorate_store::disk::Disk;
use quorate_store::wal::{Position, Recovered, Wal, WalError, WalOptions};
use quorate_types::{Decode, Encode, encode_list};

use crate::record::Record;
use crate::state::{Contradiction, State};

/// A group of records.
const STEP: u8 = 1;
/// The state after all before it.
const STATE: u8 = 2;
/// Records of one step: an order that empties a whole book.
const STEP_RECORDS_MAX: u32 = 1 << 20;
/// Bytes of records after which the state is written anew.
const ANEW_BYTES: usize = 32 << 20;

/// Why a journal cannot be opened or written.
#[derive(Debug, thiserror::Error)]
pub enum JournalError {
    /// The log failed.
    #[error(transparent)]
    Log(#[from] WalError),
    /// A record is none of a venue's, or of a newer program.
    #[error("the journal has something that this program does not know: {0}")]
    Record(#[from] quorate_types::CodecError),
    /// Records contradict each other.
    #[error(transparent)]
    Contradiction(#[from] Contradiction),
    /// The state is gone that took the place of the first records.
    #[error("the state that it begins with is damaged: what the venue has promised is not known")]
    StateLost,
    /// The chain has batches of this venue beyond the journal's last: going on could settle trades twice.
    #[error(
        "the chain has executed {0} more of its batches than the journal has: that has lost its end or is an old copy, or another process uses the account"
    )]
    Behind(u64),
    /// The journal has no batch, and the chain has executed one that was signed after this venue began.
    #[error("another process signs batches for this account, and this one has signed none")]
    Rival,
}

impl JournalError {
    /// Whether bytes that were durable have changed, or are gone.
    #[must_use]
    pub const fn is_damage(&self) -> bool {
        matches!(
            self,
            Self::Log(WalError::Corrupt { .. } | WalError::MissingSegment { .. })
                | Self::Contradiction(_)
                | Self::StateLost
        )
    }
}

/// Writes a venue's records.
pub struct Journal<D: Disk> {
    log: Wal<D>,
    /// Bytes since the state was written.
    since: usize,
    /// Where the state is that waits for a flush.
    anew: Option<Position>,
}

impl<D: Disk> Journal<D> {
    /// Opens the journal of a venue, which `store_id` names, or begins one. Gives the state that it ends with.
    ///
    /// # Errors
    /// [`JournalError`].
    pub fn open(disk: D, store_id: [u8; 32]) -> Result<(Self, State, Recovered), JournalError> {
        Self::open_with(disk, WalOptions::new(store_id))
    }

    fn open_with(disk: D, options: WalOptions) -> Result<(Self, State, Recovered), JournalError> {
        let mut state = State::default();
        let mut failed = Ok(());
        let (mut since, mut has_state) = (0, false);
        let (log, recovered) = Wal::open(disk, options, |record| {
            has_state |= record.kind == STATE;
            // Whole segments go, so steps are left before a state that speak of what is gone.
            if failed.is_ok() || record.kind == STATE {
                since = if record.kind == STATE {
                    0
                } else {
                    since + record.payload.len()
                };
                failed = replay(&mut state, record.kind, record.payload);
            }
        })?;
        if recovered.records < recovered.last.0 && !has_state {
            return Err(JournalError::StateLost);
        }
        failed?;
        let anew = None;
        Ok((Self { log, since, anew }, state, recovered))
    }

    /// Notes a start, in the journal and in the state that it ends with. Trades and reports are numbered from the microsecond on, so
    /// that they still ascend for the clients of a venue that has lost its journal, or the end of it.
    ///
    /// # Errors
    /// [`JournalError::Log`].
    pub fn start(&mut self, state: &mut State, now_ms: u64) -> Result<(), JournalError> {
        let started = Record::Started(now_ms.saturating_mul(1_000));
        state.apply(&started)?;
        self.append(&[started])?;
        Ok(self.flush()?)
    }

    /// Adds what one step recorded to what the next [`Journal::flush`] makes durable.
    ///
    /// # Errors
    /// [`JournalError::Log`].
    pub fn append(&mut self, records: &[Record]) -> Result<(), JournalError> {
        if records.is_empty() {
            return Ok(());
        }
        let mut bytes = Vec::new();
        encode_list(records, &mut bytes);
        self.since += bytes.len();
        self.log.append(STEP, &bytes)?;
        Ok(())
    }

    /// Makes everything durable: only then may anybody be told of it.
    ///
    /// # Errors
    /// [`JournalError::Log`]; one that [passes](WalError::passes) allows another try.
    pub fn flush(&mut self) -> Result<(), WalError> {
        self.log.flush()?;
        match self.anew.take() {
            Some(position) => self.log.prune(position).map(drop),
            None => Ok(()),
        }
    }

    /// Has the next [`Journal::flush`] begin anew with the state, if enough was written since one last did. Everything before must be
    /// durable.
    ///
    /// # Errors
    /// [`JournalError::Log`].
    pub fn renew(&mut self, state: &State) -> Result<(), JournalError> {
        if self.since >= ANEW_BYTES && state.can_be_read_back() {
            self.anew = Some(self.log.append(STATE, &state.to_bytes())?);
            self.since = 0;
        }
        Ok(())
    }
}

fn replay(state: &mut State, kind: u8, payload: &[u8]) -> Result<(), JournalError> {
    if kind == STATE {
        *state = State::from_bytes(payload)?;
        return Ok(());
    }
    let mut reader = quorate_types::Reader::new(payload);
    let records: Vec<Record> = reader.list("records of a step", STEP_RECORDS_MAX)?;
    reader.finish()?;
    for record in &records {
        state.apply(record)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests;
