//! Takes backups: creates checkpoints, uploads frozen states through a faulty blob store, and reads
//! the stored backups back.
//!
//! Each upload happens completely at one simulated instant, on a runtime whose time advances only
//! by timers. The backup crate uses blocking threads, whose order would not be reproducible if
//! uploads were interleaved. A crash during an upload is simulated by a store that accepts no more
//! calls after a certain one.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use skep_backup::history::{Cause, Origin, Recorded, Timeline};
use skep_backup::{
    BackupId, Base, BaseBackup, Cancel, LogOfCheckpoint, PartitionIdentity, Progress,
    RestorableBackup, RestoreOptions, RestoreSink, RetryPolicy, SinkError, StoreOwner, UploadDraft,
    UploadOptions, UploadRequest, chunk::PairRun, complete_backup, find_restorable, mark_failed,
    publish, restore_partition, upload_chunks,
};
use skep_blob::testkit::{Fault, Plan};
use skep_blob::{BlobErrorKind, BlobRef};
use skep_partition::{Bookkeeping, Event, FrozenBackup};
use skep_protocol::{CheckpointId, CheckpointIntent, Command, CutId, Key, PartitionId, values};
use tokio::time::timeout;

use crate::blobs::LateChunks;
use crate::invariants::restored::Pairs;
use crate::invariants::{cut, restored};
use crate::random::Random;
use crate::reference::content_pairs;
use crate::settings::Plant;
use crate::stores::Stores;
use crate::violation::{Check, Violation};
use crate::world::{Place, Step, World};

/// Number of calls among which a fault is placed: more than an upload makes.
const CALLS_MAX: u64 = 24;

/// Timeout of calls outside an upload, as with a real store.
const CALLS_END_AFTER: Duration = Duration::from_secs(600);

/// A partition's state as key-value pairs.
pub type StoredPairs = Vec<(Bytes, Bytes)>;

/// An upload that a replica has started.
struct Running {
    place: Place,
    life: u64,
    id: CheckpointId,
    /// What the view contains, whoever leads when the upload ends.
    identity: PartitionIdentity,
    /// The partition's clock at the checkpoint.
    time: i64,
    /// Index of the log entry that ends with it.
    index: u64,
    /// The earlier backup on which it is based, as its node knew it at the start.
    base: Option<BaseBackup>,
}

impl Running {
    fn is(&self, place: Place, life: u64, id: CheckpointId) -> bool {
        (self.place, self.life, self.id) == (place, life, id)
    }
}

/// A frozen state, and where it belongs.
struct Frozen {
    identity: PartitionIdentity,
    time: i64,
    index: u64,
    pairs: Pairs,
    base: Option<BaseBackup>,
}

/// The blob store, and what is known about its backups.
pub struct Backups {
    /// The store.
    pub stores: Stores,
    /// The name of this cluster's life in it.
    pub timeline: String,
    partitions: u32,
    manifests_first: bool,
    latest: i64,
    asked_at: BTreeMap<CheckpointId, i64>,
    running: Vec<Running>,
    /// Number of partitions that have created each checkpoint.
    cut: BTreeMap<CheckpointId, usize>,
    /// Backups whose partitions were all read back and found correct.
    pub good: Vec<CheckpointId>,
}

impl Backups {
    /// A new cluster takes possession of an empty store.
    pub fn new(stores: Stores, partitions: u32, plant: Option<Plant>) -> Backups {
        let backups = Backups {
            stores,
            timeline: "life".to_owned(),
            partitions,
            manifests_first: plant == Some(Plant::ManifestFirst),
            latest: 0,
            asked_at: BTreeMap::new(),
            running: Vec::new(),
            cut: BTreeMap::new(),
            good: Vec::new(),
        };
        backups.take_over();
        backups
    }

    /// Takes the store over.
    pub fn take_over(&self) {
        if !self.own_the_store() {
            self.begin(Timeline::new(Cause::Start, &self.timeline, 0));
        }
    }

    fn begin(&self, timeline: Timeline) {
        let owner = StoreOwner {
            cluster: "simulated".to_owned(),
            key: self.timeline.clone(),
            place: "simulated".to_owned(),
            revision: None,
        };
        let (store, retry) = (self.stores.read(), RetryPolicy::never());
        let begun = self.stores.wait(async {
            let recorded = Recorded::read(&*store, timeline.began_ms, &retry).await?;
            recorded.begin(&*store, timeline, owner, &retry).await
        });
        assert!(
            matches!(begun, Ok(Some(_))),
            "a store without faults takes everything"
        );
    }

