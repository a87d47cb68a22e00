//! What a partition knows about partitions that were added while the cluster ran.
//!
//! **Invariants**
//! - The count only rises, and a purge keeps it.
//! - An added partition is marked as awaiting its global state from its first batch until the batch
//!   that completes the copy.

use skep_protocol::{GROWTH_KEY, Growth};
use skep_state::{Read, StateError};

use super::{corrupt, prefix};

const _: () = assert!(GROWTH_KEY[0] == prefix::GROWTH);

/// Exists, with an empty value, while the partition awaits its global state.
const AWAITING_KEY: [u8; 2] = [prefix::GROWTH, 1];

/// The latest growth that the partition knows of.
///
/// # Errors
/// If the state cannot be read.
pub fn latest(state: &dyn Read) -> Result<Option<Growth>, StateError> {
    let value = state.peek(&GROWTH_KEY)?;
    let growth = value.map(|value| Growth::from_value(&value)).transpose();
    growth.map_err(|error| corrupt(&GROWTH_KEY, error))
}

/// The number of partitions in the state; `None` if the partition has seen no growth. A restore can
/// add further partitions, so the cluster has the greater of this and the configured number.
///
/// # Errors
/// If the state cannot be read.
pub fn partition_count(state: &dyn Read) -> Result<Option<u32>, StateError> {
    Ok(latest(state)?.map(|growth| growth.partition_count))
}

/// Whether the partition was added, and does not have all of its global state yet.
///
/// # Errors
/// If the state cannot be read.
pub fn is_awaiting(state: &dyn Read) -> Result<bool, StateError> {
    Ok(state.peek(&AWAITING_KEY)?.is_some())
}

/// The keys and values that mark an empty state as awaiting its global state. A restore writes them
/// for a partition that partition 1 counts, but that has no batch up to the restore point. The copy
/// then continues from partition 1's outbox.
pub fn awaiting_pairs() -> Vec<(Vec<u8>, Vec<u8>)> {
    vec![(AWAITING_KEY.to_vec(), Vec::new())]
}
