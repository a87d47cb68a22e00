//! Restores the files of a partition's index.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use futures::{StreamExt, stream};
use skep_blob::BlobRef;
use skep_system::durable::start_write_back;

use crate::background;
use crate::format::manifest::{StoredFile, StoredIndex};
use crate::ids::PartitionId;
use crate::inventory::fetch::{FetchError, fetch_chunk};
use crate::restore::partition::{RestoreOptions, SinkError};
use crate::restore_error::RestoreError;

impl StoredFile {
    /// A manifest comes from outside: its names must not lead out of a directory.
    pub(super) fn path_in(&self, directory: &Path) -> Result<PathBuf, SinkError> {
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-';
        match !self.name.is_empty() && self.name.bytes().all(is_plain) {
            true => Ok(directory.join(&self.name)),
            false => Err(SinkError {
                detail: format!("the manifest names a file '{}'", self.name.escape_debug()),
            }),
        }
    }
}

/// Writes the files of an index into a new directory. After an error the directory is incomplete.
pub async fn restore_index(
    store: &BlobRef,
    partition: PartitionId,
    index: &StoredIndex,
    directory: &Path,
    options: &RestoreOptions,
) -> Result<(), RestoreError> {
    let restored = async {
        let failed = |detail: String| RestoreError::Sink { partition, detail };
        let created = std::fs::create_dir_all(directory);
        created.map_err(|error| failed(error.to_string()))?;
        for file in &index.files {
            file.path_in(directory)
                .map_err(|error| failed(error.detail))?;
        }
        let (all, to, own) = (index.clone(), directory.to_owned(), options.clone());
        let missing = background::run(move || own.local.link_index(&all, &to, &own.cancel)).await;
        let index = &missing.map_err(|error| failed(error.to_string()))?;
        let fetched = stream::iter(0..index.chunks.len()).map(|number| async move {
            let share = Arc::clone(&options.chunks).acquire_owned().await;
            (
                fetch_chunk(store, &index.chunks[number], None, &options.retry).await,
                share,
            )
        });
        let mut fetched = std::pin::pin!(fetched.buffered(options.parallelism));
        for file in &index.files {
            let path = file.path_in(directory);
            let path = path.map_err(|error| failed(error.detail))?;
            let created = File::create_new(&path);
            let out = Arc::new(created.map_err(|error| failed(error.to_string()))?);
            let mut written = 0;
            while written < file.bytes {
                let Some((pairs, _share)) = fetched.next().await else {
                    return Err(failed("the manifest lacks a part of a file".to_owned()));
                };
                let pairs = pairs.map_err(|error| match error {
                    FetchError::Other(error) => error.into(),
                    FetchError::Damage { path, kind } => RestoreError::ChunkDamaged {
                        partition,
                        path,
                        kind,
                    },
                })?;
                let (to, at) = (Arc::clone(&out), written);
                let write = move || {
                    let mut end = at;
                    for (_, value) in pairs.iter() {
                        to.write_all_at(value, end)?;
                        end += value.len() as u64;
                    }
                    start_write_back(&to, at..end);
                    Ok::<_, io::Error>(end)
                };
                let wrote = background::run(write).await;
                let wrote = wrote.map_err(|error| failed(error.to_string()))?;
                written = wrote.map_err(|error| failed(error.to_string()))?;
            }
        }
        Ok(())
    };
    tokio::select! {
        biased;
        () = options.cancel.cancelled() => Err(RestoreError::Cancelled),
        restored = restored => restored,
    }
}
