//! A backup in format version 1 can still be read, and is still written in the same way.
//!
//! The files in `testdata/golden/backup-v1` (from before the checkpoint time was added),
//! `backup-v1-clock` and `backup-v1-patched` are never changed; a new version gets its own
//! directory.
#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

use crate::support;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::support::*;
use skep_backup::*;
use skep_blob::testkit::{Op, RecordingBlobStore};
use skep_blob::{BlobRef, BlobStore, MemoryBlobStore};

fn golden(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../../../testdata/golden")
        .join(name)
}

fn parts() -> [Arc<MapContent>; 2] {
    let text = |n: u64| format!("{{\"orderId\":{n},\"state\":\"waiting\"}}").into_bytes();
    [
        content((0..40).map(|n| (key(n), text(n))).collect()),
        content(Pairs::from([(vec![], vec![]), (vec![1], vec![2])])),
    ]
}

/// Writes the files once, if they do not exist yet.
async fn write_golden(name: &str, memory: &MemoryBlobStore) {
    if std::env::var_os("UPDATE_GOLDEN").is_none() || golden(name).exists() {
        return;
    }
    for path in memory.paths() {
        let file = golden(name).join(&path);
        std::fs::create_dir_all(file.parent().unwrap()).unwrap();
        std::fs::write(file, memory.get(&path).await.unwrap()).unwrap();
    }
}

/// All objects below the directory, by path.
fn read_all(name: &str) -> Vec<(String, Vec<u8>)> {
    let (mut pending, mut found) = (vec![golden(name)], Vec::new());
    while let Some(dir) = pending.pop() {
        for entry in std::fs::read_dir(dir).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                pending.push(path);
            } else {
                let name = path
                    .strip_prefix(golden(name))
                    .unwrap()
                    .to_str()
                    .unwrap()
                    .to_owned();
                found.push((name, std::fs::read(path).unwrap()));
            }
        }
    }
    found.sort();
    found
}

/// Without the catalogue for lists, which is stored beside the backups.
fn of_backups(memory: &MemoryBlobStore) -> Vec<String> {
    let mut paths = memory.paths();
    paths.retain(|path| !path.starts_with("catalogue/"));
    paths
}

async fn read_golden(name: &str) -> BlobRef {
    let store: BlobRef = Arc::new(MemoryBlobStore::new());
    for (path, bytes) in read_all(name) {
        store.put(&path, bytes.into()).await.unwrap();
    }
    store
}

#[tokio::test]
async fn a_backup_of_format_1_is_still_readable() {
    let store = read_golden("backup-v1").await;
    assert!(verify(&store, 7).await.unwrap().is_sound());
    let found = find(&store, 7).await.unwrap();
    for (manifest, part) in found.partitions.iter().zip(parts()) {
        assert_eq!(restore(&store, manifest).await.unwrap(), part.0);
        // The uploader's time is used instead.
        assert_eq!(manifest.checkpoint_time_ms, None);
        assert_eq!(manifest.restored_time_ms(), 1_000);
    }
}

#[tokio::test]
async fn a_backup_with_the_time_of_its_checkpoint_is_still_readable() {
    let store = read_golden("backup-v1-clock").await;
    assert!(verify(&store, 7).await.unwrap().is_sound());
    let found = find(&store, 7).await.unwrap();
    for (manifest, part) in found.partitions.iter().zip(parts()) {
        assert_eq!(restore(&store, manifest).await.unwrap(), part.0);
        assert_eq!(manifest.restored_time_ms(), CHECKPOINT_TIME_MS);
    }
}

/// Chunk objects are excluded: their compression may change, but their names and content may not.
#[tokio::test]
async fn format_1_is_still_written_the_same_way() {
    let memory = Arc::new(MemoryBlobStore::new());
    let store: BlobRef = memory.clone();
    back_up(&store, 7, &parts()).await.unwrap();
    write_golden("backup-v1-clock", &memory).await;
    let golden = read_all("backup-v1-clock");
    let older = read_all("backup-v1");
    assert!(
        golden
            .iter()
            .map(|(path, _)| path)
            .eq(older.iter().map(|(path, _)| path))
    );
    assert_eq!(
        of_backups(&memory),
        golden
            .iter()
            .map(|(path, _)| path.clone())
            .collect::<Vec<_>>()
    );
    for (path, expected) in golden
        .into_iter()
        .filter(|(path, _)| path.contains("started"))
    {
        assert_eq!(store.get(&path).await.unwrap(), expected, "{path}");
    }
    let written = read_backup(store.as_ref(), BackupId::new(7), &RetryPolicy::never())
        .await
        .unwrap();
    let hashes: Vec<String> = written
        .1
        .iter()
        .map(|manifest| manifest.root_hash.to_string())
        .collect();
    assert_eq!(hashes, ROOT_HASHES);
    for manifest in &written.1 {
        assert_eq!(manifest.checkpoint_time_ms, Some(CHECKPOINT_TIME_MS));
    }
}

