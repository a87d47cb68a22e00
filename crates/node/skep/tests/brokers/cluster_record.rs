//! The cluster record of real brokers, and the export pause that it carries.

use serde_json::Value;

use crate::common::cluster::{Cluster, await_ready, begin};
use crate::common::{Place, orders};
use crate::sinks::control::{await_json, export_files, exported_records};

/// Waits until a broker's record has admitted all members, and returns it.
#[track_caller]
fn await_members(place: &Place) -> Value {
    let mut status = await_json(place, "/actuator/cluster/record", |it| {
        let members = it["record"]["members"].as_object();
        members.is_some_and(|all| all.values().all(|one| one["directory"].is_string()))
    });
    status["record"].take()
}

#[test]
fn pause_holds_on_a_broker_that_was_down() {
    let mut cluster = Cluster::new(3, 3, 1);
    cluster.places.iter_mut().for_each(export_files);
    let (mut brokers, places) = (cluster.start(), &cluster.places);
    let records = Vec::from_iter(places.iter().map(await_members));
    assert_eq!(records[0]["clusterId"], records[2]["clusterId"]);
    brokers.remove(0).kill();
    assert_eq!(
        places[1].ask("POST", "/actuator/exporting/pause", "").0,
        204
    );
    let partitions = await_json(&places[2], "/actuator/partitions", |_| true);
    assert_eq!(partitions["3"]["exporterPhase"], "PAUSED");
    drop(brokers);

    // Without a quorum its partition serves, but exports nothing, not even at a stop.
    let first = &places[0];
    let alone = begin(first);
    await_ready(first);
    orders::deploy(first);
    await_json(first, "/actuator/health", |it| {
        it.to_string().contains("exporters wait")
    });
    assert_eq!(alone.stop(), Some(0));
    let has_deployment = || {
        exported_records(first)
            .iter()
            .any(|it| it["valueType"] == "DEPLOYMENT")
    };
    assert!(!has_deployment());

    let _brokers = [begin(first), begin(&places[2])];
    await_json(first, "/actuator/partitions", |it| {
        it["1"]["exporterPhase"] == "PAUSED"
    });
    await_ready(&places[2]);
    for _ in 0..2 {
        assert_eq!(
            places[2].ask("POST", "/actuator/exporting/resume", "").0,
            204
        );
    }
    await_json(first, "/actuator/partitions", |_| has_deployment());
}
