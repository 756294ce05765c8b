//! What calls are encoded as, as far as these contracts need it.

use quorate_types::EthereumAddress;
use ruint::aliases::U256;

/// An argument of a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Value {
    /// A number, an address, a flag or a hash; or a structure of nothing but such.
    Words(Vec<U256>),
    /// Bytes of any length.
    Bytes(Vec<u8>),
}

impl From<U256> for Value {
    fn from(word: U256) -> Self {
        Self::Words(vec![word])
    }
}

impl From<u64> for Value {
    fn from(number: u64) -> Self {
        U256::from(number).into()
    }
}

impl From<EthereumAddress> for Value {
    fn from(address: EthereumAddress) -> Self {
        U256::from_be_slice(&address.0).into()
    }
}

impl From<&[u8]> for Value {
    fn from(bytes: &[u8]) -> Self {
        Self::Bytes(bytes.to_vec())
    }
}

/// Arguments one after another; bytes stand behind all of them, and where is said in their place.
pub(crate) fn encode(values: &[Value]) -> Vec<u8> {
    let words = values.iter().map(|value| match value {
        Value::Words(words) => words.len(),
        Value::Bytes(_) => 1,
    });
    let behind = 32 * words.sum::<usize>();
    let (mut head, mut tail) = (Vec::new(), Vec::new());
    for value in values {
        match value {
            Value::Words(words) => {
                head.extend(words.iter().flat_map(U256::to_be_bytes::<32>));
            }
            Value::Bytes(bytes) => {
                head.extend(U256::from(behind + tail.len()).to_be_bytes::<32>());
                tail.extend(U256::from(bytes.len()).to_be_bytes::<32>());
                tail.extend(bytes);
                tail.resize(tail.len().next_multiple_of(32), 0);
            }
        }
    }
    head.append(&mut tail);
    head
}
