//! Maps of many entries.

use alloc::vec::Vec;
use core::cmp::Ordering;
use core::hash::{Hash, Hasher};
use core::ops::{Bound, Index, RangeBounds};
use core::{fmt, mem};

use super::entries::{EntriesMut, IntoPagedEntries, PagedEntries};

/// Entries at which a page is split, unless there are very many pages.
pub(super) const PAGE: usize = 64;
/// Then it takes one entry for so many pages.
const PAGES_AN_ENTRY: usize = 128;

/// A map of many entries, as a list sorted by key and cut into pages. Where the cuts are shows only in the `size_hint` and
/// `Debug` of its iterators.
pub struct PagedMap<K, V> {
    /// None is empty. Two neighbours have more than half a page together, which bounds the memory of an entry.
    pub(super) pages: Vec<Vec<(K, V)>>,
    len: usize,
}

/// Where an entry is, or belongs. That may be the end of a page, or of a map that has none.
#[derive(Clone, Copy)]
struct Place {
    page: usize,
    at: usize,
}

impl<K, V> PagedMap<K, V> {
    /// A map without entries.
    #[must_use]
    pub const fn new() -> Self {
        Self {
            pages: Vec::new(),
            len: 0,
        }
    }

    /// How many entries it has.
    #[must_use]
    pub const fn len(&self) -> usize {
        self.len
    }

    /// Whether it has none.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The entry with the least key.
    #[must_use]
    pub fn first_key_value(&self) -> Option<(&K, &V)> {
        self.iter().next()
    }

    /// The entry with the greatest key.
    #[must_use]
    pub fn last_key_value(&self) -> Option<(&K, &V)> {
        self.iter().next_back()
    }

    /// Removes the entry with the least key, and gives it.
    pub fn pop_first(&mut self) -> Option<(K, V)> {
        if self.is_empty() {
            return None;
        }
        Some(self.take(Place { page: 0, at: 0 }))
    }

    /// The same, if `is_due` holds of it.
    pub fn pop_first_if(&mut self, is_due: impl FnOnce(&K, &V) -> bool) -> Option<(K, V)> {
        match self.first_key_value() {
            Some((key, value)) if is_due(key, value) => self.pop_first(),
            _ => None,
        }
    }

    /// Removes the entry with the greatest key, and gives it.
    pub fn pop_last(&mut self) -> Option<(K, V)> {
        let at = self.pages.last()?.len() - 1;
        let page = self.pages.len() - 1;
        Some(self.take(Place { page, at }))
    }

    /// Keeps the entries for which `keep` holds, which is asked in the order of keys.
    pub fn retain(&mut self, mut keep: impl FnMut(&K, &mut V) -> bool) {
        self.retain_by(&mut keep);
    }

    fn retain_by(&mut self, keep: &mut dyn FnMut(&K, &mut V) -> bool) {
        let map = Thinning(self);
        for page in &mut map.0.pages {
            page.retain_mut(|(key, value)| keep(key, value));
        }
    }

    /// Removes all entries.
    pub fn clear(&mut self) {
        *self = Self::new();
    }

    /// Keys and values, ascending by key.
    #[must_use]
    pub fn iter(&self) -> PagedEntries<'_, K, V> {
        PagedEntries::new(&[], &self.pages, &[])
    }

    /// Keys and values, ascending by key, the values to be changed.
    pub fn iter_mut(&mut self) -> impl Iterator<Item = (&K, &mut V)> {
        EntriesMut {
            page: [].iter_mut(),
            pages: self.pages.iter_mut(),
        }
    }

    /// Keys, ascending.
    pub fn keys(&self) -> impl DoubleEndedIterator<Item = &K> + Clone {
        self.iter().map(|(key, _)| key)
    }

    /// Values, ascending by key.
    pub fn values(&self) -> impl DoubleEndedIterator<Item = &V> + Clone {
        self.iter().map(|(_, value)| value)
    }

    /// Values, ascending by key, to be changed.
    pub fn values_mut(&mut self) -> impl Iterator<Item = &mut V> {
        self.iter_mut().map(|(_, value)| value)
    }

    /// The values that it had, ascending by key.
    pub fn into_values(self) -> impl Iterator<Item = V> {
        self.into_iter().map(|(_, value)| value)
    }

    /// Entries of a full page. They grow with the list of pages, so that neither is much to move.
    fn full(&self) -> usize {
        PAGE.max(self.pages.len() / PAGES_AN_ENTRY)
    }

    fn value_at(&mut self, Place { page, at }: Place) -> &mut V {
        &mut self.pages[page][at].1
    }

    /// Adds an entry where it belongs, and gives where it is then.
    fn put(&mut self, Place { mut page, mut at }: Place, entry: (K, V)) -> Place {
        if self.is_empty() {
            self.pages.insert(0, Vec::new());
        } else if self.pages[page].len() >= self.full() {
            let half = self.pages[page].len() / 2;
            let upper = self.pages[page].split_off(half);
            self.pages.insert(page + 1, upper);
            if at > half {
                (page, at) = (page + 1, at - half);
            }
        }
        self.pages[page].insert(at, entry);
        self.len += 1;
        Place { page, at }
    }

    fn take(&mut self, Place { page, at }: Place) -> (K, V) {
        let entry = self.pages[page].remove(at);
        self.len -= 1;
        self.mend(page);
        entry
    }

    /// Restores what holds of pages after one has lost an entry, or any number if it is the first or the last.
    fn mend(&mut self, page: usize) {
        let (half, pages) = (self.full() / 2, &mut self.pages);
        let own = pages[page].len();
        let upper = if page > 0 && pages[page - 1].len() + own <= half {
            page
        } else if page + 1 < pages.len() && own + pages[page + 1].len() <= half {
            page + 1
        } else if own == 0 {
            page
        } else {
            return;
        };
        let mut joined = pages.remove(upper);
        if !joined.is_empty() {
            pages[upper - 1].append(&mut joined);
        }
    }
}

