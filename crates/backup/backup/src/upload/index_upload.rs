//! Stores a partition's index.

use futures::{StreamExt, TryStreamExt, stream};

use crate::error::BackupError;
use crate::format::manifest::StoredFile;
use crate::ids::PartitionId;
use crate::inventory::segments::find_segments;
use crate::upload::store_chunk::{ChunkStore, How, Kept};

/// Stores the pieces that the store lacks, and returns all files and pieces.
pub(super) async fn store_index(
    chunks: &ChunkStore,
    partition: PartitionId,
    parallelism: usize,
) -> Result<(Vec<StoredFile>, Vec<Kept>), BackupError> {
    let index = &chunks.index;
    let own = stream::iter(index.keys()).map(|key| chunks.clone().store_piece(key));
    let mut pieces: Vec<Kept> = own.buffered(parallelism).try_collect().await?;
    let mut files = index.stored();
    let mut found = find_segments(&*chunks.store, partition, &index.pending, &chunks.retry).await?;
    for name in &index.pending {
        let segment = found.remove(name).ok_or_else(|| BackupError::Index {
            detail: format!("{name} has not been restored yet, and no backup has it"),
        })?;
        files.extend(segment.files);
        pieces.extend(segment.chunks.into_iter().map(|chunk| Kept {
            chunk,
            how: How::Reused,
            derived: None,
        }));
    }
    Ok((files, pieces))
}
