//! Uploads that take far longer than their timeout, and than the collector's grace period.
#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

use std::sync::Arc;
use std::time::Duration;

use skep_backup::*;
use skep_blob::testkit::{Fault, FaultyBlobStore, Op, Plan};
use skep_blob::{BlobRef, MemoryBlobStore};
use tokio::time::{Instant, timeout};

use crate::index::{file, restored, with_index};
use crate::support::*;

const HOUR: Duration = Duration::from_secs(3600);

/// Takes an hour for each chunk, and calls `hourly` meanwhile with the time.
async fn slow_backup(
    mut hourly: impl AsyncFnMut(&BlobRef, u64),
) -> Result<UploadStats, BackupError> {
    let memory = Arc::new(MemoryBlobStore::new());
    let (store, begun): (BlobRef, _) = (memory.clone(), Instant::now());
    let slow: BlobRef = Arc::new(FaultyBlobStore::new(
        store.clone(),
        Plan::Every(Op::PutIfAbsent, Fault::Slow(HOUR)),
    ));
    let now_ms = move || begun.elapsed().as_millis() as u64;
    let directory = tempfile::tempdir().unwrap();
    let files = (0..24).map(|seed| file(directory.path(), &format!("part-{seed}"), seed, 100));
    let request = UploadRequest {
        now_ms: Arc::new(now_ms),
        ..with_index(1, 1, files.collect())
    };
    let options = UploadOptions {
        parallelism: 1,
        timeout: 3 * HOUR,
        ..options()
    };
    let mut upload = Box::pin(upload_chunks(&slow, &request, &options));
    let draft = loop {
        if let Ok(draft) = timeout(HOUR, &mut upload).await {
            break draft?;
        }
        memory.advance(HOUR);
        hourly(&store, now_ms()).await;
    };
    assert!(begun.elapsed() > 20 * HOUR);
    let stats = draft.stats;
    let manifest = publish(&store, draft, &options, &request.cancel).await?;
    assert_eq!(restored(&store, &manifest).await.unwrap().len(), 24);
    Ok(stats)
}

#[tokio::test(start_paused = true)]
async fn upload_reports_progress_and_keeps_its_chunks() {
    let mut seen = Vec::new();
    let stats = slow_backup(async |store, now_ms| {
        let options = CollectOptions {
            holder: now_ms.to_string(),
            grace: 8 * HOUR,
            retry: RetryPolicy::never(),
            cancel: Cancel::new(),
        };
        assert_eq!(collect(&**store, &options).await.unwrap().condemned, 0);
        let part = status(store, 1, now_ms).await.details.remove(0);
        assert_eq!(part.state, BackupState::InProgress);
        seen.extend(part.processed_bytes);
    });
    assert_eq!(stats.await.unwrap().chunks_lost, 0);
    assert!(seen.is_sorted() && seen.first() < seen.last(), "{seen:?}");
}

/// The collector of an earlier release does not spare them.
#[tokio::test(start_paused = true)]
async fn chunks_that_are_deleted_during_the_upload_or_a_long_check_are_stored_again() {
    let mut hour = 0;
    let stats = slow_backup(async |store, _| {
        hour += 1;
        if [10, 30].contains(&hour) {
            let chunks = skep_blob::list_sorted(&**store, "chunks", 100)
                .await
                .unwrap();
            store
                .delete(&Vec::from_iter(chunks.into_iter().map(|it| it.path)))
                .await
                .unwrap();
        }
    });
    assert!(stats.await.unwrap().chunks_lost > 24);
}

#[tokio::test(start_paused = true)]
async fn upload_of_a_deleted_backup_ends_soon() {
    let mut hours = 0;
    let result = slow_backup(async |store, _| {
        hours += 1;
        delete_backup(&**store, BackupId::new(1), &RetryPolicy::never())
            .await
            .unwrap();
    });
    assert!(matches!(result.await, Err(BackupError::Deleted { .. })) && hours < 4);
}
