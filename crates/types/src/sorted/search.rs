//! Search in sorted lists that are not in the processor's first cache.

/// Entries that are looked at together.
const WIDTH: usize = 8;

/// Where a key stands in a list sorted by distinct keys, or where it belongs: what `binary_search` gives.
///
/// `key_at` gives the key at a place below `len`. Each step of a binary search waits for memory before it knows where to
/// look next. Here every step looks at seven places at once, and so waits a third as often: among thirty positions, twice.
#[inline]
pub fn search_sorted<K: Ord>(
    len: usize,
    key: &K,
    key_at: impl Fn(usize) -> K,
) -> Result<usize, usize> {
    // Keys before `start` are less than `key`, those from `end` on are not.
    let (mut start, mut end) = (0, len);
    while end - start > WIDTH {
        let step = (end - start) / WIDTH;
        let mut less = 0;
        for number in 1..WIDTH {
            less += usize::from(key_at(start + number * step) < *key);
        }
        if less + 1 < WIDTH {
            end = start + (less + 1) * step;
        }
        if less > 0 {
            start += less * step + 1;
        }
    }
    let mut place = start;
    for at in start..end {
        place += usize::from(key_at(at) < *key);
    }
    if place < len && key_at(place) == *key {
        Ok(place)
    } else {
        Err(place)
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::search_sorted;

    #[test]
    fn it_finds_what_a_binary_search_finds() {
        for len in 0..300 {
            let keys: Vec<usize> = (0..len).map(|number| 2 * number + 1).collect();
            for key in 0..=2 * len + 1 {
                let found = search_sorted(len, &key, |place| keys[place]);
                assert_eq!(found, keys.binary_search(&key), "{key} among {len}");
            }
        }
    }
}
