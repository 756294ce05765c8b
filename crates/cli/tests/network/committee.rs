//! Four validators that a test starts and kills one by one.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::sync::Mutex;
use std::time::{Duration, Instant};

use quorate_files::config::{Config, Listen, PacingConfig};
use quorate_rpc::admin::v1::ListEvidenceRequest;
use quorate_rpc::admin::v1::admin_service_client::AdminServiceClient;
use quorate_rpc::common::v1::ServiceInfo;
use quorate_rpc::ledger::v1::GetServiceInfoRequest;
use quorate_rpc::ledger::v1::ListCertificatesRequest;
use quorate_rpc::ledger::v1::ledger_service_client::LedgerServiceClient;
use tempfile::TempDir;
use tonic::Status;
use tonic::transport::{Channel, Endpoint};

use crate::layout;

/// How long anything that must happen may take on a busy machine.
const PATIENCE: Duration = Duration::from_secs(90);
/// Short, however long the wait: many tests kill a validator as soon as something is so.
const POLL: Duration = Duration::from_millis(50);

/// A laid-out network and the processes that run of it.
pub(crate) struct Committee {
    root: PathBuf,
    /// What is removed with it, if it is its own.
    _directory: Option<TempDir>,
    children: Vec<Option<Child>>,
    /// Each configuration as it was last read, and its listeners: to parse it costs more than to ask a validator.
    parsed: Mutex<BTreeMap<usize, (String, Listen)>>,
}

impl Committee {
    /// Lays out a network and starts nothing. All of these have the same keys, and some the same chain: a foreign one takes
    /// [`Self::foreign`].
    pub(crate) fn lay_out() -> Self {
        Self::temporary(layout::with_shared_keys)
    }

    /// The same of another committee.
    pub(crate) fn foreign() -> Self {
        Self::temporary(layout::with_foreign_keys)
    }

    /// The same with keys of its own, by any program and with more arguments.
    pub(crate) fn lay_out_with(mut program: Command, more: &[&str]) -> Self {
        Self::temporary(|root| layout::with_own_keys(&mut program, root, more))
    }

    fn temporary(lay_out: impl FnOnce(&Path)) -> Self {
        let directory = tempfile::tempdir().unwrap();
        lay_out(directory.path());
        Self {
            root: directory.path().to_owned(),
            _directory: Some(directory),
            children: (0..4).map(|_| None).collect(),
            parsed: Mutex::default(),
        }
    }

    /// What was laid out in a directory, of which nothing runs.
    pub(crate) fn at(root: PathBuf) -> Self {
        Self {
            root,
            _directory: None,
            children: (0..4).map(|_| None).collect(),
            parsed: Mutex::default(),
        }
    }

    /// Lays out a network and starts all of it.
    pub(crate) fn start() -> Self {
        Self::start_paced(|_| {})
    }

    /// The same at another pace.
    pub(crate) fn start_paced(change: impl Fn(&mut PacingConfig)) -> Self {
        let mut committee = Self::lay_out();
        committee.pace(change);
        for index in 0..4 {
            committee.run(index);
        }
        committee
    }

    /// Changes how eagerly the validators make blocks, from their next start on.
    pub(crate) fn pace(&self, change: impl Fn(&mut PacingConfig)) {
        layout::pace(&self.root, change);
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.root.join(name)
    }

    pub(crate) fn config(&self, index: usize) -> PathBuf {
        self.path(&format!("validator-{index}/validator.toml"))
    }

    pub(crate) fn listen(&self, index: usize) -> Listen {
        let path = self.config(index);
        let text = std::fs::read_to_string(&path).unwrap();
        let mut parsed = self.parsed.lock().unwrap();
        if parsed.get(&index).is_none_or(|(known, _)| *known != text) {
            let listen = Config::read(&path).unwrap().listen;
            parsed.insert(index, (text, listen));
        }
        parsed[&index].1.clone()
    }

    /// The last validator's metrics.
    pub(crate) fn metrics(&self) -> String {
        let mut page = String::new();
        let mut metrics = TcpStream::connect(self.listen(3).metrics).unwrap();
        metrics.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").unwrap();
        metrics.read_to_string(&mut page).unwrap();
        page
    }

    /// Requires lines among them.
    pub(crate) fn require_metrics(&self, lines: &[&str]) {
        let page = self.metrics();
        for line in lines {
            assert!(page.lines().any(|found| found == *line), "{page}");
        }
    }

