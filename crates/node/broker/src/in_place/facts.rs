//! Connects the facts that survive a restore (`skep_recovery::facts`) to this broker's router.

use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use skep_cluster::router::Router;
use skep_config::BrokerConfig;
use skep_dispatch::Brokers;
use skep_engine::tables::facts::FactSet;
use skep_protocol::values::Facts;
use skep_protocol::{Actor, Command, FactsIntent, Feature, Key, PartitionId};
use skep_recovery::facts::{FactSets, Partitions, Unmerged};
use tokio::time::timeout;

use crate::BrokerError;

/// For reading a replica. With that of the identity, it is within the timeout of an order.
const READ_TIMEOUT: Duration = Duration::from_millis(1_500);
/// How long a partition may take to merge a piece.
const MERGE_TIMEOUT: Duration = Duration::from_secs(15);

/// Reads what the last restore has kept.
pub fn unmerged(config: &BrokerConfig) -> Result<Unmerged, BrokerError> {
    Unmerged::read(&config.data.directory).map_err(|error| {
        BrokerError::DataDirectory(format!(
            "{error}. Delete the file: the broker then reads the erasures from the backup store while it serves"
        ))
    })
}

/// Has the leader of a partition merge facts.
pub async fn merge(router: &Router, partition: PartitionId, facts: Facts) -> Result<(), String> {
    if !router.view.feature_level().supports(Feature::Facts) {
        return Err("the cluster is below feature level 6".to_owned());
    }
    let actor = (!facts.erasures.is_empty()).then(Actor::restore);
    let command = Command::new(Key::NONE, FactsIntent::Merge, facts).given_by(actor.map(Arc::new));
    match timeout(MERGE_TIMEOUT, Brokers::execute(router, partition, &command)).await {
        Ok(Ok(Ok(_))) => Ok(()),
        Ok(Ok(Err(rejection))) => Err(rejection.reason),
        Ok(Err(error)) => Err(error.to_string()),
        Err(_) => Err("the partition does not answer".to_owned()),
    }
}

/// Ends when the partitions have merged what the last restore has kept.
pub async fn merge_kept(router: Arc<Router>, facts: Unmerged) {
    facts.merge_into(&OwnPartitions(router)).await;
}

pub(super) struct OwnPartitions(pub Arc<Router>);

impl Partitions for OwnPartitions {
    fn facts(&self) -> BoxFuture<'_, FactSets> {
        let reads = self.0.local.partitions.iter().map(|partition| async move {
            let id = partition.id;
            let reading = partition.inspect(move |replica| FactSet::of_state(id, &replica.state));
            // A failed replica may be the reason for the restore. The store has its facts.
            let read = match partition.failure() {
                None => timeout(READ_TIMEOUT, reading).await.ok().flatten(),
                Some(_) => None,
            };
            (
                id.0,
                read.and_then(Result::ok)
                    .unwrap_or_else(|| FactSet::new(id)),
            )
        });
        let reads = Vec::from_iter(reads);
        Box::pin(async move { join_all(reads).await.into_iter().collect() })
    }

    fn merge(&self, partition: PartitionId, facts: Facts) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(async move {
            let view = &self.0.view;
            let is_possible = || {
                view.feature_level().supports(Feature::Facts)
                    && view.topology().has_leader(partition)
            };
            view.until(is_possible).await;
            merge(&self.0, partition, facts).await
        })
    }

    fn merged(&self, partition: PartitionId) {
        if let Some(gate) = self.0.local.role.closed_facts_gate() {
            gate.open(partition);
        }
    }
}
