//! Backups in a process that has commands. There is one governor in a process, so these tests have
//! one of their own.
#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

#[path = "backups/support/mod.rs"]
mod support;

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::thread::{self, ThreadId};
use std::time::Duration;

use futures::future::BoxFuture;
use skep_backup::{Cancel, CollectOptions, RetryPolicy, apart, apart_and_due, collect::make_room};
use skep_blob::{
    BlobRef, Guard, GuardedStore, LocalBlobStore, MasterKey, MemoryBlobStore, SealedStore,
};
use skep_governor::testkit::PausePoints;
use skep_governor::{Commands, Governed, Kind, PIECE_BYTES, govern, has_commands, is_at_work};
use tokio::sync::oneshot;

use support::{back_up, back_up_one, content, pairs, request, restore, verify};

/// Counts the calls of a store that do not run on the thread of the runtime.
#[derive(Debug)]
struct Elsewhere(ThreadId, AtomicUsize);

impl Guard for Elsewhere {
    fn admit(&self) -> BoxFuture<'_, skep_blob::Result<()>> {
        let is_elsewhere = thread::current().id() != self.0;
        self.1.fetch_add(is_elsewhere.into(), Ordering::Relaxed);
        Box::pin(async { Ok(()) })
    }
}

/// This process has commands from now on.
fn with_commands() {
    static NODE: OnceLock<Governed> = OnceLock::new();
    NODE.get_or_init(|| govern(|| Commands::WAITING).unwrap());
    while !has_commands() {
        thread::yield_now();
    }
}

#[test]
fn transfers_leave_blocking_threads_to_the_store() {
    with_commands();
    let directory = tempfile::tempdir().unwrap();
    let store: BlobRef = Arc::new(LocalBlobStore::open(directory.path()).unwrap());
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    // One of the two reads the content.
    let runtime = runtime
        .enable_all()
        .max_blocking_threads(2)
        .build()
        .unwrap();
    let state = content(pairs(2, 400));
    let restored = runtime.block_on(async {
        let manifest = back_up_one(&store, &request(1, 1, &state)).await.unwrap();
        restore(&store, &manifest).await.unwrap()
    });
    assert_eq!(restored, state.0);
}

#[tokio::test]
async fn chunks_are_not_moved_by_the_threads_that_serve_commands() {
    with_commands();
    let key = MasterKey::parse(&format!("{}=", "A".repeat(43))).unwrap();
    let sealed = SealedStore::new(Arc::new(MemoryBlobStore::new()), key);
    let calls = Arc::new(Elsewhere(thread::current().id(), AtomicUsize::new(0)));
    let store: BlobRef = Arc::new(GuardedStore::new(Arc::new(sealed), calls.clone()));
    let state = content(pairs(1, 400));

    let manifest = back_up_one(&store, &request(1, 1, &state)).await.unwrap();
    let chunks = manifest.chunks.len();
    assert!(chunks > 4, "the content has several chunks");
    assert_eq!(calls.1.load(Ordering::Relaxed), chunks);
    assert_eq!(restore(&store, &manifest).await.unwrap(), state.0);
    assert_eq!(calls.1.load(Ordering::Relaxed), chunks * 2);
}

#[tokio::test]
async fn a_whole_task_is_background_work_on_a_thread_of_its_own() {
    with_commands();
    let place = || async {
        tokio::task::yield_now().await;
        (thread::current().id(), is_at_work())
    };
    for (thread, is_at_work) in [
        apart(place()).await.unwrap(),
        apart_and_due(place()).await.unwrap(),
    ] {
        assert_ne!(thread, thread::current().id());
        assert!(is_at_work);
    }
}

#[tokio::test]
async fn a_task_ends_when_its_caller_has_gone() {
    with_commands();
    let (held, released) = oneshot::channel::<()>();
    let mut caller = Box::pin(apart(async move {
        std::future::pending::<()>().await;
        drop(held);
    }));
    assert!(futures::poll!(&mut caller).is_pending());
    drop(caller);
    released.await.unwrap_err();
}

#[tokio::test]
async fn upload_and_verification_can_pause_after_every_piece() {
    with_commands();
    let directory = tempfile::tempdir().unwrap();
    let store: BlobRef = Arc::new(LocalBlobStore::open(directory.path()).unwrap());
    let parts = [content(pairs(3, 400)), content(pairs(0, 0))];
    let pieces = parts[0].0.values().map(Vec::len).sum::<usize>() / PIECE_BYTES;

    let upload = PausePoints::of(Kind::Backup);
    back_up(&store, 1, &parts).await.unwrap();
    // Compression and write.
    upload.assert_at_least(2 * pieces);

    let verification = PausePoints::of(Kind::Backup);
    verify(&store, 1).await.unwrap();
    // Read and decompression.
    verification.assert_at_least(2 * pieces);
}

#[tokio::test]
async fn deletion_can_pause_after_every_chunk() {
    const CHUNKS: usize = 200;
    with_commands();
    let directory = tempfile::tempdir().unwrap();
    let store = LocalBlobStore::open(directory.path()).unwrap();
    let chunks = directory.path().join("chunks/00");
    std::fs::create_dir_all(&chunks).unwrap();
    for hash in 0..CHUNKS {
        std::fs::write(chunks.join(format!("{hash:064x}")), "unreferenced").unwrap();
    }
    let options = CollectOptions {
        holder: "test".into(),
        grace: Duration::from_secs(9 * 3600),
        retry: RetryPolicy::never(),
        cancel: Cancel::new(),
    };

    let points = PausePoints::of(Kind::Backup);
    let report = apart(async move { make_room(&store, &options, &BTreeSet::new()).await }).await;
    assert_eq!(report.unwrap().unwrap().unwrap().deleted, CHUNKS as u64);
    // Reading the directory, parsing the name, writing the mark, and deleting the file.
    points.assert_at_least(4 * CHUNKS);
}
