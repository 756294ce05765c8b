//! Deposits on an Ethereum that the test makes up reach a market through `quorate ethereum relay`.

use std::fs::File;
use std::process::Stdio;
use std::sync::{Arc, Mutex};

use axum::Router;
use axum::extract::State;
use axum::http::{StatusCode, Uri};
use quorate_ethereum::mock::{Mock, Nodes};
use quorate_rpc::settlement::v1::GetEntryRequest;
use quorate_rpc::settlement::v1::settlement_service_client::SettlementServiceClient;
use quorate_settlement::Account;
use quorate_settlement::simulation::{Keys, QUOTE};
use quorate_types::{AssetId, ChainId, Decode, Encode, EntryKey, EthereumAddress, IdentityKey};
use serde_json::{Value, json};

use crate::committee::{Committee, connect, finished, quorate, until};

type Shared = Arc<Mutex<Nodes>>;

/// What a provider knows its customer by.
const KEY: &str = "a-key-of-the-customer";

/// Serves both kinds of node. Gives the address, with the key.
async fn serve(ethereum: Shared) -> String {
    let answer = async |State(of): State<Shared>, asked: Uri, body: String| {
        let asked = asked.to_string();
        let path = asked.strip_prefix(&format!("/{KEY}"));
        let answer = path.and_then(|path| of.lock().unwrap().answer(path, &body));
        answer.ok_or((StatusCode::NOT_FOUND, format!("there is no {asked}")))
    };
    let nodes = Router::new().fallback(answer).with_state(ethereum);
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/{KEY}", listener.local_addr().unwrap());
    tokio::spawn(async move { axum::serve(listener, nodes).await });
    url
}

