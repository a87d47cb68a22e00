//! Requests with `dryRun=true`: nothing is executed, whatever happens.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::time::Duration;

use crate::support::rest::Rest;
use crate::support::{Fake, event, key, topology};
use serde_json::{Value, json};
use skep_dispatch::Role;
use skep_gateway::GatewayConfig;
use skep_protocol::preview::{
    Backlog, ElementChange, Fate, Place, Preview, SentCommands, Wait, WaitKind,
};
use skep_protocol::values::{BpmnElementType, DecisionEvaluation};
use skep_protocol::{PartitionId, Rejection};

/// Requests that have dry runs: method, path below `/v2`, body and the command's intent.
fn repairs() -> Vec<(&'static str, String, &'static str, &'static str)> {
    let instance = key(2, 7);
    let below = |end: &str| format!("process-instances/{instance}/{end}");
    let activate = r#"{"activateInstructions": [{"elementId": "a"}]}"#;
    let migrate = r#"{"targetProcessDefinitionKey": "9", "mappingInstructions": []}"#;
    let set = r#"{"variables": {"x": 1}}"#;
    let variables = format!("element-instances/{instance}/variables");
    let incident = format!("incidents/{instance}/resolution");
    vec![
        ("POST", below("cancellation"), "{}", "CANCEL"),
        ("POST", below("suspension"), "{}", "SUSPEND"),
        ("POST", below("resumption"), "", "RESUME"),
        ("POST", below("modification"), activate, "MODIFY"),
        ("POST", below("migration"), migrate, "MIGRATE"),
        ("PUT", variables.clone(), set, "UPDATE"),
        ("POST", variables, set, "UPDATE"),
        ("POST", incident, "", "RESOLVE"),
    ]
}

#[tokio::test]
async fn every_repair_has_a_dry_run_that_executes_nothing() {
    for (method, path, body, intent) in repairs() {
        let rest = Rest::echoing().await;
        let dry = format!("/v2/{path}?dryRun=true");
        let answer = rest.call(method, &dry, body).await;
        assert_eq!(answer.status, 200, "{path}: {:?}", answer.body);
        assert_eq!(answer.body["accepted"], true);
        assert_eq!(rest.brokers.seen(), [], "{path}");
        let [(partition, tried)] = &rest.brokers.tried()[..] else {
            panic!("{path}: {:?}", rest.brokers.tried());
        };
        assert_eq!((*partition, tried.intent.name()), (PartitionId(2), intent));
        // The command itself is the one that was tried.
        let real = format!("/v2/{path}?dryRun=false");
        assert_eq!(rest.call(method, &real, body).await.status, 204, "{path}");
        assert_eq!(&rest.command().1, tried);
        assert_eq!(rest.brokers.tried().len(), 1);
    }
}

#[tokio::test]
async fn preview_says_what_would_happen() {
    let rest = Rest::echoing().await;
    let place = Place {
        element_id: "pay".to_owned(),
        element_name: "Pay".to_owned(),
        element_type: BpmnElementType::ServiceTask.into(),
        element_instance_key: 0,
        process_instance_key: 5,
        bpmn_process_id: "order".to_owned(),
    };
    let preview = Preview {
        changes: vec![ElementChange {
            fate: Fate::Activated.into(),
            place: place.clone(),
        }],
        waits_begun: vec![Wait {
            kind: WaitKind::Job.into(),
            place,
            subject: "payment".to_owned(),
            ..Wait::default()
        }],
        sent: vec![SentCommands {
            partition_id: 2,
            value_type: "MESSAGE_SUBSCRIPTION".to_owned(),
            intent: "CREATE".to_owned(),
            count: 3,
        }],
        ..Preview::default()
    };
    rest.brokers.set_preview(Ok(preview));
    let path = format!(
        "/v2/process-instances/{}/cancellation?dryRun=true",
        key(1, 7)
    );
    let body = rest.call("POST", &path, "").await.body;
    let change = json!({
        "change": "ACTIVATED", "elementId": "pay", "elementName": "Pay", "elementType": "SERVICE_TASK",
        "elementInstanceKey": null, "processInstanceKey": "5", "processDefinitionId": "order",
    });
    assert_eq!(body["changes"], json!([change]));
    let wait = &body["waitsBegun"][0];
    assert_eq!(wait["waitStateType"], "JOB");
    assert_eq!(
        (&wait["jobType"], &wait["messageName"]),
        (&json!("payment"), &Value::Null)
    );
    let sent = json!([{"partitionId": 2, "valueType": "MESSAGE_SUBSCRIPTION", "intent": "CREATE", "count": 3}]);
    assert_eq!(body["sentToPartitions"], sent);
    assert_eq!(
        (&body["rejection"], &body["isTruncated"]),
        (&Value::Null, &json!(false))
    );
}

