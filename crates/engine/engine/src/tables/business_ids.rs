//! Who and what has a business id: active process instances that no other instance has called, and
//! buffered messages.
//!
//! **Invariants**
//! - An instance is here exactly as long as it exists, under its present process id.
//! - A message is here exactly as long as it is buffered, under the process id that no process has:
//!   the empty one.
//! - So is another partition, while messages there wait until an instance here has ended. Its key
//!   is the one that comes before all of its messages.

use prost::Message;
use skep_protocol::{Key, PartitionId, Tenant};
use skep_state::{Read, StateError, TableKey, Txn, Visit};

use super::{decode, delete, last_field, prefix, put, read, scan, tenant_key};

/// For whose instances the messages of another partition wait.
#[derive(Clone, PartialEq, Message)]
struct Waiting {
    #[prost(string, repeated, tag = "1")]
    bpmn_process_ids: Vec<String>,
}

const MESSAGES: &str = "";

fn of_process(tenant: &Tenant, bpmn_process_id: &str, business_id: &str) -> TableKey {
    tenant_key(prefix::BUSINESS_IDS, tenant)
        .text(business_id)
        .text(bpmn_process_id)
}

/// Whether an instance of a process has a business id.
pub(crate) fn is_taken(
    state: &dyn Read,
    tenant: &Tenant,
    bpmn_process_id: &str,
    business_id: &str,
) -> Result<bool, StateError> {
    Ok(holder(state, tenant, bpmn_process_id, business_id)?.is_some())
}

/// The oldest instance of a process that has a business id.
pub(crate) fn holder(
    state: &dyn Read,
    tenant: &Tenant,
    bpmn_process_id: &str,
    business_id: &str,
) -> Result<Option<Key>, StateError> {
    let mut found = None;
    scan(
        state,
        &of_process(tenant, bpmn_process_id, business_id),
        |pair, _| {
            found = Some(last_field(pair));
            Ok(Visit::Stop)
        },
    )?;
    Ok(found)
}

/// Adds an instance.
pub(crate) fn insert(
    txn: &mut dyn Txn,
    tenant: &Tenant,
    bpmn_process_id: &str,
    business_id: &str,
    instance: Key,
) {
    let key = of_process(tenant, bpmn_process_id, business_id).i64(instance.0);
    txn.insert(key.as_bytes(), Vec::new());
}

/// Removes an instance.
pub(crate) fn remove(
    txn: &mut dyn Txn,
    tenant: &Tenant,
    bpmn_process_id: &str,
    business_id: &str,
    instance: Key,
) {
    let key = of_process(tenant, bpmn_process_id, business_id).i64(instance.0);
    delete(txn, &key);
}

/// Adds a buffered message.
pub(crate) fn insert_message(txn: &mut dyn Txn, tenant: &Tenant, business_id: &str, message: Key) {
    insert(txn, tenant, MESSAGES, business_id, message);
}

/// Removes a message that is no longer buffered.
pub(crate) fn remove_message(txn: &mut dyn Txn, tenant: &Tenant, business_id: &str, message: Key) {
    remove(txn, tenant, MESSAGES, business_id, message);
}

/// The buffered messages with a business id, oldest first.
pub(crate) fn messages(
    state: &dyn Read,
    tenant: &Tenant,
    business_id: &str,
) -> Result<Vec<Key>, StateError> {
    let mut found = Vec::new();
    scan(
        state,
        &of_process(tenant, MESSAGES, business_id),
        |pair, _| {
            let key = last_field(pair);
            if key.counter() > 0 {
                found.push(key);
            }
            Ok(Visit::Next)
        },
    )?;
    Ok(found)
}

/// Notes that messages of another partition wait until no instance of a process has a business id.
pub(crate) fn wait(
    txn: &mut dyn Txn,
    tenant: &Tenant,
    bpmn_process_id: &str,
    business_id: &str,
    partition: PartitionId,
) -> Result<(), StateError> {
    let key = of_process(tenant, MESSAGES, business_id).i64(Key::new(partition, 0).0);
    let mut waiting: Waiting = read(txn, &key)?.unwrap_or_default();
    let ids = &mut waiting.bpmn_process_ids;
    if !ids.iter().any(|id| id == bpmn_process_id) {
        ids.push(bpmn_process_id.to_owned());
        put(txn, &key, &waiting);
    }
    Ok(())
}

/// Takes out the other partitions whose messages wait until no instance of a process has a business
/// id.
pub(crate) fn take_waiting(
    txn: &mut dyn Txn,
    tenant: &Tenant,
    bpmn_process_id: &str,
    business_id: &str,
) -> Result<Vec<PartitionId>, StateError> {
    let mut found = Vec::new();
    let prefix = of_process(tenant, MESSAGES, business_id);
    scan(txn, &prefix, |pair, value| {
        let key = last_field(pair);
        if key.counter() == 0 {
            found.push((key, decode::<Waiting>(pair, value)?));
        }
        Ok(Visit::Next)
    })?;
    let is_meant = |id: &String| id == bpmn_process_id;
    found.retain(|(_, waiting)| waiting.bpmn_process_ids.iter().any(is_meant));
    let mut partitions = Vec::with_capacity(found.len());
    for (key, mut waiting) in found {
        let pair = prefix.clone().i64(key.0);
        waiting.bpmn_process_ids.retain(|id| !is_meant(id));
        match waiting.bpmn_process_ids.is_empty() {
            true => delete(txn, &pair),
            false => put(txn, &pair, &waiting),
        }
        partitions.push(PartitionId(key.partition() as u32));
    }
    Ok(partitions)
}
