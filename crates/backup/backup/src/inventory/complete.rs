//! The cluster manifest, written by any node that notices that the last partition is complete.

use skep_blob::{BlobErrorKind, BlobStore};

use crate::error::BackupError;
use crate::format::layout::BackupObject;
use crate::format::manifest::ClusterManifest;
use crate::format::marker::is_deleted;
use crate::ids::BackupId;
use crate::inventory::status::{backup_objects, catalogue, gather};
use crate::retry::RetryPolicy;

/// Writes the cluster manifest if all partitions have their manifests. `None` if some are missing.
/// Can be called at any time and by several nodes at once, because all write the same bytes.
pub async fn complete_backup(
    store: &dyn BlobStore,
    backup: BackupId,
    retry: &RetryPolicy,
) -> Result<Option<ClusterManifest>, BackupError> {
    let objects = backup_objects(store, backup, retry).await?;
    if objects.contains(&BackupObject::Deleted) {
        return Err(BackupError::Deleted { backup });
    }
    if let Some((manifest, _)) = ClusterManifest::read(store, backup, retry).await? {
        return Ok(Some(manifest));
    }
    let Some(manifest) = gather(store, backup, &objects, retry).await? else {
        return Ok(None);
    };
    write(store, &manifest, retry).await?;
    catalogue::add(store, &manifest).await;
    Ok(Some(manifest))
}

async fn write(
    store: &dyn BlobStore,
    manifest: &ClusterManifest,
    retry: &RetryPolicy,
) -> Result<(), BackupError> {
    let backup = manifest.backup_id;
    let path = BackupObject::Cluster.path(backup);
    let bytes = manifest.encode();
    match retry
        .run(|| store.put_if_absent(&path, bytes.clone()))
        .await
    {
        // It exists: it depends only on the partition manifests, which do not change, so it is the
        // same.
        Ok(_) => {}
        Err(e) if e.kind() == BlobErrorKind::NotSupported => {
            retry.run(|| store.put(&path, bytes.clone())).await?
        }
        Err(e) => return Err(e.into()),
    }
    // A deletion writes its marker first and removes this manifest afterwards, so either it has
    // removed our manifest or we see its marker now.
    if is_deleted(store, backup, retry).await? {
        let path = [path];
        retry.run(|| store.delete(&path)).await?;
        return Err(BackupError::Deleted { backup });
    }
    Ok(())
}
