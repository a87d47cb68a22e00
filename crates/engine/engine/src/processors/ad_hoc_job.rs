//! JOB COMPLETE for an ad-hoc sub-process: its worker has decided how the sub-process goes on.

use skep_protocol::{Command, JobIntent, Key, values};

use crate::behaviours::{ad_hoc, agents};
use crate::json::Document;
use crate::processing::{Processing, Result};
use crate::processors::job;
use crate::tables::jobs::{self, StoredJob};

/// Completes the job, if what the worker wants is possible. Otherwise the job stays.
pub(super) fn complete(
    p: &mut Processing,
    command: &Command,
    value: &values::Job,
    stored: StoredJob,
) -> Result<()> {
    let element = Key(stored.job.element_instance_key);
    let sub_process = p.existing_instance(element)?;
    let decision = value.result.clone().unwrap_or_default();
    let checked = Document::from_client(&value.variables)
        .and_then(|variables| Ok((variables, ad_hoc::check_decision(&sub_process, &decision)?)));
    let (variables, activations) = match checked {
        Ok(checked) => checked,
        Err(rejection) => {
            p.reject(command, rejection);
            return Ok(());
        }
    };
    if job::is_overtaken(p, command, &stored.job)? {
        return Ok(());
    }
    if !value.business_id.is_empty() && !job::gets_business_id(p, command, value, &stored)? {
        return Ok(());
    }
    // What begins in it inherits the business id.
    let sub_process = p.existing_instance(element)?;
    jobs::delete(p.txn, command.key, &stored);
    p.instances.change(sub_process.key, |sub_process| {
        sub_process.job_key = Key::NONE
    });
    let job = job::completed(p, value, stored);
    p.event(command.key, JobIntent::Completed, job.clone());
    agents::job_ended(p, &job, true)?;
    p.respond(command.key, JobIntent::Completed, job);
    ad_hoc::decided(p, &sub_process, variables, &decision, activations)
}
