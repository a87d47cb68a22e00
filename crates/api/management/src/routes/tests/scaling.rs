//! Requests that change the layout, and the state of a cluster meanwhile.

use skep_admin::layout::{Layout, Learner};
use skep_admin::scaling::{Brokers, Change, Goal, Operation, Plan, Progress};
use skep_admin::{CancelClusterChange, ChangeCluster};

use super::*;

const CLUSTER: &str = "/actuator/cluster";

/// Replaces broker 1 with broker 2.
fn operations() -> Vec<Operation> {
    let partition = 1;
    vec![
        Operation::BrokerAdd { broker: 2 },
        Operation::PartitionJoin {
            partition,
            broker: 2,
            priority: 1,
            bytes: Some(700),
        },
        Operation::PartitionLeave {
            partition,
            broker: 1,
        },
        Operation::BrokerRemove { broker: 1 },
    ]
}

/// The scripted answer to every request for a change.
pub fn plan(current: Layout) -> Plan {
    let expected = Layout {
        brokers: [0, 2].into(),
        placement: [(1, vec![0, 2])].into(),
        ..current.clone()
    };
    Plan {
        id: 1000,
        current,
        expected,
        operations: operations(),
        warnings: vec!["broker 2 is not running".to_owned()],
    }
}

pub fn unchanged() -> ClusterState {
    ClusterState {
        cluster_id: Some("c1".to_owned()),
        layout: Layout::round_robin(1, 2, 2),
        zones: [(2, "b".to_owned())].into(),
        ..ClusterState::default()
    }
}

/// The state during the change 1000, after so many of its steps.
pub fn changing(completed: usize) -> ClusterState {
    let mut state = unchanged();
    state.spare_brokers = [2, 5].into();
    state.layout.version = completed as u64;
    state.layout.brokers.extend((completed > 0).then_some(2));
    match completed {
        0 => {}
        1 => {
            state.layout.learner = Some(Learner {
                partition: 1,
                broker: 2,
            })
        }
        _ => state.layout.placement = [(1, vec![0, 1, 2])].into(),
    }
    state.pending = Some(Change {
        id: 1000,
        started_at_ms: 1000,
        operations: operations(),
        completed,
        has_begun: true,
        is_cancelled: false,
        replication_factor: 2,
    });
    state
}

pub fn with(state: ClusterState) -> Arc<Fake> {
    Arc::new(Fake {
        cluster: state,
        ..Fake::default()
    })
}

/// Sends a request such as `POST /brokers [0]`, whose path is below `/actuator/cluster`.
async fn send(fake: &Arc<Fake>, request: &str) -> (u16, Value) {
    let mut parts = request.splitn(3, ' ');
    let mut part = || parts.next().unwrap_or_default();
    let (method, path, body) = (part(), part(), part());
    call(fake, method, &format!("{CLUSTER}{path}"), body).await
}

async fn state_of(state: ClusterState) -> Value {
    send(&with(state), "GET").await.1
}

fn replica(state: &str, priority: u32) -> Value {
    json!([{"id": 1, "state": state, "priority": priority}])
}

#[tokio::test]
async fn a_cluster_that_never_changed_has_version_1() {
    let expected = json!({
        "version": 1,
        "clusterId": "c1",
        "brokers": [
            {"id": 0, "state": "ACTIVE", "partitions": replica("ACTIVE", 2)},
            {"id": 1, "state": "ACTIVE", "partitions": replica("ACTIVE", 1)},
        ],
        "routing": {
            "version": 1,
            "requestHandling": {"strategy": "AllPartitions", "partitionCount": 1},
            "messageCorrelation": {"strategy": "HashMod", "partitionCount": 1},
        },
    });
    assert_eq!(state_of(unchanged()).await, expected);
}

#[tokio::test]
async fn the_state_shows_what_joins_and_leaves() {
    let first = state_of(changing(0)).await;
    let joining = json!({"id": 2, "state": "JOINING", "zone": "b", "partitions": []});
    assert_eq!(first["brokers"][2], joining);
    assert_eq!(first["brokers"][1]["state"], "LEAVING");
    assert_eq!(first["spareBrokers"], json!([5]));

    let mut state = changing(1);
    state.progress = Some(Progress {
        detail: "catching up".to_owned(),
        received_bytes: Some(70),
    });
    let second = state_of(state).await;
    assert_eq!(second["version"], 2);
    assert_eq!(second["brokers"][2]["state"], "ACTIVE");
    assert_eq!(second["brokers"][2]["partitions"], replica("JOINING", 1));
    assert_eq!(second["brokers"][1]["partitions"], replica("ACTIVE", 1));
    let change = &second["pendingChange"];
    assert_eq!(change["status"], "IN_PROGRESS");
    assert_eq!(
        change["completed"],
        json!([{"operation": "BROKER_ADD", "brokerId": 2}])
    );
    assert_eq!(change["pending"][0]["operation"], "PARTITION_JOIN");
    assert_eq!(
        change["progress"],
        json!({"detail": "catching up", "receivedBytes": 70})
    );

    let third = state_of(changing(2)).await;
    assert_eq!(third["brokers"][1]["partitions"], replica("LEAVING", 2));
}

