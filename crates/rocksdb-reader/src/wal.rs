//! Decodes the write batches of write-ahead logs into rows.

use crate::error::Fault;
use crate::input::Input;
use crate::limits::REPLAYED_BYTES;
use crate::rows::{DELETION, Row, Rows, SINGLE_DELETION, VALUE};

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
