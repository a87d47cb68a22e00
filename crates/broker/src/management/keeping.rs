//! This node as the keeper of the cluster's backups.

use std::time::Duration;

use futures::future::BoxFuture;
use skep_admin::RequestError;
use skep_backup::journal::{Search, needs_base};
use skep_backup::{BackupId, BackupStatus, RetryPolicy, delete_backup};
use skep_backup_service::operations::{BackupNode, Checkpoints, TakeError, all_backups, take};
use skep_backup_service::scheduler::cluster::Cluster;
use skep_backup_service::scheduler::plan::Latest;
use skep_partition::Bookkeeping;
use skep_protocol::PartitionId;

use crate::management::ManagedNode;

/// How long to wait for the store before a checkpoint is created; the upload then finds out.
const STORE_TIMEOUT: Duration = Duration::from_secs(30);

/// The partition whose leader keeps the backups.
const KEEPING: PartitionId = PartitionId(1);

impl Cluster for ManagedNode {
    fn is_keeper(&self) -> bool {
        let here = self.partitions.get(KEEPING);
        here.is_some_and(|here| here.leads())
    }

    fn latest(&self) -> BoxFuture<'_, Result<Latest, RequestError>> {
        Box::pin(async move {
            let all = Checkpoints::read(self).await?;
            Ok(Latest {
                lowest: all.ids.iter().min().copied().flatten().unwrap_or(0),
                highest: all.highest(),
            })
        })
    }

    fn backups(&self) -> BoxFuture<'_, Result<Vec<BackupStatus>, RequestError>> {
        Box::pin(all_backups(self, ""))
    }

    fn missing_base(&self, now_ms: u64) -> BoxFuture<'_, Result<Option<String>, RequestError>> {
        Box::pin(async move {
            let store = self.store.as_ref().ok_or(RequestError::NoStore)?;
            let Some(timeline) = store.owned.key() else {
                return Ok(Some("the store has no backup of this cluster".to_owned()));
            };
            let search = Search {
                partition_count: self.partition_count(),
                state_version_max: Bookkeeping::VERSION,
                now_ms,
                retry: RetryPolicy::default(),
            };
            let needed = needs_base(&*store.blobs, &timeline, &search).await;
            needed.map_err(|error| RequestError::Failed(error.to_string()))
        })
    }

    fn take(&self, id: BackupId) -> BoxFuture<'_, Result<bool, RequestError>> {
        Box::pin(async move {
            match take(self, id, STORE_TIMEOUT).await {
                Ok(()) => Ok(true),
                // With the same id, another keeper was faster.
                Err(TakeError::Stale { latest, .. }) => Ok(latest == id.0),
                Err(error) => Err(RequestError::Failed(error.message())),
            }
        })
    }

    fn delete<'a>(&'a self, ids: &'a [BackupId]) -> BoxFuture<'a, Result<(), RequestError>> {
        Box::pin(async move {
            let Some((last, others)) = ids.split_last() else {
                return Ok(());
            };
            let Some(store) = &self.store else {
                return Err(RequestError::NoStore);
            };
            for id in others {
                let deleted = delete_backup(&*store.blobs, *id, &RetryPolicy::default()).await;
                deleted.map_err(|error| RequestError::Failed(error.to_string()))?;
            }
            // This one also frees the space of all of them.
            self.delete_backup(*last).await
        })
    }
}
