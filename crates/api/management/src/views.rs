//! The JSON of `/actuator/cluster` in Zeebe's format, made from the layout and its plans. The
//! command line reads the same types.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use skep_admin::exporters::{DesiredState, Directives};
use skep_admin::layout::{Layout, Routing};
use skep_admin::scaling::{ClusterState, Operation, Plan, Progress};
use skep_admin::{ClusterBroker, ClusterPartition};

const JOINING: &str = "JOINING";
const LEAVING: &str = "LEAVING";

/// The answer to `GET /actuator/cluster`.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ClusterView {
    /// 1 for a cluster that was never changed.
    pub version: u64,
    /// The id in the cluster record.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cluster_id: Option<String>,
    /// The members, and the brokers that the running change adds.
    pub brokers: Vec<BrokerView>,
    /// The other running brokers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub spare_brokers: Vec<u32>,
    /// The change that scripts compare their `changeId` with.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_change: Option<ChangeView>,
    /// The running change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pending_change: Option<ChangeView>,
    /// How requests are spread over the partitions.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub routing: Option<Value>,
}

/// A broker with its replicas.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct BrokerView {
    /// Its node id.
    pub id: u32,
    /// JOINING, ACTIVE or LEAVING.
    pub state: String,
    /// Its zone, if it names one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub zone: Option<String>,
    /// Its replicas.
    pub partitions: Vec<ReplicaView>,
}

/// A replica on a broker.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ReplicaView {
    /// Its partition, state and priority.
    #[serde(flatten)]
    pub partition: ClusterPartition,
    /// The states of the exporters, if one was ever changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub config: Option<Value>,
}

/// The answer to a request for a change of the layout.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PlanView {
    /// The id of the change.
    pub change_id: u64,
    /// The brokers before.
    pub current_topology: Vec<BrokerView>,
    /// The steps.
    pub planned_changes: Vec<StepView>,
    /// The brokers afterwards.
    pub expected_topology: Vec<BrokerView>,
    /// What new replicas must receive; `None` if the size of one is unknown.
    pub bytes_to_move: Option<u64>,
    /// What the change waits for, and what may be lost.
    pub warnings: Vec<String>,
}

/// A step of a change.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StepView {
    /// Zeebe's name for it, such as PARTITION_JOIN.
    pub operation: String,
    /// The broker that it is about.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub broker_id: Option<u32>,
    /// The partition that it is about.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub partition_id: Option<u32>,
    /// The replica's priority afterwards.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub priority: Option<u32>,
    /// The partition's voters afterwards.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub brokers: Vec<u32>,
    /// The number of partitions afterwards.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub partition_count: Option<u32>,
    /// What a joining replica must receive.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bytes: Option<u64>,
}

/// A change of the layout or of an exporter, or a purge.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ChangeView {
    /// Its id.
    pub id: u64,
    /// Whether it has ended, and how.
    pub status: ChangeStatus,
    /// The time of its start, if it is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub started_at: Option<String>,
    /// The time of its end, if it is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub completed_at: Option<String>,
    /// Only a running change of the layout has steps.
    #[serde(flatten)]
    pub steps: Option<StepsView>,
}

/// Whether a change has ended, and how.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum ChangeStatus {
    /// It is running.
    #[default]
    InProgress,
    /// All its steps were executed.
    Completed,
    /// Steps were left out.
    Cancelled,
}

/// How far a change of the layout has come.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StepsView {
    /// The finished steps.
    pub completed: Vec<StepView>,
    /// The others, beginning with the current one.
    pub pending: Vec<StepView>,
    /// The state of the current step.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub progress: Option<Progress>,
    /// Whether the change ends as soon as the layout allows.
    #[serde(default)]
    pub cancelling: bool,
}

impl From<&Operation> for StepView {
    fn from(operation: &Operation) -> StepView {
        use Operation as O;
        let step = |name: &str, broker: Option<&u32>, partition: Option<&u32>| StepView {
            operation: name.to_owned(),
            broker_id: broker.copied(),
            partition_id: partition.copied(),
            ..StepView::default()
        };
        let of_voters = |name, partition, brokers: &Vec<u32>| StepView {
            brokers: brokers.clone(),
            ..step(name, brokers.first(), Some(partition))
        };
        let of_growth = |name, count: &u32| StepView {
            partition_count: Some(*count),
            ..step(name, None, None)
        };
        match operation {
            O::BrokerAdd { broker } => step("BROKER_ADD", Some(broker), None),
            O::BrokerRemove { broker } => step("BROKER_REMOVE", Some(broker), None),
            O::BrokerForceRemove { broker } => step("BROKER_FORCE_REMOVE", Some(broker), None),
            O::PartitionJoin {
                partition,
                broker,
                priority,
                bytes,
            } => StepView {
                priority: Some(*priority),
                bytes: *bytes,
                ..step("PARTITION_JOIN", Some(broker), Some(partition))
            },
            O::PartitionLeave { partition, broker } => {
                step("PARTITION_LEAVE", Some(broker), Some(partition))
            }
            O::PartitionReconfigurePriority {
                partition,
                broker,
                priority,
            } => StepView {
                priority: Some(*priority),
                ..step(
                    "PARTITION_RECONFIGURE_PRIORITY",
                    Some(broker),
                    Some(partition),
                )
            },
            O::PartitionForceReconfigure { partition, brokers } => {
                of_voters("PARTITION_FORCE_RECONFIGURE", partition, brokers)
            }
            O::PartitionBootstrap { partition, brokers } => {
                of_voters("PARTITION_BOOTSTRAP", partition, brokers)
            }
            O::StartPartitionScaleUp { count } => of_growth("START_PARTITION_SCALE_UP", count),
            O::AwaitRedistribution { count } => of_growth("AWAIT_REDISTRIBUTION", count),
            O::UpdateRoutingState { count } => of_growth("UPDATE_ROUTING_STATE", count),
        }
    }
}

