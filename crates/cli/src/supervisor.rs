//! What a service tells systemd (sd_notify(3)): that it is ready, how it is doing, and that it stops.

use std::ffi::OsStr;
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;

use tracing::warn;

/// How often it is told.
const EVERY: Duration = Duration::from_secs(1);
/// How long a start may be silent: it takes as long as peers need to come, and is not to be given up meanwhile.
const STILL_STARTING: &str = "EXTEND_TIMEOUT_USEC=30000000";

/// Whoever started this process and wants to know.
pub(crate) struct Supervisor {
    socket: Option<UnixDatagram>,
    told_ready: bool,
}

impl Supervisor {
    /// The one that `$NOTIFY_SOCKET` names, if any.
    pub(crate) fn find() -> Self {
        let name = std::env::var_os("NOTIFY_SOCKET").filter(|name| !name.is_empty());
        let socket = name.map(|name| connect(&name)).transpose();
        let socket = socket.unwrap_or_else(|error| {
            warn!(%error, "the supervisor is not told when this validator is ready: $NOTIFY_SOCKET cannot be used");
            None
        });
        Self {
            socket,
            told_ready: false,
        }
    }

    /// Says that the start goes on, for as long as it does.
    pub(crate) async fn starting(&mut self) -> ! {
        self.attend(|| Some("the end of its start".to_owned()))
            .await
    }

    /// Says what the validator waits for, and once that it is ready, for as long as it runs.
    pub(crate) async fn attend(&mut self, waits_for: impl Fn() -> Option<String>) -> ! {
        loop {
            let status = match waits_for() {
                Some(waits) => format!("STATUS=waits for {waits}"),
                None => {
                    if !std::mem::replace(&mut self.told_ready, true) {
                        self.tell("READY=1");
                    }
                    "STATUS=in step".to_owned()
                }
            };
            self.tell(&status);
            if !self.told_ready {
                self.tell(STILL_STARTING);
            }
            tokio::time::sleep(EVERY).await;
        }
    }

    /// Says that the process ends.
    pub(crate) fn stopping(&self) {
        self.tell("STOPPING=1");
    }

    fn tell(&self, state: &str) {
        if let Some(socket) = &self.socket {
            // Whoever does not listen any more need not be told.
            let _ = socket.send(state.as_bytes());
        }
    }
}

fn connect(name: &OsStr) -> io::Result<UnixDatagram> {
    let address = match name.as_bytes() {
        #[cfg(target_os = "linux")]
        [b'@', name @ ..] => {
            use std::os::linux::net::SocketAddrExt;
            SocketAddr::from_abstract_name(name)?
        }
        _ => SocketAddr::from_pathname(name)?,
    };
    let socket = UnixDatagram::unbound()?;
    socket.connect_addr(&address)?;
    socket.set_nonblocking(true)?;
    Ok(socket)
}
