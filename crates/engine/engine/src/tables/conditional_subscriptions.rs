//! Subscriptions for conditions: of catch events in element instances, and of start events in the
//! latest versions of processes.
//!
//! **Invariants**
//! - For each variable that its condition reads, a subscription of an element instance has an entry
//!   in that scope and in each scope around it: a variable in any of them may be the one that counts.
//! - Start events have none, since only clients evaluate them.

use std::collections::BTreeMap;

use prost::Message;
use skep_protocol::names::NAME_BYTES_MAX;
use skep_protocol::values::{ConditionalSubscription, VariableChange};
use skep_protocol::{Key, Tenant};
use skep_state::{KeyReader, Read, StateError, TableKey, Txn, Visit};

use super::{
    decode, delete as delete_value, insert as insert_value, last_field, prefix, put, read,
    scan_range, tenant_end, tenant_key,
};

#[derive(Clone, PartialEq, Message)]
struct Waits {
    #[prost(sfixed64, tag = "1")]
    element_instance_key: i64,
}

/// A subscription that is concerned by changes of variables.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Concerned {
    /// The waiting element instance.
    pub element_instance: Key,
    /// Whether one of the variables is new.
    pub by_new: bool,
    /// Whether one of the variables existed before.
    pub by_updated: bool,
}

fn of_instance(element_instance: Key) -> TableKey {
    TableKey::new(prefix::CONDITIONAL_SUBSCRIPTIONS).i64(element_instance.0)
}

fn of_variable(scope: Key, name: &str) -> TableKey {
    TableKey::new(prefix::CONDITIONS_BY_VARIABLE)
        .i64(scope.0)
        .text(name)
}

fn of_definition(tenant: &Tenant, definition: Key) -> TableKey {
    tenant_key(prefix::CONDITIONAL_START_EVENTS, tenant).i64(definition.0)
}

fn instance(subscription: &ConditionalSubscription) -> Key {
    Key(subscription.element_instance_key)
}

/// The entries by variable. `scopes` are the waiting element instance and the scopes around it.
fn entries(
    key: Key,
    subscription: &ConditionalSubscription,
    scopes: &[Key],
) -> impl Iterator<Item = TableKey> {
    // No variable has a longer name.
    let names = subscription.variable_names.iter();
    let names = names.filter(|name| name.len() <= NAME_BYTES_MAX);
    names.flat_map(move |name| {
        let scopes = scopes.iter();
        scopes.map(move |&scope| of_variable(scope, name).i64(key.0))
    })
}

/// Replaces a subscription of an element instance by one that reads the same variables.
pub(crate) fn update(txn: &mut dyn Txn, key: Key, subscription: &ConditionalSubscription) {
    put(
        txn,
        &of_instance(instance(subscription)).i64(key.0),
        subscription,
    );
}

/// Adds a subscription of an element instance; `scopes` are that one and those around it.
pub(crate) fn insert(
    txn: &mut dyn Txn,
    key: Key,
    subscription: &ConditionalSubscription,
    scopes: &[Key],
) {
    let waiting = instance(subscription);
    insert_value(txn, &of_instance(waiting).i64(key.0), subscription);
    let waits = Waits {
        element_instance_key: waiting.0,
    };
    for entry in entries(key, subscription, scopes) {
        put(txn, &entry, &waits);
    }
}

/// Deletes a subscription of an element instance; `scopes` are that one and those around it.
pub(crate) fn delete(
    txn: &mut dyn Txn,
    key: Key,
    subscription: &ConditionalSubscription,
    scopes: &[Key],
) {
    delete_value(txn, &of_instance(instance(subscription)).i64(key.0));
    for entry in entries(key, subscription, scopes) {
        delete_value(txn, &entry);
    }
}

/// A subscription of an element instance.
pub(crate) fn get(
    state: &dyn Read,
    element_instance: Key,
    key: Key,
) -> Result<Option<ConditionalSubscription>, StateError> {
    read(state, &of_instance(element_instance).i64(key.0))
}

/// The subscriptions of an element instance, oldest first.
pub(crate) fn of(
    state: &dyn Read,
    element_instance: Key,
) -> Result<Vec<(Key, ConditionalSubscription)>, StateError> {
    super::entries_with_prefix(state, &of_instance(element_instance), second)
}

fn second(fields: &mut KeyReader<'_>) -> Key {
    fields.i64();
    Key(fields.i64())
}

/// The subscriptions that read one of the changed variables and have keys above `after`, oldest
/// first, up to `limit`.
pub(crate) fn concerned(
    state: &dyn Read,
    changes: &[VariableChange],
    after: Key,
    limit: usize,
) -> Result<BTreeMap<Key, Concerned>, StateError> {
    let mut found: BTreeMap<Key, Concerned> = BTreeMap::new();
    for change in changes {
        let variable = of_variable(Key(change.scope_key), &change.name);
        let end = variable.end();
        let from = variable.i64(after.0 + 1);
        let mut count = 0;
        scan_range(state, from.as_bytes(), &end, |pair, value| {
            if count == limit {
                return Ok(Visit::Stop);
            }
            count += 1;
            let mut fields = KeyReader::new(pair);
            fields.i64();
            fields.text();
            let waits: Waits = decode(pair, value)?;
            let concerned = found.entry(Key(fields.i64())).or_insert(Concerned {
                element_instance: Key(waits.element_instance_key),
                by_new: false,
                by_updated: false,
            });
            match change.is_new {
                true => concerned.by_new = true,
                false => concerned.by_updated = true,
            }
            Ok(Visit::Next)
        })?;
        // What is beyond the limit may not be complete.
        while found.len() > limit {
            found.pop_last();
        }
    }
    Ok(found)
}

/// Adds the subscription of a start event.
pub(crate) fn insert_start(
    txn: &mut dyn Txn,
    tenant: &Tenant,
    key: Key,
    subscription: &ConditionalSubscription,
) {
    let definition = Key(subscription.process_definition_key);
    insert_value(
        txn,
        &of_definition(tenant, definition).i64(key.0),
        subscription,
    );
}

/// Deletes the subscription of a start event.
pub(crate) fn delete_start(
    txn: &mut dyn Txn,
    tenant: &Tenant,
    key: Key,
    subscription: &ConditionalSubscription,
) {
    let definition = Key(subscription.process_definition_key);
    delete_value(txn, &of_definition(tenant, definition).i64(key.0));
}

/// The subscriptions of the start events of a process definition.
pub(crate) fn starts_of(
    state: &dyn Read,
    tenant: &Tenant,
    definition: Key,
) -> Result<Vec<(Key, ConditionalSubscription)>, StateError> {
    let mut found = Vec::new();
    super::scan(state, &of_definition(tenant, definition), |key, value| {
        found.push((last_field(key), decode(key, value)?));
        Ok(Visit::Next)
    })?;
    Ok(found)
}

/// The subscriptions of a tenant's start events, up to `limit`.
pub(crate) fn starts(
    state: &dyn Read,
    tenant: &Tenant,
    limit: usize,
) -> Result<Vec<ConditionalSubscription>, StateError> {
    let table = tenant_key(prefix::CONDITIONAL_START_EVENTS, tenant);
    let mut found = Vec::new();
    let end = tenant_end(prefix::CONDITIONAL_START_EVENTS, tenant);
    scan_range(state, table.as_bytes(), &end, |key, value| {
        if found.len() == limit {
            return Ok(Visit::Stop);
        }
        found.push(decode(key, value)?);
        Ok(Visit::Next)
    })?;
    Ok(found)
}
