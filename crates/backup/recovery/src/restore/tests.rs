//! Moments of two partitions, restored from a store in memory and compared with a fold of the log
//! that knows nothing of layers, runs and stores.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::{Duration, UNIX_EPOCH};

use bytes::Bytes;
use skep_backup::journal::{JournalName, LogHash, LogPlace, SegmentDraft, append};
use skep_backup::{
    Base, Content, ContentError, LogOfCheckpoint, PartitionIdentity, UploadOptions, UploadRequest,
    Visit, publish, upload_chunks,
};
use skep_blob::MemoryBlobStore;
use skep_config::Source;
use skep_data_dir::partition_directory;
use skep_engine::tables::{checkpoint, prefix};
use skep_protocol::{
    Batch, BatchHeader, CUT_KEY, CheckpointId, Cut, Epoch, Index, LogEntry, Position, Sequence,
    WriteOp,
};
use skep_state::{KeyRange, Read, Visit as ScanVisit};
use skep_store::{PartitionStore, StoreOptions};

use super::*;
use crate::restore::LayoutSource;

pub(crate) const TIMELINE: &str = "first";
const PARTITIONS: u32 = 2;
/// The time of the backup.
pub(crate) const BEGAN: i64 = 1_766_063_000_000;
const BATCHES: i64 = 60;
const KEYS: u64 = 40;
/// Tables of the engine: one of instances, and one of what was deployed, with keys from here on.
const TABLES: [u8; 2] = [prefix::INCIDENT_BY_OWNER, prefix::LATEST_PROCESSES];
const DEPLOYED_FROM: u8 = 20;

pub(crate) type Pairs = BTreeMap<Vec<u8>, Vec<u8>>;

/// Numbers that look random and are the same in each run.
pub(crate) struct Random(pub u64);

impl Random {
    fn below(&mut self, end: u64) -> u64 {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        (self.0 >> 33) % end
    }
}

/// A partition, with its state before each cut.
struct History {
    state: Pairs,
    at: BTreeMap<i64, Pairs>,
}

impl Content for History {
    fn scan(
        &self,
        from: &[u8],
        visit: &mut dyn FnMut(&[u8], &[u8]) -> Visit,
    ) -> Result<(), ContentError> {
        for (key, value) in self.state.range(from.to_vec()..) {
            if visit(key, value) == Visit::Stop {
                break;
            }
        }
        Ok(())
    }
}

pub(crate) fn identity(partition: u32) -> PartitionIdentity {
    PartitionIdentity {
        cluster_id: "test".to_owned(),
        backup_id: skep_backup::BackupId::new(7),
        partition: PartitionId(partition),
        partition_count: PARTITIONS,
        message_partitions: None,
        state_version: Bookkeeping::VERSION,
        broker_version: "test".to_owned(),
        node_id: 0,
        checkpoint_position: 9,
        epoch: 3,
        snapshot_id: None,
    }
}

pub(super) async fn back_up(store: &BlobRef, partition: u32, state: Pairs) {
    back_up_at(store, identity(partition), state, 0).await;
}

/// Stores a backup of the state after so many batches.
pub(crate) async fn back_up_at(
    store: &BlobRef,
    identity: PartitionIdentity,
    state: Pairs,
    batches: u64,
) {
    let (at, time) = (BTreeMap::new(), BEGAN as u64 + batches * 1000);
    let request = UploadRequest {
        identity,
        content: Arc::new(History { state, at }),
        base: Base::None,
        checkpoint_time_ms: time,
        now_ms: Arc::new(move || time + 5),
        index: None,
        log: Some(LogOfCheckpoint {
            timeline: TIMELINE.to_owned(),
            index: 100 + batches,
        }),
        cancel: Cancel::new(),
    };
    let options = UploadOptions::default();
    let draft = upload_chunks(store, &request, &options).await.unwrap();
    let published = publish(store, draft, &options, &request.cancel).await;
    published.unwrap();
}

fn table_key(key: u8) -> Vec<u8> {
    vec![TABLES[usize::from(key >= DEPLOYED_FROM)], key]
}

