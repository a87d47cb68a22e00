//! A standby cluster: a restore that keeps following the continuous backup, and can take over.
//!
//! **Invariant**: all I/O goes through the blob store, this crate's traits, the clock and
//! `tokio::time`, so that simulations run the real code.

pub mod follow;
pub mod sites;
