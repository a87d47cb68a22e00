//! Suspended process instances: nothing in them goes on until they are resumed.
//!
//! - Steps of such an instance, and what its timers trigger, wait in their order ([`holds`]).
//! - Its jobs are not handed out, and reports about those that workers have are refused
//!   ([`refuses`]). A worker that was refused has lost its job: it is handed out again.
//! - Its subscriptions for messages are closed, and opened again. Signals pass it by.
//! - What ends elements goes on, so that it can be cancelled, and so that errors of the process
//!   instances that it has called leave no trace of these.
//! - The instances that it has called go on. Their ends wait like its own steps.
//!
//! **Invariants**
//! - As long as no instance is suspended, nothing is read here.
//! - An instance with very many elements is suspended and resumed in portions, each by another
//!   command. None of its steps goes on between them.

use skep_protocol::{
    BufferedCommandIntent, Command, Intent, JobIntent, Key, ProcessInstanceBatchIntent,
    ProcessInstanceIntent, RecordValue, Rejection, TimerIntent, UserTaskIntent, values,
};

use crate::behaviours::banned::process_instance_of;
use crate::behaviours::{deliveries, events, jobs as job_behaviour, messages, subscriptions};
use crate::instances::ElementInstance;
use crate::limits;
use crate::processing::{Processing, Result};
use crate::tables::element_instances::{self, ElementState};
use crate::tables::jobs::{self, JobState, StoredJob};
use crate::tables::suspensions::{self, Phase, Suspension, Withdrawn};
use crate::tables::{process_message_subscriptions, timers};

/// Whether any process instance is suspended, or was until a moment ago.
fn is_any(p: &mut Processing) -> Result<bool> {
    if let Some(known) = p.remembered.any_suspended {
        return Ok(known);
    }
    let any = suspensions::any(p.txn)?;
    p.remembered.any_suspended = Some(any);
    Ok(any)
}

/// Whether a process instance is suspended.
pub(crate) fn is_suspended(p: &mut Processing, process_instance: Key) -> Result<bool> {
    if !is_any(p)? {
        return Ok(false);
    }
    let found = suspensions::get(p.txn, process_instance)?;
    Ok(found.is_some_and(|found| found.phase() == Phase::Suspended))
}

/// Lets a command wait if it would bring a suspended instance forward. Returns whether it does.
pub(crate) fn holds(p: &mut Processing, command: &Command) -> Result<bool> {
    if !is_any(p)? || goes_on(command.intent) {
        return Ok(false);
    }
    let Some(instance) = process_instance_of(command) else {
        return Ok(false);
    };
    if !is_suspended(p, instance)? || is_of_ending_task(p, command)? {
        return Ok(false);
    }
    suspensions::keep_command(p.txn, instance, p.source, command);
    if let RecordValue::Timer(timer) = &command.value {
        // Otherwise it would be due all the time.
        timers::forget_due_date(p.txn, command.key, timer);
    }
    record_timer(p, command, TimerIntent::Suspended)?;
    let key = p.next_key()?;
    p.event(
        key,
        BufferedCommandIntent::Buffered,
        written(instance, command),
    );
    Ok(true)
}

/// Writes an event of the timer that a command triggers, if it does.
fn record_timer(p: &mut Processing, command: &Command, intent: TimerIntent) -> Result<()> {
    if let RecordValue::Timer(timer) = &command.value
        && let Some(timer) = timers::get(p.txn, timers::owner(timer), command.key)?
    {
        p.event(command.key, intent, timer);
    }
    Ok(())
}

fn written(process_instance: Key, command: &Command) -> values::BufferedCommand {
    values::BufferedCommand::new(
        process_instance,
        command.key,
        command.intent,
        &command.value,
    )
}

/// Whether a command about a suspended instance is evaluated at once: its processor knows what to
/// do, or something ends.
const fn goes_on(intent: Intent) -> bool {
    match intent {
        Intent::ProcessInstance(intent) => !matches!(
            intent,
            ProcessInstanceIntent::ActivateElement
                | ProcessInstanceIntent::CompleteElement
                | ProcessInstanceIntent::CompleteExecutionListener
        ),
        Intent::ProcessInstanceBatch(intent) => {
            matches!(intent, ProcessInstanceBatchIntent::Terminate)
        }
        Intent::UserTask(intent) => matches!(intent, UserTaskIntent::Cancel),
        Intent::Job(_)
        | Intent::ProcessMessageSubscription(_)
        | Intent::BatchOperationExecution(_) => true,
        _ => false,
    }
}

