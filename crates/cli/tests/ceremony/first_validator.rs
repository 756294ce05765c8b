//! docs/first-validator.md, done by four people on one machine: each of its commands as it stands there, but for names,
//! addresses and keys. Then a fifth takes the place of one, by the commands of docs/committees.md.

use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use quorate_node::net::free_address;
use serde_json::Value;
use tempfile::TempDir;

const PAGE: &str = include_str!("../../../../docs/first-validator.md");
const COMMITTEES: &str = include_str!("../../../../docs/committees.md");
const PEOPLE: [&str; 5] = ["ada", "bo", "cy", "di", "eve"];
/// Who comes later; those before her are the first four.
const EVE: usize = 4;
/// All that the four may have to type.
const COMMANDS_MOST: usize = 16;
/// Whose key stores are as hard to open as anybody's: he sits in both terms, and opens them least often.
const CY: usize = 2;
/// Commands that make key stores. All but Cy spare the test that time.
const SEALING: [&str; 3] = ["ceremony enrol", "ceremony run", "config join"];
/// How long anything may take on a busy machine.
const PATIENCE: Duration = Duration::from_secs(240);

/// The commands under a heading.
fn commands(heading: &str) -> Vec<String> {
    commands_of(PAGE, heading)
}

fn commands_of(page: &str, heading: &str) -> Vec<String> {
    let part = page.split("\n## ").find(|part| part.starts_with(heading));
    let part = part.unwrap_or_else(|| panic!("the page has no part \"{heading}\""));
    let code = part.split("```\n").skip(1).step_by(2);
    let lines = code.flat_map(|code| {
        code.replace("\\\n", " ")
            .lines()
            .map(|line| line.trim().to_owned())
            .filter(|line| !line.is_empty())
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
            .replace(
                "ada.example.net:7100",
                &format!("127.0.0.1:{}", self.ports[0] - 2),
            )
            .replace("eve.example.net", "ada.example.net")
            .replace("ada.example.net:7102", &format!("127.0.0.1:{port}"));
        let line = line
            .strip_prefix("quorate ")
            .expect("a command of the program");
        let is_cheap = person != CY && SEALING.iter().any(|command| line.starts_with(command));
        // A test that is killed drops no `Town`.
        let is_validator = line.split_whitespace().next() == Some("run");
        let log = std::fs::File::create(self.home(person).join(log)).unwrap();
        Command::new(env!("CARGO_BIN_EXE_quorate"))
            .args(line.split_whitespace())
            .args(is_cheap.then_some("--scrypt-log2=8"))
            .args(is_validator.then_some("--exit-with-parent"))
            .current_dir(self.home(person))
            .env_clear()
            .env("QUORATE_ENDPOINT", format!("http://127.0.0.1:{}", port - 2))
            .stdin(if is_validator {
                Stdio::piped()
            } else {
                Stdio::null()
            })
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

    /// Waits until this person's validator is ready.
    fn until_ready(&self, person: usize, ready: &str) {
        let since = Instant::now();
        while !self.start(person, ready, "log").wait().unwrap().success() {
            let log = read(&self.home(person).join("validator.log"));
            assert!(since.elapsed() < PATIENCE, "not ready\n{log}");
            std::thread::sleep(Duration::from_millis(300));
        }
    }

    /// Waits for a line of this person's validator.
    fn until_logged(&self, person: usize, line: &str) {
        let since = Instant::now();
        let log = || read(&self.home(person).join("validator.log"));
        while !log().contains(line) {
            assert!(since.elapsed() < PATIENCE, "no \"{line}\"\n{}", log());
            std::thread::sleep(Duration::from_millis(100));
        }
    }

    /// Waits until this person's validator has lost its seat, and ends by itself.
    fn until_gone(&mut self, person: usize) {
        self.until_logged(person, "not in the committee any more");
        // `wait` would close it, and so end the validator.
        let _input = self.running[person].stdin.take();
        assert!(self.running[person].wait().unwrap().success());
    }

    /// Eve gets the genesis file, and the seat of Di. She is away while the committee turns.
    fn seat_eve(&mut self) {
        let [configure, start, name, ..] = &commands_of(COMMITTEES, "Another committee")[..] else {
            panic!("she is configured, starts, and is named");
        };
        let genesis = |person| self.home(person).join("genesis.json");
        std::fs::copy(genesis(0), genesis(EVE)).unwrap();
        self.run(EVE, configure);
        let told = read(&self.home(EVE).join("log"));
        let (_, eve) = told.rsplit_once("quorate epoch next --join ").unwrap();
        let validator = self.start(EVE, start, "validator.log");
        self.running.push(validator);
        let name = name.replacen("IDENTITY", eve.trim(), 1);
        let name = name.replace("IDENTITY", &self.identity(3));
        // Bo is of another mind at first.
        self.run(1, "quorate epoch next");
        for person in 0..3 {
            if person == 2 {
                // Without Bo the next committee has no quorum, and he has made a slip.
                let file = self.home(1).join("validator.toml");
                std::fs::write(&file, format!("slip = 1\n{}", read(&file))).unwrap();
                self.until_logged(EVE, "enrolled for the next committee");
                self.running[EVE].kill().unwrap();
                self.running[EVE].wait().unwrap();
            }
            self.run(person, &name);
            let told = read(&self.home(person).join("log"));
            assert_eq!(told.contains("named other seats"), person == 0, "{told}");
        }
        self.until_gone(3);
        self.until_logged(1, "going on with the one before");
        self.running[EVE] = self.start(EVE, start, "validator.log");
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
    let all = 0..EVE;
    let [enrol] = &commands("Everybody enrols")[..] else {
        panic!("one command enrols");
    };
    let payees: Vec<String> = (all.clone())
        .map(|person| {
            town.run(person, enrol);
            let told = read(&town.home(person).join("log"));
            let payee = told.lines().find_map(|line| line.strip_prefix("payee "));
            payee.expect("enrolling shows it").trim().to_owned()
        })
        .collect();
    for person in all.clone().skip(1) {
        let file = format!("{}.json", PEOPLE[person]);
        let enrolment = town.home(person).join("enrolment.json");
        std::fs::copy(enrolment, town.home(0).join(file)).unwrap();
    }
    let [invite] = &commands("Ada invites")[..] else {
        panic!("one command invites");
    };
    town.run(0, &invite.replace("PAYEE", &payees[0]));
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
    town.until_ready(0, ready);
    town.run(0, &pay.replace("OTHER", &payees[1]));
    assert!(read(&town.home(0).join("log")).contains("2500000 atoms"));

    let typed = all.len() * [enrol, make, start].len() + [invite, ready, pay].len();
    assert!(typed <= COMMANDS_MOST);
    let said = format!("type {typed} commands in all");
    assert!(PAGE.contains(&said), "the page says how many: {said}");

    town.seat_eve();
    town.until_ready(EVE, ready);
    // Nobody has written down where she is, or she where they are.
    for person in [0, EVE] {
        town.start(person, "quorate doctor", "log").wait().unwrap();
        let said = read(&town.home(person).join("log"));
        let is_known = said.contains("the validator runs") && !said.contains("has no address");
        assert!(is_known, "{said}");
    }
    for (person, says) in [
        (3, "goes on without this validator"),
        (0, "take it out of `peers`"),
    ] {
        town.start(person, "quorate doctor", "log").wait().unwrap();
        let said = read(&town.home(person).join("log"));
        assert!(
            said.contains(says) && !said.contains("FAIL  share"),
            "{said}"
        );
    }
    // The turn has erased their first shares, which the ceremony's keys would give back.
    let erase = "quorate ceremony erase --dir key";
    let warns = || {
        town.start(0, "quorate doctor", "log").wait().unwrap();
        read(&town.home(0).join("log")).contains("gives it back")
    };
    assert!(warns());
    let key_of = |person| town.home(person).join("encryption.json");
    let own = read(&key_of(0));
    std::fs::write(key_of(0), read(&key_of(2))).unwrap();
    assert_eq!(town.start(0, erase, "log").wait().unwrap().code(), Some(3));
    assert!(read(&town.home(0).join("log")).contains("not the key that gave"));
    std::fs::write(key_of(0), own).unwrap();
    for person in [0, 3] {
        town.run(person, erase);
        let said = read(&town.home(person).join("log"));
        assert!(said.contains("is destroyed"), "{said}");
    }
    assert!(!warns());
    // Without a share Di still tells who sits, as whoever leaves does.
    town.running[3] = town.start(3, start, "validator.log");
    town.until_gone(3);
}
