//! VARIABLE_DOCUMENT: sets variables for a client.

use skep_bpmn::model::TaskEvent;
use skep_protocol::{Command, Key, RecordValue, Rejection, VariableDocumentIntent, values};

use crate::behaviours::task_listeners::{self, Change};
use crate::behaviours::{banned, variables};
use crate::json::Document;
use crate::processing::{Processing, Result};
use crate::tables::{task_transitions, user_tasks};

/// Evaluates a VARIABLE_DOCUMENT command.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::VariableDocument(value) = &command.value else {
        unreachable!("a VARIABLE_DOCUMENT command carries a variable document");
    };
    // One that is being terminated may wait for a listener, which needs variables, too.
    let Some(scope) = p.instance(Key(value.scope_key))? else {
        let reason = format!(
            "Expected to update variables for element with key '{}', but no such element was found",
            value.scope_key
        );
        p.reject(command, Rejection::not_found(reason));
        return Ok(());
    };
    if banned::refuses(p, command, scope.process_instance_key.0)? {
        return Ok(());
    }
    let document = match Document::from_client(&value.variables) {
        Ok(document) => document,
        Err(rejection) => {
            p.reject(command, rejection);
            return Ok(());
        }
    };
    if scope.user_task_key.is_some() {
        return update_task(p, command, scope.user_task_key, value);
    }
    match value.local {
        true => variables::merge_local(p, scope.key, document)?,
        false => variables::propagate(p, scope.key, document)?,
    }
    let key = p.next_key()?;
    p.event(key, VariableDocumentIntent::Updated, value.clone());
    p.respond(key, VariableDocumentIntent::Updated, value.clone());
    Ok(())
}

/// Sets variables at a user task, which is an update of the task.
fn update_task(
    p: &mut Processing,
    command: &Command,
    key: Key,
    value: &values::VariableDocument,
) -> Result<()> {
    let Some(before) = user_tasks::get(p.txn, key)? else {
        panic!(
            "element instance {} has no user task {key}",
            value.scope_key
        );
    };
    if before.is_changing
        && let Some(transition) = task_transitions::get(p.txn, key)?
    {
        let reason = format!(
            "Expected to trigger update transition for user task with key '{key}', but it is in state '{}'",
            transition.state()
        );
        p.reject(command, Rejection::invalid_state(reason));
        return Ok(());
    }
    let task = values::UserTask {
        variables: value.variables.clone(),
        ..before.clone()
    };
    let change = Change {
        document: Some(value.clone()),
        ..Change::new(TaskEvent::Updating, task)
    };
    task_listeners::begin(p, before, change, Some(command))
}
