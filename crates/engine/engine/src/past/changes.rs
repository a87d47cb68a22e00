//! Writes in memory on top of a state that cannot be changed, such as a backup.

use std::collections::BTreeMap;
use std::ops::Bound;

use bytes::Bytes;
use skep_protocol::WriteOp;
use skep_state::{KeyRange, Read, StateError, Txn, Visit, Visitor};

/// Memory of an entry in addition to its key and value.
const ENTRY_OVERHEAD: usize = 128;

/// The last write of each key.
#[derive(Debug, Default)]
pub struct Changes {
    latest: BTreeMap<Bytes, WriteOp>,
    bytes: usize,
}

fn value_of(op: &WriteOp) -> Option<&Bytes> {
    match op {
        WriteOp::Insert(value) | WriteOp::Put(value) => Some(value),
        WriteOp::Delete => None,
    }
}

impl Changes {
    /// Applies a write. A key that is inserted and deleted leaves no entry, so memory does not grow
    /// with the number of instances that have ended.
    pub fn apply(&mut self, key: &[u8], op: &WriteOp) {
        let size = |op: &WriteOp| ENTRY_OVERHEAD + key.len() + value_of(op).map_or(0, Bytes::len);
        let before = self.latest.remove(key);
        self.bytes -= before.as_ref().map_or(0, size);
        let is_new = matches!(before.as_ref().unwrap_or(op), WriteOp::Insert(_));
        // A slice would keep the memory of its whole batch.
        let op = match value_of(op).map(|value| Bytes::copy_from_slice(value)) {
            None if is_new => return,
            None => WriteOp::Delete,
            Some(value) if is_new => WriteOp::Insert(value),
            Some(value) => WriteOp::Put(value),
        };
        self.bytes += size(&op);
        self.latest.insert(Bytes::copy_from_slice(key), op);
    }

    /// Applies later changes.
    pub fn absorb(&mut self, later: &Changes) {
        for (key, op) in &later.latest {
            self.apply(key, op);
        }
    }

    /// Approximate memory in use.
    pub const fn bytes(&self) -> usize {
        self.bytes
    }

    /// As [`Read::get`] of `below` with these changes.
    pub fn get(&self, below: &dyn Read, key: &[u8]) -> Result<Option<Bytes>, StateError> {
        match self.latest.get(key) {
            Some(op) => Ok(value_of(op).cloned()),
            None => below.get(key),
        }
    }

    /// As [`Read::scan`] of `below` with these changes.
    pub fn scan(
        &self,
        below: &dyn Read,
        range: KeyRange<'_>,
        visit: &mut Visitor<'_>,
    ) -> Result<(), StateError> {
        if !range.ends_after(range.from) {
            return Ok(());
        }
        let to = range.to.map_or(Bound::Unbounded, Bound::Excluded);
        let bounds = (Bound::Included(range.from), to);
        let mut writes = self.latest.range::<[u8], _>(bounds).peekable();
        let mut last = Visit::Next;
        below.scan(range, &mut |key, value| {
            while let Some((written, op)) = writes.next_if(|(written, _)| written[..] <= *key) {
                last = value_of(op).map_or(Visit::Next, |value| visit(written, value));
                if last == Visit::Stop || written[..] == *key {
                    return last;
                }
            }
            last = visit(key, value);
            last
        })?;
        while last == Visit::Next
            && let Some((key, op)) = writes.next()
        {
            last = value_of(op).map_or(Visit::Next, |value| visit(key, value));
        }
        Ok(())
    }
}

/// A transaction on any readable state.
pub struct Draft<'a> {
    below: &'a dyn Read,
    /// Its writes.
    pub changes: Changes,
}

impl<'a> Draft<'a> {
    /// An empty transaction.
    pub fn new(below: &'a dyn Read) -> Draft<'a> {
        let changes = Changes::default();
        Draft { below, changes }
    }
}

impl Read for Draft<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StateError> {
        self.changes.get(self.below, key)
    }

    fn scan(&self, range: KeyRange<'_>, visit: &mut Visitor<'_>) -> Result<(), StateError> {
        self.changes.scan(self.below, range, visit)
    }
}

impl Txn for Draft<'_> {
    fn insert(&mut self, key: &[u8], value: Vec<u8>) {
        self.changes.apply(key, &WriteOp::Insert(value.into()));
    }

    fn put(&mut self, key: &[u8], value: Vec<u8>) {
        self.changes.apply(key, &WriteOp::Put(value.into()));
    }

    fn delete(&mut self, key: &[u8]) {
        self.changes.apply(key, &WriteOp::Delete);
    }

    fn revert(&mut self) {
        self.changes = Changes::default();
    }

    fn written_bytes(&self) -> usize {
        self.changes.bytes
    }
}

#[cfg(test)]
mod tests {
    use skep_state::MemoryStore;

    use super::*;

    #[test]
    fn writes_replace_delete_and_add_what_is_stored() {
        let empty = MemoryStore::default();
        let mut stored = Draft::new(&empty);
        for key in [b"b", b"d", b"f"] {
            stored.insert(key, b"1".to_vec());
        }
        let mut draft = Draft::new(&stored);
        draft.insert(b"e", b"2".to_vec());
        draft.put(b"e", b"3".to_vec());
        draft.delete(b"e");
        assert_eq!(draft.written_bytes(), 0);
        draft.delete(b"b");
        draft.insert(b"b", b"2".to_vec());
        draft.delete(b"b");
        draft.delete(b"c");
        for key in [b"a", b"d", b"g"] {
            draft.put(key, b"2".to_vec());
        }
        for length in [2, 4, 6, 8] {
            let mut seen = Vec::new();
            let visit: &mut Visitor<'_> = &mut |key, value| {
                seen.extend([key[0], value[0]]);
                if seen.len() == length {
                    Visit::Stop
                } else {
                    Visit::Next
                }
            };
            draft.scan(KeyRange::ALL, visit).unwrap();
            assert_eq!(seen, b"a2d2f1g2"[..length]);
        }
    }
}
