//! Clones and rollbacks of volumes. Unless they move, brokers keep their places, as in pods.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use skep_backup::RetryPolicy;
use skep_backup::history::{Head, WriterSession};
use skep_backup::journal::{JournalName, LogHash, LogPlace, SegmentDraft, append};
use skep_blob::testkit::{Fault, FaultyBlobStore, Op, Plan};
use skep_blob::{AppendOnlyStore, BlobStore, GuardedStore, MemoryBlobStore};
use skep_ownership::Access;
use skep_partition::EpochStart;
use skep_protocol::{CutId, Epoch, EpochEntry, Index, LogEntry, PartitionId, Position, Sequence};
use tempfile::{TempDir, tempdir};
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::driver::CHECK_INTERVAL;
use super::tests::{Others, broker, claimant, open};
use super::*;

const OUTAGE: Plan = Plan::From(0, Fault::Refuse(BlobErrorKind::Unreachable));

/// Three brokers, which crash when this is dropped.
struct Cluster {
    brokers: Vec<Arc<OwnedStore>>,
    link: Arc<FaultyBlobStore>,
    _tasks: JoinSet<()>,
}

impl Cluster {
    async fn start(store: &BlobRef, volumes: &TempDir, plan: Plan) -> Cluster {
        Cluster::start_on("skep", store, volumes, plan).await
    }

    async fn start_on(hosts: &str, store: &BlobRef, volumes: &TempDir, plan: Plan) -> Cluster {
        let link = Arc::new(FaultyBlobStore::new(Arc::clone(store), plan));
        let mut brokers = Vec::new();
        for node in 0..3 {
            let directory = &volumes.path().join(node.to_string());
            let broker = Claimant {
                cluster_size: 3,
                node,
                place: format!("{hosts}-{node}:/data"),
                ..claimant("orders", directory)
            };
            let owned = open(&(link.clone() as BlobRef), broker).await;
            owned.prepare_comparison(&[(1, 5)]).await;
            brokers.push(owned);
        }
        for broker in &brokers {
            let others = brokers.iter().filter(|one| !Arc::ptr_eq(one, broker));
            broker.meet_others(Arc::new(Others(others.map(Arc::downgrade).collect())));
        }
        let _tasks = brokers.iter().cloned().map(OwnedStore::run).collect();
        Cluster {
            brokers,
            link,
            _tasks,
        }
    }

    /// Asserts the state of all brokers after a while, and returns their common key.
    async fn settle(&self, state: State) -> Option<String> {
        sleep(CHECK_INTERVAL * 5).await;
        for broker in &self.brokers {
            assert_eq!(
                (broker.permit().state, broker.key()),
                (state, self.brokers[0].key())
            );
        }
        self.brokers[0].key()
    }

    /// Lets a broker begin an epoch, and returns whether its keys have jumped.
    fn lead(&self, node: usize, index: u64, epoch: u64, time: i64) -> bool {
        let continuity = self.brokers[node].continuity();
        let before = continuity.key_floor();
        let start = EpochStart {
            index: Index(index),
            epoch: Epoch(epoch),
            position: Position(0),
            time: Some(time),
            previous_time: 0,
            key_counter: 0,
        };
        continuity.begin_epoch(PartitionId(1), &start);
        continuity.key_floor() > before
    }

    async fn recover_at(&self, end: u64) -> bool {
        let all = self.brokers.iter().map(|it| it.recover_at(vec![(1, end)]));
        futures::future::join_all(all).await == [true; 3]
    }

    /// Archives entry 20, which begins epoch 3 at the time 500.
    async fn archive(&self, log: &str) -> Result<(), BackupError> {
        let partition = skep_backup::PartitionId(1);
        let begin = LogPlace {
            next: Index(20),
            epoch: Epoch(2),
            sequence: Sequence(0),
            position: Position(0),
            time: 0,
            cut: CutId::NONE,
            hash: LogHash::NONE,
        };
        let mut draft = SegmentDraft::after(partition, begin);
        draft
            .add(
                &LogEntry::Epoch(EpochEntry {
                    nonce: 1,
                    time: 500,
                })
                .encode(),
            )
            .unwrap();
        let store = GuardedStore::new(self.link.clone(), self.brokers[2].clone());
        let (journal, segment) = (JournalName::first(log, partition), draft.finish().unwrap());
        append(&store, &journal, &segment, &RetryPolicy::never())
            .await
            .map(drop)
    }
}

