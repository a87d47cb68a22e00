//! Deletes chunks when the store has no space even for the collector's own marks: an operator may
//! have lowered its quota below the space in use. Neither a lease nor a mark can be written then,
//! so chunks are deleted without them, one by one, until there is space for them.
//!
//! # Why no manifest ever refers to a chunk that is deleted here
//! Before each deletion the store has just rejected a mark, the smallest of all objects. So it
//! accepts neither the marker of a new upload nor a manifest, and no upload was running when the
//! manifests were listed. An upload that begins once there is space checks all its chunks at its
//! end.

use std::collections::{BTreeSet, HashSet};

use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, stream};
use skep_blob::{BlobErrorKind, BlobStore};

use super::{CHUNK_OBJECTS_MAX, CHUNKS, MANIFEST_READS, chunks_of, manifests_of};
use crate::error::BackupError;
use crate::format::layout::BackupObject;
use crate::ids::BackupId;
use crate::inventory::listing::list_names;
use crate::inventory::status::all_backups;
use crate::maintenance::condemn::CONDEMNED;
use crate::retry::RetryPolicy;

/// Whether a store without space gives this response.
pub(super) fn is_full(error: &BackupError) -> bool {
    matches!(error, BackupError::Store(e) if e.kind() == BlobErrorKind::Full)
}

/// Whether a partition's upload has begun and has neither completed nor failed.
pub(super) fn is_open(objects: &[BackupObject]) -> bool {
    let has = |object| objects.contains(&object);
    objects.iter().any(|object| match object {
        BackupObject::Started(partition) => !has(BackupObject::Manifest(*partition)),
        _ => false,
    })
}

/// Deletes unreferenced chunks until something can be written. Returns the number of deleted
/// chunks; 0 if an upload may be running.
pub(super) async fn free_without_notes(
    store: &dyn BlobStore,
    failed: &BTreeSet<BackupId>,
    retry: &RetryPolicy,
) -> Result<u64, BackupError> {
    let backups = all_backups(store, retry).await?;
    let has_failed = |objects: &[BackupObject]| {
        let mut ends = objects.iter();
        ends.any(|object| matches!(object, BackupObject::Failed(_) | BackupObject::Deleted))
    };
    let mut open = backups.iter().filter(|(_, objects)| is_open(objects));
    if open.any(|(id, objects)| !failed.contains(id) && !has_failed(objects)) {
        return Ok(0);
    }
    let manifests = backups.iter();
    let manifests = manifests.flat_map(|(id, objects)| manifests_of(*id, objects));
    let reads = manifests.map(|(id, partition)| chunks_of(store, id, partition, retry));
    let reads: Vec<_> = reads.collect();
    let reads = stream::iter(reads).buffer_unordered(MANIFEST_READS);
    let referenced: Vec<_> = reads.try_collect().await?;
    let referenced: HashSet<_> = referenced.into_iter().flatten().collect();
    let chunks = list_names(store, CHUNKS, CHUNK_OBJECTS_MAX, retry).await?;
    let mut freed = 0;
    for name in chunks.keys().filter(|name| !referenced.contains(name)) {
        let mark = Bytes::from_static(CONDEMNED);
        match store.put(&name.mark_path(), mark).await {
            Err(e) if e.kind() == BlobErrorKind::Full => {}
            // There is space, or the next write reports the other problem.
            _ => break,
        }
        let path = [name.path()];
        retry.run(|| store.delete(&path)).await?;
        freed += 1;
    }
    Ok(freed)
}
