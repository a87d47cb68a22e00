//! Restores sorted pairs on this node from a backup in the store.
//!
//! Several chunks are read at a time and passed on in key order, each after its hash was checked.
//! The sink writes on a blocking thread behind a short queue: a slow disk slows down reading, and
//! memory does not grow. Nor does memory grow with the number of partitions restored at once: they
//! share a limit on the chunks that are being read or wait for their sink.

use std::sync::Arc;

use futures::{StreamExt, stream};
use skep_blob::{BlobRef, BlobStore};
use skep_governor::{Kind, work};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};

use crate::cancel::Cancel;
use crate::chunk::PairRun;
use crate::format::manifest::{ClusterManifest, PartitionManifest};
use crate::ids::{BackupId, PartitionId};
use crate::inventory::fetch::FetchError;
use crate::inventory::status::{BackupState, BackupStatus, read_backup, read_status};
use crate::limits::RESTORED_CHUNKS_MAX;
use crate::restore::local::LocalChunks;
use crate::restore_error::RestoreError;
use crate::retry::RetryPolicy;

/// Checked chunks that wait for the sink.
const CHUNKS_AHEAD: usize = 2;

/// Receives a partition's content. Blocking.
pub trait RestoreSink: Send + 'static {
    /// Writes pairs in ascending key order, all above those of earlier calls.
    fn write(&mut self, pairs: &PairRun) -> Result<(), SinkError>;

    /// Everything was written: makes it durable.
    fn finish(&mut self) -> Result<(), SinkError>;
}

/// The sink cannot write the content.
#[derive(Debug, thiserror::Error)]
#[error("{detail}")]
pub struct SinkError {
    /// What failed.
    pub detail: String,
}

/// Receives the progress of a restore.
pub trait Progress: Send + Sync {
    /// Called once per partition, before its first chunk.
    fn begin(&self, partition: PartitionId, chunks: u64, bytes: u64);
    /// Called once per partition, before anything else, if a journal is applied behind the chunks.
    fn begin_journal(&self, partition: PartitionId, bytes: u64) {
        self.begin(partition, 0, bytes);
    }
    /// Called when more chunks have been passed to the sink; `bytes` counts canonical encodings.
    fn advance(&self, partition: PartitionId, chunks: u64, bytes: u64);
}

/// Options of a restore.
#[derive(Clone, Debug)]
pub struct RestoreOptions {
    /// Number of a partition's chunks read at once. Each takes up to 13 MiB of memory, twice that
    /// if it is patched.
    pub parallelism: usize,
    /// Limits the chunks in memory of all partitions that are restored with these options or clones
    /// of them.
    pub chunks: Arc<Semaphore>,
    /// Applies to each call to the store.
    pub retry: RetryPolicy,
    /// Cancels the restore.
    pub cancel: Cancel,
    /// Chunks that are found here are not downloaded.
    pub local: LocalChunks,
}

impl Default for RestoreOptions {
    fn default() -> Self {
        Self {
            parallelism: 8,
            chunks: Arc::new(Semaphore::new(RESTORED_CHUNKS_MAX)),
            retry: RetryPolicy::default(),
            cancel: Cancel::new(),
            local: LocalChunks::default(),
        }
    }
}

/// A backup that can be restored.
#[derive(Clone, Debug)]
pub struct RestorableBackup {
    /// The cluster manifest.
    pub cluster: ClusterManifest,
    /// The partition manifests, from partition 1.
    pub partitions: Vec<PartitionManifest>,
    /// Identifies exactly this backup.
    pub checksum: String,
}

impl RestorableBackup {
    /// The time of the last partition's checkpoint, in epoch milliseconds.
    pub fn time_ms(&self) -> u64 {
        let times = self
            .partitions
            .iter()
            .map(PartitionManifest::restored_time_ms);
        times.max().unwrap_or(self.cluster.created_at_ms)
    }