    /// Whether the store belongs to this life of the cluster.
    pub fn own_the_store(&self) -> bool {
        let store = self.stores.read();
        let owner = self.stores.wait(store.get(StoreOwner::PATH));
        let owner = owner.ok().and_then(|bytes| StoreOwner::decode(&bytes));
        owner.is_some_and(|owner| owner.key == self.timeline)
    }

    /// The latest id.
    pub const fn latest(&self) -> CheckpointId {
        CheckpointId::new(self.latest)
    }

    /// Continues with ids after this one.
    pub fn go_on_after(&mut self, latest: CheckpointId) {
        self.latest = self.latest.max(latest.number);
    }

    /// Continues with the store of the former cluster, in which nothing has this timeline yet.
    pub fn go_on_with(&mut self, stores: Stores, timeline: String) {
        self.stores = stores;
        self.timeline = timeline;
    }

    /// Takes the store back from the life of a cluster that was undone.
    pub fn take_back(&self, now: i64) {
        self.begin(Timeline::new(Cause::Undo, &self.timeline, now as u64));
    }

    /// Begins another life of the cluster in the store: it was restored from a backup, and the
    /// journal of a timeline behind it up to a cut.
    pub fn begin_life(&self, (backup, cut, from): (CheckpointId, CutId, Option<String>), now: i64) {
        let origin = Some(Origin {
            backup_id: backup_id(backup),
            cut: cut.0,
            from,
            partition_count: self.partitions,
        });
        self.begin(Timeline {
            origin,
            ..Timeline::new(Cause::Restore, &self.timeline, now as u64)
        });
    }

    /// Reads a partition's state from the store.
    pub fn read_back(
        &self,
        found: &RestorableBackup,
        partition: PartitionId,
    ) -> Check<StoredPairs> {
        let manifest = found
            .partition(skep_backup::PartitionId(partition.0))
            .ok_or_else(|| Violation::new("restored", "a partition is missing in a backup"))?;
        let sink = Collected::default();
        let pairs = Arc::clone(&sink.pairs);
        let options = RestoreOptions {
            parallelism: 1,
            ..RestoreOptions::default()
        };
        let store = self.stores.read();
        let restoring = restore_partition(&store, manifest, Box::new(sink), &Unseen, &options);
        self.stores.wait(restoring).map_err(|error| {
            Violation::new(
                "restored",
                format!(
                    "backup {} of partition {partition} is complete but cannot be restored: {error}",
                    found.cluster.backup_id
                ),
            )
        })?;
        Ok(std::mem::take(
            &mut *pairs.lock().expect("the sink does not panic"),
        ))
    }

    fn find(&self, id: CheckpointId, partitions: u32, now: i64) -> Option<RestorableBackup> {
        let backup = backup_id(id);
        let retry = RetryPolicy::never();
        let (version, now) = (Bookkeeping::VERSION, now as u64);
        let store = self.stores.read();
        let finding = find_restorable(&*store, backup, partitions, version, now, &retry);
        self.stores.wait(finding).ok()
    }

    /// Reads a correct backup, with the state of each partition.
    pub fn restore(
        &self,
        id: CheckpointId,
        partitions: u32,
        now: i64,
    ) -> Check<(RestorableBackup, Vec<StoredPairs>)> {
        let found = self.find(id, partitions, now).ok_or_else(|| {
            Violation::new(
                "restored",
                format!("backup {id} was complete, but is not any more"),
            )
        })?;
        let contents =
            (1..=partitions).map(|partition| self.read_back(&found, PartitionId(partition)));
        let contents = contents.collect::<Check<Vec<_>>>()?;
        Ok((found, contents))
    }
}

fn backup_id(id: CheckpointId) -> BackupId {
    BackupId::from(id)
}

#[derive(Default)]
struct Collected {
    pairs: Arc<Mutex<StoredPairs>>,
}

