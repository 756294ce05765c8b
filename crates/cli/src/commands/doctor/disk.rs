//! The disk: whether it has room, and how long it takes to keep something.

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use nix::sys::statvfs::statvfs;
use quorate_console::output::grouped;
use quorate_files::config::Config;

use super::finding::Finding;

/// Writes that are measured, unless the disk is so slow that this is over first.
const WRITES: usize = 64;
const MEASURE: Duration = Duration::from_secs(2);
/// Bytes of a write: about those of a small block.
const WRITE_BYTES: usize = 4_096;
/// Every block and every vote waits for a sync, so certificates take several of them.
const SLOW: Duration = Duration::from_millis(20);
const MEBIBYTE: u64 = 1 << 20;

pub(super) fn look(config: &Config) -> Vec<Finding> {
    let place = existing(&config.data_dir);
    let room = statvfs(&place).map(|disk| {
        let free = disk.blocks_available().saturating_mul(disk.fragment_size());
        room(free, config.pruning.segment_bytes, config.pruning.log_bytes)
    });
    let failed = |error: io::Error| {
        Finding::fail(
            "disk",
            format!("{} cannot be written: {error}", place.display()),
        )
    };
    let room = room.unwrap_or_else(|error| failed(error.into()));
    let speed = measure(&place).map_or_else(failed, |syncs| speed(&syncs));
    vec![room, speed]
}

/// The directory, or the nearest above it that is there: the start makes the rest.
fn existing(directory: &Path) -> PathBuf {
    let mut places = directory.ancestors();
    let there = places.find(|place| place.is_dir() && !place.as_os_str().is_empty());
    there.unwrap_or(Path::new(".")).to_owned()
}

/// How long it takes to write a little and have the disk keep it, ascending. The file has no name, and is gone with this process.
fn measure(directory: &Path) -> io::Result<Vec<Duration>> {
    let mut file = tempfile::tempfile_in(directory)?;
    let (start, mut took) = (Instant::now(), Vec::new());
    while took.len() < WRITES && start.elapsed() < MEASURE {
        let begin = Instant::now();
        file.write_all(&[0x5a; WRITE_BYTES])?;
        file.sync_data()?;
        took.push(begin.elapsed());
    }
    took.sort_unstable();
    Ok(took)
}

/// Judges how much is free, where the log is written in segments of one size and cut above another.
fn room(free: u64, segment: u64, log: u64) -> Finding {
    let shown = format!("{} MB free", grouped(free / MEBIBYTE));
    if free < 2 * segment {
        let says =
            format!("{shown}: the disk is full, and a validator signs nothing then: make room");
        Finding::fail("disk", says)
    } else if free < log + 2 * segment {
        let most = grouped((log + 2 * segment) / MEBIBYTE);
        Finding::warn(
            "disk",
            format!("{shown}, and the log alone may take {most}"),
        )
    } else {
        Finding::ok("disk", shown)
    }
}

/// Judges how long syncs took, ascending.
fn speed(syncs: &[Duration]) -> Finding {
    let at = |share: usize| {
        syncs
            .get(syncs.len() * share / 100)
            .copied()
            .unwrap_or_default()
    };
    let (half, most) = (at(50), at(99));
    let millis = |time: Duration| format!("{:.1} ms", time.as_secs_f64() * 1_000.0);
    let shown = format!(
        "a sync takes {}, one in a hundred {}",
        millis(half),
        millis(most)
    );
    if half >= SLOW {
        let says = format!("{shown}: the disk is slow, and certificates wait for it several times");
        Finding::warn("disk", says)
    } else {
        Finding::ok("disk", shown)
    }
}

#[cfg(test)]
mod tests {
    use super::super::finding::Verdict;
    use super::*;

    #[test]
    fn a_slow_disk_is_named() {
        let millis = |times: &[u64]| -> Vec<Duration> {
            times
                .iter()
                .map(|time| Duration::from_millis(*time))
                .collect()
        };
        assert_eq!(speed(&millis(&[1, 1, 2, 90])).verdict, Verdict::Ok);
        let slow = speed(&millis(&[4, 30, 35, 61]));
        assert_eq!(slow.verdict, Verdict::Warn);
        for part in ["35.0 ms", "61.0 ms", "the disk is slow"] {
            assert!(slow.says.contains(part), "{}", slow.says);
        }
        let directory = tempfile::tempdir().unwrap();
        assert!(!measure(directory.path()).unwrap().is_empty());
        assert_eq!(std::fs::read_dir(directory.path()).unwrap().count(), 0);
    }

    #[test]
    fn a_full_disk_is_named() {
        let (segment, log) = (64 * MEBIBYTE, 1_024 * MEBIBYTE);
        for (free, verdict) in [
            (0, Verdict::Fail),
            (127, Verdict::Fail),
            (128, Verdict::Warn),
            (1_151, Verdict::Warn),
            (1_152, Verdict::Ok),
        ] {
            let found = room(free * MEBIBYTE, segment, log);
            assert_eq!(found.verdict, verdict, "{}", found.says);
        }
        assert!(room(0, segment, log).says.contains("the disk is full"));
    }
}
