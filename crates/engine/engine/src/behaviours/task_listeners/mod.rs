//! Changes of user tasks, and the listeners for which they wait.
//!
//! A change is announced (such as ASSIGNING), then the job of each listener is done, one after the
//! other, and then the change is made (ASSIGNED). Without listeners all this is one step.
//!
//! **Invariants**
//! - A task has at most one pending change, in a table of its own. The task itself stays as it was
//!   until the change is made, so a denial only drops the change.
//! - While a change is pending, other commands about the task are refused. The end of its element
//!   drops the change, and makes the only one that is possible then: the cancellation.
//! - A client is answered when its change is made, denied or dropped, whoever leads by then.
//! - Listeners of all tasks are those of the moment at which the change began.

mod changes;
mod jobs;
mod requests;

use std::sync::Arc;

use skep_bpmn::model::{ElementKind, TaskEvent, TaskListener};
use skep_protocol::values::{self, JobListenerEventType, UserTask};
use skep_protocol::{
    Command, Key, ProcessInstanceIntent, Rejection, UserTaskIntent, VariableDocumentIntent,
};

pub(crate) use self::changes::{Change, copy};
use self::changes::{differences, with_attributes_of};
pub(crate) use self::jobs::{refusal, variables_for};
use self::requests::Waiting;
use crate::behaviours::incidents::{self, Stop};
use crate::behaviours::{events, global_listeners, instance_tree, lifecycle, variables};
use crate::definitions::Definition;
use crate::instances::ElementInstance;
use crate::json::Document;
use crate::processing::{Processing, Result};
use crate::tables::element_instances::ElementState;
use crate::tables::task_transitions::{self, GlobalJob, TaskTransition};
use crate::tables::user_tasks;

/// The listeners of a change that are not in the model, if anybody listens at all.
struct Globals {
    before: Vec<GlobalJob>,
    after: Vec<GlobalJob>,
}

/// Makes a change of a task, or begins to wait for its listeners. `before` is the task in the state,
/// and `command` the client's, if a client has asked for the change.
pub(crate) fn begin(
    p: &mut Processing,
    before: UserTask,
    change: Change,
    command: Option<&Command>,
) -> Result<()> {
    let key = Key(before.user_task_key);
    let Some(globals) = listening(p, &before, change.event)? else {
        return make_at_once(p, &before, change, command);
    };
    let asked = match (p.request, command) {
        (Some(request), Some(command)) => {
            let scope = before.element_instance_key;
            Some(requests::receive(p, scope, command, request)?)
        }
        _ => None,
    };
    let document_key = match &change.document {
        Some(document) => {
            let key = p.next_key()?;
            p.event(key, VariableDocumentIntent::Updating, document.clone());
            key
        }
        None => Key::NONE,
    };
    p.event(key, change.announcement(), change.announced(&before));
    let transition = TaskTransition {
        event: event_type(change.event).into(),
        is_claim: change.is_claim,
        has_assignee_of_model: change.event == TaskEvent::Creating
            && !change.task.assignee.is_empty(),
        task: change.task,
        done: 0,
        before: globals.before,
        after: globals.after,
        document: change.document,
        document_key: document_key.0.max(0),
        asked,
    };
    let marked = UserTask {
        is_changing: true,
        ..before
    };
    user_tasks::update(p.txn, key, &marked);
    go_on(p, key, transition)
}

/// Announces and makes a change to which nobody listens.
fn make_at_once(
    p: &mut Processing,
    before: &UserTask,
    change: Change,
    command: Option<&Command>,
) -> Result<()> {
    let key = Key(before.user_task_key);
    let announced = change.announced(before);
    let waiting = match command {
        Some(command) => match p.request {
            Some(request) => Waiting::Parked(requests::receive(
                p,
                before.element_instance_key,
                command,
                request,
            )?),
            None => Waiting::Here,
        },
        None => Waiting::Nobody,
    };
    let document_key = match &change.document {
        Some(_) => p.next_key()?,
        None => Key::NONE,
    };
    if let Some(document) = &change.document {
        p.event(
            document_key,
            VariableDocumentIntent::Updating,
            document.clone(),
        );
    }
    p.event(key, change.announcement(), announced.clone());
    make(p, announced, change, waiting, document_key)
}

