//! Rewinds: the marks on the abandoned path, and the link between an instance and its successor.

use skep_protocol::values::{PathKeys, ProcessInstanceRewind};
use skep_query::{
    Column, ElementInstanceColumn, Entity, JobColumn, ProcessInstanceColumn as Process,
    SequenceFlowColumn, TombstoneColumn, UserTaskColumn, enums,
};

use super::choices::choice;
use super::{Fold, Result, get_or_insert};

const ABANDONED: i64 = choice(enums::REWIND_STATE, "ABANDONED");
const REPLACED: i64 = choice(enums::REWIND_STATE, "REPLACED");

pub(super) fn event(fold: &mut Fold, value: &ProcessInstanceRewind) -> Result<()> {
    let (key, time) = (value.process_instance_key, fold.time());
    if value.batch_operation_key > 0
        && let Some(mut row) = fold.rows.get(Entity::ProcessInstance, key)?
    {
        row.set(Process::RewindDate, time);
    }
    if value.former_key > 0 {
        link(fold, value.former_key, key)?;
    }
    for called in &value.called {
        link(fold, called.former_key, called.process_instance_key)?;
    }
    mark(fold, &value.reinstated, None)?;
    mark(fold, &value.abandoned, Some(ABANDONED))?;
    mark(fold, &value.replaced, Some(REPLACED))?;
    for &variable in &value.deleted_variables {
        fold.rows.delete(Entity::Variable, variable)?;
        get_or_insert(fold.rows, Entity::Tombstone, variable)?
            .set(TombstoneColumn::Timestamp, time)
            .set(TombstoneColumn::VariableKey, variable);
    }
    Ok(())
}

fn link(fold: &mut Fold, former: i64, successor: i64) -> Result<()> {
    for (key, column, other) in [
        (former, Process::SuccessorKey, successor),
        (successor, Process::FormerKey, former),
    ] {
        if let Some(mut row) = fold.rows.get(Entity::ProcessInstance, key)? {
            row.set(column, other);
        }
    }
    Ok(())
}

fn mark(fold: &mut Fold, path: &PathKeys, state: Option<i64>) -> Result<()> {
    let places: [(Entity, Column, &[i64]); 4] = [
        (
            Entity::ElementInstance,
            ElementInstanceColumn::RewindState.into(),
            &path.elements,
        ),
        (Entity::Job, JobColumn::RewindState.into(), &path.jobs),
        (
            Entity::UserTask,
            UserTaskColumn::RewindState.into(),
            &path.user_tasks,
        ),
        (
            Entity::SequenceFlow,
            SequenceFlowColumn::RewindState.into(),
            &path.flows,
        ),
    ];
    for (entity, column, keys) in places {
        for &key in keys {
            if let Some(mut row) = fold.rows.get(entity, key)? {
                match state {
                    Some(state) => row.set(column, state),
                    None => row.clear(column),
                };
            }
        }
    }
    Ok(())
}
