//! Who may use a store. A broker answers liveness probes only while a test runs it.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::sync::Weak;

use futures::future::BoxFuture;
use skep_backup::history::highest_key_floor;
use skep_backup::{BackupId, RetryPolicy};
use skep_blob::testkit::{Fault, FaultyBlobStore, Plan};
use skep_blob::{BlobStore, GuardedStore, MemoryBlobStore};
use skep_data_dir::{Incarnation, write_store_owner};
use skep_ownership::Access;
use skep_partition::EpochStart;
use skep_protocol::{Epoch, Index, PartitionId, Position};

use super::driver::CHECK_INTERVAL;
use super::guard::FENCE_INTERVAL;
use super::*;

/// The connected brokers.
#[derive(Debug)]
pub(super) struct Others(pub Vec<Weak<OwnedStore>>);

impl Others {
    fn each<T>(&self, read: impl Fn(&OwnedStore) -> T) -> Vec<T> {
        self.0
            .iter()
            .filter_map(Weak::upgrade)
            .map(|one| read(&one))
            .collect()
    }
}

impl Peers for Others {
    fn store_keys(&self) -> BoxFuture<'_, Vec<StoreKey>> {
        Box::pin(async { self.each(OwnedStore::key_or_token) })
    }

    fn writers(&self) -> BoxFuture<'_, Vec<Option<WriterStatus>>> {
        Box::pin(async { self.each(|it| Some(it.writer_status())) })
    }

    fn view(&self) -> ClusterView {
        ClusterView {
            connected: self.each(|it| it.sessions.own.node),
            is_member: true,
            has_leaders: true,
            ..ClusterView::default()
        }
    }
}

fn marker(cluster: &str) -> RestoreMarker {
    RestoreMarker {
        backup_id: BackupId::new(1),
        cut: 0,
        timeline: None,
        cluster_id: cluster.to_owned(),
        incarnation: Incarnation([7; 16]),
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
        newest_ms: None,
    }
}

pub(super) fn claimant<'a>(cluster: &'a str, directory: &'a Path) -> Claimant<'a> {
    Claimant {
        cluster,
        cluster_size: 1,
        can_rejoin: true,
        node: 0,
        place: place(directory),
        directory,
        marker: None,
    }
}

pub(super) async fn open(store: &BlobRef, broker: Claimant<'_>) -> Arc<OwnedStore> {
    let data = StartingData {
        directory: broker.directory,
        marker: broker.marker,
        is_first_run: fs::create_dir(broker.directory).is_ok(),
    };
    let owned = OwnedStore::new(Arc::clone(store), broker);
    owned.activate(data).await.unwrap();
    Arc::new(owned)
}

async fn connect(
    store: &BlobRef,
    broker: Claimant<'_>,
    peers: &[&Arc<OwnedStore>],
) -> Arc<OwnedStore> {
    let owned = open(store, broker).await;
    owned.meet_others(Arc::new(Others(
        peers.iter().copied().map(Arc::downgrade).collect(),
    )));
    owned
}

/// A single broker, possibly restored from the backup of a cluster with the name `from`.
pub async fn broker(
    store: &BlobRef,
    cluster: &str,
    data: &Path,
    from: Option<&str>,
) -> Arc<OwnedStore> {
    let marker = from.map(marker);
    connect(
        store,
        Claimant {
            marker: marker.as_ref(),
            ..claimant(cluster, data)
        },
        &[],
    )
    .await
}

/// Returns the number of its timeline.
async fn owns(broker: &OwnedStore) -> u32 {
    broker.require(Access::Write).await.unwrap();
    broker.timeline().lock().number
}

async fn refusal(broker: &OwnedStore) -> String {
    broker.require(Access::Write).await.unwrap_err().to_string()
}

/// A store, its owner, and the paths of data directories.
async fn owned() -> (BlobRef, Arc<OwnedStore>, impl Fn(&str) -> PathBuf) {
    let (store, directory): (BlobRef, _) = (
        Arc::new(MemoryBlobStore::new()),
        tempfile::tempdir().unwrap(),
    );
    let at = move |name: &str| directory.path().join(name);
    let old = broker(&store, "orders", &at("old"), None).await;
    assert_eq!(owns(&old).await, 1);
    (store, old, at)
}

