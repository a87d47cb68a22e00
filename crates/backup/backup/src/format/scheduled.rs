//! Records of the backups that the scheduler has taken: scheduled ones and base backups.
//!
//! A record is written *before* its backup is asked for, so whoever sees the backup also sees that
//! it was scheduled. Its *name* has everything, so that one listing reads all of them. They lie
//! beside the backups and not in their directories, so that versions without a schedule never meet
//! them.

use serde::{Deserialize, Serialize};
use skep_blob::{BlobStore, list_sorted};

use crate::error::BackupError;
use crate::format::document;
use crate::format::document::Format;
use crate::format::layout::{padded, parse_padded};
use crate::ids::BackupId;
use crate::limits::SCHEDULED_MAX;
use crate::retry::RetryPolicy;

const FORMAT: Format = Format {
    name: "skep-scheduled-backup",
    version: 1,
};

/// The directory of the records.
const SCHEDULED: &str = "scheduled";

/// Ends the name of a record with [`ScheduledBackup::by_default`].
const BY_DEFAULT: &str = "-default";

/// A backup that was taken by the scheduler.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ScheduledBackup {
    /// Its id.
    pub backup_id: BackupId,
    /// When the schedule asked for it, in milliseconds since 1970.
    pub asked_at_ms: u64,
    /// Whether it is a base backup that was taken without any retention rule.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub by_default: bool,
}

impl ScheduledBackup {
    fn path(self) -> String {
        let (id, at) = (self.backup_id, self.asked_at_ms);
        let mark = if self.by_default { BY_DEFAULT } else { "" };
        format!("{SCHEDULED}/{}-{at:020}{mark}.json", padded(id))
    }

    fn parse(path: &str) -> Option<Self> {
        let name = path.rsplit('/').next()?.strip_suffix(".json")?;
        let unmarked = name.strip_suffix(BY_DEFAULT);
        let (id, at) = unmarked.unwrap_or(name).split_once('-')?;
        let parsed = Self {
            backup_id: parse_padded(id)?,
            asked_at_ms: at.parse().ok()?,
            by_default: unmarked.is_some(),
        };
        (parsed.path() == path).then_some(parsed)
    }
}

/// Records that the schedule is about to take a backup.
pub async fn note_scheduled(
    store: &dyn BlobStore,
    scheduled: ScheduledBackup,
    retry: &RetryPolicy,
) -> Result<(), BackupError> {
    let (path, bytes) = (scheduled.path(), document::encode(FORMAT, &scheduled));
    Ok(retry.run(|| store.put(&path, bytes.clone())).await?)
}

/// All records, by ascending id.
pub async fn list_scheduled(
    store: &dyn BlobStore,
    retry: &RetryPolicy,
) -> Result<Vec<ScheduledBackup>, BackupError> {
    let listed = retry.run(|| list_sorted(store, SCHEDULED, SCHEDULED_MAX));
    let listed = listed.await?;
    let records = listed
        .iter()
        .filter_map(|meta| ScheduledBackup::parse(&meta.path));
    let mut records: Vec<_> = records.collect();
    records.sort_unstable();
    Ok(records)
}

/// Removes the records of deleted backups.
pub async fn forget_scheduled(
    store: &dyn BlobStore,
    records: &[ScheduledBackup],
    retry: &RetryPolicy,
) -> Result<(), BackupError> {
    if records.is_empty() {
        return Ok(());
    }
    let paths: Vec<String> = records.iter().map(|record| record.path()).collect();
    Ok(retry.run(|| store.delete(&paths)).await?)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use skep_blob::MemoryBlobStore;

    use super::*;

    #[tokio::test]
    async fn records_are_listed_by_id_until_they_are_removed() {
        let (store, retry) = (MemoryBlobStore::new(), RetryPolicy::never());
        let record = |id, asked_at_ms| ScheduledBackup {
            backup_id: BackupId::new(id),
            asked_at_ms,
            by_default: id == 20,
        };
        for (id, at) in [(100, 5), (20, 7), (9, 1)] {
            note_scheduled(&store, record(id, at), &retry)
                .await
                .unwrap();
        }
        store
            .put("scheduled/notes.txt", "ours".into())
            .await
            .unwrap();
        let all = list_scheduled(&store, &retry).await.unwrap();
        assert_eq!(all, [record(9, 1), record(20, 7), record(100, 5)]);
        forget_scheduled(&store, &all[..2], &retry).await.unwrap();
        let left = list_scheduled(&store, &retry).await.unwrap();
        assert_eq!(left, [record(100, 5)]);
    }

    #[tokio::test]
    async fn format_1_of_a_record_is_still_the_same() {
        let (store, retry) = (MemoryBlobStore::new(), RetryPolicy::never());
        let record = ScheduledBackup {
            backup_id: BackupId::new(7),
            asked_at_ms: 17,
            by_default: false,
        };
        note_scheduled(&store, record, &retry).await.unwrap();
        let path = "scheduled/00000000000000000007-00000000000000000017.json";
        let golden = include_bytes!("../../../../../testdata/golden/scheduled-backup-v1.json");
        let written = store.get(path).await.unwrap();
        assert_eq!(written.as_ref(), golden.as_slice());
        let read: ScheduledBackup = document::decode(FORMAT, golden).unwrap();
        assert_eq!(read, record);
    }
}
