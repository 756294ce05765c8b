//! Evidence: what operators are shown, and the file that they keep, a line of JSON for each.
//!
//! A member that lies in every round could fill any memory and any disk with proofs of it, though one convicts it. Of each kind the
//! first [`EACH_MAX`] about each member are kept; all are counted. A member is an index, which somebody else may have after a turn of the
//! committee: what first convicts an identity is always kept.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::Path;

use quorate_store::disk::{Disk, DiskError, DiskFile};
use quorate_types::{BlockRef, Evidence, IdentityKey, PagedMap, PagedSet};
use serde_json::{Value, json};

use crate::conviction::Conviction;

/// The file's name in the data directory.
pub(crate) const EVIDENCE_FILE: &str = "evidence.jsonl";
/// How much evidence of one kind about one member is kept.
pub(crate) const EACH_MAX: usize = 100;

/// Kinds of lies as the file names them.
const KINDS: [&str; 3] = ["equivocation", "bad_coin_share", "bad_finality_share"];

/// Who lied, how, and in which round or at which height.
type Subject = (u64, &'static str, u64);

/// What is kept already, by member and kind: rounds and heights.
#[derive(Default)]
struct Known(PagedMap<(u64, &'static str), PagedSet<u64>>);

impl Known {
    /// Whether it is new, and there is room for it. What recovery finds once more is not new.
    fn lacks(&self, (author, kind, number): Subject) -> bool {
        let known = self.0.get(&(author, kind));
        known.is_none_or(|known| known.len() < EACH_MAX && !known.contains(&number))
    }

    /// Takes the room for it, if [`Known::lacks`] says so.
    fn take(&mut self, subject: Subject) -> bool {
        let (author, kind, number) = subject;
        let new = self.lacks(subject);
        if new {
            self.0.entry((author, kind)).or_default().insert(number);
        }
        new
    }
}

/// What was found since the start.
#[derive(Default)]
pub(crate) struct Found {
    kept: Vec<Evidence>,
    known: Known,
}

impl Found {
    /// Whether it is kept.
    pub(crate) fn add(&mut self, evidence: &Evidence) -> bool {
        let new = self.known.take(subject(evidence));
        if new {
            self.kept.push(evidence.clone());
        }
        new
    }

    /// All that is kept, in the order in which it was found.
    pub(crate) fn kept(&self) -> &[Evidence] {
        &self.kept
    }
}

/// The file, which outlives everything else.
pub(crate) struct EvidenceFile<F> {
    file: F,
    /// Where the next line begins.
    end: u64,
    known: Known,
    /// The first of each kind about each identity.
    convictions: Vec<Conviction>,
}

impl<F: DiskFile> EvidenceFile<F> {
    /// Opens or makes the file in a data directory.
    pub(crate) fn open(directory: &impl Disk<File = F>) -> Result<Self, DiskError> {
        let file = match directory.open(EVIDENCE_FILE) {
            Err(DiskError::NotFound) => {
                let file = directory.create(EVIDENCE_FILE)?;
                directory.sync_directory()?;
                file
            }
            file => file?,
        };
        let length = usize::try_from(file.length()?).map_err(|_| DiskError::Full)?;
        let mut bytes = vec![0; length];
        file.read_at(0, &mut bytes)?;
        let (mut known, mut convictions) = (Known::default(), Vec::new());
        let mut end = 0;
        let lines = bytes.split_inclusive(|byte| *byte == b'\n');
        for line in lines.take_while(|line| line.ends_with(b"\n")) {
            end += line.len() as u64;
            // A newer program's line is none that this program would write.
            let line: Value = serde_json::from_slice(line).unwrap_or_default();
            let kind = KINDS.into_iter().find(|kind| line["kind"] == **kind);
            let number = line["round"].as_u64().or(line["height"].as_u64());
            if let (Some(kind), Some(author), Some(number)) =
                (kind, line["author"].as_u64(), number)
            {
                known.take((author, kind, number));
            }
            let found = Conviction::from_json(&line["signed"]);
            convictions.extend(found.filter(|found| !has(&convictions, found)));
        }
        // What a crash cut short was never durable; the next line must not be glued to it.
        file.set_len(end)?;
        Ok(Self {
            file,
            end,
            known,
            convictions,
        })
    }

    /// Of each kind what first convicted each identity.
    pub(crate) const fn convictions(&self) -> &Vec<Conviction> {
        &self.convictions
    }

    /// Adds a line, durably, unless it is there or there are enough of its kind about its member. After an error it can be tried again.
    pub(crate) fn append(
        &mut self,
        evidence: &Evidence,
        convicted: Option<&Conviction>,
    ) -> Result<(), DiskError> {
        let subject = subject(evidence);
        let first = convicted.filter(|found| !has(&self.convictions, found));
        if !self.known.lacks(subject) && first.is_none() {
            return Ok(());
        }
        let line = format!("{}\n", to_json(evidence, convicted));
        // At the same place each time, over what a full disk took of it before.
        self.file.write_at(self.end, line.as_bytes())?;
        self.file.sync()?;
        self.end += line.len() as u64;
        self.known.take(subject);
        self.convictions.extend(first.cloned());
        Ok(())
    }
}

/// Who has signed two blocks of one round.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct TwoFaced {
    /// Those whom a line convicts by itself.
    pub proved: Vec<IdentityKey>,
    /// The seats that lines without signatures name, as 0.1.0 writes them. Somebody else may have such a seat after a turn.
    pub named: BTreeSet<u16>,
}

/// What the file in a data directory says of that. Changes nothing.
///
/// # Errors
/// The file is there, and cannot be read.
pub fn two_faced(data_dir: &Path) -> std::io::Result<TwoFaced> {
    let mut found = TwoFaced::default();
    let bytes = match std::fs::read(data_dir.join(EVIDENCE_FILE)) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(found),
        read => read?,
    };
    for line in bytes.split(|byte| *byte == b'\n') {
        let line: Value = serde_json::from_slice(line).unwrap_or_default();
        if line["signed"].is_null() && line["kind"] == KINDS[0] {
            let seat = line["author"].as_u64().map(u16::try_from);
            found.named.extend(seat.and_then(Result::ok));
        } else if let Some(conviction) = Conviction::from_json(&line["signed"])
            && !found.proved.contains(&conviction.identity)
            && conviction.is_contradiction()
        {
            found.proved.push(conviction.identity);
        }
    }
    Ok(found)
}

/// Whether there is one of this identity for an offence of this kind.
fn has(convictions: &[Conviction], found: &Conviction) -> bool {
    let kind = |it: &Conviction| (it.identity, std::mem::discriminant(&it.report));
    convictions.iter().any(|known| kind(known) == kind(found))
}

fn subject(evidence: &Evidence) -> Subject {
    match evidence {
        Evidence::Equivocation { first, .. } => (first.author.0.into(), KINDS[0], first.round.0),
        Evidence::BadCoinShare { author, round } => (author.0.into(), KINDS[1], round.0),
        Evidence::BadFinalityShare { author, height } => (author.0.into(), KINDS[2], height.0),
    }
}

/// One line without its end.
fn to_json(evidence: &Evidence, convicted: Option<&Conviction>) -> Value {
    let (author, kind, _) = subject(evidence);
    let mut line = match evidence {
        Evidence::Equivocation { first, second } => json!({
            "kind": kind,
            "author": author,
            "round": first.round.0,
            "first": block(first),
            "second": block(second),
        }),
        Evidence::BadCoinShare { round, .. } => json!({
            "kind": kind,
            "author": author,
            "round": round.0,
        }),
        Evidence::BadFinalityShare { height, .. } => json!({
            "kind": kind,
            "author": author,
            "height": height.0,
        }),
    };
    if let Some(convicted) = convicted {
        line["signed"] = convicted.to_json();
    }
    line
}

fn block(reference: &BlockRef) -> String {
    reference.id.to_hex()
}

#[cfg(test)]
mod tests {
    use quorate_beacon::Report;
    use quorate_store::disk::{MemoryDisk, MemoryFile};
    use quorate_types::{
        ChainId, Epoch, Hash32, IdentityKey, IdentitySignature, Round, ShardId, Signature,
        SignedHead, ValidatorIndex,
    };

    use super::*;

    fn bad_coin_share(author: u16, round: u64) -> Evidence {
        Evidence::BadCoinShare {
            author: ValidatorIndex(author),
            round: Round(round),
        }
    }

    fn open(disk: &MemoryDisk) -> EvidenceFile<MemoryFile> {
        EvidenceFile::open(disk).expect("a file")
    }

    fn lines(disk: &MemoryDisk) -> Vec<Value> {
        let bytes = disk.content(EVIDENCE_FILE).expect("the file is there");
        let text = String::from_utf8(bytes).expect("text");
        let lines = text.lines().map(serde_json::from_str);
        lines.map(|line| line.expect("a whole line")).collect()
    }

    fn rounds(disk: &MemoryDisk) -> Vec<u64> {
        let lines = lines(disk).into_iter();
        lines.filter_map(|line| line["round"].as_u64()).collect()
    }

    #[test]
    fn a_line_without_signatures_names_a_seat_and_convicts_nobody() {
        let directory = tempfile::tempdir().expect("a directory");
        let lines = [
            r#"{"author":2,"first":"14fa","kind":"equivocation","round":2081,"second":"f0fb"}"#,
            r#"{"author":3,"kind":"bad_coin_share","round":7}"#,
        ];
        std::fs::write(directory.path().join(EVIDENCE_FILE), lines.join("\n")).expect("room");
        let found = two_faced(directory.path()).expect("a file");
        assert_eq!((found.proved, found.named), (vec![], [2].into()));
    }

    #[test]
    fn a_line_that_a_crash_cut_is_gone() {
        let disk = MemoryDisk::new();
        for round in 0..3 {
            let mut file = open(&disk);
            file.append(&bad_coin_share(1, round), None).expect("room");
            let whole = disk.content(EVIDENCE_FILE).expect("the file is there");
            let cut = [&whole[..], b"{\"kind\":\"equi"].concat();
            disk.put(EVIDENCE_FILE, cut).expect("room");
        }
        drop(open(&disk));
        assert_eq!(rounds(&disk), [0, 1, 2]);
    }

    #[test]
    fn a_line_waits_for_room_and_is_written_once() {
        let mut disk = MemoryDisk::new();
        let mut file = open(&disk);
        file.append(&bad_coin_share(1, 1), None).expect("room");
        let length = disk
            .content(EVIDENCE_FILE)
            .expect("the file is there")
            .len();
        disk.set_capacity(Some(length as u64 + 20));
        for _ in 0..3 {
            let full = file.append(&bad_coin_share(1, 2), None);
            assert_eq!(full, Err(DiskError::Full));
        }
        disk.set_capacity(None);
        file.append(&bad_coin_share(1, 2), None).expect("room");
        file.append(&bad_coin_share(1, 2), None)
            .expect("it is there");
        file.append(&bad_coin_share(1, 3), None).expect("room");
        disk.crash(1);
        assert_eq!(rounds(&disk), [1, 2, 3]);
    }

    #[test]
    fn one_member_takes_bounded_room_and_no_other_is_forgotten() {
        let disk = MemoryDisk::new();
        let mut found = Found::default();
        let most = EACH_MAX;
        // Some before a restart, the same once more and others after it.
        for start in [0, 30] {
            let mut file = open(&disk);
            for round in start..start + 90 {
                let evidence = bad_coin_share(1, round);
                file.append(&evidence, None).expect("room on the disk");
                found.add(&evidence);
            }
        }
        assert_eq!((lines(&disk).len(), found.kept().len()), (most, most));
        let mut file = open(&disk);
        let other = bad_coin_share(2, 1);
        file.append(&other, None).expect("room on the disk");
        assert!(found.add(&other));
        let another = Evidence::BadFinalityShare {
            author: ValidatorIndex(1),
            height: quorate_types::Height(1),
        };
        file.append(&another, None).expect("room on the disk");
        assert!(found.add(&another));
        assert_eq!(lines(&disk).len(), most + 2);
        assert_eq!(found.kept().len(), most + 2);
    }

    /// An index is another one's after a turn of the committee.
    #[test]
    fn what_first_convicts_an_identity_is_kept_and_read_again() {
        let disk = MemoryDisk::new();
        let mut file = open(&disk);
        for round in 0..200 {
            file.append(&bad_coin_share(1, round), None).expect("room");
        }
        let convicted = |identity, round| {
            let head = SignedHead {
                chain: ChainId([1; 32]),
                shard: ShardId(0),
                epoch: Epoch(0),
                author: ValidatorIndex(1),
                round: Round(round),
                coin_share: Signature([0; 48]),
                body: Hash32([0; 32]),
                signature: IdentitySignature([0; 64]),
            };
            Conviction {
                identity: IdentityKey([identity; 32]),
                report: Report::of_heads(&[head]).expect("one head"),
            }
        };
        let found = [convicted(7, 300), convicted(8, 301)];
        for (conviction, round) in found.iter().zip(300..) {
            for later in [0, 10] {
                let evidence = bad_coin_share(1, round + later);
                file.append(&evidence, Some(conviction)).expect("room");
            }
        }
        assert_eq!(lines(&disk).len(), EACH_MAX + found.len());
        assert_eq!(*file.convictions(), found);
        assert_eq!(*open(&disk).convictions(), found);
    }
}
