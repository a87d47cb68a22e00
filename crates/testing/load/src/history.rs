//! The history of many orders: its size, searches in it, its backups, and its restore.

use std::time::{Duration, Instant};

use clap::Args;
use serde_json::{Value, json};

use crate::broker::Place;
use crate::clients::Clients;
use crate::content::WAITING;
use crate::directory::bytes_below;
use crate::failure::Failure;
use crate::fill::{fill_with, settle};
use crate::report::Report;
use crate::rest::Rest;
use crate::{BrokerArguments, failover, order};

/// An index flushes, seals, and deletes the sources, each once a minute.
const SEALING: Duration = Duration::from_mins(3);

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
    let (mut brokers, _) = place.start()?;
    let mut gateways = Vec::new();
    for broker in 0..brokers.count() {
        gateways.push(Clients::connect(&place.gateway_of(broker)).await?);
    }
    let key = order::run(&gateways, partitions, orders).await?;
    tokio::time::sleep(SEALING).await;
    settle(&brokers, &mut report).await?;
    report.add_time(
        "CPU time of an order",
        brokers.cpu()?.div_f64(orders as f64),
    );
    let each = |bytes: u64| bytes as f64 / 1e3 / orders as f64;
    report.add(
        "history of an order, on one broker",
        each(bytes_below(&place.file("data-0/index"))?),
        "kB",
    );
    search(&rest, key, orders, &mut report).await?;

    let back_up = |id| place.run(&["backup", "take", id, "--wait"]);
    report.add_time("first backup", back_up("1")?);
    let first = place.backup_bytes()?;
    report.add("first backup, for an order", each(first), "kB");
    if brokers.count() >= 3 {
        brokers.stop_one(1)?;
        for partition in 1..=partitions {
            let key = failover::of_partition(partition as i32, partitions);
            failover::publish(&gateways[0], &key).await?;
        }
        back_up("2")?;
        let added = 100.0 * (place.backup_bytes()? as f64 / first as f64 - 1.0);
        report.add("added by a backup without broker 1", added, "%");
        place.restart(&mut brokers, 1)?;
    }

    gateways[0].deploy(WAITING, partitions).await?;
    fill_with(
        &gateways[0],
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
async fn search(rest: &Rest, key: i64, orders: u64, report: &mut Report) -> Result<(), Failure> {
    let with =
        |value: Value| json!({"filter": {"variables": [{"name": "reference3", "value": value}]}});
    let kinds: [(&str, &dyn Fn(String) -> Value); 5] = [
        (
            "by key",
            &|_| json!({"filter": {"processInstanceKey": key.to_string()}}),
        ),
        (
            "for the newest",
            &|_| json!({"sort": [{"field": "startDate", "order": "DESC"}]}),
        ),
        ("by a variable's value", &|text| {
            with(json!(format!("\"{text}\"")))
        }),
        ("by 16 characters of it", &|text| {
            with(json!({"$like": format!("*{}*", &text[10..26])}))
        }),
        ("by 8 characters of it", &|text| {
            with(json!({"$like": format!("*{}*", &text[10..18])}))
        }),
    ];
    for (name, request) in kinds {
        let mut times = Vec::new();
        for order in (0..5).map(|fifth| fifth * orders / 5) {
            let (body, begun) = (
                request(order::reference(order, 3)).to_string(),
                Instant::now(),
            );
            let answer = rest
                .call("/process-instances/search", body)
                .await
                .map_err(Failure::call("search"))?;
            times.push(begun.elapsed());
            if serde_json::from_slice::<Value>(&answer).unwrap_or_default()["items"][0].is_null() {
                return Err(Failure::Program(format!(
                    "a search {name} has not found order {order}"
                )));
            }
        }
        times.sort();
        report.add_time(format!("search {name}"), times[2]);
    }
    Ok(())
}
