//! Values that are computed once.

use std::collections::BTreeMap;
use std::sync::Mutex;

/// What a function gave for each key so far.
pub(super) struct Memo<K, V>(Mutex<BTreeMap<K, V>>);

impl<K: Ord, V: Clone> Memo<K, V> {
    pub(super) const fn new() -> Self {
        Self(Mutex::new(BTreeMap::new()))
    }

    pub(super) fn get(&self, key: K, make: impl FnOnce() -> V) -> V {
        let mut known = self.0.lock().expect("no panic while locked");
        known.entry(key).or_insert_with(make).clone()
    }
}
