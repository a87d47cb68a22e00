//! Decodes the write batches of write-ahead logs into rows.

use crate::rocksdb::error::Fault;
use crate::rocksdb::input::Input;
use crate::rocksdb::limits::REPLAYED_BYTES;
use crate::rocksdb::rows::{DELETION, Row, Rows, SINGLE_DELETION, VALUE};

const LOG_DATA: u8 = 0x03;
const NO_OPERATION: u8 = 0x0d;

/// Appends the writes of one batch to `rows`.
pub fn replay(batch: &[u8], rows: &mut Rows) -> Result<(), Fault> {
    let mut input = Input(batch);
    let (first_sequence, expected) = (input.fixed(8)?, input.fixed(4)?);
    let mut count = 0;
    while !input.is_empty() {
        let kind = input.byte()?;
        let (key, value) = match kind {
            VALUE => (input.string()?, input.string()?),
            DELETION | SINGLE_DELETION => (input.string()?, &[][..]),
            LOG_DATA => {
                input.string()?;
                continue;
            }
            NO_OPERATION => continue,
            other => return Err(Fault::entry_type(other)),
        };
        let tag = first_sequence.wrapping_add(count) << 8 | u64::from(kind);
        rows.push(Row { key, tag, value }, "write-ahead logs", REPLAYED_BYTES)?;
        count += 1;
    }
    if count != expected {
        return Err(Fault::Damaged(
            "a write batch has the wrong number of entries",
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn replayed(count: u8, entries: &[u8]) -> Result<Rows, Fault> {
        let batch = [&[9, 0, 0, 0, 0, 0, 0, 0, count, 0, 0, 0], entries].concat();
        let mut rows = Rows::default();
        replay(&batch, &mut rows)?;
        rows.sort();
        Ok(rows)
    }

    #[test]
    fn single_deletion_hides_an_earlier_value() {
        let rows = replayed(2, b"\x0d\x01\x01k\x01v\x03\x02xy\x07\x01k").unwrap();
        let newest = rows.find(b"k").unwrap();
        assert_eq!((newest.sequence(), newest.live_value()), (10, None));
    }

    #[test]
    fn merge_operand_and_wrong_count_are_errors() {
        let merge = replayed(1, b"\x02\x01k\x01v").err();
        assert_eq!(merge, Some(Fault::unsupported("merge operands")));
        assert!(matches!(replayed(2, b"\x00\x01k"), Err(Fault::Damaged(_))));
    }
}
