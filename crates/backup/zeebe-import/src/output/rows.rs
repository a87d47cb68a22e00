//! A transaction on an empty state, which collects what the engine's tables write.

use std::collections::BTreeMap;

use bytes::Bytes;
use skep_state::{KeyRange, Read, StateError, Txn, Visit, Visitor};

#[derive(Debug, Default)]
pub(crate) struct Rows(pub(super) BTreeMap<Vec<u8>, Vec<u8>>);

impl Rows {
    /// Whether the store accepts all keys.
    pub fn fit(&self) -> bool {
        self.0
            .keys()
            .all(|key| key.len() <= skep_state::KEY_BYTES_MAX)
    }
}

impl Read for Rows {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StateError> {
        Ok(self.0.get(key).map(|value| Bytes::copy_from_slice(value)))
    }

    fn scan(&self, range: KeyRange<'_>, visit: &mut Visitor<'_>) -> Result<(), StateError> {
        for (key, value) in self.0.range(range.from.to_vec()..) {
            if !range.ends_after(key) || visit(key, value) == Visit::Stop {
                break;
            }
        }
        Ok(())
    }
}

impl Txn for Rows {
    fn insert(&mut self, key: &[u8], value: Vec<u8>) {
        self.put(key, value);
    }

    fn put(&mut self, key: &[u8], value: Vec<u8>) {
        self.0.insert(key.to_vec(), value);
    }

    fn delete(&mut self, key: &[u8]) {
        self.0.remove(key);
    }

    fn revert(&mut self) {
        self.0.clear();
    }

    fn written_bytes(&self) -> usize {
        self.0
            .iter()
            .map(|(key, value)| key.len() + value.len())
            .sum()
    }
}
