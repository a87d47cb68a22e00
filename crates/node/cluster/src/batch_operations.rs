//! Finds the items of batch operations for the partitions that this node leads.
//!
//! A partition's state says which batch operations still need items. The partition's index is asked
//! for them once, page by page in the order of their keys, and the partition gets each page as a
//! command. A new leader goes on after the last key in the state.
//!
//! The items of a rewind also need their past states, which [`rewinds`] reads.
//!
//! **Absent on purpose**: the execution, which is the engine's.

mod items;
pub mod rewinds;

use std::sync::Arc;
use std::time::Duration;

use skep_dispatch::dependents::{Portions, Unknown, dependents};
use skep_dispatch::{BrokerError, QueryError};
use skep_engine::tables::batch_operations::{Uncollected, uncollected};
use skep_protocol::values::{
    BatchOperationChunk, BatchOperationError, BatchOperationItem, BatchOperationPartitionLifecycle,
    BatchOperationType,
};
use skep_protocol::{
    BatchOperationChunkIntent, BatchOperationPartitionLifecycleIntent, Command,
    HistoryDeletionIntent, Key, PartitionId, ResponseResult, Tenant,
};
use skep_query::{Answer, Found, Question, Search};
use skep_system::shutdown::{requested, unless};
use tokio::sync::{Notify, watch};
use tokio::task::JoinHandle;
use tracing::{info, warn};

use crate::local_partitions::LocalPartitions;
use crate::partition::Partition;

/// Batch operations looked at together; the others follow.
const OPERATIONS_MAX: usize = 16;
/// How long one attempt waits for an index that is behind.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(60);
/// Pause before another attempt, if the index or the partition cannot answer at present.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// Attempts at an answer of the index before the partition gives up: it may be built anew meanwhile,
/// which takes minutes.
const ATTEMPTS_MAX: u32 = 600;
/// Type of the error if a partition's index does not answer, as the REST API names it.
const QUERY_FAILED: &str = "QUERY_FAILED";

/// A partition that needs the items of its batch operations.
trait Collecting {
    /// The batch operations without all of their items; none if this node does not lead.
    async fn uncollected(&self) -> Vec<Uncollected>;
    /// Whether its history is still being restored.
    fn is_restoring(&self) -> bool;
    /// Asks the partition's index.
    async fn search(&self, question: Question) -> Result<Answer, QueryError>;
    /// Gives the partition a command.
    async fn execute(&self, command: Command) -> Result<ResponseResult, BrokerError>;
    /// Waits before another attempt.
    async fn pause(&self);
}

/// The batch operation needs no more items from this node: it has them, has been cancelled, or
/// another node leads the partition now.
struct Over;

/// Finds the items for all partitions of this node until it stops.
pub fn start(
    local: &Arc<LocalPartitions>,
    archive: rewinds::Archive,
    stopped: &watch::Receiver<bool>,
) -> JoinHandle<()> {
    let local = Arc::clone(local);
    let finds = async move {
        local
            .partitions
            .for_each(|one| find_items(&local, &archive, one))
            .await
    };
    tokio::spawn(unless(requested(stopped.clone()), finds))
}

/// Finds the items of a partition's batch operations whenever this node leads it; never ends.
async fn find_items(local: &LocalPartitions, archive: &rewinds::Archive, replica: Arc<Partition>) {
    let of_partition = OfPartition {
        local,
        partition: replica.id,
    };
    let collected = Notify::new();
    let collects = async {
        loop {
            replica.batch_operations.notified().await;
            collect_all(&of_partition).await;
            collected.notify_one();
        }
    };
    let rewinds = async {
        loop {
            collected.notified().await;
            Box::pin(rewinds::execute_all(&of_partition, &replica, archive)).await;
        }
    };
    let ((), ()) = tokio::join!(collects, rewinds);
}

async fn collect_all(partition: &impl Collecting) {
    loop {
        let waiting = partition.uncollected().await;
        if waiting.is_empty() {
            return;
        }
        for operation in waiting {
            // Whatever the result is, the state knows what is left.
            let Over = collect(partition, &operation).await;
        }
        partition.pause().await;
    }
}

/// Finds the items of a batch operation that its partition does not have yet.
async fn collect(partition: &impl Collecting, operation: &Uncollected) -> Over {
    let mut search = match items::search(&operation.creation, operation.after) {
        Ok(search) => search,
        Err(reason) => return give_up(partition, operation.operation, reason).await,
    };
    let (mut attempts, page_items) = (0, search.limit);
    loop {
        let (found, items) = match page(partition, operation, &search).await {
            Ok(Some(page)) => page,
            // It comes up again, after the other operations.
            Ok(None) => return Over,
            Err(Unknown::TooMany) if search.limit > 1 => {
                search.limit = search.limit.div_ceil(8);
                continue;
            }
            Err(Unknown::Query(QueryError::Unavailable(_))) if attempts < ATTEMPTS_MAX => {
                attempts += 1;
                partition.pause().await;
                continue;
            }
            Err(error) => {
                return give_up(partition, operation.operation, error.to_string()).await;
            }
        };
        let is_last = !found.is_cut && (found.items.len() as u64) < search.limit;
        search.after = found.items.last().map(|last| last.place.clone());
        search.limit = page_items.min(search.limit + search.limit.div_ceil(4));
        if let Err(over) = give(partition, operation.operation, items, is_last).await {
            return over;
        }
        if is_last {
            return Over;
        }
    }
}

