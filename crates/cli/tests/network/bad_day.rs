//! One bad day: a disk that is full for a minute, an identity that is started twice, a name whose first address is dead, and a
//! thousand clients that do nothing. All at once, and under load.

use std::fs::File;
use std::io::Write;
use std::net::{IpAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use quorate_files::config::{Config, Listen};
use quorate_node::net::free_address;
use quorate_node::open_files;
use quorate_rpc::submit::v1::GetOutcomeRequest;
use quorate_rpc::submit::v1::get_outcome_response::Status as Known;
use quorate_rpc::submit::v1::submit_service_client::SubmitServiceClient;

use crate::committee::{Committee, connect, ended, until};
use crate::feeder::{Feeder, Paid};

const ALL: [usize; 4] = [0, 1, 2, 3];
/// Whom the clients visit.
const CROWDED: usize = 0;
/// Whose disk fills up.
const FULL: usize = 1;
/// Whose identity is started twice.
const TWICE: usize = 2;
/// Who is reached by a name.
const NAMED: usize = 3;
const CLIENTS: usize = 1_000;
const FULL_FOR: Duration = Duration::from_secs(60);
const NAME: &str = "validator.quorate.test";
/// What every validator sees in place of the machine's names. The system gives the addresses in this order.
const HOSTS: &str =
    "127.0.0.1 localhost\n127.0.0.1 validator.quorate.test\n127.0.0.2 validator.quorate.test\n";
/// The program with names, a limit of files and, if it is asked for, a small disk of its own. The machine must let users have
/// namespaces.
const RUN: &str = "mount --bind \"$HOSTS\" /etc/hosts \
    && if [ -n \"$SMALL\" ]; then mount -t tmpfs -o size=48m tmpfs \"$SMALL\"; fi \
    && ulimit -n 1024 && exec \"$0\" run \"$@\"";

fn program(committee: &Committee, small: Option<&Path>) -> Command {
    let mut command = Command::new("unshare");
    command
        .args(["--map-root-user", "--mount", "sh", "-c", RUN])
        .arg(env!("CARGO_BIN_EXE_quorate"))
        .env("HOSTS", committee.path("hosts"))
        .env("SMALL", small.unwrap_or(Path::new("")))
        .stdout(Stdio::null());
    command
}

/// Has everybody reach a validator by its name, and takes the first of its addresses, where nobody answers.
fn name(committee: &Committee) -> TcpListener {
    std::fs::write(committee.path("hosts"), HOSTS).unwrap();
    let port = committee.listen(NAMED).peer.port();
    for index in ALL {
        let path = committee.config(index);
        let mut config = Config::read(&path).unwrap();
        config.peers[NAMED].address = format!("{NAME}:{port}");
        if index == NAMED {
            config.listen.peer.set_ip(IpAddr::from([127, 0, 0, 2]));
        }
        std::fs::write(path, config.to_toml()).unwrap();
    }
    TcpListener::bind(("127.0.0.1", port)).unwrap()
}

/// The keys of a validator in another place, as if it had moved there: without its data, and without the mark that it ran.
fn twin(committee: &Committee) -> PathBuf {
    let from = committee.path(&format!("validator-{TWICE}"));
    let to = committee.path("twin");
    copy_keys(&from, &to);
    let path = to.join("validator.toml");
    let text = std::fs::read_to_string(committee.config(TWICE)).unwrap();
    let text = text.replace(&from.display().to_string(), &to.display().to_string());
    let mut config = Config::parse(&text, &path).unwrap();
    let [public, admin, peer, metrics] = [(); 4].map(|()| free_address().unwrap());
    config.listen = Listen {
        public,
        admin: admin.into(),
        peer,
        metrics,
        http: None,
    };
    std::fs::write(&path, config.to_toml()).unwrap();
    path
}

fn copy_keys(from: &Path, to: &Path) {
    std::fs::create_dir(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        let name = entry.file_name().into_string().unwrap();
        let place = to.join(&name);
        if entry.file_type().unwrap().is_file() {
            if !name.ends_with(".started") {
                std::fs::copy(entry.path(), place).unwrap();
            }
        } else if name != "data" {
            copy_keys(&entry.path(), &place);
        }
    }
}

/// Fills what is left of a disk.
fn fill(filler: &mut File) {
    while filler.write_all(&[0; 4096]).is_ok() {}
}

/// Every validator has everything that a client was told of, where the client was told.
async fn require_all(committee: &Committee, paid: &[Paid]) {
    let ask = async |index| {
        let mut client = SubmitServiceClient::new(connect(committee.public(index)).await.unwrap());
        for paid in paid {
            let request = GetOutcomeRequest {
                transaction_id: paid.transaction.0.to_vec().into(),
            };
            let known = client.get_outcome(request).await.unwrap().into_inner();
            let Some(Known::Outcome(outcome)) = known.status else {
                panic!("validator {index} lost {paid:?}: {known:?}");
            };
            assert_eq!(outcome.height, paid.height, "validator {index}: {paid:?}");
        }
    };
    tokio::join!(ask(CROWDED), ask(FULL), ask(TWICE), ask(NAMED));
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_acknowledged_is_lost_on_a_bad_day() {
    open_files::raise();
    let mut committee = Committee::lay_out();
    // A day is bad by the clock, however many blocks it has: the full disk misses more than lie between two checkpoints.
    committee.pace(|pacing| (pacing.busy_interval_ms, pacing.idle_interval_ms) = (400, 400));
    let _silent = name(&committee);
    let small = committee.path(&format!("validator-{FULL}/data"));
    std::fs::create_dir_all(&small).unwrap();
    for index in ALL {
        let small = (index == FULL).then_some(small.as_path());
        let command = program(&committee, small);
        committee.spawn(index, command);
    }
    committee.reach(&ALL, 5).await;
    let feeders = ALL.map(|index| Feeder::start(&committee, index));
    let twin = twin(&committee);
    let log = committee.path("twin/log.txt");
    let another = program(&committee, None)
        .arg("--exit-with-parent")
        .arg("--config")
        .arg(twin)
        .stdin(Stdio::piped())
        .stderr(File::create(&log).unwrap())
        .spawn()
        .unwrap();
    let mut idle = Vec::new();
    while idle.len() < CLIENTS {
        idle.extend(connect(committee.public(CROWDED)).await);
    }

    // The disk is seen through the process that has it.
    let pid = committee.pid(FULL);
    let filler = PathBuf::from(format!(
        "/proc/{pid}/root{}",
        small.join("filler").display()
    ));
    let mut file = File::create(&filler).unwrap();
    let before = committee.highest(&ALL).await;
    let start = Instant::now();
    while start.elapsed() < FULL_FOR {
        fill(&mut file);
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    let others = [CROWDED, TWICE, NAMED];
    committee.reach(&others, before + 20).await;
    let story = committee.log(FULL);
    assert!(story.contains("until it has room"), "{story}");
    std::fs::remove_file(filler).unwrap();
    drop(file);

    let said = || std::fs::read_to_string(&log).unwrap();
    assert_eq!(ended(another).await, Some(21), "{}", said());
    let height = committee.highest(&ALL).await;
    committee.reach(&ALL, height + 20).await;
    for (index, feeder) in feeders.iter().enumerate() {
        let paid = feeder.certified();
        until(
            "a transfer afterwards",
            || committee.log(index),
            async || feeder.certified() > paid,
        )
        .await;
    }
    let paid: Vec<Paid> = feeders.iter().flat_map(Feeder::paid).collect();
    drop((feeders, idle));
    let last = paid.iter().map(|paid| paid.height).max().unwrap();
    committee.reach(&ALL, last).await;
    require_all(&committee, &paid).await;
    let certificates = committee.certificates(CROWDED, last).await;
    for index in ALL {
        assert!(certificates == committee.certificates(index, last).await);
    }
    committee.require_no_evidence().await;
}
