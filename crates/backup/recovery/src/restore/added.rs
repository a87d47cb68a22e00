//! Partitions that a restore adds to those of the restore point.
//!
//! **Invariant**: an added partition begins with what was deployed, taken from partition 1 at the
//! same moment, with partition 1's progress, so that its clock and its positions go on.

use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::Arc;

use skep_backup::{PartitionId, PartitionManifest, RestorableBackup, RestoreError, StoredChunk};
use skep_data_dir::partition_directory;
use skep_engine::tables::added_partition;
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_state::{Layer, Overlay, StateError, Transaction};
use skep_store::{PartitionStore, StoreError, StoreOptions};

use crate::restore::journal::write;

/// What is restored for partitions that the restore point lacks: manifests of partition 1, without
/// its index.
pub fn manifests(backup: &RestorableBackup, added: RangeInclusive<u32>) -> Vec<PartitionManifest> {
    let Some(first) = backup.partition(PartitionId(DEPLOYMENT_PARTITION.0)) else {
        return Vec::new();
    };
    let mut taken = first.clone();
    taken.index = None;
    taken.chunks = needed(&first.chunks);
    let manifest = |partition| {
        let mut manifest = taken.clone();
        manifest.identity.partition = PartitionId(partition);
        manifest
    };
    added.map(manifest).collect()
}

/// The chunks that have anything of a table from which an added partition takes something.
fn needed(chunks: &[StoredChunk]) -> Vec<StoredChunk> {
    let table = |chunk: &StoredChunk| chunk.info.first_key.first().copied().unwrap_or(0);
    let ends = chunks.iter().skip(1).map(table).chain([u8::MAX]);
    let with_ends = chunks.iter().zip(ends);
    let needed =
        with_ends.filter(|(chunk, end)| (table(chunk)..=*end).any(added_partition::is_taken));
    needed.map(|(chunk, _)| chunk.clone()).collect()
}

/// The writes that complete the state of an added partition.
pub fn completion(state: &Overlay) -> Result<Layer, StateError> {
    let mut txn = Transaction::new(state);
    added_partition::complete(&mut txn)?;
    Ok(txn.into_writes())
}

/// Completes the state of an added partition, after all its content was written. Blocks.
pub fn complete(
    staging: &Path,
    partition: PartitionId,
    completion: fn(&Overlay) -> Result<Layer, StateError>,
) -> Result<(), RestoreError> {
    let completed = || -> Result<(), StoreError> {
        let directory = partition_directory(staging, partition.0);
        let store = Arc::new(PartitionStore::open(&directory, &StoreOptions::default())?);
        let below = Arc::clone(&store);
        let overlay = Overlay::new(below);
        Ok(write(&store, &completion(&overlay)?)?)
    };
    completed().map_err(|error| RestoreError::Sink {
        partition,
        detail: error.to_string(),
    })
}
