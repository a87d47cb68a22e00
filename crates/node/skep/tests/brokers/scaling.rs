//! Changes of a running cluster, with real processes. The histories have the faults.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::io::{BufRead, BufReader, Write};
use std::process::Stdio;

use serde_json::{Value, json};

use crate::common::cluster::{Cluster, await_ready, await_status, begin};
use crate::common::orders::{self, Load};
use crate::common::{Place, free_port, repository, request};
use crate::previous;
use crate::sinks::eventually;

/// Gives the first place an internal port, and returns more brokers with its configuration.
fn spares(first: &mut Place, count: u32) -> Vec<Place> {
    let port = free_port().to_string();
    first.set("ZEEBE_BROKER_NETWORK_INTERNALAPI_PORT", &port);
    first.set("ZEEBE_BROKER_CLUSTER_ELECTIONTIMEOUT", "3s");
    let spare = |node: u32| {
        let mut place = Place::without_store(2);
        for name in [
            "DATA_BACKUP_STORE",
            "DATA_BACKUP_FILESYSTEM_BASEPATH",
            "CLUSTER_ELECTIONTIMEOUT",
        ] {
            let name = format!("ZEEBE_BROKER_{name}");
            place.set(&name, first.variable(&name));
        }
        place.set("ZEEBE_BROKER_CLUSTER_NODEID", &node.to_string());
        place.set(
            "ZEEBE_BROKER_CLUSTER_INITIALCONTACTPOINTS",
            &format!("127.0.0.1:{port}"),
        );
        place.set(
            "ZEEBE_BROKER_NETWORK_INTERNALAPI_PORT",
            &free_port().to_string(),
        );
        place
    };
    (1..=count).map(spare).collect()
}

#[track_caller]
fn change(place: &Place, arguments: &str) -> String {
    let arguments = format!("cluster {arguments} --yes");
    place.skep(&Vec::from_iter(arguments.split(' ')))
}

fn state(place: &Place) -> Value {
    serde_json::from_str(&place.get("/actuator/cluster").1).unwrap()
}

/// The number of replicas of each broker.
fn replicas(place: &Place) -> Vec<usize> {
    let brokers = state(place)["brokers"].as_array().unwrap().clone();
    brokers
        .iter()
        .map(|it| it["partitions"].as_array().unwrap().len())
        .collect()
}

#[test]
#[ignore = "needs pyzeebe, which ./test extended installs"]
fn released_data_grows_and_shrinks_under_a_client() {
    let mut first = previous::place_of(&repository().join("testdata/previous/d2d9676e.tar.gz"));
    let others = spares(&mut first, 4);
    let broker = first.start();
    let mut client = first
        .command(
            repository()
                .join(".tools/venv/bin/python")
                .to_str()
                .unwrap(),
        )
        .arg(repository().join("tests/clients/pyzeebe_scaling.py"))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let (mut input, output) = (client.stdin.take().unwrap(), client.stdout.take().unwrap());
    let mut lines = BufReader::new(output).lines().map(Result::unwrap);
    let mut await_work = || {
        writeln!(input).unwrap();
        assert_eq!(lines.next().as_deref(), Some("working"));
    };
    await_work();
    let running = Vec::from_iter(others.iter().map(begin));
    for (arguments, expected) in [
        ("--brokers 3 --replicas 3", vec![2, 2, 2]),
        ("--brokers 5 --partitions 6", vec![3, 3, 4, 4, 4]),
        ("--brokers 3", vec![6, 6, 6]),
    ] {
        let plan = change(&first, &format!("scale {arguments}"));
        assert!(plan.contains("Only broker 0 was found"), "{plan}");
        let mut found = replicas(&first);
        found.sort_unstable();
        assert_eq!(found, expected, "{arguments}");
        await_work();
    }
    drop(input);
    let summary = lines.next().unwrap_or_default();
    assert!(client.wait().unwrap().success());
    assert!(
        summary.ends_with("on partitions [1, 2, 3, 4, 5, 6]"),
        "{summary}"
    );
    let routing = &state(&first)["routing"];
    assert_eq!(routing["messageCorrelation"]["partitionCount"], 2);
    previous::goes_on(&first, broker, 5, 25);
    drop(running);
}