    /// Starts a validator that is not running.
    pub(crate) fn run(&mut self, index: usize) {
        self.run_with(index, &[]);
    }

    /// The same with more arguments.
    pub(crate) fn run_with(&mut self, index: usize, more: &[&str]) {
        let mut command = quorate(&["run"]);
        command.args(more);
        self.spawn(index, command);
    }

    /// The same of one that may have so many files open.
    pub(crate) fn run_with_files(&mut self, index: usize, most: usize) {
        let mut command = Command::new("sh");
        let limited = format!("ulimit -n {most} && exec \"$0\" run \"$@\"");
        command
            .args(["-c", &limited, env!("CARGO_BIN_EXE_quorate")])
            .stdout(Stdio::null());
        self.spawn(index, command);
    }

    /// Starts a validator with a command that runs it, given its configuration.
    pub(crate) fn spawn(&mut self, index: usize, mut command: Command) {
        let log = self.path(&format!("validator-{index}/log.txt"));
        let log = File::options().create(true).append(true).open(log).unwrap();
        let child = command
            .args(["--exit-with-parent", "--config"])
            .arg(self.config(index))
            .stdin(Stdio::piped())
            .stderr(log)
            .spawn()
            .unwrap();
        assert!(
            self.children[index].replace(child).is_none(),
            "it ran already"
        );
    }

    /// Kills a validator with SIGKILL.
    pub(crate) fn kill(&mut self, index: usize) {
        let mut child = self.children[index].take().expect("it runs");
        assert!(
            child.try_wait().unwrap().is_none(),
            "it ended by itself: {}",
            self.log(index)
        );
        child.kill().unwrap();
        child.wait().unwrap();
    }

    pub(crate) fn pid(&self, index: usize) -> u32 {
        self.children[index].as_ref().expect("it runs").id()
    }

    /// The process of a validator, which the test ends itself.
    pub(crate) fn take(&mut self, index: usize) -> Child {
        self.children[index].take().expect("it runs")
    }

    pub(crate) fn log(&self, index: usize) -> String {
        std::fs::read_to_string(self.path(&format!("validator-{index}/log.txt")))
            .unwrap_or_default()
    }

    pub(crate) fn public(&self, index: usize) -> String {
        format!("http://{}", self.listen(index).public)
    }

    /// The highest certified height of a validator; `None` while it does not answer.
    pub(crate) async fn head(&self, index: usize) -> Option<u64> {
        self.info(index, &mut None).await?.head_height
    }

    /// What a validator says of itself; `None` while it does not answer. A connection that brings an answer is `kept`.
    pub(crate) async fn info(
        &self,
        index: usize,
        kept: &mut Option<Channel>,
    ) -> Option<ServiceInfo> {
        let channel = match kept.take() {
            Some(channel) => channel,
            None => connect(self.public(index)).await.ok()?,
        };
        let mut ledger = LedgerServiceClient::new(channel.clone());
        let answer = ledger
            .get_service_info(GetServiceInfoRequest {})
            .await
            .ok()?;
        *kept = Some(channel);
        answer.into_inner().info
    }

    /// Waits until each of the validators says so of itself.
    pub(crate) async fn until_all(
        &self,
        indices: &[usize],
        what: &str,
        so: impl Fn(ServiceInfo) -> bool,
    ) {
        for &index in indices {
            let mut kept = None;
            let is_so = async || self.info(index, &mut kept).await.is_some_and(&so);
            until(
                &format!("validator {index} {what}"),
                || self.log(index),
                is_so,
            )
            .await;
        }
    }

    /// Waits until the validators have certified `height`.
    pub(crate) async fn reach(&self, indices: &[usize], height: u64) {
        let is_there = |info: ServiceInfo| info.head_height >= Some(height);
        self.until_all(indices, &format!("at height {height}"), is_there)
            .await;
    }

    /// The highest height that any of the validators has certified.
    pub(crate) async fn highest(&self, indices: &[usize]) -> u64 {
        let mut highest = 0;
        for &index in indices {
            highest = highest.max(self.head(index).await.unwrap_or(0));
        }
        highest
    }

