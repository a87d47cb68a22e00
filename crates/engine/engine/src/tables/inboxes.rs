//! Buffered messages that were restored with a process instance: (instance, message name,
//! correlation key, process id, message).
//!
//! **Invariant**: an entry is deleted when it is correlated, or when the instance ends.

use prost::Message;
use skep_protocol::Key;
use skep_protocol::values::ProcessMessageSubscription as Delivery;
use skep_state::{Read, StateError, TableKey, Txn, Visit};

use super::{decode, delete, keys_with_prefix, prefix, read, scan};

fn of_owner(owner: Key) -> TableKey {
    TableKey::new(prefix::INBOXES).i64(owner.0)
}

fn queue(owner: Key, message: &Delivery) -> TableKey {
    of_owner(owner)
        .text(&message.message_name)
        .text(&message.correlation_key)
        .text(&message.bpmn_process_id)
}

/// What is appended to a stored message from feature level 6 on.
#[derive(Message)]
struct Rank {
    /// Its place in the order in which the instance had consumed them.
    #[prost(uint64, tag = "100")]
    rank: u64,
}

/// The messages with their ranks, in that order.
fn ranked(state: &dyn Read, prefix: &TableKey) -> Result<Vec<(u64, Delivery)>, StateError> {
    let mut found = Vec::new();
    scan(state, prefix, |key, value| {
        found.push((decode::<Rank>(key, value)?.rank, decode(key, value)?));
        Ok(Visit::Next)
    })?;
    found.sort_by_key(|(rank, _)| *rank);
    Ok(found)
}

/// All messages of an instance, oldest first, with their ranks.
pub(crate) fn all(state: &dyn Read, owner: Key) -> Result<Vec<(u64, Delivery)>, StateError> {
    ranked(state, &of_owner(owner))
}

/// The messages that match a subscription, oldest first, with their ranks.
pub(crate) fn matching(
    state: &dyn Read,
    owner: Key,
    subscription: &Delivery,
) -> Result<Vec<(u64, Delivery)>, StateError> {
    ranked(state, &queue(owner, subscription))
}

/// Stores a message, in place of an earlier copy. The rank 0 is not stored.
pub(crate) fn add(txn: &mut dyn Txn, owner: Key, message: &Delivery, rank: u64) {
    let value = [message.encode_to_vec(), Rank { rank }.encode_to_vec()].concat();
    txn.put(
        queue(owner, message).i64(message.message_key).as_bytes(),
        value,
    );
}

/// Whether a message is still there.
pub(crate) fn has(state: &dyn Read, owner: Key, message: &Delivery) -> Result<bool, StateError> {
    let key = queue(owner, message).i64(message.message_key);
    Ok(read::<Rank>(state, &key)?.is_some())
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
