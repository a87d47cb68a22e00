//! A real broker with too many requests, too little memory or space, or a stalled disk.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::PathBuf;
use std::process::Command;

use serde_json::{Value, json};
use socket2::{Domain, Socket, Type};

use crate::common::cluster::Cluster;
use crate::common::orders::deploy;
use crate::common::small_disk::{SmallDisk, with_small_disks};
use crate::common::{Place, repository, request, text_of};
use crate::disk_full::incompressible;
use crate::sinks::eventually;

const START: &str = "/v2/process-instances";
const CREATIONS: &str = "zeebe_process_instance_creations_total";

fn beside(name: &str) -> PathBuf {
    repository()
        .join("crates/node/skep/tests/brokers/overload")
        .join(name)
}

/// The broker's disk stalls while the returned file exists.
fn stall_file(place: &mut Place) -> PathBuf {
    fault_file(place, "stall")
}

/// Preloads the C library with this name, whose fault lasts while the returned file exists.
pub fn fault_file(place: &mut Place, name: &str) -> PathBuf {
    let file = place.data().with_file_name(name);
    let library = file.with_extension("so");
    let built = Command::new("cc")
        .args(["-std=gnu23", "-shared", "-fPIC", "-o"])
        .arg(&library)
        .arg(beside(&format!("{name}.c")))
        .status();
    assert!(built.unwrap().success());
    place.set("LD_PRELOAD", library.to_str().unwrap());
    place.set(
        &format!("{}_FILE", name.to_uppercase()),
        file.to_str().unwrap(),
    );
    file
}

/// The sum of the samples whose lines begin so.
fn metric(place: &Place, prefix: &str) -> f64 {
    let (_, text) = place.get("/metrics");
    let lines = text.lines().filter(|line| line.starts_with(prefix));
    lines
        .map(|line| line.rsplit_once(' ').unwrap().1.parse::<f64>().unwrap())
        .sum()
}

fn await_metric(place: &Place, prefix: &str, is_wanted: impl Fn(f64) -> bool) {
    eventually(|| {
        let value = metric(place, prefix);
        is_wanted(value)
            .then_some(())
            .ok_or(format!("{prefix} is {value}"))
    });
}

/// Waits until the metric, health and `skep status` report it.
fn await_condition(place: &Place, code: &str) {
    await_metric(
        place,
        &format!("skep_condition{{condition=\"{code}\""),
        |count| count > 0.0,
    );
    eventually(|| {
        let texts = [
            place.get("/actuator/health").1,
            text_of(&place.run(&["status"])),
        ];
        texts
            .iter()
            .all(|text| text.contains(code))
            .then_some(())
            .ok_or(texts.concat())
    });
    assert_eq!(place.get("/actuator/health/liveness").0, 200);
}

/// Sends a request without waiting for its answer.
fn send(port: u16, path: &str, body: &str) -> TcpStream {
    send_on(TcpStream::connect(("127.0.0.1", port)).unwrap(), path, body)
}

/// A connection with the small buffers of a real network. Those of loopback take a whole answer
/// of 4 MB, which then leaves the broker's memory although nobody has read it.
fn narrow_connection(port: u16) -> TcpStream {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
    socket.set_tcp_mss(1_400).unwrap();
    socket.set_recv_buffer_size(4_096).unwrap();
    let address = SocketAddr::from(([127, 0, 0, 1], port));
    socket.connect(&address.into()).unwrap();
    socket.into()
}

fn send_on(mut connection: TcpStream, path: &str, body: &str) -> TcpStream {
    let head = format!("POST {path} HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json");
    connection
        .write_all(format!("{head}\r\ncontent-length: {}\r\n\r\n{body}", body.len()).as_bytes())
        .unwrap();
    connection
}

/// Counts the accepted requests. All others must be refusals that clients retry.
fn accepted(connections: Vec<TcpStream>) -> usize {
    let is_accepted = |mut connection: &TcpStream| {
        let mut line = [0; 12];
        connection.read_exact(&mut line).unwrap();
        assert!(
            matches!(&line[9..], b"200" | b"503"),
            "{}",
            line.escape_ascii()
        );
        line.ends_with(b"200")
    };
    connections.into_iter().filter(is_accepted).count()
}

fn order(bytes: usize) -> String {
    json!({"processDefinitionId": "order", "variables": {"text": incompressible(bytes)}})
        .to_string()
}

