//! Rounds of randomness over plain HTTP, as drand's servers have them, so that its clients read them unchanged.
//!
//! ```text
//! /chains   /info   /health   /public/ROUND   /public/latest                          the same below /HASH
//! /v2/chains   /v2/chains/HASH/info   …/health   …/rounds/ROUND   …/rounds/latest   …/rounds/next
//! /v2/beacons  /v2/beacons/default/info   and so on
//! ```

use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::http::header::{
    ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_ORIGIN, CACHE_CONTROL, CONTENT_TYPE,
    X_CONTENT_TYPE_OPTIONS,
};
use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use quorate_rpc::Fault;
use quorate_types::{Hash32, RandomRound, Signature};
use serde_json::{Value, json};
use tonic::Status;

use super::http::http_status;
use super::randomness::{Asked, RandomView, find};
use crate::time::unix_millis;

/// drand's name for the ciphersuite and the messages.
const SCHEME: &str = "bls-unchained-g1-rfc9380";
/// The name of a server's main source of randomness. Clients in Go take no other one unless they are given the hash.
const NAME: &str = "default";

/// The source, and the hash that names it.
struct Served {
    view: Arc<dyn RandomView>,
    hash: Hash32,
}

/// The routes, for whatever path has no other one.
pub(super) fn random_routes(view: Arc<dyn RandomView>) -> Router {
    let source = view.source();
    let hash = source.rounds.hash(&source.key, &source.chain, None);
    let served = Arc::new(Served { view, hash });
    let routes = get(answer).options(preflight).with_state(served);
    Router::new().fallback_service(routes)
}

/// Browsers ask first, because clients name themselves in a header.
async fn preflight() -> Response {
    let headers = [
        (ACCESS_CONTROL_ALLOW_ORIGIN, "*"),
        (ACCESS_CONTROL_ALLOW_HEADERS, "*"),
    ];
    (StatusCode::NO_CONTENT, headers).into_response()
}

async fn answer(State(served): State<Arc<Served>>, uri: Uri) -> Response {
    let answer = match question(uri.path(), &served.hash) {
        Some(question) => served.answer(question).await,
        None => Answer::absent("there is nothing at this path"),
    };
    let headers = [
        (CONTENT_TYPE, "application/json"),
        (
            CACHE_CONTROL,
            if answer.is_fixed {
                "public, max-age=604800, immutable"
            } else {
                "no-store"
            },
        ),
        (ACCESS_CONTROL_ALLOW_ORIGIN, "*"),
        (X_CONTENT_TYPE_OPTIONS, "nosniff"),
    ];
    (answer.status, headers, answer.body.to_string()).into_response()
}

struct Answer {
    status: StatusCode,
    body: Value,
    /// Whether it is the same for ever.
    is_fixed: bool,
}

impl Answer {
    const fn new(body: Value) -> Self {
        Self {
            status: StatusCode::OK,
            body,
            is_fixed: false,
        }
    }

    fn absent(problem: &str) -> Self {
        Self {
            status: StatusCode::NOT_FOUND,
            ..Self::new(json!({"error": problem}))
        }
    }

