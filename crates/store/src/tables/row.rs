//! Rows as they are stored: the value, and behind it the CRC-32 of table, key and value.
//!
//! redb keeps checksums of its pages, but looks at them only when it is told to go through all of them. Here what is read is
//! verified as it is read.

use std::fmt;

use redb::{Database, ReadableTable, TableDefinition, TableHandle};

use super::{META, META_FORMAT, TABLES_FORMAT_VERSION, Table, TablesError, begin};

/// Bytes of a checksum, little-endian.
const SUM_BYTES: usize = 4;
/// Rows that are read at once by what goes through all.
pub(super) const PAGE: usize = 1_024;

/// The key of a damaged row, as far as it is told: its length and its first eight bytes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct RowKey {
    len: usize,
    start: [u8; 8],
}

impl RowKey {
    fn new(key: &[u8]) -> Self {
        let mut start = [0; 8];
        let told = key.len().min(start.len());
        start[..told].copy_from_slice(&key[..told]);
        Self {
            len: key.len(),
            start,
        }
    }
}

impl fmt::Display for RowKey {
    /// Heights and rounds are the keys of eight bytes.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.len == self.start.len() {
            return write!(f, "{}", u64::from_be_bytes(self.start));
        }
        for byte in self.start.iter().take(self.len) {
            write!(f, "{byte:02x}")?;
        }
        f.write_str(if self.len > self.start.len() {
            "..."
        } else {
            ""
        })
    }
}

impl fmt::Debug for RowKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// Puts into `row` what is stored of a value.
pub(super) fn seal(table: &str, key: &[u8], value: &[u8], row: &mut Vec<u8>) {
    row.clear();
    row.extend_from_slice(value);
    row.extend_from_slice(&sum(table, key, value));
}

/// The value in a stored row, if it is what was stored.
pub(super) fn open(table: Table, key: &[u8], row: &[u8]) -> Result<Vec<u8>, TablesError> {
    row.split_last_chunk::<SUM_BYTES>()
        .filter(|(value, stored)| sum(table.0, key, value) == **stored)
        .map(|(value, _)| value.to_vec())
        .ok_or(TablesError::Damaged {
            table: table.0,
            key: RowKey::new(key),
        })
}

fn sum(table: &str, key: &[u8], value: &[u8]) -> [u8; SUM_BYTES] {
    let mut crc = crc32fast::Hasher::new();
    crc.update(table.as_bytes());
    // Names have no zero byte, and with its length the key ends where it ends.
    crc.update(&[0]);
    crc.update(&(key.len() as u64).to_le_bytes());
    crc.update(key);
    crc.update(value);
    crc.finalize().to_le_bytes()
}

/// Gives all rows of tables of version 1 their checksums, in one transaction. The pages were verified.
pub(super) fn seal_all(database: &Database) -> Result<(), TablesError> {
    let transaction = begin(database)?;
    let names: Vec<String> = transaction
        .list_tables()?
        .map(|table| table.name().to_owned())
        .filter(|name| name != META.name())
        .collect();
    let mut row = Vec::new();
    for name in names {
        let definition = TableDefinition::<&[u8], &[u8]>::new(&name);
        let mut table = transaction.open_table(definition)?;
        let mut after: Option<Vec<u8>> = None;
        loop {
            let from = after
                .as_deref()
                .map_or(std::ops::Bound::Unbounded, std::ops::Bound::Excluded);
            let page: Vec<(Vec<u8>, Vec<u8>)> = table
                .range((from, std::ops::Bound::Unbounded))?
                .take(PAGE)
                .map(|entry| {
                    entry.map(|(key, value)| (key.value().to_vec(), value.value().to_vec()))
                })
                .collect::<Result<_, _>>()?;
            for (key, value) in &page {
                seal(&name, key, value, &mut row);
                table.insert(key.as_slice(), row.as_slice())?;
            }
            match page.into_iter().next_back() {
                Some((key, _)) => after = Some(key),
                None => break,
            }
        }
    }
    transaction
        .open_table(META)?
        .insert(META_FORMAT, TABLES_FORMAT_VERSION.to_be_bytes().as_slice())?;
    Ok(transaction.commit()?)
}
