//! Sets of many members.

use core::ops::RangeBounds;
use core::{fmt, iter};

use super::{IntoPagedEntries, PagedEntries, PagedMap};

/// A set of many members: the keys of a [`PagedMap`].
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct PagedSet<T>(PagedMap<T, ()>);

impl<T> PagedSet<T> {
    /// A set without members.
    #[must_use]
    pub const fn new() -> Self {
        Self(PagedMap::new())
    }

    /// How many members it has.
    #[must_use]
    pub const fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether it has none.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The least member.
    #[must_use]
    pub fn first(&self) -> Option<&T> {
        self.iter().next()
    }

    /// The greatest member.
    #[must_use]
    pub fn last(&self) -> Option<&T> {
        self.iter().next_back()
    }

    /// Removes the least member, and gives it.
    pub fn pop_first(&mut self) -> Option<T> {
        Some(self.0.pop_first()?.0)
    }

    /// Removes the greatest member, and gives it.
    pub fn pop_last(&mut self) -> Option<T> {
        Some(self.0.pop_last()?.0)
    }

    /// Keeps the members for which `keep` holds.
    pub fn retain(&mut self, mut keep: impl FnMut(&T) -> bool) {
        self.0.retain(|member, ()| keep(member));
    }

    /// Removes all members.
    pub fn clear(&mut self) {
        self.0.clear();
    }

    /// Members, ascending.
    pub fn iter(&self) -> <&Self as IntoIterator>::IntoIter {
        self.into_iter()
    }
}

impl<T: Ord> PagedSet<T> {
    /// Whether this is a member.
    #[must_use]
    pub fn contains(&self, member: &T) -> bool {
        self.0.contains_key(member)
    }

    /// Adds a member, and tells whether it is new.
    pub fn insert(&mut self, member: T) -> bool {
        self.0.insert(member, ()).is_none()
    }

    /// Removes a member, and tells whether it was one.
    pub fn remove(&mut self, member: &T) -> bool {
        self.0.remove(member).is_some()
    }

    /// Removes the members from this one on, and gives them.
    #[must_use]
    pub fn split_off(&mut self, member: &T) -> Self {
        Self(self.0.split_off(member))
    }

    /// The members in a range, ascending; none if it ends before it begins.
    pub fn range(&self, members: impl RangeBounds<T>) -> <&Self as IntoIterator>::IntoIter {
        keys(self.0.range(members))
    }
}

impl<T> Default for PagedSet<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T: fmt::Debug> fmt::Debug for PagedSet<T> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_set().entries(self).finish()
    }
}

impl<T: Ord> Extend<T> for PagedSet<T> {
    fn extend<I: IntoIterator<Item = T>>(&mut self, members: I) {
        for member in members {
            self.insert(member);
        }
    }
}

impl<'a, T: Ord + Copy> Extend<&'a T> for PagedSet<T> {
    fn extend<I: IntoIterator<Item = &'a T>>(&mut self, members: I) {
        self.extend(members.into_iter().copied());
    }
}

impl<T: Ord> FromIterator<T> for PagedSet<T> {
    fn from_iter<I: IntoIterator<Item = T>>(members: I) -> Self {
        let mut set = Self::new();
        set.extend(members);
        set
    }
}

impl<T: Ord, const N: usize> From<[T; N]> for PagedSet<T> {
    fn from(members: [T; N]) -> Self {
        members.into_iter().collect()
    }
}

impl<T> IntoIterator for PagedSet<T> {
    type Item = T;
    type IntoIter = iter::Map<IntoPagedEntries<T, ()>, fn((T, ())) -> T>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter().map(|(member, ())| member)
    }
}

impl<'a, T> IntoIterator for &'a PagedSet<T> {
    type Item = &'a T;
    type IntoIter = iter::Map<PagedEntries<'a, T, ()>, fn((&'a T, &'a ())) -> &'a T>;

    fn into_iter(self) -> Self::IntoIter {
        keys(self.0.iter())
    }
}

fn keys<T>(entries: PagedEntries<'_, T, ()>) -> <&PagedSet<T> as IntoIterator>::IntoIter {
    entries.map(|(member, ())| member)
}
