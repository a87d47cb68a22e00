//! Turns user tasks that are jobs into tasks that the engine manages, if the target has such a task.

use skep_bpmn::model::{ElementKind, UserTask, UserTaskImplementation};
use skep_protocol::{Key, Rejection, UserTaskIntent, values};

use super::{Checked, Migration};
use crate::behaviours::incidents::Stop;
use crate::behaviours::user_tasks::Properties;
use crate::behaviours::{jobs as job_behaviour, user_tasks};
use crate::instances::ElementInstance;
use crate::processing::{Processing, Result};
use crate::tables::element_instances::ElementState;
use crate::tables::{incidents, jobs};

/// Source and target of a user task that becomes another kind of task.
fn converted<'a>(
    before: &'a ElementInstance,
    after: &'a ElementInstance,
) -> Option<(&'a UserTask, &'a UserTask)> {
    let (ElementKind::UserTask(was), ElementKind::UserTask(is)) =
        (&before.element().kind, &after.element().kind)
    else {
        return None;
    };
    let changes = was.implementation == UserTaskImplementation::JobWorker
        && is.implementation == UserTaskImplementation::Native;
    (changes && !before.is_body()).then_some((was, is))
}

/// Evaluates the properties of the task that will replace the job of a user task, if one will.
pub(super) fn prepare(
    p: &mut Processing,
    migration: &Migration,
    before: &ElementInstance,
) -> Result<Checked<Option<Properties>>> {
    if let Some(after) = migration.become_of(before)
        && let Some((source, target)) = converted(before, &after)
    {
        let has_incident = incidents::of_owner(p.txn, before.job_key)?.is_some();
        let Some(stored) = jobs::get(p.txn, before.job_key)?.filter(|_| !has_incident) else {
            return Ok(Err(Rejection::invalid_state(format!(
                "Expected to migrate process instance '{}' but user task '{}' has an incident or no job, \
                 so it cannot be converted. Resolve the incident first, or try again later",
                before.process_instance_key,
                before.element().id
            ))));
        };
        if before.state != ElementState::Activated {
            // The jobs of its listeners stay jobs.
            return Ok(Ok(None));
        }
        let headers = &stored.job.custom_headers;
        return match user_tasks::evaluate_migrated(p, &after, source, target, headers) {
            Ok(properties) => Ok(Ok(Some(properties))),
            Err(Stop::State(error)) => Err(error),
            Err(Stop::Incident(failure)) => Ok(Err(Rejection::invalid_state(format!(
                "Expected to migrate process instance '{}' but user task '{}' cannot be created. \
                 Correct the variables or the target process first: {}",
                before.process_instance_key,
                after.element().id,
                failure.message
            )))),
        };
    }
    Ok(Ok(None))
}

/// Replaces the job of a user task by a task with the prepared properties.
pub(super) fn convert(
    p: &mut Processing,
    before: &ElementInstance,
    after: &ElementInstance,
    properties: &Properties,
) -> Result<()> {
    let (_, target) = converted(before, after).expect("only such a task has prepared properties");
    let mut task = user_tasks::new_task(p, after, target, properties.clone())?;
    let key = Key(task.user_task_key);
    crate::tables::user_tasks::create(p.txn, key, &task);
    // The task is not new to its users, so no listeners run.
    p.event(key, UserTaskIntent::Creating, task.clone());
    p.event(
        key,
        UserTaskIntent::Created,
        values::UserTask {
            assignee: String::new(),
            ..task.clone()
        },
    );
    task.changed_attributes = vec![values::task_attributes::ASSIGNEE.to_owned()];
    p.event(key, UserTaskIntent::Assigning, task.clone());
    p.event(key, UserTaskIntent::Assigned, task);
    job_behaviour::cancel_for_user_task(p, before)
}
