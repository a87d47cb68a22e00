//! User tasks that the engine manages.

use skep_protocol::{UserTaskIntent as Intent, values};
use skep_query::{Entity, UserTaskColumn as Column, enums, instant};

use super::choices::choice;
use super::waits::{self, Kind, Wait};
use super::{Fold, Result, get_or_insert, json, set_or_clear};
use crate::Row;

const fn state(name: &str) -> i64 {
    choice(enums::USER_TASK_STATE, name)
}

/// The state after an event; `None` if it stays.
const fn state_after(intent: Intent) -> Option<i64> {
    Some(match intent {
        Intent::Creating => const { state("CREATING") },
        Intent::Created
        | Intent::Assigned
        | Intent::Updated
        | Intent::AssignmentDenied
        | Intent::UpdateDenied
        | Intent::CompletionDenied => const { state("CREATED") },
        Intent::Assigning | Intent::Claiming => const { state("ASSIGNING") },
        Intent::Updating => const { state("UPDATING") },
        Intent::Completing => const { state("COMPLETING") },
        Intent::Completed => const { state("COMPLETED") },
        Intent::Canceling => const { state("CANCELING") },
        Intent::Canceled => const { state("CANCELED") },
        _ => return None,
    })
}

/// Whether an event says what a task will have once its listeners agree.
const fn is_announcement(intent: Intent) -> bool {
    matches!(
        intent,
        Intent::Assigning
            | Intent::Claiming
            | Intent::Updating
            | Intent::Completing
            | Intent::Canceling
            | Intent::Corrected
    )
}

/// Folds an event of a user task. Each event has the whole task.
pub(super) fn event(fold: &mut Fold, intent: Intent, value: &values::UserTask) -> Result<()> {
    if is_announcement(intent)
        && let Some(mut row) = fold
            .rows
            .get(Entity::UserTask, fold.exported.record.key.0)?
    {
        if let Some(state) = state_after(intent) {
            row.set(Column::State, state);
        }
        return Ok(());
    }
    let root = fold.instance(value.process_instance_key)?.root;
    let definition = fold.definition(value.process_definition_key)?;
    let (key, time) = (fold.key(), fold.time());
    let text = &mut fold.known.text;
    let mut row = get_or_insert(fold.rows, Entity::UserTask, key)?;
    row.set(Column::ElementInstanceKey, value.element_instance_key)
        .set(Column::ProcessInstanceKey, value.process_instance_key)
        .set(Column::RootProcessInstanceKey, root)
        .set(Column::DefinitionKey, value.process_definition_key)
        .set(
            Column::DefinitionVersion,
            i64::from(value.process_definition_version),
        )
        .set(Column::Priority, i64::from(value.priority))
        .set_text(Column::DefinitionId, &value.bpmn_process_id)
        .set_text(Column::ElementId, &value.element_id)
        .set_text(Column::CustomHeaders, &value.custom_headers)
        .set_text(Column::TenantId, fold.exported.record.tenant.id())
        .set_text(
            Column::CandidateGroups,
            json::list(text, &value.candidate_groups),
        )
        .set_text(
            Column::CandidateUsers,
            json::list(text, &value.candidate_users),
        );
    if let Some(state) = state_after(intent) {
        row.set(Column::State, state);
    }
    if row.number(Column::CreationDate).is_none() {
        let created = Some(value.creation_timestamp).filter(|time| *time > 0);
        row.set(Column::CreationDate, created.unwrap_or(time));
    }
    let name = definition.model.elements.get(value.element_id.as_str());
    let process_name = definition.model.name.as_deref();
    set_or_clear(&mut row, Column::Name, name.map_or("", |name| name));
    set_or_clear(
        &mut row,
        Column::ProcessName,
        process_name.unwrap_or_default(),
    );
    set_or_clear(&mut row, Column::Assignee, &value.assignee);
    set_or_clear(&mut row, Column::Tags, json::list(text, &value.tags));
    set_or_clear(&mut row, Column::BusinessId, &value.business_id);
    let reference = &value.external_form_reference;
    set_or_clear(&mut row, Column::ExternalFormReference, reference);
    set_dates(&mut row, value);
    if value.form_key > 0 {
        row.set(Column::FormKey, value.form_key);
    }
    if matches!(intent, Intent::Completed | Intent::Canceled) {
        row.set(Column::CompletionDate, time);
        return waits::end(fold, key);
    }
    wait(fold, value)
}

fn set_dates(row: &mut Row<'_>, value: &values::UserTask) {
    let dates = [
        (Column::DueDate, &value.due_date),
        (Column::FollowUpDate, &value.follow_up_date),
    ];
    for (column, date) in dates {
        match instant(date) {
            Some(date) => row.set(column, date),
            None => row.clear(column),
        };
    }
}

fn wait(fold: &mut Fold, value: &values::UserTask) -> Result<()> {
    let key = fold.key();
    let wait = Wait {
        key,
        element_instance: value.element_instance_key,
        process_instance: value.process_instance_key,
        element_id: Some(&value.element_id),
        event_id: None,
    };
    let due = instant(&value.due_date).map(skep_query::shown_instant);
    waits::set(fold, wait, Kind::USER_TASK, |details| {
        details
            .key("taskKey", key)
            .text_or_null("dueDate", due.as_deref().unwrap_or_default());
    })
}
