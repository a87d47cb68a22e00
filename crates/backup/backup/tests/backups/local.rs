//! What a standby does with its own data: compares it with a backup, and restores only the rest.

use std::sync::Arc;

use skep_backup::*;
use skep_blob::testkit::RecordingBlobStore;
use skep_blob::{BlobRef, MasterKey, MemoryBlobStore, SealedStore};

use crate::support::partition::Partition;
use crate::support::*;

const PAIRS: u64 = 200;

/// An encrypted store, and its calls.
fn store() -> (BlobRef, RecordingBlobStore) {
    let key = MasterKey::parse(&"ab".repeat(32)).unwrap();
    let sealed = SealedStore::new(Arc::new(MemoryBlobStore::new()), key);
    let calls = RecordingBlobStore::new(Arc::new(sealed));
    (Arc::new(calls.clone()), calls)
}

/// The bytes of the objects that were read since the last call.
async fn fetched(store: &BlobRef, calls: &RecordingBlobStore) -> u64 {
    let mut bytes = 0;
    for call in calls.take_calls() {
        bytes += store.get_range(&call.path, 0..1 << 24).await.unwrap().len() as u64;
    }
    calls.take_calls();
    bytes
}

/// A backup with one patch, and its pairs.
async fn patched(store: &BlobRef) -> (PartitionManifest, Pairs) {
    let mut partition = Partition::new(store, pairs(1, PAIRS));
    partition.back_up().await;
    partition.change(100);
    let taken = partition.back_up().await;
    assert!(taken.patched().len() == 1 && taken.manifest.chunks.len() > 2);
    (taken.manifest, partition.pairs)
}

/// Contents with one extra, missing or changed pair, at both ends and at a chunk's boundary.
fn variants<'a>(
    manifest: &PartitionManifest,
    pairs: &'a Pairs,
) -> impl Iterator<Item = Pairs> + use<'a> {
    let boundary = manifest.chunks[1].info.first_key.clone();
    let written = [
        b"a".to_vec(),
        b"z".to_vec(),
        [key(7), vec![0]].concat(),
        key(100),
    ]
    .map(|key| (key, true));
    let removed = [key(0), boundary, key(PAIRS - 1)].map(|key| (key, false));
    written.into_iter().chain(removed).map(|(key, is_written)| {
        let mut pairs = pairs.clone();
        match is_written {
            true => pairs.insert(key, vec![0; 20_000]),
            false => pairs.remove(&key),
        };
        pairs
    })
}

#[tokio::test]
async fn comparison_finds_extra_missing_and_changed_pairs() {
    let (manifest, pairs) = patched(&store().0).await;
    let compare = async |pairs| {
        compare_content(content(pairs), &manifest, &Cancel::new())
            .await
            .unwrap()
    };
    assert_eq!(compare(pairs.clone()).await, None);
    for other in variants(&manifest, &pairs).chain([Pairs::new()]) {
        let count = other.len() as u64;
        let found = compare(other).await.unwrap();
        assert_eq!((found.pairs, found.expected_pairs), (count, PAIRS));
    }
}

#[tokio::test]
async fn rebase_fetches_only_the_chunks_that_differ() {
    let (store, calls) = store();
    let (manifest, expected) = patched(&store).await;
    calls.take_calls();
    let rebase = async |local| {
        let (sink, mut options) = (Collected::default(), RestoreOptions::default());
        options.local.state = Some(content(local));
        restore_partition(&store, &manifest, Box::new(sink.clone()), &Silent, &options)
            .await
            .unwrap();
        assert!(*sink.pairs.lock().unwrap() == expected);
        fetched(&store, &calls).await
    };
    let sizes: Vec<_> = manifest
        .chunks
        .iter()
        .map(StoredChunk::stored_bytes)
        .collect();
    assert_eq!(rebase(Pairs::new()).await, sizes.iter().sum::<u64>());
    assert_eq!(rebase(expected.clone()).await, 0);
    let patch_alone = rebase(pairs(1, PAIRS)).await;
    assert!((20_000..21_000).contains(&patch_alone), "{patch_alone}");
    for local in variants(&manifest, &expected) {
        let bytes = rebase(local).await;
        assert!(bytes == 0 || sizes.contains(&bytes), "{bytes} of {sizes:?}");
    }
}

#[tokio::test]
async fn rebase_fetches_only_the_index_pieces_that_differ() {
    let (store, calls) = store();
    let directory = tempfile::tempdir().unwrap();
    let (old, new) = (directory.path(), directory.path().join("new"));
    let contents = [
        ("part-0", noise(1, (4 << 20) + 3_000)),
        ("part-1", noise(2, 5_000)),
        ("part-2", noise(3, 9_000)),
    ];
    let files = contents.iter().map(|(name, bytes)| {
        std::fs::write(old.join(name), bytes).unwrap();
        IndexFile::new(old.join(name), bytes.len() as u64, name.as_bytes())
    });
    let mut request = request(1, 1, &content(Pairs::new()));
    request.index = Some(Arc::new(IndexFiles::new(files.collect())));
    let index = back_up_one(&store, &request).await.unwrap().index.unwrap();
    std::fs::write(old.join("part-1"), noise(4, 5_000)).unwrap();
    std::fs::remove_file(old.join("part-2")).unwrap();
    calls.take_calls();
    let mut options = RestoreOptions::default();
    options.local.index = Some(old.to_owned());
    restore_index(&store, PartitionId(1), &index, &new, &options)
        .await
        .unwrap();
    assert!((14_000..15_000).contains(&fetched(&store, &calls).await));
    for (name, bytes) in contents {
        assert!(std::fs::read(new.join(name)).unwrap() == bytes, "{name}");
    }
}
