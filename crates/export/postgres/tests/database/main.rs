//! The sink against a real PostgreSQL.

#![allow(clippy::unwrap_used)]

mod connections;
mod harness;
mod rows;
mod set_aside;