/// Refuses a client's command if it is about a suspended instance. Returns whether it did.
pub(crate) fn refuses(
    p: &mut Processing,
    command: &Command,
    process_instance: Key,
) -> Result<bool> {
    if !is_suspended(p, process_instance)? || is_allowed(p, command)? {
        return Ok(false);
    }
    let reason = format!(
        "Expected to execute {} {}, but process instance '{process_instance}' is suspended. Resume it first",
        command.intent.value_type().name(),
        command.intent.name()
    );
    p.reject(command, Rejection::invalid_state(reason));
    let is_report = matches!(
        command.intent,
        Intent::Job(JobIntent::Complete | JobIntent::Fail | JobIntent::ThrowError)
    );
    if is_report
        && let Some(job) = jobs::get(p.txn, command.key)?
        && job.state() == JobState::Activated
    {
        withdraw_job(p, process_instance, command.key, &job);
    }
    Ok(true)
}

/// Variables can be set, apart from those of a user task, whose listeners would have to agree. What
/// is left to do for an element that ends is done.
fn is_allowed(p: &mut Processing, command: &Command) -> Result<bool> {
    match (&command.value, command.intent) {
        (RecordValue::VariableDocument(document), _) => {
            let scope = p.instance(Key(document.scope_key))?;
            Ok(scope.is_some_and(|scope| !scope.user_task_key.is_some()))
        }
        (_, Intent::Job(JobIntent::Yield)) => Ok(true),
        (RecordValue::Job(_), _) => match jobs::get(p.txn, command.key)? {
            Some(job) => is_of_ending(p, &job),
            None => Ok(false),
        },
        _ => Ok(false),
    }
}

/// Whether a job belongs to an element that is being terminated, which waits for it.
fn is_of_ending(p: &mut Processing, job: &StoredJob) -> Result<bool> {
    is_ending(p, job.job.element_instance_key)
}

/// Whether a command goes on after a listener for which an element that is being terminated waits.
fn is_of_ending_task(p: &mut Processing, command: &Command) -> Result<bool> {
    match &command.value {
        RecordValue::UserTask(task) => is_ending(p, task.element_instance_key),
        _ => Ok(false),
    }
}

fn is_ending(p: &mut Processing, element: i64) -> Result<bool> {
    let element = p.instance(Key(element))?;
    Ok(element.is_some_and(|element| element.state == ElementState::Terminating))
}

/// Withdraws a job that would become available if its instance is suspended. Returns whether it did.
pub(crate) fn keeps_job(p: &mut Processing, key: Key, job: &StoredJob) -> Result<bool> {
    let instance = Key(job.job.process_instance_key);
    if !is_suspended(p, instance)? || is_of_ending(p, job)? {
        return Ok(false);
    }
    withdraw_job(p, instance, key, job);
    Ok(true)
}

/// Writes JOB SUSPENDED.
fn withdraw_job(p: &mut Processing, process_instance: Key, key: Key, before: &StoredJob) {
    let mut after = before.clone();
    after.state = JobState::Suspended.into();
    after.job.deadline = -1;
    after.job.recurring_time = -1;
    after.job.worker.clear();
    job_behaviour::change(p, key, before, &after);
    suspensions::keep(p.txn, process_instance, Withdrawn::Job(key));
    p.event(key, JobIntent::Suspended, after.job);
}

/// Suspends a process instance, and withdraws the first of its jobs and subscriptions.
pub(crate) fn suspend(p: &mut Processing, instance: &ElementInstance) -> Result<()> {
    let suspension = Suspension {
        path: vec![instance.key.0],
        ..Suspension::default()
    };
    suspensions::add(p.txn, instance.key, &suspension)?;
    p.remembered.any_suspended = Some(true);
    withdraw_next(p, instance.key)
}

