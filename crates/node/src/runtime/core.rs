//! The thread that owns the validator's state machine.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use quorate_types::{Height, Timestamp};
use quorate_validator::{Effect, FINALITY_WINDOW, Input, Validator};
use tokio::sync::{mpsc, oneshot};

use super::inbox::Arrival;
use super::shared::{Shared, Window};
use crate::metrics::gauge;

/// Most inputs taken between two looks at the clock and the metrics.
const INPUTS_AT_ONCE: usize = 256;
/// How long the last block may take that was begun before the node stopped.
const LAST_BLOCK: Duration = Duration::from_secs(5);
/// How often operators' figures are refreshed at most.
const STATUS_EVERY_MICROS: u64 = 50_000;

/// Inputs of the core, answers first.
pub(crate) struct Inputs {
    /// Answers to effects.
    pub(crate) answers: mpsc::UnboundedReceiver<Input>,
    /// Verified messages of peers.
    pub(crate) network: mpsc::Receiver<Arrival>,
    /// Resolves when the node stops.
    pub(crate) stop: oneshot::Receiver<()>,
}

impl Inputs {
    /// The next input, a tick if none comes within `wait`, or nothing once the node stops. Peers leave before that, while clients are
    /// still served.
    async fn next(&mut self, wait: Duration) -> Option<Arrival> {
        tokio::select! {
            biased;
            _ = &mut self.stop => None,
            Some(input) = self.answers.recv() => Some(input.into()),
            Some(arrival) = self.network.recv() => Some(arrival),
            () = tokio::time::sleep(wait) => Some(Input::Tick.into()),
        }
    }
}

/// Runs the core until it is told to stop.
pub(crate) fn run(mut validator: Validator, mut inputs: Inputs, shared: &Arc<Shared>) {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .build();
    match runtime {
        Ok(runtime) => runtime.block_on(async {
            drive(&mut validator, &mut inputs, shared).await;
            end(&mut validator, &mut inputs, shared).await;
        }),
        Err(error) => shared.fail(super::error::NodeError::system("timer of the core")(error)),
    }
}

/// Gives back to the pool what a block under way took from it; and if the term is over, all that no commit of it has.
async fn end(validator: &mut Validator, inputs: &mut Inputs, shared: &Arc<Shared>) {
    while shared.building.load(Ordering::Relaxed)
        && let Ok(Some(input)) = tokio::time::timeout(LAST_BLOCK, inputs.answers.recv()).await
    {
        if let Input::Built(block) = input {
            shared.building.store(false, Ordering::Relaxed);
            let payload = block.payload().map(|bytes| block.bytes().slice_ref(bytes));
            shared.restore(block.round(), payload.collect());
        }
    }
    if shared.successor().is_some() {
        let mut out = Vec::new();
        validator.give_back(&mut out);
        perform(&mut out, shared);
    }
}

async fn drive(validator: &mut Validator, inputs: &mut Inputs, shared: &Arc<Shared>) {
    let mut out = Vec::new();
    let mut taken: Vec<Arrival> = Vec::with_capacity(INPUTS_AT_ONCE);
    let mut reported = Timestamp(0);
    // When the figures of the last steps are due, if they were not shown.
    let mut unseen: Option<Timestamp> = None;
    loop {
        let due = validator.deadline().into_iter().chain(unseen).min();
        let wait = due.map_or(u64::MAX, |due| due.micros_since(shared.now()));
        let Some(first) = inputs.next(Duration::from_micros(wait)).await else {
            return;
        };
        taken.push(first);
        while taken.len() < INPUTS_AT_ONCE {
            let answer = inputs.answers.try_recv().map(Arrival::from);
            let Ok(input) = answer.or_else(|_| inputs.network.try_recv()) else {
                break;
            };
            taken.push(input);
        }
        for arrival in taken.drain(..) {
            let (input, room) = arrival.into_parts();
            if let Input::Built(block) = &input {
                shared.building.store(false, Ordering::Relaxed);
                shared.rival.proposed(block.round());
            }
            validator.step(shared.now(), input, &mut out);
            perform(&mut out, shared);
            drop(room);
            if shared.rival.is_found() {
                return;
            }
        }
        let now = shared.now();
        if validator.deadline().is_some_and(|deadline| deadline <= now) {
            validator.step(now, Input::Tick, &mut out);
            perform(&mut out, shared);
        }
        publish_window(validator, shared);
        let next = reported.plus_micros(STATUS_EVERY_MICROS);
        unseen = (now < next).then_some(next);
        if unseen.is_none() {
            reported = now;
            report(validator, shared);
        }
    }
}

fn perform(out: &mut Vec<Effect>, shared: &Arc<Shared>) {
    if !out.is_empty() {
        shared.perform(out.drain(..));
    }
}

/// Tells the readers of peers' streams how far they may go, and whether the validator may propose.
pub(crate) fn publish_window(validator: &Validator, shared: &Shared) {
    shared.vitals.note(validator);
    let next = Window {
        round_most: *validator.consensus().window().end(),
        height_most: Height(
            validator
                .finality()
                .certified
                .0
                .saturating_add(FINALITY_WINDOW),
        ),
    };
    shared.window.send_if_modified(|window| {
        let changed = *window != next;
        *window = next;
        changed
    });
}

fn report(validator: &Validator, shared: &Shared) {
    let status = validator.status();
    let metrics = &shared.metrics;
    metrics.round.set(gauge(status.round.0));
    let decided = [
        ("direct_commit", status.decided.direct_commits),
        ("direct_skip", status.decided.direct_skips),
        ("indirect_commit", status.decided.indirect_commits),
        ("indirect_skip", status.decided.indirect_skips),
    ];
    for (reason, count) in decided {
        metrics.slots_decided.set(reason, count);
    }
    metrics
        .waiting_bytes
        .set(gauge(status.waiting_bytes as u64));
    let refused = [
        ("below_gc", status.refused.below_gc),
        ("too_far_ahead", status.refused.too_far_ahead),
        ("waiting_full", status.refused.waiting_full),
        ("twins_full", status.refused.twins_full),
        ("known", status.refused.known),
    ];
    for (reason, count) in refused {
        metrics.blocks_refused.set(reason, count);
    }
    let mut shown = shared
        .status
        .lock()
        .expect("no thread panics while it holds the status");
    shown.consensus = status;
}

#[cfg(test)]
mod tests {
    use tokio::time::Instant;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_core_sleeps_while_a_node_without_peers_waits_to_stop() {
        let (_answering, answers) = mpsc::unbounded_channel();
        let (stopping, stop) = oneshot::channel();
        let (_, network) = mpsc::channel(1);
        let mut inputs = Inputs {
            answers,
            network,
            stop,
        };
        let (began, wait) = (Instant::now(), Duration::from_secs(1));
        let next = inputs.next(wait).await.map(Arrival::into_parts);
        std::assert_matches!(next, Some((Input::Tick, _)));
        assert_eq!(began.elapsed(), wait);
        drop(stopping);
        assert!(inputs.next(wait).await.is_none());
    }
}
