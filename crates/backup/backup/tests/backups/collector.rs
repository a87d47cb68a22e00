//! The collector deletes unreferenced chunks and nothing else.
#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

use std::sync::Arc;
use std::time::Duration;

use crate::support::*;
use skep_backup::*;
use skep_blob::testkit::{Fault, FaultyBlobStore, Op, Plan};
use skep_blob::{BlobRef, MemoryBlobStore};

const HOUR: Duration = Duration::from_secs(3600);

async fn run(store: &BlobRef, holder: &str) -> CollectReport {
    try_run(store, holder).await.unwrap()
}

async fn try_run(store: &BlobRef, holder: &str) -> Result<CollectReport, BackupError> {
    let (grace, retry) = (9 * HOUR, RetryPolicy::never());
    let options = CollectOptions {
        holder: holder.into(),
        grace,
        retry,
        cancel: Cancel::new(),
    };
    collect(store.as_ref(), &options).await
}

fn chunks(memory: &MemoryBlobStore) -> Vec<String> {
    memory
        .paths()
        .into_iter()
        .filter(|path| path.starts_with("chunks/"))
        .collect()
}

/// Two backups with mostly the same chunks. The first one is deleted, and everything is old enough
/// to be condemned.
async fn two_backups() -> (Arc<MemoryBlobStore>, BlobRef) {
    let memory = Arc::new(MemoryBlobStore::new());
    let store: BlobRef = memory.clone();
    let mut all = pairs(1, 200);
    back_up(&store, 1, &[content(all.clone()), content(Pairs::new())])
        .await
        .unwrap();
    all.insert(key(50), noise(5_000, 20_000));
    back_up(&store, 2, &[content(all), content(Pairs::new())])
        .await
        .unwrap();
    delete_backup(store.as_ref(), BackupId::new(1), &RetryPolicy::never())
        .await
        .unwrap();
    memory.advance(7 * HOUR);
    (memory, store)
}

#[tokio::test]
async fn chunks_of_a_deleted_backup_go_after_the_grace_period() {
    let (memory, store) = two_backups().await;
    let before = chunks(&memory).len() as u64;
    let first = run(&store, "a").await;
    assert!(
        (1..=2).contains(&first.condemned) && first.deleted == 0,
        "{first:?}"
    );
    memory.advance(8 * HOUR);
    assert_eq!(
        run(&store, "b").await,
        CollectReport::default(),
        "too early"
    );
    memory.advance(HOUR);
    let second = run(&store, "c").await;
    assert_eq!((second.deleted, second.condemned), (first.condemned, 0));
    assert!(second.bytes_deleted > 0);
    assert_eq!(chunks(&memory).len() as u64, before - second.deleted);
    assert!(verify(&store, 2).await.unwrap().is_sound());
    memory.advance(9 * HOUR);
    assert_eq!(run(&store, "d").await.marks_removed, second.deleted);
    let left = memory.paths();
    assert!(
        !left
            .iter()
            .any(|path| path.starts_with("gc/") || path.contains("deleted.json")),
        "{left:?}"
    );
    assert!(verify(&store, 2).await.unwrap().is_sound());
}

#[tokio::test]
async fn upload_begun_before_the_mark_keeps_its_chunks() {
    let (memory, store) = two_backups().await;
    let part = content(pairs(1, 200));
    let draft = upload_chunks(&store, &request(3, 1, &part), &options())
        .await
        .unwrap();
    let condemned = run(&store, "a").await.condemned;
    assert!(condemned > 0);
    let manifest = publish(&store, draft, &options(), &Cancel::new())
        .await
        .unwrap();
    memory.advance(10 * HOUR);
    let report = run(&store, "b").await;
    assert_eq!((report.pardoned, report.deleted), (condemned, 0));
    assert_eq!(restore(&store, &manifest).await.unwrap(), part.0);
}

#[tokio::test]
async fn upload_begun_after_the_mark_stores_chunks_under_new_names() {
    let (memory, store) = two_backups().await;
    let condemned = run(&store, "a").await.condemned;
    let part = content(pairs(1, 200));
    let manifest = back_up_one(&store, &request(3, 1, &part)).await.unwrap();
    let renamed = manifest
        .chunks
        .iter()
        .filter(|chunk| chunk.stored.generation == 1)
        .count() as u64;
    assert_eq!(renamed, condemned);
    memory.advance(10 * HOUR);
    assert_eq!(run(&store, "b").await.deleted, condemned);
    assert_eq!(restore(&store, &manifest).await.unwrap(), part.0);
}

