//! The log store of a node: one sequence of segment files, shared by the consensus groups of all
//! its partitions, so that one sync serves them all.
//!
//! Owns: segment files, their format (`docs/internals/formats/log.md`), group commit, recovery,
//! compaction.
//!
//! Invariants:
//! - A callback reports success only after the sync that made its frames durable.
//! - Operations of a group become durable in the order in which they were requested.
//! - After a crash, a group contains exactly a prefix of its requested operations, including at
//!   least all acknowledged ones; nothing is invented.
//! - Synced data that is missing later, because a file was truncated, zeroed, replaced by an older
//!   copy or removed, is damage and never the end of the log.
//! - A failed sync is never trusted, and neither is a later successful one: the store refuses all
//!   operations until it is reopened, and unsynced data is then written again before it counts.
//! - If the disk is full, the store waits, even if only a sync reports it: the batch is then
//!   written again. Meanwhile nothing is acknowledged and nothing is lost, and [`LogStore::status`]
//!   reports it, so that callers stop sending more.
//!
//! Deliberately absent: the meaning of entries, terms and votes (they are in a group's metadata),
//! replication, compression, async.

mod error;
mod files;
mod frame;
mod front;
mod group;
mod keeper;
mod ledger;
pub mod limits;
mod marks;
mod options;
mod recovery;
mod segments;
mod store;
#[cfg(feature = "testkit")]
pub mod testkit;
mod writer;

pub use error::{Damage, LogError};
pub use files::{File, FileSystem, RealFiles};
pub use group::{GroupLog, Remembered};
pub use options::{Drive, LogOptions};
pub use recovery::{RecoveryReport, TornTail};
pub use store::{LogStats, LogStatus, LogStore, OnDurable, Pin};

/// A consensus group in the store; the same as the number of its partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct GroupId(pub u32);

impl std::fmt::Display for GroupId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}", self.0)
    }
}
