//! Buffered messages, and the processes to which each was correlated.
//!
//! **Invariants**
//! - A buffered message is in up to four tables: by key, by name and correlation key, by deadline,
//!   and by id if it has one.
//! - A message is correlated to at most one instance per process id, which is marked. The marks are
//!   deleted with the message.
//! - A message that would start an instance on another partition is marked as waiting while its
//!   business id is taken there. Until then, only instances get it.
//! - A message past its deadline may still be here, but is never correlated. Nor is a consumed one.

use skep_protocol::{Key, Tenant, values::Message};
use skep_state::{KeyReader, Read, StateError, TableKey, Txn, Visit};

use super::{
    business_ids, decode, delete as delete_value, insert as insert_value, prefix, put, read, scan,
    scan_range, tenant_key,
};

/// What a search needs to know of a message.
#[derive(Clone, PartialEq, prost::Message)]
struct Head {
    #[prost(sint64, tag = "1")]
    deadline: i64,
    #[prost(string, tag = "2")]
    business_id: String,
}

#[derive(Clone, PartialEq, prost::Message)]
struct Present {}

/// An entry of the queue of deadlines, which all tenants share.
#[derive(Clone, PartialEq, prost::Message)]
struct Expiry {
    #[prost(string, tag = "1")]
    tenant: String,
}

/// What happened to a message in a process.
#[derive(Clone, PartialEq, prost::Message)]
struct Mark {
    /// Whether it waits for its business id; otherwise it was correlated.
    #[prost(bool, tag = "1")]
    is_waiting: bool,
}

fn by_key(key: Key) -> TableKey {
    TableKey::new(prefix::MESSAGES).i64(key.0)
}

fn by_name(tenant: &Tenant, name: &str, correlation_key: &str) -> TableKey {
    tenant_key(prefix::MESSAGES_BY_NAME, tenant)
        .text(name)
        .text(correlation_key)
}

fn by_id(tenant: &Tenant, message: &Message) -> TableKey {
    tenant_key(prefix::MESSAGE_IDS, tenant)
        .text(&message.name)
        .text(&message.correlation_key)
        .text(&message.message_id)
}

fn by_deadline(deadline: i64, key: Key) -> TableKey {
    TableKey::new(prefix::MESSAGE_DEADLINES)
        .i64(deadline)
        .i64(key.0)
}

fn correlated(key: Key) -> TableKey {
    TableKey::new(prefix::CORRELATED_MESSAGES).i64(key.0)
}

/// The message with this key.
pub(crate) fn get(state: &dyn Read, key: Key) -> Result<Option<Message>, StateError> {
    read(state, &by_key(key))
}

/// The tenant of a buffered message.
pub(crate) fn tenant(state: &dyn Read, key: Key, message: &Message) -> Result<Tenant, StateError> {
    let expiry: Option<Expiry> = read(state, &by_deadline(message.deadline, key))?;
    Ok(Tenant::from_stored(&expiry.unwrap_or_default().tenant))
}

/// Whether a message with the same name, correlation key and id is buffered.
pub(crate) fn is_duplicate(
    state: &dyn Read,
    tenant: &Tenant,
    message: &Message,
) -> Result<bool, StateError> {
    Ok(!message.message_id.is_empty() && state.get(by_id(tenant, message).as_bytes())?.is_some())
}

/// Stores a message.
pub(crate) fn insert(txn: &mut dyn Txn, tenant: &Tenant, key: Key, message: &Message) {
    insert_value(txn, &by_key(key), message);
    let head = Head {
        deadline: if message.is_consumed {
            i64::MIN
        } else {
            message.deadline
        },
        business_id: message.business_id.clone(),
    };
    insert_value(
        txn,
        &by_name(tenant, &message.name, &message.correlation_key).i64(key.0),
        &head,
    );
    if !message.business_id.is_empty() {
        business_ids::insert_message(txn, tenant, &message.business_id, key);
    }
    let expiry = Expiry {
        tenant: tenant.stored().to_owned(),
    };
    insert_value(txn, &by_deadline(message.deadline, key), &expiry);
    if !message.message_id.is_empty() {
        put(txn, &by_id(tenant, message), &Present {});
    }
}

/// Deletes a message and its marks.
pub(crate) fn delete(
    txn: &mut dyn Txn,
    tenant: &Tenant,
    key: Key,
    message: &Message,
) -> Result<(), StateError> {
    delete_value(txn, &by_key(key));
    delete_value(
        txn,
        &by_name(tenant, &message.name, &message.correlation_key).i64(key.0),
    );
    delete_value(txn, &by_deadline(message.deadline, key));
    if !message.business_id.is_empty() {
        business_ids::remove_message(txn, tenant, &message.business_id, key);
    }
    if !message.message_id.is_empty() {
        delete_value(txn, &by_id(tenant, message));
    }
    let mut marks = Vec::new();
    scan(txn, &correlated(key), |mark, _| {
        marks.push(mark.to_vec());
        Ok(Visit::Next)
    })?;
    for mark in marks {
        txn.delete(&mark);
    }
    Ok(())
}

/// The messages available to a process, in order.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Queue<'a> {
    /// The messages' name.
    pub name: &'a str,
    /// Their correlation key.
    pub correlation_key: &'a str,
    /// The process.
    pub bpmn_process_id: &'a str,
    /// Who takes them.
    pub taker: Taker<'a>,
}

/// Who takes messages. One without a business id is for everybody.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Taker<'a> {
    /// A process instance with this business id, which is empty if it has none.
    Instance(&'a str),
    /// A start event. If business ids are unique, that of the message must be free.
    Start {
        /// Whether they are.
        has_unique_ids: bool,
    },
}

