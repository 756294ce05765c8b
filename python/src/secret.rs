//! An owner's key, which signs orders and what the owner asks of a market.

use aes::Aes128;
use ctr::Ctr128BE;
use ctr::cipher::{KeyIvInit, StreamCipher};
use ed25519_zebra::SigningKey;
use pyo3::prelude::*;
use pyo3::types::PyBytes;
use quorate_light::Payee;
use quorate_types::{AccountId, Blake3, DomainTag, IdentityKey};
use zeroize::{Zeroize, Zeroizing};

/// A secret key. Erased when Python lets go of it; what Python made it of is not.
#[pyclass(frozen, module = "quorate_light._native")]
pub(crate) struct Secret(SigningKey);

impl Drop for Secret {
    fn drop(&mut self) {
        self.0.zeroize();
    }
}

/// Id and signature.
type Signed<'py> = (Bound<'py, PyBytes>, Bound<'py, PyBytes>);

#[pymethods]
impl Secret {
    #[new]
    fn new(seed: [u8; 32]) -> Self {
        Self(SigningKey::from(*Zeroizing::new(seed)))
    }

    /// The key in a key store, whose cipher takes `key` and `iv`.
    #[staticmethod]
    fn sealed(key: [u8; 16], iv: [u8; 16], message: [u8; 32]) -> Self {
        let key = Zeroizing::new(key);
        let mut seed = Zeroizing::new(message);
        Ctr128BE::<Aes128>::new(&(*key).into(), &iv.into()).apply_keystream(&mut *seed);
        Self(SigningKey::from(*seed))
    }

    /// The public key.
    fn owner(&self) -> String {
        self.public().to_hex()
    }

    fn account(&self, sub: u32) -> String {
        AccountId::derive(&self.public(), sub).to_hex()
    }

    fn payee(&self, sub: u32) -> String {
        let owner = self.public();
        Payee { owner, sub }.to_string()
    }

    fn sign_order<'py>(&self, py: Python<'py>, content: &[u8]) -> Signed<'py> {
        self.sign(py, DomainTag::OrderId, DomainTag::OrderSignature, content)
    }

    fn sign_operation<'py>(&self, py: Python<'py>, content: &[u8]) -> Signed<'py> {
        let (id, signature) = (
            DomainTag::SettlementOperation,
            DomainTag::SettlementSignature,
        );
        self.sign(py, id, signature, content)
    }
}

impl Secret {
    fn public(&self) -> IdentityKey {
        IdentityKey(self.0.verification_key().into())
    }

    fn sign<'py>(
        &self,
        py: Python<'py>,
        named: DomainTag,
        signed: DomainTag,
        content: &[u8],
    ) -> Signed<'py> {
        let id = Blake3::new(named).chain(content).finish();
        let message = [signed.bytes().as_slice(), &id].concat();
        let signature = self.0.sign(&message).to_bytes();
        (PyBytes::new(py, &id), PyBytes::new(py, &signature))
    }
}
