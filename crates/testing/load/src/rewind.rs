//! A rewind beside many waiting instances and other work.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::num::NonZeroUsize;
use std::time::{Duration, Instant};

use clap::Args;
use futures::{StreamExt, TryStreamExt, stream};
use serde_json::{Value, json};
use tokio::task::block_in_place;
use tokio::time::sleep;

use crate::BrokerArguments;
use crate::broker::Place;
use crate::clients::Clients;
use crate::content::{TASK, WAITING};
use crate::failure::Failure;
use crate::fill::{fill, settle};
use crate::order::insist;
use crate::report::Report;
use crate::rest::Rest;
use crate::traffic::{Load, Traffic};

const VARIABLE_BYTES: usize = 200;
/// How long the rate of other work is measured, before and after the rewind.
const WINDOW: Duration = Duration::from_secs(10);
const IN_FLIGHT: usize = 32;
const POLL_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Debug, Clone, Args)]
pub struct Arguments {
    #[command(flatten)]
    pub broker: BrokerArguments,
    /// Instances that wait
    #[arg(long, default_value_t = 1_000_000, value_parser = clap::value_parser!(u64).range(100..))]
    instances: u64,
    /// A worker touches one in so many of them
    #[arg(long, default_value = "100")]
    one_in: NonZeroUsize,
}

/// Runs the measurement.
pub async fn measure(arguments: &Arguments) -> Result<Report, Failure> {
    let (mut report, partitions) = (Report::default(), arguments.broker.partitions);
    let mut place = Place::new(&arguments.broker)?;
    place.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS", "true");
    let rest = Rest::new(place.serve_rest()?);
    let (broker, _) = place.start()?;
    let clients = Clients::connect(&place.gateway()).await?;
    clients.deploy(TASK, partitions).await?;
    clients.deploy_chain(WAITING, 2, partitions).await?;
    let keys = fill(&clients, arguments.instances, VARIABLE_BYTES, &mut report).await?;
    block_in_place(|| place.run(&["backup", "take", "1", "--wait"]))?;
    settle(&broker, &mut report).await?;
    let touched = Vec::from_iter(keys.into_iter().step_by(arguments.one_in.get()));
    touch(&rest, &touched).await?;
    report.add("touched", touched.len() as f64, "instances");
    // Until the log archive has it.
    sleep(WINDOW).await;

    let point = ["--before-job", WAITING];
    for (name, selected) in [
        ("one", touched[touched.len() - 1].to_string()),
        ("all", WAITING.to_owned()),
    ] {
        let command = [&["instances", "rewind", &selected, "--dry-run"][..], &point].concat();
        report.add_time(
            format!("preview of {name}"),
            block_in_place(|| place.run(&command))?,
        );
    }
    let traffic = Traffic::begin(&clients, Load::InFlight(IN_FLIGHT as u32), 0, 1);
    let rate = |time: Duration| traffic.take().latencies[0].len() as f64 / time.as_secs_f64();
    let rate_at_rest = async || {
        traffic.take();
        sleep(WINDOW).await;
        rate(WINDOW)
    };
    let before = rate_at_rest().await;
    let time = rewind(&rest, touched.len()).await?;
    let during = rate(time);
    let usual = f64::midpoint(before, rate_at_rest().await);
    report.add_time("rewind", time);
    report.add("other work, before and after", usual, "instances/s");
    report.add("other work, of that rate", 100.0 * during / usual, "%");
    report.add("peak memory", broker.peak_memory()?, "MB");
    traffic.end().await?;
    broker.kill()?;
    Ok(report)
}

async fn post(rest: &Rest, path: &str, body: &Value) -> Result<Value, Failure> {
    let answer = insist(|| rest.call(path, body.to_string())).await;
    Ok(
        serde_json::from_slice(&answer.map_err(Failure::call("a REST request"))?)
            .unwrap_or_default(),
    )
}

/// Completes the first job of these instances with a wrong result, in a scattered order.
async fn touch(rest: &Rest, instances: &[i64]) -> Result<(), Failure> {
    let mut jobs = Vec::new();
    for instances in instances.chunks(1_000) {
        let keys = Vec::from_iter(instances.iter().map(i64::to_string));
        let query =
            json!({"filter": {"processInstanceKey": {"$in": keys}}, "page": {"limit": keys.len()}});
        let found = post(rest, "/jobs/search", &query).await?;
        let found = found["items"].as_array().into_iter().flatten();
        jobs.extend(found.filter_map(|job| job["jobKey"].as_str().map(str::to_owned)));
    }
    jobs.sort_by_cached_key(|key| BuildHasherDefault::<DefaultHasher>::new().hash_one(key));
    let completions = jobs.iter().map(async |job| {
        let path = format!("/jobs/{job}/completion");
        post(rest, &path, &json!({"variables": {"price": -1}}))
            .await
            .map(drop)
    });
    stream::iter(completions)
        .buffer_unordered(IN_FLIGHT)
        .try_collect()
        .await
}

async fn rewind(rest: &Rest, expected: usize) -> Result<Duration, Failure> {
    let (begun, request) = (
        Instant::now(),
        json!({"filter": {"processDefinitionId": WAITING}, "beforeJob": WAITING}),
    );
    let created = post(rest, "/process-instances/rewind", &request).await?;
    let query = json!({"filter": {"batchOperationKey": created["batchOperationKey"]}});
    loop {
        sleep(POLL_INTERVAL).await;
        let found = post(rest, "/batch-operations/search", &query).await?;
        match &found["items"][0] {
            operation if operation["endDate"].is_null() => {}
            operation if operation["operationsCompletedCount"] == expected => {
                return Ok(begun.elapsed());
            }
            operation => {
                return Err(Failure::Program(format!(
                    "the rewind has ended as {operation}"
                )));
            }
        }
    }
}
