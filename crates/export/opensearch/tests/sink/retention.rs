//! The requests for ILM and ISM. The stand-in refuses all that are not listed.

use serde_json::json;

use crate::stand_in::StandIn;
use crate::*;

const ENABLED: &str = "retention: {enabled: true, minimumAge: 7d, policyName: week}";
const DISABLED: &str = "retention.policyName: week";

#[test]
fn ilm_policy_is_attached_and_detached() {
    let server = StandIn::start();
    let body = |request: &str| server.state().received[request].clone();
    let attach = "PUT /zeebe-record_*/_settings?allow_no_indices=true";
    server.answer(attach, 200, json!({}));
    assert_fails(
        open_as(ELASTICSEARCH, &server.url, ENABLED),
        "privilege to manage policies",
    );
    open_as(
        ELASTICSEARCH,
        &server.url,
        &format!("{ENABLED}, retention.managePolicy: false"),
    )
    .unwrap();
    server.answer("PUT /_ilm/policy/week", 200, json!({}));
    open_as(ELASTICSEARCH, &server.url, ENABLED).unwrap();
    assert_eq!(
        body("PUT /_ilm/policy/week")["policy"]["phases"],
        json!({"delete": {"min_age": "7d", "actions": {"delete": {}}}})
    );
    assert_eq!(body(attach), json!({"index.lifecycle.name": "week"}));
    let template = body("PUT /_index_template/zeebe-record_variable_8.10.0");
    assert_eq!(
        template["template"]["settings"]["index.lifecycle.name"],
        "week"
    );

    let with = |policy| json!({"settings": {"index.lifecycle.name": policy}});
    server.answer(
        "GET /zeebe-record_*/_settings/",
        200,
        json!({"zeebe-record_a": with("week"), "zeebe-record_b": with("own")}),
    );
    server.answer("PUT /zeebe-record_a/_settings", 200, json!({}));
    open_as(ELASTICSEARCH, &server.url, DISABLED).unwrap();
    assert_eq!(
        body("PUT /zeebe-record_a/_settings"),
        json!({"index.lifecycle.name": null})
    );
}

#[test]
fn ism_policy_is_created_updated_and_detached() {
    let server = StandIn::start();
    let body = |request: &str| server.state().received[request].clone();
    let (read, create) = (
        "GET /_plugins/_ism/policies/week",
        "PUT /_plugins/_ism/policies/week",
    );
    let update = "PUT /_plugins/_ism/policies/week?if_seq_no=4&if_primary_term=2";
    let (add, remove) = (
        "POST /_plugins/_ism/add/zeebe-record_*",
        "POST /_plugins/_ism/remove/zeebe-record_a",
    );
    server.answer(read, 404, json!({}));
    for request in [
        create,
        add,
        remove,
        "POST /_plugins/_ism/change_policy/zeebe-record_*",
    ] {
        server.answer(request, 200, json!({}));
    }
    open(&server.url, ENABLED);
    let mut policy = body(create)["policy"].take();
    assert_eq!(
        policy["states"][0]["transitions"],
        json!([{"state_name": "delete", "conditions": {"min_index_age": "7d"}}])
    );
    assert_eq!(body(add), json!({"policy_id": "week"}));

    // A server that was restored without its global state gets the policy again.
    let mut exporter = open(&server.url, ENABLED);
    server.state().received.clear();
    reopen(&mut exporter);
    assert_eq!(body(create)["policy"], policy);

    policy["ism_template"][0]["index_patterns"] = json!(["zeebe-record*", "other_*"]);
    server.answer(
        read,
        200,
        json!({"_seq_no": 4, "_primary_term": 2, "policy": policy}),
    );
    open(&server.url, ENABLED);
    let patterns = || body(update)["policy"]["ism_template"][0]["index_patterns"].take();
    assert_eq!(patterns(), json!(["other_*", "zeebe-record_*"]));

    let with = |policy| json!({"index.plugins.index_state_management.policy_id": policy});
    let managed = json!({"zeebe-record_a": with("week"), "zeebe-record_b": with("own"), "total_managed_indices": 2});
    server.answer("GET /_plugins/_ism/explain/zeebe-record_*", 200, managed);
    open(&server.url, DISABLED);
    assert_eq!(patterns(), json!(["other_*"]));
    assert!(server.state().received.contains_key(remove));
}
