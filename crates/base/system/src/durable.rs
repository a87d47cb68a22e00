//! Replaces a file atomically and durably.
//!
//! **Invariant**: after a crash the file has its old or its new content, and the new one if
//! [`write`] had returned successfully.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::ops::Range;
use std::path::Path;

/// Creates or replaces a file in an existing directory. Blocks.
///
/// Calls for the same path must not overlap. A crash may leave `{path}.tmp` behind, which the next
/// call overwrites.
pub fn write(path: &Path, bytes: &[u8]) -> io::Result<()> {
    write_to(&mut Real, path, bytes)
}

/// Makes the creation, renaming and removal of a directory's entries durable. Blocks.
pub fn sync_directory(directory: &Path) -> io::Result<()> {
    File::open(directory)?.sync_all()
}

/// Lets the disk begin with what was written to a range, so that a later sync has less to wait for.
/// It makes nothing durable.
pub fn start_write_back(_file: &File, _range: Range<u64>) {
    // Linux starts to write the dirty pages, and drops only clean ones.
    #[cfg(target_os = "linux")]
    if let Some(length) = std::num::NonZeroU64::new(_range.end - _range.start) {
        let advice = rustix::fs::Advice::DontNeed;
        let _ = rustix::fs::fadvise(_file, _range.start, Some(length), advice);
    }
}

fn write_to(disk: &mut impl Disk, path: &Path, bytes: &[u8]) -> io::Result<()> {
    let temporary = path.with_added_extension("tmp");
    let replaced = disk
        .create(&temporary, bytes)
        .and_then(|file| disk.sync(file))
        .and_then(|()| disk.rename(&temporary, path));
    if replaced.is_err() {
        // Frees space on a full disk. The first error is the one to report.
        let _ = disk.remove(&temporary);
        return replaced;
    }
    let parent = path.parent().filter(|parent| *parent != Path::new(""));
    disk.sync_directory(parent.unwrap_or(Path::new(".")))
}

/// The file system, so that a test can simulate a power failure.
trait Disk {
    type File;
    fn create(&mut self, path: &Path, bytes: &[u8]) -> io::Result<Self::File>;
    fn sync(&mut self, file: Self::File) -> io::Result<()>;
    fn rename(&mut self, from: &Path, to: &Path) -> io::Result<()>;
    fn remove(&mut self, path: &Path) -> io::Result<()>;
    fn sync_directory(&mut self, directory: &Path) -> io::Result<()>;
}

struct Real;

impl Disk for Real {
    type File = File;

    fn create(&mut self, path: &Path, bytes: &[u8]) -> io::Result<File> {
        let mut file = File::create(path)?;
        file.write_all(bytes)?;
        Ok(file)
    }

    fn sync(&mut self, file: File) -> io::Result<()> {
        file.sync_all()
    }

    fn rename(&mut self, from: &Path, to: &Path) -> io::Result<()> {
        fs::rename(from, to)
    }

    fn remove(&mut self, path: &Path) -> io::Result<()> {
        fs::remove_file(path)
    }

    fn sync_directory(&mut self, directory: &Path) -> io::Result<()> {
        sync_directory(directory)
    }
}

/// Gives a file that never changes a second name, or a copy on another file system. The caller syncs
/// the directory. After an error, nothing was created.
pub fn link_or_copy(from: &Path, to: &Path) -> io::Result<()> {
    let created = match std::fs::hard_link(from, to) {
        Err(error) if error.kind() == io::ErrorKind::CrossesDevices => {
            std::fs::copy(from, to).map(drop)
        }
        Err(error) => return Err(error),
        linked => linked,
    };
    created
        .and_then(|()| File::open(to)?.sync_all())
        .inspect_err(|_| drop(std::fs::remove_file(to)))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::path::PathBuf;

    use super::*;

    /// One directory on a disk that loses power after some operations.
    struct Failing {
        operations_left: u32,
        /// The content of each inode after a crash; `None` if it is undefined.
        inodes: Vec<Option<Vec<u8>>>,
        names: BTreeMap<PathBuf, usize>,
        synced_names: BTreeMap<PathBuf, usize>,
    }

    impl Failing {
        fn step(&mut self) -> io::Result<()> {
            let left = self.operations_left.checked_sub(1);
            self.operations_left = left.ok_or(io::ErrorKind::Other)?;
            Ok(())
        }
    }

    impl Disk for Failing {
        type File = (usize, Vec<u8>);

        fn create(&mut self, path: &Path, bytes: &[u8]) -> io::Result<Self::File> {
            self.step()?;
            let inode = *self.names.entry(path.into()).or_insert(self.inodes.len());
            self.inodes.push(None);
            self.inodes[inode] = None;
            Ok((inode, bytes.to_vec()))
        }

        fn sync(&mut self, (inode, bytes): Self::File) -> io::Result<()> {
            self.step()?;
            self.inodes[inode] = Some(bytes);
            Ok(())
        }

        fn rename(&mut self, from: &Path, to: &Path) -> io::Result<()> {
            self.step()?;
            let inode = self.names.remove(from).unwrap();
            self.names.insert(to.into(), inode);
            Ok(())
        }

        fn remove(&mut self, path: &Path) -> io::Result<()> {
            self.step()?;
            self.names.remove(path);
            Ok(())
        }

        fn sync_directory(&mut self, directory: &Path) -> io::Result<()> {
            assert_eq!(directory, Path::new("."));
            self.step()?;
            self.synced_names = self.names.clone();
            Ok(())
        }
    }

    #[test]
    fn crash_at_any_step_leaves_the_old_or_the_new_content() {
        let path = Path::new("file");
        for operations_left in 0..=4 {
            let names = BTreeMap::from([(path.to_owned(), 0)]);
            let mut disk = Failing {
                operations_left,
                inodes: vec![Some(b"old".to_vec())],
                synced_names: names.clone(),
                names,
            };
            let succeeded = write_to(&mut disk, path, b"new").is_ok();
            // Changes of the directory that were not synced may or may not survive.
            for names in [&disk.names, &disk.synced_names] {
                let content = disk.inodes[names[path]].as_deref().expect("it is not torn");
                assert!(content == b"new" || (content == b"old" && !succeeded));
            }
            assert_eq!(succeeded, operations_left == 4);
        }
    }

    #[test]
    fn no_temporary_file_stays_after_success_or_failure() {
        let directory = tempfile::tempdir().unwrap();
        let path = |name| directory.path().join(name);
        fs::write(path("a.json.tmp"), "left by a crash").unwrap();
        write(&path("a.json"), b"new").unwrap();
        assert_eq!(fs::read(path("a.json")).unwrap(), b"new");
        fs::create_dir(path("b")).unwrap();
        write(&path("b"), b"new").unwrap_err();
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 2);
    }
}
