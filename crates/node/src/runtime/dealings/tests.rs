use std::net::Ipv4Addr;

use quorate_crypto::IdentitySecret;
use quorate_files::config::ShardEndpoints;
use quorate_files::keystore::{Keystore, Passphrase, ScryptCost};
use quorate_files::secrets::Secrets;
use quorate_ledger::duties::record::{Dealt, Judged, Made, Makers};
use quorate_rpc::beacon::v1 as wire;
use quorate_rpc::beacon::v1::beacon_service_server::{BeaconService, BeaconServiceServer};
use quorate_types::{CeremonyId, ChainId, Encode, EncryptionKey, Epoch, Height, Member};
use tonic::transport::Server;
use tonic::transport::server::TcpIncoming;
use tonic::{Request, Response, Status};

use super::*;
use crate::runtime::seats::{may_sit, take};
use crate::started::tests::committee;

const EPOCH: Epoch = Epoch(5);

fn identity(number: u8) -> IdentitySecret {
    IdentitySecret::from_bytes(&[number; 32])
}

/// What a beacon's state has of a ceremony that is over, and the committee that came of it. Its first member has enrolled with `own`.
fn founded(own: EncryptionKey) -> (Pieces, Committee) {
    let keys = committee(1);
    let members = (10..).zip(keys.members()).map(|(number, member)| Member {
        identity: identity(number).public(),
        share_key: member.share_key,
    });
    let (chain, group) = (ChainId([1; 32]), *keys.group_key());
    let dealers = Committee::new(
        chain,
        ShardId::BEACON,
        Epoch(1),
        None,
        group,
        members.collect(),
    );
    let dealers = dealers.unwrap();
    let seats = (0..4).map(|number| Seat {
        identity: identity(number).public(),
        encryption_key: match number {
            0 => own,
            _ => EncryptionSecret::generate(&mut generator()).public(),
        },
        address: "there.example:1".into(),
    });
    let mut ceremony = Ceremony {
        epoch: EPOCH,
        id: CeremonyId([7; 32]),
        began: Height(1),
        makers: Makers::Beacon,
        quorum: 3,
        seats: seats.collect(),
        dealings: Vec::new(),
        made: None,
        ready: Vec::new(),
    };
    let (case, mut pieces) = (Case::open(&ceremony, &dealers).unwrap(), Pieces::new());
    for number in 0..3 {
        let dealt = case
            .terms()
            .deal(&identity(10 + number), None, &mut generator());
        let (dealer, height) = (ValidatorIndex(number.into()), Height(number.into()));
        let mut parts = 0;
        for deal in Deal::split(ceremony.id, &dealt.unwrap().1) {
            pieces.insert(piece::part(dealer, deal.part), deal.bytes.into());
            parts += 1;
        }
        let counts = true;
        ceremony.dealings.push(Dealt {
            dealer,
            parts,
            complete: Some(height),
            judged: Some(Judged { height, counts }),
        });
    }
    let sum = case.sum(&pieces, &ceremony).unwrap();
    let (transcript, keys) = (sum.hash(), sum.keys().clone());
    let members = ceremony.seats.iter().zip(&keys.shares);
    let members = members.map(|(seat, share_key)| Member {
        identity: seat.identity,
        share_key: *share_key,
    });
    let founders = Committee::new(
        chain,
        ShardId(1),
        EPOCH,
        None,
        keys.group,
        members.collect(),
    );
    ceremony.made = Some(Made { transcript, keys });
    pieces.insert(piece::CEREMONY, ceremony.to_bytes().into());
    pieces.insert(piece::DEALERS, dealers.to_bytes().into());
    (pieces, founders.unwrap())
}

/// A validator of a beacon that has nothing but pieces.
struct Beacon(Pieces);

type Answer<T> = Result<Response<T>, Status>;

