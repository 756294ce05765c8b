//! Starts tasks. The runtime's code is compiled again for each type of task, so here all have one type.

use std::any::Any;

use futures_util::future::BoxFuture;
use tokio::sync::Semaphore;
use tokio::task::{JoinError, JoinHandle};

type Anything = Box<dyn Any + Send>;

/// Starts a task.
pub fn spawn(task: impl Future<Output = ()> + Send + 'static) -> JoinHandle<()> {
    tokio::spawn(Box::pin(task) as BoxFuture<'static, ()>)
}

/// Starts work on a thread that may block. It is done whether or not anybody waits for what it gives.
pub fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> impl Future<Output = Result<T, JoinError>> {
    let done = start(Box::new(|| Box::new(work())));
    async { Ok(*done.await?.downcast().expect("the work gives this type")) }
}

/// The same for a client, which may hang up and ask again: a few are at work at a time, and what waits is dropped with its call.
pub(crate) async fn blocking_for_client<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, JoinError> {
    static PLACES: Semaphore = Semaphore::const_new(8);
    let place = PLACES.acquire().await.expect("it is never closed");
    let done = blocking(move || {
        let _place = place;
        work()
    });
    done.await
}

fn start(work: Box<dyn FnOnce() -> Anything + Send>) -> JoinHandle<Anything> {
    tokio::task::spawn_blocking(work)
}
