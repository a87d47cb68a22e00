//! An operator pauses a job type, or all processing.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use serde_json::{Value, json};
use skep_gateway::proto::StreamActivatedJobsRequest;
use skep_gateway::proto::gateway_client::GatewayClient;

use crate::backed_up_index::{post, start};
use crate::common::cluster::{Cluster, await_ready};
use crate::common::{Place, TIMEOUT, request, text_of};
use crate::history_segments::deploy;
use crate::identity_recovery::{User, secure};
use crate::sinks::servers::eventually;

/// An activation whose jobs are available again at once, unless it waits.
fn wanted(wait_ms: i64) -> Value {
    let timeout = if wait_ms < 0 { 1 } else { 60_000 };
    json!({"type": "payment", "maxJobsToActivate": 10, "timeout": timeout, "requestTimeout": wait_ms})
}

fn jobs(port: u16, wait_ms: i64) -> usize {
    let answer = post(port, "jobs/activation", &wanted(wait_ms));
    answer["jobs"].as_array().unwrap().len()
}

fn await_jobs(port: u16) {
    eventually(|| {
        (jobs(port, -1) > 0)
            .then_some(())
            .ok_or("no job".to_owned())
    });
}

fn await_poll(port: u16) {
    eventually(|| {
        let found = post(port, "job-types/search", &json!({}));
        let mut pollers = found["items"][0]["pollers"]
            .as_array()
            .into_iter()
            .flatten();
        (pollers.any(|it| it["openRequests"] == 1))
            .then_some(())
            .ok_or(found.to_string())
    });
}

fn replicated() -> (Cluster, Vec<u16>) {
    let mut cluster = Cluster::new(3, 2, 3);
    let ports = cluster.places.iter_mut().map(Place::serve_rest).collect();
    (cluster, ports)
}

#[test]
fn a_paused_type_reaches_no_worker_until_it_is_resumed() {
    let (cluster, ports) = replicated();
    let (mut brokers, place, port) = (cluster.start(), &cluster.places[1], ports[1]);
    deploy(place);
    start(port, 2);
    for _ in 0..2 {
        let told = place.skep(&["workers", "pause", "payment"]);
        assert!(
            told.contains("Paused job type payment in all tenants") && !told.contains("warning"),
            "{told}"
        );
    }
    let told = text_of(&place.run(&["workers", "pause", "paymnt"]));
    assert!(told.contains("no open job and no worker"), "{told}");
    place.skep(&["workers", "resume", "paymnt"]);
    let started = post(
        port,
        "process-instances",
        &json!({"processDefinitionId": "order"}),
    );
    let key = started["processInstanceKey"].as_str().unwrap();
    let told = place.skep(&["instances", "show", key]);
    assert!(
        told.contains("is paused: skep workers resume payment"),
        "{told}"
    );
    let told = place.skep(&["workers"]);
    assert!(
        told.contains("PAUSED") && !told.contains("NO WORKER"),
        "{told}"
    );

    brokers.remove(0).kill();
    place.take_backup(1);
    assert_eq!(jobs(port, -1), 0);
    std::thread::scope(|scope| {
        let poll = scope.spawn(|| jobs(port, 25_000));
        await_poll(port);
        start(port, 2);
        assert_eq!(
            post(port, "job-types/search", &json!({}))["items"][0]["activated"],
            0
        );
        place.skep(&["workers", "resume", "payment"]);
        assert!(poll.join().unwrap() > 0);
    });
    let (code, told) = place.fails(&["workers", "resume", "payment"]);
    assert!(code == 5 && told.contains("no such pause"), "{told}");
    let listed = place.skep(&["audit"]);
    for action in ["SUSPEND JOB", "RESUME JOB"] {
        let is_entry = |line: &&str| line.contains(action) && line.contains("'payment' in all");
        assert_eq!(listed.lines().filter(is_entry).count(), 1, "{listed}");
    }
}

