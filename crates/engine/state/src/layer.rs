//! An ordered map of writes in memory.

use std::collections::BTreeMap;
use std::collections::btree_map::{Entry, Range};

use bytes::Bytes;

use crate::KeyBytes;

/// A write to a key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Op {
    /// Creates the key, which exists nowhere below this layer.
    Insert(Bytes),
    /// Sets the value of the key.
    Put(Bytes),
    /// Deletes the key.
    Delete,
}

impl Op {
    /// The value, unless this is a deletion.
    pub const fn value(&self) -> Option<&Bytes> {
        match self {
            Op::Insert(value) | Op::Put(value) => Some(value),
            Op::Delete => None,
        }
    }
}

/// Approximate overhead of a map entry in bytes, besides key and value.
pub const ENTRY_OVERHEAD: usize = 96;

/// The latest write to each key.
#[derive(Debug, Default, Clone)]
pub struct Layer {
    map: BTreeMap<KeyBytes, Op>,
    bytes: usize,
}

impl Layer {
    /// The write to this key, if there is one.
    pub(crate) fn get(&self, key: &KeyBytes) -> Option<&Op> {
        self.map.get(key)
    }

    /// Adds a write, which replaces an earlier one of the same key. A key inserted and deleted in
    /// the same layer leaves no trace.
    pub fn write(&mut self, key: impl Into<KeyBytes>, op: Op) {
        self.write_key(key.into(), op);
    }

    /// Not generic, so that it is optimised in this crate, whoever calls it.
    fn write_key(&mut self, key: KeyBytes, op: Op) {
        let added = cost(&key, &op);
        match self.map.entry(key) {
            Entry::Vacant(entry) => {
                entry.insert(op);
                self.bytes += added;
            }
            Entry::Occupied(mut entry) => {
                self.bytes -= cost(entry.key(), entry.get());
                match (entry.get(), op) {
                    (Op::Insert(_), Op::Delete) => {
                        entry.remove();
                        return;
                    }
                    (Op::Insert(_), Op::Put(value)) => entry.insert(Op::Insert(value)),
                    // The key exists below, was deleted in this layer and is created again: the new
                    // value replaces the one below.
                    (Op::Delete, Op::Insert(value)) => entry.insert(Op::Put(value)),
                    (Op::Insert(_) | Op::Put(_), Op::Insert(_)) => {
                        panic!("key {:02x?} is inserted but exists", entry.key())
                    }
                    (Op::Put(_) | Op::Delete, op) => entry.insert(op),
                };
                self.bytes += added;
            }
        }
    }

    /// Removes the write to this key.
    pub fn forget(&mut self, key: &[u8]) {
        if let Some((key, op)) = self.map.remove_entry(&key.into()) {
            self.bytes -= cost(&key, &op);
        }
    }

    /// The writes from a key on, in key order.
    pub(crate) fn iter_from(&self, first: &KeyBytes) -> Range<'_, KeyBytes, Op> {
        self.map.range(first..)
    }

    /// All writes, in key order.
    pub fn iter(&self) -> impl Iterator<Item = (&[u8], &Op)> + Clone {
        self.map.iter().map(|(key, op)| (&key[..], op))
    }

    /// Number of written keys.
    pub fn len(&self) -> usize {
        self.map.len()
    }

    /// Whether there are no writes.
    pub fn is_empty(&self) -> bool {
        self.map.is_empty()
    }

    /// Approximate memory use.
    pub const fn bytes(&self) -> usize {
        self.bytes
    }

    /// Moves all writes to a new layer.
    pub fn take(&mut self) -> Layer {
        std::mem::take(self)
    }
}

impl IntoIterator for Layer {
    type Item = (KeyBytes, Op);
    type IntoIter = std::collections::btree_map::IntoIter<KeyBytes, Op>;

    fn into_iter(self) -> Self::IntoIter {
        self.map.into_iter()
    }
}

fn cost(key: &[u8], op: &Op) -> usize {
    ENTRY_OVERHEAD + key.len() + op.value().map_or(0, Bytes::len)
}