    /// Checks that it suits a cluster with this many partitions and this state version.
    pub(crate) fn check(
        &self,
        partition_count: u32,
        state_version_max: u32,
    ) -> Result<(), RestoreError> {
        let RestorableBackup {
            cluster,
            partitions,
            ..
        } = self;
        if cluster.partition_count > partition_count {
            return Err(RestoreError::PartitionCount {
                expected: partition_count,
                found: cluster.partition_count,
            });
        }
        let newest = partitions
            .iter()
            .max_by_key(|manifest| manifest.identity.state_version);
        if let Some(newest) =
            newest.filter(|manifest| manifest.identity.state_version > state_version_max)
        {
            return Err(RestoreError::StateTooNew {
                found: newest.identity.state_version,
                supported: state_version_max,
                broker_version: newest.identity.broker_version.clone(),
            });
        }
        Ok(())
    }

    /// The manifest of a partition.
    pub fn partition(&self, partition: PartitionId) -> Option<&PartitionManifest> {
        self.partitions
            .iter()
            .find(|manifest| manifest.identity.partition == partition)
    }
}

/// Finds the backup and checks that it suits a cluster with `partition_count` partitions, which may
/// be more than it has, or returns why it does not. Reads manifests only.
pub async fn find_restorable(
    store: &dyn BlobStore,
    backup: BackupId,
    partition_count: u32,
    state_version_max: u32,
    now_ms: u64,
    retry: &RetryPolicy,
) -> Result<RestorableBackup, RestoreError> {
    let reading = futures::future::join(
        read_status(store, backup, 0, now_ms, retry),
        read_backup(store, backup, retry),
    );
    let (status, mut manifests) = Box::pin(reading).await;
    let status = status?;
    if status.state == BackupState::Completed
        && matches!(manifests, Err(crate::error::BackupError::NotFound { .. }))
    {
        // It may have been completed between the two listings.
        manifests = read_backup(store, backup, retry).await;
    }
    let missing = || {
        let missing = status
            .details
            .iter()
            .filter(|detail| detail.state == BackupState::DoesNotExist);
        missing.map(|detail| detail.partition).collect()
    };
    // If the last uploader died, all partitions may be complete without a cluster manifest; it is
    // then computed here.
    match status.state {
        BackupState::DoesNotExist => return Err(RestoreError::NotFound { backup }),
        BackupState::Incomplete => {
            return Err(RestoreError::Incomplete {
                backup,
                missing: missing(),
            });
        }
        BackupState::InProgress => return Err(RestoreError::InProgress { backup }),
        BackupState::Failed => {
            return Err(RestoreError::Failed {
                backup,
                reason: status.failure_reason.unwrap_or_default(),
            });
        }
        BackupState::Completed => {}
    }
    let (cluster, partitions) = match manifests {
        Err(crate::error::BackupError::NotFound { .. }) => {
            let missing = lacking(store, &status, retry).await?;
            return Err(RestoreError::Incomplete { backup, missing });
        }
        read => read?,
    };
    let checksum = cluster.checksum();
    let found = RestorableBackup {
        cluster,
        partitions,
        checksum,
    };
    found.check(partition_count, state_version_max)?;
    Ok(found)
}

/// The partitions that the store has no objects of. The manifests of the others contain the number
/// of partitions.
async fn lacking(
    store: &dyn BlobStore,
    status: &BackupStatus,
    retry: &RetryPolicy,
) -> Result<Vec<PartitionId>, RestoreError> {
    let there: Vec<_> = status.details.iter().map(|one| one.partition).collect();
    let Some(one) = there.first() else {
        return Ok(Vec::new());
    };
    let manifest = PartitionManifest::read(store, status.backup_id, *one, retry).await?;
    let count = manifest.map_or(0, |(manifest, _)| manifest.identity.partition_count);
    let all = (1..=count).map(PartitionId);
    Ok(all.filter(|partition| !there.contains(partition)).collect())
}

/// Pairs for the sink, with their share of the limit on chunks in memory, which is held until they
/// are written.
type Fetched = (PairRun, Option<OwnedSemaphorePermit>);

