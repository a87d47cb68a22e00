//! Listeners of all user tasks, by id. All partitions have the same.

use skep_protocol::values;
use skep_state::{Read, StateError, TableKey, Txn};

use super::{delete as delete_value, entries_with_prefix, prefix, put, read};

fn by_id(id: &str) -> TableKey {
    TableKey::new(prefix::GLOBAL_LISTENERS).text(id)
}

/// The listener with this id.
pub fn get(state: &dyn Read, id: &str) -> Result<Option<values::GlobalListener>, StateError> {
    read(state, &by_id(id))
}

/// All listeners, by id.
pub fn all(state: &dyn Read) -> Result<Vec<values::GlobalListener>, StateError> {
    let table = TableKey::new(prefix::GLOBAL_LISTENERS);
    let found = entries_with_prefix(state, &table, |_| ())?;
    Ok(found.into_iter().map(|((), listener)| listener).collect())
}

/// Whether those of the configuration are these.
pub fn are_configured(
    state: &dyn Read,
    listeners: &[values::GlobalListener],
) -> Result<bool, StateError> {
    let without_key = |listener: &values::GlobalListener| values::GlobalListener {
        global_listener_key: 0,
        ..listener.clone()
    };
    let mut known = all(state)?;
    known.retain(|listener| listener.source() == values::GlobalListenerSource::Configuration);
    let known: Vec<_> = known.iter().map(without_key).collect();
    let mut listeners: Vec<_> = listeners.iter().map(without_key).collect();
    listeners.sort_by(|one, other| one.id.cmp(&other.id));
    Ok(known == listeners)
}

/// Stores a new or changed listener.
pub(crate) fn set(txn: &mut dyn Txn, listener: &values::GlobalListener) {
    put(txn, &by_id(&listener.id), listener);
}

/// Deletes a listener.
pub(crate) fn delete(txn: &mut dyn Txn, id: &str) {
    delete_value(txn, &by_id(id));
}
