//! The rest of a broker's cluster, as store ownership needs it.

use std::fmt::Debug;

use futures::future::BoxFuture;
use skep_admin::{Ownership, WriterStatus};

/// Follows the token in the answer of a restored broker.
pub(super) const RESTORED: &str = "+restored";

/// The other brokers of the cluster.
pub trait Peers: Debug + Send + Sync {
    /// For each one that answers, the key of its log, or its token if it has no key yet.
    fn store_keys(&self) -> BoxFuture<'_, Vec<String>>;

    /// For each one that answers, its status; `None` if its release has no writer sessions.
    fn writers(&self) -> BoxFuture<'_, Vec<Option<WriterStatus>>>;

    /// What is known without a request.
    fn view(&self) -> ClusterView;
}

/// A broker's view of its cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClusterView {
    /// The ids of the other brokers that are connected.
    pub connected: Vec<u32>,
    /// Whether the layout is certain, and has this broker.
    pub is_member: bool,
    /// Whether the broker leads a partition.
    pub leads: bool,
    /// Whether every partition has a leader.
    pub has_leaders: bool,
    /// The id of the timeline in the cluster record.
    pub timeline: Option<String>,
    /// The ownership state in the cluster record.
    pub ownership: Option<Ownership>,
}
