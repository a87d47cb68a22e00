//! Commands over REST: what reaches the brokers is what gRPC sends, and answers have REST's form.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::rest::Rest;
use crate::support::{Fake, Served, echo, event, key, start};
use serde_json::{Value, json};
use skep_gateway::proto::*;
use skep_protocol::values::{
    ActivateElement, AdHocSubProcessInstruction, DecisionEvaluation, DecisionMetadata, Deployment,
    EvaluatedDecision, FormMetadata, MatchedRule, ProcessInstanceResult, ProcessMetadata,
};
use skep_protocol::{
    Command, DecisionEvaluationIntent, DeploymentIntent, JobIntent, PartitionId,
    ProcessInstanceCreationIntent, ProcessInstanceIntent, RecordValue, Rejection,
};

/// Both APIs in front of the same brokers.
async fn both() -> (Rest, Served) {
    let brokers = Fake::new(1, |_, command| echo(command));
    (Rest::start(brokers.clone()).await, start(brokers).await)
}

/// Expects the last two commands to be the same.
fn expect_same(rest: &Rest, what: &str) {
    let seen = rest.brokers.seen();
    let [.., by_rest, by_grpc] = &seen[..] else {
        panic!("{what}: {seen:?}");
    };
    assert_eq!(by_rest, by_grpc, "{what}");
}

macro_rules! same {
    ($both:ident, $method:literal $path:expr, $body:tt, $call:ident($request:expr)) => {{
        let (rest, grpc) = &mut $both;
        let path = $path;
        let answer = rest.call($method, &path, &json!($body).to_string()).await;
        assert!(
            matches!(answer.status, 200 | 204),
            "{path}: {:?}",
            answer.body
        );
        grpc.client.$call($request).await.unwrap();
        expect_same(rest, &path);
    }};
}

