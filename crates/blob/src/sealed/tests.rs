#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::sync::Arc;

use super::*;
use crate::conformance::conforms;
use crate::testkit::{Fault, FaultyBlobStore, Plan};
use crate::{MemoryBlobStore, list_sorted};

fn master(number: u8) -> MasterKey {
    MasterKey::parse(&format!("{number:02x}").repeat(32)).unwrap()
}

fn sealed(store: &Arc<MemoryBlobStore>, number: u8) -> SealedStore {
    SealedStore::new(Arc::clone(store) as BlobRef, master(number))
}

fn chunk(digit: char) -> String {
    let hash = digit.to_string().repeat(64);
    format!("chunks/{digit}{digit}/{hash}.index.2")
}

#[tokio::test]
async fn an_encrypted_store_keeps_all_guarantees() {
    let plain = Arc::new(MemoryBlobStore::new());
    conforms(Arc::new(sealed(&plain, 1)), 30).await;
}

#[tokio::test]
async fn neither_content_nor_hashes_are_in_the_store() {
    let plain = Arc::new(MemoryBlobStore::new());
    let store = sealed(&plain, 1);
    store.put(&chunk('a'), "order 4711".into()).await.unwrap();
    store.put("owner.json", "{}".into()).await.unwrap();
    for meta in list_sorted(&*plain, "", 10).await.unwrap() {
        let bytes = plain.get(&meta.path).await.unwrap();
        assert!(!bytes.windows(4).any(|some| some == b"4711"), "{meta:?}");
        assert!(!meta.path.contains("aaa"), "{meta:?}");
    }
    let listed = list_sorted(&store, "", 10).await.unwrap();
    let listed = listed.iter().map(|meta| (meta.path.clone(), meta.size));
    let expected = [(chunk('a'), 10), ("owner.json".to_owned(), 2)];
    assert_eq!(listed.collect::<Vec<_>>(), expected);
    // Another broker of the cluster sees the same.
    let other = sealed(&plain, 1);
    assert_eq!(other.get(&chunk('a')).await.unwrap(), "order 4711");
    assert_eq!(other.head(&chunk('a')).await.unwrap().size, 10);
}

#[tokio::test]
async fn changed_and_exchanged_objects_are_refused() {
    let plain = Arc::new(MemoryBlobStore::new());
    let store = sealed(&plain, 1);
    store.put("backups/1", "one".into()).await.unwrap();
    store.put("backups/2", "two".into()).await.unwrap();
    let one = plain.get("sealed/backups/1").await.unwrap();
    plain.put("sealed/backups/2", one.clone()).await.unwrap();
    let exchanged = store.get("backups/2").await.unwrap_err();
    assert_eq!(exchanged.kind(), BlobErrorKind::Damaged);
    for bit in 0..one.len() * 8 {
        let mut damaged = one.to_vec();
        damaged[bit / 8] ^= 1 << (bit % 8);
        plain.put("sealed/backups/1", damaged.into()).await.unwrap();
        assert!(store.get("backups/1").await.is_err(), "bit {bit}");
    }
    plain.put("sealed/backups/1", "plain".into()).await.unwrap();
    assert!(store.get("backups/1").await.is_err());
}

#[tokio::test]
async fn a_wrong_key_is_named_and_changes_nothing() {
    let plain = Arc::new(MemoryBlobStore::new());
    sealed(&plain, 1).put("a", "one".into()).await.unwrap();
    let wrong = sealed(&plain, 2);
    let before = list_sorted(&*plain, "", 10).await.unwrap();
    let error = wrong.put("a", "two".into()).await.unwrap_err();
    assert_eq!(error.kind(), BlobErrorKind::WrongKey);
    let text = error.to_string();
    assert!(
        text.contains(&master(1).id()) && text.contains(&master(2).id()),
        "{text}"
    );
    assert!(wrong.list("").next().await.unwrap().is_err());
    assert_eq!(list_sorted(&*plain, "", 10).await.unwrap(), before);
}

#[tokio::test]
async fn a_key_is_changed_without_storing_anything_again() {
    let plain = Arc::new(MemoryBlobStore::new());
    sealed(&plain, 1).put("a", "one".into()).await.unwrap();
    add_key(&*plain, &master(1), &master(2)).await.unwrap();
    for number in [1, 2] {
        assert_eq!(sealed(&plain, number).get("a").await.unwrap(), "one");
    }
    let refused = remove_key(&*plain, &master(2), &master(2).id()).await;
    assert!(refused.is_err());
    remove_key(&*plain, &master(2), &master(1).id())
        .await
        .unwrap();
    assert_eq!(key_ids(&*plain).await.unwrap(), [master(2).id()]);
    assert_eq!(sealed(&plain, 2).get("a").await.unwrap(), "one");
    assert!(sealed(&plain, 1).get("a").await.is_err());
}

#[test]
fn a_key_is_read_as_people_make_it() {
    let digits = "0f".repeat(32);
    let key = MasterKey::parse(&digits.to_uppercase()).unwrap();
    let base64 = "Dw8PDw8PDw8PDw8PDw8PDw8PDw8PDw8PDw8PDw8PDw8=\n";
    assert_eq!(MasterKey::parse(base64).unwrap().id(), key.id());
    assert!(!format!("{key:?}").contains("0f0f"));
    for wrong in ["", "secret", &digits[1..], "Dw8="] {
        assert_eq!(MasterKey::parse(wrong).unwrap_err(), InvalidKey);
    }
}

#[test]
fn objects_of_version_1_can_be_read() {
    let path = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../testdata/golden/sealed-object-v1.bin"
    );
    let key = DataKey::new([7; 32]);
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(path, key.seal("backups/1", b"content")).unwrap();
    }
    let stored = std::fs::read(path).unwrap();
    assert_eq!(key.open("backups/1", &stored).unwrap(), "content");
}

/// The key's document appears between the first look for it and the list of all keys.
#[tokio::test]
async fn a_broker_takes_the_key_that_another_one_has_just_stored() {
    let plain = Arc::new(MemoryBlobStore::new());
    sealed(&plain, 1).put("a", "first".into()).await.unwrap();
    add_key(&*plain, &master(1), &master(2)).await.unwrap();
    for number in [1, 2] {
        let too_early = Plan::Nth(0, Fault::Refuse(BlobErrorKind::NotFound));
        let raced = FaultyBlobStore::new(Arc::clone(&plain) as BlobRef, too_early);
        let store = SealedStore::new(Arc::new(raced), master(number));
        assert_eq!(store.get("a").await.unwrap(), "first");
    }
}
