//! Fills a broker with waiting instances.

use std::time::{Duration, Instant};

use tokio::task::JoinSet;

use crate::broker::Broker;
use crate::clients::Clients;
use crate::content::{WAITING, document};
use crate::failure::Failure;
use crate::report::Report;

/// Number of instances that are started or changed concurrently.
pub const AT_ONCE: usize = 64;
/// How long the broker must have been idle (longer than a layer waits for its write-back), and the
/// share of a core for each broker below which they count as idle.
const RESTS: Duration = Duration::from_secs(20);
const RESTING_SHARE: f64 = 0.03;
/// After this time a busy broker is measured anyway, and the report says so.
const RESTS_WITHIN: Duration = Duration::from_hours(1);

/// Starts waiting instances, each with a document of about `bytes` bytes. Returns their keys in the
/// order of their start.
pub async fn fill(
    clients: &Clients,
    count: u64,
    bytes: usize,
    report: &mut Report,
) -> Result<Vec<i64>, Failure> {
    fill_with(clients, count, (document, bytes), report).await
}

/// Makes the variables of an instance from its number and their size.
pub type Variables = fn(u64, usize) -> String;

/// The same with other variables.
pub async fn fill_with(
    clients: &Clients,
    count: u64,
    variables: (Variables, usize),
    report: &mut Report,
) -> Result<Vec<i64>, Failure> {
    let begun = Instant::now();
    let mut shown = begun;
    let mut calls = JoinSet::new();
    let mut keys = Vec::with_capacity(count as usize);
    for number in 0..count {
        if calls.len() == AT_ONCE {
            keys.extend(joined(calls.join_next().await)?);
        }
        let clients = clients.clone();
        calls.spawn(async move { start(clients, number, variables).await });
        if shown.elapsed() > Duration::from_secs(5) {
            eprintln!("  {number} of {count} instances wait");
            shown = Instant::now();
        }
    }
    while let Some(call) = calls.join_next().await {
        keys.extend(joined(Some(call))?);
    }
    keys.sort_unstable();
    report.add("instances that wait", count as f64, "instances");
    report.add(
        "started",
        count as f64 / begun.elapsed().as_secs_f64(),
        "instances/s",
    );
    Ok(keys)
}

/// Waits until the broker is idle, so that it has written and compacted its new state.
pub async fn settle(broker: &Broker, report: &mut Report) -> Result<(), Failure> {
    eprintln!("  until the broker rests");
    let begun = Instant::now();
    let resting = RESTS.mul_f64(RESTING_SHARE * broker.count() as f64);
    let mut used = broker.cpu()?;
    while begun.elapsed() < RESTS_WITHIN {
        tokio::time::sleep(RESTS).await;
        let now = broker.cpu()?;
        if now - used < resting {
            break;
        }
        used = now;
    }
    report.add("rested after", begun.elapsed().as_secs_f64(), "s");
    Ok(())
}

async fn start(
    clients: Clients,
    number: u64,
    (make, bytes): (Variables, usize),
) -> Result<i64, Failure> {
    loop {
        let variables = make(number, bytes);
        match clients.start(number, WAITING, variables).await {
            Err(status) if status.code() == tonic::Code::ResourceExhausted => {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
            answer => return answer.map_err(Failure::call("CreateProcessInstance")),
        }
    }
}

/// The result of a finished call, if there was one.
pub fn joined<T>(
    call: Option<Result<Result<T, Failure>, tokio::task::JoinError>>,
) -> Result<Option<T>, Failure> {
    match call {
        None => Ok(None),
        Some(Ok(answer)) => answer.map(Some),
        Some(Err(_)) => Err(Failure::Program("a client panicked".to_owned())),
    }
}
