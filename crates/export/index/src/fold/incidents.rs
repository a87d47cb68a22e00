//! Incidents, and what they keep from going on.
//!
//! **Invariant**: an element instance or process instance counts the open incidents in everything
//! that it contains or has called.

use skep_protocol::{IncidentIntent as Intent, Need, values};
use skep_query::{
    ElementInstanceColumn as Element, Entity, IncidentColumn as Column,
    ProcessInstanceColumn as Process, cause, enums,
};

use super::choices::{choice, incident_type};
use super::definitions::{Definition, Definitions};
use super::versions::hash_code;
use super::{Fold, Result, batches, jobs};
use crate::memory::NULL;
use crate::{Row, Rows};

const ACTIVE: i64 = choice(enums::INCIDENT_STATE, "ACTIVE");
const RESOLVED: i64 = choice(enums::INCIDENT_STATE, "RESOLVED");

/// How much of an event is needed.
pub(super) const fn needs(intent: Intent) -> Need {
    match intent {
        Intent::Created | Intent::Migrated => Need::All,
        Intent::Resolved => Need::Header,
        Intent::Resolve => Need::Nothing,
    }
}

/// Folds an event of an incident.
pub(super) fn event(fold: &mut Fold, intent: Intent, value: &values::Incident) -> Result<()> {
    match intent {
        Intent::Created => created(fold, value),
        Intent::Resolved => resolved(fold),
        Intent::Migrated => migrated(fold, value),
        Intent::Resolve => Ok(()),
    }
}

fn created(fold: &mut Fold, value: &values::Incident) -> Result<()> {
    let root = fold.instance(value.process_instance_key)?.root;
    let definition = fold.definition(value.process_definition_key)?;
    let (key, time) = (fold.key(), fold.time());
    let mut row = fold.rows.insert(Entity::Incident, key);
    row.set(Column::DefinitionKey, value.process_definition_key)
        .set(Column::ProcessInstanceKey, value.process_instance_key)
        .set(Column::RootProcessInstanceKey, root)
        .set(Column::ErrorType, incident_type(value.error_type()))
        .set(
            Column::ErrorHashCode,
            i64::from(hash_code(&value.error_message)),
        )
        .set(Column::ElementInstanceKey, value.element_instance_key)
        .set(Column::CreationTime, time)
        .set(Column::State, ACTIVE)
        .set_text(Column::DefinitionId, &value.bpmn_process_id)
        .set_text(Column::ErrorMessage, &value.error_message)
        .set_text(Column::ElementId, &value.element_id)
        .set_text(Column::TenantId, fold.exported.record.tenant.id());
    set_cause(&mut row, &value.error_message);
    set_labels(&mut row, &definition, &value.element_id);
    if value.job_key > 0 {
        row.set(Column::JobKey, value.job_key);
    }
    let element = value.element_instance_key;
    if let Some(mut row) = fold.rows.get(Entity::ElementInstance, element)? {
        row.set(Element::IncidentKey, key);
    }
    batches::incident_raised(fold, element)?;
    count(fold, element, value.process_instance_key, 1)?;
    match value.job_key > 0 {
        true => jobs::waits_for_operator(fold, value.job_key),
        false => Ok(()),
    }
}

fn set_cause(row: &mut Row<'_>, message: &str) {
    let error_type = row.number(Column::ErrorType);
    let name = error_type.and_then(|index| enums::INCIDENT_ERROR_TYPE.get(index as usize));
    let number = cause::number(name.copied().unwrap_or_default(), message);
    row.set_text(Column::Cause, &number);
}

/// Sets the names under which statistics show an incident's process and element.
fn set_labels(row: &mut Row<'_>, definition: &Definition, element_id: &str) {
    let process = definition.model.name.as_ref().unwrap_or(&definition.id);
    row.set_text(Column::ProcessLabel, process)
        .set_text(Column::ElementLabel, definition.name_of(element_id));
}

/// Keys of the incidents that an earlier release wrote: their cause is missing, or follows other
/// rules.
pub fn without_cause(rows: &Rows) -> Result<Vec<i64>> {
    rows.keys_with(Entity::Incident, Column::ElementLabel, NULL)
}

