//! The progress of the latest purge, and the keys that a purge deletes.
//!
//! **Invariant**: a table is purged unless it is listed here, so a new one cannot be forgotten.

use prost::Message;
use skep_protocol::Key;
use skep_protocol::values::{GlobalListener, GlobalListenerSource};
use skep_state::{Read, StateError, TableKey, Txn, Visit};

use super::{decode, prefix, put, read, scan_range};
use crate::limits::{PURGE_BYTES_MAX, PURGE_KEYS_MAX};

/// Keys are never reused, so a late request of one test cannot affect the next. The other tables
/// hold agreements with other partitions and with the backup store.
const KEPT: [u8; 10] = [
    prefix::KEYS,
    prefix::CHANNELS,
    prefix::OUTBOX,
    prefix::CHECKPOINT,
    prefix::BACKUPS,
    prefix::GROWTH,
    prefix::PURGE,
    prefix::IDENTITY_HEAD,
    prefix::FACT_SOURCES,
    prefix::AUDIT_KEY_OFFSET,
];

/// The latest purge of this partition.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Progress {
    #[prost(uint64, tag = "1")]
    pub change_id: u64,
    #[prost(int64, tag = "2")]
    pub started_at: i64,
    /// The last completed purge.
    #[prost(uint64, tag = "3")]
    pub completed: u64,
    /// The key at which the deletion resumes; `None` at its beginning.
    #[prost(bytes = "vec", optional, tag = "4")]
    pub cursor: Option<Vec<u8>>,
    /// The last key that was assigned before it.
    #[prost(int64, tag = "5")]
    pub last_key: i64,
}

impl Progress {
    /// Whether this partition assigned the key before the purge.
    pub fn covers(&self, key: Key) -> bool {
        // A partition that a restore has added has the progress of partition 1.
        key.partition() == Key(self.last_key).partition() && key.0 <= self.last_key
    }

    /// Whether the state is partly deleted.
    pub fn is_running(&self) -> bool {
        self.completed < self.change_id
    }
}

pub(crate) fn get(state: &dyn Read) -> Result<Progress, StateError> {
    Ok(read(state, &TableKey::new(prefix::PURGE))?.unwrap_or_default())
}

/// When the latest purge began, in epoch milliseconds; `None` if there was none.
///
/// # Errors
/// If the state cannot be read.
pub fn purged_at_ms(state: &dyn Read) -> Result<Option<u64>, StateError> {
    let progress = get(state)?;
    Ok((progress.change_id > 0).then_some(progress.started_at.unsigned_abs()))
}

pub(crate) fn set(txn: &mut dyn Txn, progress: &Progress) {
    put(txn, &TableKey::new(prefix::PURGE), progress);
}

/// Returns the next keys to delete, and advances the cursor. It becomes `None` after the last key.
pub(crate) fn next_keys(
    state: &dyn Read,
    cursor: &mut Option<Vec<u8>>,
) -> Result<Vec<Vec<u8>>, StateError> {
    // Lower prefixes belong to the partition, not to the engine.
    let from = cursor.take().unwrap_or_else(|| vec![prefix::KEYS]);
    let (mut keys, mut bytes) = (Vec::new(), 0);
    scan_range(state, &from, &[u8::MAX], |key, value| {
        if keys.len() >= PURGE_KEYS_MAX || bytes >= PURGE_BYTES_MAX {
            *cursor = Some(key.to_vec());
            return Ok(Visit::Stop);
        }
        bytes += key.len() + value.len();
        let is_configuration = key[0] == prefix::GLOBAL_LISTENERS
            && decode::<GlobalListener>(key, value)?.source()
                == GlobalListenerSource::Configuration;
        if !is_configuration && !KEPT.contains(&key[0]) {
            keys.push(key.to_vec());
        }
        Ok(Visit::Next)
    })?;
    Ok(keys)
}
