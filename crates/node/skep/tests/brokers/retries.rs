//! Released clients, with their own retries, start orders while leaders are restarted and killed.
//!
//! The clients use a standalone gateway that keeps running, so their own connections never break.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Write;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::Instant;

use serde_json::{Value, json};
use skep_bpmn::builder::ProcessBuilder;

use crate::common::cluster::{Cluster, Topology};
use crate::common::{PAUSE, Place, Running, SKEP, TIMEOUT, repository, request};
use crate::rest_clients::{java, node};

const CLIENTS: [&str; 4] = ["java-rest", "java-grpc", "node-rest", "node-grpc"];

/// A program that writes `ORDER OUTCOME` for each start, until its input ends.
struct Starter {
    child: Child,
    output: PathBuf,
}

impl Starter {
    fn spawn(mut command: Command, output: PathBuf) -> Starter {
        command
            .stdin(Stdio::piped())
            .stdout(File::create(&output).unwrap());
        Starter {
            child: command.spawn().unwrap(),
            output,
        }
    }

    fn end(&mut self) {
        self.child.stdin.take().unwrap().write_all(b"\n").unwrap();
        assert!(self.child.wait().unwrap().success());
    }
}

impl Drop for Starter {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// By order: `started`, `refused` for a status that clients retry, or `unknown`.
fn outcomes(starters: &[Starter]) -> BTreeMap<String, String> {
    let mut outcomes = BTreeMap::new();
    for starter in starters {
        let text = std::fs::read_to_string(&starter.output).unwrap();
        let lines = text
            .lines()
            .filter_map(|line| line.strip_prefix("order ")?.split_once(' '));
        outcomes.extend(lines.map(|(order, outcome)| (order.to_owned(), outcome.to_owned())));
    }
    outcomes
}

/// Waits until every client has started more orders.
fn await_progress(starters: &[Starter]) {
    let started = || {
        let outcomes = outcomes(starters);
        CLIENTS.map(|client| {
            let own = outcomes.iter().filter(|it| it.0.starts_with(client));
            own.filter(|it| it.1 == "started").count()
        })
    };
    let (before, end) = (started(), Instant::now() + TIMEOUT);
    while started()
        .iter()
        .zip(before)
        .any(|(now, before)| *now < before + 20)
    {
        assert!(Instant::now() < end, "{before:?}, then {:?}", started());
        std::thread::sleep(PAUSE);
    }
}

/// The number of instances of each order.
fn instances(port: u16) -> BTreeMap<String, usize> {
    let (mut counts, mut page) = (BTreeMap::new(), json!({"limit": 10_000}));
    loop {
        let query = json!({"filter": {"name": "order"}, "page": page});
        let (status, body) = request(port, "POST", "/v2/variables/search", &query.to_string());
        assert_eq!(status, 200, "{body}");
        let found: Value = serde_json::from_str(&body).unwrap();
        let items = found["items"].as_array().unwrap();
        if items.is_empty() {
            return counts;
        }
        for item in items {
            let order = item["value"].as_str().unwrap().trim_matches('"');
            *counts.entry(order.to_owned()).or_default() += 1;
        }
        page["after"] = found["page"]["endCursor"].clone();
    }
}

fn is_whole(seen: &Topology) -> bool {
    seen.count("LEADER, HEALTHY") == 3 && seen.count("FOLLOWER, HEALTHY") == 6
}

fn start_gateway(cluster: &Cluster) -> (Place, u16, Running) {
    let mut place = Place::without_store(3);
    let port = place.serve_rest();
    let rest = place.variable("CAMUNDA_REST_ADDRESS").to_owned();
    let grpc = place
        .variable("ZEEBE_BROKER_GATEWAY_NETWORK_PORT")
        .to_owned();
    let contacts = cluster.places[0].variable("ZEEBE_BROKER_CLUSTER_INITIALCONTACTPOINTS");
    place.set("ZEEBE_REST_ADDRESS", &rest);
    place.set("ZEEBE_GATEWAY_NETWORK_HOST", "127.0.0.1");
    place.set("ZEEBE_GATEWAY_NETWORK_PORT", &grpc);
    place.set("ZEEBE_GATEWAY_CLUSTER_INITIALCONTACTPOINTS", contacts);
    let gateway =
        Running::spawn_until(place.command(SKEP).arg("gateway"), "the gateway is running");
    (place, port, gateway)
}

#[test]
#[ignore = "needs camunda-client-java and @camunda8/sdk, which ./test extended installs"]
fn retrying_clients_start_nothing_twice_when_leaders_fail() {
    let rounds = std::env::var("SKEP_RETRY_ROUNDS").map_or(2, |it| it.parse().unwrap());
    let cluster = Cluster::new(3, 3, 3).failing_over_early();
    let mut brokers = Vec::from_iter(cluster.start().into_iter().map(Some));
    let (front, port, _gateway) = start_gateway(&cluster);
    let directory = front.directory.path();
    // Awaited instances outlive their leader, as in a long process.
    let model = ProcessBuilder::new("pause")
        .start()
        .timer_catch("timer", "PT0.2S")
        .end();
    std::fs::write(directory.join("pause.bpmn"), model.xml()).unwrap();
    front.insist(&["deploy", directory.join("pause.bpmn").to_str().unwrap()]);
    let program = "sdk_retries.mjs";
    std::fs::copy(
        repository().join("tests/clients").join(program),
        directory.join(program),
    )
    .unwrap();
    let mut starters = [
        Starter::spawn(
            java(&front, directory.into(), "JavaRetries"),
            directory.join("java"),
        ),
        Starter::spawn(
            node(&front, directory.into(), program),
            directory.join("node"),
        ),
    ];

    for round in 0..2 * rounds {
        let victim = cluster
            .await_topology(0, is_whole)
            .leader(round % 3 + 1)
            .unwrap();
        await_progress(&starters);
        let broker = brokers[victim].take().unwrap();
        match round % 2 {
            0 => assert_eq!(broker.stop(), Some(0)),
            _ => broker.kill(),
        }
        await_progress(&starters);
        brokers[victim] = Some(cluster.places[victim].start());
    }
    cluster.await_topology(0, is_whole);
    starters.iter_mut().for_each(Starter::end);

    let (outcomes, instances) = (outcomes(&starters), instances(port));
    let mut totals = BTreeMap::<_, usize>::new();
    for (order, outcome) in &outcomes {
        let count = instances.get(order).copied().unwrap_or(0);
        let is_right = match &**outcome {
            "started" => count == 1,
            "refused" => count == 0,
            _ => count <= 1,
        };
        assert!(
            is_right,
            "order {order} is {outcome}, and has {count} instances"
        );
        *totals
            .entry((&order[..CLIENTS[0].len()], outcome, count))
            .or_default() += 1;
    }
    println!("{rounds} restarts and kills; orders by client, outcome and instances: {totals:?}");
    let has_lost_answers = outcomes.values().any(|it| it == "unknown");
    assert!(has_lost_answers, "no fault has interrupted a start");
}
