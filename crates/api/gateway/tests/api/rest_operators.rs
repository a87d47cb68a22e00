//! What operators ask over the REST API, in front of scripted brokers.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::sync::{Arc, Mutex};

use crate::support::rest::Rest;
use crate::support::{Fake, echo};
use futures::FutureExt;
use futures::future::BoxFuture;
use serde_json::{Value, from_value, json};
use skep_admin::{
    Admin, Backup, BackupId, BrokerReport, DeleteBackup, GetBackup, GetBroker, GetClusterState,
    ListBackups, Point, PreviewRestore, Reply, Request, RequestError, Response, RestorePreview,
    Selection, TakeBackup,
};
use skep_dispatch::{BrokerInfo, Health, PartitionInfo, Role, Topology};
use skep_gateway::{GatewayConfig, Operations};
use skep_protocol::node_message::SiteRole;
use skep_protocol::{NodeId, PartitionId};

type Row = (Option<u32>, Request, Reply<Response>);

/// Answers by broker and request, and records the requests.
#[derive(Debug, Clone, Default)]
struct Script {
    rows: Vec<Row>,
    broker: Option<u32>,
    requests: Arc<Mutex<Vec<Request>>>,
}

impl Script {
    fn of(rows: &[Row]) -> Arc<Script> {
        Arc::new(Script {
            rows: rows.to_vec(),
            ..Script::default()
        })
    }
}

impl Operations for Script {
    fn admin(&self, broker: Option<NodeId>) -> Arc<dyn Admin> {
        Arc::new(Script {
            broker: broker.map(|broker| broker.0),
            ..self.clone()
        })
    }
}

impl Admin for Script {
    fn execute(&self, request: Request) -> BoxFuture<'_, Reply<Response>> {
        let mut rows = self.rows.iter();
        let row = rows.find(|row| row.0 == self.broker && row.1 == request);
        self.requests.lock().unwrap().push(request);
        let reply = row.map_or(Err(RequestError::Unsupported), |row| row.2.clone());
        async move { reply }.boxed()
    }
}

fn any(request: impl Into<Request>, response: Response) -> Row {
    (None, request.into(), Ok(response))
}

fn list(prefix: &str) -> Request {
    let prefix = prefix.to_owned();
    ListBackups { prefix }.into()
}

fn report(broker: u32, replicas: Value, exporting: Option<&str>) -> Row {
    let report = BrokerReport {
        log_bytes: 5,
        exporting: exporting.map(str::to_owned),
        replicas: from_value(replicas).unwrap(),
        ..BrokerReport::default()
    };
    (
        Some(broker),
        GetBroker {}.into(),
        Ok(Response::GetBroker(report)),
    )
}

async fn rest(script: &Arc<Script>, topology: Option<Topology>) -> Rest {
    let brokers = Fake::new(2, |_, command| echo(command));
    if let Some(topology) = topology {
        brokers.set_topology(topology);
    }
    let config = GatewayConfig {
        operations: Some(script.clone()),
        ..GatewayConfig::default()
    };
    Rest::start_with(brokers, config).await
}

const BACKUPS: &str = "/v2/backups/runtime";

