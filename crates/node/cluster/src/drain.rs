//! Drains the log archive before a broker stops, so that all acknowledged work can be restored
//! (docs/internals/continuous.md).
//!
//! Work can be restored once *every* partition has archived a cut after it, so the stopping broker
//! needs all leaders. It polls all brokers, itself included (`coordinator.rs`), and each one acts
//! on its own replicas (`participant.rs`).
//!
//! **Invariants**
//! - A partition that loses its quorum through the stop acknowledges nothing after the final cut
//!   (`gate.rs`). Other partitions keep working.
//! - Every request is idempotent, and every pause expires.

pub mod coordinator;
pub mod gate;
pub(crate) mod participant;
pub mod wire;
