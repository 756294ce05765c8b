//! A proof that all accounts of a shard together hold what its certified supply says, checked without any account.
//!
//! [`State::prove`] hashes the whole state again, in rows of a table whose constraints ([`air`](self)) say that every balance of the asset was
//! counted; Plonky3 proves that there is such a table. [`check`] compares what the accounts hold with the supply, which a certificate
//! proves. What that shows and what it does not is in `docs/solvency.md`.
//!
//! The proof's library was never audited, nor were these constraints: nothing that validators do may depend on them.
//!
//! | Module | Job |
//! | --- | --- |
//! | `tree` | entries of the state to a tree |
//! | `parts` | the tree to runs of subtrees that fit into one proof each |
//! | `rows`, `columns`, `trace` | a run to a table |
//! | `air` | what holds in the table |
//! | `proof` | parameters, proving, verifying |
//! | `file` | what is written |
#![forbid(unsafe_code)]

mod air;
mod columns;
mod file;
mod inner;
mod parts;
mod proof;
mod rows;
#[cfg(test)]
mod tests;
mod trace;
mod tree;

use quorate_light::VerifiedBundle;
use quorate_types::{AssetId, Claim, EMPTY_STATE_ROOT, Hash32, Height, StateKey};

pub use file::{Part, SolvencyFile};
use tree::Tree;

/// Why there is no proof of a state.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProveError {
    /// The chain went over to rules under which accounts can be added up, and has not written all of them anew.
    #[error(
        "{accounts} accounts are still written as under rules 1, which no proof reads: the chain writes the last of them anew at height {until}; export the state then"
    )]
    Outdated {
        /// How many.
        accounts: usize,
        /// When none will be left.
        until: Height,
    },
    /// The state is that of a market or a beacon.
    #[error(
        "only chains of payments have such proofs: markets and beacons keep their state in another form"
    )]
    NoAccounts,
    /// The accounts hold 2^128 atoms or more.
    #[error("the accounts hold more atoms than any number here can say")]
    Overflow,
    /// The proof's library refuses.
    #[error("no proof was found: {0}")]
    Library(String),
}

/// Why a file proves nothing.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SolvencyError {
    /// It does not say what there is of an asset.
    #[error("the file says nothing of any asset's supply")]
    NoSupply,
    /// Its parts are not all of the certified state.
    #[error("the parts are not the whole state that was certified")]
    State,
    /// A part's proof does not hold.
    #[error("part {number} is not proved: {reason}")]
    Part {
        /// Its number, from 1.
        number: usize,
        /// What the proof's library says.
        reason: String,
    },
    /// The parts hold 2^128 atoms or more.
    #[error("the parts hold more atoms than any number here can say")]
    Overflow,
}

/// What is proved of an asset, in atoms.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Holdings {
    /// The asset.
    pub asset: AssetId,
    /// Digits behind the point.
    pub decimals: u8,
    /// What all accounts have together, free and held.
    pub accounts: u128,
    /// Fees that were collected and not paid out.
    pub fees: u128,
    /// What there should be.
    pub supply: u128,
}

impl Holdings {
    /// Whether accounts and fees are exactly the supply.
    #[must_use]
    pub fn is_exact(&self) -> bool {
        self.accounts.checked_add(self.fees) == Some(self.supply)
    }
}

/// A whole state, of which proofs are made.
#[derive(Clone, Debug)]
pub struct State {
    tree: Tree,
}

impl State {
    /// All entries of the state at a height, in any order.
    ///
    /// # Errors
    /// [`ProveError::Outdated`], [`ProveError::NoAccounts`].
    pub fn new(
        entries: impl IntoIterator<Item = (StateKey, Vec<u8>)>,
        height: Height,
    ) -> Result<Self, ProveError> {
        let tree = Tree::new(entries, height)?;
        Ok(Self { tree })
    }

    /// The state's root.
    #[must_use]
    pub const fn root(&self) -> Hash32 {
        self.tree.hash
    }

