//! Runs that several tests need, and that are made once.

use std::sync::{Arc, Mutex, OnceLock};

use quorate_sim::{Report, SimOptions, run_seed};

/// What was made, by all that it depends on.
pub(crate) struct Shared<K, V>(Mutex<Vec<(K, Made<V>)>>);

type Made<V> = Arc<OnceLock<V>>;

impl<K: PartialEq, V: Clone> Shared<K, V> {
    pub(crate) const fn new() -> Self {
        Self(Mutex::new(Vec::new()))
    }

    /// The first to ask makes it, and others wait for that. If it panics, the next one tries, and fails by itself.
    pub(crate) fn get(&self, key: K, make: impl FnOnce() -> V) -> V {
        let mut all = self.0.lock().expect("no panic while locked");
        let known = all.iter().position(|(of, _)| *of == key);
        let at = known.unwrap_or_else(|| {
            all.push((key, Arc::default()));
            all.len() - 1
        });
        let made = Arc::clone(&all[at].1);
        drop(all);
        made.get_or_init(make).clone()
    }
}

/// Runs a world that must pass, or fails with its timeline and the command that replays it.
pub(crate) fn passed(options: &SimOptions, seed: u64) -> Report {
    static REPORTS: Shared<String, Report> = Shared::new();
    let options = SimOptions {
        seeds: seed..seed + 1,
        timeline: true,
        ..options.clone()
    };
    REPORTS.get(format!("{options:?}"), || {
        run_seed(&options, seed).unwrap_or_else(|failure| {
            let (timeline, command) = (failure.timeline_text(), failure.replay_command());
            panic!("seed {seed} fails without a deliberate defect\n{timeline}\nreplay: {command}");
        })
    })
}
