//! Whatever is done to them, they answer as the trees of the standard library do.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::vec::Vec;
use core::hash::BuildHasher;
use core::ops::Bound;
use std::hash::RandomState;
use std::panic::{AssertUnwindSafe, catch_unwind};

use proptest::collection::vec;
use proptest::prelude::*;

use super::map::PAGE;
use super::{PagedMap, PagedSet};

/// Enough for a dozen pages.
const KEYS: u16 = 600;

type Tree = BTreeMap<u16, u16>;

/// What to do, with which key, and another one.
fn steps() -> impl Strategy<Value = Vec<(u8, u16, u16)>> {
    vec((0..16u8, 0..KEYS, 0..KEYS), 0..60)
}

fn require_paged(map: &PagedMap<u16, u16>) {
    let lengths: Vec<usize> = map.pages.iter().map(Vec::len).collect();
    let is_page = |len: &usize| (1..=PAGE).contains(len);
    assert!(lengths.iter().all(is_page), "{lengths:?}");
    let are_apart = |two: &[usize]| two[0] + two[1] > PAGE / 2;
    assert!(lengths.windows(2).all(are_apart), "{lengths:?}");
    assert_eq!(lengths.iter().sum::<usize>(), map.len());
}

/// Takes from both ends, as the bits of `turns` say.
fn by_turns<T>(mut items: impl DoubleEndedIterator<Item = T>, turns: u16) -> Vec<T> {
    let next = |turn: u32| match turns.rotate_right(turn) & 1 {
        0 => items.next(),
        _ => items.next_back(),
    };
    (0..).map_while(next).collect()
}

/// Changes both alike, mostly in many neighbours at once: else pages would seldom split, join or end.
fn change(map: &mut PagedMap<u16, u16>, tree: &mut Tree, (step, key, other): (u8, u16, u16)) {
    let run = key..KEYS.min(key + other % 150);
    match step {
        0 => {
            let (mut upper, mut expected) = (map.split_off(&key), tree.split_off(&key));
            require_paged(&upper);
            require_paged(map);
            assert!(upper.iter().eq(&expected));
            if other % 2 == 0 {
                core::mem::swap(map, &mut upper);
                core::mem::swap(tree, &mut expected);
            }
        }
        1 => {
            let keep = |at: &u16, value: &mut u16| {
                *value += 1;
                !run.contains(at) && at.is_multiple_of(1 + other % 4)
            };
            map.retain(keep);
            tree.retain(keep);
        }
        2 => run.for_each(|_| assert_eq!(map.pop_first(), tree.pop_first())),
        3 => run.for_each(|_| assert_eq!(map.pop_last(), tree.pop_last())),
        4 => {
            let due = tree.first_entry().filter(|first| *first.key() < key);
            let popped = map.pop_first_if(|first, _| *first < key);
            assert_eq!(popped, due.map(|first| first.remove_entry()));
        }
        5..=7 => {
            for key in run.rev().filter(|key| key % 9 != other % 16) {
                assert_eq!(map.remove(&key), tree.remove(&key));
                require_paged(map);
            }
        }
        8 => {
            map.values_mut().for_each(|value| *value += 1);
            tree.values_mut().for_each(|value| *value += 1);
        }
        9 => {
            let found = (other % 2 == 0).then_some(other);
            let expected = tree.get(&key).copied().or(found);
            assert_eq!(map.entry(key).or_find(|| found).copied(), expected);
            tree.extend(expected.map(|value| (key, value)));
        }
        10..=12 => run.rev().for_each(|key| {
            *map.entry(key).or_insert(other) += key % 7;
            *tree.entry(key).or_insert(other) += key % 7;
        }),
        _ => run.for_each(|key| assert_eq!(map.insert(key, other), tree.insert(key, other))),
    }
}

