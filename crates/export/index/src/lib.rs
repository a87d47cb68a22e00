//! The index of a partition: rows about everything that runs and has run there, made from its
//! records, and the answers to questions about them.

pub mod agreement;
mod bytes;
mod dead;
mod error;
pub mod export;
mod flush;
mod fold;
pub mod given;
mod index;
pub mod limits;
mod manifest;
mod memory;
mod merge;
mod part;
mod pending;
mod pinned;
mod progress;
mod retention;
mod rows;
mod search;
mod segments;
mod settings;
mod snapshot;
mod storage;
mod upkeep;
mod writer;

pub use error::IndexError;
pub use fold::Folder;
pub use index::{Index, Statistics};
pub use pending::{defer_damaged_segments, defer_segments};
pub use pinned::{
    PinnedFile, is_pinned_complete, link_segment, pin, pinned_files, pinned_mark, pinned_pending,
    seal_pinned, segment_files, verify_file,
};
pub use retention::{Needs, Shortfall, Usage};
pub use rows::{Row, Rows};
pub use settings::{Resources, Retention, RetentionRule, Settings, Sizes};
pub use storage::Storage;
pub use upkeep::Upkeep;
pub use writer::{IndexWriter, open};

#[cfg(test)]
mod tests;