/// The brokers, with their zones and the state of the exporters in each partition.
pub(crate) fn topology(
    brokers: Vec<ClusterBroker>,
    zones: &BTreeMap<u32, String>,
    directives: &Directives,
) -> Vec<BrokerView> {
    let listed = directives
        .iter()
        .filter(|(_, one)| one.state != DesiredState::Deleted);
    let listed = Vec::from_iter(listed.map(|(id, one)| json!({"id": id, "state": one.state})));
    let config = (!listed.is_empty()).then(|| json!({"exporting": {"exporters": listed}}));
    let replica = |partition| ReplicaView {
        partition,
        config: config.clone(),
    };
    let view = |broker: ClusterBroker| BrokerView {
        id: broker.id,
        state: broker.state,
        zone: zones.get(&broker.id).cloned(),
        partitions: broker.partitions.into_iter().map(replica).collect(),
    };
    brokers.into_iter().map(view).collect()
}

/// A plan, with the zones and exporters of the cluster.
pub(crate) fn plan(plan: Plan, zones: &BTreeMap<u32, String>, directives: &Directives) -> PlanView {
    PlanView {
        change_id: plan.id,
        current_topology: topology(plan.current.describe(), zones, directives),
        planned_changes: plan.operations.iter().map(StepView::from).collect(),
        expected_topology: topology(plan.expected.describe(), zones, directives),
        bytes_to_move: plan.bytes_to_move(),
        warnings: plan.warnings,
    }
}

/// The cluster without its changes.
pub(crate) fn cluster(state: &ClusterState, directives: &Directives) -> ClusterView {
    let brokers = topology(brokers(state), &state.zones, directives);
    let is_spare = |id: &u32| brokers.iter().all(|broker| broker.id != *id);
    ClusterView {
        version: state.layout.version.saturating_add(1),
        cluster_id: state.cluster_id.clone(),
        spare_brokers: state
            .spare_brokers
            .iter()
            .copied()
            .filter(is_spare)
            .collect(),
        routing: Some(routing(state.layout.routing)),
        brokers,
        ..ClusterView::default()
    }
}

/// A broker is joining or leaving from the start of its change, a replica only during its step.
fn brokers(state: &ClusterState) -> Vec<ClusterBroker> {
    let remaining = state.pending.iter().flat_map(|change| {
        let count = match change.is_cancelled {
            true => usize::from(change.has_begun),
            false => usize::MAX,
        };
        change.operations.iter().skip(change.completed).take(count)
    });
    let (mut layout, mut states) = (state.layout.clone(), BTreeMap::new());
    for operation in remaining.clone() {
        match *operation {
            Operation::BrokerAdd { broker } => {
                layout.brokers.insert(broker);
                states.insert(broker, JOINING);
            }
            Operation::BrokerRemove { broker } | Operation::BrokerForceRemove { broker } => {
                states.insert(broker, LEAVING);
            }
            _ => {}
        }
    }
    let mut brokers = layout.describe();
    for broker in &mut brokers {
        if let Some(state) = states.get(&broker.id) {
            broker.state = (*state).to_owned();
        }
        mark_replicas(broker, &layout, remaining.clone().next());
    }
    brokers
}

fn mark_replicas(broker: &mut ClusterBroker, layout: &Layout, current: Option<&Operation>) {
    for replica in &mut broker.partitions {
        let (partition, broker) = (replica.id, broker.id);
        if partition > layout.partition_count() {
            replica.state = JOINING.to_owned();
        } else if current == Some(&Operation::PartitionLeave { partition, broker }) {
            replica.state = LEAVING.to_owned();
        }
    }
    if let Some(learner) = layout.learner.filter(|it| it.broker == broker.id) {
        let priority = match current {
            Some(Operation::PartitionJoin { priority, .. }) => *priority,
            _ => 0,
        };
        broker.partitions.push(ClusterPartition {
            id: learner.partition,
            state: JOINING.to_owned(),
            priority,
        });
        broker.partitions.sort_by_key(|replica| replica.id);
    }
}

fn routing(routing: Routing) -> Value {
    let (count, messages) = (routing.partition_count, routing.message_partitions);
    let active = routing.active_partitions;
    let requests = match active < count {
        true => json!({
            "strategy": "ActivePartitions",
            "basePartitionCount": active,
            "additionalActivePartitions": [],
            "inactivePartitions": Vec::from_iter(active + 1..=count),
        }),
        false => json!({"strategy": "AllPartitions", "partitionCount": count}),
    };
    json!({
        // Routing changes only when a partition is added, and when it becomes active.
        "version": 1 + count.saturating_sub(messages) + active.saturating_sub(messages),
        "requestHandling": requests,
        "messageCorrelation": {"strategy": "HashMod", "partitionCount": messages},
    })
}
