//! Requests for what came with 8.8 and later: correlation, clock, batch operations, moves, tags.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::rest::Rest;
use crate::support::{Fake, echo, event, key};
use serde_json::{Value, json};
use skep_protocol::routing::message_partition;
use skep_protocol::values::{
    BatchOperationCreation, MessageCorrelation, ProcessInstanceModification,
};
use skep_protocol::{
    ClockIntent, Command, MessageCorrelationIntent, PartitionId, RecordValue, Rejection,
};

const FIND_P: &str = r#"{"filter": {"processDefinitionId": "p"}}"#;

#[tokio::test]
async fn correlation_answers_which_instance_has_the_message() {
    let correlate = |_: PartitionId, command: &Command| {
        let RecordValue::MessageCorrelation(sent) = &command.value else {
            panic!("{command:?}");
        };
        let correlated = MessageCorrelation {
            message_key: 5,
            process_instance_key: 6,
            ..sent.clone()
        };
        event(5, MessageCorrelationIntent::Correlated, correlated)
    };
    let rest = Rest::start(Fake::new(3, correlate)).await;
    let body = r#"{"name": "m", "correlationKey": "a", "variables": {"x": 1}}"#;
    let answer = rest.call("POST", "/v2/messages/correlation", body).await;
    let expected = json!({"messageKey": "5", "processInstanceKey": "6", "tenantId": "<default>"});
    assert_eq!((answer.status, &answer.body), (200, &expected));
    assert_eq!(rest.command().0, message_partition("a", 3));
}

#[tokio::test]
async fn clock_is_pinned_and_reset() {
    let rest = Rest::echoing().await;
    let pinned = rest
        .call("PUT", "/v2/clock", r#"{"timestamp": 1000}"#)
        .await;
    let reset = rest.call("POST", "/v2/clock/reset", "").await;
    assert_eq!((pinned.status, reset.status), (204, 204));
    let seen = rest.brokers.seen();
    let intents: Vec<_> = seen.iter().map(|(_, command)| command.intent).collect();
    assert_eq!(
        intents,
        [ClockIntent::Pin.into(), ClockIntent::Reset.into()]
    );
    for body in ["{}", r#"{"timestamp": -1}"#] {
        assert_eq!(rest.call("PUT", "/v2/clock", body).await.status, 400);
    }
}

fn batch(rest: &Rest) -> BatchOperationCreation {
    let RecordValue::BatchOperationCreation(creation) = rest.command().1.value else {
        panic!("{:?}", rest.command());
    };
    creation
}

#[tokio::test]
async fn batch_operation_has_its_filter_and_its_plan() {
    let move_all = r#"{"filter": {"processDefinitionId": "p"},
        "moveInstructions": [{"sourceElementId": "a", "targetElementId": "b"}]}"#;
    let migrate = r#"{"filter": {"processDefinitionId": "p"}, "migrationPlan": {
        "targetProcessDefinitionKey": "9", "mappingInstructions": [{"sourceElementId": "a", "targetElementId": "b"}]}}"#;
    let change = r#"{"filter": {"processDefinitionId": "p"}, "changeset": {"priority": 5}}"#;
    for (path, body, kind) in [
        ("jobs/batch-update", change, "UPDATE_JOB"),
        (
            "process-instances/cancellation",
            FIND_P,
            "CANCEL_PROCESS_INSTANCE",
        ),
        (
            "process-instances/suspension",
            FIND_P,
            "SUSPEND_PROCESS_INSTANCE",
        ),
        (
            "process-instances/resumption",
            FIND_P,
            "RESUME_PROCESS_INSTANCE",
        ),
        (
            "process-instances/incident-resolution",
            FIND_P,
            "RESOLVE_INCIDENT",
        ),
        (
            "process-instances/deletion",
            FIND_P,
            "DELETE_PROCESS_INSTANCE",
        ),
        (
            "process-instances/modification",
            move_all,
            "MODIFY_PROCESS_INSTANCE",
        ),
        (
            "process-instances/migration",
            migrate,
            "MIGRATE_PROCESS_INSTANCE",
        ),
    ] {
        let rest = Rest::echoing().await;
        let answer = rest.call("POST", &format!("/v2/{path}"), body).await;
        assert_eq!(answer.status, 200, "{path}: {:?}", answer.body);
        assert_eq!(answer.body["batchOperationType"], kind);
        let creation = batch(&rest);
        assert_eq!(creation.batch_operation_type().name(), kind);
        assert!(creation.entity_filter.contains("processDefinitionId"));
        let steps = creation.move_instructions.len() + creation.mapping_instructions.len();
        assert_eq!(
            steps,
            usize::from(body.contains("sourceElementId")),
            "{path}"
        );
    }
}

