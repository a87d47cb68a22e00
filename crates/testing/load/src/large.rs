//! Very large requests and processes, and how they delay other clients of the same partition.

use std::fmt::Write as _;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use skep_bpmn::shapes::large;
use skep_gateway::proto;
use tokio::sync::mpsc;
use tokio::task::{JoinError, JoinHandle, JoinSet};
use tokio::time::MissedTickBehavior;

use crate::LargeArguments;
use crate::broker::Place;
use crate::clients::{Clients, Completed, Workers};
use crate::failure::Failure;
use crate::report::{Latencies, Report, latencies};

/// Timeout of a single large operation.
const DONE_WITHIN: Duration = Duration::from_secs(1800);
/// Messages that are published concurrently.
const PUBLISHED_AT_ONCE: usize = 64;
/// The process that other clients start; it ends at once.
const OTHER: &str = "other";
/// Minimum duration of measuring the other clients.
const OTHERS_AT_LEAST: Duration = Duration::from_secs(2);

/// The kind of a large operation.
#[derive(Clone, Copy)]
enum Kind {
    /// One instance with a variable `items` of the given length, and a variable `size`.
    Items,
    /// One instance that is created with that many start instructions.
    StartInstructions,
    /// That many messages with the same name and key, all correlated to one instance.
    MessagesTaken,
    /// That many messages with the same name and key, each of which starts an instance.
    MessagesStarting,
    /// One instance that counts up to that number.
    Steps,
    /// One instance with that many variables.
    VariablesSet,
    /// One request with that many variables, which is refused.
    VariablesRefused,
}

struct Row {
    name: &'static str,
    kind: Kind,
    /// Creates the process for a size.
    process: fn(usize) -> String,
    /// Sizes whose cost per item is compared; the last one is used for measuring other clients.
    sizes: &'static [usize],
}

const ROWS: [Row; 12] = [
    Row {
        name: "parallel loop with results",
        kind: Kind::Items,
        process: |_| large::repeated("task", false, true),
        sizes: &[1_000, 20_000, 100_000],
    },
    Row {
        name: "parallel loop",
        kind: Kind::Items,
        process: |_| large::repeated("task", false, false),
        sizes: &[1_000, 100_000],
    },
    Row {
        name: "sequential loop with results",
        kind: Kind::Items,
        process: |_| large::repeated("task", true, true),
        sizes: &[1_000, 100_000],
    },
    Row {
        name: "sequential loop",
        kind: Kind::Items,
        process: |_| large::repeated("task", true, false),
        sizes: &[1_000, 100_000],
    },
    Row {
        name: "start instructions",
        kind: Kind::StartInstructions,
        process: |_| large::pass_through(),
        sizes: &[1_000, 10_000, 100_000],
    },
    Row {
        name: "messages for one instance",
        kind: Kind::MessagesTaken,
        process: |_| large::taking_messages(),
        sizes: &[1_000, 10_000],
    },
    Row {
        name: "messages that start instances",
        kind: Kind::MessagesStarting,
        process: |_| large::message_start(),
        sizes: &[1_000, 10_000],
    },
    Row {
        name: "branches into a parallel join",
        kind: Kind::Steps,
        process: |size| large::joined("parallelGateway", size),
        sizes: &[500, 5_000],
    },
    Row {
        name: "branches into an inclusive join",
        kind: Kind::Steps,
        process: |size| large::joined("inclusiveGateway", size),
        sizes: &[500, 5_000],
    },
    Row {
        name: "steps of a loop",
        kind: Kind::Steps,
        process: |_| large::counting(),
        sizes: &[10_000, 1_000_000],
    },
    Row {
        name: "variables in one request, set",
        kind: Kind::VariablesSet,
        process: |_| large::pass_through(),
        sizes: &[1_000, 120_000],
    },
    Row {
        name: "variables in one request, refused",
        kind: Kind::VariablesRefused,
        process: |_| large::pass_through(),
        sizes: &[390_000],
    },
];

