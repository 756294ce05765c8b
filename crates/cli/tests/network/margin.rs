//! What a client of a venue asks of the market, by commands.

use std::io::{BufRead, BufReader};
use std::process::{Child, Stdio};

use quorate_rpc::ledger::v1::GetProofRequest;
use quorate_rpc::ledger::v1::get_proof_request::Subject;
use quorate_rpc::ledger::v1::ledger_service_client::LedgerServiceClient;
use quorate_rpc::settlement::v1::GetEntryRequest;
use quorate_rpc::settlement::v1::settlement_service_client::SettlementServiceClient;
use quorate_settlement::{Cancels, OrdersKey};
use quorate_types::{AccountId, Decode, Encode, EntryKey};
use serde_json::{Value, json};

use crate::committee::{connect, quorate, typed};
use crate::layout::UNHURRIED;

/// A devnet with a venue, and what it has printed for other terminals.
struct Devnet {
    process: Child,
    exports: String,
    explain: String,
    grant: String,
    directory: tempfile::TempDir,
}

impl Devnet {
    fn start() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let mut command = quorate(&["devnet", "--market", "--venue", "--seconds", "600"]);
        command
            .args(UNHURRIED)
            .arg("--data-dir")
            .arg(directory.path().join("net"));
        let mut process = command.stderr(Stdio::piped()).spawn().unwrap();
        let mut story = BufReader::new(process.stderr.take().unwrap()).lines();
        let [exports, explain, grant] = ["export ", "margin explain", "margin grant"].map(|part| {
            let mut lines = story.by_ref().map(Result::unwrap);
            lines.find(|line| line.contains(part)).expect(part)
        });
        std::thread::spawn(move || story.count());
        Self {
            process,
            exports,
            explain,
            grant,
            directory,
        }
    }

    fn endpoint(&self) -> &str {
        self.exports.trim().split([' ', '=']).nth(2).unwrap()
    }

    /// Gives the output of a line, and what it has told.
    fn typed(&self, line: &str, code: i32) -> (Value, String) {
        let output = typed(&self.exports, line);
        let story = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(code), "{line}: {story}");
        let shown = serde_json::from_slice(&output.stdout).unwrap_or_default();
        (shown, story)
    }
}

