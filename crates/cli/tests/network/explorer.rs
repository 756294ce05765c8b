//! `quorate explore`, without a browser.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Stdio};

use quorate_files::genesis_file;

use crate::committee::{Committee, quorate};

/// One that runs on a committee's first validator.
pub(crate) struct Explorer {
    child: Child,
    address: String,
}

impl Explorer {
    pub(crate) fn start(committee: &Committee) -> Self {
        let mut command = quorate(&["explore", "--endpoint", &committee.public(0), "--genesis"]);
        command.arg(committee.path("genesis.json"));
        let mut child = command.stdout(Stdio::piped()).spawn().unwrap();
        let mut lines = BufReader::new(child.stdout.as_mut().unwrap()).lines();
        let told = lines.next().unwrap().unwrap();
        let address = told.split('/').nth(2).unwrap().to_owned();
        Self { child, address }
    }

    /// What it says of endpoints that do not fit the genesis file.
    pub(crate) fn refusal(genesis: &Path, endpoints: &[&str]) -> String {
        let mut command = quorate(&["explore", "--genesis"]);
        command.arg(genesis).args(endpoints);
        command.stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().unwrap();
        let served = BufReader::new(child.stdout.take().unwrap()).lines().next();
        if let Some(told) = served {
            child.kill().unwrap();
            child.wait().unwrap();
            panic!("it serves a page: {told:?}");
        }
        let output = child.wait_with_output().unwrap();
        let error = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(5), "{error}");
        error
    }

    /// What a page is told when it is loaded.
    pub(crate) fn network(&self) -> String {
        let mut answer = String::new();
        let mut page = TcpStream::connect(&self.address).unwrap();
        page.write_all(b"GET /network.json HTTP/1.0\r\n\r\n")
            .unwrap();
        page.read_to_string(&mut answer).unwrap();
        answer
    }
}

impl Drop for Explorer {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn no_page_is_served_with_the_genesis_of_another_chain() {
    let mut committee = Committee::lay_out();
    committee.run(0);
    committee.reach(&[0], 0).await;
    let mut other = genesis_file::read(&committee.path("genesis.json")).unwrap();
    other.name.push('2');
    let path = committee.path("other.json");
    genesis_file::write_new(&other, &path).unwrap();
    let error = Explorer::refusal(&path, &["--endpoint", &committee.public(0)]);
    assert!(error.contains("a validator of another chain"), "{error}");
    assert!(Explorer::start(&committee).network().contains(r#""chain""#));
}
