//! A beacon's rules, which nobody can change later.

use std::path::Path;

use quorate_beacon::Beacon;
use quorate_console::output::grouped;
use quorate_console::tell;
use quorate_types::{BeaconGenesis, BeaconRules, Placement};
use serde::Serialize;

/// Warns of what `genesis bind` will refuse, after all ceremonies; and of a register without room.
pub(crate) fn warn_of_register(beacon: &BeaconGenesis, file: &Path) {
    let (file, rules) = (file.display(), &beacon.rules);
    let places = rules.operators.len() as u64 * u64::from(rules.validators_per_operator);
    if let Err(error) = Beacon::check_register(beacon) {
        tell!("warning: `genesis bind` will refuse {file}: {error}");
    } else if places == beacon.validators.len() as u64 {
        tell!(
            "warning: {file}: no operator has a place to spare, and none can be added later. Nobody could replace an ejected validator, \
             which may end all changes of committees: name more `operators`"
        );
    }
}

#[derive(Serialize)]
pub(super) struct ShownBeacon {
    placement: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    seats: Option<u32>,
    quorum_per_mille: u32,
    epoch_length: u64,
    turn_length: u64,
    stall_epochs: u64,
    validators_per_operator: u32,
    operators: Vec<String>,
}

impl ShownBeacon {
    pub(super) fn new(rules: &BeaconRules) -> Self {
        let (placement, seats) = match rules.placement {
            Placement::Everyone => ("everyone", None),
            Placement::Drawn { seats } => ("drawn", Some(seats)),
            Placement::Partition => ("partition", None),
        };
        Self {
            placement,
            seats,
            quorum_per_mille: rules.quorum_per_mille,
            epoch_length: rules.epoch_length,
            turn_length: rules.turn_length,
            stall_epochs: rules.stall_epochs,
            validators_per_operator: rules.validators_per_operator,
            operators: rules.operators.iter().map(|key| key.to_hex()).collect(),
        }
    }

    pub(super) fn text(&self) -> String {
        let line = |name: &str, what: &str| format!("{name:14} {what}\n");
        let heights = |count: u64| format!("{} heights", grouped(count));
        let mut placement = self.placement.to_owned();
        placement.extend(self.seats.map(|seats| format!(", {seats} seats")));
        let (share, most) = (self.quorum_per_mille, self.validators_per_operator);
        let mut text = line("placement", &placement);
        text += &line(
            "shards' quorum",
            &format!("{share} in 1,000, and n - f at least"),
        );
        text += &line("epoch length", &heights(self.epoch_length));
        text += &line("turn length", &heights(self.turn_length));
        text += &line("stall epochs", &self.stall_epochs.to_string());
        for key in &self.operators {
            text += &line("operator", &format!("{key}, validators: up to {most}"));
        }
        text
    }
}
