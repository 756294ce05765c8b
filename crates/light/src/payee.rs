//! An account as people hand it to each other: its owner's key and its number under a checksum (ADR 0069).

use alloc::string::ToString;
use alloc::vec::Vec;
use core::fmt;
use core::str::FromStr;

use bech32::primitives::decode::CheckedHrpstring;
use bech32::{Bech32m, Hrp};
use quorate_types::{AccountId, IdentityKey};

use crate::owner::can_be_owned;

const PREFIX: Hrp = Hrp::parse_unchecked("quorate");
/// Characters of every payee.
const LENGTH: usize = 72;

/// All that it takes to open an account, and to pay to it: what `quorate keys show` prints as `payee`.
///
/// Write one only of a key whose secret you have: a key that somebody has typed would get a right checksum even if it is wrong.
///
/// ```
/// use quorate_light::{Payee, PayeeError};
///
/// let text = "quorate16adfsqvzky9t042tlmfujeq88g8wzuhnm2nzxfd0qgdx3ac82ydpzqqqqq8ulu97";
/// assert_eq!(text.parse::<Payee>()?.sub, 17);
/// assert_eq!(text.replace("6a", "a6").parse::<Payee>(), Err(PayeeError::Checksum));
/// # Ok::<(), PayeeError>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Payee {
    /// The key that owns the account.
    pub owner: IdentityKey,
    /// The sub-account number.
    pub sub: u32,
}

/// Why a text is no payee.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PayeeError {
    /// It does not begin like one.
    #[error(
        "a payee is needed, which begins with `quorate1`: ask the account's owner for the `payee` that `quorate keys show` prints. \
         Keys and ids have no checksum, and a wrong one would lose the money"
    )]
    NoPayee,
    /// It has so many characters.
    #[error("a payee has {LENGTH} characters, this has {0}: copy it again")]
    Length(usize),
    /// Bech32m has either small or capital letters.
    #[error("this payee has both small and capital letters: write all of them small")]
    Case,
    /// A character is wrong.
    #[error("this payee is mistyped, for its checksum is wrong: copy it again")]
    Checksum,
    /// The checksum is right, and what it covers is not.
    #[error(
        "the program that made this payee is at fault: it is not a key that somebody can have, a number, and nothing else"
    )]
    Content,
}

impl PayeeError {
    /// A name that stays the same whatever the message says. Other languages use the same names.
    #[must_use]
    pub const fn code(&self) -> &'static str {
        match self {
            Self::NoPayee => "no-payee",
            Self::Length(_) => "length",
            Self::Case => "case",
            Self::Checksum => "checksum",
            Self::Content => "content",
        }
    }
}

impl Payee {
    /// Its id.
    #[must_use]
    pub fn account(&self) -> AccountId {
        AccountId::derive(&self.owner, self.sub)
    }
}

impl fmt::Display for Payee {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bytes = [&self.owner.0[..], &self.sub.to_le_bytes()].concat();
        bech32::encode_to_fmt::<Bech32m, _>(formatter, PREFIX, &bytes).map_err(|_| fmt::Error)
    }
}

impl FromStr for Payee {
    type Err = PayeeError;

    fn from_str(text: &str) -> Result<Self, PayeeError> {
        // What is pasted brings blanks and ends of lines along, and what is read from a file a byte order mark.
        let text = text.trim_matches(|it: char| it.is_whitespace() || it == '\u{feff}');
        let small = text.to_ascii_lowercase();
        if !small.starts_with(PREFIX.as_str()) {
            return Err(PayeeError::NoPayee);
        }
        let length = text.chars().count();
        if length != LENGTH {
            return Err(PayeeError::Length(length));
        }
        if text != small && text != text.to_ascii_uppercase() {
            return Err(PayeeError::Case);
        }
        let checked = CheckedHrpstring::new::<Bech32m>(text).map_err(|_| PayeeError::Checksum)?;
        let bytes: Vec<u8> = checked.byte_iter().collect();
        let (owner, sub) = bytes.split_first_chunk().ok_or(PayeeError::Content)?;
        let payee = Self {
            owner: IdentityKey(*owner),
            sub: u32::from_le_bytes(sub.try_into().map_err(|_| PayeeError::Content)?),
        };
        // Another prefix, or bits behind the last byte, would make a second text for one account.
        if payee.to_string() != small || !can_be_owned(&payee.owner) {
            return Err(PayeeError::Content);
        }
        Ok(payee)
    }
}

#[cfg(test)]
mod tests {
    use alloc::string::String;

    use serde_json::Value;

    use super::*;

    /// The key of test 1 of RFC 8032 section 7.1.
    const KEY: &str = "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a";
    const SEVENTEENTH: &str =
        "quorate16adfsqvzky9t042tlmfujeq88g8wzuhnm2nzxfd0qgdx3ac82ydpzqqqqq8ulu97";

    #[test]
    fn a_payee_is_written_as_the_manual_says() {
        let owner = IdentityKey::from_hex(KEY).unwrap();
        let payee = Payee { owner, sub: 17 };
        assert_eq!(payee.to_string(), SEVENTEENTH);
        assert_eq!(SEVENTEENTH.parse(), Ok(payee));
        let page = include_str!("../../../docs/payment-formats.md");
        assert!(page.contains(KEY) && page.contains(SEVENTEENTH));
    }

    #[test]
    fn no_slip_of_the_hand_makes_another_payee() {
        let right: Vec<char> = SEVENTEENTH.chars().collect();
        let mut tried = 0;
        let mut refuse = |change: &dyn Fn(&mut Vec<char>)| {
            let mut changed = right.clone();
            change(&mut changed);
            let text = String::from_iter(changed);
            if text.trim() != SEVENTEENTH {
                assert!(text.parse::<Payee>().is_err(), "{text}");
                tried += 1;
            }
        };
        for at in 0..LENGTH {
            for other in ('0'..='9').chain('a'..='z').chain(['Q', ' ', 'é']) {
                refuse(&|text| text[at] = other);
                refuse(&|text| text.insert(at, other));
            }
            refuse(&|text| drop(text.drain(at..=at)));
            refuse(&|text| text.swap(at, (at + 1) % LENGTH));
        }
        assert!(tried > 5000, "{tried}");
    }

    #[test]
    fn the_vectors_are_read_and_refused_as_they_say() {
        let vectors = include_str!("../../../docs/vectors/payees.json");
        let vectors: Value = serde_json::from_str(vectors).unwrap();
        let read = |vector: &Value| vector["text"].as_str().unwrap().parse::<Payee>();
        for vector in vectors["payees"].as_array().unwrap() {
            let payee = read(vector).unwrap();
            assert_eq!(vector["payee"], payee.to_string(), "{vector}");
            assert_eq!(vector["owner"], payee.owner.to_hex(), "{vector}");
            assert_eq!(vector["sub"], payee.sub, "{vector}");
            assert_eq!(vector["account"], payee.account().to_hex(), "{vector}");
        }
        for vector in vectors["refused"].as_array().unwrap() {
            assert_eq!(vector["code"], read(vector).unwrap_err().code(), "{vector}");
        }
    }

    #[test]
    fn a_wrong_length_is_told() {
        let short = SEVENTEENTH[..66].parse::<Payee>();
        assert_eq!(short, Err(PayeeError::Length(66)));
    }
}
