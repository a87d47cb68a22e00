//! Finds instances in the state of a moment, with as few reads as its tables allow.

use std::collections::BTreeSet;

use skep_protocol::{Key, values};
use skep_state::{KeyReader, Read, StateError, TableKey, Visit};

use crate::tables::{
    element_instances, entries_with_prefix, incidents, keys, messages, prefix, processes,
    scan_range, variables,
};

/// An element at which an instance stood.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Standing {
    /// Its id.
    pub element_id: String,
    /// Whether an incident kept it from going on.
    pub has_incident: bool,
}

/// The process definitions of a state, without their resources.
///
/// # Errors
/// If the state cannot be read.
pub fn definitions(state: &dyn Read) -> Result<Vec<values::Process>, StateError> {
    let found = entries_with_prefix(state, &TableKey::new(prefix::PROCESSES), |_| ())?;
    Ok(found
        .into_iter()
        .map(|((), definition)| definition)
        .collect())
}

/// The process instances of a definition with keys above `after`, oldest first, up to `limit`.
///
/// # Errors
/// If the state cannot be read.
pub fn instances_of(
    state: &dyn Read,
    definition: Key,
    after: Key,
    limit: usize,
) -> Result<Vec<Key>, StateError> {
    let of_definition = TableKey::new(prefix::PROCESS_INSTANCES_BY_DEFINITION).i64(definition.0);
    let from = of_definition.clone().i64(after.0 + 1);
    let mut found = Vec::new();
    scan_range(state, from.as_bytes(), &of_definition.end(), |key, _| {
        if found.len() == limit {
            return Ok(Visit::Stop);
        }
        let mut fields = KeyReader::new(key);
        fields.i64();
        found.push(Key(fields.i64()));
        Ok(Visit::Next)
    })?;
    Ok(found)
}

/// The value of a variable of exactly this process instance or element instance, as JSON text.
///
/// # Errors
/// If the state cannot be read.
pub fn variable(state: &dyn Read, scope: Key, name: &str) -> Result<Option<String>, StateError> {
    Ok(variables::get(state, scope, name)?.map(|variable| variable.value))
}

/// A process instance without what is in it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Found {
    /// Its process definition.
    pub definition: Key,
    /// The process instance that has called it; [`Key::NONE`] if nobody has.
    pub called_by: Key,
    /// Whether its cancellation has begun.
    pub is_terminating: bool,
}

/// The process instance with this key; `None` if there is none.
///
/// # Errors
/// If the state cannot be read.
pub fn find(state: &dyn Read, key: Key) -> Result<Option<Found>, StateError> {
    let found = element_instances::get(state, key)?;
    let found = found.filter(|instance| instance.flow_scope_key < 0);
    Ok(found.map(|instance| Found {
        definition: Key(instance.process_definition_key),
        called_by: Key(instance.parent_process_instance_key),
        is_terminating: instance.state() == element_instances::ElementState::Terminating,
    }))
}

/// The elements at which a process instance stood, oldest first, up to `limit`: those with nothing
/// in them.
///
/// # Errors
/// If the state cannot be read.
pub fn standing(state: &dyn Read, key: Key, limit: usize) -> Result<Vec<Standing>, StateError> {
    let (mut found, mut scopes) = (Vec::new(), vec![key]);
    while let Some(scope) = scopes.pop() {
        for child in element_instances::children(state, scope, Key(-1), limit)? {
            let Some(instance) = element_instances::get(state, child)? else {
                continue;
            };
            if instance.children > 0 {
                scopes.push(child);
                continue;
            }
            let job = Key(instance.job_key);
            let has_incident = incidents::of_owner(state, child)?.is_some()
                || job.0 > 0 && incidents::of_owner(state, job)?.is_some();
            found.push(Standing {
                element_id: instance.element_id.into(),
                has_incident,
            });
            if found.len() == limit {
                return Ok(found);
            }
        }
    }
    Ok(found)
}

/// A process definition without its resource.
pub fn definition(state: &dyn Read, key: Key) -> Result<Option<values::Process>, StateError> {
    processes::get(state, key)
}

/// A buffered message, unless it was already correlated to an instance of the process.
pub fn buffered_message(
    state: &dyn Read,
    key: Key,
    process_id: &str,
) -> Result<Option<values::Message>, StateError> {
    match messages::is_correlated(state, key, process_id)? {
        true => Ok(None),
        false => messages::get(state, key),
    }
}

/// Whether the partition had already assigned one of its keys.
pub fn is_assigned(state: &dyn Read, key: Key) -> Result<bool, StateError> {
    Ok(key.counter() <= keys::given(state)?)
}

/// A process instance and all active instances that it has called, directly or not.
pub fn called_tree(state: &dyn Read, key: Key) -> Result<BTreeSet<Key>, StateError> {
    let (mut found, mut to_read) = (BTreeSet::from([key]), vec![key]);
    while let Some(key) = to_read.pop() {
        let Some(instance) = element_instances::get(state, key)? else {
            continue;
        };
        let called = Key(instance.called_process_instance_key);
        if called.0 > 0 && found.insert(called) {
            to_read.push(called);
        }
        if instance.children > 0 {
            to_read.extend(element_instances::children(
                state,
                key,
                Key(-1),
                usize::MAX,
            )?);
        }
    }
    Ok(found)
}
