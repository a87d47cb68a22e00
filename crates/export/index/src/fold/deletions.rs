//! History that a user deletes.

use skep_protocol::Key;
use skep_protocol::values::HistoryDeletion;
use skep_query::{Entity, TombstoneColumn as Column};

use super::{Fold, Result, decisions, get_or_insert};

/// Folds a HISTORY_DELETION event.
pub(super) fn event(fold: &mut Fold, value: &HistoryDeletion) -> Result<()> {
    if value.is_definition {
        // Audit entries still refer to it.
        return Ok(());
    }
    if value.is_decision {
        fold.tombstone(Some((Column::EvaluationKey, value.resource_key)));
        return decisions::deleted(fold, value.resource_key);
    }
    delete_instance(fold, value);
    let time = fold.time();
    for called in value.called() {
        // Keys are above all positions, which are the keys of the other tombstones.
        get_or_insert(fold.rows, Entity::Tombstone, *called)?
            .set(Column::Timestamp, time)
            .set(Column::ProcessInstanceKey, *called);
        fold.rows.forget_instance(*called);
    }
    Ok(())
}

/// Folds a command. That of another partition names messages of an instance which it has deleted.
pub(super) fn command(fold: &mut Fold, value: &HistoryDeletion) {
    if value.only_messages() {
        delete_messages(fold, value);
    } else if Key(value.resource_key).partition() != i64::from(fold.exported.partition.0)
        && !value.messages().is_empty()
    {
        delete_instance(fold, value);
    }
}

fn delete_instance(fold: &mut Fold, value: &HistoryDeletion) {
    fold.tombstone(Some((Column::ProcessInstanceKey, value.resource_key)));
    fold.rows.forget_instance(value.resource_key);
    delete_messages(fold, value);
}

fn delete_messages(fold: &mut Fold, value: &HistoryDeletion) {
    for message in value.messages() {
        fold.rows.erase(Entity::Message, *message);
    }
}
