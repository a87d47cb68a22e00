//! The REST API: its server, its table of routes with their handlers, its description, the MCP
//! tools, and the console's sign-in. It shares its commands with gRPC, through `skep_gateway`.
//!
//! `/v2` has the API, and `/v1` the paths of Zeebe 8.5. A refused request is answered with a problem
//! document, whose `detail` is the text that a gRPC client gets for the same reason.

mod activation;
mod ad_hoc;
mod admin;
mod agents;
mod asked;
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
mod console;
mod decisions;
mod deployments;
mod documents;
mod dropped_work;
mod dry_runs;
mod elements;
mod expressions;
mod global_listeners;
mod identity;
mod incomplete;
mod instances;
mod job_pauses;
mod jobs;
mod joins;
mod live;
mod mcp;
mod messages;
mod modification;
mod multipart;
mod older;
mod openapi;
mod permission_check;
mod problem;
mod rebalance;
mod recovery;
mod resources;
mod restoration;
mod restoration_client;
mod restoration_inputs;
mod restoration_jobs;
mod retry_backoffs;
mod rewinds;
mod route;
mod routes;
mod search;
mod secrets;
mod server;
mod shape;
mod sign_in;
mod skipped_workers;
mod standard_fields;
mod standby;
mod strict;
mod timers;
mod unsent;
mod usage;
mod user_tasks;
mod verdict;
mod whole_cluster;

use asked::{kind as media_type, read as read_body};
use problem::Problem;
use server::{Answered, Served, admit, leave_inactive_site, refused, serve_route};

pub use clock::change_clock;
pub use permission_check::PermissionCheck;
pub use restoration_client::RestorationClient;
pub use routes::rest_rules;
pub use server::{rest_routes, serve_rest};