/// The content of the first partition after one pair has changed.
fn changed() -> Arc<MapContent> {
    let mut pairs = parts()[0].0.clone();
    pairs.insert(key(7), b"{\"orderId\":7,\"state\":\"shipped\"}".to_vec());
    content(pairs)
}

/// Backup 7 as above, and backup 8 with a patch against it.
async fn patched() -> Arc<MemoryBlobStore> {
    let memory = Arc::new(MemoryBlobStore::new());
    let store: BlobRef = memory.clone();
    let [first, second] = parts();
    let base = back_up_one(&store, &request(7, 1, &first)).await.unwrap();
    let mut dirty = DirtyChunks::clean(Arc::new(ChunkIndex::of_stored(&base.chunks)));
    dirty.mark(&key(7));
    let mut request = request(8, 1, &changed());
    request.base = Base::Given(BaseBackup {
        backup_id: BackupId::new(7),
        dirty: Arc::new(dirty),
    });
    back_up_one(&store, &request).await.unwrap();
    back_up_one(&store, &support::request(8, 2, &second))
        .await
        .unwrap();
    complete_backup(store.as_ref(), BackupId::new(8), &RetryPolicy::never())
        .await
        .unwrap();
    memory
}

#[tokio::test]
async fn a_patch_of_format_1_is_still_readable() {
    let store = read_golden("backup-v1-patched").await;
    assert!(verify(&store, 8).await.unwrap().is_sound());
    let found = find(&store, 8).await.unwrap();
    let manifest = &found.partitions[0];
    assert!(manifest.chunks[0].patch.is_some());
    assert_eq!(restore(&store, manifest).await.unwrap(), changed().0);
}

/// The names of objects are hashes of their content before compression.
#[tokio::test]
async fn a_patch_of_format_1_is_still_written_the_same_way() {
    let memory = patched().await;
    write_golden("backup-v1-patched", &memory).await;
    let golden = read_all("backup-v1-patched");
    let paths: Vec<String> = golden.into_iter().map(|(path, _)| path).collect();
    assert_eq!(of_backups(&memory), paths);
}

/// The objects that lists, verifications and clusters store beside a backup.
#[tokio::test]
async fn store_of_format_1_is_still_read() {
    let memory = Arc::new(MemoryBlobStore::new());
    let written: BlobRef = memory.clone();
    back_up(&written, 7, &parts()).await.unwrap();
    let verification = Verification {
        at_ms: 5_000,
        sound: true,
        index_damaged: false,
    };
    let retry = RetryPolicy::never();
    record_verification(&*written, BackupId::new(7), verification, &retry)
        .await
        .unwrap();
    let owner = StoreOwner {
        cluster: "orders".to_owned(),
        key: "17".to_owned(),
        place: "host:/data".to_owned(),
        revision: None,
    };
    written.put(StoreOwner::PATH, owner.encode()).await.unwrap();
    write_golden("backup-store-v1", &memory).await;

    let golden = RecordingBlobStore::new(read_golden("backup-store-v1").await);
    let read = golden.get(StoreOwner::PATH).await.unwrap();
    assert_eq!(read, owner.encode());
    assert_eq!(StoreOwner::decode(&read), Some(owner));
    golden.take_calls();
    let listed = list_backups(&golden, 2, 2_000, &retry).await.unwrap();
    assert_eq!(listed[0].state, BackupState::Completed);
    assert_eq!(listed[0].verified, Some(verification));
    let calls = golden.take_calls();
    let mut read = calls.iter().filter(|call| call.op == Op::Get);
    assert!(read.all(|call| call.path.starts_with("catalogue/")));
}

const ROOT_HASHES: [&str; 2] = [
    "d46e5f48bb2002987d18690429578e30e08d04246806a6bb7e1715a7f9cd2181",
    "5eac22613fcbdebfd2792172c5157f61f16205cc8dc60d3745c410b409a0c17d",
];
