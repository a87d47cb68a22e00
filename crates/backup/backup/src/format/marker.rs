//! Small documents about the progress of a backup, so that its status can be read without a leader.
//!
//! They only inform people: a backup exists by its manifests alone, and the safety of chunks
//! does not depend on their content.

use serde::{Deserialize, Serialize};
use skep_blob::{BlobError, BlobStore};

use crate::format::document;
use crate::format::document::Format;
use crate::format::layout::BackupObject;
use crate::format::manifest::PartitionIdentity;
use crate::ids::{BackupId, PartitionId};
use crate::retry::RetryPolicy;

pub(crate) const STARTED_FORMAT: Format = Format {
    name: "skep-backup-started",
    version: 1,
};
pub(crate) const FAILED_FORMAT: Format = Format {
    name: "skep-backup-failed",
    version: 1,
};
pub(crate) const DELETED_FORMAT: Format = Format {
    name: "skep-backup-deleted",
    version: 1,
};

/// An upload has begun.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Started {
    #[serde(flatten)]
    pub(crate) identity: PartitionIdentity,
    pub(crate) started_at_ms: u64,
    /// After this time the uploader has given up, even if it could not record that.
    pub(crate) deadline_ms: u64,
    /// When the upload last reported progress.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) updated_at_ms: Option<u64>,
    /// The uncompressed bytes that it had stored or found by then.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) processed_bytes: Option<u64>,
}

/// The upload has failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Failed {
    pub(crate) reason: String,
    pub(crate) node_id: u32,
    pub(crate) broker_version: String,
    pub(crate) failed_at_ms: u64,
}

/// The backup was deleted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Deleted {
    pub(crate) backup_id: BackupId,
}

pub(crate) async fn write_started(
    store: &dyn BlobStore,
    started: &Started,
    retry: &RetryPolicy,
) -> Result<(), BlobError> {
    let path = BackupObject::Started(started.identity.partition).path(started.identity.backup_id);
    let bytes = document::encode(STARTED_FORMAT, started);
    retry.run(|| store.put(&path, bytes.clone())).await
}

pub(crate) async fn mark_started(
    store: &dyn BlobStore,
    started: &Started,
    retry: &RetryPolicy,
) -> Result<(), BlobError> {
    let (backup, partition) = (started.identity.backup_id, started.identity.partition);
    let failed = BackupObject::Failed(partition).path(backup);
    write_started(store, started, retry).await?;
    // After a new attempt, perhaps on another node, an earlier failure is no longer relevant.
    // The marker rarely exists. Deleting it regardless would make every backup depend on deletions,
    // and leave a delete marker in a versioned bucket.
    let removed = match document::exists(store, &failed, retry).await {
        Ok(true) => {
            let failed = [failed];
            retry.run(|| store.delete(&failed)).await
        }
        other => other.map(drop),
    };
    match removed {
        Err(e) if e.is_transient() => Err(e),
        // Credentials without permission to delete are enough to take a backup.
        _ => Ok(()),
    }
}

/// Records that the backup of this partition has failed, and why. Does not change a complete
/// backup.
pub async fn mark_failed(
    store: &dyn BlobStore,
    identity: &PartitionIdentity,
    reason: &str,
    now_ms: u64,
    retry: &RetryPolicy,
) -> Result<(), BlobError> {
    let failed = Failed {
        reason: reason.to_owned(),
        node_id: identity.node_id,
        broker_version: identity.broker_version.clone(),
        failed_at_ms: now_ms,
    };
    let path = BackupObject::Failed(identity.partition).path(identity.backup_id);
    let bytes = document::encode(FAILED_FORMAT, &failed);
    retry.run(|| store.put(&path, bytes.clone())).await
}

pub(crate) async fn is_deleted(
    store: &dyn BlobStore,
    backup: BackupId,
    retry: &RetryPolicy,
) -> Result<bool, BlobError> {
    document::exists(store, &BackupObject::Deleted.path(backup), retry).await
}

pub(crate) async fn read_started(
    store: &dyn BlobStore,
    backup: BackupId,
    partition: PartitionId,
    retry: &RetryPolicy,
) -> Result<Option<Started>, crate::BackupError> {
    let path = BackupObject::Started(partition).path(backup);
    Ok(document::read(store, &path, STARTED_FORMAT, retry)
        .await?
        .map(|(started, _)| started))
}

pub(crate) async fn read_failed(
    store: &dyn BlobStore,
    backup: BackupId,
    partition: PartitionId,
    retry: &RetryPolicy,
) -> Result<Option<Failed>, crate::BackupError> {
    let path = BackupObject::Failed(partition).path(backup);
    Ok(document::read(store, &path, FAILED_FORMAT, retry)
        .await?
        .map(|(failed, _)| failed))
}
