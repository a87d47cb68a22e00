//! The gRPC interface for unmodified clients, and the commands that it shares with `skep_rest`.
//!
//! Owns the validation of requests, the choice of a partition, retries and timeouts of commands,
//! long polling for jobs, and the mapping of every outcome to a status. It reaches the brokers only
//! through `skep_dispatch::Brokers`, and what runs and has run only through `Queries`.
//!
//! **Invariants**
//! - A command is sent again only if it is idempotent or has certainly not been accepted;
//!   `BrokerError` tells.
//! - Jobs that a client asked for but did not take are returned at once, with unchanged retries.
//! - No status is ever UNKNOWN, no document in an answer is empty text, no message exceeds the
//!   configured size.
//! - Waiting polls end with [`serve`]. A request to a broker may outlive it until its timeout, so
//!   that its jobs can be returned.
//!
//! **Absent on purpose**: engine, state, Raft, files but those of users and secrets, reading the configuration, the network to the
//! brokers.

pub mod access;
mod call_stats;
pub mod commands;
pub mod config;
mod coverage;
pub mod documents;
pub mod failure;
mod grpc;
mod health;
mod identity;
mod identity_recovery;
pub mod incoming;
pub mod job_scopes;
mod job_streams;
pub mod limits;
mod migrations;
pub mod operations;
pub mod outcome;
pub mod pollers;
pub mod proto;
mod purge;
pub mod retry;
mod routing;
mod rpc;
pub mod secrets;
mod server;
mod skipped_workers;
pub mod stored_documents;
pub mod trace_context;

pub use access::{ProtectionGate, Rule, TenantLimits};
pub use call_stats::{CallStats, CallsSeen, RequestsSeen, RouteName};
pub use commands::clock::ClockChange;
pub use commands::global_listeners::configure as configure_global_listeners;
pub use commands::growth::scale_up;
pub use config::{GatewayConfig, LongPollingConfig, McpConfig};
pub use documents::{DocumentError, document};
pub use identity::DirectoryFeed;
pub use identity_recovery::IdentityRecovery;
pub use incoming::Client;
pub use migrations::{finish_document_import, import_documents};
pub use operations::Operations;
pub use pollers::Pollers;
pub use purge::{LastPurge, Purges};
pub use rpc::CALLS;
pub use secrets::SecretStore;
pub use server::serve;
