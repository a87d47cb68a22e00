//! CPU time of the searches for job types, messages and timers. A message starts each instance,
//! which then waits for a job of one of 24 types, a timer and another message.

use std::time::Duration;

use clap::Args;
use serde_json::{Value, json};
use skep_bpmn::builder::ProcessBuilder;
use skep_gateway::proto;
use tokio::task::JoinSet;

use crate::BrokerArguments;
use crate::broker::Place;
use crate::clients::Clients;
use crate::failure::Failure;
use crate::fill::{joined, settle};
use crate::report::Report;
use crate::rest::Rest;

const CLIENTS: u64 = 256;
/// The system counts CPU time in steps of 10 ms.
const REPETITIONS: u32 = 20;

/// Name, path and body; a request without a body is a GET.
#[rustfmt::skip]
const SEARCHES: [(&str, &str, &str); 8] = [
    ("job types", "/job-types/search", "{}"),
    ("waiting jobs of a type", "/jobs/search", r#"{"filter": {"type": "work-7", "phase": "WAITING"}}"#),
    ("next timers", "/timers/search", r#"{"sort": [{"field": "dueDate"}]}"#),
    ("newest messages", "/messages/search", r#"{"sort": [{"field": "publicationDate", "order": "DESC"}]}"#),
    ("expired messages", "/messages/search", r#"{"filter": {"state": "EXPIRED"}}"#),
    ("messages by a part of the key", "/messages/search", r#"{"filter": {"correlationKey": {"$ilike": "*4711*"}}}"#),
    ("open subscriptions", "/message-subscriptions/search?open=true", "{}"),
    ("near matches", "/messages/KEY/near-matches", ""),
];

#[derive(Debug, Clone, Args)]
pub struct Arguments {
    #[command(flatten)]
    pub broker: BrokerArguments,
    /// Instances that wait
    #[arg(long, default_value_t = 1_000_000, value_parser = clap::value_parser!(u64).range(5_000..))]
    instances: u64,
}

/// Runs the measurement.
pub async fn measure(arguments: &Arguments) -> Result<Report, Failure> {
    let mut place = Place::new(&arguments.broker)?;
    let rest = Rest::new(place.serve_rest()?);
    let (broker, _) = place.start()?;
    fill(
        &Clients::connect(&place.gateway()).await?,
        arguments.instances,
    )
    .await?;
    let stray = json!({"name": "paid", "correlationKey": "Order-4711"}).to_string();
    let stray = request(&rest, "/messages/publication", &stray).await?;
    let mut report = Report::default();
    settle(&broker, &mut report).await?;
    let types = request(&rest, "/job-types/search", "{}").await?;
    let types = types["items"].as_array().into_iter().flatten();
    report.add(
        "waiting",
        types.filter_map(|it| it["waiting"].as_f64()).sum(),
        "jobs",
    );
    for (name, path, body) in SEARCHES {
        let path = path.replace("KEY", stray["messageKey"].as_str().unwrap_or_default());
        let before = broker.cpu()?;
        for _ in 0..REPETITIONS {
            if request(&rest, &path, body).await?["items"][0].is_null() {
                return Err(Failure::Program(format!(
                    "the search for {name} found nothing"
                )));
            }
        }
        let each = (broker.cpu()? - before) / REPETITIONS;
        report.add(format!("{name}, CPU time"), each.as_secs_f64() * 1e3, "ms");
    }
    broker.kill()?;
    Ok(report)
}

async fn request(rest: &Rest, path: &str, body: &str) -> Result<Value, Failure> {
    let answer = match body {
        "" => rest.get(path).await,
        _ => rest.call(path, body.to_owned()).await,
    };
    let answer = answer.map_err(Failure::call("a REST request"))?;
    serde_json::from_slice(&answer).map_err(|error| Failure::Program(format!("{path}: {error}")))
}

async fn fill(clients: &Clients, count: u64) -> Result<(), Failure> {
    let process = ProcessBuilder::new("order")
        .message_start("start", "ordered")
        .service_task("task", "=kind")
        .timer_boundary("late", "task", "timeDuration", "P1D")
        .message_boundary("payment", "task", "paid", "=id");
    let resource = proto::Resource {
        name: "order.bpmn".to_owned(),
        content: process.xml().into_bytes(),
    };
    clients.deploy_resources(vec![resource]).await?;
    let mut tasks = JoinSet::new();
    for first in 0..CLIENTS {
        let clients = clients.clone();
        tasks.spawn(async move {
            for number in (first..count).step_by(CLIENTS as usize) {
                start(&clients, number).await?;
            }
            Ok(())
        });
    }
    while joined(tasks.join_next().await)?.is_some() {}
    Ok(())
}

async fn start(clients: &Clients, number: u64) -> Result<(), Failure> {
    let id = format!("order-{number}");
    let message = proto::PublishMessageRequest {
        name: "ordered".to_owned(),
        variables: format!(r#"{{"id":"{id}","kind":"work-{}"}}"#, number % 24),
        correlation_key: id,
        ..Default::default()
    };
    loop {
        match clients
            .gateway(number)
            .publish_message(message.clone())
            .await
        {
            Err(status) if status.code() == tonic::Code::ResourceExhausted => {
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
            answer => return answer.map(drop).map_err(Failure::call("PublishMessage")),
        }
    }
}
