//! What one side makes, the other reads: the largest of everything that members of a ceremony send each other and store.

use std::sync::{Arc, mpsc as std_mpsc};
use std::time::Duration;

use chacha20::ChaCha20Rng;
use chacha20::rand_core::SeedableRng;
use quorate_crypto::IdentitySecret;
use quorate_crypto::pvss::{EncryptionSecret, Sequential};
use quorate_dkg::{
    Ceremony, DEALING_BYTES_MAX, DealerEvidence, Definition, Enrolment, Input, Message, Purpose,
    Record, SignedDealing,
};
use quorate_types::{Encode, IdentitySignature, ValidatorIndex};
use tokio::sync::mpsc;
use tokio::time::timeout;
use tonic::service::Routes;

use crate::exchange::ExchangeApi;
use crate::log::{Entry, Log};
use crate::outputs::{read_evidence, write_evidence};
use crate::peers::{Peer, run_fetches};
use crate::shared::{Event, Fetch, Order, Queues, Shared};
use quorate_node::api::Drain;
use quorate_node::net::Calls;

const READER: ValidatorIndex = ValidatorIndex(0);
const DEALER: ValidatorIndex = ValidatorIndex(1);
/// Far above what anything takes on a loaded machine: it only ends a test that hangs.
const HANG: Duration = Duration::from_secs(60);
/// More than go into one message.
const DEALINGS: usize = 9;

/// What is sent is as large whoever takes part: a small ceremony is made faster.
fn ceremony() -> Ceremony {
    let members = (0..4).map(|index| {
        let random = &mut ChaCha20Rng::seed_from_u64(index);
        let identity = IdentitySecret::generate(random);
        let encryption = EncryptionSecret::generate(random);
        let (name, address) = (
            format!("member-{index}"),
            format!("127.0.0.1:{}", index + 1),
        );
        Enrolment::new(&identity, &encryption, name, address, random).unwrap()
    });
    let organiser = IdentitySecret::generate(&mut ChaCha20Rng::seed_from_u64(9));
    let (name, members) = ("test".to_owned(), members.collect());
    let definition = Definition::sign(name, Purpose::Genesis, 0, None, members, &organiser);
    Ceremony::new(definition).unwrap()
}

fn dealing() -> SignedDealing {
    SignedDealing {
        dealer: DEALER,
        body: vec![255; DEALING_BYTES_MAX as usize].into(),
        signature: IdentitySignature([255; 64]),
    }
}

/// A member without its threads: what it is told, and what is to be done with its secrets, comes out of the queues.
fn member(
    ceremony: &Arc<Ceremony>,
    me: ValidatorIndex,
) -> (
    Arc<Shared>,
    mpsc::UnboundedReceiver<Event>,
    std_mpsc::Receiver<Order>,
) {
    let (events, told) = mpsc::unbounded_channel();
    let (orders, ordered) = std_mpsc::channel();
    let queues = Queues {
        events,
        orders,
        fatal: mpsc::unbounded_channel().0,
    };
    let addresses = vec![String::new(); ceremony.size().into()];
    let shared = Shared::new(Arc::clone(ceremony), me, &addresses, queues);
    shared.listening.send_replace(true);
    (Arc::new(shared), told, ordered)
}

/// The next that a member is told besides what its peers claim; `None` if nothing comes.
async fn next(told: &mut mpsc::UnboundedReceiver<Event>) -> Option<Event> {
    loop {
        match timeout(HANG, told.recv()).await.ok()?? {
            Event::Claims { noted, .. } => {
                let _ = noted.send(());
            }
            event => return Some(event),
        }
    }
}

