//! Who may use a store.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use skep_backup::BackupId;
use skep_blob::{BlobStore, GuardedStore, MemoryBlobStore};
use skep_data_dir::{Incarnation, RestoreMarker};

use super::*;

fn broker(store: &BlobRef, cluster: &str, data: &Path, from: Option<(&str, u8)>) -> OwnedStore {
    fs::create_dir_all(data).unwrap();
    let found = match from {
        None => DataDirState::Empty,
        Some((cluster, incarnation)) => DataDirState::Restored(RestoreMarker {
            backup_id: BackupId(1),
            cut: 0,
            timeline: None,
            cluster_id: cluster.to_owned(),
            incarnation: Incarnation([incarnation; 16]),
            nonce: String::new(),
            partition_count: 1,
            message_partitions: None,
            partitions: Vec::new(),
            added_partitions: 0,
            restored_at_ms: 1,
            started_at_ms: None,
            key_ceiling: 0,
            next_timeline: 0,
            layout: None,
        }),
    };
    OwnedStore::new(Arc::clone(store), (cluster, 1), data, &found)
}

async fn may_use(store: &OwnedStore) {
    store.checked().await.unwrap();
}

#[tokio::test]
async fn a_store_that_another_cluster_uses_is_refused_by_name() {
    let directory = tempfile::tempdir().unwrap();
    let [one, two] = ["one", "two"].map(|name| directory.path().join(name));
    let store: BlobRef = Arc::new(MemoryBlobStore::new());
    may_use(&broker(&store, "orders", &one, None)).await;
    for name in ["orders", "billing"] {
        let other = broker(&store, name, &two, None);
        let refused = other.checked().await.unwrap_err().to_string();
        for part in ["'orders'", one.to_str().unwrap(), "basePath", "takeOver"] {
            assert!(refused.contains(part), "{refused}");
        }
    }
    // The owner's broker can still use the store, also after a restart.
    may_use(&broker(&store, "orders", &one, None)).await;

    let heir = broker(&store, "billing", &two, None);
    heir.take_over().await.unwrap();
    may_use(&heir).await;
    let before = broker(&store, "orders", &one, None).checked().await;
    assert!(before.unwrap_err().to_string().contains("'billing'"));
}

#[tokio::test]
async fn a_restored_cluster_goes_on_with_its_store() {
    let directory = tempfile::tempdir().unwrap();
    let at = |name: &str| directory.path().join(name);
    let store: BlobRef = Arc::new(MemoryBlobStore::new());
    may_use(&broker(&store, "orders", &at("old"), None)).await;
    for node in ["new-0", "new-1"] {
        may_use(&broker(&store, "orders", &at(node), Some(("orders", 7)))).await;
    }
    let old = broker(&store, "orders", &at("old"), None).checked().await;
    assert!(old.is_err(), "two lives of a cluster share no store");
    let stranger = broker(&store, "billing", &at("stranger"), Some(("billing", 8)));
    assert!(stranger.checked().await.is_err());
}

#[tokio::test(start_paused = true)]
async fn a_former_owner_changes_no_backup_after_a_take_over() {
    let directory = tempfile::tempdir().unwrap();
    let store: BlobRef = Arc::new(MemoryBlobStore::new());
    let [old, new] = ["old", "new"].map(|name| directory.path().join(name));
    let old = Arc::new(broker(&store, "orders", &old, None));
    let guarded = GuardedStore::new(Arc::clone(&store), old);
    let path = "backups/1/manifest.json".to_owned();
    guarded.put(&path, "one".into()).await.unwrap();
    may_use(&broker(&store, "orders", &new, Some(("orders", 7)))).await;
    tokio::time::advance(FENCE_INTERVAL).await;
    let deleted = guarded.delete(std::slice::from_ref(&path)).await;
    assert!(deleted.unwrap_err().to_string().contains("takeOver"));
    assert!(guarded.put(&path, "two".into()).await.is_err());
    assert_eq!(store.get(&path).await.unwrap(), "one");
}

#[tokio::test]
async fn timelines_with_one_number_in_two_stores_have_different_ids() {
    let directory = tempfile::tempdir().unwrap();
    let mut names = Vec::new();
    for name in ["original", "copy"] {
        let store: BlobRef = Arc::new(MemoryBlobStore::new());
        let owned = broker(
            &store,
            "orders",
            &directory.path().join(name),
            Some(("orders", 7)),
        );
        may_use(&owned).await;
        names.push(*owned.timeline().lock().unwrap());
    }
    assert_eq!(names[0].number, names[1].number);
    assert_ne!(names[0].id, names[1].id);
}

#[tokio::test]
async fn broker_with_removed_data_keeps_its_backup_store() {
    let directory = tempfile::tempdir().unwrap();
    let data = directory.path().join("data");
    let store: BlobRef = Arc::new(MemoryBlobStore::new());
    may_use(&broker(&store, "orders", &data, None)).await;
    fs::remove_dir_all(&data).unwrap();
    may_use(&broker(&store, "orders", &data, None)).await;
}

