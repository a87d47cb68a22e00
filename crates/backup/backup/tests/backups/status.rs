//! Status, lists and the checks of a restore, based on the store alone.
#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

use std::sync::Arc;

use crate::support::*;
use skep_backup::*;
use skep_blob::testkit::{Fault, FaultyBlobStore, Plan, RecordingBlobStore};
use skep_blob::{BlobErrorKind, BlobRef, BlobStore, MemoryBlobStore};

fn store() -> BlobRef {
    Arc::new(MemoryBlobStore::new())
}

fn never() -> RetryPolicy {
    RetryPolicy::never()
}

async fn start_only(store: &BlobRef, backup: u64, partition: u32) {
    upload_chunks(
        store,
        &request(backup, partition, &content(Pairs::new())),
        &options(),
    )
    .await
    .unwrap();
}

async fn complete_part(store: &BlobRef, backup: u64, partition: u32) {
    back_up_one(store, &request(backup, partition, &content(Pairs::new())))
        .await
        .unwrap();
}

async fn fail(store: &BlobRef, backup: u64, partition: u32) {
    mark_failed(
        store.as_ref(),
        &identity(backup, partition),
        "disk on fire",
        1_500,
        &never(),
    )
    .await
    .unwrap();
}

#[tokio::test]
async fn states_are_aggregated_over_partitions() {
    use BackupState::{Completed, DoesNotExist, Failed, InProgress, Incomplete};
    for (one, two, expected) in [
        (DoesNotExist, DoesNotExist, DoesNotExist),
        (InProgress, InProgress, InProgress),
        (InProgress, DoesNotExist, Incomplete),
        (Completed, DoesNotExist, Incomplete),
        (Completed, InProgress, InProgress),
        (Completed, Completed, Completed),
        (Failed, InProgress, Failed),
        (Failed, DoesNotExist, Failed),
        (Failed, Completed, Failed),
    ] {
        let store = store();
        for (partition, state) in [(1, one), (2, two)] {
            match state {
                InProgress => start_only(&store, 1, partition).await,
                Completed => complete_part(&store, 1, partition).await,
                Failed => fail(&store, 1, partition).await,
                DoesNotExist | Incomplete => {}
            }
        }
        let found = status(&store, 1, 2_000).await;
        assert_eq!(found.state, expected, "{one:?} and {two:?}");
        assert_eq!(
            found.details.iter().map(|d| d.state).collect::<Vec<_>>(),
            [one, two]
        );
        let reason = (expected == Failed)
            .then(|| "Backup on partition 1 failed due to disk on fire. ".to_owned());
        assert_eq!(found.failure_reason, reason);
    }
}

#[tokio::test]
async fn only_a_completed_partition_shows_position_and_broker() {
    let store = store();
    complete_part(&store, 1, 1).await;
    fail(&store, 1, 2).await;
    let details = status(&store, 1, 2_000).await.details;
    assert_eq!(details[0].checkpoint_position, Some(101));
    assert_eq!(details[0].snapshot_id.as_deref(), Some("5-1-99-98"));
    assert_eq!(
        (details[0].broker_id, details[0].broker_version.as_deref()),
        (Some(0), Some("0.1.0"))
    );
    assert_eq!(
        (details[1].checkpoint_position, details[1].broker_id),
        (None, None)
    );
    assert_eq!(details[1].last_updated_at_ms, Some(1_500));
}

#[tokio::test]
async fn new_attempt_replaces_a_failure_and_completion_is_final() {
    let store = store();
    fail(&store, 1, 1).await;
    start_only(&store, 1, 1).await;
    assert_eq!(
        status(&store, 1, 2_000).await.details[0].state,
        BackupState::InProgress
    );
    complete_part(&store, 1, 1).await;
    fail(&store, 1, 1).await;
    assert_eq!(
        status(&store, 1, 2_000).await.details[0].state,
        BackupState::Completed
    );
}

#[tokio::test]
async fn more_than_a_thousand_objects_are_listed_in_order_of_ids() {
    let store = store();
    for id in (1..=600).rev() {
        fail(&store, id, 1).await;
        fail(&store, id, 2).await;
    }
    let found = list_backups(store.as_ref(), 2, 2_000, &never())
        .await
        .unwrap();
    let ids: Vec<u64> = found.iter().map(|status| status.backup_id.number).collect();
    assert_eq!(ids, (1..=600).collect::<Vec<_>>());
}

