//! Several brokers as one cluster, each in its own process.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::time::Instant;

use crate::common::cluster::{Cluster, await_status, begin};
use crate::common::orders::{Load, create, deploy, each_once};
use crate::common::{PAUSE, Place, Running, SKEP, TIMEOUT, request};
use serde_json::{Value, json};

#[test]
fn every_broker_reaches_partitions_on_the_others() {
    let cluster = Cluster::new(3, 3, 1);
    let [zero, one, two] = [0, 1, 2].map(|node| &cluster.places[node]);
    let brokers = cluster.start();
    for node in 0..3 {
        let topology = cluster.await_topology(node, |seen| seen.count("LEADER, HEALTHY") == 3);
        assert_eq!([1, 2, 3].map(|id| topology.leader(id)), [0, 1, 2].map(Some));
    }
    deploy(one);
    // The other partitions receive the process definition through their brokers.
    let load = Load::begin(&[zero, one, two], 2);
    load.await_more(300);
    let loaded = load.end();
    each_once(&loaded, two);

    let mut created = create(zero, 30);
    created.doubtful += loaded.doubtful;
    two.skep(&["backup", "take", "1", "--wait"]);
    let shown = one.skep(&["backup", "show", "1"]);
    assert!(shown.contains("COMPLETED"), "{shown}");
    brokers.into_iter().for_each(|broker| broker.kill());
    for place in &cluster.places {
        place.lose_data();
        place.skep(&["restore", "--backupId=1"]);
        // Beside each partition there is its index, until the broker starts.
        let entries = std::fs::read_dir(place.data().join("partitions")).unwrap();
        let kept = entries.filter(|entry| entry.as_ref().unwrap().path().extension().is_none());
        assert_eq!(kept.count(), 1, "each restores what it keeps");
    }
    let brokers = cluster.start();
    each_once(&created, one);
    for broker in brokers {
        assert_eq!(broker.stop(), Some(0));
    }
}

