//! Lines that people copy into another terminal to use a devnet.

use std::path::Path;
use std::time::Duration;

use quorate_console::failure::Failure;
use quorate_console::shell::quoted;
use quorate_types::{AccountId, Execution};

use crate::layout::Network;
use crate::process::Committee;
use crate::program::missing_in_path;
use crate::watch::telling;

/// A lane that no load uses.
const FREE_LANE: u16 = 99;
/// How long a chain's first certificate may take, for each validator on this machine, and at most.
const SECONDS_EACH: usize = 20;
const SECONDS_MAX: usize = 600;

/// Stands below payments, on a line of its own: not all shells take comments.
pub(super) const LANES: &str = "--lane keeps your payments apart from the devnet's own: each lane has its own sequence numbers";

/// Waits until commands can be shown: they fail while nothing is certified.
pub(super) async fn until_they_work(committees: &mut [Committee]) -> Result<(), Failure> {
    let validators: usize = committees.iter().map(|it| it.members().len()).sum();
    let most = Duration::from_secs((SECONDS_EACH * validators).min(SECONDS_MAX) as u64);
    for committee in committees {
        let certified = committee.wait_for_certificate(most);
        telling("waiting for the first certificate", certified).await?;
    }
    Ok(())
}

/// What can be tried on a chain, each on an indented line, and where programs ask it.
pub(super) fn commands(network: &Network) -> String {
    let mut lines = vec![exports(network)];
    match network.genesis.execution {
        Execution::Ledger => lines.push(payment(network)),
        Execution::Market => lines.push("quorate market show".to_owned()),
        Execution::Opaque | Execution::Beacon => {}
    }
    lines.push(certificate(network));
    let http = network.validators[0].listen.http;
    let http = http.map(|http| format!("\nJavaScript and Python fetch proofs from http://{http}"));
    format!("  {}{}", lines.join("\n  "), http.unwrap_or_default())
}

/// Has commands be found, and talk to a chain: to its first validator, which a devnet neither replaces nor loses.
fn exports(network: &Network) -> String {
    let first = |folder| format!(" PATH={}:\"$PATH\"", quoted(folder));
    let path = missing_in_path().map_or_else(String::new, first);
    format!(
        "export QUORATE_ENDPOINT={} QUORATE_GENESIS={}{path}",
        quoted(network.validators[0].public_url()),
        quoted(network.genesis_file())
    )
}

/// Pays from the first funded account of a chain of payments to the second.
fn payment(network: &Network) -> String {
    format!(
        "quorate tx transfer --from-key {} --passphrase-file {} --lane {FREE_LANE} --to {} --amount 1000",
        quoted(network.directory.join("accounts/0.json")),
        quoted(network.directory.join("passphrase")),
        network.payee(1)
    )
}

/// What the spare key of a market with a venue can try, each on an indented line: it has collateral, and has granted a line.
pub(super) fn at_venue(network: &Network, key: &Path, [own, venue]: [AccountId; 2]) -> String {
    format!(
        "  quorate margin explain {own}\n  quorate margin grant --from-key {} --passphrase-file {} --venue {venue} --amount 1000000",
        quoted(key),
        quoted(network.directory.join("passphrase")),
    )
}

/// Fetches the newest certificate, and checks it again without a network.
fn certificate(network: &Network) -> String {
    let file = network.directory.join("certificate.json");
    let file = quoted(file);
    format!("quorate certificate show --json > {file} && quorate certificate verify {file}")
}
