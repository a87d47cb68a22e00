//! A backup is copied to another store: whole, once, and beside collections.

use std::sync::Arc;
use std::time::Duration;

use skep_backup::history::export_positions::{ExportPositions, Published};
use skep_backup::history::{Cause, HEARTBEAT_PATH, Timeline, export_gaps};
use skep_backup::*;
use skep_blob::testkit::{Fault, FaultyBlobStore, Op, Plan, RecordingBlobStore};
use skep_blob::{BlobErrorKind, BlobRef, MemoryBlobStore};

use crate::history::begin;
use crate::support::*;

const HOUR: Duration = Duration::from_secs(60 * 60);

async fn copy(from: &BlobRef, to: &BlobRef, backup: u64) -> Result<CopyReport, CopyError> {
    let options = CopyOptions {
        verify_within: None,
        parallelism: 2,
        holder: "copy".to_owned(),
        now_ms: 1_000,
        retry: RetryPolicy::never(),
    };
    copy_backup(from, to, BackupId::new(backup), &Silent, &options).await
}

/// A store with one backup, and its content.
async fn with_backup() -> (BlobRef, [Arc<MapContent>; 2]) {
    let store: BlobRef = Arc::new(MemoryBlobStore::new());
    let parts = [content(pairs(1, 300)), content(pairs(2, 150))];
    back_up(&store, 1, &parts).await.unwrap();
    (store, parts)
}

async fn has_all(store: &BlobRef, backup: u64, parts: &[Arc<MapContent>; 2]) {
    assert!(verify(store, backup).await.unwrap().is_sound());
    let found = find(store, backup).await.unwrap();
    for (manifest, part) in found.partitions.iter().zip(parts) {
        assert_eq!(restore(store, manifest).await.unwrap(), part.0);
    }
}

#[tokio::test]
async fn only_what_is_new_is_copied() {
    let (from, mut parts) = with_backup().await;
    let memory: BlobRef = Arc::new(MemoryBlobStore::new());
    let recording = RecordingBlobStore::new(Arc::clone(&memory));
    let to: BlobRef = Arc::new(recording.clone());
    let first = copy(&from, &to, 1).await.unwrap();
    assert!(first.copied > 5 && first.there == 0, "{first:?}");
    has_all(&memory, 1, &parts).await;
    // Brokers restored from either of them belong together.
    let (one, other) = (find(&from, 1).await, find(&memory, 1).await);
    assert_eq!(one.unwrap().checksum, other.unwrap().checksum);

    let mut changed = pairs(1, 300);
    changed.insert(key(7), noise(99, 20_000));
    parts[0] = content(changed);
    back_up(&from, 2, &parts).await.unwrap();
    recording.take_calls();
    let second = copy(&from, &to, 2).await.unwrap();
    assert_eq!(second.copied, 1, "{second:?}");
    assert!(recording.bytes_written() < first.bytes_copied / 3);
    has_all(&memory, 2, &parts).await;

    recording.take_calls();
    assert_eq!(copy(&from, &to, 2).await.unwrap().copied, 0);
    assert_eq!(recording.bytes_written(), 0);
}

#[tokio::test]
async fn an_interrupted_copy_does_not_exist_and_goes_on() {
    let (from, parts) = with_backup().await;
    let memory: BlobRef = Arc::new(MemoryBlobStore::new());
    let faulty = Arc::new(FaultyBlobStore::new(Arc::clone(&memory), Plan::None));
    let to: BlobRef = faulty.clone();
    // In the middle of the chunks of the first partition, then right before its manifest.
    for calls in [9, 15] {
        faulty.set_plan(Plan::From(calls, Fault::Refuse(BlobErrorKind::Unreachable)));
        let failed = copy(&from, &to, 1).await;
        assert!(matches!(failed, Err(CopyError::Target(_))), "{failed:?}");
        assert!(find(&memory, 1).await.is_err());
    }
    faulty.set_plan(Plan::None);
    let rest = copy(&from, &to, 1).await.unwrap();
    assert!(rest.there > 0 && rest.copied > 0, "{rest:?}");
    has_all(&memory, 1, &parts).await;
}

#[tokio::test]
async fn nothing_damaged_is_copied() {
    let (from, _) = with_backup().await;
    let chunks = skep_blob::list_sorted(from.as_ref(), "chunks", 1_000).await;
    let chunk = &chunks.unwrap()[3];
    let mut bytes = from.get(&chunk.path).await.unwrap().to_vec();
    bytes[100] ^= 1;
    from.put(&chunk.path, bytes.into()).await.unwrap();
    let to: BlobRef = Arc::new(MemoryBlobStore::new());
    let refused = copy(&from, &to, 1).await.unwrap_err().to_string();
    assert!(
        refused.contains(&chunk.path) && refused.contains("--repair"),
        "{refused}"
    );
    assert!(find(&to, 1).await.is_err());
}

