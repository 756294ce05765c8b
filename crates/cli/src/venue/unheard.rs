//! When to tell the operator of batches without receipts. After a start there are some until they have been asked for.

/// How long asking for receipts may take, in milliseconds.
const ASKING_MS: u64 = 10_000;

#[derive(Default)]
pub(super) struct Unheard {
    /// Since when there are any.
    since_ms: Option<u64>,
    told: usize,
}

impl Unheard {
    /// Takes how many there are now, and gives that if it is news: more than were told of, or none any more.
    pub(super) fn see(&mut self, batches: usize, now_ms: u64) -> Option<usize> {
        if batches == 0 {
            return (std::mem::take(self).told > 0).then_some(0);
        }
        let lasts = now_ms.saturating_sub(*self.since_ms.get_or_insert(now_ms));
        (lasts >= ASKING_MS && batches > self.told).then(|| {
            self.told = batches;
            batches
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_lasts_is_told_and_so_is_its_end() {
        let mut unheard = Unheard::default();
        for (second, batches, told) in [
            (0, 8, None),
            (2, 0, None),
            (9, 1, None),
            (18, 1, None),
            (19, 1, Some(1)),
            (20, 1, None),
            (21, 2, Some(2)),
            (22, 0, Some(0)),
            (23, 0, None),
        ] {
            assert_eq!(unheard.see(batches, second * 1_000), told, "{second}");
        }
    }
}