/// Who listens to a change of a task; `None` if nobody does.
fn listening(p: &mut Processing, task: &UserTask, event: TaskEvent) -> Result<Option<Globals>> {
    let (before, after) = global_listeners::of_event(p, event)?;
    if before.is_empty() && after.is_empty() {
        let definition = Key(task.process_definition_key);
        let definition = p.definitions.process(p.txn, definition)?;
        let in_model = definition
            .is_some_and(|definition| of_model(&definition, task, event).next().is_some());
        if !in_model {
            return Ok(None);
        }
    }
    Ok(Some(Globals { before, after }))
}

/// The listeners of the model for an event, in their order.
fn of_model<'a>(
    definition: &'a Definition,
    task: &UserTask,
    event: TaskEvent,
) -> impl Iterator<Item = &'a TaskListener> + use<'a> {
    let element = definition.element_by_id(&task.element_id);
    let listeners = element.map_or(&[][..], |element| match &element.kind {
        ElementKind::UserTask(task) => &task.listeners[..],
        _ => &[],
    });
    let mut listeners = listeners.iter();
    std::iter::from_fn(move || listeners.find(|listener| listener.event == event))
}

/// Creates the job of the next listener, or makes the change if there is none left.
fn go_on(p: &mut Processing, key: Key, mut transition: TaskTransition) -> Result<()> {
    let instance = p.existing_instance(Key(transition.task.element_instance_key))?;
    let Some(before) = user_tasks::get(p.txn, key)? else {
        return Ok(());
    };
    match jobs::prepare(p, &instance, &before, &transition) {
        Ok(Some(job)) => {
            task_transitions::put(p.txn, key, &transition);
            crate::behaviours::jobs::create(p, &instance, job)
        }
        Ok(None) => finish(p, before, transition),
        Err(Stop::State(error)) => Err(error),
        Err(Stop::Incident(failure)) => {
            // All listeners are repeated once an operator has solved it.
            transition.done = 0;
            task_transitions::put(p.txn, key, &transition);
            incidents::raise(p, &instance, Key::NONE, failure)
        }
    }
}

/// Makes a change for which all listeners are done.
fn finish(p: &mut Processing, before: UserTask, transition: TaskTransition) -> Result<()> {
    task_transitions::delete(p.txn, Key(before.user_task_key));
    let event = task_event(transition.event());
    let before = UserTask {
        is_changing: false,
        ..before
    };
    // A migration may have changed the task meanwhile.
    let task = UserTask {
        changed_attributes: changes::changed(&before, &transition),
        action: transition.task.action.clone(),
        variables: transition.task.variables.clone(),
        ..with_attributes_of(&before, &transition.task)
    };
    let change = Change {
        event,
        is_claim: transition.is_claim,
        task: transition.task,
        document: transition.document,
    };
    if event == TaskEvent::Creating && !transition.has_assignee_of_model {
        // An assignee from a listener is part of the creation, and no assignment follows.
        let key = Key(task.user_task_key);
        user_tasks::update(p.txn, key, &stored(&task));
        p.event(key, UserTaskIntent::Created, task);
        return Ok(());
    }
    let waiting = match transition.asked {
        Some(asked) => Waiting::Parked(asked),
        None => Waiting::Nobody,
    };
    let document_key = Key(transition.document_key);
    make(p, task, change, waiting, document_key)
}

/// Makes a change: writes its event, and does what follows from it. `task` is what the event says.
fn make(
    p: &mut Processing,
    task: UserTask,
    change: Change,
    waiting: Waiting,
    document_key: Key,
) -> Result<()> {
    let key = Key(task.user_task_key);
    match change.event {
        TaskEvent::Creating => created(p, task),
        TaskEvent::Canceling => canceled(p, task),
        TaskEvent::Assigning => {
            user_tasks::update(p.txn, key, &stored(&task));
            waiting.tell(p, key, UserTaskIntent::Assigned, task.clone());
            waiting.answer(p, key, UserTaskIntent::Assigned, task)
        }
        TaskEvent::Updating => {
            user_tasks::update(p.txn, key, &stored(&task));
            waiting.tell(p, key, UserTaskIntent::Updated, task.clone());
            match change.document {
                Some(document) => set_variables(p, document_key, document, waiting),
                None => waiting.answer(p, key, UserTaskIntent::Updated, task),
            }
        }
        TaskEvent::Completing => {
            user_tasks::delete(p.txn, key);
            let instance = p.existing_instance(Key(task.element_instance_key))?;
            p.instances
                .change(instance.key, |instance| instance.user_task_key = Key::NONE);
            waiting.tell(p, key, UserTaskIntent::Completed, task.clone());
            events::queue(p, &instance, instance.element, &task.variables)?;
            lifecycle::schedule_completion(p, &instance);
            waiting.answer(p, key, UserTaskIntent::Completed, task)
        }
    }
}

