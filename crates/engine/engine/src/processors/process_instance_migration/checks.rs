//! Checks whether a process instance can be migrated to another definition.

use std::collections::BTreeMap;

use skep_bpmn::model::{Element, ElementKind, EventType, Process, UserTaskImplementation};
use skep_protocol::values::BpmnElementType;
use skep_protocol::{Rejection, values};

use super::{Checked, Migration, catch_events, joins, starts};
use crate::behaviours::deliveries::{self, completions};
use crate::definitions::Definition;
use crate::instances::{ElementInstance, element_type, event_type};
use crate::processing::{Processing, Result};
use crate::tables::agents::Agents;
use crate::tables::{event_triggers, inboxes, message_start_events};

/// The problem of an element instance: the text after [`lead`] and "but".
pub(super) type Possible = std::result::Result<(), String>;

fn lead(root: &ElementInstance) -> String {
    format!("Expected to migrate process instance '{}'", root.key)
}

/// A process with message start events has at most one instance per correlation key, including
/// migrated ones. This can't be checked for a correlation key of another partition.
pub(super) fn correlation_key(
    p: &Processing,
    root: &ElementInstance,
    target: &Definition,
) -> Result<Option<Rejection>> {
    let mut starts = target.scope().start_events.iter();
    let is_message = |start: &Element| start.event_type() == Some(EventType::Message);
    if root.process.id == target.id || !starts.any(|&start| is_message(target.element(start))) {
        return Ok(None);
    }
    let Some(started) = message_start_events::started_for(p.txn, root.key)? else {
        return Ok(None);
    };
    let key = &started.correlation_key;
    if started.other_partition().is_some()
        || !message_start_events::is_started(p.txn, &p.tenant, &target.id, key)?
    {
        return Ok(None);
    }
    Ok(Some(Rejection::invalid_state(format!(
        "{} but target process definition '{}' has an active instance triggered by a message start event with correlation key \
         '{key}'. Only one instance per correlation key is allowed for message start events.",
        lead(root),
        target.key
    ))))
}

/// Restored messages belong to a process, like the correlations that they repeat.
pub(super) fn restored_messages(
    p: &mut Processing,
    root: &ElementInstance,
    target: &Definition,
) -> Result<Option<Rejection>> {
    let id = &*root.process.id;
    let Some(owner) = deliveries::inbox_of(p, root.key)?.filter(|_| id != &*target.id) else {
        return Ok(None);
    };
    let mut left = inboxes::all(p.txn, owner)?.into_iter();
    Ok(left.find(|(_, it)| it.bpmn_process_id == id).map(|(_, message)| {
        Rejection::invalid_state(format!(
            "{} but the message '{}' is still to be delivered again to process '{id}'. Try again when it has arrived, or choose a version of that process.",
            lead(root),
            message.message_name
        ))
    }))
}

/// The mapping, if its elements exist and each source element occurs once.
pub(super) fn mapping(
    root: &ElementInstance,
    target: &Definition,
    value: &values::ProcessInstanceMigration,
) -> Checked<BTreeMap<String, String>> {
    let lead = lead(root);
    let mut mapping = BTreeMap::new();
    let mut twice = Vec::new();
    for instruction in &value.mapping_instructions {
        let (source, goal) = (
            &instruction.source_element_id,
            &instruction.target_element_id,
        );
        if mapping.insert(source.clone(), goal.clone()).is_some() && !twice.contains(source) {
            twice.push(source.clone());
        }
    }
    if !twice.is_empty() {
        return Err(Rejection::invalid_argument(format!(
            "{lead} but the mapping instructions contain duplicate source element ids '[{}]'.",
            twice.join(", ")
        )));
    }
    exist(&lead, "source", &root.process, mapping.keys())?;
    exist(&lead, "target", target, mapping.values())?;
    Ok(mapping)
}

fn exist<'a>(
    lead: &str,
    which: &str,
    process: &Process,
    mut ids: impl Iterator<Item = &'a String>,
) -> Checked<()> {
    let is_unknown =
        |id: &&String| process.element_by_id(id).is_none() && process.flow_by_id(id).is_none();
    match ids.find(is_unknown) {
        None => Ok(()),
        Some(id) => Err(Rejection::invalid_argument(format!(
            "{lead} but mapping instructions contain a non-existing {which} element id '{id}'. \
             Elements provided in mapping instructions must exist in the {which} process definition."
        ))),
    }
}

