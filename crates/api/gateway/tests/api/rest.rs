//! The REST interface over HTTP, in front of scripted brokers.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::time::Duration;

use crate::support::rest::Rest;
use crate::support::{Fake, key, topology};
use serde_json::{Value, json};
use skep_dispatch::{BrokerError, Role};
use skep_protocol::values::UserTask;
use skep_protocol::{Command, PartitionId, RecordValue, Rejection, UserTaskIntent};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// The only command that the brokers received.
fn command(rest: &Rest) -> (PartitionId, Command, UserTask) {
    let (partition, command) = rest.command();
    let RecordValue::UserTask(task) = &command.value else {
        panic!("{command:?}");
    };
    (partition, command.clone(), task.clone())
}

#[tokio::test]
async fn a_body_that_does_not_come_is_not_waited_for() {
    let rest = Rest::echoing().await;
    let mut connection = TcpStream::connect(&rest.address).await.unwrap();
    let head = format!("POST /v2/user-tasks/{}/completion HTTP/1.1", key(1, 7));
    let request = format!("{head}\r\nhost: x\r\ncontent-length: 10\r\n\r\n{{");
    connection.write_all(request.as_bytes()).await.unwrap();
    let mut answer = [0; 12];
    let answered = connection.read_exact(&mut answer);
    let answered = tokio::time::timeout(Duration::from_secs(60), answered).await;
    answered.unwrap().unwrap();
    assert_eq!(&answer, b"HTTP/1.1 408");
    assert!(rest.brokers.seen().is_empty());
}