impl<K: Ord, V> PagedMap<K, V> {
    /// The value of a key.
    #[must_use]
    pub fn get(&self, key: &K) -> Option<&V> {
        match self.place(key) {
            Ok(Place { page, at }) => Some(&self.pages[page][at].1),
            Err(_) => None,
        }
    }

    /// The value of a key, to be changed.
    pub fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        match self.place(key) {
            Ok(place) => Some(self.value_at(place)),
            Err(_) => None,
        }
    }

    /// Whether a key has a value.
    #[must_use]
    pub fn contains_key(&self, key: &K) -> bool {
        self.place(key).is_ok()
    }

    /// Sets a value, and gives the one before.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.place(&key) {
            Ok(place) => Some(mem::replace(self.value_at(place), value)),
            Err(place) => {
                self.put(place, (key, value));
                None
            }
        }
    }

    /// Removes a key, and gives its value.
    pub fn remove(&mut self, key: &K) -> Option<V> {
        match self.place(key) {
            Ok(place) => Some(self.take(place).1),
            Err(_) => None,
        }
    }

    /// The place of a key, to be filled if it is empty.
    pub fn entry(&mut self, key: K) -> PagedEntry<'_, K, V> {
        PagedEntry {
            place: self.place(&key),
            map: self,
            key,
        }
    }

    /// Removes the entries from `key` on, and gives them.
    #[must_use]
    pub fn split_off(&mut self, key: &K) -> Self {
        if self.is_empty() {
            return Self::new();
        }
        let (Ok(Place { page, at }) | Err(Place { page, at })) = self.place(key);
        let mut pages = self.pages.split_off(page + 1);
        pages.insert(0, self.pages[page].split_off(at));
        let mut len = 0;
        for page in &pages {
            len += page.len();
        }
        let mut upper = Self { pages, len };
        self.len -= len;
        self.mend(page);
        upper.mend(0);
        upper
    }

    /// The entries with keys in a range, ascending; none if it ends before it begins.
    pub fn range(&self, keys: impl RangeBounds<K>) -> PagedEntries<'_, K, V> {
        self.between(keys.start_bound(), keys.end_bound())
    }

    fn between(&self, start: Bound<&K>, end: Bound<&K>) -> PagedEntries<'_, K, V> {
        let [.., last] = &self.pages[..] else {
            return self.iter();
        };
        let below = |key, also_at| match self.place(key) {
            Ok(Place { page, at }) => (page, at + usize::from(also_at)),
            Err(Place { page, at }) => (page, at),
        };
        let (first, from) = match start {
            Bound::Included(key) => below(key, false),
            Bound::Excluded(key) => below(key, true),
            Bound::Unbounded => (0, 0),
        };
        let (last, to) = match end {
            Bound::Included(key) => below(key, true),
            Bound::Excluded(key) => below(key, false),
            Bound::Unbounded => (self.pages.len() - 1, last.len()),
        };
        let pages = &self.pages[..];
        if first < last {
            let between = &pages[first + 1..last];
            PagedEntries::new(&pages[first][from..], between, &pages[last][..to])
        } else if first == last && from < to {
            PagedEntries::new(&pages[first][from..to], &[], &[])
        } else {
            PagedEntries::new(&[], &[], &[])
        }
    }

    fn place(&self, key: &K) -> Result<Place, Place> {
        // The last page that begins at or below the key, or else the first.
        let pages = &self.pages[..];
        let (mut page, mut end) = (0, pages.len());
        if end == 0 {
            return Err(Place { page, at: 0 });
        }
        while end - page > 1 {
            let middle = page + (end - page) / 2;
            match pages[middle][0].0.cmp(key) {
                Ordering::Greater => end = middle,
                Ordering::Less | Ordering::Equal => page = middle,
            }
        }
        let entries = &pages[page][..];
        let (mut at, mut end) = (0, entries.len());
        while at < end {
            let middle = at + (end - at) / 2;
            match entries[middle].0.cmp(key) {
                Ordering::Less => at = middle + 1,
                Ordering::Equal => return Ok(Place { page, at: middle }),
                Ordering::Greater => end = middle,
            }
        }
        Err(Place { page, at })
    }
}

