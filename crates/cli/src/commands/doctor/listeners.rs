//! Whether this validator can listen where its configuration says, or does already.

use std::io::{self, ErrorKind};
use std::net::TcpListener;
use std::os::unix::net::UnixStream;

use quorate_files::address::ListenAddress;
use quorate_files::config::Config;
use quorate_node::database;

use super::finding::Finding;

/// Answers whether the validator runs.
pub(super) fn look(config: &Config, found: &mut Vec<Finding>) -> bool {
    let before = found.len();
    let directory = config.data_dir.display();
    let busy = match database::in_use(&config.data_dir) {
        Ok(busy) => busy,
        Err(error) => {
            let says = format!("{directory} cannot be used: {error}");
            found.push(Finding::fail("data", says));
            false
        }
    };
    let listen = &config.listen;
    let listeners = [
        ("public", Some(listen.public.into())),
        ("admin", Some(listen.admin.clone())),
        ("peer", Some(listen.peer.into())),
        ("metrics", Some(listen.metrics.into())),
        ("http", listen.http.map(ListenAddress::Tcp)),
    ];
    let listeners = listeners
        .into_iter()
        .filter_map(|(name, address)| Some((name, address?)));
    let mut taken = Vec::new();
    for (name, address) in listeners {
        match is_free(&address) {
            Ok(true) => {}
            Ok(false) => taken.push((name, address)),
            Err(error) => {
                let why = match error.kind() {
                    ErrorKind::AddrNotAvailable => "this machine does not have the address",
                    ErrorKind::PermissionDenied => "this user may not listen there",
                    _ => "nobody can listen there",
                };
                let says = format!("listen.{name} is {address}, and {why}: {error}");
                found.push(Finding::fail("listeners", says));
            }
        }
    }
    let runs = busy && taken.iter().any(|(name, _)| *name == "peer");
    if busy && !runs {
        let says = format!(
            "another process runs on {directory}, and does not listen where this configuration says: stop it, or correct data_dir"
        );
        found.push(Finding::fail("data", says));
    }
    if !runs {
        for (name, address) in taken {
            let says = format!(
                "listen.{name} is {address}, which another process has: stop that, or choose another address"
            );
            found.push(Finding::fail("listeners", says));
        }
    }
    if found.len() == before {
        let says = if runs {
            "the validator runs"
        } else {
            "the validator does not run, and can listen where it must"
        };
        found.push(Finding::ok("listeners", says));
    }
    runs
}

/// Whether nobody listens there, and this process could.
fn is_free(address: &ListenAddress) -> io::Result<bool> {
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