#[tokio::test]
async fn a_manifest_that_cannot_be_read_stops_the_collector() {
    let (memory, store) = two_backups().await;
    run(&store, "a").await;
    memory.advance(10 * HOUR);
    let before = chunks(&memory);
    let path = format!("backups/{:020}/partition-00001.json", 2);
    store.put(&path, "garbage".into()).await.unwrap();
    assert!(matches!(
        try_run(&store, "b").await,
        Err(BackupError::Damaged { .. })
    ));
    assert_eq!(chunks(&memory), before);
}

#[tokio::test]
async fn collector_run_failing_at_any_call_is_finished_by_later_runs() {
    for call in 0.. {
        let (memory, inner) = two_backups().await;
        run(&inner, "a").await;
        memory.advance(10 * HOUR);
        let faulty = Arc::new(FaultyBlobStore::new(
            inner.clone(),
            Plan::Nth(call, Fault::LoseAnswer),
        ));
        let store: BlobRef = faulty.clone();
        let interrupted = try_run(&store, "b").await;
        assert!(verify(&inner, 2).await.unwrap().is_sound(), "call {call}");
        for holder in ["c", "d", "e"] {
            memory.advance(10 * HOUR);
            run(&inner, holder).await;
        }
        assert!(verify(&inner, 2).await.unwrap().is_sound(), "call {call}");
        assert!(
            !memory.paths().iter().any(|path| path.starts_with("gc/")),
            "call {call}: {:?}",
            memory.paths()
        );
        if interrupted.is_ok() && faulty.calls() <= call {
            assert!(call > 5);
            return;
        }
    }
}

/// More than one page of a listing, and more than one deletion request.
#[tokio::test]
async fn thousands_of_chunks_are_freed_and_none_that_is_needed() {
    let memory = Arc::new(MemoryBlobStore::new());
    let store: BlobRef = memory.clone();
    back_up(&store, 1, &[content(pairs(1, 100)), content(Pairs::new())])
        .await
        .unwrap();
    let kept = chunks(&memory);
    for n in 0..2_100u32 {
        let hash = ChunkHash::of(&n.to_le_bytes()).to_string();
        let path = format!("chunks/{}/{hash}", &hash[..2]);
        store.put(&path, "left over".into()).await.unwrap();
    }
    memory.advance(7 * HOUR);
    assert_eq!(run(&store, "a").await.condemned, 2_100);
    memory.advance(10 * HOUR);
    assert_eq!(run(&store, "b").await.deleted, 2_100);
    assert_eq!(chunks(&memory), kept);
    memory.advance(10 * HOUR);
    assert_eq!(run(&store, "c").await.marks_removed, 2_100);
    assert!(!memory.paths().iter().any(|path| path.starts_with("gc/")));
}

/// Reading the manifests takes longer than a lease is valid, even several in parallel.
#[tokio::test]
async fn a_store_that_answers_slowly_is_collected_all_the_same() {
    let (memory, store) = two_backups().await;
    for backup in 3..30 {
        let parts = [content(pairs(1, 1)), content(Pairs::new())];
        back_up(&store, backup, &parts).await.unwrap();
    }
    memory.advance(7 * HOUR);
    let condemned = run(&store, "a").await.condemned;
    memory.advance(10 * HOUR);
    let slow = Fault::Slow(Duration::from_secs(10 * 60));
    let slow: BlobRef = Arc::new(FaultyBlobStore::new(
        store.clone(),
        Plan::Every(Op::Get, slow),
    ));
    tokio::time::pause();
    let report = run(&slow, "b").await;
    assert!(condemned > 0 && !report.interrupted, "{report:?}");
    assert_eq!(report.deleted, condemned);
    tokio::time::resume();
    assert!(verify(&store, 2).await.unwrap().is_sound());
}

async fn make_room(store: &BlobRef, failed: &[u64]) -> Option<CollectReport> {
    let options = CollectOptions {
        holder: "room".into(),
        grace: 9 * HOUR,
        retry: RetryPolicy::never(),
        cancel: Cancel::new(),
    };
    let failed = failed.iter().copied().map(BackupId::new).collect();
    let freed = collect::make_room(store.as_ref(), &options, &failed);
    freed.await.unwrap()
}

#[tokio::test]
async fn space_is_freed_at_once_if_no_upload_is_under_way() {
    let (memory, store) = two_backups().await;
    let before = chunks(&memory).len() as u64;
    let freed = make_room(&store, &[]).await.unwrap();
    assert!(freed.deleted > 0 && freed.bytes_deleted > 0, "{freed:?}");
    assert_eq!(chunks(&memory).len() as u64, before - freed.deleted);
    assert!(verify(&store, 2).await.unwrap().is_sound());
    let again = back_up_one(&store, &request(3, 1, &content(pairs(1, 200)))).await;
    assert!(restore(&store, &again.unwrap()).await.is_ok());
}

