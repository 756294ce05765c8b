//! What a validator that stands by tells its operator: in the log, on the operator's listener, and as metrics.

use std::sync::{Arc, Mutex, PoisonError};

use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use quorate_files::config::{Config, Listen};
use quorate_rpc::Fault;
use quorate_types::{ChainId, IdentityKey};
use tokio::net::TcpListener;
use tokio::sync::{Notify, watch};
use tokio::task::JoinHandle;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::listen::{serve_metrics, serve_while_starting};
use super::stage::Stage;
use crate::api::StartingApi;
use crate::net::{ClientListener, could_listen};

/// How it stands, for people.
#[derive(Default)]
struct Stories {
    seat: String,
    /// Goes first: while a shard is lost nobody there answers.
    lost_shard: Option<&'static str>,
    /// Goes before that: such a validator must not be stopped.
    survivor: Option<&'static str>,
}

/// The listeners of a validator that stands by, and what they say.
pub(crate) struct StandingBy {
    identity: IdentityKey,
    stories: Mutex<Stories>,
    shown: watch::Sender<String>,
    seat_empty: Gauge,
    stop_requested: Arc<Notify>,
    stop: DropGuard,
    servers: Vec<JoinHandle<()>>,
}

impl StandingBy {
    /// Listens where it can: the addresses may be those of the validator whose place this one is to take.
    pub(crate) async fn begin(
        config: &Config,
        chain: ChainId,
        identity: IdentityKey,
        stage: &Stage,
    ) -> Self {
        let seat = "waits for a committee that has this validator".to_owned();
        let (shown, story) = watch::channel(seat.clone());
        stage.follow("stands by", story.clone());
        let (stop, stop_requested) = (CancellationToken::new(), Arc::new(Notify::new()));
        let mut servers = Vec::new();
        let address = &config.listen.admin;
        match ClientListener::bind(address).await {
            Ok(listener) => {
                let api = StartingApi {
                    chain,
                    identity,
                    fault: Fault::standing_by,
                    story,
                    stop_requested: Arc::clone(&stop_requested),
                };
                servers.push(serve_while_starting(listener, api, stop.clone()));
            }
            Err(error) => tracing::warn!(%address, %error, "listen.admin {NOT_FREE}"),
        }
        let (address, seat_empty) = (config.listen.metrics, Gauge::default());
        match TcpListener::bind(address).await {
            Ok(listener) => {
                servers.push(serve_metrics(listener, registry(&seat_empty), stop.clone()));
            }
            Err(error) => tracing::warn!(%address, %error, "listen.metrics {NOT_FREE}"),
        }
        Self {
            identity,
            stories: Mutex::new(Stories {
                seat,
                ..Stories::default()
            }),
            shown,
            seat_empty,
            stop_requested,
            stop: stop.drop_guard(),
            servers,
        }
    }

    /// How it stands with a seat in the next committee. What is new gets a line in the log, unless the shard is lost.
    pub(crate) fn tell(&self, story: &str) {
        self.change(|stories| {
            if stories.seat != story && stories.lost_shard.is_none() {
                tracing::info!(identity = %self.identity, "{story}");
            }
            story.clone_into(&mut stories.seat);
        });
    }

    /// As [`StandingBy::tell`], of what the operator must put right.
    pub(crate) fn warn(&self, story: &str) {
        self.change(|stories| {
            if stories.seat != story {
                tracing::warn!("{story}");
            }
            story.clone_into(&mut stories.seat);
        });
    }

    /// How it stands with a shard that is lost, while it is.
    pub(crate) fn tell_of_lost_shard(&self, story: Option<&'static str>) {
        self.change(|stories| stories.lost_shard = story);
    }

    /// Whether that is what people are told.
    pub(crate) fn is_shard_lost(&self) -> bool {
        let stories = self.stories.lock().unwrap_or_else(PoisonError::into_inner);
        stories.lost_shard.is_some()
    }

    /// What this validator has of a shard that was lost, if anything.
    pub(crate) fn tell_of_survivor(&self, story: Option<&'static str>) {
        self.change(|stories| stories.survivor = story);
    }

    fn change(&self, change: impl FnOnce(&mut Stories)) {
        let mut stories = self.stories.lock().unwrap_or_else(PoisonError::into_inner);
        change(&mut stories);
        let story = stories
            .survivor
            .or(stories.lost_shard)
            .unwrap_or(&stories.seat);
        self.shown.send_replace(story.to_owned());
    }

    /// Whether the newest committee that was heard of has this validator, and so misses it.
    pub(crate) fn note_seat(&self, is_empty: bool) {
        self.seat_empty.set(is_empty.into());
    }

    /// Waits until the operator asks for the end.
    pub(crate) async fn stop_requested(&self) {
        self.stop_requested.notified().await;
    }

    /// Frees the addresses.
    pub(crate) async fn end(self) {
        drop(self.stop);
        for server in self.servers {
            let _ = server.await;
        }
    }
}

/// Warns of the listeners that a validator has only once it sits, and could not have now. `has_peer` if it listens to peers already.
pub(crate) fn warn_of_taken(listen: &Listen, has_peer: bool) {
    let later = [
        ("public", Some(listen.public)),
        ("peer", (!has_peer).then_some(listen.peer)),
        ("http", listen.http),
    ];
    for (name, address) in later {
        if let Some(address) = address
            && let Err(error) = could_listen(address)
        {
            tracing::warn!(%address, %error, "listen.{name} {NOT_FREE}");
        }
    }
}

const NOT_FREE: &str =
    "cannot be listened on: this validator stands by without it, and needs it once it has a seat";

fn registry(seat_empty: &Gauge) -> Registry {
    let mut registry = Registry::with_prefix("quorate");
    let standing_by: Gauge = Gauge::default();
    standing_by.set(1);
    let help = "1 while the validator waits for a seat, or for a share";
    registry.register("standing_by", help, standing_by);
    let help = "1 while it stands by although the committee has it";
    registry.register("seat_empty", help, seat_empty.clone());
    registry
}
