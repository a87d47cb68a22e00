//! A primary that writes real archives and backups, and a standby whose state is the list of the
//! batches that it has applied. Times are whole seconds.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use skep_backup::history::*;
use skep_backup::journal::*;
use skep_backup::*;
use skep_blob::testkit::RecordingBlobStore;
use skep_blob::{BlobRef, BlobStore, MemoryBlobStore};
use skep_protocol::{
    Batch, BatchHeader, CUT_KEY, CheckpointId, Cut, CutId, Epoch, Index, JobIntent, Key, LogEntry,
    OperationReference, Position, Record, RecordType, Sequence, Tenant, WriteOp, values,
};
use skep_system::clock::Clock;

use crate::standby::follow::{Data, Follower, Settings, Verdict};

/// Runs a test in virtual time.
pub fn simulate(test: impl Future<Output = ()>) {
    let mut builder = tokio::runtime::Builder::new_current_thread();
    let runtime = builder.enable_time().start_paused(true).build().unwrap();
    skep_backup::testkit::simulate(None);
    runtime.block_on(test);
}

/// Lets virtual time pass.
pub async fn pass(seconds: u64) {
    tokio::time::sleep(Duration::from_millis(seconds * 1_000 + 1)).await;
}

#[derive(Debug, Default)]
pub struct Now(AtomicU64);

impl Now {
    pub fn set(&self, second: u64) {
        self.0.store(second * 1_000, Ordering::SeqCst);
    }
}

impl Clock for Now {
    fn now_ms(&self) -> u64 {
        self.0.load(Ordering::SeqCst)
    }
}

struct Pair(u64);

impl Content for Pair {
    fn scan(
        &self,
        from: &[u8],
        visit: &mut dyn FnMut(&[u8], &[u8]) -> Visit,
    ) -> Result<(), ContentError> {
        if from <= b"k".as_slice() {
            visit(b"k", &self.0.to_be_bytes());
        }
        Ok(())
    }
}

type Backups = Arc<Mutex<BTreeMap<BackupId, Vec<i64>>>>;

#[derive(Clone)]
pub struct Primary {
    pub memory: Arc<MemoryBlobStore>,
    pub store: BlobRef,
    pub now: Arc<Now>,
    pub log: String,
    /// Whether batches get a record. Backups assume that none has.
    pub has_records: bool,
    places: Vec<LogPlace>,
    batches: Vec<i64>,
    base: BackupId,
    backups: Backups,
}

const BEGIN: LogPlace = LogPlace {
    next: FIRST_OF_RESTORED,
    epoch: Epoch(1),
    sequence: Sequence(0),
    position: Position(0),
    time: 0,
    cut: CutId::NONE,
    hash: LogHash::NONE,
};

fn record() -> Record {
    Record {
        record_type: RecordType::Event,
        intent: JobIntent::Created.into(),
        key: Key(1),
        source_position: Position(0),
        operation_reference: OperationReference::NONE,
        actor: None,
        tenant: Tenant::from_stored(""),
        hierarchy: skep_protocol::Hierarchy::default(),
        rejection: None,
        value: values::Job::default().into(),
    }
}

impl Primary {
    /// Two partitions, with a batch in second 1 and backup 1 after it.
    pub async fn start() -> Primary {
        let memory = Arc::new(MemoryBlobStore::new());
        let mut primary = Primary {
            store: memory.clone(),
            memory,
            now: Arc::default(),
            log: "a".to_owned(),
            has_records: false,
            places: vec![BEGIN; 2],
            batches: Vec::new(),
            base: BackupId::new(1),
            backups: Backups::default(),
        };
        primary.begin(Timeline::new(Cause::Start, "a", 1)).await;
        primary.work([1]).await;
        primary.back_up(1).await;
        primary
    }

