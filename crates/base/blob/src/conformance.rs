//! The guarantees of every store, to be checked with each implementation.

#![allow(clippy::unwrap_used, reason = "it is a test, which fails by panicking")]

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use futures::TryStreamExt;

use crate::{BlobErrorKind, BlobRef, Capabilities, PutOutcome, Result, list_sorted, probe};

/// Panics if the store breaks a guarantee of [`crate::BlobStore`]. It must be empty; `many` is a
/// number of objects that needs more than one page of a listing.
pub async fn conforms(store: BlobRef, many: u32) {
    let kind = |result: Result<Bytes>| result.map_or_else(|e| Some(e.kind()), |_| None);
    assert_eq!(kind(store.get("a/x").await), Some(BlobErrorKind::NotFound));
    assert_eq!(
        store.head("a/x").await.unwrap_err().kind(),
        BlobErrorKind::NotFound
    );
    store.put("a/x", "one".into()).await.unwrap();
    store.put("a/x", "second".into()).await.unwrap();
    assert_eq!(store.get("a/x").await.unwrap(), "second");
    assert_eq!(store.get_range("a/x", 1..4).await.unwrap(), "eco");
    assert_eq!(store.get_range("a/x", 0..100).await.unwrap(), "second");
    assert_eq!(store.get_range("a/x", 2..2).await.unwrap(), "");
    assert_eq!(store.get_range("a/x", 6..10).await.unwrap(), "");
    assert_eq!(store.head("a/x").await.unwrap().size, 6);
    assert_eq!(
        store.put_if_absent("a/x", "third".into()).await.unwrap(),
        PutOutcome::AlreadyExists
    );
    assert_eq!(
        store.put_if_absent("a/b/y", "new".into()).await.unwrap(),
        PutOutcome::Created
    );
    assert_eq!(store.get("a/x").await.unwrap(), "second");
    store.put("ab/z", Bytes::new()).await.unwrap();
    assert_eq!(store.get("ab/z").await.unwrap(), "");
    assert_eq!(store.get_range("ab/z", 0..10).await.unwrap(), "");
    assert_eq!(
        paths(&store, "a").await,
        ["a/b/y", "a/x"],
        "whole segments only"
    );
    assert_eq!(paths(&store, "").await, ["a/b/y", "a/x", "ab/z"]);
    assert_eq!(paths(&store, "none").await, [""; 0]);
    store
        .delete(&["a/x".into(), "a/missing".into(), "ab/z".into()])
        .await
        .unwrap();
    store.delete(&[]).await.unwrap();
    assert_eq!(paths(&store, "").await, ["a/b/y"]);
    assert_eq!(
        kind(store.get("../x").await),
        Some(BlobErrorKind::Other),
        "a path that leaves the store"
    );
    assert_eq!(
        probe(store.as_ref(), "nonce-1").await.unwrap(),
        Capabilities {
            conditional_put: true,
            deletion: Some(true),
            overwrite: true,
        }
    );
    replaces_on_condition(&store).await;
    creates_once(&store).await;
    lists_many(&store, many).await;
}

async fn replaces_on_condition(store: &BlobRef) {
    store.put("v", "1".into()).await.unwrap();
    let (_, version) = store.get_versioned("v").await.unwrap();
    match store.put_if_match("v", "2".into(), &version).await {
        Err(e) if e.kind() == BlobErrorKind::NotSupported => return,
        replaced => replaced.unwrap(),
    }
    let stale = store
        .put_if_match("v", "3".into(), &version)
        .await
        .unwrap_err();
    assert_eq!(stale.kind(), BlobErrorKind::Changed);
    assert_eq!(store.get("v").await.unwrap(), "2");
}

async fn creates_once(store: &BlobRef) {
    let creators: Vec<_> = (0..8u8)
        .map(|n| {
            let store = Arc::clone(store);
            tokio::spawn(async move {
                store
                    .put_if_absent("race", vec![n; 100_000].into())
                    .await
                    .unwrap()
            })
        })
        .collect();
    let mut created = 0;
    for creator in creators {
        created += u32::from(creator.await.unwrap() == PutOutcome::Created);
    }
    assert_eq!(created, 1);
    let content = store.get("race").await.unwrap();
    assert!(
        content.len() == 100_000 && content.iter().all(|b| *b == content[0]),
        "whole, of one writer"
    );
}

async fn lists_many(store: &BlobRef, count: u32) {
    let many: BTreeSet<String> = (0..count).map(|n| format!("many/{n}")).collect();
    for path in &many {
        store.put(path, "x".into()).await.unwrap();
    }
    let found: BTreeSet<String> = paths(store, "many").await.into_iter().collect();
    assert_eq!(found, many);
    for after in ["", "many/1", "many/25-"] {
        lists_after(store, "many", after).await;
    }
    // Here, because a cloud store uses start positions only after it has seen a full page.
    lists_in_order(store).await;
    assert!(
        list_sorted(store.as_ref(), "many", count as usize - 1)
            .await
            .is_err()
    );
    store
        .delete(&many.into_iter().collect::<Vec<_>>())
        .await
        .unwrap();
    assert_eq!(paths(store, "many").await, [""; 0]);
}

async fn paths(store: &BlobRef, prefix: &str) -> Vec<String> {
    let listed = list_sorted(store.as_ref(), prefix, 10_000).await.unwrap();
    listed.into_iter().map(|meta| meta.path).collect()
}

async fn lists_in_order(store: &BlobRef) {
    let hashes = ["1", "2", "3"].map(|digit| digit.repeat(64));
    // An encrypted store changes the hashes in only one of these directories.
    for top in ["history", "other"] {
        let names = ["p/2.log", "p/1.log.damaged", "p/1.log", "p.1/1", "p-", "p0"];
        for name in names.into_iter().chain(hashes.iter().map(String::as_str)) {
            store
                .put(&format!("{top}/{name}"), "x".into())
                .await
                .unwrap();
        }
        for after in ["", &hashes[0], "p", "p/", "p/1", "p/1.log", "p/~", "q"] {
            let after = format!("{top}/{after}");
            lists_after(store, top, &after).await;
            lists_after(store, &format!("{top}/p"), &after).await;
        }
    }
    lists_after(store, "", "other/p").await;
    lists_after(store, "none", "").await;
}

async fn lists_after(store: &BlobRef, prefix: &str, after: &str) {
    let mut expected = list_sorted(&**store, prefix, 10_000).await.unwrap();
    expected.retain(|meta| meta.path.as_str() > after);
    let listed: Vec<_> = store.list_after(prefix, after).try_collect().await.unwrap();
    assert_eq!(listed, expected, "'{prefix}' after '{after}'");
}
