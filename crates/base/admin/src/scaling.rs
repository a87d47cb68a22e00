//! Changes of a running cluster: what operators ask for, the plan, and its progress.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::layout::Layout;

/// What an operator wants.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum Goal {
    /// Other brokers or numbers. The replicas are spread evenly, with as few moves as possible.
    Resize {
        /// The brokers afterwards.
        brokers: Brokers,
        /// The number of partitions; `None` keeps it.
        partitions: Option<u32>,
        /// The number of replicas of each partition; `None` keeps it.
        replication_factor: Option<u32>,
    },
    /// One more member, without replicas.
    AddBroker(u32),
    /// Removes a member that has no replica.
    RemoveBroker(u32),
    /// One more replica.
    JoinPartition {
        /// Its broker.
        broker: u32,
        /// Its partition.
        partition: u32,
        /// The replica with the highest priority is the preferred leader.
        priority: u32,
    },
    /// Removes one replica.
    LeavePartition {
        /// Its broker.
        broker: u32,
        /// Its partition.
        partition: u32,
    },
}

/// The brokers after a change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Brokers {
    /// The present ones, with these differences.
    Edit {
        /// Brokers that join.
        add: BTreeSet<u32>,
        /// Brokers that leave.
        remove: BTreeSet<u32>,
    },
    /// So many: the highest ids leave, or the lowest unused ones join.
    Count(u32),
    /// Exactly these.
    Exactly(BTreeSet<u32>),
}

/// One step of a change. Each can be repeated.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum Operation {
    /// A broker becomes a member.
    BrokerAdd {
        /// The broker.
        broker: u32,
    },
    /// A broker without replicas ceases to be a member.
    BrokerRemove {
        /// The broker.
        broker: u32,
    },
    /// The same, without a quorum.
    BrokerForceRemove {
        /// The broker.
        broker: u32,
    },
    /// A replica catches up as a learner, and becomes a voter.
    PartitionJoin {
        /// Its partition.
        partition: u32,
        /// Its broker.
        broker: u32,
        /// Its priority among the voters.
        priority: u32,
        /// The size of the partition's state and index when the plan was made, if it was known.
        bytes: Option<u64>,
    },
    /// A replica is removed, and its data deleted.
    PartitionLeave {
        /// Its partition.
        partition: u32,
        /// Its broker.
        broker: u32,
    },
    /// A voter gets another place in the order of preference.
    PartitionReconfigurePriority {
        /// Its partition.
        partition: u32,
        /// Its broker.
        broker: u32,
        /// Its new priority.
        priority: u32,
    },
    /// A partition continues with the remaining voters, even if they are no quorum.
    PartitionForceReconfigure {
        /// The partition.
        partition: u32,
        /// The remaining voters, the preferred leader first.
        brokers: Vec<u32>,
    },
    /// A new partition starts empty.
    PartitionBootstrap {
        /// The partition.
        partition: u32,
        /// Its voters, the preferred leader first.
        brokers: Vec<u32>,
    },
    /// Partition 1 starts to copy definitions and identity to the new partitions.
    StartPartitionScaleUp {
        /// The number of partitions.
        count: u32,
    },
    /// Waits until the new partitions have them.
    AwaitRedistribution {
        /// The number of partitions.
        count: u32,
    },
    /// Gateways start to create instances on the new partitions.
    UpdateRoutingState {
        /// The number of partitions.
        count: u32,
    },
}

/// A change in progress.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Change {
    /// The time of its start in epoch milliseconds, or more if an earlier change has that id.
    pub id: u64,
    /// The time of its start, in epoch milliseconds.
    pub started_at_ms: u64,
    /// All its steps.
    pub operations: Vec<Operation>,
    /// How many of them are finished.
    pub completed: usize,
    /// Whether the next one has begun, so that a cancellation must finish or undo it.
    pub has_begun: bool,
    /// Whether it ends as soon as the layout allows.
    pub is_cancelled: bool,
    /// The replication factor afterwards.
    pub replication_factor: u32,
}

impl Change {
    /// The step that is being executed.
    pub fn current(&self) -> Option<&Operation> {
        self.operations.get(self.completed)
    }
}

/// A change that has ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct FinishedChange {
    /// Its id.
    pub id: u64,
    /// Whether steps were left out.
    pub is_cancelled: bool,
    /// The time of its start, in epoch milliseconds.
    pub started_at_ms: u64,
    /// The time of its end.
    pub completed_at_ms: u64,
}

/// The answer to a request for a change, or to its dry run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Plan {
    /// The id of the change. Without operations, it is complete at once.
    pub id: u64,
    /// The layout before.
    pub current: Layout,
    /// The layout afterwards.
    pub expected: Layout,
    /// The steps.
    pub operations: Vec<Operation>,
    /// What the change waits for, and what may be lost.
    pub warnings: Vec<String>,
}

impl Plan {
    /// The bytes that new replicas must receive; `None` if the size of one is unknown.
    pub fn bytes_to_move(&self) -> Option<u64> {
        let sizes = self.operations.iter().map(|operation| match operation {
            Operation::PartitionJoin { bytes, .. } => *bytes,
            _ => Some(0),
        });
        sizes.sum()
    }
}

/// The layout and its changes, as one broker knows them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ClusterState {
    /// The id in the cluster record; `None` without a record.
    pub cluster_id: Option<String>,
    /// The layout.
    pub layout: Layout,
    /// The zones of the brokers that name one.
    pub zones: BTreeMap<u32, String>,
    /// The running brokers that are no members: new ones, and removed ones.
    pub spare_brokers: BTreeSet<u32>,
    /// The change in progress.
    pub pending: Option<Change>,
    /// The state of its current step.
    pub progress: Option<Progress>,
    /// The most recent changes that have ended, oldest first.
    pub finished: Vec<FinishedChange>,
}

/// The state of the current step of a change.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Progress {
    /// What it does or waits for, as a sentence.
    pub detail: String,
    /// The size of a learner's state and index so far.
    pub received_bytes: Option<u64>,
}
