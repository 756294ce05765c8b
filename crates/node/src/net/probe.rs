//! Whether an address to listen on is taken.

use std::io::{self, ErrorKind};
use std::net::TcpListener;
use std::os::unix::net::UnixStream;

use quorate_files::address::ListenAddress;

/// Whether nobody listens there, and this process could.
///
/// # Errors
/// Why nobody can listen there.
#[inline]
pub fn is_free(address: &ListenAddress) -> io::Result<bool> {
    match address {
        ListenAddress::Tcp(address) => match TcpListener::bind(address) {
            Ok(_) => Ok(true),
            Err(error) if error.kind() == ErrorKind::AddrInUse => Ok(false),
            Err(error) => Err(error),
        },
        // Binding would make a file.
        ListenAddress::Unix(path) => match UnixStream::connect(path) {
            Ok(_) => Ok(false),
            Err(error) if error.kind() == ErrorKind::ConnectionRefused => Ok(true),
            Err(error) if error.kind() == ErrorKind::NotFound => {
                let folder = path
                    .parent()
                    .filter(|folder| !folder.as_os_str().is_empty());
                folder.map_or(Ok(true), |folder| std::fs::metadata(folder).map(|_| true))
            }
            Err(error) => Err(error),
        },
    }
}
