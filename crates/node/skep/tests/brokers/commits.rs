//! While a worker waits, an instance with one task takes three commands and two commits.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::time::{Duration, Instant};

use serde_json::{Value, json};
use skep_gateway::proto::gateway_client::GatewayClient;
use skep_gateway::proto::{ActivateJobsRequest, StreamActivatedJobsRequest};
use tokio::runtime::Runtime;

use crate::common::cluster::{Cluster, await_status};
use crate::common::{PAUSE, Place, Running, SKEP, TIMEOUT, request, try_request};
use crate::sinks::{eventually, export_files, exported_records};

const MODEL: &str = r#"<definitions xmlns="http://www.omg.org/spec/BPMN/20100524/MODEL"
    xmlns:zeebe="http://camunda.org/schema/zeebe/1.0" id="d" targetNamespace="t">
  <process id="p" isExecutable="true">
    <startEvent id="start"/>
    <sequenceFlow id="flow" sourceRef="start" targetRef="task"/>
    <serviceTask id="task">
      <extensionElements><zeebe:taskDefinition type="work"/></extensionElements>
    </serviceTask>
  </process>
</definitions>"#;

const PARTITIONS: u32 = 3;

/// The sum of a metric over all brokers.
fn total(cluster: &Cluster, name: &str) -> usize {
    let text: String = cluster
        .places
        .iter()
        .map(|place| place.get("/metrics").1)
        .collect();
    let samples = text.lines().filter(|line| line.starts_with(name));
    samples
        .map(|line| line.rsplit(' ').next().unwrap().parse::<usize>().unwrap())
        .sum()
}

#[track_caller]
fn await_waiters(cluster: &Cluster, per_broker: usize) {
    let end = Instant::now() + TIMEOUT;
    while total(cluster, "skep_waiting_activations") != per_broker * cluster.places.len() {
        assert!(
            Instant::now() < end,
            "{per_broker} never wait at each broker"
        );
        std::thread::sleep(PAUSE);
    }
}

fn post(port: u16, path: &str, body: &Value) -> Value {
    let (status, answer) = request(port, "POST", &format!("/v2{path}"), &body.to_string());
    assert!(status < 300, "{status}: {answer}");
    serde_json::from_str(&answer).unwrap_or_default()
}

/// Runs one instance on each partition. `next_job` waits for a job and returns its key.
#[track_caller]
fn check(cluster: &Cluster, rest: u16, waiters: usize, mut next_job: impl FnMut() -> i64 + Send) {
    let counts = || {
        [
            "atomix_commit_entries_rate_total",
            "zeebe_received_request_count_total",
        ]
        .map(|name| total(cluster, name))
    };
    let mut run = |instances| {
        for _ in 0..instances {
            let job = std::thread::scope(|scope| {
                let worker = scope.spawn(&mut next_job);
                await_waiters(cluster, waiters);
                post(
                    rest,
                    "/process-instances",
                    &json!({"processDefinitionId": "p"}),
                );
                worker.join().unwrap()
            });
            post(rest, &format!("/jobs/{job}/completion"), &json!({}));
        }
        counts()
    };
    // The first poll has to ask each partition.
    let instances = PARTITIONS as usize;
    let (mut before, end) = (run(instances), Instant::now() + TIMEOUT);
    // A stream also checks its jobs once a second, so an instance may have to be repeated.
    for _ in 0..instances {
        loop {
            let [commits, commands] = std::mem::replace(&mut before, run(1));
            assert_eq!(before[0] - commits, 2);
            if before[1] - commands == 3 {
                break;
            }
            assert!(Instant::now() < end, "{} commands", before[1] - commands);
        }
    }
}

fn deploy(front: &Place) {
    await_status(front, |seen| {
        seen.count("LEADER, HEALTHY") == PARTITIONS as usize
    });
    let model = front.directory.path().join("p.bpmn");
    std::fs::write(&model, MODEL).unwrap();
    front.insist(&["deploy", model.to_str().unwrap()]);
}

fn check_all_workers(cluster: &Cluster, front: &Place, rest: u16) {
    deploy(front);
    // The distribution of the deployment commits after the response.
    eventually(|| {
        let mut records = exported_records(&cluster.places[0]).into_iter();
        let last = records.find(|one| one["intent"] == "FINISHED");
        last.ok_or("the deployment is not distributed".to_owned())
    });
    let runtime = Runtime::new().unwrap();
    let address = format!("http://{}", front.variable("ZEEBE_ADDRESS"));
    let mut client = runtime.block_on(GatewayClient::connect(address)).unwrap();

    let poll = ActivateJobsRequest {
        r#type: "work".to_owned(),
        timeout: 600_000,
        max_jobs_to_activate: 32,
        request_timeout: 120_000,
        ..Default::default()
    };
    check(cluster, rest, 1, || {
        runtime.block_on(async {
            let mut answers = client
                .activate_jobs(poll.clone())
                .await
                .unwrap()
                .into_inner();
            let key = answers.message().await.unwrap().unwrap().jobs[0].key;
            assert_eq!(answers.message().await.unwrap(), None);
            key
        })
    });

    let poll = json!({"type": "work", "timeout": 600_000, "maxJobsToActivate": 32, "requestTimeout": 120_000});
    check(cluster, rest, 1, || {
        let answer = post(rest, "/jobs/activation", &poll);
        await_waiters(cluster, 0);
        answer["jobs"][0]["jobKey"]
            .as_str()
            .unwrap()
            .parse()
            .unwrap()
    });

    let stream = StreamActivatedJobsRequest {
        r#type: "work".to_owned(),
        timeout: 600_000,
        ..Default::default()
    };
    let mut jobs = runtime
        .block_on(client.stream_activated_jobs(stream))
        .unwrap()
        .into_inner();
    check(cluster, rest, 2, || {
        runtime.block_on(jobs.message()).unwrap().unwrap().key
    });
    drop(jobs);
    await_waiters(cluster, 0);
}

