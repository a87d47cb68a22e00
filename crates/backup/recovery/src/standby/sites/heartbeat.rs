//! The object by which a standby tells an idle primary from a lost one.

use serde::{Deserialize, Serialize};
use skep_backup::document::{self, Format};
use skep_backup::history::HEARTBEAT_PATH;
use skep_backup::{BackupError, RetryPolicy};
use skep_blob::{BlobError, BlobStore};

const FORMAT: Format = Format {
    name: "skep-heartbeat",
    version: 1,
};

/// States that all work up to a time is archived before a cut.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Heartbeat {
    /// The key of the log.
    pub log: String,
    /// The cut.
    pub cut: i64,
    /// The time by the primary's clock, in epoch milliseconds.
    pub time_ms: u64,
}

impl Heartbeat {
    /// Reads it; `None` if it is missing or damaged, since the next one replaces it.
    pub async fn read(store: &dyn BlobStore) -> Result<Option<Heartbeat>, BackupError> {
        match document::read(store, HEARTBEAT_PATH, FORMAT, &RetryPolicy::never()).await {
            Err(BackupError::Damaged { .. }) => Ok(None),
            read => Ok(read?.map(|(heartbeat, _)| heartbeat)),
        }
    }

    /// Replaces the previous one.
    pub async fn write(&self, store: &dyn BlobStore) -> Result<(), BlobError> {
        store
            .put(HEARTBEAT_PATH, document::encode(FORMAT, self))
            .await
    }
}
