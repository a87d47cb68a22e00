//! The index of a partition in its backups.
#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

use crate::support;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use crate::support::*;
use skep_backup::*;
use skep_blob::testkit::{Fault, FaultyBlobStore, Op, Plan, RecordingBlobStore};
use skep_blob::{BlobErrorKind, BlobRef, MemoryBlobStore};

const HOUR: Duration = Duration::from_secs(3600);
/// Longer than a piece.
const LONG: usize = 5 << 20;

/// Writes a file; its content is what distinguishes it.
pub fn file(directory: &Path, name: &str, seed: u64, length: usize) -> IndexFile {
    let (path, content) = (directory.join(name), noise(seed, length));
    std::fs::write(&path, &content).unwrap();
    IndexFile::new(path, length as u64, &content)
}

pub fn with_index(backup: u64, partition: u32, files: Vec<IndexFile>) -> UploadRequest {
    UploadRequest {
        index: Some(Arc::new(IndexFiles::new(files))),
        base: Base::Newest,
        ..request(backup, partition, &content(pairs(1, 3)))
    }
}

async fn back_up_index(store: &BlobRef, request: &UploadRequest) -> UploadDraft {
    let options = options();
    let draft = upload_chunks(store, request, &options).await.unwrap();
    let published = publish(store, draft.clone(), &options, &request.cancel);
    assert_eq!(published.await.unwrap(), draft.manifest);
    let other = content(Pairs::new());
    let backup = request.identity.backup_id;
    let other = support::request(backup.number, 2, &other);
    back_up_one(store, &other).await.unwrap();
    let retry = RetryPolicy::never();
    complete_backup(store.as_ref(), backup, &retry)
        .await
        .unwrap();
    draft
}

/// The names and contents of the restored files.
pub async fn restored(
    store: &BlobRef,
    manifest: &PartitionManifest,
) -> Result<Vec<(String, Vec<u8>)>, RestoreError> {
    let directory = tempfile::tempdir().unwrap();
    let to = directory.path().join("index");
    let options = RestoreOptions {
        retry: RetryPolicy::never(),
        ..RestoreOptions::default()
    };
    let index = manifest.index.as_ref().unwrap();
    restore_index(store, PartitionId(1), index, &to, &options).await?;
    let files = std::fs::read_dir(to).unwrap().map(|file| {
        let file = file.unwrap();
        let name = file.file_name().into_string().unwrap();
        (name, std::fs::read(file.path()).unwrap())
    });
    let mut files: Vec<_> = files.collect();
    files.sort();
    Ok(files)
}

#[tokio::test]
async fn files_are_stored_once_and_kept_while_a_backup_has_them() {
    let memory = Arc::new(MemoryBlobStore::new());
    let store: BlobRef = memory.clone();
    let directory = tempfile::tempdir().unwrap();
    let place = directory.path();
    let old = file(place, "part-0", 1, LONG);
    let first = vec![
        old.clone(),
        file(place, "part-1", 2, 100),
        file(place, "manifest-1", 3, 50),
    ];
    let first = back_up_index(&store, &with_index(1, 1, first)).await;
    assert!(first.stats.index_bytes_uploaded > LONG as u64);

    // What the last backup has is not even read.
    std::fs::remove_file(place.join("part-0")).unwrap();
    let second = vec![
        old,
        file(place, "part-2", 4, 200),
        file(place, "manifest-2", 5, 50),
    ];
    let second = back_up_index(&store, &with_index(2, 1, second)).await;
    assert!(
        second.stats.index_bytes_uploaded < 1_000,
        "{:?}",
        second.stats
    );

    let retry = RetryPolicy::never();
    delete_backup(store.as_ref(), BackupId::new(1), &retry)
        .await
        .unwrap();
    let mut deleted = 0;
    for run in 0..3 {
        memory.advance(10 * HOUR);
        let options = CollectOptions {
            holder: run.to_string(),
            grace: 9 * HOUR,
            retry,
            cancel: Cancel::new(),
        };
        deleted += collect(store.as_ref(), &options).await.unwrap().deleted;
    }
    assert_eq!(deleted, 2, "what only the first backup had");
    assert!(verify(&store, 2).await.unwrap().is_sound());
    let expected = [
        ("manifest-2".to_owned(), noise(5, 50)),
        ("part-0".to_owned(), noise(1, LONG)),
        ("part-2".to_owned(), noise(4, 200)),
    ];
    assert!(restored(&store, &second.manifest).await.unwrap() == expected);
}

