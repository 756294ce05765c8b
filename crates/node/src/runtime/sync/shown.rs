//! What a validator that joins by state sync tells its operator: on the operator's listener, and as metrics.

use std::sync::Arc;

use quorate_rpc::Fault;
use quorate_types::{ChainId, IdentityKey};
use tokio::sync::{Notify, watch};
use tokio_util::sync::CancellationToken;

use super::super::error::NodeError;
use super::super::listen::{Listeners, serve_metrics, serve_while_starting};
use crate::api::StartingApi;
use crate::metrics::Metrics;
use crate::runtime::stage::Stage;

/// How joining stands, for people.
pub(crate) struct Shown {
    chain: ChainId,
    identity: IdentityKey,
    story: watch::Sender<String>,
}

impl Shown {
    pub(crate) fn new(chain: ChainId, identity: IdentityKey, stage: &Stage) -> Self {
        let story = watch::Sender::new("asks its peers for their newest state".into());
        stage.follow("joins by state sync", story.subscribe());
        Self {
            chain,
            identity,
            story,
        }
    }

    pub(super) fn tell(&self, story: String) {
        self.story.send_replace(story);
    }

    /// Answers the operator until `joining` is over, or the operator asks for the end. The listeners stay the node's.
    pub(crate) async fn during(
        &self,
        listeners: &Listeners,
        metrics: &Metrics,
        joining: impl Future<Output = Result<(), NodeError>>,
    ) -> Result<(), NodeError> {
        let (admin, scraped) = listeners.lend().map_err(NodeError::system("listener"))?;
        let (stop, stop_requested) = (CancellationToken::new(), Arc::new(Notify::new()));
        let api = StartingApi {
            chain: self.chain,
            identity: self.identity,
            fault: Fault::joining,
            story: self.story.subscribe(),
            stop_requested: Arc::clone(&stop_requested),
        };
        let servers = [
            serve_while_starting(admin, api, stop.clone()),
            serve_metrics(scraped, metrics.registry_while_joining(), stop.clone()),
        ];
        let stop = stop.drop_guard();
        let joined = tokio::select! {
            joined = joining => joined,
            () = stop_requested.notified() => Err(NodeError::StopRequested),
        };
        drop(stop);
        for server in servers {
            let _ = server.await;
        }
        joined
    }
}
