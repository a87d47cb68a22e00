//! Decodes the entries of uncompressed blocks.
//!
//! A key is stored as the length that it shares with the previous key, and the rest. A block is
//! decoded once and as a whole, so every row can be a target of binary search, and the restart
//! points and the hash index at the end of the block are not needed.

use crate::rocksdb::error::Fault;
use crate::rocksdb::input::{Input, split_key};
use crate::rocksdb::limits::BLOCK_BYTES;
use crate::rocksdb::rows::{DELETION, Row, Rows, SINGLE_DELETION, VALUE};

/// The bytes after each block: its compression type and its checksum.
pub const TRAILER: u64 = 5;

/// The location of a block in its table, without the trailer.
#[derive(Clone, Copy, Default)]
pub struct Handle {
    pub offset: u64,
    pub size: u64,
}

impl Handle {
    pub fn decode(input: &mut Input<'_>) -> Result<Self, Fault> {
        Ok(Self {
            offset: input.varint()?,
            size: input.varint()?,
        })
    }

    /// The offset after the trailer.
    pub fn end(self) -> u64 {
        self.offset
            .saturating_add(self.size)
            .saturating_add(TRAILER)
    }

    /// The handle in a row that [`index`] has appended.
    pub fn of(row: Row<'_>) -> Self {
        let size = Input(row.value)
            .fixed(8)
            .expect("an index row has eight bytes");
        Self {
            offset: row.tag,
            size,
        }
    }
}

/// How a table encodes its index.
#[derive(Clone, Copy)]
pub struct IndexFormat {
    /// Keys have no tag.
    pub user_keys: bool,
    /// Values have no length, and most are the difference to the previous block's size.
    pub deltas: bool,
    /// The first key of the data block follows each handle.
    pub first_keys: bool,
}

/// The entries of a block, without what follows them.
fn entries(block: &[u8]) -> Result<Input<'_>, Fault> {
    const HASH_INDEX: u64 = 1 << 31;
    let mut input = Input(block);
    let footer = input.take_last(4)?.fixed(4)?;
    let restarts = footer & !HASH_INDEX;
    if restarts >> 28 != 0 {
        return Err(Fault::unsupported("a block layout of RocksDB 11 or later"));
    }
    if footer & HASH_INDEX != 0 {
        let buckets = input.take_last(2)?.fixed(2)?;
        input.take_last(buckets)?;
    }
    input.take_last(restarts * 4)?;
    Ok(input)
}

fn next_key(key: &mut Vec<u8>, shared: u64, rest: &[u8]) -> Result<(), Fault> {
    if shared > key.len() as u64 {
        return Err(Fault::Damaged(
            "a key shares more than the previous key has",
        ));
    }
    key.truncate(shared as usize);
    key.extend_from_slice(rest);
    Ok(())
}

fn rows(block: &[u8], split: impl Fn(&[u8]) -> Result<(&[u8], u64), Fault>) -> Result<Rows, Fault> {
    let mut input = entries(block)?;
    let mut rows = Rows::with_capacity(block.len() * 3 / 2);
    let mut stored = Vec::new();
    while !input.is_empty() {
        let (shared, rest, length) = (input.varint()?, input.varint()?, input.varint()?);
        next_key(&mut stored, shared, input.take(rest)?)?;
        let (key, tag) = split(&stored)?;
        let value = input.take(length)?;
        rows.push(Row { key, tag, value }, "a block", BLOCK_BYTES)?;
    }
    rows.shrink();
    Ok(rows)
}

/// Decodes a block of named values: the metaindex or the properties.
pub fn meta(block: &[u8]) -> Result<Rows, Fault> {
    let mut named = rows(block, |name| Ok((name, 0)))?;
    named.sort();
    Ok(named)
}

/// Decodes a data block. All rows of an ingested table have the sequence number `global`.
pub fn data(block: &[u8], global: Option<u64>) -> Result<Rows, Fault> {
    rows(block, |internal| {
        let (key, tag) = split_key(internal)?;
        match tag as u8 {
            VALUE | DELETION | SINGLE_DELETION => Ok((
                key,
                global.map_or(tag, |sequence| sequence << 8 | tag & 0xff),
            )),
            other => Err(Fault::entry_type(other)),
        }
    })
}

/// Appends a row for each block that an index block lists. Its key is not less than any key in that
/// block, and [`Handle::of`] gives the location.
pub fn index(block: &[u8], format: IndexFormat, rows: &mut Rows) -> Result<(), Fault> {
    let mut input = entries(block)?;
    let mut stored = Vec::new();
    let mut handle = Handle::default();
    while !input.is_empty() {
        let (shared, rest) = (input.varint()?, input.varint()?);
        if !format.deltas {
            // The length of the value, whose fields delimit themselves.
            input.varint()?;
        }
        next_key(&mut stored, shared, input.take(rest)?)?;
        let previous = handle;
        if format.deltas && shared > 0 {
            let zigzag = input.varint()?;
            let delta = (zigzag >> 1) ^ (zigzag & 1).wrapping_neg();
            handle = Handle {
                offset: previous.end(),
                size: previous.size.wrapping_add(delta),
            };
        } else {
            handle = Handle::decode(&mut input)?;
        }
        if format.first_keys {
            input.string()?;
        }
        let key = if format.user_keys {
            &stored
        } else {
            split_key(&stored)?.0
        };
        let (tag, value) = (handle.offset, &handle.size.to_le_bytes());
        rows.push(Row { key, tag, value }, "an index", BLOCK_BYTES)?;
    }
    Ok(())
}
