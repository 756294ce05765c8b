//! What stores, subscribers and other shards know of terms that are over.

use bytes::Bytes;
use quorate_rpc::ledger::v1::subscribe_finality_request::Start;
use quorate_rpc::ledger::v1::subscribe_finality_response::Event;
use quorate_rpc::ledger::v1::{
    GetLossesRequest, SubscribeFinalityRequest, SubscribeFinalityResponse,
};
use quorate_rpc::{ErrorReason, metadata_of, reason_of, rejection_of};
use quorate_types::{Duty, Height, Losses, RejectCode};
use tonic::Status;

use super::*;

async fn first_event(seat: &Seat, start: Start) -> Result<SubscribeFinalityResponse, Status> {
    let request = SubscribeFinalityRequest { start: Some(start) };
    let stream = seat.ledger.clone().subscribe_finality(request).await?;
    Ok(stream.into_inner().message().await?.unwrap())
}

async fn token_after(seat: &Seat, height: u64) -> Bytes {
    let event = first_event(seat, Start::FromHeight(height)).await;
    event.unwrap().resume_token
}

/// Requires that a subscriber goes on who has the heights up to `last`, and that one who has one more is told.
async fn require_cut(seat: &Seat, last: u64, [good, void]: [Bytes; 2]) {
    until("the height is served", || seat.serves(last)).await;
    assert!(first_event(seat, Start::ResumeToken(good)).await.is_ok());
    let refused = first_event(seat, Start::ResumeToken(void))
        .await
        .unwrap_err();
    assert_eq!(reason_of(&refused), Some(ErrorReason::CursorVoid));
    assert_eq!(metadata_of(&refused, "last_height"), Some(last.to_string()));
}

/// The losses that a validator proves under a committee's key, as epochs and heights. No part of them is proved as well.
async fn proved_losses(seat: &Seat, committee: &quorate_types::Committee) -> Vec<(Epoch, Height)> {
    let answer = seat.ledger.clone().get_losses(GetLossesRequest {}).await;
    let answer = answer.unwrap().into_inner();
    let (chain, key) = (committee.chain(), committee.group_key());
    let key = quorate_light::TrustedKey::new(chain, SHARD, committee.epoch(), key).unwrap();
    let header = key.verify_certificate(&answer.certificate.unwrap().canonical);
    let (header, proof) = (header.unwrap(), answer.proof.unwrap().canonical);
    let all = answer.losses.iter();
    let all: Vec<_> = all
        .map(|it| (Epoch(it.epoch), Height(it.last_height)))
        .collect();
    for count in 0..=all.len() {
        let some = all[..count].iter();
        let some: Losses = some
            .map(|&(epoch, last)| quorate_types::Loss { epoch, last })
            .collect();
        assert_eq!(
            header.verify_losses(&some, &proof).is_ok(),
            count == all.len()
        );
    }
    all
}

/// The second term is lost too, and has ordered no record. The third begins at the first one's checkpoint, which is void all the same.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_term_later_it_is_still_known_what_happened_and_what_did_not() {
    let loss = Loss::after_a_run().await.paced(Committee::calm);
    let early = loss.early();
    let last = loss.checkpoint() - 1;
    let alone = loss.shard.start(0).await;
    let header = alone.header(last).await;
    let tokens = [
        token_after(&alone, last).await,
        token_after(&alone, last + 1).await,
    ];
    stop_all(vec![alone]).await;

    let (second, place) = (loss.term(header.clone()), loss.copy(&[1]));
    let (place, tables) = (place.path(), "1/tables.redb");
    std::fs::copy(early.join(tables), place.join(tables)).unwrap();
    // Before its first commit the term alone tells.
    let alone = loss.start(&second, place, 1).await.unwrap();
    let refused = first_event(&alone, Start::ResumeToken(tokens[1].clone())).await;
    assert_eq!(
        reason_of(&refused.unwrap_err()),
        Some(ErrorReason::CursorVoid)
    );
    stop_all(vec![alone]).await;
    std::fs::copy(place.join(tables), early.join(tables)).unwrap();
    let seats = loss.go_on(&second, place).await;
    let end = seats[1].header(last + 1).await;
    stop_all(seats).await;
    std::fs::copy(early.join(tables), place.join(tables)).unwrap();

    let word = loss.word_for(Epoch(EPOCH.0 + 1), &end, &loss.shard);
    let third = Term {
        committee: word.committee.clone(),
        certificate: certify(&loss.fresh, end),
        vouched: EpochProof::new(&word.record, &word.certificate, SHARD),
        vouched_before: second.vouched.clone(),
    };
    for newcomer in ["0", "3"] {
        std::fs::remove_dir_all(place.join(newcomer)).unwrap();
    }
    // One has missed the second term, and its log has another commit at that height.
    copy_directory(&loss.shard.data_dir(0), &place.join("0"));
    let tables = "0/tables.redb";
    std::fs::copy(early.join(tables), place.join(tables)).unwrap();
    let loss = loss.paced(Committee::hurried_by_the_first);
    let mut seats = loss.go_on(&third, place).await;

    // A newcomer hands out the second term's certificate with the word for its key.
    require_cut(&seats[2], last, tokens).await;
    let event = first_event(&seats[2], Start::FromHeight(last + 1)).await;
    let Some(Event::Certificate(served)) = event.unwrap().event else {
        panic!("a certificate is due");
    };
    assert_eq!(served.vouched, second.vouched.as_ref().unwrap().to_bytes());

    // Who joins at a later state fetches it.
    until("there is a later state", || async {
        seats[1].certified().await > last + CHECKPOINT_HEIGHTS + 10
    })
    .await;
    let losses = [&second, &third].map(|it| (it.committee.epoch(), it.committee.start().height));
    assert_eq!(proved_losses(&seats[1], &third.committee).await, losses);
    seats.push(loss.start(&third, place, 2).await.unwrap());
    until("the certificate is fetched", || seats[3].serves(last + 1)).await;

    // An export with it verifies.
    until("the history is fetched", || seats[0].serves(last)).await;
    stop_all(vec![seats.remove(0)]).await;
    let (path, file) = (place.join("0"), place.join("export"));
    database::export(&loss.directory(&path), &file, true, &mut |_, _, _| ()).unwrap();
    let state = database::read_state(&loss.shard.genesis, &file, &mut |_, _, _| ());
    assert!(state.unwrap().vouched.is_some());

    // The first term's store does not join, and neither does its export.
    let (stored, imported) = (loss.copy(&[0]), loss.copy(&[]));
    let (path, export) = (imported.path().join("0"), loss.export());
    database::import(&loss.directory(&path), &export, &mut |_, _, _| ()).unwrap();
    for (void, term) in [(&stored, &third), (&imported, &second), (&imported, &third)] {
        let refused = tokio::time::timeout(PATIENCE, loss.start(term, void.path(), 0)).await;
        let refused = refused.expect("it finds a state").err();
        let is_void = matches!(refused, Some(NodeError::Void { last: it }) if it.0 == last);
        assert!(is_void, "{refused:?}");
    }

    // That word is ordered first, once a member hears the beacon.
    let loss = loss.paced(Committee::calm);
    let config = Beacon::saying(word).known_to(loss.shard.config(0));
    let carrier = loss.start_with(config, &third, place, 0).await.unwrap();
    let wanted = loss.word(&header, &loss.shard).record.hash();
    let mut height = third.committee.start().height.0;
    until("a record is ordered", || async {
        let newest = seats[0].header(seats[0].certified().await).await;
        newest.epoch_record != EpochRecordHash::ZERO
    })
    .await;
    while seats[0].header(height).await.epoch_record == EpochRecordHash::ZERO {
        height += 1;
    }
    assert_eq!(seats[0].header(height).await.epoch_record, wanted);
    seats.push(carrier);
    stop_all(seats).await;
}

