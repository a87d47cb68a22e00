//! Batches that exceed the size of a log segment.

use std::time::Instant;

use serde_json::json;
use skep_bpmn::builder::ProcessBuilder;

use crate::common::cluster::Cluster;
use crate::common::{PAUSE, TIMEOUT, request};
use crate::disk_full::incompressible;

#[test]
fn timer_that_writes_more_than_two_segments_is_replicated() {
    let mut cluster = Cluster::new(2, 1, 2);
    cluster.set("ZEEBE_BROKER_DATA_LOGSEGMENTSIZE", "8MB");
    let port = cluster.places[0].serve_rest();
    let _brokers = cluster.start();
    let place = &cluster.places[0];
    // Each copy is in a record and in the state: 18 MB in one step.
    let timer = ProcessBuilder::new("p")
        .start()
        .timer_catch("timer", "PT0S");
    let model = (0..90).fold(timer, |it, copy| it.output("=big", &format!("copy{copy}")));
    let model = model.service_task("task", "work").end().xml();
    std::fs::write(place.directory.path().join("p.bpmn"), model).unwrap();
    place.insist(&["deploy", "p.bpmn"]);
    let variables = json!({"big": incompressible(100_000)}).to_string();
    place.insist(&["start", "p", "--variables", &variables]);

    let wanted =
        json!({"type": "work", "timeout": 1000, "maxJobsToActivate": 1, "fetchVariable": ["none"]});
    let end = Instant::now() + TIMEOUT;
    loop {
        let (_, answer) = request(port, "POST", "/v2/jobs/activation", &wanted.to_string());
        if answer.contains("jobKey") {
            break;
        }
        assert!(Instant::now() < end, "{answer}");
        std::thread::sleep(PAUSE);
    }
}