/// A task as it is kept, without what belongs to one change.
fn stored(task: &UserTask) -> UserTask {
    UserTask {
        changed_attributes: Vec::new(),
        action: String::new(),
        variables: String::new(),
        is_changing: false,
        ..task.clone()
    }
}

/// Writes CREATED of a task that is in the state. If it has an assignee, the assignment follows,
/// with its own listeners.
fn created(p: &mut Processing, task: UserTask) -> Result<()> {
    let key = Key(task.user_task_key);
    let unassigned = UserTask {
        assignee: String::new(),
        ..task.clone()
    };
    let before = stored(&unassigned);
    user_tasks::update(p.txn, key, &before);
    p.event(key, UserTaskIntent::Created, unassigned);
    assign_first(p, before, task.assignee)
}

/// Gives a task that was just created to the assignee of its model, if there is one.
fn assign_first(p: &mut Processing, before: UserTask, assignee: String) -> Result<()> {
    if assignee.is_empty() {
        return Ok(());
    }
    let task = UserTask {
        assignee,
        ..before.clone()
    };
    begin(p, before, Change::new(TaskEvent::Assigning, task), None)
}

/// Sets the variables with which a client changes a task.
fn set_variables(
    p: &mut Processing,
    key: Key,
    document: values::VariableDocument,
    waiting: Waiting,
) -> Result<()> {
    let entries =
        Document::parse(&document.variables).expect("documents are checked before they are kept");
    let scope = Key(document.scope_key);
    match document.local {
        true => variables::merge_local(p, scope, entries)?,
        false => variables::propagate(p, scope, entries)?,
    }
    waiting.tell(p, key, VariableDocumentIntent::Updated, document.clone());
    waiting.answer(p, key, VariableDocumentIntent::Updated, document)
}

/// Creates a task: `task` is in no table yet.
pub(crate) fn create(p: &mut Processing, task: UserTask) -> Result<()> {
    let key = Key(task.user_task_key);
    let mut before = task.clone();
    let assignee = std::mem::take(&mut before.assignee);
    user_tasks::create(p.txn, key, &before);
    if listening(p, &before, TaskEvent::Creating)?.is_some() {
        return begin(p, before, Change::new(TaskEvent::Creating, task), None);
    }
    p.event(key, UserTaskIntent::Creating, task);
    p.event(key, UserTaskIntent::Created, before.clone());
    assign_first(p, before, assignee)
}

/// Notes that the job of a listener is done, and schedules what its worker has decided.
pub(crate) fn job_completed(
    p: &mut Processing,
    instance: &ElementInstance,
    result: Option<&values::JobResult>,
) -> Result<()> {
    let key = instance.user_task_key;
    let Some(mut transition) = task_transitions::get(p.txn, key)? else {
        panic!("user task {key} has a listener's job but no pending change");
    };
    transition.done += 1;
    task_transitions::put(p.txn, key, &transition);
    let (mut task, mut intent) = (transition.task, UserTaskIntent::CompleteTaskListener);
    task.variables = String::new();
    if let Some(result) = result {
        if result.denied {
            intent = UserTaskIntent::DenyTaskListener;
            task.denied_reason.clone_from(&result.denied_reason);
        } else {
            changes::correct(&mut task, result);
        }
    }
    p.follow_up(Command::new(key, intent, task));
    Ok(())
}

/// The pending change that a listener's command is about; otherwise rejects the command.
fn pending(p: &mut Processing, command: &Command) -> Result<Option<TaskTransition>> {
    let transition = task_transitions::get(p.txn, command.key)?;
    if let Some(transition) = transition {
        let element = Key(transition.task.element_instance_key);
        // The end of the element has replaced the change, and has listeners of its own.
        if !p.existing_instance(element)?.job_key.is_some() {
            return Ok(Some(transition));
        }
    }
    let reason = format!(
        "Expected a change of the user task with key '{}' to wait for this listener, but none does",
        command.key
    );
    p.reject(command, Rejection::invalid_state(reason));
    Ok(None)
}

/// Goes on after a listener: keeps its corrections, and lets the next one run.
pub(crate) fn complete(p: &mut Processing, command: &Command, value: &UserTask) -> Result<()> {
    let Some(mut transition) = pending(p, command)? else {
        return Ok(());
    };
    let corrected = differences(&transition.task, value);
    if !corrected.is_empty() {
        transition.task = with_attributes_of(&transition.task, value);
        let mut listed = value.changed_attributes.clone();
        listed.retain(|name| corrected.contains(name));
        let task = UserTask {
            changed_attributes: listed,
            variables: String::new(),
            ..transition.task.clone()
        };
        p.event(command.key, UserTaskIntent::Corrected, task);
    }
    go_on(p, command.key, transition)
}

