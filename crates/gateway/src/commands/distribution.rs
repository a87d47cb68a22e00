//! Delays the answer to a change for all partitions until they have applied it, so that the client's
//! next command sees it on any partition.
//!
//! The change is already durable and arrives everywhere eventually. So the wait never fails a
//! request: it skips partitions without a leader, and has a time limit.

use skep_protocol::preview::Backlog;
use skep_protocol::values::CommandDistribution;
use skep_protocol::{Command, CommandDistributionIntent, Key, PartitionId, ValueType};
use tokio::time::{Instant, sleep, timeout};

use crate::brokers::{BrokerError, Brokers, Leader};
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
    // The answer still has to reach the client in time.
    let limit = deadline.saturating_duration_since(Instant::now()) / 2;
    let applied = Box::pin(until_applied(brokers, source));
    let _ = timeout(limit.min(DISTRIBUTION_WAIT_MAX), applied).await;
}

const fn is_distributed(value_type: ValueType) -> bool {
    matches!(
        value_type,
        ValueType::Deployment
            | ValueType::ResourceDeletion
            | ValueType::ClusterVariable
            | ValueType::GlobalListener
            | ValueType::GlobalListenerBatch
            | ValueType::Identity
            | ValueType::Clock
            | ValueType::Signal
            | ValueType::BatchOperationLifecycleManagement
    )
}

/// Waits for everything that `source` has sent so far. That includes the original of a duplicate
/// deployment, which sends nothing itself.
async fn until_applied(brokers: &dyn Brokers, source: PartitionId) {
    let intent = CommandDistributionIntent::Acknowledge;
    let probe = Command::new(Key::NONE, intent, CommandDistribution::default());
    let mut awaited: Option<Vec<Backlog>> = None;
    let mut pause = DISTRIBUTION_PAUSE_MIN;
    loop {
        match brokers.dry_run(source, &probe).await {
            Ok(Ok(now)) => {
                let topology = brokers.topology();
                let awaited = awaited.get_or_insert_with(|| now.backlogs.clone());
                awaited.retain(|first| {
                    let leader = topology.leader(PartitionId(first.partition_id));
                    let is_behind = |now: &Backlog| {
                        now.partition_id == first.partition_id && now.acknowledged < first.sent
                    };
                    matches!(leader, Some(Leader::Known(_))) && now.backlogs.iter().any(is_behind)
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
            // A broker of an earlier release cannot tell.
            Ok(Err(_)) | Err(_) => return,
        }
        sleep(pause).await;
        pause = DISTRIBUTION_PAUSE_MAX.min(pause * 2);
    }
}
