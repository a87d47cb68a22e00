//! The deletions that users have requested, so that a restore can repeat them.
//!
//! **Invariant**: an erasure never changes, and only a purge removes it: a backup of any age may
//! be restored.

use skep_protocol::Key;
use skep_protocol::values::{Erasure, HistoryDeletion};
use skep_state::{Read, TableKey, Txn, Visit};

use super::{delete, entries_with_prefix, prefix, put, scan};
use crate::result::Result;

const HISTORY: u8 = 0;
const DOCUMENT: u8 = 1;

pub(super) fn key(erasure: &Erasure) -> TableKey {
    let table = TableKey::new(prefix::ERASURES);
    match &erasure.history {
        Some(history) => table.u8(HISTORY).i64(history.resource_key),
        None => table.u8(DOCUMENT).text(&erasure.upload_id),
    }
    .i64(erasure.time)
}

fn instance_key(instance: i64) -> TableKey {
    TableKey::new(prefix::ERASED_INSTANCES).i64(instance)
}

fn pending_key(instance: Key) -> TableKey {
    TableKey::new(prefix::PENDING_ERASURES).i64(instance.0)
}

/// Adds an erasure, and returns whether it is new.
pub(crate) fn add(txn: &mut dyn Txn, erasure: &Erasure) -> Result<bool> {
    let key = key(erasure);
    if txn.peek(key.as_bytes())?.is_some() {
        return Ok(false);
    }
    put(txn, &key, erasure);
    if let Some(history) = &erasure.history
        && !(erasure.is_revoked || history.is_decision || history.only_messages())
    {
        for instance in history.called().iter().chain([&history.resource_key]) {
            put(txn, &instance_key(*instance), &());
        }
    }
    Ok(true)
}

/// Whether the history of a process instance was deleted.
pub(crate) fn is_erased(state: &dyn Read, instance: Key) -> Result<bool> {
    Ok(state.peek(instance_key(instance.0).as_bytes())?.is_some())
}

/// Whether the document with this upload was deleted.
pub(crate) fn is_document_erased(state: &dyn Read, upload_id: &str) -> Result<bool> {
    let table = TableKey::new(prefix::ERASURES).u8(DOCUMENT).text(upload_id);
    let found: Vec<((), Erasure)> = entries_with_prefix(state, &table, |_| ())?;
    Ok(found.iter().any(|((), erasure)| !erasure.is_revoked))
}

/// Keeps the deletion of an instance's history until the instance ends.
pub(crate) fn postpone(txn: &mut dyn Txn, time: i64, deletion: &HistoryDeletion) {
    let key = pending_key(Key(deletion.resource_key)).i64(time);
    put(txn, &key, deletion);
}

/// Removes and returns the deletions that wait for an instance.
pub(crate) fn take_pending(txn: &mut dyn Txn, instance: Key) -> Result<Vec<HistoryDeletion>> {
    let found = entries_with_prefix(txn, &pending_key(instance), |key| (key.i64(), key.i64()).1)?;
    let remove = |(time, deletion)| {
        delete(txn, &pending_key(instance).i64(time));
        deletion
    };
    Ok(found.into_iter().map(remove).collect())
}

/// Whether any deletion waits.
pub(crate) fn any_pending(state: &dyn Read) -> Result<bool> {
    let mut is_found = false;
    scan(state, &TableKey::new(prefix::PENDING_ERASURES), |_, _| {
        is_found = true;
        Ok(Visit::Stop)
    })?;
    Ok(is_found)
}