/// Drops a change that a listener has denied.
pub(crate) fn deny(p: &mut Processing, command: &Command, value: &UserTask) -> Result<()> {
    let Some(transition) = pending(p, command)? else {
        return Ok(());
    };
    let Some(task) = user_tasks::get(p.txn, command.key)? else {
        return Ok(());
    };
    let (key, task) = (command.key, stored(&task));
    task_transitions::delete(p.txn, key);
    user_tasks::update(p.txn, key, &task);
    let (intent, what) = match task_event(transition.event()) {
        TaskEvent::Completing => (
            UserTaskIntent::CompletionDenied,
            "Completion of the User Task",
        ),
        TaskEvent::Updating => (UserTaskIntent::UpdateDenied, "Update of the User Task"),
        _ => (
            UserTaskIntent::AssignmentDenied,
            "Assignment of the User Task",
        ),
    };
    let denied = UserTask {
        denied_reason: value.denied_reason.clone(),
        ..task
    };
    p.event(key, intent, denied);
    let (mut what, mut about) = (what, key);
    if let Some(document) = transition.document {
        (what, about) = (
            "Variable update for user task instance",
            Key(document.scope_key),
        );
        let key = Key(transition.document_key);
        let waiting = transition
            .asked
            .clone()
            .map_or(Waiting::Nobody, Waiting::Parked);
        waiting.tell(p, key, VariableDocumentIntent::UpdateDenied, document);
    }
    let mut reason = format!("{what} with key '{about}' was denied by Task Listener.");
    if !value.denied_reason.is_empty() {
        reason.push_str(&format!(" Reason to deny: '{}'", value.denied_reason));
    }
    requests::refuse(p, transition.asked, Rejection::invalid_state(reason));
    Ok(())
}

/// Cancels the task of an element that ends. Returns whether listeners run first, which
/// [`cancel_later`] begins.
pub(crate) fn cancel(p: &mut Processing, instance: &ElementInstance) -> Result<bool> {
    let Some(task) = ending(p, instance)? else {
        return Ok(false);
    };
    if listening(p, &task, TaskEvent::Canceling)?.is_some() {
        return Ok(true);
    }
    cancel_now(p, task)?;
    Ok(false)
}

/// Cancels the user task of an element that a rewind abandons.
pub(crate) fn cancel_without_listeners(
    p: &mut Processing,
    instance: &ElementInstance,
) -> Result<()> {
    ending(p, instance)?.map_or(Ok(()), |task| cancel_now(p, task))
}

/// The task of an element that ends, without the change that was pending.
fn ending(p: &mut Processing, instance: &ElementInstance) -> Result<Option<UserTask>> {
    let key = instance.user_task_key;
    if !key.is_some() {
        return Ok(None);
    }
    let Some(mut task) = user_tasks::get(p.txn, key)? else {
        return Ok(None);
    };
    if task.is_changing {
        task.is_changing = false;
        user_tasks::update(p.txn, key, &task);
        if let Some(transition) = task_transitions::get(p.txn, key)? {
            task_transitions::delete(p.txn, key);
            let reason = format!(
                "Expected to change user task with key '{key}', but it was canceled before its listeners were done"
            );
            requests::refuse(p, transition.asked, Rejection::invalid_state(reason));
        }
    }
    Ok(Some(task))
}

fn cancel_now(p: &mut Processing, task: UserTask) -> Result<()> {
    let key = Key(task.user_task_key);
    p.event(key, UserTaskIntent::Canceling, task.clone());
    forget(p, &task)?;
    p.event(key, UserTaskIntent::Canceled, task);
    Ok(())
}

fn forget(p: &mut Processing, task: &UserTask) -> Result<()> {
    user_tasks::delete(p.txn, Key(task.user_task_key));
    let element = Key(task.element_instance_key);
    p.existing_instance(element)?;
    p.instances
        .change(element, |instance| instance.user_task_key = Key::NONE);
    Ok(())
}

/// Begins the cancellation of a task whose element has nothing else to end.
pub(crate) fn cancel_later(p: &mut Processing, instance: &ElementInstance) -> Result<()> {
    let Some(task) = user_tasks::get(p.txn, instance.user_task_key)? else {
        return Ok(());
    };
    let change = Change::new(TaskEvent::Canceling, task.clone());
    begin(p, task, change, None)
}

