//! Executes the items of rewinds on the leader of their partition: reads their past states from the
//! backup store, and gives the partition one at a time, so that other work goes on.
//!
//! **Invariant**: nothing is kept in memory that the next leader could not read again.

mod preview;
mod tally;

use std::sync::Arc;
use std::time::Duration;

use skep_dispatch::BrokerError;
use skep_engine::tables::batch_operations::{Phase, Uncollected, in_phase, items_after, part};
use skep_protocol::values::{
    BatchItemResult, BatchOperationCreation, BatchOperationExecution, BatchOperationItem,
};
use skep_protocol::{
    BatchOperationExecutionIntent, Command, Key, RecordValue, Rejection, RejectionType, Tenant,
};
use skep_recovery::instances::Restorer;
use skep_recovery::instances::rewind::{Past, Portion, Request, Unchanged, Until};
use tokio::time::{Instant, MissedTickBehavior, interval};
use tracing::warn;

pub use self::preview::preview;
use super::{Collecting, OPERATIONS_MAX, OfPartition, Over};
use crate::partition::Partition;

/// Items that one pass over the log archive reads at most.
const PORTION_ITEMS: usize = 20_000;
/// The time between two items while clients saturate the CPUs. An item costs about as much as a short
/// instance, so it would otherwise take a quarter of a small cluster.
const PACE: Duration = Duration::from_millis(14);
/// How long the backup store may fail before the items do.
const STORE_PATIENCE: Duration = Duration::from_secs(10 * 60);

/// The access to the continuous backup, or why there is none.
pub type Archive = Arc<dyn Fn() -> Result<Restorer, String> + Send + Sync>;

/// Executes rewinds until this node leads none.
pub(super) async fn execute_all(
    partition: &OfPartition<'_>,
    replica: &Partition,
    archive: &Archive,
) {
    let mut failing_since = None;
    while replica.leads() {
        let found = replica.inspect(|it| in_phase(&it.state, Phase::Rewinding, OPERATIONS_MAX));
        let waiting = found.await.and_then(Result::ok).unwrap_or_default();
        if waiting.is_empty() {
            return;
        }
        for operation in waiting.iter().filter(|it| !it.is_suspended) {
            let Err(Over) =
                execute(partition, replica, archive, operation, &mut failing_since).await;
        }
        partition.pause().await;
    }
}

async fn execute(
    partition: &OfPartition<'_>,
    replica: &Partition,
    archive: &Archive,
    Uncollected {
        operation,
        creation,
        ..
    }: &Uncollected,
    failing_since: &mut Option<Instant>,
) -> Result<std::convert::Infallible, Over> {
    let operation = *operation;
    loop {
        let items = replica.inspect(move |it| {
            let after = part(&it.state, operation)?
                .unwrap_or_default()
                .last_executed;
            items_after(&it.state, operation, after, PORTION_ITEMS)
        });
        let items = items
            .await
            .and_then(Result::ok)
            .filter(|it| !it.is_empty())
            .ok_or(Over)?;
        let request = Request {
            partition: partition.partition,
            instructions: creation.rewind.as_deref().cloned().unwrap_or_default(),
            items: items.clone(),
            until: Until::Selected(operation),
        };
        let read = match archive() {
            Ok(restorer) => restorer
                .read_rewind(request)
                .await
                .map_err(|error| error.to_string()),
            Err(reason) => Err(reason),
        };
        let portion = match read {
            Ok(portion) => portion,
            Err(reason) => {
                warn!(
                    batch_operation = operation.0,
                    reason, "a rewind cannot read the backup store"
                );
                if failing_since.get_or_insert_with(Instant::now).elapsed() < STORE_PATIENCE {
                    return Err(Over);
                }
                for item in &items {
                    leave(
                        partition,
                        operation,
                        item,
                        (BatchItemResult::Failed, reason.clone()),
                    )
                    .await?;
                }
                *failing_since = None;
                continue;
            }
        };
        *failing_since = None;
        send_portion(partition, replica, (operation, creation), &portion).await?;
    }
}

