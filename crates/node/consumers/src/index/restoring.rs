//! Restores the pending segments of an open index, newest first: from the data that an in-place
//! restore has kept, or else from any backup that has them. Failing that, it fetches the complete
//! index of another replica, whose segments may have been joined since, or else rebuilds the index
//! from an earlier backup and the log archive. An index that has given up history is replaced as soon
//! as a replica that has it answers.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use skep_backup::testkit::Bug;
use skep_backup::{
    BackupError, Cancel, PartitionId, RestoreError, RestoreOptions, StoredIndex, find_segments,
    restore_index,
};
use skep_backup_service::SetupError;
use skep_backup_service::store::open_blob_store;
use skep_config::BackupStoreConfig;
use skep_data_dir::Places;
use skep_exporter::PositionFile;
use skep_governor::{Kind, work};
use skep_index::given::{ArchivedIndex, NotGiven, OtherIndexes, remove};
use skep_index::{Index, IndexError, link_segment, segment_files};
use skep_system::backoff::Backoff;
use skep_system::shutdown::unless;
use tokio::runtime::Runtime;
use tracing::{info, warn};

use crate::index::backlog::Backlog;
use crate::index::shown::Shown;

/// The ending of the directory with the segment that is being restored.
pub(super) const RESTORING: &str = "restoring";
/// The ending of the directory with an index from the backup store.
pub(super) const REBUILT: &str = "rebuilt";

/// How long the index waits before it opens, so that nobody sees a small history incomplete.
const HEAD_START: Duration = Duration::from_secs(1);
const RETRY_MIN: Duration = Duration::from_secs(1);
const RETRY_MAX: Duration = Duration::from_secs(30);
/// The longest pause for a missing segment: looking for it reads the manifests of all backups.
const SEARCH_PAUSE_MAX: Duration = Duration::from_secs(600);
/// The pause after a rebuild that the store does not have enough for. Each downloads whole indexes.
const REBUILD_PAUSE: Duration = Duration::from_secs(3_600);
/// Chunks that are read at once, which takes memory from a running broker.
const PARALLELISM: usize = 2;

/// Where the segments of one partition come from.
#[derive(Clone)]
pub struct Restoring {
    pub partition: PartitionId,
    /// The directory of its index.
    pub directory: PathBuf,
    pub places: Places,
    pub store: Option<BackupStoreConfig>,
    /// Disk space that is left to processing.
    pub reserved_bytes: u64,
    /// Whether to give up what the store lacks.
    pub discards_missing: bool,
    pub others: Arc<dyn OtherIndexes>,
    /// Where an index of theirs waits until it is taken over.
    pub given: PathBuf,
    /// The partition's backups, with the log archive.
    pub archive: Option<Arc<dyn ArchivedIndex>>,
    /// The file with the index's position in the log.
    pub position: PathBuf,
    pub backlog: Arc<Backlog>,
}

