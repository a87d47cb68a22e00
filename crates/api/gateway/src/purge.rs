//! Starts purges and reads their progress. The partitions complete a purge by themselves.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use antidote::Mutex;
use futures::future::try_join_all;
use jiff::Timestamp;
use skep_admin::{Admin, GetPurgeStatus, PurgeStatus, Reply, RequestError};
use skep_dispatch::Brokers;
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::{Command, Key, PartitionId, PurgeIntent, RecordValue, values};
use tokio::time::{Instant, sleep, timeout};
use tracing::info;

use crate::failure::Failure;
use crate::operations::request_error;
use crate::retry;

/// Pause between two looks at a running purge. Its duration is added to every test.
const POLL_INTERVAL: Duration = Duration::from_millis(2);
/// How long a topology request waits for the progress.
const TOPOLOGY_TIMEOUT: Duration = Duration::from_millis(500);
/// How long a gateway does not ask again if the brokers are not in test mode.
const RECHECK_INTERVAL: Duration = Duration::from_secs(5);

/// The purges of a broker.
#[derive(Debug)]
pub struct Purges {
    /// Whether `zeebe.clock.controlled` is set.
    pub is_test_mode: bool,
    /// The setting by which the purged state would reach the backup store, if there is one.
    pub automatic_backups: Option<&'static str>,
    /// How long a request waits for the partitions.
    pub timeout: Duration,
}

impl Purges {
    /// Starts a purge and returns its id, when it is completed or the time is over.
    pub async fn purge(&self, brokers: &dyn Brokers, dry_run: bool) -> Reply<u64> {
        self.check()?;
        let deadline = Instant::now() + self.timeout;
        // Nothing is deleted unless every partition has a leader in test mode.
        let before = status(brokers, deadline).await?;
        if dry_run {
            return Ok(before.latest + 1);
        }
        let started = send(brokers, DEPLOYMENT_PARTITION, PurgeIntent::Purge, deadline).await;
        let id = started.map_err(request_error)?.change_id;
        info!(change_id = id, "purging all data");
        let is_running = |status: PurgeStatus| status.completed < id;
        while Instant::now() < deadline && status(brokers, deadline).await.is_ok_and(is_running) {
            sleep(POLL_INTERVAL).await;
        }
        Ok(id)
    }

    /// The progress; `None` outside test mode.
    pub async fn status(&self, brokers: &dyn Brokers) -> Reply<Option<PurgeStatus>> {
        if !self.is_test_mode {
            return Ok(None);
        }
        status(brokers, Instant::now() + self.timeout)
            .await
            .map(Some)
    }

    fn check(&self) -> Reply<()> {
        if !self.is_test_mode {
            let text = "A purge deletes all data and is allowed only in test mode. Run 'skep dev --test', or set zeebe.clock.controlled=true on all brokers";
            return Err(RequestError::Forbidden(text.to_owned()));
        }
        self.automatic_backups.map_or(Ok(()), |key| {
            Err(RequestError::Conflict(format!(
                "A purge is refused while {key} is on: the empty state would become the latest restore point. Run tests on a separate broker, such as 'skep dev --test', or switch that off"
            )))
        })
    }
}

async fn status(brokers: &dyn Brokers, deadline: Instant) -> Reply<PurgeStatus> {
    let partitions = (1..=brokers.topology().partition_count()).map(PartitionId);
    let all = partitions.map(|partition| send(brokers, partition, PurgeIntent::Fetch, deadline));
    let all = try_join_all(all).await.map_err(request_error)?;
    let latest = all
        .iter()
        .max_by_key(|one| one.change_id)
        .copied()
        .unwrap_or_default();
    Ok(PurgeStatus {
        latest: latest.change_id,
        started_at_ms: latest.started_at,
        completed: all.iter().map(|one| one.completed).min().unwrap_or(0),
    })
}

async fn send(
    brokers: &dyn Brokers,
    partition: PartitionId,
    intent: PurgeIntent,
    deadline: Instant,
) -> Result<values::Purge, Failure> {
    let value = values::Purge {
        // A test may have moved the partition's clock.
        started_at: Timestamp::now().as_millisecond(),
        ..values::Purge::default()
    };
    let command = Command::new(Key::NONE, intent, value);
    let answer = retry::on_partition(brokers, partition, &command, deadline).await?;
    let event = answer.map_err(|rejection| Failure::Rejected {
        intent: command.intent,
        rejection,
    })?;
    match event.value {
        RecordValue::Purge(purge) => Ok(purge),
        _ => Err(Failure::unexpected_answer("a purge", &event)),
    }
}

/// The last completed purge, for the topology. That must be answered even if no broker is
/// reachable, and must not put load on brokers in production.
#[derive(Debug, Default)]
pub struct LastPurge {
    completed: AtomicU64,
    not_before: Mutex<Option<Instant>>,
}

impl LastPurge {
    /// Its id, or the last known one if the brokers do not answer.
    pub async fn get(&self, admin: &dyn Admin) -> Option<u64> {
        let not_before = || self.not_before.lock();
        if not_before().is_none_or(|time| time <= Instant::now()) {
            match timeout(TOPOLOGY_TIMEOUT, admin.call(GetPurgeStatus {})).await {
                Ok(Ok(Some(status))) => self.completed.store(status.completed, Ordering::Relaxed),
                Ok(Ok(None)) => *not_before() = Some(Instant::now() + RECHECK_INTERVAL),
                Ok(Err(_)) | Err(_) => {}
            }
        }
        Some(self.completed.load(Ordering::Relaxed)).filter(|id| *id > 0)
    }
}
