//! A state that counts reads and writes.

use std::borrow::Cow;
use std::cell::Cell;
use std::sync::Arc;

use bytes::Bytes;
use skep_state::{
    KeyRange, LocalMeta, MemoryStore, Read, Snapshot, StateError, Store, StoreWrites, Transaction,
    Txn, Visitor,
};

thread_local! {
    static STEPS: Cell<u64> = const { Cell::new(0) };
}

fn count() {
    STEPS.set(STEPS.get() + 1);
}

/// Number of steps on this thread since the last call: values read, pairs scanned (including
/// deleted ones), and values written.
pub fn take_steps() -> u64 {
    STEPS.take()
}

fn scan(read: &dyn Read, range: KeyRange<'_>, visit: &mut Visitor<'_>) -> Result<(), StateError> {
    count();
    read.scan(range, &mut |key, value| {
        count();
        visit(key, value)
    })
}

/// The store below all layers. It also counts pairs that a layer above it has deleted.
pub struct CountedStore(pub MemoryStore);

impl Read for CountedStore {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StateError> {
        self.0.get(key)
    }

    fn scan(&self, range: KeyRange<'_>, visit: &mut Visitor<'_>) -> Result<(), StateError> {
        scan(&self.0, range, visit)
    }
}

impl Store for CountedStore {
    fn write(&self, writes: &mut StoreWrites<'_>, meta: &LocalMeta) -> Result<(), StateError> {
        self.0.write(writes, meta)
    }

    fn meta(&self) -> Result<Option<LocalMeta>, StateError> {
        self.0.meta()
    }

    fn snapshot(&self) -> Result<Arc<dyn Snapshot>, StateError> {
        self.0.snapshot()
    }
}

/// The transaction of a command.
pub struct Counted<'a>(pub Transaction<'a>);

impl Read for Counted<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StateError> {
        count();
        self.0.get(key)
    }

    fn peek(&self, key: &[u8]) -> Result<Option<Cow<'_, Bytes>>, StateError> {
        count();
        self.0.peek(key)
    }

    fn scan(&self, range: KeyRange<'_>, visit: &mut Visitor<'_>) -> Result<(), StateError> {
        scan(&self.0, range, visit)
    }
}

impl Txn for Counted<'_> {
    fn insert(&mut self, key: &[u8], value: Vec<u8>) {
        count();
        self.0.insert(key, value);
    }

    fn put(&mut self, key: &[u8], value: Vec<u8>) {
        count();
        self.0.put(key, value);
    }

    fn delete(&mut self, key: &[u8]) {
        count();
        self.0.delete(key);
    }

    fn revert(&mut self) {
        self.0.revert();
    }

    fn written_bytes(&self) -> usize {
        self.0.written_bytes()
    }
}
