//! Checks that the state of a backup can be restored, without restoring it.

use futures::{StreamExt, TryStreamExt, stream};
use skep_blob::BlobStore;

use crate::format::manifest::PartitionManifest;
use crate::inventory::fetch::{FetchError, verify_chunk};
use crate::restore_error::RestoreError;
use crate::retry::RetryPolicy;

/// Chunks read in parallel; each takes a few MiB of memory.
const READS: usize = 8;

/// Reads the chunks of these partitions' state and fails as a restore would. Does not read the
/// index, and writes nothing.
pub async fn verify_state(
    store: &dyn BlobStore,
    manifests: &[PartitionManifest],
    retry: &RetryPolicy,
) -> Result<(), RestoreError> {
    for manifest in manifests {
        let chunks = &manifest.chunks;
        let checks = stream::iter(0..chunks.len()).map(|number| {
            let next = chunks.get(number + 1);
            let next = next.map(|next| next.info.first_key.clone());
            verify_chunk(store, &chunks[number], next, retry)
        });
        let checked = checks.buffered(READS).try_collect::<()>().await;
        checked.map_err(|error| match error {
            FetchError::Other(error) => error.into(),
            FetchError::Damage { path, kind } => RestoreError::ChunkDamaged {
                partition: manifest.identity.partition,
                path,
                kind,
            },
        })?;
    }
    Ok(())
}
