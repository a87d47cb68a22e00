//! A replica's tasks in a backup of its partition: it reads its frozen content for the root hash,
//! uploads it, and writes the manifest, each at the request of the partition's leader. A task that
//! has begun continues without further requests, while it makes progress.

use std::collections::BTreeMap;
use std::num::NonZeroU64;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use antidote::Mutex;
use skep_backup::history::refresh_caches;
use skep_backup::{
    BackupError, BackupId, Base, Cancel, ChunkIndex, IndexFiles, LogOfCheckpoint,
    PartitionIdentity, RetryPolicy, RootHash, UploadDraft, UploadOptions, UploadRequest,
    WriteNotes, apart, apart_and_due, complete_backup, hash_unless_stalled, publish, upload_chunks,
};
use skep_backup_service::content::{SnapshotContent, is_bookkeeping};
use skep_backup_service::settings::BackupSettings;
use skep_consumers::index::pins::Pins;
use skep_engine::tables::backups;
use skep_partition::FrozenBackup;
use skep_protocol::{CheckpointId, FeatureLevel, Position};
use skep_state::{FlushTicket, StateError};
use skep_system::VERSION;
use skep_system::clock::now_ms;
use tokio::sync::watch;
use tokio::time::timeout;
use tracing::{info, warn};

/// How long a request waits for a change of state.
const NEWS_TIMEOUT: Duration = Duration::from_secs(1);

/// Memory for the keys recorded since a backup, for all partitions: a million keys of 16 bytes.
/// There is one set for each running backup, and one more.
const NOTED_KEYS_BYTES_MAX: usize = 64 << 20;

/// Number of tasks that are remembered; more than there are frozen views.
const PARTS_MAX: usize = 8;

/// After so many backups, the caches for lists are brought up to date.
const REFRESH_BACKUPS: u64 = 4;

/// What to do with frozen content.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum BackupTask {
    /// Read it and compute its root hash.
    Compare,
    /// Upload it, which also gives its root hash.
    Store,
}

/// The state of a replica's task in a backup.
#[derive(Debug, Clone)]
pub enum PartState {
    /// In progress.
    Working,
    /// The content has this root hash.
    Compared(RootHash),
    /// All chunks are uploaded; the draft contains the root hash.
    Stored(Arc<UploadDraft>),
    /// The task has failed.
    Failed(String),
}

/// Why the manifest of a partition's backup was not written.
#[derive(Debug, thiserror::Error)]
pub enum PublishError {
    /// The broker has forgotten the upload.
    #[error("its broker has restarted meanwhile")]
    Restarted,
    /// The upload has not ended, or has failed.
    #[error("its chunks are not stored")]
    NotStored,
    /// The backup store has refused the manifest, or does not answer.
    #[error(transparent)]
    Store(#[from] BackupError),
}

struct Part {
    generation: u64,
    task: BackupTask,
    cancel: Cancel,
    state: watch::Receiver<PartState>,
}

/// A replica's tasks in backups.
pub struct BackupParts {
    settings: BackupSettings,
    /// The partition's index at its checkpoints; `None` if backups go without it.
    pins: Option<Arc<Pins>>,
    /// The position of the last checkpoint whose upload has failed for its index.
    index_failed_at: Mutex<Option<Position>>,
    notes: Mutex<WriteNotes>,
    parts: Mutex<BTreeMap<CheckpointId, Part>>,
    /// The newest generation of backup ids that a task has had.
    generation: AtomicU64,
    /// The number of manifests that it has written.
    published: AtomicU64,
}

fn new_notes(settings: &BackupSettings) -> WriteNotes {
    let partitions = settings.cluster.layout().partition_count().max(1) as usize;
    WriteNotes::new(NOTED_KEYS_BYTES_MAX / partitions)
}

impl BackupParts {
    /// Without any tasks.
    pub fn new(settings: BackupSettings, pins: Option<Arc<Pins>>) -> BackupParts {
        BackupParts {
            notes: Mutex::new(new_notes(&settings)),
            settings,
            pins,
            index_failed_at: Mutex::default(),
            parts: Mutex::default(),
            generation: AtomicU64::new(0),
            published: AtomicU64::new(0),
        }
    }

    /// Keys were written without being recorded: the recorded ones are useless.
    pub fn forget(&self) {
        *self.notes.lock() = new_notes(&self.settings);
    }

    /// Records the keys of a flush.
    pub fn written(&self, ticket: &FlushTicket) {
        let content = ticket.keys().filter(|key| !is_bookkeeping(key));
        self.notes.lock().written(ticket.meta(), content);
    }

