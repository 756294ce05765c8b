//! Proofs of a market's withdrawals. The money has left the state, and a vault pays for the proof alone: so they outlive all other
//! receipts, and who joins fetches them.

use std::ops::Range;

use quorate_types::{
    CodecError, Decode, Encode, Header, Height, MarketEvent, MerkleProof, MerkleTree, Outcome,
    PagedMap, Reader, Receipt,
};

/// The receipt of a withdrawal, with its way to a header.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Withdrawal {
    number: u64,
    height: Height,
    receipt: Receipt,
    inclusion: MerkleProof,
}

impl Withdrawal {
    /// The market's number for what a receipt takes out, if it is that of a withdrawal. Numbers begin with 0, and have no gaps.
    #[must_use]
    pub fn number_in(receipt: &Receipt) -> Option<u64> {
        let Outcome::Market { events, .. } = &receipt.outcome else {
            return None;
        };
        events.iter().find_map(|event| match event {
            MarketEvent::Withdrawn { number, .. } => Some(*number),
            _ => None,
        })
    }

    /// Those among all receipts of a height.
    #[must_use]
    pub fn among(height: Height, receipts: &[Receipt]) -> Vec<Self> {
        let numbered = |(index, receipt)| Some((index, Self::number_in(receipt)?));
        let numbered = receipts.iter().enumerate().filter_map(numbered);
        let (indices, numbers): (Vec<usize>, Vec<u64>) = numbered.unzip();
        if indices.is_empty() {
            return Vec::new();
        }
        let proofs = MerkleTree::of_values(receipts).proofs(&indices);
        let all = indices.into_iter().zip(numbers).zip(proofs);
        all.map(|((index, number), inclusion)| Self {
            number,
            height,
            receipt: receipts[index].clone(),
            inclusion,
        })
        .collect()
    }

    /// Its number in the market.
    #[must_use]
    pub const fn number(&self) -> u64 {
        self.number
    }

    /// Where it was executed.
    #[must_use]
    pub const fn height(&self) -> Height {
        self.height
    }

    /// Its receipt.
    #[must_use]
    pub const fn receipt(&self) -> &Receipt {
        &self.receipt
    }

    /// The way from the receipt to the header's root.
    #[must_use]
    pub const fn inclusion(&self) -> &MerkleProof {
        &self.inclusion
    }

    /// Whether the header has it.
    #[must_use]
    pub fn is_under(&self, header: &Header) -> bool {
        let leaf = self.receipt.to_bytes();
        header.height == self.height && self.inclusion.verifies(&header.receipts_root, &leaf)
    }
}

impl Encode for Withdrawal {
    fn encode(&self, out: &mut Vec<u8>) {
        self.height.encode(out);
        self.receipt.encode(out);
        self.inclusion.encode(out);
    }
}

impl Decode for Withdrawal {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        let (height, receipt) = (Height::decode(reader)?, Receipt::decode(reader)?);
        let field = "receipt of a withdrawal";
        Ok(Self {
            number: Self::number_in(&receipt).ok_or(CodecError::NotCanonical { field })?,
            height,
            receipt,
            inclusion: MerkleProof::decode(reader)?,
        })
    }
}

/// The numbers of the withdrawals whose proofs are not there.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MissingWithdrawals {
    /// The first number of each gap, under the one after its last.
    gaps: PagedMap<u64, u64>,
}

impl MissingWithdrawals {
    /// All of these.
    #[must_use]
    pub fn all(numbers: Range<u64>) -> Self {
        let mut missing = Self::default();
        missing.add(numbers);
        missing
    }

    fn add(&mut self, gap: Range<u64>) {
        if !gap.is_empty() {
            self.gaps.insert(gap.end, gap.start);
        }
    }

    /// The lowest numbers in a row that are missing, from one on.
    #[must_use]
    pub fn next(&self, from: u64) -> Option<Range<u64>> {
        let (end, start) = self.gaps.range(from.checked_add(1)?..).next()?;
        Some(from.max(*start)..*end)
    }

    /// One is there now.
    pub fn found(&mut self, number: u64) {
        let Some(gap) = self.next(number).filter(|gap| gap.start == number) else {
            return;
        };
        if let Some(start) = self.gaps.remove(&gap.end) {
            self.add(start..number);
            self.add(number + 1..gap.end);
        }
    }

    /// How many are missing.
    #[must_use]
    pub fn count(&self) -> u64 {
        self.gaps.iter().map(|(end, start)| end - start).sum()
    }
}
