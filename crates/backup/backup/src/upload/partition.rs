//! Uploads the backup of one partition: first all chunks, then the manifest.
//!
//! When all chunks are stored, the upload checks that the store has everything that the manifest
//! will refer to, including objects stored by earlier backups.
//!
//! There are two steps, so that the caller can compare root hashes with other replicas in between:
//! [`upload_chunks`] returns a draft, [`publish`] writes the manifest. The collector relies on a
//! deadline from the final check to the manifest. Before that, only a lack of progress ends an upload:
//! a stuck backup must not hold the partition's frozen content forever (Zeebe issue 10547).
//!
//! Dropping one of these futures leaves chunks without a manifest, which the collector deletes, and
//! a reader of the content, which stops at its next chunk.

use std::num::NonZeroU64;
use std::sync::Arc;
use std::time::Duration;

use futures::{StreamExt, TryStreamExt, stream};
use skep_blob::{BlobErrorKind, BlobRef, BlobStore, PutOutcome};
use tokio::sync::mpsc;
use tokio::time::Instant;

use crate::ChunkIndex;
use crate::background::Background;
use crate::cancel::Cancel;
use crate::chunk::root_hash;
use crate::content::{Content, Visit};
use crate::error::BackupError;
use crate::format::layout::BackupObject;
use crate::format::manifest::{LogOfCheckpoint, PartitionIdentity, PartitionManifest, StoredIndex};
use crate::format::marker::{Started, is_deleted, mark_started};
use crate::inventory::status::backup_objects;
use crate::limits::UPLOAD_DEADLINE_MAX;
use crate::retry::RetryPolicy;
use crate::upload::activity::Activity;
use crate::upload::base::Base;
use crate::upload::index_files::IndexFiles;
use crate::upload::index_upload::store_index;
use crate::upload::pace::Pace;
use crate::upload::plan::{PlanStats, PlannedChunk, plan_chunks};
use crate::upload::presence::Listings;
use crate::upload::store_chunk::{COMPRESSION_LEVEL, ChunkStore, How, Kept, Known};

/// Chunks that are read in advance; limits memory.
const CHUNKS_AHEAD: usize = 2;

/// Options of an upload.
#[derive(Clone, Debug)]
pub struct UploadOptions {
    /// Chunks compressed and sent in parallel. Each takes up to 9 MiB of memory, and twice that if
    /// it is compared with an earlier one.
    pub parallelism: usize,
    /// Limits the bandwidth.
    pub bytes_per_second: Option<NonZeroU64>,
    /// How long the upload may make no progress; at most six hours.
    pub timeout: Duration,
    /// The listings of the store, shared by all uploads of a node.
    pub listings: Listings,
    /// The compression level of zstd.
    pub compression_level: i32,
    /// Applies to each call to the store.
    pub retry: RetryPolicy,
}

impl Default for UploadOptions {
    fn default() -> Self {
        Self {
            parallelism: 4,
            bytes_per_second: None,
            timeout: Duration::from_secs(60 * 60),
            listings: Listings::default(),
            compression_level: COMPRESSION_LEVEL,
            retry: RetryPolicy::default(),
        }
    }
}

/// The content to upload.
#[derive(Clone)]
pub struct UploadRequest {
    /// The identity of the content.
    pub identity: PartitionIdentity,
    /// The frozen content.
    pub content: Arc<dyn Content>,
    /// The files of the partition's index at the checkpoint, if the backup shall have it.
    pub index: Option<Arc<IndexFiles>>,
    /// An earlier backup.
    pub base: Base,
    /// The partition's clock at the checkpoint, in milliseconds since 1970.
    pub checkpoint_time_ms: u64,
    /// The uploader's clock, in milliseconds since 1970.
    pub now_ms: Arc<dyn Fn() -> u64 + Send + Sync>,
    /// Where the checkpoint lies in the partition's log, if the journal may continue the backup.
    pub log: Option<LogOfCheckpoint>,
    /// Cancels the upload.
    pub cancel: Cancel,
}

