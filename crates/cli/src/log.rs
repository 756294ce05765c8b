//! The program's log, on standard error.

use quorate_files::config::{Log, LogFormat};
use quorate_node::journey;
use tracing::{Level, level_filters::LevelFilter, warn};
use tracing_subscriber::filter::Targets;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;

/// The levels that people may mean by a longer word, such as `warning`.
const LEVELS: [&str; 5] = ["error", "warn", "info", "debug", "trace"];
/// What is logged where the configuration names no level that there is.
const DEFAULT: &str = "info";
/// What is logged of everything else where only modules have levels: errors are never silent by accident.
const BESIDES: &str = "warn";

/// Starts the log. A word that is no level silences nothing: it is told, and the default logged.
pub(crate) fn start(log: &Log) -> anyhow::Result<()> {
    let filter = with_journeys(filter_of(&log.level)?);
    let lines = tracing_subscriber::fmt()
        .with_max_level(LevelFilter::TRACE)
        // Otherwise a line that cannot be written is told with `eprintln!`, which panics: on a full disk that takes a thread with it.
        .log_internal_errors(false)
        .with_writer(std::io::stderr);
    match log.format {
        LogFormat::Text => lines.with_ansi(false).finish().with(filter).init(),
        LogFormat::Json => lines.json().finish().with(filter).init(),
    }
    slips(&log.level).for_each(|slip| warn!("{slip}"));
    Ok(())
}

/// What a level lets through. A module with a level that is none is refused.
pub(crate) fn filter_of(level: &str) -> anyhow::Result<Targets> {
    Ok(Levels::read(level).filter.parse()?)
}

/// What is told of each word that is no level.
pub(crate) fn slips(level: &str) -> impl Iterator<Item = String> {
    Levels::read(level).unknown.into_iter().map(|word| {
        format!(
            "log level {word:?} is neither error, warn, info, debug, trace or off nor a module of this program: logging {DEFAULT}"
        )
    })
}

/// Events at `trace` are left out of the program: HTTP/2 has many. Journeys are told at `debug`, to those who ask for `trace`.
fn with_journeys(filter: Targets) -> Targets {
    if filter.would_enable(journey::TARGET, &Level::TRACE) {
        return filter;
    }
    filter.with_target(journey::TARGET, LevelFilter::OFF)
}

/// A list such as `info,quorate_consensus=debug`, in the words of the filter.
struct Levels {
    filter: String,
    unknown: Vec<String>,
}

impl Levels {
    fn read(text: &str) -> Self {
        let (mut parts, mut unknown) = (Vec::new(), Vec::new());
        let mut general = false;
        let given = text.split(',').map(str::trim);
        for part in given.filter(|part| !part.is_empty()) {
            // The filter takes a bare word that it does not know for a module, and is silent on all others.
            if part.contains('=') || part.starts_with("quorate") {
                parts.push(part);
                continue;
            }
            general = true;
            let word = part.to_ascii_lowercase();
            let meant = LEVELS.into_iter().find(|level| word.starts_with(level));
            parts.push(match meant {
                Some(level) => level,
                None if part.parse::<LevelFilter>().is_ok() => part,
                None => {
                    unknown.push(part.to_owned());
                    DEFAULT
                }
            });
        }
        if !general {
            parts.push(if parts.is_empty() { DEFAULT } else { BESIDES });
        }
        Self {
            filter: parts.join(","),
            unknown,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn journeys_are_told_at_trace_alone() {
        for (text, is_told) in [
            ("debug", false),
            ("info,quorate=debug", false),
            ("info,quorate_journey=debug", false),
            ("trace", true),
            ("info,quorate_journey=trace", true),
        ] {
            let filter = with_journeys(text.parse().unwrap());
            let told = filter.would_enable(journey::TARGET, &Level::DEBUG);
            assert_eq!(told, is_told, "{text}");
        }
    }

    #[test]
    fn no_word_silences_errors_but_off() {
        for (text, filter, unknown) in [
            ("warn", "warn", ""),
            ("warning", "warn", ""),
            ("Errors", "error", ""),
            ("off", "off", ""),
            ("verbose", "info", "verbose"),
            ("", "info", ""),
            ("debug,", "debug", ""),
            ("quorate_node", "quorate_node,warn", ""),
            ("quorate_node=debug", "quorate_node=debug,warn", ""),
            ("info, h2=debug", "info,h2=debug", ""),
        ] {
            let levels = Levels::read(text);
            assert_eq!(levels.filter, filter, "{text}");
            assert_eq!(levels.unknown.concat(), unknown, "{text}");
            assert!(levels.filter.parse::<Targets>().is_ok(), "{text}");
        }
    }
}
