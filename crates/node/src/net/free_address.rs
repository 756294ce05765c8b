//! Whether an address is free, and free ones for networks that run on one machine: devnets, benches and tests.
//!
//! Nothing here listens at such an address, however briefly: a validator that starts in that moment would be refused. Linux lets a
//! listener share its address with other sockets that have `SO_REUSEADDR`, as long as those do not listen.

use std::io;
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener};
use std::ops::Range;
use std::sync::atomic::{AtomicU32, Ordering};

use socket2::{Domain, Socket, Type};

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

/// Fails as a listener at this address would.
pub fn could_listen(address: SocketAddr) -> io::Result<()> {
    bound(address, true).map(drop)
}

/// Keeps [`free_address`], in any process, from an address for up to a minute from now; fails if somebody listens there.
pub fn keep_address(address: SocketAddr) -> io::Result<()> {
    linger(&bound(address, true)?)
}

/// Keeps an address that is neither in use nor kept. One socket finds it so and keeps it, or two processes could both get it.
fn reserve(address: SocketAddr) -> io::Result<()> {
    let socket = bound(address, false)?;
    socket.set_reuse_address(true)?;
    linger(&socket)
}

/// A socket at an address, with `SO_REUSEADDR` as listeners have it, or without.
fn bound(address: SocketAddr, reuses: bool) -> io::Result<Socket> {
    let socket = Socket::new(Domain::for_address(address), Type::STREAM, None)?;
    socket.set_reuse_address(reuses)?;
    socket.bind(&address.into())?;
    Ok(socket)
}

/// Has the system remember a socket's address when it is closed.
///
/// It remembers a connection at the end that closed it first (`TIME_WAIT`), Linux for a minute. Meanwhile only a socket with
/// `SO_REUSEADDR` may bind there.
fn linger(socket: &Socket) -> io::Result<()> {
    let mut elsewhere = socket
        .local_addr()?
        .as_socket()
        .ok_or(io::ErrorKind::InvalidInput)?;
    elsewhere.set_port(0);
    let listener = TcpListener::bind(elsewhere)?;
    socket.connect(&listener.local_addr()?.into())?;
    let _closed_last = listener.accept()?;
    socket.shutdown(Shutdown::Write)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_kept_for_whoever_listens_there_later() {
        let address = free_address().unwrap();
        let again = reserve(address).unwrap_err();
        assert_eq!(again.kind(), io::ErrorKind::AddrInUse);
        keep_address(address).unwrap();
        could_listen(address).unwrap();
        let _listener = TcpListener::bind(address).unwrap();
        for refused in [could_listen(address), keep_address(address)] {
            assert_eq!(refused.unwrap_err().kind(), io::ErrorKind::AddrInUse);
        }
    }

    #[test]
    fn whoever_tries_or_keeps_an_address_refuses_no_listener() {
        for meddle in [could_listen, keep_address] {
            let address = free_address().unwrap();
            let other = std::thread::spawn(move || {
                // It is refused whenever the listener is there.
                let tries = std::iter::repeat_with(|| meddle(address));
                tries.take(1_000_000).flatten().take(200).count()
            });
            while !other.is_finished() {
                TcpListener::bind(address).unwrap();
            }
            assert_eq!(other.join().unwrap(), 200);
        }
    }
}
