//! The search indexes of a standby, which follow the log archive.
//!
//! Each has a folder of its own in the index directory, so that a rebase builds one beside the old
//! one and a promotion only renames it, on whatever volume that directory is.
//!
//! **Invariants**
//! - An [`IndexMark`] names a durable generation, which is kept until a later one is released. The
//!   standby stores it with its cursor, so after a crash both go back to the same batch.
//! - An index has every record up to its position. One that would miss some fails instead.
//! - A failed index never stops the state, but a promotion needs the operator's consent to do
//!   without its history.

#[cfg(test)]
mod tests;

use std::fs::File;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use skep_backup::{
    DamageKind, PartitionManifest, RestoreError, RestoreOptions, StoredIndex, restore_index,
};
use skep_blob::BlobRef;
use skep_config::BrokerConfig;
use skep_data_dir::partition_directory;
use skep_engine::Inventory;
use skep_exporter::{ExportError, Exported, Exporter as _, Mark, PositionFile, Progress};
use skep_index::{Index, IndexError, IndexWriter, Settings, given, pinned_mark, pinned_pending};
use skep_partition::{Bookkeeping, LocalPosition, next_after};
use skep_protocol::{LogEntry, PartitionId, Position};
use skep_state::{Read, StateError};
use skep_system::clock::now_ms;
use skep_system::durable::sync_directory;
use tracing::warn;

use crate::restore::earlier_index;

/// The number of the folder in which a primary keeps the index.
const PRIMARY: u64 = 0;