    /// What proves a value of the state: the siblings of its path, from the root down.
    #[must_use]
    pub fn siblings(&self, key: &StateKey) -> Vec<Hash32> {
        self.tree.siblings(&key.hash())
    }

    /// Proves what the accounts hold of an asset. `progress` hears how many parts are done, and of how many.
    ///
    /// # Errors
    /// [`ProveError::Overflow`], [`ProveError::Library`].
    pub fn prove(
        &self,
        asset: AssetId,
        progress: impl FnMut(usize, usize),
    ) -> Result<Vec<Part>, ProveError> {
        self.prove_by(asset, *proof::LOG_ROWS.end(), progress)
    }

    /// The same, in parts of so many rows at most.
    fn prove_by(
        &self,
        asset: AssetId,
        log_rows: u8,
        mut progress: impl FnMut(usize, usize),
    ) -> Result<Vec<Part>, ProveError> {
        let runs = parts::divide(&self.tree, log_rows);
        let count = runs.len();
        progress(0, count);
        let mut parts: Vec<Part> = Vec::with_capacity(count);
        for run in runs {
            let part = prove_run(run, asset)?;
            let before = parts.iter().map(|part| part.total).sum::<u128>();
            before.checked_add(part.total).ok_or(ProveError::Overflow)?;
            parts.push(part);
            progress(parts.len(), count);
        }
        Ok(parts)
    }
}

fn prove_run(run: parts::Run<'_>, asset: AssetId) -> Result<Part, ProveError> {
    let rows = rows::rows(run.trees.iter().copied());
    let log_rows = rows.len().ilog2();
    let (trace, total) = trace::trace(&rows, asset.0);
    let total = total.ok_or(ProveError::Overflow)?;
    drop(rows);
    let claim = claim(asset, &run.roots, total);
    let proof = proof::prove(&claim, trace, log_rows as usize)
        .map_err(|error| ProveError::Library(error.to_string()))?;
    Ok(Part {
        log_rows: u8::try_from(log_rows).expect("a part has few rows"),
        total,
        roots: run.roots,
        proof,
    })
}

fn claim(asset: AssetId, roots: &[parts::Root], total: u128) -> proof::Claim {
    let roots = roots.iter().map(|(_, hash)| *hash);
    proof::Claim {
        asset,
        roots: roots.filter(|hash| *hash != EMPTY_STATE_ROOT).collect(),
        total,
    }
}

/// What the accounts under this root hold of an asset, if the parts prove it.
///
/// # Errors
/// [`SolvencyError`].
pub fn verify(parts: &[Part], root: &Hash32, asset: AssetId) -> Result<u128, SolvencyError> {
    let roots = parts.iter().flat_map(|part| part.roots.iter().copied());
    if parts::join(roots) != Some(*root) {
        return Err(SolvencyError::State);
    }
    let mut sum = 0u128;
    for (number, part) in (1..).zip(parts) {
        let claim = claim(asset, &part.roots, part.total);
        proof::verify(&claim, &part.proof, part.log_rows.into()).map_err(|error| {
            SolvencyError::Part {
                number,
                reason: error.to_string(),
            }
        })?;
        sum = sum.checked_add(part.total).ok_or(SolvencyError::Overflow)?;
    }
    Ok(sum)
}

/// What a file proves, whose [supply](SolvencyFile::supply) was verified.
///
/// # Errors
/// [`SolvencyError`].
pub fn check(parts: &[Part], supply: &VerifiedBundle) -> Result<Holdings, SolvencyError> {
    let (Claim::Asset { id, asset, .. }, Some(root)) = (supply.claim(), supply.state_root()) else {
        return Err(SolvencyError::NoSupply);
    };
    Ok(Holdings {
        asset: *id,
        decimals: asset.decimals,
        accounts: verify(parts, &root, *id)?,
        fees: asset.fees,
        supply: asset.supply,
    })
}