#[tokio::test]
async fn rejection_is_that_of_the_command_itself() {
    let rest = Rest::echoing().await;
    let rejection = Rejection::not_found("there is no such instance");
    rest.brokers.set_preview(Err(rejection));
    let path = format!(
        "/v2/process-instances/{}/cancellation?dryRun=true",
        key(1, 7)
    );
    let answer = rest.call("POST", &path, "").await;
    assert_eq!(
        (answer.status, &answer.body["accepted"]),
        (200, &json!(false))
    );
    let detail = "Command 'CANCEL' rejected with code 'NOT_FOUND': there is no such instance";
    let expected = json!({"title": "NOT_FOUND", "status": 404, "detail": detail});
    assert_eq!(answer.body["rejection"], expected);
}

#[tokio::test]
async fn dry_run_in_a_body_executes_nothing() {
    for (method, path, body, _) in repairs() {
        let rest = Rest::echoing().await;
        let mut body: Value = serde_json::from_str(body).unwrap_or_else(|_| json!({}));
        body["dry_run"] = json!(true);
        let answer = rest
            .call(method, &format!("/v2/{path}"), &body.to_string())
            .await;
        assert_eq!(answer.status, 400, "{path}: {:?}", answer.body);
        assert_eq!(rest.brokers.seen(), [], "{path}");
    }
}

#[tokio::test]
async fn dry_run_is_refused_where_there_is_none() {
    let rest = Rest::echoing().await;
    let creation = r#"{"processDefinitionId": "p"}"#;
    let job = format!("/v2/jobs/{}/completion?dryRun=true", key(1, 7));
    let misspelt = format!(
        "/v2/process-instances/{}/cancellation?dryrun=true",
        key(1, 7)
    );
    for (path, body) in [
        ("/v2/process-instances?dryRun=true", creation),
        (&*job, "{}"),
        (&*misspelt, ""),
    ] {
        let answer = rest.call("POST", path, body).await;
        assert_eq!(answer.status, 400, "{path}: {:?}", answer.body);
    }
    assert_eq!(rest.brokers.seen(), []);
}