impl RestoreSink for Collected {
    fn write(&mut self, run: &PairRun) -> Result<(), SinkError> {
        let mut pairs = self.pairs.lock().expect("no other holder panics");
        pairs.extend(
            run.iter()
                .map(|(key, value)| (Bytes::copy_from_slice(key), Bytes::copy_from_slice(value))),
        );
        Ok(())
    }

    fn finish(&mut self) -> Result<(), SinkError> {
        Ok(())
    }
}

struct Unseen;

impl Progress for Unseen {
    fn begin(&self, _: skep_backup::PartitionId, _: u64, _: u64) {}
    fn advance(&self, _: skep_backup::PartitionId, _: u64, _: u64) {}
}

/// The faults of an upload.
struct Fate {
    plan: Plan,
    /// The node crashes: nobody is notified how the upload ended.
    crashes: bool,
}

impl Fate {
    const GOOD: Fate = Fate {
        plan: Plan::None,
        crashes: false,
    };

    fn faulty(random: &mut Random) -> Fate {
        let call = random.below(CALLS_MAX);
        let fault = match random.below(6) {
            0 => Fault::Refuse(BlobErrorKind::Unauthorized),
            1 => Fault::Refuse(BlobErrorKind::Unreachable),
            2 => Fault::Refuse(BlobErrorKind::Other),
            3 => Fault::LoseAnswer,
            4 => Fault::Hang,
            _ => Fault::Slow(Duration::from_secs(600)),
        };
        let plan = match random.below(3) {
            0 => Plan::From(call, fault),
            1 => Plan::FirstAttempts(2, Fault::Refuse(BlobErrorKind::Unreachable)),
            _ => Plan::Nth(call, fault),
        };
        Fate {
            plan,
            crashes: false,
        }
    }

    fn crashing(random: &mut Random) -> Fate {
        let call = random.below(CALLS_MAX);
        Fate {
            plan: Plan::From(call, Fault::Refuse(BlobErrorKind::Other)),
            crashes: true,
        }
    }
}

impl World {
    /// Requests a backup now and then.
    pub fn ask_for_backup(&mut self) -> Check {
        if self.clients.arriving {
            self.request_backup();
            let next = self.random.wait(self.settings.backup_ms);
            self.schedule(next, Step::AskForBackup);
        }
        Ok(())
    }

    /// Sends the command for the next backup to every partition.
    pub fn request_backup(&mut self) {
        self.backups.latest += 1;
        let id = CheckpointId::new(self.backups.latest);
        self.backups.asked_at.insert(id, self.now);
        self.note(|| format!("backup {id} is asked for"));
        for partition in 0..self.partitions.len() {
            let value = values::Checkpoint {
                checkpoint_id: id.number,
                checkpoint_position: -1,
                failure_reason: String::new(),
                generation: 0,
                base: 0,
            };
            // Partitions create their checkpoints at different times, with messages in flight in
            // between.
            let spread = *self.random.pick(&[2, 2_000]);
            let lag = self.random.wait(spread);
            let create = Command::new(Key::NONE, CheckpointIntent::Create, value);
            self.submit_after(lag, partition, create);
        }
    }

    /// Handles the creation of a partition's checkpoint.
    pub fn cut(&mut self, partition: usize, id: CheckpointId) -> Check {
        let held = &self.partitions[partition];
        let position = held.reference.progress.position();
        if let Some(asked_at) = self.backups.asked_at.get(&id) {
            held.history.check_cut(held.id, id, *asked_at, position)?;
        }
        let count = self.backups.cut.entry(id).or_default();
        *count += 1;
        if *count < self.partitions.len() {
            return Ok(());
        }
        let cuts = self.partitions.iter().filter_map(|held| {
            let found = held.reference.cuts.get(&id)?;
            Some((held.id, found))
        });
        cut::check(&format!("checkpoint {id}"), &cuts.collect())
    }