impl Drop for Devnet {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// What the devnet's governance has listed, under the prices of its oracle.
fn assert_shows_the_market(devnet: &Devnet) {
    let (shown, _) = devnet.typed("quorate market show", 0);
    assert_eq!(shown["instruments"][0]["kind"], "perpetual", "{shown}");
    // Both are for a unit of the underlying. The mark may be newer, also by a crash.
    let prices = [
        &shown["instruments"][0]["mark_price"],
        &shown["feeds"][0]["price"],
    ];
    let [mark, price] = prices.map(|it| it.as_str().unwrap().parse::<f64>().unwrap());
    assert!((0.5..2.0).contains(&(mark / price)), "{shown}");
    assert_eq!(shown["assets"][0]["asset"], 1, "{shown}");
    let present = shown["assets"][0]["present_atoms"].as_str().unwrap();
    assert!(present.parse::<u128>().unwrap() > 0, "{shown}");
    assert_eq!(shown["parameters"]["fee_ppm"], 200, "{shown}");
    // No file is written, so any name will do.
    let (_, story) = devnet.typed("quorate proof get vault --out /dev/null/vault.proof", 4);
    assert!(story.contains("no vault on Ethereum"), "{story}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_moves_collateral_grants_cancels_and_revokes() {
    let devnet = Devnet::start();
    let lines = || devnet.typed(&devnet.explain, 0).0["lines"].take();
    assert_eq!(lines(), "400000.00");
    let (granted, _) = devnet.typed(&devnet.grant, 0);
    assert_eq!(granted["status"], "certified");
    assert_eq!(granted["line"]["granted"], "400001000000", "{granted}");
    assert_eq!(lines(), "400001.00");

    let (_, flags) = devnet.grant.split_once(" grant ").unwrap();
    let (key, venue) = flags.split_once(" --venue ").unwrap();
    let (venue, account) = (&venue[..64], devnet.explain.rsplit(' ').next().unwrap());
    let granted = || devnet.typed(&devnet.explain, 0).0["granted"].take();
    let line = json!({ "venue": venue, "feed": 1, "granted": "400001.00", "left": "400001.00" });
    assert_eq!(granted(), json!([line]));
    assert_shows_the_market(&devnet);
    let margin = |what: &str, code| {
        devnet
            .typed(&format!("quorate margin {what} {key}"), code)
            .1
    };
    margin("release --asset 1 --amount 70", 0);
    let story = margin("post --amount 30", 10);
    assert!(story.contains("--asset 1"), "{story}");
    let (posted, _) = devnet.typed(
        &format!("quorate margin post --asset 1 --amount 30 {key}"),
        0,
    );
    let well = json!({ "repaid_atoms": "0", "status": "active", "debt_atoms": "0" });
    assert_eq!(posted["posted"], well);
    assert_eq!(devnet.typed(&devnet.explain, 0).0["status"], "active");
    let (shown, _) = devnet.typed(&format!("quorate account show {account}"), 0);
    assert_eq!(shown["free"][0]["atoms"], "40", "{shown}");
    let pay = format!("quorate tx transfer --to {venue} --asset 1 --amount 41 {key}");
    let (_, story) = devnet.typed(&pay, 10);
    assert!(story.contains("40 atoms free"), "{story}");
    let (_, story) = devnet.typed(&format!("{pay} --to-shard 2"), 10);
    assert!(story.contains("no shard of a network"), "{story}");

    let nobody = "0".repeat(64);
    let story = margin(&format!("cancel --venue {nobody} --below-nonce 9"), 10);
    assert!(story.contains("the venue's account"), "{story}");
    margin(&format!("cancel --venue {venue} --below-nonce 9"), 0);
    // A cancel that reaches less far is of no effect, and says which one holds.
    let less = format!("quorate margin cancel --venue {venue} --below-nonce 5 {key}");
    let (cancelled, _) = devnet.typed(&less, 0);
    let revoke = format!("quorate margin revoke --venue {venue} {key}");
    let [account, at] = [account, venue].map(|id| AccountId::from_hex(id).unwrap());
    let key = EntryKey::Cancels(OrdersKey { account, venue: at });
    let request = GetEntryRequest {
        key: key.to_bytes().into(),
        height: None,
    };
    let channel = connect(devnet.endpoint().into()).await.unwrap();
    let height = cancelled["height"].as_u64();
    let subject = Some(Subject::EntryKey(request.key.clone()));
    let mut ledger = LedgerServiceClient::new(channel.clone());
    let file = ledger.get_proof(GetProofRequest { subject, height }).await;
    let path = devnet.directory.path().join("cancels.proof");
    std::fs::write(&path, file.unwrap().into_inner().file).unwrap();
    let (proved, _) = devnet.typed(&format!("quorate proof verify {}", path.display()), 0);
    assert_eq!(proved["height"], cancelled["height"]);
    let answer = SettlementServiceClient::new(channel)
        .get_entry(request)
        .await;
    let cancels = Cancels::from_bytes(&answer.unwrap().into_inner().value.unwrap()).unwrap();
    assert_eq!(cancels.all()[0].below_nonce, 9);
    assert_eq!(proved["value"], hex::encode(cancels.to_bytes()));
    assert_eq!(cancelled["cancelled"]["below_nonce"], 9);
    assert_eq!(
        cancelled["cancelled"]["from_round"],
        cancels.all()[0].from.0
    );

    let (revoked, story) = devnet.typed(&revoke, 0);
    assert!(revoked["line"]["ends_round"].is_u64(), "{revoked}");
    assert!(story.contains("cancels no order"), "{story}");
}
