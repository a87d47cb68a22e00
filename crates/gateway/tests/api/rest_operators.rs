//! What operators ask over the REST API, in front of scripted brokers.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use crate::support::rest::Rest;
use crate::support::{Fake, echo};
use futures::FutureExt;
use futures::future::BoxFuture;
use serde_json::{Value, json};
use skep_gateway::{
    BrokerInfo, GatewayConfig, Health, Operated, Operation, Operations, PartitionInfo, Role,
    Topology,
};
use skep_protocol::{NodeId, PartitionId};

/// Answers by broker, method and target, and notes the bodies of requests.
#[derive(Debug, Default)]
struct Script {
    answers: BTreeMap<String, (u16, Value)>,
    bodies: Mutex<Vec<String>>,
}

impl Script {
    fn of(answers: &[(&str, u16, Value)]) -> Arc<Script> {
        let answers = answers.iter();
        let answers =
            answers.map(|(asked, status, body)| (asked.to_string(), (*status, body.clone())));
        Arc::new(Script {
            answers: answers.collect(),
            bodies: Mutex::default(),
        })
    }
}

impl Operations for Script {
    fn ask(&self, broker: Option<NodeId>, operation: Operation) -> BoxFuture<'_, Operated> {
        let broker = broker.map_or_else(String::new, |broker| format!("{broker} "));
        let asked = format!("{broker}{} {}", operation.method, operation.target);
        let body = String::from_utf8(operation.body).unwrap();
        self.bodies.lock().unwrap().push(body);
        let nothing = (404, json!({"message": "There is nothing at this path"}));
        let (status, body) = self.answers.get(&asked).cloned().unwrap_or(nothing);
        let body = match body {
            Value::Null => Vec::new(),
            body => body.to_string().into_bytes(),
        };
        async move { Operated { status, body } }.boxed()
    }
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
        json!({
            "backupId": id, "state": "COMPLETED", "details": [detail],
            "lastVerifiedAt": "2026-01-02T12:00:00Z", "sound": false, "storedBytes": 900,
        })
    };
    let script = Script::of(&[
        ("POST /v2/backups/runtime", 202, Value::Null),
        (
            "GET /v2/backups/runtime?prefix=",
            200,
            json!([backup(7), backup(12)]),
        ),
        ("GET /v2/backups/runtime?prefix=1", 200, json!([backup(12)])),
        ("GET /v2/backups/runtime/7", 200, backup(7)),
        ("DELETE /v2/backups/runtime/7", 204, Value::Null),
    ]);
    let rest = rest(&script, None).await;
    let taken = rest.call("POST", BACKUPS, r#"{"backupId": "13"}"#).await;
    assert_eq!((taken.status, taken.body), (202, json!({"backupId": 13})));
    assert_eq!(*script.bodies.lock().unwrap(), [r#"{"backupId":13}"#]);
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
        ("POST", "", "{}", "No backupId"),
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
    assert!(script.bodies.lock().unwrap().is_empty());
}

#[tokio::test]
async fn refusals_of_brokers_become_problems() {
    let said = |text: &str| json!({ "message": text });
    let script = Script::of(&[
        (
            "GET /v2/backups/runtime?prefix=",
            403,
            said("No backup store is configured."),
        ),
        (
            "POST /v2/backups/runtime",
            409,
            said("The latest backup has id 9."),
        ),
        (
            "GET /v2/backups/runtime/8",
            404,
            said("There is no backup with the id 8"),
        ),
    ]);
    let rest = rest(&script, None).await;
    for (method, path, status, title, detail) in [
        ("GET", BACKUPS, 403, "Forbidden", "No backup store"),
        ("POST", BACKUPS, 409, "ALREADY_EXISTS", "id 9"),
        ("GET", "/v2/backups/runtime/8", 404, "NOT_FOUND", "id 8"),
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
        (
            "0 GET /v2/brokers/own",
            200,
            json!({"release": "0.2.0", "startedAtMs": 0, "logBytes": 5, "replicas": [follower]}),
        ),
        ("1 GET /v2/brokers/own", 200, json!({"replicas": [leader]})),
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
        (json!({"exporting": "PAUSED"}), 200, json!("PAUSED")),
        (json!({"exporting": "EXPORTING"}), 200, json!("MIXED")),
        (json!({}), 503, json!(503)),
    ] {
        let script = Script::of(&[
            ("0 GET /v2/brokers/own", 200, json!({"exporting": "PAUSED"})),
            ("1 GET /v2/brokers/own", 200, second),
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
