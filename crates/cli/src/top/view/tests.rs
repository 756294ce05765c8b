use std::time::Duration;

use quorate_rpc::admin::v1::{ConnectionState, PeerStatus};
use quorate_rpc::common::v1::ServiceInfo;

use super::*;

/// What a member of a committee of four says.
fn says(validator: u32, height: u64, lost: Option<u32>) -> GetStatusResponse {
    let peers = (0..4).filter(|peer| *peer != validator).map(|peer| {
        let mut status = PeerStatus {
            validator: Some(peer),
            ..PeerStatus::default()
        };
        status.set_state(ConnectionState::Connected);
        if lost == Some(peer) {
            status.set_state(ConnectionState::Disconnected);
            status.last_error = "Connection refused".into();
        }
        status
    });
    GetStatusResponse {
        info: Some(ServiceInfo {
            chain_name: "devnet".into(),
            chain_id: vec![0xab; 32].into(),
            build_version: "0.1.0".into(),
            ..ServiceInfo::default()
        }),
        validator: Some(validator),
        certified_height: Some(height),
        transactions_total: Some(height * 10),
        peers: peers.collect(),
        ..GetStatusResponse::default()
    }
}

fn shown(network: &Network, now: Instant, columns: usize, rows: usize) -> Vec<String> {
    let lines = draw(network, now, columns, rows);
    assert_eq!(lines.len(), rows);
    let trimmed = |line: &Line| {
        let text = line.text();
        assert_eq!(text.chars().count(), columns, "{text}");
        text.trim_end().to_owned()
    };
    lines.iter().map(trimmed).collect()
}

fn line_with<'a>(lines: &'a [String], text: &str) -> &'a str {
    let found = lines.iter().find(|line| line.contains(text));
    found.unwrap_or_else(|| panic!("{text} is missing in\n{}", lines.join("\n")))
}

#[test]
fn a_validator_is_behind_those_of_its_own_chain_alone() {
    let mut network = Network::new(["ada", "bo", "cy"].map(String::from).into_iter());
    let now = Instant::now();
    network.tell(0, now, Err(Absence::Joins("asks".into())));
    assert_eq!(shown(&network, now, 120, 20)[0], " 0 of 3 ready");
    for (place, (chain, height)) in [(1, 9_000), (2, 70), (2, 63)].into_iter().enumerate() {
        let mut status = says(0, height, None);
        status.info.as_mut().unwrap().chain_id = vec![chain; 32].into();
        network.tell(place, now, Ok(status));
    }
    let lines = shown(&network, now, 120, 20);
    assert_eq!(lines[0], " 2 chains  3 of 3 ready");
    let behind = lines[2..5].iter().map(|row| row.split_whitespace().nth(4));
    assert!(behind.eq(["0", "0", "7"].map(Some)), "{lines:#?}");
}

#[test]
fn the_heading_has_the_epoch_of_those_who_go_on() {
    let mut network = Network::new(["ada", "bo"].map(String::from).into_iter());
    let now = Instant::now();
    network.tell(0, now, Ok(says(0, 5, None)));
    let mut turned = says(1, 90, None);
    turned.info.as_mut().unwrap().epoch = Some(3);
    network.tell(1, now, Ok(turned));
    line_with(&shown(&network, now, 120, 20), "epoch 3");
}

#[test]
fn a_killed_validator_is_seen_by_whoever_watches() {
    let mut network = Network::new((0..4).map(|name| format!("validator-{name}")));
    let began = Instant::now();
    let at = |seconds| began + Duration::from_secs(seconds);
    let lines = shown(&network, began, 120, 20);
    assert_eq!(lines[0], " nobody has answered yet");
    for second in 0..10 {
        for member in 0..4 {
            let answer = says(member, 1_000 + second * 8, None);
            network.tell(usize::try_from(member).unwrap(), at(second), Ok(answer));
        }
    }
    let lines = shown(&network, at(10), 120, 20);
    assert_eq!(
        lines[0],
        " devnet abababababab  shard 0  epoch 0  4 of 4 ready  height 1,072"
    );
    let row = line_with(&lines, "validator-2");
    for part in [
        "ready",
        "1,072",
        "  0  ",
        " 8 ",
        "█████████",
        " 80 ",
        "0.1.0",
        "●●·●",
    ] {
        assert!(row.contains(part), "{part} is missing in {row}");
    }
    line_with(&lines, "no warnings");
    let narrow = shown(&network, at(10), 80, 24);
    assert!(line_with(&narrow, "validator-2").ends_with("0.1.0    ●●·●"));

    for second in [11, 12] {
        let cause = "cannot reach it: Connection refused".into();
        network.tell(3, at(second), Err(Absence::Silent(cause)));
    }
    for member in 0..3 {
        let mut answer = says(member, 1_100, Some(3));
        if member == 0 {
            answer.waits_for = "2 of 3 peers".into();
        }
        network.tell(usize::try_from(member).unwrap(), at(12), Ok(answer));
    }
    let lines = shown(&network, at(75), 120, 20);
    assert!(lines[0].contains("2 of 4 ready"), "{}", lines[0]);
    line_with(&lines, "validator-0 waits for 2 of 3 peers");
    assert!(line_with(&lines, "validator-1").contains("●·●○"));
    line_with(&lines, "validator-3 does not answer ");
    line_with(
        &lines,
        "1:03 ago  validator-1 has lost validator 3: Connection refused",
    );
    line_with(
        &lines,
        "1:04 ago  validator-3 does not answer: cannot reach it",
    );
    let told = lines
        .iter()
        .filter(|line| line.contains("ago  validator-3 does not answer"));
    assert_eq!(told.count(), 1, "it is told once");

    network.tell(3, at(80), Ok(says(3, 1_110, None)));
    network.tell(1, at(80), Ok(says(1, 1_110, None)));
    let lines = shown(&network, at(80), 120, 20);
    line_with(&lines, "validator-3 answers again");
    line_with(&lines, "validator-1 sees validator 3 again");
    let again = lines.iter().filter(|line| line.contains("again"));
    assert_eq!(again.count(), 2, "nobody sees again whom it had not lost");
}

