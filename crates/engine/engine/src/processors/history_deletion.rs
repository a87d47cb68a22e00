//! HISTORY_DELETION: removes an ended instance from what can be searched. The engine itself has
//! nothing of it any more; the index acts on the event.

use skep_protocol::{Command, HistoryDeletionIntent, Key, RecordValue, Rejection};

use crate::processing::{Processing, Result};

/// Evaluates a HISTORY_DELETION command.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::HistoryDeletion(value) = &command.value else {
        unreachable!("a HISTORY_DELETION command carries a deletion");
    };
    let key = Key(value.resource_key);
    if !value.is_decision && p.instance(key)?.is_some() {
        let reason = format!(
            "Expected to delete process instance with key '{key}' from history, but it has not ended"
        );
        p.reject(command, Rejection::invalid_state(reason));
        return Ok(());
    }
    p.event(key, HistoryDeletionIntent::Deleted, value.clone());
    p.respond(key, HistoryDeletionIntent::Deleted, value.clone());
    Ok(())
}
