//! Shards still go over to whom the beacon drew before it was stopped. A devnet checks them once their committees stay.

use anyhow::anyhow;
use quorate_console::change::{favourite, progress, waits};
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind};
use quorate_ledger::duties::record::Progress;

/// At how many looks in a row no committee may be changing: members say sooner what they have heard of a draw.
const SETTLED: u32 = 5;
/// After how many looks that find the same a change counts as stuck.
const STUCK: u32 = 180;

/// What looks at committees have found, one a second, while the beacon stands still.
#[derive(Default)]
pub(super) struct Settling {
    /// What the newest look found that must be waited for.
    awaited: Option<String>,
    /// How many in a row found that.
    looks: u32,
}

impl Settling {
    /// Asks these validators about their committees.
    pub(super) async fn look(&mut self, endpoints: impl IntoIterator<Item = &String>) {
        for endpoint in endpoints {
            let asked = async { progress(&Client::connect(endpoint).await?).await };
            let story = match asked.await {
                Ok(change) => change.as_ref().and_then(under_way),
                // Validators start again at a turn.
                Err(_) => Some("it does not answer".into()),
            };
            if let Some(story) = story {
                return self.note(Some(format!("the validator at {endpoint}: {story}")));
            }
        }
        self.note(None);
    }

    fn note(&mut self, awaited: Option<String>) {
        if awaited != self.awaited {
            *self = Self { awaited, looks: 0 };
        }
        self.looks = self.looks.saturating_add(1);
    }

    /// Whether all committees stay as they are. Fails if a change is stuck.
    pub(super) fn is_over(&self) -> Result<bool, Failure> {
        match &self.awaited {
            Some(awaited) if self.looks >= STUCK => {
                let error = anyhow!(
                    "a committee's change has not moved for {STUCK} s, by {awaited}. See the logs of the validators (--keep)"
                );
                Err(Failure::new(Kind::NothingCommitted, error))
            }
            Some(_) => Ok(false),
            None => Ok(self.looks >= SETTLED),
        }
    }
}

/// How far a change is that goes on without the beacon.
fn under_way(change: &Progress) -> Option<String> {
    let needs_beacon = match &change.ceremony {
        Some(ceremony) => ceremony.awaits_record(),
        // Each member asks the beacon for itself, so some may have heard of its last draw, and the others never will.
        None => favourite(change).is_none_or(|(_, count)| count < usize::from(change.quorum)),
    };
    let (story, _) = waits(change).filter(|_| !needs_beacon)?;
    Some(story)
}

#[cfg(test)]
mod tests {
    use quorate_ledger::duties::record::{Enrolments, Named, Sitter};
    use quorate_types::{Epoch, Height, IdentityKey};

    use super::*;

    /// A committee of four, of whom so many have heard of a draw.
    fn heard_by(count: u8) -> Progress {
        let key = |byte| IdentityKey([byte; 32]);
        let sitter = |byte| Sitter {
            identity: key(byte),
            named: (byte < count).then(|| Named {
                sequence: 1,
                seats: (0..4).map(key).collect(),
                quorum: None,
            }),
        };
        Progress {
            epoch: Epoch(2),
            height: Height(50),
            is_drawn: true,
            sitting: (0..4).map(sitter).collect(),
            quorum: 3,
            enrolled: Enrolments::default(),
            ceremony: None,
            record: None,
        }
    }

    #[test]
    fn a_draw_that_too_few_have_heard_of_is_not_waited_for() {
        let is_awaited = [0, 1, 2, 3, 4].map(|count| under_way(&heard_by(count)).is_some());
        assert_eq!(is_awaited, [false, false, false, true, true]);
    }

    #[test]
    fn a_change_is_waited_for_as_long_as_it_moves() {
        let mut settling = Settling::default();
        let mut after = |looks, awaited: Option<&str>| {
            (0..looks).for_each(|_| settling.note(awaited.map(String::from)));
            settling.is_over()
        };
        assert!(!after(SETTLED - 1, None).unwrap());
        assert!(!after(STUCK - 1, Some("1 of 3")).unwrap());
        assert!(!after(STUCK - 1, Some("2 of 3")).unwrap());
        let stuck = after(1, Some("2 of 3")).unwrap_err();
        assert_eq!(stuck.kind(), Kind::NothingCommitted);
        assert!(stuck.to_string().contains("2 of 3"), "{stuck}");
        assert!(!after(SETTLED - 1, None).unwrap());
        assert!(after(1, None).unwrap());
    }
}
