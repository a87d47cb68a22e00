//! Subscriptions for signals: of start events in the latest versions, and of catch events in
//! element instances. Stored by signal name and key, and by owner.
//!
//! **Invariants**
//! - A subscription is in both tables or in neither.
//! - Its owner is the element instance or, for a start event, the process definition.

use prost::Message;
use skep_protocol::values::SignalSubscription;
use skep_protocol::{Key, Tenant};
use skep_state::{Read, StateError, TableKey, Txn, Visit};

use super::{
    decode, delete as delete_value, insert as insert_value, last_field, prefix, put, read,
    scan_range, tenant_in, tenant_key,
};

#[derive(Clone, PartialEq, Message)]
struct Name {
    #[prost(string, tag = "1")]
    signal_name: String,
    #[prost(string, tag = "2")]
    tenant: String,
}

fn by_name(tenant: &Tenant, signal_name: &str, key: Key) -> TableKey {
    tenant_key(prefix::SIGNAL_SUBSCRIPTIONS, tenant)
        .text(signal_name)
        .i64(key.0)
}

fn of_owner(owner: Key) -> TableKey {
    TableKey::new(prefix::SIGNAL_SUBSCRIPTIONS_BY_OWNER).i64(owner.0)
}

/// The owner of a subscription.
fn owner(subscription: &SignalSubscription) -> Key {
    let instance = Key(subscription.catch_event_instance_key);
    match instance.is_some() {
        true => instance,
        false => Key(subscription.process_definition_key),
    }
}

/// Whether a subscription starts instances.
pub(crate) fn is_of_start_event(subscription: &SignalSubscription) -> bool {
    !Key(subscription.catch_event_instance_key).is_some()
}

/// Makes the table by owner anew, of a state that has none.
pub(crate) fn note_owners(txn: &mut dyn Txn) -> Result<(), StateError> {
    let mut pairs = Vec::new();
    let all = TableKey::new(prefix::SIGNAL_SUBSCRIPTIONS);
    super::scan(txn, &all, |key, value| {
        pairs.push((key.to_vec(), value.to_vec()));
        Ok(Visit::Next)
    })?;
    pairs
        .iter()
        .try_for_each(|(key, value)| note_owner(txn, key, value))
}

/// Adds a pair of the table by name to the table by owner.
pub(crate) fn note_owner(txn: &mut dyn Txn, key: &[u8], value: &[u8]) -> Result<(), StateError> {
    let subscription: SignalSubscription = decode(key, value)?;
    let entry = of_owner(owner(&subscription)).i64(last_field(key).0);
    let name = Name {
        signal_name: subscription.signal_name,
        tenant: tenant_in(key).stored().to_owned(),
    };
    put(txn, &entry, &name);
    Ok(())
}

/// Adds a subscription.
pub(crate) fn insert(
    txn: &mut dyn Txn,
    tenant: &Tenant,
    key: Key,
    subscription: &SignalSubscription,
) {
    insert_value(
        txn,
        &by_name(tenant, &subscription.signal_name, key),
        subscription,
    );
    let name = Name {
        signal_name: subscription.signal_name.clone(),
        tenant: tenant.stored().to_owned(),
    };
    insert_value(txn, &of_owner(owner(subscription)).i64(key.0), &name);
}

/// Stores a changed subscription of an element instance; its signal name must be the same.
pub(crate) fn update(
    txn: &mut dyn Txn,
    tenant: &Tenant,
    key: Key,
    subscription: &SignalSubscription,
) {
    put(
        txn,
        &by_name(tenant, &subscription.signal_name, key),
        subscription,
    );
}

/// Deletes a subscription.
pub(crate) fn delete(
    txn: &mut dyn Txn,
    tenant: &Tenant,
    key: Key,
    subscription: &SignalSubscription,
) {
    delete_value(txn, &by_name(tenant, &subscription.signal_name, key));
    delete_value(txn, &of_owner(owner(subscription)).i64(key.0));
}

/// The subscriptions of an element instance or process definition, oldest first.
pub(crate) fn of(
    state: &dyn Read,
    owner: Key,
) -> Result<Vec<(Key, SignalSubscription)>, StateError> {
    let keys = super::entries_with_prefix(state, &of_owner(owner), |fields| {
        fields.i64();
        Key(fields.i64())
    })?;
    let mut found = Vec::with_capacity(keys.len());
    for (key, name) in keys {
        let name: Name = name;
        let tenant = &Tenant::from_stored(&name.tenant);
        if let Some(subscription) = read(state, &by_name(tenant, &name.signal_name, key))? {
            found.push((key, subscription));
        }
    }
    Ok(found)
}

/// The subscriptions for a signal with keys above `after`, oldest first, up to `limit`.
pub(crate) fn to(
    state: &dyn Read,
    tenant: &Tenant,
    signal_name: &str,
    after: Key,
    limit: usize,
) -> Result<Vec<(Key, SignalSubscription)>, StateError> {
    let from = by_name(tenant, signal_name, Key(after.0 + 1));
    let end = tenant_key(prefix::SIGNAL_SUBSCRIPTIONS, tenant)
        .text(signal_name)
        .end();
    let mut found = Vec::new();
    scan_range(state, from.as_bytes(), &end, |pair, value| {
        if found.len() == limit {
            return Ok(Visit::Stop);
        }
        found.push((last_field(pair), decode(pair, value)?));
        Ok(Visit::Next)
    })?;
    Ok(found)
}
