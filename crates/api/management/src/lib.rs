//! The management API: HTTP on port 9600, with Zeebe's paths. It is an adapter of the admin service
//! (`skep_admin`), and also carries that service's requests between nodes.
//!
//! **Invariants**
//! - A handler parses a request, calls one operation and formats its result.
//! - A standalone gateway runs the same handlers, with the admin service of a broker.
//! - If Zeebe's versions differ, each path answers as the version that introduced it
//!   (docs/reference/management-api.md).
//!
//! **Absent on purpose**: the logic of any operation.

mod admission;
mod audit;
mod backups;
mod changes;
mod clock;
mod cluster;
mod endpoints;
mod exporters;
mod exporting;
mod health;
mod in_place;
mod link;
mod loggers;
mod members;
mod node;
mod partitions;
mod permissions;
mod purge;
mod query;
mod remote;
mod responses;
mod routes;
mod scaling;
mod shapes;
mod standby;
pub mod views;

pub use axum::http::HeaderMap;
pub use endpoints::{Endpoint, Exposure};
pub use link::{Answered, Asked, Link};
pub use loggers::{Level, LoggerLevels, Loggers, NotSet};
pub use node::{Health, Node};
pub use permissions::{Callers, Checked, Coverage, Policy, Required};
pub use remote::remote_admin;
pub use routes::guard::{Protection, RestPort};
pub use routes::{Api, serve};
