//! The settings that a cluster records, on brokers whose own configuration differs.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use skep_bpmn::builder::ProcessBuilder;

use crate::common::cluster::Cluster;
use crate::common::{Place, text_of};

const ORDER: &str = "ZEEBE_BROKER_PROCESSING_FLOWORDER";
const RECORDED: &str = "settings that the cluster has recorded";

/// Deploys a process whose result has the time zone and the flow that was taken.
fn deploy(place: &Place, id: &str) -> String {
    let script = |name: &str| {
        format!(
            r#"<scriptTask id="{name}"><extensionElements><z:script expression="=&quot;{name} in &quot; + now().timezone" resultVariable="taken"/></extensionElements></scriptTask>
        <sequenceFlow id="to-{name}" sourceRef="choice" targetRef="{name}"><conditionExpression>=true</conditionExpression></sequenceFlow>"#
        )
    };
    let xml = format!(
        r#"<definitions xmlns="http://www.omg.org/spec/BPMN/20100524/MODEL" xmlns:z="http://camunda.org/schema/zeebe/1.0" id="d" targetNamespace="t">
        <process id="{id}" isExecutable="true"><startEvent id="start"/><exclusiveGateway id="choice"/>
        <sequenceFlow id="f" sourceRef="start" targetRef="choice"/>{}{}</process></definitions>"#,
        script("first"),
        script("last")
    );
    let path = place.directory.path().join("choice.bpmn");
    std::fs::write(&path, xml).unwrap();
    place.insist(&["deploy", path.to_str().unwrap()])
}

/// Runs enough instances to reach every partition.
#[track_caller]
fn assert_takes(place: &Place, id: &str, expected: &str) {
    for _ in 0..3 {
        let result = place.insist(&["start", id, "--wait"]);
        assert!(result.contains(expected), "{result}");
    }
}

#[test]
fn settings_survive_a_restore_with_more_partitions() {
    let mut place = Place::new(1);
    place.set("TZ", "Asia/Tokyo");
    place.set(ORDER, "ZEEBE");
    let broker = place.start();
    deploy(&place, "before");
    place.take_backup(1);
    broker.kill();

    place.lose_data();
    place.unset(ORDER);
    place.set("TZ", "America/Lima");
    place.set("ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT", "3");
    place.skep(&["restore", "--backupId=1", "--configured-layout"]);
    let broker = place.start();
    deploy(&place, "after");
    assert_takes(&place, "before", "last in Asia/Tokyo");
    assert_takes(&place, "after", "last in Asia/Tokyo");
    assert_eq!(broker.stop(), Some(0));

    place.set(ORDER, "DOCUMENT");
    place.set("ZEEBE_BROKER_TIMEZONE", "Europe/Berlin");
    let mut broker = place.start();
    broker.line(RECORDED);
    deploy(&place, "after");
    assert_takes(&place, "before", "last in Europe/Berlin");
    assert_takes(&place, "after", "first in Europe/Berlin");
}

#[test]
fn every_leader_uses_the_recorded_time_zone() {
    let mut cluster = Cluster::new(3, 3, 3).failing_over_early();
    let zones = ["Asia/Tokyo", "America/Lima", "Europe/Berlin"];
    for (place, zone) in cluster.places.iter_mut().zip(zones) {
        place.set("TZ", zone);
    }
    let mut brokers = cluster.start();
    deploy(&cluster.places[0], "p");
    let line = brokers[0].line(RECORDED);
    let recorded = zones.iter().position(|it| line.contains(it)).unwrap();
    let other = (recorded + 1) % 3;
    assert_takes(&cluster.places[other], "p", zones[recorded]);
    brokers.remove(recorded).kill();
    cluster.await_topology(other, |seen| {
        (1..=3).all(|it| seen.leader(it).is_some_and(|it| it != recorded))
    });
    assert_takes(&cluster.places[other], "p", zones[recorded]);
}

#[test]
fn deployment_names_where_zeebe_could_decide_differently() {
    let place = Place::without_store(1);
    let mut broker = place.start();
    let first = ProcessBuilder::new("p")
        .start()
        .exclusive_gateway("choice")
        .condition("=x > 1")
        .end();
    let path = place.directory.path().join("p.bpmn");
    std::fs::write(
        &path,
        first.move_to("choice").condition("=x > 2").end().xml(),
    )
    .unwrap();
    let said = text_of(&place.run(&["deploy", path.to_str().unwrap()]));
    assert!(said.contains("differently at 'choice'"), "{said}");
    broker.line("differently at 'choice'");
}
