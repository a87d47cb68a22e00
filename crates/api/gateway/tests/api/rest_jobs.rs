//! Activation of jobs over REST: validation, waiting, and what happens to jobs that nobody takes.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::support::rest::{Answer, Rest};
use crate::support::{Fake, batch, echo, job, key, wanted};
use futures::FutureExt;
use serde_json::{Value, json};
use skep_gateway::GatewayConfig;
use skep_protocol::values::{ActivatedJob, Job};
use skep_protocol::{Command, JobBatchIntent, JobIntent, PartitionId, RecordValue};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::Semaphore;
use tokio::time::Instant;

const PATH: &str = "/v2/jobs/activation";

/// What the Java client sends.
fn body(request_timeout: i64) -> String {
    let body = json!({
        "type": "pay", "worker": "default", "timeout": 300000, "maxJobsToActivate": 2,
        "requestTimeout": request_timeout, "tenantIds": ["<default>"],
    });
    body.to_string()
}

async fn activate(rest: &Rest, request_timeout: i64) -> Answer {
    rest.call("POST", PATH, &body(request_timeout)).await
}

#[tokio::test]
async fn activated_job_has_every_field_and_objects_as_objects() {
    let with_job = |_: PartitionId, command: &Command| match wanted(command) {
        Some(wanted) => {
            assert_eq!((wanted.timeout, wanted.max_jobs_to_activate), (300_000, 2));
            let job = Job {
                job_type: "pay".into(),
                deadline: 1_795_527_404_123,
                custom_headers: r#"{"h":"1"}"#.to_owned(),
                ..Job::default()
            };
            batch(vec![ActivatedJob {
                key: key(1, 7),
                job: Some(job),
                root_process_instance_key: key(1, 2),
            }])
        }
        None => echo(command),
    };
    let rest = Rest::start(Fake::new(1, with_job)).await;
    let answer = activate(&rest, -1).await;
    let expected = json!({
        "jobKey": key(1, 7).to_string(), "type": "pay", "processInstanceKey": "0", "processDefinitionId": "",
        "processDefinitionVersion": 0, "processDefinitionKey": "0", "elementId": "", "elementInstanceKey": "0",
        "customHeaders": {"h": "1"}, "worker": "", "retries": 0, "deadline": 1795527404123i64, "variables": {},
        "tenantId": "<default>", "physicalTenantId": "default", "kind": "BPMN_ELEMENT",
        "listenerEventType": "UNSPECIFIED", "userTask": null, "tags": [],
        "rootProcessInstanceKey": key(1, 2).to_string(),
        "businessId": null, "priority": 0, "jobLeaseToken": null,
    });
    assert_eq!(answer.body["jobs"], json!([expected]));
}

#[tokio::test]
async fn job_of_an_older_broker_names_no_root() {
    let rest = Rest::start(Fake::new(1, |_, _| batch(vec![job(key(1, 7), 3, "")]))).await;
    let answer = activate(&rest, -1).await;
    let job = &answer.body["jobs"][0];
    assert_eq!(job["jobKey"], key(1, 7).to_string());
    assert_eq!(job["rootProcessInstanceKey"], Value::Null);
}

