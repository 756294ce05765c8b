//! Starts tasks. The runtime's code is compiled again for each type of task, so here all have one type.

use std::any::Any;
use std::sync::{Arc, LazyLock};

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

/// The same, once one of the `places` is free. The work keeps its place until it is done; what waits for one is dropped with its caller.
pub(crate) async fn blocking_within<T: Send + 'static>(
    places: &Arc<Semaphore>,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, JoinError> {
    let place = Arc::clone(places).acquire_owned().await;
    let place = place.expect("nobody closes them");
    let done = blocking(move || {
        let _place = place;
        work()
    });
    done.await
}

/// The same for what the services do for a client themselves, within a few places of the process.
pub(crate) async fn blocking_for_client<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, JoinError> {
    static PLACES: LazyLock<Arc<Semaphore>> = LazyLock::new(|| Arc::new(Semaphore::new(8)));
    blocking_within(&PLACES, work).await
}

fn start(work: Box<dyn FnOnce() -> Anything + Send>) -> JoinHandle<Anything> {
    tokio::task::spawn_blocking(work)
}
