//! Where blocks are on their way to a certificate, told in the log: `quorate bench --trace` makes a table of it.
//!
//! A validator tells it if its `log.level` has `quorate_journey=trace`, of its clock, and of some blocks only: telling takes time, too.

use std::fmt;
use std::str::FromStr;
use std::time::{SystemTime, UNIX_EPOCH};

use quorate_types::{BlockRef, Height, Round};

/// What lines of the log are marked with.
pub const TARGET: &str = "quorate_journey";
/// Of so many rounds, one has its blocks followed.
const EVERY: u64 = 8;

macro_rules! steps {
    ($($(#[$doc:meta])* $step:ident = $name:literal,)*) => {
        /// A place that a block passes. Those of blocks come with their round and author, those of rounds and heights with that.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Step {
            $($(#[$doc])* $step,)*
        }

        impl Step {
            /// All of them.
            pub const ALL: &[Self] = &[$(Self::$step,)*];

            const fn name(self) -> &'static str {
                match self {
                    $(Self::$step => $name,)*
                }
            }
        }
    };
}

steps! {
    /// The middle one of its transactions came from a client.
    Submitted = "submitted",
    /// Its author's core wants it.
    Wanted = "wanted",
    /// Its author begins to make it.
    Begun = "begun",
    /// It is signed.
    Built = "built",
    /// Its author's core has it.
    Kept = "kept",
    /// Its author's log has it: it may leave.
    Durable = "durable",
    /// Another member has read it from a stream.
    Came = "came",
    /// That one has verified it.
    Verified = "verified",
    /// That one's core has it.
    Taken = "taken",
    /// A commit has the block, at its author; with the height.
    Ordered = "ordered",
    /// A height is executed.
    Executed = "executed",
    /// The own share of a height's header has left.
    Voted = "voted",
    /// A height has its certificate.
    Certified = "certified",
}

/// One line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Mark {
    /// The place.
    pub step: Step,
    /// A round, or a height.
    pub of: u64,
    /// What comes with it: an author, a round or a height.
    pub with: u64,
    /// When, in microseconds since the Unix epoch.
    pub micros: u64,
}

impl fmt::Display for Mark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            step,
            of,
            with,
            micros,
        } = self;
        write!(f, "{} {of} {with} {micros}", step.name())
    }
}

/// A text is no mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("this is no place of a block")]
pub struct NoMark;

impl FromStr for Mark {
    type Err = NoMark;

    fn from_str(text: &str) -> Result<Self, NoMark> {
        let mut words = text.split(' ');
        let name = words.next().ok_or(NoMark)?;
        let step = Step::ALL.iter().find(|step| step.name() == name);
        let mut number = || words.next()?.parse().ok();
        Ok(Self {
            step: *step.ok_or(NoMark)?,
            of: number().ok_or(NoMark)?,
            with: number().ok_or(NoMark)?,
            micros: number().ok_or(NoMark)?,
        })
    }
}

fn is_told() -> bool {
    tracing::enabled!(target: TARGET, tracing::Level::DEBUG)
}

fn tell(step: Step, of: u64, with: u64, ago: u64) {
    let now = SystemTime::now().duration_since(UNIX_EPOCH);
    let micros = now.unwrap_or_default().as_micros();
    let mark = Mark {
        step,
        of,
        with,
        micros: u64::try_from(micros)
            .unwrap_or(u64::MAX)
            .saturating_sub(ago),
    };
    tracing::debug!(target: TARGET, "{mark}");
}

/// A block passes a place.
pub(crate) fn block(step: Step, block: &BlockRef) {
    block_before(step, block.round, block.author.0.into(), 0);
}

/// A block of `round` has passed a place, so many microseconds ago.
pub(crate) fn block_before(step: Step, round: Round, with: u64, ago: u64) {
    if round.0.is_multiple_of(EVERY) && is_told() {
        tell(step, round.0, with, ago);
    }
}

/// A height passes a place.
pub(crate) fn height(step: Step, height: Height, leader: Round) {
    if is_told() {
        tell(step, height.0, leader.0, 0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_told_is_read() {
        for step in Step::ALL.iter().copied() {
            let mark = Mark {
                step,
                of: 8,
                with: 3,
                micros: 1_766_000_000_000_000,
            };
            assert_eq!(mark.to_string().parse(), Ok(mark));
        }
        for text in ["", "built", "built 8 3", "made 8 3 1", "built 8 x 1"] {
            assert_eq!(text.parse::<Mark>(), Err(NoMark), "{text}");
        }
    }
}
