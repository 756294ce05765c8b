//! Waiting for a peer's answers without assuming how long they take.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::time::error::Elapsed;

/// How long one peer's answers are waited for. It doubles whenever that was too short and never shrinks: progress rests on no
/// bound, so whatever a slow link takes is waited for in the end. A connection that breaks ends the wait at once.
#[derive(Debug)]
pub struct Patience {
    millis: AtomicU64,
}

impl Patience {
    /// So long at first.
    #[must_use]
    pub fn new(first: Duration) -> Self {
        let millis = u64::try_from(first.as_millis()).unwrap_or(u64::MAX).into();
        Self { millis }
    }

    /// The answer.
    ///
    /// # Errors
    /// It has not come in time.
    pub async fn wait<T>(&self, answer: impl Future<Output = T>) -> Result<T, Elapsed> {
        let millis = self.millis.load(Ordering::Relaxed);
        let answer = tokio::time::timeout(Duration::from_millis(millis), answer).await;
        if answer.is_err() {
            self.millis
                .fetch_max(millis.saturating_mul(2), Ordering::Relaxed);
        }
        answer
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn what_takes_long_is_waited_for_in_the_end() {
        let patience = Patience::new(Duration::from_secs(5));
        let slow = || tokio::time::sleep(Duration::from_secs(30));
        let mut refused = 0;
        while patience.wait(slow()).await.is_err() {
            refused += 1;
        }
        assert_eq!(refused, 3, "after 5, 10 and 20 seconds");
    }
}
