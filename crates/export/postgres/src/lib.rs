//! Keeps a copy of the index's rows in PostgreSQL: `docs/guides/postgresql.md`.
//!
//! Owns the schema and its migrations, connections, and the database's retention.
//!
//! **Invariants**
//! - Rows and their checkpoint change in one transaction, and only from the expected checkpoint.
//! - Users' text is always a parameter, never part of a statement.
//! - A resynchronization destroys no row: it sets aside those that it removes or replaces.
//! - No value blocks the export.
//!
//! **Absent on purpose**: records, the choice of rows to send, and retries.

mod certificate;
mod connection;
mod error;
mod limits;
mod migrations;
mod partition;
mod retention;
mod set_aside;
mod sink;
mod storable;
mod tables;
mod tls;
mod upsert;
mod witness;

pub use sink::PostgresSink;
