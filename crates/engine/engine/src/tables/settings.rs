//! The settings that the cluster has recorded. They take precedence over the configuration of the
//! broker that leads a partition.

use skep_protocol::values::Settings;
use skep_state::{Read, StateError, TableKey, Txn, Visit};

use super::{prefix, put, read, scan};

/// The record; `None` while nothing is deployed, so that an unused cluster writes nothing. It is
/// empty if the definitions are from an earlier feature level.
///
/// # Errors
/// If the state cannot be read.
pub fn of_used_cluster(state: &dyn Read) -> Result<Option<Settings>, StateError> {
    let mut recorded = get(state)?;
    for table in [prefix::PROCESSES, prefix::DECISIONS] {
        scan(state, &TableKey::new(table), |_, _| {
            recorded.get_or_insert_default();
            Ok(Visit::Stop)
        })?;
    }
    Ok(recorded)
}

pub(crate) fn get(state: &dyn Read) -> Result<Option<Settings>, StateError> {
    read(state, &TableKey::new(prefix::SETTINGS))
}

pub(crate) fn set(txn: &mut dyn Txn, settings: &Settings) {
    put(txn, &TableKey::new(prefix::SETTINGS), settings);
}
