//! Jobs of listeners: what the worker sees of the task, and what it may answer.

use std::sync::Arc;

use skep_bpmn::model::{TaskEvent, TaskListener};
use skep_protocol::values::{Job, JobKind, JobListenerEventType, UserTask, task_attributes};
use skep_protocol::{Key, Rejection};

use super::changes::{self, CORRECTABLE};
use super::{of_model, task_event};
use crate::behaviours::incidents::Step;
use crate::behaviours::{expressions, jobs, variables};
use crate::instances::ElementInstance;
use crate::json::{Document, ObjectBuilder, string};
use crate::processing::{Processing, Result};
use crate::tables::task_transitions::{self, TaskTransition};

/// The job of the next listener; `None` if all are done. `before` is the task in the state.
pub(super) fn prepare(
    p: &mut Processing,
    instance: &ElementInstance,
    before: &UserTask,
    transition: &TaskTransition,
) -> Step<Option<Job>> {
    let Some((job_type, retries)) = next(p, instance, before, transition)? else {
        return Ok(None);
    };
    let mut task = UserTask {
        changed_attributes: changes::changed(before, transition),
        variables: String::new(),
        is_changing: false,
        ..transition.task.clone()
    };
    if task.action.is_empty() && transition.event() == JobListenerEventType::Assigning {
        "assign".clone_into(&mut task.action);
    }
    Ok(Some(Job {
        kind: JobKind::TaskListener.into(),
        listener_event_type: transition.event,
        user_task: Some(Box::new(task.clone())),
        ..jobs::of_element(instance, job_type.into(), retries, headers(&task))
    }))
}

/// Type and retries of the next listener's job.
fn next(
    p: &mut Processing,
    instance: &ElementInstance,
    before: &UserTask,
    transition: &TaskTransition,
) -> Step<Option<(String, i32)>> {
    let done = transition.done as usize;
    if let Some(global) = transition.before.get(done) {
        return Ok(Some((global.job_type.clone(), global.retries)));
    }
    let process = Arc::clone(&instance.process);
    let event = task_event(transition.event());
    let in_model: Vec<&TaskListener> = of_model(&process, before, event).collect();
    let done = done - transition.before.len();
    if let Some(listener) = in_model.get(done) {
        let job_type = jobs::job_type(p, instance, &listener.job_type)?;
        let retries = expressions::number(p, instance.key, &listener.retries)?;
        return Ok(Some((job_type.to_string(), retries)));
    }
    let after = transition.after.get(done - in_model.len());
    Ok(after.map(|global| (global.job_type.clone(), global.retries)))
}

/// The headers of the model, and reserved ones for each attribute of the task that has a value.
fn headers(task: &UserTask) -> String {
    let mut object = ObjectBuilder::new();
    let of_model = Document::parse(&task.custom_headers).unwrap_or_default();
    for (key, value) in &of_model.entries {
        object.entry(key, value);
    }
    let mut reserve = |name: &str, value: String| {
        if !value.is_empty() {
            object.entry(&format!("io.camunda.zeebe:{name}"), &string(&value));
        }
    };
    let list = |names: &[String]| match names {
        [] => String::new(),
        names => {
            let names: Vec<String> = names.iter().map(|name| string(name)).collect();
            format!("[{}]", names.join(","))
        }
    };
    reserve("action", task.action.clone());
    reserve("assignee", task.assignee.clone());
    reserve("candidateGroups", list(&task.candidate_groups));
    reserve("candidateUsers", list(&task.candidate_users));
    reserve("changedAttributes", list(&task.changed_attributes));
    reserve("dueDate", task.due_date.clone());
    reserve("followUpDate", task.follow_up_date.clone());
    if task.form_key > 0 {
        reserve("formKey", task.form_key.to_string());
    }
    reserve("priority", task.priority.to_string());
    reserve("userTaskKey", task.user_task_key.to_string());
    object.finish()
}

/// Why the worker's answer cannot be accepted. Its job stays as it is.
pub(crate) fn refusal(
    p: &mut Processing,
    key: Key,
    job: &Job,
    sent: &Job,
) -> Result<Option<Rejection>> {
    let which = format!(
        "(job key '{key}', type '{}', processInstanceKey '{}')",
        job.job_type, job.process_instance_key
    );
    let refuse = |reason: String| Ok(Some(Rejection::invalid_argument(reason)));
    if !Document::parse(&sent.variables).is_ok_and(|document| document.is_empty()) {
        return refuse(format!(
            "Expected to complete a task listener job without variables, but some were provided {which}"
        ));
    }
    let Some(result) = &sent.result else {
        return Ok(None);
    };
    if result.is_ad_hoc {
        return refuse(format!(
            "Expected a result of type 'userTask' for a task listener job, but found 'adHocSubProcess' {which}"
        ));
    }
    let event = job.listener_event_type();
    let is_deniable = !matches!(
        event,
        JobListenerEventType::Creating | JobListenerEventType::Canceling
    );
    if result.denied && !is_deniable {
        return refuse(format!(
            "Denying result is not supported for '{}' task listener jobs {which}. \
             Only the following listener event types support denying: [ASSIGNING, COMPLETING, UPDATING]",
            event.name()
        ));
    }
    if result.denied && !result.corrected_attributes.is_empty() {
        return refuse(format!(
            "Expected a task listener job either to deny or to correct, but its result does both {which}"
        ));
    }
    let mut corrected = result.corrected_attributes.iter();
    if let Some(unknown) = corrected.find(|name| !CORRECTABLE.contains(&name.as_str())) {
        return refuse(format!(
            "Expected to correct an attribute of the user task, but '{unknown}' is not one of [{}] {which}",
            CORRECTABLE.join(", ")
        ));
    }
    let mut corrected = result.corrected_attributes.iter();
    if task_event(event) == TaskEvent::Creating
        && corrected.any(|name| name == task_attributes::ASSIGNEE)
    {
        let element = p.existing_instance(Key(job.element_instance_key))?;
        let transition = task_transitions::get(p.txn, element.user_task_key)?;
        if transition.is_some_and(|transition| transition.has_assignee_of_model) {
            return refuse(format!(
                "Expected to correct the assignee of a new user task, but the process gives it one. \
                 Correct it in an 'assigning' listener {which}"
            ));
        }
    }
    Ok(None)
}

/// The variables for the worker: those visible at the task, under those of the change.
pub(crate) fn variables_for(p: &mut Processing, job: &Job, names: &[String]) -> Result<String> {
    let scope = Key(job.element_instance_key);
    let visible = variables::visible_document(p, scope, names)?;
    let element = p.existing_instance(scope)?;
    let transition = task_transitions::get(p.txn, element.user_task_key)?;
    let given = transition.map(|transition| transition.task.variables);
    let given = Document::parse(&given.unwrap_or_default()).unwrap_or_default();
    if given.is_empty() {
        return Ok(visible);
    }
    let mut entries = Document::parse(&visible).unwrap_or_default().entries;
    let is_hidden = |name: &String| given.entries.iter().any(|(other, _)| other == name);
    entries.retain(|(name, _)| !is_hidden(name));
    let wanted = |name: &String| names.is_empty() || names.contains(name);
    entries.extend(given.entries.into_iter().filter(|(name, _)| wanted(name)));
    let mut object = ObjectBuilder::new();
    for (name, value) in &entries {
        object.entry(name, value);
    }
    Ok(object.finish())
}
