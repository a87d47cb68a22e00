//! Text as users and clients send it: the encodings of files, the escapes of JSON, and query
//! strings. Every crate reads them here, so that all interfaces agree.

mod encoding;
mod query;
mod surrogates;

pub use encoding::{DecodeError, decode, decode_xml, refuse_surrogate_references};
pub use query::{Query, QueryError};
pub use surrogates::replace_unpaired_surrogates;
