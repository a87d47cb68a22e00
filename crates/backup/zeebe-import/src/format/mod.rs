//! Zeebe's state format: versions, tables, keys and values.

pub(crate) mod fields;
pub(crate) mod json;
mod key;
mod row;
pub(crate) mod tables;
mod version;

pub(crate) use key::RowKey;
pub(crate) use row::{Record, Row};
pub use version::Version;