#[tokio::test]
async fn damage_to_the_index_is_found_and_mended_by_the_next_backup() {
    let store: BlobRef = Arc::new(MemoryBlobStore::new());
    let directory = tempfile::tempdir().unwrap();
    let files = vec![file(directory.path(), "part-0", 1, 100)];
    let first = back_up_index(&store, &with_index(1, 1, files.clone())).await;
    let piece = &first.manifest.index.as_ref().unwrap().chunks[0];
    let hash = piece.info.hash.to_string();
    let path = format!("chunks/{}/{hash}.index", &hash[..2]);
    let mut bytes = store.get(&path).await.unwrap().to_vec();
    *bytes.last_mut().unwrap() ^= 1;
    store.put(&path, bytes.into()).await.unwrap();

    let damages = verify(&store, 1).await.unwrap().damages;
    assert_eq!(damages.len(), 1);
    assert_eq!(damages[0].path, path);
    let damaged = restored(&store, &first.manifest).await;
    assert!(matches!(damaged, Err(RestoreError::ChunkDamaged { .. })));
    let (backup, retry) = (BackupId::new(1), RetryPolicy::never());
    let repair = async || {
        repair_backup(&store, backup, &damages, "a", &retry)
            .await
            .unwrap()
    };
    assert_eq!(repair().await.left, damages);

    condemn_damaged(store.as_ref(), &damages, &retry)
        .await
        .unwrap();
    back_up_index(&store, &with_index(2, 1, files)).await;
    assert_eq!(repair().await.mended.len(), 1);
    assert!(verify(&store, 1).await.unwrap().is_sound());
}

