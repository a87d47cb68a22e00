//! History that exceeds the size limit of the index.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use serde_json::{Value, json};

use crate::backed_up_index::{await_health, complete, post, start};
use crate::common::{Place, repository, request};
use crate::sinks::servers::eventually;

const LIMIT: u64 = 1 << 20;

#[test]
fn early_deletion_is_reported_and_frees_the_disk_of_an_idle_broker() {
    let mut place = Place::new(1);
    place.set("ZEEBE_BROKER_INDEX_RETENTION_MAXIMUMSIZE", "1MB");
    let port = place.serve_rest();
    let _broker = place.start();
    let order = repository().join("examples/order.bpmn");
    place.skep(&["deploy", order.to_str().unwrap()]);
    start(port, 300);
    (0..3).for_each(|_| complete(port, 100));
    // It makes the index write its rows.
    place.take_backup(1);

    await_health(&place, "History is deleted before its minimum age", true);
    await_health(
        &place,
        "needs a zeebe.broker.index.retention.maximumSize of",
        true,
    );
    eventually(|| {
        let files = std::fs::read_dir(place.data().join("index/partition-1")).unwrap();
        let bytes: u64 = files
            .filter_map(|it| Some(it.ok()?.metadata().ok()?.len()))
            .sum();
        (bytes <= LIMIT)
            .then_some(())
            .ok_or(format!("{bytes} bytes"))
    });
    eventually(|| {
        let found = post(
            port,
            "process-instances/search",
            &json!({"sort": [{"field": "endDate"}]}),
        );
        assert!((100..300).contains(&found["page"]["totalItems"].as_u64().unwrap()));
        let text = request(port, "GET", "/v2/brokers", "").1;
        let brokers: Value = serde_json::from_str(&text).unwrap();
        (brokers["items"][0]["historySince"] == found["items"][0]["endDate"])
            .then_some(())
            .ok_or(text)
    });
    eventually(|| {
        let metrics = place.get("/actuator/prometheus").1;
        let mut ages = metrics
            .lines()
            .filter(|it| it.starts_with("skep_index_history_age_seconds{"));
        ages.any(|it| !it.ends_with(" 0"))
            .then_some(())
            .ok_or(metrics)
    });
}