#[tokio::test]
async fn routing_shows_partitions_that_are_not_active_yet() {
    let mut state = unchanged();
    state.layout.placement.extend([(2, vec![1]), (3, vec![0])]);
    state.layout.routing.partition_count = 2;
    let growing = state_of(state.clone()).await;
    assert_eq!(growing["brokers"][0]["partitions"][1]["state"], "JOINING");
    let requests = json!({
        "strategy": "ActivePartitions", "basePartitionCount": 1,
        "additionalActivePartitions": [], "inactivePartitions": [2],
    });
    assert_eq!(growing["routing"]["requestHandling"], requests);
    state.layout.routing.active_partitions = 2;
    let routing = json!({
        "version": 3,
        "requestHandling": {"strategy": "AllPartitions", "partitionCount": 2},
        "messageCorrelation": {"strategy": "HashMod", "partitionCount": 1},
    });
    assert_eq!(state_of(state).await["routing"], routing);
}

#[tokio::test]
async fn a_change_is_answered_with_its_plan() {
    let fake = with(unchanged());
    let expected = json!({
        "changeId": 1000,
        "currentTopology": state_of(unchanged()).await["brokers"],
        "plannedChanges": [
            {"operation": "BROKER_ADD", "brokerId": 2},
            {"operation": "PARTITION_JOIN", "brokerId": 2, "partitionId": 1, "priority": 1, "bytes": 700},
            {"operation": "PARTITION_LEAVE", "brokerId": 1, "partitionId": 1},
            {"operation": "BROKER_REMOVE", "brokerId": 1},
        ],
        "expectedTopology": [
            {"id": 0, "state": "ACTIVE", "partitions": replica("ACTIVE", 2)},
            {"id": 2, "state": "ACTIVE", "zone": "b", "partitions": replica("ACTIVE", 1)},
        ],
        "bytesToMove": 700,
        "warnings": ["broker 2 is not running"],
    });
    assert_eq!(send(&fake, "POST /brokers [0, 2]").await, (202, expected));
}