/// The cost of an upload.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct UploadStats {
    /// The cost of reading.
    pub plan: PlanStats,
    /// Chunks that were uploaded.
    pub chunks_uploaded: u64,
    /// Number of these that were uploaded as patches.
    pub patches_uploaded: u64,
    /// The bytes of the uploaded objects.
    pub bytes_uploaded: u64,
    /// Chunks that had been stored, mostly by an earlier backup, but were missing in the final
    /// check. They were uploaded again.
    pub chunks_lost: u64,
    /// The bytes that were uploaded for the index, which are not in the figures above.
    pub index_bytes_uploaded: u64,
}

/// The result of the first step: all chunks are stored, the manifest is not.
#[derive(Clone, Debug)]
pub struct UploadDraft {
    /// The manifest to publish.
    pub manifest: PartitionManifest,
    /// The cost of the upload.
    pub stats: UploadStats,
    /// Whether the store already had this partition's backup; `manifest` is then the stored one.
    pub already_published: bool,
    index: ChunkIndex,
    expires: Instant,
    limit: Duration,
}

impl UploadDraft {
    /// The index for the next backup.
    pub fn index(&self) -> ChunkIndex {
        self.index.clone()
    }
}

/// Uploads all chunks of the partition's content that are not stored yet.
pub async fn upload_chunks(
    store: &BlobRef,
    request: &UploadRequest,
    options: &UploadOptions,
) -> Result<UploadDraft, BackupError> {
    assert!(
        options.parallelism > 0,
        "uploads need at least one transfer at a time"
    );
    let (limit, activity) = (
        options.timeout.min(UPLOAD_DEADLINE_MAX),
        Activity::default(),
    );
    let upload = Box::pin(upload(store, request, options, &activity, limit));
    unless_cancelled(activity.unless_stalled(limit, upload), &request.cancel).await
}

async fn unless_cancelled<T>(
    work: impl Future<Output = Result<T, BackupError>>,
    cancel: &Cancel,
) -> Result<T, BackupError> {
    tokio::select! {
        biased;
        () = cancel.cancelled() => Err(BackupError::Cancelled),
        result = work => result,
    }
}

async fn upload(
    store: &BlobRef,
    request: &UploadRequest,
    options: &UploadOptions,
    activity: &Activity,
    limit: Duration,
) -> Result<UploadDraft, BackupError> {
    let (identity, retry) = (&request.identity, &options.retry);
    let created_at_ms = (request.now_ms)();
    let objects = backup_objects(store.as_ref(), identity.backup_id, retry).await?;
    if objects.contains(&BackupObject::Deleted) {
        return Err(BackupError::Deleted {
            backup: identity.backup_id,
        });
    }
    if let Some(manifest) = published(store.as_ref(), request, retry).await? {
        return Ok(UploadDraft {
            index: ChunkIndex::of_stored(&manifest.chunks),
            manifest,
            stats: UploadStats::default(),
            already_published: true,
            expires: Instant::now() + limit,
            limit,
        });
    }
    let started = started(identity, created_at_ms, limit);
    mark_started(store.as_ref(), &started, retry).await?;
    // An earlier upload has begun: its stored chunks are worth looking up.
    let resumed = objects.contains(&BackupObject::Started(identity.partition));
    let chunk_store = chunk_store(store, request, options, activity, resumed).await?;
    tokio::select! {
        biased;
        draft = draft(&chunk_store, request, options, created_at_ms, limit) => draft,
        deleted = activity.report(store.as_ref(), &started, &*request.now_ms) => Err(deleted),
    }
}

