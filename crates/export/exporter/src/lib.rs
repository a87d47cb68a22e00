//! The record stream: sends the records of a partition's log, as JSON, to exporters.
//!
//! Each exporter of a partition runs on a thread of its own. It reads committed entries from the
//! log, skips fenced batches, passes each record to an [`Exporter`], and regularly stores how far
//! the output is durable, in a [`Checkpoint`]. Whenever it opens its sink, [`decide`] says where it
//! continues.
//!
//! **Invariants**
//! - Every record of an applied batch is exported at least once, in order of position. After a
//!   crash, an exporter goes back to the last durable record and continues from there.
//! - A position is stored only after the output up to it is durable, and log entries are released
//!   only after the position is stored.
//! - The partition never waits for an exporter: a broken one delays the compaction of the log and
//!   nothing else.
//! - Memory is bounded by one read of the log or its archive and one buffer, however far an exporter is behind.
//!
//! **Absent on purpose**: the engine, Raft, log storage (reached through [`CommittedLog`]),
//! configuration.

mod checkpoint;
mod counts;
mod decision;
mod epochs;
mod error;
mod exporter;
mod feed;
pub mod file;
mod filter;
mod gaps;
pub mod handover;
pub mod hidden;
mod json;
pub mod limits;
mod lineage;
mod log;
pub mod migrations;
mod monitor;
mod position;
mod reconnect;
mod reduction;
mod replicas;
mod row_backlog;
mod sink;
mod status;
pub mod testkit;
pub mod thread;
mod worker;

pub use checkpoint::{
    Checkpoint, CheckpointStore, Publisher, ReplayProgress, StoredCheckpoint, Tenure,
};
pub use counts::Counted;
pub use decision::{
    Available, Content, Decider, Decision, History, Observed, Refusal, Resume, Timelines, decide,
};
pub use epochs::{Election, Epochs};
pub use error::ExportError;
pub use exporter::{Exported, Exporter, Mark};
pub use feed::{Feed, Orders, Phase, Replay};
pub use filter::{Filter, UnknownName};
pub use gaps::{Gap, ListedGap};
pub use lineage::{ArchiveReader, ArchivedBatch, Descent, Lineage, Relation};
pub use log::CommittedLog;
pub use monitor::{Monitor, Policy};
pub use position::{PositionFile, Progress};
pub use reconnect::with_reconnect;
pub use reduction::Reduction;
pub use replicas::{OtherReplica, OtherReplicas, Retained};
pub use row_backlog::RowBacklog;
pub use sink::{Claim, Owner, SinkKind, SinkPosition, SinkState};
pub use status::{Lag, Status};
pub use worker::{Source, Worker};
