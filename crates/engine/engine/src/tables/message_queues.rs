//! The messages of each correlation key that are in flight, and those that are queued behind them.
//!
//! **Invariant**: a [`Queue`] is stored exactly as long as it has messages.

use prost::Message;
use skep_protocol::{Key, Tenant, values};
use skep_state::{Read, StateError, TableKey, Txn, Visit};

use super::{decode, delete, insert, prefix, put, read, scan, scan_range, tenant_key};

/// A message that a process has neither accepted nor refused yet.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Delivery {
    /// The receiving subscription; -1 for a start event on another partition.
    #[prost(sint64, tag = "1")]
    pub subscription: i64,
    /// The message's business id, which a refusal does not carry.
    #[prost(string, tag = "2")]
    pub business_id: String,
}

/// Identifies a [`Delivery`] within a tenant.
#[derive(Clone, Copy)]
pub(crate) struct DeliveryId<'a> {
    pub correlation_key: &'a str,
    pub message: Key,
    /// The receiver's process when the message was sent.
    pub process_id: &'a str,
}

impl DeliveryId<'_> {
    fn key(&self, tenant: &Tenant) -> TableKey {
        of_key(prefix::MESSAGE_DELIVERIES, tenant, self.correlation_key)
            .i64(self.message.0)
            .text(self.process_id)
    }
}

/// The size of a queue.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Queue {
    #[prost(uint64, tag = "1")]
    pub count: u64,
    #[prost(uint64, tag = "2")]
    pub bytes: u64,
    /// No message has a lower key, so that a search skips the deleted ones.
    #[prost(int64, tag = "3")]
    front: i64,
}

/// A message whose receivers are not chosen yet.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Queued {
    #[prost(int64, tag = "1")]
    pub key: i64,
    #[prost(message, required, tag = "2")]
    pub message: values::Message,
    /// When it was queued, in epoch milliseconds.
    #[prost(int64, tag = "3")]
    pub since: i64,
    /// If an instance has refused it: the only process that may still get it.
    #[prost(string, tag = "4")]
    pub process_id: String,
    /// The processes that the sender of a correlation may start; `None` for all.
    #[prost(message, optional, tag = "5")]
    pub may_start: Option<values::ProcessIds>,
    /// The same for waiting instances.
    #[prost(message, optional, tag = "6")]
    pub may_update: Option<values::ProcessIds>,
}

impl Queued {
    fn table_key(&self, tenant: &Tenant) -> TableKey {
        of_key(
            prefix::QUEUED_MESSAGES,
            tenant,
            &self.message.correlation_key,
        )
        .i64(self.key)
        .text(&self.process_id)
    }
}

fn of_key(table: u8, tenant: &Tenant, correlation_key: &str) -> TableKey {
    tenant_key(table, tenant).text(correlation_key)
}

/// Stores a delivery.
pub(crate) fn add_delivery(
    txn: &mut dyn Txn,
    tenant: &Tenant,
    id: DeliveryId,
    delivery: &Delivery,
) {
    insert(txn, &id.key(tenant), delivery);
}

/// Removes a delivery. There is none for a message that was sent below feature level 4.
pub(crate) fn take_delivery(
    txn: &mut dyn Txn,
    tenant: &Tenant,
    id: DeliveryId,
) -> Result<Option<Delivery>, StateError> {
    let key = id.key(tenant);
    Ok(read(txn, &key)?.inspect(|_| delete(txn, &key)))
}

/// The deliveries of a correlation key, up to `limit`.
pub(crate) fn deliveries(
    state: &dyn Read,
    tenant: &Tenant,
    correlation_key: &str,
    limit: usize,
) -> Result<Vec<Delivery>, StateError> {
    let mut found = Vec::new();
    let prefix = of_key(prefix::MESSAGE_DELIVERIES, tenant, correlation_key);
    scan(state, &prefix, |key, value| {
        found.push(decode(key, value)?);
        Ok(match found.len() < limit {
            true => Visit::Next,
            false => Visit::Stop,
        })
    })?;
    Ok(found)
}

/// The queue of a correlation key, and its oldest message.
pub(crate) fn first(
    state: &dyn Read,
    tenant: &Tenant,
    correlation_key: &str,
) -> Result<Option<(Queue, Queued)>, StateError> {
    let key = of_key(prefix::MESSAGE_QUEUES, tenant, correlation_key);
    let Some(queue) = read::<Queue>(state, &key)? else {
        return Ok(None);
    };
    let prefix = of_key(prefix::QUEUED_MESSAGES, tenant, correlation_key);
    let from = prefix.clone().i64(queue.front);
    let mut first = None;
    scan_range(state, from.as_bytes(), &prefix.end(), |key, value| {
        first = Some(decode(key, value)?);
        Ok(Visit::Stop)
    })?;
    Ok(Some((queue, first.expect("a stored queue has a message"))))
}

/// Whether a message still waits for its first turn.
pub(crate) fn contains(
    state: &dyn Read,
    tenant: &Tenant,
    correlation_key: &str,
    message: Key,
) -> Result<bool, StateError> {
    let key = of_key(prefix::QUEUED_MESSAGES, tenant, correlation_key);
    Ok(state
        .peek(key.i64(message.0).text("").as_bytes())?
        .is_some())
}

/// Adds a message, in the order of the keys.
pub(crate) fn push(txn: &mut dyn Txn, tenant: &Tenant, queued: &Queued) -> Result<(), StateError> {
    let key = of_key(
        prefix::MESSAGE_QUEUES,
        tenant,
        &queued.message.correlation_key,
    );
    let mut queue: Queue = read(txn, &key)?.unwrap_or_default();
    if queue.count == 0 || queued.key < queue.front {
        queue.front = queued.key;
    }
    queue.count += 1;
    queue.bytes += queued.encoded_len() as u64;
    put(txn, &key, &queue);
    insert(txn, &queued.table_key(tenant), queued);
    Ok(())
}

/// Removes the message that [`first`] has returned.
pub(crate) fn pop(txn: &mut dyn Txn, tenant: &Tenant, mut queue: Queue, first: &Queued) {
    let key = of_key(
        prefix::MESSAGE_QUEUES,
        tenant,
        &first.message.correlation_key,
    );
    delete(txn, &first.table_key(tenant));
    queue.front = first.key;
    queue.count -= 1;
    queue.bytes = queue.bytes.saturating_sub(first.encoded_len() as u64);
    match queue.count {
        0 => delete(txn, &key),
        _ => put(txn, &key, &queue),
    }
}
