//! Looking whether the right validator answers at an address, as a list of peers says.

use std::io::{self, ErrorKind};
use std::sync::atomic::{AtomicBool, Ordering};

use quorate_types::ValidatorIndex;
use tokio_rustls::TlsConnector;

use super::dial::{Unreachable, connect, dial, system_names};
use super::error::TlsError;
use super::tls::PeerTls;
use super::verifier::{WrongServer, wrong_server};

/// What is wrong with an address.
#[derive(Debug, thiserror::Error)]
pub enum AddressFault {
    /// The name has no address.
    #[error("the name has no address: {0}")]
    Name(io::Error),
    /// Nobody takes a connection there.
    #[error("nobody is reached there: {0}")]
    Unreachable(io::Error),
    /// Somebody does, and says nothing.
    #[error("the port is open, and nobody answers")]
    Silent,
    /// Somebody does who is no validator.
    #[error("whoever answers there is no validator: {0}")]
    Foreign(io::Error),
    /// It is another validator, or one of another chain.
    #[error(transparent)]
    Wrong(#[from] WrongServer),
    /// Nothing could be looked at.
    #[error(transparent)]
    Tls(#[from] TlsError),
}

/// Has whoever answers at `address` prove that it is `expected`. Nothing is asked: a handshake is enough.
///
/// # Errors
/// [`AddressFault`].
pub async fn identity_at(
    tls: &PeerTls,
    expected: ValidatorIndex,
    address: &str,
) -> Result<(), AddressFault> {
    let connector = TlsConnector::from(tls.client_config(expected)?);
    let is_open = &AtomicBool::new(false);
    let secured = |there| {
        let (connector, network) = (connector.clone(), tls.network().clone());
        async move {
            let stream = connect(there).await?;
            is_open.store(true, Ordering::Relaxed);
            connector.connect(network, stream).await
        }
    };
    let failed = match dial(&system_names(), address, secured).await {
        Ok(_) => return Ok(()),
        Err(Unreachable::Name(error)) => return Err(AddressFault::Name(error)),
        Err(Unreachable::Addresses(failed)) => failed,
    };
    if let Some(wrong) = failed.iter().find_map(|(_, error)| wrong_server(error)) {
        return Err(wrong.into());
    }
    // What TLS has to say of those who speak something else.
    let foreign = |error: &io::Error| {
        matches!(
            error.kind(),
            ErrorKind::InvalidData | ErrorKind::UnexpectedEof
        )
    };
    let foreign = failed.iter().any(|(_, error)| foreign(error));
    let is_late = failed
        .iter()
        .any(|(_, error)| error.kind() == ErrorKind::TimedOut);
    let error = Unreachable::Addresses(failed).into_io();
    Err(if foreign {
        AddressFault::Foreign(error)
    } else if is_late && is_open.load(Ordering::Relaxed) {
        AddressFault::Silent
    } else {
        AddressFault::Unreachable(error)
    })
}
