//! A running chain goes from one committee to the next, as operators do it: a resharing by files, and `quorate epoch`.

use std::path::{Path, PathBuf};
use std::process::Stdio;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use quorate_files::config::{Config, Peer};
use quorate_files::genesis_file;
use quorate_rpc::ledger::v1::GetServiceInfoRequest;
use quorate_rpc::ledger::v1::ledger_service_client::LedgerServiceClient;

use crate::committee::{Committee, ended, finished, quorate, slow, until};
use crate::feeder::Feeder;
use crate::forger::forger;
use crate::handover::{CHEAP, newcomer, reshare, run, seat, seats};

const ALL: [usize; 4] = [0, 1, 2, 3];
/// Who leaves, and in whose place the newcomer sits.
const LEAVER: usize = 3;
/// Directories of the next committee's members, in order of index.
const NEXT: [&str; 4] = ["validator-0", "validator-1", "validator-2", "newcomer"];
/// Erases the share that a member of the first committee has of the key.
fn erase(committee: &Committee, index: usize) -> std::process::Output {
    let share = format!("validator-{index}/key/share.json");
    let erase = ["ceremony", "reshare", "erase", "--share-keystore", &share];
    quorate(&[&erase[..], &["--transcript", "next.bin"]].concat())
        .current_dir(committee.path(""))
        .stderr(Stdio::piped())
        .output()
        .unwrap()
}

/// Runs a validator that must not start, and gives its last words.
fn refused(committee: &Committee, index: usize) -> String {
    let config = committee.config(index).display().to_string();
    let ran = finished(&["run", "--config", &config]);
    let story = String::from_utf8(ran.stderr).unwrap();
    assert_eq!(ran.status.code(), Some(9), "{story}");
    story
}

/// Members go on after the old shares are erased, though their configurations still name these; and whatever is wrong with the file
/// that says who sits, what the message says to do helps.
async fn restart_without_old_shares(committee: &mut Committee, after: u64) {
    let reminds = |committee: &Committee| {
        doctor(committee, "validator-0/validator.toml").contains("has served, and still opens")
    };
    assert!(reminds(committee));
    for index in ALL {
        let erased = erase(committee, index);
        let story = String::from_utf8_lossy(&erased.stderr);
        assert!(erased.status.success(), "{index}: {story}");
    }
    assert!(!reminds(committee));
    committee.kill(2);
    let term = committee.path("validator-2/data/term");
    let genesis = committee.path("genesis.json");
    let right = std::fs::read(&genesis).unwrap();
    let mut other = genesis_file::read(&genesis).unwrap();
    let chain = other.chain_id().to_hex();
    other.name = "devnat".into();
    std::fs::write(&genesis, genesis_file::to_text(&other)).unwrap();
    let story = refused(committee, 2);
    for id in [&chain, &other.chain_id().to_hex()] {
        assert!(story.contains(id), "{id} is missing in {story}");
    }
    assert!(story.contains("correct `genesis`"), "{story}");
    std::fs::write(&genesis, right).unwrap();

    std::fs::write(&term, "damaged").unwrap();
    let story = refused(committee, 2);
    assert!(story.contains("move it away"), "{story}");
    std::fs::remove_file(&term).unwrap();
    committee.run(2);
    committee.reach(&[2], after + 40).await;

    // The next turn is being prepared, and nothing in the configuration names the present share any more.
    committee.kill(2);
    let path = committee.config(2);
    let mut config = Config::read(&path).unwrap();
    config.next_share_keystore = None;
    std::fs::write(&path, config.to_toml()).unwrap();
    committee.run(2);
    committee.reach(&[2], after + 60).await;
}

