//! The on-disk store below a partition's overlay: a log-structured merge tree that receives sorted
//! runs.
//!
//! Owns: a partition's store directory and its format (`docs/internals/formats/store.md`), durable
//! and atomic writes, snapshots, compaction, detection of damage, loading a complete store, and the
//! threads that write and compact.
//!
//! The engine is the `lsm-tree` crate without a log and without memtables. Every write-back creates
//! one sorted run, syncs it, and then adds it to the tree by atomically replacing one small file.
//! `docs/internals/decisions/lsm-tree.md` explains the choice of the engine.
//!
//! **Invariants**
//! - [`PartitionStore`] contains exactly the writes that have returned, and possibly the one in
//!   progress when the node stopped.
//! - The metadata of a write is a pair of the same run, so it always matches the content.
//! - A checksum covers every byte on disk, and is checked before the byte is used. After a store
//!   has found damage, it refuses all operations; other partitions are not affected.
//! - Each table file is the one that was written, and not just an intact one.
//! - Reads never wait for a write or a compaction.
//! - A write that fails because of the disk leaves the store unchanged, and takes no space.
//!
//! **Absent on purpose**: the meaning of keys and values, Raft, async, repair (a damaged store is
//! restored from a backup).

mod archive;
mod blocks;
mod bulk;
mod check;
mod directory;
mod ends;
mod engine;
mod error;
mod gaps;
mod manifest;
mod marker;
mod merges;
mod options;
mod parts;
mod pauses;
mod prints;
mod recent;
mod replacement;
mod run;
mod snapshot;
mod store;
mod version;
mod write_back;

pub use bulk::BulkLoad;
pub use error::StoreError;
pub use options::{SharedCache, StoreOptions};
pub use replacement::Replacement;
pub use store::PartitionStore;
pub use version::StoreStats;
pub use write_back::{Closed, Compact, Done, WriteBack};
