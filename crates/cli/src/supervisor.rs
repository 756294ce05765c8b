//! What a service tells systemd (sd_notify(3)): that it is ready, how it is doing, and that it stops.

use std::ffi::OsStr;
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;

use quorate_node::Stage;
use tracing::warn;

/// How often it is told.
const EVERY: Duration = Duration::from_secs(1);
/// How long a start may be silent: it takes as long as peers need to come, and is not to be given up meanwhile.
const STILL_STARTING: &str = "EXTEND_TIMEOUT_USEC=30000000";
/// Most characters of a status.
const STATUS_MAX: usize = 512;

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

    /// Says how far the start is, for as long as it goes on.
    pub(crate) async fn starting(&mut self, stage: &Stage) -> ! {
        let story = || {
            stage
                .now()
                .unwrap_or_else(|| "waits for the end of its start".to_owned())
        };
        self.report(|| Some(story())).await
    }

    /// Says what the validator waits for, and once that it is ready, for as long as it runs.
    pub(crate) async fn attend(&mut self, waits_for: impl Fn() -> Option<String>) -> ! {
        self.report(|| waits_for().map(|waits| format!("waits for {waits}")))
            .await
    }

    /// Says why the validator is not ready, or that it is.
    async fn report(&mut self, why_not: impl Fn() -> Option<String>) -> ! {
        loop {
            let status = match why_not() {
                Some(story) => status(&story),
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

/// A story may quote a peer, and another line would be another message.
fn status(story: &str) -> String {
    let line = story.chars().take(STATUS_MAX);
    let line = line.map(|letter| if letter.is_control() { ' ' } else { letter });
    "STATUS=".chars().chain(line).collect()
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

#[cfg(test)]
mod tests {
    use super::{STATUS_MAX, status};

    #[test]
    fn a_peer_cannot_say_that_the_validator_is_ready() {
        assert_eq!(status("no\nREADY=1\0"), "STATUS=no READY=1 ");
        assert!(status(&"x".repeat(1 << 20)).len() < 2 * STATUS_MAX);
    }
}