/// Why an index cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum IndexFault {
    /// Its folder cannot be created or synced.
    #[error("write the index directory: {0}")]
    Folder(#[from] io::Error),
    /// Its files cannot be used.
    #[error(transparent)]
    Files(#[from] IndexError),
    /// A record cannot be added.
    #[error(transparent)]
    Record(#[from] ExportError),
    /// The state that it begins with cannot be read.
    #[error(transparent)]
    State(#[from] StateError),
    /// It was given a batch that does not follow its last one.
    #[error("the index lacks the records after position {0}")]
    Gap(i64),
}

/// A durable generation of an index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct IndexMark {
    partition: u32,
    folder: u64,
    generation: [u64; 3],
    /// The position of its last record.
    pub position: i64,
}

/// The index directory of a standby. All methods but `restore` block.
#[derive(Clone, Debug)]
pub struct IndexFolders {
    directory: PathBuf,
    settings: Settings,
    /// Whether the operator does without history that cannot be restored.
    pub(super) discards_missing: bool,
}

impl IndexFolders {
    /// `None` if the broker keeps no index.
    pub fn new(config: &BrokerConfig) -> Option<IndexFolders> {
        let index = config.index.as_ref()?;
        Some(IndexFolders {
            directory: index.directory.clone(),
            settings: Settings::configured(config, index),
            discards_missing: index.discards_missing,
        })
    }

    fn path(&self, partition: u32, folder: u64) -> PathBuf {
        self.directory.join(match folder {
            PRIMARY => format!("partition-{partition}"),
            _ => format!("standby-{partition}-{folder}"),
        })
    }

    fn create(&self, partition: u32) -> io::Result<u64> {
        std::fs::create_dir_all(&self.directory)?;
        let mut folder = now_ms().max(PRIMARY + 1);
        while self.path(partition, folder).exists() {
            folder += 1;
        }
        std::fs::create_dir(self.path(partition, folder))?;
        sync_directory(&self.directory)?;
        Ok(folder)
    }

    /// Restores the index of a backup into a new folder, reusing the files of `old`, or says why it
    /// cannot be used. A missing object is an error, since it may still arrive.
    pub async fn restore(
        &self,
        store: &BlobRef,
        (manifest, stored): (&PartitionManifest, &StoredIndex),
        old: Option<IndexMark>,
        options: &RestoreOptions,
    ) -> Result<Result<FollowedIndex, String>, RestoreError> {
        let (partition, backup) = (manifest.identity.partition, manifest.identity.backup_id);
        let position = manifest.identity.checkpoint_position as i64;
        let unusable = |error: &dyn std::fmt::Display| {
            Ok(Err(format!(
                "it cannot be restored from backup {backup}: {error}"
            )))
        };
        let folder = match self.create(partition.0) {
            Ok(folder) => folder,
            Err(error) => return unusable(&error),
        };
        let path = self.path(partition.0, folder);
        let mut options = options.clone();
        options.local.index = old.map(|old| self.path(old.partition, old.folder));
        let mut restored = restore_index(store, partition, stored, &path, &options).await;
        let place = (path.as_path(), &self.settings.hidden_variables[..]);
        if matches!(restored, Err(RestoreError::ChunkDamaged { .. }))
            && Box::pin(earlier_index::rebuild(store, manifest, place, &options)).await?
        {
            restored = Ok(());
        }
        let failed = match restored {
            Ok(()) => {
                let folders = self.clone();
                let open = move || folders.open_restored(partition.0, folder, position);
                match tokio::task::spawn_blocking(open).await {
                    Ok(Ok(index)) => return Ok(Ok(index)),
                    Ok(Err(error)) => unusable(&error),
                    Err(error) => unusable(&error),
                }
            }
            Err(
                error @ RestoreError::ChunkDamaged {
                    kind: DamageKind::Missing,
                    ..
                },
            ) => Err(error),
            Err(RestoreError::ChunkDamaged { path, kind, .. }) => unusable(&format!(
                "{path} is {kind}. Run 'skep backup verify {backup} --repair' on the primary"
            )),
            Err(error @ RestoreError::Sink { .. }) => unusable(&error),
            Err(error) => Err(error),
        };
        // Otherwise the next sweep removes it.
        let _ = given::remove(&path);
        failed
    }

    fn open_restored(
        &self,
        partition: u32,
        folder: u64,
        position: i64,
    ) -> Result<FollowedIndex, IndexFault> {
        let path = self.path(partition, folder);
        for file in std::fs::read_dir(&path)? {
            File::open(file?.path())?.sync_all()?;
        }
        sync_directory(&path)?;
        self.open_at(partition, folder, Some(pinned_mark(&path)?), position)
    }

    /// Begins the index of a partition that has no record yet.
    pub fn begin_empty(&self, partition: u32) -> Result<FollowedIndex, IndexFault> {
        self.open_at(
            partition,
            self.create(partition)?,
            None,
            Bookkeeping::default().position,
        )
    }

    /// Begins an index in a new folder with what exists in a state.
    pub fn begin(&self, partition: u32, state: &dyn Read) -> Result<FollowedIndex, IndexFault> {
        let position = Bookkeeping::read(state)?.position();
        let mut index = self.open_at(partition, self.create(partition)?, None, position.0)?;
        let (mut inventory, timestamp) = (Inventory::default(), now_ms() as i64);
        while let Some(records) = inventory.next(state)? {
            for record in &records {
                index.writer.seed(&Exported {
                    partition: PartitionId(partition),
                    position,
                    timestamp,
                    record,
                    hidden: None,
                })?;
            }
        }
        Ok(index)
    }

    /// Opens an index as it was at a mark.
    pub fn open(&self, partition: u32, mark: IndexMark) -> Result<FollowedIndex, IndexFault> {
        let index = self.open_at(
            partition,
            mark.folder,
            Some(Mark(mark.generation)),
            mark.position,
        )?;
        Ok(FollowedIndex {
            has_mark: true,
            ..index
        })
    }

    fn open_at(
        &self,
        partition: u32,
        folder: u64,
        generation: Option<Mark>,
        position: i64,
    ) -> Result<FollowedIndex, IndexFault> {
        let (mut writer, reader) = skep_index::open(
            &self.path(partition, folder),
            Settings {
                partition,
                ..self.settings.clone()
            },
        )?;
        writer.open(generation)?;
        writer.reached(Position(position));
        Ok(FollowedIndex {
            partition,
            folder,
            writer,
            reader,
            has_mark: false,
            failure: None,
        })
    }

    /// Deletes all indexes but these. No other may be open.
    pub fn sweep(&self, kept: &[IndexMark]) {
        let kept: Vec<_> = kept
            .iter()
            .map(|mark| self.path(mark.partition, mark.folder))
            .collect();
        for entry in std::fs::read_dir(&self.directory)
            .into_iter()
            .flatten()
            .flatten()
        {
            let path = entry.path();
            if entry.file_name().to_str().is_some_and(is_index)
                && !kept.contains(&path)
                && let Err(error) = given::remove(&path)
            {
                warn!(path = %path.display(), %error, "an index that is no longer used cannot be deleted");
            }
        }
    }

    /// Hands a closed index over to the broker that starts on the sealed state below `data`. Without
    /// an index at that state, the broker gets one from another replica or from the state. Can be
    /// repeated until that broker has started.
    pub fn seal(
        &self,
        partition: u32,
        mark: Option<IndexMark>,
        data: &Path,
        state: &Bookkeeping,
    ) -> io::Result<()> {
        let (target, position) = (
            self.path(partition, PRIMARY),
            position_file(data, partition),
        );
        let Some(mark) = mark.filter(|mark| mark.position == state.position) else {
            if let Some(mark) = mark {
                given::remove(&self.path(partition, mark.folder))?;
            }
            return given::clear(&target, &position);
        };
        let source = self.path(partition, mark.folder);
        if source != target && source.exists() {
            given::clear(&target, &position)?;
            std::fs::rename(&source, &target)?;
            sync_directory(&self.directory)?;
        }
        // These are of the checkpoints of another log.
        given::remove(&target.with_extension("pinned"))?;
        let progress = Progress {
            next: next_after(LocalPosition::RESTORED),
            epoch: state.epoch(),
            sequence: state.sequence(),
            position: state.position(),
        };
        PositionFile::create(&position, progress, Mark(mark.generation))
    }

    /// The index that a stopped primary with this data directory has left. It stays where it is.
    pub fn adopt(&self, partition: u32, data: &Path) -> Option<IndexMark> {
        let path = position_file(data, partition);
        let exists = path.exists() && self.path(partition, PRIMARY).exists();
        // A standby restores no pending segments, so it loads a backup instead.
        let is_pending =
            pinned_pending(&self.path(partition, PRIMARY)).is_ok_and(|it| !it.is_empty());
        let file = (exists && !is_pending)
            .then(|| PositionFile::open(&path))?
            .ok()?;
        Some(IndexMark {
            partition,
            folder: PRIMARY,
            generation: file.mark()?.0,
            position: file.progress()?.position.0,
        })
    }
}

fn position_file(data: &Path, partition: u32) -> PathBuf {
    partition_directory(data, partition).with_extension("indexed")
}

/// The directory may hold files of its user, too.
fn is_index(name: &str) -> bool {
    let parts: Vec<_> = name.trim_end_matches(".pinned").split('-').collect();
    matches!(parts[..], ["partition", _] | ["standby", _, _])
        && parts[1..]
            .iter()
            .all(|number| number.parse::<u64>().is_ok())
}

/// An open index. Retention and merges run until it is dropped.
#[derive(Debug)]
pub struct FollowedIndex {
    partition: u32,
    folder: u64,
    writer: IndexWriter,
    reader: Index,
    /// Whether the standby may have stored a mark of it.
    has_mark: bool,
    failure: Option<String>,
}

impl FollowedIndex {
    /// Adds the records of an archived batch, unless it has them.
    pub fn feed(&mut self, entry: &[u8]) {
        self.attempt(|index| {
            let header = LogEntry::decode_header(entry)
                .map_err(|error| ExportError::Log(error.to_string()))?;
            let reached = index.reader.indexed();
            match header {
                Some(header) if header.first_position > reached.next() => {
                    return Err(IndexFault::Gap(reached.0));
                }
                Some(header) if header.first_position > reached => index
                    .writer
                    .add_batch(PartitionId(index.partition), entry)?,
                _ => {}
            }
            if index.writer.is_full() {
                let generation = index.writer.flush()?;
                if !index.has_mark {
                    index.writer.acknowledged(generation)?;
                }
            }
            Ok(())
        });
    }

    /// Notes that instances may have ended before the state with which it has begun.
    pub fn note_loss(&mut self) {
        self.writer.note_loss();
    }

    /// Completes the index from the state at its position, if an earlier release wrote it.
    pub fn backfill(&mut self, state: &dyn Read) {
        if !self.writer.needs_backfill() {
            return;
        }
        let (partition, mut inventory) = (PartitionId(self.partition), Inventory::of_waits());
        let next = || {
            inventory
                .next(state)
                .map_err(|error| ExportError::Log(error.to_string()))
        };
        self.attempt(|index| Ok(index.writer.backfill(partition, now_ms() as i64, next)?));
    }

    /// Makes all records durable; `None` if the index has failed.
    pub fn flush(&mut self) -> Option<IndexMark> {
        let Mark(generation) = self.attempt(|index| Ok(index.writer.flush()?))?;
        self.has_mark = true;
        Some(IndexMark {
            partition: self.partition,
            folder: self.folder,
            generation,
            position: self.reader.indexed().0,
        })
    }

    /// Deletes the generations before a mark that the standby has stored.
    pub fn release(&mut self, mark: IndexMark) {
        self.attempt(|index| Ok(index.writer.acknowledged(Mark(mark.generation))?));
    }

    /// Answers searches, unless the index has failed.
    pub fn reader(&self) -> Option<Index> {
        self.failure.is_none().then(|| self.reader.clone())
    }

    /// Why the index has to be replaced.
    pub fn failure(&self) -> Option<String> {
        // A search or a merge may have found the damage.
        let damage = || {
            self.reader
                .statistics()
                .is_damaged
                .then(|| "its files are damaged".to_owned())
        };
        self.failure.clone().or_else(damage)
    }

    fn attempt<T>(&mut self, work: impl FnOnce(&mut Self) -> Result<T, IndexFault>) -> Option<T> {
        if self.failure.is_some() {
            return None;
        }
        let reason = match catch_unwind(AssertUnwindSafe(|| work(self))) {
            Ok(Ok(result)) => return Some(result),
            Ok(Err(fault)) => fault.to_string(),
            Err(_) => "an internal check has failed, which the log above shows".to_owned(),
        };
        warn!(
            partition = self.partition,
            reason, "the standby's index has failed; the state is not affected"
        );
        self.failure = Some(reason);
        None
    }
}