    /// Starts the upload of a checkpoint for a leader.
    pub fn begin_upload(&mut self, place: Place, backup: FrozenBackup) -> Check {
        let id = backup.checkpoint_id;
        let held = &self.partitions[place.partition];
        let Some(expected) = held.reference.cuts.get(&id) else {
            return Err(Violation::new(
                "restored",
                format!("{backup:?} is frozen, but the log has no such checkpoint"),
            ));
        };
        let frozen = content_pairs(&backup.view)?;
        restored::check("the frozen view", held.id, id, &frozen, expected)?;
        let lag = *self.random.pick(&[20, 2_000, 60_000]);
        let lag = self.random.wait(lag);
        let identity = self.identity(place, &backup);
        let host = self.host(place);
        let life = host.life;
        let base = host.notes.begin(backup_id(id), &backup.written_at());
        self.backups.running.push(Running {
            place,
            life,
            id,
            identity,
            time: backup.time,
            index: backup.log_id.index,
            base,
        });
        self.note(|| format!("{place:?} begins the upload of backup {id}"));
        self.schedule(lag, Step::Upload(place, life, backup));
        Ok(())
    }

    /// Ends an upload whose view the replica has dropped.
    pub fn give_up_upload(&mut self, place: Place, id: CheckpointId) {
        let host = self.host(place);
        host.notes.ended(backup_id(id));
        let life = host.life;
        self.backups
            .running
            .retain(|running| !running.is(place, life, id));
        self.note(|| format!("{place:?} gives the upload of backup {id} up"));
    }

    /// Interrupts the running uploads of a node that crashes, each at a random call.
    pub fn crash_uploads(&mut self, place: Place) -> Check {
        let life = self.host(place).life;
        let breaking = |running: &mut Running| (running.place, running.life) == (place, life);
        let broken: Vec<Running> = self.backups.running.extract_if(.., breaking).collect();
        for Running {
            id,
            identity,
            time,
            index,
            base,
            ..
        } in broken
        {
            let fate = Fate::crashing(&mut self.random);
            self.counts.uploads_failed += 1;
            let held = &self.partitions[place.partition];
            skep_protocol::marks::hit_if("upload-of-earlier-epoch", || {
                identity.epoch < held.reference.progress.epoch
            });
            let Some(pairs) = held
                .reference
                .cuts
                .get(&id)
                .map(|cut| Arc::clone(&cut.pairs))
            else {
                continue;
            };
            let frozen = Frozen {
                identity,
                time,
                index,
                pairs: Pairs(pairs),
                base,
            };
            // Nobody is notified how the upload ended.
            let _ = self.perform(frozen, fate);
            self.check_stored(id)?;
        }
        Ok(())
    }

    fn identity(&self, place: Place, backup: &FrozenBackup) -> PartitionIdentity {
        PartitionIdentity {
            cluster_id: "simulated".to_owned(),
            backup_id: backup_id(backup.checkpoint_id),
            partition: skep_backup::PartitionId(backup.partition.0),
            partition_count: self.partitions.len() as u32,
            message_partitions: None,
            state_version: backup.state_version,
            broker_version: "simulated".to_owned(),
            node_id: place.node as u32,
            checkpoint_position: backup.position.0 as u64,
            epoch: backup.epoch.0,
            snapshot_id: None,
        }
    }

    /// Runs an upload at its scheduled time.
    pub fn upload(&mut self, place: Place, life: u64, backup: &FrozenBackup) -> Check {
        let id = backup.checkpoint_id;
        let mut begun = self
            .backups
            .running
            .extract_if(.., |running| running.is(place, life, id));
        let Some(Running { identity, base, .. }) = begun.next() else {
            return Ok(());
        };
        drop(begun);
        let fails = self.random.chance(self.rates.upload_fault);
        let fate = if fails {
            Fate::faulty(&mut self.random)
        } else {
            Fate::GOOD
        };
        let frozen = Frozen {
            identity,
            time: backup.time,
            index: backup.log_id.index,
            pairs: Pairs(Arc::new(content_pairs(&backup.view)?)),
            base,
        };
        let result = self.perform(frozen, fate);
        let result = result.map(|draft| self.completed(place, id, &draft));
        self.host(place).notes.ended(backup_id(id));
        self.note(|| format!("{place:?}: the upload of backup {id} ends with {result:?}"));
        self.counts.uploads_failed += u64::from(result.is_err());
        self.check_stored(id)?;
        let lag = self.random.wait(30);
        self.schedule(lag, Step::Uploaded(place, life, id, result));
        Ok(())
    }