#[tokio::test(start_paused = true)]
async fn a_repaired_store_can_be_used_at_once() {
    let refusal = Plan::From(0, Fault::Refuse(BlobErrorKind::Other));
    let faulty = FaultyBlobStore::new(Arc::new(MemoryBlobStore::new()), refusal);
    let (faulty, directory) = (Arc::new(faulty), tempfile::tempdir().unwrap());
    let store: BlobRef = faulty.clone();
    let owner = broker(&store, "orders", &directory.path().join("data"), None).await;
    owner.require(Access::Read).await.unwrap_err();
    faulty.set_plan(Plan::None);
    assert_eq!(owns(&owner).await, 1);
}

#[tokio::test(start_paused = true)]
async fn a_store_that_another_cluster_uses_is_refused_by_name() {
    let (store, _, at) = owned().await;
    fs::create_dir(at("used")).unwrap();
    for (name, data, from) in [
        ("billing", "new", None),
        ("billing", "restored", Some("billing")),
        ("orders", "used", None),
    ] {
        let other = broker(&store, name, &at(data), from).await;
        let refused = refusal(&other).await;
        for part in [
            "'orders'",
            at("old").to_str().unwrap(),
            "basePath",
            "takeOver",
        ] {
            assert!(refused.contains(part), "{refused}");
        }
        assert_eq!(other.permit().commands, Admission::Accept);
    }
    let heir = broker(&store, "billing", &at("new"), None).await;
    heir.choose().await.unwrap();
    assert_eq!(owns(&heir).await, 2);
    let old = broker(&store, "orders", &at("old"), None).await;
    assert!(refusal(&old).await.contains("an operator has given"));
}

#[tokio::test(start_paused = true)]
async fn an_owner_returns_after_a_test_restore_and_reports_the_fork() {
    let (store, _, at) = owned().await;
    assert_eq!(
        owns(&*broker(&store, "orders", &at("test"), Some("orders")).await).await,
        2
    );
    let old = broker(&store, "orders", &at("old"), None).await;
    assert_eq!((owns(&old).await, old.fork()), (1, Some(2)));
    old.choose().await.unwrap();
    assert_eq!(old.problem(), None);
}

#[tokio::test(start_paused = true)]
async fn an_owner_publishes_the_counter_of_a_later_leader_at_once() {
    const COUNTER: u64 = 1 << 48;
    let (store, owner, _at) = owned().await;
    tokio::spawn(Arc::clone(&owner).run());
    // With paused time, a sleep ends only when all other tasks wait.
    tokio::time::sleep(CHECK_INTERVAL / 10).await;
    let start = EpochStart {
        index: Index(9),
        epoch: Epoch(2),
        position: Position(42),
        time: None,
        previous_time: 0,
        key_counter: COUNTER,
    };
    owner.continuity().begin_epoch(PartitionId(1), &start);
    tokio::time::sleep(Duration::from_millis(1)).await;
    let floor = highest_key_floor(&*store, &RetryPolicy::never()).await;
    assert_eq!(floor.unwrap(), COUNTER);
}

#[tokio::test(start_paused = true)]
async fn a_displaced_owner_only_completes_its_archive() {
    let (store, old, at) = owned().await;
    let guarded = GuardedStore::new(Arc::clone(&store), old.clone());
    let path = "backups/1/note".to_owned();
    guarded.put(&path, "one".into()).await.unwrap();
    let new = broker(&store, "orders", &at("new"), Some("orders")).await;
    owns(&new).await;
    tokio::spawn(Arc::clone(&new).run());
    tokio::time::advance(FENCE_INTERVAL).await;
    let deleted = guarded.delete(std::slice::from_ref(&path)).await;
    assert!(deleted.unwrap_err().to_string().contains("takeOver"));
    assert!(guarded.put(&path, "two".into()).await.is_err());
    assert_eq!(store.get(&path).await.unwrap(), "one");
    guarded
        .put(
            &format!("journal/{}/segment", old.key().unwrap()),
            "tail".into(),
        )
        .await
        .unwrap();
    owns(&new).await;
    assert_eq!(
        (old.permit().commands, new.fork()),
        (Admission::Refuse, Some(1))
    );
}

#[tokio::test(start_paused = true)]
async fn timelines_with_one_number_in_two_stores_have_different_ids() {
    let [first, second] = [owned().await.1, owned().await.1].map(|it| *it.timeline().lock());
    assert!(first.number == second.number && first.id != second.id);
}

