//! Calls to validators, from a program that otherwise only computes.

use anyhow::Context;
use quorate_console::failure::{Failure, Kind, OrFail};

pub(crate) fn block_on<T>(call: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .enable_all()
        .build();
    let runtime = runtime
        .context("no thread for the call")
        .or_fail(Kind::Other)?;
    runtime.block_on(call)
}
