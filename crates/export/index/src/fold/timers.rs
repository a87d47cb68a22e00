//! Pending timers, including those of start events.

use skep_protocol::{TimerIntent, values};
use skep_query::{Entity, TimerColumn as Column};

use super::{Fold, Result, get_or_insert};

/// Folds an event of a timer.
pub(super) fn event(fold: &mut Fold, intent: TimerIntent, value: &values::Timer) -> Result<()> {
    let key = fold.key();
    match intent {
        TimerIntent::Created | TimerIntent::Migrated => {}
        TimerIntent::Triggered | TimerIntent::Canceled => {
            return fold.rows.delete(Entity::Timer, key);
        }
        _ => return Ok(()),
    }
    let definition = fold.definition(value.process_definition_key)?;
    let instance = match value.process_instance_key {
        key @ 1.. => Some(fold.instance(key)?),
        _ => None,
    };
    let mut row = get_or_insert(fold.rows, Entity::Timer, key)?;
    row.set(Column::DueDate, value.due_date)
        .set(Column::Repetitions, i64::from(value.repetitions))
        .set(Column::DefinitionKey, value.process_definition_key)
        .set(Column::DefinitionVersion, definition.version)
        .set_text(Column::DefinitionId, &definition.id)
        .set_text(Column::ElementId, &value.target_element_id)
        .set_text(
            Column::ElementName,
            definition.name_of(&value.target_element_id),
        )
        .set_text(Column::TenantId, fold.exported.record.tenant.id());
    if let Some(instance) = instance {
        row.set(Column::ElementInstanceKey, value.element_instance_key)
            .set(Column::ProcessInstanceKey, instance.key)
            .set(Column::RootProcessInstanceKey, instance.root);
    }
    Ok(())
}
