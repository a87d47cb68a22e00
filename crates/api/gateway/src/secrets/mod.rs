//! Secrets: models refer to them, and only the worker of a job gets their values.
//!
//! **Invariants**
//! - A value is read when a job is handed out or a client asks for it, and kept nowhere.
//! - It is in no command, no log and no message of an error.
//! - Reading never happens on a thread that serves others.

mod fill;
mod store;

pub use fill::fill;
pub use store::{NoSecret, SecretStore, SecretValue, is_referable};
