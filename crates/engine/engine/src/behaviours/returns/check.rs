//! Whether an instance can come back.
//!
//! Its content comes from a client, so nothing in it may stop the partition: whatever the engine
//! could not read again is refused here.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use serde::de::IgnoredAny;
use skep_bpmn::model::Process;
use skep_protocol::access::{Permission, ResourceType};
use skep_protocol::values::{self, BpmnElementType};
use skep_protocol::{
    Command, Intent, Key, ProcessInstanceIntent, RecordValue, Rejection, RejectionType,
};
use skep_state::EVALUATION_BYTES_MAX;

use super::lineage::Lineage;
use super::{decoded, duplicates};
use crate::behaviours::{distribution, task_listeners};
use crate::definitions::Definition;
use crate::instances::element_type;
use crate::limits::ITEMS_BYTES_MAX;
use crate::past::{PastElement, PastInstance, PastRewind, called_tree};
use crate::processing::{Processing, Result};
use crate::tables::element_instances::{self, ElementState};
use crate::tables::variables::Length;
use crate::tables::{continuations, erasures, lists, processes, purge, returned};

/// Why an instance does not come back.
#[derive(Debug)]
pub(crate) struct Refused {
    /// What the client is told.
    pub rejection: Rejection,
}

type Checked<T> = std::result::Result<T, Refused>;

fn refuse<T>(rejection_type: RejectionType, key: Key, reason: impl Display) -> Checked<T> {
    let reason = format!("Expected to bring process instance '{key}' back, but {reason}");
    Err(Refused {
        rejection: Rejection::new(rejection_type, reason),
    })
}

/// Checks an instance, and stores those of its definitions that were deleted. Returns the steps that
/// it still had to evaluate.
pub(super) fn check(
    p: &mut Processing,
    past: &PastInstance,
    lineage: &Lineage,
) -> Result<Checked<Vec<Command>>> {
    let key = past.key();
    let Some(steps) = steps(past).filter(|_| is_whole(past)) else {
        let reason = "its content is no process instance";
        return Ok(refuse(RejectionType::InvalidArgument, key, reason));
    };
    if let Err(refused) = check_access(p, past, &steps)? {
        return Ok(Err(refused));
    }
    if key.partition() != i64::from(p.config.partition.0) {
        let reason = format!(
            "it belongs to partition {}",
            distribution::partition_of(key)
        );
        return Ok(refuse(RejectionType::InvalidArgument, key, reason));
    }
    // Version numbers begin anew after a purge, so the definitions would collide with later ones.
    if purge::get(p.txn)?.covers(key) {
        let reason = "a purge has deleted it with all deployments. Restore the whole cluster instead ('skep restore cluster')";
        return Ok(refuse(RejectionType::InvalidState, key, reason));
    }
    let obstacle = match &past.rewind {
        Some(rewind) => obstacle_to_rewind(p, past, rewind, lineage)?,
        None => obstacle_to_restore(p, past, lineage)?,
    };
    if let Some((rejection_type, reason)) = obstacle {
        return Ok(refuse(rejection_type, key, reason));
    }
    if past.elements[0].instance.state() == ElementState::Terminating {
        let reason = "it was being cancelled at that moment. Take an earlier one";
        return Ok(refuse(RejectionType::InvalidState, key, reason));
    }
    if let Err(refused) = bring_definitions_back(p, past)? {
        return Ok(Err(refused));
    }
    for element in &past.elements {
        let definition = Key(element.instance.process_definition_key);
        let Some(definition) = p.definitions.process(p.txn, definition)? else {
            let reason = format!("its process definition '{definition}' was deleted");
            return Ok(refuse(RejectionType::NotFound, key, reason));
        };
        if !is_of(&definition, element) {
            let id = &element.instance.element_id;
            let reason = format!("its process has no element '{id}' of this type");
            return Ok(refuse(RejectionType::InvalidArgument, key, reason));
        }
        if element.key == key.0
            && let Some(reason) =
                duplicates::of_instance(p, past, &definition.id, lineage.running().is_some())?
        {
            return Ok(refuse(RejectionType::InvalidState, key, reason));
        }
    }
    Ok(Ok(steps))
}

type Obstacle = Option<(RejectionType, String)>;

fn invalid(reason: &str) -> Obstacle {
    Some((RejectionType::InvalidState, reason.to_owned()))
}

fn obstacle_to_restore(p: &Processing, past: &PastInstance, lineage: &Lineage) -> Result<Obstacle> {
    if lineage.running().is_some() {
        return Ok(invalid("it still runs"));
    }
    if !past.restores_erased && erasures::is_erased(p.txn, past.key())? {
        return Ok(invalid(
            "it was erased. If that was a mistake, add --restore-erased (restoreErased)",
        ));
    }
    let successor = returned::get(p.txn, past.key())?.map(|it| it.process_instance_key);
    Ok(successor.filter(|key| *key > 0 && !past.again).map(|key| {
        let reason = format!("it is back already, as process instance '{key}'");
        (RejectionType::AlreadyExists, reason)
    }))
}

