//! `quorate devnet --market`: a synthetic market that validators run.

use std::process::{Output, Stdio};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;

use crate::committee::{quorate, telling};

/// As many rounds a second as the market counts on.
const PACE: [&str; 2] = ["--busy-interval-ms", "33"];

fn run(arguments: &[&str]) -> Output {
    let mut command = quorate(arguments);
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    command.output().unwrap()
}

/// What the log of a market of so many seconds comes to.
fn replayed(seconds: &str) -> Value {
    let directory = tempfile::tempdir().unwrap();
    let log = directory.path().join("market.log");
    let log = log.to_str().unwrap();
    let devnet = ["devnet", "--market", "--seconds", seconds, "--log", log];
    let ran = run(&[&devnet[..], &PACE].concat());
    let error = String::from_utf8_lossy(&ran.stderr);
    // Whether somebody is liquidated so soon depends on the machine. That is looked at last, after all is proved and compared.
    let was_short = ran.status.code() == Some(7) && error.contains("give it more time");
    assert!(ran.status.success() || was_short, "{error}");
    serde_json::from_slice(&run(&["settle", "replay", log, "--json"]).stdout).unwrap()
}

#[test]
fn a_market_goes_through_its_prices_and_is_the_same_as_its_copy() {
    let has_moved = |market: &Value| market["price"]["first"] != market["price"]["last"];
    let mut market = replayed("12");
    // A price is good for a tenth of the market's time. On a busy machine it takes longer to be ordered.
    if !has_moved(&market) {
        market = replayed("60");
    }
    // A market that takes itself to have begun at time 0 is over at once, and has its last price only.
    assert!(has_moved(&market), "{market}");
}

#[test]
fn a_market_that_is_ended_early_is_checked_and_summed_up() {
    let devnet = [&["--json", "devnet", "--market"][..], &PACE].concat();
    let devnet = telling(&devnet, " operations  price");
    kill(
        Pid::from_raw(devnet.id().try_into().unwrap()),
        Signal::SIGINT,
    )
    .unwrap();
    let ran = devnet.wait_with_output().unwrap();
    let error = String::from_utf8_lossy(&ran.stderr);
    assert_eq!(ran.status.code(), Some(7), "{error}");
    assert!(error.contains("without a halt of the oracle"), "{error}");
    let summary: Value = serde_json::from_slice(&ran.stdout).unwrap();
    assert!(summary["entries_proved"].as_u64() > Some(0), "{summary}");
}
