//! Derives the cluster's feature level from the reports of its brokers, and decides when it may
//! rise (docs/internals/decisions/feature-level.md).
//!
//! **Invariant**: a level is first committed only if all brokers allow it, or if the cluster is new.
//! So a level that one partition has committed holds for the whole cluster.

use std::collections::BTreeMap;

use skep_protocol::node_message::{NodeStatus, ReplicaRole};
use skep_protocol::{FeatureLevel, FeatureStatus, NodeId};

/// Why a broker cannot be the peer of a node that knows of this committed level, if it cannot.
pub(crate) fn refusal(
    broker: NodeId,
    status: &NodeStatus,
    committed: Option<FeatureLevel>,
) -> Option<String> {
    let minimum = FeatureLevel::MINIMUM;
    // A broker of release 0.3.0 with another broker's directory allows no level, and runs nothing.
    let mut replicas = status.replicas.iter();
    let has_failed = replicas.len() > 0 && replicas.all(|it| it.role == ReplicaRole::Inactive);
    // Its own committed level says nothing: that is low until it has opened a replica.
    match status.features.filter(|it| it.supported >= minimum) {
        None => Some(format!(
            "broker {broker} runs a release before 0.3.0, from which there is no rolling upgrade. Stop all brokers and upgrade them together, or upgrade to 0.3.0 first"
        )),
        Some(FeatureStatus { allowed, .. }) if allowed < minimum && !has_failed => Some(format!(
            "broker {broker} holds feature level {allowed}, but this release needs level {minimum}. Set zeebe.broker.cluster.maxFeatureLevel={minimum} on all brokers of 0.3.0 and restart them, or stop all brokers and upgrade them together"
        )),
        Some(FeatureStatus { supported, .. }) => committed.filter(|it| *it > supported).map(|level| format!(
            "the cluster is at feature level {level}, but broker {broker} supports only level {supported}; upgrade that broker"
        )),
    }
}

/// The last report of each broker, including this one and those that have disconnected since.
#[derive(Default)]
pub(crate) struct Reports(pub BTreeMap<NodeId, FeatureStatus>);

impl Reports {
    /// The highest level that any partition is known to have committed. Peers raise their
    /// partitions to it, so it must not anticipate [`FeatureLevel::MINIMUM`].
    pub fn committed(&self) -> FeatureLevel {
        let all = self.0.values().map(|report| report.committed);
        all.fold(FeatureLevel::UNRECORDED, Ord::max)
    }

    /// The level to which the cluster may rise. `connected` counts the brokers whose
    /// report is current: one that is down may return with another release.
    pub fn allowed(&self, cluster_size: usize, connected: usize) -> FeatureLevel {
        let reports = || self.0.values();
        let is_new = 2 * self.0.len() > cluster_size && reports().all(|report| report.is_new);
        match reports().map(|report| report.allowed).min() {
            Some(allowed) if is_new || connected == cluster_size => allowed.max(self.committed()),
            _ => self.committed(),
        }
    }
}
