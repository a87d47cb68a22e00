//! Settings and resources of backups.

use std::sync::Arc;

use skep_backup::{BackupError, Listings};
use skep_blob::BlobRef;
use skep_config::{ClusterConfig, UploadFrom, UploadLimits};
use tokio::runtime::Handle;

use crate::metrics::BackupMetrics;
use crate::store::OwnedStore;

/// Settings and resources that all uploads of a node share.
#[derive(Clone)]
pub struct BackupSettings {
    /// The backup store.
    pub store: BlobRef,
    /// The cluster's ownership of the store; `None` if the store is not guarded.
    pub owned: Option<Arc<OwnedStore>>,
    /// Name of the cluster.
    pub cluster_id: String,
    /// The cluster, with its present layout.
    pub cluster: ClusterConfig,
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
        if let Some(owned) = &self.owned {
            owned.confirm_log().await?;
        }
        Ok(self.key())
    }

    /// The key by which the store knows this cluster, as far as this node has it.
    pub fn key(&self) -> Option<String> {
        self.owned.as_ref()?.key()
    }
}
