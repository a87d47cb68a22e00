//! Variables with their last values, and the values that they had before.

use skep_protocol::{VariableIntent as Intent, values};
use skep_query::{Entity, VariableColumn as Column, VariableValueColumn as Former};

use super::{Fold, Result};
use skep_exporter::hidden::HIDDEN;

/// Folds an event of a variable.
pub(super) fn event(fold: &mut Fold, intent: Intent, value: &values::Variable) -> Result<()> {
    match intent {
        Intent::Created => created(fold, value),
        Intent::Updated => updated(fold, value),
        Intent::Migrated => migrated(fold, value),
    }
}

fn created(fold: &mut Fold, value: &values::Variable) -> Result<()> {
    let root = fold.instance(value.process_instance_key)?.root;
    let (key, time) = (fold.key(), fold.time());
    let shown = fold.known.hidden.shown(&value.name, &value.value);
    let is_hidden = i64::from(fold.known.hidden.hides(&value.name));
    fold.rows
        .insert(Entity::Variable, key)
        .set(Column::ScopeKey, value.scope_key)
        .set(Column::ProcessInstanceKey, value.process_instance_key)
        .set(Column::RootProcessInstanceKey, root)
        .set(Column::SetAt, time)
        .set_text(Column::Name, &value.name)
        .set(Column::IsHidden, is_hidden)
        .set_text(Column::Value, &shown)
        .set_text(Column::DefinitionId, &value.bpmn_process_id)
        .set_text(Column::TenantId, fold.exported.record.tenant.id());
    Ok(())
}

fn updated(fold: &mut Fold, value: &values::Variable) -> Result<()> {
    let (key, time) = (fold.key(), fold.time());
    let shown = fold.known.hidden.shown(&value.name, &value.value);
    let is_hidden = i64::from(fold.known.hidden.hides(&value.name));
    let Some(mut row) = fold.rows.get(Entity::Variable, key)? else {
        return created(fold, value);
    };
    let before = row.text(Column::Value).unwrap_or_default();
    // Rows of earlier versions have no flag.
    let was_hidden = row
        .number(Column::IsHidden)
        .unwrap_or_else(|| i64::from(before == HIDDEN));
    let set_at = row.number(Column::SetAt).unwrap_or(time);
    row.set(Column::SetAt, time)
        .set(Column::IsHidden, is_hidden)
        .set_text(Column::Value, &shown);
    let Some(former) = fold.row_key() else {
        return Ok(());
    };
    fold.rows
        .insert(Entity::VariableValue, former)
        .set(Former::VariableKey, key)
        .set(Former::ScopeKey, value.scope_key)
        .set(Former::ProcessInstanceKey, value.process_instance_key)
        .set(Former::SetAt, set_at)
        .set(Former::ReplacedAt, time)
        .set(Former::IsHidden, was_hidden)
        .set_text(Former::Name, &value.name)
        .set_text(Former::Value, &before);
    Ok(())
}

/// The event has no value.
fn migrated(fold: &mut Fold, value: &values::Variable) -> Result<()> {
    let key = fold.key();
    if let Some(mut row) = fold.rows.get(Entity::Variable, key)? {
        row.set_text(Column::DefinitionId, &value.bpmn_process_id);
    }
    Ok(())
}