#[tokio::test]
async fn backups_without_a_cluster_manifest_are_read_only_once() {
    let store = store();
    for id in 1..=64 {
        back_up(&store, id, &[content(Pairs::new()), content(Pairs::new())])
            .await
            .unwrap();
        store
            .delete(&[format!("backups/{id:020}/manifest.json")])
            .await
            .unwrap();
    }
    let pages = skep_blob::list_sorted(&*store, "catalogue", 10)
        .await
        .unwrap();
    let pages: Vec<String> = pages.into_iter().map(|page| page.path).collect();
    store.delete(&pages).await.unwrap();
    let first = list_backups(&*store, 3, 2_000, &never()).await.unwrap();
    let counted = skep_blob::testkit::RecordingBlobStore::new(store);
    assert_eq!(
        list_backups(&counted, 3, 2_000, &never()).await.unwrap(),
        first
    );
    assert_eq!(counted.take_calls().len(), 3);
}

#[tokio::test]
async fn damaged_manifest_fails_its_backup_and_hides_no_other() {
    let store = store();
    back_up(&store, 1, &[content(Pairs::new()), content(Pairs::new())])
        .await
        .unwrap();
    back_up(&store, 2, &[content(Pairs::new()), content(Pairs::new())])
        .await
        .unwrap();
    store
        .put(&format!("backups/{:020}/manifest.json", 1), "{}".into())
        .await
        .unwrap();
    let e = read_status(store.as_ref(), BackupId::new(1), 2, 2_000, &never())
        .await
        .unwrap_err();
    assert!(matches!(e, BackupError::Damaged { .. }));
    let found = list_backups(store.as_ref(), 2, 2_000, &never())
        .await
        .unwrap();
    let states: Vec<_> = found.iter().map(|status| status.state).collect();
    assert_eq!(states, [BackupState::Failed, BackupState::Completed]);
}

#[tokio::test]
async fn a_manifest_in_an_archive_does_not_hide_other_backups() {
    let archive = Arc::new(FaultyBlobStore::new(store(), Plan::None));
    let store: BlobRef = archive.clone();
    for id in [1, 2] {
        let parts = [content(Pairs::new()), content(Pairs::new())];
        back_up(&store, id, &parts).await.unwrap();
    }
    let manifest = format!("backups/{:020}/manifest.json", 1);
    let refused = Fault::Refuse(BlobErrorKind::Archived);
    archive.set_plan(Plan::ReadsOf(manifest, refused));
    store
        .delete(&["catalogue/newest.json".to_owned()])
        .await
        .unwrap();
    let listed = list_backups(store.as_ref(), 2, 2_000, &never()).await;
    let states = listed.unwrap().into_iter().map(|status| status.state);
    let expected = [BackupState::Failed, BackupState::Completed];
    assert!(states.eq(expected));
}

#[tokio::test]
async fn every_reason_not_to_restore_has_its_own_error() {
    let store = store();
    let code = |result: Result<RestorableBackup, RestoreError>| {
        result.map_or_else(|e| e.exit_code(), |_| 0)
    };
    assert_eq!(code(find(&store, 1).await), 10, "unknown");
    complete_part(&store, 2, 2).await;
    let e = find(&store, 2).await.unwrap_err();
    assert_eq!(e.exit_code(), 11, "incomplete");
    assert!(e.to_string().contains("[1]"), "{e}");
    complete_part(&store, 7, 1).await;
    let e = find(&store, 7).await.unwrap_err();
    assert_eq!(
        e.exit_code(),
        11,
        "incomplete, though all that is there is complete"
    );
    assert!(e.to_string().contains("[2]"), "{e}");
    complete_part(&store, 3, 1).await;
    start_only(&store, 3, 2).await;
    assert_eq!(code(find(&store, 3).await), 12, "in progress");
    fail(&store, 4, 1).await;
    assert_eq!(code(find(&store, 4).await), 13, "failed");
    back_up(&store, 5, &[content(Pairs::new()), content(Pairs::new())])
        .await
        .unwrap();
    let retry = never();
    let with = |count, version| {
        find_restorable(
            store.as_ref(),
            BackupId::new(5),
            count,
            version,
            2_000,
            &retry,
        )
    };
    let e = with(1, 1).await.unwrap_err();
    assert_eq!(e.exit_code(), 14);
    assert!(
        e.to_string()
            .contains("Expected backup to have 1 partitions, but has 2"),
        "{e}"
    );
    assert_eq!(code(with(2, 0).await), 15, "state version");
    assert_eq!(code(with(2, 1).await), 0);
    assert_eq!(
        code(with(3, 1).await),
        0,
        "a cluster may have more partitions"
    );
    store
        .put(
            &format!("backups/{:020}/partition-00001.json", 5),
            "{}".into(),
        )
        .await
        .unwrap();
    assert_eq!(code(find(&store, 5).await), 20, "damaged manifest");
    store
        .delete(&[format!("backups/{:020}/partition-00001.json", 5)])
        .await
        .unwrap();
    assert_eq!(code(find(&store, 5).await), 20, "missing manifest");
}

