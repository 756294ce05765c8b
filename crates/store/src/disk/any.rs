//! Either disk, for code that is to be compiled once for both.

use super::{Disk, DiskError, DiskFile, MemoryDisk, MemoryFile, OsDisk, OsFile};

/// The real disk or a simulated one.
#[derive(Clone, Debug)]
pub enum AnyDisk {
    /// The real one.
    Os(OsDisk),
    /// A simulated one.
    Memory(MemoryDisk),
}

/// An open file of an [`AnyDisk`].
#[derive(Clone, Debug)]
pub enum AnyFile {
    /// Of the real one.
    Os(OsFile),
    /// Of a simulated one.
    Memory(MemoryFile),
}

/// Calls a method of whichever it is.
macro_rules! either {
    ($any:ident.$($call:tt)+) => {
        match $any {
            Self::Os(one) => one.$($call)+,
            Self::Memory(one) => one.$($call)+,
        }
    };
}

impl Disk for AnyDisk {
    type File = AnyFile;

    fn list(&self) -> Result<Vec<String>, DiskError> {
        either!(self.list())
    }

    fn open(&self, name: &str) -> Result<AnyFile, DiskError> {
        match self {
            Self::Os(disk) => disk.open(name).map(AnyFile::Os),
            Self::Memory(disk) => disk.open(name).map(AnyFile::Memory),
        }
    }

    fn create(&self, name: &str) -> Result<AnyFile, DiskError> {
        match self {
            Self::Os(disk) => disk.create(name).map(AnyFile::Os),
            Self::Memory(disk) => disk.create(name).map(AnyFile::Memory),
        }
    }

    fn remove(&self, name: &str) -> Result<(), DiskError> {
        either!(self.remove(name))
    }

    fn rename(&self, from: &str, to: &str) -> Result<(), DiskError> {
        either!(self.rename(from, to))
    }

    fn sync_directory(&self) -> Result<(), DiskError> {
        either!(self.sync_directory())
    }
}

impl DiskFile for AnyFile {
    fn length(&self) -> Result<u64, DiskError> {
        either!(self.length())
    }

    fn read_at(&self, offset: u64, out: &mut [u8]) -> Result<(), DiskError> {
        either!(self.read_at(offset, out))
    }

    fn write_at(&self, offset: u64, data: &[u8]) -> Result<(), DiskError> {
        either!(self.write_at(offset, data))
    }

    fn set_len(&self, len: u64) -> Result<(), DiskError> {
        either!(self.set_len(len))
    }

    fn sync(&self) -> Result<(), DiskError> {
        either!(self.sync())
    }

    fn set_aside(&self) {
        either!(self.set_aside());
    }
}
