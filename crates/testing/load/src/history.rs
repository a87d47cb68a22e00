//! The history of many orders: its size, searches in it, its backups, and its restore.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use clap::Args;
use serde_json::{Value, json};

use crate::broker::{Place, Way};
use crate::clients::Clients;
use crate::content::WAITING;
use crate::directory::bytes_below;
use crate::failure::Failure;
use crate::fill::{fill_with, settle};
use crate::report::Report;
use crate::rest::Rest;
use crate::{BrokerArguments, copies, failover, order};

/// An index flushes, seals, and deletes the sources, each once a minute.
const ROUND: Duration = Duration::from_mins(1);

#[derive(Debug, Clone, Args)]
pub struct Arguments {
    #[command(flatten)]
    pub broker: BrokerArguments,
    /// Orders that have ended
    #[arg(long, default_value_t = 200_000, value_parser = clap::value_parser!(u64).range(100..))]
    orders: u64,
    /// Instances that wait during the restore
    #[arg(long, default_value_t = 10_000)]
    waiting: u64,
    /// Run only one in so many orders, and copy its rows in the index, over the past four weeks
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..))]
    copies: u64,
    /// Keep the history in this directory, and begin with it the next time
    #[arg(long, value_name = "DIR", conflicts_with = "brokers")]
    state: Option<PathBuf>,
}

impl Arguments {
    /// The orders that are not copies.
    const fn run(&self) -> u64 {
        self.orders.div_ceil(self.copies)
    }
}

/// Runs the orders, until their history is sealed.
async fn fill(arguments: &Arguments, place: &Place, report: &mut Report) -> Result<(), Failure> {
    let (mut brokers, _) = place.start()?;
    let mut gateways = Vec::new();
    for broker in 0..brokers.count() {
        gateways.push(Clients::connect(&place.gateway_of(broker)).await?);
    }
    let (partitions, run) = (arguments.broker.partitions, arguments.run());
    order::run(&gateways, partitions, run, order::TIMER_SECONDS).await?;
    if arguments.copies > 1 {
        // So that all replicas have the same rows.
        settle(&brokers, report).await?;
        let mut numbers = 0..brokers.count();
        numbers.clone().try_for_each(|it| brokers.stop_one(it))?;
        numbers.try_for_each(|number| {
            let data = place.file(&format!("data-{number}"));
            copies::multiply(&data, partitions, run, arguments.copies)
        })?;
        (brokers, _) = place.start()?;
    }
    tokio::time::sleep(ROUND).await;
    settle(&brokers, report).await?;
    tokio::time::sleep(2 * ROUND).await;
    let name = match arguments.copies {
        1 => "CPU time of an order",
        _ => "CPU time to seal an order",
    };
    report.add_time(name, brokers.cpu()?.div_f64(arguments.orders as f64));
    report.add("peak memory until then", brokers.peak_memory()?, "MB");
    brokers.kill()?;
    let state = arguments.state.as_ref();
    state.map_or(Ok(()), |state| place.copy_data(state, Way::Keep))
}

/// Runs the measurement.
pub async fn measure(arguments: &Arguments) -> Result<Report, Failure> {
    let (mut report, orders, partitions) = (
        Report::default(),
        arguments.orders,
        arguments.broker.partitions,
    );
    let mut place = Place::new(&arguments.broker)?;
    place.set("ZEEBE_MEMORY_BUDGET", "2GB");
    let rest = Rest::new(place.serve_rest()?);
    match arguments.state.as_ref().filter(|state| state.exists()) {
        Some(state) => place.copy_data(state, Way::Take)?,
        None => fill(arguments, &place, &mut report).await?,
    }
    let (mut brokers, ready) = place.start()?;
    report.add_time("ready after a kill", ready);
    settle(&brokers, &mut report).await?;
    let clients = Clients::connect(&place.gateway()).await?;
    let each = |bytes: u64| bytes as f64 / 1e3 / orders as f64;
    report.add(
        "history of an order, on one broker",
        each(bytes_below(&place.file("data-0/index"))?),
        "kB",
    );
    search(&rest, orders, &mut report).await?;

    let back_up = |id| place.run(&["backup", "take", id, "--wait"]);
    report.add_time("first backup", back_up("1")?);
    let first = place.backup_bytes()?;
    report.add("first backup, for an order", each(first), "kB");
    if brokers.count() >= 3 {
        brokers.stop_one(1)?;
        for partition in 1..=partitions {
            let key = failover::of_partition(partition as i32, partitions);
            failover::publish(&clients, &key).await?;
        }
        back_up("2")?;
        let added = 100.0 * (place.backup_bytes()? as f64 / first as f64 - 1.0);
        report.add("added by a backup without broker 1", added, "%");
        place.restart(&mut brokers, 1)?;
    }

    clients.deploy(WAITING, partitions).await?;
    fill_with(
        &clients,
        arguments.waiting,
        (order::variables, order::BYTES),
        &mut report,
    )
    .await?;
    back_up("3")?;
    report.add("peak memory", brokers.peak_memory()?, "MB");
    let begun = Instant::now();
    place.run(&["restore", "cluster", "--backupId=3", "--yes"])?;
    failover::publish(&Clients::connect(&place.gateway()).await?, "restored").await?;
    report.add_time("in-place restore, until the first command", begun.elapsed());
    brokers.kill()?;
    crate::restore::lose_and_restore(&place, 3, &[], &mut report).await?;
    Ok(report)
}

/// The median of five searches of each kind. Each must find something.
async fn search(rest: &Rest, orders: u64, report: &mut Report) -> Result<(), Failure> {
    let first = async |request: Value| {
        let answer = rest.call("/process-instances/search", request.to_string());
        let answer = answer.await.map_err(Failure::call("search"))?;
        let answer: Value = serde_json::from_slice(&answer).unwrap_or_default();
        match &answer["items"][0]["processInstanceKey"] {
            Value::Null => Err(Failure::Program(format!(
                "a search has found nothing: {request}"
            ))),
            key => Ok(key.clone()),
        }
    };
    let with =
        |value: Value| json!({"filter": {"variables": [{"name": "reference3", "value": value}]}});
    type Request<'a> = &'a dyn Fn(&str, &Value) -> Value;
    let kinds: [(&str, Request<'_>); 5] = [
        ("by a variable's value", &|text, _| {
            with(json!(format!("\"{text}\"")))
        }),
        ("by 16 characters of it", &|text, _| {
            with(json!({"$like": format!("*{}*", &text[10..26])}))
        }),
        ("by 8 characters of it", &|text, _| {
            with(json!({"$like": format!("*{}*", &text[10..18])}))
        }),
        (
            "by key",
            &|_, key| json!({"filter": {"processInstanceKey": key}}),
        ),
        (
            "for the newest",
            &|_, _| json!({"sort": [{"field": "startDate", "order": "DESC"}]}),
        ),
    ];
    // Each search for an order finds the key for the next one.
    let mut sought =
        [0, 1, 2, 3, 4].map(|fifth| (order::reference(fifth * orders / 5, 3), Value::Null));
    for (name, request) in kinds {
        let mut times = Vec::new();
        for (text, key) in &mut sought {
            let begun = Instant::now();
            *key = first(request(text, key)).await?;
            times.push(begun.elapsed());
        }
        times.sort();
        report.add_time(format!("search {name}"), times[2]);
    }
    Ok(())
}
