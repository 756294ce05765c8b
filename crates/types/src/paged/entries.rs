//! Going through pages. `Flatten` would do, and is several times the code.

use alloc::vec::{self, Vec};
use core::slice;

/// Entries of a [`PagedMap`](super::PagedMap), ascending by key.
#[derive(Debug)]
pub struct PagedEntries<'a, K, V> {
    front: &'a [(K, V)],
    between: &'a [Vec<(K, V)>],
    back: &'a [(K, V)],
}

impl<'a, K, V> PagedEntries<'a, K, V> {
    /// A part of one page, whole pages behind it, and a part of the next.
    pub(super) const fn new(
        front: &'a [(K, V)],
        between: &'a [Vec<(K, V)>],
        back: &'a [(K, V)],
    ) -> Self {
        Self {
            front,
            between,
            back,
        }
    }
}

impl<K, V> Clone for PagedEntries<'_, K, V> {
    fn clone(&self) -> Self {
        Self::new(self.front, self.between, self.back)
    }
}

impl<'a, K, V> Iterator for PagedEntries<'a, K, V> {
    type Item = (&'a K, &'a V);

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            if let [(key, value), rest @ ..] = self.front {
                self.front = rest;
                return Some((key, value));
            }
            match (self.between, self.back) {
                ([page, rest @ ..], _) => (self.front, self.between) = (page, rest),
                ([], []) => return None,
                ([], back) => (self.front, self.back) = (back, &[]),
            }
        }
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.front.len() + self.back.len(), None)
    }

    fn last(mut self) -> Option<Self::Item> {
        self.next_back()
    }
}

impl<K, V> DoubleEndedIterator for PagedEntries<'_, K, V> {
    fn next_back(&mut self) -> Option<Self::Item> {
        loop {
            if let [rest @ .., (key, value)] = self.back {
                self.back = rest;
                return Some((key, value));
            }
            match (self.between, self.front) {
                ([rest @ .., page], _) => (self.back, self.between) = (page, rest),
                ([], []) => return None,
                ([], front) => (self.back, self.front) = (front, &[]),
            }
        }
    }
}

/// The same, with the values to be changed.
pub(super) struct EntriesMut<'a, K, V> {
    pub(super) page: slice::IterMut<'a, (K, V)>,
    pub(super) pages: slice::IterMut<'a, Vec<(K, V)>>,
}

impl<'a, K, V> Iterator for EntriesMut<'a, K, V> {
    type Item = (&'a K, &'a mut V);

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            if let Some((key, value)) = self.page.next() {
                return Some((key, value));
            }
            self.page = self.pages.next()?.iter_mut();
        }
    }
}

/// The entries that a [`PagedMap`](super::PagedMap) had, ascending by key.
#[derive(Debug)]
pub struct IntoPagedEntries<K, V> {
    pub(super) page: vec::IntoIter<(K, V)>,
    pub(super) pages: vec::IntoIter<Vec<(K, V)>>,
    pub(super) left: usize,
}

impl<K, V> Iterator for IntoPagedEntries<K, V> {
    type Item = (K, V);

    fn next(&mut self) -> Option<(K, V)> {
        loop {
            if let Some(entry) = self.page.next() {
                self.left -= 1;
                return Some(entry);
            }
            self.page = self.pages.next()?.into_iter();
        }
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.left, Some(self.left))
    }
}