    /// Bytes of all certificates that a validator has up to a height, by height.
    pub(crate) async fn certificates(&self, index: usize, to: u64) -> BTreeMap<u64, Vec<u8>> {
        let mut ledger = LedgerServiceClient::new(connect(self.public(index)).await.unwrap());
        let mut request = ListCertificatesRequest {
            from_height: Some(1),
            to_height: Some(to),
            page_size: 1_000,
            page_token: Default::default(),
        };
        let mut certificates = BTreeMap::new();
        loop {
            let page = ledger
                .list_certificates(request.clone())
                .await
                .unwrap()
                .into_inner();
            for certificate in page.certificates {
                let height = certificate.header.unwrap().height.unwrap();
                certificates.insert(height, certificate.canonical.to_vec());
            }
            if page.next_page_token.is_empty() {
                return certificates;
            }
            request.page_token = page.next_page_token;
        }
    }

    /// Requires that no validator has evidence against another: nobody equivocated.
    pub(crate) async fn require_no_evidence(&self) {
        for index in 0..4 {
            let url = format!("http://{}", self.listen(index).admin);
            let mut admin = AdminServiceClient::new(connect(url).await.unwrap());
            let request = ListEvidenceRequest::default();
            let evidence = admin
                .list_evidence(request)
                .await
                .unwrap()
                .into_inner()
                .evidence;
            assert!(evidence.is_empty(), "validator {index} has {evidence:?}");
        }
    }
}

impl Drop for Committee {
    fn drop(&mut self) {
        for child in self.children.iter_mut().flatten() {
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

/// The pace that validators have unless they are told otherwise.
pub(crate) fn usual(pacing: &mut PacingConfig) {
    *pacing = PacingConfig::default();
}

/// The same even while nobody pays: for tests that wait for many heights.
pub(crate) fn hurried(pacing: &mut PacingConfig) {
    usual(pacing);
    pacing.idle_interval_ms = pacing.busy_interval_ms;
}

/// Few blocks while nobody pays: for tests that wait for timers, ceremonies and commands. Payments make heights where many are needed.
pub(crate) fn leisurely(pacing: &mut PacingConfig) {
    (pacing.busy_interval_ms, pacing.idle_interval_ms) = (60, 400);
}

/// Few blocks even while somebody pays: for tests that do so all the time.
pub(crate) fn slow(pacing: &mut PacingConfig) {
    (pacing.busy_interval_ms, pacing.idle_interval_ms) = (250, 250);
}

/// The program, with no environment and no standard streams but those that are asked for.
pub(crate) fn quorate(arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_quorate"));
    command
        .args(arguments)
        .env_clear()
        .stdout(Stdio::null())
        .stdin(Stdio::null());
    command
}

/// Starts the program, and waits until it has told some words.
pub(crate) fn telling(arguments: &[&str], words: &str) -> Child {
    let mut command = quorate(arguments);
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    let mut lines = BufReader::new(child.stderr.as_mut().unwrap());
    let mut told = String::new();
    while !told.contains(words) {
        assert!(lines.read_line(&mut told).unwrap() > 0, "it ended: {told}");
    }
    child
}

/// Has a shell run a line that a devnet has printed, after its `exports`, with `--json`. The program is not installed.
pub(crate) fn typed(exports: &str, line: &str) -> Output {
    let script = format!("quorate() {{ command quorate --json \"$@\"; }}\n{exports}\n{line}");
    let mut shell = Command::new("sh");
    shell.args(["-c", &script]);
    shell.env_clear().output().unwrap()
}

/// Runs the program to its end.
pub(crate) fn finished(arguments: &[&str]) -> Output {
    quorate(arguments)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .output()
        .unwrap()
}

pub(crate) async fn connect(url: String) -> Result<Channel, Status> {
    let endpoint = Endpoint::from_shared(url)
        .unwrap()
        .timeout(Duration::from_secs(10));
    endpoint
        .connect()
        .await
        .map_err(|error| Status::unavailable(error.to_string()))
}

/// Waits until something is so; fails with `story` if it takes too long.
pub(crate) async fn until(
    what: &str,
    story: impl Fn() -> String,
    mut so: impl AsyncFnMut() -> bool,
) {
    let start = Instant::now();
    while !so().await {
        assert!(
            start.elapsed() < PATIENCE,
            "{what} took too long\n{}",
            story()
        );
        tokio::time::sleep(POLL).await;
    }
}

/// Waits for a process to end by itself.
pub(crate) async fn ended(mut child: Child) -> Option<i32> {
    let mut code = None;
    until("the end of a validator", String::new, async || {
        let status = child.try_wait().unwrap();
        code = status.and_then(|status| status.code());
        status.is_some()
    })
    .await;
    code
}
