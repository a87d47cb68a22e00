//! Message subscriptions on the process instance's partition: (element instance, key).
//!
//! **Invariants**
//! - A subscription keeps its key, which the message's partition knows too.
//! - It is first opening, then open, then closing. It is deleted when the message's partition
//!   confirms the end, or by the message that ends it.

use skep_protocol::{Key, values::ProcessMessageSubscription};
use skep_state::{KeyReader, Read, StateError, TableKey, Txn, Visit};

use super::{decode, delete as delete_value, prefix, put, read, scan};

/// The message's partition has not confirmed it yet.
pub(crate) const OPENING: u32 = 0;
/// The message's partition has confirmed it.
pub(crate) const OPEN: u32 = 1;
/// The message's partition has not confirmed its end yet.
pub(crate) const CLOSING: u32 = 2;

fn of_element_instance(element_instance: Key) -> TableKey {
    TableKey::new(prefix::PROCESS_MESSAGE_SUBSCRIPTIONS).i64(element_instance.0)
}

/// The subscription with this key.
pub(crate) fn get(
    state: &dyn Read,
    element_instance: Key,
    key: Key,
) -> Result<Option<ProcessMessageSubscription>, StateError> {
    read(state, &of_element_instance(element_instance).i64(key.0))
}

/// The subscriptions of an element instance, oldest first.
pub(crate) fn of(
    state: &dyn Read,
    element_instance: Key,
) -> Result<Vec<(Key, ProcessMessageSubscription)>, StateError> {
    let mut found = Vec::new();
    scan(
        state,
        &of_element_instance(element_instance),
        |pair, value| {
            let mut fields = KeyReader::new(pair);
            let (_, key) = (fields.i64(), Key(fields.i64()));
            found.push((key, decode(pair, value)?));
            Ok(Visit::Next)
        },
    )?;
    Ok(found)
}

/// Stores a subscription.
pub(crate) fn set(txn: &mut dyn Txn, key: Key, subscription: &ProcessMessageSubscription) {
    put(
        txn,
        &of_element_instance(Key(subscription.element_instance_key)).i64(key.0),
        subscription,
    );
}

/// Deletes a subscription.
pub(crate) fn delete(txn: &mut dyn Txn, key: Key, subscription: &ProcessMessageSubscription) {
    delete_value(
        txn,
        &of_element_instance(Key(subscription.element_instance_key)).i64(key.0),
    );
}
