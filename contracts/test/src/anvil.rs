//! The node behind the chain: Foundry's `anvil`, as a process of its own.

use std::fs::{File, read_dir, read_to_string};
use std::io::{BufRead, BufReader, Write};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::{Value as Json, json};
use tempfile::TempDir;

/// How long it may take to start, or to answer, on a busy machine.
const PATIENCE: Duration = Duration::from_secs(60);
/// Anybody may send without a key and pays nothing for gas; time begins at 0; hardly any old state is kept.
const FLAGS: &str = "--accounts 0 --auto-impersonate --base-fee 0 --gas-price 0 --disable-min-priority-fee --timestamp 0 \
                     --prune-history 4 --disable-console-log --threads 1 --port 0 --quiet";

/// A running node, which ends with this.
pub(crate) struct Anvil {
    socket: BufReader<UnixStream>,
    _process: Process,
    _folder: TempDir,
}

struct Process(Child);

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl Anvil {
    /// Starts one with an empty chain under the rules of the fork with this name.
    pub(crate) fn start(fork: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let [path, log] = ["socket", "log"].map(|name| folder.path().join(name));
        let started = Command::new(program())
            .args(FLAGS.split_whitespace())
            .args(["--hardfork", fork, "--ipc"])
            .arg(&path)
            .stdin(Stdio::null())
            .stderr(File::create(&log).unwrap())
            .spawn();
        let mut process = Process(started.expect("anvil starts"));
        let start = Instant::now();
        let socket = loop {
            if let Ok(socket) = UnixStream::connect(&path) {
                break socket;
            }
            let runs = process.0.try_wait().unwrap().is_none();
            assert!(
                runs && start.elapsed() < PATIENCE,
                "anvil does not listen: {}",
                read_to_string(&log).unwrap()
            );
            std::thread::sleep(Duration::from_millis(10));
        };
        socket.set_read_timeout(Some(PATIENCE)).unwrap();
        Self {
            socket: BufReader::new(socket),
            _process: process,
            _folder: folder,
        }
    }

    /// The result of a method of JSON-RPC, which must have one.
    pub(crate) fn ask(&mut self, method: &str, params: Json) -> Json {
        let question = json!({ "jsonrpc": "2.0", "id": 0, "method": method, "params": params });
        let question = format!("{question}\n");
        let mut line = String::new();
        let asked = self.socket.get_mut().write_all(question.as_bytes());
        let answered = asked.and_then(|()| self.socket.read_line(&mut line));
        answered.unwrap_or_else(|error| panic!("{method}: {error}"));
        let mut answer: Json = serde_json::from_str(&line).expect("an answer of anvil's");
        assert!(answer["error"].is_null(), "{method}: {}", answer["error"]);
        answer["result"].take()
    }
}

/// The program in the package for this kind of machine. npm's own command would leave it running when killed.
fn program() -> PathBuf {
    let packages = Path::new(env!("CARGO_MANIFEST_DIR")).join("node_modules/@foundry-rs");
    let packages = read_dir(packages).into_iter().flatten();
    let mut programs = packages.map(|package| package.unwrap().path().join("bin/anvil"));
    let found = programs.find(|program| program.exists());
    found.expect("anvil is not installed: cd contracts/test && npm ci --ignore-scripts")
}
