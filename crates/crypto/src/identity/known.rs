//! What is kept of keys that were seen lately.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use curve25519_dalek::edwards::{CompressedEdwardsY, EdwardsPoint};
use quorate_types::{IdentityKey, PagedMap};

use super::multiples::Multiples;

/// Keys that are kept as points at least, and half of those that are at most: some 4 MB.
const POINTS: usize = 8_192;
/// The same of keys with a table, which have signed alone before: some 10 MB at most.
const TABLES: usize = 512;

/// Keys that need not be read again, and tables of those that sign often. What is known of keys changes how long a verdict takes, and
/// never the verdict.
///
/// It is bounded: what was not asked for lately is forgotten.
#[derive(Default)]
pub struct KnownKeys {
    points: Mutex<Recent<EdwardsPoint>>,
    tables: Mutex<Recent<Arc<Multiples>>>,
}

/// A key as a point.
#[derive(Clone, Copy)]
pub(super) struct KnownKey {
    pub(super) point: EdwardsPoint,
    /// Whether it was asked for before.
    pub(super) recurs: bool,
}

impl KnownKeys {
    /// The point of a key, in any encoding (ZIP 215); `None` if it has none.
    pub(super) fn read(&self, key: &IdentityKey) -> Option<KnownKey> {
        if let Some(point) = lock(&self.points).get(key, POINTS) {
            let recurs = true;
            return Some(KnownKey { point, recurs });
        }
        let point = CompressedEdwardsY(key.0).decompress()?;
        lock(&self.points).put(*key, point, POINTS);
        let recurs = false;
        Some(KnownKey { point, recurs })
    }

    /// The table of a key, if that recurs: making one takes about as long as verifying a signature without.
    pub(super) fn table(&self, key: &IdentityKey, known: &KnownKey) -> Option<Arc<Multiples>> {
        if !known.recurs {
            return None;
        }
        if let Some(table) = lock(&self.tables).get(key, TABLES) {
            return Some(table);
        }
        let table = Arc::new(Multiples::of_key(known.point));
        lock(&self.tables).put(*key, Arc::clone(&table), TABLES);
        Some(table)
    }
}

impl core::fmt::Debug for KnownKeys {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("KnownKeys").finish_non_exhaustive()
    }
}

/// A change of these is one call that does not panic.
fn lock<T>(values: &Mutex<T>) -> MutexGuard<'_, T> {
    values.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Values by key in two generations. Once the younger one is full, the older one is forgotten; what is asked for gets young again.
struct Recent<T> {
    young: PagedMap<IdentityKey, T>,
    old: PagedMap<IdentityKey, T>,
}

impl<T> Default for Recent<T> {
    fn default() -> Self {
        Self {
            young: PagedMap::new(),
            old: PagedMap::new(),
        }
    }
}

impl<T: Clone> Recent<T> {
    fn get(&mut self, key: &IdentityKey, generation: usize) -> Option<T> {
        if let Some(value) = self.young.get(key) {
            return Some(value.clone());
        }
        let value = self.old.remove(key)?;
        self.put(*key, value.clone(), generation);
        Some(value)
    }

    fn put(&mut self, key: IdentityKey, value: T, generation: usize) {
        if self.young.len() >= generation {
            self.old = core::mem::take(&mut self.young);
        }
        self.young.insert(key, value);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_asked_for_is_kept_and_the_rest_is_forgotten() {
        let key = |number: u8| IdentityKey([number; 32]);
        let mut recent = Recent::default();
        recent.put(key(0), 0, 4);
        for number in 1..100 {
            recent.put(key(number), number, 4);
            assert_eq!(recent.get(&key(0), 4), Some(0), "after {number}");
            assert!(recent.young.len() + recent.old.len() <= 8);
        }
        assert_eq!(recent.get(&key(50), 4), None);
        assert_eq!(recent.get(&key(99), 4), Some(99));
    }
}
