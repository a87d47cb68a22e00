//! A standby under load: its lag and CPU time, and how long role changes take.
//!
//! A site counts as active once *every* partition has acknowledged a command. Clients use both
//! sites directly, so a proxy's health checks and a client's back-off are not included.

use std::time::{Duration, Instant};

use jiff::Timestamp;
use serde_json::Value;
use tokio::task::JoinHandle;
use tokio::time::sleep;

use crate::StandbyArguments;
use crate::broker::{Broker, Place};
use crate::clients::Clients;
use crate::content::{TASK, WAITING, noise};
use crate::failover::{of_partition, publish};
use crate::failure::Failure;
use crate::fill::{fill_with, settle};
use crate::report::{Latencies, Report, latencies};
use crate::stolen::Stolen;
use crate::traffic::Traffic;

/// Interval of reading the lag. These requests count as the standby's CPU time.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(100);
/// Interval of commands to the primary during a switchover.
const PROBE_INTERVAL: Duration = Duration::from_millis(10);
/// Timeout for a standby to load the state or to catch up.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(1800);
/// From this size of the state, compaction would outlast the warm-up.
const SETTLE_GIGABYTES: f64 = 1.0;

struct Site {
    brokers: Broker,
    place: Place,
}

/// Runs the measurement.
pub async fn measure(arguments: &StandbyArguments) -> Result<Report, Failure> {
    let mut report = Report::default();
    let (mut primary, mut standby) = start_sites(arguments, &mut report).await?;
    let stolen = Stolen::now()?;
    let mut traffic = warm_up(arguments, &primary, &standby).await?;
    follow(arguments, &primary, &standby, &traffic, &mut report).await?;
    for round in 1..=arguments.rounds {
        let pause = switch_over(arguments, &primary, &standby, traffic).await?;
        report.add_time(format!("switchover {round}, pause"), pause);
        std::mem::swap(&mut primary, &mut standby);
        traffic = warm_up(arguments, &primary, &standby).await?;
    }
    for round in 1..=arguments.rounds {
        (0..primary.brokers.count()).try_for_each(|number| primary.brokers.kill_one(number))?;
        drop(traffic);
        let time = promote(arguments, &standby).await?;
        report.add_time(format!("promotion {round}, to the first command"), time);
        if round == arguments.rounds {
            break;
        }
        std::mem::swap(&mut primary, &mut standby);
        standby.brokers = standby.place.begin()?;
        report.add_time(format!("failback {round}"), catch_up(&standby).await?);
        traffic = warm_up(arguments, &primary, &standby).await?;
    }
    stolen.report_since(&mut report)?;
    Ok(report)
}

async fn start_sites(
    arguments: &StandbyArguments,
    report: &mut Report,
) -> Result<(Site, Site), Failure> {
    let mut place = Place::new(&arguments.broker)?;
    let (brokers, _) = place.start()?;
    let clients = Clients::connect(&place.gateway()).await?;
    for process in [TASK, WAITING] {
        clients.deploy(process, arguments.broker.partitions).await?;
    }
    let bytes = arguments.document_bytes as usize;
    let count = (arguments.gigabytes * 1e9 / bytes as f64) as u64;
    fill_with(&clients, count, (noise, bytes), report).await?;
    // Enabled only now, so that the state is stored once, as a backup, and not as a log too.
    brokers.kill()?;
    place.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS", "true");
    let (brokers, _) = place.start()?;
    let primary = Site { brokers, place };
    let backups = || {
        primary
            .place
            .manage("GET", "/actuator/backups?all=true", "")
    };
    let time = until(backups, |list| {
        list.as_array()
            .is_some_and(|all| all.iter().any(|it| it["state"] == "COMPLETED"))
    });
    report.add_time("first backup", time.await?);
    report.add("stored", primary.place.backup_bytes()? as f64 / 1e6, "MB");

    let mut place = Place::new(&arguments.broker)?;
    let store = primary.place.file("backups").display().to_string();
    place.set("ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH", &store);
    place.set("ZEEBE_BROKER_STANDBY_ENABLED", "true");
    let brokers = place.begin()?;
    let standby = Site { brokers, place };
    report.add_time("standby, first catch-up", catch_up(&standby).await?);
    if arguments.gigabytes >= SETTLE_GIGABYTES {
        for site in [&primary, &standby] {
            settle(&site.brokers, &mut Report::default()).await?;
        }
    }
    Ok((primary, standby))
}

/// Repeats a request, also across restarts, until its JSON meets the condition; returns the time.
async fn until(
    request: impl Fn() -> Result<String, Failure>,
    wanted: impl Fn(&Value) -> bool,
) -> Result<Duration, Failure> {
    let begun = Instant::now();
    loop {
        match request() {
            Ok(body) if wanted(&serde_json::from_str(&body).unwrap_or_default()) => {
                return Ok(begun.elapsed());
            }
            last if begun.elapsed() > CATCH_UP_TIMEOUT => {
                return Err(Failure::Program(format!("timed out at {}", last?)));
            }
            _ => sleep(SAMPLE_INTERVAL).await,
        }
    }
}