#[tokio::test]
async fn half_an_emoji_becomes_a_replacement_character() {
    let (rest, mut grpc) = both().await;
    let (job_key, variables) = (key(1, 7), r#"{"\ud83d":"a\ud83d"}"#);
    let body = format!(r#"{{"errorMessage":"no\ud83d","variables":{variables}}}"#);
    let path = format!("/v2/jobs/{job_key}/failure");
    assert_eq!(rest.call("POST", &path, &body).await.status, 204);
    let request = FailJobRequest {
        job_key,
        error_message: "no\u{fffd}".to_owned(),
        variables: variables.to_owned(),
        ..Default::default()
    };
    grpc.client.fail_job(request).await.unwrap();
    expect_same(&rest, &path);
    let RecordValue::Job(job) = rest.brokers.seen().pop().unwrap().1.value else {
        panic!("the command is not about a job");
    };
    assert_eq!(job.variables, r#"{"\ufffd":"a\ufffd"}"#);
}

#[tokio::test]
async fn commands_about_instances_are_those_of_grpc() {
    let mut both = both().await;
    let instance = key(1, 7);
    let reference = Some(5);
    same!(both, "POST" format!("/v2/process-instances/{instance}/cancellation"), {"operationReference": 5},
    cancel_process_instance(CancelProcessInstanceRequest {
        process_instance_key: instance, operation_reference: reference,
    }));
    same!(both, "POST" format!("/v2/process-instances/{instance}/migration"), {
        "targetProcessDefinitionKey": "9", "operationReference": 5,
        "mappingInstructions": [{"sourceElementId": "a", "targetElementId": "b"}],
    }, migrate_process_instance(MigrateProcessInstanceRequest {
        process_instance_key: instance,
        migration_plan: Some(migrate_process_instance_request::MigrationPlan {
            target_process_definition_key: 9,
            mapping_instructions: vec![migrate_process_instance_request::MappingInstruction {
                source_element_id: "a".to_owned(), target_element_id: "b".to_owned(),
            }],
        }),
        operation_reference: reference,
    }));
    let activation = modify_process_instance_request::ActivateInstruction {
        element_id: "a".to_owned(),
        ancestor_element_instance_key: -1,
        variable_instructions: vec![modify_process_instance_request::VariableInstruction {
            variables: r#"{"x":1}"#.to_owned(),
            scope_id: String::new(),
        }],
    };
    same!(both, "POST" format!("/v2/process-instances/{instance}/modification"), {
        "activateInstructions": [{
            "elementId": "a", "ancestorElementInstanceKey": "-1", "variableInstructions": [{"variables": {"x": 1}}],
        }],
        "terminateInstructions": [{"elementInstanceKey": "8"}],
    }, modify_process_instance(ModifyProcessInstanceRequest {
        process_instance_key: instance,
        activate_instructions: vec![activation],
        terminate_instructions: vec![modify_process_instance_request::TerminateInstruction { element_instance_key: 8, ..Default::default() }],
        operation_reference: None, ..Default::default() }));
    for local in [false, true] {
        same!(both, "PUT" format!("/v2/element-instances/{instance}/variables"), {"variables": {"x": 1.50}, "local": local},
        set_variables(SetVariablesRequest {
            element_instance_key: instance, variables: r#"{"x":1.5}"#.to_owned(), local, operation_reference: None,
        }));
    }
    same!(both, "POST" format!("/v2/incidents/{instance}/resolution"), {},
        resolve_incident(ResolveIncidentRequest { incident_key: instance, operation_reference: None }));
    same!(both, "POST" format!("/v2/resources/{instance}/deletion"), {},
        delete_resource(DeleteResourceRequest { resource_key: instance, operation_reference: None, ..Default::default() }));
}

#[tokio::test]
async fn elements_of_an_ad_hoc_sub_process_are_activated() {
    let rest = Rest::echoing().await;
    let desk = key(1, 7);
    let path = format!("/v2/element-instances/ad-hoc-activities/{desk}/activation");
    let body = json!({
        "elements": [{"elementId": "a", "variables": {"x": 1}}, {"elementId": "b"}],
        "cancelRemainingInstances": true,
    });
    assert_eq!(
        rest.call("POST", &path, &body.to_string()).await.status,
        204
    );
    let element = |id: &str, variables: &str| ActivateElement {
        element_id: id.to_owned(),
        variables: variables.to_owned(),
    };
    let expected = AdHocSubProcessInstruction {
        ad_hoc_sub_process_instance_key: desk,
        activate_elements: vec![element("a", r#"{"x":1}"#), element("b", "")],
        cancel_remaining_instances: true,
        completion_condition_fulfilled: false,
    };
    let seen = rest.brokers.seen();
    let [(_, command)] = &seen[..] else {
        panic!("{seen:?}");
    };
    assert_eq!((command.key.0, &command.value), (desk, &expected.into()));
    for (body, detail) in [
        (json!({}), "No elements provided."),
        (json!({"elements": [{}]}), "No elementId provided."),
        (
            json!({"elements": [{"elementId": "a", "variables": [1]}]}),
            "root level object",
        ),
    ] {
        let answer = rest.call("POST", &path, &body.to_string()).await;
        assert_eq!(answer.status, 400);
        assert!(answer.detail().contains(detail), "{}", answer.detail());
    }
}

#[tokio::test]
async fn commands_about_jobs_are_those_of_grpc() {
    let mut both = both().await;
    let job_key = key(1, 7);
    let variables = || r#"{"a":[1]}"#.to_owned();
    same!(both, "POST" format!("/v2/jobs/{job_key}/completion"), {"variables": {"a": [1]}},
        complete_job(CompleteJobRequest { job_key, variables: variables(), ..Default::default() }));
    same!(both, "POST" format!("/v2/jobs/{job_key}/failure"), {
        "retries": 2, "errorMessage": "no", "retryBackOff": 30, "variables": {"a": [1]},
    }, fail_job(FailJobRequest {
        job_key, retries: 2, error_message: "no".to_owned(), retry_back_off: 30, variables: variables(), ..Default::default() }));
    same!(both, "POST" format!("/v2/jobs/{job_key}/failure"), {},
        fail_job(FailJobRequest { job_key, ..Default::default() }));
    same!(both, "POST" format!("/v2/jobs/{job_key}/error"), {
        "errorCode": "e", "errorMessage": null, "variables": {"a": [1]},
    }, throw_error(ThrowErrorRequest {
        job_key, error_code: "e".to_owned(), error_message: String::new(), variables: variables(), ..Default::default() }));
    let body = json!({"changeset": {"retries": 3, "timeout": 3000}, "operationReference": 1});
    both.0
        .call("PATCH", &format!("/v2/jobs/{job_key}"), &body.to_string())
        .await;
    let (_, update) = both.0.brokers.seen().pop().unwrap();
    assert_eq!(
        (update.intent.name(), update.operation_reference.0),
        ("UPDATE", 1)
    );
    assert!(
        matches!(update.value, skep_protocol::RecordValue::Job(job) if (job.retries, job.timeout) == (3, 3000))
    );
}

#[tokio::test]
async fn leases_priorities_and_business_ids_are_those_of_grpc() {
    let mut both = both().await;
    let (job_key, job_lease_token) = (key(1, 7), Some("t".to_owned()));
    same!(both, "POST" format!("/v2/jobs/{job_key}/completion"), {"jobLeaseToken": "t"},
        complete_job(CompleteJobRequest { job_key, job_lease_token: job_lease_token.clone(), ..Default::default() }));
    same!(both, "POST" format!("/v2/jobs/{job_key}/failure"), {"jobLeaseToken": "t"},
        fail_job(FailJobRequest { job_key, job_lease_token: job_lease_token.clone(), ..Default::default() }));
    same!(both, "POST" format!("/v2/jobs/{job_key}/error"), {"errorCode": "e", "jobLeaseToken": "t"},
    throw_error(ThrowErrorRequest {
        job_key, error_code: "e".to_owned(), job_lease_token: job_lease_token.clone(), ..Default::default()
    }));
    same!(both, "PATCH" format!("/v2/jobs/{job_key}"), {"changeset": {"priority": -3}, "jobLeaseToken": "t"},
    update_job_priority(UpdateJobPriorityRequest {
        job_key, priority: Some(-3), job_lease_token: job_lease_token.clone(), ..Default::default()
    }));
    let instance = key(1, 8);
    same!(both, "POST" format!("/v2/process-instances/{instance}/business-id-assignment"), {"businessId": "b"},
    assign_process_instance_business_id(AssignProcessInstanceBusinessIdRequest {
        process_instance_key: instance, business_id: "b".to_owned(), ..Default::default()
    }));
    let without = UpdateJobPriorityRequest::default();
    let refused = both
        .1
        .client
        .update_job_priority(without)
        .await
        .unwrap_err();
    assert_eq!(refused.code(), tonic::Code::InvalidArgument);
}

#[tokio::test]
async fn several_changes_of_a_job_are_one_command() {
    let rest = Rest::echoing().await;
    let path = format!("/v2/jobs/{}", key(1, 7));
    let body = r#"{"changeset": {"retries": 2, "timeout": 30, "priority": null}}"#;
    assert_eq!(rest.call("PATCH", &path, body).await.status, 204);
    let seen = rest.brokers.seen();
    let [(_, command)] = &seen[..] else {
        panic!("{seen:?}");
    };
    let RecordValue::Job(job) = &command.value else {
        panic!("{command:?}");
    };
    assert_eq!(command.intent, JobIntent::Update.into());
    assert_eq!((job.retries, job.timeout), (2, 30));
    assert_eq!(job.changed_attributes, ["retries", "timeout"]);
}

#[tokio::test]
async fn results_of_listeners_and_ad_hoc_jobs_are_those_of_grpc() {
    let mut both = both().await;
    let job_key = key(1, 7);
    let path = || format!("/v2/jobs/{job_key}/completion");
    let complete = |result| CompleteJobRequest {
        job_key,
        result: Some(result),
        ..Default::default()
    };
    same!(both, "POST" path(), {"result": {
        "type": "userTask", "denied": false, "corrections": {
            "assignee": "", "dueDate": null, "followUpDate": "2026-01-31T12:00:00Z",
            "candidateUsers": [], "candidateGroups": ["a", "b"], "priority": 80,
        },
    }}, complete_job(complete(JobResult {
        corrections: Some(JobResultCorrections {
            assignee: Some(String::new()),
            follow_up_date: Some("2026-01-31T12:00:00Z".to_owned()),
            candidate_users: Some(StringList::default()),
            candidate_groups: Some(StringList { values: vec!["a".to_owned(), "b".to_owned()] }),
            priority: Some(80),
            ..Default::default()
        }),
        ..Default::default()
    })));
    same!(both, "POST" path(), {"result": {"denied": true, "deniedReason": "no"}},
    complete_job(complete(JobResult {
        denied: Some(true), denied_reason: Some("no".to_owned()), ..Default::default()
    })));
    same!(both, "POST" path(), {"result": {
        "type": "adHocSubProcess", "isCancelRemainingInstances": true,
        "activateElements": [{"elementId": "a", "variables": {"x": 1}}],
    }}, complete_job(complete(JobResult {
        r#type: Some("adHocSubProcess".to_owned()),
        is_cancel_remaining_instances: Some(true),
        activate_elements: vec![JobResultActivateElement {
            element_id: "a".to_owned(), variables: r#"{"x":1}"#.to_owned(),
        }],
        ..Default::default()
    })));
    same!(both, "POST" path(), {"businessId": "b"},
        complete_job(CompleteJobRequest { job_key, business_id: Some("b".to_owned()), ..Default::default() }));
    // A result without a decision is none, as brokers of earlier releases expect it.
    same!(both, "POST" path(), {"result": {"type": "userTask"}},
        complete_job(CompleteJobRequest { job_key, ..Default::default() }));
}

#[tokio::test]
async fn messages_signals_and_new_instances_are_those_of_grpc() {
    let mut both = both().await;
    same!(both, "POST" "/v2/messages/publication".to_owned(), {
        "name": "m", "correlationKey": "k", "timeToLive": 3600000, "messageId": "i", "variables": {"a": 1}, "tenantId": "<default>",
        "businessId": "b",
    }, publish_message(PublishMessageRequest {
        business_id: Some("b".to_owned()),
        name: "m".to_owned(), correlation_key: "k".to_owned(), time_to_live: 3_600_000, message_id: "i".to_owned(),
        variables: r#"{"a":1}"#.to_owned(), tenant_id: String::new(),
    }));
    same!(both, "POST" "/v2/signals/broadcast".to_owned(), {"signalName": "s", "variables": {"a": 1}},
    broadcast_signal(BroadcastSignalRequest {
        signal_name: "s".to_owned(), variables: r#"{"a":1}"#.to_owned(), tenant_id: String::new(),
    }));
    let start = |element_id: &str| ProcessInstanceCreationStartInstruction {
        element_id: element_id.to_owned(),
    };
    same!(both, "POST" "/v2/process-instances".to_owned(), {
        "processDefinitionId": "p", "variables": {"a": 1}, "startInstructions": [{"elementId": "x"}, {"elementId": "y"}],
        "operationReference": 3,
    }, create_process_instance(CreateProcessInstanceRequest {
        process_definition_key: -1, bpmn_process_id: "p".to_owned(), version: -1, variables: r#"{"a":1}"#.to_owned(),
        start_instructions: vec![start("x"), start("y")], operation_reference: Some(3), ..Default::default()
    }));
}

#[tokio::test]
async fn new_instance_is_found_by_key_or_by_id_and_not_by_both() {
    let rest = Rest::echoing().await;
    for (body, status, detail) in [
        // What the Java client sends.
        (
            json!({"processDefinitionKey": "9", "processDefinitionVersion": -1, "tags": []}),
            200,
            "",
        ),
        (
            json!({"processDefinitionId": "p", "processDefinitionKey": null}),
            200,
            "",
        ),
        (
            json!({"processDefinitionId": "p", "processDefinitionKey": 9}),
            400,
            "Only one of",
        ),
        (
            json!({"processDefinitionId": "p", "processDefinitionVersion": 1, "processDefinitionVersionTag": "v1"}),
            400,
            "Only one of",
        ),
        (json!({"variables": {}}), 400, "At least one of"),
        (
            json!({"processDefinitionId": "p", "tenantId": "other"}),
            400,
            "multi-tenancy is disabled",
        ),
        (
            json!({"processDefinitionId": "p", "operationReference": 0}),
            400,
            "operationReference",
        ),
        (
            json!({"processDefinitionId": "p", "variables": [1]}),
            400,
            "root level object",
        ),
    ] {
        let answer = rest
            .call("POST", "/v2/process-instances", &body.to_string())
            .await;
        assert_eq!(answer.status, status, "{body}: {:?}", answer.body);
        if status == 400 {
            assert!(answer.detail().contains(detail), "{}", answer.detail());
        }
    }
    let seen = rest.brokers.seen();
    let [(_, by_key), (_, by_id)] = &seen[..] else {
        panic!("{seen:?}");
    };
    let found = |command: &Command| match &command.value {
        RecordValue::ProcessInstanceCreation(one) => (
            one.bpmn_process_id.clone(),
            one.version,
            one.process_definition_key,
        ),
        other => panic!("{other:?}"),
    };
    assert_eq!(found(by_key), (String::new(), -1, 9));
    assert_eq!(found(by_id), ("p".to_owned(), -1, -1));
}

#[tokio::test]
async fn new_instance_can_be_of_the_version_with_a_tag() {
    let rest = Rest::echoing().await;
    let body = r#"{"processDefinitionId": "p", "processDefinitionVersionTag": "stable"}"#;
    let answer = rest.call("POST", "/v2/process-instances", body).await;
    assert_eq!(answer.status, 200, "{:?}", answer.body);
    let seen = rest.brokers.seen();
    let RecordValue::ProcessInstanceCreation(creation) = &seen[0].1.value else {
        panic!("{seen:?}");
    };
    assert_eq!((creation.version, &*creation.version_tag), (-1, "stable"));
}

#[tokio::test]
async fn created_instance_has_every_field_and_no_variables() {
    let rest = Rest::echoing().await;
    let body =
        r#"{"processDefinitionId": "p", "processDefinitionVersion": 3, "variables": {"a": 1}}"#;
    let answer = rest.call("POST", "/v2/process-instances", body).await;
    let expected = json!({
        "processDefinitionId": "p", "processDefinitionVersion": 3, "processDefinitionKey": "-1",
        "processInstanceKey": "-1", "tenantId": "<default>", "variables": {}, "tags": [], "businessId": null,
    });
    assert_eq!(answer.body, expected);
}

#[tokio::test]
async fn awaited_instance_is_answered_with_its_variables() {
    let done = |_: PartitionId, command: &Command| {
        let RecordValue::ProcessInstanceCreation(asked) = &command.value else {
            panic!("{command:?}");
        };
        assert_eq!(asked.fetch_variables, ["x"]);
        let intent = ProcessInstanceCreationIntent::CreateWithAwaitingResult;
        assert_eq!(command.intent, intent.into());
        let result = ProcessInstanceResult {
            variables: r#"{"x":1.50}"#.to_owned(),
            ..Default::default()
        };
        event(key(1, 1), ProcessInstanceIntent::ElementCompleted, result)
    };
    let rest = Rest::start(Fake::new(1, done)).await;
    let body = r#"{"processDefinitionId": "p", "awaitCompletion": true, "fetchVariables": ["x"]}"#;
    let answer = rest.call("POST", "/v2/process-instances", body).await;
    assert_eq!(
        (answer.status, &answer.body["variables"]),
        (200, &json!({"x": 1.5}))
    );
}

#[tokio::test]
async fn instance_that_does_not_complete_in_time_gives_504() {
    let never = |_: PartitionId, _: &Command| futures::FutureExt::boxed(std::future::pending());
    let rest = Rest::start(Fake::slow(1, never)).await;
    let body = r#"{"processDefinitionId": "p", "awaitCompletion": true, "requestTimeout": 10}"#;
    let answer = rest.call("POST", "/v2/process-instances", body).await;
    assert_eq!(
        (answer.status, &answer.body["title"]),
        (504, &json!("DEADLINE_EXCEEDED"))
    );
}

const BOUNDARY: &str = "multipart/form-data; boundary=b";

fn part(disposition: &str, content: &str) -> String {
    format!("--b\r\nContent-Disposition: form-data; {disposition}\r\n\r\n{content}\r\n")
}

#[tokio::test]
async fn deployment_keeps_file_names_and_answers_one_member_each() {
    let deploy = |_: PartitionId, command: &Command| {
        let RecordValue::Deployment(asked) = &command.value else {
            panic!("{command:?}");
        };
        let names = asked
            .resources
            .iter()
            .map(|one| (&*one.resource_name, &*one.resource));
        let expected = [("a b.bpmn", &b"<x>"[..]), ("ü.dmn", b"")];
        assert_eq!(names.collect::<Vec<_>>(), expected);
        let created = Deployment {
            processes: vec![ProcessMetadata {
                process_definition_key: 8,
                ..Default::default()
            }],
            decisions: vec![DecisionMetadata::default()],
            decision_requirements: vec![Default::default()],
            forms: vec![FormMetadata::default()],
            ..Default::default()
        };
        event(key(1, 7), DeploymentIntent::Created, created)
    };
    let rest = Rest::start(Fake::new(1, deploy)).await;
    let body = part("name=\"resources\"; filename=\"a b.bpmn\"", "<x>")
        + &part("name=\"resources\"; filename=\"ü.dmn\"", "")
        + &part("name=\"tenantId\"", "<default>")
        + "--b--\r\n";
    let answer = rest
        .call_as(BOUNDARY, "POST", "/v2/deployments", &body)
        .await;
    assert_eq!(answer.status, 200, "{:?}", answer.body);
    assert_eq!(answer.body["deploymentKey"], key(1, 7).to_string());
    let deployments = answer.body["deployments"].as_array().unwrap();
    let members = deployments.iter().map(|one| {
        let given = one
            .as_object()
            .unwrap()
            .iter()
            .filter(|(_, value)| !value.is_null());
        given.map(|(name, _)| name.as_str()).collect::<Vec<_>>()
    });
    let expected = [
        "processDefinition",
        "decisionDefinition",
        "decisionRequirements",
        "form",
    ];
    assert_eq!(members.collect::<Vec<_>>(), expected.map(|name| vec![name]));
    assert_eq!(
        deployments[0]["processDefinition"]["processDefinitionKey"],
        "8"
    );
}

#[tokio::test]
async fn deployment_without_file_names_or_parts_is_refused() {
    let rest = Rest::echoing().await;
    let nameless = part("name=\"resources\"", "<x>") + "--b--";
    let other = part("name=\"tenantId\"", "other") + "--b--";
    let model = part("name=resources; filename=a.bpmn", "<x>");
    let misnamed = model.clone() + &part("name=resource; filename=b.bpmn", "<x>") + "--b--";
    let tenants =
        model + &part("name=tenantId", "a") + &part("name=tenantId", "<default>") + "--b--";
    for (kind, body, status) in [
        (BOUNDARY, &*nameless, 400),
        (BOUNDARY, &*other, 400),
        (BOUNDARY, "", 400),
        (BOUNDARY, "--b", 400),
        (BOUNDARY, &misnamed, 400),
        (BOUNDARY, &tenants, 400),
        ("multipart/form-data", "--b--", 400),
        ("application/json", "{}", 415),
    ] {
        let answer = rest.call_as(kind, "POST", "/v2/deployments", body).await;
        assert_eq!(answer.status, status, "{body}");
        assert_eq!(answer.kind, "application/problem+json");
    }
    assert_eq!(rest.brokers.seen(), []);
}

#[tokio::test]
async fn evaluated_decision_has_texts_and_numbered_rules() {
    let evaluate = |_: PartitionId, command: &Command| {
        let RecordValue::DecisionEvaluation(asked) = &command.value else {
            panic!("{command:?}");
        };
        let evaluated = DecisionEvaluation {
            decision_output: "\"yes\"".to_owned(),
            evaluated_decisions: vec![EvaluatedDecision {
                matched_rules: vec![MatchedRule {
                    rule_index: 1,
                    ..Default::default()
                }],
                ..Default::default()
            }],
            ..asked.clone()
        };
        event(key(1, 7), DecisionEvaluationIntent::Evaluated, evaluated)
    };
    let rest = Rest::start(Fake::new(1, evaluate)).await;
    let path = "/v2/decision-definitions/evaluation";
    let answer = rest
        .call("POST", path, r#"{"decisionDefinitionId": "d"}"#)
        .await;
    assert_eq!(answer.status, 200, "{:?}", answer.body);
    assert_eq!(answer.body["output"], "\"yes\"");
    assert_eq!(answer.body["failureMessage"], Value::Null);
    let decision = &answer.body["evaluatedDecisions"][0];
    assert_eq!(
        decision["decisionEvaluationInstanceKey"],
        format!("{}-1", key(1, 7))
    );
    assert_eq!(decision["matchedRules"][0]["ruleIndex"], 1);
    assert_eq!(rest.call("POST", path, "{}").await.status, 400);
}

#[tokio::test]
async fn missing_values_are_named() {
    let rest = Rest::echoing().await;
    let instance = key(1, 7);
    for (method, path, body, detail) in [
        (
            "POST",
            format!("jobs/{instance}/error"),
            "{}",
            "No errorCode provided.",
        ),
        (
            "PATCH",
            format!("jobs/{instance}"),
            "{}",
            "No update data provided.",
        ),
        (
            "PATCH",
            format!("jobs/{instance}"),
            r#"{"changeset": {}}"#,
            "No update data provided.",
        ),
        (
            "POST",
            "messages/publication".to_owned(),
            "",
            "No name provided.",
        ),
        (
            "POST",
            "signals/broadcast".to_owned(),
            "{}",
            "No signalName provided.",
        ),
        (
            "PUT",
            format!("element-instances/{instance}/variables"),
            "{}",
            "No variables provided.",
        ),
        (
            "POST",
            format!("process-instances/{instance}/migration"),
            "{}",
            "No targetProcessDefinitionKey",
        ),
        (
            "POST",
            "jobs/abc/completion".to_owned(),
            "",
            "the path has 'abc'",
        ),
    ] {
        let answer = rest.call(method, &format!("/v2/{path}"), body).await;
        assert_eq!(
            (answer.status, &answer.body["title"]),
            (400, &json!("INVALID_ARGUMENT")),
            "{path}"
        );
        assert!(
            answer.detail().contains(detail),
            "{path}: {}",
            answer.detail()
        );
    }
    assert_eq!(rest.brokers.seen(), []);
}

#[tokio::test]
async fn rejection_has_the_same_text_in_both_apis() {
    let refuse =
        |_: PartitionId, _: &Command| Ok(Err(Rejection::invalid_state("no 'ü'".to_owned())));
    let brokers = Fake::new(1, refuse);
    let rest = Rest::start(brokers.clone()).await;
    let mut grpc = start(brokers).await;
    let request = CancelProcessInstanceRequest {
        process_instance_key: key(1, 7),
        operation_reference: None,
    };
    let status = grpc
        .client
        .cancel_process_instance(request)
        .await
        .unwrap_err();
    let path = format!("/v2/process-instances/{}/cancellation", key(1, 7));
    let answer = rest.call("POST", &path, "").await;
    assert_eq!(
        (answer.status, &answer.body["title"]),
        (409, &json!("INVALID_STATE"))
    );
    assert_eq!(answer.detail(), status.message());
}
