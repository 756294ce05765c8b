//! Whether a validator that does not run could open its tables, and has their log.

use quorate_files::config::Config;
use quorate_node::database::{self, Directory};

use super::files::Known;
use super::finding::Finding;
use crate::commands::run::if_damaged;

/// Nothing where there are no tables, or a process has them.
pub(super) fn look(config: &Config, known: &Known) -> Option<Finding> {
    let directory = Directory {
        path: &config.data_dir,
        genesis: &known.chain.as_ref()?.0,
        identity: known.identity?,
    };
    let is_idle = || database::in_use(directory.path).is_ok_and(|is_used| !is_used);
    // One that has started meanwhile writes what is being read.
    let opened = is_idle().then(|| directory.try_opening());
    match opened.filter(|_| is_idle())? {
        Ok(is_there) => is_there.then(|| {
            let says =
                "its tables open; the log is not read: `quorate db verify` reads all of both";
            Finding::ok("store", says)
        }),
        Err(error) => {
            let advice = if_damaged(&error).map_or_else(String::new, |it| format!(". {it}"));
            Some(Finding::fail("store", format!("{error}{advice}")))
        }
    }
}
