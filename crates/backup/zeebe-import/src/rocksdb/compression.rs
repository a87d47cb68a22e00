//! Decompresses the blocks of tables. Each begins with its uncompressed size, which must match.

use crate::rocksdb::error::Fault;
use crate::rocksdb::input::Input;
use crate::rocksdb::limits::BLOCK_BYTES;

const INVALID: Fault = Fault::Damaged("a block cannot be decompressed");

/// Decompresses a block whose trailer names the compression `kind`.
pub fn decompress(kind: u8, block: Vec<u8>) -> Result<Vec<u8>, Fault> {
    let codec: fn(&[u8], &mut [u8]) -> Option<usize> = match kind {
        0 => return Ok(block),
        1 => |input, output| snappy(Input(input), output).ok(),
        2 => return Err(Fault::unsupported("zlib compression")),
        3 => return Err(Fault::unsupported("bzip2 compression")),
        4 | 5 => |input, output| lz4_flex::block::decompress_into(input, output).ok(),
        7 => |input, output| zstd::bulk::decompress_to_buffer(input, output).ok(),
        _ => return Err(Fault::Unsupported(format!("compression type {kind}"))),
    };
    let mut input = Input(&block);
    let size = input.varint()?;
    if size > BLOCK_BYTES as u64 {
        return Err(Fault::too_large("a block", BLOCK_BYTES));
    }
    let mut output = vec![0; size as usize];
    if codec(input.0, &mut output) != Some(output.len()) {
        return Err(INVALID);
    }
    Ok(output)
}

/// Snappy's raw format: literals, and copies of earlier output. Returns the size of the output.
fn snappy(mut input: Input<'_>, output: &mut [u8]) -> Result<usize, Fault> {
    let mut end = 0;
    while !input.is_empty() {
        let tag = input.fixed(1)?;
        let (length, distance) = match (tag & 3, tag >> 2) {
            (0, short @ ..60) => (short + 1, None),
            (0, long) => (input.fixed(long - 59)? + 1, None),
            (1, bits) => ((bits & 7) + 4, Some((bits >> 3) << 8 | input.fixed(1)?)),
            (2, bits) => (bits + 1, Some(input.fixed(2)?)),
            (_, bits) => (bits + 1, Some(input.fixed(4)?)),
        };
        if length > (output.len() - end) as u64 {
            return Err(INVALID);
        }
        let start = end;
        end += length as usize;
        match distance {
            None => output[start..end].copy_from_slice(input.take(length)?),
            Some(distance) if distance == 0 || distance > start as u64 => return Err(INVALID),
            // Byte by byte, because a copy may overlap its own output.
            Some(distance) => {
                (start..end).for_each(|at| output[at] = output[at - distance as usize])
            }
        }
    }
    Ok(end)
}
