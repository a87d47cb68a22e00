//! What all clients may rely on: which headers and bodies are taken, and answers that need no
//! partition.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::rest::Rest;
use crate::support::{key, topology};
use serde_json::{Value, json};
use skep_dispatch::{Health, Role, Topology};

#[tokio::test]
async fn json_is_served_whatever_a_client_accepts() {
    let rest = Rest::echoing().await;
    for accept in [
        "x: y",
        "accept: */*",
        "accept: application/json, application/problem+json",
        "accept: application/vnd.camunda.api.keys.string+json",
    ] {
        let answer = rest.call_with(accept, "GET", "/v2/topology", "").await;
        assert_eq!(
            (answer.status, &*answer.kind),
            (200, "application/json"),
            "{accept}"
        );
        let answer = rest.call_with(accept, "GET", "/v2/nothing", "").await;
        assert_eq!(
            (answer.status, &*answer.kind),
            (404, "application/problem+json"),
            "{accept}"
        );
    }
}

#[tokio::test]
async fn body_that_is_not_needed_may_be_left_out() {
    let own = key(1, 7);
    for path in [
        format!("jobs/{own}/completion"),
        format!("jobs/{own}/failure"),
        format!("process-instances/{own}/cancellation"),
        format!("incidents/{own}/resolution"),
        format!("resources/{own}/deletion"),
        format!("user-tasks/{own}/completion"),
        "clock/reset".to_owned(),
    ] {
        for body in ["", "{}"] {
            let rest = Rest::echoing().await;
            let answer = rest
                .call_with("x: y", "POST", &format!("/v2/{path}"), body)
                .await;
            assert!(
                matches!(answer.status, 200 | 204),
                "{path} {body}: {:?}",
                answer.body
            );
            rest.command();
        }
    }
}

#[tokio::test]
async fn broken_json_is_a_bad_request_for_commands_and_searches() {
    let rest = Rest::echoing().await;
    rest.brokers.set_rows([]);
    for path in [
        "/v2/process-instances".to_owned(),
        format!("/v2/jobs/{}/completion", key(1, 7)),
        "/v2/jobs/activation".to_owned(),
        "/v2/messages/publication".to_owned(),
        "/v2/process-instances/search".to_owned(),
    ] {
        for body in ["{", r#"{"a": }"#, "nothing"] {
            let answer = rest.call("POST", &path, body).await;
            let problem = (answer.status, &answer.body["title"]);
            assert_eq!(problem, (400, &json!("Bad Request")), "{path} {body}");
        }
    }
    assert_eq!(rest.brokers.seen(), []);
}

#[tokio::test]
async fn status_says_whether_a_partition_has_a_healthy_leader() {
    let rest = Rest::echoing().await;
    let status = async || {
        let answer = rest.call("GET", "/v2/status", "").await;
        assert_eq!((&*answer.kind, answer.body), ("", Value::Null));
        answer.status
    };
    assert_eq!(status().await, 204);
    rest.brokers
        .set_topology(topology(2, &[1, 2], Role::Follower));
    assert_eq!(status().await, 503);
    let mut brokers = topology(2, &[1, 2], Role::Leader).brokers().to_vec();
    for replica in &mut brokers[0].partitions {
        replica.health = Health::Unhealthy;
    }
    rest.brokers
        .set_topology(Topology::new(brokers.clone(), 1, 2, 1));
    assert_eq!(status().await, 503);
    brokers[0].partitions[1].health = Health::Healthy;
    rest.brokers.set_topology(Topology::new(brokers, 1, 2, 1));
    assert_eq!(status().await, 204);
}

#[tokio::test]
async fn licence_and_client_have_all_their_fields() {
    let rest = Rest::echoing().await;
    let license = rest.call("GET", "/v2/license", "").await;
    let expected = json!({"validLicense": false, "licenseType": "unknown", "isCommercial": false, "expiresAt": null});
    assert_eq!(license.body, expected);
    let me = rest.call("GET", "/v2/authentication/me", "").await;
    let expected = json!({
        "username": "anonymous", "displayName": null, "email": null, "authorizedComponents": ["*"],
        "tenants": [{"tenantId": "<default>", "name": "Default", "description": null}], "groups": [], "roles": [],
        "salesPlanType": null, "c8Links": {}, "canLogout": false,
    });
    assert_eq!(me.body, expected);
}

#[tokio::test]
async fn the_default_tenant_is_the_only_one() {
    let rest = Rest::echoing().await;
    let tenant = json!({"tenantId": "<default>", "name": "Default", "description": null});
    let found = rest.call("POST", "/v2/tenants/search", "").await;
    assert_eq!(
        (found.status, &found.body["items"]),
        (200, &json!([tenant]))
    );
    assert_eq!(found.body["page"]["totalItems"], 1);
    let one = rest.call("GET", "/v2/tenants/%3Cdefault%3E", "").await;
    assert_eq!((one.status, one.body), (200, tenant));
    assert_eq!(rest.call("GET", "/v2/tenants/other", "").await.status, 404);
}
