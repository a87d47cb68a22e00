//! Dry runs over REST, on two brokers that each lead one of two partitions.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use crate::common::cluster::{Cluster, Topology};
use crate::common::orders::{create, deploy};
use crate::common::request;
use serde_json::{Value, json};

const INSTANCES: u64 = 12;

fn post(port: u16, path: &str, body: &Value) -> (u16, Value) {
    let (status, answer) = request(port, "POST", &format!("/v2{path}"), &body.to_string());
    (status, serde_json::from_str(&answer).unwrap_or_default())
}

fn running(port: u16) -> Vec<String> {
    let filter = json!({"filter": {"state": "ACTIVE"}});
    let (_, found) = post(port, "/process-instances/search", &filter);
    let items = found["items"].as_array().unwrap().iter();
    let key = |item: &Value| item["processInstanceKey"].as_str().unwrap().to_owned();
    items.map(key).collect()
}

#[test]
fn dry_runs_tell_what_happens_then_on_every_broker() {
    let mut cluster = Cluster::new(2, 2, 1);
    let port = cluster.places[0].serve_rest();
    let _brokers = cluster.start();
    cluster.await_topology(0, |seen: &Topology| seen.count("LEADER, HEALTHY") == 2);
    deploy(&cluster.places[0]);
    create(&cluster.places[0], INSTANCES);
    let instances = running(port);
    assert_eq!(instances.len() as u64, INSTANCES);

    let everything = json!({"filter": {"processDefinitionId": "order"}});
    let all = "/process-instances/cancellation?dryRun=true";
    let (status, batch) = post(port, all, &everything);
    assert_eq!(status, 200, "{batch}");
    assert_eq!(batch["itemsTotalCount"], INSTANCES);
    assert_eq!(batch["processes"][0]["processDefinitionVersion"], 1);
    assert_eq!(
        (&batch["acceptedCount"], &batch["rejectedCount"]),
        (&json!(INSTANCES), &json!(0))
    );

    for instance in &instances {
        let path = format!("/process-instances/{instance}/cancellation");
        let dry = format!("{path}?dryRun=true");
        let (status, preview) = post(port, &dry, &json!({}));
        assert_eq!(
            (status, &preview["accepted"]),
            (200, &json!(true)),
            "{preview}"
        );
        assert_eq!(preview["changes"][0]["change"], "TERMINATED");
        assert_eq!(preview["changes"][0]["elementInstanceKey"], **instance);
        assert!(!preview["waitsEnded"].as_array().unwrap().is_empty());
        // It was still there.
        assert_eq!(post(port, &path, &json!({})).0, 204);
        let (_, preview) = post(port, &dry, &json!({}));
        let (status, problem) = post(port, &path, &json!({}));
        assert_eq!(preview["rejection"]["status"], status);
        assert_eq!(preview["rejection"]["detail"], problem["detail"]);
    }
    assert!(running(port).is_empty());
}
