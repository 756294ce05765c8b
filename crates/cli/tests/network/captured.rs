//! What an audit makes of a shard whose committee signs anything.

use std::path::Path;

use quorate_console::client::Client;
use quorate_crossing::Supply;
use quorate_rpc::crossing::v1::cross_shard_service_server::{
    CrossShardService, CrossShardServiceServer,
};
use quorate_rpc::crossing::v1::{
    GetAtomicRequest, GetAtomicResponse, GetBundleRequest, GetBundleResponse, GetChannelsRequest,
    GetChannelsResponse, GetSupplyRequest, GetSupplyResponse, GetSuspendedRequest,
    GetSuspendedResponse,
};
use quorate_types::{AssetId, Certificate, Decode, Encode, MerkleTree, ShardId};
use tonic::transport::Server;
use tonic::transport::server::TcpIncoming;
use tonic::{Request, Response, Status};

use crate::committee::finished;
use crate::invented::signer;
use crate::pair::Shard;

/// Gives one answer to whoever asks for the supply.
struct Captured(Result<GetSupplyResponse, Status>);

type Answer<T> = Result<Response<T>, Status>;

#[tonic::async_trait]
impl CrossShardService for Captured {
    async fn get_supply(&self, _: Request<GetSupplyRequest>) -> Answer<GetSupplyResponse> {
        self.0.clone().map(Response::new)
    }

    async fn get_channels(&self, _: Request<GetChannelsRequest>) -> Answer<GetChannelsResponse> {
        Err(Status::unimplemented("channels"))
    }

    async fn get_bundle(&self, _: Request<GetBundleRequest>) -> Answer<GetBundleResponse> {
        Err(Status::unimplemented("bundles"))
    }

    async fn get_suspended(&self, _: Request<GetSuspendedRequest>) -> Answer<GetSuspendedResponse> {
        Err(Status::unimplemented("accounts"))
    }

    async fn get_atomic(&self, _: Request<GetAtomicRequest>) -> Answer<GetAtomicResponse> {
        Err(Status::unimplemented("atomic transactions"))
    }
}

impl Captured {
    /// Serves until the test ends, and gives its URL.
    fn serve(self) -> String {
        let incoming = TcpIncoming::bind(([127, 0, 0, 1], 0).into()).unwrap();
        let url = format!("http://{}", incoming.local_addr().unwrap());
        let service = CrossShardServiceServer::new(self);
        tokio::spawn(Server::builder().serve_with_incoming(service, incoming));
        url
    }
}

/// A shard's line after a change, and a certificate for it.
async fn forged(shard: &Shard, forge: fn(&mut Supply)) -> GetSupplyResponse {
    let client = Client::connect(&shard.committee.public(0)).await.unwrap();
    let answer = client.crossing().get_supply(GetSupplyRequest {}).await;
    let mut answer = answer.unwrap().into_inner();
    let mut supply = Supply::from_bytes(&answer.supply).unwrap();
    forge(&mut supply);
    answer.supply = supply.to_bytes().into();
    let tree = MerkleTree::new([&answer.supply]);
    answer.proof = Some((&tree.proof(0).unwrap()).into());
    let canonical = &mut answer.certificate.as_mut().unwrap().canonical;
    let mut certificate = Certificate::from_bytes(canonical).unwrap();
    certificate.header.outbox_root = tree.root();
    certificate.signature = signer(&shard.committee.path(""))(&certificate.header);
    *canonical = certificate.to_bytes().into();
    answer
}

/// `lines` has those of an audit that was exact.
pub(crate) async fn require_found_out(one: &Shard, two: &Shard, lines: &Path) {
    let (genesis, folder) = (one.genesis_file(), lines.to_str().unwrap());
    let audit = |more: &[&str]| {
        let output = finished(&[&["audit", "--genesis", &genesis], more].concat());
        let story = String::from_utf8(output.stderr).unwrap();
        (output.status.code(), story)
    };
    let second = format!("2={}", two.committee.public(0));
    let ask = |first: &[String]| {
        let first: Vec<_> = first.iter().map(|url| format!("--shard=1={url}")).collect();
        let first: Vec<_> = first.iter().map(String::as_str).collect();
        audit(&[&first[..], &["--shard", &second, "--save", folder]].concat())
    };

    // A refusal is no verdict, and does not get at the terminal.
    let refusal = Status::unavailable("\x1b[2Jexact");
    let (code, story) = ask(&[Captured(Err(refusal)).serve()]);
    assert_eq!(code, Some(4), "{story}");
    assert!(story.contains("\u{fffd}[2Jexact"), "{story:?}");
    assert_eq!(audit(&["--lines", folder]).0, Some(0));

    let forgeries: [(fn(&mut Supply), _); 3] = [
        (made_of_a_new_asset, "asset 999: there are 1 atoms"),
        (
            made_by_sending_less_than_nothing,
            "from shard 1, which sent 3402",
        ),
        (made_openly, "does not add up on shard 1"),
    ];
    for (forge, verdict) in forgeries {
        let captured = Captured(Ok(forged(one, forge).await)).serve();
        let asked = ask(&[captured, one.committee.public(0)]);
        for (code, story) in [asked, audit(&["--lines", folder])] {
            assert_eq!(code, Some(18), "{story}");
            assert!(story.contains(verdict), "{story}");
        }
        let (_, story) = audit(&["--lines", folder]);
        let may_be_older = story.contains("the line of shard 1, at height");
        assert_eq!(may_be_older, verdict.contains("which sent"), "{story}");
    }
    // The last audit has not come to the second shard.
    assert!(!lines.join("supply-2.json").exists(), "an older line stays");
}

fn made_openly(supply: &mut Supply) {
    supply.assets.values_mut().next().unwrap().available += 1;
}

fn made_of_a_new_asset(supply: &mut Supply) {
    let line = supply.assets.entry(AssetId(999)).or_default();
    (line.opening, line.available) = (1, 1);
}

fn made_by_sending_less_than_nothing(supply: &mut Supply) {
    let line = supply.assets.entry(AssetId(999)).or_default();
    line.available = 1;
    line.flows.entry(ShardId(2)).or_default().sent = u128::MAX;
}
