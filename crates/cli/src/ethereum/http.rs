//! Asks a node of Ethereum's over HTTP. Providers put a customer's key into the path or the query, so messages name neither.

use std::time::Duration;

use anyhow::{Context, anyhow, bail, ensure};
use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::{Request, StatusCode, Uri};
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioExecutor;
use quorate_console::tls;
use serde::de::DeserializeOwned;
use serde_json::Value;

/// Longest answer that is read, in bytes: an update of the main network has 70,000.
const ANSWER_BYTES_MAX: usize = 4 << 20;
/// How long an answer may take.
const DEADLINE: Duration = Duration::from_secs(30);

pub(super) struct Node {
    address: Address,
    /// What to see to where the node does not know a call.
    doubt: &'static str,
    client: Client<HttpsConnector<HttpConnector>, Full<Bytes>>,
}

impl Node {
    /// `flag` is where the address has come from.
    pub(super) fn new(url: &str, flag: &str, doubt: &'static str) -> anyhow::Result<Self> {
        let address = Address::read(url).context(flag.to_owned())?;
        let connector = HttpsConnectorBuilder::new()
            .with_tls_config(tls::settings()?)
            .https_or_http()
            .enable_http1()
            .build();
        Ok(Self {
            address,
            doubt,
            client: Client::builder(TokioExecutor::new()).build(connector),
        })
    }

    pub(super) async fn ask<T: DeserializeOwned>(
        &self,
        path: &str,
        question: Option<Value>,
    ) -> anyhow::Result<T> {
        let name = format!("{}{path}", self.address.host);
        let request = Request::builder()
            .uri(self.address.with(path))
            .method(if question.is_some() { "POST" } else { "GET" })
            .header("accept", "application/json")
            .header("content-type", "application/json");
        let body = question.map_or_else(Bytes::new, |question| question.to_string().into());
        let request = request.body(Full::new(body));
        let request = request.with_context(|| format!("{name} is no address"))?;
        let answer = tokio::time::timeout(DEADLINE, async {
            let answer = self.client.request(request).await?;
            let status = answer.status();
            let body = Limited::new(answer.into_body(), ANSWER_BYTES_MAX);
            let body = body.collect().await.map_err(|error| anyhow!(error))?;
            Ok::<_, anyhow::Error>((status, body.to_bytes()))
        });
        let answer = answer
            .await
            .with_context(|| format!("{name} does not answer"))?;
        let (status, body) = answer.with_context(|| format!("cannot read {name}"))?;
        if !status.is_success() {
            let said = self.quoted(&String::from_utf8_lossy(&body));
            let colon = if said.is_empty() { "" } else { ": " };
            let doubt = match status {
                StatusCode::NOT_FOUND | StatusCode::METHOD_NOT_ALLOWED => {
                    format!("; {}", self.doubt)
                }
                _ => String::new(),
            };
            bail!("{name} answers {status}{colon}{said}{doubt}");
        }
        serde_json::from_slice(&body).with_context(|| format!("{name} answers something else"))
    }

    /// The start of what the node has said, on one line. Servers repeat what they were asked for.
    pub(super) fn quoted(&self, said: &str) -> String {
        let parts = [&self.address.path, &self.address.query];
        let parts = parts.iter().flat_map(|it| it.split(['/', '&', '=']));
        let keys = parts.filter(|part| part.len() >= KEY_BYTES_MIN);
        let said = keys.fold(said.to_owned(), |said, key| said.replace(key, "..."));
        let plain = |letter: char| if letter.is_control() { ' ' } else { letter };
        said.chars().take(200).map(plain).collect()
    }
}

/// Shorter parts of an address, such as `v3`, are no keys.
const KEY_BYTES_MIN: usize = 12;

struct Address {
    /// With the scheme, and the port if there is one.
    host: String,
    /// Without a slash at its end.
    path: String,
    query: String,
}

impl Address {
    fn read(url: &str) -> anyhow::Result<Self> {
        let parts = url.parse::<Uri>().ok().and_then(|url| {
            let scheme = url.scheme_str();
            let scheme = scheme.filter(|it| matches!(*it, "http" | "https"))?;
            Some(Self {
                host: format!("{scheme}://{}", url.authority()?),
                path: url.path().trim_end_matches('/').to_owned(),
                query: url.query().unwrap_or_default().to_owned(),
            })
        });
        let address = parts.context("no address: http://HOST:PORT or https://HOST is needed")?;
        ensure!(
            !address.host.contains('@'),
            "a name and password before the host are not sent: take an address with the key in its path or query"
        );
        Ok(address)
    }

    /// The address of a call, which may have a query of its own.
    fn with(&self, call: &str) -> String {
        let Self { host, path, query } = self;
        let path = match format!("{path}{call}") {
            path if path.is_empty() => "/".to_owned(),
            path => path,
        };
        match (query.is_empty(), call.contains('?')) {
            (true, _) => format!("{host}{path}"),
            (false, false) => format!("{host}{path}?{query}"),
            (false, true) => format!("{host}{path}&{query}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_call_keeps_the_key_wherever_the_address_has_it() {
        for (url, call, whole) in [
            ("http://node:8545", "", "http://node:8545/"),
            ("https://node/v3/k/", "/eth", "https://node/v3/k/eth"),
            ("https://node?key=k", "", "https://node/?key=k"),
            ("https://node/?key=k", "/eth", "https://node/eth?key=k"),
            ("https://node?key=k", "/e?n=1", "https://node/e?n=1&key=k"),
        ] {
            assert_eq!(Address::read(url).unwrap().with(call), whole);
        }
    }

    #[test]
    fn a_wrong_address_is_not_repeated() {
        for (url, words) in [
            ("node/secret", "no address"),
            ("wss://node/secret", "no address"),
            ("https://node/secret key", "no address"),
            ("https://ada:secret@node", "password"),
        ] {
            let refused = format!("{:#}", Address::read(url).err().unwrap());
            assert!(refused.contains(words), "{refused}");
            assert!(!refused.contains("secret"), "{refused}");
        }
    }
}
