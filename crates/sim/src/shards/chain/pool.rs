//! What a validator takes from clients and relayers, for its next block.

use quorate_ledger::{
    Admission, AdmissionLimits, AuthenticatedOperation, Execution, Ledger, MarketAdmission,
};
use quorate_types::{AccountId, Commit, Decode, Round, SignedTransaction};

use super::ME;

/// A validator's pool.
pub(crate) struct Pool {
    admission: Door,
    waiting: Vec<Vec<u8>>,
}

/// Who looks at what is offered: markets take operations besides.
enum Door {
    Payments(Box<Admission>),
    Market(Box<MarketAdmission>),
}

impl Pool {
    /// Nothing, above what the ledger has executed.
    pub(super) fn new(ledger: &Ledger) -> Self {
        let (snapshot, limits) = (ledger.snapshot(), AdmissionLimits::default());
        let admission = match ledger.market() {
            Some(market) => {
                let admission = MarketAdmission::new(ME, (snapshot, market), limits);
                Door::Market(Box::new(admission))
            }
            None => {
                let admission = Admission::new(ME, snapshot, limits);
                Door::Payments(Box::new(admission.from_epoch(ledger.epoch())))
            }
        };
        Self {
            admission,
            waiting: Vec::new(),
        }
    }

    /// The number that an account's next transaction in a lane must have.
    pub(crate) fn next_sequence(&self, account: &AccountId, lane: u16) -> u64 {
        match &self.admission {
            Door::Payments(admission) => admission.next_sequence(account, lane),
            Door::Market(admission) => admission.next_sequence(account, lane),
        }
    }

    /// Offers something that a ledger may execute. Whether it is taken.
    pub(super) fn offer(&mut self, bytes: Vec<u8>, ledger: &Ledger) -> bool {
        let round = Round(ledger.head().height.0);
        let is_taken = match &mut self.admission {
            Door::Payments(admission) => {
                let signed = SignedTransaction::from_bytes(&bytes);
                signed.is_ok_and(|signed| admission.admit(signed, round).is_ok())
            }
            Door::Market(admission) => {
                let offered = AuthenticatedOperation::batch([&*bytes], &ledger.snapshot());
                let mut offered = offered.into_iter().filter_map(|(_, offered)| offered.ok());
                offered.any(|offered| admission.reserve(&offered, round).is_ok())
            }
        };
        if is_taken {
            self.waiting.push(bytes);
        }
        is_taken
    }

    pub(super) fn settle(&mut self, commit: &Commit, execution: &Execution) {
        match &mut self.admission {
            Door::Payments(admission) => admission.settle(commit, execution),
            Door::Market(admission) => admission.settle(commit, execution),
        }
    }

    /// All that waits, to be ordered.
    pub(super) fn take(&mut self) -> Vec<Vec<u8>> {
        std::mem::take(&mut self.waiting)
    }
}
