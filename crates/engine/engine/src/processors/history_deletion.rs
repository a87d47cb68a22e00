//! HISTORY_DELETION: removes an ended instance from what can be searched. The index acts on the
//! event; the engine only records the erasure.

use std::collections::BTreeMap;

use skep_protocol::values::{Dependents, HistoryDeletion};
use skep_protocol::{Command, HistoryDeletionIntent, Key, PartitionId, RecordValue, Rejection};

use crate::behaviours::{channel, erasures};
use crate::processing::{Processing, Result};

/// Evaluates a HISTORY_DELETION command.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::HistoryDeletion(value) = &command.value else {
        unreachable!("a HISTORY_DELETION command carries a deletion");
    };
    let key = Key(value.resource_key);
    if key.partition() != i64::from(p.config.partition.0) && !value.messages().is_empty() {
        // The index acts on this command. An event would tell exporters of the deletion twice.
        return Ok(());
    }
    let is_running = value.dependents.as_ref().is_some_and(|it| it.is_running);
    if !value.is_decision && (is_running || p.instance(key)?.is_some()) {
        let reason = format!(
            "Expected to delete process instance with key '{key}' from history, but it has not ended"
        );
        p.reject(command, Rejection::invalid_state(reason));
        return Ok(());
    }
    if !value.is_repeated {
        erasures::record_history(p, value)?;
    }
    if !value.only_messages() {
        p.event(key, HistoryDeletionIntent::Deleted, value.clone());
    }
    let response = HistoryDeletion {
        dependents: None,
        ..*value
    };
    p.respond(key, HistoryDeletionIntent::Deleted, response);
    forward_messages(p, value)
}

/// A message is on the partition of its correlation key.
fn forward_messages(p: &mut Processing, deletion: &HistoryDeletion) -> Result<()> {
    let mut by_partition = BTreeMap::<i64, Dependents>::new();
    for message in deletion.messages() {
        by_partition
            .entry(Key(*message).partition())
            .or_default()
            .messages
            .push(*message);
    }
    for target in (1..=p.partition_count()?).map(PartitionId) {
        if target != p.config.partition
            && let Some(theirs) = by_partition.remove(&i64::from(target.0))
        {
            let value = HistoryDeletion {
                dependents: Some(Box::new(Dependents {
                    only_messages: deletion.only_messages(),
                    ..theirs
                })),
                ..*deletion
            };
            channel::send(
                p,
                target,
                Command::new(
                    Key(deletion.resource_key),
                    HistoryDeletionIntent::Delete,
                    value,
                ),
            )?;
        }
    }
    Ok(())
}