/// Withdraws the next jobs and subscriptions of a suspended instance, and schedules the rest.
pub(crate) fn withdraw_next(p: &mut Processing, instance: Key) -> Result<()> {
    let found = suspensions::get(p.txn, instance)?;
    let Some(mut suspension) = found.filter(|found| found.phase() == Phase::Suspended) else {
        return Ok(());
    };
    p.instances.flush(p.txn);
    let mut path: Vec<Key> = suspension.path.into_iter().map(Key).collect();
    for _ in 0..limits::SUSPENDED_AT_ONCE {
        let Some(&next) = path.last() else { break };
        // It may have ended since the last portion.
        if let Some(element) = p.instance(next)? {
            withdraw(p, &element)?;
        }
        advance(p, &mut path)?;
        if p.is_long() {
            break;
        }
    }
    let is_whole = path.is_empty();
    suspension.path = path.into_iter().map(|key| key.0).collect();
    suspensions::set(p.txn, instance, &suspension);
    if !is_whole {
        let root = p.existing_instance(instance)?;
        let intent = ProcessInstanceIntent::Suspend;
        p.follow_up(Command::new(instance, intent, root.value()));
    }
    Ok(())
}

/// Goes on to the next element instance: each scope comes before what is in it.
fn advance(p: &Processing, path: &mut Vec<Key>) -> Result<()> {
    let (mut scope, mut after) = (path.last().copied(), Key(0));
    while let Some(around) = scope {
        let next = element_instances::children(p.txn, around, after, 1)?;
        if let Some(&next) = next.first() {
            path.push(next);
            return Ok(());
        }
        after = around;
        path.pop();
        scope = path.last().copied();
    }
    Ok(())
}

/// Withdraws the job of an element instance if it waits for a worker, and its subscriptions for
/// messages.
fn withdraw(p: &mut Processing, element: &ElementInstance) -> Result<()> {
    if element.state == ElementState::Terminating {
        // It waits for its job in order to end.
        return Ok(());
    }
    let instance = element.process_instance_key;
    if element.job_key.is_some()
        && let Some(job) = jobs::get(p.txn, element.job_key)?
        && job.state() == JobState::Activatable
    {
        withdraw_job(p, instance, element.job_key, &job);
    }
    let mut events = subscriptions::events(element).into_iter();
    if events.all(|event| event.awaited_message().is_none()) {
        return Ok(());
    }
    for (key, subscription) in process_message_subscriptions::of(p.txn, element.key)? {
        if subscription.state != process_message_subscriptions::CLOSING {
            let withdrawn = Withdrawn::Subscription(key, subscription);
            suspensions::keep(p.txn, instance, withdrawn);
        }
    }
    messages::close_where(p, element.key, &|_| true)
}

/// Begins to resume a suspended instance.
pub(crate) fn resume(p: &mut Processing, instance: &ElementInstance) -> Result<()> {
    leave(p, instance.key, Phase::Resuming)
}

/// Drops what waits for a process instance that is being terminated.
pub(crate) fn instance_ends(p: &mut Processing, instance: &ElementInstance) -> Result<()> {
    if !instance.is_process() || !is_any(p)? {
        return Ok(());
    }
    let Some(mut suspension) = suspensions::get(p.txn, instance.key)? else {
        return Ok(());
    };
    if suspension.phase() == Phase::Suspended {
        return leave(p, instance.key, Phase::Ending);
    }
    // The next portion is on its way.
    suspension.phase = Phase::Ending.into();
    suspensions::set(p.txn, instance.key, &suspension);
    Ok(())
}

/// Deletes the suspension of a process instance with all that waits, and returns its phase.
pub(crate) fn discard(p: &mut Processing, instance: &ElementInstance) -> Result<Option<Phase>> {
    if !instance.is_process() || !is_any(p)? {
        return Ok(None);
    }
    let key = instance.key;
    let phase = suspensions::get(p.txn, key)?.map(|it| it.phase());
    for (position, _) in suspensions::commands(p.txn, key, 0, usize::MAX)? {
        suspensions::delete_command(p.txn, key, position);
    }
    for one in suspensions::withdrawn(p.txn, key, 0, usize::MAX)? {
        suspensions::delete_withdrawn(p.txn, key, one.key());
    }
    complete(p, key)?;
    Ok(phase)
}

fn leave(p: &mut Processing, instance: Key, phase: Phase) -> Result<()> {
    let suspension = Suspension {
        phase: phase.into(),
        ..Suspension::default()
    };
    suspensions::set(p.txn, instance, &suspension);
    go_on(p, instance);
    Ok(())
}

/// Schedules the next commands that have waited.
fn go_on(p: &mut Processing, instance: Key) {
    let next = values::BufferedCommand {
        process_instance_key: instance.0,
        ..Default::default()
    };
    p.follow_up(Command::new(instance, BufferedCommandIntent::Drain, next));
}

