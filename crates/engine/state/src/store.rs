//! The overlay's interface to the store on disk.

use std::sync::Arc;

use bytes::Bytes;

use crate::{Read, StateError};

/// Sorted writes for the store: each key once, in key order, with its value, or `None` to delete
/// it.
pub type StoreWrites<'a> = dyn Iterator<Item = (&'a [u8], Option<&'a [u8]>)> + 'a;

/// A replica's own metadata, such as the applied Raft log id: stored beside the state, never part
/// of it.
pub type LocalMeta = Bytes;

/// An immutable snapshot.
pub trait Snapshot: Read + Send + Sync {}

impl<T: Read + Send + Sync> Snapshot for T {}

/// The lowest layer of a partition's state.
pub trait Store: Read + Send + Sync {
    /// Writes everything and `meta` atomically, and returns when it is durable.
    fn write(&self, writes: &mut StoreWrites<'_>, meta: &LocalMeta) -> Result<(), StateError>;

    /// The metadata of the last write; `None` in a new store.
    fn meta(&self) -> Result<Option<LocalMeta>, StateError>;

    /// A snapshot of the current content. Its cost does not depend on the size of the content.
    fn snapshot(&self) -> Result<Arc<dyn Snapshot>, StateError>;
}
