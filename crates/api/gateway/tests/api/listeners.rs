//! Listeners of user tasks: what their workers see and may answer, and those of all tasks.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::model::rest::{Rest as Searching, text, values};
use crate::model::{Model, key as row_key};
use crate::support::rest::Rest;
use crate::support::{Fake, batch, echo, job, key, start, wanted};
use serde_json::json;
use skep_gateway::proto::{ActivateJobsRequest, UserTaskProperties};
use skep_protocol::values::{GlobalListener, GlobalListenerSource, JobKind, UserTask};
use skep_protocol::{Command, GlobalListenerIntent, PartitionId, RecordValue};
use skep_query::Entity;
use std::sync::Arc;

fn listener_job(_: PartitionId, command: &Command) -> crate::support::Answer {
    if wanted(command).is_none() {
        return echo(command);
    }
    let mut found = job(key(1, 7), 3, "");
    let job = found.job.as_mut().unwrap();
    job.set_kind(JobKind::TaskListener);
    job.user_task = Some(Box::new(UserTask {
        user_task_key: 9,
        action: "claim".to_owned(),
        assignee: "lisa".to_owned(),
        candidate_groups: vec!["a".to_owned()],
        changed_attributes: vec!["assignee".to_owned()],
        priority: 50,
        form_key: -1,
        ..UserTask::default()
    }));
    batch(vec![found])
}

#[tokio::test]
async fn job_of_a_task_listener_has_the_task() {
    let brokers = Fake::new(1, listener_job);
    let rest = Rest::start(brokers.clone()).await;
    let wanted =
        r#"{"type": "pay", "timeout": 1000, "maxJobsToActivate": 1, "requestTimeout": -1}"#;
    let answer = rest.call("POST", "/v2/jobs/activation", wanted).await;
    let expected = json!({
        "action": "claim", "assignee": "lisa", "candidateGroups": ["a"], "candidateUsers": [],
        "changedAttributes": ["assignee"], "dueDate": null, "followUpDate": null, "formKey": null,
        "priority": 50, "userTaskKey": "9",
    });
    assert_eq!(answer.body["jobs"][0]["userTask"], expected);
    assert_eq!(answer.body["jobs"][0]["kind"], "TASK_LISTENER");

    let mut served = start(brokers).await;
    let request = ActivateJobsRequest {
        r#type: "pay".to_owned(),
        timeout: 1000,
        max_jobs_to_activate: 1,
        request_timeout: -1,
        ..ActivateJobsRequest::default()
    };
    let stream = served.client.activate_jobs(request).await.unwrap();
    let message = stream.into_inner().message().await.unwrap().unwrap();
    let expected = UserTaskProperties {
        action: Some("claim".to_owned()),
        assignee: Some("lisa".to_owned()),
        candidate_groups: vec!["a".to_owned()],
        changed_attributes: vec!["assignee".to_owned()],
        priority: Some(50),
        user_task_key: Some(9),
        ..UserTaskProperties::default()
    };
    assert_eq!(message.jobs[0].user_task, Some(expected));
}

#[tokio::test]
async fn result_that_cannot_be_read_is_refused() {
    let rest = Rest::echoing().await;
    let path = format!("/v2/jobs/{}/completion", key(1, 7));
    for (result, named) in [
        (json!({"type": "task"}), "'task'"),
        (json!({"corrections": {"priority": 101}}), "'101'"),
        (json!({"corrections": {"dueDate": "soon"}}), "'soon'"),
    ] {
        let body = json!({ "result": result }).to_string();
        let answer = rest.call("POST", &path, &body).await;
        assert_eq!(answer.status, 400);
        assert!(answer.detail().contains(named), "{}", answer.detail());
    }
    assert!(rest.brokers.seen().is_empty());
}

#[tokio::test]
async fn listeners_of_all_tasks_are_created_changed_and_deleted() {
    let rest = Rest::echoing().await;
    let path = "/v2/global-task-listeners";
    let body = r#"{"id": "audit", "type": "t", "eventTypes": ["CREATING", "all"]}"#;
    let created = rest.call("POST", path, body).await;
    let expected = json!({
        "id": "audit", "type": "t", "eventTypes": ["creating", "all"], "retries": 3,
        "afterNonGlobal": false, "priority": 50, "source": "API",
    });
    assert_eq!((created.status, created.body), (201, expected));
    let one = format!("{path}/audit");
    let body = r#"{"type": "u", "eventTypes": ["all"], "priority": 7, "afterNonGlobal": true}"#;
    let updated = rest.call("PUT", &one, body).await;
    assert_eq!(
        (updated.status, &updated.body["priority"]),
        (200, &json!(7))
    );
    assert_eq!(rest.call("DELETE", &one, "").await.status, 204);
    let seen = rest.brokers.seen().into_iter();
    let seen: Vec<_> = seen
        .map(|(partition, command)| match command.value {
            RecordValue::GlobalListener(value) => (partition.0, command.intent, value),
            other => panic!("{other:?}"),
        })
        .collect();
    let intents = seen
        .iter()
        .map(|(partition, intent, _)| (*partition, *intent));
    let expected = [
        GlobalListenerIntent::Create,
        GlobalListenerIntent::Update,
        GlobalListenerIntent::Delete,
    ];
    assert!(intents.eq(expected.map(|intent| (1, intent.into()))));
    let expected = GlobalListener {
        id: "audit".to_owned(),
        job_type: "u".to_owned(),
        event_types: vec!["all".to_owned()],
        retries: 3,
        after_non_global: true,
        priority: 7,
        source: GlobalListenerSource::Api.into(),
        ..GlobalListener::default()
    };
    assert_eq!(seen[1].2, expected);
    let refused = rest
        .call("POST", path, r#"{"id": "a b", "type": "t"}"#)
        .await;
    assert_eq!(refused.status, 400);
    assert!(refused.detail().contains("'a b'"));
}

#[tokio::test]
async fn listeners_of_all_tasks_are_found_by_id_and_by_their_events() {
    let model = Arc::new(Model::new(2));
    for (counter, id, events) in [
        (1, "a", r#"["creating","completing"]"#),
        (2, "b", r#"["all"]"#),
    ] {
        let row = [
            ("row", row_key(1, counter)),
            ("id", text(id)),
            ("eventTypes", text(events)),
            ("source", text("API")),
        ];
        model.add(Entity::GlobalTaskListener, 1, &row);
    }
    let rest = Searching::start(model).await;
    for (filter, found) in [
        (json!({}), json!(["a", "b"])),
        (
            json!({"eventTypes": ["COMPLETING", "creating"]}),
            json!(["a"]),
        ),
        (
            json!({"eventTypes": [{"$in": ["all", "updating"]}]}),
            json!(["b"]),
        ),
        (json!({"source": "CONFIGURATION"}), json!([])),
    ] {
        let request = json!({"filter": filter, "sort": [{"field": "id"}]});
        let answer = rest.search("global-task-listeners", request).await;
        assert_eq!(json!(values(&answer, "id")), found, "{filter}");
    }
    let (status, one) = rest.get("/global-task-listeners/a").await;
    assert_eq!(status, 200);
    assert_eq!(one["eventTypes"], json!(["creating", "completing"]));
    assert_eq!(rest.get("/global-task-listeners/c").await.0, 404);
}
