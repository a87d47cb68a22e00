//! A store in a directory, possibly a shared file system.
//!
//! An object is a file. It is written under a temporary name in `.staging`, synced, and then
//! renamed or (for `put_if_absent`) hard-linked into place, and the affected directories are
//! synced. So an acknowledged object survives a power failure, and so does a deletion (a manifest
//! must not reappear after its chunks are gone). `object_store`'s own local store syncs only on
//! request and never on deletion, and can only list with its walker; this implementation is shorter
//! than working around that.
//!
//! Deliberately absent: `put_if_match` (a file system has no compare-and-swap; it returns
//! `NotSupported`), and the removal of empty directories (a concurrent writer might be about to use
//! them).

mod names;
mod walk;

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::hash::{BuildHasher, RandomState};
use std::io::{self, Seek, SeekFrom};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use async_trait::async_trait;
use bytes::Bytes;
use futures::stream::{self, BoxStream, StreamExt, TryStreamExt};
use rustix::fs::{CWD, RenameFlags, renameat_with};
use rustix::io::Errno;
use skep_governor::{PIECE_BYTES, Work, give_way, read_in_pieces, write_in_pieces};

use crate::pace::Pace;
use crate::{BlobError, BlobErrorKind, BlobMeta, BlobStore, PutOutcome, Result, Version, path};

const STAGING: &str = ".staging";
/// An older temporary file belongs to a crashed writer: no single write takes a day.
const STAGING_AGE_MAX: Duration = Duration::from_secs(24 * 60 * 60);

/// The directory is never created automatically: a mount may be missing, and backups would then
/// fill the disk below it.
const GONE: &str =
    "the directory is not there; mount it, or create it, or correct filesystem.basePath";

/// Stores objects as files below a directory.
#[derive(Clone, Debug)]
pub struct LocalBlobStore {
    inner: Arc<Inner>,
}

#[derive(Debug)]
struct Inner {
    base: PathBuf,
    names: names::NameCache,
}

impl LocalBlobStore {
    /// Uses the directory `base`, whether it exists or not. Calls fail while it does not exist.
    pub fn at(base: &Path) -> Self {
        let inner = Inner {
            base: base.to_owned(),
            names: names::NameCache::default(),
        };
        Self {
            inner: Arc::new(inner),
        }
    }

    /// Uses the existing directory `base` without changing it.
    pub fn existing(base: &Path) -> Result<Self> {
        let store = Self::at(base);
        let inner = &store.inner;
        if !base.is_dir() {
            let detail = "the directory does not exist; create it, or correct filesystem.basePath";
            let error = BlobError::new(BlobErrorKind::Other, &inner.location(), "", detail);
            return Err(error.of_configuration());
        }
        Ok(store)
    }

    /// Uses the existing directory `base`, and removes the temporary files of crashed writers.
    pub fn open(base: &Path) -> Result<Self> {
        let store = Self::existing(base)?;
        let inner = &store.inner;
        let prepared = create_dirs(base, &base.join(STAGING)).and_then(|()| inner.clean_staging());
        prepared.map_err(|e| inner.error(STAGING, &e))?;
        Ok(store)
    }

    /// Lists in batches, up to the first one that is not full.
    fn walk<W: Send + 'static>(
        &self,
        prefix: &str,
        walk: W,
        next_batch: fn(&mut W, &Inner) -> Result<Vec<BlobMeta>>,
    ) -> BoxStream<'static, Result<BlobMeta>> {
        if !prefix.is_empty()
            && let Err(e) = path::check(&self.location(), prefix)
        {
            return stream::once(async { Err(e) }).boxed();
        }
        let batches = stream::try_unfold(
            (self.clone(), Some(walk)),
            move |(store, walk)| async move {
                let Some(mut walk) = walk else {
                    return Ok(None);
                };
                let (inner, pace) = (Arc::clone(&store.inner), Pace::of_call());
                let read = tokio::task::spawn_blocking(move || {
                    let _work = pace.of_many_objects();
                    Ok((next_batch(&mut walk, &inner)?, walk))
                });
                let stopped = |e| store.inner.error("", &io::Error::other(e));
                let (batch, walk) = read.await.unwrap_or_else(|e| Err(stopped(e)))?;
                let rest = (batch.len() >= walk::BATCH_OBJECTS).then_some(walk);
                Ok::<_, BlobError>(Some((stream::iter(batch).map(Ok), (store, rest))))
            },
        );
        batches.try_flatten().boxed()
    }

    /// Runs blocking file operations outside of the async threads. They are not undone if the
    /// future is dropped.
    async fn blocking<T: Send + 'static>(
        &self,
        path: &str,
        work: impl FnOnce(&Inner) -> io::Result<T> + Send + 'static,
    ) -> Result<T> {
        path::check(&self.inner.location(), path)?;
        let inner = Arc::clone(&self.inner);
        let joined = tokio::task::spawn_blocking(move || work(&inner)).await;
        // The closure does not panic; a join error means that the runtime is shutting down.
        let result = joined.unwrap_or_else(|e| Err(io::Error::other(e)));
        result.map_err(|e| self.inner.error(path, &e))
    }
}

