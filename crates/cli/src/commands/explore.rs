//! `quorate explore`: a page whose browser verifies what it shows. This program only hands it files of a validator.

use std::net::Ipv4Addr;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, anyhow};
use axum::Router;
use axum::http::header::{CONTENT_SECURITY_POLICY, CONTENT_TYPE, X_CONTENT_TYPE_OPTIONS};
use axum::routing::get;
use bytes::Bytes;
use quorate_console::bundle::has_accounts;
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::output;
use quorate_console::pin::Pin;
use quorate_console::trust::chain_name;
use quorate_files::genesis_file;
use quorate_node::api::{ProofSource, proof_routes};
use quorate_rpc::common::v1::ServiceInfo;
use quorate_rpc::ledger::v1::GetProofRequest;
use quorate_types::{Genesis, ShardId};
use serde::Serialize;
use tokio::net::TcpListener;
use tonic::Status;

use crate::args::ExploreArgs;

/// The page as `js/explorer` builds it: path, kind and content.
const PAGE: [(&str, &str, &str); 3] = [
    (
        "/",
        "text/html; charset=utf-8",
        include_str!("../../explorer/index.html"),
    ),
    (
        "/explorer.css",
        "text/css; charset=utf-8",
        include_str!("../../explorer/explorer.css"),
    ),
    (
        "/explorer.js",
        "text/javascript; charset=utf-8",
        include_str!("../../explorer/explorer.js"),
    ),
];
/// What the page may load and ask: nothing but this program.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; \
    base-uri 'none'; form-action 'none'; frame-ancestors 'none'";
/// Where the beacon's files are, from the page.
const BEACON: &str = "/beacon";

/// What the page must know: `network.json`.
#[derive(Serialize)]
struct Network {
    pin: Pin,
    /// The validator's: a beacon's key vouches for all shards alike.
    shard: u32,
    /// Whether a missing account means something there.
    accounts: bool,
    validators: [&'static str; 1],
    #[serde(skip_serializing_if = "Option::is_none")]
    beacon: Option<&'static str>,
}

/// `network.json` for a shard's first committee, and for those that have keys of their own: their files start from the beacon's.
struct Networks {
    first: String,
    later: String,
    client: Client,
    /// Whether a later committee was seen: then the validator need not answer again.
    has_turned: AtomicBool,
}

impl Networks {
    fn new(first: &Network, later: &Network, client: Client) -> serde_json::Result<Self> {
        Ok(Self {
            first: serde_json::to_string(first)?,
            later: serde_json::to_string(later)?,
            client,
            has_turned: AtomicBool::new(false),
        })
    }

    /// Whether the first committee's term is over, as far as the validator has said. Either key is the genesis file's.
    async fn look(&self) -> bool {
        if !self.has_turned.load(Ordering::Relaxed) {
            let newest = self.client.certificate(None).await;
            let is_vouched = newest.is_ok_and(|newest| !newest.vouched.is_empty());
            self.has_turned.fetch_or(is_vouched, Ordering::Relaxed);
        }
        self.has_turned.load(Ordering::Relaxed)
    }

