//! Addresses as people write them: where to listen, and where others are reached.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener};
use std::path::PathBuf;
use std::str::FromStr;

use http::Uri;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// What stands before the path of a socket.
pub const SOCKET: &str = "unix:";

/// Why an address is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AddressError {
    /// There is no host, or no port.
    #[error("an address is `host:port`, for example \"validator-2.example.net:7102\"")]
    Form,
    /// It says where to listen, not where anybody is.
    #[error(
        "that is where to listen, and nobody is reached there: give the address where the others reach this validator, for example \
         \"validator-2.example.net:7102\""
    )]
    Unspecified,
    /// A listener's address has a name.
    #[error(
        "a listener is a socket address, for example \"127.0.0.1:7100\": a name may stand for several, so give the IP address that \
         is meant"
    )]
    Name,
    /// A listener's address has no IP address, or no port.
    #[error(
        "a listener is a socket address, IP and port, for example \"127.0.0.1:7100\"; \"0.0.0.0:7100\" is open to all networks"
    )]
    Listener,
    /// It is no URL of a validator.
    #[error("expected http://HOST:PORT, or https://HOST behind TLS")]
    Url,
    /// A socket has no path.
    #[error("a socket has a path, for example \"unix:/run/quorate/validator.sock\"")]
    Socket,
}

/// Where to listen: a port, or a socket in the file system.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ListenAddress {
    /// An IP address and a port; port 0 takes any free one.
    Tcp(SocketAddr),
    /// The path of a socket, which its owner alone may use.
    Unix(PathBuf),
}

impl ListenAddress {
    /// The IP address and the port, if it has them.
    #[must_use]
    pub const fn tcp(&self) -> Option<SocketAddr> {
        match self {
            Self::Tcp(address) => Some(*address),
            Self::Unix(_) => None,
        }
    }

    /// What commands take to get there.
    #[must_use]
    pub fn url(&self) -> String {
        match self {
            Self::Tcp(address) => format!("http://{address}"),
            Self::Unix(_) => self.to_string(),
        }
    }

    /// Whether other machines may reach it.
    #[must_use]
    pub fn is_exposed(&self) -> bool {
        self.tcp()
            .is_some_and(|address| !address.ip().to_canonical().is_loopback())
    }
}

impl fmt::Display for ListenAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Tcp(address) => address.fmt(f),
            Self::Unix(path) => write!(f, "{SOCKET}{}", path.display()),
        }
    }
}

impl From<SocketAddr> for ListenAddress {
    fn from(address: SocketAddr) -> Self {
        Self::Tcp(address)
    }
}

impl FromStr for ListenAddress {
    type Err = AddressError;

    fn from_str(text: &str) -> Result<Self, AddressError> {
        match text.strip_prefix(SOCKET) {
            Some("") => Err(AddressError::Socket),
            Some(path) => Ok(Self::Unix(path.into())),
            None => parse_listener(text).map(Self::Tcp),
        }
    }
}

impl Serialize for ListenAddress {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for ListenAddress {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        text.parse().map_err(serde::de::Error::custom)
    }
}

/// Checks `host:port`, where others are to reach somebody.
///
/// # Errors
/// [`AddressError::Form`], [`AddressError::Unspecified`].
pub fn check_reachable(text: &str) -> Result<(), AddressError> {
    let (host, port) = text.rsplit_once(':').ok_or(AddressError::Form)?;
    if host.is_empty() || !port.parse::<u16>().is_ok_and(|port| port > 0) {
        return Err(AddressError::Form);
    }
    // Systems read "0" as 0.0.0.0.
    let nothing = |host: &str| host == "*" || host.bytes().all(|byte| matches!(byte, b'0' | b'.'));
    let unspecified = ip_of(host).map_or_else(
        || nothing(host),
        |address| address.to_canonical().is_unspecified(),
    );
    if unspecified {
        return Err(AddressError::Unspecified);
    }
    Ok(())
}

/// Checks where clients reach a validator: `http://HOST:PORT`, or `https://HOST` behind TLS.
///
/// # Errors
/// [`AddressError::Url`].
pub fn check_url(text: &str) -> Result<(), AddressError> {
    let usable = text.parse::<Uri>().is_ok_and(|url| {
        let port = match url.scheme_str() {
            Some("http") => url.port_u16().is_some(),
            Some("https") => true,
            _ => false,
        };
        port && url.host().is_some_and(|host| !host.is_empty())
            && url.path_and_query().is_none_or(|path| path == "/")
    });
    usable.then_some(()).ok_or(AddressError::Url)
}