/// Checks whether an element instance can be migrated to its target element.
pub(super) fn instance(
    p: &mut Processing,
    root: &ElementInstance,
    instance: &ElementInstance,
    migration: &Migration,
) -> Result<Checked<()>> {
    let mut possible = element(instance, migration);
    if instance.has_agents {
        for agent in Agents(root.key).all(p.txn)? {
            possible =
                possible.and_then(|()| same_agent(&root.process, &agent.element_id, migration));
        }
    }
    if possible.is_ok() {
        possible = idle(p, instance, migration)?;
        // A plan that does not fit the waiting tokens never will, so a retry is useless.
        if let Err(reason) = &possible
            && reason != joins::CONCURRENT
        {
            return Ok(Err(Rejection::invalid_argument(format!(
                "{} but {reason}",
                lead(root)
            ))));
        }
    }
    if possible.is_ok()
        && let Some(after) = migration.become_of(instance)
    {
        possible = catch_events::subscribable(p, migration, instance, &after)?;
    }
    Ok(possible.map_err(|reason| Rejection::invalid_state(format!("{} but {reason}", lead(root)))))
}

fn element(instance: &ElementInstance, migration: &Migration) -> Possible {
    if !migration.starting.contains(&instance.flow_scope_key) {
        supported(instance)?;
    }
    let (element, id) = (instance.element(), &instance.element().id);
    let Some(after) = migration.become_of(instance) else {
        return Err(format!(
            "no mapping instruction defined for active element with id '{id}'. Elements cannot be migrated without a mapping."
        ));
    };
    let target = after.element();
    // The multi-instance body and its repetitions have the same element id.
    let is = match target.multi_instance.is_some() && !instance.is_repetition() {
        true => BpmnElementType::MultiInstanceBody,
        false => element_type(target),
    };
    let was = instance.element_type();
    if was != is {
        return Err(format!(
            "active element with id '{id}' and type '{}' is mapped to an element with id '{}' and different type '{}'. \
             Elements must be mapped to elements of the same type.",
            was.name(),
            target.id,
            is.name()
        ));
    }
    same_implementation(element, target)?;
    same_flow_scope(instance, target, migration)?;
    catch_events::attached(migration, instance, &after)?;
    same_loop(instance, target)
}

/// Allows only elements whose whole state is migrated.
fn supported(instance: &ElementInstance) -> Possible {
    let (element, id) = (instance.element(), &instance.element().id);
    match &element.kind {
        _ if instance.is_body() => Ok(()),
        ElementKind::IntermediateCatchEvent(catch) => match element.event_type() {
            Some(
                EventType::Message | EventType::Timer | EventType::Signal | EventType::Conditional,
            ) if catch.behind_event_based_gateway => Err(format!(
                "active element with id '{id}' is an intermediate catch event attached to an event-based gateway. \
                     Migrating active events attached to an event-based gateway is not possible yet."
            )),
            Some(
                EventType::Message | EventType::Timer | EventType::Signal | EventType::Conditional,
            ) => Ok(()),
            _ => Err(format!(
                "active element with id '{id}' is intermediate catch event of type '{}'. \
                 Migrating active intermediate catch event of this type is not possible yet.",
                event_type(element).name()
            )),
        },
        ElementKind::Process(_)
        | ElementKind::SubProcess(_)
        | ElementKind::EventSubProcess(_)
        | ElementKind::AdHocSubProcess(_)
        | ElementKind::AdHocInnerInstance(_)
        | ElementKind::ServiceTask(_)
        | ElementKind::SendTask(_)
        | ElementKind::UserTask(_)
        | ElementKind::ScriptTask(_)
        | ElementKind::BusinessRuleTask(_)
        | ElementKind::ReceiveTask(_)
        | ElementKind::CallActivity(_)
        | ElementKind::ExclusiveGateway(_)
        | ElementKind::ParallelGateway
        | ElementKind::InclusiveGateway(_)
        | ElementKind::EventBasedGateway(_) => Ok(()),
        _ => Err(format!(
            "active element with id '{id}' has an unsupported type. The migration of a {} is not supported.",
            element_type(element).name()
        )),
    }
}

