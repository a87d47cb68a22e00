//! Finds out what waits in a partition that this node leads.

use std::collections::BTreeMap;
use std::pin::pin;
use std::time::{Duration, Instant};

use skep_cluster::local_partitions::LocalPartitions;
use skep_cluster::partition::Partition;
use skep_engine::backlog::Backlog;
use tokio::time::{sleep, timeout};

const INTERVAL: Duration = Duration::from_secs(1);
/// Scans take at most one in so many parts of a partition's time.
const PARTS: u32 = 200;

/// Never ends.
pub(super) async fn watch(local: &LocalPartitions, partition: &Partition) {
    let channels = async {
        loop {
            sleep(INTERVAL).await;
            if !partition.leads() {
                local.observations.lock().waiting.remove(&partition.id);
                continue;
            }
            let mut look = pin!(partition.inspect(|it| (it.outboxes(), it.time, it.uncommitted)));
            let seen = loop {
                match timeout(INTERVAL, &mut look).await {
                    Ok(seen) => break seen,
                    Err(_) => local.observations.lock().needs_probe = true,
                }
            };
            if let Some((outboxes, time, uncommitted)) = seen {
                let mut observed = local.observations.lock();
                let waiting = observed.waiting.entry(partition.id).or_default();
                waiting.uncommitted = uncommitted;
                (waiting.outboxes, waiting.ahead_ms) = (outboxes, time - local.node.clock.now_ms());
            }
        }
    };
    let state = async {
        loop {
            let took = scan(local, partition).await.unwrap_or_default();
            sleep(INTERVAL.max(took * PARTS)).await;
        }
    };
    tokio::join!(biased; channels, state);
}

/// Counts jobs, timers and incidents, and returns how long that kept the partition busy.
async fn scan(local: &LocalPartitions, partition: &Partition) -> Option<Duration> {
    let (mut backlog, mut took, mut ages) = (Backlog::default(), Duration::ZERO, Vec::new());
    while !backlog.is_complete() {
        partition.leads().then_some(())?;
        let step = partition.inspect(move |replica| {
            let begun = Instant::now();
            backlog.step(&replica.state, replica.time).ok()?;
            let ages = Vec::from_iter(
                backlog
                    .jobs
                    .values()
                    .map(|jobs| replica.age_of(jobs.oldest?)),
            );
            Some((backlog, took + begun.elapsed(), ages))
        });
        (backlog, took, ages) = step.await??;
    }
    let (mut observed, now) = (local.observations.lock(), Instant::now());
    let waiting = observed.waiting.entry(partition.id).or_default();
    let since = backlog.jobs.iter().zip(ages).map(|((name, jobs), age)| {
        let (created, oldest) = waiting.jobs_since.get(name).copied().unwrap_or((now, now));
        let is_same = waiting
            .backlog
            .jobs
            .get(name)
            .is_some_and(|it| it.oldest == jobs.oldest && it.count <= jobs.count);
        // The job of an earlier leader counts from when it was first seen.
        let created = age.and_then(|age| now.checked_sub(age)).unwrap_or(created);
        (name.clone(), (created, if is_same { oldest } else { now }))
    });
    waiting.jobs_since = BTreeMap::from_iter(since);
    waiting.backlog = backlog;
    Some(took)
}
