//! USER_TASK: assigns, updates and completes user tasks, and goes on after the listeners of such a
//! change.

use skep_bpmn::model::TaskEvent;
use skep_protocol::values::task_attributes;
use skep_protocol::{Command, Intent, Key, RecordValue, Rejection, UserTaskIntent, values};

use crate::behaviours::task_listeners::{self, Change};
use crate::behaviours::{banned, deliveries};
use crate::json::Document;
use crate::processing::{Processing, Result};
use crate::tables::{task_transitions, user_tasks};

/// Evaluates a USER_TASK command.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::UserTask(value) = &command.value else {
        unreachable!("a USER_TASK command carries a user task");
    };
    match command.intent {
        Intent::UserTask(UserTaskIntent::Complete) => complete(p, command, value),
        Intent::UserTask(UserTaskIntent::Assign) => assign(p, command, value),
        Intent::UserTask(UserTaskIntent::Claim) => claim(p, command, value),
        Intent::UserTask(UserTaskIntent::Update) => update(p, command, value),
        Intent::UserTask(UserTaskIntent::CompleteTaskListener) => {
            task_listeners::complete(p, command, value)
        }
        Intent::UserTask(UserTaskIntent::DenyTaskListener) => {
            task_listeners::deny(p, command, value)
        }
        intent => {
            let reason = format!("{} is not supported by this version", intent.name());
            p.reject(command, Rejection::invalid_argument(reason));
            Ok(())
        }
    }
}

/// The task, if it may be changed; otherwise rejects the command.
fn existing(
    p: &mut Processing,
    command: &Command,
    action: &str,
) -> Result<Option<values::UserTask>> {
    let lead = format!("Expected to {action} user task with key '{}'", command.key);
    let Some(task) = user_tasks::get(p.txn, command.key)? else {
        let reason = format!("{lead}, but no such user task was found");
        p.reject(command, Rejection::not_found(reason));
        return Ok(None);
    };
    if banned::refuses(p, command, task.process_instance_key)? {
        return Ok(None);
    }
    if task.is_changing
        && let Some(transition) = task_transitions::get(p.txn, command.key)?
    {
        let reason = format!("{lead}, but it is in state '{}'", transition.state());
        p.reject(command, Rejection::invalid_state(reason));
        return Ok(None);
    }
    Ok(Some(task))
}

fn complete(p: &mut Processing, command: &Command, value: &values::UserTask) -> Result<()> {
    let Some(before) = existing(p, command, "complete")? else {
        return Ok(());
    };
    if let Err(rejection) = Document::from_client(&value.variables) {
        p.reject(command, rejection);
        return Ok(());
    }
    if deliveries::interrupt(
        p,
        command,
        Key(before.element_instance_key),
        &before.element_id,
    )? {
        return Ok(());
    }
    let task = values::UserTask {
        variables: value.variables.clone(),
        action: value.action.clone(),
        ..before.clone()
    };
    let change = Change::new(TaskEvent::Completing, task);
    task_listeners::begin(p, before, change, Some(command))
}

/// Assigns a task. An empty assignee removes the assignment.
fn assign(p: &mut Processing, command: &Command, value: &values::UserTask) -> Result<()> {
    match existing(p, command, "assign")? {
        Some(before) => give(p, command, before, value),
        None => Ok(()),
    }
}

fn claim(p: &mut Processing, command: &Command, value: &values::UserTask) -> Result<()> {
    let Some(before) = existing(p, command, "claim")? else {
        return Ok(());
    };
    let problem = if value.assignee.is_empty() {
        "provided assignee is empty"
    } else if !before.assignee.is_empty() && before.assignee != value.assignee {
        "it has already been assigned"
    } else {
        return give(p, command, before, value);
    };
    let reason = format!(
        "Expected to claim user task with key '{}', but {problem}",
        command.key
    );
    p.reject(command, Rejection::invalid_state(reason));
    Ok(())
}

fn give(
    p: &mut Processing,
    command: &Command,
    before: values::UserTask,
    value: &values::UserTask,
) -> Result<()> {
    let task = values::UserTask {
        assignee: value.assignee.clone(),
        action: value.action.clone(),
        ..before.clone()
    };
    let change = Change {
        is_claim: command.intent == Intent::UserTask(UserTaskIntent::Claim),
        ..Change::new(TaskEvent::Assigning, task)
    };
    task_listeners::begin(p, before, change, Some(command))
}

/// Changes only the attributes that the command lists.
fn update(p: &mut Processing, command: &Command, value: &values::UserTask) -> Result<()> {
    let Some(before) = existing(p, command, "update")? else {
        return Ok(());
    };
    let mut task = values::UserTask {
        action: value.action.clone(),
        ..before.clone()
    };
    for attribute in &value.changed_attributes {
        let is_known = attribute != task_attributes::ASSIGNEE;
        if !is_known || !task_listeners::copy(&mut task, value, attribute) {
            let reason = format!(
                "Expected to update user task with key '{}', but it has no attribute '{attribute}' that can be updated. \
                 Use 'candidateGroupsList', 'candidateUsersList', 'dueDate', 'followUpDate' or 'priority'",
                command.key
            );
            p.reject(command, Rejection::invalid_argument(reason));
            return Ok(());
        }
    }
    let change = Change::new(TaskEvent::Updating, task);
    task_listeners::begin(p, before, change, Some(command))
}
