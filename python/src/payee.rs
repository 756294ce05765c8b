//! Reading payees.

use pyo3::prelude::*;
use quorate_light::{Payee, PayeeError};

use crate::error::raised;

/// Owner, number and id of the account.
#[pyfunction]
pub(crate) fn read_payee(py: Python<'_>, text: &str) -> PyResult<(String, u32, String)> {
    let refused = |error: PayeeError| raised(py, "PayeeError", error.code(), error);
    let payee: Payee = text.parse().map_err(refused)?;
    Ok((payee.owner.to_hex(), payee.sub, payee.account().to_hex()))
}
