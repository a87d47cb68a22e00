//! Snapshots for other members: this crate's interface to the code that transfers them.
//!
//! Only little data goes through consensus: the last log id of the snapshot, and the ticket that
//! the member needs to fetch it.

use bytes::Bytes;
use futures::future::BoxFuture;
use skep_protocol::Index;

/// A snapshot that a member may fetch. The frozen state is kept until this is dropped.
pub struct Offer {
    /// Index of its last entry.
    pub index: Index,
    /// Term of that entry.
    pub term: u64,
    /// Identifies the snapshot in requests.
    pub ticket: Bytes,
    /// Keeps the frozen state.
    pub kept: Box<dyn Send + Sync>,
}

/// A fetched snapshot that is not installed yet. It is dropped if the installation fails, or right
/// after the replica was notified of it. Until then, nothing else may be written to the replica's
/// store.
pub trait FetchedContent: Send + 'static {
    /// Installs the snapshot durably, with the log id of its last entry. This takes only a moment.
    fn install(&mut self, index: Index, term: u64) -> BoxFuture<'_, Result<(), String>>;
}

/// The snapshot data that openraft passes through; `None` for a snapshot that only marks what is
/// durable.
pub type Fetched = Option<Box<dyn FetchedContent>>;
