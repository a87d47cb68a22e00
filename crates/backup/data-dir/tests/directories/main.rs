//! Tests of data directories.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod data_dir;
mod data_owner;
