//! Rows in memory with whole keys, ready for binary search: a data block, the index of a table, or
//! the content of the write-ahead logs. They are ordered by key, and then newest first.

use std::cmp::Reverse;

use crate::rocksdb::error::Fault;

/// The types of entries that the reader implements.
pub const DELETION: u8 = 0;
pub const VALUE: u8 = 1;
pub const SINGLE_DELETION: u8 = 7;

/// One version of a key.
#[derive(Clone, Copy)]
pub struct Row<'a> {
    pub key: &'a [u8],
    /// `sequence << 8 | type`.
    pub tag: u64,
    pub value: &'a [u8],
}

impl Row<'_> {
    pub fn sequence(&self) -> u64 {
        self.tag >> 8
    }

    /// A copy of the value, unless the row is a deletion.
    pub fn live_value(&self) -> Option<Vec<u8>> {
        (self.tag as u8 == VALUE).then(|| self.value.to_vec())
    }
}

/// Offsets into `Rows::bytes`.
struct Slot {
    key: u32,
    value: u32,
    end: u32,
    tag: u64,
}

impl Slot {
    fn key<'a>(&self, bytes: &'a [u8]) -> &'a [u8] {
        &bytes[self.key as usize..self.value as usize]
    }
}

#[derive(Default)]
pub struct Rows {
    bytes: Vec<u8>,
    slots: Vec<Slot>,
}

impl Rows {
    pub fn with_capacity(bytes: usize) -> Self {
        Self {
            bytes: Vec::with_capacity(bytes),
            slots: Vec::new(),
        }
    }

    /// Appends a row. `what` names these rows in the error if they exceed `limit` bytes.
    pub fn push(&mut self, row: Row<'_>, what: &str, limit: usize) -> Result<(), Fault> {
        if self.size() + row.key.len() + row.value.len() > limit {
            return Err(Fault::too_large(what, limit));
        }
        let key = self.bytes.len() as u32;
        self.bytes.extend_from_slice(row.key);
        let value = self.bytes.len() as u32;
        self.bytes.extend_from_slice(row.value);
        let (end, tag) = (self.bytes.len() as u32, row.tag);
        self.slots.push(Slot {
            key,
            value,
            end,
            tag,
        });
        Ok(())
    }

    /// Orders rows that were not appended in order.
    pub fn sort(&mut self) {
        let bytes = &self.bytes;
        self.slots
            .sort_unstable_by_key(|slot| (slot.key(bytes), Reverse(slot.tag)));
    }

    /// Frees spare capacity, so that `size` is the memory in use.
    pub fn shrink(&mut self) {
        self.bytes.shrink_to_fit();
        self.slots.shrink_to_fit();
    }

    pub fn size(&self) -> usize {
        self.bytes.len() + self.slots.len() * size_of::<Slot>()
    }

    pub fn get(&self, position: usize) -> Option<Row<'_>> {
        let slot = self.slots.get(position)?;
        let value = &self.bytes[slot.value as usize..slot.end as usize];
        Some(Row {
            key: slot.key(&self.bytes),
            tag: slot.tag,
            value,
        })
    }

    /// The position of the first row whose key is not less than `key`.
    pub fn seek(&self, key: &[u8]) -> usize {
        self.slots
            .partition_point(|slot| slot.key(&self.bytes) < key)
    }

    /// The newest row with this key.
    pub fn find(&self, key: &[u8]) -> Option<Row<'_>> {
        self.get(self.seek(key)).filter(|row| row.key == key)
    }
}
