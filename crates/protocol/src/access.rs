//! What a caller may do. Every access decision, in gateways, engines and indexes, is made by
//! [`Rights`].

mod permissions;
mod rights;

pub use permissions::{Permission, ResourceType, TaskProperty};
pub use rights::{Forbidden, Grants, IdSet, Rights, Task};