#[tokio::test]
async fn a_chunk_that_was_to_be_deleted_is_kept_for_the_copy() {
    let (from, parts) = with_backup().await;
    let memory = Arc::new(MemoryBlobStore::new());
    let to: BlobRef = memory.clone();
    let collected = async || {
        let options = CollectOptions {
            holder: "collector".to_owned(),
            grace: 8 * HOUR,
            retry: RetryPolicy::never(),
            cancel: Cancel::new(),
        };
        collect(to.as_ref(), &options).await.unwrap()
    };
    copy(&from, &to, 1).await.unwrap();
    delete_backup(to.as_ref(), BackupId::new(1), &RetryPolicy::never())
        .await
        .unwrap();
    memory.advance(7 * HOUR);
    assert!(collected().await.condemned > 5);

    back_up(&from, 2, &parts).await.unwrap();
    // The collector may be about to delete them.
    let refused = copy(&from, &to, 2).await;
    assert!(
        matches!(refused, Err(CopyError::BeingDeleted { .. })),
        "{refused:?}"
    );
    memory.advance(3 * HOUR);
    copy(&from, &to, 2).await.unwrap();
    for _ in 0..3 {
        memory.advance(9 * HOUR);
        assert_eq!(collected().await.deleted, 0);
    }
    has_all(&to, 2, &parts).await;
}

#[tokio::test]
async fn copy_brings_no_promotion_into_a_store_in_use() {
    let (from, _) = with_backup().await;
    begin(&from, Timeline::new(Cause::Start, "one", 1)).await;
    let to: BlobRef = Arc::new(MemoryBlobStore::new());
    copy(&from, &to, 1).await.unwrap();
    begin(&from, Timeline::new(Cause::Promotion, "two", 2)).await;
    to.put(HEARTBEAT_PATH, "{}".into()).await.unwrap();
    let refused = copy(&from, &to, 1).await;
    assert!(
        matches!(refused, Err(CopyError::Foreign { .. })),
        "{refused:?}"
    );
    to.delete(&[HEARTBEAT_PATH.to_owned()]).await.unwrap();
    copy(&from, &to, 1).await.unwrap();
}

#[tokio::test]
async fn copies_of_two_clusters_are_kept_apart() {
    let (from, _) = with_backup().await;
    let owner = |key: &str| StoreOwner {
        cluster: "orders".to_owned(),
        key: key.to_owned(),
        place: "here".to_owned(),
        revision: None,
    };
    let put = async |store: &BlobRef, key| {
        store
            .put(StoreOwner::PATH, owner(key).encode())
            .await
            .unwrap();
    };
    put(&from, "one").await;
    let to: BlobRef = Arc::new(MemoryBlobStore::new());
    put(&to, "two").await;
    let refused = copy(&from, &to, 1).await;
    assert!(
        matches!(refused, Err(CopyError::Foreign { .. })),
        "{refused:?}"
    );

    let to: BlobRef = Arc::new(MemoryBlobStore::new());
    copy(&from, &to, 1).await.unwrap();
    // Restored from its backup, the cluster has another key, and goes on.
    put(&from, "three").await;
    back_up(&from, 2, &[content(pairs(5, 60)), content(pairs(6, 60))])
        .await
        .unwrap();
    copy(&from, &to, 2).await.unwrap();
    assert!(matches!(
        copy(&from, &to, 3).await,
        Err(CopyError::Source(_))
    ));
}

#[tokio::test]
async fn export_gaps_of_version_1_are_added_to_the_copy() {
    let ((from, _), retry) = (with_backup().await, RetryPolicy::never());
    begin(&from, Timeline::new(Cause::Start, "one", 1)).await;
    let to: BlobRef = Arc::new(MemoryBlobStore::new());
    let mut own = export_gaps::ExporterGaps::default();
    own.gaps.insert(1, [(30, 31, 40)].into());
    export_gaps::write(&*to, &[("file".to_owned(), own)].into(), &retry)
        .await
        .unwrap();
    let golden = include_str!("../../../../../testdata/golden/export-gaps-v1.json");
    for text in [golden.replace("[20,21,", "[20,22,"), golden.to_owned()] {
        from.put("export-gaps.json", text.into()).await.unwrap();
        copy(&from, &to, 1).await.unwrap();
    }
    let all = export_gaps::read(&*to, &retry, drop).await.unwrap();
    assert_eq!(
        all["file"].gaps[&1],
        [(3, 9, 3), (20, 21, 20), (30, 31, 40)].into()
    );
    assert_eq!(all["file"].acknowledged, [(1, 3, 9)].into());
}

