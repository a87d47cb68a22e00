//! One replica of a partition: the leader's processor, the applier that every replica has, the
//! epoch fence, checkpoints.
//!
//! [`Replica`] is a state machine without threads or clocks: events go in, [`Effects`] come out.
//! [`thread`] runs it on a thread of its own; the simulator runs many on one thread. It reads a
//! clock only for [`ReplicaMetrics`] and, after [`Replica::go_by_clock`], to share processing time:
//! that changes the order of evaluations and the size of batches, never a result.
//!
//! **Invariants**
//! - A batch is applied if its epoch is the current one and its sequence the next; otherwise it is
//!   fenced and has no effect at all.
//! - An answer, a message or a notification leaves only after its batch was *applied* here.
//!   Committed is not enough.
//! - Every envelope carries the sender's applied checkpoint id; a receiver takes a higher
//!   checkpoint before it processes the envelope.
//! - The same holds for [cuts]: places where the logs of all partitions fit together.
//! - A checkpoint is the last record of its batch; the frozen view is the state right after that
//!   batch.
//! - While a snapshot is about to replace the store's state, nothing is written back: it would be
//!   older than the snapshot.
//! - Proposed but unapplied writes exist only in the overlay's pending layers, and are dropped when
//!   the leadership is lost.
//!
//! **Absent on purpose**: openraft, the storage engine, gRPC, HTTP, discovery of members.

pub mod admission;
mod apply;
mod backups;
mod bookkeeping;
mod boxed;
mod channels;
mod clock;
mod clock_pause;
pub mod consensus;
mod crash_marker;
mod cuts;
mod dry_run;
mod due_fronts;
mod effects;
mod empty_batch;
mod error;
mod evaluation;
mod event_queue;
mod feature_level;
mod fence;
mod growth;
mod inbox;
mod intake;
mod job_offers;
mod job_types;
mod job_waiters;
mod leader;
pub mod limits;
mod metrics;
mod open_incidents;
mod own_work;
mod precedence;
mod process;
mod processing_pause;
mod replace;
pub mod replay;
mod replica;
pub mod thread;
mod undelivered;
mod windows;

pub use admission::FlowControl;
pub use apply::into_layer;
pub use backups::FrozenBackup;
pub use bookkeeping::{BOOKKEEPING_PREFIXES, Bookkeeping, LocalPosition, next_after};
pub use boxed::BoxedReplica;
pub use clock::Reading;
pub use consensus::{Consensus, ConsensusEvent, Unproposed};
pub use crash_marker::{CrashMarker, CrashMarkerFile};
pub use dry_run::{DryRun, DryRunAnswer};
pub use effects::{Effects, EpochStart, Refusal, Role};
pub use error::ReplicaError;
pub use evaluation::failure_of;
pub use inbox::{Event, Inbox, Receiver, inbox};
pub use job_types::{JOB_TYPES, JobTypeNames};
pub use job_waiters::{JobWaiters, Parking};
pub use metrics::ReplicaMetrics;
pub use metrics::activity::{
    AGES, Activity, Aged, ELEMENT_TYPES, ElementAction, Happened, JobAction,
};
pub use replace::FrozenContent;
#[cfg(feature = "testkit")]
pub use replica::testkit;
pub use replica::{Inspection, Replica, ReplicaConfig};
pub use windows::Outbox;

/// Whether a simulator has planted the bug that requests are routed by an outdated layout.
pub fn is_stale_routing_planted() -> bool {
    cfg_select! {
        feature = "testkit" => testkit::STALE_ROUTING.get(),
        _ => false,
    }
}
