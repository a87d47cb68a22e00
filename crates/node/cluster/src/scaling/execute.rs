//! Executes the steps of the recorded change. There is no coordinator: each step belongs to the
//! broker that can tell when it is done, and any successor of that broker continues it.

use std::sync::Arc;
use std::time::Duration;

use skep_admin::record::ClusterRecord;
use skep_admin::scaling::{Change, Operation};
use skep_protocol::PartitionId;
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_record::changes::{self, StepId};
use skep_system::clock::now_ms;
use tokio::time::timeout;
use tracing::info;

use super::Scaling;

/// Interval of the attempts at a step that waits.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
/// How long the other members get to receive the record.
const SPREAD_TIMEOUT: Duration = Duration::from_secs(2);

/// The result of one attempt at a step.
pub(super) enum Outcome {
    /// Its first part is done.
    Begun,
    Completed,
    /// The change is cancelled, and the step undone.
    Undone,
    /// It needs another attempt, for this reason.
    Waiting(String),
}

impl Scaling {
    /// Executes this broker's steps. Never ends.
    pub async fn run(self: Arc<Self>) {
        loop {
            let changed = self.register.changed();
            let Some(record) = self.record().filter(|it| it.change.is_some()) else {
                changed.await;
                continue;
            };
            self.force_partitions(&record).await;
            if !self.attempt(&record).await {
                let _ = timeout(RETRY_INTERVAL, changed).await;
            }
        }
    }

    /// Returns whether the record has advanced.
    async fn attempt(&self, record: &ClusterRecord) -> bool {
        let Some((change, operation)) = record
            .change
            .as_ref()
            .and_then(|it| Some((it, it.current()?)))
        else {
            return false;
        };
        if self.executor(record, operation) != Some(self.config.node_id) {
            return false;
        }
        // Without a quorum, this copy of the record may be outdated.
        let outcome = match (self.obstacle)().await {
            Some(reason) => Outcome::Waiting(reason),
            None if !self.register.has_quorum() => {
                Outcome::Waiting("A majority of the brokers is not connected".to_owned())
            }
            None => self.execute(record, change, operation).await,
        };
        let (step, now) = (StepId::of(change), now_ms());
        let advanced = match &outcome {
            Outcome::Begun => self.register.change(|it| changes::begin(it, step)).await,
            Outcome::Completed => {
                self.register
                    .change(|it| changes::complete(it, step, now))
                    .await
            }
            Outcome::Undone => {
                self.register
                    .change(|it| changes::abort(it, step, now))
                    .await
            }
            Outcome::Waiting(reason) => return self.wait(step, reason.clone()),
        };
        if let Err(error) = advanced {
            return self.wait(step, format!("The step cannot be recorded: {error}"));
        }
        if matches!(outcome, Outcome::Completed) {
            info!(
                change = change.id,
                ?operation,
                "a step of the change is complete"
            );
        }
        true
    }

    fn wait(&self, step: StepId, reason: String) -> bool {
        *self.waiting.lock() = Some((step, reason));
        false
    }

    /// The broker that executes a step, as far as this one knows; `None` if it is absent.
    pub(super) fn executor(&self, record: &ClusterRecord, operation: &Operation) -> Option<u32> {
        let connected = self.connected();
        let if_connected = |broker: u32| connected.contains(&broker).then_some(broker);
        let leader = |id: u32| self.leader(PartitionId(id));
        let first_member = record.members.keys().copied().find_map(if_connected);
        let has_begun = record.change.iter().any(|it| it.has_begun);
        match *operation {
            Operation::BrokerAdd { .. } | Operation::BrokerForceRemove { .. } => first_member,
            Operation::BrokerRemove { broker } => if_connected(broker).or(first_member),
            Operation::PartitionJoin { broker, .. } if !has_begun => if_connected(broker),
            Operation::PartitionBootstrap { .. } if !has_begun => first_member,
            Operation::PartitionJoin { partition, .. }
            | Operation::PartitionLeave { partition, .. }
            | Operation::PartitionReconfigurePriority { partition, .. }
            | Operation::PartitionForceReconfigure { partition, .. }
            | Operation::PartitionBootstrap { partition, .. } => leader(partition),
            Operation::StartPartitionScaleUp { .. }
            | Operation::AwaitRedistribution { .. }
            | Operation::UpdateRoutingState { .. } => leader(DEPLOYMENT_PARTITION.0),
        }
    }

