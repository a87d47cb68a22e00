//! XML resources: parses bytes into a tree within limits, and reports problems with their places.
//!
//! It does not know BPMN or DMN, and rejects documents with a document type declaration.

mod encoding;
mod kind;
pub mod limits;
mod problems;
mod rejection;
mod tree;

pub use encoding::in_plain_utf8;
pub use kind::Kind;
pub use problems::{Problems, one_line, quote};
pub use rejection::{Problem, Reason, Rejection};
pub use tree::{Limit, XmlError, text, tree};
