//! A cache of compiled resources, by key.
//!
//! **Invariant**: the number of entries and the total size of their resources are limited. Entries
//! that were not used since the last check make room for others.

use std::collections::VecDeque;
use std::sync::Arc;

use rustc_hash::FxHashMap;
use skep_protocol::Key;

#[derive(Debug)]
struct Entry<T> {
    compiled: Arc<T>,
    resource_bytes: usize,
    used: bool,
}

/// Resources that are compiled when they are first needed.
#[derive(Debug)]
pub(crate) struct Compiled<T> {
    entries_max: usize,
    resource_bytes_max: usize,
    entries: FxHashMap<Key, Entry<T>>,
    /// Keys in the order in which entries are checked when room is needed.
    queue: VecDeque<Key>,
    resource_bytes: usize,
}

impl<T> Compiled<T> {
    /// Creates a cache for at most this many entries and bytes of resources.
    pub fn new(entries_max: usize, resource_bytes_max: usize) -> Compiled<T> {
        Compiled {
            entries_max,
            resource_bytes_max,
            entries: FxHashMap::default(),
            queue: VecDeque::new(),
            resource_bytes: 0,
        }
    }

    /// Removes all entries.
    pub fn clear(&mut self) {
        *self = Compiled::new(self.entries_max, self.resource_bytes_max);
    }

    /// The entry with this key.
    pub fn get(&mut self, key: Key) -> Option<Arc<T>> {
        let entry = self.entries.get_mut(&key)?;
        entry.used = true;
        Some(Arc::clone(&entry.compiled))
    }

    /// Adds an entry, and returns it.
    pub fn keep(&mut self, key: Key, compiled: T, resource_bytes: usize) -> Arc<T> {
        self.make_room(resource_bytes);
        self.resource_bytes += resource_bytes;
        self.queue.push_back(key);
        let compiled = Arc::new(compiled);
        let entry = Entry {
            compiled: Arc::clone(&compiled),
            resource_bytes,
            used: false,
        };
        let before = self.entries.insert(key, entry);
        assert!(
            before.is_none(),
            "{key} is compiled only when it is not here"
        );
        compiled
    }

    /// Removes an entry, if it exists.
    pub fn forget(&mut self, key: Key) {
        if let Some(entry) = self.entries.remove(&key) {
            self.resource_bytes -= entry.resource_bytes;
            self.queue.retain(|other| *other != key);
        }
    }

    /// Removes entries that were not used recently, until there is room for one more. This ends,
    /// since each round either removes an entry or clears its mark.
    fn make_room(&mut self, resource_bytes: usize) {
        while self.entries.len() >= self.entries_max
            || self.resource_bytes + resource_bytes > self.resource_bytes_max
        {
            let Some(key) = self.queue.pop_front() else {
                return;
            };
            let entry = self
                .entries
                .get_mut(&key)
                .expect("the queue holds the keys of the entries");
            if entry.used {
                entry.used = false;
                self.queue.push_back(key);
            } else {
                self.resource_bytes -= entry.resource_bytes;
                self.entries.remove(&key);
            }
        }
    }
}