    /// Notes on the node that a manifest is stored, so that the next upload can build on it.
    fn completed(&mut self, place: Place, id: CheckpointId, draft: &UploadDraft) {
        let stats = draft.stats;
        self.counts.chunks_unchanged += stats.plan.chunks_unchanged;
        self.counts.chunks_uploaded += stats.chunks_uploaded;
        self.counts.patches_uploaded += stats.patches_uploaded;
        let notes = &mut self.host(place).notes;
        notes.completed(backup_id(id), draft.index());
    }

    /// Notifies a replica of the end of an upload.
    pub fn uploaded(
        &mut self,
        place: Place,
        life: u64,
        checkpoint_id: CheckpointId,
        result: Result<(), String>,
    ) -> Check {
        if !self.alive(place, life) {
            return Ok(());
        }
        let result = result.map_err(|reason| self.backups.stores.repeatable(reason));
        self.handle(
            place,
            Event::BackupEnded {
                checkpoint_id,
                result,
            },
        )
    }

    /// Uploads as a broker does: chunks, the manifest, and the cluster's manifest if this was the
    /// last partition. A failure is recorded in the store.
    fn perform(&self, frozen: Frozen, fate: Fate) -> Result<UploadDraft, String> {
        if !self.backups.own_the_store() {
            return Err("the store belongs to another life of the cluster".to_owned());
        }
        let (stores, identity) = (&self.backups.stores, &frozen.identity);
        let late = Arc::new(LateChunks::new(stores.plain()));
        let below: BlobRef = if self.backups.manifests_first {
            late.clone()
        } else {
            stores.plain()
        };
        let store = stores.faulty(identity.node_id as usize, below, fate.plan);
        let now = self.now as u64;
        let request = UploadRequest {
            identity: identity.clone(),
            content: Arc::new(frozen.pairs),
            base: frozen.base.map_or(Base::Newest, Base::Given),
            checkpoint_time_ms: frozen.time.max(0) as u64,
            now_ms: Arc::new(move || now),
            index: None,
            log: Some(LogOfCheckpoint {
                timeline: self.backups.timeline.clone(),
                index: frozen.index,
            }),
            cancel: Cancel::new(),
        };
        let options = UploadOptions {
            parallelism: 1,
            ..UploadOptions::default()
        };
        stores.wait(async {
            let result = take(&store, &request, &options).await;
            if fate.crashes {
                return result;
            }
            if let Err(reason) = &result {
                // The partition's state records the failure too, so it does not matter whether the
                // store accepts this.
                let marking = mark_failed(&*store, identity, reason, now, &options.retry);
                let _ = timeout(CALLS_END_AFTER, marking).await;
            }
            late.store_held().await.map_err(|error| error.to_string())?;
            result
        })
    }

    /// Reads a backup back as soon as it is complete, whichever replica has completed it.
    fn check_stored(&mut self, id: CheckpointId) -> Check {
        let partitions = self.partitions.len() as u32;
        if self.backups.good.contains(&id) {
            return Ok(());
        }
        let Some(found) = self.backups.find(id, partitions, self.now) else {
            return Ok(());
        };
        for held in &self.partitions {
            let Some(expected) = held.reference.cuts.get(&id) else {
                return Err(Violation::new(
                    "restored",
                    format!(
                        "backup {id} is complete, but partition {} has not cut",
                        held.id
                    ),
                ));
            };
            let pairs = self.backups.read_back(&found, held.id)?;
            restored::check("what is stored", held.id, id, &pairs, expected)?;
            if let Some(manifest) = found.partition(skep_backup::PartitionId(held.id.0)) {
                restored::check_root(held.id, id, manifest.root_hash, expected)?;
            }
        }
        self.note(|| format!("backup {id} is complete and good"));
        self.counts.backups += 1;
        self.backups.good.push(id);
        Ok(())
    }
}

async fn take(
    store: &BlobRef,
    request: &UploadRequest,
    options: &UploadOptions,
) -> Result<UploadDraft, String> {
    let draft = upload_chunks(store, request, options)
        .await
        .map_err(|error| error.to_string())?;
    let manifest = publish(store, draft.clone(), options, &request.cancel)
        .await
        .map_err(|error| error.to_string())?;
    // The partition's part is stored. If the cluster's manifest is missing, the next reader of the
    // backup writes it.
    let backup = manifest.identity.backup_id;
    let completing = complete_backup(&**store, backup, &options.retry);
    let _ = timeout(CALLS_END_AFTER, completing).await;
    Ok(draft)
}
