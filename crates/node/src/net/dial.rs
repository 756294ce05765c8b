//! Reaching `host:port`. A name may have several addresses, and some may be dead: they are tried one soon after the other, and the
//! first that answers is taken (RFC 8305).

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use tokio::net::{TcpStream, lookup_host};
use tokio::time::{sleep, timeout};

use super::HANDSHAKE_TIMEOUT;

/// How long an address may be silent before the next one is tried as well (RFC 8305, 5).
const STAGGER: Duration = Duration::from_millis(250);
/// Most addresses of a name that are tried.
const ADDRESSES_MAX: usize = 16;

/// How `host:port` becomes addresses.
pub type Names =
    Arc<dyn Fn(String) -> BoxFuture<'static, io::Result<Vec<SocketAddr>>> + Send + Sync>;

/// The system's way.
#[must_use]
pub fn system_names() -> Names {
    Arc::new(|address| Box::pin(async move { Ok(lookup_host(address).await?.collect()) }))
}

/// One connection, over which small messages leave at once.
pub(super) async fn connect(address: SocketAddr) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(address).await?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

/// Why nobody was reached.
#[derive(Debug)]
pub(super) enum Unreachable {
    /// The name has no address.
    Name(io::Error),
    /// All addresses that were tried, and why each failed.
    Addresses(Vec<(SocketAddr, io::Error)>),
}

impl Unreachable {
    /// All of it in one error.
    pub(super) fn into_io(self) -> io::Error {
        let mut failed = match self {
            Self::Name(error) => return error,
            Self::Addresses(failed) => failed,
        };
        match failed.len() {
            0 => io::Error::new(io::ErrorKind::NotFound, "the name has no address"),
            1 => failed.remove(0).1,
            _ => {
                let each = failed.iter();
                let each = each.map(|(address, error)| format!("{address}: {error}"));
                io::Error::other(each.collect::<Vec<_>>().join("; "))
            }
        }
    }
}

/// The first connection that `connect` makes to an address of `address`. Each has as long as a handshake may take.
pub(super) async fn dial<T, F>(
    names: &Names,
    address: &str,
    connect: impl Fn(SocketAddr) -> F,
) -> Result<T, Unreachable>
where
    F: Future<Output = io::Result<T>>,
{
    let found = timeout(HANDSHAKE_TIMEOUT, names(address.to_owned())).await;
    let found = found.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()));
    let mut left = in_turn(found.map_err(Unreachable::Name)?).into_iter();
    let mut trying = FuturesUnordered::new();
    let mut failed = Vec::new();
    loop {
        if let Some(address) = left.next() {
            let connecting = timeout(HANDSHAKE_TIMEOUT, connect(address));
            trying.push(async move {
                let connected = connecting.await;
                let connected = connected.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()));
                connected.map_err(|error| (address, error))
            });
        }
        tokio::select! {
            tried = trying.next() => match tried {
                Some(Ok(connected)) => return Ok(connected),
                Some(Err(error)) => failed.push(error),
                None => return Err(Unreachable::Addresses(failed)),
            },
            () = sleep(STAGGER), if left.len() > 0 => {}
        }
    }
}

/// The addresses in the system's order, but those of both families in turn: one of them may lead nowhere (RFC 8305, 4).
fn in_turn(addresses: Vec<SocketAddr>) -> Vec<SocketAddr> {
    let first = addresses.first().is_some_and(SocketAddr::is_ipv4);
    let (mut one, mut other): (Vec<_>, Vec<_>) = addresses
        .into_iter()
        .partition(|address| address.is_ipv4() == first);
    let count = one.len() + other.len();
    let (mut one, mut other) = (one.drain(..), other.drain(..));
    let mut turns = Vec::with_capacity(count);
    while turns.len() < count {
        turns.extend(one.next());
        turns.extend(other.next());
    }
    turns.truncate(ADDRESSES_MAX);
    turns
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use tokio::time::Instant;

    use super::*;

    fn names(addresses: &[&str]) -> Names {
        let addresses: Vec<SocketAddr> = addresses.iter().map(|a| a.parse().unwrap()).collect();
        Arc::new(move |_| {
            let addresses = addresses.clone();
            Box::pin(async move { Ok(addresses) })
        })
    }

    /// Port 1 is silent, port 2 refuses, port 3 answers after a second, port 4 at once.
    async fn answer(address: SocketAddr) -> io::Result<SocketAddr> {
        match address.port() {
            1 => pending().await,
            2 => return Err(io::ErrorKind::ConnectionRefused.into()),
            3 => sleep(Duration::from_secs(1)).await,
            _ => {}
        }
        Ok(address)
    }

    async fn reach(addresses: &[&str]) -> (Result<u16, String>, Duration) {
        let start = Instant::now();
        let reached = dial(&names(addresses), "a.example:1", answer).await;
        let reached = reached.map(|address| address.port());
        let reached = reached.map_err(|error| error.into_io().to_string());
        (reached, start.elapsed())
    }

    #[tokio::test(start_paused = true)]
    async fn a_silent_address_costs_a_moment_and_one_that_refuses_nothing() {
        let millis = Duration::from_millis;
        let (one, two, three, four) = ("10.0.0.1:1", "10.0.0.1:2", "10.0.0.1:3", "10.0.0.1:4");
        for (addresses, port, time) in [
            (vec![four], 4, 0),
            (vec![one, four], 4, 250),
            (vec![one, one, two, four], 4, 500),
            (vec![three, one], 3, 1_000),
            (vec![three, one, one, four], 4, 750),
        ] {
            assert_eq!(
                reach(&addresses).await,
                (Ok(port), millis(time)),
                "{addresses:?}"
            );
        }
        let (refused, time) = reach(&[one, two]).await;
        let refused = refused.unwrap_err();
        assert!(refused.contains("10.0.0.1:1: timed out"), "{refused}");
        assert!(
            refused.contains("10.0.0.1:2: connection refused"),
            "{refused}"
        );
        assert_eq!(time, HANDSHAKE_TIMEOUT);
        let (nowhere, _) = reach(&[]).await;
        assert_eq!(nowhere, Err("the name has no address".to_owned()));
    }

    #[test]
    fn families_take_turns() {
        let addresses = ["[::1]:1", "[::1]:2", "[::1]:3", "10.0.0.1:1", "10.0.0.1:2"];
        let turns = in_turn(addresses.map(|address| address.parse().unwrap()).to_vec());
        let turns: Vec<String> = turns.iter().map(ToString::to_string).collect();
        assert_eq!(
            turns,
            ["[::1]:1", "10.0.0.1:1", "[::1]:2", "10.0.0.1:2", "[::1]:3"]
        );
        let many = vec!["10.0.0.1:1".parse().unwrap(); 100];
        assert_eq!(in_turn(many).len(), ADDRESSES_MAX);
    }
}
