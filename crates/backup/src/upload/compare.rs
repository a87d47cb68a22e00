//! Computes the root hash of a content without storing it. Replicas compare it before a backup is
//! valid.

use std::sync::Arc;

use crate::ChunkIndex;
use crate::background::Background;
use crate::cancel::Cancel;
use crate::chunk::{RootHash, root_hash};
use crate::content::{Content, Visit};
use crate::error::BackupError;
use crate::upload::base::BaseBackup;
use crate::upload::plan::plan_chunks;

/// Reads the changes since the base, or everything if there is no base. Returns the root hash and
/// the index that a later run can build on.
pub async fn hash_content(
    content: Arc<dyn Content>,
    base: Option<BaseBackup>,
    cancel: &Cancel,
) -> Result<(RootHash, ChunkIndex), BackupError> {
    let cancel = cancel.clone();
    let reading = Background::begin(move || {
        let mut chunks = Vec::new();
        let dirty = base.map(|base| base.dirty);
        plan_chunks(content.as_ref(), dirty.as_deref(), &mut |planned| {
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