fn same_implementation(element: &Element, target: &Element) -> Possible {
    if let (ElementKind::AdHocSubProcess(before), ElementKind::AdHocSubProcess(after)) =
        (&element.kind, &target.kind)
        && before.job.is_some() != after.job.is_some()
    {
        let name = |has_worker| if has_worker { "job worker" } else { "BPMN" };
        return Err(format!(
            "active ad-hoc sub-process with id '{}' and implementation '{}' is mapped to an ad-hoc sub-process with id '{}' and \
             different implementation '{}'. Elements must be mapped to elements of the same implementation.",
            element.id,
            name(before.job.is_some()),
            target.id,
            name(after.job.is_some())
        ));
    }
    let (ElementKind::UserTask(before), ElementKind::UserTask(after)) =
        (&element.kind, &target.kind)
    else {
        return Ok(());
    };
    // A job can become a task that the engine manages, but not the other way round.
    if before.implementation == after.implementation
        || before.implementation == UserTaskImplementation::JobWorker
    {
        return Ok(());
    }
    Err(format!(
        "active user task with id '{}' and implementation '{}' is mapped to an user task with id '{}' and different implementation \
         '{}'. Elements must be mapped to elements of the same implementation.",
        element.id,
        before.implementation.name(),
        target.id,
        after.implementation.name()
    ))
}

fn same_flow_scope(
    instance: &ElementInstance,
    target: &Element,
    migration: &Migration,
) -> Possible {
    let Some(scope) = instance.element().flow_scope else {
        return Ok(());
    };
    let expected = migration.target_of(instance.process.element(scope));
    let expected = expected.map(|scope| &*scope.id);
    let found = target
        .flow_scope
        .map(|scope| &*migration.target.element(scope).id);
    if expected == found {
        return Ok(());
    }
    Err(format!(
        "the flow scope of active element with id '{}' is changed. The flow scope of the active element is expected to be '{}' \
         but was '{}'. The flow scope of an element cannot be changed during migration yet.",
        instance.element().id,
        expected.unwrap_or_default(),
        found.unwrap_or_default()
    ))
}

/// An agent instance must not lose its definition.
fn same_agent(source: &Process, id: &str, migration: &Migration) -> Possible {
    let type_in = |process: &Process, id| process.element_by_id(id)?.job()?.agent_type.clone();
    let target = type_in(&migration.target, migration.mapped(id).unwrap_or(id));
    match type_in(source, id) {
        Some(was) if target.as_ref() != Some(&was) => Err(format!(
            "the element with id '{id}' has an agent of type '{was}', and its target has none. Map it to an element with the same 'agentDefinition'."
        )),
        _ => Ok(()),
    }
}

fn same_loop(instance: &ElementInstance, target: &Element) -> Possible {
    let is_sequential = |element: &Element| {
        let model = element.multi_instance.as_ref();
        model.is_some_and(|model| model.sequential)
    };
    let element = instance.element();
    if !instance.is_body() || is_sequential(element) == is_sequential(target) {
        return Ok(());
    }
    Err(format!(
        "active element with id '{}' has a different loop characteristics than the target element with id '{}'. \
         Both elements must have either sequential or parallel loop characteristics.",
        element.id, target.id
    ))
}

/// Checks that nothing in the element instance is in progress.
fn idle(p: &Processing, instance: &ElementInstance, migration: &Migration) -> Result<Possible> {
    if starts::is_pending(instance) {
        return starts::check(p, migration, instance);
    }
    let is_triggered =
        instance.has_triggers && !event_triggers::of_scope(p.txn, instance.key)?.is_empty();
    if !is_triggered {
        return match instance.tokens {
            0 => Ok(Ok(())),
            _ => joins::check(p, migration, instance),
        };
    }
    if completions::is_postponed(p, instance)? {
        return Ok(Err(format!(
            "element with id '{}' waits for messages that a rewind delivers again. Complete the jobs and user tasks of the instance that had preceded them, and try again.",
            instance.element().id
        )));
    }
    Ok(Err(joins::CONCURRENT.to_owned()))
}
