//! The successors of ended process instances that were brought back, and the points to which
//! instances were rewound. Both happen once, however often somebody asks for it.
//!
//! **Invariant**: an entry is kept for [`RETURNED_KEPT_MS`] at least, and deleted some time later.

use prost::Message;
use skep_protocol::Key;
use skep_protocol::values::RewindPoint;
use skep_state::{KeyReader, Read, StateError, TableKey, Txn, Visit};

use super::{decode, delete, prefix, put, read, scan};
use crate::limits::{RETURNED_FORGOTTEN_AT_ONCE, RETURNED_KEPT_MS};

/// As what an instance came back.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Returned {
    /// The instance that continues its work; 0 if it has no successor.
    #[prost(sfixed64, tag = "1")]
    pub process_instance_key: i64,
    /// When it came back, in epoch milliseconds.
    #[prost(int64, tag = "2")]
    pub time: i64,
    /// The points to which it or its predecessors were rewound, oldest first.
    #[prost(message, repeated, tag = "3")]
    pub points: Vec<Rewound>,
    /// The batch operation of the last rewind.
    #[prost(int64, tag = "4")]
    pub batch_operation_key: i64,
}

/// A rewind that an instance remembers.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Rewound {
    /// The point as the operator has described it.
    #[prost(message, required, tag = "1")]
    pub point: RewindPoint,
    /// The time to which the instance has returned, in epoch milliseconds.
    #[prost(int64, tag = "2")]
    pub point_time: i64,
    /// When it has done so.
    #[prost(int64, tag = "3")]
    pub time: i64,
}

fn by_key(former: Key) -> TableKey {
    TableKey::new(prefix::RETURNED_INSTANCES).i64(former.0)
}

/// As what an ended instance came back, if it did.
pub fn get(state: &dyn Read, former: Key) -> Result<Option<Returned>, StateError> {
    read(state, &by_key(former))
}

/// An instance and its successors, in order.
pub(crate) fn lineage(state: &dyn Read, first: Key) -> Result<Vec<Key>, StateError> {
    let (mut found, mut last) = (vec![first], first);
    // Former keys come from clients, so they could form a cycle.
    while let Some(next) = get(state, last)?.map(|it| Key(it.process_instance_key))
        && next.0 > 0
        && !found.contains(&next)
    {
        found.push(next);
        last = next;
    }
    Ok(found)
}

/// Notes that an ended instance came back, and forgets some that did so long ago.
pub(crate) fn set(txn: &mut dyn Txn, former: Key, returned: &Returned) -> Result<(), StateError> {
    // Keys ascend with time, so the oldest entries are mostly the first.
    let (mut seen, mut old) = (0, Vec::new());
    scan(
        txn,
        &TableKey::new(prefix::RETURNED_INSTANCES),
        |key, value| {
            let entry: Returned = decode(key, value)?;
            if entry.time < returned.time - RETURNED_KEPT_MS {
                old.push(Key(KeyReader::new(key).i64()));
            }
            seen += 1;
            Ok(match seen < RETURNED_FORGOTTEN_AT_ONCE {
                true => Visit::Next,
                false => Visit::Stop,
            })
        },
    )?;
    for former in old {
        delete(txn, &by_key(former));
    }
    put(txn, &by_key(former), returned);
    Ok(())
}
