//! Restores the index of a partition: from the backup, and for a moment with the records of the
//! journal, so that searches find what had ended right before it.
//!
//! **Invariant**: an index is left out only if the operator has allowed that.

use std::path::{Path, PathBuf};

use skep_backup::{PartitionManifest, RestoreError, RestoreOptions, StoredIndex, restore_index};
use skep_blob::BlobRef;
use skep_data_dir::given_index;
use skep_exporter::Progress;
use skep_index::{defer_segments, given};
use skep_partition::{LocalPosition, next_after};
use skep_protocol::{Epoch, Position, Sequence};
use tokio::runtime::Handle;

use crate::restore::earlier_index;
use crate::restore::index_feed::{failed, feed};
use crate::restore::journal::Journal;

const WITHOUT_HISTORY: &str = "Repeat the restore when the store is available or repaired ('skep backup verify --repair'), or restore another backup. To do without this history and its audit log, set zeebe.broker.index.discardMissingHistory=true";

/// An index that is being restored.
pub struct GivenIndex<'a> {
    /// The manifest of its partition.
    pub manifest: &'a PartitionManifest,
    /// Its part of the backup; `None` if the partition was added later, and its journal has it all.
    pub stored: Option<&'a StoredIndex>,
    /// Patterns of the names of variables whose values it must not have.
    pub hidden_variables: &'a [String],
    /// What follows the backup.
    pub journal: Option<Journal>,
    /// Whether older segments are left to the running broker.
    pub defers_history: bool,
    /// Whether the operator does without history that cannot be read.
    pub discards_missing: bool,
}