/// Otherwise retention would delete it after a restore into more partitions.
#[tokio::test]
async fn backup_stays_whole_when_its_cluster_gets_more_partitions() {
    let (store, retry) = (store(), never());
    let nothing = || content(Pairs::new());
    back_up(&store, 1, &[nothing(), nothing()]).await.unwrap();
    // Its last uploader has died before it wrote the cluster's manifest.
    complete_part(&store, 2, 1).await;
    complete_part(&store, 2, 2).await;
    // The second list may come from the catalogue.
    for _ in 0..2 {
        let all = list_backups(store.as_ref(), 3, 2_000, &retry).await;
        for status in all.unwrap() {
            let id = status.backup_id;
            let shown = (status.state, status.details.len());
            assert_eq!(shown, (BackupState::Completed, 2), "{id}");
            let one = read_status(store.as_ref(), id, 3, 2_000, &retry).await;
            assert_eq!(one.unwrap().state, BackupState::Completed, "{id}");
        }
    }
}

/// The number of partitions may not be known to whoever lists the backups.
#[tokio::test]
async fn backup_whose_last_partitions_have_not_begun_is_incomplete() {
    let (store, retry) = (store(), never());
    complete_part(&store, 1, 1).await;
    for _ in 0..2 {
        let all = list_backups(store.as_ref(), 0, 2_000, &retry).await;
        assert_eq!(all.unwrap()[0].state, BackupState::Incomplete);
    }
}

#[tokio::test]
async fn backup_lacking_only_its_cluster_manifest_can_be_restored() {
    let store = store();
    complete_part(&store, 1, 1).await;
    complete_part(&store, 1, 2).await;
    let found = find(&store, 1).await.unwrap();
    assert_eq!(found.partitions.len(), 2);
    let again = find(&store, 1).await.unwrap();
    assert_eq!(found.checksum, again.checksum);
}

#[tokio::test]
async fn backup_lacking_only_its_cluster_manifest_can_be_verified() {
    let store = store();
    complete_part(&store, 1, 1).await;
    let once = never();
    let verify = || verify_backup(&store, BackupId::new(1), Sample::ALL, &Silent, 1, &once);
    let e = verify().await.unwrap_err();
    assert!(matches!(e, BackupError::NotFound { .. }), "{e}");
    complete_part(&store, 1, 2).await;
    let status = read_status(store.as_ref(), BackupId::new(1), 2, 2_000, &never()).await;
    assert_eq!(status.unwrap().state, BackupState::Completed);
    let report = verify().await.unwrap();
    assert!(report.is_sound() && report.partitions == 2, "{report:?}");
}

#[tokio::test]
async fn partitions_of_different_clusters_do_not_make_a_backup() {
    let store = store();
    complete_part(&store, 1, 1).await;
    let mut stranger = request(1, 2, &content(Pairs::new()));
    stranger.identity.cluster_id = "other".into();
    back_up_one(&store, &stranger).await.unwrap();
    let e = complete_backup(store.as_ref(), BackupId::new(1), &never())
        .await
        .unwrap_err();
    assert!(matches!(e, BackupError::Inconsistent { .. }), "{e}");
}

/// The number of calls for a list of this many completed backups, which must contain all of them,
/// and for a list of one.
async fn calls_of_lists(backups: u64) -> [usize; 2] {
    let store = Arc::new(RecordingBlobStore::new(store()));
    let blobs: BlobRef = store.clone();
    let listed = async |prefix: &str| {
        let retry = never();
        let list = BackupStatus::list(prefix, &*store, 1, 2_000, &retry);
        list.await.unwrap().0
    };
    for id in 1..=backups {
        complete_one(&blobs, id).await;
    }
    store.take_calls();
    let all = listed("").await;
    let calls = store.take_calls().len();
    assert_eq!(all.len() as u64, backups);
    for (id, status) in (1..).zip(&all) {
        let read = read_status(&*store, BackupId::new(id), 1, 2_000, &never()).await;
        assert_eq!(*status, read.unwrap());
    }
    store.take_calls();
    let some = listed("20").await;
    assert!(
        some.iter()
            .all(|one| one.backup_id.to_string().starts_with("20"))
    );
    [calls, store.take_calls().len()]
}