/// Passes the content of a partition to the sink.
pub async fn restore_partition(
    store: &BlobRef,
    manifest: &PartitionManifest,
    sink: Box<dyn RestoreSink>,
    progress: &dyn Progress,
    options: &RestoreOptions,
) -> Result<(), RestoreError> {
    assert!(
        options.parallelism > 0,
        "a restore reads at least one chunk at a time"
    );
    let partition = manifest.identity.partition;
    let bytes = manifest
        .chunks
        .iter()
        .map(|chunk| chunk.info.raw_bytes)
        .sum();
    progress.begin(partition, manifest.chunks.len() as u64, bytes);
    let (sender, receiver) = mpsc::channel(CHUNKS_AHEAD);
    let writer = tokio::task::spawn_blocking(move || write_all(sink, receiver));
    let fed = tokio::select! {
        biased;
        () = options.cancel.cancelled() => Err(RestoreError::Cancelled),
        fed = feed(store, manifest, &sender, progress, options) => fed,
    };
    // The sink may finish only after the explicit end of the content.
    if fed.is_ok() {
        let _ = sender.send((PairRun::end(), None)).await;
    }
    drop(sender);
    let written = writer
        .await
        .map_err(|e| RestoreError::Internal(e.to_string()))?;
    let written = written.map_err(|e| RestoreError::Sink {
        partition,
        detail: e.detail,
    });
    // If the sink failed, feeding stopped for that reason.
    match (written, fed) {
        (Err(e), Ok(()) | Err(RestoreError::Internal(_))) => Err(e),
        (_, fed) => fed,
    }
}

async fn feed(
    store: &BlobRef,
    manifest: &PartitionManifest,
    sender: &mpsc::Sender<Fetched>,
    progress: &dyn Progress,
    options: &RestoreOptions,
) -> Result<(), RestoreError> {
    let chunks = &manifest.chunks;
    // Permits are acquired in order, so that a chunk never waits for a later one of its partition,
    // which in turn waits for the sink.
    let shares = stream::iter(0..chunks.len()).then(|number| async move {
        let share = Arc::clone(&options.chunks).acquire_owned().await;
        (number, share.expect("the semaphore is never closed"))
    });
    // Boxed, since the compiler cannot otherwise prove that a restore is `Send`.
    let fetches = shares.boxed().map(|(number, share)| async move {
        let chunk = &chunks[number];
        let next = chunks
            .get(number + 1)
            .map(|next| next.info.first_key.clone());
        let fetched = options
            .local
            .state_chunk(store, chunk, next, &options.retry)
            .await;
        (chunk, share, fetched)
    });
    let mut fetches = fetches.buffered(options.parallelism).boxed();
    while let Some((chunk, share, fetched)) = fetches.next().await {
        let pairs = match fetched {
            Ok(pairs) => pairs,
            Err(FetchError::Other(e)) => return Err(e.into()),
            Err(FetchError::Damage { path, kind }) => {
                return Err(RestoreError::ChunkDamaged {
                    partition: manifest.identity.partition,
                    path,
                    kind,
                });
            }
        };
        if sender.send((pairs, Some(share))).await.is_err() {
            return Err(RestoreError::Internal("the sink stopped".to_owned()));
        }
        progress.advance(manifest.identity.partition, 1, chunk.info.raw_bytes);
    }
    Ok(())
}

/// An empty run marks the end; without it the content is incomplete and the sink does not finish.
fn write_all(
    mut sink: Box<dyn RestoreSink>,
    mut receiver: mpsc::Receiver<Fetched>,
) -> Result<(), SinkError> {
    while let Some((pairs, _share)) = receiver.blocking_recv() {
        // A running cluster may be restoring what it goes back to.
        let _work = work(Kind::Backup);
        if pairs.is_empty() {
            return sink.finish();
        }
        sink.write(&pairs)?;
    }
    Ok(())
}
