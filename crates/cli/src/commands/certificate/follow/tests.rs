use std::cell::RefCell;

use futures_util::stream;
use quorate_crypto::ShareSecret;
use quorate_node::random;
use quorate_rpc::Fault;
use quorate_rpc::ledger::v1::Heartbeat;
use quorate_types::{ChainId, CommitteeHash, Encode, Epoch, HeaderHash};

use super::*;

fn example() -> Header {
    let text = include_str!("../../../../../../docs/examples/certificate.json");
    let shown: ShownCertificate = serde_json::from_str(text).unwrap();
    shown.to_certificate().unwrap().header
}

fn sign(header: &Header, secret: &ShareSecret) -> Certificate {
    let signed = quorate_types::Certificate {
        header: header.clone(),
        signature: secret.sign_share(&header.hash().signing_bytes()),
    };
    Certificate {
        canonical: signed.to_bytes().into(),
        ..Certificate::default()
    }
}

#[test]
fn only_the_successor_of_the_last_height_is_taken() {
    let [secret, thief] = [(); 2].map(|()| ShareSecret::random(&mut random::generator()));
    let within = Header {
        epoch: Epoch(3),
        ..example()
    };
    let handing_over = Header {
        next_committee: CommitteeHash([1; 32]),
        ..within.clone()
    };
    let (chain, shard, key) = (within.chain, within.shard, secret.public_key());
    let trust = Trust::new(chain, shard, Epoch(0), key, String::new()).unwrap();
    let second = |last: &Header, signer, change: fn(&mut Header)| {
        let mut next = Header {
            height: last.height.next(),
            previous: last.hash(),
            ..within.clone()
        };
        change(&mut next);
        let mut chain = Chain::new(&trust, Some(last.height));
        chain.append(&sign(last, &secret)).unwrap();
        let appended = chain.append(&sign(&next, signer));
        appended.err().map(|failure| failure.kind())
    };
    let (lie, fork) = (Some(Kind::Unverified), Some(Kind::Disagreement));
    assert_eq!(second(&within, &secret, |_| {}), None);
    assert_eq!(second(&within, &thief, |_| {}), lie);
    assert_eq!(second(&within, &secret, |it| it.height.0 += 1), lie);
    assert_eq!(second(&within, &secret, |it| it.height.0 -= 1), lie);
    let elsewhere = |it: &mut Header| it.previous = HeaderHash([9; 32]);
    assert_eq!(second(&within, &secret, elsewhere), fork);
    assert_eq!(second(&within, &secret, |it| it.epoch.0 -= 1), fork);
    // After a loss nobody has handed over.
    assert_eq!(second(&within, &secret, |it| it.epoch.0 += 1), None);
    assert_eq!(second(&handing_over, &secret, |it| it.epoch.0 += 1), None);
    assert_eq!(second(&handing_over, &secret, |_| {}), fork);

    let first = sign(&within, &secret);
    let mut asked_for_another = Chain::new(&trust, Some(within.height.next()));
    assert_eq!(
        asked_for_another.append(&first).err().map(|it| it.kind()),
        lie
    );

    // As a beacon's key lets it: the one before is of another chain of the network.
    let mut chain = Chain::new(&trust, None);
    chain.last = Some(Header {
        chain: ChainId([9; 32]),
        height: Height(within.height.0 - 1),
        ..within.clone()
    });
    assert_eq!(chain.append(&first).err().map(|it| it.kind()), lie);
}

type Told = Result<SubscribeFinalityResponse, Status>;

/// An event whose certificate and token are a number.
fn height(number: u8) -> Told {
    let certificate = Certificate {
        canonical: vec![number].into(),
        ..Certificate::default()
    };
    Ok(SubscribeFinalityResponse {
        event: Some(Event::Certificate(certificate)),
        resume_token: vec![number].into(),
    })
}

fn heartbeat() -> Told {
    Ok(SubscribeFinalityResponse {
        event: Some(Event::Heartbeat(Heartbeat::default())),
        ..SubscribeFinalityResponse::default()
    })
}

fn away<T>() -> Result<T, Status> {
    Err(Status::unavailable("away"))
}