#[test]
fn standalone_gateway_serves_brokers_without_a_gateway() {
    for size in [1, 2] {
        let mut cluster = Cluster::new(size, 2, 1);
        for place in &mut cluster.places {
            place.set("ZEEBE_BROKER_GATEWAY_ENABLE", "false");
        }
        let broker = &cluster.places[0];
        let mut front = Place::without_store(1);
        for (variable, of) in [
            (
                "ZEEBE_GATEWAY_NETWORK_PORT",
                "ZEEBE_BROKER_GATEWAY_NETWORK_PORT",
            ),
            ("ZEEBE_GATEWAY_NETWORK_HOST", "ZEEBE_BROKER_NETWORK_HOST"),
        ] {
            let value = front.variable(of).to_owned();
            front.set(variable, &value);
        }
        let rest = front.serve_rest();
        let contact = broker.variable("ZEEBE_BROKER_NETWORK_INTERNALAPI_PORT");
        let contact = format!("127.0.0.1:{contact}");
        front.set("ZEEBE_GATEWAY_CLUSTER_INITIALCONTACTPOINTS", &contact);
        let mut gateway =
            Running::spawn_until(front.command(SKEP).arg("gateway"), "looks for brokers");
        let brokers = cluster.start();
        gateway.line("the gateway is running");
        let (status, _) = front.get("/actuator/health/startup");
        assert_eq!(status, 200);
        await_status(&front, |seen| seen.count("LEADER, HEALTHY") == 2);
        deploy(&front);
        front.skep(&["start", "order", "--count", "20"]);
        let worked = front.skep(&["work", "payment", "--max", "20", "--idle", "2m"]);
        assert!(worked.contains("Completed 20 jobs"), "{worked}");
        let worked = front.skep(&["work", "payment", "--idle", "1s"]);
        assert!(worked.contains("Completed 0 jobs"), "{worked}");
        manage_through(&front, broker);
        operate_through(rest, size as usize);
        let loggers = "/actuator/loggers/io.camunda.zeebe";
        let debug = r#"{"configuredLevel": "DEBUG"}"#;
        assert_eq!(front.ask("POST", loggers, debug).0, 204);
        let said = gateway.await_line("the log levels have changed");
        let named = "logger=\"io.camunda.zeebe\" to=\"DEBUG\"";
        assert!(said.contains(named), "{said}");
        drop(brokers);
        // The gateway may not have noticed yet that the brokers are gone.
        let (status, said) = front.get("/actuator/backups");
        assert_eq!(status, 502, "{said}");
        assert!(said.contains("No broker is connected"), "{said}");
        // After a restore, the brokers return with another cluster id.
        crate::sinks::eventually(|| {
            let (_, said) = front.get("/.well-known/skep");
            said.contains(r#""cluster":null"#).then_some(()).ok_or(said)
        });
        assert_eq!(gateway.stop(), Some(0));
    }
}

/// The REST API of a standalone gateway reaches backups, and each broker.
fn operate_through(rest: u16, size: usize) {
    let ask = |method: &str, path: &str, body: &str| -> (u16, Value) {
        let (status, body) = request(rest, method, path, body);
        (status, serde_json::from_str(&body).unwrap_or(Value::Null))
    };
    let backups = "/v2/backups/runtime";
    let taken = ask("POST", backups, r#"{"backupId": 2}"#);
    assert_eq!(taken, (202, json!({"backupId": 2})));
    assert_eq!(ask("GET", backups, "").1[0]["backupId"], 2);
    let (_, brokers) = ask("GET", "/v2/brokers", "");
    let brokers = brokers["items"].as_array().unwrap();
    assert_eq!(brokers.len(), size);
    for broker in brokers {
        assert_eq!(broker["problem"], Value::Null, "{broker}");
        assert!(broker["logBytes"].as_u64() > Some(0), "{broker}");
        assert_eq!(broker["partitions"][0]["takesCommands"], true, "{broker}");
    }
}

/// The management API of a standalone gateway gives the same results as that of its brokers.
fn manage_through(front: &Place, broker: &Place) {
    front.skep(&["backup", "take", "1", "--wait"]);
    let shown = front.get("/actuator/backupRuntime/1");
    assert!(shown.1.contains("COMPLETED"), "{shown:?}");
    assert_eq!(shown, broker.get("/actuator/backupRuntime/1"));
    assert_eq!(
        front
            .ask("POST", "/actuator/backups", r#"{"backupId": 1}"#)
            .0,
        409
    );
    assert_eq!(front.ask("DELETE", "/actuator/backups/1", "").0, 204);
    // The backup may still be listed for a moment.
    let end = Instant::now() + TIMEOUT;
    while front.get("/actuator/backupRuntime/1").0 != 404 {
        assert!(Instant::now() < end, "it is not deleted");
        std::thread::sleep(PAUSE);
    }
    let cluster = front.get("/actuator/cluster");
    assert_eq!(cluster.0, 200);
    assert_eq!(cluster, broker.get("/actuator/cluster"));
    assert_eq!(front.ask("POST", "/actuator/rebalance", "").0, 204);
    assert_eq!(front.get("/actuator/partitions").0, 404, "it keeps none");
    let (status, metrics) = front.get("/actuator/prometheus");
    assert_eq!(status, 200);
    let leads = r#"zeebe_gateway_topology_partition_roles{partition="1",broker="0"} 3"#;
    assert!(metrics.contains(leads), "{metrics}");
}

#[test]
fn partitions_of_other_brokers_continue_when_one_is_missing() {
    let cluster = Cluster::new(3, 3, 1);
    let [zero, one, two] = [0, 1, 2].map(|node| &cluster.places[node]);
    let mut brokers = cluster.start();
    deploy(zero);
    let created = create(zero, 3);
    brokers.remove(2).kill();
    for node in [0, 1] {
        cluster.await_topology(node, |seen| seen.leader(3).is_none());
    }
    let load = Load::begin(&[zero, one], 2);
    load.await_more(100);
    let created = created.and(load.end());
    let (code, said) = one.fails(&["backup", "take", "1"]);
    assert_eq!(code, 4, "{said}");
    assert!(
        said.contains("Partition 3 has no leader at present"),
        "{said}"
    );
    brokers.push(two.start());
    cluster.await_topology(0, |seen| seen.leader(3) == Some(2));
    // The instances of the unavailable partition are available again.
    each_once(&created, zero);
}

#[test]
fn brokers_with_different_configurations_refuse_each_other() {
    let mut cluster = Cluster::new(2, 2, 1);
    let mut first = begin(&cluster.places[0]);
    for (variable, value, reason) in [
        ("ZEEBE_BROKER_CLUSTER_CLUSTERNAME", "other", "clusterName"),
        (
            "ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT",
            "3",
            "partitionsCount",
        ),
        ("ZEEBE_BROKER_CLUSTER_NODEID", "0", "nodeId"),
    ] {
        let second = &mut cluster.places[1];
        let before = second.variables.clone();
        second.set(variable, value);
        let mut other = begin(second);
        other.await_line_with(&["cannot connect to the node at this address", reason]);
        first.await_line_with(&["refused a connection", reason]);
        other.kill();
        second.variables = before;
    }
    let second = begin(&cluster.places[1]);
    first.line("the broker is running");
    drop(second);
}
