//! Values of options that several programs have, from text.

use quorate_light::{Payee, PayeeError};
use quorate_types::{AccountId, ChainId, ThresholdKey};

/// What is wrong with 64 digits that are no key.
pub const NOBODYS: &str = "nobody can have this key: check its digits, and that it is the `public key` that `quorate keys show` prints, not the `account`";

/// What was read of hexadecimal digits, or how many bytes they should be.
pub fn hexadecimal<T>(text: &str, parsed: Option<T>, bytes: usize) -> Result<T, String> {
    parsed.ok_or_else(|| {
        let found = text.chars().count();
        format!(
            "{} hexadecimal digits are needed, this is another text of {found} characters",
            bytes * 2
        )
    })
}

/// The payee in a text, or `None` if that is not meant to be one.
pub fn payee_if_meant(text: &str) -> Result<Option<Payee>, String> {
    match text.parse() {
        Ok(payee) => Ok(Some(payee)),
        Err(PayeeError::NoPayee) => Ok(None),
        Err(error) => Err(error.to_string()),
    }
}

/// An account, by its id or its payee.
pub fn account_id(text: &str) -> Result<AccountId, String> {
    match payee_if_meant(text)? {
        Some(payee) => Ok(payee.account()),
        None => hexadecimal(text, AccountId::from_hex(text), AccountId::LENGTH)
            .map_err(|error| format!("{error}; a payee would begin with `quorate1`")),
    }
}

/// A group key.
pub fn threshold_key(text: &str) -> Result<ThresholdKey, String> {
    hexadecimal(text, ThresholdKey::from_hex(text), ThresholdKey::LENGTH)
}

/// A chain's id.
pub fn chain_id(text: &str) -> Result<ChainId, String> {
    hexadecimal(text, ChainId::from_hex(text), ChainId::LENGTH)
}