#[test]
fn abandoned_and_refused_starts_are_never_executed() {
    skep_broker::raise_open_file_limit();
    let mut place = Place::without_store(1);
    let (port, stall) = (place.serve_rest(), stall_file(&mut place));
    let _broker = place.start();
    deploy(&place);
    let starts = |count| Vec::from_iter((0..count).map(|_| send(port, START, &order(1))));
    assert_eq!(accepted(starts(400)), 400, "a bulk start is not refused");
    await_metric(&place, CREATIONS, |count| count >= 400.0);
    let before = metric(&place, CREATIONS);

    std::fs::write(&stall, "").unwrap();
    let mut open = starts(1);
    await_condition(&place, "DISK_SLOW");
    assert!(place.get("/actuator/health").1.contains("DEGRADED"));
    // Until the leader's pipeline is full.
    while metric(&place, "skep_admission_delay_seconds") < 0.5 {
        if metric(&place, "skep_inbox_commands") == 0.0 {
            open.extend(starts(100));
        }
        std::thread::sleep(std::time::Duration::from_millis(20));
    }
    let waiting = metric(&place, "skep_inbox_commands");
    let abandoned = starts(10);
    await_metric(&place, "skep_inbox_commands", |count| {
        count >= waiting + 10.0
    });
    drop(abandoned);
    await_metric(&place, "skep_admission_expired_total", |count| {
        count == 10.0
    });
    open.extend(starts(700));
    eventually(|| {
        open.extend(starts(1));
        (metric(&place, "zeebe_dropped_request_count_total") > 0.0)
            .then_some(())
            .ok_or("nothing is refused".to_owned())
    });
    await_condition(&place, "OVERLOADED");

    std::fs::remove_file(stall).unwrap();
    let created = accepted(open) as f64;
    await_metric(&place, CREATIONS, |count| count == before + created);
}

#[test]
fn large_requests_to_a_stalled_disk_stay_within_the_budget() {
    skep_broker::raise_open_file_limit();
    let mut place = Place::without_store(24);
    place.set("ZEEBE_MEMORY_BUDGET", "512MB");
    let (port, stall) = (place.serve_rest(), stall_file(&mut place));
    let broker = place.start();
    deploy(&place);
    await_metric(&place, "skep_outbox_commands", |count| count == 0.0);
    let large = order(1_000_000);
    let starts = |count| Vec::from_iter((0..count).map(|_| send(port, START, &large)));
    // Fills the write buffers and the indexes first.
    assert!((0..30).map(|_| accepted(starts(8))).sum::<usize>() >= 30);
    std::fs::write(&stall, "").unwrap();
    let open = starts(700);
    await_condition(&place, "MEMORY_EXHAUSTED");
    std::fs::remove_file(stall).unwrap();
    assert!((1..700).contains(&accepted(open)));
    assert_eq!(accepted(starts(1)), 1);
    let peak = broker.peak_mebibytes();
    println!("peak: {peak} MiB");
    assert!(peak <= 512);
}

#[test]
fn large_jobs_for_slow_workers_stay_within_the_budget() {
    let mut place = Place::without_store(4);
    place.set("ZEEBE_MEMORY_BUDGET", "256MB");
    let port = place.serve_rest();
    let broker = place.start();
    deploy(&place);
    let large = order(1_000_000);
    let mut jobs = 0;
    while jobs < 240 {
        jobs += accepted(vec![send(port, START, &large)]);
    }
    let wanted = json!({"type": "payment", "timeout": 600_000, "maxJobsToActivate": 32, "requestTimeout": -1});
    let (path, wanted) = ("/v2/jobs/activation", wanted.to_string());
    let unread = Vec::from_iter((0..60).map(|_| send_on(narrow_connection(port), path, &wanted)));
    await_condition(&place, "MEMORY_EXHAUSTED");
    let served = accepted(unread);
    let peak = broker.peak_mebibytes();
    assert!(served > 0 && peak <= 256, "{served} answers, {peak} MiB");
    // The jobs of refused requests are available again; an answer has up to four.
    let mut left = jobs.saturating_sub(4 * served);
    eventually(|| {
        while let (200, text) = request(port, "POST", path, &wanted)
            && let count @ 1.. = text.matches("jobKey").count()
        {
            left = left.saturating_sub(count);
        }
        (left == 0).then_some(()).ok_or(format!("{left} jobs"))
    });
}

