//! Adds the [`Hierarchy`] to records as they are written.
//!
//! **Invariants**
//! - It follows from the element instances, so nothing is stored for it in the state.
//! - What cannot be found stays unknown. The process of a banned instance is never compiled.

use std::collections::BTreeMap;

use skep_protocol::values::BpmnElementType;
use skep_protocol::{
    Hierarchy, HierarchyDetails, Key, PathEntry, Record, RecordType, RecordValue, RejectionType,
};
use skep_state::StateError;

use crate::instances::{self, ElementInstance};
use crate::limits;
use crate::processing::{Processing, Result};
use crate::tables::{element_instances, incidents, jobs, user_tasks};
use crate::traces;

/// What an evaluation keeps for the hierarchies of its records.
#[derive(Debug, Default)]
pub(crate) struct Hierarchies {
    /// The roots of process instances that call or were called.
    roots: BTreeMap<Key, Key>,
    /// The element instance that was removed last: some records follow the end of their instance.
    removed: Option<Owner>,
    /// Number of keys in the paths so far.
    path_keys: usize,
    /// A failed read, which fails the evaluation at its end.
    pub error: Option<StateError>,
}

/// The element instance that a record belongs to.
#[derive(Debug, Clone, Copy)]
struct Owner {
    process_instance: Key,
    parent_process_instance: Key,
    definition: Key,
    element_type: BpmnElementType,
}

impl From<&ElementInstance> for Owner {
    fn from(instance: &ElementInstance) -> Owner {
        Owner {
            process_instance: instance.process_instance_key,
            parent_process_instance: instance.parent_process_instance_key,
            definition: instance.process.key,
            element_type: instance.element_type(),
        }
    }
}

impl Hierarchies {
    /// Must accompany the removal of an element instance.
    pub fn note_removal(&mut self, instance: &ElementInstance) {
        self.removed = Some(instance.into());
    }
}

/// The hierarchy of a record that is being written.
pub(crate) fn of(p: &mut Processing, record: &Record) -> Hierarchy {
    let found = find(p, record).and_then(|found| {
        let span = traces::span_of(p, record)?;
        Ok(Hierarchy { span, ..found })
    });
    found.unwrap_or_else(|error| {
        p.hierarchies.error = Some(error);
        Hierarchy::default()
    })
}

fn find(p: &mut Processing, record: &Record) -> Result<Hierarchy> {
    use RecordValue as V;
    let mut found = Hierarchy::default();
    match &record.value {
        V::ProcessInstance(value) if value.process_definition_key > 0 => {
            if value.parent_process_instance_key > 0 {
                // An event can outlive its instance, and a restored command its caller.
                let from = match record.record_type {
                    RecordType::Event => value.parent_process_instance_key,
                    _ => value.process_instance_key,
                };
                found.root_key = root(p, Key(from))?.0;
            }
            if record.needs_path() && !record.is_top_level() {
                found.details = path(p, Key(value.process_instance_key), record.key)?;
            }
            return Ok(found);
        }
        V::ProcessInstanceCreation(_) => return Ok(found),
        V::ProcessInstanceBatch(_) => {}
        _ if record.record_type == RecordType::CommandRejection => return of_rejection(p, record),
        // The keys in a client's command are not checked yet.
        _ if record.record_type != RecordType::Event => return Ok(found),
        _ => {}
    }
    let Some((instance, element)) = record.value.instance_keys() else {
        return Ok(found);
    };
    let of_element = owner(p, element)?;
    let removed = p.hierarchies.removed;
    let known = match of_element {
        Some(_) => of_element,
        None => owner(p, instance)?.or(removed.filter(|it| it.process_instance == instance)),
    };
    let Some(known) = known else {
        return Ok(found);
    };
    if known.parent_process_instance.0 > 0 {
        found.root_key = root(p, known.parent_process_instance)?.0;
    } else if known.process_instance == instance {
        found.is_root = true;
    } else {
        found.root_key = known.process_instance.0;
    }
    let element_type = match &record.value {
        V::Job(_) => of_element.map(|it| it.element_type),
        value => catch_element_type(p, value, known)?,
    };
    found.element_type = element_type.unwrap_or_default().into();
    found.details = match &record.value {
        V::Incident(_) => path(p, instance, element)?,
        value => process(p, value, known)?,
    };
    Ok(found)
}

/// The hierarchy of the object that a rejected command names by its key.
fn of_rejection(p: &mut Processing, record: &Record) -> Result<Hierarchy> {
    use RecordValue as V;
    let (mut found, key) = (Hierarchy::default(), record.key);
    // Reading the object may be what has failed.
    if record
        .rejection
        .as_ref()
        .is_some_and(|it| it.rejection_type == RejectionType::ProcessingError)
    {
        return Ok(found);
    }
    let element = match &record.value {
        V::Incident(_) => incidents::get(p.txn, key)?.map(|it| it.element_instance_key),
        V::Job(_) => jobs::get(p.txn, key)?.map(|it| it.job.element_instance_key),
        V::UserTask(_) => user_tasks::get(p.txn, key)?.map(|it| it.element_instance_key),
        V::VariableDocument(it) => Some(it.scope_key),
        V::ProcessInstance(_)
        | V::ProcessInstanceMigration(_)
        | V::ProcessInstanceModification(_) => Some(key.0),
        _ => None,
    };
    let element = element.map_or(Key::NONE, Key);
    // The records of one tenant show nothing of another.
    if let Some(owner) = owner(p, element)?
        && let Some((tenant, _)) = p.definitions.tenant_and_id(p.txn, owner.definition)?
        && tenant == record.tenant
    {
        found.root_key = root(p, owner.process_instance)?.0;
        if matches!(record.value, V::Incident(_)) {
            found.details = path(p, owner.process_instance, element)?;
        }
    }
    Ok(found)
}

