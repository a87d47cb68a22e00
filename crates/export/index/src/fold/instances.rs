//! Process instances, their elements, and the sequence flows that they take.
//!
//! A process instance has a row of its own, and none among the element instances.

use skep_protocol::values::{self, BpmnElementType};
use skep_protocol::{Need, ProcessInstanceIntent as Intent};
use skep_query::{
    ElementInstanceColumn as Element, Entity, ProcessInstanceColumn as Process,
    SequenceFlowColumn as Flow, VariableColumn, enums,
};

use super::choices::{choice, element_type};
use super::{Fold, Instance, Result, json, set_or_clear};

const PROCESS_ACTIVE: i64 = choice(enums::PROCESS_INSTANCE_STATE, "ACTIVE");
const PROCESS_SUSPENDED: i64 = choice(enums::PROCESS_INSTANCE_STATE, "SUSPENDED");
const PROCESS_COMPLETED: i64 = choice(enums::PROCESS_INSTANCE_STATE, "COMPLETED");
const PROCESS_TERMINATED: i64 = choice(enums::PROCESS_INSTANCE_STATE, "TERMINATED");
const ACTIVE: i64 = choice(enums::ELEMENT_INSTANCE_STATE, "ACTIVE");
const COMPLETED: i64 = choice(enums::ELEMENT_INSTANCE_STATE, "COMPLETED");
const TERMINATED: i64 = choice(enums::ELEMENT_INSTANCE_STATE, "TERMINATED");

/// How much of an event is needed.
pub(super) const fn needs(intent: Intent) -> Need {
    match intent {
        Intent::ElementActivating | Intent::SequenceFlowTaken | Intent::ElementMigrated => {
            Need::All
        }
        Intent::ElementCompleted
        | Intent::ElementTerminated
        | Intent::Suspended
        | Intent::Resumed => Need::Header,
        _ => Need::Nothing,
    }
}

/// Folds an event of a process instance or an element.
pub(super) fn event(
    fold: &mut Fold,
    intent: Intent,
    value: &values::ProcessInstance,
) -> Result<()> {
    match intent {
        Intent::ElementActivating if value.element_type() == BpmnElementType::Process => {
            process_begun(fold, value)
        }
        Intent::ElementActivating => element_begun(fold, value),
        Intent::SequenceFlowTaken => flow_taken(fold, value),
        Intent::ElementCompleted => ended(fold, COMPLETED, PROCESS_COMPLETED),
        Intent::ElementTerminated => ended(fold, TERMINATED, PROCESS_TERMINATED),
        Intent::ElementMigrated => migrated(fold, value),
        Intent::Suspended => suspended(fold, true),
        Intent::Resumed => suspended(fold, false),
        _ => Ok(()),
    }
}

/// A process instance is suspended, or goes on.
fn suspended(fold: &mut Fold, is_suspended: bool) -> Result<()> {
    let (key, time) = (fold.key(), fold.time());
    let Some(mut row) = fold.rows.get(Entity::ProcessInstance, key)? else {
        return Ok(());
    };
    match is_suspended {
        true => row
            .set(Process::State, PROCESS_SUSPENDED)
            .set(Process::SuspendedDate, time),
        false => row
            .set(Process::State, PROCESS_ACTIVE)
            .clear(Process::SuspendedDate),
    };
    Ok(())
}

fn process_begun(fold: &mut Fold, value: &values::ProcessInstance) -> Result<()> {
    let (key, time) = (fold.key(), fold.time());
    let (parent, caller) = (
        value.parent_process_instance_key,
        value.parent_element_instance_key,
    );
    let root = match parent > 0 {
        true => fold.instance(parent)?.root,
        false => key,
    };
    let text = &mut fold.known.text;
    let mut row = fold.rows.insert(Entity::ProcessInstance, key);
    set_or_clear(&mut row, Process::Tags, json::list(text, &value.tags));
    set_or_clear(&mut row, Process::BusinessId, &value.business_id);
    row.set(Process::RootProcessInstanceKey, root)
        .set(Process::StartDate, time)
        .set(Process::State, PROCESS_ACTIVE)
        .set(Process::HasIncident, 0)
        .set_text(Process::TenantId, fold.exported.record.tenant.id());
    if parent > 0 {
        row.set(Process::ParentProcessInstanceKey, parent)
            .set(Process::ParentElementInstanceKey, caller);
    }
    set_definition(fold, value)?;
    fold.known.instance = Some(Instance {
        key,
        root,
        definition: Some(value.process_definition_key),
    });
    match parent > 0 {
        true => adopt_variables(fold, root),
        false => Ok(()),
    }
}

/// Folds the business id that a running process instance has got.
pub(super) fn named(fold: &mut Fold, value: &values::ProcessInstanceBusinessId) -> Result<()> {
    let key = value.process_instance_key;
    if let Some(mut row) = fold.rows.get(Entity::ProcessInstance, key)? {
        set_or_clear(&mut row, Process::BusinessId, &value.business_id);
    }
    Ok(())
}

