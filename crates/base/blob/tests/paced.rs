//! Calls of a directory as background work. There is one governor in a process, so these tests have
//! one of their own, and run one after the other.
#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

use std::time::Duration;

use bytes::Bytes;
use skep_blob::{BlobErrorKind, BlobStore, LocalBlobStore, due, list_sorted};
use skep_governor::{Commands, Kind, govern, has_commands, take_turn, used, work};
use tokio::sync::Mutex;

static ALONE: Mutex<()> = Mutex::const_new(());

/// Whether calls use processor time as background work.
async fn is_paced<T>(calls: impl Future<Output = skep_blob::Result<T>>) -> bool {
    let before = used(Kind::Backup);
    calls.await.unwrap();
    used(Kind::Backup) > before
}

#[tokio::test]
async fn small_calls_are_paced_only_for_background_work() {
    let _alone = ALONE.lock().await;
    let directory = tempfile::tempdir().unwrap();
    let store = LocalBlobStore::open(directory.path()).unwrap();
    let paths = ["chunks/one".to_owned()];
    for is_background in [false, true] {
        let _work = is_background.then(|| work(Kind::Compaction));
        let created = is_paced(store.put_if_absent(&paths[0], Bytes::new())).await;
        let replaced = is_paced(store.put(&paths[0], Bytes::new())).await;
        let listed = is_paced(list_sorted(&store, "chunks", 9)).await;
        let deleted = is_paced(store.delete(&paths)).await;
        assert_eq!([created, replaced, listed, deleted], [is_background; 4]);
    }
}

#[tokio::test]
async fn due_calls_do_not_wait_behind_those_of_a_backup() {
    let _alone = ALONE.lock().await;
    let directory = tempfile::tempdir().unwrap();
    let store = LocalBlobStore::open(directory.path()).unwrap();
    let governed = govern(|| Commands::WAITING).unwrap();
    while !has_commands() {
        tokio::task::yield_now().await;
    }
    // Backups have used their share for a long time to come.
    take_turn(Kind::Backup, Duration::from_secs(3_600));
    let large = Bytes::from(vec![7; 1 << 20]);
    let mut chunk = store.put("chunk", large.clone());
    assert!(futures::poll!(&mut chunk).is_pending());
    due(store.put("segment", large.clone())).await.unwrap();
    assert_eq!(due(store.get("segment")).await.unwrap(), large);
    let absent = store.head("chunk").await.unwrap_err();
    assert_eq!(absent.kind(), BlobErrorKind::NotFound);
    drop(governed);
    chunk.await.unwrap();
}