impl Inner {
    fn location(&self) -> String {
        format!("directory {}", self.base.display())
    }

    fn file(&self, path: &str) -> PathBuf {
        self.base.join(path)
    }

    /// Accesses a file, and confirms that it is missing before it reports so. An NFS client caches a
    /// missing name for up to a minute, but revalidates a directory that is opened (nfs(5)).
    fn revalidated<T>(
        &self,
        path: &str,
        access: impl Fn(PathBuf) -> io::Result<T>,
    ) -> io::Result<T> {
        match access(self.file(path)) {
            Err(e) if e.kind() == io::ErrorKind::NotFound => {}
            result => return result,
        }
        // From the top, because the missing name may be that of a parent.
        let mut directory = self.base.clone();
        for name in path.split_terminator('/') {
            File::open(&directory)?;
            directory.push(name);
        }
        access(self.file(path))
    }

    fn error(&self, path: &str, e: &io::Error) -> BlobError {
        let (kind, advice) = match e.kind() {
            // The whole directory is missing, not just an object. A mount may return, so the call
            // can be retried.
            io::ErrorKind::NotFound if !self.base.is_dir() => (BlobErrorKind::Unreachable, GONE),
            io::ErrorKind::NotFound => (BlobErrorKind::NotFound, ""),
            io::ErrorKind::AlreadyExists => (BlobErrorKind::AlreadyExists, ""),
            io::ErrorKind::PermissionDenied | io::ErrorKind::ReadOnlyFilesystem => (
                BlobErrorKind::Unauthorized,
                "give this process's user write access to the directory",
            ),
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => {
                (BlobErrorKind::Full, "free space or enlarge the volume")
            }
            io::ErrorKind::Unsupported => (
                BlobErrorKind::NotSupported,
                "this file system supports neither hard links nor renaming without replacing a file",
            ),
            io::ErrorKind::TimedOut => (BlobErrorKind::Timeout, ""),
            io::ErrorKind::StaleNetworkFileHandle | io::ErrorKind::HostUnreachable => {
                (BlobErrorKind::Unreachable, "")
            }
            _ => (BlobErrorKind::Other, ""),
        };
        let detail = match advice {
            "" => e.to_string(),
            advice => format!("{e}: {advice}"),
        };
        BlobError::new(kind, &self.location(), path, detail)
    }

    fn clean_staging(&self) -> io::Result<()> {
        for entry in fs::read_dir(self.base.join(STAGING))? {
            let entry = entry?;
            let metadata = match entry.metadata() {
                // Its writer, another broker, has just finished with it.
                Err(e) if e.kind() == io::ErrorKind::NotFound => continue,
                metadata => metadata?,
            };
            let age = metadata.modified()?.elapsed().unwrap_or_default();
            if age > STAGING_AGE_MAX {
                ignore_absent(fs::remove_file(entry.path()))?;
            }
        }
        Ok(())
    }

