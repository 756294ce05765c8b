//! Files that take seconds to make, and that several tests begin with. The tests in `offline` and `network` take this file in by its path.

use std::fs::Permissions;
use std::path::{Path, PathBuf};

/// All that is below a directory, each folder before what is in it.
pub(crate) struct Kept(Vec<Entry>);

struct Entry {
    name: PathBuf,
    permissions: Permissions,
    /// A folder has none.
    bytes: Option<Vec<u8>>,
}

impl Kept {
    pub(crate) fn read(directory: &Path) -> Self {
        let (mut entries, mut folders) = (Vec::new(), vec![PathBuf::new()]);
        while let Some(folder) = folders.pop() {
            for found in std::fs::read_dir(directory.join(&folder)).unwrap() {
                let found = found.unwrap();
                let (name, metadata) = (folder.join(found.file_name()), found.metadata().unwrap());
                let bytes = if metadata.is_dir() {
                    folders.push(name.clone());
                    None
                } else {
                    Some(std::fs::read(found.path()).unwrap())
                };
                entries.push(Entry {
                    name,
                    permissions: metadata.permissions(),
                    bytes,
                });
            }
        }
        Self(entries)
    }

    /// Writes them below another directory, with the modes that they had. Absolute paths in them still name the first one.
    pub(crate) fn write(&self, directory: &Path) {
        for entry in &self.0 {
            let path = directory.join(&entry.name);
            match &entry.bytes {
                Some(bytes) => std::fs::write(&path, bytes).unwrap(),
                None => std::fs::create_dir(&path).unwrap(),
            }
            std::fs::set_permissions(path, entry.permissions.clone()).unwrap();
        }
    }
}
