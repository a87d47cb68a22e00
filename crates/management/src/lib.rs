//! The management API: HTTP on port 9600, with Zeebe's paths.
//!
//! **Invariants**
//! - Status, list and deletion of backups need no leader: they use the backup store, and what the
//!   replicas of this node know.
//! - A backup id that is not higher than the latest is always refused with 409 and the latest id;
//!   an id that is not a positive integer, with 400.
//! - A standalone gateway has no store and no replicas, so a broker answers requests about them.
//! - If Zeebe's versions differ, each path answers as the version that introduced it
//!   (docs/reference/management-api.md).
//!
//! **Absent on purpose**: engine, Raft, the creation of checkpoints.

mod backups;
mod checkpoints;
mod clients;
mod clock;
mod cluster;
mod endpoints;
mod exporting;
mod health;
mod in_place;
mod loggers;
mod node;
mod relay;
mod reset;
mod routes;
mod shapes;
mod status;
mod take;

pub use checkpoints::Checkpoints;
pub use clients::{ForClients, refused};
pub use endpoints::{Endpoint, Exposure};
pub use loggers::{Level, LoggerLevels, Loggers, NotSet};
pub use node::{
    BackupSchedule, BrokerReport, CheckpointAnswer, ClockChange, ClusterBroker, ClusterPartition,
    ExportingChange, Health, KnownBackup, LatestCheckpoint, Node, PartitionReport, ReplicaReport,
    RequestError,
};
pub use relay::{Answered, Asked, GatewayNode};
pub use routes::{Api, serve};
pub use status::{all as all_backups, merge};
pub use take::{HOW_TO_LOWER_IDS, TakeError, take};