    /// Starts a task, unless it is running already, and waits a moment for its end. A failure is
    /// returned once; after that, the task can start again.
    pub async fn work(self: &Arc<Self>, backup: FrozenBackup, task: BackupTask) -> PartState {
        let id = backup.checkpoint_id;
        let mut state = self.begin(backup, task);
        let ends = state.wait_for(|state| !matches!(state, PartState::Working));
        // The leader repeats its request.
        drop(timeout(NEWS_TIMEOUT, ends).await);
        let ended = state.borrow().clone();
        if matches!(ended, PartState::Failed(_)) {
            let mut parts = self.parts.lock();
            // Another task may have replaced it meanwhile.
            if parts
                .get(&id)
                .is_some_and(|part| part.state.same_channel(&state))
            {
                parts.remove(&id);
            }
        }
        ended
    }

    fn begin(
        self: &Arc<Self>,
        backup: FrozenBackup,
        task: BackupTask,
    ) -> watch::Receiver<PartState> {
        let id = backup.checkpoint_id;
        let mut parts = self.parts.lock();
        if self
            .generation
            .fetch_max(backup.generation, Ordering::Relaxed)
            < backup.generation
        {
            // Tasks and notes are found and ordered by ids, which may now repeat.
            for part in std::mem::take(&mut *parts).values() {
                part.cancel.cancel();
            }
            self.forget();
        }
        if let Some(part) = parts.get(&id) {
            if part.task >= task {
                return part.state.clone();
            }
            part.cancel.cancel();
        }
        let cancel = Cancel::new();
        let (news, state) = watch::channel(PartState::Working);
        let part = Part {
            generation: backup.generation,
            task,
            cancel: cancel.clone(),
            state: state.clone(),
        };
        parts.insert(id, part);
        let oldest = parts.first_key_value().map(|(oldest, _)| *oldest);
        let too_many = parts.len() > PARTS_MAX;
        drop(parts);
        if let Some(oldest) = oldest.filter(|_| too_many) {
            self.give_up(oldest);
        }
        let this = Arc::clone(self);
        self.settings.runtime.spawn(async move {
            let ended = this.run(&backup, task, &cancel).await;
            // The receivers may have gone.
            let _ = news.send(ended);
        });
        state
    }

    /// Where the checkpoint lies in the log. A backup without this would belong to no timeline.
    async fn log_of(
        &self,
        backup: &FrozenBackup,
    ) -> Result<Option<LogOfCheckpoint>, skep_backup::BackupError> {
        let settings = &self.settings;
        if let Some(owned) = &settings.owned {
            // An unconfirmed key could put the backup into a timeline that the cluster has left.
            self.options().retry.run(|| owned.confirm_log()).await?;
        }
        let timeline = settings.key();
        let index = backup.log_id.index;
        Ok(timeline.map(|timeline| LogOfCheckpoint { timeline, index }))
    }

    async fn run(&self, backup: &FrozenBackup, task: BackupTask, cancel: &Cancel) -> PartState {
        let id = BackupId::from(backup.checkpoint_id);
        let base = self.notes.lock().begin(id, &backup.written_at());
        let content = Arc::new(SnapshotContent::of_backup(Arc::new(backup.view.clone())));
        let state = match task {
            BackupTask::Compare => {
                match hash_unless_stalled(content, base, cancel, self.settings.limits.timeout).await
                {
                    Ok((root, index)) => {
                        self.completed(backup.generation, id, index);
                        PartState::Compared(root)
                    }
                    Err(BackupError::Stalled { .. }) => {
                        PartState::Failed("its content was not read in time".to_owned())
                    }
                    Err(error) => PartState::Failed(error.to_string()),
                }
            }
            BackupTask::Store => {
                let identity = match self.partition_count(backup) {
                    Ok(count) => self.identity(backup, count),
                    Err(error) => {
                        self.notes.lock().ended(id);
                        return PartState::Failed(error.to_string());
                    }
                };
                let limit = self.settings.limits.timeout;
                let log = timeout(limit, self.log_of(backup)).await;
                let log = log.unwrap_or(Err(BackupError::Stalled { limit }));
                let time = backup.time.max(0) as u64;
                let upload = async {
                    let request = UploadRequest {
                        identity,
                        content,
                        log: log?,
                        index: self.index_at(backup, cancel).await?,
                        base: base.map_or(Base::Newest, Base::Given),
                        checkpoint_time_ms: time,
                        // Never before the checkpoint: versions without a checkpoint time use this
                        // one as the clock of a restored partition.
                        now_ms: Arc::new(move || now_ms().max(time)),
                        cancel: cancel.clone(),
                    };
                    let (store, options) = (Arc::clone(&self.settings.store), self.options());
                    apart(async move { upload_chunks(&store, &request, &options).await }).await?
                };
                match upload.await {
                    Ok(draft) => PartState::Stored(Arc::new(draft)),
                    Err(error) => {
                        if matches!(error, BackupError::Index { .. }) {
                            *self.index_failed_at.lock() = Some(backup.position);
                        }
                        PartState::Failed(error.to_string())
                    }
                }
            }
        };
        // Once published, the uploaded content is the base of the next backup.
        if !matches!(state, PartState::Stored(_)) {
            self.notes.lock().ended(id);
        }
        state
    }