/// ALREADY_EXISTS means that the instance needs no rewind.
fn obstacle_to_rewind(
    p: &mut Processing,
    past: &PastInstance,
    rewind: &PastRewind,
    lineage: &Lineage,
) -> Result<Obstacle> {
    let (last, instructions) = (lineage.last(), &rewind.instructions);
    let earlier = returned::get(p.txn, last)?.unwrap_or_default();
    let is_of_this_operation =
        rewind.batch_operation_key > 0 && earlier.batch_operation_key == rewind.batch_operation_key;
    // An earlier cause is another one, and so is one that is asked for by a time after that rewind.
    let is_repeated = earlier.points.iter().any(|it| {
        it.point == instructions.point
            && it.point_time <= rewind.time
            && instructions.after <= it.time
    });
    if is_of_this_operation || (is_repeated && !instructions.again) {
        let reason = "it was rewound for this cause before. To do that again, add --again";
        return Ok(Some((RejectionType::AlreadyExists, reason.to_owned())));
    }
    if last != past.key() && !rewind.since.successors.contains(&last.0) {
        return Ok(invalid(&format!(
            "it continues as process instance '{last}', whose work is not known. Try again, or rewind that instance to a point after its beginning"
        )));
    }
    if rewind.since.is_incomplete {
        return Ok(invalid(
            "it has done too much since it was selected. Suspend it, and try again",
        ));
    }
    if let Some(process) = process_that_keeps_messages(past) {
        return Ok(invalid(&format!(
            "it has consumed messages after a migration to process '{process}', and they cannot be delivered to another process. Choose a point after that migration, or add --without-messages (withoutMessages)"
        )));
    }
    for key in past.process_instances().chain([last]) {
        if erasures::is_erased(p.txn, key)? {
            return Ok(invalid("it was erased, or an instance that it had called"));
        }
    }
    let Some(root) = lineage.running() else {
        return Ok(None);
    };
    for key in called_tree(p.txn, root)? {
        if p.banned.contains(p.txn, key)? {
            return Ok(invalid("it is banned. Cancel it, and rewind it then"));
        }
    }
    if past.elements[0].instance.state() == ElementState::Created {
        return Ok(invalid(
            "it had not begun at that moment. Cancel it instead",
        ));
    }
    Ok(match is_being_cancelled(p, root)? {
        true => invalid("it is being cancelled. Try again when it has ended"),
        false => None,
    })
}

/// A message is correlated once for each process, so the former one could also get the buffered copy.
fn process_that_keeps_messages(past: &PastInstance) -> Option<String> {
    let mappings = past.later_mappings().into_iter();
    let moves = mappings.filter(|it| it.source.process_id != it.target.process_id);
    let mut targets = moves.map(|it| it.target.process_id);
    targets.find(|target| past.inbox.iter().any(|it| it.bpmn_process_id == *target))
}

fn is_being_cancelled(p: &Processing, root: Key) -> Result<bool> {
    let terminate = Intent::ProcessInstance(ProcessInstanceIntent::TerminateElement);
    for position in continuations::positions(p.txn, usize::MAX)? {
        let step = continuations::get(p.txn, position)?;
        if step.is_some_and(|step| step.key == root && step.intent == terminate) {
            return Ok(true);
        }
    }
    let stored = element_instances::get(p.txn, root)?;
    Ok(stored.is_some_and(|it| it.state() == ElementState::Terminating))
}

/// Keeps an instance within the command's tenant. Jobs, timers and the like get their tenant from the
/// definition that they name, so all of these are checked.
fn check_access(p: &Processing, past: &PastInstance, steps: &[Command]) -> Result<Checked<()>> {
    let given: BTreeMap<i64, _> = past
        .definitions
        .iter()
        .rev()
        .map(|one| (one.process_definition_key, one))
        .collect();
    let mut keys = past.definition_keys();
    keys.extend(given.keys());
    for element in &past.elements {
        keys.extend(element.job.iter().map(|one| one.job.process_definition_key));
        keys.extend(
            element
                .timers
                .iter()
                .map(|one| one.value.process_definition_key),
        );
        keys.extend(
            element
                .signals
                .iter()
                .map(|one| one.value.process_definition_key),
        );
        keys.extend(
            element
                .conditions
                .iter()
                .map(|one| one.value.process_definition_key),
        );
    }
    for step in steps {
        if let RecordValue::ProcessInstance(value) = &step.value {
            keys.insert(value.process_definition_key);
        }
    }
    for key in keys {
        let stored = processes::get(p.txn, Key(key))?;
        let Some(definition) = stored.as_ref().or_else(|| given.get(&key).copied()) else {
            continue;
        };
        if definition.tenant != p.tenant.stored() {
            let reason = format!("tenant '{}' has no process definition '{key}'", p.tenant);
            return Ok(refuse(RejectionType::NotFound, past.key(), reason));
        }
        if key == past.elements[0].instance.process_definition_key
            && let Err(rejection) = require_creation(p, &definition.bpmn_process_id)
        {
            return Ok(Err(Refused { rejection }));
        }
    }
    Ok(Ok(()))
}