#[test]
fn refused_requests_and_dry_runs_change_nothing() {
    let place = Place::new(2);
    let _broker = place.start();
    change(&place, "scale");
    let before = state(&place);
    for (query, request, status, reason) in [
        (
            "",
            json!({"partitions": {"count": 1}}),
            400,
            "none can be removed",
        ),
        (
            "",
            json!({"partitions": {"replicationFactor": 2}}),
            400,
            "--replicas",
        ),
        (
            "",
            json!({"brokers": {"remove": [0]}}),
            400,
            "needs a broker",
        ),
        ("", json!({"brokers": {"remove": [7]}}), 400, "not a member"),
        (
            "?dryrun=true",
            json!({"partitions": {"count": 3}}),
            400,
            "dryrun",
        ),
        (
            "?dry-run=true",
            json!({"partitions": {"count": 3}}),
            202,
            "PARTITION_BOOTSTRAP",
        ),
        (
            "?dryRun=true",
            json!({"brokers": {"count": 2}}),
            202,
            "bytesToMove",
        ),
    ] {
        let answer = place.ask(
            "PATCH",
            &format!("/actuator/cluster{query}"),
            &request.to_string(),
        );
        assert!(
            answer.0 == status && answer.1.contains(reason),
            "{request}: {answer:?}"
        );
    }
    assert_eq!(state(&place), before);
}

#[test]
fn an_edited_size_is_answered_with_the_command() {
    let mut place = Place::new(2);
    let broker = place.start();
    orders::deploy(&place);
    let created = orders::create(&place, 10);
    change(&place, "scale");
    assert_eq!(broker.stop(), Some(0));
    place.set("ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT", "4");
    let _broker = place.start();
    let health = place.get("/actuator/health").1;
    assert!(
        health.contains("skep cluster scale --partitions 4"),
        "{health}"
    );
    change(&place, "scale --partitions 4");
    let created = created.and(orders::create(&place, 10));
    assert!(created.keys.iter().any(|key| key >> 51 == 4));
    assert!(!place.get("/actuator/health").1.contains("partitionsCount"));
    orders::each_once(&created, &place);
}