#[derive(Debug)]
struct Connected(Vec<Arc<OwnedStore>>);

impl Peers for Connected {
    fn store_keys(&self) -> BoxFuture<'_, Vec<String>> {
        Box::pin(async { self.0.iter().map(|peer| peer.key_or_token()).collect() })
    }
}

#[tokio::test(start_paused = true)]
async fn a_late_broker_joins_its_restore_and_a_repetition_gets_a_new_timeline() {
    let directory = tempfile::tempdir().unwrap();
    let store: BlobRef = Arc::new(MemoryBlobStore::new());
    may_use(&broker(
        &store,
        "orders",
        &directory.path().join("old"),
        None,
    ))
    .await;
    let restored = |name: &str, peers: &[&Arc<OwnedStore>]| {
        let one = broker(
            &store,
            "orders",
            &directory.path().join(name),
            Some(("orders", 7)),
        );
        one.meet_others(Arc::new(Connected(
            peers.iter().copied().cloned().collect(),
        )));
        Arc::new(OwnedStore {
            cluster_size: 3.into(),
            ..one
        })
    };
    let timeline = async |broker: &OwnedStore| {
        may_use(broker).await;
        broker.timeline().lock().unwrap().number
    };
    let b = restored("b", &[]);
    assert!(
        b.checked()
            .await
            .unwrap_err()
            .to_string()
            .contains("quorum")
    );
    let a = restored("a", &[&b]);
    assert_eq!(timeline(&a).await, 2);
    // The first broker is gone before the second one has seen the timeline.
    assert_eq!(timeline(&restored("c", &[&b])).await, 2);
    assert_eq!((timeline(&b).await, a.repetition().await), (2, None));

    assert_eq!(timeline(&restored("b2", &[&restored("c2", &[])])).await, 3);
    assert_eq!(a.repetition().await, Some(3));
}

#[tokio::test(start_paused = true)]
async fn a_take_over_joins_the_timeline_that_its_cluster_has_just_begun() {
    let directory = tempfile::tempdir().unwrap();
    let store: BlobRef = Arc::new(MemoryBlobStore::new());
    let open = |name: &str, from| broker(&store, "orders", &directory.path().join(name), from);
    may_use(&open("old", None)).await;
    let [a, b] = ["a", "b"].map(|name| Arc::new(open(name, Some(("orders", 7)))));
    a.meet_others(Arc::new(Connected(vec![Arc::clone(&b)])));
    may_use(&a).await;
    b.take_over().await.unwrap();
    assert_eq!(b.timeline().lock().unwrap().number, 2);
    assert_eq!(b.key(), a.key());
}

/// The broker of a cluster that was promoted from `old` without the store.
fn promoted(store: &BlobRef, old: &OwnedStore, data: &Path) -> OwnedStore {
    let mut new = broker(store, "west", data, Some(("east", 7)));
    new.restored.as_mut().unwrap().origin.from = old.key();
    let owner = StoreOwner {
        cluster: "west".to_owned(),
        key: "promoted".to_owned(),
        place: String::new(),
        revision: StoreOwner::UNRECORDED,
    };
    write_store_owner(data, &owner).unwrap();
    new
}

#[tokio::test(start_paused = true)]
async fn superseded_cluster_may_only_complete_its_archive() {
    let directory = tempfile::tempdir().unwrap();
    let at = |name: &str| directory.path().join(name);
    let store: BlobRef = Arc::new(MemoryBlobStore::new());
    let old = Arc::new(broker(&store, "east", &at("old"), None));
    may_use(&old).await;
    may_use(&promoted(&store, &old, &at("new"))).await;
    tokio::time::advance(CHECK_INTERVAL).await;

    let keyless = Arc::new(broker(&store, "east", &at("keyless"), None));
    keyless.meet_others(Arc::new(Connected(vec![Arc::clone(&old)])));
    let own = format!("journal/{}/segment", old.key().unwrap());
    for owned in [old, keyless] {
        let refusal = owned.take_over().await.unwrap_err().to_string();
        assert!(refusal.contains("only return as a standby"), "{refusal}");
        let guarded = GuardedStore::new(Arc::clone(&store), owned.clone());
        guarded.put(&own, "tail".into()).await.unwrap();
        assert_eq!(guarded.get(&own).await.unwrap(), "tail");
        for path in ["journal/promoted/segment", "backups/2/manifest.json", OWNER] {
            assert!(guarded.put(path, "other".into()).await.is_err(), "{path}");
        }
        assert!(guarded.delete(std::slice::from_ref(&own)).await.is_err());
        assert!(owned.take_over_from_undone().await.is_err());
    }
}