/// The shard has turned since its loss: the beacon's record names another committee than that whose key was made on its log.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_committee_that_comes_back_too_late_to_give_way_serves_no_payer() {
    let loss = Loss::new(290, RulesNumber::NEWEST).paced(Committee::calm);
    let header = quorate_ledger::Ledger::genesis_header(&loss.shard.genesis).unwrap();
    let beacon = Beacon::saying(Word {
        committee: loss.word(&header, &loss.fresh).committee,
        ..loss.word(&header, &loss.shard)
    });
    let mut seats = Vec::new();
    for index in BEFORE {
        let config = beacon.known_to(loss.shard.config(index));
        seats.push(loss.shard.start_with(config, index).await);
    }
    // This one has it from the others' blocks alone.
    seats.push(loss.shard.start(3).await);
    let asked = &seats[3];
    until("it says that it was replaced", || async {
        asked.status().await.waits_for.contains("has replaced")
    })
    .await;
    let paid = asked.submit(loss.shard.transfer(0)).await.unwrap_err();
    let losses = asked.ledger.clone().get_losses(GetLossesRequest {}).await;
    for refused in [paid, losses.unwrap_err()] {
        assert_eq!(reason_of(&refused), Some(ErrorReason::Replaced));
    }
    stop_all(seats).await;
}

/// No member knows where the other shard is.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_beacon_is_enough_to_end_the_old_key_of_another_shard() {
    let (loss, other) = (Loss::new(280, RulesNumber::NEWEST), ShardId(2));
    let genesis = &loss.shard.genesis;
    let header = quorate_ledger::Ledger::genesis_header(genesis).unwrap();
    let mut word = loss.word(&header, &loss.shard);
    let fresh = word.record.shards[0];
    let own = ShardKey {
        epoch: genesis.epoch,
        group_key: genesis.group_key,
        ..fresh
    };
    word.record.shards = vec![
        own,
        ShardKey {
            shard: other,
            ..fresh
        },
    ];
    let naming = Header {
        epoch_record: word.record.hash(),
        ..word.certificate.header
    };
    word.certificate = certify(&loss.beacon, naming.clone());
    // It teaches nothing. Whether a key is known is looked at before the signature.
    let forged = EpochProof::new(&word.record, &certify(&loss.fresh, naming), other);
    let forged = Duty::Record(Box::new(forged.unwrap())).to_bytes();

    let asked = loss.shard.start(3).await;
    let verdict = async || rejection_of(&asked.submit(forged.clone()).await.unwrap_err());
    assert_eq!(verdict().await, Some(RejectCode::BadSignature));
    let (beacon, mut seats) = (Beacon::saying(word), Vec::new());
    for index in BEFORE {
        let config = beacon.known_to(loss.shard.config(index));
        seats.push(loss.shard.start_with(config, index).await);
    }
    until("the key is ordered", || async {
        verdict().await == Some(RejectCode::OtherEpoch)
    })
    .await;
    seats.push(asked);
    stop_all(seats).await;
}