/// Waits until every broker of the standby has the work that is acknowledged now.
async fn catch_up(standby: &Site) -> Result<Duration, Failure> {
    let (begun, now) = (Instant::now(), Timestamp::now().as_millisecond());
    for number in 0..standby.brokers.count() {
        let status = || {
            standby
                .place
                .manage_at(number, "GET", "/actuator/standby", "")
        };
        until(status, |it| {
            it["following"]["dataUntilMs"].as_i64() > Some(now)
        })
        .await?;
    }
    Ok(begun.elapsed())
}

async fn warm_up(
    arguments: &StandbyArguments,
    primary: &Site,
    standby: &Site,
) -> Result<Traffic, Failure> {
    let clients = Clients::connect(&primary.place.gateway()).await?;
    let traffic = Traffic::at_rate(&clients, arguments.rate, 1);
    catch_up(standby).await?;
    // Otherwise every role change would begin just after the archive was applied: the best case.
    sleep(Duration::from_secs(arguments.warm_up)).await;
    Ok(traffic)
}

async fn follow(
    arguments: &StandbyArguments,
    primary: &Site,
    standby: &Site,
    traffic: &Traffic,
    report: &mut Report,
) -> Result<(), Failure> {
    traffic.take();
    let (begun, before) = (
        Instant::now(),
        [primary.brokers.cpu()?, standby.brokers.cpu()?],
    );
    let lags = sample_lag(standby, Duration::from_secs(arguments.seconds)).await?;
    let seconds = begun.elapsed().as_secs_f64();
    let of_primary = (primary.brokers.cpu()? - before[0]).as_secs_f64();
    let of_standby = (standby.brokers.cpu()? - before[1]).as_secs_f64();
    let outcome = traffic.take();
    report.add(
        "completed",
        outcome.latencies[0].len() as f64 / seconds,
        "instances/s",
    );
    report.add("refused", outcome.refused as f64, "instances");
    report.add_latencies("lag", &lags);
    report.add("CPU, primary", 100.0 * of_primary / seconds, "% of a core");
    report.add("CPU, standby", 100.0 * of_standby / seconds, "% of a core");
    report.add(
        "CPU, standby to primary",
        100.0 * of_standby / of_primary,
        "%",
    );
    report.add("memory, standby", standby.brokers.memory()?.0, "MB");
    Ok(())
}

async fn sample_lag(standby: &Site, time: Duration) -> Result<Latencies, Failure> {
    let (begun, mut lags) = (Instant::now(), latencies());
    while begun.elapsed() < time {
        for number in 0..standby.brokers.count() {
            let body = standby
                .place
                .manage_at(number, "GET", "/actuator/standby", "")?;
            let status: Value = serde_json::from_str(&body).unwrap_or_default();
            let lag = status["following"]["lagMs"].as_u64();
            let lag =
                lag.ok_or_else(|| Failure::Program(format!("the standby has no lag: {body}")))?;
            lags.saturating_record(lag * 1000);
        }
        sleep(SAMPLE_INTERVAL).await;
    }
    Ok(lags)
}

/// The time from the old primary's last acknowledgement until the new one is active.
async fn switch_over(
    arguments: &StandbyArguments,
    primary: &Site,
    standby: &Site,
    traffic: Traffic,
) -> Result<Duration, Failure> {
    let old = Clients::connect(&primary.place.gateway()).await?;
    let new = Clients::connect(&standby.place.gateway()).await?;
    let stopped = tokio::spawn(last_acknowledgement(old, traffic));
    let active = tokio::spawn(activation(new, arguments.broker.partitions));
    standby.place.run(&["standby", "switchover", "--yes"])?;
    let pause = outcome(active)
        .await?
        .checked_duration_since(outcome(stopped).await?);
    pause.ok_or_else(|| Failure::Program("both sites acknowledged commands".to_owned()))
}

/// The time from the start of `skep standby promote` until the site is active.
async fn promote(arguments: &StandbyArguments, standby: &Site) -> Result<Duration, Failure> {
    let clients = Clients::connect(&standby.place.gateway()).await?;
    let active = tokio::spawn(activation(clients, arguments.broker.partitions));
    let begun = Instant::now();
    // Forced, because the other site has become the primary only moments ago.
    standby
        .place
        .run(&["standby", "promote", "--yes", "--force"])?;
    Ok(outcome(active).await? - begun)
}

/// Keeps the traffic running until the site refuses a command.
async fn last_acknowledgement(clients: Clients, _traffic: Traffic) -> Result<Instant, Failure> {
    let mut last = Instant::now();
    loop {
        match clients
            .publish_for(0, Duration::ZERO, "probe", "probe")
            .await
        {
            Ok(()) => last = Instant::now(),
            Err(status) if status.code() == tonic::Code::ResourceExhausted => {}
            Err(_) => return Ok(last),
        }
        sleep(PROBE_INTERVAL).await;
    }
}

async fn activation(clients: Clients, partitions: u32) -> Result<Instant, Failure> {
    for partition in 1..=partitions {
        publish(&clients, &of_partition(partition as i32, partitions)).await?;
    }
    Ok(Instant::now())
}

async fn outcome(probe: JoinHandle<Result<Instant, Failure>>) -> Result<Instant, Failure> {
    probe
        .await
        .map_err(|_| Failure::Program("a client panicked".to_owned()))?
}