    fn failed(fault: Fault) -> Self {
        let status = Status::from(fault);
        Self {
            status: http_status(&status),
            ..Self::new(json!({"error": status.message()}))
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Version {
    One,
    Two,
}

/// What a path asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Question {
    Hashes,
    Names,
    Info(Version),
    Health,
    Round(Version, Asked),
}

fn question(path: &str, hash: &Hash32) -> Option<Question> {
    let hash = hash.to_hex();
    let is_hash = |part: &str| part.eq_ignore_ascii_case(&hash);
    let parts: Vec<&str> = path.strip_prefix('/')?.split('/').collect();
    let (version, rest) = match &parts[..] {
        ["chains"] | ["v2", "chains"] => return Some(Question::Hashes),
        ["v2", "beacons"] => return Some(Question::Names),
        ["v2", "chains", named, rest @ ..] if is_hash(named) => (Version::Two, rest),
        ["v2", "beacons", NAME, rest @ ..] => (Version::Two, rest),
        ["v2", ..] => return None,
        [named, rest @ ..] if is_hash(named) => (Version::One, rest),
        rest => (Version::One, rest),
    };
    match (version, rest) {
        (_, ["info"]) => Some(Question::Info(version)),
        (_, ["health"]) => Some(Question::Health),
        (Version::One, ["public", round]) | (Version::Two, ["rounds", round]) => {
            let asked = match *round {
                // Rounds begin at 1, and drand's servers take 0 for the newest.
                "latest" | "0" => Asked::Newest,
                "next" if version == Version::Two => Asked::Next,
                number => Asked::Numbered(RandomRound(number.parse().ok()?)),
            };
            Some(Question::Round(version, asked))
        }
        _ => None,
    }
}

impl Served {
    async fn answer(&self, question: Question) -> Answer {
        match question {
            Question::Hashes => Answer::new(json!([self.hash.to_hex()])),
            Question::Names => Answer::new(json!([NAME])),
            Question::Info(version) => Answer::new(self.info(version)),
            Question::Health => self.health(),
            Question::Round(version, asked) => match find(&self.view, asked).await {
                Ok(Some((round, signature))) => Answer {
                    is_fixed: matches!(asked, Asked::Numbered(_)),
                    ..Answer::new(shown(version, round, &signature))
                },
                Ok(None) => Answer::absent("this round is not there yet"),
                Err(fault) => Answer::failed(fault),
            },
        }
    }

    fn info(&self, version: Version) -> Value {
        let source = self.view.source();
        let (key, chain) = (source.key.to_hex(), source.chain.to_hex());
        let (period, genesis_time) = (source.rounds.period, source.rounds.genesis_time);
        let hash = self.hash.to_hex();
        match version {
            Version::One => json!({
                "public_key": key,
                "period": period,
                "genesis_time": genesis_time,
                "hash": hash,
                "groupHash": chain,
                "schemeID": SCHEME,
                "metadata": {"beaconID": NAME},
            }),
            Version::Two => json!({
                "public_key": key,
                "period": period,
                "genesis_time": genesis_time,
                "genesis_seed": chain,
                "chain_hash": hash,
                "scheme": SCHEME,
                "beacon_id": NAME,
            }),
        }
    }

    /// The last round may be on its way.
    fn health(&self) -> Answer {
        let current = *self.view.newest().borrow();
        let expected = self.view.source().rounds.due_at(unix_millis());
        let mut answer = Answer::new(json!({"current": current.0, "expected": expected.0}));
        if current.next() < expected {
            answer.status = StatusCode::SERVICE_UNAVAILABLE;
        }
        answer
    }
}

fn shown(version: Version, round: RandomRound, signature: &Signature) -> Value {
    match version {
        Version::One => json!({
            "round": round.0,
            "randomness": signature.randomness().to_hex(),
            "signature": signature.to_hex(),
        }),
        Version::Two => json!({"round": round.0, "signature": signature.to_hex()}),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_those_of_drands_servers() {
        let hash = Hash32([0xab; 32]);
        let text = hash.to_hex();
        let numbered = |version, round| {
            let asked = Asked::Numbered(RandomRound(round));
            Some(Question::Round(version, asked))
        };
        let newest = |version| Some(Question::Round(version, Asked::Newest));
        let (one, two) = (Version::One, Version::Two);
        for (path, expected) in [
            ("/chains".to_owned(), Some(Question::Hashes)),
            ("/info".into(), Some(Question::Info(one))),
            (format!("/{text}/info"), Some(Question::Info(one))),
            ("/health".into(), Some(Question::Health)),
            ("/public/latest".into(), newest(one)),
            ("/public/0".into(), newest(one)),
            ("/public/42".into(), numbered(one, 42)),
            (
                format!("/{}/public/42", text.to_uppercase()),
                numbered(one, 42),
            ),
            ("/v2/chains".into(), Some(Question::Hashes)),
            ("/v2/beacons".into(), Some(Question::Names)),
            (format!("/v2/chains/{text}/info"), Some(Question::Info(two))),
            ("/v2/beacons/default/rounds/latest".into(), newest(two)),
            ("/v2/beacons/default/rounds/7".into(), numbered(two, 7)),
            (
                format!("/v2/chains/{text}/rounds/next"),
                Some(Question::Round(two, Asked::Next)),
            ),
            ("/v2/beacons/quicknet/info".into(), None),
            ("/v2/info".into(), None),
            (format!("/{}/info", "00".repeat(32)), None),
            ("/public/next".into(), None),
            ("/public/-1".into(), None),
            ("/public/18446744073709551616".into(), None),
            ("/".into(), None),
        ] {
            assert_eq!(question(&path, &hash), expected, "{path}");
        }
    }
}
