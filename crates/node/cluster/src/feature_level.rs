//! Derives the cluster's feature level from the reports of its brokers, and decides when it may
//! rise (docs/internals/decisions/feature-level.md).
//!
//! **Invariant**: a level is first committed only if all brokers allow it, or if the cluster is new.
//! So a level that one partition has committed holds for the whole cluster.

use std::collections::BTreeMap;

use skep_protocol::node_message::NodeStatus;
use skep_protocol::{FeatureLevel, FeatureStatus, NodeId};

/// The Zeebe version that brokers at [`FeatureLevel::V1`] report.
const INITIAL_VERSION: &str = "8.6.";

/// The levels of a broker. Releases that report none are told apart by their Zeebe version.
pub(crate) fn reported_in(status: &NodeStatus) -> FeatureStatus {
    let level = match status.version.starts_with(INITIAL_VERSION) {
        true => FeatureLevel::V1,
        false => FeatureLevel::V2,
    };
    status.features.unwrap_or(FeatureStatus {
        supported: level,
        allowed: level,
        committed: FeatureLevel::UNRECORDED,
        is_new: false,
    })
}

/// The last report of each broker, including this one and those that have disconnected since.
#[derive(Default)]
pub(crate) struct Reports(pub BTreeMap<NodeId, FeatureStatus>);

impl Reports {
    /// The highest level that any partition is known to have committed.
    pub fn committed(&self) -> FeatureLevel {
        let all = self.0.values().map(|report| report.committed);
        all.fold(FeatureLevel::UNRECORDED, Ord::max)
    }

    /// The level of the cluster. Until one is recorded, the oldest known broker limits it.
    pub fn current(&self) -> FeatureLevel {
        match self.committed() {
            FeatureLevel::UNRECORDED => {
                let all = self.0.values().map(|report| report.supported);
                all.fold(FeatureLevel::UNRECORDED, Ord::min)
            }
            committed => committed,
        }
    }

    /// The highest level that all known brokers support.
    pub fn supported(&self) -> FeatureLevel {
        let oldest = self.0.values().map(|report| report.supported).min();
        oldest.into_iter().fold(self.current(), Ord::max)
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
