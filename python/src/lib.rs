//! The extension module below the Python package `quorate_light`: keys that are parsed once, files verified under them, payees, and
//! secret keys that sign orders.
//!
//! What users see is written in Python, beside this. `docs/proof-formats.md` has the format of the files.

mod beacon;
mod error;
mod payee;
mod proved;
mod secret;

use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use quorate_light::{LightError, TrustedBeacon, TrustedKey};
use quorate_types::{ChainId, Epoch, ShardId, ThresholdKey};

use beacon::BeaconKey;
use error::raised;

/// A pinned key.
#[pyclass(frozen, module = "quorate_light._native")]
struct Key(Root);

enum Root {
    /// A beacon's.
    Beacon(BeaconKey),
    /// One chain's.
    Chain(TrustedKey),
}

#[pymethods]
impl Key {
    #[staticmethod]
    fn beacon(py: Python<'_>, network: &str, group_key: &str) -> PyResult<Self> {
        let network = parsed(ChainId::from_hex(network), "network", ChainId::LENGTH)?;
        let key = TrustedBeacon::new(network, &group_key_of(group_key)?);
        let key = key.map_err(|error| refused(py, &error))?;
        Ok(Self(Root::Beacon(BeaconKey::new(key))))
    }

    #[staticmethod]
    fn chain(
        py: Python<'_>,
        chain: &str,
        shard: u32,
        epoch: u64,
        group_key: &str,
    ) -> PyResult<Self> {
        let chain = parsed(ChainId::from_hex(chain), "chain", ChainId::LENGTH)?;
        let group_key = group_key_of(group_key)?;
        let key = TrustedKey::new(chain, ShardId(shard), Epoch(epoch), &group_key);
        let key = key.map_err(|error| refused(py, &error))?;
        Ok(Self(Root::Chain(key)))
    }

    /// Other threads run while this one computes.
    fn verify<'py>(&self, py: Python<'py>, file: &[u8]) -> PyResult<Bound<'py, PyAny>> {
        let verified = py.detach(|| match &self.0 {
            Root::Beacon(key) => key.verify_bundle(file),
            Root::Chain(key) => key.verify_bundle(file),
        });
        match verified {
            Ok(verified) => proved::to_python(py, &verified),
            Err(error) => Err(refused(py, &error)),
        }
    }
}

fn group_key_of(text: &str) -> PyResult<ThresholdKey> {
    parsed(
        ThresholdKey::from_hex(text),
        "group_key",
        ThresholdKey::LENGTH,
    )
}

fn parsed<T>(value: Option<T>, name: &str, length: usize) -> PyResult<T> {
    let digits = 2 * length;
    value
        .ok_or_else(|| PyValueError::new_err(format!("{name} must be {digits} hexadecimal digits")))
}

/// The package's `ProofError`.
fn refused(py: Python<'_>, error: &LightError) -> PyErr {
    raised(py, "ProofError", error.code(), error)
}

#[pymodule]
mod _native {
    #[pymodule_export]
    use super::Key;
    #[pymodule_export]
    use super::payee::read_payee;
    #[pymodule_export]
    use super::secret::Secret;
}
