//! How far a validator may be behind a peer before joining is quicker than fetching every block.

/// The heights that are borne. The chain goes on while a state is fetched, and would again: what a join has left to catch up is no
/// reason for the next one.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Lag {
    configured: u64,
    /// The least that the peer was ahead since this validator has joined.
    left: u64,
}

impl Lag {
    /// At a start.
    pub(crate) const fn new(configured: u64, has_joined: bool) -> Self {
        let left = if has_joined { u64::MAX } else { 0 };
        Self { configured, left }
    }

    /// How many are borne, now that the peer says that it is so many `ahead`.
    pub(crate) fn borne(&mut self, ahead: u64) -> u64 {
        self.left = self.left.min(ahead);
        self.configured.saturating_add(self.left)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_join_has_left_is_borne_until_it_is_caught_up() {
        assert_eq!(Lag::new(256, false).borne(9_000), 256);
        let mut lag = Lag::new(256, true);
        let borne = [9_000, 9_500, 4_000, 0, 9_000].map(|ahead| lag.borne(ahead));
        assert_eq!(borne, [9_256, 9_256, 4_256, 256, 256]);
    }
}
