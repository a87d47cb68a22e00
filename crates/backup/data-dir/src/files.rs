//! Durable file operations, with errors that name their path.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write as _};
use std::path::Path;

use skep_backup::RestoreError;
use skep_system::durable;

/// Locked by the writers of the control file. Its content only reserves disk space for them.
pub(crate) const CONTROL_LOCK: &str = "control.lock";
/// Several times the size of a large cluster's control file.
const RESERVE_BYTES: u64 = 256 << 10;

pub(crate) fn disk<'a>(
    action: &'static str,
    path: &'a Path,
) -> impl FnOnce(io::Error) -> RestoreError + 'a {
    move |source| RestoreError::Disk {
        action,
        path: path.to_owned(),
        source,
    }
}

pub(crate) fn read_optional(path: &Path) -> Result<Option<Vec<u8>>, RestoreError> {
    match fs::read(path) {
        Ok(bytes) => Ok(Some(bytes)),
        Err(e) if e.kind() == ErrorKind::NotFound => Ok(None),
        Err(e) => Err(disk("read", path)(e)),
    }
}

pub(crate) fn remove_file(path: &Path) -> Result<(), RestoreError> {
    match fs::remove_file(path) {
        Err(e) if e.kind() != ErrorKind::NotFound => Err(disk("remove", path)(e)),
        _ => Ok(()),
    }
}

/// Writes to a temporary name and renames, so that the file is either complete or missing. On a
/// full disk it uses the reserve beside the file, so that a fence can still be recorded.
pub(crate) fn write_synced(path: &Path, bytes: &[u8]) -> Result<(), RestoreError> {
    #[cfg(test)]
    crash::point()?;
    let mut written = durable::write(path, bytes);
    if let Err(error) = &written
        && matches!(
            error.kind(),
            ErrorKind::StorageFull | ErrorKind::QuotaExceeded
        )
        && let Ok(reserve) = File::options()
            .append(true)
            .open(path.with_file_name(CONTROL_LOCK))
        && reserve.set_len(0).and_then(|()| reserve.sync_all()).is_ok()
    {
        written = durable::write(path, bytes);
        fill_reserve(&reserve);
    }
    written.map_err(disk("write", path))
}

/// Extends the reserve as far as the disk allows.
pub(crate) fn fill_reserve(mut reserve: &File) {
    let present = reserve.metadata().map_or(RESERVE_BYTES, |file| file.len());
    let _ = reserve.write_all(&vec![1; RESERVE_BYTES.saturating_sub(present) as usize]);
}

pub(crate) fn sync_dir(path: &Path) -> Result<(), RestoreError> {
    durable::sync_directory(path).map_err(disk("sync", path))
}

/// Syncs every file and directory below `root`, in case the code that wrote them has missed one.
pub(crate) fn sync_tree(root: &Path) -> Result<(), RestoreError> {
    let mut pending = vec![root.to_owned()];
    while let Some(dir) = pending.pop() {
        let entries = fs::read_dir(&dir).and_then(Iterator::collect::<io::Result<Vec<_>>>);
        for entry in entries.map_err(disk("read directory", &dir))? {
            let path = entry.path();
            if entry.file_type().map_err(disk("look at", &path))?.is_dir() {
                pending.push(path);
            } else {
                sync_dir(&path)?;
            }
        }
        sync_dir(&dir)?;
    }
    Ok(())
}

/// The entries of a folder; none if it does not exist.
pub(crate) fn names(folder: &Path) -> Result<Vec<String>, RestoreError> {
    let entries = match fs::read_dir(folder) {
        Err(e) if e.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries.and_then(Iterator::collect::<io::Result<Vec<_>>>),
    };
    let entries = entries.map_err(disk("read directory", folder))?;
    let names = entries.iter().map(|entry| entry.file_name());
    Ok(names
        .map(|name| name.to_string_lossy().into_owned())
        .collect())
}

/// The size of all files below a folder, as far as they can be read.
pub fn bytes_below(folder: &Path) -> u64 {
    let mut pending = vec![folder.to_owned()];
    let mut bytes = 0;
    while let Some(folder) = pending.pop() {
        for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
            match entry.metadata() {
                Ok(found) if found.is_dir() => pending.push(entry.path()),
                Ok(found) => bytes += found.len(),
                Err(_) => {}
            }
        }
    }
    bytes
}

fn parent(path: &Path) -> &Path {
    let parent = path.parent().filter(|parent| *parent != Path::new(""));
    parent.unwrap_or(Path::new("."))
}

fn metadata(path: &Path) -> Result<Option<fs::Metadata>, RestoreError> {
    match fs::symlink_metadata(path) {
        Err(e) if matches!(e.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => Ok(None),
        found => found.map(Some).map_err(disk("look at", path)),
    }
}

/// Creates a folder and its missing ancestors.
pub(crate) fn create_synced(folder: &Path) -> Result<(), RestoreError> {
    if metadata(folder)?.is_some() {
        return Ok(());
    }
    create_synced(parent(folder))?;
    fs::create_dir(folder).map_err(disk("create directory", folder))?;
    sync_dir(parent(folder))
}

/// Renames a file or folder, if it exists.
pub(crate) fn move_synced(from: &Path, to: &Path) -> Result<(), RestoreError> {
    if metadata(from)?.is_none() {
        return Ok(());
    }
    create_synced(parent(to))?;
    #[cfg(test)]
    crash::point()?;
    fs::rename(from, to).map_err(disk("move", from))?;
    sync_dir(parent(to))?;
    sync_dir(parent(from))
}

/// Deletes a file or folder, if it exists.
pub(crate) fn remove_synced(path: &Path) -> Result<(), RestoreError> {
    let Some(found) = metadata(path)? else {
        return Ok(());
    };
    #[cfg(test)]
    crash::point()?;
    match found.is_dir() {
        true => fs::remove_dir_all(path).map_err(disk("remove", path))?,
        false => remove_file(path)?,
    }
    sync_dir(parent(path))
}

/// Lets a test fail all changes from some point on, as if the process had died there.
#[cfg(test)]
pub(crate) mod crash {
    use std::cell::Cell;

    use skep_backup::RestoreError;

    thread_local!(static CHANGES_LEFT: Cell<i64> = const { Cell::new(i64::MAX) });

    pub(super) fn point() -> Result<(), RestoreError> {
        match CHANGES_LEFT.replace(CHANGES_LEFT.get() - 1) {
            1.. => Ok(()),
            _ => Err(RestoreError::Cancelled),
        }
    }

    /// Returns whether `work` needed more than this many changes.
    pub fn after(changes: i64, work: impl FnOnce() -> Result<(), RestoreError>) -> bool {
        CHANGES_LEFT.set(changes);
        let result = work();
        assert!(
            matches!(result, Ok(()) | Err(RestoreError::Cancelled)),
            "{result:?}"
        );
        CHANGES_LEFT.replace(i64::MAX) < 0
    }
}
