//! Addresses for networks that run on one machine: devnets, benches and tests.

use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::ops::Range;
use std::sync::atomic::{AtomicU32, Ordering};

use tokio::net::TcpSocket;

/// Below the range from which systems give ports to outgoing connections, so that a validator that restarts finds its own free.
const PORTS: Range<u16> = 15_000..32_000;
/// How many ports lie between the places where two processes begin to look.
const PORTS_APART: u32 = 64;

/// A free address of this machine. This process goes through all other ports before it gives one again, and other processes do not
/// give it for up to a minute. If there is none, the error is what the system said of the last port.
pub fn free_address() -> io::Result<SocketAddr> {
    static TRIED: AtomicU32 = AtomicU32::new(0);
    let first = std::process::id().wrapping_mul(PORTS_APART);
    let mut refusal = io::ErrorKind::AddrInUse.into();
    for _ in PORTS {
        let place = first.wrapping_add(TRIED.fetch_add(1, Ordering::Relaxed));
        let place = u16::try_from(place as usize % PORTS.len()).map_err(io::Error::other)?;
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, PORTS.start + place));
        // Any refusal may be about this port alone: some systems forbid ranges of them.
        match reserve(address) {
            Ok(()) => return Ok(address),
            Err(error) => refusal = error,
        }
    }
    Err(refusal)
}

/// Keeps [`free_address`], in any process, from an address for up to a minute from now; fails if somebody listens there.
///
/// The system remembers a connection at the end that closed it first (`TIME_WAIT`), Linux for a minute. Meanwhile only a socket with
/// `SO_REUSEADDR` may bind there: listeners have that, and a bare `TcpSocket` does not.
pub fn keep_address(address: SocketAddr) -> io::Result<()> {
    let listener = TcpListener::bind(address)?;
    let _closed_last = TcpStream::connect(address)?;
    drop(listener.accept()?);
    Ok(())
}

/// Keeps an address that is neither in use nor kept.
fn reserve(address: SocketAddr) -> io::Result<()> {
    TcpSocket::new_v4()?.bind(address)?;
    keep_address(address)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn an_address_is_kept_for_whoever_listens_there_later() {
        let address = free_address().unwrap();
        let again = reserve(address).unwrap_err();
        assert_eq!(again.kind(), io::ErrorKind::AddrInUse);
        keep_address(address).unwrap();
        tokio::net::TcpListener::bind(address).await.unwrap();
    }
}
