//! Reading back a store part by part.
#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use crate::support::*;
use skep_backup::*;
use skep_blob::testkit::{Op, RecordingBlobStore};
use skep_blob::{BlobRef, BlobStore, MemoryBlobStore};

const HOUR_MS: u64 = 3_600_000;

fn all_parts() -> BTreeSet<usize> {
    (0..PARTS).collect()
}

async fn read(store: &BlobRef, backups: &[u64], parts: &BTreeSet<usize>) -> PartsRead {
    let backups: Vec<BackupId> = backups.iter().copied().map(BackupId::new).collect();
    let retry = RetryPolicy::never();
    let read = read_parts(store, &backups, parts, u64::MAX, &retry);
    read.await.unwrap()
}

/// Three backups with much in common.
async fn three(store: &BlobRef) {
    for backup in 1..=3 {
        let mut changed = pairs(1, 300);
        changed.insert(key(7), noise(backup, 500));
        let parts = [content(changed), content(pairs(2, 60))];
        back_up(store, backup, &parts).await.unwrap();
    }
}

fn chunks(memory: &MemoryBlobStore) -> Vec<String> {
    let mut paths = memory.paths();
    paths.retain(|path| path.starts_with("chunks/"));
    paths
}

#[tokio::test]
async fn each_object_is_read_once_for_all_backups() {
    let memory = Arc::new(MemoryBlobStore::new());
    let recording = Arc::new(RecordingBlobStore::new(memory.clone()));
    let store: BlobRef = recording.clone();
    three(&store).await;
    recording.take_calls();
    let found = read(&store, &[1, 2, 3], &all_parts()).await;
    assert!(found.damages.is_empty() && found.unreadable.is_empty());
    let calls = recording.take_calls();
    let reads = calls
        .iter()
        .filter(|call| call.op == Op::Get && call.path.starts_with("chunks/"));
    let reads: Vec<&String> = reads.map(|call| &call.path).collect();
    assert_eq!(reads.len(), chunks(&memory).len());
}

#[tokio::test]
async fn damage_is_found_in_its_part_for_each_backup_with_it() {
    let memory = Arc::new(MemoryBlobStore::new());
    let store: BlobRef = memory.clone();
    three(&store).await;
    let mut expected = BTreeSet::new();
    for backup in 1..=3 {
        let sound = verify(&store, backup).await.unwrap();
        assert!(sound.is_sound());
    }
    for path in chunks(&memory).iter().step_by(3) {
        memory.delete(std::slice::from_ref(path)).await.unwrap();
        expected.insert(path.clone());
    }
    let mut found = BTreeSet::new();
    let (one, other): (BTreeSet<usize>, BTreeSet<usize>) =
        all_parts().into_iter().partition(|part| part % 2 == 0);
    for parts in [one, other] {
        let read = read(&store, &[1, 2, 3], &parts).await;
        for (backup, damages) in read.damages {
            // A verification of the whole backup says the same.
            let verified = verify(&store, backup.number).await.unwrap().damages;
            assert!(damages.iter().all(|damage| verified.contains(damage)));
            found.extend(damages.into_iter().map(|damage| damage.path));
        }
    }
    assert_eq!(found, expected);
}

#[tokio::test]
async fn a_deleted_backup_is_not_damaged() {
    let memory = Arc::new(MemoryBlobStore::new());
    let store: BlobRef = memory.clone();
    three(&store).await;
    delete_backup(&*store, BackupId::new(2), &RetryPolicy::never())
        .await
        .unwrap();
    let found = read(&store, &[1, 2, 3, 4], &all_parts()).await;
    assert!(found.damages.is_empty() && found.unreadable.is_empty());
}

#[tokio::test]
async fn an_unreadable_manifest_is_named_with_its_backup() {
    let memory = Arc::new(MemoryBlobStore::new());
    let store: BlobRef = memory.clone();
    three(&store).await;
    let path = "backups/00000000000000000002/partition-00001.json";
    memory.put(path, "{}".into()).await.unwrap();
    let found = read(&store, &[1, 2, 3], &all_parts()).await;
    let unreadable: Vec<u64> = found.unreadable.keys().map(|id| id.number).collect();
    assert_eq!(unreadable, [2]);
}

#[tokio::test]
async fn a_backup_is_verified_once_all_parts_were_read() {
    let store: BlobRef = Arc::new(MemoryBlobStore::new());
    let (period, retry) = (Duration::from_secs(3600), RetryPolicy::never());
    back_up(&store, 1, &[content(pairs(1, 60)), content(pairs(2, 60))])
        .await
        .unwrap();
    let mut known = ReadBack::load(&*store, &retry).await.unwrap();
    assert_eq!(known.since_ms(), 0);
    let mut at_ms = HOUR_MS;
    while known.since_ms() == 0 {
        assert_eq!(
            known.verification(&status(&store, 1, at_ms).await, period),
            None
        );
        let parts = known.next(HOUR_MS, 100);
        assert!(read(&store, &[1], &parts).await.damages.is_empty());
        known.note(&parts, at_ms);
        known.save(&*store, &retry).await.unwrap();
        known = ReadBack::load(&*store, &retry).await.unwrap();
        at_ms += 1000;
    }
    assert_eq!(at_ms, HOUR_MS + 3000, "three visits of at most 100 parts");
    let verification = known
        .verification(&status(&store, 1, at_ms).await, period)
        .unwrap();
    assert_eq!((verification.at_ms, verification.sound), (HOUR_MS, true));
    record_verification(&*store, BackupId::new(1), verification, &retry)
        .await
        .unwrap();
    assert_eq!(
        known.verification(&status(&store, 1, at_ms).await, period),
        None
    );
    assert!(known.next(HOUR_MS, PARTS).is_empty());
}

#[tokio::test]
async fn what_backups_share_counts_once() {
    let memory = Arc::new(MemoryBlobStore::new());
    let store: BlobRef = memory.clone();
    three(&store).await;
    let listed = list_backups(&*store, 2, 2_000, &RetryPolicy::never())
        .await
        .unwrap();
    let mut stored = 0;
    for path in chunks(&memory) {
        stored += memory.head(&path).await.unwrap().size;
    }
    assert_eq!(stored_bytes(&listed), stored);
}

#[tokio::test]
async fn format_1_of_what_was_read_is_still_the_same() {
    let golden =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../testdata/golden/read-back-v1.json");
    let (memory, retry) = (MemoryBlobStore::new(), RetryPolicy::never());
    let mut known = ReadBack::default();
    for part in 0..PARTS {
        known.note(&BTreeSet::from([part]), 1000 + part as u64);
    }
    known.save(&memory, &retry).await.unwrap();
    let written = memory.get("read-back.json").await.unwrap();
    if std::env::var_os("UPDATE_GOLDEN").is_some() && !golden.exists() {
        std::fs::write(&golden, &written).unwrap();
    }
    assert_eq!(written.as_ref(), std::fs::read(&golden).unwrap());
    assert_eq!(ReadBack::load(&memory, &retry).await.unwrap(), known);
}