#[tokio::test(flavor = "multi_thread")]
async fn deposits_on_ethereum_reach_a_market() {
    let ethereum: Shared = Arc::new(Mutex::new(Nodes::new(Mock::new(6).with_gloas(17))));
    let url = serve(Arc::clone(&ethereum)).await;
    let mut committee = Committee::lay_out();
    let file = committee.path("genesis.json");
    let mut genesis = quorate_files::genesis_file::read(&file).unwrap();
    let mut keys = Keys::new(1);
    keys.settle(&mut genesis, 1_000);
    keys.open_vault(&mut genesis, ethereum.lock().unwrap().mock.genesis());
    std::fs::remove_file(&file).unwrap();
    quorate_files::genesis_file::write_new(&genesis, &file).unwrap();

    // What a beacon node says is what the genesis has.
    let address = format!("0x{}", EthereumAddress([0xaa; 20]));
    let ask = [
        "--json", "ethereum", "settings", "--beacon", &url, "--vault", &address,
    ];
    let told = finished(&ask);
    assert!(
        told.status.success(),
        "{}",
        String::from_utf8_lossy(&told.stderr)
    );
    let settings: Value = serde_json::from_slice(&told.stdout).unwrap();
    let written: Value = serde_json::from_slice(&std::fs::read(&file).unwrap()).unwrap();
    assert_eq!(settings["ethereum"], written["market"]["ethereum"]);

    // No message has the key, even where the node's has.
    let astray = format!("{url}/astray");
    let told = finished(&[
        "ethereum", "settings", "--beacon", &astray, "--vault", &address,
    ]);
    let told = String::from_utf8(told.stderr).unwrap();
    assert!(
        told.contains("404 Not Found: there is no /.../astray") && told.contains("consensus node"),
        "{told}"
    );
    assert!(!told.contains(KEY), "{told}");

    // First balances are nobody's deposits.
    let ethereum_part = String::from_utf8(finished(&ask[1..]).stdout).unwrap();
    let key = genesis.group_key;
    let market = format!("quote = 0\nbridge = '{key}'\ngovernance = '{key}'\nfeeds = []\n");
    std::fs::write(committee.path("market.toml"), market + &ethereum_part).unwrap();
    let new = format!(
        "genesis new --name market --market market.toml --asset 0:6 --asset 1:6 --out other.json \
         --ceremony validator-0/key/transcript.bin --allocation {}:1:5",
        genesis.members[0].identity
    );
    let mut new = quorate(&new.split(' ').collect::<Vec<_>>());
    let told = new.current_dir(committee.path("")).output().unwrap().stderr;
    let told = String::from_utf8(told).unwrap();
    assert!(told.contains("asset 1 has first balances"), "{told}");
    assert!(!told.contains("asset 0"), "{told}");

    for index in 0..4 {
        committee.run(index);
    }
    committee.reach(&[0, 1, 2, 3], 1).await;
    let endpoint = committee.public(0);
    // The relayer comes when the first committee of Ethereum sits no more.
    (0..8).for_each(|_| ethereum.lock().unwrap().end_epoch());
    let mut relay = quorate(&[
        "ethereum",
        "relay",
        "--interval-ms",
        "100",
        "--exit-with-parent",
    ])
    .args([
        "--validator",
        &committee.public(3),
        "--validator",
        &endpoint,
    ])
    .env("QUORATE_ETHEREUM_BEACON", &url)
    .env("QUORATE_ETHEREUM_EXECUTION", &url)
    .stdin(Stdio::piped())
    .stderr(File::create(committee.path("relay.log")).unwrap())
    .spawn()
    .unwrap();

    let mut first = committee.take(3);
    let relayed = || std::fs::read_to_string(committee.path("relay.log")).unwrap();
    let owner = IdentityKey([9; 32]);
    let status = || {
        let told = finished(&[
            "--json",
            "ethereum",
            "status",
            "--endpoint",
            &endpoint,
            "--execution",
            &url,
        ]);
        serde_json::from_slice::<Value>(&told.stdout).unwrap_or_default()
    };
    let logs = || committee.log(0) + &relayed();
    let warns = async |words| until(words, logs, async || relayed().contains(words)).await;
    warns("is not open, or --execution").await;
    // The vault of an earlier genesis, with a deposit for that chain.
    {
        let mut ethereum = ethereum.lock().unwrap();
        ethereum.mock.open(ChainId([7; 32]));
        ethereum.pay_in(owner, QUOTE, 1);
        ethereum.end_epoch();
    }
    warns("each genesis needs a vault of its own").await;
    assert_eq!(status()["deposits"], 0);
    assert_eq!(
        status()["execution"],
        json!({ "open": false, "waiting": 1 })
    );
    // One of its validators is enough for the relayer.
    first.kill().unwrap();
    first.wait().unwrap();
    ethereum.lock().unwrap().mock.open(genesis.chain_id());

    // Over more than a period, so that committees change on the way, and over a fork.
    for round in 0..3_u64 {
        let slot = {
            let mut ethereum = ethereum.lock().unwrap();
            ethereum.pay_in(owner, AssetId(77), 5);
            ethereum.pay_in(owner, QUOTE, 1_000 + u128::from(round));
            (0..5).for_each(|_| ethereum.end_epoch());
            ethereum.mock.final_slot()
        };
        let is_done = async || {
            let known = status();
            known["deposits"] == 2 * (round + 1) + 1 && known["final_slot"] == slot
        };
        until("the market has the deposits", logs, is_done).await;
    }
    relay.kill().unwrap();
    relay.wait().unwrap();
    assert_eq!(status()["execution"], json!({ "open": true, "waiting": 0 }));
    // What the market has no asset for is passed over, and no line says otherwise.
    let log = relayed();
    assert!(log.contains("credited to nobody"), "{log}");
    for line in log.lines().filter(|line| line.contains("credited")) {
        assert_eq!(line.contains("nobody"), line.contains("asset=77"), "{line}");
    }

    let account = quorate_types::AccountId::derive(&owner, 0);
    let mut settlement = SettlementServiceClient::new(connect(endpoint).await.unwrap());
    let key = EntryKey::Account(account).to_bytes().into();
    let request = GetEntryRequest { key, height: None };
    let entry = settlement.get_entry(request).await.unwrap().into_inner();
    let account = Account::from_bytes(&entry.value.unwrap()).unwrap();
    assert_eq!(account.free_of(QUOTE), 3_004);
}
