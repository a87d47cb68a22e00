//! The counter for keys: each new entity of the partition gets the next one.
//!
//! The counter only grows, but it is not dense: a new leader may skip keys.

use skep_state::{Read, StateError, Txn};

use super::{corrupt, prefix};

/// The row of the counter, which is a little-endian `u64`.
pub const ROW: &[u8] = &[prefix::KEYS];

/// The counter of the last assigned key.
pub fn given(state: &dyn Read) -> Result<u64, StateError> {
    Ok(match state.peek(ROW)? {
        Some(bytes) => {
            u64::from_le_bytes(bytes[..].try_into().map_err(|error| corrupt(ROW, error))?)
        }
        None => 0,
    })
}

/// Stores the counter of the last assigned key.
pub(crate) fn set_given(txn: &mut dyn Txn, given: u64) {
    txn.put(ROW, given.to_le_bytes().to_vec());
}
