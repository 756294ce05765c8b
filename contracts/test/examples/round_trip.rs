//! Money goes from a vault on Ethereum to a market and back, by commands alone:
//! `cargo run -p quorate-contracts --example round_trip -- PROGRAM`, where PROGRAM is `quorate`.
//! Ethereum is a chain of its own, behind made-up nodes; the market has four validators.

use std::fs::{File, read_to_string};
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use quorate_contracts::{Chain, Fork, U256, Value, light};
use quorate_ethereum::mock::{Mock, Nodes};
use quorate_ethereum::{Deposit, keccak256};
use quorate_types::EthereumAddress;
use serde_json::{Value as Json, json};
use tiny_http::{Response, Server};

/// The market's asset that the vault holds.
const ASSET: u64 = 0;
const PAID_IN: u64 = 1_000;
const PAID_OUT: u64 = 300;
/// How long anything may take on a busy machine.
const PATIENCE: Duration = Duration::from_secs(90);

/// The program, and what it started: that ends with this.
struct Quorate {
    program: PathBuf,
    net: PathBuf,
    endpoint: String,
    running: Vec<Child>,
}

impl Drop for Quorate {
    fn drop(&mut self) {
        for child in &mut self.running {
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

impl Quorate {
    fn command(&self, line: &str) -> Command {
        let mut command = Command::new(&self.program);
        command
            .args(line.split_whitespace())
            .current_dir(&self.net)
            .env("QUORATE_GENESIS", "genesis.json")
            .env("QUORATE_PASSPHRASE_FILE", "passphrase")
            .env("QUORATE_ENDPOINT", &self.endpoint);
        command
    }

    /// What a command prints, or why it fails.
    fn told(&self, line: &str) -> Result<String, String> {
        let output = self.command(line).output().unwrap();
        let text = |bytes| String::from_utf8(bytes).unwrap();
        if output.status.success() {
            return Ok(text(output.stdout));
        }
        Err(text(output.stderr))
    }

    fn json(&self, line: &str) -> Json {
        let told = self.told(&format!("--json {line}"));
        serde_json::from_str(&told.unwrap_or_else(|error| panic!("{line}: {error}"))).unwrap()
    }

    /// Starts something that goes on.
    fn start(&mut self, line: &str, log: impl Into<Stdio>) -> &mut Child {
        let mut command = self.command(line);
        command.arg("--exit-with-parent").stdin(Stdio::piped());
        let child = command.stdout(Stdio::null()).stderr(log).spawn().unwrap();
        self.running.push(child);
        self.running.last_mut().unwrap()
    }

    fn until(&self, what: &str, so: impl Fn(&Self) -> bool) {
        let start = Instant::now();
        while !so(self) {
            let log = || read_to_string(self.net.join("log.txt")).unwrap();
            assert!(start.elapsed() < PATIENCE, "{what}?\n{}", log());
            std::thread::sleep(Duration::from_millis(100));
        }
    }

    /// Free atoms and collateral of an account.
    fn balances(&self, account: &str) -> [Json; 2] {
        let shown = self.json(&format!("account show {account}"));
        ["free", "collateral"].map(|balance| shown[balance][0]["atoms"].clone())
    }
}

/// Serves Ethereum's nodes. Under `/again` an execution node tells of the first deposit as if it were the second one, too. Under
/// `/other` the vault is open for another chain. Under `/ahead` it has paid the second withdrawal if it has paid the first.
fn serve(nodes: Arc<Mutex<Nodes>>) -> String {
    let server = Server::http("127.0.0.1:0").unwrap();
    let url = format!("http://{}", server.server_addr());
    let number = |number: u64| format!("{number:064x}");
    std::thread::spawn(move || {
        for mut request in server.incoming_requests() {
            let mut body = String::new();
            request.as_reader().read_to_string(&mut body).unwrap();
            let lies = request.url() == "/again";
            if lies {
                let [first, second] = [0, 1].map(|at| Deposit::place(at).to_string());
                body = body
                    .replace(&number(1), &number(0))
                    .replace(&second, &first);
            }
            if request.url() == "/ahead" {
                let place = |at| keccak256(&[&[0; 31], &[at], &[0; 31], &[4]]).to_hex();
                body = body.replace(&place(1), &place(0));
            }
            let mut answer = nodes.lock().unwrap().answer(request.url(), &body);
            if lies && body.contains("eth_getStorageAt") {
                answer = answer.map(|answer| answer.replace(&number(1), &number(2)));
            }
            if lies && body.contains("eth_getLogs") {
                let [first, second] = [0, 1].map(|at| format!("\"0x{}\"", number(at)));
                answer = answer.map(|answer| answer.replace(&first, &second));
            }
            if request.url() == "/other" && body.contains("\"0x2\"") {
                answer = Some(json!({ "result": format!("0x{}", "07".repeat(32)) }).to_string());
            }
            let code = if answer.is_some() { 200 } else { 404 };
            let response = Response::from_string(answer.unwrap_or_default());
            // Who has hung up needs no answer.
            let _ = request.respond(response.with_status_code(code));
        }
    });
    url
}

/// Lays out four validators of a market whose genesis names the vault.
fn lay_out(program: &Path, directory: &Path, beacon: &str, vault: EthereumAddress) -> Quorate {
    let mut quorate = Quorate {
        program: program.canonicalize().expect("the program"),
        net: directory.to_owned(),
        endpoint: String::new(),
        running: Vec::new(),
    };
    quorate
        .told("devnet --init-only --accounts 2 --data-dir net")
        .unwrap();
    quorate.net.push("net");
    let genesis = quorate.net.join("genesis.json");
    let laid_out: Json = serde_json::from_str(&read_to_string(&genesis).unwrap()).unwrap();
    let key = &laid_out["group_key"];
    let ethereum = format!("ethereum settings --beacon {beacon} --vault 0x{vault}");
    let ethereum = quorate.told(&ethereum).unwrap();
    let market =
        format!("quote = {ASSET}\nbridge = {key}\ngovernance = {key}\nfeeds = []\n{ethereum}");
    std::fs::write(quorate.net.join("market.toml"), market).unwrap();
    std::fs::remove_file(genesis).unwrap();
    let new = "genesis new --name market --market market.toml --asset 0:6 --out genesis.json";
    let committee = "--ceremony validator-0/key/transcript.bin";
    quorate.told(&format!("{new} {committee}")).unwrap();
    quorate
}

fn main() {
    let program = std::env::args().nth(1).expect("which program?");
    let directory = tempfile::tempdir().unwrap();
    let mut chain = Chain::new(Fork::Prague);
    let token = chain.deploy("TestToken", &[PAID_IN.into()]).unwrap();
    let vault = chain.deploy("QuorateVault", &[]).unwrap();
    let listed: [Value; 3] = [ASSET.into(), token.into(), PAID_IN.into()];
    chain.call(vault, "list", &listed).unwrap();
    let nodes = Arc::new(Mutex::new(Nodes::new(Mock::new(1))));
    let url = serve(Arc::clone(&nodes));

    let mut quorate = lay_out(program.as_ref(), directory.path(), &url, vault);
    let log = File::create(quorate.net.join("log.txt")).unwrap();
    for index in 0..4 {
        let config = format!("validator-{index}/validator.toml");
        quorate.start(&format!("run --config {config}"), log.try_clone().unwrap());
        let config = read_to_string(quorate.net.join(config)).unwrap();
        let public = config
            .lines()
            .find_map(|line| line.strip_prefix("public = "));
        quorate.endpoint = format!("http://{}", public.unwrap().trim_matches('"'));
    }
    quorate.until("a certificate", |it| it.told("certificate show").is_ok());
    let pin = quorate.json("genesis show --pin genesis.json");
    let contract = chain.deploy("QuorateLight", &[light::pin(&pin)]).unwrap();
    let id = hex::decode(pin["chain"].as_str().unwrap()).unwrap();
    let named = quorate.json("proof get vault --out vault.proof");
    assert_eq!(named["vault"], format!("0x{vault}"));
    let status = quorate.json("ethereum status");
    assert_eq!(
        (&status["vault"], &status["trusted"]),
        (&named["vault"], &named["trusted"])
    );
    let [proof, points] =
        light::arguments(&std::fs::read(quorate.net.join("vault.proof")).unwrap());
    let id = U256::from_be_slice(&id);
    let opened = [contract.into(), id.into(), proof, points];
    let second = chain.deploy("QuorateVault", &[]).unwrap();
    assert_eq!(
        chain.call(second, "open", &opened).unwrap_err(),
        "OtherVault"
    );
    chain.call(vault, "open", &opened).unwrap();
    let relay = format!("ethereum relay --interval-ms 200 --beacon {url} --execution {url}");
    quorate.start(&relay, log);

    // In.
    let keys = quorate.json("keys show accounts/0.json");
    let [owner, account] = ["public_key", "account"].map(|of| keys[of].as_str().unwrap());
    let owner = U256::from_str_radix(owner, 16).unwrap();
    let approved: [Value; 2] = [vault.into(), PAID_IN.into()];
    chain.call(token, "approve", &approved).unwrap();
    let deposit: [Value; 4] = [owner.into(), 0_u64.into(), ASSET.into(), PAID_IN.into()];
    let deposited = chain.call(vault, "deposit", &deposit).unwrap();
    let mut told = deposited.logs.iter().filter(|log| log.address == vault);
    {
        let mut nodes = nodes.lock().unwrap();
        nodes.log(told.next().unwrap().data.clone());
        nodes.mock.store(vault, chain.storage(vault));
        (0..3).for_each(|_| nodes.end_epoch());
    }
    let credited = |it: &Quorate| it.json("ethereum status")["deposits"].clone();
    quorate.until("the deposit", |it| credited(it) == 1);
    let atoms = |atoms: u64| json!(atoms.to_string());
    assert_eq!(quorate.balances(account), [atoms(PAID_IN), Json::Null]);

    // Behind positions, and free again.
    let from = "--from-key accounts/0.json";
    quorate.json(&format!("margin post {from} --amount {PAID_IN}"));
    assert_eq!(quorate.balances(account), [Json::Null, atoms(PAID_IN)]);
    let friend = EthereumAddress([0xf7; 20]);
    let withdraw = format!(
        "ethereum withdraw {from} --to 0x{friend} --amount {PAID_OUT} --out paid.proof --execution {url}"
    );
    let unlisted = quorate.told(&format!("{withdraw} --asset 1")).unwrap_err();
    assert!(unlisted.contains("does not list asset 1"), "{unlisted}");
    let to_token = withdraw.replace(&friend.to_hex(), &token.to_hex());
    let to_token = quorate.told(&to_token).unwrap_err();
    assert!(to_token.contains("the token's own contract"), "{to_token}");
    let foreign = quorate.told(&format!("{withdraw}/other")).unwrap_err();
    assert!(foreign.contains("is open for chain 0707"), "{foreign}");
    nodes.lock().unwrap().held = (PAID_OUT - 1).into();
    let short = quorate.told(&withdraw).unwrap_err();
    assert!(short.contains("the vault holds 299 atoms"), "{short}");
    nodes.lock().unwrap().held = PAID_OUT.into();
    let refused = quorate.told(&withdraw).unwrap_err();
    let release = format!("margin release --asset {ASSET} --amount {PAID_OUT} {from}");
    assert!(refused.trim_end().ends_with(&release), "{refused}");
    quorate.json(&release);

    // Out.
    let withdrawn = quorate.json(&withdraw);
    assert_eq!(withdrawn["proof"], "paid.proof");
    let id = withdrawn["transaction"].as_str().unwrap();
    let paid = json!({ "number": 0, "destination": format!("{:0>64}", friend.to_hex()) });
    assert_eq!(quorate.json(&format!("tx show {id}"))["withdrawal"], paid);
    let left = [Json::Null, atoms(PAID_IN - PAID_OUT)];
    assert_eq!(quorate.balances(account), left);
    let proof = light::arguments(&std::fs::read(quorate.net.join("paid.proof")).unwrap());
    chain.call(vault, "withdraw", &proof).unwrap();
    println!(
        "{PAID_IN} atoms paid in, {PAID_OUT} paid out for {} gas",
        chain.gas
    );
    assert_eq!(
        chain.call(vault, "withdraw", &proof).unwrap_err(),
        "PaidBefore"
    );
    for (holder, atoms) in [(friend, PAID_OUT), (vault, PAID_IN - PAID_OUT)] {
        let balance = chain.call(token, "balanceOf", &[holder.into()]).unwrap();
        assert_eq!(balance.word(0), U256::from(atoms));
    }

    // A number that the vault has paid would be debited for nothing.
    assert_eq!(quorate.json("ethereum status")["withdrawals"], 1);
    {
        let mut nodes = nodes.lock().unwrap();
        nodes.mock.store(vault, chain.storage(vault));
        (0..3).for_each(|_| nodes.end_epoch());
    }
    let again = withdraw.replace("paid.proof", "unpaid.proof");
    let spent = quorate.told(&format!("{again}/ahead")).unwrap_err();
    assert!(
        spent.contains("has paid the number that is next"),
        "{spent}"
    );

    // A node that tells of the deposit once more makes nobody richer.
    let relay = quorate.start(&format!("{relay}/again"), Stdio::piped());
    let told = BufReader::new(relay.stderr.take().unwrap()).lines();
    let refused = told
        .map(Result::unwrap)
        .find(|line| line.contains("REJECTED"));
    println!("a second credit: {}", refused.expect("a refusal"));
    assert_eq!(credited(&quorate), 1);
    assert_eq!(quorate.balances(account), left);
}
