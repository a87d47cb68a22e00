//! Deletes a backup. The collector deletes its chunks later.
//!
//! Order: the marker, the cluster manifest, everything else. Once the marker exists, no reader sees
//! the backup any more; an interrupted deletion is finished by the next one, or by the collector.
//! The marker also prevents a running upload from recreating the backup; the collector removes it
//! when no such upload can exist any more. If the store accepts no writes, the marker is omitted or
//! written last.

use bytes::Bytes;
use skep_blob::BlobStore;

use crate::error::BackupError;
use crate::format::document;
use crate::format::layout::{BackupObject, backup_dir};
use crate::format::marker::{DELETED_FORMAT, Deleted};
use crate::ids::BackupId;
use crate::inventory::status::backup_objects;
use crate::retry::RetryPolicy;

/// Deletes the backup in any state. Deleting a backup that does not exist succeeds.
pub async fn delete_backup(
    store: &dyn BlobStore,
    backup: BackupId,
    retry: &RetryPolicy,
) -> Result<(), BackupError> {
    let objects = backup_objects(store, backup, retry).await?;
    if objects.is_empty() {
        return Ok(());
    }
    if objects.contains(&BackupObject::Deleted) {
        return delete_objects(store, backup, retry).await;
    }
    // A client without permission to delete must not hide the backup either. This request deletes
    // nothing and only checks the permission.
    let nothing = [format!("{}/nothing", backup_dir(backup))];
    retry.run(|| store.delete(&nothing)).await?;
    let marker = BackupObject::Deleted.path(backup);
    let bytes: Bytes = document::encode(DELETED_FORMAT, &Deleted { backup_id: backup });
    let marked = retry.run(|| store.put(&marker, bytes.clone())).await;
    if let Err(e) = &marked
        && e.is_transient()
    {
        return Err(e.clone().into());
    }
    // A full store must be emptied without a marker.
    delete_objects(store, backup, retry).await?;
    if marked.is_err() {
        // There may be space now. Without the marker, only a running upload could recreate a part
        // of the backup.
        let _ = store.put(&marker, bytes).await;
    }
    Ok(())
}

/// Deletes all objects except the marker. Lists them again, because an upload may have added some
/// before it could see the marker.
pub(crate) async fn delete_objects(
    store: &dyn BlobStore,
    backup: BackupId,
    retry: &RetryPolicy,
) -> Result<(), BackupError> {
    let cluster = [BackupObject::Cluster.path(backup)];
    retry.run(|| store.delete(&cluster)).await?;
    let objects = backup_objects(store, backup, retry).await?;
    let rest: Vec<String> = objects
        .into_iter()
        .filter(|object| *object != BackupObject::Deleted)
        .map(|object| object.path(backup))
        .collect();
    if !rest.is_empty() {
        retry.run(|| store.delete(&rest)).await?;
    }
    Ok(())
}