async fn complete_one(store: &BlobRef, id: u64) {
    let mut request = request(id, 1, &content(Pairs::new()));
    request.identity.partition_count = 1;
    back_up_one(store, &request).await.unwrap();
    let completed = complete_backup(store.as_ref(), BackupId::new(id), &never()).await;
    assert!(completed.unwrap().is_some());
}

#[tokio::test]
async fn ten_times_the_backups_take_hardly_more_calls_to_list() {
    let [few, few_of_one] = calls_of_lists(200).await;
    let [many, many_of_one] = calls_of_lists(2_000).await;
    // A listing returns a thousand objects per page; there are three for each backup, and the
    // catalogue.
    let most = few + 6 + 30;
    assert!(many <= most, "{few} and {many}");
    assert!(many_of_one <= most, "{few_of_one} and {many_of_one}");
}

#[tokio::test]
async fn backups_that_have_failed_are_listed_without_reading_them() {
    let store = Arc::new(RecordingBlobStore::new(store()));
    let blobs: BlobRef = store.clone();
    for id in 1..=60 {
        start_only(&blobs, id, 1).await;
        fail(&blobs, id, 1).await;
        list_as_failed(&*store, BackupId::new(id), 1_500).await;
    }
    store.take_calls();
    let listed = list_backups(&*store, 1, 2_000, &never()).await.unwrap();
    let calls = store.take_calls().len();
    assert!(calls < 10, "{calls}");
    assert_eq!(listed.len(), 60);
    for status in listed {
        let read = read_status(&*store, status.backup_id, 1, 2_000, &never()).await;
        assert_eq!(status, read.unwrap());
        assert!(status.failure_reason.unwrap().contains("disk on fire"));
    }
}

#[tokio::test]
async fn missing_or_stale_catalogue_entries_are_read_again() {
    let memory = Arc::new(MemoryBlobStore::new());
    let store = Arc::new(RecordingBlobStore::new(memory.clone()));
    let blobs: BlobRef = store.clone();
    for id in 1..=100 {
        complete_one(&blobs, id).await;
    }
    // The store as an earlier version leaves it.
    let catalogue = memory
        .paths()
        .into_iter()
        .filter(|path| path.starts_with("catalogue/"));
    store.delete(&catalogue.collect::<Vec<_>>()).await.unwrap();
    let listed = async || {
        store.take_calls();
        let all = list_backups(&*store, 1, 2_000, &never()).await.unwrap();
        (all, store.take_calls().len())
    };
    let (first, calls) = listed().await;
    assert!(first.len() == 100 && calls > 100, "{calls}");
    let (second, calls) = listed().await;
    assert!(second == first && calls < 10, "{calls}");

    // The id is used again by a restored cluster.
    delete_backup(&*store, BackupId::new(7), &never())
        .await
        .unwrap();
    let marker = format!("backups/{:020}/deleted.json", 7);
    store.delete(&[marker]).await.unwrap();
    memory.advance(std::time::Duration::from_secs(60));
    let mut request = request(7, 1, &content(Pairs::new()));
    request.identity.partition_count = 1;
    request.identity.checkpoint_position = 4711;
    back_up_one(&blobs, &request).await.unwrap();
    complete_backup(&*store, BackupId::new(7), &never())
        .await
        .unwrap();
    let (third, _) = listed().await;
    assert_eq!(third[6].details[0].checkpoint_position, Some(4711));
}

#[tokio::test]
async fn history_of_300_backups_takes_four_round_trips() {
    use skep_backup::history::{Recorded, refresh_caches};
    use skep_blob::testkit::{Fault, FaultyBlobStore, Plan};

    let (store, trip) = (store(), std::time::Duration::from_millis(500));
    for id in 1..=300 {
        complete_one(&store, id).await;
    }
    // As after concurrent updates.
    store
        .delete(&["catalogue/newest.json".to_owned()])
        .await
        .unwrap();
    refresh_caches(&*store, 2_000, &never()).await.unwrap();
    tokio::time::pause();
    let slow = FaultyBlobStore::new(store, Plan::From(0, Fault::Slow(trip)));
    let read = tokio::time::timeout(trip * 9 / 2, Recorded::read(&slow, 2_000, &never())).await;
    assert_eq!(read.unwrap().unwrap().backups.len(), 300);
    assert!(slow.calls() < 16, "{}", slow.calls());
}
