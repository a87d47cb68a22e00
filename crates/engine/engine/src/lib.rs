//! The BPMN engine: evaluates one command in a transaction, and returns the outcome.
//!
//! **Invariants**
//! - The engine is pure: time, randomness and positions are passed in with [`Context`]. The same
//!   command on the same state always has the same outcome, so a simulator can evaluate it again
//!   and compare.
//! - The follow-up commands of a command run in the same transaction, in order, until none is left
//!   or [`limits::FOLLOW_UPS_MAX`] is reached. The others are stored in the state as continuations
//!   ([`Outcome::continuations`]).
//! - Commands for other partitions are numbered per target, and stay in the state until they are
//!   acknowledged. Received ones are processed once and in order (see [`behaviours::channel`]).
//! - An error returned by the engine means that the disk has failed. Invalid commands lead to
//!   rejections in the outcome.
//! - There is no recursion over structures that users can nest.
//!
//! **Absent on purpose**: async, threads, files, network, clocks, Raft, the store, gRPC.

mod access;
pub mod backlog;
mod banned;
mod behaviours;
mod census;
mod compiled;
mod context;
mod definitions;
mod due;
pub mod due_timers;
mod elements;
mod engine;
mod hierarchy;
pub mod import;
mod instances;
mod inventory;
mod json;
pub mod limits;
mod outcome;
pub mod owners;
mod parsed_variables;
pub mod past;
mod processing;
mod processors;
mod remembered;
mod result;
mod subject;
pub mod tables;
mod traces;

pub use behaviours::channel::{outbox, outbox_command, targets_with_undelivered, undelivered};
pub use behaviours::channel_resync::{channel_disagrees, channel_state};
pub use census::running_instances;
pub use context::{Context, EngineConfig, Rules};
pub use due::Due;
pub use engine::{Before, BeforeEnd, Engine, Failed, Failure, Input, Replayer, Tried};
pub use inventory::Inventory;
pub use outcome::{JobGroup, Outcome, Send};
pub use skep_bpmn::timer::TimeZone;
pub use skep_feel::limit_pattern_cache;
pub use subject::{Subject, Watch};
pub use tables::channels::{ChannelLoss, channel_loss};

#[cfg(test)]
mod tests;