#[test]
fn instance_takes_two_commits_on_one_broker_and_on_three() {
    for size in [1, 3] {
        // Without followers, each broker is certain to lead.
        let mut cluster = Cluster::new(size, PARTITIONS, 1);
        cluster.set("ZEEBE_BROKER_GATEWAY_LONGPOLLING_PROBETIMEOUT", "600000");
        cluster.places.iter_mut().for_each(export_files);
        let rest = cluster.places[0].serve_rest();
        let _brokers = cluster.start();
        check_all_workers(&cluster, &cluster.places[0], rest);
    }
}

/// A standalone gateway and its REST port.
pub fn gateway_of(cluster: &Cluster) -> (Place, u16) {
    let mut front = Place::without_store(1);
    let rest = front.serve_rest();
    let port = front
        .variable("ZEEBE_BROKER_GATEWAY_NETWORK_PORT")
        .to_owned();
    let contact = cluster.places[0].variable("ZEEBE_BROKER_CLUSTER_INITIALCONTACTPOINTS");
    front.set("ZEEBE_GATEWAY_NETWORK_HOST", "127.0.0.1");
    front.set("ZEEBE_GATEWAY_NETWORK_PORT", &port);
    front.set("ZEEBE_GATEWAY_CLUSTER_INITIALCONTACTPOINTS", contact);
    front.set("ZEEBE_GATEWAY_LONGPOLLING_PROBETIMEOUT", "600000");
    (front, rest)
}

#[test]
fn standalone_gateway_waits_at_brokers_until_it_is_killed() {
    let mut cluster = Cluster::new(1, PARTITIONS, 1);
    cluster.set("ZEEBE_BROKER_GATEWAY_ENABLE", "false");
    export_files(&mut cluster.places[0]);
    let (front, rest) = gateway_of(&cluster);
    let _brokers = cluster.start();
    let gateway =
        Running::spawn_until(front.command(SKEP).arg("gateway"), "the gateway is running");
    check_all_workers(&cluster, &front, rest);

    let poll = r#"{"type":"work","timeout":1000,"maxJobsToActivate":1,"requestTimeout":120000}"#;
    std::thread::spawn(move || try_request(rest, "POST", "/v2/jobs/activation", poll));
    await_waiters(&cluster, 1);
    gateway.kill();
    await_waiters(&cluster, 0);
}

#[test]
fn waits_of_a_hung_gateway_keep_no_job() {
    let mut cluster = Cluster::new(1, PARTITIONS, 1);
    cluster.set("ZEEBE_BROKER_GATEWAY_ENABLE", "false");
    let (other, healthy) = gateway_of(&cluster);
    let (front, rest) = gateway_of(&cluster);
    let _brokers = cluster.start();
    let [mut gateway, _other] = [&front, &other].map(|place| {
        Running::spawn_until(place.command(SKEP).arg("gateway"), "the gateway is running")
    });
    deploy(&other);
    let poll = json!({"type": "work", "timeout": 600_000, "maxJobsToActivate": 1, "requestTimeout": 20_000});
    let polls = [(); 3].map(|()| {
        let poll = poll.to_string();
        std::thread::spawn(move || try_request(rest, "POST", "/v2/jobs/activation", &poll))
    });
    await_waiters(&cluster, 3);
    gateway.begin_to_stop("STOP");
    // The fault itself: a shorter silence counts as a request in flight.
    std::thread::sleep(Duration::from_millis(100));
    let create = || {
        post(
            healthy,
            "/process-instances",
            &json!({"processDefinitionId": "p"}),
        )
    };
    create();
    let job = post(healthy, "/jobs/activation", &poll)["jobs"][0].take();
    assert_eq!(job["retries"], 3);

    // The polls continue, and none of them gets the same job.
    gateway.begin_to_stop("CONT");
    for _ in &polls {
        create();
    }
    for poll in polls {
        let answer: Value = serde_json::from_str(&poll.join().unwrap().unwrap().1).unwrap();
        assert_ne!(answer["jobs"][0]["jobKey"].as_str().unwrap(), job["jobKey"]);
    }
}