#[tonic::async_trait]
impl BeaconService for Beacon {
    async fn get_piece(
        &self,
        asked: Request<wire::GetPieceRequest>,
    ) -> Answer<wire::GetPieceResponse> {
        let piece = self.0[&asked.into_inner().number].to_vec().into();
        Ok(Response::new(wire::GetPieceResponse { piece }))
    }

    async fn get_beacon(
        &self,
        _: Request<wire::GetBeaconRequest>,
    ) -> Answer<wire::GetBeaconResponse> {
        Err(Status::unimplemented(""))
    }

    async fn get_drawn_seats(
        &self,
        _: Request<wire::GetDrawnSeatsRequest>,
    ) -> Answer<wire::GetDrawnSeatsResponse> {
        Err(Status::unimplemented(""))
    }

    async fn get_stop(&self, _: Request<wire::GetStopRequest>) -> Answer<wire::GetStopResponse> {
        Err(Status::unimplemented(""))
    }
}

/// The record can come before it has looked at the dealings, and it may be the only one that has the shard's state.
#[tokio::test(flavor = "multi_thread")]
async fn a_founder_that_is_late_takes_its_share_from_the_beacon() {
    let directory = tempfile::tempdir().unwrap();
    let incoming = TcpIncoming::bind((Ipv4Addr::LOCALHOST, 0).into()).unwrap();
    let mut config = Config {
        data_dir: directory.path().to_owned(),
        identity_keystore: directory.path().join("identity.json"),
        shards: vec![ShardEndpoints {
            shard: ShardId::BEACON.0,
            endpoints: vec![format!("http://{}", incoming.local_addr().unwrap())],
        }],
        ..Config::default()
    };
    let (passphrase, cost) = (Passphrase::new("of a test"), ScryptCost::new(10).unwrap());
    let sealed = Keystore::seal_identity(&identity(0), &passphrase, cost, &mut generator());
    sealed.write_new(&config.identity_keystore).unwrap();
    let passphrase = Arc::new(passphrase);
    let kept = Kept::new(&config, Arc::clone(&passphrase));
    let mut secrets = Secrets {
        identity: identity(0),
        share: None,
        next_share: None,
        passphrase: Some(passphrase),
    };
    let enrolled = kept.founding().new_encryption(EPOCH, &mut generator());
    let (pieces, founders) = founded(enrolled.unwrap().public());
    assert!(is_past(&pieces, &founders) && is_past(&pieces, &committee(4)));
    assert!(!is_past(&pieces, &committee(5)) && !is_past(&pieces, &committee(6)));
    let service = BeaconServiceServer::new(Beacon(pieces));
    tokio::spawn(
        Server::builder()
            .add_service(service)
            .serve_with_incoming(incoming),
    );

    assert!(may_sit(&founders, Some(&kept), &secrets));
    let taken = take(
        &mut config,
        &founders,
        true,
        ValidatorIndex(0),
        &mut secrets,
    );
    assert_eq!(taken.await.unwrap(), None);
    let wanted = founders.members()[0].share_key;
    let share = secrets.next_share.take().unwrap();
    assert_eq!(share.public_key(), wanted);
    assert!(kept.founding().has_share(&wanted));

    // Who has stood by, and starts again within its term, has the share on its disk alone, and no longer what opened it.
    let later = Config {
        data_dir: directory.path().join("later"),
        ..config.clone()
    };
    let later = Kept::new(&later, secrets.passphrase.clone().unwrap());
    assert!(!may_sit(&founders, Some(&later), &secrets));
    later.keep_share(&share, &mut generator()).unwrap();
    assert!(may_sit(&founders, Some(&later), &secrets));

    // The one endpoint that it knows is believed, too, where the dealings have nothing for it.
    let sources = beacon(&config).unwrap().into_iter();
    let sources = sources.map(|remote| Source::Beacon(remote, ShardId(1)));
    let (sources, founding): (Vec<_>, _) = (sources.collect(), kept.founding());
    let other = ValidatorIndex(1);
    let found = find(&founding, &founders, other, &sources, directory.path());
    assert!(matches!(found.await.unwrap(), Found::Lost));
}
