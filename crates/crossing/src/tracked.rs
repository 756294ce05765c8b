//! Maps that remember what was changed in them, so that only that is written to the state tree.

use quorate_types::{PagedMap, PagedSet};

use std::hash::{Hash, Hasher};
use std::ops::Deref;

/// Notes beside the state. No two states differ by them, so all are equal and none enters a hash.
#[derive(Clone, Debug, Default)]
pub(crate) struct Aside<T>(pub(crate) T);

impl<T> PartialEq for Aside<T> {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl<T> Eq for Aside<T> {}

impl<T> Hash for Aside<T> {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

/// A map that notes which keys were written or removed. Reading goes through to the map.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Tracked<K, V> {
    map: PagedMap<K, V>,
    touched: Aside<PagedSet<K>>,
}

impl<K, V> Default for Tracked<K, V> {
    fn default() -> Self {
        Self {
            map: PagedMap::new(),
            touched: Aside(PagedSet::new()),
        }
    }
}

impl<K, V> Deref for Tracked<K, V> {
    type Target = PagedMap<K, V>;

    fn deref(&self) -> &PagedMap<K, V> {
        &self.map
    }
}

impl<K: Ord + Copy, V> Tracked<K, V> {
    /// What a restart read: nothing of it needs writing.
    pub(crate) const fn stored(map: PagedMap<K, V>) -> Self {
        Self {
            map,
            touched: Aside(PagedSet::new()),
        }
    }

    pub(crate) fn insert(&mut self, key: K, value: V) {
        self.touched.0.insert(key);
        self.map.insert(key, value);
    }

    pub(crate) fn remove(&mut self, key: &K) -> Option<V> {
        self.touched.0.insert(*key);
        self.map.remove(key)
    }

    pub(crate) fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        let found = self.map.get_mut(key)?;
        self.touched.0.insert(*key);
        Some(found)
    }

    /// The value of a key, which begins as the default.
    pub(crate) fn slot(&mut self, key: K) -> &mut V
    where
        V: Default,
    {
        self.touched.0.insert(key);
        self.map.entry(key).or_default()
    }

    pub(crate) fn retain(&mut self, mut keep: impl FnMut(&K, &V) -> bool) {
        let touched = &mut self.touched.0;
        self.map.retain(|key, value| {
            let kept = keep(key, value);
            if !kept {
                touched.insert(*key);
            }
            kept
        });
    }

    pub(crate) fn clear(&mut self) {
        self.touched.0.extend(self.map.keys().copied());
        self.map.clear();
    }

    /// The keys that were written or removed since this was last asked, ascending.
    pub(crate) fn take_touched(&mut self) -> PagedSet<K> {
        std::mem::take(&mut self.touched.0)
    }
}

impl<K: Ord + Copy, V> FromIterator<(K, V)> for Tracked<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let map: PagedMap<K, V> = entries.into_iter().collect();
        let touched = Aside(map.keys().copied().collect());
        Self { map, touched }
    }
}
