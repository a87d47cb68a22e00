//! Catch-up of a broker that has lost its data, or was away: how long it takes, and how it slows
//! down the other brokers.

use std::time::{Duration, Instant};

use tokio::task::block_in_place;

use crate::BringUpArguments;
use crate::broker::Place;
use crate::clients::Clients;
use crate::content::{TASK, WAITING};
use crate::failure::Failure;
use crate::fill::{fill, settle};
use crate::report::Report;
use crate::rounds::{Rounds, WITHOUT};
use crate::stolen::Stolen;
use crate::traffic::Traffic;

/// How long latencies are measured without a catch-up.
const WINDOW: Duration = Duration::from_secs(10);
/// Pause between two measurements, in which partitions also get over the loss of their leader.
const PAUSE: Duration = Duration::from_secs(4);
/// Within this time under load, leaders have compacted their logs, so that a broker without data
/// needs a snapshot: their indexes release the log once a minute.
const COMPACTED_WITHIN: Duration = Duration::from_secs(80);
/// Within this time, the other brokers have written what was added while one is away.
const WRITTEN_WITHIN: Duration = Duration::from_secs(20);
/// Interval of checking the broker: the precision of the measurement.
const LOOK_EVERY: Duration = Duration::from_millis(500);
/// Timeout of the catch-up.
const WITHIN: Duration = Duration::from_secs(1800);
/// The broker that catches up; clients use the first one.
const VICTIM: usize = 2;

/// How far a broker's partitions have got.
const COMMITTED: &str = "atomix_partition_raft_commit_index";
/// Grows while a broker fetches a state or an index.
const USED: &str = r#"skep_background_processor_seconds_total{work="catchUp"}"#;

/// What is compared.
const KINDS: &[&str] = &["without a catch-up", "beside a catch-up"];
const MEANWHILE: usize = 1;

/// Runs the measurement.
pub async fn measure(arguments: &BringUpArguments) -> Result<Report, Failure> {
    let mut report = Report::default();
    if (arguments.broker.brokers as usize) <= VICTIM {
        let reason = "a cluster goes on without a broker from three on: give --brokers 3";
        return Err(Failure::Program(reason.to_owned()));
    }
    let place = Place::new(&arguments.broker)?;
    let (mut broker, _) = place.start()?;
    let clients = Clients::connect(&place.gateway()).await?;
    for process in [TASK, WAITING] {
        clients.deploy(process, arguments.broker.partitions).await?;
    }
    let count = (arguments.gigabytes * 1e9 / f64::from(arguments.document_bytes)) as u64;
    let bytes = arguments.document_bytes as usize;
    if !arguments.by_log {
        fill(&clients, count, bytes, &mut report).await?;
        settle(&broker, &mut report).await?;
    }
    // Others take its partitions over now. Under load, a job whose activation is not answered would
    // wait for its timeout.
    broker.kill_one(VICTIM)?;
    tokio::time::sleep(PAUSE).await;
    block_in_place(|| place.begin_aside(&mut broker, VICTIM))?;

    let rounds = Rounds {
        kinds: KINDS,
        count: arguments.rounds as usize,
    };
    let stolen = Stolen::now()?;
    let running = Traffic::at_rate(&clients, arguments.rate, rounds.phases());
    running.enter(rounds.other());
    if !arguments.by_log {
        tokio::time::sleep(COMPACTED_WITHIN).await;
    }
    for round in 0..rounds.count {
        tokio::time::sleep(PAUSE).await;
        running.enter(rounds.phase(round, WITHOUT));
        window(&place).await?;
        running.enter(rounds.other());
        tokio::time::sleep(PAUSE / 4).await;
        if arguments.by_log {
            broker.suspend_one(VICTIM, true)?;
            tokio::time::sleep(PAUSE).await;
            fill(&clients, count, bytes, &mut report).await?;
            tokio::time::sleep(WRITTEN_WITHIN).await;
            broker.suspend_one(VICTIM, false)?;
        } else {
            broker.kill_one(VICTIM)?;
            block_in_place(|| place.lose_data_of(VICTIM))?;
            tokio::time::sleep(PAUSE).await;
            block_in_place(|| place.begin_aside(&mut broker, VICTIM))?;
        }
        running.enter(rounds.phase(round, MEANWHILE));
        catch_up(&place, &mut report).await?;
        running.enter(rounds.other());
    }
    let outcome = running.end().await?;
    report.add("load", f64::from(arguments.rate), "instances/s");
    rounds.compare(&outcome.latencies, &mut report);
    stolen.report_since(&mut report)?;
    report.add("refused", outcome.refused as f64, "instances");
    let (_, most) = broker.memory()?;
    report.add("memory of all, most", most, "MB");
    Ok(report)
}

/// Lets the time without a catch-up pass. The brokers are asked as often as beside one, since that
/// takes processor time.
async fn window(place: &Place) -> Result<(), Failure> {
    let begun = Instant::now();
    while begun.elapsed() < WINDOW {
        has_caught_up(place, &mut 0.0).await?;
    }
    Ok(())
}

/// Whether the broker has, after a moment, what is committed now, and fetches nothing any more.
/// `used` is the processor time that it has used for that.
async fn has_caught_up(place: &Place, used: &mut f64) -> Result<bool, Failure> {
    let read = |broker: usize, name: &str| block_in_place(|| place.metric_of(broker, name));
    let wanted = read(0, COMMITTED)?;
    tokio::time::sleep(LOOK_EVERY).await;
    let before = std::mem::replace(used, read(VICTIM, USED)?);
    Ok(read(VICTIM, COMMITTED)? >= wanted && *used == before)
}

/// Waits until the broker has caught up. If that was by the log, no content is reported.
async fn catch_up(place: &Place, report: &mut Report) -> Result<(), Failure> {
    let begun = Instant::now();
    let metric = |name: &str| block_in_place(|| place.metric_of(VICTIM, name));
    let mut used = 0.0;
    while !has_caught_up(place, &mut used).await? {
        if begun.elapsed() > WITHIN {
            return Err(Failure::Program("the broker is not brought up".to_owned()));
        }
    }
    let took = begun.elapsed();
    report.add_time("brought up", took);
    let whole = metric("skep_content_compared_bytes_total")? / 1e6;
    report.add("content", whole, "MB");
    let sent = metric("skep_content_received_bytes_total")? / 1e6;
    report.add("sent, compressed", sent, "MB");
    report.add("content in a second", whole / took.as_secs_f64(), "MB/s");
    Ok(())
}
