//! Every gateway of a cluster knows the pollers of the others.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use serde_json::{Value, json};
use skep_gateway::proto::StreamActivatedJobsRequest;
use skep_gateway::proto::gateway_client::GatewayClient;

use crate::common::cluster::Cluster;
use crate::common::{Place, Running, SKEP, request};
use crate::sinks::eventually;

fn call(place: &Place, path: &str, body: &Value) -> Value {
    let port = place.variable("SERVER_PORT").parse().unwrap();
    serde_json::from_str(&request(port, "POST", path, &body.to_string()).1).unwrap()
}

/// Waits until the job types are as expected.
pub fn await_job_types(place: &Place, is_expected: impl Fn(&[Value]) -> bool) -> Vec<Value> {
    eventually(|| {
        let page = call(place, "/v2/job-types/search", &json!({}));
        let items = page["items"].as_array().filter(|items| is_expected(items));
        items.cloned().ok_or_else(|| page.to_string())
    })
}

#[test]
fn pollers_of_all_gateways_are_listed_by_each() {
    let mut cluster = Cluster::new(2, 1, 1);
    let mut front = Place::without_store(1);
    for place in cluster.places.iter_mut().chain([&mut front]) {
        place.serve_rest();
    }
    let port = front
        .variable("ZEEBE_BROKER_GATEWAY_NETWORK_PORT")
        .to_owned();
    let contact = cluster.places[0].variable("ZEEBE_BROKER_NETWORK_INTERNALAPI_PORT");
    front.set("ZEEBE_GATEWAY_NETWORK_PORT", &port);
    front.set("ZEEBE_GATEWAY_NETWORK_HOST", "127.0.0.1");
    front.set(
        "ZEEBE_GATEWAY_CLUSTER_INITIALCONTACTPOINTS",
        &format!("127.0.0.1:{contact}"),
    );
    let mut brokers = cluster.start();
    let _gateway =
        Running::spawn_until(front.command(SKEP).arg("gateway"), "the gateway is running");
    let places = [&cluster.places[0], &cluster.places[1], &front];
    for (place, worker) in places.into_iter().zip(["a", "b", "c"]) {
        let poll = json!({"type": "pay", "worker": worker, "timeout": 1_000, "maxJobsToActivate": 1, "requestTimeout": -1});
        assert_eq!(call(place, "/v2/jobs/activation", &poll)["jobs"], json!([]));
    }
    for place in places {
        let types = await_job_types(place, |types| {
            types.iter().any(|it| it["pollers"][2]["worker"] == "c")
        });
        assert_eq!(types.len(), 1);
    }
    brokers.pop().unwrap().kill();
    let page = call(places[0], "/v2/job-types/search", &json!({}));
    assert_eq!(
        page["warnings"],
        json!(["Broker 1 did not answer, so its pollers are missing."])
    );
}

#[tokio::test]
async fn open_job_streams_are_listed() {
    let place = Place::without_store(1);
    let _broker = place.start();
    let address = format!("http://{}", place.variable("ZEEBE_ADDRESS"));
    let channel = tonic::transport::Endpoint::from_shared(address).unwrap();
    let mut client = GatewayClient::new(channel.connect().await.unwrap());
    let request = StreamActivatedJobsRequest {
        r#type: "pay".to_owned(),
        worker: "till".to_owned(),
        timeout: 1_500,
        ..Default::default()
    };
    let _stream = client.stream_activated_jobs(request).await.unwrap();
    let listed: Value = serde_json::from_str(&place.get("/actuator/jobstreams/remote").1).unwrap();
    assert_eq!(listed[0]["jobType"], "pay");
    assert_eq!(
        listed[0]["metadata"],
        json!({"worker": "till", "timeout": "PT1.5S", "fetchVariables": []})
    );
    assert_eq!(listed[0]["consumers"][0]["receiver"], "0");
}