    /// Makes a backup the base of the next one, unless its generation has ended.
    fn completed(&self, generation: u64, id: BackupId, index: ChunkIndex) {
        let mut notes = self.notes.lock();
        if generation == self.generation.load(Ordering::Relaxed) {
            notes.completed(id, index);
        }
    }

    /// Waits for the files of the index at the checkpoint; `None` if backups go without it.
    async fn index_at(
        &self,
        backup: &FrozenBackup,
        cancel: &Cancel,
    ) -> Result<Option<Arc<IndexFiles>>, BackupError> {
        let Some(pins) = &self.pins else {
            return Ok(None);
        };
        let (checkpoint, limit) = (backup.checkpoint_id, self.settings.limits.timeout);
        let found = tokio::select! {
            biased;
            () = cancel.cancelled() => return Err(BackupError::Cancelled),
            found = pins.at(checkpoint, backup.position, backup.time, limit) => found,
        };
        let (files, pending) = found.map_err(|detail| BackupError::Index { detail })?;
        Ok(Some(Arc::new(IndexFiles::new(files).with_pending(pending))))
    }

    /// Whether this replica's index keeps it from uploading a backup, so that another one should.
    pub fn lacks_index(&self, backup: &FrozenBackup) -> bool {
        let is_under_repair = |pins: &Arc<Pins>| pins.shown().is_under_repair();
        self.pins.as_ref().is_some_and(is_under_repair)
            || *self.index_failed_at.lock() == Some(backup.position)
    }

    /// Writes the manifest of the uploaded content, and the cluster manifest if this was the last
    /// partition.
    pub async fn publish(self: &Arc<Self>, id: CheckpointId) -> Result<(), PublishError> {
        let this = Arc::clone(self);
        let published = apart_and_due(async move { this.write_manifests(id).await });
        published.await.map_err(BackupError::from)?
    }

    async fn write_manifests(&self, id: CheckpointId) -> Result<(), PublishError> {
        let (draft, cancel, generation) = {
            let parts = self.parts.lock();
            let part = parts.get(&id);
            let Some(part) = part else {
                return Err(PublishError::Restarted);
            };
            let PartState::Stored(draft) = &*part.state.borrow() else {
                return Err(PublishError::NotStored);
            };
            (Arc::clone(draft), part.cancel.clone(), part.generation)
        };
        let (store, options) = (&self.settings.store, self.options());
        let (index, stats) = (draft.index(), draft.stats);
        let manifest = publish(store, UploadDraft::clone(&draft), &options, &cancel).await?;
        let backup_id = manifest.identity.backup_id;
        self.completed(generation, backup_id, index);
        info!(
            partition = manifest.identity.partition.0,
            backup = %backup_id,
            chunks = manifest.chunks.len(),
            uploaded_chunks = stats.chunks_uploaded,
            uploaded_bytes = stats.bytes_uploaded,
            has_index = manifest.index.is_some(),
            uploaded_index_bytes = stats.index_bytes_uploaded,
            "the partition's backup is complete"
        );
        if stats.chunks_lost > 0 {
            warn!(
                partition = manifest.identity.partition.0,
                backup = %backup_id,
                chunks = stats.chunks_lost,
                "chunks of earlier backups were missing in the backup store and have been uploaded again. This backup can be restored; check earlier ones with 'skep backup verify'. Make sure that no rule of the bucket deletes or archives objects below the base path"
            );
        }
        match complete_backup(&**store, backup_id, &options.retry).await {
            Ok(Some(_)) => info!(
                backup = %backup_id,
                "the backup of all partitions is complete"
            ),
            Ok(None) => {}
            // The partition's backup is complete; readers compute a missing cluster manifest
            // themselves.
            Err(error) => {
                warn!(backup = %backup_id, %error, "the cluster manifest could not be written; the backup is complete without it");
            }
        }
        let published = self.published.fetch_add(1, Ordering::Relaxed) + 1;
        if manifest.identity.partition.0 == 1 && published.is_multiple_of(REFRESH_BACKUPS) {
            let store = Arc::clone(store);
            // After a failure, lists only take longer.
            tokio::spawn(
                async move { refresh_caches(&*store, now_ms(), &RetryPolicy::never()).await },
            );
        }
        Ok(())
    }

