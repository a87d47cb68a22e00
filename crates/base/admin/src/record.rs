//! The content of the cluster record: `docs/internals/formats/cluster-record.md`.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::exporters::Directives;
pub use crate::layout::Routing;
use crate::layout::{Layout, Learner, is_zero};
use crate::scaling::{Change, FinishedChange};

/// One version of the facts that hold for a whole cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ClusterRecord {
    /// Random, and chosen with the first version.
    pub cluster_id: String,
    /// How often a version was forced without a quorum.
    pub epoch: u64,
    /// Rises by one with each change.
    pub version: u64,
    /// Random. It orders versions whose number was reused after volumes were rolled back.
    pub nonce: u32,
    /// The brokers, by node id.
    pub members: BTreeMap<u32, Member>,
    /// The version of the layout, which consists of the members and the next four fields.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub layout_version: u64,
    /// The number of replicas that plans give each partition.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub replication_factor: u32,
    /// The voters of each partition, the preferred leader first.
    pub placement: BTreeMap<u32, Vec<u32>>,
    /// The replica that is catching up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub learner: Option<Learner>,
    /// How requests are spread over the partitions.
    pub routing: Routing,
    /// The timeline in which the cluster's log began.
    pub timeline: Option<Timeline>,
    /// The feature level to which leaders raise their partitions.
    pub feature_level: u32,
    /// The partitions that have had a leader.
    pub led_partitions: BTreeSet<u32>,
    /// The settings of operators.
    pub switches: Switches,
    /// The change of the layout that is in progress.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change: Option<Change>,
    /// The most recent changes that have ended, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub finished_changes: Vec<FinishedChange>,
    /// The cluster's claim to its backup store, from feature level 5.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ownership: Option<crate::Ownership>,
}

impl ClusterRecord {
    /// The recorded layout.
    pub fn layout(&self) -> Layout {
        let replicas = self.placement.get(&1).map_or(1, Vec::len) as u32;
        let or = |value: u32, default: u32| if value == 0 { default } else { value };
        Layout {
            version: self.layout_version,
            brokers: self.members.keys().copied().collect(),
            replication_factor: or(self.replication_factor, replicas),
            placement: self.placement.clone(),
            learner: self.learner,
            routing: Routing {
                active_partitions: or(self.routing.active_partitions, self.routing.partition_count),
                ..self.routing
            },
        }
    }

    /// Replaces the layout. A new member has no directory yet.
    pub fn set_layout(&mut self, layout: Layout) {
        self.members.retain(|node, _| layout.brokers.contains(node));
        for node in layout.brokers {
            self.members.entry(node).or_default();
        }
        self.layout_version = layout.version;
        self.replication_factor = layout.replication_factor;
        (self.placement, self.learner) = (layout.placement, layout.learner);
        self.routing = layout.routing;
    }
    /// The members that vote on the next version, with their directory ids.
    pub fn voters(&self) -> impl Iterator<Item = (u32, &str)> {
        let members = self.members.iter();
        members.filter_map(|(node, member)| Some((*node, member.directory.as_deref()?)))
    }

    /// Whether a broker with this data directory votes on the next version.
    pub fn is_voter(&self, node: u32, directory: &str) -> bool {
        self.voters().any(|voter| voter == (node, directory))
    }
}

/// A broker of the cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// The id of its data directory; `None` until one is admitted.
    pub directory: Option<String>,
    /// The zone that it names.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub zone: Option<String>,
}

/// The name of a timeline.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Timeline {
    /// Its place in the history of the backup store.
    pub number: u32,
    /// Its random id, in hexadecimal.
    pub id: String,
}

/// Settings that operators change at run time.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Switches {
    /// Whether exporting is paused.
    pub exporting: ExportingSwitch,
    /// Whether processing is paused, from feature level 6.
    #[serde(skip_serializing_if = "Switch::is_unset")]
    pub processing: Switch<ProcessingPhase>,
    /// The directives for single exporters.
    pub exporters: Directives,
    /// How databases know a cluster that began as a single broker.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub origin: Option<ExportOrigin>,
}

/// The id under which a single broker exports. Of two values, the lesser is the earlier, and counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ExportOrigin {
    /// When it was recorded, in epoch milliseconds.
    pub since_ms: u64,
    /// The id.
    pub id: u64,
}

/// The latest pause or resumption. Of two values, the greater is the later.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Switch<Phase> {
    /// The last change that had a quorum.
    pub change_id: u64,
    /// The number of changes without a quorum since then.
    pub unconfirmed_changes: u64,
    /// The result.
    pub phase: Phase,
}

impl<Phase> Switch<Phase> {
    const fn is_unset(&self) -> bool {
        self.change_id == 0 && self.unconfirmed_changes == 0
    }
}

/// The switch of exporting.
pub type ExportingSwitch = Switch<ExportingPhase>;

/// Whether the leaders process commands and timers.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum ProcessingPhase {
    /// They do.
    #[default]
    Processing,
    /// They do not.
    Paused,
}

/// Whether records are exported.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum ExportingPhase {
    /// They are.
    #[default]
    Exporting,
    /// They are, and the log keeps them.
    SoftPaused,
    /// They are not.
    Paused,
}

/// A broker's copy of the record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RecordStatus {
    /// The broker.
    pub node_id: u32,
    /// Whether it reaches a majority of the voters.
    pub has_quorum: bool,
    /// The latest version that it knows.
    pub record: ClusterRecord,
    /// The switches in effect, if they include changes that are not recorded yet.
    pub pending_switches: Option<Switches>,
}
