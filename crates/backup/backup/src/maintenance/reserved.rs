//! Ids that no backup has, but that a new backup must not get. Only a reset of the backup state or
//! a restore brings a cluster back to them.
//!
//! - A deletion marker fails every upload with its id, until the collector removes the marker.
//! - A timeline names its base backup by id, and would be continued from the wrong state.

use skep_blob::BlobStore;

use crate::error::BackupError;
use crate::format::marker::is_deleted;
use crate::history::Recorded;
use crate::ids::BackupId;
use crate::retry::RetryPolicy;

/// The first id of the same kind from `from` on that is not reserved; `None` if there is none.
pub async fn first_unreserved(
    store: &dyn BlobStore,
    from: BackupId,
    retry: &RetryPolicy,
) -> Result<Option<BackupId>, BackupError> {
    let bases = match Recorded::restored_ids(store, retry).await {
        // No restore follows timelines then, and a new backup is needed all the more.
        Err(error) if error.is_of_one_document() => Default::default(),
        bases => bases?,
    };
    let first = (from.number <= BackupId::MAX.number).then_some(from);
    for id in std::iter::successors(first, |id| id.successor()) {
        if !bases.contains(&id) && !is_deleted(store, id, retry).await? {
            return Ok(Some(id));
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use skep_blob::MemoryBlobStore;

    use super::*;
    use crate::format::layout::BackupObject;
    use crate::history::legacy::record_origin;
    use crate::history::{Cause, Origin, Timeline};

    #[tokio::test]
    async fn deleted_backups_and_bases_of_restores_reserve_ids() {
        let (store, retry) = (MemoryBlobStore::new(), RetryPolicy::never());
        for id in [BackupId::new(2), BackupId::MAX] {
            let marker = BackupObject::Deleted.path(id);
            store.put(&marker, "{}".into()).await.unwrap();
        }
        let origin = Timeline {
            origin: Some(Origin {
                backup_id: BackupId::new(3),
                cut: 0,
                from: None,
                partition_count: 1,
            }),
            ..Timeline::new(Cause::Restore, "restored", 1)
        };
        record_origin(&store, &origin, &retry).await.unwrap();
        for (from, first) in [
            (1, Some(1)),
            (2, Some(4)),
            (BackupId::MAX.number, None),
            (u64::MAX, None),
        ] {
            let found = first_unreserved(&store, BackupId::new(from), &retry).await;
            assert_eq!(found.unwrap(), first.map(BackupId::new));
        }
    }
}
