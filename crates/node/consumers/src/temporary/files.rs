//! The files of a temporary index, which are removed when it is dropped.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, sync_channel};
use std::time::Duration;

use skep_backup::{Cancel, RestoreError, RestoreOptions, StoredIndex, restore_index};
use skep_data_dir::{Places, partition_directory};
use skep_exporter::{Exporter as _, Mark, PositionFile, Progress};
use skep_index::export::Changes;
use skep_index::{Index, IndexError, IndexWriter, Settings, given, pin, pinned_mark};
use skep_protocol::{PartitionId, Position};

use super::batches::Batches;
use super::limits::{SLICE, SPARE_BYTES};
use super::{Context, text};
use crate::index::remove_temporary;

/// Why there is no index.
pub enum Fault {
    /// Another attempt may succeed.
    Transient(String),
    /// Another backup is needed.
    Unusable(String),
}

impl From<String> for Fault {
    fn from(reason: String) -> Fault {
        Fault::Transient(reason)
    }
}

pub struct Directory(PathBuf);

impl Directory {
    fn new(context: &Context) -> Directory {
        // The thread of a stopped exporter may still have its directory.
        static NEXT: AtomicU64 = AtomicU64::new(0);
        let number = NEXT.fetch_add(1, Ordering::Relaxed);
        Directory(context.directory.join(number.to_string()))
    }
}

/// The index of a partition in a generation that an in-place restore has kept.
pub struct KeptIndex {
    directory: PathBuf,
    mark: Mark,
    /// The position of its last record.
    pub position: Position,
}

impl KeptIndex {
    /// The most advanced one of a log.
    pub fn find(
        places: &Places,
        log: &str,
        partition: PartitionId,
    ) -> io::Result<Option<KeptIndex>> {
        let mut found = Vec::new();
        for kept in places.kept_of_log(log) {
            let position = partition_directory(&kept.data, partition.0).with_extension("indexed");
            if let Some(indexes) = kept.index
                && position.try_exists()?
                && let written = PositionFile::open(&position)?
                && let Some((mark, progress)) = written.mark().zip(written.progress())
            {
                found.push(KeptIndex {
                    directory: indexes.join(format!("partition-{partition}")),
                    mark,
                    position: progress.position,
                });
            }
        }
        Ok(found.into_iter().max_by_key(|it| it.position))
    }

    /// Links its files. It may have been discarded meanwhile.
    pub(super) fn link(&self, context: &Context) -> Result<Directory, Fault> {
        let linked = Directory::new(context);
        match pin(&self.directory, self.mark, &linked.0) {
            Ok(()) => Ok(linked),
            Err(error) if error.is_loss() => Err(Fault::Unusable(text(error))),
            Err(error) => Err(Fault::Transient(text(error))),
        }
    }
}

impl Drop for Directory {
    fn drop(&mut self) {
        remove_temporary(&self.0);
    }
}

/// Fails unless these bytes can be written without stopping the processing.
pub fn check_disk(context: &Context, bytes: u64) -> Result<(), String> {
    let (path, shown) = (&context.directory, context.directory.display());
    let space = std::fs::create_dir_all(path).and_then(|()| skep_system::disk::space(path));
    let free = space.map_err(|error| format!("{shown}: {error}"))?.free;
    let needed = bytes
        .saturating_add(context.reserved_bytes)
        .saturating_add(SPARE_BYTES);
    if free < needed {
        return Err(format!(
            "a temporary index needs {} MB of free space in {shown}; enlarge the disk",
            needed >> 20
        ));
    }
    Ok(())
}

/// The download of a backup's index.
pub struct Download {
    result: Receiver<Result<Directory, RestoreError>>,
    cancel: Cancel,
}

