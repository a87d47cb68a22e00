//! Parts: immutable files with rows of all entities. Format: `docs/internals/formats/index.md`.

mod cache;
mod column;
mod dictionary;
mod grams;
mod layout;
mod numbers;
mod pages;
mod places;
mod reader;
mod tallies;
mod texts;
mod writer;

pub use cache::Cache;
pub use column::ColumnWriter;
pub use layout::{BLOCK_ROWS, ColumnLayout, TableLayout};
pub use numbers::{Numbers, Summary};
pub use reader::{Part, PartTable};
pub use tallies::Tallies;
pub use texts::TextBlock;
pub use writer::PartWriter;
