//! What one side makes, the other reads: the largest of everything that a validator stores, and sends to others.

mod calls;
mod rows;
#[path = "../../../sync/tests/it/values.rs"]
pub(super) mod values;
