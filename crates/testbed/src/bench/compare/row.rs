//! What two programs are compared in: committees under loads, and the figures that matter there.

use quorate_types::Execution;

use crate::bench::measure::Measured;

/// A committee, and what it is offered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Row {
    /// Four validators with nothing to do.
    Idle,
    /// Four validators that order opaque transactions.
    #[value(name = "opaque-4")]
    OpaqueOfFour,
    /// Ten validators that order opaque transactions.
    #[value(name = "opaque-10")]
    OpaqueOfTen,
    /// Four validators that execute signed transfers.
    Transfers,
    /// Four validators that are offered more opaque transactions than they can order.
    Overload,
    /// Four validators that are offered more signed transfers than they can execute.
    TransfersOverload,
}

impl Row {
    pub(crate) const ALL: [Self; 6] = [
        Self::Idle,
        Self::OpaqueOfFour,
        Self::OpaqueOfTen,
        Self::Transfers,
        Self::Overload,
        Self::TransfersOverload,
    ];

    /// As the command line has it.
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Idle => "idle",
            Self::OpaqueOfFour => "opaque-4",
            Self::OpaqueOfTen => "opaque-10",
            Self::Transfers => "transfers",
            Self::Overload => "overload",
            Self::TransfersOverload => "transfers-overload",
        }
    }

    pub(super) const fn validators(self) -> u16 {
        match self {
            Self::OpaqueOfTen => 10,
            _ => 4,
        }
    }

    pub(super) const fn execution(self) -> Execution {
        match self {
            Self::Transfers | Self::TransfersOverload => Execution::Ledger,
            _ => Execution::Opaque,
        }
    }

    pub(super) const fn figures(self) -> &'static [Figure] {
        match self {
            Self::Idle => &[Figure::Busy],
            Self::OpaqueOfFour | Self::OpaqueOfTen => &[
                Figure::CommitP50,
                Figure::CommitP99,
                Figure::CertificateP50,
                Figure::CertificateP99,
            ],
            Self::Transfers => &[Figure::Processor],
            Self::Overload => &[Figure::Committed, Figure::CertificateP50],
            Self::TransfersOverload => {
                &[Figure::Committed, Figure::CertificateP50, Figure::Processor]
            }
        }
    }
}

/// One number out of a measurement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Figure {
    /// Processor time of one validator in a second.
    Busy,
    CommitP50,
    CommitP99,
    CertificateP50,
    CertificateP99,
    /// Processor time of all validators for a transaction.
    Processor,
    /// Transactions committed in a second.
    Committed,
}

impl Figure {
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Busy => "processor time of a validator",
            Self::CommitP50 => "commit p50",
            Self::CommitP99 => "commit p99",
            Self::CertificateP50 => "certificate p50",
            Self::CertificateP99 => "certificate p99",
            Self::Processor => "processor time for each",
            Self::Committed => "committed",
        }
    }

    pub(super) const fn unit(self) -> &'static str {
        match self {
            Self::Busy => "ms/s",
            Self::Processor => "us",
            Self::Committed => "tx/s",
            _ => "ms",
        }
    }

    /// Whether a program with this ratio to the other one is better than it.
    pub(super) fn is_better(self, ratio: f64) -> bool {
        match self {
            Self::Committed => ratio > 1.0,
            _ => ratio < 1.0,
        }
    }

    /// Its value for a committee of so many; none if too little happened to tell.
    pub(super) fn of(self, measured: &Measured, validators: u16) -> Option<f64> {
        let value = match self {
            Self::Busy => {
                let micros = measured.processor_micros / f64::from(validators);
                Some(micros / 1e3 / measured.seconds)
            }
            Self::CommitP50 => measured.commit_ms.p50,
            Self::CommitP99 => measured.commit_ms.p99,
            Self::CertificateP50 => measured.certificate_ms.p50,
            Self::CertificateP99 => measured.certificate_ms.p99,
            Self::Processor => Some(measured.cpu_us_per_transaction),
            Self::Committed => Some(measured.committed_tps),
        };
        value.filter(|value| *value > 0.0)
    }
}

#[cfg(test)]
mod tests {
    use clap::ValueEnum;

    use super::*;

    #[test]
    fn rows_are_named_as_on_the_command_line() {
        assert_eq!(Row::value_variants(), Row::ALL);
        for row in Row::ALL {
            assert_eq!(row.to_possible_value().unwrap().get_name(), row.name());
        }
    }

    #[test]
    fn less_is_better_but_for_what_is_committed() {
        assert!(Figure::Committed.is_better(1.1) && !Figure::Committed.is_better(0.9));
        assert!(Figure::CommitP50.is_better(0.9) && !Figure::CommitP50.is_better(1.1));
        assert!(!Figure::Committed.is_better(1.0) && !Figure::Busy.is_better(1.0));
    }
}
