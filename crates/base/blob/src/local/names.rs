//! Reads the names of a directory in order, and caches the last ones of large directories.
//!
//! A file system cannot start a listing at a name, and readers of the log archive keep asking for
//! the end of directories with a file for every few seconds.
//!
//! **Invariant**: cached names are used only while the directory has the change time that it had
//! for at least a clock tick before they were read. So no change can have the same time.

use std::collections::BTreeMap;
use std::fs::{self, DirEntry, File};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::time::{Duration, Instant};

use antidote::{Mutex, MutexGuard};
use skep_governor::give_way;

use super::{Inner, STAGING};

/// The number of cached names of a directory. Smaller directories are always read.
const TAIL: usize = 2048;
/// Limits the cache to about 40 MB.
const DIRECTORIES_MAX: usize = 128;
/// Longer than the resolution of change times that have fractions of a second.
const TICK: Duration = Duration::from_millis(50);
/// The file systems that are known to date each change of a directory: ext4, XFS, Btrfs, ZFS,
/// tmpfs, overlayfs and NFS (statfs(2)). Mounted buckets, for example, may not.
const DATING: [i128; 7] = [
    0xef53,
    0x5846_5342,
    0x9123_683e,
    0x2fc1_2fc1,
    0x0102_1994,
    0x794c_7630,
    0x6969,
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Stamp {
    inode: u64,
    seconds: i64,
    nanoseconds: i64,
}

impl Stamp {
    /// `None` if it might not show a change.
    fn of(directory: &File) -> Option<Stamp> {
        let kind = rustix::fs::fstatfs(directory).ok()?.f_type;
        let meta = directory.metadata().ok()?;
        (DATING.contains(&kind.into()) && meta.ctime_nsec() != 0).then(|| Stamp {
            inode: meta.ino(),
            seconds: meta.ctime(),
            nanoseconds: meta.ctime_nsec(),
        })
    }
}

#[derive(Debug)]
struct Cached {
    stamp: Stamp,
    /// When the stamp was first seen.
    since: Instant,
    /// The last paths; empty if they were read too soon after that.
    tail: Vec<String>,
}

#[derive(Debug, Default)]
pub(super) struct NameCache(Mutex<BTreeMap<String, Cached>>);

impl NameCache {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, Cached>> {
        self.0.lock()
    }

    /// The entries of a directory that are, or may contain, paths after `after`, in ascending order.
    pub(super) fn after(
        &self,
        store: &Inner,
        directory: &str,
        after: &str,
    ) -> io::Result<Vec<String>> {
        let is_later =
            |path: &String| path.as_str() > after || path.ends_with('/') && after.starts_with(path);
        // Opening it makes an NFS client ask the server for its attributes.
        let stamp = Stamp::of(&store.revalidated(directory, File::open)?);
        let mut since = Instant::now();
        if let Some(cached) = self
            .lock()
            .get(directory)
            .filter(|one| Some(one.stamp) == stamp)
        {
            if cached.tail.first().is_some_and(|first| !is_later(first)) {
                return Ok(cached
                    .tail
                    .iter()
                    .filter(|path| is_later(path))
                    .cloned()
                    .collect());
            }
            since = cached.since;
        }
        let is_settled = since.elapsed() >= TICK;
        let mut paths = Vec::new();
        for entry in fs::read_dir(store.file(directory))? {
            give_way();
            paths.extend(path_of(directory, entry)?);
        }
        if let Some((stamp, start)) = stamp.zip(paths.len().checked_sub(TAIL)) {
            let mut tail = Vec::new();
            if is_settled {
                paths.select_nth_unstable(start);
                tail = paths[start..].to_vec();
                tail.sort_unstable();
            }
            let mut all = self.lock();
            if all.len() == DIRECTORIES_MAX && !all.contains_key(directory) {
                all.clear();
            }
            all.insert(directory.to_owned(), Cached { stamp, since, tail });
        }
        paths.retain(is_later);
        paths.sort_unstable();
        Ok(paths)
    }
}

/// The relative path of an entry, with a final slash for a directory; `None` if it is not listed.
pub(super) fn path_of(directory: &str, entry: io::Result<DirEntry>) -> io::Result<Option<String>> {
    let entry = entry?;
    let name = entry.file_name();
    let Some(name) = name
        .to_str()
        .filter(|name| !directory.is_empty() || *name != STAGING)
    else {
        return Ok(None);
    };
    match entry.file_type() {
        Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(None),
        kind => Ok(Some(
            [directory, name, if kind?.is_dir() { "/" } else { "" }].concat(),
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::LocalBlobStore;

    #[test]
    fn a_large_directory_is_read_again_only_after_a_change() {
        let base = tempfile::tempdir().unwrap();
        let store = LocalBlobStore::at(base.path()).inner;
        let create =
            |number: usize| File::create(base.path().join(format!("{number:04}"))).unwrap();
        (0..3000).for_each(|number| drop(create(number)));
        let after = |name| store.names.after(&store, "", name).unwrap();
        assert_eq!(after("2998"), ["2999"]);
        while store
            .names
            .lock()
            .get("")
            .is_some_and(|one| one.tail.is_empty())
        {
            after("2998");
        }
        // Nothing is cached on other file systems.
        let marked = store
            .names
            .lock()
            .get_mut("")
            .map(|one| one.tail.push("cached".to_owned()));
        assert_eq!(after("2999") == ["cached"], marked.is_some());
        assert_eq!(after("0000").len(), 2999);
        create(3000);
        assert_eq!(after("2998"), ["2999", "3000"]);
    }
}
