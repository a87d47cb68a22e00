//! Reads a RocksDB directory, such as a snapshot of Zeebe, without RocksDB.
//!
//! A result is exact or an error: the reader verifies the checksum of every block and log record
//! that it uses, and refuses by name what it does not implement. It never writes, locks or creates
//! a file. The directory must not change while it is open.
//!
//! It reads table formats 2 to 6, uncompressed or with Snappy, LZ4 or Zstandard. Absent on purpose,
//! because Zeebe uses none of them: further column families, other comparators, range deletions,
//! merge operands, blob files, wide columns, compression dictionaries, prepared transactions, and
//! compressed or recycled write-ahead logs. Filters and hash indexes are skipped.
//!
//! Two states that RocksDB accepts are reported as damage: a table that the MANIFEST has never
//! listed, and an ingested table that `write_global_seqno` has changed in place.
//!
//! One loss is invisible in the format: a write-ahead log that is absent, or cut exactly between
//! two records, looks like an earlier state.

mod block;
mod compression;
mod database;
mod error;
mod input;
mod limits;
mod log;
mod manifest;
mod rows;
mod scan;
mod table;
#[cfg(feature = "testkit")]
pub mod testkit;
#[cfg(test)]
mod tests;
mod wal;

pub use database::Database;
pub use error::Error;
pub use scan::Scan;
