//! What a `PagedMap` takes for an entry with a random key of 32 bytes, against a `BTreeMap`.

use std::collections::BTreeMap;
use std::hint::black_box;
use std::time::Instant;

use quorate_types::{PagedMap, TransactionId};

/// Nanoseconds for each key.
fn each(keys: &[TransactionId], job: impl FnMut(&TransactionId)) -> f64 {
    let start = Instant::now();
    keys.iter().for_each(job);
    start.elapsed().as_secs_f64() * 1e9 / keys.len() as f64
}

/// Adds all keys, finds them, and removes them.
macro_rules! measure {
    ($map:ident, $keys:expr) => {{
        let mut map = $map::new();
        [
            each($keys, |key| assert!(map.insert(*key, 0u64).is_none())),
            each($keys, |key| assert!(black_box(map.get(key)).is_some())),
            each($keys, |key| assert!(map.remove(key).is_some())),
        ]
    }};
}

fn main() {
    println!("   entries  job      pages, ns  tree, ns  ratio");
    for count in [10_000u32, 100_000, 1_000_000] {
        let keys = (0..count).map(|number| TransactionId::of_bytes(&number.to_le_bytes()));
        let keys: Vec<_> = keys.collect();
        let (pages, tree) = (measure!(PagedMap, &keys), measure!(BTreeMap, &keys));
        for (job, (pages, tree)) in ["add", "find", "remove"].iter().zip(pages.iter().zip(tree)) {
            let ratio = pages / tree;
            println!("{count:10}  {job:7} {pages:10.0} {tree:9.0} {ratio:6.2}");
        }
    }
}