#[tokio::test]
async fn a_stream_gets_the_jobs_of_a_pause_only_after_it() {
    let mut place = Place::without_store(2);
    let port = place.serve_rest();
    let _broker = place.start();
    deploy(&place);
    let address = format!("http://{}", place.variable("ZEEBE_ADDRESS"));
    let channel = tonic::transport::Endpoint::from_shared(address).unwrap();
    let mut client = GatewayClient::new(channel.connect().await.unwrap());
    let request = StreamActivatedJobsRequest {
        r#type: "payment".to_owned(),
        worker: "till".to_owned(),
        timeout: 600_000,
        ..Default::default()
    };
    let mut stream = client.stream_activated_jobs(request).await.unwrap();
    place.skep(&["workers", "pause", "payment"]);
    start(port, 2);
    let found = post(port, "job-types/search", &json!({}));
    assert_eq!(found["items"][0]["waiting"], 2, "{found}");

    place.skep(&["workers", "resume", "payment"]);
    for _ in 0..2 {
        let job = tokio::time::timeout(TIMEOUT, stream.get_mut().message()).await;
        assert_eq!(job.unwrap().unwrap().unwrap().r#type, "payment");
    }
}

#[test]
fn a_restore_takes_back_neither_a_pause_nor_a_resumption() {
    let mut place = Place::new(2);
    place.use_backup_defaults();
    let port = place.serve_rest();
    let broker = place.start();
    deploy(&place);
    start(port, 4);
    place.take_backup(1);
    place.skep(&["workers", "pause", "payment"]);
    place.take_backup(2);

    place.skep(&["restore", "cluster", "--backupId=1", "--yes"]);
    await_ready(&place);
    assert_eq!(jobs(port, -1), 0);
    assert!(place.skep(&["workers"]).contains("PAUSED"));
    place.skep(&["workers", "resume", "payment"]);
    assert_eq!(broker.stop(), Some(0));

    place.lose_data();
    place.skep(&["restore", "offline", "--backupId=2"]);
    let _broker = place.start();
    await_jobs(port);
    assert!(!place.skep(&["workers"]).contains("PAUSED"));
}

#[test]
fn the_pause_of_a_tenant_spares_the_others() {
    let mut place = Place::new(1);
    secure(&mut place);
    let _broker = place.start();
    let root = User(&place, "root", "first");
    root.signs_in();
    for id in ["north", "south"] {
        root.does(&[
            &format!("identity tenant create {id}"),
            &format!("identity tenant assign {id} --user root"),
            &format!("deploy order.bpmn --tenant {id}"),
            &format!("start order --tenant {id}"),
        ]);
    }
    let served = || {
        let mut wanted = wanted(-1);
        (wanted["tenantIds"], wanted["timeout"]) = (json!(["north", "south"]), json!(60_000));
        let answer = root.asks("POST /v2/jobs/activation", &wanted.to_string());
        Value::from_iter(
            answer["jobs"]
                .as_array()
                .unwrap()
                .iter()
                .map(|it| it["tenantId"].clone()),
        )
    };
    root.does(&[
        "workers pause payment --tenant north",
        "workers pause payment",
    ]);
    assert_eq!(served(), json!([]));
    let (_, told) = root.run("workers list --tenant south");
    assert!(told.contains("skep workers resume payment"), "{told}");
    let (code, told) = root.run("workers resume payment --tenant south");
    assert!(
        code != 0 && told.contains("paused in all tenants"),
        "{told}"
    );

    let (code, told) = root.run("workers resume payment");
    assert!(
        code == 0 && told.contains("resume --tenant=north payment"),
        "{told}"
    );
    assert_eq!(served(), json!(["south"]));
    root.does(&["workers resume --tenant=north payment"]);
    assert_eq!(served(), json!(["north"]));
}

#[test]
fn paused_processing_outlasts_a_restart_and_lets_backups_go_on() {
    let (cluster, ports) = replicated();
    let (brokers, place, port) = (cluster.start(), &cluster.places[1], ports[1]);
    let operate = |name: &str| place.ask("POST", &format!("/actuator/partitions/{name}"), "");
    deploy(place);
    start(port, 2);
    assert_eq!(operate("pauseProcessing").0, 200);
    let assert_paused = || {
        let creation = r#"{"processDefinitionId": "order"}"#;
        let (status, answer) = request(port, "POST", "/v2/process-instances", creation);
        assert!(
            status == 503 && answer.contains("resumeProcessing"),
            "{answer}"
        );
    };
    assert_paused();

    drop(brokers);
    let _brokers = cluster.start();
    place.take_backup(1);
    assert_paused();
    let phases = String::from_iter(
        cluster
            .places
            .iter()
            .map(|it| it.get("/actuator/partitions").1),
    );
    assert_eq!(phases.matches("PAUSED").count(), 2, "{phases}");
    let verdict = place.get("/actuator/cluster/verdict").1;
    assert!(verdict.contains(r#""serves":false"#), "{verdict}");

    assert_eq!(operate("resumeProcessing").0, 200);
    start(port, 1);
    await_jobs(port);
    assert!(
        place
            .skep(&["audit", "--action", "PAUSE_PROCESSING"])
            .contains("All partitions")
    );
}

#[test]
fn other_operations_of_zeebe_are_refused_with_the_alternative() {
    let place = Place::new(1);
    let _broker = place.start();
    for (path, alternative) in [
        ("partitions/takeSnapshot", "skep backup take"),
        ("partitions/prepareUpgrade", "one by one"),
        ("partitions/softPauseExporting", "pause?soft=true"),
        ("partitions/pauseProcessing?partition=1", "'partition'"),
        ("banning/2251799813685251", "skep instances suspend"),
        ("flowControl", "flowControl.write"),
        ("jobstreams/client", "jobstreams/remote"),
    ] {
        let (status, answer) = place.ask("POST", &format!("/actuator/{path}"), "");
        assert!(
            status == 400 && answer.contains(alternative),
            "{path}: {answer}"
        );
    }
}