/// Writes some keys, as the engine does: one write for each, in order.
pub(crate) fn writes(random: &mut Random, state: &mut Pairs, cut: i64) -> Vec<(Bytes, WriteOp)> {
    let mut keys: Vec<_> = (0..4).map(|_| random.below(KEYS) as u8).collect();
    keys.sort_unstable();
    keys.dedup();
    let mut writes = Vec::new();
    for key in keys {
        let key = table_key(key);
        let value = random.0.to_le_bytes().to_vec();
        let op = match state.contains_key(&key) {
            true if random.below(2) == 0 => WriteOp::Delete,
            true => WriteOp::Put(value.clone().into()),
            false => WriteOp::Insert(value.clone().into()),
        };
        match &op {
            WriteOp::Delete => state.remove(&key),
            _ => state.insert(key.clone(), value),
        };
        writes.push((key.into(), op));
    }
    let cut = Cut {
        id: CutId(cut),
        is_last: false,
    };
    // Another partition may not have this checkpoint yet.
    let later = checkpoint::Checkpoint {
        id: CheckpointId::new(8),
        position: Position(9),
        generation: 0,
    };
    let (key, later) = later.to_pair();
    writes.push((key.into(), WriteOp::Put(later.into())));
    writes.push((Bytes::from_static(&CUT_KEY), WriteOp::Put(cut.encode())));
    // Of the cluster before, so that the restored one must not have it.
    let running = Bytes::from_static(&[prefix::BACKUPS, 1]);
    writes.push((running, WriteOp::Put(Bytes::from_static(b"running"))));
    writes
}

/// A backup, and a journal of [`BATCHES`] batches behind it, each with a cut.
async fn partition(store: &BlobRef, partition: u32) -> History {
    let mut random = Random(u64::from(partition));
    let mut state = Pairs::new();
    for key in (0..KEYS).step_by(2) {
        state.insert(table_key(key as u8), vec![0]);
    }
    back_up(store, partition, state.clone()).await;
    let mut draft = SegmentDraft::after(
        PartitionId(partition),
        LogPlace {
            next: Index(101),
            epoch: Epoch(3),
            sequence: Sequence(5),
            position: Position(9),
            time: BEGAN,
            cut: CutId::NONE,
            hash: LogHash::NONE,
        },
    );
    let journal = JournalName::first(TIMELINE, PartitionId(partition));
    let mut at = BTreeMap::new();
    for number in 1..=BATCHES {
        let time = BEGAN + number * 1000;
        at.insert(time, state.clone());
        let batch = Batch {
            header: BatchHeader {
                epoch: Epoch(3),
                sequence: Sequence(5 + number as u64),
                time,
                first_position: Position(10),
                checkpoint: CheckpointId::NONE,
            },
            records: Vec::new(),
            writes: writes(&mut random, &mut state, time),
        };
        let entry = LogEntry::Batch(batch).encode();
        draft.add(&entry).unwrap();
        if number % 25 == 0 || number == BATCHES {
            let segment = draft.finish().unwrap();
            let retry = RetryPolicy::never();
            append(&**store, &journal, &segment, &retry).await.unwrap();
            draft = SegmentDraft::after(PartitionId(partition), draft.end());
        }
    }
    History { state, at }
}

struct Unseen;

impl Progress for Unseen {
    fn begin(&self, _: PartitionId, _: u64, _: u64) {}

    fn advance(&self, _: PartitionId, _: u64, _: u64) {}
}

struct Node {
    store: BlobRef,
    directory: tempfile::TempDir,
}