/// A map whose pages lose any number of entries. It is whole again when this is dropped, also by a panic.
struct Thinning<'a, K, V>(&'a mut PagedMap<K, V>);

impl<K, V> Drop for Thinning<'_, K, V> {
    fn drop(&mut self) {
        let half = self.0.full() / 2;
        let PagedMap { pages, len } = self.0;
        // Pages below `kept` are done, and those from there to `next` empty.
        let mut kept = 0;
        *len = 0;
        for next in 0..pages.len() {
            let mut page = mem::take(&mut pages[next]);
            *len += page.len();
            if kept > 0 && pages[kept - 1].len() + page.len() <= half {
                pages[kept - 1].append(&mut page);
            } else if !page.is_empty() {
                pages[kept] = page;
                kept += 1;
            }
        }
        pages.truncate(kept);
    }
}

/// Where the value of a key is, or would be.
pub struct PagedEntry<'a, K, V> {
    map: &'a mut PagedMap<K, V>,
    place: Result<Place, Place>,
    key: K,
}

impl<'a, K, V> PagedEntry<'a, K, V> {
    /// The value, which `find` looks for elsewhere if there is none.
    pub fn or_find(self, find: impl FnOnce() -> Option<V>) -> Option<&'a mut V> {
        let place = match self.place {
            Ok(place) => place,
            Err(place) => self.map.put(place, (self.key, find()?)),
        };
        Some(self.map.value_at(place))
    }

    /// The value, which `make` makes if there is none.
    pub fn or_insert_with(self, make: impl FnOnce() -> V) -> &'a mut V {
        let place = match self.place {
            Ok(place) => place,
            Err(place) => self.map.put(place, (self.key, make())),
        };
        self.map.value_at(place)
    }

    /// The value, which becomes `value` if there is none.
    pub fn or_insert(self, value: V) -> &'a mut V {
        self.or_insert_with(|| value)
    }

    /// The value, which becomes the default if there is none.
    pub fn or_default(self) -> &'a mut V
    where
        V: Default,
    {
        self.or_insert_with(V::default)
    }
}

impl<K: fmt::Debug, V> fmt::Debug for PagedEntry<'_, K, V> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_tuple("PagedEntry").field(&self.key).finish()
    }
}

impl<K, V> Default for PagedMap<K, V> {
    fn default() -> Self {
        Self::new()
    }
}

impl<K: Clone, V: Clone> Clone for PagedMap<K, V> {
    fn clone(&self) -> Self {
        Self {
            pages: self.pages.clone(),
            len: self.len,
        }
    }
}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for PagedMap<K, V> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_map().entries(self).finish()
    }
}

impl<K: PartialEq, V: PartialEq> PartialEq for PagedMap<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.len == other.len && self.iter().eq(other)
    }
}

impl<K: Eq, V: Eq> Eq for PagedMap<K, V> {}

impl<K: Hash, V: Hash> Hash for PagedMap<K, V> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.len.hash(state);
        self.iter().for_each(|entry| entry.hash(state));
    }
}

impl<K: Ord, V> Index<&K> for PagedMap<K, V> {
    type Output = V;

    fn index(&self, key: &K) -> &V {
        self.get(key).expect("the key has a value")
    }
}

/// Of entries with one key the last value stays.
impl<K: Ord, V> Extend<(K, V)> for PagedMap<K, V> {
    fn extend<I: IntoIterator<Item = (K, V)>>(&mut self, entries: I) {
        for (key, value) in entries {
            self.insert(key, value);
        }
    }
}

impl<K: Ord, V> FromIterator<(K, V)> for PagedMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let mut map = Self::new();
        map.extend(entries);
        map
    }
}

impl<K: Ord, V, const N: usize> From<[(K, V); N]> for PagedMap<K, V> {
    fn from(entries: [(K, V); N]) -> Self {
        entries.into_iter().collect()
    }
}

impl<K, V> IntoIterator for PagedMap<K, V> {
    type Item = (K, V);
    type IntoIter = IntoPagedEntries<K, V>;

    fn into_iter(self) -> Self::IntoIter {
        IntoPagedEntries {
            page: Vec::new().into_iter(),
            pages: self.pages.into_iter(),
            left: self.len,
        }
    }
}

impl<'a, K, V> IntoIterator for &'a PagedMap<K, V> {
    type Item = (&'a K, &'a V);
    type IntoIter = PagedEntries<'a, K, V>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}
