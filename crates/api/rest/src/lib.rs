//! The REST API as a whole: its table of routes, its description, the MCP tools, and the handlers
//! for deployments and operators.
//!
//! **Absent on purpose**: the server, searches, and the commands of applications and workers. They
//! are in `skep_gateway::rest`, because the quick build does not optimise this crate.

mod ad_hoc;
mod agents;
mod backup_checks;
mod backup_history;
mod backups;
mod batch_dry_runs;
mod batches;
mod brokers;
mod clock;
mod cluster;
mod cluster_backups;
mod cluster_state;
mod cluster_variables;
mod conditionals;
mod expressions;
mod global_listeners;
mod identity;
mod joins;
mod mcp;
mod modification;
mod openapi;
mod permission_check;
mod rebalance;
mod recovery;
mod resources;
mod restoration;
mod restoration_client;
mod restoration_inputs;
mod restoration_jobs;
mod retry_backoffs;
mod routes;
mod secrets;
mod skipped_workers;
mod standby;
mod strict;
mod timers;
mod usage;
mod verdict;
mod whole_cluster;

use skep_gateway::RestApi;

pub use clock::change_clock;
pub use permission_check::PermissionCheck;
pub use restoration_client::RestorationClient;
pub use routes::rest_rules;

/// The API, for the gateway to serve.
pub fn api() -> RestApi {
    RestApi {
        routes: routes::table(),
        other_paths: mcp::routes,
    }
}