#[test]
fn pages_grow_when_there_are_very_many_and_are_joined_all_the_same() {
    const COUNT: u32 = 500_000;
    let mut set: PagedMap<u32, ()> = (0..COUNT).map(|key| (key, ())).collect();
    let pages = set.pages.len();
    assert!(pages < COUNT as usize / (PAGE / 2) * 9 / 10, "{pages}");
    assert!(set.keys().copied().eq(0..COUNT));

    let (last, is_kept) = (COUNT - 10_000, |key: &u32| key.is_multiple_of(3));
    for key in (last..COUNT).filter(|key| !is_kept(key)) {
        assert_eq!(set.remove(&key), Some(()));
    }
    assert!(set.pages.len() < pages);
    let left = set.range(last..).map(|(key, ())| *key);
    assert!(left.eq((last..COUNT).filter(is_kept)));
}

#[test]
fn a_panic_while_entries_are_judged_leaves_those_that_were_not() {
    let mut map: PagedMap<_, _> = (0..KEYS).map(|key| (key, key)).collect();
    let keep = |key: &u16, _: &mut u16| {
        assert!(*key < 300, "no further");
        key.is_multiple_of(50)
    };
    assert!(catch_unwind(AssertUnwindSafe(|| map.retain(keep))).is_err());
    require_paged(&map);
    let left = (0..300).step_by(50).chain(300..KEYS);
    assert!(map.keys().copied().eq(left));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(100))]

    #[test]
    fn a_map_answers_as_a_tree(first in vec((0..KEYS, 0..KEYS), 0..800), steps in steps()) {
        let mut map: PagedMap<_, _> = first.iter().copied().collect();
        let mut tree: Tree = first.into_iter().collect();
        for step @ (_, key, other) in steps {
            change(&mut map, &mut tree, step);
            require_paged(&map);
            prop_assert!(map.iter().eq(&tree));
            prop_assert_eq!(map.get(&other), tree.get(&other));
            prop_assert_eq!(map.last_key_value(), tree.last_key_value());

            let (low, high) = (key.min(other), key.max(other) + 1);
            let bounds = |key| [Bound::Included(key), Bound::Excluded(key), Bound::Unbounded];
            let range = (bounds(low)[usize::from(key % 3)], bounds(high)[usize::from(other % 3)]);
            prop_assert_eq!(by_turns(map.range(range), key), by_turns(tree.range(range), key));
            prop_assert_eq!(map.range(high..low).count(), 0);
        }
        prop_assert_eq!(format!("{map:?}"), format!("{tree:?}"));

        // The same entries, in other pages.
        let mut same: PagedMap<_, _> = tree.clone().into_iter().rev().collect();
        let hasher = RandomState::new();
        prop_assert_eq!(hasher.hash_one(&same), hasher.hash_one(&map));
        prop_assert_eq!(&same, &map);
        *same.entry(0).or_default() += 1;
        prop_assert_ne!(&same, &map);
        prop_assert!(map.into_iter().eq(tree));
    }

    #[test]
    fn a_set_answers_as_a_tree(first in vec(0..KEYS, 0..200), steps in steps()) {
        let mut set: PagedSet<_> = first.iter().copied().collect();
        let mut tree: BTreeSet<_> = first.into_iter().collect();
        for (step, member, other) in steps {
            match step {
                0 => prop_assert!(set.split_off(&member).into_iter().eq(tree.split_off(&member))),
                1 => prop_assert_eq!(set.pop_first(), tree.pop_first()),
                2 => prop_assert_eq!(set.pop_last(), tree.pop_last()),
                3 => {
                    set.retain(|it| it % 8 != other % 8);
                    tree.retain(|it| it % 8 != other % 8);
                }
                4..=8 => prop_assert_eq!(set.remove(&member), tree.remove(&member)),
                _ => prop_assert_eq!(set.insert(member), tree.insert(member)),
            }
            prop_assert!(set.iter().eq(&tree));
            prop_assert!(set.range(other..).eq(tree.range(other..)));
            prop_assert_eq!(set.contains(&other), tree.contains(&other));
            prop_assert_eq!((set.first(), set.last()), (tree.first(), tree.last()));
        }
    }
}
