//! Keeps the log archive for exporters that are behind.
//!
//! A hold is the object `export-holds/{since}.json`. It lapses unless it is written again, so an
//! exporter that was removed leaves nothing behind.

use std::time::{Duration, UNIX_EPOCH};

use skep_blob::{BlobStore, list_sorted};

use crate::error::BackupError;
use crate::format::document::{self, Format};
use crate::limits::TIMELINES_MAX;
use crate::retry::RetryPolicy;

const DIRECTORY: &str = "export-holds";
const FORMAT: Format = Format {
    name: "skep-export-hold",
    version: 1,
};
/// Times are rounded down to this, so that exporters share objects, and moved back by as much for
/// the store's clock.
const STEP_MS: u64 = 60 * 60 * 1_000;
/// Long enough for an outage of the cluster.
const VALID_MS: u64 = 24 * STEP_MS;

/// Keeps the segments that were stored since this time, for a day.
pub async fn hold_archive(store: &dyn BlobStore, since_ms: u64) -> Result<(), BackupError> {
    let since = (since_ms / STEP_MS).saturating_sub(1) * STEP_MS;
    let path = format!("{DIRECTORY}/{since:013}.json");
    store.put(&path, document::encode(FORMAT, &since)).await?;
    Ok(())
}

/// The earliest time that is held. Deletes lapsed holds.
pub(super) async fn held_since(
    store: &dyn BlobStore,
    now_ms: u64,
    retry: &RetryPolicy,
) -> Result<Option<u64>, BackupError> {
    let listed = retry
        .run(|| list_sorted(store, DIRECTORY, TIMELINES_MAX))
        .await?;
    let oldest = UNIX_EPOCH + Duration::from_millis(now_ms.saturating_sub(VALID_MS));
    let (valid, lapsed): (Vec<_>, Vec<_>) =
        listed.into_iter().partition(|meta| meta.modified >= oldest);
    for meta in lapsed {
        // One that stays, for example under an object lock, has no effect.
        let _ = store.delete(&[meta.path]).await;
    }
    let names = valid.iter().filter_map(|meta| meta.path.rsplit('/').next());
    Ok(names
        .filter_map(|name| name.strip_suffix(".json")?.parse().ok())
        .min())
}