    /// A synced temporary file with this content.
    fn stage(&self, bytes: &[u8], pace: Pace) -> io::Result<PathBuf> {
        // Process ids repeat in containers, and a name that is used again after a rename would let
        // one writer delete the file of another.
        let name = format!("{:016x}", RandomState::new().hash_one(std::process::id()));
        let staged = self.base.join(STAGING).join(name);
        let file = match File::create_new(&staged) {
            // The directory was emptied or replaced since the start.
            Err(e) if e.kind() == io::ErrorKind::NotFound && self.base.is_dir() => {
                create_dirs(&self.base, &self.base.join(STAGING))?;
                File::create_new(&staged)?
            }
            created => created?,
        };
        if let Err(e) = write(&file, bytes, pace) {
            // The first error is the one to report; leftovers are removed at a later start.
            let _ = fs::remove_file(&staged);
            return Err(e);
        }
        Ok(staged)
    }

    fn put(&self, path: &str, bytes: &[u8], pace: Pace) -> io::Result<()> {
        let _work = turn_of_small(bytes, pace);
        let file = self.file(path);
        let staged = self.stage(bytes, pace)?;
        let placed = create_parent(&self.base, &file).and_then(|()| fs::rename(&staged, &file));
        if placed.is_err() {
            let _ = fs::remove_file(&staged);
        }
        placed.and_then(|()| sync_parent(&file))
    }

    fn put_if_absent(&self, path: &str, bytes: &[u8], pace: Pace) -> io::Result<PutOutcome> {
        let _work = turn_of_small(bytes, pace);
        let file = self.file(path);
        let staged = self.stage(bytes, pace)?;
        let placed = create_parent(&self.base, &file)
            .and_then(|()| place_new(&staged, &file, |staged, file| fs::hard_link(staged, file)));
        ignore_absent(fs::remove_file(&staged))?;
        match placed {
            Ok(()) => sync_parent(&file).map(|()| PutOutcome::Created),
            Err(e) if e.kind() == io::ErrorKind::AlreadyExists => Ok(PutOutcome::AlreadyExists),
            Err(e) => Err(e),
        }
    }

    /// Reads much as background work, for the same reason as [`write`].
    fn get_range(&self, path: &str, range: Range<u64>, pace: Pace) -> io::Result<Bytes> {
        let mut file = self.revalidated(path, File::open)?;
        file.seek(SeekFrom::Start(range.start))?;
        let end = range.end.min(file.metadata()?.len());
        let length = end.saturating_sub(range.start) as usize;
        let _work = (length > PIECE_BYTES).then(|| pace.of_large_object());
        Ok(read_in_pieces(file, length)?.into())
    }

    fn delete(&self, path: &str, parents: &mut BTreeSet<PathBuf>) -> io::Result<()> {
        let file = self.file(path);
        match self.revalidated(path, fs::remove_file) {
            Ok(()) => {
                parents.extend(file.parent().map(Path::to_owned));
                Ok(())
            }
            Err(e) if e.kind() == io::ErrorKind::NotFound && self.base.is_dir() => Ok(()),
            deleted => deleted,
        }
    }
}

#[async_trait]
impl BlobStore for LocalBlobStore {
    fn location(&self) -> String {
        self.inner.location()
    }

    async fn get(&self, path: &str) -> Result<Bytes> {
        self.get_range(path, 0..u64::MAX).await
    }

    async fn get_range(&self, path: &str, range: Range<u64>) -> Result<Bytes> {
        let (relative, pace) = (path.to_owned(), Pace::of_call());
        self.blocking(path, move |inner| inner.get_range(&relative, range, pace))
            .await
    }

    async fn head(&self, path: &str) -> Result<BlobMeta> {
        let relative = path.to_owned();
        // On NFS, `stat` alone may report a file that another client has deleted or replaced.
        let read = move |inner: &Inner| inner.revalidated(&relative, File::open)?.metadata();
        let meta = self.blocking(path, read).await?;
        Ok(BlobMeta {
            path: path.to_owned(),
            size: meta.len(),
            modified: modified(&meta),
        })
    }

    async fn put(&self, path: &str, bytes: Bytes) -> Result<()> {
        let (relative, pace) = (path.to_owned(), Pace::of_call());
        self.blocking(path, move |inner| inner.put(&relative, &bytes, pace))
            .await
    }

