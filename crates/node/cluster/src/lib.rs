//! A node's view of its cluster: topology, routing of requests, and the protocols between replicas
//! other than Raft (catch-up, roll call, agreement on backups).

pub mod access_checks;
mod announcements;
pub mod backups;
pub mod batch_operations;
pub mod catch_up;
pub mod drain;
pub mod exporters;
pub mod facts_gate;
mod feature_level;
pub mod fence;
pub mod identity_gate;
pub mod introduction;
pub mod job_delivery;
mod job_waits;
pub mod layout;
pub mod local_partitions;
pub mod membership;
pub mod metrics;
mod migrations;
pub mod monitor;
pub mod partition;
pub mod peers;
mod permit;
pub mod record;
mod remote_waits;
pub mod request_kind;
pub mod requests;
mod rights_cache;
pub mod role;
pub mod roll_call;
pub mod router;
pub mod scaling;
pub mod standby_reads;
pub mod topology;
pub mod vitals;
