//! Room on the disk.
//!
//! What a running validator must write is tried again until there is room. While any of its files waits, the log does too: nothing is
//! signed, and no transaction taken.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use quorate_store::disk::DiskError;
use quorate_store::wal::WalError;

use super::error::NodeError;

/// How often a write is tried again.
const RETRY: Duration = Duration::from_millis(100);

/// Errors of writes that may pass by themselves.
pub(crate) trait Passing {
    /// What there is too little of, if the same write may succeed later.
    fn passing(&self) -> Option<DiskError>;
}

impl Passing for DiskError {
    fn passing(&self) -> Option<DiskError> {
        self.passes().then_some(*self)
    }
}

impl Passing for WalError {
    fn passing(&self) -> Option<DiskError> {
        match self {
            Self::Full => Some(DiskError::Full),
            Self::OpenFiles => Some(DiskError::OpenFiles),
            _ => None,
        }
    }
}

impl Passing for NodeError {
    fn passing(&self) -> Option<DiskError> {
        Self::passing(self)
    }
}

/// Who waits for room, over all files of a validator.
#[derive(Debug, Default)]
pub(crate) struct Room {
    waiting: AtomicUsize,
    /// Whether the validator runs. A start is tried again as a whole, and a stop waits for nothing.
    open: AtomicBool,
}

impl Room {
    /// From now on it is worth waiting.
    pub(crate) fn open(&self) {
        self.open.store(true, Ordering::Relaxed);
    }

    /// Nobody waits any longer: the validator stops.
    pub(crate) fn close(&self) {
        self.open.store(false, Ordering::Relaxed);
    }

    pub(crate) fn is_open(&self) -> bool {
        self.open.load(Ordering::Relaxed)
    }

    /// Whether something waits.
    pub(crate) fn is_short(&self) -> bool {
        self.waiting.load(Ordering::Relaxed) > 0
    }

    /// Writes, and waits for room as long as the validator runs. Then what was not written stays unwritten, with the error that says
    /// so.
    pub(crate) fn write<T, E: Passing>(
        &self,
        mut write: impl FnMut() -> Result<T, E>,
    ) -> Result<T, E> {
        let mut place = None;
        loop {
            let done = write();
            let short = done.as_ref().err().and_then(Passing::passing);
            match short.filter(|_| self.is_open()) {
                Some(short) => {
                    place.get_or_insert_with(|| Place::take(self, short));
                    std::thread::sleep(RETRY);
                }
                None => return done,
            }
        }
    }

    /// Waits until nobody else does, and meanwhile does what may `make_room` for them.
    pub(crate) fn after_others<E: Passing>(
        &self,
        mut make_room: impl FnMut() -> Result<(), E>,
    ) -> Result<(), E> {
        while self.is_short() && self.is_open() {
            match make_room() {
                Err(error) if error.passing().is_none() => return Err(error),
                _ => std::thread::sleep(RETRY),
            }
        }
        Ok(())
    }
}

/// One that waits.
struct Place<'a> {
    room: &'a Room,
    short: DiskError,
}

impl<'a> Place<'a> {
    fn take(room: &'a Room, short: DiskError) -> Self {
        if room.waiting.fetch_add(1, Ordering::Relaxed) == 0 {
            let until = match short {
                DiskError::OpenFiles => "some are closed",
                _ => "it has room",
            };
            tracing::error!("{short}: nothing is signed and no transaction is taken until {until}");
        }
        Self { room, short }
    }
}

impl Drop for Place<'_> {
    fn drop(&mut self) {
        if self.room.waiting.fetch_sub(1, Ordering::Relaxed) == 1 && self.room.is_open() {
            tracing::info!(
                "{}",
                match self.short {
                    DiskError::OpenFiles => "files can be opened again",
                    _ => "the disk has room again",
                }
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use quorate_store::tables::TablesError;

    use super::*;
    use crate::started::StartedError;
    use quorate_files::WriteError;

    /// Whatever a start or a running validator writes, and finds no room for.
    #[test]
    fn for_every_file_it_is_known_that_a_full_disk_passes() {
        let full = || std::io::Error::from(std::io::ErrorKind::StorageFull);
        let path = std::path::PathBuf::from("a file");
        let write = |source| WriteError::Io {
            path: path.clone(),
            source,
        };
        let of = |source: fn() -> std::io::Error| {
            [
                NodeError::DataDirectory {
                    path: path.clone(),
                    error: source().into(),
                },
                NodeError::Log(WalError::Disk(source().into())),
                NodeError::Tables(TablesError::Disk(source().into())),
                NodeError::System {
                    what: "store identity",
                    error: source(),
                },
                NodeError::WriteTerm(write(source())),
                NodeError::Started(StartedError::Mark(write(source()))),
            ]
        };
        assert!(of(full).iter().all(NodeError::passes));
        assert!(NodeError::Log(WalError::Full).passes());
        let many = || std::io::Error::from_raw_os_error(24);
        assert!(of(many).iter().all(NodeError::passes));
        let denied = || std::io::Error::from(std::io::ErrorKind::PermissionDenied);
        assert!(!of(denied).iter().any(NodeError::passes));
        assert!(!NodeError::Tables(TablesError::Poisoned).passes());
    }

    #[test]
    fn a_write_waits_for_room_and_others_wait_for_it() {
        let room = Arc::new(Room::default());
        let full = || Err::<(), _>(DiskError::Full);
        assert_eq!(room.write(full), Err(DiskError::Full), "not before it runs");
        room.open();
        let mut tries = 0;
        let written = room.write(|| {
            tries += 1;
            assert_eq!(room.is_short(), tries > 1);
            if tries < 3 {
                Err(DiskError::OpenFiles)
            } else {
                Ok(tries)
            }
        });
        assert_eq!((written, room.is_short()), (Ok(3), false));
        let failed = room.write(|| Err::<(), _>(DiskError::Permission));
        assert_eq!(failed, Err(DiskError::Permission));

        let writer = Arc::clone(&room);
        let writer = std::thread::spawn(move || writer.write(full));
        while !room.is_short() {
            std::thread::yield_now();
        }
        let other = Arc::clone(&room);
        let broken = room.after_others(|| Err(DiskError::Permission));
        assert_eq!(broken, Err(DiskError::Permission), "it tries to make room");
        let other = std::thread::spawn(move || other.after_others(full).unwrap());
        std::thread::sleep(RETRY * 2);
        assert!(!writer.is_finished() && !other.is_finished());
        room.close();
        assert_eq!(writer.join().expect("no panic"), Err(DiskError::Full));
        other.join().expect("no panic");
    }
}
