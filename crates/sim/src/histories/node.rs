//! The broker that leads all partitions: connects them to the production archive writer, uploader,
//! status and scheduler.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use skep_admin::{ArchiveProgress, RecoveryStatus, RequestError};
use skep_backup::journal::{ContinueError, JournalWriter, append};
use skep_backup::{
    BackupError, BackupId, BackupStatus, Base, Cancel, CollectOptions, IndexFiles, LogOfCheckpoint,
    PartitionId, PartitionIdentity, RetryPolicy, UploadOptions, UploadRequest, collect,
    complete_backup, delete_backup, list_backups, mark_failed, publish, upload_chunks,
};
use skep_backup_service::archive::{ArchivedCut, Lag};
use skep_backup_service::recoverability::{Present, assess};
use skep_backup_service::scheduler::cluster::Cluster;
use skep_backup_service::scheduler::plan::Latest;
use skep_backup_service::store::OwnedStore;
use skep_blob::BlobRef;
use skep_protocol::CutId;
use skep_system::clock::Clock;
use tokio::sync::Mutex;

use super::partition::Partition;
use super::stores::WallClock;

pub const CLUSTER_NAME: &str = "orders";

/// The archiver of a partition. Only `lag` survives a restart.
#[derive(Debug)]
pub struct Archiver {
    lag: Lag,
    /// With the key of its log.
    writer: Option<(String, JournalWriter)>,
    failure: Option<String>,
}

/// What the brokers replicate.
#[derive(Debug)]
pub struct Replicated {
    pub partitions: Vec<Partition>,
    archivers: Vec<Archiver>,
    pub checkpoint: u64,
    /// Backups whose failure is not in the store yet.
    failed: Vec<PartitionIdentity>,
    /// Whether records follow the last cut, and whether the last one is a checkpoint.
    is_cut_due: bool,
    is_cut_next: bool,
}

impl Replicated {
    pub fn new(partitions: Vec<Partition>, checkpoint: u64) -> Replicated {
        let count = partitions.len() as u32;
        let archiver = |_| Archiver {
            lag: Lag::new(count, false),
            writer: None,
            failure: None,
        };
        Replicated {
            archivers: (0..count).map(archiver).collect(),
            partitions,
            checkpoint,
            failed: Vec::new(),
            is_cut_due: false,
            is_cut_next: false,
        }
    }
}

pub struct Node {
    pub data: Arc<Mutex<Replicated>>,
    pub owned: Arc<OwnedStore>,
    /// The store, guarded by `owned`.
    pub store: BlobRef,
    pub clock: Arc<WallClock>,
    pub continuous: bool,
    pub index: Option<Arc<IndexFiles>>,
    pub key_floor: u64,
    /// The backups that were begun, each with whether it was completed.
    pub taken: Mutex<Vec<(BackupId, bool)>>,
}

impl Node {
    pub async fn lead(&self, nonce: u64) {
        let data = &mut *self.data.lock().await;
        for (partition, archiver) in data.partitions.iter_mut().zip(&mut data.archivers) {
            partition.begin_epoch(nonce, self.clock.now_ms());
            (archiver.writer, archiver.failure) = (None, None);
        }
        self.cut(data);
    }

    fn cut(&self, data: &mut Replicated) {
        let now_ms = self.clock.now_ms();
        let id = CutId((data.partitions[0].end.cut.0 + 1).max(now_ms as i64));
        if self.continuous {
            data.partitions
                .iter_mut()
                .for_each(|one| one.cut(id, now_ms));
        }
        (data.is_cut_due, data.is_cut_next) = (false, false);
    }

    /// Stores an order, and returns its key.
    pub async fn order(&self, number: usize) -> u64 {
        let data = &mut *self.data.lock().await;
        if data.is_cut_next {
            self.cut(data);
        }
        data.is_cut_due = true;
        let at = number % data.partitions.len();
        data.partitions[at].order(at as u64 + 1, number, self.key_floor, self.clock.now_ms())
    }