/// Runs the measurement.
pub async fn measure(arguments: &LargeArguments) -> Result<Report, Failure> {
    let wanted = |row: &&Row| {
        let only = arguments.only.as_deref();
        only.is_none_or(|only| row.name.contains(only))
    };
    let rows: Vec<&Row> = ROWS.iter().filter(wanted).collect();
    if rows.is_empty() {
        let names: Vec<&str> = ROWS.iter().map(|row| row.name).collect();
        let names = names.join(", ");
        return Err(Failure::Program(format!("there are the rows {names}")));
    }
    let mut report = Report::default();
    for row in rows {
        let up_to = arguments.up_to.unwrap_or(usize::MAX);
        for &size in row.sizes.iter().filter(|&&size| size <= up_to) {
            measure_one(arguments, row, size, &mut report).await?;
        }
    }
    Ok(report)
}

async fn measure_one(
    arguments: &LargeArguments,
    row: &Row,
    size: usize,
    report: &mut Report,
) -> Result<(), Failure> {
    let place = Place::new(&arguments.broker())?;
    let (broker, _) = place.start()?;
    let clients = Clients::connect(&place.gateway()).await?;
    let other = large::pass_through().replace(r#"id="p""#, &format!(r#"id="{OTHER}""#));
    for (id, content) in [("p", (row.process)(size)), (OTHER, other)] {
        let resource = proto::Resource {
            name: format!("{id}.bpmn"),
            content: content.into_bytes(),
        };
        clients.deploy_resources(vec![resource]).await?;
    }
    let (completed, completions) = mpsc::unbounded_channel();
    let workers = Workers::start(&clients, &completed);
    let others = Others::begin(&clients, arguments.rate);
    let (cpu, begun) = (broker.cpu()?, Instant::now());
    row.kind.run(&clients, completions, size).await?;
    let (time, cpu) = (begun.elapsed(), broker.cpu()? - cpu);
    tokio::time::sleep(OTHERS_AT_LEAST.saturating_sub(time)).await;
    let others = others.end().await?;
    drop(workers);
    broker.kill()?;
    let name = format!("{} {}", size, row.name);
    report.add_time(format!("{name}: until done"), time);
    for (what, time) in [("for each", time), ("processor time for each", cpu)] {
        let each = time.as_secs_f64() * 1e6 / size as f64;
        report.add(format!("{name}: {what}"), each, "us");
    }
    report.add_latencies(&format!("{name}: others wait"), &others);
    Ok(())
}

impl Kind {
    async fn run(
        self,
        clients: &Clients,
        completions: mpsc::UnboundedReceiver<Completed>,
        size: usize,
    ) -> Result<(), Failure> {
        let mut creation = proto::CreateProcessInstanceRequest {
            bpmn_process_id: "p".to_owned(),
            version: -1,
            variables: format!("{{\"size\":{size},\"n\":0}}"),
            ..Default::default()
        };
        match self {
            Kind::Steps => {}
            Kind::Items => creation.variables = items(size),
            Kind::StartInstructions => {
                let instruction = proto::ProcessInstanceCreationStartInstruction {
                    element_id: "each".to_owned(),
                };
                creation.start_instructions = vec![instruction; size];
            }
            Kind::MessagesTaken => publish(clients, size).await?,
            Kind::MessagesStarting => {
                publish(clients, size).await?;
                return worked(completions, size).await;
            }
            Kind::VariablesSet => creation.variables = variables(size),
            Kind::VariablesRefused => {
                creation.variables = variables(size);
                return refused(clients, creation).await;
            }
        }
        let request = proto::CreateProcessInstanceWithResultRequest {
            request: Some(creation),
            request_timeout: DONE_WITHIN.as_millis() as i64,
            fetch_variables: vec!["nothing".to_owned()],
        };
        let mut gateway = clients.gateway(0);
        let answer = gateway.create_process_instance_with_result(request).await;
        answer
            .map(|_| ())
            .map_err(Failure::call("CreateProcessInstanceWithResult"))
    }
}

fn items(size: usize) -> String {
    let mut text = String::from("{\"items\":[0");
    for item in 1..size {
        write!(text, ",{item}").expect("a text takes more text");
    }
    text + "]}"
}

fn variables(size: usize) -> String {
    let mut text = String::from("{\"0\":0");
    for name in 1..size {
        write!(text, ",\"{name:x}\":0").expect("a text takes more text");
    }
    text + "}"
}

async fn publish(clients: &Clients, size: usize) -> Result<(), Failure> {
    let mut calls = JoinSet::new();
    for turn in 0..size as u64 {
        let clients = clients.clone();
        calls.spawn(async move { clients.publish_for(turn, DONE_WITHIN, "go", "same").await });
        if calls.len() == PUBLISHED_AT_ONCE {
            ended(calls.join_next().await)?;
        }
    }
    while let Some(call) = calls.join_next().await {
        ended(Some(call))?;
    }
    Ok(())
}

fn ended(call: Option<Result<Result<(), tonic::Status>, JoinError>>) -> Result<(), Failure> {
    let Some(call) = call else { return Ok(()) };
    let answer = call.map_err(|_| Failure::Program("a client panicked".to_owned()))?;
    answer.map_err(Failure::call("PublishMessage"))
}

/// Waits until `size` jobs are completed.
async fn worked(
    mut completions: mpsc::UnboundedReceiver<Completed>,
    size: usize,
) -> Result<(), Failure> {
    for _ in 0..size {
        let completed = tokio::time::timeout(DONE_WITHIN, completions.recv()).await;
        completed.map_err(|_| Failure::Program("the jobs come to no end".to_owned()))?;
    }
    Ok(())
}

/// Sends a request that must be refused.
async fn refused(
    clients: &Clients,
    creation: proto::CreateProcessInstanceRequest,
) -> Result<(), Failure> {
    match clients.gateway(0).create_process_instance(creation).await {
        Err(status) if status.code() == tonic::Code::InvalidArgument => Ok(()),
        Err(status) => Err(Failure::call("CreateProcessInstance")(status)),
        Ok(_) => Err(Failure::Program("so many variables are taken".to_owned())),
    }
}

/// Starts instances at a constant rate, and measures each from its planned start.
struct Others {
    has_ended: Arc<AtomicBool>,
    calls: JoinHandle<Result<Latencies, Failure>>,
}

impl Others {
    fn begin(clients: &Clients, rate: u32) -> Others {
        let has_ended = Arc::new(AtomicBool::new(false));
        let calls = tokio::spawn(start_all(clients.clone(), rate, Arc::clone(&has_ended)));
        Others { has_ended, calls }
    }

    async fn end(self) -> Result<Latencies, Failure> {
        self.has_ended.store(true, Ordering::Relaxed);
        let ended = self.calls.await;
        ended.map_err(|_| Failure::Program("a client panicked".to_owned()))?
    }
}

async fn start_all(
    clients: Clients,
    rate: u32,
    has_ended: Arc<AtomicBool>,
) -> Result<Latencies, Failure> {
    let mut waited = latencies();
    let mut calls = JoinSet::new();
    let mut ticks = tokio::time::interval(Duration::from_secs(1) / rate);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Burst);
    let mut turn = 0;
    while !has_ended.load(Ordering::Relaxed) {
        let planned = ticks.tick().await;
        let clients = clients.clone();
        calls.spawn(async move {
            let started = clients.start(turn, OTHER, String::new()).await;
            started.map(|_| planned.elapsed())
        });
        turn += 1;
        while let Some(call) = calls.try_join_next() {
            record(&mut waited, call)?;
        }
    }
    while let Some(call) = calls.join_next().await {
        record(&mut waited, call)?;
    }
    Ok(waited)
}

fn record(
    waited: &mut Latencies,
    call: Result<Result<Duration, tonic::Status>, JoinError>,
) -> Result<(), Failure> {
    let call = call.map_err(|_| Failure::Program("a client panicked".to_owned()))?;
    let time = call.map_err(Failure::call("CreateProcessInstance"))?;
    waited.saturating_record(time.as_micros() as u64);
    Ok(())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use super::*;

    #[test]
    fn variables_are_json_with_as_many_entries() {
        let read = |text: String| serde_json::from_str::<serde_json::Value>(&text).unwrap();
        assert_eq!(read(items(20))["items"].as_array().unwrap().len(), 20);
        assert_eq!(read(variables(20)).as_object().unwrap().len(), 20);
        assert!(variables(390_000).len() < 4 << 20, "no request is longer");
    }
}