#[test]
fn leader_that_waits_for_a_write_is_replaced_and_bypassed() {
    let mut cluster = Cluster::new(3, 1, 3);
    let first = &mut cluster.places[0];
    let (port, stall) = (first.serve_rest(), stall_file(first));
    first.set("STALL_WRITES", "true");
    let _brokers = cluster.start();
    deploy(&cluster.places[0]);
    cluster.rebalance(0);
    cluster.await_topology(0, |it| it.leader(1) == Some(0));

    std::fs::write(&stall, "").unwrap();
    // The partition's thread stops at its crash marker, before the log has anything to write.
    let _stuck = send(port, START, &order(1));
    await_condition(&cluster.places[0], "DISK_SLOW");
    cluster.await_topology(0, |it| it.leader(1).is_some_and(|node| node != 0));
    cluster.places[0].insist(&["start", "order"]);
    std::fs::remove_file(stall).unwrap();
}

#[test]
fn verdict_names_a_full_follower_of_a_cluster_that_serves() {
    let mut cluster = Cluster::new(3, 1, 3);
    let port = cluster.places[0].serve_rest();
    cluster.places[2].set("ZEEBE_BROKER_DATA_DISK_FREESPACE_PROCESSING", "100000GB");
    let _brokers = Vec::from_iter(cluster.places.iter().map(crate::common::cluster::begin));
    eventually(|| {
        let (_, text) =
            crate::common::try_request(port, "GET", "/v2/verdict", "").unwrap_or_default();
        let verdict: Value = serde_json::from_str(&text).unwrap_or_default();
        let cause = verdict["cause"].as_str().unwrap_or_default();
        let is_right = verdict["serves"] == true
            && cause.starts_with("At broker 2: The broker is out of disk");
        is_right.then_some(()).ok_or(text)
    });
    eventually(|| {
        let text = text_of(&cluster.places[0].run(&["status"]));
        let is_right = text.contains("Verdict: serves;") && text.contains("Cause: At broker 2");
        is_right.then_some(()).ok_or(text)
    });
}

#[test]
fn leader_whose_followers_stall_says_that_it_cannot_commit() {
    let mut cluster = Cluster::new(3, 1, 3);
    let port = cluster.places[0].serve_rest();
    let stalls = Vec::from_iter(cluster.places[1..].iter_mut().map(stall_file));
    let _brokers = cluster.start();
    deploy(&cluster.places[0]);
    cluster.rebalance(0);
    cluster.await_topology(0, |it| it.leader(1) == Some(0));

    stalls
        .iter()
        .for_each(|file| std::fs::write(file, "").unwrap());
    let _stuck = send(port, START, &order(1));
    await_condition(&cluster.places[0], "COMMITS_STALLED");
    eventually(|| match request(port, "GET", "/v2/status", "") {
        (503, _) => Ok(()),
        other => Err(format!("{other:?}")),
    });
    stalls
        .iter()
        .for_each(|file| std::fs::remove_file(file).unwrap());
    cluster.places[0].insist(&["start", "order"]);
    let gauge = "skep_condition{condition=\"COMMITS_STALLED\"";
    await_metric(&cluster.places[0], gauge, |count| count == 0.0);
}

#[test]
fn rest_serves_commands_beside_ten_thousand_polls() {
    skep_broker::raise_open_file_limit();
    let mut place = Place::without_store(3);
    let port = place.serve_rest();
    let broker = place.start();
    deploy(&place);
    let poll = |job_type| {
        let body = json!({"type": job_type, "maxJobsToActivate": 1, "timeout": 600_000, "requestTimeout": 300_000});
        send(port, "/v2/jobs/activation", &body.to_string())
    };
    // In steps, since a busy broker may refuse a part of one large burst.
    let mut idle = Vec::new();
    for total in [1, 500, 1_000]
        .into_iter()
        .chain((2..=10).map(|it| it * 1_000))
    {
        idle.resize_with(total, || poll("other"));
        await_metric(&place, "skep_waiting_activations", |it| it == total as f64);
    }
    let last = poll("payment");
    await_metric(&place, "skep_waiting_activations", |count| count > 10_000.0);
    assert_eq!(accepted(vec![send(port, START, &order(1)), last]), 2);
    println!("peak: {} MiB", broker.peak_mebibytes());
    drop(idle);
    await_metric(&place, "skep_waiting_activations", |count| count == 0.0);
}

