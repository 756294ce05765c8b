//! An operator's word about the committee that the validator goes on with, beside the share that it has there. While that share is
//! `next_share_keystore`, or the one that it sits with, the validator consents to this committee as a member of the sitting one, and to no other. It goes on under
//! the rules that all members' programs know, which the operator cannot tell yet, so there is a name for each that may be.

use std::path::{Path, PathBuf};

use quorate_types::{Hash32, NextCommittee};

use crate::keystore::is_erased;
use crate::plain::{Audience, Existing, WriteError, write_file};

/// Writes the word, over one about another committee: `names` differ in the rules alone.
///
/// # Errors
/// [`WriteError`].
pub fn write<'a>(
    share: &Path,
    names: impl IntoIterator<Item = &'a NextCommittee>,
) -> Result<PathBuf, WriteError> {
    let path = path_of(share);
    let names = names.into_iter();
    let text: String = names
        .map(|next| format!("{}\n", next.hash().to_hex()))
        .collect();
    write_file(
        &path,
        text.as_bytes(),
        Audience::Everybody,
        Existing::Replace,
    )?;
    Ok(path)
}

/// Whether the operator has said that the validator goes on with a share.
#[must_use]
pub fn is_taken(share: &Path) -> bool {
    !read(share).is_empty()
}

/// The hashes of what may name the committee; none if the operator has said nothing, or the share is erased: a chain that went over
/// to such shares would stop for good.
#[must_use]
pub fn read(share: &Path) -> Vec<Hash32> {
    let text = std::fs::read_to_string(path_of(share)).unwrap_or_default();
    let mut names: Vec<Hash32> = text.lines().filter_map(Hash32::from_hex).collect();
    if !names.is_empty() && is_erased(share) {
        names.clear();
    }
    names
}

/// Whether a file is the one that [`write()`] makes for a share, there yet or not.
#[must_use]
pub fn lies_at(share: &Path, file: &Path) -> bool {
    let folder = |path| {
        std::path::absolute(path)
            .ok()?
            .parent()?
            .canonicalize()
            .ok()
    };
    path_of(share).file_name() == file.file_name() && folder(share) == folder(file)
}

fn path_of(share: &Path) -> PathBuf {
    let mut name = share.file_name().unwrap_or_default().to_owned();
    name.push(".seat");
    share.with_file_name(name)
}
