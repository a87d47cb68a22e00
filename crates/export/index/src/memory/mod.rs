//! The newest rows, in memory.
//!
//! Everything is in pieces behind an [`std::sync::Arc`], which are copied when they are changed
//! while a search still reads them: so a search has a view of one moment, and nobody waits.

mod keys;
mod table;
mod texts;

pub use table::{Table, View};
pub use texts::{TextWriter, Texts};

/// The number that stands for no value.
pub const NULL: i64 = i64::MIN;
