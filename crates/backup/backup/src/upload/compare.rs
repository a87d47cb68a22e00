//! Computes the root hash of a content without storing it. Replicas compare it before a backup is
//! valid, and a standby compares it with the manifest.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use crate::ChunkIndex;
use crate::background::Background;
use crate::cancel::Cancel;
use crate::chunk::{RootHash, root_hash};
use crate::content::{Content, Visit};
use crate::error::BackupError;
use crate::format::manifest::PartitionManifest;
use crate::upload::activity::Activity;
use crate::upload::base::BaseBackup;
use crate::upload::plan::plan_chunks;

/// Reads the changes since the base, or everything if there is no base. Returns the root hash and
/// the index that a later run can build on.
pub async fn hash_content(
    content: Arc<dyn Content>,
    base: Option<BaseBackup>,
    cancel: &Cancel,
) -> Result<(RootHash, ChunkIndex), BackupError> {
    hash(content, base, cancel.clone(), Activity::default()).await
}

/// The same, but it fails if no chunk is read within `timeout`.
pub async fn hash_unless_stalled(
    content: Arc<dyn Content>,
    base: Option<BaseBackup>,
    cancel: &Cancel,
    timeout: Duration,
) -> Result<(RootHash, ChunkIndex), BackupError> {
    let activity = Activity::default();
    let hashed = hash(content, base, cancel.clone(), activity.clone());
    activity.unless_stalled(timeout, hashed).await
}

async fn hash(
    content: Arc<dyn Content>,
    base: Option<BaseBackup>,
    cancel: Cancel,
    activity: Activity,
) -> Result<(RootHash, ChunkIndex), BackupError> {
    let reading = Background::begin(move || {
        let mut chunks = Vec::new();
        let dirty = base.map(|base| base.dirty);
        plan_chunks(content.as_ref(), dirty.as_deref(), &mut |planned| {
            activity.advance(planned.info.raw_bytes);
            chunks.push(planned.info);
            match cancel.is_cancelled() {
                true => Visit::Stop,
                false => Visit::Continue,
            }
        })?;
        match cancel.is_cancelled() {
            true => Err(BackupError::Cancelled),
            false => Ok((root_hash(&chunks), ChunkIndex::new(chunks))),
        }
    });
    reading.wait().await?
}

/// How a content differs from a backup. It names no keys, which can contain users' data.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "{differing} of the backup's {chunks} chunks differ; the state has {pairs} pairs and the backup {expected_pairs}"
)]
pub struct Mismatch {
    /// Chunks of the backup that the content lacks.
    pub differing: usize,
    /// All chunks of the backup.
    pub chunks: usize,
    /// Pairs in the content.
    pub pairs: u64,
    /// Pairs in the backup.
    pub expected_pairs: u64,
}

/// Reads the whole content as background work; `None` if it has exactly the pairs of the backup.
/// The hashes in a manifest are those of the pairs, however they are stored, so no chunk is fetched.
pub async fn compare_content(
    content: Arc<dyn Content>,
    manifest: &PartitionManifest,
    cancel: &Cancel,
) -> Result<Option<Mismatch>, BackupError> {
    let (root, own) = hash_content(content, None, cancel).await?;
    Ok((root != manifest.root_hash).then(|| {
        let hashes: HashSet<_> = own.chunks().iter().map(|chunk| chunk.hash).collect();
        let expected = manifest.chunks.iter().map(|chunk| &chunk.info);
        Mismatch {
            differing: expected
                .clone()
                .filter(|chunk| !hashes.contains(&chunk.hash))
                .count(),
            chunks: manifest.chunks.len(),
            pairs: own.chunks().iter().map(|chunk| chunk.pairs).sum(),
            expected_pairs: expected.fold(0, |sum, chunk| chunk.pairs.saturating_add(sum)),
        }
    }))
}
