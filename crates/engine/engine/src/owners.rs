//! Finds the process to which a command belongs, for a partition that decides their order.

use skep_protocol::{Command, Intent, Key, Position, RecordValue, Tenant};
use skep_state::{Read, StateError};

use crate::behaviours::banned::process_instance_of;
use crate::due_timers::tenant_of;
use crate::tables::{continuations, element_instances, incidents, jobs, user_tasks};

/// The part of an instance that a command names.
#[derive(Debug, Clone, Copy)]
pub struct Target(Intent, Key);

impl Target {
    /// `None` if the command has no key.
    pub fn of(command: &Command) -> Option<Target> {
        let key = match &command.value {
            RecordValue::VariableDocument(document) => Key(document.scope_key),
            _ => command.key,
        };
        key.is_some().then_some(Target(command.intent, key))
    }

    /// Its tenant and its process definition; `None` if it is no part of an instance.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub fn process(self, state: &dyn Read) -> Result<Option<(Tenant, Key)>, StateError> {
        let with_tenant = |(definition, _)| Ok((tenant_of(state, definition)?, Key(definition)));
        self.keys(state)?.map(with_tenant).transpose()
    }

    /// Its root process instance; `None` if it is no part of an instance.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub fn root(self, state: &dyn Read) -> Result<Option<Key>, StateError> {
        match self.keys(state)? {
            Some((_, instance)) => root_instance(state, Key(instance)),
            None => Ok(None),
        }
    }

    /// The keys of its process definition and of its process instance.
    fn keys(self, state: &dyn Read) -> Result<Option<(i64, i64)>, StateError> {
        let Target(intent, key) = self;
        Ok(match intent {
            Intent::Job(_) => jobs::get(state, key)?
                .map(|it| (it.job.process_definition_key, it.job.process_instance_key)),
            Intent::Incident(_) => incidents::get(state, key)?
                .map(|it| (it.process_definition_key, it.process_instance_key)),
            Intent::UserTask(_) => user_tasks::get(state, key)?
                .map(|it| (it.process_definition_key, it.process_instance_key)),
            _ => element_instances::get(state, key)?
                .map(|it| (it.process_definition_key, it.process_instance_key)),
        })
    }
}

/// The root of a process instance; `None` if it does not exist.
///
/// # Errors
/// If the state cannot be read.
pub fn root_instance(state: &dyn Read, instance: Key) -> Result<Option<Key>, StateError> {
    Ok(root(state, instance)?.map(|(key, _)| key))
}

/// The tenant and the definition of the root process instance that a stored follow-up command
/// continues; `None` if it names no instance.
///
/// # Errors
/// If the state cannot be read.
pub fn process_of_continuation(
    state: &dyn Read,
    position: Position,
) -> Result<Option<(Tenant, Key)>, StateError> {
    let Some(command) = continuations::get(state, position)? else {
        return Ok(None);
    };
    let root = root(state, process_instance_of(&command).unwrap_or(Key::NONE))?;
    Ok(root.map(|(_, definition)| (command.tenant, definition)))
}

/// The root of a process instance, and its definition.
fn root(state: &dyn Read, instance: Key) -> Result<Option<(Key, Key)>, StateError> {
    let (mut root, mut next) = (None, instance);
    while next.0 > 0
        && let Some(instance) = element_instances::get(state, next)?
    {
        root = Some((next, Key(instance.process_definition_key)));
        next = Key(instance.parent_process_instance_key);
    }
    Ok(root)
}
