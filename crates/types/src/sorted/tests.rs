//! Whatever is done to them, they answer as the trees of the standard library do.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::vec::Vec;
use core::ops::Bound;

use proptest::collection::vec;
use proptest::prelude::*;

use super::{SortedMap, SortedSet};
use crate::codec::{Encode, encode_map};

/// What to do, with which key, and another number.
fn steps() -> impl Strategy<Value = Vec<(u8, u16, u16)>> {
    vec((0..24u8, 0..100u16, 0..100u16), 0..400)
}

proptest! {
    #[test]
    fn a_map_answers_as_a_tree(first in vec((0..100u16, 0..100u16), 0..150), steps in steps()) {
        let mut map: SortedMap<_, _> = first.iter().copied().collect();
        let mut tree: BTreeMap<_, _> = first.into_iter().collect();
        for (step, key, other) in steps {
            match step {
                0 => prop_assert!(map.split_off(&key).into_iter().eq(tree.split_off(&key))),
                1 => {
                    map.retain(|_, value| *value % 8 != other % 8);
                    tree.retain(|_, value| *value % 8 != other % 8);
                }
                2 => prop_assert_eq!(map.pop_first(), tree.pop_first()),
                3..=5 => prop_assert_eq!(map.remove(&key), tree.remove(&key)),
                6..=12 => {
                    *map.entry(key).or_insert(other) += 1;
                    *tree.entry(key).or_insert(other) += 1;
                }
                _ => prop_assert_eq!(map.insert(key, other), tree.insert(key, other)),
            }
            prop_assert!(map.iter().eq(&tree));
            prop_assert_eq!(map.get(&other), tree.get(&other));
            prop_assert_eq!(map.last_key_value(), tree.last_key_value());
            let (low, high) = (key.min(other), key.max(other));
            prop_assert!(map.range(low..high).eq(tree.range(low..high)));
            prop_assert_eq!(map.range(high..low).len(), 0);
            let above = (Bound::Excluded(low), Bound::Included(high));
            prop_assert!(map.range(above).eq(tree.range(above)));
        }
        let mut bytes = Vec::new();
        encode_map(&tree, &mut bytes);
        prop_assert_eq!(map.to_bytes(), bytes);
        prop_assert_eq!(format!("{map:?}"), format!("{tree:?}"));
    }

    #[test]
    fn a_set_answers_as_a_tree(steps in steps()) {
        let (mut set, mut tree) = (SortedSet::new(), BTreeSet::new());
        for (step, member, other) in steps {
            if step < 8 {
                prop_assert_eq!(set.remove(&member), tree.remove(&member));
            } else {
                prop_assert_eq!(set.insert(member), tree.insert(member));
            }
            prop_assert!(set.iter().eq(&tree));
            prop_assert_eq!(set.contains(&other), tree.contains(&other));
            prop_assert_eq!(set.last(), tree.last());
        }
    }
}
