//! Stores a partition's index: all of it, or nothing and the reason.

use std::time::Duration;

use futures::{StreamExt, TryStreamExt, stream};

use crate::content::ContentError;
use crate::error::BackupError;
use crate::format::manifest::{StoredFile, StoredIndex};
use crate::ids::PartitionId;
use crate::inventory::segments::find_segments;
use crate::upload::presence::Listings;
use crate::upload::store_chunk::{ChunkStore, How, Kept};

/// The index in one upload.
pub(super) struct IndexUpload<'a> {
    chunks: &'a ChunkStore,
    timeout: Duration,
    /// `None` if the backup goes without the index.
    files: Option<Vec<StoredFile>>,
    pub(super) pieces: Vec<Kept>,
    failure: Option<String>,
}

impl<'a> IndexUpload<'a> {
    /// It times out after half of the upload's timeout, so that it never makes the backup fail.
    pub(super) fn new(chunks: &'a ChunkStore, timeout: Duration) -> Self {
        Self {
            chunks,
            timeout: timeout / 2,
            files: None,
            pieces: Vec::new(),
            failure: None,
        }
    }

    /// Stores the pieces that the store lacks.
    pub(super) async fn store(&mut self, partition: PartitionId, parallelism: usize) {
        let (chunks, index) = (self.chunks, &self.chunks.index);
        let stored = async {
            let own = stream::iter(index.keys()).map(|key| chunks.clone().store_piece(key));
            let mut pieces: Vec<Kept> = own.buffered(parallelism).try_collect().await?;
            let mut files = index.stored();
            let mut found =
                find_segments(&*chunks.store, partition, &index.pending, &chunks.retry).await?;
            for name in &index.pending {
                let segment = found.remove(name).ok_or_else(|| ContentError {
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
        };
        if let Some((files, pieces)) = self.attempt(stored).await {
            (self.files, self.pieces) = (Some(files), pieces);
        }
    }

    /// Ensures that the store has all pieces, and returns how many it had lost.
    pub(super) async fn make_sure(&mut self, listings: &Listings, parallelism: usize) -> u64 {
        if self.files.is_none() {
            return 0;
        }
        let checked =
            self.chunks
                .make_sure(std::mem::take(&mut self.pieces), listings, parallelism);
        let (pieces, lost) = self.attempt(checked).await.unwrap_or_default();
        self.pieces = pieces;
        lost
    }

    async fn attempt<T>(
        &mut self,
        step: impl Future<Output = Result<T, BackupError>>,
    ) -> Option<T> {
        let activity = &self.chunks.activity;
        let result = activity.unless_stalled(self.timeout, step).await;
        activity.advance(0);
        result
            .map_err(|error| (self.files, self.failure) = (None, Some(error.to_string())))
            .ok()
    }

    /// The entry for the manifest, and why there is none although there should be.
    pub(super) fn finish(self) -> (Option<StoredIndex>, Option<String>) {
        let chunks = self.pieces.into_iter().map(|kept| kept.chunk).collect();
        (
            self.files.map(|files| StoredIndex { files, chunks }),
            self.failure,
        )
    }
}