/// Stores the state and the index, and checks that the store has both.
async fn draft(
    chunk_store: &ChunkStore,
    request: &UploadRequest,
    options: &UploadOptions,
    created_at_ms: u64,
    limit: Duration,
) -> Result<UploadDraft, BackupError> {
    let identity = &request.identity;
    let (mut kept, plan) = store_all(chunk_store.clone(), request, options.parallelism).await?;
    let (files, mut pieces) =
        store_index(chunk_store, identity.partition, options.parallelism).await?;
    let mut chunks_lost = 0;
    let expires = loop {
        let begun = Instant::now();
        for all in [&mut pieces, &mut kept] {
            let (checked, lost) = chunk_store
                .make_sure(std::mem::take(all), &options.listings, options.parallelism)
                .await?;
            (*all, chunks_lost) = (checked, chunks_lost + lost);
        }
        // A check that has stored much again is too old to rely on.
        if begun.elapsed() < UPLOAD_DEADLINE_MAX / 2 {
            break (begun + UPLOAD_DEADLINE_MAX).min(Instant::now() + limit);
        }
    };
    let stats = UploadStats {
        chunks_lost,
        index_bytes_uploaded: uploaded_bytes(&pieces),
        ..UploadStats::of(plan, &kept)
    };
    let index = request.index.is_some().then(|| StoredIndex {
        files,
        chunks: pieces.into_iter().map(|kept| kept.chunk).collect(),
    });
    let (chunks, entries): (Vec<_>, Vec<_>) = kept
        .into_iter()
        .map(|kept| (kept.chunk.clone(), (kept.chunk.info, kept.derived)))
        .unzip();
    let manifest = PartitionManifest {
        identity: identity.clone(),
        created_at_ms,
        completed_at_ms: (request.now_ms)().max(created_at_ms),
        checkpoint_time_ms: Some(request.checkpoint_time_ms),
        root_hash: root_hash(chunks.iter().map(|chunk| &chunk.info)),
        chunks,
        new_bytes: Some(stats.bytes_uploaded + stats.index_bytes_uploaded),
        index,
        log: request.log.clone(),
        purged_at_ms: request.content.purged_at_ms()?,
    };
    Ok(UploadDraft {
        manifest,
        stats,
        already_published: false,
        index: ChunkIndex::with(entries),
        expires,
        limit,
    })
}

/// The manifest, if the store already has it.
async fn published(
    store: &dyn BlobStore,
    request: &UploadRequest,
    retry: &RetryPolicy,
) -> Result<Option<PartitionManifest>, BackupError> {
    let identity = &request.identity;
    let (backup, partition) = (identity.backup_id, identity.partition);
    let read = PartitionManifest::read(store, backup, partition, retry).await?;
    let Some((manifest, _)) = read else {
        return Ok(None);
    };
    if !manifest.is_of_checkpoint(identity, Some(request.checkpoint_time_ms)) {
        return Err(BackupError::Taken {
            backup,
            partition,
            found: manifest.identity.checkpoint_position,
            ours: identity.checkpoint_position,
        });
    }
    Ok(Some(manifest))
}

fn started(identity: &PartitionIdentity, started_at_ms: u64, limit: Duration) -> Started {
    let limit_ms = u64::try_from(limit.as_millis()).unwrap_or(u64::MAX);
    Started {
        identity: identity.clone(),
        started_at_ms,
        deadline_ms: started_at_ms.saturating_add(limit_ms),
        updated_at_ms: None,
        processed_bytes: None,
    }
}

/// Finds what this backup can build on. `resumed`: an earlier upload may have stored a part of it.
async fn chunk_store(
    store: &BlobRef,
    request: &UploadRequest,
    options: &UploadOptions,
    activity: &Activity,
    resumed: bool,
) -> Result<ChunkStore, BackupError> {
    let (identity, retry) = (&request.identity, &options.retry);
    let base = request.base.find(store.as_ref(), identity, retry).await?;
    let base_id = base.as_ref().map(|base| base.backup_id);
    let index = request.index.clone().unwrap_or_default();
    let known = Known::read(store.as_ref(), identity, base_id, resumed, retry).await?;
    Ok(ChunkStore {
        store: Arc::clone(store),
        content: Arc::clone(&request.content),
        index,
        dirty: base.map(|base| base.dirty),
        known: Arc::new(known),
        pace: Arc::new(Pace::new(options.bytes_per_second)),
        retry: *retry,
        activity: activity.clone(),
        level: options.compression_level,
    })
}