#[tokio::test]
async fn while_an_upload_is_under_way_space_is_not_freed_at_once() {
    let (memory, store) = two_backups().await;
    let part = content(pairs(1, 200));
    let draft = upload_chunks(&store, &request(3, 1, &part), &options()).await;
    let before = chunks(&memory);
    assert_eq!(make_room(&store, &[]).await, None);
    assert_eq!(chunks(&memory), before);
    let manifest = publish(&store, draft.unwrap(), &options(), &Cancel::new()).await;
    assert_eq!(restore(&store, &manifest.unwrap()).await.unwrap(), part.0);
}

#[tokio::test]
async fn failed_backup_frees_its_space_and_cannot_complete_later() {
    let (memory, store) = two_backups().await;
    let part = content(pairs(1, 200));
    let draft = upload_chunks(&store, &request(3, 1, &part), &options()).await;
    assert!(make_room(&store, &[3]).await.unwrap().deleted > 0);
    let late = publish(&store, draft.unwrap(), &options(), &Cancel::new()).await;
    assert!(matches!(late, Err(BackupError::Deleted { .. })), "{late:?}");
    assert_eq!(
        status(&store, 3, 2_000).await.state,
        BackupState::DoesNotExist
    );
    assert!(!memory.paths().is_empty());
}

#[tokio::test]
async fn a_store_that_takes_nothing_can_be_emptied() {
    let memory: BlobRef = Arc::new(MemoryBlobStore::new());
    back_up(&memory, 1, &[content(pairs(1, 9)), content(Pairs::new())])
        .await
        .unwrap();
    let full = Plan::Every(Op::Put, Fault::Refuse(skep_blob::BlobErrorKind::Other));
    let full: BlobRef = Arc::new(FaultyBlobStore::new(memory.clone(), full));
    delete_backup(full.as_ref(), BackupId::new(1), &RetryPolicy::never())
        .await
        .unwrap();
    assert_eq!(
        status(&memory, 1, 2_000).await.state,
        BackupState::DoesNotExist
    );
}

#[tokio::test]
async fn store_over_its_quota_can_be_emptied() {
    let (memory, store) = two_backups().await;
    let before = chunks(&memory).len();
    let full = Plan::Every(Op::Put, Fault::Refuse(skep_blob::BlobErrorKind::Full));
    let full = FaultyBlobStore::new(store.clone(), full);
    let options = CollectOptions {
        holder: "room".into(),
        grace: 9 * HOUR,
        retry: RetryPolicy::never(),
        cancel: Cancel::new(),
    };
    let still_full = collect::make_room(&full, &options, &[].into()).await;
    assert!(still_full.is_err(), "{still_full:?}");
    assert!(chunks(&memory).len() < before);
    assert!(verify(&store, 2).await.unwrap().is_sound());
    assert_eq!(make_room(&store, &[]).await.unwrap().deleted, 0);
}

#[tokio::test]
async fn keys_that_may_only_add_are_enough_to_take_a_backup() {
    let memory: BlobRef = Arc::new(MemoryBlobStore::new());
    let refused = Fault::Refuse(skep_blob::BlobErrorKind::Unauthorized);
    let adds: BlobRef = Arc::new(FaultyBlobStore::new(
        memory,
        Plan::Every(Op::Delete, refused),
    ));
    let can = skep_blob::probe(adds.as_ref(), "nonce").await.unwrap();
    assert_eq!(can.deletion, Some(false));
    let parts = [content(pairs(1, 9)), content(Pairs::new())];
    back_up(&adds, 1, &parts).await.unwrap();
    assert!(verify(&adds, 1).await.unwrap().is_sound());
    let deleted = delete_backup(adds.as_ref(), BackupId::new(1), &RetryPolicy::never()).await;
    assert!(deleted.is_err());
    let shown = status(&adds, 1, 2_000).await;
    assert_eq!(shown.state, BackupState::Completed, "it is not hidden");
}

#[tokio::test]
async fn server_errors_on_deletion_fail_no_backup() {
    let fault = Fault::Refuse(skep_blob::BlobErrorKind::Unreachable);
    let memory = Arc::new(MemoryBlobStore::new());
    let store: BlobRef = Arc::new(FaultyBlobStore::new(memory, Plan::Every(Op::Delete, fault)));
    let probed = skep_blob::probe(store.as_ref(), "nonce").await.unwrap();
    assert_eq!(probed.deletion, Some(false));
    let parts = [content(pairs(1, 9)), content(Pairs::new())];
    back_up(&store, 1, &parts).await.unwrap();
    assert!(verify(&store, 1).await.unwrap().is_sound());
}