/// Restoring an instance needs the same permission as starting one.
pub(crate) fn require_creation(
    p: &Processing,
    process_id: &str,
) -> std::result::Result<(), Rejection> {
    let (on, permission) = (
        ResourceType::ProcessDefinition,
        Permission::CreateProcessInstance,
    );
    match &p.rights {
        Some(rights) => Ok(rights.require(on, permission, process_id)?),
        None => Ok(()),
    }
}

/// Stores the definitions that this partition has deleted.
fn bring_definitions_back(p: &mut Processing, past: &PastInstance) -> Result<Checked<()>> {
    for definition in &past.definitions {
        let key = Key(definition.process_definition_key);
        if processes::get(p.txn, key)?.is_some() {
            continue;
        }
        if !is_sound(definition) {
            let reason = format!("its process definition '{key}' cannot be read");
            return Ok(refuse(RejectionType::InvalidArgument, past.key(), reason));
        }
        processes::bring_back(p.txn, definition)?;
        p.mark_tenant_in_use();
    }
    Ok(Ok(()))
}

/// Whether a definition can be compiled.
fn is_sound(definition: &values::Process) -> bool {
    let parsed = skep_bpmn::parse(&definition.resource_name, &definition.resource);
    parsed.is_ok_and(|processes| {
        let mut processes = processes.iter();
        processes.any(|process| *process.id == *definition.bpmn_process_id)
    })
}

/// The steps, if each is one of the instance.
fn steps(past: &PastInstance) -> Option<Vec<Command>> {
    let cancel = Intent::ProcessInstance(ProcessInstanceIntent::Cancel);
    let steps = decoded(&past.steps)?;
    let is_step = |step: &Command| {
        let is_value = matches!(
            step.value,
            RecordValue::ProcessInstance(_)
                | RecordValue::ProcessInstanceBatch(_)
                | RecordValue::ConditionalSubscription(_)
        );
        is_value && !step.intent.is_event() && step.intent != cancel
    };
    steps.iter().all(is_step).then_some(steps)
}

/// Whether all parts refer to each other, and texts are what they should be.
fn is_whole(past: &PastInstance) -> bool {
    let keys: BTreeSet<i64> = past.elements.iter().map(|element| element.key).collect();
    let Some(top) = past.elements.first() else {
        return false;
    };
    let is_in_place = |element: &PastElement| {
        let instance = &element.instance;
        let is_process = instance.element_type() == BpmnElementType::Process;
        let is_inside = match is_process {
            true => {
                let caller = instance.parent_element_instance_key;
                instance.flow_scope_key < 0 && (element.key == top.key || keys.contains(&caller))
            }
            false => {
                let scope = instance.flow_scope_key;
                scope < element.key && keys.contains(&scope)
            }
        };
        let called = instance.called_process_instance_key;
        is_inside
            && element.key > 0
            && keys.contains(&instance.process_instance_key)
            && (called == 0 || keys.contains(&called))
            && are_texts(element, is_process)
            && element
                .task_transition
                .as_ref()
                .is_none_or(|waiting| task_listeners::is_sound(waiting, element.key))
    };
    top.instance.element_type() == BpmnElementType::Process
        && keys.len() == past.elements.len()
        && past.elements.iter().all(is_in_place)
        && past
            .inbox
            .iter()
            .all(|message| is_document(&message.variables))
}

fn is_document(text: &str) -> bool {
    text.is_empty() || serde_json::from_str::<BTreeMap<String, IgnoredAny>>(text).is_ok()
}

fn are_texts(element: &PastElement, is_process: bool) -> bool {
    let is_json = |text: &str| serde_json::from_str::<IgnoredAny>(text).is_ok();
    let is_start = |text: &str| serde_json::from_str::<(i64, String)>(text).is_ok();
    // Whoever reads a long list makes room for it first.
    let is_possible = |length: Length| {
        length.items as usize <= ITEMS_BYTES_MAX && length.bytes as usize <= EVALUATION_BYTES_MAX
    };
    let mut variables = element.variables.iter().map(|one| &one.variable);
    let mut lists = element.lists.iter();
    variables.all(|one| is_json(&one.value) && one.pages.is_none_or(is_possible))
        && lists.all(|list| {
            let mut items = list.items.iter().filter(|item| !item.is_empty());
            match is_process && list.name == lists::ITEMS {
                true => items.all(|item| is_start(item)),
                false => items.all(|item| is_json(item)),
            }
        })
}

/// Whether a definition has the element, and the event that interrupts it.
fn is_of(definition: &Definition, element: &PastElement) -> bool {
    let instance = &element.instance;
    let wanted = instance.element_type();
    let interrupted_by = &instance.interrupted_by;
    if !interrupted_by.is_empty() && definition.element_by_id(interrupted_by).is_none() {
        return false;
    }
    let found = match wanted {
        BpmnElementType::Process => Some(definition.element(Process::ROOT)),
        _ => definition.element_by_id(&instance.element_id),
    };
    found.is_some_and(|found| match wanted {
        BpmnElementType::MultiInstanceBody => found.multi_instance.is_some(),
        _ => element_type(found) == wanted,
    })
}
