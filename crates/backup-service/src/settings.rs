//! Settings and resources of backups.

use std::sync::Arc;

use skep_backup::{BackupError, Listings, StoreOwner};
use skep_blob::{BlobErrorKind, BlobRef};
use skep_config::{UploadFrom, UploadLimits};
use tokio::runtime::Handle;

use crate::metrics::BackupMetrics;

/// Settings and resources that all uploads of a node share.
#[derive(Clone)]
pub struct BackupSettings {
    /// The backup store.
    pub store: BlobRef,
    /// The key by which the store knows this cluster, as far as this node has it.
    pub key: Arc<dyn Fn() -> Option<String> + Send + Sync>,
    /// Name of the cluster.
    pub cluster_id: String,
    /// Number of partitions of the cluster.
    pub partition_count: u32,
    /// Number of partitions that messages are spread over, if the cluster has more.
    pub message_partitions: Option<u32>,
    /// The id of this node.
    pub node_id: u32,
    /// The limits of an upload.
    pub limits: UploadLimits,
    /// Which replica uploads the content.
    pub upload_from: UploadFrom,
    /// The listings of the store, which all uploads share.
    pub listings: Listings,
    /// The runtime for uploads.
    pub runtime: Handle,
    /// The metrics of backups.
    pub metrics: BackupMetrics,
}

impl BackupSettings {
    /// The timeline of this cluster in the store, which is its key; `None` if the store has no owner
    /// yet.
    pub async fn timeline(&self) -> Result<Option<String>, BackupError> {
        // Every request settles who owns the store, and fails if that is another cluster.
        match self.store.head(StoreOwner::PATH).await {
            Err(error) if error.kind() != BlobErrorKind::NotFound => Err(error.into()),
            _ => Ok((self.key)()),
        }
    }
}