    async fn now(&self) -> String {
        match self.look().await {
            true => self.later.clone(),
            false => self.first.clone(),
        }
    }
}

#[derive(Serialize)]
struct Shown {
    url: String,
}

/// Passes on what a validator answers. The browser finds out whether it is true.
struct Validator(Client);

impl ProofSource for Validator {
    async fn proof(&self, request: GetProofRequest) -> Result<Bytes, Status> {
        self.0.proof(request).await.map(Bytes::from)
    }
}

pub(crate) async fn run(args: ExploreArgs, endpoint: &str, json: bool) -> Result<(), Failure> {
    let genesis = genesis_file::read(&args.genesis).or_fail(Kind::File)?;
    let client = Client::connect(endpoint).await?;
    let shard = require_network(&genesis, &args.genesis, endpoint, &client.info().await?)?;
    // The beacon's genesis is no shard's more than another's, and the page says which one it shows.
    if shard != genesis.shard && genesis.beacon.is_none() {
        let error = anyhow!(
            "{endpoint} answers for {}, and {} is for {}: give the genesis file and an endpoint of the same one",
            chain_name(shard),
            args.genesis.display(),
            chain_name(genesis.shard)
        );
        return Err(Failure::new(Kind::Unverified, error));
    }
    let pin = if args.beacon.is_some() {
        let error = || anyhow!("the genesis file names no beacon: leave --beacon out");
        Some(Pin::of(&genesis))
            .filter(|pin| matches!(pin, Pin::Beacon { .. }))
            .ok_or_else(error)
            .or_fail(Kind::Usage)?
    } else {
        let pin = Pin::of_shard(&genesis, shard);
        pin.with_context(|| {
            format!("{endpoint} is of shard {shard}, which the genesis file does not know")
        })
        .or_fail(Kind::Unverified)?
    };
    let [first, later] = [pin, Pin::of(&genesis)].map(|pin| Network {
        pin,
        shard: shard.0,
        accounts: has_accounts(&genesis, shard),
        validators: ["."],
        beacon: args.beacon.is_some().then_some(&BEACON[1..]),
    });
    let networks = Networks::new(&first, &later, client.clone()).or_fail(Kind::Other)?;
    networks.look().await;
    let mut routes = page(Arc::new(networks));
    routes = routes.merge(proof_routes(Arc::new(Validator(client))));
    if let Some(beacon) = &args.beacon {
        let beacon = reach_beacon(&genesis, &args.genesis, beacon).await?;
        routes = routes.nest(BEACON, proof_routes(Arc::new(Validator(beacon))));
    }

    let port = args.port;
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await;
    let listener = listener
        .with_context(|| format!("cannot listen on port {port}: --port takes another one"))
        .or_fail(Kind::Start)?;
    let address = listener.local_addr().or_fail(Kind::Start)?;
    let url = format!("http://{address}/");
    output::print(json, &Shown { url }, |shown| {
        format!("open {} in a browser; Ctrl-C ends this", shown.url)
    })?;
    let served = axum::serve(listener, routes).with_graceful_shutdown(async {
        // Without signals there is still the other way to end a program.
        let _ = tokio::signal::ctrl_c().await;
    });
    served.await.or_fail(Kind::Other)
}

/// The page would refuse all that another chain's validator says, and so make a mix-up look like a lie.
fn require_network(
    genesis: &Genesis,
    path: &Path,
    endpoint: &str,
    info: &ServiceInfo,
) -> Result<ShardId, Failure> {
    let shard = ShardId(info.shard.unwrap_or_default());
    let network = genesis.network.as_ref();
    let chain = network.map_or_else(|| genesis.chain_id(), |network| network.chain_of(shard));
    if info.chain_id[..] == chain.0 {
        return Ok(shard);
    }
    let error = anyhow!(
        "{endpoint} is a validator of another chain than that of {}: correct one of the two",
        path.display()
    );
    Err(Failure::new(Kind::Unverified, error))
}

/// The validator that `--beacon` names.
async fn reach_beacon(genesis: &Genesis, path: &Path, endpoint: &str) -> Result<Client, Failure> {
    let client = Client::connect_by(endpoint, "--beacon URL").await?;
    let named = format!("--beacon {endpoint}");
    match require_network(genesis, path, &named, &client.info().await?)? {
        ShardId::BEACON => Ok(client),
        shard => {
            let error = anyhow!(
                "{endpoint} answers for shard {shard}: --beacon takes a validator of the beacon"
            );
            Err(Failure::new(Kind::Unverified, error))
        }
    }
}

fn page(networks: Arc<Networks>) -> Router {
    let headers = |kind| {
        [
            (CONTENT_TYPE, kind),
            (CONTENT_SECURITY_POLICY, POLICY),
            (X_CONTENT_TYPE_OPTIONS, "nosniff"),
        ]
    };
    let network = move || async move { (headers("application/json"), networks.now().await) };
    let mut routes = Router::new().route("/network.json", get(network));
    for (path, kind, text) in PAGE {
        routes = routes.route(path, get(move || async move { (headers(kind), text) }));
    }
    routes
}
