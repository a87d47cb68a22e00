//! Buffered messages that were restored with a process instance: (instance, message name,
//! correlation key, process id, message).
//!
//! **Invariant**: an entry is deleted when it is correlated, or when the instance ends.

use skep_protocol::Key;
use skep_protocol::values::ProcessMessageSubscription as Delivery;
use skep_state::{Read, StateError, TableKey, Txn};

use super::{delete, entries_with_prefix, keys_with_prefix, prefix, put};

fn of_owner(owner: Key) -> TableKey {
    TableKey::new(prefix::INBOXES).i64(owner.0)
}

fn queue(owner: Key, message: &Delivery) -> TableKey {
    of_owner(owner)
        .text(&message.message_name)
        .text(&message.correlation_key)
        .text(&message.bpmn_process_id)
}

fn values(state: &dyn Read, prefix: &TableKey) -> Result<Vec<Delivery>, StateError> {
    let found = entries_with_prefix(state, prefix, |_| ())?;
    Ok(found.into_iter().map(|((), message)| message).collect())
}

/// All messages of an instance.
pub(crate) fn all(state: &dyn Read, owner: Key) -> Result<Vec<Delivery>, StateError> {
    values(state, &of_owner(owner))
}

/// The messages that match a subscription, oldest first.
pub(crate) fn matching(
    state: &dyn Read,
    owner: Key,
    subscription: &Delivery,
) -> Result<Vec<Delivery>, StateError> {
    values(state, &queue(owner, subscription))
}

/// Stores a message.
pub(crate) fn add(txn: &mut dyn Txn, owner: Key, message: &Delivery) {
    put(
        txn,
        &queue(owner, message).i64(message.message_key),
        message,
    );
}

/// Deletes a message.
pub(crate) fn remove(txn: &mut dyn Txn, owner: Key, message: &Delivery) {
    delete(txn, &queue(owner, message).i64(message.message_key));
}

/// Deletes all messages of an instance.
pub(crate) fn clear(txn: &mut dyn Txn, owner: Key) -> Result<(), StateError> {
    for key in keys_with_prefix(txn, &of_owner(owner))? {
        txn.delete(&key);
    }
    Ok(())
}
