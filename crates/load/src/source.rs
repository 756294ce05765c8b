//! Where the transactions of a connection come from.

use bytes::Bytes;
use quorate_rpc::submit::v1::SubmitResult;

use crate::opaque::Opaque;
use crate::transfers::{Ticket, Transfers};

/// Makes the transactions of one connection.
pub enum Source {
    /// Payloads that mean nothing.
    Opaque(Opaque),
    /// Signed transfers.
    Transfers(Transfers),
}

impl Source {
    /// At most `count` transactions; fewer if there are no more at this moment.
    pub(crate) fn take(&mut self, count: usize) -> (Vec<Bytes>, Ticket) {
        match self {
            Self::Opaque(source) => (source.take(count), Ticket::new()),
            Self::Transfers(source) => source.take(count),
        }
    }

    /// What became of each transaction of a batch; `None` if the call failed as a whole.
    pub(crate) fn answered(&mut self, ticket: Ticket, results: Option<&[SubmitResult]>) {
        match self {
            Self::Opaque(_) => {}
            Self::Transfers(source) => source.answered(ticket, results),
        }
    }

    /// Bytes of one transaction.
    pub fn transaction_bytes(&self) -> usize {
        match self {
            Self::Opaque(source) => source.transaction_bytes(),
            Self::Transfers(source) => source.transaction_bytes(),
        }
    }
}

impl From<Opaque> for Source {
    fn from(source: Opaque) -> Self {
        Self::Opaque(source)
    }
}

impl From<Transfers> for Source {
    fn from(source: Transfers) -> Self {
        Self::Transfers(source)
    }
}