impl Queue<'_> {
    /// Key prefix that identifies the queue.
    pub fn key(&self, tenant: &Tenant) -> TableKey {
        by_name(tenant, self.name, self.correlation_key).text(self.bpmn_process_id)
    }

    fn takes(
        &self,
        state: &dyn Read,
        tenant: &Tenant,
        business_id: &str,
    ) -> Result<bool, StateError> {
        match self.taker {
            _ if business_id.is_empty() => Ok(true),
            Taker::Instance(own) => Ok(own == business_id),
            Taker::Start { has_unique_ids } => Ok(!has_unique_ids
                || !business_ids::is_taken(state, tenant, self.bpmn_process_id, business_id)?),
        }
    }
}

/// Result of searching a queue.
#[derive(Debug, Default)]
pub(crate) struct Oldest {
    /// The oldest message that has not expired and was not correlated to the process.
    pub key: Option<Key>,
    /// Number of messages skipped.
    pub passed: usize,
    /// The last skipped message.
    pub last_passed: Key,
}

/// Searches for the oldest buffered message for a process, from a key on. Messages for another
/// business id are left out, but don't count as skipped: somebody else may take them.
pub(crate) fn oldest_for(
    state: &dyn Read,
    tenant: &Tenant,
    now: i64,
    queue: Queue<'_>,
    from: Key,
) -> Result<Oldest, StateError> {
    let mut oldest = Oldest::default();
    let mut leaves_out = false;
    let prefix = by_name(tenant, queue.name, queue.correlation_key);
    let begin = prefix.clone().i64(from.0);
    scan_range(state, begin.as_bytes(), &prefix.end(), |pair, value| {
        let key = Key(KeyReader::new(&pair[prefix.as_bytes().len() - 1..]).i64());
        let head: Head = decode(pair, value)?;
        let mark = mark_of(state, key, queue.bpmn_process_id)?;
        let is_waiting = mark.as_ref().is_some_and(|mark| mark.is_waiting);
        if head.deadline <= now || (mark.is_some() && !is_waiting) {
            if !leaves_out {
                oldest.passed += 1;
                oldest.last_passed = key;
            }
            return Ok(Visit::Next);
        }
        let is_start = matches!(queue.taker, Taker::Start { .. });
        if (is_start && is_waiting) || !queue.takes(state, tenant, &head.business_id)? {
            leaves_out = true;
            return Ok(Visit::Next);
        }
        oldest.key = Some(key);
        Ok(Visit::Stop)
    })?;
    Ok(oldest)
}

/// Expired messages, up to `limit`, and the next deadline.
pub(crate) fn expired(
    state: &dyn Read,
    now: i64,
    limit: usize,
) -> Result<(Vec<Key>, Option<i64>), StateError> {
    let (mut keys, mut next) = (Vec::new(), None);
    scan(
        state,
        &TableKey::new(prefix::MESSAGE_DEADLINES),
        |key, _| {
            let mut fields = KeyReader::new(key);
            let (deadline, message) = (fields.i64(), Key(fields.i64()));
            if deadline > now || keys.len() == limit {
                next = Some(deadline);
                return Ok(Visit::Stop);
            }
            keys.push(message);
            Ok(Visit::Next)
        },
    )?;
    Ok((keys, next))
}

fn mark_of(state: &dyn Read, key: Key, bpmn_process_id: &str) -> Result<Option<Mark>, StateError> {
    read(state, &correlated(key).text(bpmn_process_id))
}

/// Whether a message was correlated to an instance of a process.
pub(crate) fn is_correlated(
    state: &dyn Read,
    key: Key,
    bpmn_process_id: &str,
) -> Result<bool, StateError> {
    Ok(mark_of(state, key, bpmn_process_id)?.is_some_and(|mark| !mark.is_waiting))
}

/// Whether a message was sent to any process.
pub(crate) fn has_receiver(state: &dyn Read, key: Key) -> Result<bool, StateError> {
    let marks: Vec<((), Mark)> = super::entries_with_prefix(state, &correlated(key), |_| ())?;
    Ok(marks.iter().any(|((), mark)| !mark.is_waiting))
}

/// Whether a message waits until its business id is free on another partition, to start an instance
/// of a process.
pub(crate) fn is_waiting(
    state: &dyn Read,
    key: Key,
    bpmn_process_id: &str,
) -> Result<bool, StateError> {
    Ok(mark_of(state, key, bpmn_process_id)?.is_some_and(|mark| mark.is_waiting))
}

/// Marks a buffered message as correlated to an instance of a process. A message that is not
/// buffered needs no mark, since it is never correlated again.
pub(crate) fn mark_correlated(
    txn: &mut dyn Txn,
    key: Key,
    bpmn_process_id: &str,
) -> Result<(), StateError> {
    if get(txn, key)?.is_some() {
        set_mark(txn, key, bpmn_process_id, false);
    }
    Ok(())
}

/// Marks a buffered message as waiting for its business id, see [`is_waiting`].
pub(crate) fn mark_waiting(txn: &mut dyn Txn, key: Key, bpmn_process_id: &str) {
    set_mark(txn, key, bpmn_process_id, true);
}

fn set_mark(txn: &mut dyn Txn, key: Key, bpmn_process_id: &str, is_waiting: bool) {
    put(
        txn,
        &correlated(key).text(bpmn_process_id),
        &Mark { is_waiting },
    );
}

/// Removes the mark after the instance has refused the message, so that another instance may get
/// it.
pub(crate) fn unmark_correlated(txn: &mut dyn Txn, key: Key, bpmn_process_id: &str) {
    delete_value(txn, &correlated(key).text(bpmn_process_id));
}
