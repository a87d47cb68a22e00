//! The converted state, and its way into a backup store.
//!
//! **Invariant**: the store has no other complete backup and no owner, so that retention and
//! `latest` never mix the import with another cluster's backups.

mod rows;
mod sorter;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use skep_backup::history::Recorded;
use skep_backup::{
    BackupError, BackupId, BackupState, Base, Cancel, Content, ContentError, PartitionId,
    PartitionIdentity, RetryPolicy, UploadOptions, UploadRequest, Visit, complete_backup,
    first_unreserved, publish, upload_chunks,
};
use skep_blob::BlobRef;
use skep_protocol::FeatureLevel;

pub(crate) use self::rows::Rows;
pub(crate) use self::sorter::{Sorted, Sorter};
use crate::error::{ImportError, Result};
use crate::limits::POSITION_MARGIN;
use crate::report::{PartitionReport, Report};
use crate::{Progress, Step};

/// The state of all partitions in Skep's format, without what the report refuses.
pub struct Converted {
    /// What was found.
    pub report: Report,
    pub(crate) sorted: Arc<Sorted>,
    pub(crate) message_partitions: u32,
}

/// A backup store that can take an import.
pub struct Destination {
    store: BlobRef,
    id: BackupId,
    cluster_name: String,
}

impl Destination {
    /// Checks the store, and chooses the id of the backup. Only reads.
    ///
    /// # Errors
    /// If the store cannot be read, or is in use.
    pub async fn check(store: BlobRef, cluster_name: &str, now_ms: u64) -> Result<Destination> {
        let retry = RetryPolicy::default();
        let in_use = |by: String| {
            ImportError::Refused(format!(
                "the backup store {} {by}. Import into a base path that no cluster uses",
                store.location()
            ))
        };
        let recorded = Recorded::read(&*store, now_ms, &retry).await?;
        if let Some(owner) = &recorded.owner {
            return Err(in_use(format!(
                "belongs to the cluster '{}'",
                owner.cluster
            )));
        }
        if let Some(backup) = recorded
            .backups
            .iter()
            .find(|it| it.state == BackupState::Completed)
        {
            return Err(in_use(format!("already has backup {}", backup.backup_id)));
        }
        // A restore does nothing to a directory that already has the backup's id. With the time as
        // the id, a rehearsal's directory does not pass for that of a later import.
        let incomplete = recorded.backups.iter().map(|it| it.backup_id.number + 1);
        let next = incomplete.fold(now_ms / 1_000, u64::max);
        let id = first_unreserved(&*store, BackupId::new(next), &retry).await?;
        Ok(Destination {
            id: id.ok_or_else(|| in_use("has no free backup id".to_owned()))?,
            cluster_name: cluster_name.to_owned(),
            store,
        })
    }
}

struct PartitionContent {
    sorted: Arc<Sorted>,
    partition: u32,
    read_bytes: Arc<AtomicU64>,
    progress: Progress,
}

impl Content for PartitionContent {
    fn scan(
        &self,
        from: &[u8],
        visit: &mut dyn FnMut(&[u8], &[u8]) -> Visit,
    ) -> std::result::Result<(), ContentError> {
        const REPORT_BYTES: u64 = 1 << 20;
        let scanned = self.sorted.scan(self.partition, from, &mut |key, value| {
            let bytes = (key.len() + value.len()) as u64;
            let before = self.read_bytes.fetch_add(bytes, Ordering::Relaxed);
            if before / REPORT_BYTES != (before + bytes) / REPORT_BYTES {
                let total = self.sorted.bytes;
                (self.progress)(Step::Uploading, total.min(before + bytes), total);
            }
            visit(key, value) == Visit::Continue
        });
        scanned.map_err(|error| ContentError {
            detail: error.to_string(),
        })
    }
}

impl Converted {
    /// Visits the keys and values of a partition in order.
    ///
    /// # Errors
    /// If the temporary file cannot be read.
    pub fn visit(
        &self,
        partition: u32,
        visit: &mut dyn FnMut(&[u8], &[u8]),
    ) -> std::io::Result<()> {
        self.sorted.scan(partition, &[], &mut |key, value| {
            visit(key, value);
            true
        })
    }

    /// Writes the backup, and returns its id.
    ///
    /// # Errors
    /// If the store fails. Unless all manifests were written by then, the backup cannot be restored.
    pub async fn upload(
        &self,
        destination: &Destination,
        now_ms: u64,
        progress: &Progress,
    ) -> Result<BackupId> {
        let Destination { store, id, .. } = destination;
        let (options, cancel) = (UploadOptions::default(), Cancel::new());
        let read_bytes = Arc::new(AtomicU64::new(0));
        progress(Step::Uploading, 0, self.sorted.bytes);
        // A partition's clock never goes back, so that of this machine must not put it ahead.
        let partitions = &self.report.partitions;
        let logged = partitions
            .iter()
            .filter_map(|it| u64::try_from(it.last_time?).ok());
        let time_ms = logged.max().map_or(now_ms, |logged| logged.min(now_ms));
        for partition in partitions {
            let request = UploadRequest {
                identity: self.identity(destination, partition),
                content: Arc::new(PartitionContent {
                    sorted: Arc::clone(&self.sorted),
                    partition: partition.id,
                    read_bytes: Arc::clone(&read_bytes),
                    progress: Arc::clone(progress),
                }),
                index: None,
                base: Base::None,
                checkpoint_time_ms: time_ms,
                now_ms: Arc::new(move || now_ms),
                log: None,
                cancel: cancel.clone(),
            };
            let draft = upload_chunks(store, &request, &options).await?;
            if partition.id as usize == partitions.len() {
                // The last manifest completes the backup, and the upload may have taken long.
                Destination::check(Arc::clone(store), &destination.cluster_name, now_ms).await?;
            }
            publish(store, draft, &options, &cancel).await?;
        }
        let completed = complete_backup(&**store, *id, &options.retry).await?;
        completed.ok_or(BackupError::NotFound { backup: *id })?;
        Ok(*id)
    }

    fn identity(
        &self,
        destination: &Destination,
        partition: &PartitionReport,
    ) -> PartitionIdentity {
        let partition_count = self.report.partitions.len() as u32;
        PartitionIdentity {
            cluster_id: destination.cluster_name.clone(),
            backup_id: destination.id,
            partition: PartitionId(partition.id),
            partition_count,
            message_partitions: Some(self.message_partitions).filter(|&it| it < partition_count),
            state_version: FeatureLevel::LATEST.0,
            broker_version: env!("CARGO_PKG_VERSION").to_owned(),
            node_id: 0,
            checkpoint_position: partition.last_position.max(0).cast_unsigned() + POSITION_MARGIN,
            epoch: 1,
            snapshot_id: None,
        }
    }
}