/// Writes CANCELED after the listeners, and lets the element end.
fn canceled(p: &mut Processing, task: UserTask) -> Result<()> {
    forget(p, &task)?;
    let instance = p.existing_instance(Key(task.element_instance_key))?;
    p.event(Key(task.user_task_key), UserTaskIntent::Canceled, task);
    p.follow_up(Command::new(
        instance.key,
        ProcessInstanceIntent::ContinueTerminatingElement,
        instance.value(),
    ));
    Ok(())
}

/// Cancels the tasks in an element instance that a modification terminates: their listeners do not
/// run.
pub(crate) fn leave_out(p: &mut Processing, terminated: &ElementInstance) -> Result<()> {
    let (before, after) = global_listeners::of_event(p, TaskEvent::Canceling)?;
    let definition = Arc::clone(&terminated.process);
    let mut elements = definition.elements.iter();
    let listens = !before.is_empty()
        || !after.is_empty()
        || elements.any(|element| match &element.kind {
            ElementKind::UserTask(task) => {
                let mut listeners = task.listeners.iter();
                listeners.any(|listener| listener.event == TaskEvent::Canceling)
            }
            _ => false,
        });
    if !listens {
        return Ok(());
    }
    for instance in instance_tree::all(p, terminated)? {
        let Some(task) = ending(p, &instance)? else {
            continue;
        };
        crate::behaviours::jobs::cancel_of(p, &instance)?;
        if instance.state == ElementState::Terminating {
            // It has waited for its listeners, and now ends without its boundary event.
            incidents::resolve_of(p, instance.key)?;
            p.instances
                .change(instance.key, |it| it.interrupted_by = None);
            canceled(p, task)?;
        } else {
            cancel_now(p, task)?;
        }
    }
    Ok(())
}

/// Runs all listeners of a pending change again, after an operator has solved why one of them could
/// not begin.
pub(crate) fn repeat(p: &mut Processing, instance: &ElementInstance) -> Result<()> {
    let key = instance.user_task_key;
    if !key.is_some() || instance.job_key.is_some() {
        return Ok(());
    }
    match task_transitions::get(p.txn, key)? {
        Some(transition) => go_on(p, key, transition),
        None => Ok(()),
    }
}

/// Whether a pending change that a client brings has what the engine relies on.
pub(crate) fn is_sound(transition: &TaskTransition, element: i64) -> bool {
    let is_document = |text: &str| Document::parse(text).is_ok();
    let mut events = [
        TaskEvent::Creating,
        TaskEvent::Assigning,
        TaskEvent::Updating,
        TaskEvent::Completing,
        TaskEvent::Canceling,
    ]
    .into_iter();
    events.any(|event| event_type(event) == transition.event())
        && transition.task.element_instance_key == element
        && is_document(&transition.task.variables)
        && transition.document.as_ref().is_none_or(|document| {
            document.scope_key == element && is_document(&document.variables)
        })
}

/// Lets the listeners of a change run again whose process instance comes back from the past.
pub(crate) fn bring_back(
    p: &mut Processing,
    instance: &ElementInstance,
    mut transition: TaskTransition,
) -> Result<()> {
    transition.done = 0;
    transition.asked = None;
    if transition.document.is_some() {
        transition.document_key = p.next_key()?.0;
    }
    go_on(p, instance.user_task_key, transition)
}

/// The type of the jobs of an event's listeners.
pub(crate) const fn event_type(event: TaskEvent) -> JobListenerEventType {
    match event {
        TaskEvent::Creating => JobListenerEventType::Creating,
        TaskEvent::Assigning => JobListenerEventType::Assigning,
        TaskEvent::Updating => JobListenerEventType::Updating,
        TaskEvent::Completing => JobListenerEventType::Completing,
        TaskEvent::Canceling => JobListenerEventType::Canceling,
    }
}

/// The event of a pending change.
fn task_event(event: JobListenerEventType) -> TaskEvent {
    match event {
        JobListenerEventType::Creating => TaskEvent::Creating,
        JobListenerEventType::Assigning => TaskEvent::Assigning,
        JobListenerEventType::Updating => TaskEvent::Updating,
        JobListenerEventType::Completing => TaskEvent::Completing,
        JobListenerEventType::Canceling => TaskEvent::Canceling,
        other => panic!("a user task has no change called {}", other.name()),
    }
}