    /// Makes the cut that is due, and archives the first `count` partitions.
    pub async fn archive(&self, count: usize) {
        if !self.continuous {
            return;
        }
        let data = &mut *self.data.lock().await;
        // An archive that resumes after a gap asks for another cut.
        for _ in 0..4 {
            if data.is_cut_due {
                self.cut(data);
            }
            let all = data.partitions.iter().zip(&mut data.archivers);
            for (id, (log, archiver)) in (1..).zip(all).take(count) {
                let archived = self
                    .archive_one(PartitionId(id), log, archiver, &mut data.is_cut_due)
                    .await;
                archiver.failure = archived.err().map(|error| error.to_string());
            }
            if !data.is_cut_due {
                break;
            }
        }
    }

    /// Makes a cut after all work, and returns it if it could be archived.
    pub async fn flush(&self) -> Option<CutId> {
        self.data.lock().await.is_cut_due = true;
        self.archive(usize::MAX).await;
        self.archived_cut().await
    }

    /// The last cut, if it is archived and no work follows it.
    pub async fn archived_cut(&self) -> Option<CutId> {
        let data = self.data.lock().await;
        let is_archived = data
            .partitions
            .iter()
            .zip(&data.archivers)
            .all(|(log, archiver)| {
                archiver
                    .writer
                    .as_ref()
                    .is_some_and(|(_, writer)| writer.next_index() == log.end.next)
            });
        (is_archived && !data.is_cut_due).then(|| data.partitions[0].end.cut)
    }

    async fn log_key(&self) -> Result<String, BackupError> {
        self.owned.checked_for_archive().await?;
        Ok(self.owned.key().expect("a broker that may write has a key"))
    }

    async fn archive_one(
        &self,
        id: PartitionId,
        log: &Partition,
        archiver: &mut Archiver,
        wants_cut: &mut bool,
    ) -> Result<(), ContinueError> {
        let (store, retry, key) = (&*self.store, RetryPolicy::never(), self.log_key().await?);
        if archiver.writer.take_if(|(of, _)| *of != key).is_some() {
            archiver.lag.set_archived(None);
            *wants_cut = true;
        }
        let (_, writer) = match &mut archiver.writer {
            Some(writer) => writer,
            none => {
                let found =
                    JournalWriter::find(store, (&key, id), Some(log.begin), log, &retry).await?;
                none.insert((key, found.0))
            }
        };
        loop {
            if writer.lacks_place() {
                *wants_cut = true;
                writer.resume(log, log.end)?;
            }
            let Some(part) = writer.next_part(log, log.end.next, u64::MAX)? else {
                return Ok(());
            };
            if let Some(segment) = &part.segment {
                append(store, writer.journal(), segment, &retry).await?;
            }
            if let Some(index) = part.cut_index {
                archiver.lag.set_archived(Some(ArchivedCut {
                    id: part.end.cut,
                    index,
                }));
            }
            writer.has_stored(&part);
        }
    }

    pub async fn back_up(&self, id: BackupId) -> Result<(), BackupError> {
        let data = &mut *self.data.lock().await;
        if data.is_cut_next {
            self.cut(data);
        }
        (data.checkpoint, data.is_cut_due, data.is_cut_next) = (id.0, true, true);
        let (partition_count, mut result) = (data.partitions.len() as u32, Ok(()));
        for (number, partition) in (1..).zip(&mut data.partitions) {
            partition.checkpoint(id.0, self.clock.now_ms());
            let identity = PartitionIdentity {
                cluster_id: CLUSTER_NAME.to_owned(),
                backup_id: id,
                partition: PartitionId(number),
                partition_count,
                message_partitions: None,
                state_version: 1,
                broker_version: "simulated".to_owned(),
                node_id: 0,
                checkpoint_position: partition.end.position.0 as u64,
                epoch: partition.end.epoch.0,
                snapshot_id: None,
            };
            if let Err(error) = Box::pin(self.upload(identity.clone(), partition)).await {
                data.failed.push(identity);
                result = Err(error);
            }
        }
        if result.is_ok() {
            result = complete_backup(&*self.store, id, &RetryPolicy::never())
                .await
                .map(drop);
        }
        self.taken.lock().await.push((id, result.is_ok()));
        result
    }