#[test]
fn a_replica_without_data_answers_no_search() {
    let mut cluster = Cluster::new(2, 1, 2);
    let rest = cluster.places[1].serve_rest();
    let mut brokers = cluster.start();
    cluster.rebalance(0);
    orders::deploy(&cluster.places[0]);
    orders::create(&cluster.places[0], 3);
    // It stores all that it has applied.
    brokers.remove(0).stop();
    drop(brokers);
    cluster.places[1].lose_data();
    let _brokers = Vec::from_iter(cluster.places.iter().map(begin));
    await_status(&cluster.places[1], |it| it.count("Broker 0 ") > 0);
    let (status, body) = eventually(|| {
        let health = cluster.places[1].get("/actuator/health").1;
        health
            .contains("has no quorum")
            .then(|| request(rest, "POST", "/v2/process-instances/search", ""))
            .ok_or(health)
    });
    assert!(
        status == 503 || body.contains(r#""totalItems":3"#),
        "{body}"
    );
}

#[test]
fn a_forced_removal_continues_and_the_removed_do_no_harm() {
    let cluster = Cluster::new(3, 2, 3);
    let (mut brokers, first) = (cluster.start(), &cluster.places[0]);
    orders::deploy(first);
    change(first, "scale");
    let load = Load::begin(&[first], 2);
    load.await_more(20);
    let (code, text) = first.fails(&["cluster", "remove", "1", "2", "--force", "--yes"]);
    assert!(code == 6 && text.contains("is running"), "{text}");
    let earlier = load.end();
    cluster.rebalance(0);
    cluster.await_equal_logs();
    brokers.drain(1..).for_each(|broker| broker.kill());
    await_status(first, |it| {
        it.count("Broker 1 ") + it.count("Broker 2 ") < 4 && it.leader(2).is_none()
    });
    let plan = change(first, "remove 1 2 --force");
    assert!(plan.contains("is lost"), "{plan}");
    let created = earlier.and(orders::create(first, 10));
    brokers.extend(cluster.places[1..].iter().map(begin));
    brokers[1].line("sets its data aside");
    cluster.places.iter().for_each(await_ready);
    let plan = change(first, "scale --brokers 3 --replicas 3");
    assert!(!plan.contains("initialContactPoints. Name"), "{plan}");
    assert_eq!(replicas(first), [2, 2, 2]);
    orders::each_once(&created, &cluster.places[2]);
}

#[test]
fn unchanged_configurations_restore_a_scaled_cluster() {
    let mut first = Place::new(2);
    let mut others = spares(&mut first, 2);
    let second = others.remove(0);
    let brokers = [first.start(), begin(&second)];
    orders::deploy(&first);
    change(&first, "scale --brokers 2 --replicas 2 --partitions 3");
    let created = orders::create(&first, 10);
    first.take_backup(1);
    drop(brokers);
    // A wrong routing stops the partitions only a moment after their start.
    for _ in 0..8 {
        first.skep(&["backup", "rehearse", "1"]);
    }
    first.lose_data();
    second.lose_data();
    for (place, reason) in [(&first, "partitionsCount"), (&second, "would get no data")] {
        let (code, text) = place.fails(&["restore", "offline", "--configured-layout"]);
        assert!(code == 14 && text.contains(reason), "{text}");
        place.skep(&["restore", "offline"]);
    }
    let _brokers = [begin(&first), begin(&second)];
    await_ready(&first);
    await_ready(&second);
    assert_eq!(replicas(&first), [3, 3]);
    let _added = begin(&others[0]);
    change(&first, "scale --brokers 3 --replicas 3");
    assert_eq!(replicas(&first), [3, 3, 3]);
    orders::each_once(&created, &first);
}

#[test]
fn first_broker_that_has_founded_a_second_cluster_stops_and_is_not_killed() {
    let mut first = Place::new(2);
    let mut others = spares(&mut first, 2);
    let own = format!(
        "127.0.0.1:{}",
        first.variable("ZEEBE_BROKER_NETWORK_INTERNALAPI_PORT")
    );
    first.set("ZEEBE_BROKER_CLUSTER_INITIALCONTACTPOINTS", &own);
    for place in others.iter_mut().chain([&mut first]) {
        place.unset("ZEEBE_BROKER_DATA_BACKUP_STORE");
        place.unset("ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH");
    }
    let broker = first.start();
    let mut running = Vec::from_iter(others.iter().map(begin));
    others.iter().for_each(await_ready);
    change(&first, "scale --brokers 3 --replicas 3");
    running.iter_mut().for_each(|it| it.begin_to_stop("STOP"));
    broker.kill();
    first.lose_data();

    let mut broker = first.start();
    running.iter_mut().for_each(|it| it.begin_to_stop("CONT"));
    broker.line("has the data directory of another cluster");
    eventually(|| {
        let probe = |name| first.get(&format!("/actuator/health{name}")).0;
        match ["/startup", "/liveness", "/readiness", ""].map(probe) {
            [200, 200, 503, 503] => Ok(()),
            other => Err(format!("{other:?}")),
        }
    });
}

#[test]
fn empty_first_broker_without_a_store_waits_for_its_contact_points() {
    const PORT: &str = "ZEEBE_BROKER_NETWORK_INTERNALAPI_PORT";
    let mut first = Place::new(2);
    let mut others = spares(&mut first, 2);
    let address = |place: &Place| format!("127.0.0.1:{}", place.variable(PORT));
    let contacts = Vec::from_iter(others.iter().chain([&first]).map(address)).join(",");
    for place in others.iter_mut().chain([&mut first]) {
        place.set("ZEEBE_BROKER_CLUSTER_INITIALCONTACTPOINTS", &contacts);
        place.set("ZEEBE_BROKER_DATA_BACKUP_ONEMPTYSTART", "wait");
        place.unset("ZEEBE_BROKER_DATA_BACKUP_STORE");
        place.unset("ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH");
    }
    let running = Vec::from_iter(others.iter().chain([&first]).map(begin));
    others.iter().chain([&first]).for_each(await_ready);
    change(&first, "scale --brokers 3 --replicas 3");
    orders::deploy(&first);
    let created = orders::create(&first, 10);
    running.into_iter().for_each(|it| it.kill());
    first.lose_data();

    let _broker = begin(&first);
    eventually(|| match first.try_get("/actuator/health") {
        Ok((_, said)) if said.contains("a contact point does not respond") => Ok(()),
        other => Err(format!("{other:?}")),
    });
    assert_eq!(first.get("/actuator/health/readiness").0, 503);
    let _others = Vec::from_iter(others.iter().map(begin));
    await_ready(&first);
    orders::each_once(&created, &first);
}