/// Sets what a process instance has from its definition.
fn set_definition(fold: &mut Fold, value: &values::ProcessInstance) -> Result<()> {
    let definition = fold.definition(value.process_definition_key)?;
    let Some(mut row) = fold
        .rows
        .get(Entity::ProcessInstance, fold.exported.record.key.0)?
    else {
        return Ok(());
    };
    row.set(Process::DefinitionKey, value.process_definition_key)
        .set(Process::DefinitionVersion, i64::from(value.version))
        .set_text(Process::DefinitionId, &value.bpmn_process_id);
    match &definition.model.name {
        Some(name) => row.set_text(Process::DefinitionName, name),
        None => row.clear(Process::DefinitionName),
    };
    match definition.version_tag.as_str() {
        "" => row.clear(Process::DefinitionVersionTag),
        tag => row.set_text(Process::DefinitionVersionTag, tag),
    };
    Ok(())
}

/// The engine creates the variables of a called instance right before it: their keys follow on the
/// instance's. Only now is it known to which root they belong.
fn adopt_variables(fold: &mut Fold, root: i64) -> Result<()> {
    let instance = fold.key();
    for key in instance + 1.. {
        match fold.rows.get(Entity::Variable, key)? {
            Some(mut row) if row.number(VariableColumn::ScopeKey) == Some(instance) => {
                row.set(VariableColumn::RootProcessInstanceKey, root);
            }
            _ => break,
        }
    }
    Ok(())
}

/// The root of the process instance that an element belongs to.
fn root_of(fold: &mut Fold, value: &values::ProcessInstance) -> Result<i64> {
    match value.parent_process_instance_key > 0 {
        true => Ok(fold.instance(value.process_instance_key)?.root),
        false => Ok(value.process_instance_key),
    }
}

fn element_begun(fold: &mut Fold, value: &values::ProcessInstance) -> Result<()> {
    let root = root_of(fold, value)?;
    let definition = fold.definition(value.process_definition_key)?;
    let (key, time) = (fold.key(), fold.time());
    fold.rows
        .insert(Entity::ElementInstance, key)
        .set(Element::ProcessInstanceKey, value.process_instance_key)
        .set(Element::RootProcessInstanceKey, root)
        .set(Element::DefinitionKey, value.process_definition_key)
        .set(Element::Type, element_type(value.element_type()))
        .set(Element::State, ACTIVE)
        .set(Element::StartDate, time)
        .set(Element::HasIncident, 0)
        .set(Element::ScopeKey, value.flow_scope_key)
        .set_text(Element::DefinitionId, &value.bpmn_process_id)
        .set_text(Element::ElementId, &value.element_id)
        .set_text(Element::ElementName, definition.name_of(&value.element_id))
        .set_text(Element::TenantId, fold.exported.record.tenant.id());
    Ok(())
}

fn flow_taken(fold: &mut Fold, value: &values::ProcessInstance) -> Result<()> {
    let root = root_of(fold, value)?;
    let key = fold.key();
    fold.rows
        .insert(Entity::SequenceFlow, key)
        .set(Flow::ProcessInstanceKey, value.process_instance_key)
        .set(Flow::RootProcessInstanceKey, root)
        .set(Flow::DefinitionKey, value.process_definition_key)
        .set_text(Flow::SequenceFlowId, &value.element_id)
        .set_text(Flow::ElementId, &value.element_id)
        .set_text(Flow::DefinitionId, &value.bpmn_process_id)
        .set_text(Flow::TenantId, fold.exported.record.tenant.id());
    Ok(())
}

/// The end of an element or, if there is none with this key, of a process instance.
fn ended(fold: &mut Fold, of_element: i64, of_process: i64) -> Result<()> {
    let (key, time) = (fold.key(), fold.time());
    if let Some(mut row) = fold.rows.get(Entity::ElementInstance, key)? {
        row.set(Element::State, of_element)
            .set(Element::EndDate, time);
    } else if let Some(mut row) = fold.rows.get(Entity::ProcessInstance, key)? {
        row.set(Process::State, of_process)
            .set(Process::EndDate, time)
            .clear(Process::SuspendedDate);
    }
    Ok(())
}

fn migrated(fold: &mut Fold, value: &values::ProcessInstance) -> Result<()> {
    if value.element_type() == BpmnElementType::Process {
        fold.known.instance = None;
        return set_definition(fold, value);
    }
    let definition = fold.definition(value.process_definition_key)?;
    let key = fold.key();
    if let Some(mut row) = fold.rows.get(Entity::ElementInstance, key)? {
        let former = row.text(Element::ElementId);
        if let Some(former) = former.filter(|former| *former != *value.element_id)
            && row.text(Element::FirstElementId).is_none()
        {
            row.set_text(Element::FirstElementId, &former);
        }
        row.set(Element::DefinitionKey, value.process_definition_key)
            .set(Element::Type, element_type(value.element_type()))
            .set_text(Element::DefinitionId, &value.bpmn_process_id)
            .set_text(Element::ElementId, &value.element_id)
            .set_text(Element::ElementName, definition.name_of(&value.element_id));
    }
    Ok(())
}