#[tokio::test]
async fn backups_are_taken_listed_and_deleted() {
    let detail = json!({"partitionId": 1, "state": "COMPLETED", "createdAt": "2026-01-01T12:00:00Z", "checkpointPosition": 4711, "brokerId": 0});
    let backup = |id: u64| {
        from_value::<Backup>(json!({
            "backupId": id, "state": "COMPLETED", "details": [detail],
            "lastVerifiedAt": "2026-01-02T12:00:00Z", "sound": false, "storedBytes": 900,
        }))
        .unwrap()
    };
    let script = Script::of(&[
        any(TakeBackup { id: 13 }, Response::TakeBackup(())),
        any(list(""), Response::ListBackups(vec![backup(7), backup(12)])),
        any(list("1"), Response::ListBackups(vec![backup(12)])),
        any(
            GetBackup {
                id: BackupId::new(7),
            },
            Response::GetBackup(backup(7)),
        ),
        any(
            DeleteBackup {
                id: BackupId::new(7),
            },
            Response::DeleteBackup(()),
        ),
    ]);
    let rest = rest(&script, None).await;
    let taken = rest.call("POST", BACKUPS, r#"{"backupId": "13"}"#).await;
    assert_eq!((taken.status, taken.body), (202, json!({"backupId": 13})));
    assert_eq!(
        *script.requests.lock().unwrap(),
        [Request::from(TakeBackup { id: 13 })]
    );
    let ids = |all: &Value| -> Vec<Value> {
        let all = all.as_array().unwrap().iter();
        all.map(|one| one["backupId"].clone()).collect()
    };
    let all = rest.call("GET", BACKUPS, "").await.body;
    assert_eq!(ids(&all), [12, 7], "the newest first");
    let some = rest.call("GET", "/v2/backups/runtime?prefix=1*", "").await;
    assert_eq!(ids(&some.body), [12]);
    let one = rest.call("GET", "/v2/backups/runtime/7", "").await.body;
    assert_eq!(one, all[1]);
    let about = [&one["sound"], &one["storedBytes"], &one["newBytes"]];
    assert_eq!(about, [&json!(false), &json!(900), &Value::Null]);
    let detail = &one["details"][0];
    assert_eq!(detail["checkpointPosition"], 4711);
    assert!(detail.as_object().unwrap().contains_key("failureReason"));
    let deleted = rest.call("DELETE", "/v2/backups/runtime/7", "").await;
    assert_eq!(deleted.status, 204);
}

#[tokio::test]
async fn wrong_requests_for_backups_reach_no_broker() {
    let script = Script::of(&[]);
    let rest = rest(&script, None).await;
    for (method, below, body, detail) in [
        ("POST", "", r#"{"backupId": 0}"#, "above 0"),
        ("GET", "?prefix=a", "", "12*"),
        ("GET", "/x", "", "whole number"),
        ("GET", "/-7", "", "above 0"),
        ("DELETE", "/0", "", "above 0"),
    ] {
        let answer = rest.call(method, &format!("{BACKUPS}{below}"), body).await;
        assert_eq!(answer.status, 400, "{method} {below} {body}");
        assert!(answer.detail().contains(detail), "{}", answer.detail());
    }
    assert!(script.requests.lock().unwrap().is_empty());
}

#[tokio::test]
async fn refusals_of_brokers_become_problems() {
    let stale = RequestError::Conflict("The latest backup has id 9.".to_owned());
    let lost = RequestError::Lost("may have been executed".to_owned());
    let missing = json!({"backupId": 8, "state": "DOES_NOT_EXIST", "details": []});
    let script = Script::of(&[
        (None, list(""), Err(RequestError::NoStore)),
        (None, TakeBackup { id: 8 }.into(), Err(stale)),
        (
            None,
            GetBackup {
                id: BackupId::new(9),
            }
            .into(),
            Err(lost.in_transport()),
        ),
        any(
            GetBackup {
                id: BackupId::new(8),
            },
            Response::GetBackup(from_value(missing).unwrap()),
        ),
    ]);
    let rest = rest(&script, None).await;
    for (method, path, status, title, detail) in [
        ("GET", BACKUPS, 403, "Forbidden", "No backup store"),
        ("POST", BACKUPS, 409, "ALREADY_EXISTS", "id 9"),
        ("GET", "/v2/backups/runtime/8", 404, "NOT_FOUND", "id 8"),
        (
            "GET",
            "/v2/backups/runtime/9",
            504,
            "DEADLINE_EXCEEDED",
            "executed",
        ),
        // A broker of an earlier release does not know the path.
        (
            "GET",
            "/v2/backups/runtime/state",
            503,
            "UNAVAILABLE",
            "earlier release",
        ),
        (
            "DELETE",
            "/v2/backups/runtime/7",
            503,
            "UNAVAILABLE",
            "earlier release",
        ),
    ] {
        let answer = rest.call(method, path, r#"{"backupId": 8}"#).await;
        assert_eq!(
            (answer.status, &answer.body["title"]),
            (status, &json!(title))
        );
        assert!(answer.detail().contains(detail), "{}", answer.detail());
    }
    let without = Rest::echoing().await;
    assert_eq!(without.call("GET", BACKUPS, "").await.status, 403);
}

fn broker(node: u32, role: Role) -> BrokerInfo {
    let partition = PartitionInfo {
        partition: PartitionId(1),
        role,
        health: Health::Healthy,
    };
    BrokerInfo {
        node: NodeId(node),
        host: format!("broker-{node}"),
        port: 26501,
        version: "8.10.0".to_owned(),
        partitions: vec![partition],
    }
}

#[tokio::test]
async fn brokers_tell_how_far_their_replicas_are() {
    let leader = json!({"partitionId": 1, "appliedPosition": 100, "indexedPosition": 98, "indexDelayMs": 12, "exportedPosition": 90});
    let follower =
        json!({"partitionId": 1, "appliedPosition": 60, "refusal": "Broker 1 leads the partition"});
    let script = Script::of(&[
        report(0, json!([follower]), None),
        report(1, json!([leader]), None),
    ]);
    let brokers = vec![
        broker(0, Role::Follower),
        broker(1, Role::Leader),
        broker(2, Role::Follower),
    ];
    let rest = rest(&script, Some(Topology::new(brokers, 4, 1, 3))).await;
    let all = rest.call("GET", "/v2/brokers", "").await.body["items"].take();
    let [follower, leader, older, away] = &all.as_array().unwrap()[..] else {
        panic!("{all}");
    };
    assert_eq!(follower["startedAt"], "1970-01-01T00:00:00.000Z");
    assert_eq!(
        (&follower["logBytes"], &follower["diskBytes"]),
        (&json!(5), &Value::Null)
    );
    let part = |broker: &Value, fields: &[&str]| -> Vec<Value> {
        let part = &broker["partitions"][0];
        fields.iter().map(|field| part[field].clone()).collect()
    };
    let fields = [
        "role",
        "recordsBehind",
        "takesCommands",
        "committedPosition",
    ];
    let expected = [json!("follower"), json!(40), json!(false), json!(100)];
    assert_eq!(part(follower, &fields), expected);
    let expected = [json!("leader"), json!(0), json!(true), json!(100)];
    assert_eq!(part(leader, &fields), expected);
    let fields = [
        "indexRecordsBehind",
        "indexMillisecondsBehind",
        "exporterRecordsBehind",
    ];
    assert_eq!(part(leader, &fields), [2, 12, 10]);
    assert_eq!(
        part(follower, &fields),
        [Value::Null, Value::Null, Value::Null]
    );

    let problem = older["problem"].as_str().unwrap();
    assert!(problem.contains("earlier release"), "{problem}");
    assert_eq!(
        (&older["host"], &older["isConnected"]),
        (&json!("broker-2"), &json!(true))
    );
    let fields = ["role", "takesCommands", "recordsBehind"];
    assert_eq!(
        part(older, &fields),
        [json!("follower"), Value::Null, Value::Null]
    );
    assert_eq!(
        (&away["nodeId"], &away["isConnected"]),
        (&json!(3), &json!(false))
    );
}

#[tokio::test]
async fn exporting_status_needs_the_status_of_every_broker() {
    for (second, code, status) in [
        (Some("PAUSED"), 200, json!("PAUSED")),
        (Some("EXPORTING"), 200, json!("MIXED")),
        (None, 503, json!(503)),
    ] {
        let script = Script::of(&[
            report(0, json!([]), Some("PAUSED")),
            report(1, json!([]), second),
        ]);
        let brokers = vec![broker(0, Role::Leader), broker(1, Role::Follower)];
        let rest = rest(&script, Some(Topology::new(brokers, 2, 1, 2))).await;
        for path in ["/v2/exporting", "/cluster/v2/exporting"] {
            let answer = rest.call("GET", path, "").await;
            assert_eq!((answer.status, &answer.body["status"]), (code, &status));
        }
    }
}

#[tokio::test]
async fn cluster_status_and_topology_follow_the_replicas() {
    for (roles, code, status) in [
        (&[Role::Leader, Role::Follower][..], 200, "HEALTHY"),
        (&[Role::Leader, Role::Inactive], 200, "DEGRADED"),
        (&[Role::Leader], 200, "DEGRADED"),
        (&[Role::Follower, Role::Follower], 503, "DOWN"),
    ] {
        let brokers = (0..).zip(roles).map(|(node, role)| broker(node, *role));
        let topology = Topology::new(brokers.collect(), 2, 1, 2);
        let rest = rest(&Script::of(&[]), Some(topology)).await;
        let answer = rest.call("GET", "/cluster/v2/status", "").await;
        assert_eq!(
            (answer.status, answer.body),
            (code, json!({"status": status}))
        );
        let plain = rest.call("GET", "/v2/topology", "").await.body;
        let whole = rest.call("GET", "/cluster/v2/topology", "").await.body;
        assert_eq!(whole["brokers"][0]["host"], "broker-0");
        let first = &whole["physicalTenants"][0]["brokers"][0];
        assert_eq!(first["partitions"], plain["brokers"][0]["partitions"]);
    }
}

#[tokio::test]
async fn restore_preview_keeps_long_ids_and_checks_its_query() {
    let base_backup_id = (1 << 53) + 1;
    let row = |point, timeline| {
        let selection = Selection { point, timeline };
        let plan = RestorePreview {
            base_backup_id: BackupId::new(base_backup_id),
            ..RestorePreview::default()
        };
        any(PreviewRestore { selection }, Response::PreviewRestore(plan))
    };
    let script = Script::of(&[
        row(Point::Backup(BackupId::new(base_backup_id)), None),
        row(Point::At(1000), Some(2)),
        row(Point::Newest, None),
    ]);
    let rest = rest(&script, None).await;
    let path = |query| format!("/v2/backups/restore-preview?{query}");
    for query in [
        "backupId=9007199254740993",
        "timeline=2&to=1970-01-01T01:00:01%2B01:00",
        "",
    ] {
        let plan = rest.call("GET", &path(query), "").await.body;
        assert_eq!(plan["baseBackupId"], "9007199254740993", "{query}");
    }
    for query in ["backupId=0", "backupId=1&timeline=2", "to=x", "timeline=-1"] {
        assert_eq!(rest.call("GET", &path(query), "").await.status, 400);
    }
}

#[tokio::test]
async fn site_role_is_reported_even_if_no_broker_answers() {
    let script = Script::of(&[]);
    let primary = rest(&script, None).await;
    assert_eq!(
        primary.call("GET", "/v2/standby", "").await.body["role"],
        "PRIMARY"
    );
    assert_eq!(
        primary.call("GET", "/v2/standby?broker=1", "").await.status,
        400
    );
    assert_eq!(*script.requests.lock().unwrap(), []);

    let standby = rest(
        &script,
        Some(Topology::default().with_site(SiteRole::Standby)),
    )
    .await;
    let expected = json!({
        "role": "STANDBY", "dataUntilMs": null, "lagMs": null, "delayMs": null,
        "problems": ["No broker has reported its status"],
    });
    assert_eq!(standby.call("GET", "/v2/standby", "").await.body, expected);
}

#[tokio::test]
async fn only_members_count_when_node_ids_have_gaps() {
    let script = Script::of(&[
        report(1, json!([]), Some("PAUSED")),
        report(4, json!([]), Some("PAUSED")),
    ]);
    // Broker 0 was removed, and still runs. Broker 4 is not connected.
    let brokers = vec![broker(0, Role::Follower), broker(1, Role::Leader)];
    let topology = Topology::new(brokers, 2, 1, 2).with_members(vec![1, 4]);
    let rest = rest(&script, Some(topology)).await;
    let all = rest.call("GET", "/v2/brokers", "").await.body["items"].take();
    let ids = all.as_array().unwrap().iter().map(|one| &one["nodeId"]);
    assert_eq!(Vec::from_iter(ids), [0, 1, 4]);
    let exporting = rest.call("GET", "/v2/exporting", "").await;
    assert_eq!(exporting.body["status"], "PAUSED");
    let health = rest.call("GET", "/cluster/v2/status", "").await;
    assert_eq!(health.body["status"], "DEGRADED");
}

#[tokio::test]
async fn cluster_state_has_placement_and_progress() {
    let ended = |id: u64| json!({"id": id, "isCancelled": id == 2, "startedAtMs": 0, "completedAtMs": 1000});
    let state = json!({
        "layout": {
            "version": 3, "brokers": [0, 2], "replicationFactor": 1,
            "placement": {"1": [0], "2": [0], "3": [2]}, "learner": {"partition": 1, "broker": 2},
            "routing": {"partitionCount": 3, "activePartitions": 2, "messagePartitions": 1},
        },
        "zones": {"2": "b"}, "spareBrokers": [1], "finished": [ended(1), ended(2)],
        "pending": {
            "id": 7, "startedAtMs": 0, "completed": 1, "hasBegun": true, "isCancelled": false,
            "replicationFactor": 1,
            "operations": [
                {"partitionBootstrap": {"partition": 3, "brokers": [2]}},
                {"partitionJoin": {"partition": 1, "broker": 2, "priority": 1, "bytes": 900}},
                {"updateRoutingState": {"count": 3}},
            ],
        },
        "progress": {"detail": "Catching up.", "receivedBytes": 300},
    });
    let response = Response::GetClusterState(from_value(state).unwrap());
    let current = rest(&Script::of(&[any(GetClusterState {}, response)]), None).await;
    let (start, end) = ("1970-01-01T00:00:00.000Z", "1970-01-01T00:00:01.000Z");
    let expected = json!({
        "replicationFactor": 1,
        "brokers": [
            {"nodeId": 0, "zone": null, "isMember": true},
            {"nodeId": 1, "zone": null, "isMember": false},
            {"nodeId": 2, "zone": "b", "isMember": true},
        ],
        "partitions": [
            {"partitionId": 1, "voters": [0], "learner": 2, "isActive": true, "takesMessages": true},
            {"partitionId": 2, "voters": [0], "learner": null, "isActive": true, "takesMessages": false},
            {"partitionId": 3, "voters": [2], "learner": null, "isActive": false, "takesMessages": false},
        ],
        "lastChange": {"changeId": "2", "startedAt": start, "completedAt": end, "isCancelled": true},
    });
    let change = json!({
        "changeId": "7", "startedAt": start, "isCancelled": false, "completedSteps": 1,
        "detail": "Catching up.", "receivedBytes": 300,
        "steps": [
            {"operation": "PARTITION_BOOTSTRAP", "partitionId": 3, "brokers": [2], "priority": null, "bytes": null, "partitionCount": null},
            {"operation": "PARTITION_JOIN", "partitionId": 1, "brokers": [2], "priority": 1, "bytes": 900, "partitionCount": null},
            {"operation": "UPDATE_ROUTING_STATE", "partitionId": null, "brokers": [], "priority": null, "bytes": null, "partitionCount": 3},
        ],
    });
    let mut body = current.call("GET", "/v2/cluster-state", "").await.body;
    let pending = body.as_object_mut().unwrap().remove("pendingChange");
    assert_eq!((body, pending), (expected, Some(change)));

    let earlier = rest(&Script::of(&[]), None).await;
    let answer = earlier.call("GET", "/v2/cluster-state", "").await;
    assert_eq!(answer.status, 503);
    assert!(answer.detail().contains("earlier release"));
}
