//! Timers by owner, and their due dates. The owner is an element instance or, for a start event,
//! the process definition.
//!
//! **Invariant**: a timer is in both tables, unless its due date was removed because nothing can be
//! done then.

use skep_protocol::{Key, values};
use skep_state::{KeyReader, Read, StateError, TableKey, Txn};

use super::{delete as delete_value, insert, prefix, read};

/// The owner of a timer.
pub(crate) fn owner(timer: &values::Timer) -> Key {
    match Key(timer.element_instance_key) {
        Key::NONE => Key(timer.process_definition_key),
        element_instance => element_instance,
    }
}

fn by_owner(owner: Key, key: Key) -> TableKey {
    TableKey::new(prefix::TIMERS).i64(owner.0).i64(key.0)
}

/// A timer in the table of due dates, in the order of that table.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct DueTimer {
    /// Its due date, in epoch milliseconds.
    pub date: i64,
    pub(crate) owner: Key,
    pub(crate) key: Key,
}

impl DueTimer {
    /// Before all timers.
    pub const FIRST: DueTimer = DueTimer::bound(i64::MIN);
    /// After all timers.
    pub const END: DueTimer = DueTimer::bound(i64::MAX);

    const fn bound(value: i64) -> DueTimer {
        DueTimer {
            date: value,
            owner: Key(value),
            key: Key(value),
        }
    }

    /// The timer of a key in the state; `None` if that is of another table.
    pub fn of_stored(key: &[u8]) -> Option<DueTimer> {
        (key.first() == Some(&prefix::TIMER_DUE_DATES)).then(|| {
            let mut reader = KeyReader::new(key);
            DueTimer {
                date: reader.i64(),
                owner: Key(reader.i64()),
                key: Key(reader.i64()),
            }
        })
    }

    pub(crate) fn stored(self) -> TableKey {
        TableKey::new(prefix::TIMER_DUE_DATES)
            .i64(self.date)
            .i64(self.owner.0)
            .i64(self.key.0)
    }
}

fn due_key(timer: &values::Timer, key: Key) -> TableKey {
    let (date, owner) = (timer.due_date, owner(timer));
    DueTimer { date, owner, key }.stored()
}

/// The timer with this owner and key.
pub fn get(state: &dyn Read, owner: Key, key: Key) -> Result<Option<values::Timer>, StateError> {
    read(state, &by_owner(owner, key))
}

/// Stores a new timer.
pub(crate) fn create(txn: &mut dyn Txn, key: Key, timer: &values::Timer) {
    insert(txn, &by_owner(owner(timer), key), timer);
    txn.insert(due_key(timer, key).as_bytes(), Vec::new());
}

/// Deletes a timer.
pub(crate) fn delete(txn: &mut dyn Txn, key: Key, timer: &values::Timer) {
    delete_value(txn, &by_owner(owner(timer), key));
    forget_due_date(txn, key, timer);
}

/// Removes the due date of a timer, but keeps the timer: nothing can be done when it is due.
pub(crate) fn forget_due_date(txn: &mut dyn Txn, key: Key, timer: &values::Timer) {
    delete_value(txn, &due_key(timer, key));
}

/// Stores the due date of a timer anew, if it exists, so that it gets another command.
pub(crate) fn make_due_again(txn: &mut dyn Txn, owner: Key, key: Key) -> Result<(), StateError> {
    if let Some(timer) = get(txn, owner, key)? {
        txn.put(due_key(&timer, key).as_bytes(), Vec::new());
    }
    Ok(())
}

/// All timers of an owner.
pub fn of_owner(state: &dyn Read, owner: Key) -> Result<Vec<(Key, values::Timer)>, StateError> {
    let owner = TableKey::new(prefix::TIMERS).i64(owner.0);
    super::entries_with_prefix(state, &owner, |reader| {
        reader.i64();
        Key(reader.i64())
    })
}