    pub async fn planner(&self) -> Planner<'_> {
        Planner::open(&*self.store, Search::any(0, RetryPolicy::never()))
            .await
            .unwrap()
    }

    /// A timeline that begins in second `began`, at a cut of this log.
    pub fn child(&self, cause: Cause, cut: i64, began: u64) -> Timeline {
        let origin = Origin {
            backup_id: self.base,
            cut: cut * 1_000,
            from: Some(self.log.clone()),
            partition_count: self.places.len() as u32,
        };
        Timeline {
            origin: Some(origin),
            ..Timeline::new(cause, &format!("t{began}"), began * 1_000)
        }
    }

    pub async fn begin(&mut self, timeline: Timeline) {
        if timeline.log != self.log {
            let (cut, count) = timeline
                .origin
                .as_ref()
                .map_or((0, 2), |at| (at.cut, at.partition_count));
            self.batches.retain(|second| second * 1_000 < cut);
            (self.log, self.places) = (timeline.log.clone(), vec![BEGIN; count as usize]);
        }
        let owner = StoreOwner {
            cluster: "orders".to_owned(),
            key: self.log.clone(),
            place: "here".to_owned(),
            revision: None,
        };
        let recorded = self.planner().await.recorded().clone();
        recorded
            .begin(&*self.store, timeline, owner, &RetryPolicy::never())
            .await
            .unwrap()
            .unwrap();
    }

    pub async fn close(&self, cut: i64) {
        let mut recorded = self.planner().await.recorded().clone();
        recorded.history.last_of_mut(&self.log).unwrap().closed = Some(cut * 1_000);
        assert!(
            recorded
                .amend(&*self.store, &RetryPolicy::never())
                .await
                .unwrap()
        );
    }

    /// Archives one segment in each partition, with a cut and a batch in each of these seconds.
    pub async fn work(&mut self, seconds: impl IntoIterator<Item = i64>) {
        let seconds = Vec::from_iter(seconds);
        for (partition, place) in (1..).map(PartitionId).zip(&mut self.places) {
            let mut draft = SegmentDraft::after(partition, *place);
            for time in seconds.iter().map(|second| second * 1_000) {
                let header = BatchHeader {
                    epoch: Epoch(1),
                    sequence: Sequence(draft.end().sequence.0 + 1),
                    time,
                    first_position: Position(draft.end().position.0 + 1),
                    checkpoint: CheckpointId::NONE,
                };
                let cut = Cut {
                    id: CutId(time),
                    is_last: false,
                };
                let writes = vec![(Bytes::from_static(&CUT_KEY), WriteOp::Put(cut.encode()))];
                draft
                    .add(
                        &LogEntry::Batch(Batch {
                            header,
                            records: Vec::from_iter(self.has_records.then(record)),
                            writes,
                        })
                        .encode(),
                    )
                    .unwrap();
            }
            let (journal, segment) = (
                JournalName::first(&self.log, partition),
                draft.finish().unwrap(),
            );
            append(&*self.store, &journal, &segment, &RetryPolicy::never())
                .await
                .unwrap();
            *place = draft.end();
        }
        self.batches.extend(seconds);
    }

    pub async fn back_up(&mut self, id: u64) {
        self.base = BackupId::new(id);
        self.backups
            .lock()
            .unwrap()
            .insert(self.base, self.batches.clone());
        for (partition, place) in (1..).map(PartitionId).zip(&self.places) {
            let (Index(next), time) = (place.next, place.time as u64);
            let identity = PartitionIdentity {
                cluster_id: "orders".into(),
                backup_id: self.base,
                partition,
                partition_count: self.places.len() as u32,
                message_partitions: None,
                state_version: 1,
                broker_version: "0.1.0".into(),
                node_id: 0,
                checkpoint_position: 0,
                epoch: 1,
                snapshot_id: None,
            };
            let request = UploadRequest {
                identity,
                content: Arc::new(Pair(id)),
                base: Base::None,
                checkpoint_time_ms: time,
                now_ms: Arc::new(move || time),
                index: None,
                log: Some(LogOfCheckpoint {
                    timeline: self.log.clone(),
                    index: next - 1,
                }),
                cancel: Cancel::new(),
            };
            let options = UploadOptions::default();
            let draft = upload_chunks(&self.store, &request, &options)
                .await
                .unwrap();
            publish(&self.store, draft, &options, &request.cancel)
                .await
                .unwrap();
        }
        complete_backup(&*self.store, self.base, &RetryPolicy::never())
            .await
            .unwrap();
    }

    /// Removes the objects whose paths contain this text, and returns them.
    pub async fn withhold(&self, part: &str) -> Vec<(String, Bytes)> {
        let mut objects = Vec::new();
        for path in self
            .memory
            .paths()
            .into_iter()
            .filter(|path| path.contains(part))
        {
            objects.push((path.clone(), self.memory.get(&path).await.unwrap()));
            self.memory.delete(&[path]).await.unwrap();
        }
        assert!(!objects.is_empty(), "{part}");
        objects
    }

    pub async fn deliver(&self, objects: Vec<(String, Bytes)>) {
        for (path, bytes) in objects {
            self.memory.put(&path, bytes).await.unwrap();
        }
    }

    /// A standby with three partitions, which does not run yet.
    pub fn standby(&self, delay: u64) -> (Follower, Arc<Disk>) {
        let store = Arc::new(RecordingBlobStore::new(self.store.clone()));
        let disk = Arc::new(Disk {
            store: store.clone(),
            backups: self.backups.clone(),
            state: Mutex::default(),
        });
        let settings = Settings {
            partition_count: 3,
            state_version_max: 1,
            delay: Duration::from_secs(delay),
            token: "token".to_owned(),
        };
        (
            Follower::new(store, disk.clone(), self.now.clone(), settings),
            disk,
        )
    }

    pub async fn followed(&self, delay: u64) -> (Follower, Arc<Disk>) {
        let (follower, disk) = self.standby(delay);
        run(&follower).await;
        (follower, disk)
    }
}