#[tokio::test]
async fn each_route_asks_for_its_goal() {
    let resize = |brokers, partitions, replication_factor| Goal::Resize {
        brokers,
        partitions,
        replication_factor,
    };
    let edit = |add: &[u32], remove: &[u32]| Brokers::Edit {
        add: add.iter().copied().collect(),
        remove: remove.iter().copied().collect(),
    };
    let both = || Brokers::Exactly([0, 2].into());
    let (broker, partition) = (2, 1);
    let join = |priority| Goal::JoinPartition {
        broker,
        partition,
        priority,
    };
    for (request, goal) in [
        ("PATCH ? {}", resize(edit(&[], &[]), None, None)),
        (
            r#"PATCH ?dry-run=true {"brokers":{"add":[2,"3"],"remove":[1]},"partitions":null}"#,
            resize(edit(&[2, 3], &[1]), None, None),
        ),
        (
            r#"PATCH ?force=false {"brokers":{"count":5,"add":[]},"partitions":{"count":6,"replicationFactor":3}}"#,
            resize(Brokers::Count(5), Some(6), Some(3)),
        ),
        (
            r#"PATCH ?force=true {"brokers":{"remove":[1]}}"#,
            resize(edit(&[], &[1]), None, None),
        ),
        (
            r#"POST /brokers?replicationFactor=2 ["0","2"]"#,
            resize(both(), None, Some(2)),
        ),
        (
            "POST /brokers?force=true&dryRun=true [0,2]",
            resize(both(), None, None),
        ),
        ("POST /brokers/2?dryRun=false", Goal::AddBroker(2)),
        ("DELETE /brokers/2?dryRun=true", Goal::RemoveBroker(2)),
        (r#"POST /brokers/2/partitions/1 {"priority":3}"#, join(3)),
        ("POST /brokers/2/partitions/1", join(1)),
        (
            "DELETE /brokers/2/partitions/1",
            Goal::LeavePartition { broker, partition },
        ),
    ] {
        let fake = with(unchanged());
        assert_eq!(send(&fake, request).await.0, 202, "{request}");
        let expected = ChangeCluster {
            goal,
            dry_run: request.contains("un=true"),
            force: request.contains("force=true"),
        };
        assert_eq!(
            *fake.changes.lock().unwrap(),
            [expected.into()],
            "{request}"
        );
    }
}

const INVALID: &str = r#"PATCH ?dryrun=true {}
PATCH ?dryRun {}
PATCH ?dryRun=yes {}
PATCH ?dryRun=true&dry-run=false {}
PATCH ?force=false&force=true {"brokers":{"remove":[1]}}
PATCH ?replicationFactor=2 {}
PATCH ?force=true {}
PATCH ?force=true {"brokers":{"count":1}}
PATCH ?force=true {"brokers":{"add":[2],"remove":[1]}}
PATCH ?force=true {"brokers":{"remove":[1]},"partitions":{"count":2}}
PATCH ?
PATCH ? [null,null]
PATCH ? {"dryRun":true}
PATCH ? {"brokers":[[2],[1],null]}
PATCH ? {"brokers":{"added":[2]}}
PATCH ? {"brokers":{"count":3,"count":1}}
PATCH ? {"brokers":{"count":3,"add":[2]}}
PATCH ? {"brokers":{"count":3,"remove":[1]}}
PATCH ? {"brokers":{"count":0}}
PATCH ? {"brokers":{"count":4294967297}}
PATCH ? {"brokers":{"add":[2],"remove":[2]}}
PATCH ? {"brokers":{"add":[-1]}}
PATCH ? {"partitions":{"count":129}}
PATCH ? {"partitions":{"count":1.5}}
PATCH ? {"partitions":{"replicas":3}}
PATCH ? {"partitions":{"replicationFactor":-3}}
POST /brokers []
POST /brokers [0,1,1]
POST /brokers [0,null]
POST /brokers ["zone-a_0"]
POST /brokers?replicationFactor= [0]
POST /brokers?replicationFactor=1&replicationFactor=2 [0]
POST /brokers?replicationFactor=1&force=true [0]
POST /brokers/64
POST /brokers/2 {"dryRun":true}
DELETE /brokers/-1
DELETE /brokers/1?force=true
POST /brokers/2/partitions/0
POST /brokers/2/partitions/1 {"priority":-1}
POST /brokers/2/partitions/1 {"priority":1,"dryRun":true}
DELETE /brokers/1/partitions/1 {"priority":1}
DELETE /changes/latest
DELETE /changes/1000?force=true
DELETE /changes/1000 {"dryRun":true}"#;

#[tokio::test]
async fn a_request_that_is_not_understood_executes_nothing() {
    let fake = with(changing(1));
    for request in INVALID.lines() {
        let (status, body) = send(&fake, request).await;
        assert_eq!(status, 400, "{request}");
        let message = body["message"].as_str().unwrap();
        assert!(message.ends_with("Nothing was executed"), "{message}");
    }
    assert_eq!(*fake.changes.lock().unwrap(), []);
}

#[tokio::test]
async fn routes_that_are_not_offered_name_the_alternative() {
    for (request, advice) in [
        ("PATCH /routing-state", "partitions.count"),
        ("PUT /partitioning {}", "zeebe.broker.cluster.zone"),
        ("POST /zones/a {}", "zeebe.broker.cluster.zone"),
        ("DELETE /zones/a?force=true", "brokers.remove"),
    ] {
        let (status, body) = send(&with(unchanged()), request).await;
        assert_eq!(status, 400, "{request}");
        assert!(body.to_string().contains(advice), "{body}");
    }
}

#[tokio::test]
async fn refusals_of_the_planner_keep_their_reason() {
    let fake = with(unchanged());
    let text = || "why".to_owned();
    for (error, status) in [
        (RequestError::Invalid(text()), 400),
        (RequestError::NotFound(text()), 404),
        (RequestError::Conflict(text()), 409),
        (RequestError::Unavailable(text()), 503),
    ] {
        *fake.failure.lock().unwrap() = Some(error);
        for request in ["PATCH ? {}", "DELETE /changes/7"] {
            assert_eq!(
                send(&fake, request).await,
                (status, json!({"message": "why"}))
            );
        }
    }
}

#[tokio::test]
async fn a_cancellation_is_answered_with_the_state() {
    let fake = with(changing(1));
    assert_eq!(send(&fake, "DELETE /changes/7?dryRun=true").await.0, 404);
    let (status, state) = send(&fake, "DELETE /changes/1000?dry-run=true").await;
    assert_eq!(
        (status, &state["pendingChange"]["cancelling"]),
        (200, &json!(false))
    );
    let (status, state) = send(&fake, "DELETE /changes/1000").await;
    assert_eq!(
        (status, &state["pendingChange"]["cancelling"]),
        (200, &json!(true))
    );
    assert_eq!(state["brokers"][1]["state"], "ACTIVE", "it stays now");
    let expected = CancelClusterChange { id: 1000 };
    assert_eq!(*fake.changes.lock().unwrap(), [expected.into()]);
}
