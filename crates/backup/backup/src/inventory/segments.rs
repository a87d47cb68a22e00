//! Finds the files of an index in backups.

use std::collections::BTreeMap;

use skep_blob::BlobStore;

use crate::chunk::StoredChunk;
use crate::error::BackupError;
use crate::format::layout::BackupObject;
use crate::format::manifest::{PartitionManifest, StoredFile, StoredIndex};
use crate::ids::PartitionId;
use crate::inventory::status::all_backups;
use crate::limits::INDEX_PIECE_BYTES;
use crate::retry::RetryPolicy;

/// A segment has another number on each replica, but its name ends with the same digest.
pub(crate) fn identity(name: &str) -> &str {
    name.split('-').nth(2).unwrap_or(name)
}

impl StoredIndex {
    /// Each file with its pieces. A faulty manifest may have too few.
    pub(crate) fn by_file(&self) -> impl Iterator<Item = (&StoredFile, &[StoredChunk])> {
        let mut rest = &self.chunks[..];
        self.files.iter().map(move |file| {
            let count = file.bytes.div_ceil(INDEX_PIECE_BYTES) as usize;
            let (pieces, later) = rest.split_at(count.min(rest.len()));
            rest = later;
            (file, pieces)
        })
    }

    /// Whether it has a file with the content of this segment.
    pub fn has_segment(&self, name: &str) -> bool {
        let mut files = self.files.iter();
        files.any(|file| identity(&file.name) == identity(name))
    }

    /// Some of the files.
    #[must_use]
    pub fn select(&self, is_wanted: impl Fn(&StoredFile, &[StoredChunk]) -> bool) -> StoredIndex {
        let mut selected = StoredIndex::default();
        for (file, pieces) in self
            .by_file()
            .filter(|(file, pieces)| is_wanted(file, pieces))
        {
            selected.files.push(file.clone());
            selected.chunks.extend_from_slice(pieces);
        }
        selected
    }
}

/// Each of these segments as an index of one file, from the newest backup that has its content.
pub async fn find_segments(
    store: &dyn BlobStore,
    partition: PartitionId,
    names: &[String],
    retry: &RetryPolicy,
) -> Result<BTreeMap<String, StoredIndex>, BackupError> {
    let mut wanted =
        BTreeMap::from_iter(names.iter().map(|name| (identity(name).to_owned(), name)));
    let mut found = BTreeMap::new();
    if wanted.is_empty() {
        return Ok(found);
    }
    let mut backups = all_backups(store, retry).await?;
    backups.retain(|_, objects| objects.contains(&BackupObject::Manifest(partition)));
    while !wanted.is_empty()
        && let Some((backup, _)) = backups.pop_last()
    {
        let index = match PartitionManifest::read(store, backup, partition, retry).await {
            Err(error) if error.is_of_one_document() => None,
            read => read?.and_then(|(manifest, _)| manifest.index),
        };
        for (file, pieces) in index.iter().flat_map(StoredIndex::by_file) {
            if let Some(name) = wanted.remove(identity(&file.name)) {
                let files = vec![StoredFile {
                    name: name.clone(),
                    bytes: file.bytes,
                }];
                found.insert(
                    name.clone(),
                    StoredIndex {
                        files,
                        chunks: pieces.to_vec(),
                    },
                );
            }
        }
    }
    Ok(found)
}
