//! Ports that stay open from one term to the next. All members turn at once, so a client that was refused would have nobody else to ask.

use std::io;
use std::net::SocketAddr;

use tokio::net::TcpListener;

use crate::net::lend_port;

/// Where a node listens for clients. While this is held, whoever connects there waits for the next node.
#[derive(Debug, Default)]
pub struct Ports(Vec<TcpListener>);

impl Ports {
    pub(super) fn of<'a>(listeners: impl Iterator<Item = &'a TcpListener>) -> io::Result<Self> {
        listeners.map(lend_port).collect::<Result<_, _>>().map(Self)
    }

    /// The listener on an address, if it is among these.
    pub(super) fn take(&mut self, address: SocketAddr) -> Option<TcpListener> {
        let is_it = |port: &TcpListener| port.local_addr().is_ok_and(|own| own == address);
        let place = self.0.iter().position(is_it)?;
        Some(self.0.swap_remove(place))
    }

    pub(super) fn close(&mut self) {
        self.0.clear();
    }
}
