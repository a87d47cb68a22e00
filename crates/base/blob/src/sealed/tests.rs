#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::sync::Arc;

use super::cipher::DataKey;
use super::rings::Rings;
use super::*;
use crate::conformance::conforms;
use crate::testkit::{Fault, FaultyBlobStore, Plan};
use crate::{AppendOnlyStore, LocalBlobStore, MemoryBlobStore, ReadOnlyStore, list_sorted};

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
        assert!(!meta.path.contains("aaaaaaaa"), "{meta:?}");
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
        let error = store.get("backups/1").await.unwrap_err();
        assert_eq!(error.kind(), BlobErrorKind::Damaged, "bit {bit}");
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
        "/../../../testdata/golden/sealed-object-v1.bin"
    );
    let key = DataKey::new([7; 32]);
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(path, key.seal_version_1("backups/1", b"content")).unwrap();
    }
    let stored = std::fs::read(path).unwrap();
    assert_eq!(key.open("backups/1", &stored).unwrap(), "content");
}

const GOLDEN: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../testdata/golden");

async fn copy(from: &dyn BlobStore, prefix: &str, to: &dyn BlobStore) {
    for meta in list_sorted(from, prefix, 100).await.unwrap() {
        to.put(&meta.path, from.get(&meta.path).await.unwrap())
            .await
            .unwrap();
    }
}

async fn golden(name: &str) -> Arc<MemoryBlobStore> {
    let plain = Arc::new(MemoryBlobStore::new());
    copy(
        &LocalBlobStore::at(format!("{GOLDEN}/{name}").as_ref()),
        "",
        &*plain,
    )
    .await;
    plain
}

/// Reads every object, and returns their number.
async fn read_all(store: &dyn BlobStore) -> usize {
    let read = MemoryBlobStore::new();
    copy(store, "", &read).await;
    read.paths().len()
}

fn key_objects(plain: &MemoryBlobStore) -> Vec<String> {
    plain
        .paths()
        .into_iter()
        .filter(|path| path.starts_with(ring::KEYS))
        .collect()
}

/// A store with the object `a` and the keys 1 and 2.
async fn with_two_keys() -> Arc<MemoryBlobStore> {
    let plain = Arc::new(MemoryBlobStore::new());
    sealed(&plain, 1).put("a", "one".into()).await.unwrap();
    add_key(&*plain, &master(1), &master(2)).await.unwrap();
    plain
}

/// A store whose call number `step` waits until all other tasks do.
fn pausing(plain: &Arc<MemoryBlobStore>, step: u64) -> BlobRef {
    let pause = Fault::Slow(std::time::Duration::from_secs(1));
    Arc::new(FaultyBlobStore::new(plain.clone(), Plan::Nth(step, pause)))
}

#[tokio::test]
async fn a_removed_key_opens_nothing_that_is_written_later() {
    for append_only in [false, true] {
        let plain = with_two_keys().await;
        let (old, writer, reader) = (sealed(&plain, 1), sealed(&plain, 2), sealed(&plain, 2));
        for running in [&old, &writer, &reader] {
            running.put("a", "one".into()).await.unwrap();
        }
        let stolen = Arc::new(MemoryBlobStore::new());
        copy(&*plain, "", &*stolen).await;
        let store: BlobRef = match append_only {
            true => Arc::new(AppendOnlyStore::new(plain.clone())),
            false => plain.clone(),
        };
        remove_key(&*store, &master(2), &master(1).id())
            .await
            .unwrap();
        assert_eq!(key_ids(&*plain).await.unwrap(), [master(2).id()]);
        writer.put("b", "two".into()).await.unwrap();
        assert_eq!(reader.get("b").await.unwrap(), "two");
        assert_eq!(
            old.put("c", "x".into()).await.unwrap_err().kind(),
            BlobErrorKind::WrongKey
        );
        assert!(old.get("b").await.is_err());
        copy(&*plain, SEALED, &*stolen).await;
        assert_eq!(sealed(&stolen, 1).get("a").await.unwrap(), "one");
        assert_eq!(
            sealed(&stolen, 1).get("b").await.unwrap_err().kind(),
            BlobErrorKind::Other
        );
    }
}

#[tokio::test]
async fn stores_with_the_same_key_have_different_data_keys() {
    let (one, two) = (with_two_keys().await, with_two_keys().await);
    copy(&*one, SEALED, &*two).await;
    assert!(sealed(&two, 1).get("a").await.is_err());
}