#[tokio::test]
async fn every_fault_of_an_activation_is_named() {
    let rest = Rest::echoing().await;
    let answer = rest
        .call("POST", PATH, r#"{"type": " ", "timeout": 0}"#)
        .await;
    assert_eq!(answer.status, 400);
    let detail = "No type provided. The value for timeout is '0' but must be greater than 0. \
                  The value for maxJobsToActivate is '0' but must be greater than 0.";
    assert_eq!(answer.detail(), detail);
    let body = r#"{"type": "a", "timeout": 1, "maxJobsToActivate": 1, "tenantIds": ["x"]}"#;
    assert_eq!(rest.call("POST", PATH, body).await.status, 400);
}

#[tokio::test]
async fn without_jobs_the_answer_is_an_empty_list() {
    let rest = Rest::start(Fake::new(1, |_, _| batch(Vec::new()))).await;
    for wait in [-1, 30] {
        let begun = Instant::now();
        let answer = activate(&rest, wait).await;
        assert_eq!((answer.status, &answer.body), (200, &json!({"jobs": []})));
        let waited = i64::try_from(begun.elapsed().as_millis()).unwrap();
        assert!(waited >= wait, "it answers after {waited} ms");
    }
}

#[tokio::test]
async fn job_that_appears_during_the_wait_is_answered() {
    static HAS_JOB: AtomicBool = AtomicBool::new(false);
    let jobs = |_: PartitionId, command: &Command| match wanted(command) {
        Some(_) if HAS_JOB.swap(false, Ordering::SeqCst) => batch(vec![job(key(1, 7), 3, "")]),
        Some(_) => batch(Vec::new()),
        None => echo(command),
    };
    let rest = Rest::start(Fake::new(1, jobs)).await;
    // 0 is the gateway's default, ten seconds.
    let (answer, ()) = tokio::join!(activate(&rest, 0), async {
        rest.brokers.until_seen(JobBatchIntent::Activate, 1).await;
        HAS_JOB.store(true, Ordering::SeqCst);
        rest.brokers.announce("pay");
    });
    assert_eq!(answer.body["jobs"][0]["jobKey"], key(1, 7).to_string());
}

#[tokio::test]
async fn jobs_of_a_client_that_left_are_returned() {
    let gate = Arc::new(Semaphore::new(0));
    let left = Arc::clone(&gate);
    let when_left = move |_: PartitionId, command: &Command| match wanted(command) {
        Some(_) => {
            let left = Arc::clone(&left);
            let jobs = async move {
                let _open = left.acquire().await.unwrap();
                batch(vec![job(key(1, 7), 3, "")])
            };
            jobs.boxed()
        }
        None => std::future::ready(echo(command)).boxed(),
    };
    let rest = Rest::start_with(Fake::slow(1, when_left), GatewayConfig::default()).await;
    let mut connection = TcpStream::connect(&rest.address).await.unwrap();
    let body = body(0);
    let length = body.len();
    let head = format!("POST {PATH} HTTP/1.1\r\nhost: x\r\ncontent-length: {length}\r\n\r\n{body}");
    connection.write_all(head.as_bytes()).await.unwrap();
    rest.brokers.until_seen(JobBatchIntent::Activate, 1).await;
    // Once the gateway has closed its side, too, it knows that the client has gone.
    connection.shutdown().await.unwrap();
    assert_eq!(connection.read(&mut [0]).await.unwrap(), 0);
    gate.add_permits(1);
    let returned = rest.brokers.until_seen(JobIntent::Fail, 1).await;
    let RecordValue::Job(job) = &returned[0].value else {
        panic!("{returned:?}");
    };
    assert_eq!((returned[0].key.0, job.retries), (key(1, 7), 3));
}

#[tokio::test]
async fn an_answer_never_exceeds_the_message_size() {
    let large = |partition: PartitionId, command: &Command| match wanted(command) {
        Some(_) => {
            let variables = format!(r#"{{"x":"{}"}}"#, "y".repeat(600));
            batch(vec![job(key(partition.0, 7), 3, &variables)])
        }
        None => echo(command),
    };
    let config = GatewayConfig {
        max_message_size: 1500,
        ..GatewayConfig::default()
    };
    let rest = Rest::start_with(Fake::new(2, large), config).await;
    let answer = activate(&rest, -1).await;
    assert_eq!(answer.body["jobs"].as_array().map(Vec::len), Some(1));
    rest.brokers.until_seen(JobIntent::Fail, 1).await;
}

#[tokio::test]
async fn older_java_clients_get_only_fields_that_they_know() {
    let jobs = |_: PartitionId, command: &Command| match wanted(command) {
        Some(_) => batch(vec![job(key(1, 7), 3, r#"{"tags":1}"#)]),
        None => echo(command),
    };
    let rest = Rest::start(Fake::new(1, jobs)).await;
    let names = |value: &Value| {
        let names = value.as_object().unwrap().keys().cloned();
        let mut names: Vec<String> = names.collect();
        names.sort();
        names.join(" ")
    };
    let agent = "user-agent: zeebe-client-java/8.7.10\r\ncontent-type: application/json";
    let answer = rest.call_with(agent, "POST", PATH, &body(-1)).await;
    let job = &answer.body["jobs"][0];
    let known = "customHeaders deadline elementId elementInstanceKey jobKey processDefinitionId processDefinitionKey \
                 processDefinitionVersion processInstanceKey retries tenantId type variables worker";
    assert_eq!(names(job), known);
    assert_eq!(job["variables"], json!({"tags": 1}));
    let answer = rest.call_with(agent, "GET", "/v2/topology", "").await;
    let known = "brokers clusterSize gatewayVersion partitionsCount replicationFactor";
    assert_eq!(names(&answer.body), known);
    let file = "--b\r\nContent-Disposition: form-data; name=\"resources\"; filename=\"a.bpmn\"\r\n\r\n<x>\r\n--b--";
    let deploying = agent.replace("application/json", "multipart/form-data; boundary=b");
    let answer = rest
        .call_with(&deploying, "POST", "/v2/deployments", file)
        .await;
    assert_eq!(
        names(&answer.body),
        "deploymentKey deployments tenantId warnings"
    );
    let new = r#"{"processDefinitionId": "p"}"#;
    let answer = rest
        .call_with(agent, "POST", "/v2/process-instances", new)
        .await;
    let known = "processDefinitionId processDefinitionKey processDefinitionVersion processInstanceKey tenantId variables";
    assert_eq!(names(&answer.body), known);
}
