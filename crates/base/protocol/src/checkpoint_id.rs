//! The id of a checkpoint, and its bytes (docs/internals/decisions/base-backups.md).
//!
//! **Invariant**: an id of the backup API has the same bytes as in releases without base backups.

use std::fmt;

use crate::DecodeError;
use crate::wire::{Reader, put_i64, put_varint};

/// Precedes the two parts of a base backup's id. No checkpoint has this number.
const BASE_FOLLOWS: i64 = i64::MIN;

/// Id of a checkpoint and of its backup. Base backups sort between the ids of the backup API, so
/// that they use none of them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CheckpointId {
    /// The id of the backup API that this is, or that this base backup follows.
    pub number: i64,
    /// Counts the base backups after `number`, from 1; 0 for an id of the backup API.
    pub base: u32,
}

impl CheckpointId {
    /// No checkpoint has been created yet.
    pub const NONE: CheckpointId = CheckpointId::new(-1);

    /// An id of the backup API.
    pub const fn new(number: i64) -> CheckpointId {
        CheckpointId { number, base: 0 }
    }

    pub(crate) fn encode(self, out: &mut Vec<u8>) {
        if self.base > 0 {
            put_i64(out, BASE_FOLLOWS);
            put_varint(out, u64::from(self.base));
        }
        put_i64(out, self.number);
    }

    pub(crate) fn decode(reader: &mut Reader<'_>) -> Result<CheckpointId, DecodeError> {
        const WHAT: &str = "checkpoint id";
        let first = reader.i64(WHAT)?;
        if first != BASE_FOLLOWS {
            return Ok(CheckpointId::new(first));
        }
        let base = u32::try_from(reader.varint(WHAT)?).ok().filter(|n| *n > 0);
        let base = base.ok_or_else(|| DecodeError::invalid(WHAT, "its base is out of range"))?;
        let number = reader.i64(WHAT)?;
        Ok(CheckpointId { number, base })
    }
}

impl fmt::Display for CheckpointId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.base {
            0 => self.number.fmt(f),
            base => f.pad(&format!("{}-base{base}", self.number)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bytes(id: CheckpointId) -> Vec<u8> {
        let mut out = Vec::new();
        id.encode(&mut out);
        assert_eq!(CheckpointId::decode(&mut Reader::new(&out)), Ok(id));
        out
    }

    #[test]
    fn only_base_backups_have_new_bytes() {
        for number in [-1, 0, 7, i64::MAX] {
            let mut released = Vec::new();
            put_i64(&mut released, number);
            assert_eq!(bytes(CheckpointId::new(number)), released);
        }
        let mut marker = Vec::new();
        put_i64(&mut marker, i64::MIN);
        let expected = [marker, vec![2], bytes(CheckpointId::new(7))].concat();
        assert_eq!(bytes(CheckpointId { number: 7, base: 2 }), expected);
    }
}
