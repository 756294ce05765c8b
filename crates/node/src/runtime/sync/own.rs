//! What a validator's log holds of its own, which goes with it where it joins.

use std::collections::VecDeque;

use bytes::Bytes;
use quorate_store::disk::AnyDisk;
use quorate_store::wal::{Position, Wal};
use quorate_types::{Height, ValidatorIndex};
use quorate_validator::{Carried, Logged};

use super::super::error::NodeError;

/// What the log holds of this validator's own.
pub(super) struct Own {
    /// What binds it.
    pub(super) carried: Carried,
    /// What its blocks carried, the newest as far as there is room. Some may have been executed: the state at the point tells, and
    /// where it does not, on chains that execute nothing, none are here.
    pub(super) transactions: VecDeque<Bytes>,
}

impl Own {
    /// Reads the log. `author` made the own blocks whose transactions are wanted, the newest `room` bytes of them.
    pub(super) fn read_back(
        wal: &Wal<AnyDisk>,
        replay_from: Option<Position>,
        me: ValidatorIndex,
        author: Option<ValidatorIndex>,
        room: usize,
    ) -> Result<Self, NodeError> {
        let mut own = Self {
            carried: Carried::new(me),
            transactions: VecDeque::new(),
        };
        let (mut bytes, mut failed) = (0, None);
        wal.replay(replay_from, |record| {
            let payload = Bytes::copy_from_slice(record.payload);
            let logged = match Logged::decode(record.kind, payload) {
                Ok(logged) => logged,
                Err(error) => return failed = Some(error),
            };
            own.carried.note(&logged);
            if let Logged::Block(block) = logged
                && Some(block.author()) == author
            {
                for transaction in block.payload() {
                    bytes += transaction.len();
                    own.transactions
                        .push_back(Bytes::copy_from_slice(transaction));
                }
                while bytes > room
                    && let Some(oldest) = own.transactions.pop_front()
                {
                    bytes -= oldest.len();
                }
            }
        })?;
        match failed {
            Some(error) => Err(error.into()),
            None => Ok(own),
        }
    }
}

/// Writes what binds this validator beyond `height` once more at the end of the log, so that replaying from there forgets none
/// of it: the highest round for which it made a block, that it had forgotten some, votes. Returns where that begins.
pub(crate) fn carry_over(
    wal: &mut Wal<AnyDisk>,
    carried: Carried,
    height: Height,
) -> Result<Position, NodeError> {
    let mut first = None;
    for record in carried.records(height) {
        let position = wal.append(record.kind(), &record.payload())?;
        first.get_or_insert(position);
    }
    wal.flush()?;
    Ok(first.expect("there is always one record"))
}