pub async fn run(follower: &Follower) {
    let follower = follower.clone();
    tokio::spawn(async move { follower.run().await });
    pass(1).await;
}

#[derive(Default)]
pub struct State {
    pub cursor: Option<Cursor>,
    pub batches: Vec<i64>,
    pub longest_step: usize,
    pub frozen: BTreeMap<BackupId, Verdict>,
    pub identity: String,
    mismatch: Option<(BackupId, String)>,
}

pub struct Disk {
    pub store: Arc<RecordingBlobStore>,
    backups: Backups,
    state: Mutex<State>,
}

impl Disk {
    pub fn state(&self) -> std::sync::MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    pub fn batches(&self) -> Vec<i64> {
        self.state().batches.clone()
    }
}

fn collect(batches: &mut Vec<i64>) -> impl FnMut(Bytes) -> Result<(), SinkError> {
    |entry| {
        batches.push(LogEntry::decode_header(&entry).unwrap().unwrap().time / 1_000);
        Ok(())
    }
}

type Done<'a> = BoxFuture<'a, Result<(), RestoreError>>;

impl Data for Disk {
    fn cursor(&self) -> Option<Cursor> {
        self.state().cursor.clone()
    }

    fn advance<'a>(&'a self, step: &'a Step) -> Done<'a> {
        Box::pin(async move {
            let store: BlobRef = self.store.clone();
            let mut all = vec![Vec::new(); step.to.partition_count as usize];
            for (id, batches) in (1..).zip(&mut all) {
                step.read(
                    &store,
                    PartitionId(id),
                    &RetryPolicy::never(),
                    &mut collect(batches),
                )
                .await?;
            }
            assert!(all.iter().all(|one| *one == all[0]), "{all:?}");
            let mut state = self.state();
            state.longest_step = state.longest_step.max(all[0].len());
            state.batches.extend(&all[0]);
            state.cursor = Some(step.to.clone());
            Ok(())
        })
    }

    fn rebase<'a>(&'a self, moment: &'a Moment, cursor: &'a Cursor, _: Cancel) -> Done<'a> {
        Box::pin(async move {
            let (store, retry): (BlobRef, _) = (self.store.clone(), RetryPolicy::never());
            verify_state(&*store, &moment.base.partitions, &retry).await?;
            let mut batches = self.backups.lock().unwrap()[&cursor.base].clone();
            read_journal(
                &store,
                moment,
                PartitionId(1),
                &retry,
                &mut collect(&mut batches),
            )
            .await?;
            *self.state() = State {
                cursor: Some(cursor.clone()),
                batches,
                ..State::default()
            };
            Ok(())
        })
    }

    fn checkpoints(&self) -> Vec<BackupId> {
        self.state().frozen.keys().copied().collect()
    }

    fn verify<'a>(&'a self, backup: &'a RestorableBackup) -> BoxFuture<'a, Verdict> {
        let id = backup.cluster.backup_id;
        let verdict = self.state().frozen[&id].clone();
        if let Verdict::Mismatch(text) = &verdict {
            self.state().mismatch = Some((id, text.clone()));
        }
        Box::pin(async { verdict })
    }

    fn mismatch(&self) -> Option<(BackupId, String)> {
        self.state().mismatch.clone()
    }

    fn release(&self, checkpoint: BackupId) {
        self.state().frozen.remove(&checkpoint);
    }

    fn has_identity_of(&self, restore_id: &str) -> bool {
        self.state().identity == restore_id
    }

    fn seal<'a>(&'a self, timeline: &'a Timeline, _: u64) -> Done<'a> {
        assert!(
            self.cursor()
                .unwrap()
                .is_at(timeline.origin.as_ref().unwrap())
        );
        Box::pin(async { Ok(()) })
    }
}