impl Download {
    pub fn start(context: &Context, stored: StoredIndex) -> Result<Download, String> {
        let sizes = stored.files.iter().map(|file| file.bytes);
        check_disk(context, sizes.fold(0, u64::saturating_add))?;
        let (from, directory) = (context.lineage.ancestry()?, Directory::new(context));
        // Commands come first.
        let mut options = RestoreOptions {
            parallelism: 1,
            ..RestoreOptions::default()
        };
        options.local.index = Some(context.local.clone());
        let (cancel, (sender, result)) = (options.cancel.clone(), sync_channel(1));
        context.lineage.runtime.spawn(async move {
            let restored =
                restore_index(&from.store, from.partition, &stored, &directory.0, &options).await;
            sender.send(restored.map(|()| directory)).is_ok()
        });
        Ok(Download { result, cancel })
    }

    /// Waits for a limited time.
    pub fn finished(&self) -> Result<Option<Directory>, Fault> {
        match self.result.recv_timeout(SLICE) {
            Ok(Ok(directory)) => Ok(Some(directory)),
            Ok(Err(error @ RestoreError::ChunkDamaged { .. })) => Err(Fault::Unusable(text(error))),
            Ok(Err(error)) => Err(text(error).into()),
            Err(RecvTimeoutError::Timeout) => Ok(None),
            Err(RecvTimeoutError::Disconnected) => Err(text("the download was interrupted").into()),
        }
    }
}

impl Drop for Download {
    fn drop(&mut self) {
        self.cancel.cancel();
    }
}

/// An index that follows the log archive.
pub struct Temporary {
    writer: IndexWriter,
    pub index: Index,
    pub batches: Batches,
    /// The position of its backup.
    pub base: Position,
    /// Dropped after the writer.
    directory: Directory,
}

impl Temporary {
    /// Opens a downloaded index, or an empty one.
    pub fn open(
        context: &Context,
        files: Option<Directory>,
        settings: Settings,
    ) -> Result<Temporary, Fault> {
        let mark = files.as_ref().map(|files| pinned_mark(&files.0));
        let mark = mark.transpose().map_err(|error| match error {
            IndexError::Damaged { .. } => Fault::Unusable(text(error)),
            _ => Fault::Transient(text(error)),
        })?;
        let directory = files.unwrap_or_else(|| Directory::new(context));
        let (mut writer, index) = skep_index::open(&directory.0, settings).map_err(text)?;
        writer
            .open(mark)
            .map_err(|error| fault(&index, text(error)))?;
        let base = index.indexed().max(Position(0));
        writer.reached(base);
        Ok(Temporary {
            writer,
            index,
            batches: Batches::after(base),
            base,
            directory,
        })
    }

    /// Adds the fetched batches. After an error, the index may have a part of one.
    pub fn feed(&mut self, context: &Context, target: Position) -> Result<(), Fault> {
        let writer = &mut self.writer;
        let fed = self.batches.consume(target, |entry, _| {
            writer
                .add_batch(context.lineage.partition, entry)
                .map_err(text)?;
            if writer.is_full() {
                let mark = writer.flush().map_err(text)?;
                writer.acknowledged(mark).map_err(text)?;
            }
            Ok(())
        });
        fed.map_err(|reason| fault(&self.index, reason))
    }

    /// Links its files into a directory, as an index that continues at `progress`.
    pub fn keep(&mut self, progress: Progress, to: &Path) -> Result<(), String> {
        let mark = self.writer.flush().map_err(text)?;
        pin(&self.directory.0, mark, to).map_err(text)?;
        // A download does not sync.
        for file in std::fs::read_dir(to).map_err(text)? {
            let file = file.and_then(|file| File::open(file.path()));
            file.and_then(|file| file.sync_all()).map_err(text)?;
        }
        given::complete(to, progress).map_err(text)
    }

    pub fn rows(&self) -> Result<Changes, String> {
        let rows = self.index.changes(Duration::ZERO).map_err(text)?;
        rows.ok_or_else(|| text("the temporary index has an incomplete batch"))
    }
}

fn fault(index: &Index, reason: String) -> Fault {
    match index.statistics().is_damaged {
        true => Fault::Unusable(reason),
        false => Fault::Transient(reason),
    }
}
