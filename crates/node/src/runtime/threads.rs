//! Threads and tasks whose death ends the node: what they were to do is never done, and everything else would wait for it.

use std::thread::JoinHandle;

use tokio::sync::mpsc;

use super::error::NodeError;
use crate::tasks;

/// Where a node's errors go that it cannot go on after.
pub(crate) type Fatal = mpsc::UnboundedSender<NodeError>;

/// Starts a thread.
///
/// # Errors
/// [`NodeError::System`]: none can be had.
pub(crate) fn spawn(
    name: &'static str,
    fatal: &Fatal,
    run: impl FnOnce() + Send + 'static,
) -> Result<JoinHandle<()>, NodeError> {
    let watch = Watch {
        name,
        fatal: fatal.clone(),
    };
    let thread = std::thread::Builder::new().name(name.to_owned());
    let watched = move || {
        let _watch = watch;
        run();
    };
    // Boxed, so that the code which starts threads is compiled once.
    thread
        .spawn(Box::new(watched) as Box<dyn FnOnce() + Send>)
        .map_err(NodeError::system("thread"))
}

/// Starts a task.
pub(crate) fn spawn_task(
    name: &'static str,
    fatal: &Fatal,
    run: impl Future<Output = ()> + Send + 'static,
) -> tokio::task::JoinHandle<()> {
    let watch = Watch {
        name,
        fatal: fatal.clone(),
    };
    tasks::spawn(async move {
        let _watch = watch;
        run.await;
    })
}

/// Tells if it is dropped by a panic.
struct Watch {
    name: &'static str,
    fatal: Fatal,
}

impl Drop for Watch {
    fn drop(&mut self) {
        if std::thread::panicking() {
            // Nobody listens any more when the node stops.
            let _ = self.fatal.send(NodeError::ThreadEnded(self.name));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn who_dies_is_named_and_who_ends_is_not() {
        let (fatal, mut told) = mpsc::unbounded_channel();
        spawn("first", &fatal, || ())
            .expect("a thread")
            .join()
            .expect("no panic");
        let died = spawn("second", &fatal, || panic!("on purpose")).expect("a thread");
        assert!(died.join().is_err());
        spawn_task("third", &fatal, async {})
            .await
            .expect("no panic");
        assert!(
            spawn_task("fourth", &fatal, async { panic!("on purpose") })
                .await
                .is_err()
        );
        drop(fatal);
        for expected in ["second", "fourth"] {
            let error = told.recv().await;
            assert!(matches!(error, Some(NodeError::ThreadEnded(name)) if name == expected));
        }
        assert!(told.recv().await.is_none());
    }
}