/// Writes the newcomer's configuration, and tells the others of it and of their next shares. Validators read it when the term
/// ends.
fn configure(committee: &Committee, newcomer: &Config, peer: &Peer) {
    let path = committee.path("newcomer/validator.toml");
    std::fs::write(path, newcomer.to_toml()).unwrap();
    for index in ALL {
        let path = committee.config(index);
        let mut config = Config::read(&path).unwrap();
        config.peers.push(peer.clone());
        if index != LEAVER {
            let share = committee.path(&format!("validator-{index}/next/key/share.json"));
            config.next_share_keystore = Some(share);
        }
        std::fs::write(path, config.to_toml()).unwrap();
    }
}

/// What the doctor says of a configuration.
fn doctor(committee: &Committee, config: &str) -> String {
    let config = committee.path(config);
    let doctor = finished(&["doctor", "--config", config.to_str().unwrap()]);
    String::from_utf8(doctor.stdout).unwrap()
}

/// A member that has not named its new share is told where that is, and not that it is lost.
fn forget_the_next_share(committee: &Committee) {
    let mut config = Config::read(&committee.config(0)).unwrap();
    config.next_share_keystore = None;
    // Its own data directory knows the share that it runs with.
    config.data_dir = committee.path("validator-3/data");
    std::fs::write(committee.path("forgot.toml"), config.to_toml()).unwrap();
    let said = doctor(committee, "forgot.toml");
    let share = committee.path("validator-0/next/key/share.json");
    let advice = format!("its share is {}. Name that", share.display());
    assert!(said.contains(&advice), "{said}");
}

/// The doctor tells nobody to replace a share of the next committee.
fn look_at_next_shares(committee: &Committee) {
    let mut early = Config::read(&committee.config(0)).unwrap();
    early.share_keystore = early.next_share_keystore.take().unwrap();
    early.data_dir = "elsewhere".into();
    std::fs::write(committee.path("early.toml"), early.to_toml()).unwrap();
    for (config, verdict, says) in [
        (
            "newcomer/validator.toml",
            "warn",
            "committee of epoch 0 yet",
        ),
        ("early.toml", "FAIL", "is for a later committee"),
    ] {
        let said = doctor(committee, config);
        let is_it = |line: &str| line.starts_with(verdict) && line.contains(says);
        assert!(said.lines().any(is_it), "{said}");
    }
}

/// `epoch seat` signs nothing for a validator that could not go on.
fn sign_in_vain(committee: &Committee, newcomer: &Peer) {
    let share = "validator-0/next/key/share.json";
    let refuses_to = |epoch: &str, out: &str, reason: &str, spoil: &dyn Fn(&mut Config)| {
        let mut config = Config::read(&committee.config(0)).unwrap();
        spoil(&mut config);
        std::fs::write(committee.path("spoilt.toml"), config.to_toml()).unwrap();
        let refused = quorate(&[
            "epoch",
            "seat",
            "--epoch",
            epoch,
            "--transcript",
            "next.bin",
        ])
        .args(["--genesis", "genesis.json", "--config", "spoilt.toml"])
        .args(["--share-keystore", share, "--out", out])
        .args(["--passphrase-file", "passphrase"])
        .current_dir(committee.path(""))
        .output()
        .unwrap();
        let story = String::from_utf8_lossy(&refused.stderr);
        assert_eq!(refused.status.code(), Some(3), "{reason}: {story}");
        assert!(story.contains(reason), "{story}");
        assert_eq!(story.contains("no epoch after 0"), epoch == "2", "{story}");
        assert!(!committee.path("word.json").exists());
        assert!(!quorate_files::seat::is_taken(&committee.path(share)));
        story.into_owned()
    };
    let consent = format!("./{share}.seat");
    for epoch in ["1", "2"] {
        let story = refuses_to(epoch, &consent, "another --out", &|_| {});
        assert!(!story.contains("runs 0.1.0"), "{story}");
    }
    let story = refuses_to("1", &consent, "another --out", &|config| {
        config.data_dir = unlocked(committee, &config.data_dir);
    });
    for said in [story, doctor(committee, "spoilt.toml")] {
        assert!(said.contains("runs 0.1.0"), "{said}");
    }
    let refuses = |reason: &str, spoil: &dyn Fn(&mut Config)| {
        refuses_to("1", "word.json", reason, spoil);
    };
    refuses("next_share_keystore = ", &|config| {
        config.next_share_keystore = None
    });
    refuses(&newcomer.identity.to_hex(), &|config| {
        config.peers.retain(|peer| peer != newcomer)
    });
    refuses("not that of member 0", &|config| {
        config.identity_keystore = committee.path("validator-1/identity.json");
    });
    refuses("misspelt.json", &|config| {
        config.next_share_keystore = Some("misspelt.json".into());
    });
    refuses("--lost-disk", &|config| {
        config.data_dir = "elsewhere".into()
    });
    refuses("another chain", &|config| {
        let mut other = genesis_file::read(&config.genesis).unwrap();
        other.name = "devnat".into();
        config.genesis = committee.path("other.json");
        genesis_file::write_new(&other, &config.genesis).unwrap();
    });
    refuses("another passphrase", &|config| {
        std::fs::create_dir(committee.path("other")).unwrap();
        run(
            committee,
            &[&["keys", "new", "--out", "other"][..], &CHEAP].concat(),
        );
        let change = ["keys", "passphrase", "other/identity.json"];
        run(
            committee,
            &[&change[..], &["--new-passphrase-file", "other/passphrase"]].concat(),
        );
        config.identity_keystore = committee.path("other/identity.json");
    });
}

