//! Validators as child processes.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, anyhow};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind};
use quorate_files::{Audience, Existing, write_file};
use serde::Serialize;
use tokio::process::Child;
use tokio::time::Instant;

use crate::layout::{Network, ValidatorFiles};
use crate::program::{self, last_lines};

/// How long validators may take to answer for the first time.
const START: Duration = Duration::from_secs(60);
/// How long validators may take to stop when asked to.
const STOP: Duration = Duration::from_secs(15);
/// How often to look again.
const POLL: Duration = Duration::from_millis(50);

/// The processes of a committee. They end with this one, however it ends: each watches its standard input, whose other
/// end is held here.
pub(crate) struct Committee {
    /// What they run.
    program: PathBuf,
    children: Vec<Child>,
    members: Vec<Member>,
    logs: Vec<PathBuf>,
    /// Waits for a seat.
    standing_by: Option<Child>,
}

/// Where one validator can be reached: an entry of `network.json`.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Member {
    pub(crate) name: String,
    pub(crate) pid: u32,
    pub(crate) public: String,
    pub(crate) admin: String,
    pub(crate) peer: String,
    pub(crate) metrics: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) http: Option<String>,
}

#[derive(Serialize)]
struct NetworkFile<'a> {
    chain_id: String,
    validators: &'a [Member],
}

impl Committee {
    /// Starts all validators of a network, waits until each answers, and writes `network.json`.
    pub(crate) async fn start(network: &Network) -> Result<Self, Failure> {
        Self::start_with(program::this()?, network).await
    }

    /// The same with another program.
    pub(crate) async fn start_with(program: PathBuf, network: &Network) -> Result<Self, Failure> {
        let mut committee = Self {
            program,
            children: Vec::new(),
            members: Vec::new(),
            logs: Vec::new(),
            standing_by: None,
        };
        for files in &network.validators {
            let log = files.directory.join("log.txt");
            let child = committee.spawn(files, &log)?;
            committee.members.push(member(files, child.id()));
            committee.children.push(child);
            committee.logs.push(log);
        }
        let file = NetworkFile {
            chain_id: network.genesis.chain_id().to_hex(),
            validators: &committee.members,
        };
        let text = serde_json::to_string_pretty(&file).context("network.json")?;
        let path = network.directory.join("network.json");
        write_file(
            &path,
            text.as_bytes(),
            Audience::Everybody,
            Existing::Replace,
        )
        .context("cannot write network.json")?;
        committee.wait_until_all_answer().await?;
        Ok(committee)
    }

    async fn wait_until_all_answer(&mut self) -> Result<(), Failure> {
        let end = Instant::now() + START;
        for position in 0..self.members.len() {
            let info = async |client: Client| client.info().await.map(drop);
            self.wait_for_answer(position, end, info).await?;
        }
        Ok(())
    }

    /// Waits until the first validator has a certificate. Before that nobody can read an account there, or pay.
    pub(crate) async fn wait_for_certificate(&mut self, most: Duration) -> Result<(), Failure> {
        let newest = async |client: Client| client.certificate(None).await.map(drop);
        match self.wait_for_answer(0, Instant::now() + most, newest).await {
            Err(failure) if failure.kind() == Kind::Endpoint => {
                let (seconds, log) = (most.as_secs(), &self.logs[0]);
                let error = anyhow!(
                    "no certificate in {seconds} s: is this machine too busy? --keep leaves all logs\nlast asked: {failure}\n{} ends with:\n{}",
                    log.display(),
                    last_lines(log)
                );
                Err(Failure::new(Kind::NothingCommitted, error))
            }
            other => other,
        }
    }

    async fn wait_for_answer(
        &mut self,
        position: usize,
        end: Instant,
        ask: impl AsyncFn(Client) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        loop {
            self.require_all_running()?;
            let answer = match Client::connect(&self.members[position].public).await {
                Ok(client) => ask(client).await,
                Err(failure) => Err(failure),
            };
            if answer.is_ok() || Instant::now() > end {
                return answer;
            }
            tokio::time::sleep(POLL).await;
        }
    }

    pub(crate) fn members(&self) -> &[Member] {
        &self.members
    }

    /// Fails if a validator has ended.
    pub(crate) fn require_all_running(&mut self) -> Result<(), Failure> {
        (0..self.children.len()).try_for_each(|position| self.require_running(position))
    }

    /// Fails if one validator has ended.
    pub(crate) fn require_running(&mut self, position: usize) -> Result<(), Failure> {
        let status = self.children[position]
            .try_wait()
            .context("cannot watch a validator")?;
        let Some(status) = status else {
            return Ok(());
        };
        let name = &self.members[position].name;
        let log = last_lines(&self.logs[position]);
        let error = anyhow!("{name} ended by itself with {status}; its last words:\n{log}");
        Err(Failure::new(Kind::ValidatorEnded, error))
    }

    /// Starts a validator that waits for its seat.
    pub(super) fn stand_by(&mut self, files: &ValidatorFiles) -> Result<(), Failure> {
        let config = files.config.as_os_str();
        let run = ["run".as_ref(), "--stand-by".as_ref(), "--config".as_ref()];
        let log = files.directory.join("log.txt");
        let child = program::spawn_other(&self.program, &[&run[..], &[config]].concat(), &log);
        self.standing_by = Some(child.context("cannot start a validator")?);
        Ok(())
    }