#[tokio::test(start_paused = true)]
async fn export_positions_of_version_1_are_raised_in_the_copy() {
    let (from, _) = with_backup().await;
    begin(&from, Timeline::new(Cause::Start, "one", 1)).await;
    let to: BlobRef = Arc::new(MemoryBlobStore::new());
    let positions = ExportPositions::new("file", PartitionId(1));
    let golden = include_str!("../../../../../testdata/golden/export-position-v1.json");
    let damaged = golden.replace(":42}", ":43}");
    for (text, expected) in [(&*damaged, 0), (golden, 42), (&*damaged, 42)] {
        let path = "export-positions/file/1/00000000000000ab.json";
        from.put(path, text.to_owned().into()).await.unwrap();
        copy(&from, &to, 1).await.unwrap();
        let read = positions.read(&*to, 0xab).await.unwrap();
        assert_eq!(read.unwrap().position, expected);
    }
    let other = ExportPositions::new("file", PartitionId(10));
    other.write(&*to, 1, &Published::default()).await.unwrap();
    assert_eq!(positions.timelines(&*to).await.unwrap(), [0xab]);
}

#[tokio::test(start_paused = true)]
async fn a_copy_times_out_only_without_progress() {
    let from: BlobRef = Arc::new(MemoryBlobStore::new());
    let parts = [content(pairs(1, 1_500)), content(pairs(2, 10))];
    back_up(&from, 1, &parts).await.unwrap();
    let memory = Arc::new(MemoryBlobStore::new());
    let store: BlobRef = memory.clone();
    let slow = |time| -> BlobRef {
        Arc::new(FaultyBlobStore::new(
            store.clone(),
            Plan::Every(Op::Put, Fault::Slow(time)),
        ))
    };
    let stalled = copy(&from, &slow(2 * HOUR), 1).await.unwrap_err();
    assert!(
        matches!(stalled, CopyError::Target(BackupError::Deadline { .. })),
        "{stalled}"
    );

    let (to, mut hours) = (slow(HOUR * 5 / 4), 0);
    let mut copying = Box::pin(copy(&from, &to, 1));
    let report = loop {
        if let Ok(report) = tokio::time::timeout(HOUR, &mut copying).await {
            break report.unwrap();
        }
        hours += 1;
        memory.advance(HOUR);
        let options = CollectOptions {
            holder: hours.to_string(),
            grace: 8 * HOUR,
            retry: RetryPolicy::never(),
            cancel: Cancel::new(),
        };
        assert_eq!(collect(&*store, &options).await.unwrap().condemned, 0);
    };
    assert!(hours > 18 && report.there == 0, "{hours} h, {report:?}");
    has_all(&store, 1, &parts).await;
}

#[tokio::test]
async fn a_copy_repairs_what_it_has_not_verified_recently() {
    let (from, parts) = with_backup().await;
    let to: BlobRef = Arc::new(MemoryBlobStore::new());
    let repaired_at = async |time: Duration| {
        let options = CopyOptions {
            parallelism: 2,
            holder: "copy".to_owned(),
            now_ms: time.as_millis() as u64,
            verify_within: Some(2 * HOUR),
            retry: RetryPolicy::never(),
        };
        let report = copy_backup(&from, &to, BackupId::new(1), &Silent, &options).await;
        report.unwrap().repaired
    };
    let rot = async || {
        let chunks = skep_blob::list_sorted(&*to, "chunks", usize::MAX).await;
        let path = &chunks.unwrap()[0].path;
        let mut bytes = to.get(path).await.unwrap().to_vec();
        *bytes.last_mut().unwrap() ^= 1;
        to.put(path, bytes.into()).await.unwrap();
    };
    assert_eq!(repaired_at(HOUR).await, 0);
    rot().await;
    assert_eq!(repaired_at(HOUR).await, 1);
    rot().await;
    assert_eq!(repaired_at(2 * HOUR).await, 0);
    assert_eq!(repaired_at(4 * HOUR).await, 1);
    let chunks = skep_blob::list_sorted(&*to, "chunks", usize::MAX).await;
    to.delete(&[chunks.unwrap().remove(0).path]).await.unwrap();
    assert_eq!(repaired_at(4 * HOUR).await, 1, "a listing shows the loss");
    has_all(&to, 1, &parts).await;
}