#[tokio::test]
async fn each_request_sends_its_user_task_command_to_its_partition() {
    let cases = [
        ("POST", "completion", "", UserTaskIntent::Complete),
        (
            "POST",
            "assignment",
            r#"{"assignee": "bee"}"#,
            UserTaskIntent::Assign,
        ),
        (
            "POST",
            "assignment",
            r#"{"assignee": "bee", "allowOverride": false}"#,
            UserTaskIntent::Claim,
        ),
        ("DELETE", "assignee", "", UserTaskIntent::Assign),
        ("PATCH", "", r#"{"action": "look"}"#, UserTaskIntent::Update),
    ];
    for version in ["v1", "v2"] {
        for (method, below, body, intent) in cases {
            let rest = Rest::echoing().await;
            let slash = if below.is_empty() { "" } else { "/" };
            let path = format!("/{version}/user-tasks/{}{slash}{below}", key(2, 7));
            let answer = rest.call(method, &path, body).await;
            assert_eq!(
                (answer.status, &answer.body),
                (204, &Value::Null),
                "{method} {path}"
            );
            let (partition, command, _) = command(&rest);
            assert_eq!(partition, PartitionId(2));
            assert_eq!((command.key.0, command.intent), (key(2, 7), intent.into()));
        }
    }
}

#[tokio::test]
async fn a_completion_brings_variables_as_they_are_written() {
    let rest = Rest::echoing().await;
    let path = format!("/v2/user-tasks/{}/completion", key(1, 7));
    let body = r#"{"variables": {"amount": 1.50, "list": [1, {"a": null}]}, "action": "approve", "new": 1}"#;
    assert_eq!(rest.call("POST", &path, body).await.status, 204);
    let (_, _, task) = command(&rest);
    assert_eq!(
        task.variables,
        r#"{"amount": 1.50, "list": [1, {"a": null}]}"#
    );
    assert_eq!(task.action, "approve");
}

#[tokio::test]
async fn actions_have_defaults() {
    let cases = [
        ("POST", "/completion", "{}", "complete"),
        ("POST", "/assignment", r#"{"assignee": "bee"}"#, "assign"),
        ("DELETE", "/assignee", "", "unassign"),
        ("PATCH", "", r#"{"changeset": {"priority": 1}}"#, "update"),
    ];
    for (method, below, body, action) in cases {
        let rest = Rest::echoing().await;
        let path = format!("/v2/user-tasks/{}{below}", key(1, 7));
        assert_eq!(rest.call(method, &path, body).await.status, 204);
        assert_eq!(command(&rest).2.action, action);
    }
}

#[tokio::test]
async fn taking_a_task_away_is_an_assignment_to_nobody() {
    let rest = Rest::echoing().await;
    let path = format!("/v2/user-tasks/{}/assignee", key(1, 7));
    rest.call("DELETE", &path, "").await;
    assert_eq!(command(&rest).2.assignee, "");
}

#[tokio::test]
async fn update_lists_only_the_changed_attributes() {
    let rest = Rest::echoing().await;
    let path = format!("/v2/user-tasks/{}", key(1, 7));
    let changeset = json!({"changeset": {
        "candidateGroups": [], "candidateUsers": ["ann", "bob"], "dueDate": "2026-05-23T01:02:03+01:00",
        "followUpDate": null, "priority": 100,
    }});
    let answer = rest.call("PATCH", &path, &changeset.to_string()).await;
    assert_eq!(answer.status, 204, "{:?}", answer.body);
    let (_, _, task) = command(&rest);
    assert_eq!(
        task.changed_attributes,
        [
            "candidateGroupsList",
            "candidateUsersList",
            "dueDate",
            "priority"
        ]
    );
    assert_eq!(task.candidate_groups, Vec::<String>::new());
    assert_eq!(task.candidate_users, ["ann", "bob"]);
    assert_eq!(task.due_date, "2026-05-23T01:02:03+01:00");
    assert_eq!(task.priority, 100);
}

#[tokio::test]
async fn older_node_client_updates_without_a_changeset() {
    for body in [
        r#"{"candidateGroups": ["hive"]}"#,
        r#"{"changeset": {"candidateGroups": ["hive"]}}"#,
    ] {
        let rest = Rest::echoing().await;
        let path = format!("/v2/user-tasks/{}/update", key(1, 7));
        assert_eq!(rest.call("PATCH", &path, body).await.status, 204);
        let (_, _, task) = command(&rest);
        assert_eq!(task.candidate_groups, ["hive"]);
        assert_eq!(task.changed_attributes, ["candidateGroupsList"]);
    }
}

#[tokio::test]
async fn invalid_request_is_a_400_and_reaches_no_broker() {
    let rest = Rest::echoing().await;
    let task = key(1, 7);
    let deep = format!(
        r#"{{"variables": {{"x": {}{}}}}}"#,
        "[".repeat(5_000),
        "]".repeat(5_000)
    );
    let cases: [(&str, String, &str, &str); 16] = [
        (
            "POST",
            "x/completion".into(),
            "{}",
            "which is a whole number",
        ),
        ("POST", format!("{task}/completion"), "{", "cannot be read"),
        ("POST", format!("{task}/completion"), "[]", "cannot be read"),
        ("POST", format!("{task}/completion"), &deep, ""),
        (
            "POST",
            format!("{task}/completion"),
            r#"{"variables": [1]}"#,
            "root level object",
        ),
        (
            "POST",
            format!("{task}/completion"),
            r#"{"variables": "x"}"#,
            "root level object",
        ),
        (
            "POST",
            format!("{task}/completion"),
            r#"{"action": 1}"#,
            "cannot be read",
        ),
        (
            "POST",
            format!("{task}/assignment"),
            "",
            "No assignee provided",
        ),
        (
            "POST",
            format!("{task}/assignment"),
            "{}",
            "No assignee provided",
        ),
        (
            "POST",
            format!("{task}/assignment"),
            r#"{"assignee": " "}"#,
            "No assignee provided",
        ),
        ("PATCH", format!("{task}"), "", "No update data provided"),
        (
            "PATCH",
            format!("{task}"),
            r#"{"changeset": {}}"#,
            "No update data provided",
        ),
        (
            "PATCH",
            format!("{task}"),
            r#"{"changeset": {"dueDate": null}}"#,
            "No update data provided",
        ),
        (
            "PATCH",
            format!("{task}"),
            r#"{"changeset": {"dueDate": "tomorrow"}}"#,
            "due date 'tomorrow' cannot be parsed",
        ),
        (
            "PATCH",
            format!("{task}"),
            r#"{"changeset": {"followUpDate": "2026"}}"#,
            "follow-up date '2026' cannot be parsed",
        ),
        (
            "PATCH",
            format!("{task}"),
            r#"{"changeset": {"priority": 101}}"#,
            "within the [0,100] range",
        ),
    ];
    for (method, path, body, detail) in cases {
        let path = format!("/v2/user-tasks/{path}");
        let answer = rest.call(method, &path, body).await;
        assert_eq!(answer.status, 400, "{path} {body}: {:?}", answer.body);
        assert_eq!(answer.kind, "application/problem+json");
        assert!(
            answer.detail().contains(detail),
            "{path}: {}",
            answer.detail()
        );
        assert_eq!(answer.body["type"], "about:blank");
        assert_eq!(answer.body["status"], 400);
        assert_eq!(answer.body["instance"], path.as_str());
    }
    assert_eq!(rest.brokers.seen(), []);
}

#[tokio::test]
async fn other_content_types_are_415_and_oversized_bodies_413() {
    let rest = Rest::echoing().await;
    let path = format!("/v2/user-tasks/{}/completion", key(1, 7));
    let answer = rest.call_as("text/plain", "POST", &path, "{}").await;
    assert_eq!(
        (answer.status, &*answer.kind),
        (415, "application/problem+json")
    );
    let charset = "application/json; charset=utf-8";
    assert_eq!(rest.call_as(charset, "POST", &path, "{}").await.status, 204);
    let large = " ".repeat((4 << 20) + 1);
    assert_eq!(rest.call("POST", &path, &large).await.status, 413);
}

#[tokio::test]
async fn rejection_has_its_http_status_and_the_text_of_grpc() {
    let reason = || "so it is".to_owned();
    let cases = [
        (Rejection::not_found(reason()), 404, "NOT_FOUND"),
        (Rejection::invalid_state(reason()), 409, "INVALID_STATE"),
        (
            Rejection::invalid_argument(reason()),
            400,
            "INVALID_ARGUMENT",
        ),
        (Rejection::already_exists(reason()), 409, "ALREADY_EXISTS"),
    ];
    for (rejection, status, title) in cases {
        let refuse = move |_: PartitionId, _: &Command| Ok(Err(rejection.clone()));
        let rest = Rest::start(Fake::new(1, refuse)).await;
        let path = format!("/v2/user-tasks/{}/completion", key(1, 7));
        let answer = rest.call("POST", &path, "").await;
        assert_eq!(answer.status, status);
        assert_eq!(answer.body["title"], title);
        let text = format!("Command 'COMPLETE' rejected with code '{title}': so it is");
        assert_eq!(answer.detail(), text);
    }
}

#[tokio::test]
async fn broker_errors_say_whether_the_command_may_have_run() {
    let message = || "it cannot".to_owned();
    let cases = [
        (
            BrokerError::ResourceExhausted { message: message() },
            503,
            "RESOURCE_EXHAUSTED",
        ),
        (
            BrokerError::ConnectionLost { message: message() },
            502,
            "ABORTED",
        ),
        // Retried until the time is over.
        (
            BrokerError::Unavailable { message: message() },
            503,
            "UNAVAILABLE",
        ),
        (BrokerError::Timeout, 504, "DEADLINE_EXCEEDED"),
        (
            BrokerError::Internal {
                code: "X".to_owned(),
                message: message(),
            },
            500,
            "INTERNAL",
        ),
    ];
    for (error, status, title) in cases {
        let fail = move |_: PartitionId, _: &Command| Err(error.clone());
        let rest = Rest::start(Fake::new(1, fail)).await;
        let path = format!("/v2/user-tasks/{}/completion", key(1, 7));
        let answer = rest.call("POST", &path, "").await;
        assert_eq!(
            (answer.status, &answer.body["title"]),
            (status, &json!(title))
        );
    }
    let rest = Rest::echoing().await;
    let answer = rest.call("POST", "/v2/user-tasks/1/completion", "").await;
    assert_eq!(answer.status, 503, "a key of no partition");
}

#[tokio::test]
async fn the_topology_has_lower_case_roles() {
    let rest = Rest::echoing().await;
    let led = rest.call("GET", "/v2/topology", "").await.body;
    assert_eq!(led["brokers"][0]["partitions"][1]["role"], "leader");
    rest.brokers.set_topology(topology(2, &[1], Role::Follower));
    let expected = json!({
        "brokers": [{
            "nodeId": 0, "brokerId": "0", "host": "broker-0", "port": 26501, "version": "8.10.0",
            "partitions": [{"partitionId": 1, "role": "follower", "health": "healthy", "state": "active"}],
        }],
        "clusterId": null, "clusterSize": 1, "partitionsCount": 2, "replicationFactor": 1,
        "gatewayVersion": "8.10.0", "lastCompletedChangeId": "-1",
    });
    for path in ["/v1/topology", "/v2/topology"] {
        let answer = rest.call("GET", path, "").await;
        assert_eq!((answer.status, &answer.body), (200, &expected));
        assert_eq!(answer.kind, "application/json");
    }
}

#[tokio::test]
async fn other_paths_are_404_and_other_methods_405() {
    let rest = Rest::echoing().await;
    for (method, path, status) in [
        ("GET", "/nothing", 404),
        ("POST", "/v2/nothing", 404),
        ("POST", "/v2/user-tasks", 404),
        ("GET", "/v2/user-tasks/1/completion", 405),
        ("POST", "/v2/topology", 405),
    ] {
        let answer = rest.call(method, path, "").await;
        assert_eq!(
            (answer.status, &*answer.kind),
            (status, "application/problem+json"),
            "{path}"
        );
        assert_eq!(answer.body["instance"], path);
    }
}

#[tokio::test]
async fn unread_body_leaves_the_connection_open() {
    let rest = Rest::echoing().await;
    let mut connection = TcpStream::connect(&rest.address).await.unwrap();
    let body = "x".repeat(8 << 20);
    for (path, status) in [
        ("/v2/nothing", "404"),
        ("/v2/topology/1", "404"),
        ("/v2/license", "405"),
        ("/v2/user-tasks/1/completion", "413"),
        ("/v2/nothing", "404"),
    ] {
        let length = body.len();
        let head = format!("POST {path} HTTP/1.1\r\nhost: x\r\ncontent-length: {length}\r\n\r\n");
        connection.write_all(head.as_bytes()).await.unwrap();
        connection.write_all(body.as_bytes()).await.unwrap();
        let mut answer = vec![0; 4096];
        let read = connection.read(&mut answer).await.unwrap();
        let answer = String::from_utf8_lossy(&answer[..read]);
        assert!(
            answer.starts_with(&format!("HTTP/1.1 {status}")),
            "{path}: {answer}"
        );
        assert!(!answer.contains("connection: close"), "{answer}");
    }
}
