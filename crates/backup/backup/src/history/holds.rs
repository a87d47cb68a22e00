//! Keeps the log archive for exporters that are behind, and for off-site copies.
//!
//! A hold lapses unless it is written again, so a reader that was removed leaves nothing behind.

use std::time::{Duration, UNIX_EPOCH};

use skep_blob::{BlobMeta, BlobStore, list_sorted};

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

const OF_COPIES: &str = "copy-holds";
/// Long enough for a weekly copy.
const COPY_VALID_MS: u64 = 8 * VALID_MS;

/// Keeps the segments that a copy to `target`, begun at this time, may lack. It replaces the hold of
/// the previous copy.
pub async fn hold_for_copy(
    store: &dyn BlobStore,
    target: &str,
    begun_ms: u64,
) -> Result<(), BackupError> {
    let path = format!("{OF_COPIES}/{}.json", document::checksum(target.as_bytes()));
    let bytes = document::encode(FORMAT, &begun_ms.saturating_sub(STEP_MS));
    Ok(store.put(&path, bytes).await?)
}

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
    let mut times = Vec::new();
    for meta in written_since(store, DIRECTORY, now_ms.saturating_sub(VALID_MS), retry).await? {
        let name = meta.path.rsplit('/').next().unwrap_or_default();
        times.extend(
            name.strip_suffix(".json")
                .and_then(|ms| ms.parse::<u64>().ok()),
        );
    }
    for meta in written_since(
        store,
        OF_COPIES,
        now_ms.saturating_sub(COPY_VALID_MS),
        retry,
    )
    .await?
    {
        match document::read::<u64>(store, &meta.path, FORMAT, retry).await {
            // It holds everything until it is replaced or lapses.
            Err(error) if error.is_of_one_document() => times.push(0),
            read => times.extend(read?.map(|(since_ms, _)| since_ms)),
        }
    }
    Ok(times.into_iter().min())
}

async fn written_since(
    store: &dyn BlobStore,
    directory: &str,
    oldest_ms: u64,
    retry: &RetryPolicy,
) -> Result<Vec<BlobMeta>, BackupError> {
    let listed = retry
        .run(|| list_sorted(store, directory, TIMELINES_MAX))
        .await?;
    let oldest = UNIX_EPOCH + Duration::from_millis(oldest_ms);
    let (valid, lapsed): (Vec<_>, Vec<_>) =
        listed.into_iter().partition(|meta| meta.modified >= oldest);
    for meta in lapsed {
        // One that stays, for example under an object lock, has no effect.
        let _ = store.delete(&[meta.path]).await;
    }
    Ok(valid)
}
