//! BATCH_OPERATION_EXECUTION for an item of a rewind. The leader sends it with the past state of the
//! instance, or with the reason why there is none.

use prost::Message;
use skep_protocol::values::{BatchItemResult, BatchOperationExecution};
use skep_protocol::{BatchOperationExecutionIntent as Intent, Command, Key, Rejection};

use crate::behaviours::{batch_operations as behaviour, returns};
use crate::past::PastInstance;
use crate::processing::{Processing, Result};
use crate::processors::process_instance_return;
use crate::tables::batch_operations::{self, Phase};

/// Evaluates the command. The answer has the result `Canceled` if the item cannot have its turn now.
/// After a rejection, the item still waits. A command without a batch operation is a dry run.
pub(crate) fn process(
    p: &mut Processing,
    command: &Command,
    value: &BatchOperationExecution,
) -> Result<()> {
    let operation = Key(value.batch_operation_key);
    let mut answer = BatchOperationExecution::default();
    if operation.0 == 0 {
        return rewind(p, command, value).map(drop);
    }
    let part = batch_operations::part(p.txn, operation)?;
    let part = part.filter(|part| part.phase() == Phase::Rewinding && !part.is_suspended);
    let after = part.map_or(i64::MAX - 1, |part| part.last_executed);
    let next = batch_operations::items_after(p.txn, operation, after, 1)?;
    let creation = batch_operations::get(p.txn, operation)?;
    let has_turn = next
        .first()
        .is_some_and(|next| value.item_keys == [next.item_key]);
    let Some(creation) = creation.filter(|_| has_turn) else {
        p.leave_no_trace();
        answer.set_result(BatchItemResult::Canceled);
        p.respond(operation, Intent::Executed, answer);
        return Ok(());
    };
    behaviour::refer(p, &creation);
    if !value.past.is_empty() && !rewind(p, command, value)? {
        return Ok(());
    }
    p.respond(operation, Intent::Executed, answer);
    let (items, reason) = (value.item_keys.clone(), value.error_message.clone());
    behaviour::items_ended(p, operation, items, value.result(), reason)
}

/// Returns whether the instance was rewound; otherwise the command is rejected.
fn rewind(p: &mut Processing, command: &Command, value: &BatchOperationExecution) -> Result<bool> {
    let past = PastInstance::decode(&*value.past).ok();
    let Some(mut past) = past.filter(|past| past.rewind.is_some()) else {
        let reason = "Expected the past state of a process instance, but it cannot be read";
        p.reject(command, Rejection::invalid_argument(reason));
        return Ok(false);
    };
    returns::watches::add_to(p, Key(value.batch_operation_key), &mut past)?;
    Ok(process_instance_return::bring_back(p, command, past)?.is_some())
}