#[tokio::test]
async fn a_rotation_locks_out_no_key_by_accident() {
    let plain = with_two_keys().await;
    add_key(&*plain, &master(1), &master(3)).await.unwrap();
    let (before, removed) = (plain.paths(), [master(1).id()]);
    for kept in [&[][..], &[master(3), master(4)], &[master(3), master(1)]] {
        let error = rotate_data_key(&*plain, &master(2), kept, &removed)
            .await
            .unwrap_err();
        assert_eq!(
            (error.kind(), &plain.paths()),
            (BlobErrorKind::Refused, &before)
        );
    }
    rotate_data_key(&*plain, &master(2), &[master(3)], &removed)
        .await
        .unwrap();
    sealed(&plain, 2).put("b", "two".into()).await.unwrap();
    assert_eq!(read_all(&sealed(&plain, 3)).await, 2);
}

#[tokio::test]
async fn an_interrupted_removal_loses_nothing_and_is_repeated() {
    for step in 0.. {
        let plain = with_two_keys().await;
        let (running, removed) = (sealed(&plain, 2), master(1).id());
        let stolen = running.keys.for_writing().await.unwrap();
        let fails = FaultyBlobStore::new(
            plain.clone(),
            Plan::From(step, Fault::Refuse(BlobErrorKind::Unreachable)),
        );
        let finished = remove_key(&fails, &master(2), &removed).await.is_ok();
        running.put("b", "two".into()).await.unwrap();
        if key_ids(&*plain).await.unwrap().contains(&removed) {
            assert!(!finished);
            remove_key(&*plain, &master(2), &removed).await.unwrap();
        }
        running.put("c", "three".into()).await.unwrap();
        assert_eq!(
            stolen.keys.open("c", &plain.get("sealed/c").await.unwrap()),
            None
        );
        assert_eq!(read_all(&sealed(&plain, 2)).await, 3, "step {step}");
        if finished {
            break;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn concurrent_first_starts_lose_no_data_key() {
    let mut most_rings = 0;
    for step in 0..64 {
        let plain = Arc::new(MemoryBlobStore::new());
        let [one, two] =
            [step / 8, step % 8].map(|step| SealedStore::new(pausing(&plain, step), master(1)));
        let [a, b] = ['a', 'b'].map(chunk);
        tokio::try_join!(one.put(&a, "1".into()), two.put(&b, "2".into())).unwrap();
        most_rings = most_rings.max(Rings::read(&*plain).await.unwrap().all.len());
        assert_eq!((read_all(&one).await, read_all(&two).await), (2, 2));
        add_key(&*plain, &master(1), &master(2)).await.unwrap();
        assert_eq!(read_all(&sealed(&plain, 2)).await, 2);
    }
    assert_eq!(most_rings, 2);
}

#[tokio::test(start_paused = true)]
async fn a_concurrent_addition_does_not_undo_a_removal() {
    for step in 0..144 {
        let plain = with_two_keys().await;
        let stolen = sealed(&plain, 1).keys.for_writing().await.unwrap();
        let [adds, removes] = [step / 12, step % 12].map(|step| pausing(&plain, step));
        let (old, own, new) = (master(1).id(), master(2), master(3));
        let (_, removed) = tokio::join!(
            add_key(&*adds, &own, &new),
            remove_key(&*removes, &own, &old)
        );
        let written = sealed(&plain, 2).put("b", "two".into()).await;
        if removed.is_ok() && written.is_ok() {
            assert_eq!(
                stolen.keys.open("b", &plain.get("sealed/b").await.unwrap()),
                None
            );
        }
        rotate_data_key(&*plain, &own, &[], &[old, new.id()])
            .await
            .unwrap();
        sealed(&plain, 2).put("c", "three".into()).await.unwrap();
        assert_eq!(
            read_all(&sealed(&plain, 2)).await,
            2 + usize::from(written.is_ok())
        );
    }
}

#[tokio::test]
async fn a_damaged_copy_of_the_ring_is_tolerated_and_repaired() {
    let plain = with_two_keys().await;
    for path in key_objects(&plain) {
        let intact = plain.get(&path).await.unwrap();
        for at in 0..intact.len() {
            let mut damaged = intact.to_vec();
            damaged[at] ^= 1;
            plain.put(&path, damaged.into()).await.unwrap();
            assert_eq!(sealed(&plain, 1).get("a").await.unwrap(), "one");
        }
        assert_ne!(plain.get(&path).await.unwrap(), intact);
        sealed(&plain, 1).refresh_keys().await.unwrap();
        assert_eq!(plain.get(&path).await.unwrap(), intact);
    }
}

#[tokio::test]
async fn a_lost_ring_is_rewritten_from_memory_but_not_replaced() {
    for rest in [None, Some(""), Some("damaged")] {
        let plain = with_two_keys().await;
        let running = sealed(&plain, 1);
        running.get("a").await.unwrap();
        for path in key_objects(&plain) {
            match rest {
                Some(rest) => plain.put(&path, rest.into()).await.unwrap(),
                None => plain.delete(&[path]).await.unwrap(),
            }
        }
        let error = sealed(&plain, 1).put("b", "two".into()).await.unwrap_err();
        assert!(
            error.to_string().contains("restore sealed-keys/"),
            "{error}"
        );
        assert_eq!(sealed(&plain, 1).get("a").await.unwrap_err(), error);
        running.put("b", "two".into()).await.unwrap();
        assert_eq!(read_all(&sealed(&plain, 2)).await, 2);
    }
}

#[tokio::test]
async fn reading_creates_no_key_ring() {
    let plain = Arc::new(MemoryBlobStore::new());
    let reader = sealed(&plain, 1);
    assert_eq!(
        reader.get("a").await.unwrap_err().kind(),
        BlobErrorKind::NotFound
    );
    assert_eq!(read_all(&reader).await, 0);
    reader.delete(&["a".to_owned()]).await.unwrap();
    let read_only = SealedStore::new(Arc::new(ReadOnlyStore::new(plain.clone())), master(1));
    for store in [read_only, SealedStore::existing(plain.clone(), master(1))] {
        assert_eq!(
            store.put("a", "x".into()).await.unwrap_err().kind(),
            BlobErrorKind::Refused
        );
    }
    assert!(plain.paths().is_empty());
    sealed(&plain, 1).put("a", "one".into()).await.unwrap();
    assert_eq!(read_all(&reader).await, 1);
}

/// Release 6db3a4c5 wrote this store with the key 0xaa, and then replaced that key with 0xbb.
#[tokio::test]
async fn a_store_of_version_1_keeps_its_format_until_upgraded() {
    let plain = golden("sealed-store-v1").await;
    let (running, derived) = (sealed(&plain, 0xbb), master(0xaa).name_key());
    assert_eq!(read_all(&running).await, 15);
    running.put("a", "one".into()).await.unwrap();
    let stored = plain.get("sealed/a").await.unwrap();
    assert!(stored.starts_with(b"SKPE\x01") && derived.open("a", &stored).is_some());
    assert!(sealed(&plain, 0xbb).upgrade_keys().await.unwrap());
    running.put("b", "two".into()).await.unwrap();
    assert_eq!(
        derived.open("b", &plain.get("sealed/b").await.unwrap()),
        None
    );
    assert_eq!(read_all(&sealed(&plain, 0xbb)).await, 17);
    assert!(!running.upgrade_keys().await.unwrap());

    let plain = golden("sealed-store-v1").await;
    add_key(&*plain, &master(0xbb), &master(1)).await.unwrap();
    assert!(sealed(&plain, 1).upgrade_keys().await.is_err());
    assert!(has_derived_data_key(&*plain).await.unwrap());
}

#[tokio::test]
async fn the_first_key_reads_version_1_without_key_objects() {
    let plain = golden("sealed-store-v1").await;
    plain.delete(&key_objects(&plain)).await.unwrap();
    let store = sealed(&plain, 0xaa);
    assert_eq!(read_all(&store).await, 15);
    assert!(store.put("a", "one".into()).await.is_err());
    rotate_data_key(&*plain, &master(0xaa), &[], &[])
        .await
        .unwrap();
    store.put("a", "one".into()).await.unwrap();
    assert_eq!(read_all(&store).await, 16);
}

#[tokio::test]
async fn a_store_of_version_2_can_be_read() {
    let directory = std::path::Path::new(GOLDEN).join("sealed-store-v2");
    if std::env::var_os("UPDATE_GOLDEN").is_some() && std::fs::create_dir(&directory).is_ok() {
        let plain = with_two_keys().await;
        remove_key(&*plain, &master(2), &master(1).id())
            .await
            .unwrap();
        sealed(&plain, 2)
            .put(&chunk('a'), "two".into())
            .await
            .unwrap();
        copy(&*plain, "", &LocalBlobStore::at(&directory)).await;
    }
    let store = sealed(&golden("sealed-store-v2").await, 2);
    assert_eq!(store.get("a").await.unwrap(), "one");
    assert_eq!(store.get(&chunk('a')).await.unwrap(), "two");
}