async fn send_portion(
    partition: &OfPartition<'_>,
    replica: &Partition,
    (operation, creation): (Key, &BatchOperationCreation),
    portion: &Portion,
) -> Result<(), Over> {
    let mut pace = interval(PACE);
    pace.set_missed_tick_behavior(MissedTickBehavior::Delay);
    for (item, past) in &portion.items {
        if replica.inbox.admission.is_cpu_saturated() {
            pace.tick().await;
        }
        let send = |past| {
            let value = BatchOperationExecution {
                past,
                ..BatchOperationExecution::default()
            };
            send(partition, command(operation, item, value))
        };
        if let Err(unchanged) = rewind((creation, portion), (item, past), send).await? {
            leave(partition, operation, item, unchanged).await?;
        }
    }
    Ok(())
}

/// Gives `send` the past state of an item, for its rewind or for a dry run.
async fn rewind<'a, E, F: Future<Output = Result<Result<(), Rejection>, E>>>(
    (creation, portion): (&BatchOperationCreation, &Portion),
    (item, past): (&BatchOperationItem, &'a Result<Past, Unchanged>),
    send: impl Fn(Vec<u8>) -> F,
) -> Result<Result<&'a Past, Unchanged>, E> {
    let permitted = &creation.permitted_ids;
    let called = past.iter().flat_map(|past| &past.process_ids);
    let mut processes = std::iter::once(&item.resource_id).chain(called);
    if !permitted.is_empty() && !processes.all(|id| permitted.contains(id)) {
        let reason = "the permission MODIFY_PROCESS_INSTANCE is missing on the process of its root instance, or on one that it calls";
        return Ok(Err((BatchItemResult::Failed, reason.to_owned())));
    }
    let past = match past {
        Ok(past) => past,
        Err(unchanged) => return Ok(Err(unchanged.clone())),
    };
    let mut answer = send(past.content.clone()).await?;
    if answer
        .as_ref()
        .is_err_and(|it| it.rejection_type == RejectionType::NotFound)
    {
        answer = send(portion.with_definitions(past)).await?;
    }
    Ok(answer.map(|()| past).map_err(
        |Rejection {
             rejection_type,
             reason,
         }| {
            let result = match rejection_type {
                RejectionType::AlreadyExists => BatchItemResult::Skipped,
                _ => BatchItemResult::Failed,
            };
            let cause = reason
                .split_once(", but ")
                .map_or(&*reason, |(_, cause)| cause);
            (result, cause.to_owned())
        },
    ))
}

/// Ends an item without a change.
async fn leave(
    partition: &OfPartition<'_>,
    operation: Key,
    item: &BatchOperationItem,
    (result, error_message): Unchanged,
) -> Result<(), Over> {
    let value = BatchOperationExecution {
        result: result.into(),
        error_message,
        ..BatchOperationExecution::default()
    };
    send(partition, command(operation, item, value))
        .await?
        .map_err(|_| Over)
}

fn command(
    operation: Key,
    item: &BatchOperationItem,
    mut value: BatchOperationExecution,
) -> Command {
    (value.batch_operation_key, value.item_keys) = (operation.0, vec![item.item_key]);
    let command = Command::new(operation, BatchOperationExecutionIntent::Execute, value);
    command.in_tenant(Tenant::from_stored(&item.tenant))
}

/// Executes the command of an item, again and again while the partition is too busy.
async fn send(
    partition: &OfPartition<'_>,
    command: Command,
) -> Result<Result<(), Rejection>, Over> {
    loop {
        match partition.execute(command.clone()).await {
            Ok(Ok(answer)) => {
                return match answer.value {
                    RecordValue::BatchOperationExecution(it)
                        if it.result() == BatchItemResult::Canceled =>
                    {
                        Err(Over)
                    }
                    _ => Ok(Ok(())),
                };
            }
            Ok(Err(rejection)) => return Ok(Err(rejection)),
            Err(BrokerError::ResourceExhausted { .. } | BrokerError::NotActive { .. }) => {
                partition.pause().await
            }
            Err(_) => return Err(Over),
        }
    }
}