    async fn put_if_absent(&self, path: &str, bytes: Bytes) -> Result<PutOutcome> {
        let (relative, pace) = (path.to_owned(), Pace::of_call());
        let put = move |inner: &Inner| inner.put_if_absent(&relative, &bytes, pace);
        self.blocking(path, put).await
    }

    async fn get_versioned(&self, path: &str) -> Result<(Bytes, Version)> {
        let bytes = self.get(path).await?;
        let version = Version(blake3::hash(&bytes).to_string());
        Ok((bytes, version))
    }

    async fn put_if_match(&self, path: &str, _: Bytes, _: &Version) -> Result<()> {
        let detail = "a file system cannot replace a file on condition";
        Err(BlobError::new(
            BlobErrorKind::NotSupported,
            &self.location(),
            path,
            detail,
        ))
    }

    fn list(&self, prefix: &str) -> BoxStream<'static, Result<BlobMeta>> {
        self.walk(prefix, walk::Scan::new(prefix), walk::Scan::next_batch)
    }

    fn list_after(&self, prefix: &str, after: &str) -> BoxStream<'static, Result<BlobMeta>> {
        self.walk(
            prefix,
            walk::Walk::new(prefix, after),
            walk::Walk::next_batch,
        )
    }

    async fn delete(&self, paths: &[String]) -> Result<()> {
        let Some(first) = paths.first() else {
            return Ok(());
        };
        let paths = paths.to_vec();
        for path in &paths {
            path::check(&self.location(), path)?;
        }
        let pace = Pace::of_call();
        let delete_all = move |inner: &Inner| {
            let _work = pace.of_many_objects();
            let mut parents = BTreeSet::new();
            for path in &paths {
                give_way();
                inner.delete(path, &mut parents)?;
            }
            parents.iter().try_for_each(|dir| {
                give_way();
                File::open(dir)?.sync_all()
            })
        };
        self.blocking(first, delete_all).await
    }
}

/// Background work writes small objects by the thousand, such as the marks of unused chunks. Each
/// takes two syncs, so each waits for a turn.
fn turn_of_small(bytes: &[u8], pace: Pace) -> Option<Work> {
    (bytes.len() <= PIECE_BYTES).then(|| pace.of_many_objects())?
}

/// Writes and syncs an object, a large one as background work: the directory may be on the disk of
/// the log, and a chunk at once would take a processor from commands for milliseconds.
fn write(file: &File, bytes: &[u8], pace: Pace) -> io::Result<()> {
    let write = || write_in_pieces(file, bytes).and_then(|()| file.sync_all());
    if bytes.len() <= PIECE_BYTES {
        return write();
    }
    let _work = pace.of_large_object();
    write().map(|()| leave_cache(file))
}

/// Nobody reads a backup soon, and it would push the state out of the system's cache.
fn leave_cache(_file: &File) {
    #[cfg(target_os = "linux")]
    let _ = rustix::fs::fadvise(_file, 0, None, rustix::fs::Advice::DontNeed);
}

/// Gives a staged file its name unless the name is taken. This needs hard links, which some file
/// systems do not support (those of memory cards, and some network file systems); the file is then
/// renamed.
fn place_new(
    staged: &Path,
    file: &Path,
    link: impl Fn(&Path, &Path) -> io::Result<()>,
) -> io::Result<()> {
    match link(staged, file) {
        Err(e) if has_no_links(&e) => {
            let renamed = renameat_with(CWD, staged, CWD, file, RenameFlags::NOREPLACE);
            renamed.map_err(|e| match e {
                Errno::INVAL | Errno::NOSYS | Errno::NOTSUP => io::ErrorKind::Unsupported.into(),
                e => e.into(),
            })
        }
        placed => placed,
    }
}

/// On such file systems, `link` returns EPERM, which otherwise means a missing permission.
fn has_no_links(e: &io::Error) -> bool {
    // NOTSUP and OPNOTSUPP differ on macOS.
    let lacks = [Errno::PERM, Errno::NOTSUP, Errno::OPNOTSUPP, Errno::NOSYS];
    Errno::from_io_error(e).is_some_and(|e| lacks.contains(&e))
}