/// Reads where to listen.
///
/// # Errors
/// [`AddressError::Name`], [`AddressError::Listener`].
pub fn parse_listener(text: &str) -> Result<SocketAddr, AddressError> {
    text.parse().map_err(|_| {
        let host = text.rsplit_once(':').map_or(text, |(host, _)| host);
        if host.bytes().any(|byte| byte.is_ascii_alphabetic()) && ip_of(host).is_none() {
            AddressError::Name
        } else {
            AddressError::Listener
        }
    })
}

/// The one address of this machine that `host:port` names, if it names one: who is reached there need not listen elsewhere.
/// A name may mean another address to others than to this machine, unless it is `localhost`.
#[must_use]
pub fn own_address(text: &str) -> Option<SocketAddr> {
    let (host, port) = text.rsplit_once(':')?;
    let address = match host {
        "localhost" => IpAddr::from(Ipv4Addr::LOCALHOST),
        _ => ip_of(host)?,
    };
    // Only an address of this machine can be listened on.
    TcpListener::bind((address, 0)).ok()?;
    Some(SocketAddr::new(address, port.parse().ok()?))
}

/// The IP address that a host is, in brackets or not.
fn ip_of(host: &str) -> Option<IpAddr> {
    let bare = host
        .strip_prefix('[')
        .and_then(|rest| rest.strip_suffix(']'));
    bare.unwrap_or(host).parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn where_to_listen_is_not_where_somebody_is() {
        for good in [
            "127.0.0.1:7102",
            "[2001:db8::1]:7102",
            "node-0:1",
            "0.example.net:7102",
        ] {
            assert_eq!(check_reachable(good), Ok(()), "{good}");
        }
        for nowhere in [
            "0.0.0.0:7102",
            "[::]:7102",
            "[::ffff:0.0.0.0]:7102",
            "[0:0:0:0:0:0:0:0]:7102",
            "0:7102",
            "*:7102",
        ] {
            let refused = check_reachable(nowhere);
            assert_eq!(refused, Err(AddressError::Unspecified), "{nowhere}");
        }
        for wrong in ["", "host", "host:", ":7102", "host:0", "host:70000"] {
            assert_eq!(check_reachable(wrong), Err(AddressError::Form), "{wrong}");
        }
    }

    #[test]
    fn listeners_get_their_reason() {
        let address = parse_listener("[::1]:7100").unwrap();
        assert_eq!(address.to_string(), "[::1]:7100");
        for name in ["localhost:7100", "node-2.example.net:7100", "localhost"] {
            assert_eq!(parse_listener(name), Err(AddressError::Name), "{name}");
        }
        for wrong in ["7100", ":7100", "127.0.0.1", "::1", "127.0.0.1:x"] {
            assert_eq!(
                parse_listener(wrong),
                Err(AddressError::Listener),
                "{wrong}"
            );
        }
    }

    #[test]
    fn operators_may_come_by_a_socket() {
        for (text, url, exposed) in [
            ("127.0.0.1:7101", "http://127.0.0.1:7101", false),
            ("[::1]:7101", "http://[::1]:7101", false),
            ("0.0.0.0:7101", "http://0.0.0.0:7101", true),
            ("192.0.2.7:7101", "http://192.0.2.7:7101", true),
            ("unix:/run/ada.sock", "unix:/run/ada.sock", false),
        ] {
            let address: ListenAddress = text.parse().unwrap();
            assert_eq!(address.to_string(), text);
            assert_eq!(
                (address.url().as_str(), address.is_exposed()),
                (url, exposed)
            );
        }
        for (wrong, reason) in [
            ("unix:", AddressError::Socket),
            ("/run/ada.sock", AddressError::Name),
            ("7101", AddressError::Listener),
        ] {
            assert_eq!(wrong.parse::<ListenAddress>(), Err(reason), "{wrong}");
        }
    }

    #[test]
    fn only_an_address_of_this_machine_is_its_own() {
        let own = |text| own_address(text).map(|address| address.to_string());
        assert_eq!(own("127.0.0.1:7102").as_deref(), Some("127.0.0.1:7102"));
        assert_eq!(own("localhost:7102").as_deref(), Some("127.0.0.1:7102"));
        // 192.0.2.0/24 is kept for examples: no machine has it.
        for other in ["192.0.2.7:7102", "node.example.net:7102", "nothing"] {
            assert_eq!(own(other), None, "{other}");
        }
    }
}
