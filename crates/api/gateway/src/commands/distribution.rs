//! Delays the answer to a change for all partitions until they have applied it, so that the client's
//! next command sees it on any partition.
//!
//! The change is already durable and arrives everywhere eventually. So [`wait`] never fails a
//! request: it skips partitions without a leader, and has a time limit. [`confirm`] skips none, and
//! reports the outcome.

use skep_dispatch::{BrokerError, Brokers, Leader};
use skep_protocol::preview::Backlog;
use skep_protocol::values::CommandDistribution;
use skep_protocol::{Command, CommandDistributionIntent, Key, PartitionId, ValueType};
use skep_system::backoff::Backoff;
use tokio::time::{Instant, sleep, timeout};

use crate::limits::{DISTRIBUTION_PAUSE_MAX, DISTRIBUTION_PAUSE_MIN, DISTRIBUTION_WAIT_MAX};
use crate::routing;

/// Waits for the other partitions, if the event is that of a distributed command.
pub async fn wait(brokers: &dyn Brokers, event: &Command, deadline: Instant) {
    if !is_distributed(event.intent.value_type()) || brokers.topology().partition_count() < 2 {
        return;
    }
    let Ok(source) = routing::of_key(&brokers.topology(), event.key.0) else {
        return;
    };
    let has_leader =
        |partition| matches!(brokers.topology().leader(partition), Some(Leader::Known(_)));
    unconfirmed(brokers, source, has_leader, deadline).await;
}

/// Waits for all other partitions. Returns those that may lack something that `source` has sent.
pub async fn confirm(
    brokers: &dyn Brokers,
    source: PartitionId,
    deadline: Instant,
) -> Vec<PartitionId> {
    if brokers.topology().partition_count() == 1 {
        return Vec::new();
    }
    unconfirmed(brokers, source, |_| true, deadline).await
}

async fn unconfirmed(
    brokers: &dyn Brokers,
    source: PartitionId,
    is_awaited: impl Fn(PartitionId) -> bool,
    deadline: Instant,
) -> Vec<PartitionId> {
    let all = (1..=brokers.topology().partition_count()).map(PartitionId);
    // The answer still has to reach the client in time.
    let limit = deadline.saturating_duration_since(Instant::now()) / 2;
    let mut awaited = None;
    let applied = Box::pin(until_applied(brokers, source, is_awaited, &mut awaited));
    let _ = timeout(limit.min(DISTRIBUTION_WAIT_MAX), applied).await;
    match awaited {
        Some(behind) => behind
            .iter()
            .map(|it| PartitionId(it.partition_id))
            .collect(),
        None => all.filter(|&partition| partition != source).collect(),
    }
}

const fn is_distributed(value_type: ValueType) -> bool {
    matches!(
        value_type,
        ValueType::Deployment
            | ValueType::ResourceDeletion
            | ValueType::ClusterVariable
            | ValueType::RetryBackoff
            | ValueType::GlobalListener
            | ValueType::GlobalListenerBatch
            | ValueType::Identity
            | ValueType::Clock
            | ValueType::Signal
            | ValueType::BatchOperationLifecycleManagement
    )
}

/// Waits for everything that `source` has sent so far. That includes the original of a duplicate
/// deployment, which sends nothing itself. `awaited` stays `None` until `source` has answered.
async fn until_applied(
    brokers: &dyn Brokers,
    source: PartitionId,
    is_awaited: impl Fn(PartitionId) -> bool,
    awaited: &mut Option<Vec<Backlog>>,
) {
    let intent = CommandDistributionIntent::Acknowledge;
    let probe = Command::new(Key::NONE, intent, CommandDistribution::default());
    let mut backoff = Backoff::new(DISTRIBUTION_PAUSE_MIN, DISTRIBUTION_PAUSE_MAX);
    loop {
        match brokers.dry_run(source, &probe).await {
            Ok(Ok(now)) => {
                let awaited = awaited.get_or_insert_with(|| now.backlogs.clone());
                awaited.retain(|first| {
                    let is_behind = |now: &Backlog| {
                        now.partition_id == first.partition_id && now.acknowledged < first.sent
                    };
                    is_awaited(PartitionId(first.partition_id))
                        && now.backlogs.iter().any(is_behind)
                });
                if awaited.is_empty() {
                    return;
                }
            }
            Err(
                BrokerError::PartitionLeaderMismatch { .. }
                | BrokerError::Unavailable { .. }
                | BrokerError::ConnectionLost { .. }
                | BrokerError::ResourceExhausted { .. },
            ) => {}
            Ok(Err(_)) | Err(_) => return,
        }
        sleep(backoff.advance()).await;
    }
}
