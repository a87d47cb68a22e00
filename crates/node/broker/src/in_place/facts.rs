//! Connects the facts that survive a restore (`skep_recovery::facts`) to this broker's router.

use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use skep_cluster::router::Router;
use skep_config::BrokerConfig;
use skep_dispatch::Brokers;
use skep_engine::tables::facts::{FactSet, remove_known};
use skep_protocol::values::Facts;
use skep_protocol::{Actor, Command, FactsIntent, Feature, FeatureLevel, Key, PartitionId};
use skep_recovery::facts::{FactSets, Partitions, Unmerged};
use tokio::time::timeout;
use tracing::warn;

use crate::BrokerError;

/// For reading a replica. It is within the timeout of an order.
const READ_TIMEOUT: Duration = Duration::from_secs(8);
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

/// Makes the row exporters wait for the erasures, unless the cluster is held at a level without them.
pub fn hold_row_exports(config: &BrokerConfig, router: &Router, facts: &Unmerged) {
    let limit = config.cluster.max_feature_level.map(FeatureLevel);
    let may_merge = limit.is_none_or(|level| level.supports(Feature::Facts));
    for (partition, has_erasures) in facts.partitions() {
        if let Some(indexes) = router
            .local
            .role
            .indexes()
            .filter(|_| may_merge && has_erasures)
        {
            indexes.await_erasures(partition);
        }
    }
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

/// Leaves out the erasures that this broker's replica already has, which saves a commit for each piece
/// of old ones.
pub async fn lacking(router: &Router, partition: PartitionId, facts: Facts) -> Facts {
    let replica = router.local.partitions.get(partition);
    let Some(replica) = replica.filter(|_| !facts.erasures.is_empty()) else {
        return facts;
    };
    let all = facts.clone();
    let reading = replica.inspect(move |replica| remove_known(&replica.state, all));
    match timeout(READ_TIMEOUT, reading).await {
        Ok(Some(Ok(lacking))) => lacking,
        _ => facts,
    }
}

/// Ends when the partitions have merged what the last restore has kept.
pub async fn merge_kept(router: Arc<Router>, facts: Unmerged) {
    facts.merge_into(&OwnPartitions(router)).await;
}

pub(super) struct OwnPartitions(pub Arc<Router>);

impl Partitions for OwnPartitions {
    fn facts(&self) -> BoxFuture<'_, Result<FactSets, String>> {
        let reads = self.0.local.partitions.iter().map(|partition| async move {
            let id = partition.id;
            let reading = partition.inspect(move |replica| FactSet::of_state(id, &replica.state));
            let slow = |_| format!(
                "the erasures on partition {id} cannot be read in time, so they cannot be kept. Repeat the restore, or restart this broker first"
            );
            // A failed replica may be the reason for the restore. The store has its facts.
            let read = match partition.failure() {
                None => timeout(READ_TIMEOUT, reading).await.map_err(slow)?,
                Some(_) => None,
            };
            let facts = read.and_then(Result::ok);
            if facts.is_none() {
                warn!(
                    partition = id.0,
                    "this replica cannot be read; its erasures and versions come from the other replicas and the backup store"
                );
            }
            Ok((id.0, facts.unwrap_or_else(|| FactSet::new(id))))
        });
        let reads = Vec::from_iter(reads);
        Box::pin(async move { join_all(reads).await.into_iter().collect() })
    }

    fn lacking(&self, partition: PartitionId, facts: Facts) -> BoxFuture<'_, Facts> {
        Box::pin(lacking(&self.0, partition, facts))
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
        if let Some(indexes) = self.0.local.role.indexes() {
            indexes.erased(partition);
        }
        if let Some(gate) = self.0.local.role.closed_facts_gate() {
            gate.open(partition);
        }
    }
}
