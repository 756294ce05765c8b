//! The committee that goes on has nobody who sat before.

use std::sync::Arc;
use std::time::Duration;

use quorate_files::keystore::Passphrase;

use super::*;

impl Loss {
    /// The configuration of a member of the committee of strangers, who knows only these.
    fn heir(&self, index: u16) -> Config {
        Config {
            genesis: self.shard.config(0).genesis,
            ..self.fresh.config(index)
        }
    }
}

/// The first member, with the store that it has below `place`, and no share.
async fn without_share(loss: &Loss, place: &Path, beacon: &Beacon) -> Result<Seat, NodeError> {
    without_share_at(loss, place, &[beacon]).await
}

/// The same, which asks several validators of the beacon in turn.
async fn without_share_at(
    loss: &Loss,
    place: &Path,
    beacons: &[&Beacon],
) -> Result<Seat, NodeError> {
    let mut config = beacons[0].known_to(loss.shard.config(0));
    config.shards[0].endpoints = beacons.iter().map(|it| it.endpoint()).collect();
    config.data_dir = place.join("0");
    let secrets = Secrets {
        share: None,
        ..loss.shard.secrets(0)
    };
    stand_by(config, secrets).await
}

/// That member shows a beacon which has stopped the shard a certificate of `last` or later, and takes the term that begins there.
async fn show_and_give_way(loss: &Loss, place: &Path, last: &Header) -> (Term, Beacon) {
    // Its record names the first committee still.
    let beacon = Beacon::stopping(loss.word_for(Epoch(0), last, &loss.shard));
    let shown = tokio::select! {
        shown = beacon.until_shown() => shown,
        ended = without_share(loss, place, &beacon) => panic!("{:?}", ended.err()),
    };
    assert!(shown.header.height >= last.height, "{shown:?}");
    loss.shard.until_free(0).await;

    let word = loss.word(&shown.header, &loss.shard);
    let beacon = Beacon::saying(word.clone());
    let ended = tokio::time::timeout(PATIENCE, without_share(loss, place, &beacon)).await;
    let ended = ended.expect("it hears of them").err();
    std::assert_matches!(ended, Some(NodeError::TermOver { epoch: EPOCH }));
    let term = std::fs::read(place.join("0/term")).unwrap();
    let term = Term::from_bytes(&term).unwrap();
    assert_eq!(term, word.term(shown));
    (term, beacon)
}

/// It has no share of that term either, whose other members have nothing, and start with what it gives them.
async fn hand_over(loss: &Loss, place: &Path, term: &Term, beacon: &Beacon) -> Vec<Seat> {
    let start = |index| Box::pin(loss.start(term, place, index));
    let all = async { tokio::try_join!(start(1), start(2), start(3)) };
    let started = tokio::select! {
        started = tokio::time::timeout(PATIENCE, all) => started,
        ended = without_share(loss, place, beacon) => panic!("{:?}", ended.err()),
    };
    loss.shard.until_free(0).await;
    <[Seat; 3]>::from(started.expect("all start").unwrap()).into()
}