fn modified(meta: &fs::Metadata) -> SystemTime {
    // All supported platforms record modification times.
    meta.modified().unwrap_or(SystemTime::UNIX_EPOCH)
}

fn ignore_absent(result: io::Result<()>) -> io::Result<()> {
    match result {
        Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(()),
        result => result,
    }
}

fn create_parent(base: &Path, file: &Path) -> io::Result<()> {
    file.parent().map_or(Ok(()), |dir| create_dirs(base, dir))
}

fn sync_parent(file: &Path) -> io::Result<()> {
    file.parent()
        .map_or(Ok(()), |dir| File::open(dir)?.sync_all())
}

/// Creates the directory and its parents, and syncs every directory with a new entry. Never creates
/// `base`: if its volume was unmounted, later backups would go to the wrong disk.
fn create_dirs(base: &Path, dir: &Path) -> io::Result<()> {
    let mut missing: Vec<&Path> = Vec::new();
    let mut at = Some(dir);
    while let Some(dir) = at.filter(|dir| *dir != base && !dir.is_dir()) {
        missing.push(dir);
        at = dir.parent();
    }
    for dir in missing.into_iter().rev() {
        match fs::create_dir(dir) {
            Err(e) if e.kind() == io::ErrorKind::AlreadyExists => {}
            created => created?,
        }
        sync_parent(dir)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_base_that_vanishes_during_a_write_is_not_created_again() {
        let directory = tempfile::tempdir().unwrap();
        let base = directory.path().join("backups");
        assert!(create_parent(&base, &base.join("chunks/00/object")).is_err());
        assert!(!base.exists());
    }

    #[test]
    fn a_missing_name_is_looked_up_a_second_time() {
        let directory = tempfile::tempdir().unwrap();
        let store = LocalBlobStore::open(directory.path()).unwrap();
        store.inner.put("a/b", b"new", Pace::of_call()).unwrap();
        let is_cached = std::cell::Cell::new(true);
        let read = store
            .inner
            .revalidated("a/b", |file| match is_cached.take() {
                true => Err(io::ErrorKind::NotFound.into()),
                false => fs::read(file),
            });
        assert_eq!(read.unwrap(), b"new");
    }

    #[test]
    fn objects_of_several_pieces_are_written_whole() {
        let directory = tempfile::tempdir().unwrap();
        let store = LocalBlobStore::open(directory.path()).unwrap();
        for length in [0, PIECE_BYTES, PIECE_BYTES * 3 + 1] {
            let bytes: Vec<u8> = (0..length).map(|at| (at % 251) as u8).collect();
            store.inner.put("object", &bytes, Pace::of_call()).unwrap();
            assert_eq!(fs::read(directory.path().join("object")).unwrap(), bytes);
        }
    }

    #[test]
    fn without_hard_links_a_file_is_placed_once_and_whole() {
        let directory = tempfile::tempdir().unwrap();
        let [staged, file] = ["staged", "file"].map(|name| directory.path().join(name));
        for errno in [Errno::PERM, Errno::OPNOTSUPP] {
            let no_links = |_: &Path, _: &Path| Err(errno.into());
            fs::write(&staged, "one").unwrap();
            place_new(&staged, &file, no_links).unwrap();
            fs::write(&staged, "two").unwrap();
            let second = place_new(&staged, &file, no_links).unwrap_err();
            assert_eq!(second.kind(), io::ErrorKind::AlreadyExists);
            assert_eq!(fs::read(&file).unwrap(), b"one");
            fs::remove_file(&file).unwrap();
        }
        let denied = |_: &Path, _: &Path| Err(Errno::ACCESS.into());
        let denied = place_new(&staged, &file, denied).unwrap_err();
        assert_eq!(denied.kind(), io::ErrorKind::PermissionDenied);
    }

    #[test]
    fn writers_with_one_process_id_never_share_a_temporary_name() {
        let directory = tempfile::tempdir().unwrap();
        let names = [(); 2].map(|()| {
            let store = LocalBlobStore::open(directory.path()).unwrap();
            let staged = store.inner.stage(b"x", Pace::of_call()).unwrap();
            fs::remove_file(&staged).unwrap();
            staged
        });
        assert_ne!(names[0], names[1]);
    }
}
