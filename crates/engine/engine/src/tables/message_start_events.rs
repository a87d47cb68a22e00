//! Message start events of the latest versions, and the instances that they have started for a
//! correlation key.
//!
//! **Invariants**
//! - A start event is stored twice: by message name and by process definition.
//! - There is at most one active instance per process id and correlation key; the empty key does
//!   not count.
//! - The partition of the correlation key knows that it is occupied, that of the instance for which
//!   key it was started. They differ if business ids are unique.

use prost::Message;
use skep_protocol::{Key, PartitionId, Tenant, values::MessageStartEventSubscription};
use skep_state::{KeyReader, Read, StateError, TableKey, Txn, Visit};

use super::{
    decode, delete as delete_value, insert as insert_value, prefix, put, read, scan, tenant_key,
};

#[derive(Clone, PartialEq, Message)]
struct Stored {
    #[prost(int64, tag = "1")]
    key: i64,
    #[prost(message, optional, tag = "2")]
    subscription: Option<MessageStartEventSubscription>,
}

#[derive(Clone, PartialEq, Message)]
struct Present {}

#[derive(Clone, PartialEq, Message)]
struct Occupied {
    /// The instance, or the message while another partition was asked to start one.
    #[prost(int64, tag = "1")]
    by: i64,
}

/// For which correlation key an instance was started.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct StartedFor {
    /// The process.
    #[prost(string, tag = "1")]
    pub bpmn_process_id: String,
    /// The correlation key.
    #[prost(string, tag = "2")]
    pub correlation_key: String,
    /// The partition of the correlation key, if it is another one; 0 for this one.
    #[prost(uint32, tag = "3")]
    partition: u32,
}

impl StartedFor {
    /// The partition of the correlation key, if it is another one.
    pub fn other_partition(&self) -> Option<PartitionId> {
        (self.partition > 0).then_some(PartitionId(self.partition))
    }
}

fn by_name(tenant: &Tenant, message_name: &str, definition: i64, start_event: &str) -> TableKey {
    tenant_key(prefix::MESSAGE_START_EVENTS, tenant)
        .text(message_name)
        .i64(definition)
        .text(start_event)
}

fn of_definition(definition: i64) -> TableKey {
    TableKey::new(prefix::MESSAGE_START_EVENTS_BY_PROCESS).i64(definition)
}

fn started(tenant: &Tenant, bpmn_process_id: &str, correlation_key: &str) -> TableKey {
    tenant_key(prefix::MESSAGE_STARTED_INSTANCES, tenant)
        .text(bpmn_process_id)
        .text(correlation_key)
}

fn started_by(process_instance: Key) -> TableKey {
    TableKey::new(prefix::MESSAGE_STARTED_BY_INSTANCE).i64(process_instance.0)
}

/// A stored start event with its key.
pub(crate) fn unpack(
    key: &[u8],
    value: &[u8],
) -> Result<(Key, MessageStartEventSubscription), StateError> {
    let stored: Stored = decode(key, value)?;
    Ok((Key(stored.key), stored.subscription.unwrap_or_default()))
}

/// Adds a start event.
pub(crate) fn insert(
    txn: &mut dyn Txn,
    tenant: &Tenant,
    key: Key,
    subscription: &MessageStartEventSubscription,
) {
    let (name, definition) = (
        &subscription.message_name,
        subscription.process_definition_key,
    );
    let stored = Stored {
        key: key.0,
        subscription: Some(subscription.clone()),
    };
    insert_value(
        txn,
        &by_name(tenant, name, definition, &subscription.start_event_id),
        &stored,
    );
    insert_value(
        txn,
        &of_definition(definition)
            .text(name)
            .text(&subscription.start_event_id),
        &Present {},
    );
}

/// Deletes a start event.
pub(crate) fn delete(
    txn: &mut dyn Txn,
    tenant: &Tenant,
    subscription: &MessageStartEventSubscription,
) {
    let (name, definition) = (
        &subscription.message_name,
        subscription.process_definition_key,
    );
    delete_value(
        txn,
        &by_name(tenant, name, definition, &subscription.start_event_id),
    );
    delete_value(
        txn,
        &of_definition(definition)
            .text(name)
            .text(&subscription.start_event_id),
    );
}

/// The start events for messages with this name, oldest definition first.
pub(crate) fn of_name(
    state: &dyn Read,
    tenant: &Tenant,
    message_name: &str,
) -> Result<Vec<(Key, MessageStartEventSubscription)>, StateError> {
    let mut found = Vec::new();
    scan(
        state,
        &tenant_key(prefix::MESSAGE_START_EVENTS, tenant).text(message_name),
        |key, value| {
            found.push(unpack(key, value)?);
            Ok(Visit::Next)
        },
    )?;
    Ok(found)
}