async fn stand_by(config: Config, secrets: Secrets) -> Result<Seat, NodeError> {
    let how = StartOptions {
        stand_by: true,
        ..StartOptions::default()
    };
    let node = Box::pin(Node::start_how(config, secrets, how)).await;
    node.map(Seat::new)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_has_the_state_and_no_seat_hands_it_over() {
    let mut loss = Loss::after_a_run().await.paced(Committee::calm);
    loss.fresh = loss.fresh.calm();
    let alone = loss.shard.start(0).await;
    let newest = || async { alone.header(alone.certified().await).await };
    until("both transfers are certified", || async {
        newest().await.transactions_total == 2
    })
    .await;
    let last = newest().await;
    stop_all(vec![alone]).await;
    assert!(last.height.0 > loss.checkpoint(), "only its log gets there");
    let (place, word) = (loss.copy(&[0]), loss.word(&last, &loss.fresh));
    ends_its_term(loss.hearing(word, place.path(), 0).await.0).await;

    // That committee never begins, and the beacon names another.
    let epoch = Epoch(EPOCH.0 + 1);
    let beacon = Beacon::saying(loss.word_for(epoch, &last, &loss.fresh));
    let mut survivor = beacon.known_to(loss.shard.config(0));
    survivor.data_dir = place.path().join("0");
    let ended = stand_by(survivor.clone(), loss.shard.secrets(0));
    let ended = tokio::time::timeout(PATIENCE, ended).await;
    let ended = ended.expect("it hears of them").err();
    std::assert_matches!(ended, Some(NodeError::TermOver { .. }));

    // One member lists it, and the others have it all from that one.
    let mut configs = [0, 1, 2].map(|index| loss.heir(index));
    configs[0].peers.push(survivor.peers[0].clone());
    let going_on = async {
        let start = |index: u16| {
            stand_by(
                configs[usize::from(index)].clone(),
                loss.fresh.secrets(index),
            )
        };
        let all = async { tokio::try_join!(start(0), start(1), start(2)) };
        let started = tokio::time::timeout(PATIENCE, all).await;
        let seats = Vec::from(<[Seat; 3]>::from(started.expect("all start").unwrap()));
        seats[1].submit(loss.shard.transfer(2)).await.unwrap();
        until_settled(&seats, 3).await;
        let first = seats[2].header(last.height.0 + 1).await;
        assert_eq!((first.epoch, first.previous), (epoch, last.hash()));
        until("the history is there", || seats[2].serves(1)).await;
        stop_all(seats).await;
    };
    tokio::select! {
        () = Box::pin(going_on) => {}
        ended = stand_by(survivor, loss.shard.secrets(0)) => panic!("{:?}", ended.err()),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_has_the_state_and_no_share_shows_it_and_goes_on() {
    let loss = Loss::after_a_run().await.paced(Committee::calm);
    let alone = loss.shard.start(0).await;
    until("its log is replayed", || async {
        alone
            .header(alone.certified().await)
            .await
            .transactions_total
            == 2
    })
    .await;
    let last = alone.header(alone.certified().await).await;
    stop_all(vec![alone]).await;
    assert!(last.height.0 > loss.checkpoint(), "only its log gets there");
    let place = loss.copy(&[0]);
    let (term, beacon) = show_and_give_way(&loss, place.path(), &last).await;
    let mut seats = hand_over(&loss, place.path(), &term, &beacon).await;
    // With its share it goes on from the store that it has lent.
    seats.push(loss.start(&term, place.path(), 0).await.unwrap());
    seats[3].submit(loss.shard.transfer(2)).await.unwrap();
    until_settled(&seats, 3).await;
    stop_all(seats).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_survivor_keeps_its_store_open_until_all_say_that_the_shard_goes_on() {
    let loss = Loss::after_a_run().await;
    let place = loss.copy(&[0]);
    let first = quorate_ledger::Ledger::genesis_header(&loss.shard.genesis).unwrap();
    let word = loss.word_for(Epoch(0), &first, &loss.shard);
    let (ahead, behind) = (Beacon::stopping(word.clone()), Beacon::saying(word));
    let is_free = || !database::in_use(&place.path().join("0")).unwrap();
    let watch = async {
        ahead.until_shown().await;
        let answered = || async {
            assert!(!is_free(), "it has let go on one validator's word");
            ahead.times_asked() >= 2
        };
        until("both have answered", answered).await;
        ahead.let_go_on();
        until("the tables are free", || async { is_free() }).await;
    };
    let beacons = [&ahead, &behind];
    tokio::select! {
        () = watch => {}
        ended = without_share_at(&loss, place.path(), &beacons) => panic!("{:?}", ended.err()),
    }
}

/// It has a term's last commit in its log, has heard of the next from a peer, and has no share of that, which has certified nothing.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_store_that_stands_at_a_turn_is_shown_and_handed_over() {
    let loss = Loss::new(320, RulesNumber::FIRST).paced(Committee::calm);
    let end = loss.turn(&BEFORE, &[0]).await;
    let place = loss.copy(&[0]);
    let turned = std::fs::read(loss.shard.data_dir(1).join("term")).unwrap();
    std::fs::write(place.path().join("0/term"), &turned).unwrap();
    let last = Term::from_bytes(&turned).unwrap().certificate.header;
    let (term, beacon) = show_and_give_way(&loss, place.path(), &last).await;
    assert_eq!(term.committee.start().height.0, end);

    // An operator's command has the tables when it starts again.
    let tables = redb::Database::open(place.path().join("0/tables.redb")).unwrap();
    let command = async move {
        tokio::time::sleep(Duration::from_millis(500)).await;
        drop(tables);
    };
    let (seats, ()) = tokio::join!(hand_over(&loss, place.path(), &term, &beacon), command);
    seats[0].submit(loss.shard.transfer(1)).await.unwrap();
    until_settled(&seats, 2).await;
    stop_all(seats).await;
}

/// The survivor is away from the moment that a member has the state until that member's term is one that an ordinary turn has begun.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_history_is_handed_over_in_a_later_term_too() {
    let loss = Loss::new(300, RulesNumber::FIRST).paced(Committee::calm);
    let seats = loss.shard.start_all().await;
    until("there is a history", || async {
        seats[0].certified().await > 1
    })
    .await;
    stop_all(seats).await;
    let alone = loss.shard.start(0).await;
    until("it is back", || async { alone.certified().await > 1 }).await;
    let last = alone.header(alone.certified().await).await;
    stop_all(vec![alone]).await;

    let (survivor, mut heir) = (loss.shard.config(0), loss.heir(0));
    heir.peers.push(survivor.peers[0].clone());
    let begin = |config: &Config, term: &Term| {
        std::fs::create_dir_all(&config.data_dir).unwrap();
        std::fs::write(config.data_dir.join("term"), term.to_bytes()).unwrap();
    };
    let mut word = loss.word(&last, &loss.fresh);
    let refounded = word.term(certify(&loss.shard, last.clone()));
    begin(&survivor, &refounded);
    begin(&heir, &refounded);
    let start = async || {
        let started = stand_by(heir.clone(), loss.fresh.secrets(0));
        let started = tokio::time::timeout(PATIENCE, started).await;
        started.expect("it starts").unwrap()
    };
    let survive = || stand_by(survivor.clone(), loss.shard.secrets(0));
    let member = tokio::select! {
        member = start() => member,
        ended = survive() => panic!("{:?}", ended.err()),
    };
    stop_all(vec![member]).await;
    loss.shard.until_free(0).await;

    // A real turn would take a whole beacon. So the same committee is named as at a turn.
    word.record.shards[0].committee = word.committee.clone().starting(TermStart::default()).hash();
    word.certificate.header.epoch_record = word.record.hash();
    word.certificate = certify(&loss.beacon, word.certificate.header);
    let naming = Header {
        epoch: Epoch(EPOCH.0 - 1),
        next_committee: word.committee.hash(),
        ..last
    };
    let turned = word.term(certify(&loss.shard, naming));
    assert!(!turned.is_refounded());
    begin(&heir, &turned);
    let member = start().await;
    assert!(!member.serves(1).await);
    tokio::select! {
        () = until("the history is there", || member.serves(1)) => {}
        ended = survive() => panic!("{:?}", ended.err()),
    }
    stop_all(vec![member]).await;
}

/// A member of a term whose state nobody has, and a beacon that names the committee of `epoch`.
fn without_a_state(loss: &Loss, epoch: Epoch) -> (Beacon, Config, Secrets) {
    let mut last = quorate_ledger::Ledger::genesis_header(&loss.shard.genesis).unwrap();
    last.height.0 = 7;
    let beacon = Beacon::saying(loss.word_for(epoch, &last, &loss.shard));
    let config = beacon.known_to(loss.shard.config(0));
    std::fs::create_dir_all(&config.data_dir).unwrap();
    std::fs::write(config.data_dir.join("term"), loss.term(last).to_bytes()).unwrap();
    let secrets = Secrets {
        share: loss.fresh.secrets(0).share,
        passphrase: Some(Arc::new(Passphrase::new("correct horse"))),
        ..loss.shard.secrets(0)
    };
    (beacon, config, secrets)
}

/// The shard may be lost once more, and this member drawn again.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_waits_for_a_state_hears_whom_the_beacon_draws() {
    let loss = Loss::new(290, RulesNumber::NEWEST);
    let (beacon, config, secrets) = without_a_state(&loss, EPOCH);
    tokio::select! {
        () = beacon.until_asked_for_seats() => {}
        started = Box::pin(Node::start(config, secrets)) => panic!("{:?}", started.err()),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_waits_for_a_state_goes_over_to_whom_the_beacon_names_instead() {
    let (loss, next) = (Loss::new(310, RulesNumber::NEWEST), Epoch(EPOCH.0 + 1));
    let (_beacon, config, secrets) = without_a_state(&loss, next);
    let file = config.data_dir.join("term");
    let ended = tokio::time::timeout(PATIENCE, Box::pin(Node::start(config, secrets))).await;
    let ended = ended.expect("it hears of them").err();
    assert!(
        matches!(ended, Some(NodeError::TermOver { epoch }) if epoch == next),
        "{ended:?}"
    );
    let term = Term::from_bytes(&std::fs::read(file).unwrap()).unwrap();
    assert_eq!(term.committee.epoch(), next);
}