/// A data directory as it is while 0.1.0 runs on it: the tables are locked, and it is not.
fn unlocked(committee: &Committee, data: &Path) -> PathBuf {
    let links = committee.path("unlocked");
    std::fs::create_dir(&links).unwrap();
    for file in std::fs::read_dir(data).unwrap().map(Result::unwrap) {
        std::os::unix::fs::symlink(file.path(), links.join(file.file_name())).unwrap();
    }
    links
}

/// Nor does it sign for a term that has begun, or with a share that has served.
fn sign_too_late(committee: &Committee) {
    for (epoch, reason) in [("1", "in epoch 1 already"), ("2", "has served")] {
        let refused = quorate(&["epoch", "seat", "--epoch", epoch, "--out", "word.json"])
            .args(["--genesis", "../genesis.json", "--config", "validator.toml"])
            .args(["--transcript", "key/transcript.bin"])
            .args(["--share-keystore", "key/share.json"])
            .args(["--passphrase-file", "../passphrase"])
            .current_dir(committee.path("validator-0"))
            .output()
            .unwrap();
        let story = String::from_utf8_lossy(&refused.stderr);
        assert_eq!(refused.status.code(), Some(3), "{story}");
        assert!(story.contains(reason), "{story}");
    }
}

/// `epoch next` says why a committee cannot be named.
fn name_in_vain(committee: &Committee, newcomer: &Peer) {
    let genesis = genesis_file::read(&committee.path("genesis.json")).unwrap();
    let [one, two] = [1, 2].map(|index| genesis.members[index].identity.to_hex());
    let joins = newcomer.identity.to_hex();
    let stranger = genesis.allocations[0].owner.to_hex();
    let two_for_two = [
        "--leave", &one, "--leave", &two, "--join", &joins, "--join", &stranger,
    ];
    let (member, endpoint) = ("validator-0/identity.json", committee.public(0));
    for (by, change, reason) in [
        (member, &["--leave", &one][..], "has 4 at least"),
        (member, &two_for_two, "one at a time"),
        ("newcomer/identity.json", &[], "only members say"),
    ] {
        let more = [&["--endpoint", &endpoint], change].concat();
        next_is_refused(committee, by, &more, (10, reason));
    }
}

