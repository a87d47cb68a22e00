//! Finds the process to which a command belongs, for a partition that decides their order.

use skep_protocol::{Command, Intent, Key, RecordValue, Tenant};
use skep_state::{Read, StateError};

use crate::due_timers::tenant_of;
use crate::tables::{element_instances, incidents, jobs, user_tasks};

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
        let Target(intent, key) = self;
        let definition = match intent {
            Intent::Job(_) => jobs::get(state, key)?.map(|it| it.job.process_definition_key),
            Intent::Incident(_) => incidents::get(state, key)?.map(|it| it.process_definition_key),
            Intent::UserTask(_) => user_tasks::get(state, key)?.map(|it| it.process_definition_key),
            _ => element_instances::get(state, key)?.map(|it| it.process_definition_key),
        };
        let with_tenant = |definition| Ok((tenant_of(state, definition)?, Key(definition)));
        definition.map(with_tenant).transpose()
    }
}