/// Upgrades these incidents and their jobs.
pub fn add_causes(rows: &mut Rows, incidents: &[i64]) -> Result<()> {
    let mut definitions = Definitions::default();
    for key in incidents {
        let row = rows.get(Entity::Incident, *key)?;
        let definition = row.and_then(|row| row.number(Column::DefinitionKey));
        let definition = definitions.get(rows, definition.unwrap_or_default())?;
        let Some(mut row) = rows.get(Entity::Incident, *key)? else {
            continue;
        };
        let [message, element_id] = [Column::ErrorMessage, Column::ElementId]
            .map(|column| row.text(column).unwrap_or_default());
        set_cause(&mut row, &message);
        set_labels(&mut row, &definition, &element_id);
        if let (Some(ACTIVE), Some(job)) = (row.number(Column::State), row.number(Column::JobKey)) {
            jobs::restore_failed(rows, job)?;
        }
    }
    Ok(())
}

fn resolved(fold: &mut Fold) -> Result<()> {
    let key = fold.key();
    let Some(mut row) = fold.rows.get(Entity::Incident, key)? else {
        return Ok(());
    };
    row.set(Column::State, RESOLVED);
    let element = row.number(Column::ElementInstanceKey);
    let instance = row.number(Column::ProcessInstanceKey);
    let (Some(element), Some(instance)) = (element, instance) else {
        return Ok(());
    };
    count(fold, element, instance, -1)?;
    forget_on_element(fold, element)
}

/// Takes the incident away from its element instance. That can have another one: of its job, or
/// its own.
fn forget_on_element(fold: &mut Fold, element: i64) -> Result<()> {
    let key = fold.key();
    let Some(mut row) = fold.rows.get(Entity::ElementInstance, element)? else {
        return Ok(());
    };
    if row.number(Element::IncidentKey) != Some(key) {
        return Ok(());
    }
    row.clear(Element::IncidentKey);
    if row.number(Element::HasIncident) != Some(1) {
        return Ok(());
    }
    let column = Column::ElementInstanceKey;
    for other in fold.rows.keys_with(Entity::Incident, column, element)? {
        let other_row = fold.rows.get(Entity::Incident, other)?;
        let is_open = other_row.is_some_and(|row| row.number(Column::State) == Some(ACTIVE));
        if is_open && let Some(mut row) = fold.rows.get(Entity::ElementInstance, element)? {
            row.set(Element::IncidentKey, other);
        }
    }
    Ok(())
}

/// Adds to the open incidents of an element instance, of everything around it, and of its callers.
fn count(fold: &mut Fold, element: i64, instance: i64, added: i64) -> Result<()> {
    let (mut scope, mut instance) = (element, instance);
    loop {
        while scope != instance {
            let Some(mut row) = fold.rows.get(Entity::ElementInstance, scope)? else {
                return Ok(());
            };
            let open = row.number(Element::OpenIncidents).unwrap_or(0) + added;
            set_number(&mut row, Element::OpenIncidents, open);
            row.set(Element::HasIncident, i64::from(open > 0));
            scope = row.number(Element::ScopeKey).unwrap_or(instance);
        }
        let Some(mut row) = fold.rows.get(Entity::ProcessInstance, instance)? else {
            return Ok(());
        };
        let open = row.number(Process::OpenIncidents).unwrap_or(0) + added;
        set_number(&mut row, Process::OpenIncidents, open);
        row.set(Process::HasIncident, i64::from(open > 0));
        let caller = row.number(Process::ParentElementInstanceKey);
        let parent = row.number(Process::ParentProcessInstanceKey);
        match (caller, parent) {
            (Some(caller), Some(parent)) => (scope, instance) = (caller, parent),
            _ => return Ok(()),
        }
    }
}

fn set_number(row: &mut Row<'_>, column: impl Into<skep_query::Column>, open: i64) {
    match open {
        0 => row.clear(column),
        open => row.set(column, open),
    };
}

fn migrated(fold: &mut Fold, value: &values::Incident) -> Result<()> {
    let key = fold.key();
    let definition = fold.definition(value.process_definition_key)?;
    if let Some(mut row) = fold.rows.get(Entity::Incident, key)? {
        set_labels(&mut row, &definition, &value.element_id);
        row.set(Column::DefinitionKey, value.process_definition_key)
            .set_text(Column::DefinitionId, &value.bpmn_process_id)
            .set_text(Column::ElementId, &value.element_id);
    }
    Ok(())
}
