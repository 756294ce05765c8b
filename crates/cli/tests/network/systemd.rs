//! What stands in for systemd: it hears what a service says of itself.

use std::os::unix::net::UnixDatagram;
use std::path::PathBuf;
use std::process::Command;
use std::sync::Mutex;

use crate::committee::quorate;

pub(crate) struct Systemd {
    path: PathBuf,
    socket: UnixDatagram,
    heard: Mutex<Vec<String>>,
}

impl Systemd {
    pub(crate) fn at(path: PathBuf) -> Self {
        let socket = UnixDatagram::bind(&path).unwrap();
        socket.set_nonblocking(true).unwrap();
        Self {
            path,
            socket,
            heard: Mutex::default(),
        }
    }

    /// The command that runs a validator as its service.
    pub(crate) fn runs(&self, more: &[&str]) -> Command {
        let mut command = quorate(&["run"]);
        command.args(more).env("NOTIFY_SOCKET", &self.path);
        command
    }

    /// Whether these words were in any message so far.
    pub(crate) fn has_heard(&self, words: &str) -> bool {
        let (mut heard, mut buffer) = (self.heard.lock().unwrap(), [0; 4_096]);
        while let Ok(length) = self.socket.recv(&mut buffer) {
            heard.push(String::from_utf8(buffer[..length].to_vec()).unwrap());
        }
        heard.iter().any(|state| state.contains(words))
    }
}
