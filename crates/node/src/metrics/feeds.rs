//! Whether a market has prices to go by. While a feed has none, its accounts can neither trade nor be called.

use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use quorate_ledger::Snapshot;
use quorate_settlement::{Clock, Feed};
use quorate_types::{Decode, EntryKey, FeedId};

use super::gauge;

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct FeedLabel {
    feed: u32,
}

/// The metrics of all feeds; none where the chain runs no market.
#[derive(Clone, Debug, Default)]
pub(crate) struct Feeds {
    fresh: Family<FeedLabel, Gauge>,
    halted: Family<FeedLabel, Gauge>,
    age: Family<FeedLabel, Gauge>,
}

impl Feeds {
    /// Reads the state's entries, not the market itself: that is locked while a commit is executed.
    #[inline]
    pub(crate) fn show(&self, state: &Snapshot) {
        for id in state.rules().feeds() {
            let clock: Option<Clock> = entry(state, &EntryKey::Clock);
            if let Some((feed, clock)) = entry(state, &EntryKey::Feed(id)).zip(clock) {
                self.show_feed(id, &feed, clock.now_ms);
            }
        }
    }

    #[inline]
    fn show_feed(&self, id: FeedId, feed: &Feed, now_ms: u64) {
        let label = FeedLabel { feed: id.0 };
        let (is_fresh, is_halted) = (feed.fresh_round(now_ms).is_ok(), feed.halt.is_some());
        self.fresh.get_or_create(&label).set(is_fresh.into());
        self.halted.get_or_create(&label).set(is_halted.into());
        if let Some(last) = &feed.last {
            let age = now_ms.saturating_sub(last.timestamp_ms) / 1_000;
            self.age.get_or_create(&label).set(gauge(age));
        }
    }

    #[inline]
    pub(super) fn register(&self, registry: &mut Registry) {
        let help = "Whether the feed has a price that trades and margin calls can rest on";
        registry.register("feed_fresh", help, self.fresh.clone());
        let help = "Whether a jump of the feed waits to be confirmed";
        registry.register("feed_halted", help, self.halted.clone());
        let help = "Seconds of the chain's time since the feed's last price that counts";
        registry.register("feed_age_seconds", help, self.age.clone());
    }
}

fn entry<T: Decode>(state: &Snapshot, key: &EntryKey) -> Option<T> {
    T::from_bytes(state.market_entry(key)?).ok()
}
