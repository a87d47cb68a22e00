//! The counter for keys: each new entity of the partition gets the next one.
//!
//! The counter only grows, but it is not dense: it jumps to the leader's key floor after a restore.

use skep_state::{Read, StateError, TableKey, Txn};

use super::{corrupt, prefix};

/// The counter of the last assigned key.
pub fn given(state: &dyn Read) -> Result<u64, StateError> {
    let table_key = TableKey::new(prefix::KEYS);
    Ok(match state.peek(table_key.as_bytes())? {
        Some(bytes) => u64::from_le_bytes(
            bytes[..]
                .try_into()
                .map_err(|error| corrupt(table_key.as_bytes(), error))?,
        ),
        None => 0,
    })
}

/// Stores the counter of the last assigned key.
pub(crate) fn set_given(txn: &mut dyn Txn, given: u64) {
    txn.put(
        TableKey::new(prefix::KEYS).as_bytes(),
        given.to_le_bytes().to_vec(),
    );
}
