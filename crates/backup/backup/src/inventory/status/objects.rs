//! Lists the objects of backups without reading them.

use std::collections::BTreeMap;
use std::time::UNIX_EPOCH;

use serde::{Deserialize, Serialize};
use skep_blob::{BlobMeta, BlobStore, list_sorted};

use crate::error::BackupError;
use crate::format::layout::{BACKUPS, BackupObject, Verification, backup_dir};
use crate::ids::BackupId;
use crate::limits::{BACKUP_OBJECTS_MAX, PARTITIONS_MAX};
use crate::retry::RetryPolicy;

/// The objects of a backup according to a listing.
#[derive(Debug, Default)]
pub(crate) struct Stored {
    pub(crate) objects: Vec<BackupObject>,
    pub(crate) print: Print,
}

/// A fingerprint that changes when a backup's objects change, as far as a listing shows. Records of
/// verifications are excluded, because they do not affect the state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Print {
    objects: u64,
    bytes: u64,
    /// When the last of the objects was written, in seconds since 1970, by the store's clock.
    pub(crate) changed_s: u64,
}

impl Stored {
    fn add(&mut self, object: BackupObject, meta: &BlobMeta) {
        self.objects.push(object);
        if !matches!(object, BackupObject::Verified(_)) {
            let written = meta.modified.duration_since(UNIX_EPOCH);
            let print = &mut self.print;
            print.objects += 1;
            print.bytes += meta.size;
            print.changed_s = print.changed_s.max(written.unwrap_or_default().as_secs());
        }
    }
}

pub(super) fn by_backup(listed: Vec<BlobMeta>) -> BTreeMap<BackupId, Stored> {
    let mut backups = BTreeMap::<_, Stored>::new();
    for meta in listed {
        if let Some((backup, object)) = BackupObject::parse(&meta.path) {
            backups.entry(backup).or_default().add(object, &meta);
        }
    }
    backups
}

/// The listed objects of every backup, with their fingerprints.
pub(crate) async fn stored_backups(
    store: &dyn BlobStore,
    retry: &RetryPolicy,
) -> Result<BTreeMap<BackupId, Stored>, BackupError> {
    let listed = retry.run(|| list_sorted(store, BACKUPS, BACKUP_OBJECTS_MAX));
    Ok(by_backup(listed.await?))
}

/// The objects of every backup.
pub(crate) async fn all_backups(
    store: &dyn BlobStore,
    retry: &RetryPolicy,
) -> Result<BTreeMap<BackupId, Vec<BackupObject>>, BackupError> {
    let stored = stored_backups(store, retry).await?;
    let objects = |(id, stored): (_, Stored)| (id, stored.objects);
    Ok(stored.into_iter().map(objects).collect())
}

/// Lists the objects of a backup.
pub(crate) async fn backup_objects(
    store: &dyn BlobStore,
    backup: BackupId,
    retry: &RetryPolicy,
) -> Result<Vec<BackupObject>, BackupError> {
    let objects_max = PARTITIONS_MAX as usize * 3 + 2;
    let dir = backup_dir(backup);
    let found = retry.run(|| list_sorted(store, &dir, objects_max)).await?;
    let parsed = found
        .iter()
        .filter_map(|meta| BackupObject::parse(&meta.path));
    Ok(parsed
        .filter(|(id, _)| *id == backup)
        .map(|(_, object)| object)
        .collect())
}

/// The latest verification.
pub(crate) fn verified(objects: &[BackupObject]) -> Option<Verification> {
    let all = objects.iter().filter_map(|object| match object {
        BackupObject::Verified(verification) => Some(*verification),
        _ => None,
    });
    all.max()
}
