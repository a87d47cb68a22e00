//! What a restored cluster began with: `timelines/{timeline}.json`. So the journal of a cluster is
//! of use right after its restore, before it takes its first backup.
//!
//! If a restore is undone, `timelines/{timeline}.ended` says that what its cluster has stored is not
//! wanted any more.

use std::collections::BTreeSet;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use skep_blob::{BlobErrorKind, BlobStore, PutOutcome, list_sorted};

use crate::error::BackupError;
use crate::format::document;
use crate::format::document::Format;
use crate::format::store_owner::StoreOwner;
use crate::ids::BackupId;
use crate::limits::TIMELINES_MAX;
use crate::retry::RetryPolicy;

pub(crate) const TIMELINES: &str = "timelines";

pub(crate) const FORMAT: Format = Format {
    name: "skep-timeline",
    version: 1,
};

/// How the life of a restored cluster began.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Origin {
    /// The key of the cluster.
    pub timeline: String,
    /// When it was restored, in milliseconds since 1970.
    pub began_ms: u64,
    /// The backup that it was restored from.
    pub backup_id: BackupId,
    /// The cut up to which the journal behind the backup was applied; 0 if none was.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub cut: i64,
    /// The timeline of that cut.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
    /// How many partitions the restored cluster has; 0 if nobody has noted it.
    #[serde(default, skip_serializing_if = "is_none")]
    pub partition_count: u32,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde calls it so")]
const fn is_none(count: &u32) -> bool {
    *count == 0
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde calls it so")]
const fn is_zero(cut: &i64) -> bool {
    *cut == 0
}

const DOCUMENT: &str = ".json";

fn path(timeline: &str) -> String {
    format!("{TIMELINES}/{timeline}{DOCUMENT}")
}

/// Records how a restored cluster began. Every one of its brokers may do so; the first one counts.
pub async fn record_origin(
    store: &dyn BlobStore,
    origin: &Origin,
    retry: &RetryPolicy,
) -> Result<(), BackupError> {
    let path = path(&origin.timeline);
    if document::exists(store, &path, retry).await? {
        return Ok(());
    }
    let bytes = document::encode(FORMAT, origin);
    let put = retry.run(|| store.put_if_absent(&path, bytes.clone()));
    match put.await {
        Ok(PutOutcome::Created | PutOutcome::AlreadyExists) => Ok(()),
        Err(error) if error.kind() == BlobErrorKind::NotSupported => {
            Ok(retry.run(|| store.put(&path, bytes.clone())).await?)
        }
        Err(error) => Err(error.into()),
    }
}

/// The name of the object that ends a timeline.
const ENDED: &str = ".ended";

/// Records that the restore with which a timeline began was undone.
pub async fn end_timeline(
    store: &dyn BlobStore,
    timeline: &str,
    retry: &RetryPolicy,
) -> Result<(), BackupError> {
    let path = format!("{TIMELINES}/{timeline}{ENDED}");
    Ok(retry.run(|| store.put(&path, Bytes::new())).await?)
}

/// The timelines that have ended. The one of the store's owner has not, even if its restore was
/// undone before: the undo was undone, too.
pub(crate) async fn read_ended(
    store: &dyn BlobStore,
    retry: &RetryPolicy,
) -> Result<BTreeSet<String>, BackupError> {
    let listing = || list_sorted(store, TIMELINES, TIMELINES_MAX);
    let names = retry.run(listing).await?.into_iter();
    let names = names.filter_map(|meta| {
        let name = meta.path.rsplit('/').next()?;
        name.strip_suffix(ENDED).map(str::to_owned)
    });
    let mut ended: BTreeSet<String> = names.collect();
    if ended.is_empty() {
        return Ok(ended);
    }
    match retry.run(|| store.get(StoreOwner::PATH)).await {
        Ok(owner) => {
            if let Some(owner) = StoreOwner::decode(&owner) {
                ended.remove(&owner.key);
            }
        }
        Err(error) if error.kind() == BlobErrorKind::NotFound => {}
        Err(error) => return Err(error.into()),
    }
    Ok(ended)
}

/// All restores of clusters that use the store, the latest first.
pub(crate) async fn read_origins(
    store: &dyn BlobStore,
    retry: &RetryPolicy,
) -> Result<Vec<Origin>, BackupError> {
    let listing = || list_sorted(store, TIMELINES, TIMELINES_MAX);
    let mut origins = Vec::new();
    let listed = retry.run(listing).await?.into_iter();
    for meta in listed.filter(|meta| meta.path.ends_with(DOCUMENT)) {
        let read = document::read::<Origin>(store, &meta.path, FORMAT, retry);
        let Some((origin, _)) = read.await? else {
            continue;
        };
        // Otherwise the object is a copy under another name.
        if path(&origin.timeline) == meta.path {
            origins.push(origin);
        }
    }
    origins.sort_by_key(|origin| std::cmp::Reverse(origin.began_ms));
    Ok(origins)
}