const FROM: Option<Start> = Some(Start::FromHeight(1));

fn token(number: u8) -> Option<Start> {
    Some(Start::ResumeToken(vec![number].into()))
}

/// What following up to height 3 came to.
struct Followed {
    end: Result<(), End>,
    taken: Vec<u8>,
    asked: Vec<Option<Start>>,
    took: Duration,
}

/// Follows a validator that answers each subscription so, is silent after its events, and away in the end.
async fn followed(answers: impl IntoIterator<Item = Result<Vec<Told>, Status>>) -> Followed {
    let (answers, asked) = (RefCell::new(answers.into_iter()), RefCell::new(Vec::new()));
    let subscribe = async |start| {
        asked.borrow_mut().push(start);
        let events = answers.borrow_mut().next().unwrap_or_else(away)?;
        Ok(stream::iter(events).chain(stream::pending()))
    };
    let (mut taken, began) = (Vec::new(), Instant::now());
    let take = |certificate: &Certificate| {
        taken.push(certificate.canonical[0]);
        match certificate.canonical[0] {
            0 => Err(anyhow!("forged").into()),
            3 => Ok(ControlFlow::Break(())),
            _ => Ok(ControlFlow::Continue(())),
        }
    };
    Followed {
        end: follow(FROM, subscribe, take).await,
        taken,
        asked: asked.into_inner(),
        took: began.elapsed(),
    }
}

#[tokio::test(start_paused = true)]
async fn a_stream_that_breaks_or_falls_silent_goes_on_behind_the_last_height() {
    let followed = followed([
        Ok(vec![heartbeat(), away()]),
        Ok(vec![
            height(1),
            heartbeat(),
            Err(Fault::slow_consumer().into()),
        ]),
        away(),
        Ok(vec![height(2)]),
        Ok(vec![height(3), height(4)]),
    ])
    .await;
    followed.end.unwrap();
    assert_eq!(followed.taken, [1, 2, 3]);
    assert_eq!(followed.asked, [FROM, FROM, token(1), token(1), token(2)]);
    assert_eq!(followed.took, SILENCE + 4 * AGAIN);
}

#[tokio::test(start_paused = true)]
async fn a_turn_before_the_first_height_is_waited_out() {
    let turning = Ok(vec![Err(Fault::shutting_down().into())]);
    let followed = followed([turning, away(), Ok(vec![height(3)])]).await;
    followed.end.unwrap();
    assert_eq!(followed.asked, [FROM; 3]);
}

#[tokio::test(start_paused = true)]
async fn each_absence_is_borne_for_so_long() {
    let long = || (0..50).map(|_| away());
    let broken = |number| [Ok(vec![height(number), away()])];
    let answers = broken(1).into_iter().chain(long()).chain(broken(2));
    let followed = followed(answers).await;
    assert!(matches!(followed.end, Err(End::Refused(_))));
    assert_eq!(followed.taken, [1, 2]);
    assert_eq!(followed.took, 51 * AGAIN + AWAY);
}

#[tokio::test(start_paused = true)]
async fn what_asking_again_cannot_mend_ends_it_at_once() {
    let broken = || Ok(vec![height(1), away()]);
    let void = followed([broken(), Err(Fault::cursor_void(Height(7)).into())]).await;
    assert!(matches!(void.end, Err(End::Void { above: Height(7) })));
    let pruned = followed([broken(), Err(Fault::cursor_pruned(Height(7)).into())]).await;
    assert!(matches!(pruned.end, Err(End::Refused(_))));
    assert_eq!([void.took, pruned.took], [AGAIN; 2]);

    let never_granted = followed([away(), Ok(vec![height(3)])]).await;
    assert!(matches!(never_granted.end, Err(End::Refused(_))));
    let no_validator = followed([Ok(vec![away()]), Ok(vec![height(3)])]).await;
    assert!(matches!(no_validator.end, Err(End::Refused(_))));
    let forged = followed([Ok(vec![height(0), height(3)])]).await;
    assert!(matches!(forged.end, Err(End::Taking(_))));
}
