//! Identifies the current evaluation, to find the cause after a failure.

use std::hash::Hasher;

use rustc_hash::FxHasher;
use skep_protocol::{Command, EnvelopeBody, Intent, Key, RecordValue};
use skep_state::Read;

use crate::Input;
use crate::behaviours::banned::process_instance_of;
use crate::processing::{Processing, Result};
use crate::tables::{element_instances, incidents, jobs, user_tasks};

/// An evaluation: its first command, and the process instance that it has reached.
///
/// The same command evaluated again is the same subject, even in another OS process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Subject {
    /// Intent of the first command.
    pub intent: Intent,
    /// Key of the entity that the first command is about.
    pub key: Key,
    /// Hash of the first command's value, if the command is about no existing entity (a creation, a
    /// deployment); otherwise 0.
    pub content: u64,
    /// The process instance of the current command, or of the previous one; [`Key::NONE`] if there
    /// was none yet. An instance created in this evaluation does not count, since its key will be
    /// assigned again.
    pub process_instance: Key,
    /// Whether a failure now would be caused by the process instance, and not by the client's
    /// command.
    bans: bool,
}

/// Is notified of each evaluation before it starts.
pub trait Watch {
    /// Everything from now on until the next call belongs to the evaluation of this subject.
    fn begins(&mut self, subject: &Subject);
}

/// Ignores the notifications.
#[derive(Debug)]
pub(crate) struct Unwatched;

impl Watch for Unwatched {
    fn begins(&mut self, _: &Subject) {}
}

impl Subject {
    /// A subject read from a crash marker.
    pub const fn noted(intent: Intent, key: Key, content: u64, process_instance: Key) -> Subject {
        Subject {
            intent,
            key,
            content,
            process_instance,
            bans: true,
        }
    }

    /// The subject of an input; `None` if the input has no command.
    pub fn of_input(input: &Input) -> Option<Subject> {
        match input {
            Input::Client { command, .. } => Some(Subject::of_first(command, true)),
            Input::Internal(command) | Input::Continuation { command, .. } => {
                Some(Subject::of_first(command, false))
            }
            Input::Envelope(envelope) => match &envelope.body {
                EnvelopeBody::Command { command, .. } => Some(Subject::of_first(command, false)),
                EnvelopeBody::Acknowledgement { .. } => None,
            },
            Input::Ban { .. } => None,
        }
    }

    /// Whether both are the same evaluation, regardless of how far it has come.
    pub fn is_same(&self, other: &Subject) -> bool {
        (self.intent, self.key, self.content) == (other.intent, other.key, other.content)
    }

    pub(crate) fn of_first(command: &Command, is_clients: bool) -> Subject {
        let key = match &command.value {
            RecordValue::VariableDocument(document) => Key(document.scope_key),
            RecordValue::BatchOperationExecution(execution) => execution
                .item_keys
                .first()
                .map_or(command.key, |item| Key(*item)),
            _ => command.key,
        };
        Subject {
            intent: command.intent,
            key,
            content: match key.is_some() {
                true => 0,
                false => hash(command),
            },
            process_instance: process_instance_of(command).unwrap_or(Key::NONE),
            bans: !is_clients && is_step(command),
        }
    }

    pub(crate) fn of_follow_up(self, command: &Command, p: &Processing) -> Subject {
        match process_instance_of(command) {
            Some(process_instance) if p.is_new(process_instance) => Subject {
                process_instance: Key::NONE,
                bans: false,
                ..self
            },
            Some(process_instance) => Subject {
                process_instance,
                bans: true,
                ..self
            },
            None => Subject {
                bans: false,
                ..self
            },
        }
    }

    /// The process instance to ban after a panic.
    pub(crate) fn culprit(self) -> Option<Key> {
        (self.bans && self.process_instance.is_some()).then_some(self.process_instance)
    }

    /// The process instance to ban after a panic in a command that does not come from a client.
    pub(crate) fn culprit_of_own(command: &Command) -> Option<Key> {
        Subject::of_first(command, false).culprit()
    }

    /// The process instance to ban if the evaluation has crashed the OS process: the one that the
    /// evaluation had reached, or the one that its command is about. `None` if no existing instance
    /// was involved.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub fn owner(&self, state: &dyn Read) -> Result<Option<Key>> {
        let instance = match self.intent {
            _ if self.process_instance.is_some() => Some(self.process_instance.0),
            Intent::Job(_) => jobs::get(state, self.key)?.map(|job| job.job.process_instance_key),
            Intent::Incident(_) => {
                incidents::get(state, self.key)?.map(|incident| incident.process_instance_key)
            }
            Intent::UserTask(_) => {
                user_tasks::get(state, self.key)?.map(|task| task.process_instance_key)
            }
            Intent::VariableDocument(_) | Intent::AdHocSubProcessInstruction(_) => {
                element_instances::get(state, self.key)?.map(|scope| scope.process_instance_key)
            }
            _ => None,
        };
        let Some(instance) = instance.map(Key) else {
            return Ok(None);
        };
        let exists = element_instances::get(state, instance)?.is_some();
        Ok(exists.then_some(instance))
    }
}

/// This must give the same result in every process that runs the same release.
fn hash(Command { value, tenant, .. }: &Command) -> u64 {
    let mut bytes = Vec::with_capacity(value.encoded_len());
    value.encode(&mut bytes);
    bytes.extend(tenant.stored().as_bytes());
    let mut hasher = FxHasher::default();
    hasher.write(&bytes);
    hasher.finish()
}

/// The timeout or back-off of a job is not a step of its process instance, nor is what a batch
/// operation does to it.
fn is_step(command: &Command) -> bool {
    !matches!(
        command.value,
        RecordValue::Job(_) | RecordValue::BatchOperationExecution(_)
    )
}
