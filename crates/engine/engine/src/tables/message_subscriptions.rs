//! Message subscriptions on the message's partition.
//!
//! **Invariants**
//! - A subscription is in the table of waiting ones unless a message is in flight to it, so a
//!   search never reads busy ones.
//! - Each can be found by its key on the process instance's side.
//! - Its variables are those of the message in flight; they are not stored here.

use prost::Message;
use skep_protocol::values::{self, MessageSubscription};
use skep_protocol::{Key, Tenant};
use skep_state::{KeyBytes, KeyReader, Read, StateError, TableKey, Txn, Visit};

use super::{
    decode, delete as delete_value, insert as insert_value, prefix, put, read, scan_range,
    tenant_key,
};

#[derive(Clone, PartialEq, Message)]
struct KeyOnly {
    #[prost(int64, tag = "1")]
    key: i64,
}

/// A subscription that waits.
#[derive(Clone, PartialEq, Message)]
struct Waiting {
    /// Business id of its process instance.
    #[prost(string, tag = "1")]
    business_id: String,
}

impl Waiting {
    fn of(subscription: &MessageSubscription) -> Waiting {
        Waiting {
            business_id: subscription.business_id.clone(),
        }
    }
}

fn by_key(key: Key) -> TableKey {
    TableKey::new(prefix::MESSAGE_SUBSCRIPTIONS).i64(key.0)
}

fn by_process_key(process_subscription_key: i64) -> TableKey {
    TableKey::new(prefix::MESSAGE_SUBSCRIPTIONS_BY_PROCESS_KEY).i64(process_subscription_key)
}

fn waiting_prefix(tenant: &Tenant, name: &str, correlation_key: &str) -> TableKey {
    tenant_key(prefix::WAITING_MESSAGE_SUBSCRIPTIONS, tenant)
        .text(name)
        .text(correlation_key)
}

fn waiting_key(tenant: &Tenant, key: Key, subscription: &MessageSubscription) -> TableKey {
    waiting_prefix(
        tenant,
        &subscription.message_name,
        &subscription.correlation_key,
    )
    .text(&subscription.bpmn_process_id)
    .i64(key.0)
}

/// The subscription with this key.
pub(crate) fn get(state: &dyn Read, key: Key) -> Result<Option<MessageSubscription>, StateError> {
    read(state, &by_key(key))
}

/// The subscription with this key on the process instance's side.
pub(crate) fn of_process_key(
    state: &dyn Read,
    process_subscription_key: i64,
) -> Result<Option<(Key, MessageSubscription)>, StateError> {
    let Some(KeyOnly { key }) = read(state, &by_process_key(process_subscription_key))? else {
        return Ok(None);
    };
    Ok(get(state, Key(key))?.map(|subscription| (Key(key), subscription)))
}

/// Adds a waiting subscription.
pub(crate) fn insert(
    txn: &mut dyn Txn,
    tenant: &Tenant,
    key: Key,
    subscription: &MessageSubscription,
) {
    assert!(!subscription.correlating, "a new subscription waits");
    insert_value(txn, &by_key(key), subscription);
    insert_value(
        txn,
        &by_process_key(subscription.process_subscription_key),
        &KeyOnly { key: key.0 },
    );
    insert_value(
        txn,
        &waiting_key(tenant, key, subscription),
        &Waiting::of(subscription),
    );
}

/// Sets the message in flight to a subscription; with `None`, the subscription waits again.
pub(crate) fn set_correlating(
    txn: &mut dyn Txn,
    tenant: &Tenant,
    key: Key,
    subscription: &mut MessageSubscription,
    message: Option<Key>,
) {
    subscription.correlating = message.is_some();
    subscription.message_key = message.unwrap_or(Key::NONE).0;
    put(txn, &by_key(key), subscription);
    match message {
        Some(_) => delete_value(txn, &waiting_key(tenant, key, subscription)),
        None => put(
            txn,
            &waiting_key(tenant, key, subscription),
            &Waiting::of(subscription),
        ),
    }
}

/// Stores a changed subscription; whether it waits must be the same.
pub(crate) fn replace(
    txn: &mut dyn Txn,
    tenant: &Tenant,
    key: Key,
    before: &MessageSubscription,
    after: &MessageSubscription,
) {
    assert_eq!(before.correlating, after.correlating, "it waits as before");
    put(txn, &by_key(key), after);
    if !before.correlating {
        delete_value(txn, &waiting_key(tenant, key, before));
        put(txn, &waiting_key(tenant, key, after), &Waiting::of(after));
    }
}

/// Deletes a subscription.
pub(crate) fn delete(
    txn: &mut dyn Txn,
    tenant: &Tenant,
    key: Key,
    subscription: &MessageSubscription,
) {
    delete_value(txn, &by_key(key));
    delete_value(txn, &by_process_key(subscription.process_subscription_key));
    delete_value(txn, &waiting_key(tenant, key, subscription));
}

/// The longest waiting subscription of each process for a message. If the message has a business id,
/// those of instances with another one don't count.
pub(crate) fn waiting(
    state: &dyn Read,
    tenant: &Tenant,
    message: &values::Message,
) -> Result<Vec<Key>, StateError> {
    let prefix = waiting_prefix(tenant, &message.name, &message.correlation_key);
    let end = prefix.end();
    let mut from = KeyBytes::from(prefix.as_bytes());
    let mut found = Vec::new();
    while let Some((process_id, key)) = first(state, &prefix, &from, &end, &message.business_id)? {
        found.push(key);
        from = prefix.clone().text(&process_id).end();
    }
    Ok(found)
}

/// The same of one process.
pub(crate) fn waiting_of(
    state: &dyn Read,
    tenant: &Tenant,
    message: &values::Message,
    bpmn_process_id: &str,
) -> Result<Option<Key>, StateError> {
    let prefix = waiting_prefix(tenant, &message.name, &message.correlation_key);
    let of_process = prefix.clone().text(bpmn_process_id);
    let found = first(
        state,
        &prefix,
        of_process.as_bytes(),
        &of_process.end(),
        &message.business_id,
    )?;
    Ok(found.map(|(_, key)| key))
}

fn first(
    state: &dyn Read,
    prefix: &TableKey,
    from: &[u8],
    to: &[u8],
    business_id: &str,
) -> Result<Option<(String, Key)>, StateError> {
    let mut found = None;
    scan_range(state, from, to, |pair, value| {
        if !business_id.is_empty() && decode::<Waiting>(pair, value)?.business_id != business_id {
            return Ok(Visit::Next);
        }
        // A reader skips the table byte, so start at the last byte of the prefix instead.
        let mut fields = KeyReader::new(&pair[prefix.as_bytes().len() - 1..]);
        found = Some((fields.text(), Key(fields.i64())));
        Ok(Visit::Stop)
    })?;
    Ok(found)
}