/// A store that forbids deletions, the volumes of its running owner, that cluster, and its key.
async fn original(plan: Plan) -> (BlobRef, TempDir, Cluster, String) {
    let store: BlobRef = Arc::new(AppendOnlyStore::new(Arc::new(MemoryBlobStore::new())));
    let volumes = tempdir().unwrap();
    let cluster = Cluster::start(&store, &volumes, plan).await;
    let key = cluster.settle(State::Owner).await.unwrap();
    (store, volumes, cluster, key)
}

fn clone_of(volumes: &TempDir) -> TempDir {
    let clone = tempdir().unwrap();
    for node in ["0", "1", "2"] {
        let target = clone.path().join(node);
        fs::create_dir(&target).unwrap();
        for file in fs::read_dir(volumes.path().join(node)).unwrap().flatten() {
            fs::copy(file.path(), target.join(file.file_name())).unwrap();
        }
    }
    clone
}

async fn timelines(store: &BlobRef) -> usize {
    let head = Head::read(&**store, &RetryPolicy::never()).await;
    head.unwrap().history.all().len()
}

#[tokio::test(start_paused = true)]
async fn clone_stays_isolated_until_its_take_over_branches() {
    let slow = Plan::From(0, Fault::Slow(Duration::from_millis(1_500)));
    let unconditional = Plan::Every(Op::PutIfAbsent, Fault::Refuse(BlobErrorKind::NotSupported));
    for plan in [Plan::None, slow, unconditional] {
        let (store, volumes, owner, key) = original(plan.clone()).await;
        let copies = clone_of(&volumes);
        let clone = Cluster::start(&store, &copies, plan.clone()).await;
        assert!(!clone.brokers[0].permit().allows(Access::Export));
        let refusal = clone.archive(&key).await.unwrap_err().to_string();
        assert!(
            refusal.contains("--drill") && refusal.contains("takeOver"),
            "{refusal}"
        );
        clone.settle(State::Isolated).await;
        owner.settle(State::Owner).await;

        drop((owner, clone));
        let clone = Cluster::start(&store, &copies, plan.clone()).await;
        clone.settle(State::Isolated).await;
        let owner = Cluster::start(&store, &volumes, plan).await;
        assert_eq!(owner.settle(State::Owner).await.unwrap(), key);

        clone.brokers[1].choose().await.unwrap();
        // Otherwise a restart would undo it.
        assert!(
            clone
                .brokers
                .iter()
                .all(|one| !one.writer_status().is_isolated)
        );
        assert_ne!(clone.settle(State::Owner).await.unwrap(), key);
        assert_eq!(
            (timelines(&store).await, clone.brokers[2].problem()),
            (2, None)
        );
        // The clone has left that log, so the original saves its last work.
        owner.archive(&key).await.unwrap();
        assert!(
            owner
                .brokers
                .iter()
                .all(|one| !one.permit().allows(Access::Export))
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_move_begins_one_timeline_and_a_restart_none() {
    let (store, volumes, mut cluster, key) = original(Plan::None).await;
    for (hosts, is_clean, expected) in [("new", true, 2), ("new", false, 2), ("skep", false, 3)] {
        for broker in cluster.brokers.iter().filter(|_| is_clean) {
            broker.leave_session(false).await;
        }
        drop(cluster);
        cluster = Cluster::start_on(hosts, &store, &volumes, Plan::None).await;
        assert_eq!(cluster.settle(State::Owner).await.unwrap(), key);
        assert_eq!(
            (timelines(&store).await, cluster.brokers[0].problem()),
            (expected, None)
        );
    }
}

#[tokio::test(start_paused = true)]
async fn an_original_that_returns_beside_its_clone_opens_a_fork() {
    let (store, volumes, owner, key) = original(Plan::None).await;
    drop(owner);
    let copies = clone_of(&volumes);
    let clone = Cluster::start_on("test", &store, &copies, Plan::None).await;
    clone.settle(State::Owner).await;

    // A further copy has no branch.
    let others = clone_of(&volumes);
    let other = Cluster::start_on("other", &store, &others, Plan::None).await;
    other.settle(State::Isolated).await;
    assert_eq!(clone.brokers[0].fork(), None);

    let owner = Cluster::start(&store, &volumes, Plan::None).await;
    owner.settle(State::Isolated).await;
    let forks = [&owner, &clone, &other].map(|it| it.brokers[0].fork());
    assert_eq!(forks, [Some(1), Some(1), None]);

    clone.brokers[0].choose().await.unwrap();
    owner.settle(State::Isolated).await;
    assert_eq!(clone.settle(State::Owner).await.unwrap(), key);
    assert_eq!(
        (timelines(&store).await, clone.brokers[0].fork()),
        (2, None)
    );
}

#[tokio::test(start_paused = true)]
async fn empty_cluster_in_the_same_place_does_not_displace_the_owner() {
    let (store, _volumes, owner, _) = original(Plan::None).await;
    let volumes = tempdir().unwrap();
    let empty = Cluster::start(&store, &volumes, Plan::None).await;
    assert!(empty.brokers[0].require(Access::Write).await.is_err());
    owner.settle(State::Owner).await;
    assert_eq!(timelines(&store).await, 1);
}

#[tokio::test(start_paused = true)]
async fn owner_that_was_cut_off_shares_no_timeline_with_a_clone() {
    let (store, volumes, owner, key) = original(Plan::None).await;
    owner.link.set_plan(OUTAGE);
    let copies = clone_of(&volumes);
    let clone = Cluster::start(&store, &copies, Plan::None).await;
    clone.archive(&key).await.unwrap();
    assert!(owner.brokers[0].permit().allows(Access::Export));
    drop(clone);
    owner.link.set_plan(Plan::None);
    assert!(owner.archive(&key).await.is_err());
    assert_ne!(owner.settle(State::Owner).await.unwrap(), key);
}

#[tokio::test(start_paused = true)]
async fn each_rollback_begins_one_timeline_on_all_brokers() {
    let (store, snapshot, owner, key) = original(Plan::None).await;
    owner.archive(&key).await.unwrap();
    drop(owner);
    for expected in [2, 3] {
        let volumes = clone_of(&snapshot);
        let cluster = Cluster::start(&store, &volumes, Plan::None).await;
        // Neither the epoch nor the clock shows it.
        assert!(cluster.lead(1, 6, 2, 100));
        assert!(!cluster.brokers[1].permit().allows(Access::Export));
        assert_ne!(cluster.settle(State::Owner).await.unwrap(), key);
        assert_eq!(timelines(&store).await, expected);
        assert!(
            cluster
                .brokers
                .iter()
                .all(|one| one.continuity.key_floor() > 0)
        );
        assert!(
            cluster.brokers[2]
                .problem()
                .unwrap()
                .contains(&format!("--timeline={}", expected - 1))
        );
        cluster.brokers[2].choose().await.unwrap();
        assert_eq!(
            (timelines(&store).await, cluster.brokers[2].problem()),
            (expected, None)
        );
    }
}

#[tokio::test(start_paused = true)]
async fn rollback_is_found_after_the_log_has_grown_in_an_outage() {
    let (store, volumes, owner, key) = original(Plan::None).await;
    owner.archive(&key).await.unwrap();
    drop(owner);
    let cluster = Cluster::start(&store, &volumes, OUTAGE).await;
    assert!(cluster.lead(0, 6, 2, 900));
    cluster.settle(State::Unavailable).await;
    drop(cluster);
    let cluster = Cluster::start(&store, &volumes, Plan::None).await;
    cluster.lead(2, 99, 9, 999);
    assert!(cluster.archive(&key).await.is_err());
    assert_ne!(cluster.settle(State::Owner).await.unwrap(), key);
}

#[tokio::test(start_paused = true)]
async fn former_leader_and_failover_do_not_branch() {
    let (store, volumes, owner, key) = original(Plan::None).await;
    owner.archive(&key).await.unwrap();
    drop(owner);
    let cluster = Cluster::start(&store, &volumes, OUTAGE).await;
    cluster.lead(0, 6, 2, 100);
    cluster.link.set_plan(Plan::None);
    cluster.settle(State::Owner).await;
    cluster.link.set_plan(OUTAGE);
    assert!(!cluster.lead(1, 22, 4, 600));
    assert_eq!(cluster.settle(State::Owner).await.unwrap(), key);
}

#[tokio::test(start_paused = true)]
async fn idle_session_is_cheap_and_a_clean_stop_needs_no_question() {
    let (store, volumes, owner, _) = original(Plan::None).await;
    owner.link.set_plan(Plan::None);
    sleep(Duration::from_secs(1_000)).await;
    assert!(owner.link.calls() <= 1_500, "{}", owner.link.calls());
    for broker in &owner.brokers {
        broker.leave_session(false).await;
    }
    drop(owner);
    let revision = async || WriterSession::read(&*store).await.unwrap().revision;
    let before = revision().await;
    Cluster::start(&store, &volumes, Plan::None)
        .await
        .settle(State::Owner)
        .await;
    assert_eq!(revision().await, before + 1);
}

#[tokio::test]
async fn writer_session_of_version_1_is_read() {
    let golden = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../../testdata/golden/writer-session-v1.json"
    );
    let (store, bytes) = (MemoryBlobStore::new(), fs::read(golden).unwrap());
    store
        .put("writers/0000000007.json", bytes.clone().into())
        .await
        .unwrap();
    let session = WriterSession::read(&store).await.unwrap();
    assert_eq!((session.revision, session.members.len()), (7, 3));
    session.append(&store).await.unwrap();
    assert_eq!(store.get("writers/0000000008.json").await.unwrap(), bytes);
}

#[tokio::test(start_paused = true)]
async fn a_take_over_at_a_broker_with_the_former_key_begins_no_timeline() {
    let (store, snapshot, owner, key) = original(Plan::None).await;
    owner.archive(&key).await.unwrap();
    drop(owner);
    let cluster = Cluster::start(&store, &snapshot, Plan::None).await;
    cluster.settle(State::Owner).await;
    cluster.lead(1, 6, 2, 100);
    cluster.brokers[1].require(Access::Write).await.unwrap();
    assert_eq!(cluster.brokers[2].key().unwrap(), key);
    cluster.brokers[2].choose().await.unwrap();
    assert_ne!(cluster.settle(State::Owner).await.unwrap(), key);
    assert_eq!(timelines(&store).await, 2);
}

#[tokio::test(start_paused = true)]
async fn an_empty_broker_does_not_replace_a_larger_cluster_that_is_silent() {
    let (store, volumes, owner, _) = original(Plan::None).await;
    owner.link.set_plan(OUTAGE);
    let alone = broker(&store, "orders", &volumes.path().join("empty"), None).await;
    assert!(alone.require(Access::Write).await.is_err());
    assert_eq!(
        (alone.permit().state, timelines(&store).await),
        (State::Incomplete, 1)
    );
}

#[tokio::test(start_paused = true)]
async fn only_a_recovery_that_lacks_archived_work_is_reported() {
    for (end, fork) in [(20, Some(1)), (21, None)] {
        let (_store, _volumes, owner, key) = original(Plan::None).await;
        owner.archive(&key).await.unwrap();
        let has_all_work = owner.recover_at(end).await;
        owner.brokers[1].continuity.branch(has_all_work);
        assert_ne!(owner.settle(State::Owner).await.unwrap(), key);
        assert_eq!(owner.brokers[0].fork(), fork);
    }
}

#[tokio::test(start_paused = true)]
async fn work_that_is_archived_during_a_recovery_opens_a_fork() {
    let (_store, _volumes, owner, key) = original(Plan::None).await;
    assert!(owner.recover_at(20).await);
    owner.archive(&key).await.unwrap();
    owner.brokers[1].continuity.branch(true);
    assert_ne!(owner.settle(State::Owner).await.unwrap(), key);
    assert_eq!(owner.brokers[0].fork(), Some(1));
}

#[tokio::test(start_paused = true)]
async fn a_restart_during_a_recovery_does_not_change_its_result() {
    for (archives, fork) in [(true, Some(1)), (false, None)] {
        let (store, volumes, owner, key) = original(Plan::None).await;
        assert!(owner.recover_at(20).await);
        if archives {
            owner.archive(&key).await.unwrap();
        }
        owner.brokers[1].continuity.branch(true);
        drop(owner);
        let owner = Cluster::start(&store, &volumes, Plan::None).await;
        assert_ne!(owner.settle(State::Owner).await.unwrap(), key);
        assert_eq!(owner.brokers[0].fork(), fork);
    }
}
