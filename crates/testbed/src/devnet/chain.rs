//! The chain as a light client sees it: every header, in order, under certificates.

use std::time::Duration;

use anyhow::{Context, anyhow};
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::trust::{Trust, unverified};
use quorate_light::VerifiedHeader;
use quorate_rpc::ledger::v1::subscribe_finality_request::Start;
use quorate_rpc::ledger::v1::subscribe_finality_response::Event;
use quorate_rpc::ledger::v1::{SubscribeFinalityRequest, SubscribeFinalityResponse};
use quorate_types::{Certificate, Decode, Encode, Header, HeaderHash, Height};
use tokio::time::{Instant, timeout_at};
use tonic::Streaming;

/// How long the chain may take to come to what is waited for.
pub(super) const PATIENCE: Duration = Duration::from_secs(30);

/// Follows one validator's certificates from height 1 on.
pub(super) struct Chain<'a> {
    trust: &'a Trust,
    client: Client,
    certificates: Streaming<SubscribeFinalityResponse>,
    /// Hash of the last header that was handed out.
    last: Option<HeaderHash>,
}

impl<'a> Chain<'a> {
    pub(super) async fn follow(trust: &'a Trust, client: Client) -> Result<Self, Failure> {
        let request = SubscribeFinalityRequest {
            start: Some(Start::FromHeight(1)),
        };
        let answer = client.ledger().subscribe_finality(request).await;
        let certificates = answer
            .map_err(|status| client.refused(&status))?
            .into_inner();
        Ok(Self {
            trust,
            client,
            certificates,
            last: None,
        })
    }

    /// Waits until the chain has a time. Its first height has none (AG9), and there every price is from the future.
    pub(super) async fn until_it_has_a_time(&mut self) -> Result<Vec<VerifiedHeader>, Failure> {
        self.until(|header| header.timestamp_ms > 0).await
    }

    /// Waits for a height, or for the next one if that has passed.
    pub(super) async fn until_height(
        &mut self,
        height: Height,
    ) -> Result<Vec<VerifiedHeader>, Failure> {
        self.until(|header| header.height >= height).await
    }

    /// Gives all headers since the last call, ascending, up to the first that `is_wanted`. Its certificate is verified, and the others
    /// are its ancestors.
    async fn until(
        &mut self,
        is_wanted: impl Fn(&Header) -> bool,
    ) -> Result<Vec<VerifiedHeader>, Failure> {
        let end = Instant::now() + PATIENCE;
        let mut below = Vec::new();
        let newest = loop {
            let bytes = self.next(end).await?;
            let certificate = Certificate::from_bytes(&bytes).or_fail(Kind::Unverified)?;
            if is_wanted(&certificate.header) {
                break bytes;
            }
            below.push(certificate.header.to_bytes());
        };
        let newest = self.trust.key.verify_bytes(&newest, &[]);
        let mut header = newest.map_err(|error| unverified("certificate", error))?;
        let mut headers = vec![header.clone()];
        for bytes in below.iter().rev() {
            let ancestor = header.verify_ancestor([bytes]);
            header = ancestor.map_err(|error| unverified("header", error))?;
            headers.push(header.clone());
        }
        headers.reverse();
        if self
            .last
            .is_some_and(|last| header.header().previous != last)
        {
            let error = anyhow!(
                "height {} does not follow the one before",
                header.header().height
            );
            return Err(Failure::new(Kind::Unverified, error));
        }
        self.last = headers.last().map(VerifiedHeader::hash);
        Ok(headers)
    }

    /// The next certificate's bytes.
    async fn next(&mut self, end: Instant) -> Result<bytes::Bytes, Failure> {
        loop {
            let answer = timeout_at(end, self.certificates.message()).await;
            let answer = answer
                .context("the chain does not certify in time")
                .or_fail(Kind::NothingCommitted)?
                .map_err(|status| self.client.refused(&status))?
                .ok_or_else(|| self.client.incomplete("next certificate"))?;
            if let Some(Event::Certificate(certificate)) = answer.event {
                return Ok(certificate.canonical);
            }
        }
    }
}
