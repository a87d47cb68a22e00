//! The key-value interface of a partition's state: reading, transactions, the layered overlay over
//! a store, table keys.
//!
//! A read looks for a key in this order: the command's own writes ([`Transaction`]), writes of
//! proposed but unapplied batches, the active layer of applied writes, frozen layers being written
//! to the store, the [`Store`].
//!
//! **Invariants**
//! - A write is in exactly one of: a pending batch, a layer, the store (or in the store and in a
//!   layer with the same write).
//! - [`Op::Insert`] is used only for keys that exist in no lower layer; a key inserted and deleted
//!   in one layer leaves no trace.
//! - A [`View`] never changes: it is the state after exactly one batch, whatever is written later.
//!
//! **Absent on purpose**: the storage engine, Raft, BPMN, threads, clocks.

mod error;
mod key;
mod key_bytes;
mod layer;
#[cfg(any(test, feature = "testkit"))]
mod memory;
mod merge;
mod overlay;
mod store;
mod transaction;

pub use error::StateError;
pub use key::{KeyReader, TableKey, prefix_end};
pub use key_bytes::KeyBytes;
pub use layer::{ENTRY_OVERHEAD, Layer, Op};
#[cfg(any(test, feature = "testkit"))]
pub use memory::MemoryStore;
pub use overlay::{Applied, FlushTicket, Overlay, View};
pub use store::{LocalMeta, Snapshot, Store, StoreWrites};
pub use transaction::{EVALUATION_BYTES_MAX, KEY_BYTES_MAX, LimitExceeded, Transaction, Txn};

use std::borrow::Cow;

use bytes::Bytes;

/// Whether a scan continues.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Visit {
    /// Continue with the next pair.
    Next,
    /// End the scan.
    Stop,
}

/// A range of keys that excludes its end.
#[derive(Debug, Clone, Copy)]
pub struct KeyRange<'a> {
    /// First key of the range.
    pub from: &'a [u8],
    /// First key after the range; `None` for no end.
    pub to: Option<&'a [u8]>,
}

impl<'a> KeyRange<'a> {
    /// All keys.
    pub const ALL: KeyRange<'static> = KeyRange {
        from: &[],
        to: None,
    };

    /// Whether `key` is before the end of the range.
    pub fn ends_after(&self, key: &[u8]) -> bool {
        self.to.is_none_or(|to| key < to)
    }
}

/// Called for every pair of a scan, in key order.
pub type Visitor<'a> = dyn FnMut(&[u8], &[u8]) -> Visit + 'a;

/// Ordered key-value pairs that can be read.
pub trait Read {
    /// The value of a key.
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StateError>;

    /// The value of a key, borrowed if possible: sharing a value for the first time allocates.
    fn peek(&self, key: &[u8]) -> Result<Option<Cow<'_, Bytes>>, StateError> {
        Ok(self.get(key)?.map(Cow::Owned))
    }

    /// Visits the pairs of a range in key order until the visitor stops.
    fn scan(&self, range: KeyRange<'_>, visit: &mut Visitor<'_>) -> Result<(), StateError>;
}
