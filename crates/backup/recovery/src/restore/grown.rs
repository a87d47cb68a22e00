//! Restored states of a cluster that has added partitions while it ran.
//!
//! **Invariant**: no restored state counts a partition that was not restored with it.

use std::path::Path;

use skep_backup::{PartitionId, RestoreError};
use skep_data_dir::partition_directory;
use skep_engine::tables::growth;
use skep_state::{Layer, Overlay, StateError};
use skep_store::{PartitionStore, StoreOptions};

use crate::restore::journal::put;

/// The writes that mark a partition that a growth has added as awaiting its global state, unless it
/// knows of the growth. The restore point may lie before its first batch, and its restored
/// configuration counts it, so nothing else would keep it from taking instances.
///
/// No archive may be applied afterwards: the first batch inserts the same key.
pub fn completion(state: &Overlay) -> Result<Layer, StateError> {
    let mut writes = Layer::default();
    if growth::partition_count(state)?.is_none() {
        for pair in growth::awaiting_pairs() {
            put(&mut writes, pair);
        }
    }
    Ok(writes)
}

/// Fails if a partition knows of more partitions than its restore point has.
pub fn check_count(
    partition: PartitionId,
    known: Option<u32>,
    counted: u32,
) -> Result<(), RestoreError> {
    match known.filter(|known| *known > counted) {
        None => Ok(()),
        Some(known) => Err(RestoreError::JournalDamaged {
            partition,
            detail: format!(
                "its state counts {known} partitions, but the store shows only {counted} at this restore point. Choose a point before the partitions were added, or a later backup"
            ),
        }),
    }
}

/// The same for a restored store. Blocks.
pub fn check_store(
    staging: &Path,
    partition: PartitionId,
    counted: u32,
) -> Result<(), RestoreError> {
    let failed = |detail: String| RestoreError::Sink { partition, detail };
    let directory = partition_directory(staging, partition.0);
    let store = PartitionStore::open(&directory, &StoreOptions::default());
    let store = store.map_err(|error| failed(error.to_string()))?;
    let known = growth::partition_count(&store).map_err(|error| failed(error.to_string()))?;
    check_count(partition, known, counted)
}
