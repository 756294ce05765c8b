//! Payloads that mean nothing, no two alike.

use bytes::{BufMut, Bytes, BytesMut};
use chacha20::rand_core::Rng;
use quorate_node::random;

/// Bytes that make a payload unlike all others: a number of its connection, and its own.
const UNIQUE_BYTES: usize = 16;

/// Payloads of one connection. Each is its own unique bytes and those of the payloads after it, so that making one copies nothing.
pub struct Opaque {
    connection: u64,
    next: u64,
    bytes: usize,
}

impl Opaque {
    /// Payloads of `bytes` bytes, at least 16.
    pub fn new(bytes: usize) -> Self {
        Self {
            // Even, for what begins with two bytes 0xff names the next committee.
            connection: random::generator().next_u64() & !1,
            next: 0,
            bytes: bytes.max(UNIQUE_BYTES),
        }
    }

    pub(crate) fn take(&mut self, count: usize) -> Vec<Bytes> {
        let parts = count + self.bytes / UNIQUE_BYTES;
        let mut all = BytesMut::with_capacity(parts * UNIQUE_BYTES);
        for number in (self.next..).take(parts) {
            all.put_u64_le(self.connection);
            all.put_u64_le(number);
        }
        self.next += count as u64;
        let (all, starts) = (all.freeze(), (0..).step_by(UNIQUE_BYTES).take(count));
        starts
            .map(|start| all.slice(start..start + self.bytes))
            .collect()
    }

    pub(crate) fn transaction_bytes(&self) -> usize {
        self.bytes
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn payloads_have_their_length_and_are_distinct() {
        let mut sources = [Opaque::new(100), Opaque::new(100)];
        let mut seen = BTreeSet::new();
        for source in &mut sources {
            for _ in 0..3 {
                for payload in source.take(5) {
                    assert_eq!(payload.len(), 100);
                    assert!(seen.insert(payload));
                }
            }
        }
        assert_eq!(seen.len(), 30);
    }
}