/// Why an upload fails for its index.
async fn failure(store: &BlobRef, request: &UploadRequest) -> String {
    match upload_chunks(store, request, &options()).await {
        Err(BackupError::Index { detail }) => detail,
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn a_backup_fails_if_its_index_cannot_be_read() {
    let store: BlobRef = Arc::new(MemoryBlobStore::new());
    let directory = tempfile::tempdir().unwrap();
    let files = vec![file(directory.path(), "part-0", 1, 100)];
    std::fs::remove_file(directory.path().join("part-0")).unwrap();
    let reason = failure(&store, &with_index(1, 1, files)).await;
    assert!(reason.contains("part-0"), "{reason}");
}

#[tokio::test]
async fn names_in_a_manifest_cannot_lead_out_of_the_directory() {
    let store: BlobRef = Arc::new(MemoryBlobStore::new());
    let directory = tempfile::tempdir().unwrap();
    let files = vec![file(directory.path(), "part-0", 1, 100)];
    let mut manifest = back_up_index(&store, &with_index(1, 1, files))
        .await
        .manifest;
    for name in ["../part-0", "/tmp/part-0", "..", ""] {
        let index = manifest.index.as_mut().unwrap();
        name.clone_into(&mut index.files[0].name);
        let refused = restored(&store, &manifest).await;
        assert!(matches!(refused, Err(RestoreError::Sink { .. })), "{name}");
    }
}

#[tokio::test]
async fn a_backup_fails_if_store_and_replica_have_lost_its_index() {
    let store: BlobRef = Arc::new(MemoryBlobStore::new());
    let directory = tempfile::tempdir().unwrap();
    let files = vec![file(directory.path(), "part-0", 1, 100)];
    let first = back_up_index(&store, &with_index(1, 1, files.clone())).await;
    let hash = first.manifest.index.unwrap().chunks[0]
        .info
        .hash
        .to_string();
    let path = format!("chunks/{}/{hash}.index", &hash[..2]);
    store.delete(&[path]).await.unwrap();
    // The replica has lost it as well.
    std::fs::remove_file(directory.path().join("part-0")).unwrap();
    let reason = failure(&store, &with_index(2, 1, files)).await;
    assert!(reason.contains("part-0"), "{reason}");
}

/// Release 0.1.0 reads the manifest without the fields that it does not know.
#[tokio::test]
async fn restores_by_any_release_have_the_same_incarnation() {
    let store: BlobRef = Arc::new(MemoryBlobStore::new());
    let directory = tempfile::tempdir().unwrap();
    let files = vec![file(directory.path(), "part-0", 1, 100)];
    back_up_index(&store, &with_index(1, 1, files)).await;
    let found = find(&store, 1).await.unwrap();
    let mut older = found.cluster.clone();
    assert!(older.partitions[0].index_bytes.is_some());
    for partition in &mut older.partitions {
        (partition.new_bytes, partition.index_bytes) = (None, None);
    }
    let body = serde_json::to_string(&older).unwrap();
    let (length, checksum) = (body.len(), blake3::hash(body.as_bytes()));
    let document = format!(
        r#"{{"format":"skep-cluster-manifest","version":1,"length":{length},"checksum":"{checksum}","body":{body}}}"#
    );
    let of_older = blake3::hash(format!("{document}\n").as_bytes());
    assert_eq!(found.checksum, of_older.to_string());
}

/// Backups 1 and 2, which share one chunk of the state and one of the index.
struct Shared {
    store: BlobRef,
    manifests: [PartitionManifest; 1],
    state: String,
    index: String,
    files: Vec<IndexFile>,
    _directory: tempfile::TempDir,
}

const SOUND: (bool, bool) = (true, false);
const INDEX_DAMAGED: (bool, bool) = (true, true);
const DAMAGED: (bool, bool) = (false, false);

impl Shared {
    async fn new() -> Self {
        let store: BlobRef = Arc::new(MemoryBlobStore::new());
        let directory = tempfile::tempdir().unwrap();
        let files = vec![file(directory.path(), "part-0", 1, 100)];
        back_up_index(&store, &with_index(1, 1, files.clone())).await;
        let second = back_up_index(&store, &with_index(2, 1, files.clone())).await;
        let path = |chunk: &StoredChunk| {
            let hash = chunk.info.hash.to_string();
            format!("chunks/{}/{hash}", &hash[..2])
        };
        Self {
            store,
            state: path(&second.manifest.chunks[0]),
            index: path(&second.manifest.index.as_ref().unwrap().chunks[0]) + ".index",
            manifests: [second.manifest],
            files,
            _directory: directory,
        }
    }

    async fn assert_recorded(&self, expected: (bool, bool)) {
        for backup in 1..=2 {
            let record = status(&self.store, backup, 0).await.verified.unwrap();
            assert_eq!((record.sound, record.index_damaged), expected, "{backup}");
        }
    }
}

#[tokio::test]
async fn shared_damage_is_recorded_for_all_and_cleared_by_repair() {
    let harms: [fn(&mut Vec<u8>); 4] = [
        |bytes| *bytes.last_mut().unwrap() ^= 1,
        |bytes| bytes.truncate(50),
        |bytes| bytes.resize(1 << 20, 0),
        Vec::clear,
    ];
    let retry = &RetryPolicy::never();
    for (harm, of_index) in harms.iter().flat_map(|harm| [(harm, true), (harm, false)]) {
        let shared = Shared::new().await;
        let store = &shared.store;
        let (path, expected) = match of_index {
            true => (&shared.index, INDEX_DAMAGED),
            false => (&shared.state, DAMAGED),
        };
        let mut bytes = store.get(path).await.unwrap().to_vec();
        harm(&mut bytes);
        match bytes.is_empty() {
            true => store.delete(std::slice::from_ref(path)).await.unwrap(),
            false => store.put(path, bytes.into()).await.unwrap(),
        }

        let recording = RecordingBlobStore::new(store.clone());
        let checked = verify_state(&recording, &shared.manifests, retry).await;
        let restored = restore(store, &shared.manifests[0]).await.map(drop);
        assert_eq!(checked.is_ok(), of_index);
        assert_eq!(format!("{checked:?}"), format!("{restored:?}"));
        for call in recording.take_calls() {
            assert_eq!((call.op, &call.path), (Op::Get, &shared.state));
        }

        let damages = verify(store, 2).await.unwrap().damages;
        condemn_damaged(&**store, &damages, retry).await.unwrap();
        let affected = record_shared_damage(&**store, &damages, 9, retry).await;
        shared.assert_recorded(expected).await;
        assert_eq!(recheck_damaged(store, 8, retry).await.unwrap().len(), 2);
        shared.assert_recorded(expected).await;

        back_up_index(store, &with_index(3, 1, shared.files.clone())).await;
        assert!(verify(store, 3).await.unwrap().is_sound());
        for (backup, damages) in affected.unwrap() {
            let repaired = repair_backup(store, backup, &damages, "a", retry).await;
            assert_eq!(repaired.unwrap().left, []);
        }
        assert_eq!(recheck_damaged(store, 7, retry).await.unwrap(), []);
        shared.assert_recorded(SOUND).await;
    }
}

#[tokio::test]
async fn index_damage_and_slow_clocks_do_not_hide_state_damage() {
    let shared = Shared::new().await;
    let (store, retry) = (&*shared.store, &RetryPolicy::never());
    let sound = record_finding(
        store,
        BackupId::new(1),
        Finding::Complete(&[]),
        1 << 41,
        retry,
    );
    sound.await.unwrap();
    let mut scrubbed = ReadBack::default();
    scrubbed.note(&(0..PARTS).collect(), 1 << 40);
    scrubbed.save(store, retry).await.unwrap();
    let both = [shared.state.clone(), shared.index.clone()];
    store.delete(&both).await.unwrap();
    let damages = verify(&shared.store, 2).await.unwrap().damages;
    assert!(!damages[0].of_index && damages[1].of_index);
    for damage in damages.chunks(1) {
        record_shared_damage(store, damage, 5, retry).await.unwrap();
        shared.assert_recorded(DAMAGED).await;
    }
    let second = status(&shared.store, 2, 0).await;
    assert_eq!(scrubbed.verification(&second, HOUR), None);
}

#[tokio::test]
async fn an_error_of_the_store_is_no_damage_of_the_index() {
    let shared = Shared::new().await;
    for (kind, is_damage) in [
        (BlobErrorKind::Archived, true),
        (BlobErrorKind::Damaged, true),
        (BlobErrorKind::Other, false),
        (BlobErrorKind::Unreachable, false),
    ] {
        let plan = Plan::From(0, Fault::Refuse(kind));
        let store: BlobRef = Arc::new(FaultyBlobStore::new(shared.store.clone(), plan));
        let error = restored(&store, &shared.manifests[0]).await.unwrap_err();
        let found = matches!(error, RestoreError::ChunkDamaged { .. });
        assert_eq!(found, is_damage, "{error}");
    }
}

#[tokio::test]
async fn pending_segment_is_taken_from_any_backup_or_reported() {
    let store: BlobRef = Arc::new(MemoryBlobStore::new());
    let directory = tempfile::tempdir().unwrap();
    let files = vec![
        file(directory.path(), "part-0", 2, 9),
        file(directory.path(), "part-1-abc", 1, LONG),
    ];
    back_up_index(&store, &with_index(1, 1, files)).await;
    back_up_index(&store, &with_index(2, 1, Vec::new())).await;
    let lacking = |backup, name: &str| UploadRequest {
        index: Some(Arc::new(
            IndexFiles::default().with_pending(vec![name.to_owned()]),
        )),
        ..with_index(backup, 1, Vec::new())
    };
    let third = back_up_index(&store, &lacking(3, "part-7-abc")).await;
    assert!(
        restored(&store, &third.manifest).await.unwrap()
            == [("part-7-abc".to_owned(), noise(1, LONG))]
    );
    let reason = failure(&store, &lacking(4, "part-1-def")).await;
    assert!(reason.contains("part-1-def"), "{reason}");
}