/// `epoch next` by the identity in this file ends with this code, for this reason.
fn next_is_refused(committee: &Committee, by: &str, more: &[&str], (code, reason): (i32, &str)) {
    let refused = quorate(&["epoch", "next", "--identity-keystore", by])
        .args(["--passphrase-file", "passphrase"])
        .args(more)
        .current_dir(committee.path(""))
        .output()
        .unwrap();
    let story = String::from_utf8_lossy(&refused.stderr);
    assert_eq!(refused.status.code(), Some(code), "{story}");
    assert!(story.contains(reason), "{story}");
}

/// `epoch next` seats nobody whom the endpoint passes off as a member.
fn name_at_a_liar(committee: &Committee, newcomer: &Peer) {
    let genesis = genesis_file::read(&committee.path("genesis.json")).unwrap();
    let [member, stranger] =
        [genesis.members[3].identity, newcomer.identity].map(|it| it.0.to_vec());
    let url = forger(committee.listen(0).public, member, stranger);
    let more = ["--endpoint", &url, "--genesis", "genesis.json"];
    let refusal = (5, "another committee than it proves");
    next_is_refused(committee, "validator-0/identity.json", &more, refusal);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_chain_goes_on_with_another_committee() {
    let mut committee = Committee::start_paced(slow);
    let feeder = Feeder::start(&committee, 0);
    committee.reach(&ALL, 5).await;

    let (newcomer, peer) = newcomer(&committee, LEAVER);
    name_in_vain(&committee, &peer);
    name_at_a_liar(&committee, &peer);
    let mut addresses: Vec<String> = (0..3)
        .map(|index| committee.listen(index).peer.to_string())
        .collect();
    addresses.push(peer.address.clone());
    reshare(&committee, &NEXT, &addresses);
    configure(&committee, &newcomer, &peer);
    look_at_next_shares(&committee);
    sign_in_vain(&committee, &peer);
    let seats = seats(&committee, &NEXT);
    let early = erase(&committee, 0);
    let story = String::from_utf8_lossy(&early.stderr);
    assert_eq!(early.status.code(), Some(3), "{story}");
    assert!(story.contains("a validator sits with"), "{story}");

    // Who is down when the term ends finds its way to the next one.
    committee.kill(1);
    let config = committee.path("newcomer/validator.toml");
    let hasty = finished(&["run", "--config", config.to_str().unwrap()]);
    let story = String::from_utf8(hasty.stderr).unwrap();
    assert!(story.contains("starts with --stand-by"), "{story}");
    let mut child = quorate(&["run", "--stand-by", "--exit-with-parent", "--config"])
        .arg(&config)
        .stdin(Stdio::piped())
        .stderr(std::fs::File::create(committee.path("newcomer/log.txt")).unwrap())
        .spawn()
        .unwrap();

    let endpoint = committee.public(0);
    let next = [
        "--genesis",
        "genesis.json",
        "--transcript",
        "next.bin",
        "--epoch",
        "1",
    ];
    let turn = ["epoch", "turn", "--endpoint", &endpoint];
    let few: Vec<&str> = seats[..4].iter().map(String::as_str).collect();
    let all: Vec<&str> = seats.iter().map(String::as_str).collect();
    let too_few = quorate(&[&turn[..], &next, &few].concat())
        .current_dir(committee.path(""))
        .output()
        .unwrap();
    assert_eq!(too_few.status.code(), Some(11));
    let mut earlier = next;
    earlier[3] = "validator-0/key/transcript.bin";
    let mistaken = quorate(&[&turn[..], &earlier, &all].concat())
        .current_dir(committee.path(""))
        .output()
        .unwrap();
    for (ran, is_told) in [(too_few, false), (mistaken, true)] {
        let story = String::from_utf8(ran.stderr).unwrap();
        assert_eq!(story.contains("with the --transcript"), is_told, "{story}");
    }
    // One has signed with a program that knows the first rules alone, and the chain lives under later ones.
    seat(&committee, NEXT[1], &["--rules", "1"]);
    let too_old = quorate(&[&turn[..], &next, &all].concat())
        .current_dir(committee.path(""))
        .output()
        .unwrap();
    let story = String::from_utf8(too_old.stderr).unwrap();
    assert_eq!(too_old.status.code(), Some(11), "{story}");
    assert!(story.contains("members 1 have not signed"), "{story}");
    seat(&committee, NEXT[1], &[]);
    let turned = run(&committee, &[&turn[..], &next, &all].concat());
    let after = turned["after_height"].as_u64().unwrap();
    assert_eq!(
        ended(committee.take(LEAVER)).await,
        Some(0),
        "{}",
        committee.log(LEAVER)
    );

    let paid = feeder.certified();
    until(
        "payments under the next committee",
        || committee.log(0),
        async || feeder.certified() > paid,
    )
    .await;
    let turn = "the next committee goes on above this height";
    assert_eq!(committee.log(0).matches(turn).count(), 1);
    committee.run(1);
    committee.reach(&[0, 1, 2], after + 20).await;
    let there = LedgerServiceClient::new(
        crate::committee::connect(format!("http://{}", newcomer.listen.public))
            .await
            .unwrap(),
    );
    until(
        "the newcomer",
        || std::fs::read_to_string(committee.path("newcomer/log.txt")).unwrap(),
        async || {
            let mut there = there.clone();
            let info = there.get_service_info(GetServiceInfoRequest {});
            let info = info.await.ok().and_then(|answer| answer.into_inner().info);
            info.and_then(|info| info.head_height) > Some(after + 20)
        },
    )
    .await;

    let genesis = committee.path("genesis.json");
    let genesis = genesis.to_str().unwrap();
    for index in 0..3 {
        let endpoint = committee.public(index);
        let trust = ["--endpoint", &endpoint, "--genesis", genesis];
        let status = run(&committee, &[&["epoch", "status"][..], &trust].concat());
        assert_eq!(
            (&status["epoch"], &status["after_height"]),
            (&1.into(), &after.into())
        );
        let members = status["members"].as_array().unwrap();
        assert_eq!(members[LEAVER], peer.identity.to_hex());
        // One key verifies both committees' heights. Who was down may have joined at a newer one, and lack these.
        for height in [after, after + 1].into_iter().filter(|_| index != 1) {
            let height = height.to_string();
            let show = ["certificate", "show", "--height", &height];
            let shown = finished(&[&show[..], &trust].concat());
            assert!(
                shown.status.success(),
                "{}\n{}",
                String::from_utf8_lossy(&shown.stderr),
                committee.log(index)
            );
        }
    }
    // An honest validator is not blamed for the genesis file of another chain.
    let mut foreign = genesis_file::read(genesis.as_ref()).unwrap();
    foreign.name.push('2');
    let file = committee.path("foreign.json");
    genesis_file::write_new(&foreign, &file).unwrap();
    let (endpoint, file) = (committee.public(0), file.to_str().unwrap());
    let refused = finished(&[
        "epoch",
        "status",
        "--endpoint",
        &endpoint,
        "--genesis",
        file,
    ]);
    let story = String::from_utf8_lossy(&refused.stderr);
    assert!(story.contains("of different chains"), "{story}");
    let (one, other) = (
        committee.certificates(0, after + 20).await,
        committee.certificates(2, after + 20).await,
    );
    assert!(one == other, "two histories");

    sign_too_late(&committee);
    forget_the_next_share(&committee);
    restart_without_old_shares(&mut committee, after).await;

    // What both committees left behind is one chain.
    let stopped = committee.take(0);
    let pid = Pid::from_raw(stopped.id().try_into().unwrap());
    kill(pid, Signal::SIGTERM).unwrap();
    ended(stopped).await;
    let config = committee.config(0).display().to_string();
    for work in ["verify", "prune"] {
        let done = finished(&["db", work, "--config", &config]);
        let story = String::from_utf8_lossy(&done.stderr);
        assert!(done.status.success(), "{work}: {story}");
    }
    child.kill().unwrap();
    child.wait().unwrap();
}