impl GivenIndex<'_> {
    /// Restores the index, so that it goes on with the first record of the new log. The
    /// result says what history is missing.
    pub async fn fill(
        self,
        staging: &Path,
        store: &BlobRef,
        options: &RestoreOptions,
    ) -> Result<Option<String>, RestoreError> {
        let partition = self.manifest.identity.partition;
        let backup = self.manifest.identity.backup_id;
        let directory = given_index(staging, partition.0);
        let time = self.manifest.restored_time_ms().cast_signed();
        let mut restored = match self.stored {
            Some(stored) if self.defers_history => {
                self.fill_from(time, stored, &directory, store, options)
                    .await
            }
            Some(stored) => restore_index(store, partition, stored, &directory, options).await,
            None => std::fs::create_dir_all(&directory).map_err(|error| failed(partition, &error)),
        };
        let mut note = None;
        // The running broker restores segments one by one, so the damage costs only its own. The newest
        // ones are left to it last, since later records may still change them.
        for &from in &[time, i64::MAX][usize::from(self.defers_history)..] {
            let (Err(RestoreError::ChunkDamaged { path, kind, .. }), Some(stored)) =
                (&restored, self.stored)
            else {
                break;
            };
            note = Some(format!(
                "partition {partition}: {path} is {kind}. The state is complete. The broker restores the history while it runs. If neither a replica nor the log archive has the damaged part, it reports HISTORY_MISSING until you run 'skep backup verify {backup} --repair'"
            ));
            given::remove(&directory).map_err(|error| failed(partition, &error))?;
            restored = self
                .fill_from(from, stored, &directory, store, options)
                .await;
        }
        if let Err(RestoreError::ChunkDamaged { path, kind, .. }) = &restored {
            let place = (directory.as_path(), self.hidden_variables);
            if Box::pin(earlier_index::rebuild(store, self.manifest, place, options)).await? {
                note = Some(format!(
                    "partition {partition}: {path} is {kind}. The history is complete, since it was rebuilt from earlier backups and the log archive. Delete backup {backup} after the next one"
                ));
                restored = Ok(());
            }
        }
        let discards_missing = self.discards_missing;
        let completed = match restored {
            Ok(()) => self.complete(directory.clone()).await,
            Err(error) => Err(error),
        };
        let reason = match completed {
            Ok(()) => return Ok(note),
            Err(RestoreError::Cancelled) => return Err(RestoreError::Cancelled),
            Err(cause) if !discards_missing => {
                return Err(RestoreError::Omission {
                    subject: format!("the history of partition {partition}"),
                    cause: Box::new(cause),
                    remedy: WITHOUT_HISTORY,
                });
            }
            Err(RestoreError::ChunkDamaged { path, kind, .. }) => format!("{path} is {kind}"),
            // The setting does not give up history for an outage.
            Err(error @ (RestoreError::Unauthorized(_) | RestoreError::Unreachable(_))) => {
                return Err(error);
            }
            Err(error) => error.to_string(),
        };
        given::remove(&directory).map_err(|error| failed(partition, &error))?;
        Ok(Some(format!(
            "partition {partition}: the index in the backup cannot be restored ({reason}). The state is complete, but searches will not find this partition's instances, elements, jobs, user tasks, incidents and decisions that had ended before the restore point, nor its audit entries. To get this history back, run 'skep backup verify {backup} --repair' and restore again, or restore another backup"
        )))
    }

    /// Restores all but the segments that had settled by a time.
    async fn fill_from(
        &self,
        time: i64,
        stored: &StoredIndex,
        directory: &Path,
        store: &BlobRef,
        options: &RestoreOptions,
    ) -> Result<(), RestoreError> {
        let partition = self.manifest.identity.partition;
        let is_part = |name: &str| name.starts_with("part-");
        let manifest = stored.select(|file, _| !is_part(&file.name));
        restore_index(store, partition, &manifest, directory, options).await?;
        let deferred = defer_segments(directory, time);
        let deferred = deferred.map_err(|error| failed(partition, &error))?;
        let recent = stored.select(|file, _| is_part(&file.name) && !deferred.contains(&file.name));
        restore_index(store, partition, &recent, directory, options).await
    }

    async fn complete(self, directory: PathBuf) -> Result<(), RestoreError> {
        let identity = &self.manifest.identity;
        let partition = identity.partition;
        let next = next_after(LocalPosition::RESTORED);
        let Some(journal) = self.journal else {
            let progress = Progress {
                next,
                epoch: Epoch(identity.epoch),
                sequence: Sequence(0),
                position: Position(identity.checkpoint_position as i64),
            };
            let completed = given::complete(&directory, progress);
            return completed.map_err(|error| failed(partition, &error));
        };
        let hidden_variables = self.hidden_variables.to_vec();
        let (runtime, is_new) = (Handle::current(), self.stored.is_none());
        let feeding = tokio::task::spawn_blocking(move || {
            let feed = |bundles| feed(&directory, is_new, hidden_variables, partition, bundles);
            let ((), reached) = journal.read(&runtime, feed)?;
            let progress = Progress {
                next,
                epoch: reached.epoch,
                sequence: reached.sequence,
                position: reached.position,
            };
            given::complete(&directory, progress).map_err(|error| failed(partition, &error))
        });
        let fed = feeding.await;
        fed.unwrap_or_else(|error| Err(RestoreError::Internal(error.to_string())))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use skep_backup::{BackupId, RetryPolicy, StoredFile, read_backup};
    use skep_blob::testkit::{Fault, FaultyBlobStore, Plan};
    use skep_blob::{BlobErrorKind, MemoryBlobStore};

    use super::*;
    use crate::restore::tests::back_up;

    #[tokio::test]
    async fn history_is_left_out_only_on_request_and_never_for_an_outage() {
        let memory: BlobRef = Arc::new(MemoryBlobStore::new());
        for partition in 1..=2 {
            back_up(&memory, partition, [(vec![1], vec![2])].into()).await;
        }
        let retry = RetryPolicy::never();
        let options = RestoreOptions {
            retry,
            ..RestoreOptions::default()
        };
        let (_, manifests) = read_backup(&*memory, BackupId::new(7), &retry)
            .await
            .unwrap();
        let name = "manifest-1".to_owned();
        let stored = StoredIndex {
            files: vec![StoredFile { name, bytes: 1 }],
            chunks: manifests[0].chunks.clone(),
        };
        let staging = tempfile::tempdir().unwrap();
        let fill = async |kind, discards_missing| {
            // As a failed restore does.
            given::remove(&given_index(staging.path(), 1)).unwrap();
            let plan = Plan::From(0, Fault::Refuse(kind));
            let store: BlobRef = Arc::new(FaultyBlobStore::new(memory.clone(), plan));
            let given = GivenIndex {
                manifest: &manifests[0],
                stored: Some(&stored),
                hidden_variables: &[],
                journal: None,
                defers_history: false,
                discards_missing,
            };
            given.fill(staging.path(), &store, &options).await
        };
        for (kind, code, can_be_left_out) in [
            (BlobErrorKind::NotFound, 21, true),
            (BlobErrorKind::Archived, 21, true),
            (BlobErrorKind::Damaged, 21, true),
            (BlobErrorKind::Other, 32, true),
            (BlobErrorKind::Unauthorized, 30, false),
            (BlobErrorKind::Unreachable, 31, false),
        ] {
            let error = fill(kind, false).await.unwrap_err();
            assert_eq!(error.exit_code(), code, "{error}");
            assert!(error.to_string().contains("history of partition 1"));
            let note = fill(kind, true).await.ok().flatten();
            let is_left_out = note.is_some_and(|note| note.contains("had ended"));
            assert_eq!(is_left_out, can_be_left_out, "{kind:?}");
            assert!(!is_left_out || !given_index(staging.path(), 1).exists());
        }
    }
}