/// The type of the element that a timer or subscription triggers.
fn catch_element_type(
    p: &mut Processing,
    value: &RecordValue,
    owner: Owner,
) -> Result<Option<BpmnElementType>> {
    let (definition, id): (i64, &str) = match value {
        RecordValue::Timer(it) => (it.process_definition_key, &it.target_element_id),
        RecordValue::SignalSubscription(it) => (it.process_definition_key, &it.catch_event_id),
        RecordValue::ProcessMessageSubscription(it) => (owner.definition.0, &it.element_id),
        _ => return Ok(None),
    };
    if p.banned.contains(p.txn, owner.process_instance)? {
        return Ok(None);
    }
    let process = p.definitions.process(p.txn, Key(definition))?;
    Ok(process.and_then(|it| it.element_by_id(id).map(instances::element_type)))
}

/// What Zeebe's value says about the process, and this one does not.
fn process(
    p: &mut Processing,
    value: &RecordValue,
    owner: Owner,
) -> Result<Option<Box<HierarchyDetails>>> {
    use RecordValue as V;
    let mut id = || -> Result<String> {
        let found = p.definitions.tenant_and_id(p.txn, owner.definition)?;
        Ok(found.map_or_else(String::new, |(_, id)| String::from(&*id)))
    };
    let mut details = HierarchyDetails::default();
    match value {
        V::SignalSubscription(_) => details.process_instance_key = owner.process_instance.0,
        V::Timer(_) | V::AgentInstance(_) => details.bpmn_process_id = id()?,
        V::ProcessMessageSubscription(_)
        | V::ProcessInstanceBatch(_)
        | V::RuntimeInstruction(_)
        | V::BufferedCommand(_) => details.process_definition_key = owner.definition.0,
        V::ProcessInstanceModification(_) | V::ProcessInstanceMigration(_) | V::AgentHistory(_) => {
            details.process_definition_key = owner.definition.0;
            details.bpmn_process_id = id()?;
        }
        _ => return Ok(None),
    }
    Ok(Some(Box::new(details)))
}

/// Finds an element instance without compiling its process.
fn owner(p: &Processing, key: Key) -> Result<Option<Owner>> {
    if key.0 <= 0 {
        return Ok(None);
    }
    if let Some(instance) = p.instances.loaded(key) {
        return Ok(Some(instance.into()));
    }
    Ok(element_instances::get(p.txn, key)?.map(|stored| Owner {
        process_instance: Key(stored.process_instance_key),
        parent_process_instance: Key(stored.parent_process_instance_key),
        definition: Key(stored.process_definition_key),
        element_type: stored.element_type(),
    }))
}

/// The root of a process instance; key 0 if a caller is missing. An evaluation reads each caller
/// once.
fn root(p: &mut Processing, mut key: Key) -> Result<Key> {
    let mut visited = Vec::new();
    let root = loop {
        if let Some(&root) = p.hierarchies.roots.get(&key) {
            break root;
        }
        visited.push(key);
        match owner(p, key)?.map(|it| it.parent_process_instance) {
            Some(parent) if parent.0 <= 0 => break key,
            Some(parent) if visited.len() <= limits::CALL_DEPTH_MAX as usize => key = parent,
            _ => break Key(0),
        }
    };
    let roots = visited.into_iter().map(|key| (key, root));
    p.hierarchies.roots.extend(roots);
    Ok(root)
}

/// The complete path of an element instance, or none.
fn path(
    p: &mut Processing,
    mut process_instance: Key,
    mut key: Key,
) -> Result<Option<Box<HierarchyDetails>>> {
    if p.hierarchies.path_keys >= limits::PATH_KEYS_AT_ONCE_MAX {
        return Ok(None);
    }
    let mut details = HierarchyDetails::default();
    let mut entry = PathEntry::default();
    for count in 1..=limits::PATH_KEYS_MAX {
        let is_innermost = entry.element_instance_keys.is_empty();
        if is_innermost && p.banned.contains(p.txn, process_instance)? {
            break;
        }
        // Each call adds at least two keys.
        let fits =
            |it: &ElementInstance| count + 2 * it.call_depth as usize <= limits::PATH_KEYS_MAX;
        let Some(instance) = p.instance(key)?.filter(fits) else {
            break;
        };
        if is_innermost {
            entry.process_definition_key = instance.process.key.0;
            if !details.path.is_empty() {
                let calls = &instance.process.call_activities;
                let index = calls.partition_point(|id| *id < instance.element().id);
                entry.calling_element = Some(index as u32);
            }
        }
        entry.element_instance_keys.push(key.0);
        key = instance.flow_scope_key;
        if instance.is_process() {
            entry.element_instance_keys.reverse();
            details.path.push(std::mem::take(&mut entry));
            process_instance = instance.parent_process_instance_key;
            key = instance.parent_element_instance_key;
        }
        if key.0 <= 0 {
            details.path.reverse();
            p.hierarchies.path_keys += count;
            return Ok(Some(Box::new(details)));
        }
    }
    Ok(None)
}
