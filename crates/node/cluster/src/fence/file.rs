//! Keeps a broker's fence across restarts.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use antidote::Mutex;
use skep_backup::RestoreError;
use skep_data_dir::FenceRecord;
use skep_protocol::Fence;
use tracing::warn;

use crate::local_partitions::LocalPartitions;

/// Pause after a failed write, as on a full disk.
const RETRY_PAUSE: Duration = Duration::from_secs(5);

/// The fence in a data directory.
pub struct FenceFile {
    local: Arc<LocalPartitions>,
    directory: PathBuf,
    saved: Mutex<Fence>,
}

impl FenceFile {
    /// Raises the broker's fence to the recorded one.
    pub fn open(local: &Arc<LocalPartitions>, directory: &Path) -> Result<FenceFile, RestoreError> {
        let FenceRecord {
            revision,
            is_lifted,
        } = FenceRecord::read(directory)?;
        let fence = Fence {
            revision,
            is_lifted,
        };
        local.raise_fence(fence);
        Ok(FenceFile {
            local: Arc::clone(local),
            directory: directory.to_owned(),
            saved: Mutex::new(fence),
        })
    }

    /// Records the broker's fence and returns it; `None` after a failure, which is logged.
    pub fn save(&self) -> Option<Fence> {
        let mut saved = self.saved.lock();
        let fence @ Fence {
            revision,
            is_lifted,
        } = self.local.fence.get();
        let record = FenceRecord {
            revision,
            is_lifted,
        };
        let is_news = fence != *saved && (fence.is_on() || saved.is_on());
        if is_news && let Err(error) = record.write(&self.directory) {
            warn!(%error, "the fence could not be recorded; trying again");
            return None;
        }
        *saved = fence;
        Some(fence)
    }

    /// Records every change, until it is dropped.
    pub async fn follow(&self) {
        loop {
            match self.save() {
                Some(saved) => _ = self.local.fence.until(|fence| fence != saved).await,
                None => tokio::time::sleep(RETRY_PAUSE).await,
            }
        }
    }
}
