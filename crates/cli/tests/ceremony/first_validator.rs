//! docs/first-validator.md, done by four people on one machine: each of its commands as it stands there, but for names,
//! addresses and keys.

use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use quorate_node::net::free_address;
use serde_json::Value;
use tempfile::TempDir;

const PAGE: &str = include_str!("../../../../docs/first-validator.md");
const PEOPLE: [&str; 4] = ["ada", "bo", "cy", "di"];
/// All that the four may have to type.
const COMMANDS_MOST: usize = 16;
/// How long anything may take on a busy machine.
const PATIENCE: Duration = Duration::from_secs(240);

/// The commands under a heading.
fn commands(heading: &str) -> Vec<String> {
    let part = PAGE.split("\n## ").find(|part| part.starts_with(heading));
    let part = part.unwrap_or_else(|| panic!("the page has no part \"{heading}\""));
    let code = part.split("```\n").skip(1).step_by(2);
    let lines = code.flat_map(|code| {
        code.replace("\\\n", " ")
            .lines()
            .map(str::to_owned)
            .collect::<Vec<_>>()
    });
    lines.collect()
}

/// Their directories, and where the others reach them.
struct Town {
    directory: TempDir,
    ports: Vec<u16>,
    running: Vec<Child>,
}

impl Town {
    fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        for name in PEOPLE {
            std::fs::create_dir(directory.path().join(name)).unwrap();
        }
        Self {
            directory,
            ports: PEOPLE.iter().map(|_| address()).collect(),
            running: Vec::new(),
        }
    }

    fn home(&self, person: usize) -> PathBuf {
        self.directory.path().join(PEOPLE[person])
    }

    /// Starts a command of the page as this person.
    fn start(&self, person: usize, command: &str, log: &str) -> Child {
        let port = self.ports[person];
        let name = format!("--name {}", PEOPLE[person]);
        let line = command
            .replace("--name ada", &name)
            .replace("ada.example.net:7102", &format!("127.0.0.1:{port}"));
        let line = line
            .strip_prefix("quorate ")
            .expect("a command of the program");
        let log = std::fs::File::create(self.home(person).join(log)).unwrap();
        Command::new(env!("CARGO_BIN_EXE_quorate"))
            .args(line.split_whitespace())
            .current_dir(self.home(person))
            .env_clear()
            .env("QUORATE_ENDPOINT", format!("http://127.0.0.1:{}", port - 2))
            .stdin(Stdio::null())
            .stdout(log.try_clone().unwrap())
            .stderr(log)
            .spawn()
            .unwrap()
    }

    /// As [`Self::start`], to the end, which must be a good one.
    fn run(&self, person: usize, command: &str) {
        let ended = self.start(person, command, "log").wait().unwrap();
        assert!(
            ended.success(),
            "{command}: {}",
            read(&self.home(person).join("log"))
        );
    }

    fn identity(&self, person: usize) -> String {
        let enrolment = read(&self.home(person).join("enrolment.json"));
        let enrolment: Value = serde_json::from_str(&enrolment).unwrap();
        enrolment["identity"].as_str().unwrap().to_owned()
    }
}

impl Drop for Town {
    fn drop(&mut self) {
        for child in &mut self.running {
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

/// A port with two free ones before it and one behind, where a validator's other listeners go.
fn address() -> u16 {
    loop {
        let ports = [(); 4].map(|()| free_address().unwrap());
        if ports[3].port() == ports[0].port() + 3 {
            return ports[2].port();
        }
    }
}

fn read(path: &Path) -> String {
    std::fs::read_to_string(path).unwrap()
}

#[test]
fn four_people_start_a_chain_with_the_commands_of_the_page() {
    let mut town = Town::new();
    let all = 0..PEOPLE.len();
    let [enrol] = &commands("Everybody enrols")[..] else {
        panic!("one command enrols");
    };
    for person in all.clone() {
        town.run(person, enrol);
    }
    for person in all.clone().skip(1) {
        let file = format!("{}.json", PEOPLE[person]);
        let enrolment = town.home(person).join("enrolment.json");
        std::fs::copy(enrolment, town.home(0).join(file)).unwrap();
    }
    let [invite] = &commands("Ada invites")[..] else {
        panic!("one command invites");
    };
    town.run(0, &invite.replace("KEY", &town.identity(0)));
    for person in all.clone().skip(1) {
        let definition = town.home(0).join("ceremony.json");
        std::fs::copy(definition, town.home(person).join("ceremony.json")).unwrap();
    }

    let [make] = &commands("Everybody makes the key")[..] else {
        panic!("one command makes the key");
    };
    let ceremony: Vec<Child> = all
        .clone()
        .map(|person| town.start(person, make, "ceremony.log"))
        .collect();
    town.running.extend(ceremony);
    for person in all.clone() {
        let ended = town.running[person].wait().unwrap();
        let log = read(&town.home(person).join("ceremony.log"));
        assert!(ended.success(), "{log}");
    }
    let genesis = read(&town.home(0).join("genesis.json"));
    for person in all.clone() {
        assert_eq!(read(&town.home(person).join("genesis.json")), genesis);
    }
    // The transcript is enough for anybody else.
    town.run(
        0,
        "quorate genesis new --ceremony key/transcript.bin --out again.json",
    );
    assert_eq!(read(&town.home(0).join("again.json")), genesis);

    let [start] = &commands("Everybody starts")[..] else {
        panic!("one command starts a validator");
    };
    let validators: Vec<Child> = all
        .clone()
        .map(|person| town.start(person, start, "validator.log"))
        .collect();
    town.running = validators;
    let [ready, pay] = &commands("Ada pays")[..] else {
        panic!("she looks, and pays");
    };
    let since = Instant::now();
    while !town.start(0, ready, "log").wait().unwrap().success() {
        let log = read(&town.home(0).join("validator.log"));
        assert!(since.elapsed() < PATIENCE, "not ready\n{log}");
        std::thread::sleep(Duration::from_millis(300));
    }
    town.run(0, &pay.replace("OTHER", &town.identity(1)));
    assert!(read(&town.home(0).join("log")).contains("2500000 atoms"));

    let typed = PEOPLE.len() * [enrol, make, start].len() + [invite, ready, pay].len();
    assert!(typed <= COMMANDS_MOST);
    let said = format!("type {typed} commands in all");
    assert!(PAGE.contains(&said), "the page says how many: {said}");
}
