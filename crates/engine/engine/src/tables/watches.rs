//! What root instances do while they wait for their rewind: (batch operation, root instance).
//!
//! **Invariant**: an item of a rewind has an entry, and so have its successors, until its turn.

use skep_protocol::Key;
use skep_state::{Read, StateError, TableKey, Txn};

use super::{delete as delete_value, prefix, put, read};
use crate::past::Since;

fn by_root(operation: Key, root: Key) -> TableKey {
    TableKey::new(prefix::REWIND_WATCHES)
        .i64(operation.0)
        .i64(root.0)
}

pub(crate) fn get(
    state: &dyn Read,
    operation: Key,
    root: Key,
) -> Result<Option<Since>, StateError> {
    read(state, &by_root(operation, root))
}

pub(crate) fn set(txn: &mut dyn Txn, operation: Key, root: Key, since: &Since) {
    put(txn, &by_root(operation, root), since);
}

pub(crate) fn delete(txn: &mut dyn Txn, operation: Key, root: Key) {
    delete_value(txn, &by_root(operation, root));
}
