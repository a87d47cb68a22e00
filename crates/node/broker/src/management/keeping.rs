//! This node as the keeper of the cluster's backups.

use std::time::Duration;

use futures::future::BoxFuture;
use skep_admin::{ArchiveProgress, RecoveryStatus, RequestError};
use skep_backup::{BackupId, BackupStatus, RetryPolicy, delete_backup};
use skep_backup_service::operations::{Checkpoints, TakeError, all_backups, take};
use skep_backup_service::scheduler::cluster::Cluster;
use skep_backup_service::scheduler::plan::Latest;
use skep_protocol::Feature;

use crate::management::ManagedNode;
use crate::management::recovery::{self, KEEPING};

/// How long to wait for the store before a checkpoint is created; the upload then finds out.
const STORE_TIMEOUT: Duration = Duration::from_secs(30);

/// How long the store may take for an assessment that no request waits for.
const ASSESSMENT_TIMEOUT: Duration = Duration::from_secs(120);

impl Cluster for ManagedNode {
    fn is_keeper(&self) -> bool {
        let here = self.partitions.get(KEEPING);
        here.is_some_and(|here| here.leads())
            && !self.router.local.fence.get().is_on()
            && !self.router.local.node.clock.is_wrong()
    }

    fn may_delete(&self) -> bool {
        self.router.local.node.clock.allows_deletion() && !self.restores_history()
    }

    fn has_base_ids(&self) -> bool {
        self.router
            .view
            .feature_level()
            .supports(Feature::BaseBackups)
    }

    fn latest(&self) -> BoxFuture<'_, Result<Latest, RequestError>> {
        Box::pin(async move {
            let all = Checkpoints::read(self).await?;
            Ok(Latest {
                lowest: all.ids.iter().min().copied().flatten(),
                highest: all.ids.iter().max().copied().flatten(),
            })
        })
    }

    fn backups(&self) -> BoxFuture<'_, Result<Vec<BackupStatus>, RequestError>> {
        Box::pin(all_backups(self, ""))
    }

    fn recovery(&self) -> BoxFuture<'_, RecoveryStatus> {
        Box::pin(async {
            recovery::assess(self, ASSESSMENT_TIMEOUT)
                .await
                .unwrap_or_default()
        })
    }

    fn keepers_recovery(&self) -> BoxFuture<'_, Option<RecoveryStatus>> {
        Box::pin(async {
            recovery::report_of(self, self.router.view.leader(KEEPING)?)
                .await?
                .recovery
        })
    }

    fn archives(&self) -> BoxFuture<'_, Option<Vec<Option<ArchiveProgress>>>> {
        Box::pin(recovery::archives(self))
    }

    fn take(&self, id: BackupId) -> BoxFuture<'_, Result<bool, RequestError>> {
        Box::pin(async move {
            match take(self, id, STORE_TIMEOUT).await {
                Ok(()) => Ok(true),
                // With the same id, another keeper was faster.
                Err(TakeError::Stale { latest, .. }) => Ok(latest == id),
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
