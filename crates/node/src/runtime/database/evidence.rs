//! Evidence that an operator's file holds, against the committee and the blocks in the log.

use std::io::{BufRead, BufReader};

use quorate_store::tables::Tables;
use quorate_types::limits::COMMITTEE_MAX;
use quorate_types::{BlockId, BlockRef, Round, ValidatorIndex};
use serde::Deserialize;
use serde_json::Value;

use super::super::blocks::{BLOCKS, block_key};
use super::super::error::NodeError;
use super::super::evidence::EVIDENCE_FILE;
use super::super::term;
use super::{Directory, Fault};
use crate::conviction::Conviction;

/// One line. Fields that are not listed are refused: they would be a newer program's.
#[derive(Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case", deny_unknown_fields)]
enum Line {
    Equivocation {
        author: u16,
        round: u64,
        first: String,
        second: String,
        #[serde(default)]
        signed: Option<Value>,
    },
    BadCoinShare {
        author: u16,
        #[serde(rename = "round")]
        _round: u64,
        #[serde(default)]
        signed: Option<Value>,
    },
    BadFinalityShare {
        author: u16,
        #[serde(rename = "height")]
        _height: u64,
    },
}

/// Reads all lines. Answers how many there are, and how many name two different blocks of one slot that their author's signed heads
/// show, or that are both in the log.
#[inline]
pub(super) fn check(directory: &Directory<'_>, tables: &Tables) -> Result<(u64, u64), Fault> {
    let failed = NodeError::system("evidence file");
    let file = match std::fs::File::open(directory.path.join(EVIDENCE_FILE)) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok((0, 0)),
        file => file.map_err(failed)?,
    };
    // A line does not say of which committee it is.
    let seats = match term::present(directory.path, directory.genesis)? {
        (_, Some(_)) => COMMITTEE_MAX.into(),
        (first, None) => usize::from(first.size()),
    };
    let (mut lines, mut proved) = (0, 0);
    let (mut reader, mut text) = (BufReader::new(file), Vec::new());
    loop {
        text.clear();
        let read = reader.read_until(b'\n', &mut text);
        read.map_err(NodeError::system("evidence file"))?;
        // An interrupted write leaves a line without its end, which the next start cuts.
        if !text.ends_with(b"\n") {
            return Ok((lines, proved));
        }
        lines += 1;
        let malformed = Fault::Evidence { line: lines };
        let Ok(line) = serde_json::from_slice(&text) else {
            return Err(malformed);
        };
        let author = match &line {
            Line::Equivocation { author, .. }
            | Line::BadCoinShare { author, .. }
            | Line::BadFinalityShare { author, .. } => *author,
        };
        if usize::from(author) >= seats {
            return Err(Fault::Stranger { line: lines });
        }
        if let Line::BadCoinShare {
            signed: Some(signed),
            ..
        } = &line
            && Conviction::from_json(signed).is_none()
        {
            return Err(malformed);
        }
        if let Line::Equivocation {
            author,
            round,
            first,
            second,
            signed,
        } = &line
        {
            let block = |id: &str| -> Option<BlockRef> {
                let mut bytes = [0; 32];
                hex::decode_to_slice(id, &mut bytes).ok()?;
                Some(BlockRef {
                    round: Round(*round),
                    author: ValidatorIndex(*author),
                    id: BlockId(bytes),
                })
            };
            let (Some(first), Some(second)) = (block(first), block(second)) else {
                return Err(malformed);
            };
            if first == second {
                return Err(malformed);
            }
            if let Some(signed) = signed {
                if !Conviction::from_json(signed).is_some_and(|it| it.is_contradiction()) {
                    return Err(malformed);
                }
                proved += 1;
                continue;
            }
            let stored = |block| tables.get(BLOCKS, &block_key(block)).map(|at| at.is_some());
            proved += u64::from(stored(&first)? && stored(&second)?);
        }
    }
}
