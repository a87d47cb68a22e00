//! Changes of a cluster under load: how long a large replica takes to move, and what clients feel.

use std::time::{Duration, Instant};

use clap::Args;
use serde_json::{Value, json};
use tokio::task::block_in_place;

use crate::BrokerArguments;
use crate::broker::Place;
use crate::clients::Clients;
use crate::content::{TASK, WAITING};
use crate::failure::Failure;
use crate::fill::{fill, settle};
use crate::report::Report;
use crate::stolen::Stolen;
use crate::traffic::Traffic;

/// Under load, leaders compact their logs within this time, so that a new replica needs a snapshot.
const COMPACTED_WITHIN: Duration = Duration::from_secs(60);
/// How long latencies are measured without a change, and at least with one.
const WINDOW: Duration = Duration::from_secs(20);
/// The precision of a change's duration.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
const CHANGE_TIMEOUT: Duration = Duration::from_secs(1800);
const DOCUMENT_BYTES: usize = 2_000;

/// The arguments of `skep-load scale`.
#[derive(Debug, Clone, Args)]
pub struct Arguments {
    #[command(flatten)]
    pub broker: BrokerArguments,
    /// Size of the state that waits, in GB of variables
    #[arg(long, default_value_t = 1.0)]
    gigabytes: f64,
    /// Instances per second that run meanwhile
    #[arg(long, default_value_t = 500, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    rate: u32,
}

/// Replaces the last broker by a new one, moves a leader away, and doubles the partitions.
pub async fn measure(arguments: &Arguments) -> Result<Report, Failure> {
    let (mut report, size) = (Report::default(), arguments.broker.brokers);
    if size < 2 {
        let reason =
            "clients stay with the first broker, so another one is replaced: give --brokers 3";
        return Err(Failure::Program(reason.to_owned()));
    }
    let place = Place::with_spares(&arguments.broker, 1)?;
    let (broker, _) = place.start()?;
    let clients = Clients::connect(&place.gateway()).await?;
    for process in [TASK, WAITING] {
        clients.deploy(process, arguments.broker.partitions).await?;
    }
    let count = (arguments.gigabytes * 1e9) as u64 / DOCUMENT_BYTES as u64;
    fill(&clients, count, DOCUMENT_BYTES, &mut report).await?;
    settle(&broker, &mut report).await?;
    let replacement = json!({"brokers": {"add": [size], "remove": [size - 1]}});
    let growth = json!({"partitions": {"count": arguments.broker.partitions * 2}});
    let changes = [
        ("replacing a broker", "PATCH", String::new(), replacement),
        (
            "removing a leader",
            "DELETE",
            "/brokers/0/partitions/1".to_owned(),
            Value::Null,
        ),
        ("adding partitions", "PATCH", String::new(), growth),
    ];
    let (stolen, other) = (Stolen::now()?, changes.len() + 1);
    let running = Traffic::at_rate(&clients, arguments.rate, other + 1);
    running.enter(other);
    tokio::time::sleep(COMPACTED_WITHIN).await;
    running.enter(0);
    tokio::time::sleep(WINDOW).await;
    for (phase, (name, method, path, body)) in (1..).zip(&changes) {
        running.enter(phase);
        let begun = Instant::now();
        let body = if body.is_null() {
            String::new()
        } else {
            body.to_string()
        };
        let plan = manage(&place, method, path, &body)?;
        await_change(&place, &plan["changeId"]).await?;
        report.add_time(*name, begun.elapsed());
        let bytes = plan["bytesToMove"].as_f64().unwrap_or_default();
        report.add(format!("{name}, moved"), bytes / 1e6, "MB");
        tokio::time::sleep(WINDOW.saturating_sub(begun.elapsed())).await;
    }
    running.enter(other);
    let outcome = running.end().await?;
    let names = std::iter::once("without a change").chain(changes.iter().map(|it| it.0));
    for (name, latencies) in names.zip(&outcome.latencies) {
        report.add_latencies(name, latencies);
    }
    stolen.report_since(&mut report)?;
    report.add("refused", outcome.refused as f64, "instances");
    report.add("memory of one broker, most", broker.peak_memory()?, "MB");
    let [budget] = place.highest_samples(["skep_memory_budget_bytes"])?;
    report.add("memory budget", budget / 1e6, "MB");
    Ok(report)
}

fn manage(place: &Place, method: &str, path: &str, body: &str) -> Result<Value, Failure> {
    let answer =
        block_in_place(|| place.manage(method, &format!("/actuator/cluster{path}"), body))?;
    serde_json::from_str(&answer).map_err(|error| Failure::Program(format!("{answer}: {error}")))
}

async fn await_change(place: &Place, id: &Value) -> Result<(), Failure> {
    let begun = Instant::now();
    loop {
        let change = manage(place, "GET", &format!("/changes/{id}"), "")?;
        if change["status"] == "COMPLETED" {
            return Ok(());
        }
        if begun.elapsed() > CHANGE_TIMEOUT {
            return Err(Failure::Program(format!(
                "the change does not end: {change}"
            )));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
