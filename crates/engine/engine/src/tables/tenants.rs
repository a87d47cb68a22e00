//! Whether tenants are in use. If not, a command by key needs no lookup to find its tenant.
//!
//! **Invariant**: the mark exists if any definition belongs to another tenant than the default one.

use skep_state::{Read, StateError, TableKey, Txn};

use super::prefix;

pub(crate) fn are_in_use(state: &dyn Read) -> Result<bool, StateError> {
    let key = TableKey::new(prefix::TENANTS_IN_USE);
    Ok(state.peek(key.as_bytes())?.is_some())
}

pub(crate) fn mark_in_use(txn: &mut dyn Txn) {
    txn.put(TableKey::new(prefix::TENANTS_IN_USE).as_bytes(), Vec::new());
}
