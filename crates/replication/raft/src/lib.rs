//! The consensus of a partition: implements `skep_partition`'s trait with openraft, one group per
//! partition.
//!
//! Owns: what openraft needs (log storage on `skep-log`, state machine, network), the bytes of
//! entries (`docs/internals/formats/raft-entry.md`) and of what members ask each other
//! (`docs/internals/formats/raft-rpc.md`), when elections begin, when the log is compacted.
//!
//! Invariants:
//! - Every entry after the applied index given at open is delivered exactly once, in order.
//! - An entry is delivered only when it is committed, so durable on a majority, and durable on this
//!   node: the store is never ahead of the log.
//! - The log is compacted only up to the entry that the replica has reported as durable and that
//!   every reader has released; for members that lack entries, it is kept up to a limit.
//! - A member that catches up gives way to commands, unless they wait for it (`catch_up.rs`).
//! - The replica is notified whether a proposal was committed or refused, or whether the leadership
//!   was lost.
//! - openraft's types do not appear in the interface of this crate.
//! - On one thread with paused time, everything depends on a seed only (`runtime.rs`), so that the
//!   simulator can repeat a run.
//!
//! - A member that may have forgotten its promises neither votes nor becomes a candidate
//!   (`voting_rights.rs`).
//! - An entry that is known to be committed is never overwritten (`divergence.rs`).
//! - A new member is a learner until it has caught up (`reconfiguration.rs`).
//!
//! Deliberately absent: connections between nodes and the transfer of content ([`RaftPeers`]), and
//! the decision which nodes should be members.

mod backlog;
mod catch_up;
mod codec;
mod compaction;
#[cfg(test)]
mod conformance;
mod content;
mod damaged;
mod divergence;
mod force;
mod handle;
mod heartbeats;
mod incoming;
mod initialized;
mod inline;
mod leadership;
mod limits;
mod log_store;
mod memberships;
mod network;
mod node;
mod peers;
mod piggyback;
mod pipeline;
mod quorum_loss;
mod reader;
mod reconfiguration;
mod refusal;
mod roster;
mod rpc;
mod runtime;
mod startup;
mod state_machine;
mod stats;
mod step_down;
mod subscription;
mod survey;
#[cfg(feature = "testkit")]
pub mod testkit;
mod timing;
mod types;
mod voting_rights;
mod watch;

pub use content::{FetchedContent, Offer};
pub use handle::{MemberRole, RaftHandle, RaftMetrics, Rebalanced};
pub use initialized::InitializedMarker;
pub use leadership::LeaderSeen;
pub use node::{RaftError, RaftNode, RaftOptions};
pub use peers::{Alone, PeerError, RaftPeers};
pub use quorum_loss::{EntryId, Standing};
pub use reader::LogReader;
pub use reconfiguration::{Members, Reconfiguration, is_early_vote_planted};
pub use stats::{RaftStats, SentTo};
pub use subscription::{Retention, Subscribers, Subscription};
