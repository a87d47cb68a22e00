//! The layout of the cluster and its changes, for reading. Changes are requested through the
//! management API.

use skep_admin::GetClusterState;
use skep_admin::layout::Layout;
use skep_admin::scaling::{self, Change, FinishedChange, Operation, Progress};
use skep_query::shown_instant;

use crate::admin::call;
use crate::asked::{Asked, Json};
use crate::problem::Problem;
use crate::shape::answers;

answers! {
    /// The layout of the cluster and its changes, as one broker knows them.
    ClusterState {
        /// The number of replicas that plans give each partition.
        replication_factor: u32,
        /// The members, and the running brokers that are none.
        brokers: Vec<LayoutBroker>,
        partitions: Vec<LayoutPartition>,
        pending_change: Option<PendingClusterChange>,
        last_change: Option<FinishedClusterChange>,
    }
    /// A broker in the layout.
    LayoutBroker {
        node_id: u32,
        zone: Option<String>,
        /// False for a spare broker: a new one, or a removed one.
        is_member: bool,
    }
    /// The placement and routing of a partition.
    LayoutPartition {
        partition_id: u32,
        /// The brokers of its voters, the preferred leader first.
        voters: Vec<u32>,
        /// The broker of the replica that is catching up.
        learner: Option<u32>,
        /// Whether it receives new instances.
        is_active: bool,
        takes_messages: bool,
    }
    /// A change in progress.
    PendingClusterChange {
        change_id: String,
        started_at: String,
        /// Whether it ends as soon as the layout allows.
        is_cancelled: bool,
        steps: Vec<ClusterChangeStep>,
        /// How many steps are finished. The next one is the current one.
        completed_steps: u64,
        /// What the current step does or waits for.
        detail: Option<String>,
        /// The size of the learner's state and index so far.
        received_bytes: Option<u64>,
    }
    /// One step of a change. Fields that its operation lacks are null or empty.
    ClusterChangeStep {
        /// Its name in `/actuator/cluster`, such as `PARTITION_JOIN`.
        operation: &'static str,
        partition_id: Option<u32>,
        /// The broker that it concerns, or all voters of a new or forced partition.
        brokers: Vec<u32>,
        priority: Option<u32>,
        /// The size of a joining replica when the plan was made, if it was known.
        bytes: Option<u64>,
        partition_count: Option<u32>,
    }
    /// A change that has ended.
    FinishedClusterChange {
        change_id: String,
        started_at: String,
        completed_at: String,
        /// Whether steps were left out.
        is_cancelled: bool,
    }
}

/// Gets the layout, the running change and the last one.
pub async fn get(asked: Asked, (): ()) -> Result<Json<ClusterState>, Problem> {
    let state = call(&asked, GetClusterState {}).await?;
    Ok(Json(ClusterState {
        replication_factor: state.layout.replication_factor,
        brokers: brokers(&state),
        partitions: partitions(&state.layout),
        pending_change: state.pending.map(|change| pending(change, state.progress)),
        last_change: state.finished.last().map(finished),
    }))
}

fn brokers(state: &scaling::ClusterState) -> Vec<LayoutBroker> {
    let members = &state.layout.brokers;
    let broker = |id: &u32| LayoutBroker {
        node_id: *id,
        zone: state.zones.get(id).cloned(),
        is_member: members.contains(id),
    };
    members.union(&state.spare_brokers).map(broker).collect()
}

fn partitions(layout: &Layout) -> Vec<LayoutPartition> {
    let all = layout.placement.iter().map(|(&id, voters)| {
        let learner = layout.learner.filter(|it| it.partition == id);
        LayoutPartition {
            partition_id: id,
            voters: voters.clone(),
            learner: learner.map(|it| it.broker),
            is_active: id <= layout.routing.active_partitions,
            takes_messages: id <= layout.routing.message_partitions,
        }
    });
    all.collect()
}

fn pending(change: Change, progress: Option<Progress>) -> PendingClusterChange {
    PendingClusterChange {
        change_id: change.id.to_string(),
        started_at: shown_instant(change.started_at_ms.cast_signed()),
        is_cancelled: change.is_cancelled,
        steps: change.operations.iter().map(step).collect(),
        completed_steps: change.completed as u64,
        received_bytes: progress.as_ref().and_then(|it| it.received_bytes),
        detail: progress.map(|it| it.detail),
    }
}

fn step(operation: &Operation) -> ClusterChangeStep {
    use Operation as O;
    let of = |operation, partition_id, brokers: &[u32]| ClusterChangeStep {
        operation,
        partition_id,
        brokers: brokers.to_vec(),
        priority: None,
        bytes: None,
        partition_count: None,
    };
    let of_count = |operation, count| ClusterChangeStep {
        partition_count: Some(count),
        ..of(operation, None, &[])
    };
    match *operation {
        O::BrokerAdd { broker } => of("BROKER_ADD", None, &[broker]),
        O::BrokerRemove { broker } => of("BROKER_REMOVE", None, &[broker]),
        O::BrokerForceRemove { broker } => of("BROKER_FORCE_REMOVE", None, &[broker]),
        O::PartitionJoin {
            partition,
            broker,
            priority,
            bytes,
        } => ClusterChangeStep {
            priority: Some(priority),
            bytes,
            ..of("PARTITION_JOIN", Some(partition), &[broker])
        },
        O::PartitionLeave { partition, broker } => {
            of("PARTITION_LEAVE", Some(partition), &[broker])
        }
        O::PartitionReconfigurePriority {
            partition,
            broker,
            priority,
        } => ClusterChangeStep {
            priority: Some(priority),
            ..of("PARTITION_RECONFIGURE_PRIORITY", Some(partition), &[broker])
        },
        O::PartitionForceReconfigure {
            partition,
            ref brokers,
        } => of("PARTITION_FORCE_RECONFIGURE", Some(partition), brokers),
        O::PartitionBootstrap {
            partition,
            ref brokers,
        } => of("PARTITION_BOOTSTRAP", Some(partition), brokers),
        O::StartPartitionScaleUp { count } => of_count("START_PARTITION_SCALE_UP", count),
        O::AwaitRedistribution { count } => of_count("AWAIT_REDISTRIBUTION", count),
        O::UpdateRoutingState { count } => of_count("UPDATE_ROUTING_STATE", count),
    }
}

fn finished(change: &FinishedChange) -> FinishedClusterChange {
    FinishedClusterChange {
        change_id: change.id.to_string(),
        started_at: shown_instant(change.started_at_ms.cast_signed()),
        completed_at: shown_instant(change.completed_at_ms.cast_signed()),
        is_cancelled: change.is_cancelled,
    }
}
