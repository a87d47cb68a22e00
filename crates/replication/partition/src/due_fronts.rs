//! Remembers where the tables of due times begin. Without that, each look would skip the tombstones
//! of everything that was due before.
//!
//! **Invariant**: the leader's state has no key of a table before its front.

use std::cell::RefCell;
use std::collections::BTreeMap;

use bytes::Bytes;
use skep_engine::tables::due_time;
use skep_state::{KeyRange, Read, StateError, Visitor};

/// The fronts, by table.
#[derive(Debug, Default)]
pub(crate) struct DueFronts(RefCell<BTreeMap<u8, Vec<u8>>>);

impl DueFronts {
    /// Notes a key with a due time that was written.
    pub fn lower(&self, key: &[u8]) {
        if let Some(front) = self
            .0
            .borrow_mut()
            .get_mut(&key[0])
            .filter(|front| key < &front[..])
        {
            key.clone_into(front);
        }
    }
}

/// A state whose scans of these tables begin at their fronts.
pub(crate) struct FromFronts<'a>(pub &'a dyn Read, pub &'a DueFronts);

impl Read for FromFronts<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StateError> {
        self.0.get(key)
    }

    fn scan(&self, range: KeyRange<'_>, visit: &mut Visitor<'_>) -> Result<(), StateError> {
        let (table, end) = match (range.from, range.to) {
            (&[table], Some(end)) if due_time(&[table; 9]).is_some() => (table, end),
            _ => return self.0.scan(range, visit),
        };
        let fronts = &self.1.0;
        let from = fronts
            .borrow_mut()
            .remove(&table)
            .unwrap_or_else(|| vec![table]);
        let mut first = None;
        if from[..] < *end {
            self.0.scan(
                KeyRange {
                    from: &from,
                    to: Some(end),
                },
                &mut |key, value| {
                    first.get_or_insert_with(|| key.to_vec());
                    visit(key, value)
                },
            )?;
        }
        fronts
            .borrow_mut()
            .insert(table, first.unwrap_or_else(|| end.to_vec()));
        Ok(())
    }
}