/// The start events of a process definition.
pub(crate) fn of_process(
    state: &dyn Read,
    tenant: &Tenant,
    definition: Key,
) -> Result<Vec<(Key, MessageStartEventSubscription)>, StateError> {
    let mut names = Vec::new();
    scan(state, &of_definition(definition.0), |key, _| {
        let mut fields = KeyReader::new(key);
        fields.i64();
        names.push((fields.text(), fields.text()));
        Ok(Visit::Next)
    })?;
    let mut found = Vec::new();
    for (name, start_event) in names {
        let key = by_name(tenant, &name, definition.0, &start_event);
        if let Some(value) = state.get(key.as_bytes())? {
            found.push(unpack(key.as_bytes(), &value)?);
        }
    }
    Ok(found)
}

/// Whether an active instance of a process was started for a correlation key of this partition.
pub(crate) fn is_started(
    state: &dyn Read,
    tenant: &Tenant,
    bpmn_process_id: &str,
    correlation_key: &str,
) -> Result<bool, StateError> {
    Ok(holder(state, tenant, bpmn_process_id, correlation_key)?.is_some())
}

/// The instance or message that occupies a correlation key of this partition.
pub(crate) fn holder(
    state: &dyn Read,
    tenant: &Tenant,
    bpmn_process_id: &str,
    correlation_key: &str,
) -> Result<Option<Key>, StateError> {
    let occupied: Option<Occupied> =
        read(state, &started(tenant, bpmn_process_id, correlation_key))?;
    Ok(occupied.map(|occupied| Key(occupied.by)))
}

/// Notes that an instance of a process was started for a correlation key of this partition.
pub(crate) fn set_started(
    txn: &mut dyn Txn,
    tenant: &Tenant,
    bpmn_process_id: &str,
    correlation_key: &str,
    process_instance: Key,
) {
    occupy(
        txn,
        tenant,
        bpmn_process_id,
        correlation_key,
        process_instance,
    );
    set_started_for(txn, bpmn_process_id, correlation_key, process_instance, 0);
}

/// Notes that an instance of a process was started for a correlation key of another partition.
pub(crate) fn set_started_for_other(
    txn: &mut dyn Txn,
    bpmn_process_id: &str,
    correlation_key: &str,
    process_instance: Key,
    partition: PartitionId,
) {
    let partition = partition.0;
    set_started_for(
        txn,
        bpmn_process_id,
        correlation_key,
        process_instance,
        partition,
    );
}

fn set_started_for(
    txn: &mut dyn Txn,
    bpmn_process_id: &str,
    correlation_key: &str,
    process_instance: Key,
    partition: u32,
) {
    let started_for = StartedFor {
        bpmn_process_id: bpmn_process_id.to_owned(),
        correlation_key: correlation_key.to_owned(),
        partition,
    };
    insert_value(txn, &started_by(process_instance), &started_for);
}

/// Occupies a correlation key for an instance on another partition, or for the message that is to
/// start one there.
pub(crate) fn occupy(
    txn: &mut dyn Txn,
    tenant: &Tenant,
    bpmn_process_id: &str,
    correlation_key: &str,
    by: Key,
) {
    let key = started(tenant, bpmn_process_id, correlation_key);
    insert_value(txn, &key, &Occupied { by: by.0 });
}

/// Notes which instance a message has started on another partition, which now occupies its
/// correlation key.
pub(crate) fn pass_on(
    txn: &mut dyn Txn,
    tenant: &Tenant,
    bpmn_process_id: &str,
    correlation_key: &str,
    process_instance: Key,
) {
    let by = process_instance.0;
    put(
        txn,
        &started(tenant, bpmn_process_id, correlation_key),
        &Occupied { by },
    );
}

/// Frees a correlation key from what occupies it. Returns false if that was something else.
pub(crate) fn free(
    txn: &mut dyn Txn,
    tenant: &Tenant,
    bpmn_process_id: &str,
    correlation_key: &str,
    by: Key,
) -> Result<bool, StateError> {
    let key = started(tenant, bpmn_process_id, correlation_key);
    let is_own = read::<Occupied>(txn, &key)?.is_some_and(|occupied| occupied.by == by.0);
    if is_own {
        delete_value(txn, &key);
    }
    Ok(is_own)
}

/// For which correlation key an active instance was started.
pub(crate) fn started_for(
    state: &dyn Read,
    process_instance: Key,
) -> Result<Option<StartedFor>, StateError> {
    read(state, &started_by(process_instance))
}

/// Notes the end of an instance. If it was started for a correlation key, returns that, which is
/// free again unless it belongs to another partition.
pub(crate) fn set_ended(
    txn: &mut dyn Txn,
    tenant: &Tenant,
    process_instance: Key,
) -> Result<Option<StartedFor>, StateError> {
    let Some(ended) = started_for(txn, process_instance)? else {
        return Ok(None);
    };
    delete_value(txn, &started_by(process_instance));
    if ended.partition == 0 {
        delete_value(
            txn,
            &started(tenant, &ended.bpmn_process_id, &ended.correlation_key),
        );
    }
    Ok(Some(ended))
}
