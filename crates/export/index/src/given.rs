//! An index that was made elsewhere, and comes with the content of a partition. It waits in the data
//! directory until the partition's index begins with it.
//!
//! **Invariant**: its position is written last, so that an incomplete one is never used.

use std::fs::File;
use std::io::{Error, ErrorKind, Result};
use std::path::Path;
use std::time::Duration;

use skep_exporter::{PositionFile, Progress};
use skep_protocol::Position;

use crate::pinned_mark;

/// The indexes of a partition's other replicas, which change while the broker runs.
pub trait OtherIndexes: Send + Sync {
    /// Fetches the best of them that has all records up to a position. Blocks until it has come, or
    /// until `is_stopping`.
    fn fetch(
        &self,
        position: Position,
        to: &Path,
        is_stopping: &dyn Fn() -> bool,
    ) -> std::result::Result<(), NotGiven>;

    /// The same, but only an index that has all of its history.
    fn fetch_complete(
        &self,
        position: Position,
        to: &Path,
        is_stopping: &dyn Fn() -> bool,
    ) -> std::result::Result<(), NotGiven>;

    /// Whether this replica is joining. Its index then waits for theirs and does not begin anew.
    fn is_learner(&self) -> bool;
}

/// The index of a partition in its backups and its log archive.
pub trait ArchivedIndex: Send + Sync {
    /// Makes the index that continues at `progress`, which may advance meanwhile. It blocks;
    /// `stops_within` pauses for a time, and says whether to give up. If the index is to replace one
    /// that only lacks the segments `missing`, it uses no backup that has those, or has lost history.
    fn rebuild(
        &self,
        progress: &dyn Fn() -> Option<Progress>,
        to: &Path,
        missing: &[String],
        stops_within: &dyn Fn(Duration) -> bool,
    ) -> std::result::Result<(), NotGiven>;
}

/// Why no index is given.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NotGiven {
    /// The source has none.
    None,
    /// Another attempt may succeed.
    Failed(String),
}

/// The file that says where in the log the index goes on.
const POSITION: &str = "position";

/// Completes an index whose files are in this directory.
pub fn complete(directory: &Path, progress: Progress) -> Result<()> {
    let mark = pinned_mark(directory).map_err(Error::other)?;
    PositionFile::create(&directory.join(POSITION), progress, mark)
}

/// Where the index in this directory goes on, if it is complete.
pub fn progress(directory: &Path) -> Result<Option<Progress>> {
    let position = directory.join(POSITION);
    match position.try_exists()? {
        true => Ok(PositionFile::open(&position)?.progress()),
        false => Ok(None),
    }
}

/// Puts a given index into the place of the partition's own, if there is one.
pub fn take(given: &Path, directory: &Path, position: &Path) -> Result<bool> {
    let place = directory.join(POSITION);
    if given.join(POSITION).exists() {
        clear(directory, position)?;
        match std::fs::rename(given, directory) {
            Err(error) if error.kind() == ErrorKind::CrossesDevices => copy(given, directory)?,
            renamed => renamed?,
        }
    } else {
        remove(given)?;
        // A crash may have come right after the files were put here. The index removes this one when
        // it opens.
        if position.exists() || !place.exists() {
            return Ok(false);
        }
    }
    skep_system::durable::write(position, &std::fs::read(place)?)?;
    Ok(true)
}

/// Removes what an index has.
pub fn clear(directory: &Path, position: &Path) -> Result<()> {
    match std::fs::remove_file(position) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
        _ => remove(directory),
    }
}

/// Removes a directory, if there is one.
pub fn remove(directory: &Path) -> Result<()> {
    match std::fs::remove_dir_all(directory) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

/// Copies an index to another disk, its position last, before it removes the original.
fn copy(from: &Path, to: &Path) -> Result<()> {
    std::fs::create_dir_all(to)?;
    for file in std::fs::read_dir(from)? {
        let file = file?;
        if file.file_name() != POSITION {
            copy_file(&file.path(), &to.join(file.file_name()))?;
        }
    }
    copy_file(&from.join(POSITION), &to.join(POSITION))?;
    File::open(to)?.sync_all()?;
    std::fs::remove_dir_all(from)
}

fn copy_file(from: &Path, to: &Path) -> Result<()> {
    std::fs::copy(from, to)?;
    File::open(to)?.sync_all()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use std::path::PathBuf;

    use super::*;

    /// A given index, its place, and its position file.
    fn places(directory: &Path) -> [PathBuf; 3] {
        let places = ["1.index", "partition-1", "1.indexed"].map(|name| directory.join(name));
        std::fs::create_dir(&places[0]).unwrap();
        for name in ["part-0", POSITION] {
            std::fs::write(places[0].join(name), name).unwrap();
        }
        places
    }

    #[test]
    fn given_index_is_taken_even_if_a_crash_comes_in_between() {
        let temporary = tempfile::tempdir().unwrap();
        let [given, directory, position] = places(temporary.path());
        std::fs::create_dir(&directory).unwrap();
        std::fs::write(directory.join("part-9"), "of the index before").unwrap();
        assert!(take(&given, &directory, &position).unwrap());
        assert!(directory.join("part-0").exists() && !directory.join("part-9").exists());
        std::fs::remove_file(&position).unwrap();
        assert!(take(&given, &directory, &position).unwrap());
        assert_eq!(std::fs::read_to_string(&position).unwrap(), POSITION);
        assert!(!take(&given, &directory, &position).unwrap());
    }

    #[test]
    fn incomplete_index_is_removed_and_not_taken() {
        let temporary = tempfile::tempdir().unwrap();
        let [given, directory, position] = places(temporary.path());
        std::fs::remove_file(given.join(POSITION)).unwrap();
        assert!(!take(&given, &directory, &position).unwrap());
        assert!(!given.exists() && !directory.exists());
    }

    #[test]
    fn index_on_another_disk_is_copied_whole() {
        let temporary = tempfile::tempdir().unwrap();
        let [given, directory, _] = places(temporary.path());
        copy(&given, &directory).unwrap();
        assert!(!given.exists());
        assert_eq!(std::fs::read_dir(directory).unwrap().count(), 2);
    }
}