    /// The topology has no leader for a partition that it does not count yet.
    fn leader(&self, partition: PartitionId) -> Option<u32> {
        let local = self.router.local.partitions.get(partition);
        match local.is_some_and(|it| it.leads_consensus()) {
            true => Some(self.config.node_id),
            false => {
                let leader = self.router.view.leader(partition);
                leader.filter(|it| *it != self.router.own).map(|it| it.0)
            }
        }
    }

    /// What a step without an executor waits for.
    pub(super) fn absence(&self, record: &ClusterRecord, operation: &Operation) -> String {
        let partition = match *operation {
            Operation::PartitionJoin { broker, .. } if record.learner.is_none() => {
                return absent(broker);
            }
            Operation::PartitionJoin { partition, .. }
            | Operation::PartitionLeave { partition, .. }
            | Operation::PartitionReconfigurePriority { partition, .. }
            | Operation::PartitionForceReconfigure { partition, .. }
            | Operation::PartitionBootstrap { partition, .. } => partition,
            _ => DEPLOYMENT_PARTITION.0,
        };
        let voters = record
            .placement
            .get(&partition)
            .cloned()
            .unwrap_or_default();
        format!("Partition {partition} has no leader yet. If that lasts, start brokers {voters:?}")
    }

    async fn execute(
        &self,
        record: &ClusterRecord,
        change: &Change,
        operation: &Operation,
    ) -> Outcome {
        let layout = record.layout();
        match *operation {
            Operation::BrokerAdd { broker } => self.add_broker(broker).await,
            Operation::BrokerRemove { broker } if broker == self.config.node_id => {
                self.remove_self().await
            }
            Operation::BrokerRemove { .. } | Operation::BrokerForceRemove { .. } => {
                Outcome::Completed
            }
            Operation::PartitionJoin {
                partition, broker, ..
            } => self.join(&layout, change, partition, broker).await,
            Operation::PartitionLeave { partition, broker } => {
                self.leave(&layout, change, partition, broker).await
            }
            Operation::PartitionReconfigurePriority {
                partition,
                broker,
                priority,
            } => self.prefer(&layout, partition, broker, priority).await,
            Operation::PartitionForceReconfigure {
                partition,
                ref brokers,
            } => self.reconfigure(partition, brokers, &[]).await,
            Operation::PartitionBootstrap { ref brokers, .. } if !change.has_begun => {
                let connected = self.connected();
                let missing = brokers.iter().find(|it| !connected.contains(it));
                missing.map_or(Outcome::Begun, |broker| Outcome::Waiting(absent(*broker)))
            }
            Operation::PartitionBootstrap { .. } => Outcome::Completed,
            Operation::StartPartitionScaleUp { count } => self.scale_up(count, false).await,
            Operation::AwaitRedistribution { count } => self.scale_up(count, true).await,
            Operation::UpdateRoutingState { .. } => {
                // A gateway that lacks a partition would not find the instances on it.
                self.register.flush(SPREAD_TIMEOUT).await;
                match self.router.nodes.layouts.is_announced(layout.version) {
                    true => Outcome::Completed,
                    false => {
                        Outcome::Waiting("Not all gateways have the new partitions yet".to_owned())
                    }
                }
            }
        }
    }

    async fn add_broker(&self, broker: u32) -> Outcome {
        if let Err(error) = self.host.prepare_for_peers().await {
            return Outcome::Waiting(error.to_string());
        }
        // Only a primary of this release answers.
        match self.ask(broker, super::survey::Question::Status).await {
            Some(answer) if answer.logs.is_empty() => Outcome::Completed,
            Some(_) => Outcome::Waiting(format!("Broker {broker} still runs former replicas")),
            None => {
                let refusal = self.router.view.refusal_of(skep_protocol::NodeId(broker));
                Outcome::Waiting(refusal.unwrap_or_else(|| absent(broker)))
            }
        }
    }

    /// Data that is left when a broker is removed would be set aside, and not deleted.
    async fn remove_self(&self) -> Outcome {
        match self.host.prepare_for_peers().await {
            Err(error) => Outcome::Waiting(error.to_string()),
            Ok(()) if self.host.has_replicas() => {
                Outcome::Waiting("The broker deletes its former replicas".to_owned())
            }
            Ok(()) => Outcome::Completed,
        }
    }

    async fn scale_up(&self, count: u32, awaits_all: bool) -> Outcome {
        match self.host.grow(count).await {
            Ok(false) if awaits_all => Outcome::Waiting(
                "Partition 1 copies definitions and identity to the new partitions".to_owned(),
            ),
            Ok(_) => Outcome::Completed,
            Err(error) => Outcome::Waiting(error.to_string()),
        }
    }
}

pub(super) fn absent(broker: u32) -> String {
    format!("Broker {broker} is not connected. Start it, or cancel the change")
}