#[tokio::test]
async fn batch_operation_tries_some_of_its_items() {
    let filter = r#"{"filter": {"processDefinitionId": "p"}, "moveInstructions": [{"sourceElementId": "a", "targetElementId": "b"}],
        "migrationPlan": {"targetProcessDefinitionKey": "9", "mappingInstructions": []}}"#;
    let row = |number| {
        let key = key(2, number).to_string();
        json!({"processInstanceKey": key, "incidentKey": key}).to_string()
    };
    for (below, kind) in [
        ("cancellation", "CANCEL_PROCESS_INSTANCE"),
        ("suspension", "SUSPEND_PROCESS_INSTANCE"),
        ("resumption", "RESUME_PROCESS_INSTANCE"),
        ("incident-resolution", "RESOLVE_INCIDENT"),
        ("modification", "MODIFY_PROCESS_INSTANCE"),
        ("migration", "MIGRATE_PROCESS_INSTANCE"),
    ] {
        let rest = Rest::echoing().await;
        rest.brokers.set_rows((1..=30).map(row));
        let reason = "there is no element 'b' in '2251799813685249'";
        rest.brokers
            .set_preview(Err(Rejection::invalid_argument(reason)));
        let path = format!("/v2/process-instances/{below}?dryRun=true");
        let answer = rest.call("POST", &path, filter).await;
        assert_eq!(answer.status, 200, "{below}: {:?}", answer.body);
        let body = answer.body;
        assert_eq!(body["batchOperationType"], kind);
        // Both partitions have these rows.
        assert_eq!(body["itemsTotalCount"], 60);
        assert_eq!(
            (&body["acceptedCount"], &body["rejectedCount"]),
            (&json!(0), &json!(20))
        );
        assert_eq!(body["rejections"][0]["count"], 20);
        assert_eq!(body["sample"][0]["itemKey"], key(2, 1).to_string());
        assert_eq!(rest.brokers.seen(), [], "{below}");
        assert_eq!(rest.brokers.tried().len(), 20);
    }
    let rest = Rest::echoing().await;
    let deletion = "/v2/process-instances/deletion?dryRun=true";
    assert_eq!(rest.call("POST", deletion, filter).await.status, 400);
    assert_eq!(rest.brokers.seen(), []);
}

#[tokio::test]
async fn dry_run_of_a_decision_executes_nothing() {
    let rest = Rest::echoing().await;
    let decision = DecisionEvaluation {
        decision_output: "7".to_owned(),
        ..Default::default()
    };
    rest.brokers.set_preview(Ok(Preview {
        decision: Some(Box::new(decision)),
        ..Preview::default()
    }));
    let path = "/v2/decision-definitions/evaluation?dryRun=true";
    let body = rest
        .call("POST", path, r#"{"decisionDefinitionId": "d"}"#)
        .await
        .body;
    assert_eq!(
        [&body["output"], &body["decisionEvaluationKey"]],
        ["7", "-1"]
    );
    assert_eq!(rest.brokers.seen(), []);
}

#[tokio::test]
async fn change_for_all_partitions_waits_for_those_with_a_leader() {
    let backlogs = |sent, acknowledged| {
        let of = |(partition_id, acknowledged)| Backlog {
            partition_id,
            sent,
            acknowledged,
        };
        Ok(Preview {
            backlogs: [(2, acknowledged), (3, 0)].map(of).into(),
            ..Preview::default()
        })
    };
    let key = key(1, 7);
    for (method, path, body) in [
        ("PUT", "cluster-variables/global/rate", r#"{"value": 1}"#),
        ("DELETE", "global-task-listeners/audit", ""),
        ("POST", "signals/broadcast", r#"{"signalName": "s"}"#),
        ("PUT", "clock", r#"{"timestamp": 1}"#),
        ("POST", &format!("resources/{key}/deletion"), "{}"),
        ("POST", &format!("batch-operations/{key}/suspension"), ""),
    ] {
        let brokers = Fake::new(3, move |_, it| event(key, it.intent, it.value.clone()));
        brokers.set_topology(topology(3, &[1, 2], Role::Leader));
        brokers.set_preview(backlogs(5, 4));
        let config = GatewayConfig {
            request_timeout: Duration::from_secs(60),
            ..GatewayConfig::default()
        };
        let rest = Rest::start_with(brokers.clone(), config).await;
        let path = format!("/v2/{path}");
        let mut call = std::pin::pin!(rest.call(method, &path, body));
        while brokers.tried().len() < 3 {
            tokio::select! {
                answer = &mut call => panic!("{path} did not wait: {}", answer.body),
                () = tokio::task::yield_now() => {}
            }
        }
        // Commands that were sent later are not awaited.
        brokers.set_preview(backlogs(9, 5));
        let probes = brokers.tried().len();
        assert!(call.await.status < 300, "{path}");
        assert_eq!(brokers.tried().len(), probes + 1, "{path}");
    }
}