#[derive(Debug, thiserror::Error)]
enum Obstacle {
    /// Waiting does not help.
    #[error("{0}")]
    Missing(String),
    #[error("the disk of the index is full")]
    Full,
    #[error(transparent)]
    Setup(#[from] SetupError),
    #[error(transparent)]
    Store(#[from] BackupError),
    #[error(transparent)]
    Restore(#[from] RestoreError),
    #[error(transparent)]
    Index(#[from] IndexError),
    #[error(transparent)]
    Disk(#[from] std::io::Error),
}

/// The thread that restores. It ends when this is dropped, so that another index can take the directory.
pub struct Running(Cancel, Option<std::thread::JoinHandle<()>>);

impl Drop for Running {
    fn drop(&mut self) {
        self.0.cancel();
        // After a panic, the log has its message.
        let _ = self.1.take().map(std::thread::JoinHandle::join);
    }
}

impl Restoring {
    /// Starts to restore what an index lacks, if anything.
    pub fn start(&self, index: &Index, shown: &Arc<Shown>) -> std::io::Result<Option<Running>> {
        shown.set_restore_failure(None);
        if Bug::DeferredForgotten.is_planted() && index.is_restoring() {
            index.discard_pending();
        }
        let has_pending = index.is_restoring();
        if !has_pending && !has_lost(index) {
            return Ok(None);
        }
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()?;
        let (this, index, shown, cancel) = (
            self.clone(),
            index.clone(),
            Arc::clone(shown),
            Cancel::new(),
        );
        let (stop, (is_running, ended)) = (cancel.clone(), std::sync::mpsc::channel::<()>());
        let thread = std::thread::Builder::new().name("index-restore".to_owned());
        let thread = thread.spawn(move || {
            if has_pending {
                this.run(&index, &shown, &runtime, &stop);
            }
            drop(is_running);
            this.await_complete_replica(&index, &shown, &runtime, &stop);
            // A store that hangs must not hold up the broker's shutdown.
            runtime.shutdown_background();
        })?;
        let _ = ended.recv_timeout(HEAD_START);
        Ok(Some(Running(cancel, Some(thread))))
    }

    fn run(&self, index: &Index, shown: &Shown, runtime: &Runtime, stop: &Cancel) {
        let (partition, staging) = (self.partition.0, self.directory.with_extension(RESTORING));
        let mut backoff = Backoff::new(RETRY_MIN, SEARCH_PAUSE_MAX);
        let (mut next_rebuild, mut failures) =
            (Instant::now(), Backoff::new(RETRY_MAX, REBUILD_PAUSE));
        loop {
            let Some(attempt) = complete(runtime, stop, self.attempt(index, shown, &staging))
            else {
                return;
            };
            // The next attempt reports a failure.
            let _ = remove(&staging);
            let Err(obstacle) = attempt else {
                return info!(partition, "the history is restored");
            };
            if !matches!(obstacle, Obstacle::Full) && self.replace(index, shown, stop) {
                return;
            }
            let mut pause = backoff.advance();
            let is_missing = matches!(obstacle, Obstacle::Missing(_));
            match obstacle {
                Obstacle::Missing(reason) if self.discards_missing => {
                    let segments = index.pending().len();
                    index.discard_pending();
                    shown.set_restore_failure(None);
                    return warn!(
                        partition,
                        reason,
                        segments,
                        "discarding history that cannot be restored, as zeebe.broker.index.discardMissingHistory asks"
                    );
                }
                Obstacle::Missing(_) => {}
                _ => pause = pause.min(RETRY_MAX),
            }
            warn!(partition, reason = %obstacle, again_in = ?pause, "some history cannot be restored");
            shown.set_restore_failure(Some((obstacle.to_string(), is_missing)));
            if is_missing && next_rebuild <= Instant::now() {
                match self.rebuild(index, shown, runtime, stop) {
                    Ok(()) => return,
                    Err(NotGiven::None) => next_rebuild = Instant::now() + REBUILD_PAUSE,
                    Err(NotGiven::Failed(reason)) => {
                        warn!(partition, reason, "the index cannot be rebuilt yet");
                        next_rebuild = Instant::now() + failures.advance();
                    }
                }
            }
            let pause = async { tokio::time::sleep(pause).await };
            if complete(runtime, stop, pause).is_none() {
                return;
            }
        }
    }

    /// Asks the other replicas less and less often, while the loss of history is reported.
    fn await_complete_replica(
        &self,
        index: &Index,
        shown: &Shown,
        runtime: &Runtime,
        stop: &Cancel,
    ) {
        let mut backoff = Backoff::new(RETRY_MIN, SEARCH_PAUSE_MAX);
        while has_lost(index) && !shown.has_replacement() {
            let pause = async { tokio::time::sleep(backoff.advance()).await };
            if complete(runtime, stop, pause).is_none() || self.replace(index, shown, stop) {
                return;
            }
        }
    }

    /// Has the index replaced by a complete one, if another replica has that.
    fn replace(&self, index: &Index, shown: &Shown, stop: &Cancel) -> bool {
        let is_stopping = || stop.is_cancelled();
        let fetched = (self.others).fetch_complete(index.indexed(), &self.given, &is_stopping);
        if fetched.is_err() {
            shown.stop_receiving();
            return stop.is_cancelled();
        }
        shown.set_replacement(true);
        self.backlog.request_flush();
        true
    }

    /// Has the index replaced by a complete one from the backup store. It serves searches meanwhile.
    fn rebuild(
        &self,
        index: &Index,
        shown: &Shown,
        runtime: &Runtime,
        stop: &Cancel,
    ) -> Result<(), NotGiven> {
        let archive = self.archive.as_ref().ok_or(NotGiven::None)?;
        let failed = |error: std::io::Error| NotGiven::Failed(error.to_string());
        let written = || PositionFile::open(&self.position).ok()?.progress();
        let rebuilt = self.directory.with_extension(REBUILT);
        remove(&rebuilt).map_err(failed)?;
        let stops_within = |time| {
            let pause = async { tokio::time::sleep(time).await };
            stop.is_cancelled() || complete(runtime, stop, pause).is_none()
        };
        archive.rebuild(&written, &rebuilt, &index.pending(), &stops_within)?;
        shown.set_replacement(true);
        self.backlog.request_flush();
        Ok(())
    }

    /// Restores all segments that can be had.
    async fn attempt(&self, index: &Index, shown: &Shown, staging: &Path) -> Result<(), Obstacle> {
        remove(staging)?;
        std::fs::create_dir_all(staging)?;
        self.link_kept(index, staging).await?;
        let names = index.pending();
        if names.is_empty() {
            return Ok(());
        }
        let store = self
            .store
            .as_ref()
            .ok_or_else(|| Obstacle::Missing("no backup store is configured".to_owned()))?;
        let store = open_blob_store(store)?;
        let options = RestoreOptions {
            parallelism: PARALLELISM,
            ..RestoreOptions::default()
        };
        let found = find_segments(&*store, self.partition, &names, &options.retry).await?;
        let mut missing = (found.len() < names.len())
            .then(|| format!("no backup in {} has it", store.location()));
        for (name, segment) in names.iter().filter_map(|it| found.get_key_value(it)) {
            self.check_space(segment)?;
            match restore_index(&store, self.partition, segment, staging, &options).await {
                Err(RestoreError::ChunkDamaged { path, kind, .. }) => {
                    missing = Some(format!("{path} in the backup store is {kind}"));
                    continue;
                }
                restored => restored?,
            }
            match index.attach(&staging.join(name)) {
                Err(IndexError::Damaged { what, .. }) => {
                    missing = Some(format!("{name} was damaged when it was backed up ({what})"));
                    continue;
                }
                attached => attached?,
            }
            shown.set_restore_failure(None);
        }
        missing.map_or(Ok(()), |reason| Err(Obstacle::Missing(reason)))
    }

    async fn link_kept(&self, index: &Index, staging: &Path) -> Result<(), IndexError> {
        let own = self.directory.file_name().unwrap_or_default();
        let kept = self.places.kept_indexes().into_iter();
        let kept = BTreeMap::from_iter(kept.flat_map(|it| segment_files(&it.join(own))));
        for file in index.pending().iter().map(|name| staging.join(name)) {
            // Lets a shutdown in.
            tokio::task::yield_now().await;
            let _work = work(Kind::Index);
            if link_segment(&kept, &file) {
                index.attach(&file)?;
            }
        }
        Ok(())
    }

    fn check_space(&self, segment: &StoredIndex) -> Result<(), Obstacle> {
        let needed = segment
            .files
            .iter()
            .fold(self.reserved_bytes, |sum, it| sum.saturating_add(it.bytes));
        let free = skep_system::disk::space(&self.directory)?.free;
        (free > needed).then_some(()).ok_or(Obstacle::Full)
    }
}

fn has_lost(index: &Index) -> bool {
    index.usage().lost_until.is_some()
}

/// Blocks until the work is done; `None` if it is stopped first.
fn complete<T>(runtime: &Runtime, stop: &Cancel, work: impl Future<Output = T>) -> Option<T> {
    let mut result = None;
    runtime.block_on(unless(stop.cancelled(), async {
        result = Some(work.await)
    }));
    result
}
