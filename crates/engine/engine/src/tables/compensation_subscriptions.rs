//! Completed activities that can be compensated: by key, and by the scope in which they completed.
//!
//! **Invariants**
//! - A subscription is in both tables or in neither.
//! - The subscription of a scope represents the ones inside it. They are still stored under the
//!   scope's key after the scope has ended.

use skep_protocol::Key;
use skep_protocol::values::CompensationSubscription;
use skep_state::{KeyReader, Read, StateError, TableKey, Txn, Visit};

use super::{delete as delete_value, insert as insert_value, prefix, put, read, scan, scan_range};

fn by_key(key: Key) -> TableKey {
    TableKey::new(prefix::COMPENSATION_SUBSCRIPTIONS).i64(key.0)
}

fn in_scope(scope: Key) -> TableKey {
    TableKey::new(prefix::COMPENSATION_SUBSCRIPTIONS_BY_SCOPE).i64(scope.0)
}

/// The subscription with this key.
pub(crate) fn get(
    state: &dyn Read,
    key: Key,
) -> Result<Option<CompensationSubscription>, StateError> {
    read(state, &by_key(key))
}

/// Adds a subscription.
pub(crate) fn insert(txn: &mut dyn Txn, key: Key, subscription: &CompensationSubscription) {
    let scope = Key(subscription.compensable_activity_scope_key);
    insert_value(txn, &by_key(key), subscription);
    txn.insert(in_scope(scope).i64(key.0).as_bytes(), Vec::new());
}

/// Changes a subscription.
pub(crate) fn update(txn: &mut dyn Txn, key: Key, subscription: &CompensationSubscription) {
    put(txn, &by_key(key), subscription);
}

/// Deletes a subscription.
pub(crate) fn delete(txn: &mut dyn Txn, key: Key, subscription: &CompensationSubscription) {
    let scope = Key(subscription.compensable_activity_scope_key);
    delete_value(txn, &by_key(key));
    delete_value(txn, &in_scope(scope).i64(key.0));
}

/// Whether a scope has subscriptions.
pub(crate) fn is_any_in(state: &dyn Read, scope: Key) -> Result<bool, StateError> {
    let mut found = false;
    scan(state, &in_scope(scope), |_, _| {
        found = true;
        Ok(Visit::Stop)
    })?;
    Ok(found)
}

/// The oldest subscriptions in a scope with keys above `after`, up to a positive `limit`.
pub(crate) fn page(
    state: &dyn Read,
    scope: Key,
    after: Key,
    limit: usize,
) -> Result<Vec<Key>, StateError> {
    let scope = in_scope(scope);
    let from = scope.clone().i64(after.0 + 1);
    let mut found = Vec::new();
    scan_range(state, from.as_bytes(), &scope.end(), |pair, _| {
        let mut fields = KeyReader::new(pair);
        fields.i64();
        found.push(Key(fields.i64()));
        Ok(if found.len() < limit {
            Visit::Next
        } else {
            Visit::Stop
        })
    })?;
    Ok(found)
}

/// The subscriptions in a scope, oldest first.
pub(crate) fn of_scope(state: &dyn Read, scope: Key) -> Result<Vec<Key>, StateError> {
    page(state, scope, Key(0), usize::MAX)
}