impl Node {
    fn data(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    async fn restore(&self, name: &str, point: WantedPoint) -> Result<Restored, RestoreError> {
        self.restore_into(name, point, PARTITIONS).await
    }

    async fn restore_into(
        &self,
        name: &str,
        point: WantedPoint,
        partitions: u32,
    ) -> Result<Restored, RestoreError> {
        let partitions = partitions.to_string();
        let data = self.data(name).display().to_string();
        let variables = [
            ("ZEEBE_BROKER_DATA_DIRECTORY", data.as_str()),
            ("ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT", partitions.as_str()),
        ];
        let variables = variables.map(|(name, value)| (name.to_owned(), value.to_owned()));
        let source = Source::new("", "", variables).unwrap();
        let config = BrokerConfig::from_source(&source).unwrap();
        let request = RestoreRequest {
            keeps_identity: false,
            erased: crate::restore::Erased::Ignored,
            patience: Duration::ZERO,
            defers_history: false,
            layout: LayoutSource::InEffect,
            timeline: None,
            point,
            nonce: String::new(),
            dry_run: false,
        };
        let (store, cancel) = (&self.store, Cancel::new());
        restore(&config, store, &request, Arc::new(Unseen), cancel).await
    }

    fn marker(&self, name: &str) -> RestoreMarker {
        match inspect_data_dir(&self.data(name)).unwrap() {
            DataDirState::Restored(marker) => marker,
            other => panic!("{other:?}"),
        }
    }

    /// The restored content of a partition: that of the engine, and the rest.
    fn content(&self, name: &str, partition: u32) -> (Pairs, PartitionStore) {
        let directory = partition_directory(&self.data(name), partition);
        let store = PartitionStore::open(&directory, &StoreOptions::default()).unwrap();
        let mut pairs = Pairs::new();
        store
            .scan(KeyRange::ALL, &mut |key, value| {
                pairs.insert(key.to_vec(), value.to_vec());
                ScanVisit::Next
            })
            .unwrap();
        pairs.retain(|key, _| key[0] != 1 && key[0] != prefix::CHECKPOINT);
        (pairs, store)
    }
}

pub(crate) fn at(time: i64) -> WantedPoint {
    WantedPoint::At(UNIX_EPOCH + Duration::from_millis(time as u64))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_moment_has_the_state_right_before_its_cut() {
    let store: BlobRef = Arc::new(MemoryBlobStore::new());
    let histories = [partition(&store, 1).await, partition(&store, 2).await];
    let node = Node {
        store,
        directory: tempfile::tempdir().unwrap(),
    };
    for number in [1, 24, 25, 26, 59, 60] {
        let name = number.to_string();
        let cut = BEGAN + number * 1000;
        // Cuts lie a second apart.
        let restored = node.restore(&name, at(cut + 999)).await.unwrap();
        assert_eq!(restored.outcome, Outcome::Done);
        assert_eq!(restored.point.cut, CutId(cut));
        let place = restored.place.unwrap();
        let end = (BEGAN + BATCHES * 1000) as u64;
        assert_eq!((place.time_ms, place.newest_ms), (cut as u64, end));
        for (partition, history) in (1..).zip(&histories) {
            let (pairs, store) = node.content(&name, partition);
            assert_eq!(pairs, history.at[&cut], "partition {partition} at {number}");
            let applied = Bookkeeping::read(&store).unwrap();
            let sequence = Sequence(if number == 1 { 0 } else { 4 + number as u64 });
            assert_eq!((applied.epoch(), applied.sequence()), (Epoch(3), sequence));
            assert_eq!((applied.position, applied.time), (9, cut - 1000));
            assert_eq!(checkpoint::latest(&store).unwrap().id, CheckpointId::new(7));
            let latest = store.get(&CUT_KEY).unwrap().unwrap();
            assert_eq!(Cut::decode(&latest).unwrap().id, CutId(cut));
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn added_partitions_get_what_partition_1_had_deployed() {
    let store: BlobRef = Arc::new(MemoryBlobStore::new());
    let histories = [partition(&store, 1).await, partition(&store, 2).await];
    let node = Node {
        store,
        directory: tempfile::tempdir().unwrap(),
    };
    let cut = BEGAN + 40 * 1000;
    let restored = node.restore_into("more", at(cut), 4).await.unwrap();
    assert_eq!(restored.outcome, Outcome::Done);
    let mut deployed = histories[0].at[&cut].clone();
    deployed.retain(|key, _| key[0] == TABLES[1]);
    assert!(!deployed.is_empty());
    let [first, second] = histories.map(|history| history.at[&cut].clone());
    let expected = [first, second, deployed.clone(), deployed];
    for (partition, expected) in (1..).zip(expected) {
        let (pairs, store) = node.content("more", partition);
        assert_eq!(pairs, expected, "partition {partition}");
        assert_eq!(Bookkeeping::read(&store).unwrap().time, cut - 1000);
        assert_eq!(checkpoint::latest(&store).unwrap().id, CheckpointId::new(7));
    }
    let marker = node.marker("more");
    let counts = (marker.partition_count, marker.message_partitions);
    assert_eq!(counts, (4, Some(PARTITIONS)));
    let other = node.restore_into("others", at(cut), 3).await.unwrap();
    assert_eq!((restored.added, other.added), (2, 1));
    assert_ne!(node.marker("others").incarnation, marker.incarnation);
    let fewer = node.restore_into("fewer", at(cut), 1).await.unwrap_err();
    assert_eq!(fewer.exit_code(), 14, "{fewer}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn brokers_of_one_restore_get_the_same_moment_or_refuse() {
    let store: BlobRef = Arc::new(MemoryBlobStore::new());
    for number in 1..=PARTITIONS {
        partition(&store, number).await;
    }
    let node = Node {
        store,
        directory: tempfile::tempdir().unwrap(),
    };
    let newest = node.restore("a", WantedPoint::Newest).await.unwrap();
    // What the first broker prints for the others.
    let exactly = at(newest.point.cut.0);
    assert_eq!(
        node.restore("b", exactly).await.unwrap().point,
        newest.point
    );
    let earlier = at(newest.point.cut.0 - 1);
    assert_ne!(
        node.restore("c", earlier).await.unwrap().point,
        newest.point
    );
    let incarnation = |name| node.marker(name).incarnation;
    assert_eq!(incarnation("a"), incarnation("b"));
    assert_ne!(incarnation("a"), incarnation("c"));
    let again = node.restore("a", exactly).await.unwrap();
    assert_eq!(again.outcome, Outcome::Already { has_run: false });
    let refused = node.restore("a", earlier).await.unwrap_err();
    assert_eq!(refused.exit_code(), 42, "{refused}");
    let too_early = node.restore("d", at(BEGAN - 3_600_000)).await.unwrap_err();
    assert_eq!(too_early.exit_code(), 10, "{too_early}");
    assert!(!node.data("d").exists());
}
