//! Ctrl-C. The first one ends a run with a summary, once that listens for it. Any other, and SIGTERM, ends the program at once,
//! after tidying up.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::Context;
use quorate_console::failure::Failure;
use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::low_level::emulate_default_handler;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

use crate::Run;

/// How long work has to come to a pause.
const GRACE: Duration = Duration::from_secs(1);

/// Signals that come so soon after one are the same: `timeout` sends its own to the program, and then to its group.
const ECHO: Duration = Duration::from_millis(100);

/// Whether the command takes care of Ctrl-C by itself. Like signals, that is a matter of the whole process.
static IS_HEARD: AtomicBool = AtomicBool::new(false);

/// Keeps every Ctrl-C from here on for the caller, also one that comes while nobody waits for it.
pub(crate) fn listen_for_ctrl_c() -> anyhow::Result<Signal> {
    let ctrl_c = listen()?;
    IS_HEARD.store(true, Ordering::Relaxed);
    Ok(ctrl_c)
}

/// Does work that has processes and temporary directories. SIGTERM, a Ctrl-C that it does not listen for, or a second one, drops it, and
/// so those, and then ends the program as that signal does. Work that computes without a pause cannot be dropped, and is ended all the same.
pub(crate) async fn tidily(work: Run) -> Result<(), Failure> {
    let mut terminate = signal(SignalKind::terminate()).context("cannot watch for SIGTERM")?;
    let mut ctrl_c = listen()?;
    let (tell, told) = oneshot::channel();
    let watch = tokio::spawn(async move {
        let last = tokio::select! {
            Some(()) = final_ctrl_c(&mut ctrl_c) => SIGINT,
            Some(()) = terminate.recv() => SIGTERM,
            else => return,
        };
        let _ = tell.send(last);
        sleep(GRACE).await;
        // It ends the program in any case: by abort, if the signal does not.
        let _ = emulate_default_handler(last);
    });
    // Removing files may take longer than the grace.
    let unheard = async { told.await.inspect(|_| watch.abort()) };
    let last = tokio::select! {
        biased;
        Ok(last) = unheard => last,
        done = work => return done,
    };
    Ok(emulate_default_handler(last).context("cannot end by the signal")?)
}

/// Waits for a Ctrl-C that the command does not take care of.
async fn final_ctrl_c(ctrl_c: &mut Signal) -> Option<()> {
    ctrl_c.recv().await?;
    if IS_HEARD.load(Ordering::Relaxed) {
        let echoes = async { while ctrl_c.recv().await.is_some() {} };
        let _ = timeout(ECHO, echoes).await;
        ctrl_c.recv().await?;
    }
    Some(())
}

fn listen() -> anyhow::Result<Signal> {
    signal(SignalKind::interrupt()).context("cannot watch for SIGINT")
}