    /// The content of a checkpoint was released.
    pub fn give_up(&self, id: CheckpointId) {
        if let Some(part) = self.parts.lock().remove(&id) {
            part.cancel.cancel();
            self.notes.lock().ended(BackupId::from(id));
        }
    }

    /// The options for all uploads.
    pub fn options(&self) -> UploadOptions {
        let limits = &self.settings.limits;
        UploadOptions {
            bytes_per_second: limits.bytes_per_second.and_then(NonZeroU64::new),
            timeout: limits.timeout,
            listings: self.settings.listings.clone(),
            ..UploadOptions::default()
        }
    }

    /// The number of partitions that the partition knew of at a checkpoint. The layout may have more
    /// by now.
    pub fn partition_count(&self, backup: &FrozenBackup) -> Result<u32, StateError> {
        let routing = self.settings.cluster.layout().routing;
        let recorded = backups::get(&backup.view, backup.checkpoint_id)?;
        let unrecorded = match backup.state_version >= FeatureLevel::V4.0 {
            true => routing.message_partitions,
            false => routing.active_partitions,
        };
        let count = recorded.and_then(|recorded| recorded.partition_count);
        Ok(count.unwrap_or(unrecorded).max(backup.partition.0))
    }

    /// The identity of the content that a backup of so many partitions contains.
    pub fn identity(&self, backup: &FrozenBackup, partition_count: u32) -> PartitionIdentity {
        let log_id = backup.log_id;
        let spread = self.settings.cluster.layout().routing.message_partitions;
        PartitionIdentity {
            cluster_id: self.settings.cluster_id.clone(),
            backup_id: BackupId::from(backup.checkpoint_id),
            partition: skep_backup::PartitionId(backup.partition.0),
            partition_count,
            message_partitions: (spread < partition_count).then_some(spread),
            state_version: backup.state_version,
            broker_version: VERSION.to_owned(),
            node_id: self.settings.node_id,
            checkpoint_position: backup.position.0 as u64,
            epoch: backup.epoch.0,
            snapshot_id: Some(format!(
                "{}-{}-{}-{}",
                log_id.index, log_id.term, backup.position, -1
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use futures::FutureExt;
    use futures::future::BoxFuture;
    use skep_backup::Listings;
    use skep_blob::{BlobRef, Guard, GuardedStore, LocalBlobStore, MemoryBlobStore};
    use skep_config::{BrokerConfig, Source, UploadFrom, UploadLimits};
    use skep_partition::LocalPosition;
    use skep_protocol::{Epoch, PartitionId};
    use skep_state::{MemoryStore, Overlay};

    use super::*;
    use skep_backup_service::metrics::BackupMetrics;

    /// The partition's clock at the checkpoint, far behind the broker's clock.
    const TIME: i64 = 5;

    fn frozen() -> FrozenBackup {
        let overlay = Overlay::new(Arc::new(MemoryStore::default()));
        FrozenBackup {
            partition: PartitionId(1),
            checkpoint_id: CheckpointId::new(7),
            generation: 0,
            position: Position(9),
            epoch: Epoch(1),
            time: TIME,
            log_id: LocalPosition::default(),
            state_version: 1,
            view: overlay.view().unwrap(),
        }
    }

    fn parts(store: &std::path::Path) -> Arc<BackupParts> {
        parts_in(Arc::new(LocalBlobStore::open(store).unwrap()))
    }

    fn parts_in(store: BlobRef) -> Arc<BackupParts> {
        let source = Source::new("", "", Vec::<(String, String)>::new()).unwrap();
        let settings = BackupSettings {
            store,
            cluster_id: String::new(),
            cluster: BrokerConfig::from_source(&source).unwrap().cluster,
            node_id: 0,
            limits: UploadLimits {
                timeout: Duration::from_secs(60),
                bytes_per_second: None,
            },
            upload_from: UploadFrom::Leader,
            listings: Listings::default(),
            owned: None,
            runtime: tokio::runtime::Handle::current(),
            metrics: BackupMetrics::default(),
        };
        Arc::new(BackupParts::new(settings, None))
    }

    #[tokio::test]
    async fn a_later_growth_does_not_change_a_checkpoint() {
        let parts = parts_in(Arc::new(MemoryBlobStore::new()));
        let cluster = &parts.settings.cluster;
        cluster.set_layout(cluster.configured.clone().with_partitions(3));
        let state_version = FeatureLevel::V4.0;
        for (id, expected) in [(1, (1, None)), (3, (3, Some(1)))] {
            let backup = FrozenBackup {
                partition: PartitionId(id),
                state_version,
                ..frozen()
            };
            let found = parts.identity(&backup, parts.partition_count(&backup).unwrap());
            assert_eq!((found.partition_count, found.message_partitions), expected);
        }
    }

    #[tokio::test]
    async fn upload_continues_when_its_comparison_is_cancelled() {
        let store = tempfile::tempdir().unwrap();
        let parts = parts(store.path());
        let (comparison, state) = watch::channel(PartState::Working);
        let part = Part {
            generation: 0,
            task: BackupTask::Compare,
            cancel: Cancel::new(),
            state,
        };
        parts.parts.lock().insert(CheckpointId::new(7), part);
        let mut comparing = parts.work(frozen(), BackupTask::Compare).boxed();
        assert!(futures::poll!(&mut comparing).is_pending());
        let stored = done(&parts, BackupTask::Store).await;
        assert!(matches!(stored, PartState::Stored(_)), "{stored:?}");
        comparison.send_replace(PartState::Failed("it was cancelled".to_owned()));
        assert!(matches!(comparing.await, PartState::Failed(_)));
        parts.publish(CheckpointId::new(7)).await.unwrap();
    }

    /// For each call of a store, whether it was background work.
    #[derive(Debug, Default)]
    struct Calls(Mutex<Vec<bool>>);

    impl Guard for Calls {
        fn admit(&self) -> BoxFuture<'_, skep_blob::Result<()>> {
            self.0.lock().push(skep_governor::is_at_work());
            Box::pin(async { Ok(()) })
        }
    }

    #[tokio::test]
    async fn uploads_and_their_manifests_are_background_work() {
        let _governed = skep_governor::govern(skep_governor::Commands::default).unwrap();
        let (store, calls) = (Arc::new(MemoryBlobStore::new()), Arc::<Calls>::default());
        let parts = parts_in(Arc::new(GuardedStore::new(store, calls.clone())));
        done(&parts, BackupTask::Store).await;
        parts.publish(CheckpointId::new(7)).await.unwrap();
        let calls = calls.0.lock();
        assert!(calls.len() > 5 && !calls.contains(&false), "{:?}", *calls);
    }

    /// Repeats the request until the task has ended.
    async fn done(parts: &Arc<BackupParts>, task: BackupTask) -> PartState {
        loop {
            match parts.work(frozen(), task).await {
                PartState::Working => {}
                ended => return ended,
            }
        }
    }

    #[tokio::test]
    async fn only_stored_parts_are_published_and_failed_ones_restart() {
        let directory = tempfile::tempdir().unwrap();
        let store = directory.path().join("store");
        std::fs::create_dir(&store).unwrap();
        let parts = parts(&store);
        // Uploads fail because there is a file in place of the directory.
        std::fs::remove_dir_all(&store).unwrap();
        std::fs::write(&store, "").unwrap();
        let failed = done(&parts, BackupTask::Store).await;
        assert!(matches!(failed, PartState::Failed(_)), "{failed:?}");
        parts.publish(CheckpointId::new(7)).await.unwrap_err();

        std::fs::remove_file(&store).unwrap();
        std::fs::create_dir(&store).unwrap();
        let compared = done(&parts, BackupTask::Compare).await;
        parts.publish(CheckpointId::new(7)).await.unwrap_err();
        let stored = done(&parts, BackupTask::Store).await;
        let (PartState::Compared(root), PartState::Stored(draft)) = (&compared, &stored) else {
            panic!("{compared:?}, {stored:?}");
        };
        assert_eq!(*root, draft.manifest.root_hash);
        assert_eq!(draft.manifest.restored_time_ms(), TIME as u64);
        assert!(draft.manifest.created_at_ms > TIME as u64);
        for _ in 0..2 {
            parts.publish(CheckpointId::new(7)).await.unwrap();
        }
        parts.give_up(CheckpointId::new(7));
        parts.publish(CheckpointId::new(7)).await.unwrap_err();
    }
}
