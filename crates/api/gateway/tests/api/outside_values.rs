//! Cluster variables, expressions and secrets over the REST API.

use serde_json::json;
use skep_gateway::{GatewayConfig, SecretStore};
use skep_protocol::values::{ActivatedJob, Expression, Job, JobBatch, SecretPlace};
use skep_protocol::{
    Command, ExpressionIntent, Intent, JobBatchIntent, Key, RecordValue, SecretReferenceIntent,
};

use crate::support::rest::Rest;
use crate::support::{Fake, echo};

#[tokio::test]
async fn cluster_variables_are_set_on_the_first_partition() {
    let rest = Rest::echoing().await;
    let body = json!({"name": "a", "value": {"b": [1]}, "metadata": {"n": 1, "t": "x"}});
    let path = "/v2/cluster-variables/global";
    let answer = rest.call("POST", path, &body.to_string()).await;
    assert_eq!(answer.status, 200, "{}", answer.body);
    assert_eq!(
        answer.body,
        json!({
            "name": "a", "value": "{\"b\":[1]}", "scope": "GLOBAL", "tenantId": null, "kind": "JSON",
            "metadata": {"n": 1, "t": "x"},
        })
    );
    let (partition, command) = rest.command();
    assert_eq!((partition.0, command.key), (1, Key::NONE));
}

#[tokio::test]
async fn variables_that_can_not_be_are_refused() {
    let rest = Rest::echoing().await;
    let path = "/v2/cluster-variables/global";
    for (path, body) in [
        (path, json!({"value": 1})),
        (path, json!({"name": "a"})),
        (path, json!({"name": "a", "value": 1, "kind": "OTHER"})),
        (
            path,
            json!({"name": "a", "value": 1, "metadata": {"b": true}}),
        ),
        (path, json!({"name": "a", "value": 1, "metadata": []})),
        (
            "/v2/cluster-variables/tenants/other",
            json!({"name": "a", "value": 1}),
        ),
    ] {
        let answer = rest.call("POST", path, &body.to_string()).await;
        assert_eq!(answer.status, 400, "{body}: {}", answer.body);
    }
    assert!(rest.brokers.seen().is_empty());
}

fn job_with_secret(key: i64, name: &str) -> ActivatedJob {
    ActivatedJob {
        key,
        job: Some(Job {
            job_type: "t".into(),
            retries: 3,
            variables: format!(r#"{{"a":"camunda.secrets.{name}"}}"#),
            secret_references: vec![SecretPlace {
                name: name.to_owned(),
                path: "/a".to_owned(),
            }],
            ..Job::default()
        }),
        ..ActivatedJob::default()
    }
}

/// A REST API with a secret, whose brokers have a job with it and one with another.
async fn with_secret(directory: &std::path::Path) -> Rest {
    std::fs::write(directory.join("KNOWN"), "s3cret\n").unwrap();
    let config = GatewayConfig {
        secrets: SecretStore::Files(directory.to_owned()),
        ..GatewayConfig::default()
    };
    let brokers = Fake::new(1, |_, command| {
        let RecordValue::JobBatch(asked) = &command.value else {
            return echo(command);
        };
        assert!(asked.fills_secrets);
        let key = 1 << 51;
        let batch = JobBatch {
            jobs: vec![
                job_with_secret(key + 1, "KNOWN"),
                job_with_secret(key + 2, "GONE"),
            ],
            ..asked.clone()
        };
        let intent = JobBatchIntent::Activated;
        echo(&Command::new(command.key, intent, batch))
    });
    Rest::start_with(brokers, config).await
}

#[tokio::test]
async fn a_worker_gets_secrets_and_the_engine_those_that_are_missing() {
    let directory = tempfile::tempdir().unwrap();
    let rest = with_secret(directory.path()).await;
    let body = json!({"type": "t", "timeout": 1000, "maxJobsToActivate": 2});
    let answer = rest
        .call("POST", "/v2/jobs/activation", &body.to_string())
        .await;
    let jobs = answer.body["jobs"].as_array().unwrap();
    assert_eq!(jobs.len(), 1, "{}", answer.body);
    assert_eq!(jobs[0]["variables"], json!({"a": "s3cret"}));
    let intent = Intent::from(SecretReferenceIntent::ResolutionFail);
    let seen = rest.brokers.seen();
    let failed: Vec<_> = seen
        .iter()
        .filter(|(_, one)| one.intent == intent)
        .collect();
    assert_eq!(failed.len(), 1);
    assert_eq!(failed[0].1.key.0, (1 << 51) + 2);
    assert!(!format!("{seen:?}").contains("s3cret"));
}

#[tokio::test]
async fn connectors_resolve_and_list_references() {
    let directory = tempfile::tempdir().unwrap();
    let rest = with_secret(directory.path()).await;
    let references = json!({"references": [
        "camunda.secrets.KNOWN", "camunda.secrets.GONE", "camunda.secrets.../x", "KNOWN", "camunda.secrets.KNOWN",
    ]});
    let answer = rest
        .call("POST", "/v2/secrets/resolve", &references.to_string())
        .await;
    assert_eq!(
        answer.body["resolved"],
        json!([{"reference": "camunda.secrets.KNOWN", "value": "s3cret"}])
    );
    let errors = answer.body["errors"].as_array().unwrap().iter();
    let codes: Vec<_> = errors.map(|one| one["code"].clone()).collect();
    assert_eq!(
        codes,
        ["INVALID_REFERENCE", "INVALID_REFERENCE", "NOT_FOUND"]
    );
    let listed = rest.call("POST", "/v2/secrets/list", "").await;
    assert_eq!(
        listed.body,
        json!({"references": ["camunda.secrets.KNOWN"]})
    );
    for body in [
        json!({}),
        json!({"references": [null]}),
        json!({"references": vec!["camunda.secrets.A"; 21]}),
    ] {
        let answer = rest
            .call("POST", "/v2/secrets/resolve", &body.to_string())
            .await;
        assert_eq!(answer.status, 400, "{body}");
    }
}

#[tokio::test]
async fn expression_is_evaluated_where_its_scope_is() {
    let brokers = Fake::new(2, |_, command| {
        let RecordValue::Expression(asked) = &command.value else {
            return echo(command);
        };
        let evaluated = Expression {
            result: "[3]".to_owned(),
            warnings: vec!["w".to_owned()],
            referenced_secrets: vec!["A".to_owned()],
            ..asked.clone()
        };
        echo(&Command::new(
            command.key,
            ExpressionIntent::Evaluated,
            evaluated,
        ))
    });
    let rest = Rest::start(brokers).await;
    let scope = (2_i64 << 51) + 5;
    let body = json!({"expression": "=a", "variables": {"a": 1}, "scopeKey": scope.to_string()});
    let answer = rest
        .call("POST", "/v2/expression/evaluation", &body.to_string())
        .await;
    assert_eq!(
        answer.body,
        json!({
            "expression": "=a", "result": [3], "warnings": [{"message": "w"}],
            "referencedSecrets": [{"storeId": "default", "secretName": "A"}],
        })
    );
    let (partition, command) = rest.command();
    let RecordValue::Expression(asked) = command.value else {
        panic!("an expression is evaluated");
    };
    assert_eq!((partition.0, asked.scope_key), (2, scope));
}
