//! Incidents: created when a step fails, and resolved by an operator or when their element instance
//! or job ends.

use skep_protocol::values::{self, IncidentErrorType};
use skep_protocol::{IncidentIntent, Key};
use skep_state::StateError;

use crate::instances::ElementInstance;
use crate::limits;
use crate::processing::{Processing, Result};
use crate::tables::incidents;

/// A failed step that an operator has to repair.
#[derive(Debug)]
pub(crate) struct Failure {
    /// Type of the incident.
    pub error_type: IncidentErrorType,
    /// Description of the problem.
    pub message: String,
    /// The scope whose variables need repair, if that is not the element instance itself.
    pub variable_scope: Option<Key>,
}

/// Why a step ends early.
#[derive(Debug)]
pub(crate) enum Stop {
    /// Reading the state has failed.
    State(StateError),
    /// An incident has to be created.
    Incident(Failure),
}

/// Result of a step that may create an incident.
pub(crate) type Step<T> = std::result::Result<T, Stop>;

impl From<StateError> for Stop {
    fn from(error: StateError) -> Stop {
        Stop::State(error)
    }
}

impl Stop {
    /// Names the scope whose variables need repair.
    pub fn in_scope(mut self, scope: Key) -> Stop {
        if let Stop::Incident(failure) = &mut self {
            failure.variable_scope = Some(scope);
        }
        self
    }
}

impl Failure {
    /// Creates a failure.
    pub fn new(error_type: IncidentErrorType, message: impl Into<String>) -> Failure {
        Failure {
            error_type,
            message: message.into(),
            variable_scope: None,
        }
    }

    /// An expression has the wrong type of result.
    pub fn extract_value(message: impl Into<String>) -> Stop {
        Stop::Incident(Failure::new(IncidentErrorType::ExtractValueError, message))
    }
}

/// Creates the incident if a step has stopped; otherwise returns the step's result.
pub(crate) fn raise_if_stopped<T>(
    p: &mut Processing,
    instance: &ElementInstance,
    step: Step<T>,
) -> Result<Option<T>> {
    match step {
        Ok(done) => Ok(Some(done)),
        Err(Stop::State(error)) => Err(error),
        Err(Stop::Incident(failure)) => {
            raise(p, instance, Key::NONE, failure)?;
            Ok(None)
        }
    }
}

/// Creates an incident of an element instance or, with a job key, of its job. There is at most one
/// open incident for each.
pub(crate) fn raise(
    p: &mut Processing,
    instance: &ElementInstance,
    job_key: Key,
    failure: Failure,
) -> Result<()> {
    let incident = values::Incident {
        error_type: failure.error_type.into(),
        error_message: shortened(failure.message),
        bpmn_process_id: instance.process.id.to_string(),
        process_definition_key: instance.process.key.0,
        process_instance_key: instance.process_instance_key.0,
        element_id: instance.element().id.to_string(),
        element_instance_key: instance.key.0,
        job_key: job_key.0,
        variable_scope_key: failure.variable_scope.unwrap_or(instance.key).0,
    };
    if incidents::of_owner(p.txn, incidents::owner(&incident))?.is_some() {
        return Ok(());
    }
    let key = p.next_key()?;
    incidents::create(p.txn, key, &incident);
    p.event(key, IncidentIntent::Created, incident);
    Ok(())
}

/// Resolves the incident of an element instance or job that has ended.
pub(crate) fn resolve_of(p: &mut Processing, owner: Key) -> Result<()> {
    if let Some(key) = incidents::of_owner(p.txn, owner)?
        && let Some(incident) = incidents::get(p.txn, key)?
    {
        resolve(p, key, incident);
    }
    Ok(())
}

/// Records that an incident is resolved.
pub(crate) fn resolve(p: &mut Processing, key: Key, incident: values::Incident) {
    incidents::delete(p.txn, key, &incident);
    p.event(key, IncidentIntent::Resolved, incident);
}

/// Shortens a message to the maximum length, and marks it as shortened.
pub(crate) fn shortened(mut message: String) -> String {
    if let Some((end, _)) = message.char_indices().nth(limits::ERROR_MESSAGE_CHARS_MAX) {
        message.truncate(end);
        message.push_str("...");
    }
    message
}
