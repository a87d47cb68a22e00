//! Looking into a backup reads what is asked for, and little else.
#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

use std::sync::Arc;

use crate::support::*;
use skep_backup::*;
use skep_blob::{BlobRef, MemoryBlobStore};

async fn look(store: &BlobRef, pairs: Pairs) -> Look {
    let request = request(1, 1, &content(pairs));
    let manifest = back_up_one(store, &request).await.unwrap();
    Look::new(Arc::clone(store), manifest, RetryPolicy::never())
}

/// Everything from a key on, chunk by chunk.
async fn from(look: &Look, key: &[u8]) -> Vec<(Vec<u8>, Vec<u8>)> {
    let (mut found, mut place) = (Vec::new(), look.place(key));
    while let Some(chunk) = look.chunk(place).await.unwrap() {
        let pairs = chunk.from(key);
        found.extend(pairs.map(|(key, value)| (key.to_vec(), value.to_vec())));
        place += 1;
    }
    found
}

#[tokio::test]
async fn a_key_is_found_by_reading_one_chunk() {
    let store: BlobRef = Arc::new(MemoryBlobStore::new());
    let all = pairs(3, 400);
    let look = look(&store, all.clone()).await;
    assert!(look.chunks() > 4);
    let raw = look.manifest().chunks.iter().map(|one| one.info.raw_bytes);
    let (longest, total) = (raw.clone().max().unwrap(), raw.sum::<u64>());
    let wanted = key(300);
    let chunk = look.chunk(look.place(&wanted)).await.unwrap().unwrap();
    assert_eq!(chunk.get(&wanted).unwrap(), all[&wanted]);
    assert!(chunk.get(&[&wanted[..], b"x"].concat()).is_none());
    assert!((1..=longest).contains(&look.bytes_read()));
    let expected: Vec<_> = all.clone().into_iter().collect();
    assert_eq!(from(&look, b"").await, expected);
    assert_eq!(from(&look, &wanted).await, expected[300..]);
    assert_eq!(look.bytes_read(), total, "what was read is kept");
    assert!(from(&look, b"z").await.is_empty());
}

#[tokio::test]
async fn an_empty_backup_has_no_chunks_to_look_into() {
    let store: BlobRef = Arc::new(MemoryBlobStore::new());
    let look = look(&store, Pairs::new()).await;
    assert!(look.chunk(look.place(b"k")).await.unwrap().is_none());
}

#[tokio::test]
async fn a_missing_chunk_is_named() {
    let memory = Arc::new(MemoryBlobStore::new());
    let store: BlobRef = memory.clone();
    let look = look(&store, pairs(1, 10)).await;
    let path = memory
        .paths()
        .into_iter()
        .find(|path| path.contains("chunk"))
        .unwrap();
    store.delete(std::slice::from_ref(&path)).await.unwrap();
    let error = look.chunk(0).await.unwrap_err();
    assert!(error.to_string().contains(&path), "{error}");
}