/// Schedules the next step of a resumption.
fn schedule(p: &mut Processing, instance: Key, intent: ProcessInstanceIntent) {
    let value = values::ProcessInstance {
        process_instance_key: instance.0,
        flow_scope_key: Key::NONE.0,
        parent_process_instance_key: Key::NONE.0,
        parent_element_instance_key: Key::NONE.0,
        ..Default::default()
    };
    p.follow_up(Command::new(instance, intent, value));
}

/// Lets the next commands have their turn, or drops them if the instance ends.
pub(crate) fn drain_next(p: &mut Processing, instance: Key) -> Result<()> {
    let Some(mut suspension) = suspensions::get(p.txn, instance)? else {
        return Ok(());
    };
    let most = limits::RESUMED_AT_ONCE;
    let commands = suspensions::commands(p.txn, instance, suspension.reached, most)?;
    let is_last = commands.len() < most;
    suspension.reached = match commands.last() {
        Some((last, _)) if !is_last => last.0,
        _ => 0,
    };
    suspensions::set(p.txn, instance, &suspension);
    for (position, command) in commands {
        suspensions::delete_command(p.txn, instance, position);
        if suspension.phase() == Phase::Resuming {
            let key = p.next_key()?;
            p.event(
                key,
                BufferedCommandIntent::Drained,
                written(instance, &command),
            );
            record_timer(p, &command, TimerIntent::Resumed)?;
            match &command.value {
                // It must not come before the subscriptions for restored messages are open again.
                RecordValue::Timer(timer) if deliveries::inbox_of(p, instance)?.is_some() => {
                    timers::make_due_again(p.txn, timers::owner(timer), command.key)?;
                }
                _ => p.follow_up(command),
            }
        }
    }
    match is_last {
        true => schedule(p, instance, ProcessInstanceIntent::ResumeJobs),
        false => go_on(p, instance),
    }
    Ok(())
}

/// Gives the next jobs and subscriptions back, or drops them if the instance ends.
pub(crate) fn give_next_back(p: &mut Processing, instance: Key) -> Result<()> {
    let Some(mut suspension) = suspensions::get(p.txn, instance)? else {
        return Ok(());
    };
    let most = limits::RESUMED_AT_ONCE;
    let withdrawn = suspensions::withdrawn(p.txn, instance, suspension.reached, most)?;
    let is_last = withdrawn.len() < most;
    if let Some(last) = withdrawn.last() {
        suspension.reached = last.key().0;
        suspensions::set(p.txn, instance, &suspension);
    }
    for one in withdrawn {
        suspensions::delete_withdrawn(p.txn, instance, one.key());
        match one {
            _ if suspension.phase() != Phase::Resuming => {}
            Withdrawn::Job(key) => give_job_back(p, key)?,
            Withdrawn::Subscription(_, subscription) => open_again(p, subscription)?,
        }
    }
    let intent = match is_last {
        true => ProcessInstanceIntent::CompleteResuming,
        false => ProcessInstanceIntent::ResumeJobs,
    };
    schedule(p, instance, intent);
    Ok(())
}

/// Writes JOB RESUMED, if the job still exists.
fn give_job_back(p: &mut Processing, key: Key) -> Result<()> {
    let Some(before) = jobs::get(p.txn, key)?.filter(|job| job.state() == JobState::Suspended)
    else {
        return Ok(());
    };
    let mut after = before.clone();
    after.state = JobState::Activatable.into();
    job_behaviour::change(p, key, &before, &after);
    p.event(key, JobIntent::Resumed, after.job);
    Ok(())
}

/// Opens a subscription for a message again, if its event is still awaited.
fn open_again(p: &mut Processing, subscription: values::ProcessMessageSubscription) -> Result<()> {
    let element = Key(subscription.element_instance_key);
    if !events::is_awaited(p, element, &subscription.element_id)? {
        return Ok(());
    }
    let key = p.next_key()?;
    let subscription = values::ProcessMessageSubscription {
        state: process_message_subscriptions::OPENING,
        message_key: Key::NONE.0,
        variables: String::new(),
        is_awaited: false,
        ..subscription
    };
    messages::begin(p, key, subscription)
}

/// Ends the suspension. Returns whether there was one.
pub(crate) fn complete(p: &mut Processing, instance: Key) -> Result<bool> {
    if suspensions::get(p.txn, instance)?.is_none() {
        return Ok(false);
    }
    suspensions::delete(p.txn, instance)?;
    // Others may still be suspended.
    p.remembered.any_suspended = None;
    Ok(true)
}
