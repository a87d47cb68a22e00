//! Monitors the data directory.
//!
//! - Its free space, which decides what admission control accepts.
//! - Its response time, if a leader's thread does not answer. That thread may wait for the disk
//!   before it has given the log anything to sync.
//! - Its existence: data written to deleted files is lost, so the partitions stop if the directory
//!   was emptied, moved or replaced, or if its volume is missing.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant, SystemTime};

use skep_cluster::local_partitions::LocalPartitions;
use skep_cluster::partition::Partitions;
use skep_data_dir::{BROKER_LOCK, is_at};
use skep_partition::admission::DiskSpace;
use skep_system::disk::space;
use tracing::warn;

/// Interval between two checks.
const INTERVAL: Duration = Duration::from_millis(500);
/// With this part of the required space left, the partitions slow their own work.
const CRITICAL_PART: u64 = 4;

/// The broker's own file in its data directory: removing the directory's content also removes this
/// file.
struct Anchor {
    path: PathBuf,
    file: File,
}

impl Anchor {
    fn of(directory: &Path) -> io::Result<Anchor> {
        let path = directory.join(BROKER_LOCK);
        let file = File::open(&path)?;
        Ok(Anchor { path, file })
    }

    /// Makes the disk write something, and waits for it.
    fn probe(&self) {
        // Only the duration matters; the log reports a disk that fails.
        let _ = self.file.set_modified(SystemTime::now());
        let _ = self.file.sync_all();
    }

    /// Whether the file is missing or belongs to another broker.
    fn is_lost(&self) -> bool {
        match is_at(&self.file, &self.path) {
            Ok(is_there) => !is_there,
            Err(error) => error.kind() == io::ErrorKind::NotADirectory,
        }
    }
}

/// Stops the partitions: nothing that they write would be kept.
fn lose(directory: &Path, partitions: &Partitions) {
    let reason = format!(
        "the files of the data directory {} are gone: it was emptied, moved or replaced while the broker was running, or its volume is missing. The broker accepts nothing more, because it would be lost. Stop it, put the directory back or restore a backup into it, and start it again",
        directory.display()
    );
    partitions.stop_all(&reason);
}

/// Monitors until `stop` is dropped.
pub fn watch(
    directory: PathBuf,
    free_bytes_min: u64,
    log_full: impl Fn() -> bool,
    local: &LocalPartitions,
    stop: &Receiver<()>,
) {
    let mut anchor = Anchor::of(&directory)
        .inspect_err(|error| warn!(%error, "the data directory cannot be inspected"))
        .ok();
    let mut pause = Duration::ZERO;
    while stop.recv_timeout(std::mem::replace(&mut pause, INTERVAL))
        == Err(RecvTimeoutError::Timeout)
    {
        if anchor.take_if(|anchor| anchor.is_lost()).is_some() {
            return lose(&directory, &local.partitions);
        }
        let needs_probe = std::mem::take(&mut local.observations.lock().needs_probe);
        if let Some(anchor) = anchor.as_ref().filter(|_| needs_probe) {
            local.observations.lock().probing_since = Some(Instant::now());
            anchor.probe();
            local.observations.lock().probing_since = None;
        }
        let space = match space(&directory) {
            Ok(space) => space,
            Err(error) => {
                warn!(%error, directory = %directory.display(), "the free disk space cannot be determined");
                continue;
            }
        };
        let level = match space.free {
            _ if log_full() => DiskSpace::Full,
            free if free < free_bytes_min / CRITICAL_PART => DiskSpace::Critical,
            free if free < free_bytes_min => DiskSpace::Low,
            _ => DiskSpace::Enough,
        };
        local.observations.lock().space = Some(space);
        local
            .partitions
            .iter()
            .for_each(|one| one.inbox.admission.set_disk(level));
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use super::*;

    #[test]
    fn a_directory_that_was_emptied_moved_or_replaced_is_lost() {
        let place = tempfile::tempdir().unwrap();
        let (data, away) = (place.path().join("data"), place.path().join("away"));
        let begin = || {
            std::fs::create_dir_all(&data).unwrap();
            std::fs::write(data.join(BROKER_LOCK), "").unwrap();
            let anchor = Anchor::of(&data).unwrap();
            assert!(!anchor.is_lost());
            anchor
        };
        let emptied = begin();
        std::fs::remove_file(data.join(BROKER_LOCK)).unwrap();
        assert!(emptied.is_lost());
        let moved = begin();
        std::fs::rename(&data, &away).unwrap();
        assert!(moved.is_lost());
        begin();
        assert!(moved.is_lost(), "another broker has begun there");
    }
}
