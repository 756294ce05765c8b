//! Ethereum's encoding of texts and lists, RLP.

#[cfg(feature = "api")]
use alloc::vec::Vec;

/// An item, by its content.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Item<'a> {
    Text(&'a [u8]),
    List(&'a [u8]),
}

/// The content of a list that is all there is.
pub(crate) fn only_list(bytes: &[u8]) -> Option<&[u8]> {
    match split(bytes)? {
        (Item::List(content), []) => Some(content),
        _ => None,
    }
}

/// The first item, and what comes after it.
pub(crate) fn split(bytes: &[u8]) -> Option<(Item<'_>, &[u8])> {
    let (first, rest) = bytes.split_first()?;
    // Below 56 bytes the first one says how many there are, else how many bytes do.
    let (offset, is_list) = match first {
        0..=0x7f => return Some((Item::Text(&bytes[..1]), rest)),
        0x80..=0xbf => (0x80, false),
        0xc0..=0xff => (0xc0, true),
    };
    let (length, rest) = match first - offset {
        short @ 0..=55 => (usize::from(short), rest),
        long => {
            let (digits, rest) = rest.split_at_checked(usize::from(long - 55))?;
            let add = |sum: usize, digit: &u8| sum.checked_mul(256)?.checked_add((*digit).into());
            (digits.iter().try_fold(0, add)?, rest)
        }
    };
    let (content, rest) = rest.split_at_checked(length)?;
    let item = if is_list {
        Item::List(content)
    } else {
        Item::Text(content)
    };
    Some((item, rest))
}

#[cfg(feature = "api")]
pub(crate) fn text(bytes: &[u8]) -> Vec<u8> {
    match bytes {
        [single @ 0..=0x7f] => [*single].to_vec(),
        _ => prefixed(0x80, bytes),
    }
}

/// A list of items that are encoded.
#[cfg(feature = "api")]
pub(crate) fn list(items: &[Vec<u8>]) -> Vec<u8> {
    prefixed(0xc0, &items.concat())
}

#[cfg(feature = "api")]
fn prefixed(offset: u8, content: &[u8]) -> Vec<u8> {
    if let Ok(short @ 0..=55) = u8::try_from(content.len()) {
        return [&[offset + short], content].concat();
    }
    let length = content.len().to_be_bytes();
    let digits: Vec<u8> = length.into_iter().skip_while(|digit| *digit == 0).collect();
    let first = digits.iter().fold(offset + 55, |first, _| first + 1);
    [&[first], &digits[..], content].concat()
}