#[tokio::test]
async fn the_largest_answer_to_every_call_of_a_member_is_read() {
    let ceremony = Arc::new(ceremony());
    let (dealer, mut dealer_told, _) = member(&ceremony, DEALER);
    tokio::spawn(async move { while next(&mut dealer_told).await.is_some() {} });
    let message = Message::Dealing(dealing());
    dealer.publish(vec![message.to_bytes().into(); DEALINGS]);
    let name = (DEALER, dealing().hash());
    dealer.keep_body(name, dealing().to_bytes().into());
    let api = ExchangeApi::new(dealer, Drain::default());
    let calls = Calls::default();
    let channel = calls.connect(Routes::new(api.into_server()), READER);

    let (reader, mut told, _) = member(&ceremony, READER);
    let peer = Peer::new(DEALER, channel, Arc::clone(&reader));
    tokio::spawn(peer.clone().follow());
    for expected in 0..DEALINGS as u64 {
        match next(&mut told).await {
            Some(Event::Received {
                position,
                message: found,
                ..
            }) => assert!(position == expected && found == message),
            _ => panic!("the dealing at {expected} is not read"),
        }
    }

    let (fetches, waiting) = mpsc::unbounded_channel();
    let peers = vec![None, Some(peer)];
    tokio::spawn(run_fetches(waiting, peers, reader));
    let from = DEALER;
    assert!(fetches.send(Fetch { from, name }).is_ok());
    match next(&mut told).await {
        Some(Event::Input(Input::Fetched { dealing: found, .. })) => {
            assert!(found == Some(dealing()));
        }
        _ => panic!("the dealing is not fetched"),
    }
    calls.finish(|service| service == "CeremonyExchangeService");
}

#[tokio::test]
async fn the_roots_of_a_dealing_come_before_it() {
    let ceremony = Arc::new(ceremony());
    let (dealer, mut dealer_told, _) = member(&ceremony, DEALER);
    tokio::spawn(async move { while next(&mut dealer_told).await.is_some() {} });
    let random = &mut ChaCha20Rng::seed_from_u64(DEALER.0.into());
    let identity = IdentitySecret::generate(random);
    let dealing = SignedDealing::deal(&ceremony, &identity, None, random).unwrap();
    let roots = dealing.roots(&ceremony, &Sequential).unwrap();
    dealer.publish(vec![Message::Dealing(dealing).to_bytes().into()]);
    let api = ExchangeApi::new(dealer, Drain::default());
    let channel = Calls::default().connect(Routes::new(api.into_server()), READER);

    let (reader, mut told, orders) = member(&ceremony, READER);
    tokio::spawn(Peer::new(DEALER, channel, reader).follow());
    assert!(matches!(
        next(&mut told).await,
        Some(Event::Received { .. })
    ));
    match orders.try_recv() {
        Ok(Order::TakeRoots {
            dealer,
            roots: found,
        }) => {
            assert!(dealer == DEALER && found == roots);
        }
        _ => panic!("the roots are not there"),
    }
}

#[test]
fn the_largest_entry_of_the_log_and_evidence_are_read_back() {
    let folder = tempfile::tempdir().unwrap();
    let (directory, ceremony) = (folder.path().join("member"), ceremony().id());
    let identity = IdentitySecret::generate(&mut ChaCha20Rng::seed_from_u64(1)).public();
    let records = [
        Record::Outgoing(Message::Dealing(dealing())),
        Record::Body(dealing()),
    ];
    let (mut log, _) = Log::open(&directory, &ceremony, &identity).unwrap();
    for record in &records {
        log.append(&Entry::Engine(record.clone())).unwrap();
    }
    log.flush().unwrap();
    drop(log);
    let (_log, recovered) = Log::open(&directory, &ceremony, &identity).unwrap();
    assert!(recovered.records == records);

    let evidence = DealerEvidence::InvalidDealing(dealing());
    let written = write_evidence(&evidence, &directory).unwrap();
    assert!(read_evidence(&directory) == [(DEALER, written)]);
}

#[tokio::test]
async fn who_greets_and_hangs_up_fills_no_queue() {
    let ceremony = Arc::new(ceremony());
    let (dealer, mut told, _) = member(&ceremony, DEALER);
    let api = ExchangeApi::new(dealer, Drain::default());
    let channel = Calls::default().connect(Routes::new(api.into_server()), READER);
    let (reader, _told, _) = member(&ceremony, READER);
    for _ in 0..10 {
        let peer = Peer::new(DEALER, channel.clone(), Arc::clone(&reader));
        let _ = timeout(Duration::from_millis(20), peer.follow()).await;
    }
    let peer = Peer::new(DEALER, channel, reader);
    tokio::spawn(peer.follow());
    let first = timeout(HANG, told.recv()).await.unwrap();
    assert!(matches!(first, Some(Event::Claims { .. })) && told.is_empty());
}