/// Plans on a blocking thread and stores the resulting chunks in order, several in parallel.
async fn store_all(
    chunk_store: ChunkStore,
    request: &UploadRequest,
    parallelism: usize,
) -> Result<(Vec<Kept>, PlanStats), BackupError> {
    let (sender, receiver) = mpsc::channel::<PlannedChunk>(CHUNKS_AHEAD);
    let content = Arc::clone(&request.content);
    let dirty = chunk_store.dirty.clone();
    let cancel = request.cancel.clone();
    let planner = Background::begin(move || {
        plan_chunks(content.as_ref(), dirty.as_deref(), &mut |planned| {
            // The receiver is dropped when the upload has failed or was dropped.
            match !cancel.is_cancelled() && sender.blocking_send(planned).is_ok() {
                true => Visit::Continue,
                false => Visit::Stop,
            }
        })
    });
    let planned = stream::unfold(receiver, |mut receiver| async move {
        receiver.recv().await.map(|planned| (planned, receiver))
    });
    let stored: Result<Vec<_>, _> = planned
        .map(|planned| chunk_store.clone().store(planned))
        .buffered(parallelism)
        .try_collect()
        .await;
    // The stream is dropped, so the planner ends at its next chunk at the latest.
    let plan = planner.wait().await?;
    let (stored, plan) = (stored?, plan?);
    if request.cancel.is_cancelled() {
        return Err(BackupError::Cancelled);
    }
    assert_eq!(
        stored.len() as u64,
        plan.chunks_read + plan.chunks_unchanged,
        "chunks planned and stored"
    );
    Ok((stored, plan))
}

fn uploaded_bytes(kept: &[Kept]) -> u64 {
    let uploaded = kept.iter().filter(|kept| kept.how == How::Uploaded);
    uploaded.map(|kept| kept.chunk.stored.stored_bytes).sum()
}

impl UploadStats {
    fn of(plan: PlanStats, kept: &[Kept]) -> Self {
        let mut stats = Self {
            plan,
            bytes_uploaded: uploaded_bytes(kept),
            ..Self::default()
        };
        for kept in kept.iter().filter(|kept| kept.how == How::Uploaded) {
            stats.chunks_uploaded += 1;
            stats.patches_uploaded += u64::from(kept.chunk.patch.is_some());
        }
        stats
    }
}

/// Publishes the partition's backup. If the same backup already exists, returns that one.
pub async fn publish(
    store: &BlobRef,
    draft: UploadDraft,
    options: &UploadOptions,
    cancel: &Cancel,
) -> Result<PartitionManifest, BackupError> {
    if draft.already_published {
        return Ok(draft.manifest);
    }
    let (expires, limit) = (draft.expires, draft.limit);
    let published = publish_within(store.as_ref(), draft.manifest, &options.retry);
    let in_time = async {
        tokio::select! {
            biased;
            () = tokio::time::sleep_until(expires) => Err(BackupError::Stalled { limit }),
            result = published => result,
        }
    };
    unless_cancelled(in_time, cancel).await
}

async fn publish_within(
    store: &dyn BlobStore,
    manifest: PartitionManifest,
    retry: &RetryPolicy,
) -> Result<PartitionManifest, BackupError> {
    let (backup, partition) = (manifest.identity.backup_id, manifest.identity.partition);
    if is_deleted(store, backup, retry).await? {
        return Err(BackupError::Deleted { backup });
    }
    let path = BackupObject::Manifest(partition).path(backup);
    let bytes = manifest.encode();
    match retry
        .run(|| store.put_if_absent(&path, bytes.clone()))
        .await
    {
        Ok(PutOutcome::Created) => return Ok(manifest),
        Ok(PutOutcome::AlreadyExists) => {}
        // Without conditional puts, two uploaders may overwrite each other's manifest here. Both
        // manifests are then complete, and because the replicas agree on the content, they are
        // equivalent.
        Err(e) if e.kind() == BlobErrorKind::NotSupported => {
            if PartitionManifest::read(store, backup, partition, retry)
                .await?
                .is_none()
            {
                retry.run(|| store.put(&path, bytes.clone())).await?;
                return Ok(manifest);
            }
        }
        Err(e) => return Err(e.into()),
    }
    let existing = PartitionManifest::read(store, backup, partition, retry).await?;
    let (existing, _) = existing.ok_or(BackupError::Deleted { backup })?;
    let same = existing.root_hash == manifest.root_hash
        && existing.is_of_checkpoint(&manifest.identity, manifest.checkpoint_time_ms);
    if same {
        return Ok(existing);
    }
    Err(BackupError::Conflict {
        backup,
        partition,
        found: existing.root_hash,
        ours: manifest.root_hash,
    })
}
