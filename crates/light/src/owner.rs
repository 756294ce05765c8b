//! Keys that somebody can own something with. People take an account's id for its owner's key: both have 64 digits.

use curve25519_dalek::edwards::CompressedEdwardsY;
use quorate_types::IdentityKey;

/// Whether a secret can have this key: it is a point of prime order then, in its one encoding. Of other strings of 32 bytes, such as
/// account ids, one in sixteen looks like that.
#[must_use]
pub fn can_be_owned(key: &IdentityKey) -> bool {
    let encoded = CompressedEdwardsY(key.0);
    encoded.decompress().is_some_and(|point| {
        point.compress() == encoded && point.is_torsion_free() && !point.is_small_order()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_points_of_prime_order_are_keys() {
        // The key of test 1 of RFC 8032 section 7.1.
        let key = "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a";
        let owned = |text: &str| can_be_owned(&IdentityKey::from_hex(text).unwrap());
        assert!(owned(key));
        for nobodys in [
            // Its sum with the point of order 2.
            "16a567fe7d4ef5482ab4012c369bf8c5f11e8d0c2559dcda50fde59708f8aee5",
            // No point, and points of order 1, 2, 4 and 8.
            "0200000000000000000000000000000000000000000000000000000000000000",
            "0100000000000000000000000000000000000000000000000000000000000000",
            "ecffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
            "0000000000000000000000000000000000000000000000000000000000000000",
            "26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc05",
        ] {
            assert!(!owned(nobodys), "{nobodys}");
        }
    }
}