    async fn upload(
        &self,
        identity: PartitionIdentity,
        partition: &Partition,
    ) -> Result<(), BackupError> {
        let now_ms = self.clock.now_ms();
        let request = UploadRequest {
            identity,
            content: Arc::new(partition.orders.clone()),
            index: self.index.clone(),
            base: Base::Newest,
            checkpoint_time_ms: partition.end.time as u64,
            now_ms: Arc::new(move || now_ms),
            log: Some(LogOfCheckpoint {
                timeline: self.log_key().await?,
                index: partition.end.next.0 - 1,
            }),
            cancel: Cancel::new(),
        };
        let options = UploadOptions {
            retry: RetryPolicy::never(),
            parallelism: 1,
            ..UploadOptions::default()
        };
        let draft = upload_chunks(&self.store, &request, &options).await?;
        publish(&self.store, draft, &options, &request.cancel)
            .await
            .map(drop)
    }

    /// Marks failed uploads in the store, as far as it can be reached.
    pub async fn report_failures(&self) {
        let (failed, retry) = (&mut self.data.lock().await.failed, RetryPolicy::never());
        while let Some(identity) = failed.last()
            && mark_failed(
                &*self.store,
                identity,
                "outage",
                self.clock.now_ms(),
                &retry,
            )
            .await
            .is_ok()
        {
            failed.pop();
        }
    }
}

/// Deletes backups, and collects the chunks that only they needed.
pub async fn delete(store: &BlobRef, ids: &[BackupId], now_ms: u64) -> Result<(), BackupError> {
    let options = CollectOptions {
        holder: format!("node-{now_ms}"),
        grace: Duration::from_secs(12 * 60 * 60),
        retry: RetryPolicy::never(),
        cancel: Cancel::new(),
    };
    for id in ids {
        delete_backup(&**store, *id, &options.retry).await?;
    }
    // As in a broker, a collection that fails is left to the next one.
    if let Ok(None) = collect::make_room(&**store, &options, &BTreeSet::new()).await {
        let _ = collect(&**store, &options).await;
    }
    Ok(())
}

fn refused(error: impl std::fmt::Display) -> RequestError {
    RequestError::Failed(error.to_string())
}

impl Cluster for Node {
    fn is_keeper(&self) -> bool {
        true
    }

    fn latest(&self) -> BoxFuture<'_, Result<Latest, RequestError>> {
        Box::pin(async {
            let id = self.data.lock().await.checkpoint;
            Ok(Latest {
                lowest: id,
                highest: id,
            })
        })
    }

    fn backups(&self) -> BoxFuture<'_, Result<Vec<BackupStatus>, RequestError>> {
        Box::pin(async {
            let count = self.data.lock().await.partitions.len() as u32;
            list_backups(
                &*self.store,
                count,
                self.clock.now_ms(),
                &RetryPolicy::never(),
            )
            .await
            .map_err(refused)
        })
    }

    fn recovery(&self) -> BoxFuture<'_, RecoveryStatus> {
        Box::pin(async {
            let present = Present {
                log: self.owned.key(),
                archives: self.archives().await,
                now_ms: self.clock.now_ms(),
            };
            assess(&*self.store, &present).await
        })
    }

    fn keepers_recovery(&self) -> BoxFuture<'_, Option<RecoveryStatus>> {
        Box::pin(async { Some(self.recovery().await) })
    }

    fn archives(&self) -> BoxFuture<'_, Option<Vec<Option<ArchiveProgress>>>> {
        Box::pin(async {
            let data = &mut *self.data.lock().await;
            let all = data
                .partitions
                .iter()
                .zip(&mut data.archivers)
                .map(|(log, archiver)| {
                    Some(ArchiveProgress {
                        lag_ms: archiver.lag.measure(log, self.clock.now_ms()),
                        next_index: archiver
                            .writer
                            .as_ref()
                            .map_or(0, |(_, writer)| writer.next_index().0),
                        gaps: 0,
                        failure: archiver.failure.clone(),
                    })
                });
            self.continuous.then(|| all.collect())
        })
    }

    fn take(&self, id: BackupId) -> BoxFuture<'_, Result<bool, RequestError>> {
        Box::pin(async move { self.back_up(id).await.map(|()| true).map_err(refused) })
    }

    fn delete<'a>(&'a self, ids: &'a [BackupId]) -> BoxFuture<'a, Result<(), RequestError>> {
        Box::pin(async {
            delete(&self.store, ids, self.clock.now_ms())
                .await
                .map_err(refused)
        })
    }
}
