//! A standby broker: runs the follower, and serves its state to the gateways and to operators.
//!
//! **Invariants**
//! - Only promotion and switchover get a writable backup store.
//! - No client reads anything while this broker is known to check less than the primary.
//!
//! **Absent on purpose**: Raft, the log, exporters and the backup scheduler.

mod admin;
mod checks;
mod metrics;
mod node;
mod startup;

pub use self::checks::{StandbyError, check_primary};
pub use self::node::Standby;
