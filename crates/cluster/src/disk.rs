//! Monitors the data directory.
//!
//! - Its free space: below the limit, commands are refused until there is space again. Partitions
//!   led by this broker are handed over to brokers that may have space.
//! - Its existence: data written to deleted files is lost, so the partitions stop if the directory
//!   was emptied, moved or replaced, or if its volume is missing.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use crate::partition::{Partition, Partitions};
use skep_data_dir::{BROKER_LOCK, is_at};
use skep_protocol::PartitionId;
use skep_system::disk::space;
use tokio::runtime::Handle;
use tracing::{info, warn};

/// Interval between two checks.
const INTERVAL: Duration = Duration::from_millis(500);
/// Time until a partition that has come back is handed over again: if all disks are full, its
/// leadership need not move all the time.
const HAND_OVER_AGAIN: Duration = Duration::from_secs(10);
/// How long the election of the next leader may take.
const HAND_OVER_TIMEOUT: Duration = Duration::from_secs(2);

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
    partitions: Arc<Partitions>,
    runtime: &Handle,
    stop: &Receiver<()>,
) {
    let mut was_full = false;
    let mut handed_over = BTreeMap::new();
    let mut anchor = Anchor::of(&directory)
        .inspect_err(|error| warn!(%error, "the data directory cannot be inspected"))
        .ok();
    while stop.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout) {
        if anchor.take_if(|anchor| anchor.is_lost()).is_some() {
            return lose(&directory, &partitions);
        }
        let free = match space(&directory) {
            Ok(space) => space.free,
            Err(error) => {
                warn!(%error, directory = %directory.display(), "the free disk space cannot be determined");
                continue;
            }
        };
        let full = free < free_bytes_min || log_full();
        if full != was_full {
            was_full = full;
            if full {
                warn!(
                    free,
                    free_bytes_min, "out of disk space: commands are refused until space is freed"
                );
            } else {
                info!(
                    free,
                    "there is enough disk space again: commands are accepted"
                );
            }
        }
        for partition in partitions.iter() {
            partition.inbox.set_disk_full(full);
            if full {
                hand_over(partition, &mut handed_over, runtime);
            }
        }
    }
}

/// Transfers the leadership of a partition to another broker, if this broker leads it and has not
/// tried this recently.
fn hand_over(partition: &Partition, tried: &mut BTreeMap<PartitionId, Instant>, runtime: &Handle) {
    let (id, raft) = (partition.id, partition.raft.get());
    let lately = |at: &Instant| at.elapsed() < HAND_OVER_AGAIN;
    let Some(raft) = raft.filter(|raft| raft.is_leader() && raft.has_others()) else {
        return;
    };
    if tried.get(&id).is_some_and(lately) {
        return;
    }
    tried.insert(id, Instant::now());
    let raft = raft.clone();
    runtime.spawn(async move {
        match raft.pass_on(HAND_OVER_TIMEOUT).await {
            Ok(()) => info!(
                partition = id.0,
                "transferred the leadership to another broker, whose disk may have space"
            ),
            Err(error) => {
                warn!(partition = id.0, %error, "no other broker could take over the leadership")
            }
        }
    });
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
