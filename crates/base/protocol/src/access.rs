//! What a caller may do. Every access decision, in gateways, engines and indexes, is made by
//! [`Rights`].

mod encoding;
mod job_scope;
mod permissions;
mod rights;

pub use job_scope::JobScope;
pub use permissions::{Permission, ResourceType, TaskProperty};
pub use rights::{Forbidden, Grants, IdSet, Rights, Task};
