//! A validator that has just started shows an older state for a while. A number read there would make an earlier transaction once more,
//! and its receipt would pass for a new payment.

use std::time::Duration;

use anyhow::anyhow;
use tokio::time::{Instant, sleep};

use crate::client::Client;
use crate::failure::{Failure, Kind};
use crate::tell;

/// How long it is waited for.
const WAIT: Duration = Duration::from_secs(30);
/// How long in silence.
const PATIENCE: Duration = Duration::from_secs(3);
const PAUSE: Duration = Duration::from_millis(50);

/// Waits until sequence numbers can be read at a validator.
pub async fn caught_up(client: &Client) -> Result<(), Failure> {
    let (start, endpoint) = (Instant::now(), client.endpoint());
    let mut is_told = false;
    while client.info().await?.catching_up {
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
    }
    Ok(())
}

/// For whoever only reads.
pub async fn warn_if_behind(client: &Client) -> Result<(), Failure> {
    if client.info().await?.catching_up {
        let endpoint = client.endpoint();
        tell!("warning: {endpoint} has not caught up with the chain: what it shows may be old");
    }
    Ok(())
}
