//! Somebody who has the beacon's key, and no genesis file, gets and verifies files.

use std::path::PathBuf;
use std::process::Stdio;

use quorate_beacon::{Beacon, CryptoVerifier, Founding};
use quorate_console::beacon::read_network;
use quorate_files::genesis_file;
use quorate_types::{Certificate, ChainId, Decode, Encode, EpochProof, ShardId};
use serde_json::Value;

use crate::committee::{Committee, finished, quorate};

#[derive(Clone)]
pub(crate) struct Pinned {
    network: String,
    key: String,
    /// A key of the network that is not the beacon's.
    shards_key: String,
    at_beacon: String,
    at_shard: String,
    directory: PathBuf,
}

impl Pinned {
    /// `asked` is the validator of either chain that is asked.
    pub(crate) fn of(beacon: &Committee, shard: &Committee, asked: usize) -> Self {
        let network = read_network(beacon.path("genesis.json").as_ref()).unwrap();
        let first = network.shard(ShardId(1)).unwrap();
        Self {
            network: network.id().to_hex(),
            shards_key: first.group_key.to_hex(),
            key: network.beacon.unwrap().group_key.to_hex(),
            at_beacon: beacon.public(asked),
            at_shard: shard.public(asked),
            directory: shard.path(""),
        }
    }

    /// Validators of the shard have no word of the beacon to hand out.
    pub(crate) fn in_the_first_term(&self) {
        let file = self.path("pinned-first.proof");
        let get = ["proof", "get", "finality", "--out", &file];
        self.refuses(&get, 2, "add --beacon URL");
        self.refuses(
            &[&get[..], &["--endpoint", &self.at_beacon]].concat(),
            2,
            "a validator of a shard",
        );
        let get = [&get[..], &["--beacon", &self.at_beacon]].concat();
        for mistaken in self.mistaken() {
            mistaken.refuses(&get, 5, "does not verify");
        }
        assert_eq!(self.shown(&get)["shard"], 1);
        assert_eq!(self.shown(&["proof", "verify", &file])["shard"], 1);

        let file = self.keep("pinned-first.json", &self.at_shard);
        self.refuses(
            &["certificate", "verify", &file],
            5,
            "no word of the beacon",
        );
        let file = self.keep("pinned-beacon.json", &self.at_beacon);
        let verify = ["certificate", "verify", &file];
        assert_eq!(self.shown(&verify)["shard"], 0);
        let genesis = self.path("genesis.json");
        self.refuses(
            &[&verify[..], &["--genesis", &genesis]].concat(),
            2,
            "not both",
        );
        let mut usual = quorate(&verify);
        usual.args(["--chain", &self.network, "--beacon-key", &self.key]);
        let shown = usual
            .env("QUORATE_GENESIS", genesis)
            .stdout(Stdio::piped())
            .output()
            .unwrap();
        assert!(
            String::from_utf8_lossy(&shown.stdout).contains("(the beacon) is final"),
            "{shown:?}"
        );
        for mistaken in self.mistaken() {
            mistaken.refuses(&verify, 5, "does not verify");
        }
    }

    /// Now they have.
    pub(crate) fn in_a_later_term(&self) {
        let proof = self.path("pinned-later.proof");
        let get = ["proof", "get", "finality", "--out", &proof];
        let certificate = self.keep("pinned-later.json", &self.at_shard);
        let verify = ["certificate", "verify", &certificate];
        for mistaken in self.mistaken() {
            mistaken.refuses(&get, 5, "compare --beacon-key and --chain");
            mistaken.refuses(&verify, 5, "does not verify");
        }
        let stale = finished(&[&verify[..], &["--group-key", &self.shards_key]].concat());
        let story = String::from_utf8_lossy(&stale.stderr);
        assert!(story.contains("has a key of its own"), "{story}");
        assert_eq!(self.shown(&get)["trusted"], "the command line");
        let shown = self.shown(&[&verify[..], &["--anchor", &self.at_beacon]].concat());
        assert_eq!(shown["shard"], 1);
        assert!(shown["not_void"]["anchored_at"].is_u64(), "{shown}");

        // A good word for the key says nothing of the signature.
        let mut forged = read(&certificate);
        let first = self.path("pinned-first.json");
        forged["signature"] = read(&first)["signature"].take();
        std::fs::write(&certificate, forged.to_string()).unwrap();
        self.refuses(&verify, 5, "does not verify");

        let word = forged["vouched"].as_str().unwrap().to_owned();
        for (damaged, says) in [(&word[2..], "no word of a beacon"), ("?", "hexadecimal")] {
            forged["vouched"] = damaged.into();
            std::fs::write(&certificate, forged.to_string()).unwrap();
            self.refuses(&verify, 3, says);
        }
    }

    /// A certificate of the shard's first committee is void, though the beacon has vouched for its key.
    pub(crate) async fn after_a_loss(&self, beacon: &Committee, void: &str) {
        let genesis = genesis_file::read(&beacon.path("genesis.json")).unwrap();
        let founded = Beacon::new(Founding::of(&genesis).unwrap(), &CryptoVerifier).unwrap();
        let first = Certificate::from_bytes(&beacon.certificates(0, 1).await[&1]).unwrap();
        let word = EpochProof::new(founded.record(), &first, ShardId(1)).unwrap();
        let mut vouched = read(void);
        vouched["vouched"] = hex::encode(word.to_bytes()).into();
        let file = self.path("pinned-void.json");
        std::fs::write(&file, vouched.to_string()).unwrap();
        let verify = ["certificate", "verify", &file];
        assert_eq!(self.shown(&verify)["shard"], 1);
        self.refuses(&[&verify[..], &["--losses"]].concat(), 23, "is void");
    }

    /// Those who have pinned another key, or another network.
    fn mistaken(&self) -> [Self; 2] {
        let (key, network) = (self.shards_key.clone(), ChainId([7; 32]).to_hex());
        [
            Self {
                key,
                ..self.clone()
            },
            Self {
                network,
                ..self.clone()
            },
        ]
    }

    fn path(&self, name: &str) -> String {
        self.directory.join(name).display().to_string()
    }

    /// Writes a validator's newest certificate to a file.
    fn keep(&self, name: &str, endpoint: &str) -> String {
        let shown = finished(&["--json", "--endpoint", endpoint, "certificate", "show"]);
        assert!(shown.status.success(), "{shown:?}");
        std::fs::write(self.path(name), shown.stdout).unwrap();
        self.path(name)
    }

    /// Runs a command at the shard, unless it names an endpoint. Gives its output, and what it has told.
    fn run(&self, command: &[&str], code: i32) -> (Vec<u8>, String) {
        let at = ["--json", "--endpoint", &self.at_shard];
        let pin = ["--chain", &self.network, "--beacon-key", &self.key];
        let output = finished(&[&at[..], command, &pin].concat());
        let story = String::from_utf8_lossy(&output.stderr).into_owned();
        assert_eq!(output.status.code(), Some(code), "{command:?}: {story}");
        (output.stdout, story)
    }

    fn shown(&self, command: &[&str]) -> Value {
        serde_json::from_slice(&self.run(command, 0).0).unwrap()
    }

    fn refuses(&self, command: &[&str], code: i32, says: &str) {
        let (_, story) = self.run(command, code);
        assert!(story.contains(says), "{command:?}: {story}");
    }
}

fn read(file: &str) -> Value {
    serde_json::from_slice(&std::fs::read(file).unwrap()).unwrap()
}
