//! The page `/metrics`.

use axum::http::HeaderValue;
use prometheus_client::registry::Registry;

/// What Prometheus asks for.
const OPEN_METRICS: &str = "application/openmetrics-text";

/// The type of the page, and the page: OpenMetrics for those who accept it, and the older text format for everybody else.
#[inline]
pub(crate) fn encode(registry: &Registry, accept: Option<&HeaderValue>) -> (&'static str, String) {
    let mut text = String::new();
    prometheus_client::encoding::text::encode(&mut text, registry)
        .expect("a string takes everything");
    let accept = accept.and_then(|accept| accept.to_str().ok());
    if accept.is_some_and(|accept| accept.contains(OPEN_METRICS)) {
        let kind = "application/openmetrics-text; version=1.0.0; charset=utf-8";
        (kind, text)
    } else {
        ("text/plain; version=0.0.4; charset=utf-8", older(&text))
    }
}

/// The same in the older format, where a counter's description has the `_total` that its samples have.
#[inline]
fn older(text: &str) -> String {
    let mut older = String::with_capacity(text.len());
    let mut lines = text.lines().filter(|line| *line != "# EOF").peekable();
    while let Some(line) = lines.next() {
        let is_counter = |line: &str| line.starts_with("# TYPE ") && line.ends_with(" counter");
        let described = line.starts_with("# HELP ")
            && lines.peek().is_some_and(|following| is_counter(following));
        let mut words = line.splitn(4, ' ');
        if (described || is_counter(line))
            && let (Some(hash), Some(what), Some(name), Some(rest)) =
                (words.next(), words.next(), words.next(), words.next())
        {
            older.extend([hash, " ", what, " ", name, "_total ", rest]);
        } else {
            older.push_str(line);
        }
        older.push('\n');
    }
    older
}

#[cfg(test)]
mod tests {
    use prometheus_client::metrics::counter::Counter;

    use super::*;
    use crate::metrics::Metrics;

    #[test]
    fn who_accepts_open_metrics_gets_it_and_others_the_older_text() {
        let metrics = Metrics::default();
        metrics.log_syncs.inc_by(3);
        let registry = metrics.registry();
        let accept = HeaderValue::from_static("application/openmetrics-text;q=0.5,*/*;q=0.1");
        let (kind, text) = encode(&registry, Some(&accept));
        assert!(kind.starts_with(OPEN_METRICS));
        assert!(text.contains("# TYPE quorate_log_syncs counter\nquorate_log_syncs_total 3\n"));
        assert!(text.ends_with("# EOF\n"));

        let (kind, text) = encode(&registry, Some(&HeaderValue::from_static("*/*")));
        assert!(kind.starts_with("text/plain"));
        let described = "# HELP quorate_log_syncs_total Syncs of the log.\n\
            # TYPE quorate_log_syncs_total counter\nquorate_log_syncs_total 3\n";
        assert!(text.contains(described), "{text}");
        assert!(text.contains("# TYPE quorate_height gauge\n"));
        assert!(!text.contains("EOF"));
    }

    #[test]
    fn every_sample_is_described_under_its_name() {
        let mut registry = Registry::default();
        registry.register("a", "A counter", Counter::<u64>::default());
        let (_, text) = encode(&registry, None);
        assert_eq!(
            text,
            "# HELP a_total A counter.\n# TYPE a_total counter\na_total 0\n"
        );
    }
}
