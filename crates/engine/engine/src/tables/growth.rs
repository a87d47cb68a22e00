//! What a partition knows about partitions that were added while the cluster ran.
//!
//! **Invariants**
//! - The count only rises, and a purge keeps it.
//! - An added partition is marked as awaiting its global state from its first batch until the batch
//!   that completes the copy.

use prost::Message;
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::{GROWTH_KEY, Growth};
use skep_state::{Read, StateError, TableKey, Txn};

use super::{channels, corrupt, delete, prefix, put, read};

const _: () = assert!(GROWTH_KEY[0] == prefix::GROWTH);

/// Exists while the partition awaits its global state. Its value is the key at which the next piece
/// begins, and empty before the first.
pub const AWAITING_KEY: [u8; 2] = [prefix::GROWTH, 1];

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

/// Whether nothing has come from partition 1. Its first command to an added partition announces the
/// growth; after a loss, the channel goes on behind that.
///
/// # Errors
/// If the state cannot be read.
pub fn is_unannounced(state: &dyn Read) -> Result<bool, StateError> {
    Ok(channels::get(state, DEPLOYMENT_PARTITION)?.taken == 0)
}

/// The keys and values that mark an empty state as awaiting its global state. A restore writes them
/// for a partition that partition 1 counts, but that has no batch up to the restore point. The copy
/// then continues from partition 1's outbox.
pub fn awaiting_pairs() -> Vec<(Vec<u8>, Vec<u8>)> {
    vec![(AWAITING_KEY.to_vec(), Vec::new())]
}

/// Marks the partition as awaiting the piece that begins at `from`.
pub(crate) fn await_piece(txn: &mut dyn Txn, from: &[u8]) {
    txn.put(&AWAITING_KEY, from.to_vec());
}

/// The key at which the awaited piece begins; `None` if the partition awaits nothing.
pub(crate) fn awaited_piece(state: &dyn Read) -> Result<Option<Vec<u8>>, StateError> {
    Ok(state.peek(&AWAITING_KEY)?.map(|from| from.to_vec()))
}

/// Marks the global state as complete.
pub(crate) fn end_waiting(txn: &mut dyn Txn) {
    txn.delete(&AWAITING_KEY);
}

/// Stores a growth with a higher count than the latest.
pub(crate) fn set_latest(txn: &mut dyn Txn, growth: Growth) {
    txn.put(&GROWTH_KEY, growth.to_value().to_vec());
}

/// How far the latest growth is; stored only on partition 1, and only while it runs.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Progress {
    /// Old partitions that may not know the count, and new ones that may lack something.
    #[prost(uint32, repeated, tag = "1")]
    pub unconfirmed: Vec<u32>,
    /// New partitions whose last piece has not been sent.
    #[prost(uint32, repeated, tag = "2")]
    pub copying: Vec<u32>,
}

fn progress_key() -> TableKey {
    TableKey::new(prefix::GROWTH).u8(2)
}

/// The progress; empty if no growth runs.
pub(crate) fn progress(state: &dyn Read) -> Result<Progress, StateError> {
    Ok(read(state, &progress_key())?.unwrap_or_default())
}

pub(crate) fn set_progress(txn: &mut dyn Txn, progress: &Progress) {
    match progress.unconfirmed.is_empty() {
        true => delete(txn, &progress_key()),
        false => put(txn, &progress_key(), progress),
    }
}
