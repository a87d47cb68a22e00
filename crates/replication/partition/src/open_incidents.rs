//! The number of incidents of a partition. Each new leader counts them once, a few between any two
//! batches, so that many incidents do not delay its start. After that it adds created and subtracts
//! resolved ones.
//!
//! **Invariant**: the number covers the incidents up to the last counted key, or all of them once
//! counting has ended. It is based on evaluated state, so it is void when the leadership is lost.

use skep_engine::tables::incidents;
use skep_protocol::Key;
use skep_state::{Read, StateError};

/// Incidents counted at once: about a millisecond of work.
const COUNTED_AT_ONCE: usize = 1_000;

/// The number of incidents, as far as they are counted.
#[derive(Debug, Default)]
pub(crate) struct OpenIncidents {
    counted: u64,
    /// The last key that was counted.
    up_to: Option<Key>,
    complete: bool,
}

impl OpenIncidents {
    /// Counts some more incidents in the evaluated state, if any may be left.
    pub fn count_on(&mut self, evaluated: &dyn Read) -> Result<(), StateError> {
        if !self.complete {
            let (found, last) = incidents::count_after(evaluated, self.up_to, COUNTED_AT_ONCE)?;
            self.counted += found as u64;
            self.complete = last.is_none();
            self.up_to = last;
        }
        Ok(())
    }

    /// An incident was created. Its key is higher than all existing ones, so unfinished counting
    /// will reach it.
    pub fn created(&mut self) {
        self.counted += u64::from(self.complete);
    }

    /// An incident was resolved.
    pub fn resolved(&mut self, key: Key) {
        if self.complete || self.up_to.is_some_and(|last| key <= last) {
            self.counted -= 1;
        }
    }

    /// The number of incidents, once all are counted.
    pub fn known(&self) -> Option<u64> {
        self.complete.then_some(self.counted)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use skep_engine::tables::prefix;
    use skep_state::{MemoryStore, Op, Overlay, TableKey};

    use super::*;

    struct Incidents(Overlay);

    impl Incidents {
        fn new(keys: std::ops::Range<i64>) -> Incidents {
            let mut incidents = Incidents(Overlay::new(Arc::new(MemoryStore::default())));
            keys.for_each(|key| incidents.write(key, Op::Put(b"incident".as_slice().into())));
            // Entries of the neighbouring tables are not counted.
            for table in [prefix::INCIDENTS - 1, prefix::INCIDENTS + 1] {
                let key = TableKey::new(table).i64(1);
                let op = Op::Put(b"other".as_slice().into());
                incidents.0.apply([(key.as_bytes(), op)]);
            }
            incidents
        }

        fn write(&mut self, key: i64, op: Op) {
            let key = TableKey::new(prefix::INCIDENTS).i64(key);
            self.0.apply([(key.as_bytes(), op)]);
        }
    }

    #[test]
    fn open_incidents_are_counted_correctly_during_changes() {
        let end = 2 * COUNTED_AT_ONCE as i64 + 500;
        let mut incidents = Incidents::new(0..end);
        let mut open = OpenIncidents::default();
        open.count_on(&incidents.0).expect("memory can be read");
        assert_eq!(open.known(), None);
        // One incident that was counted, one that was not, and a new one.
        for key in [7, end - 1] {
            incidents.write(key, Op::Delete);
            open.resolved(Key(key));
        }
        incidents.write(end, Op::Put(b"incident".as_slice().into()));
        open.created();
        for known in [None, Some(end as u64 - 1), Some(end as u64 - 1)] {
            open.count_on(&incidents.0).expect("memory can be read");
            assert_eq!(open.known(), known);
        }
        open.created();
        open.created();
        open.resolved(Key(8));
        assert_eq!(open.known(), Some(end as u64));
    }

    #[test]
    fn partition_without_incidents_knows_its_count_at_once() {
        let incidents = Incidents::new(0..0);
        let mut open = OpenIncidents::default();
        open.count_on(&incidents.0).expect("memory can be read");
        assert_eq!(open.known(), Some(0));
    }
}