    /// Waits until the validator at a position has left and the one that stood by answers in its place.
    pub(super) async fn take_seat(
        &mut self,
        position: usize,
        files: &ValidatorFiles,
    ) -> Result<(), Failure> {
        let newcomer = self.standing_by.take().context("somebody stands by")?;
        let mut leaver = std::mem::replace(&mut self.children[position], newcomer);
        let left = tokio::time::timeout(START, leaver.wait()).await;
        let left = left.context("a validator that should leave goes on")?;
        let status = left.context("cannot watch a validator")?;
        if !status.success() {
            let log = last_lines(&self.logs[position]);
            let name = &self.members[position].name;
            let error = anyhow!("{name} left with {status}; its last words:\n{log}");
            return Err(Failure::new(Kind::ValidatorEnded, error));
        }
        self.logs[position] = files.directory.join("log.txt");
        self.members[position] = member(files, self.children[position].id());
        self.wait_until_all_answer().await
    }

    /// Sends a running validator a signal.
    pub(crate) fn signal(&self, position: usize, signal: Signal) -> Result<(), Failure> {
        let pid = self.children[position].id();
        let pid = pid.and_then(|pid| i32::try_from(pid).ok());
        let pid = pid.context("the validator runs")?;
        kill(Pid::from_raw(pid), signal).context("cannot signal a validator")?;
        Ok(())
    }

    /// Halts the chain: as many validators stand still as it takes. The others answer as before.
    pub(crate) fn halt(&self) -> Result<(), Failure> {
        self.signal_last(Signal::SIGSTOP)
    }

    /// Lets the chain go on.
    pub(crate) fn resume(&self) -> Result<(), Failure> {
        self.signal_last(Signal::SIGCONT)
    }

    fn signal_last(&self, signal: Signal) -> Result<(), Failure> {
        let count = self.children.len();
        let enough = count.saturating_sub(1) / 3 + 1;
        (count - enough..count).try_for_each(|position| self.signal(position, signal))
    }

    /// Kills a validator with SIGKILL.
    pub(crate) async fn kill(&mut self, position: usize) -> Result<(), Failure> {
        let killed = self.children[position].kill().await;
        Ok(killed.context("cannot kill a validator")?)
    }

    /// Starts a validator that was killed again; does not wait until it answers.
    pub(crate) fn restart(
        &mut self,
        position: usize,
        files: &ValidatorFiles,
    ) -> Result<(), Failure> {
        let child = self.spawn(files, &self.logs[position])?;
        self.members[position].pid = child.id().unwrap_or_default();
        self.children[position] = child;
        Ok(())
    }

    /// Starts a validator that has lost everything but its identity: it waits for a seat.
    pub(crate) fn set_up_again(
        &mut self,
        position: usize,
        files: &ValidatorFiles,
    ) -> Result<(), Failure> {
        self.stand_by(files)?;
        let child = self.standing_by.take().context("it was just started")?;
        self.members[position].pid = child.id().unwrap_or_default();
        self.children[position] = child;
        Ok(())
    }

    /// Whether every validator answers now.
    pub(crate) async fn do_all_answer(&self) -> bool {
        for member in &self.members {
            let Ok(client) = Client::connect(&member.public).await else {
                return false;
            };
            if client.info().await.is_err() {
                return false;
            }
        }
        true
    }

    /// Starts a validator, whose log goes on where it ended.
    fn spawn(&self, files: &ValidatorFiles, log: &Path) -> Result<Child, Failure> {
        let run = [
            "run".as_ref(),
            "--config".as_ref(),
            files.config.as_os_str(),
        ];
        program::spawn_other(&self.program, &run, log)
            .context("cannot start a validator")
            .map_err(Failure::from)
    }

    /// Asks all to stop, and kills those that do not.
    pub(crate) async fn stop(&mut self) {
        for child in &self.children {
            let pid = child.id().and_then(|pid| i32::try_from(pid).ok());
            if let Some(pid) = pid {
                // It may have ended in this moment; then there is nothing to stop.
                let _ = kill(Pid::from_raw(pid), Signal::SIGTERM);
                // One that stands still hears of it only then.
                let _ = kill(Pid::from_raw(pid), Signal::SIGCONT);
            }
        }
        let end = Instant::now() + STOP;
        for child in &mut self.children {
            if tokio::time::timeout_at(end, child.wait()).await.is_err() {
                let _ = child.kill().await;
            }
        }
    }
}

fn member(files: &ValidatorFiles, pid: Option<u32>) -> Member {
    Member {
        name: files.name.clone(),
        pid: pid.unwrap_or_default(),
        public: files.public_url(),
        admin: files.listen.admin.url(),
        peer: format!("https://{}", files.listen.peer),
        metrics: format!("http://{}/metrics", files.listen.metrics),
        http: files.listen.http.map(|http| format!("http://{http}")),
    }
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn a_committee_that_shows_no_certificate_is_given_up_with_its_log() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let public = format!("http://{}", listener.local_addr().unwrap());
        tokio::spawn(async move { while listener.accept().await.is_ok() {} });
        let log = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&log, "waiting for peers\n").unwrap();
        let mut committee = Committee {
            program: PathBuf::new(),
            children: Vec::new(),
            members: vec![Member {
                name: "validator-0".into(),
                pid: 0,
                public,
                admin: String::new(),
                peer: String::new(),
                metrics: String::new(),
                http: None,
            }],
            logs: vec![log.path().into()],
            standing_by: None,
        };
        let (began, most) = (Instant::now(), 3 * POLL);
        let failure = committee.wait_for_certificate(most).await.unwrap_err();
        assert!(began.elapsed() >= most);
        assert_eq!(failure.kind(), Kind::NothingCommitted);
        let story = failure.to_string();
        assert!(story.ends_with(":\nwaiting for peers"), "{story}");
    }
}