#[tokio::test]
async fn nobody_changes_everything_by_mistake() {
    let rest = Rest::echoing().await;
    for body in [
        "",
        "{}",
        r#"{"filter": {}}"#,
        r#"{"filter": null}"#,
        r#"{"filter": {"state": {"$in": []}}}"#,
        r#"{"filter": {"elementId": {"$in": [], "$notIn": []}}}"#,
        r#"{"filter": {"errorMessage": {"$in": []}}}"#,
        r#"{"filter": {"$or": [{}]}}"#,
        r#"{"filter": {"$or": [{"state": "ACTIVE"}, {"elementId": {"$in": []}}]}}"#,
    ] {
        let answer = rest
            .call("POST", "/v2/process-instances/cancellation", body)
            .await;
        assert_eq!(answer.status, 400, "{body}");
    }
    let unknown = r#"{"filter": {"processDefinitionIdd": "p"}}"#;
    let answer = rest
        .call("POST", "/v2/process-instances/cancellation", unknown)
        .await;
    assert!(
        answer.detail().contains("filter.processDefinitionIdd"),
        "{}",
        answer.detail()
    );
    assert_eq!(rest.brokers.seen(), []);
}

#[tokio::test]
async fn batch_operation_is_managed_by_its_key() {
    for (below, intent) in [
        ("cancellation", "CANCEL"),
        ("suspension", "SUSPEND"),
        ("resumption", "RESUME"),
    ] {
        let rest = Rest::echoing().await;
        let path = format!("/v2/batch-operations/{}/{below}", key(2, 7));
        assert_eq!(rest.call("POST", &path, "{}").await.status, 204);
        let (partition, command) = rest.command();
        assert_eq!((partition, command.intent.name()), (PartitionId(2), intent));
    }
}

#[tokio::test]
async fn history_is_deleted_only_if_there_is_some() {
    let rest = Rest::echoing().await;
    let path = format!("/v2/process-instances/{}/deletion", key(1, 7));
    assert_eq!(
        rest.call("POST", &path, "").await.status,
        403,
        "there is no index"
    );
    rest.brokers.set_rows([]);
    assert_eq!(rest.call("POST", &path, "").await.status, 404);
    assert_eq!(rest.brokers.seen(), []);
    rest.brokers.set_rows(["{}".to_owned()]);
    assert_eq!(rest.call("POST", &path, "").await.status, 204);
    assert_eq!(rest.command().1.key.0, key(1, 7));
}

#[tokio::test]
async fn instance_with_a_business_id_has_its_partition() {
    let rest = Rest::start(Fake::new(3, |_, command| echo(command))).await;
    let body = json!({
        "processDefinitionId": "p", "businessId": "a", "tags": ["t"],
        "runtimeInstructions": [{"type": "TERMINATE_PROCESS_INSTANCE", "afterElementId": "e"}],
    });
    let answer = rest
        .call("POST", "/v2/process-instances", &body.to_string())
        .await;
    assert_eq!(
        (&answer.body["businessId"], &answer.body["tags"]),
        (&json!("a"), &json!(["t"]))
    );
    let (partition, command) = rest.command();
    assert_eq!(partition, message_partition("a", 3));
    let RecordValue::ProcessInstanceCreation(creation) = command.value else {
        panic!("{command:?}");
    };
    assert_eq!(creation.terminate_after, ["e"]);
    for wrong in [
        json!({"processDefinitionId": "p", "businessId": ""}),
        json!({"processDefinitionId": "p", "runtimeInstructions": [{"type": "OTHER"}]}),
    ] {
        let answer = rest
            .call("POST", "/v2/process-instances", &wrong.to_string())
            .await;
        assert_eq!(answer.status, 400, "{wrong}");
    }
}

