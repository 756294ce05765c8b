//! The package's own exceptions.

use std::fmt::Display;

use pyo3::prelude::*;

/// An exception of a class in `quorate_light.error`.
pub(crate) fn raised(py: Python<'_>, class: &str, code: &str, message: impl Display) -> PyErr {
    let class = py
        .import("quorate_light.error")
        .and_then(|module| module.getattr(class));
    match class.and_then(|class| class.call1((code, message.to_string()))) {
        Ok(error) => PyErr::from_value(error),
        Err(broken) => broken,
    }
}
