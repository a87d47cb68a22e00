//! The way into a backup store.

use std::sync::Arc;

use skep_backup::history::Recorded;
use skep_backup::{BackupId, BackupState, RetryPolicy, find_restorable};
use skep_blob::testkit::{Fault, FaultyBlobStore, Plan};
use skep_blob::{BlobErrorKind, BlobRef, MemoryBlobStore};
use skep_zeebe_import::testkit::{NOW, Zeebe};
use skep_zeebe_import::{Converted, Destination, ImportError};

use crate::harness::{convert, no_progress};
use crate::scopes::call_tree;

fn converted() -> Converted {
    let mut zeebe = Zeebe::new(5, 2);
    call_tree(&mut zeebe);
    convert(&zeebe).unwrap()
}

async fn import(converted: &Converted, store: BlobRef) -> Result<BackupId, ImportError> {
    let destination = Destination::check(store, "cluster", NOW as u64).await?;
    converted
        .upload(&destination, NOW as u64, &no_progress())
        .await
}

async fn completed(store: &BlobRef) -> Vec<BackupId> {
    let recorded = Recorded::read(&**store, NOW as u64, &RetryPolicy::default()).await;
    let mut backups = recorded.unwrap().backups;
    backups.retain(|it| it.state == BackupState::Completed);
    backups.iter().map(|it| it.backup_id).collect()
}

#[tokio::test(start_paused = true)]
async fn store_with_a_backup_is_refused() {
    let (converted, store): (_, BlobRef) = (converted(), Arc::new(MemoryBlobStore::default()));
    let id = import(&converted, store.clone()).await.unwrap();
    let refused = import(&converted, store.clone()).await.unwrap_err();
    assert!(
        refused.to_string().contains("already has backup"),
        "{refused}"
    );
    assert_eq!(completed(&store).await, [id]);
}

#[tokio::test(start_paused = true)]
async fn upload_that_was_interrupted_anywhere_can_be_repeated() {
    let converted = converted();
    for calls in 0.. {
        let store: BlobRef = Arc::new(MemoryBlobStore::default());
        let plan = Plan::From(calls, Fault::Refuse(BlobErrorKind::Unauthorized));
        let faulty = Arc::new(FaultyBlobStore::new(store.clone(), plan));
        if import(&converted, faulty).await.is_ok() {
            assert!(calls > 4, "the faults have no effect");
            return;
        }
        // Only reads follow the last manifest.
        let is_complete = !completed(&store).await.is_empty();
        let repeated = import(&converted, store.clone()).await;
        assert_eq!(repeated.is_err(), is_complete, "after {calls} calls");
        assert_eq!(completed(&store).await.len(), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn clock_of_the_importing_machine_stays_out_of_the_state() {
    let store: BlobRef = Arc::new(MemoryBlobStore::default());
    let (ahead, retry) = (NOW as u64 + 7_200_000, RetryPolicy::default());
    let destination = Destination::check(store.clone(), "cluster", ahead)
        .await
        .unwrap();
    let id = converted()
        .upload(&destination, ahead, &no_progress())
        .await
        .unwrap();
    let found = find_restorable(&*store, id, 2, u32::MAX, ahead, &retry)
        .await
        .unwrap();
    let times = Vec::from_iter(found.partitions.iter().map(|it| it.restored_time_ms()));
    assert_eq!(times, [NOW as u64; 2]);
}

#[tokio::test(start_paused = true)]
async fn store_that_was_taken_during_the_upload_is_refused() {
    let (converted, store): (_, BlobRef) = (converted(), Arc::new(MemoryBlobStore::default()));
    let slow = Destination::check(store.clone(), "cluster", NOW as u64)
        .await
        .unwrap();
    let id = import(&converted, store.clone()).await.unwrap();
    let refused = converted.upload(&slow, NOW as u64, &no_progress()).await;
    assert!(
        refused
            .unwrap_err()
            .to_string()
            .contains("already has backup")
    );
    assert_eq!(completed(&store).await, [id]);
}

#[tokio::test(start_paused = true)]
async fn later_import_into_another_store_gets_another_id() {
    let (converted, mut ids) = (converted(), Vec::new());
    for now in [NOW as u64, NOW as u64 + 60_000] {
        let store = Arc::new(MemoryBlobStore::default());
        let destination = Destination::check(store, "cluster", now).await.unwrap();
        ids.push(
            converted
                .upload(&destination, now, &no_progress())
                .await
                .unwrap(),
        );
    }
    assert!(ids[0] < ids[1], "{ids:?}");
}
