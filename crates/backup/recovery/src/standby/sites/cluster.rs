//! What the protocol between the sites needs of a running cluster. Errors are text for operators.

use futures::future::BoxFuture;
use skep_admin::Reply;
use skep_admin::standby_steps::{Report, Step};
use skep_backup::history::{History, Timeline};
use skep_protocol::{CutId, Fence};
use tokio::time::Instant;

/// The fence of a cluster that another site has replaced. It is never lifted.
pub const SUPERSEDED: Fence = Fence {
    revision: u32::MAX as u64,
    is_lifted: false,
};

/// A broker of a primary, and through it its cluster. Any future may be dropped.
pub trait Primary: Send + Sync + 'static {
    /// The key of the cluster's log, once it has one.
    fn log<'a>(&'a self, history: &'a History) -> BoxFuture<'a, Option<String>>;

    /// Whether this broker leads partition 1. It does no harm if two believe so.
    fn coordinates(&self) -> bool;

    /// A counter that changes with all work of this broker. While it stays the same, the store is
    /// read less often. `None` if there is none, or no coordinator that would pass a fence on.
    fn activity(&self) -> Option<u64> {
        None
    }

    /// Whether its settings show that the cluster has a standby.
    fn expects_standby(&self) -> bool {
        true
    }

    /// Whether the cluster is a copy, whose work is in no archive.
    fn is_isolated(&self) -> bool {
        false
    }

    /// The highest fence that this broker knows, from its partitions or from [`Primary::raise`].
    fn fence(&self) -> Fence;

    /// Raises the fence; a lower one changes nothing. This broker observes it at once and after a
    /// restart, and passes it on to all partitions in the background.
    fn raise(&self, fence: Fence);

    /// From this time on, the broker acknowledges nothing and hands out no job; `None` for never.
    fn set_lease(&self, until: Option<Instant>);

    /// A cut that all partitions have archived, if all work acknowledged so far precedes it.
    /// Writes nothing to the logs.
    fn idle_cut(&self) -> BoxFuture<'_, Option<CutId>>;

    /// Checks that the cluster can hand over (feature level, no restore in progress, a leader for
    /// each partition), and archives what it has, without a pause.
    fn prepare(&self) -> BoxFuture<'_, Result<(), String>>;

    /// Waits until every partition has applied this fence, then makes a cut after all their work,
    /// and waits until it is archived. Fails if one has a higher fence. Moves no leadership.
    fn drain(&self, fence: Fence) -> BoxFuture<'_, Result<CutId, String>>;

    /// Checks that the exporters of all partitions have exported all records.
    fn exported(&self) -> BoxFuture<'_, Result<(), String>>;

    /// Has this broker restart as a standby. `successor` has the branch point, and `handover` is
    /// the fence of the switchover that ended the log, if one did.
    fn demote(&self, successor: &Timeline, handover: Option<u64>, keeps_data: bool);
}

/// The other brokers of a standby site, and this one.
pub trait Peers: Send + Sync + 'static {
    /// Has a broker execute a step. Fails at once if the broker is not connected.
    fn step(&self, broker: u32, step: Step) -> BoxFuture<'_, Reply<Report>>;
}