#[test]
fn an_endless_loop_becomes_an_incident() {
    let mut place = Place::without_store(1);
    place.set("ZEEBE_BROKER_PROCESSING_MAXSTEPSWITHOUTWAIT", "5000");
    let port = place.serve_rest();
    let _broker = place.start();
    place.skep(&["deploy", beside("loop.bpmn").to_str().unwrap()]);
    place.skep(&["start", "wide"]);
    await_metric(&place, "skep_jobs_waiting{", |count| count == 3_000.0);
    for left in [1_500, -1, 1_500] {
        let body = json!({"processDefinitionId": "count", "variables": {"left": left}, "awaitCompletion": left > 0});
        assert_eq!(request(port, "POST", START, &body.to_string()).0, 200);
    }
    await_condition(&place, "ENDLESS_LOOP");
    assert_eq!(
        metric(
            &place,
            "skep_open_incidents{partition=\"1\",process=\"count\"}"
        ),
        1.0
    );
    place.skep(&["start", "fork"]);
    await_metric(&place, "skep_open_incidents", |count| count > 1.0);
}

#[test]
fn cancellations_free_a_nearly_full_disk() {
    with_small_disks("cancellations_free_a_nearly_full_disk", || {
        let mut place = Place::without_store(1);
        std::fs::create_dir(place.data()).unwrap();
        let disk = SmallDisk::mount(&place.data(), 400);
        place.set("ZEEBE_BROKER_DATA_LOGSEGMENTSIZE", "8MB");
        place.set("ZEEBE_BROKER_INDEX_ENABLED", "false");
        place.set("ZEEBE_BROKER_DATA_DISK_FREESPACE_PROCESSING", "200MB");
        let port = place.serve_rest();
        let _broker = place.start();
        deploy(&place);
        let start = || request(port, "POST", START, &order(200_000));
        let created =
            Vec::from_iter((0..250).map(|_| serde_json::from_str::<Value>(&start().1).unwrap()));
        await_metric(&place, "skep_state_bytes", |bytes| bytes > 20e6);
        // Leaves the broker 40 MiB above the limit: enough without the instances, and too little with them.
        let _ballast = disk.take(160 << 20);
        await_condition(&place, "DISK_FULL");
        let (status, refusal) = start();
        assert!(status == 503 && refusal.contains("disk space"), "{refusal}");
        assert_eq!(crate::common::orders::pay(&place, 3).len(), 3);
        for instance in created {
            let path = format!(
                "{START}/{}/cancellation",
                instance["processInstanceKey"].as_str().unwrap()
            );
            assert_eq!(request(port, "POST", &path, "{}").0, 204);
        }
        await_metric(&place, "skep_condition{condition=\"DISK_FULL\"", |count| {
            count == 0.0
        });
        assert_eq!(start().0, 200);
    });
}

#[test]
#[ignore = "needs promtool; ./test installs it"]
fn alerting_rules_pass_their_tests() {
    let mut promtool = Command::new("promtool");
    let output = promtool
        .args(["test", "rules"])
        .arg(repository().join("deploy/prometheus/alerts.test.yaml"))
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", text_of(&output));
}

#[test]
fn alerts_their_metrics_and_conditions_are_documented() {
    let read = |path| std::fs::read_to_string(repository().join(path)).unwrap();
    let (rules, tests) = (
        read("deploy/prometheus/alerts.yaml"),
        read("deploy/prometheus/alerts.test.yaml"),
    );
    let (guide, metrics) = (
        read("docs/guides/monitoring.md"),
        read("docs/reference/metrics.md"),
    );
    for word in rules.split(|letter: char| !letter.is_alphanumeric() && letter != '_') {
        if word.starts_with("Skep") {
            assert!(guide.contains(word) && tests.contains(word), "{word}");
        } else if ["skep_", "zeebe_", "process_"]
            .iter()
            .any(|prefix| word.starts_with(prefix))
        {
            assert!(metrics.contains(&format!("| `{word}` |")), "{word}");
        }
    }
    for kind in skep_admin::conditions::Kind::ALL {
        assert!(guide.contains(&format!("`{}`", kind.code())), "{kind:?}");
    }
}