#[tokio::test(start_paused = true)]
async fn broker_with_removed_data_keeps_its_backup_store() {
    let (store, _, at) = owned().await;
    fs::remove_dir_all(at("old")).unwrap();
    for (data, timeline) in [("old", 2), ("elsewhere", 3)] {
        assert_eq!(
            owns(&*broker(&store, "orders", &at(data), None).await).await,
            timeline
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_late_broker_joins_its_restore_and_a_repetition_gets_a_new_timeline() {
    let ((store, _, at), marker) = (owned().await, marker("orders"));
    let restored = async |number: u32, peers: &[&Arc<OwnedStore>]| {
        let data = at(&number.to_string());
        let one = Claimant {
            cluster_size: 3,
            can_rejoin: false,
            node: number % 10,
            marker: Some(&marker),
            ..claimant("orders", &data)
        };
        connect(&store, one, peers).await
    };
    let b = restored(1, &[]).await;
    assert!(refusal(&b).await.contains("quorum"));
    let a = restored(0, &[&b]).await;
    assert_eq!(owns(&a).await, 2);
    // The first broker is gone before the second one has seen the timeline.
    assert_eq!(owns(&*restored(2, &[&b]).await).await, 2);
    b.choose().await.unwrap();
    assert_eq!((owns(&b).await, a.repetition().await), (2, None));

    let c = restored(12, &[]).await;
    assert_eq!(owns(&*restored(11, &[&c]).await).await, 3);
    assert_eq!(a.repetition().await, Some(3));
}

#[tokio::test(start_paused = true)]
async fn superseded_cluster_may_only_complete_its_archive() {
    let (store, old, at) = owned().await;
    let (data, marker) = (
        at("new"),
        RestoreMarker {
            timeline: old.key(),
            ..marker("orders")
        },
    );
    fs::create_dir(&data).unwrap();
    write_store_owner(
        &data,
        &StoreOwner {
            revision: StoreOwner::UNRECORDED,
            ..old.as_owner("promoted")
        },
    )
    .unwrap();
    owns(
        &*connect(
            &store,
            Claimant {
                marker: Some(&marker),
                ..claimant("west", &data)
            },
            &[],
        )
        .await,
    )
    .await;
    tokio::time::advance(CHECK_INTERVAL).await;

    let keyless = connect(&store, claimant("orders", &at("keyless")), &[&old]).await;
    let own = format!("journal/{}/segment", old.key().unwrap());
    for owned in [keyless, old] {
        let refusal = owned.choose().await.unwrap_err().to_string();
        assert!(refusal.contains("only return as a standby"), "{refusal}");
        let guarded = GuardedStore::new(Arc::clone(&store), owned.clone());
        guarded.put(&own, "tail".into()).await.unwrap();
        assert_eq!(guarded.get(&own).await.unwrap(), "tail");
        for path in [
            "journal/promoted/segment",
            "backups/2/manifest.json",
            StoreOwner::PATH,
        ] {
            assert!(guarded.put(path, "other".into()).await.is_err(), "{path}");
        }
        assert!(guarded.delete(std::slice::from_ref(&own)).await.is_err());
    }
}

#[tokio::test(start_paused = true)]
async fn a_restore_from_before_a_fork_does_not_decide_it() {
    let (store, old, at) = owned().await;
    owns(&*broker(&store, "orders", &at("test"), Some("orders")).await).await;
    assert_eq!((owns(&old).await, old.fork()), (1, Some(2)));
    for (next_timeline, fork) in [(2, Some(3)), (5, None)] {
        let (data, marker) = (
            at(&next_timeline.to_string()),
            RestoreMarker {
                next_timeline,
                ..marker("orders")
            },
        );
        let restored = connect(
            &store,
            Claimant {
                marker: Some(&marker),
                ..claimant("orders", &data)
            },
            &[],
        )
        .await;
        owns(&restored).await;
        assert_eq!(restored.fork(), fork);
    }
}

#[tokio::test(start_paused = true)]
async fn a_cluster_that_the_previous_release_has_isolated_serves_if_no_owner_runs() {
    let (store, old, at) = owned().await;
    let mut activation = old.continuity.activation();
    (activation.ownership, activation.isolated_from) = (None, Some(store.location()));
    activation.write(&at("old")).unwrap();
    let upgraded = broker(&store, "orders", &at("old"), None).await;
    assert_eq!((owns(&upgraded).await, upgraded.fork()), (2, Some(1)));
}