#[tokio::test]
async fn partition_of_a_business_id_may_learn_the_process_later() {
    let learns = std::sync::atomic::AtomicU32::new(0);
    let script = move |partition: PartitionId, command: &Command| {
        assert_eq!(partition, message_partition("a", 3));
        match learns.fetch_add(1, std::sync::atomic::Ordering::SeqCst) {
            0 => Ok(Err(Rejection::not_found("not yet".to_owned()))),
            _ => echo(command),
        }
    };
    assert_ne!(message_partition("a", 3), PartitionId(1));
    let rest = Rest::start(Fake::new(3, script)).await;
    let body = r#"{"processDefinitionId": "p", "businessId": "a"}"#;
    assert_eq!(
        rest.call("POST", "/v2/process-instances", body)
            .await
            .status,
        200
    );
}

/// The last modification that the brokers received.
fn modification(rest: &Rest) -> ProcessInstanceModification {
    let (_, command) = rest.brokers.seen().pop().unwrap();
    let RecordValue::ProcessInstanceModification(modification) = command.value else {
        panic!("{command:?}");
    };
    modification
}

#[tokio::test]
async fn moves_have_a_source_and_one_of_three_scopes() {
    let rest = Rest::echoing().await;
    let path = format!("/v2/process-instances/{}/modification", key(1, 7));
    let source = json!({"sourceType": "byId", "sourceElementId": "a"});
    let moved = |scope: Value| {
        json!({"moveInstructions": [{
            "sourceElementInstruction": source, "targetElementId": "b", "ancestorScopeInstruction": scope,
        }]})
    };
    let scopes = [
        (json!({"ancestorScopeType": "inferred"}), (-1, true, false)),
        (
            json!({"ancestorScopeType": "sourceParent"}),
            (-1, false, true),
        ),
        (
            json!({"ancestorScopeType": "direct", "ancestorElementInstanceKey": "9"}),
            (9, false, false),
        ),
        (Value::Null, (-1, false, false)),
    ];
    for (scope, expected) in scopes {
        let answer = rest.call("POST", &path, &moved(scope).to_string()).await;
        assert_eq!(answer.status, 204, "{:?}", answer.body);
        let one = modification(&rest).move_instructions.remove(0);
        assert_eq!(
            (&*one.source_element_id, &*one.target_element_id),
            ("a", "b")
        );
        let found = (
            one.ancestor_scope_key,
            one.infer_ancestor_scope_from_source_hierarchy,
            one.use_source_parent_key_as_ancestor_scope_key,
        );
        assert_eq!(found, expected);
    }
    let wrong = moved(json!({"ancestorScopeType": "nearest"}));
    assert_eq!(
        rest.call("POST", &path, &wrong.to_string()).await.status,
        400
    );
    let by_key = json!({"moveInstructions": [{
        "sourceElementInstruction": {"sourceType": "byKey", "sourceElementInstanceKey": "8"}, "targetElementId": "b",
    }]});
    assert_eq!(
        rest.call("POST", &path, &by_key.to_string()).await.status,
        204
    );
    let one = modification(&rest).move_instructions.remove(0);
    assert_eq!(
        (one.source_element_instance_key, &*one.source_element_id),
        (8, "")
    );
}

#[tokio::test]
async fn an_element_or_an_element_instance_is_terminated() {
    let rest = Rest::echoing().await;
    let path = format!("/v2/process-instances/{}/modification", key(1, 7));
    let body = r#"{"terminateInstructions": [{"elementId": "a"}, {"elementInstanceKey": "8"}]}"#;
    assert_eq!(rest.call("POST", &path, body).await.status, 204);
    let modification = modification(&rest);
    assert_eq!(modification.terminate_element_ids, ["a"]);
    assert_eq!(modification.terminate_instructions.len(), 1);
    for wrong in [r#"{"elementId": "a", "elementInstanceKey": "8"}"#, "{}"] {
        let body = format!(r#"{{"terminateInstructions": [{wrong}]}}"#);
        assert_eq!(rest.call("POST", &path, &body).await.status, 400);
    }
}

#[tokio::test]
async fn usage_needs_a_period() {
    let rest = Rest::echoing().await;
    rest.brokers.set_rows(["{}".to_owned()]);
    let path = "/v2/system/usage-metrics";
    assert_eq!(rest.call("GET", path, "").await.status, 400);
    let path = format!("{path}?startTime=2026-01-01T00%3A00Z&endTime=2027-01-01T00:00:00.000Z");
    let answer = rest.call("GET", &path, "").await;
    // Each of the two partitions has one.
    let expected = json!({
        "activeTenants": 1, "processInstances": 2, "decisionInstances": 2, "assignees": 1, "tenants": {},
    });
    assert_eq!(answer.body, expected);
}
