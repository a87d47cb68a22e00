//! The interface between the client APIs and the cluster: gateways call it, and the router
//! implements it. Also the rules that both sides apply to commands.
//!
//! **Absent on purpose**: HTTP, gRPC and the network between nodes, so that neither side depends on
//! the other's.

pub mod batch_items;
mod brokers;
mod capacity;
pub mod dependents;
pub mod feature_gate;
mod limits;
mod queries;
pub mod rewind_items;
mod undelivered;

pub use brokers::{
    BrokerError, BrokerInfo, Brokers, Health, JobWaits, JobsAvailable, Leader, PartitionInfo, Role,
    Topology, Withdrawal,
};
pub use capacity::Capacity;
pub use queries::{Queries, QueryError};
pub use undelivered::Undelivered;

/// The version that the gateway reports to clients: that of the interface it implements. Some
/// clients compare it.
pub const GATEWAY_VERSION: &str = "8.10.0";
