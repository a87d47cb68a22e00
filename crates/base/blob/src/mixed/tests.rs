#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::sync::Arc;

use bytes::Bytes;

use super::*;
use crate::testkit::RecordingBlobStore;
use crate::{GuardedStore, MasterKey, MemoryBlobStore, ReadOnlyStore, SealedStore};

/// The plain and the encrypted view. Without a guard, they write as earlier releases do.
fn views(store: BlobRef) -> [BlobRef; 2] {
    let key = MasterKey::parse(&"1".repeat(64)).unwrap();
    [store.clone(), Arc::new(SealedStore::new(store, key))]
}

fn writer(view: &BlobRef, allow: bool) -> BlobRef {
    let guard = EncryptionGuard::new(view.clone(), allow);
    Arc::new(GuardedStore::new(view.clone(), Arc::new(guard)))
}

async fn back_up(store: &BlobRef, id: u64) -> Result<()> {
    for name in ["partition-00001.started.json", "manifest.json"] {
        store
            .put_if_absent(&format!("backups/{id:020}/{name}"), Bytes::new())
            .await?;
    }
    Ok(())
}

async fn archive(store: &BlobRef, partition: u32, index: u64) -> Result<()> {
    let path = format!("journal/t/partition-{partition:05}/{index:020}-{index:020}-0.log");
    store.put(&path, Bytes::new()).await
}

async fn hides(views: &[BlobRef; 2]) -> Vec<bool> {
    let mut hides = Vec::new();
    for view in views {
        let message = hidden_backups(&ReadOnlyStore::new(writer(view, false)))
            .await
            .unwrap();
        hides.push(
            message
                .inspect(|text| assert!(text.contains(SETTING)))
                .is_some(),
        );
    }
    hides
}

#[tokio::test]
async fn each_view_knows_whether_the_other_may_be_newer() {
    // The store's clock stands still and the ids decrease: only the records can decide.
    let both @ [plain, sealed] = &views(Arc::new(MemoryBlobStore::new()));
    assert_eq!(hides(both).await, [false, false]);
    back_up(&writer(plain, false), 9).await.unwrap();
    assert_eq!(hides(both).await, [false, true]);
    for (view, id, expected) in [
        (sealed, 8, [true, false]),
        (plain, 7, [false, true]),
        (sealed, 6, [true, false]),
    ] {
        archive(&writer(view, true), 1, id).await.unwrap();
        assert_eq!(hides(both).await, [true, true]);
        back_up(&writer(view, true), id).await.unwrap();
        assert_eq!(hides(both).await, expected);
    }
    back_up(plain, 10).await.unwrap();
    assert_eq!(hides(both).await, [true, true]);
}

#[tokio::test]
async fn a_base_backup_counts_like_any_other() {
    let both @ [plain, sealed] = &views(Arc::new(MemoryBlobStore::new()));
    back_up(&writer(plain, false), 9).await.unwrap();
    for (view, base, expected) in [(sealed, 1, [true, false]), (plain, 2, [false, true])] {
        let store = writer(view, true);
        for name in ["partition-00001.started.json", "manifest.json"] {
            let path = format!("backups/{:020}.{base:010}/{name}", 9);
            store.put_if_absent(&path, Bytes::new()).await.unwrap();
        }
        assert_eq!(hides(both).await, expected);
    }
}

#[tokio::test(start_paused = true)]
async fn a_running_writer_without_the_key_can_only_delete() {
    let [plain, sealed] = &views(Arc::new(MemoryBlobStore::new()));
    let [first, second] = &[writer(plain, false), writer(plain, false)];
    back_up(first, 1).await.unwrap();
    archive(second, 1, 1).await.unwrap();
    back_up(&writer(sealed, false), 2).await.unwrap();
    let error = back_up(first, 3).await.unwrap_err().to_string();
    assert!(error.contains("allowUnencrypted"), "{error}");
    assert!(first.put("chunks/a", Bytes::new()).await.is_err());
    tokio::time::advance(CHECK_INTERVAL).await;
    assert!(archive(second, 1, 2).await.is_err());
    for path in ["backups/1/deleted.json", "gc/lease/a"] {
        first.put(path, Bytes::new()).await.unwrap();
        first.delete(&[path.to_owned()]).await.unwrap();
    }
}

#[tokio::test]
async fn plain_log_of_an_earlier_release_is_found_by_bisection() {
    for segments in [3, 1000, 5500] {
        let memory = Arc::new(MemoryBlobStore::new());
        let both @ [plain, sealed] = &views(memory.clone());
        archive(plain, 1, 0).await.unwrap();
        for index in 1..segments {
            archive(plain, 2, index * 7).await.unwrap();
        }
        back_up(sealed, 2).await.unwrap();
        assert_eq!(hides(both).await, [true, false]);
        memory.advance(Duration::from_secs(1));
        archive(plain, 2, segments * 7).await.unwrap();
        assert_eq!(hides(both).await, [true, true]);

        back_up(&writer(sealed, false), 3).await.unwrap();
        let recorded = RecordingBlobStore::new(memory);
        assert_eq!(
            hidden_backups(&*views(Arc::new(recorded.clone()))[1]).await,
            Ok(None)
        );
        assert_eq!(recorded.take_calls().len(), 4);
    }
}

#[tokio::test]
async fn an_upgrade_does_not_make_old_plain_backups_suspect() {
    let both @ [plain, sealed] = &views(Arc::new(MemoryBlobStore::new()));
    back_up(plain, 1).await.unwrap();
    back_up(sealed, 2).await.unwrap();
    archive(&writer(sealed, false), 1, 1).await.unwrap();
    assert_eq!(hides(both).await, [true, false]);
    let name = "9999999999-v1-encrypted-2.1";
    let checksum = blake3::hash(name.as_bytes()).to_hex();
    plain
        .head(&format!("sealed-mode/{name}-{}", &checksum[..8]))
        .await
        .unwrap();
}

#[tokio::test]
async fn deleting_the_newest_backup_exposes_the_other_kind() {
    let both @ [plain, sealed] = &views(Arc::new(MemoryBlobStore::new()));
    for (view, id) in [(sealed, 1), (plain, 2), (sealed, 3)] {
        back_up(&writer(view, true), id).await.unwrap();
    }
    assert_eq!(hides(both).await, [true, false]);
    sealed
        .delete(&[format!("backups/{:020}/manifest.json", 3)])
        .await
        .unwrap();
    assert_eq!(hides(both).await, [true, true]);
}
