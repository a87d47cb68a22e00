//! Large writes to a directory in a process that has commands. There is one governor in a process,
//! so this test has one of its own.
#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use skep_blob::{BlobErrorKind, BlobStore, LocalBlobStore, due};
use skep_governor::{Kind, govern, has_commands, take_turn};

#[tokio::test]
async fn due_writes_do_not_wait_behind_those_of_a_backup() {
    let directory = tempfile::tempdir().unwrap();
    let store = LocalBlobStore::open(directory.path()).unwrap();
    let commands = AtomicU64::new(0);
    let governed = govern(move || commands.fetch_add(1_000_000, Ordering::Relaxed) + 1_000_000);
    let governed = governed.unwrap();
    while !has_commands() {
        tokio::task::yield_now().await;
    }
    // Backups have used their share for a long time to come.
    take_turn(Kind::Backup, Duration::from_secs(3_600));
    let large = Bytes::from(vec![7; 1 << 20]);
    let mut chunk = store.put("chunk", large.clone());
    assert!(futures::poll!(&mut chunk).is_pending());
    due(store.put("segment", large)).await.unwrap();
    let absent = store.head("chunk").await.unwrap_err();
    assert_eq!(absent.kind(), BlobErrorKind::NotFound);
    drop(governed);
    chunk.await.unwrap();
}