#[test]
fn one_that_stands_by_is_not_said_to_be_silent() {
    let (mut network, now) = (Network::new(["one".into()].into_iter()), Instant::now());
    for story in ["enrols", "enrolled", "enrolled"] {
        network.tell(0, now, Err(Absence::StandsBy(story.into())));
    }
    let lines = shown(&network, now, 120, 20);
    assert!(lines[2].contains("stands by"), "{}", lines[2]);
    network.tell(0, now, Ok(says(0, 10, None)));
    let told: Vec<&str> = network.warnings.iter().map(|told| &*told.text).collect();
    let expected = [
        "one has a seat",
        "one stands by: enrolled",
        "one stands by: enrols",
    ];
    assert_eq!(told, expected);
}

#[test]
fn one_that_joins_shows_how_far_it_is() {
    let (mut network, now) = (Network::new(["one".into()].into_iter()), Instant::now());
    for story in ["has 10%", "has 60%"] {
        network.tell(0, now, Err(Absence::Joins(story.into())));
    }
    let lines = shown(&network, now, 120, 20);
    assert!(lines[2].contains("joins: has 60%"), "{}", lines[2]);
    network.tell(0, now, Ok(says(0, 10, None)));
    let told: Vec<&str> = network.warnings.iter().map(|told| &*told.text).collect();
    assert_eq!(told, ["one has joined", "one joins by state sync"]);
}

#[test]
fn one_that_catches_up_does_not_flatten_the_others() {
    let curves = [[0.0, 0.0], [0.0, 0.0], [5.0, 10.0], [10.0, 800.0]].map(VecDeque::from);
    let most = scale(curves.iter());
    assert_eq!(curves.map(|it| curve(&it, most)), ["  ", "  ", "▄█", "██"]);
}

#[test]
fn a_beacon_is_not_called_a_shard() {
    let (mut network, now) = (Network::new(["one".into()].into_iter()), Instant::now());
    let mut answer = says(0, 10, None);
    let info = answer.info.as_mut().unwrap();
    info.set_execution(Execution::Beacon);
    network.tell(0, now, Ok(answer));
    let lines = shown(&network, now, 120, 20);
    assert!(lines[0].contains("  beacon  epoch 0"), "{}", lines[0]);
}

#[test]
fn numbers_that_change_in_a_reason_are_no_news() {
    let mut network = Network::new(["one".into()].into_iter());
    for heights in [900, 500, 200] {
        let mut answer = says(0, 10, None);
        answer.waits_for = format!("{heights} heights that others have certified");
        network.tell(0, Instant::now(), Ok(answer));
    }
    assert_eq!(network.warnings.len(), 1);
}

#[test]
fn more_members_than_lines_scroll_and_nothing_is_too_small() {
    let mut network = Network::new((0..50).map(|name| format!("validator-{name}")));
    network.scroll(7, members_in(24));
    let now = Instant::now();
    let lines = shown(&network, now, 100, 24);
    line_with(&lines, "validator-7");
    assert!(!lines.iter().any(|line| line.contains("validator-6")));
    line_with(&lines, "q end");
    network.scroll(100, members_in(24));
    let lines = shown(&network, now, 100, 24);
    line_with(&lines, "validator-34");
    line_with(&lines, "validator-49");
    // Where all fit, nothing moves.
    network.scroll(1, members_in(58));
    line_with(&shown(&network, now, 100, 58), "validator-0");
    network.scroll(-100, members_in(24));
    line_with(&shown(&network, now, 100, 24), "validator-0");
    for (width, height) in [(1, 1), (10, 3), (30, 5)] {
        shown(&network, now, width, height);
    }
}

#[test]
fn who_reads_is_not_disturbed() {
    let mut network = Network::new(["one".into()].into_iter());
    network.tell(0, Instant::now(), Ok(says(0, 10, None)));
    network.paused = true;
    network.tell(0, Instant::now(), Ok(says(0, 20, None)));
    let lines = shown(&network, Instant::now(), 100, 10);
    assert!(lines[0].ends_with("height 10  paused"), "{}", lines[0]);
    line_with(&lines, "p go on");
}
