//! The evaluation of conditional start events, over gRPC and REST.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::rest::Rest;
use crate::support::*;
use serde_json::json;
use skep_gateway::proto::*;
use skep_protocol::*;
use tonic::Code;

/// A cluster with two partitions: definition 7 is unknown, and with `x` the deployment partition
/// starts an instance.
fn brokers() -> std::sync::Arc<Fake> {
    Fake::new(2, |partition, command| {
        let RecordValue::ConditionalEvaluation(asked) = &command.value else {
            panic!("{command:?}")
        };
        if asked.process_definition_key == 7 {
            return Ok(Err(Rejection::not_found("no such definition")));
        }
        let mut evaluated = asked.clone();
        if asked.variables.contains('x') && partition.0 == 1 {
            evaluated.started = vec![values::StartedInstance {
                process_definition_key: 5,
                process_instance_key: 6,
            }];
        }
        let intent = ConditionalEvaluationIntent::Evaluated;
        event(key(partition.0, 9), intent, evaluated)
    })
}

fn request(variables: &str, definition: Option<i64>) -> EvaluateConditionalRequest {
    EvaluateConditionalRequest {
        tenant_id: String::new(),
        process_definition_key: definition,
        variables: variables.to_owned(),
    }
}

#[tokio::test]
async fn an_evaluation_names_the_instances_that_it_started() {
    let mut client = start(brokers()).await.client;
    // Whichever partition is asked first.
    for _ in 0..2 {
        let answer = client.evaluate_conditional(request(r#"{"x":1}"#, None));
        let answer = answer.await.unwrap().into_inner();
        assert_eq!(answer.conditional_evaluation_key, key(1, 9));
        assert_eq!(answer.tenant_id, "<default>");
        let started = &answer.process_instances[0];
        assert_eq!(started.process_definition_key, 5);
        assert_eq!(started.process_instance_key, 6);
    }
    let answer = client.evaluate_conditional(request("", None)).await;
    assert!(answer.unwrap().into_inner().process_instances.is_empty());
    let status = client.evaluate_conditional(request("{}", Some(7))).await;
    assert_eq!(status.unwrap_err().code(), Code::NotFound);
}

#[tokio::test]
async fn conditions_are_evaluated_over_rest() {
    let rest = Rest::start(brokers()).await;
    let path = "/v2/conditionals/evaluation";
    let body = r#"{"variables": {"x": 1}}"#;
    let answer = rest.call("POST", path, body).await;
    assert_eq!(answer.status, 200);
    let expected = json!({
        "conditionalEvaluationKey": key(1, 9).to_string(),
        "tenantId": "<default>",
        "processInstances": [{"processDefinitionKey": "5", "processInstanceKey": "6"}],
    });
    assert_eq!(answer.body, expected);
    let body = r#"{"variables": {}, "processDefinitionKey": "7"}"#;
    assert_eq!(rest.call("POST", path, body).await.status, 404);
    let answer = rest.call("POST", path, "{}").await;
    assert_eq!(answer.status, 400);
    assert_eq!(answer.detail(), "No variables provided.");
}