/// The next rows, and their items; `None` for a deletion or rewind that cannot proceed at present.
async fn page(
    partition: &impl Collecting,
    operation: &Uncollected,
    search: &Search,
) -> Result<Option<(Found, Vec<BatchOperationItem>)>, Unknown<QueryError>> {
    let is_deletion = matches!(
        operation.creation.batch_operation_type(),
        BatchOperationType::DeleteProcessInstance | BatchOperationType::DeleteDecisionInstance
    );
    let needs_history = is_deletion || operation.creation.rewind.is_some();
    if needs_history && partition.is_restoring() {
        return Ok(None);
    }
    let ask = |question| async move {
        match partition.search(question).await? {
            // The index has opened since.
            Answer::Incomplete(_) if needs_history => Err(QueryError::Unavailable(
                "the history is being restored".to_owned(),
            )),
            Answer::Incomplete(answer) => Ok(*answer),
            answer => Ok(answer),
        }
    };
    let (found, mut items) = items::page(&operation.creation, search, ask).await?;
    if operation.creation.batch_operation_type() == BatchOperationType::DeleteProcessInstance {
        let keys = Vec::from_iter(items.iter().map(|it| it.item_key));
        let mut all = match (dependents(&keys, ask).await, &items[..]) {
            (Err(Unknown::TooMany), [item]) => {
                let is_done = delete_dependents(partition, operation, item, &ask).await?;
                return Ok(is_done.then_some((found, items)));
            }
            (all, _) => all?,
        };
        for item in &mut items {
            item.dependents = all.remove(&item.item_key).map(Box::new);
        }
    }
    Ok(Some((found, items)))
}

/// Deletes dependents that do not fit into their item. Returns whether the item may follow.
async fn delete_dependents<F: Future<Output = Result<Answer, QueryError>>>(
    partition: &impl Collecting,
    operation: &Uncollected,
    item: &BatchOperationItem,
    ask: &impl Fn(Question) -> F,
) -> Result<bool, Unknown<QueryError>> {
    let permitted = &operation.creation.permitted_ids;
    if !permitted.is_empty() && !permitted.contains(&item.resource_id) {
        // The engine refuses the item.
        return Ok(true);
    }
    let mut portions = Portions::of(item.item_key);
    while let Some(portion) = portions.next(ask).await? {
        let command = Command {
            tenant: Tenant::from_stored(&item.tenant),
            ..Command::new(
                Key(portion.resource_key),
                HistoryDeletionIntent::Delete,
                portion,
            )
        };
        let waiting = partition.uncollected().await;
        let is_active = waiting
            .iter()
            .any(|it| it.operation == operation.operation && !it.is_suspended);
        if !is_active || insist(partition, command).await.is_err() {
            return Ok(false);
        }
    }
    Ok(true)
}

async fn give(
    partition: &impl Collecting,
    operation: Key,
    items: Vec<BatchOperationItem>,
    is_last: bool,
) -> Result<(), Over> {
    let chunk = BatchOperationChunk {
        batch_operation_key: operation.0,
        items,
        is_last,
        ..Default::default()
    };
    let command = Command::new(operation, BatchOperationChunkIntent::Create, chunk);
    insist(partition, command).await
}

/// Tells the partition that its items cannot be found.
async fn give_up(partition: &impl Collecting, operation: Key, reason: String) -> Over {
    warn!(
        batch_operation = operation.0,
        reason, "a partition cannot find the items of a batch operation, and takes no part in it"
    );
    let error = BatchOperationError {
        error_type: QUERY_FAILED.to_owned(),
        message: reason,
        ..Default::default()
    };
    let value = BatchOperationPartitionLifecycle {
        batch_operation_key: operation.0,
        errors: vec![error],
        ..Default::default()
    };
    let intent = BatchOperationPartitionLifecycleIntent::FailPartition;
    let _ = insist(partition, Command::new(operation, intent, value)).await;
    Over
}

/// Gives the partition a command, again and again while it is too busy.
async fn insist(partition: &impl Collecting, command: Command) -> Result<(), Over> {
    loop {
        match partition.execute(command.clone()).await {
            Ok(Ok(_)) => return Ok(()),
            Ok(Err(rejection)) => {
                info!(batch_operation = command.key.0, %rejection, "a batch operation needs no more items");
                return Err(Over);
            }
            Err(BrokerError::ResourceExhausted { .. } | BrokerError::NotActive { .. }) => {
                partition.pause().await
            }
            Err(_) => return Err(Over),
        }
    }
}

struct OfPartition<'a> {
    local: &'a LocalPartitions,
    partition: PartitionId,
}

impl Collecting for OfPartition<'_> {
    fn is_restoring(&self) -> bool {
        let pins = self
            .local
            .role
            .indexes()
            .and_then(|it| it.pins(self.partition));
        pins.and_then(|it| it.shown().index())
            .is_some_and(|it| it.is_restoring())
    }

    async fn uncollected(&self) -> Vec<Uncollected> {
        let replica = self.local.partitions.get(self.partition);
        let Some(replica) = replica.filter(|replica| replica.leads()) else {
            return Vec::new();
        };
        let found = replica.inspect(|replica| uncollected(&replica.state, OPERATIONS_MAX));
        // A replica that cannot read its state stops by itself.
        found.await.and_then(Result::ok).unwrap_or_default()
    }

    async fn search(&self, question: Question) -> Result<Answer, QueryError> {
        // Items that the index does not have yet would be left out in silence.
        if let (Some(indexes), Some(replica)) = (
            self.local.role.indexes(),
            self.local.partitions.get(self.partition),
        ) && !indexes
            .catches_up(replica.applied(), CATCH_UP_TIMEOUT)
            .await
        {
            return Err(QueryError::Unavailable("the index is behind".to_owned()));
        }
        self.local.search(self.partition, question).await
    }

    async fn execute(&self, command: Command) -> Result<ResponseResult, BrokerError> {
        self.local.execute(self.partition, command).await
    }

    async fn pause(&self) {
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
}

#[cfg(test)]
mod tests;
