//! SECRET_REFERENCE: a gateway could not give a secret to the worker of a job. The job gets an
//! incident, and is handed out again when somebody has resolved it.

use skep_protocol::values::{self, IncidentErrorType};
use skep_protocol::{Command, Key, RecordValue, Rejection, SecretReferenceIntent};

use crate::behaviours::host_names::reference;
use crate::behaviours::incidents::{self, Failure};
use crate::behaviours::jobs as behaviour;
use crate::processing::{Processing, Result};
use crate::tables::jobs::{self, JobState, StoredJob};

/// Evaluates a SECRET_REFERENCE command, whose key is that of the job.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::SecretReference(missing) = &command.value else {
        unreachable!("a SECRET_REFERENCE command carries a reference");
    };
    let key = command.key;
    let lead = format!("Expected to fail the secrets of job with key '{key}'");
    let Some(before) = jobs::get(p.txn, key)? else {
        let reason = format!("{lead}, but no such job was found");
        p.reject(command, Rejection::not_found(reason));
        return Ok(());
    };
    if before.state() != JobState::Activated {
        let reason = format!("{lead}, but it is in state '{}'", before.state().name());
        p.reject(command, Rejection::invalid_state(reason));
        return Ok(());
    }
    p.event(
        key,
        SecretReferenceIntent::ResolutionFailed,
        missing.clone(),
    );
    let mut after = StoredJob {
        is_skipped: false,
        state: JobState::Failed.into(),
        job: values::Job {
            recurring_time: -1,
            ..before.job.clone()
        },
        is_first_lease: false,
    };
    if before.is_first_lease {
        // No worker has got it.
        after.job.lease_token.clear();
    }
    behaviour::change(p, key, &before, &after);
    let instance = p.existing_instance(Key(before.job.element_instance_key))?;
    let failure = Failure::new(
        IncidentErrorType::SecretResolutionError,
        message(key, missing),
    );
    incidents::raise(p, &instance, key, failure)?;
    p.respond(
        key,
        SecretReferenceIntent::ResolutionFailed,
        missing.clone(),
    );
    Ok(())
}

/// Says what is wrong, without anything from the store.
fn message(key: Key, missing: &values::SecretReference) -> String {
    let name = &missing.name;
    if missing.path.is_empty() {
        return format!(
            "Failed to resolve secret '{name}' from the configured secret store. Ensure the secret exists and the \
             store is available, then resolve the incident to retry."
        );
    }
    format!(
        "The job with key '{key}' can not be activated, because the secret reference '{}' could not be resolved at \
         '{}'. Fix the variable's value or the input mapping that sets it, then resolve the incident.",
        reference(name),
        missing.path
    )
}
