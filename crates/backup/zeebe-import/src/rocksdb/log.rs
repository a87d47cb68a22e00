//! The framing that the MANIFEST and the write-ahead logs share: records, cut into fragments that
//! never cross a page of 32 KiB. RocksDB tolerates an incomplete last record; this reader does not.

use std::io::Read;
use std::path::Path;

use crate::rocksdb::error::{Error, Fault};
use crate::rocksdb::input::{self, Input, masked_crc};
use crate::rocksdb::limits::BLOCK_BYTES;

pub const PAGE: usize = 32 * 1024;
/// The checksum, length and type of a fragment.
pub const HEADER: usize = 7;

pub const FULL: u8 = 1;
pub const FIRST: u8 = 2;
pub const MIDDLE: u8 = 3;
pub const LAST: u8 = 4;

const TORN: Fault = Fault::Damaged("a record is incomplete");

/// Passes each record to `apply`, and returns the size of the file.
pub fn read(path: &Path, apply: &mut dyn FnMut(&[u8]) -> Result<(), Fault>) -> Result<u64, Error> {
    let (mut file, size) = input::open(path)?;
    let mut page = vec![0; PAGE];
    let mut record = None;
    for start in (0..size).step_by(PAGE) {
        let end = size.min(start + PAGE as u64);
        page.truncate((end - start) as usize);
        file.read_exact(&mut page)
            .map_err(|error| Error::io(path, error))?;
        let mut input = Input(&page);
        // The writer pads a page that has no room for another header.
        let padding = if page.len() == PAGE { HEADER - 1 } else { 0 };
        while input.0.len() > padding {
            let offset = end - input.0.len() as u64;
            fragment(&mut input)
                .and_then(|(kind, payload)| assemble(&mut record, kind, payload, apply))
                .map_err(|fault| fault.at(path, offset))?;
        }
    }
    match record {
        Some(_) => Err(TORN.at(path, size)),
        None => Ok(size),
    }
}

/// Verifies the next fragment, and returns its type and payload.
fn fragment<'a>(input: &mut Input<'a>) -> Result<(u8, &'a [u8]), Fault> {
    let mut header = Input(input.0.get(..HEADER).ok_or(TORN)?);
    let (stored, length, kind) = (header.fixed(4)?, header.fixed(2)?, header.byte()?);
    // The header of a recyclable log also has the number of the file.
    let recyclable = matches!(kind, 5..=8 | 11 | 131);
    let length = HEADER as u64 + length + if recyclable { 4 } else { 0 };
    let whole = input.take(length).map_err(|_| TORN)?;
    if u64::from(masked_crc(&whole[HEADER - 1..])) != stored {
        return Err(Fault::Damaged("a checksum does not match"));
    }
    if recyclable {
        return Err(Fault::unsupported("recycled write-ahead logs"));
    }
    Ok((kind, &whole[HEADER..]))
}

fn assemble(
    record: &mut Option<Vec<u8>>,
    kind: u8,
    payload: &[u8],
    apply: &mut dyn FnMut(&[u8]) -> Result<(), Fault>,
) -> Result<(), Fault> {
    match (kind, record.as_mut()) {
        (FULL, None) => apply(payload)?,
        (FIRST, None) => *record = Some(payload.to_vec()),
        (MIDDLE | LAST, Some(begun)) => {
            if begun.len() + payload.len() > BLOCK_BYTES {
                return Err(Fault::too_large("a log record", BLOCK_BYTES));
            }
            begun.extend_from_slice(payload);
            if kind == LAST {
                apply(begun)?;
                *record = None;
            }
        }
        (FULL..=LAST, _) => return Err(TORN),
        (9, _) => return Err(Fault::unsupported("compressed write-ahead logs")),
        // The highest bit marks a record that readers may ignore.
        (0x80.., _) => {}
        _ => return Err(Fault::Unsupported(format!("log records of type {kind}"))),
    }
    Ok(())
}
