//! A validator that has just started shows an older state for a while. A number read there would make an earlier transaction once more,
//! and its receipt would pass for a new payment.

use std::time::Duration;

use anyhow::anyhow;
use quorate_node::time::unix_millis;
use tokio::time::{Instant, sleep};

use crate::client::Client;
use crate::failure::{Failure, Kind};
use crate::tell;

/// How long it is waited for.
const WAIT: Duration = Duration::from_secs(30);
/// How long in silence.
const PATIENCE: Duration = Duration::from_secs(3);
const PAUSE: Duration = Duration::from_millis(50);
/// How long a validator of 0.1.0 is waited for, which does not tell whether it is behind: the clock here may be wrong, too.
const WAIT_UNTOLD: Duration = Duration::from_secs(10);

/// Waits until sequence numbers can be read at a validator.
pub async fn caught_up(client: &Client) -> Result<(), Failure> {
    let (start, endpoint) = (Instant::now(), client.endpoint());
    let mut is_told = false;
    let mut info = client.info().await?;
    if info.ready.is_none() {
        let newest = async || client.certificate(None).await.ok()?.header?.timestamp_ms;
        if !reaches(unix_millis(), newest).await {
            tell!(
                "warning: {endpoint} may be behind, or this machine's clock ahead: an earlier, equal payment can pass for this one"
            );
        }
    }
    while info.catching_up {
        if start.elapsed() > WAIT {
            let error = anyhow!(
                "nothing is signed: {endpoint} has not caught up with the chain, and may not know the account's next number. Try \
                 again later"
            );
            return Err(Failure::new(Kind::Endpoint, error));
        }
        if start.elapsed() > PATIENCE && !std::mem::replace(&mut is_told, true) {
            tell!("nothing is signed until {endpoint} has caught up with the chain...");
        }
        sleep(PAUSE).await;
        info = client.info().await?;
    }
    Ok(())
}

/// Waits a while until the time of the `newest` height is `now_ms`: that has all that was certified before.
async fn reaches(now_ms: u64, newest: impl AsyncFn() -> Option<u64>) -> bool {
    let end = Instant::now() + WAIT_UNTOLD;
    while newest().await < Some(now_ms) {
        if Instant::now() >= end {
            return false;
        }
        sleep(PAUSE).await;
    }
    true
}

/// For whoever only reads.
pub async fn warn_if_behind(client: &Client) -> Result<(), Failure> {
    if client.info().await?.catching_up {
        let endpoint = client.endpoint();
        tell!("warning: {endpoint} has not caught up with the chain: what it shows may be old");
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_validator_that_does_not_tell_is_waited_for_while_its_heights_are_old() {
        let start = Instant::now();
        let times = RefCell::new([None, Some(0), Some(899), Some(900)].into_iter());
        assert!(reaches(900, async || times.borrow_mut().next().unwrap()).await);
        assert_eq!(start.elapsed(), 3 * PAUSE);
        let start = Instant::now();
        assert!(!reaches(900, async || Some(899)).await);
        assert_eq!(start.elapsed(), WAIT_UNTOLD);
    }
}
