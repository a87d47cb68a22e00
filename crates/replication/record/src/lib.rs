//! Replicates the cluster record: `docs/internals/decisions/cluster-record.md`.
//!
//! **Invariants**
//! - The voters of one version choose the next, in one instance of Paxos. So a version may have
//!   any members.
//! - A voter is a node id with a directory id. A broker with another directory does not vote.
//! - Connected brokers converge on one version, even after volumes were rolled back.
//! - Without a change or a new connection, nothing is sent or written.
//!
//! **Absent on purpose**: files, sockets and the execution of changes; see [`Host`].

mod acceptor;
pub mod changes;
pub mod limits;
mod message;
mod register;
mod state;
pub mod switches;

pub use acceptor::Acceptor;
pub use message::{Request, Response};
pub use register::{ChangeError, Host, Register};
pub use skep_admin::record::*;
pub use state::{Durable, Identity};
