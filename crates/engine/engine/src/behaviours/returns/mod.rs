//! Process instances come back as they were at a moment of the past: ended ones by a restore or a
//! rewind, running ones by a rewind ([`replace`]).
//!
//! **Invariants**
//! - Everything that has ended gets a new key ([`keys`]), and an event as if it had just been
//!   created. So whoever reads the records sees something new, and the rest stays in the history.
//! - An ended instance comes back once, unless somebody insists. It never runs beside an instance
//!   with its unique business id or its start message's correlation key ([`duplicates`]).
//! - Buffered messages that the ended instance consumed go to an inbox of the new one. The buffer
//!   stays unchanged, so no other instance receives them a second time.
//! - What was about to happen at that moment happens now: steps are evaluated, messages that were on
//!   their way arrive, timers that are due fire. Jobs that a worker had are available again. One that
//!   was suspended is suspended again.
//! - Numbers and marks that follow from other data are not taken over, but derived again.
//! - An instance that was called comes back with its caller, or alone, and then returns nothing.
//! - If a change of a user task was waiting for listeners, all of them run again. The client that
//!   had asked for it has long been told that it failed.

mod check;
pub(crate) mod duplicates;
mod keys;
mod lineage;
mod replace;
pub(crate) mod watches;

use std::collections::BTreeMap;

use skep_protocol::{
    Command, CompensationSubscriptionIntent, ConditionalSubscriptionIntent, Feature,
    IncidentIntent, JobIntent, Key, MessageStartProcessInstanceRequestIntent, ProcessEventIntent,
    ProcessInstanceIntent, SignalSubscriptionIntent, TimerIntent, UserTaskIntent, routing, values,
};

use skep_protocol::values::JobListenerEventType;

use self::check::Refused;
pub(crate) use self::check::require_creation;
use self::keys::Keys;
use self::lineage::{Lineage, note_original_keys};
use self::replace::Present;
use crate::behaviours::{
    agents, business_ids, channel, conditions, deliveries, events, jobs as job_behaviour, messages,
    suspension, task_listeners,
};
use crate::instances::ElementInstance;
use crate::past::{Keyed, PastElement, PastInstance};
use crate::processing::{Processing, Result};
use crate::tables::element_instances::{ElementState, Given};
use crate::tables::jobs::{self, JobState, StoredJob};
use crate::tables::{
    compensation_subscriptions, event_triggers, inboxes, incidents, lists, message_start_events,
    process_message_subscriptions, signal_subscriptions, taken_sequence_flows, timers, user_tasks,
    variables,
};
use crate::traces;

/// Brings an instance back, and returns it. If it is refused, the caller has to revert what was
/// written.
pub(crate) fn bring_back(
    p: &mut Processing,
    mut past: PastInstance,
) -> Result<std::result::Result<ElementInstance, Refused>> {
    let lineage = Lineage::of(p, &past)?;
    let mut steps = match check::check(p, &past, &lineage)? {
        Ok(steps) => steps,
        Err(refused) => return Ok(Err(refused)),
    };
    stand_alone(&mut past);
    let mut present = match lineage.running() {
        Some(root) => Present::remove(p, root, &mut past)?,
        None => Present::default(),
    };
    let mut event = lineage.event(&past, &present);
    derive(&mut past);
    note_original_keys(p, &mut past, &present);
    Keys::renew(p, &mut past, &mut steps, &present.kept_keys)?;
    fill_inbox(p, &mut past);
    if lineage.running().is_none() {
        begin_trace(p, &mut past);
    }
    lineage.store(p, &past)?;
    event.called = lineage.called(&past);
    for element in &past.elements {
        present.store(p, element);
    }
    let messages = std::mem::take(&mut past.messages);
    let top = past.key();
    let suspended = past.elements.iter().filter(|element| element.is_suspended);
    let suspended: Vec<Key> = suspended.map(|element| Key(element.key)).collect();
    let mut subscriptions = Vec::new();
    for mut element in std::mem::take(&mut past.elements) {
        let instance = p.existing_instance(Key(element.key))?;
        subscriptions.append(&mut element.messages);
        let transition = element.task_transition.clone();
        if !present.tell(p, &instance)? {
            tell(p, &instance);
        }
        for agent in std::mem::take(&mut element.agents) {
            agents::restore(p, &instance, agent)?;
        }
        keep(p, &instance, element, &mut present)?;
        if let Some(transition) = transition {
            task_listeners::bring_back(p, &instance, transition)?;
        }
    }
    deliveries::turns::note_restored(p)?;
    open(p, subscriptions, &messages)?;
    for message in &messages {
        let element = Key(message.element_instance_key);
        events::trigger(p, element, &message.element_id, &message.variables)?;
    }
    for key in suspended {
        let instance = p.existing_instance(key)?;
        if instance.is_process() && instance.state != ElementState::Terminating {
            suspension::suspend(p, &instance)?;
            p.event(key, ProcessInstanceIntent::Suspended, instance.value());
        }
    }
    present.finish(p)?;
    event.deleted_variables = present.deleted_variables;
    lineage::tell(p, top, event);
    steps.into_iter().for_each(|step| p.follow_up(step));
    p.existing_instance(top).map(Ok)
}

/// Stores the restored messages. Elements refer to the inbox, so that other instances never have to
/// look for one.
fn fill_inbox(p: &mut Processing, past: &mut PastInstance) {
    let owner = past.key();
    let is_ranked = p.supports(Feature::Rewinds);
    // Backwards, so that a message that is listed twice has its first rank.
    for (index, message) in past.inbox.iter().enumerate().rev() {
        let rank = if is_ranked { index as u64 + 1 } else { 0 };
        inboxes::add(p.txn, owner, message, rank);
    }
    if is_ranked {
        deliveries::turns::begin(p, past);
    }
    for element in &mut past.elements {
        let given = Given {
            inbox: if past.inbox.is_empty() { 0 } else { owner.0 },
            ..element.instance.given.take().unwrap_or_default()
        };
        element.instance.given = (given != Given::default()).then_some(given);
    }
}

/// The former trace has ended, so the instance is sampled like a new one.
fn begin_trace(p: &Processing, past: &mut PastInstance) {
    let trace = traces::sample(p, past.key(), || None);
    for element in &mut past.elements {
        let given = Given {
            trace: trace.clone(),
            ..element.instance.given.take().unwrap_or_default()
        };
        element.instance.given = (given != Given::default()).then_some(given);
        element.instance.started_at = trace.as_ref().map_or(0, |_| p.now());
        if let Some(stored) = &mut element.job {
            (stored.job.attempt, stored.job.activated_at) = (0, 0);
        }
    }
}

/// Nobody has called the outermost instance, or waits for it.
fn stand_alone(past: &mut PastInstance) {
    let top = past.key().0;
    let depth = past.elements[0].instance.call_depth;
    for element in &mut past.elements {
        let instance = &mut element.instance;
        instance.call_depth = instance.call_depth.saturating_sub(depth);
        instance.has_awaited_result = false;
        if instance.process_instance_key == top {
            instance.parent_process_instance_key = Key::NONE.0;
            instance.parent_element_instance_key = Key::NONE.0;
        }
    }
}

/// Derives what follows from other data.
fn derive(past: &mut PastInstance) {
    let mut children: BTreeMap<i64, u32> = BTreeMap::new();
    for element in &past.elements {
        *children.entry(element.instance.flow_scope_key).or_default() += 1;
    }
    for element in &mut past.elements {
        // The suspension that an operator sees and means is the present one.
        element.is_suspended &= past.rewind.is_none();
        if element.task_transition.is_some() {
            // They are of a listener, and so is what went wrong.
            element.job = None;
            element.incidents.clear();
        }
        element.instance.children = children.get(&element.key).copied().unwrap_or_default();
        element.instance.has_variables = !element.variables.is_empty();
        element.instance.has_triggers = !element.triggers.is_empty();
        if element.job.is_none() {
            element.instance.job_key = 0;
        }
        if element.user_task.is_none() {
            element.instance.user_task_key = 0;
        }
    }
}

/// Writes the events that an element instance in its state has had.
fn tell(p: &mut Processing, instance: &ElementInstance) {
    use ProcessInstanceIntent as Intent;
    let intents: &[Intent] = match instance.state {
        // Its first event is still to come.
        ElementState::Created => &[],
        ElementState::Activating => &[Intent::ElementActivating],
        ElementState::Activated => &[Intent::ElementActivating, Intent::ElementActivated],
        ElementState::Completing => &[
            Intent::ElementActivating,
            Intent::ElementActivated,
            Intent::ElementCompleting,
        ],
        ElementState::Terminating => &[Intent::ElementActivating, Intent::ElementTerminating],
    };
    for &intent in intents {
        p.event(instance.key, intent, instance.value());
    }
}

/// Stores what belongs to an element instance, apart from its subscriptions for messages.
fn keep(
    p: &mut Processing,
    instance: &ElementInstance,
    element: PastElement,
    present: &mut Present,
) -> Result<()> {
    for list in element.lists {
        lists::put_part(p.txn, instance.key, list);
    }
    for flow in &element.taken_flows {
        taken_sequence_flows::create(p.txn, instance.key, flow);
    }
    for one in element.variables {
        variables::create(p.txn, instance.key, &one.name, &one.variable);
        tell_variable(p, instance, one.name, present)?;
    }
    if let Some(mut stored) = element.job {
        job_behaviour::add_original_key(instance, &mut stored.job);
        keep_job(p, instance.job_key, stored);
    }
    if let Some(task) = element.user_task {
        let key = instance.user_task_key;
        user_tasks::create(p.txn, key, &task);
        p.event(key, UserTaskIntent::Creating, task.clone());
        let waiting = element.task_transition.as_ref();
        if waiting.is_none_or(|waiting| waiting.event() != JobListenerEventType::Creating) {
            p.event(key, UserTaskIntent::Created, task);
        }
    }
    for trigger in element.triggers {
        event_triggers::create(p.txn, Key(trigger.key), &trigger.value);
        p.event(
            Key(trigger.key),
            ProcessEventIntent::Triggering,
            trigger.value,
        );
    }
    for timer in element.timers {
        timers::create(p.txn, Key(timer.key), &timer.value);
        p.event(Key(timer.key), TimerIntent::Created, timer.value);
    }
    for signal in element.signals {
        signal_subscriptions::insert(p.txn, &p.tenant, Key(signal.key), &signal.value);
        let intent = SignalSubscriptionIntent::Created;
        p.event(Key(signal.key), intent, signal.value);
    }
    for condition in element.conditions {
        let value = values::ConditionalSubscription {
            element_instance_key: instance.key.0,
            ..condition.value
        };
        conditions::keep(p, instance, Key(condition.key), &value)?;
        let intent = ConditionalSubscriptionIntent::Created;
        p.event(Key(condition.key), intent, value);
    }
    for one in element.compensations {
        compensation_subscriptions::insert(p.txn, Key(one.key), &one.value);
        let intent = CompensationSubscriptionIntent::Created;
        p.event(Key(one.key), intent, one.value);
    }
    for incident in element.incidents {
        incidents::create(p.txn, Key(incident.key), &incident.value);
        p.event(Key(incident.key), IncidentIntent::Created, incident.value);
    }
    business_ids::instance_began(p, instance);
    occupy(p, instance, &element.started_for)
}

/// Writes the event of a variable. A long list is stored in parts, and told as a whole.
fn tell_variable(
    p: &mut Processing,
    instance: &ElementInstance,
    name: String,
    present: &mut Present,
) -> Result<()> {
    let variable = variables::get(p.txn, instance.key, &name)?.unwrap_or_default();
    if let Some(intent) = present.variable_intent(instance.key, &name, &variable.value) {
        let value = variable_value(instance, name, variable.value);
        p.event(Key(variable.key), intent, value);
    }
    Ok(())
}

fn variable_value(scope: &ElementInstance, name: String, value: String) -> values::Variable {
    values::Variable {
        name,
        value,
        scope_key: scope.key.0,
        process_instance_key: scope.process_instance_key.0,
        process_definition_key: scope.process.key.0,
        bpmn_process_id: (&scope.process.id).into(),
    }
}

/// A job that a worker had is available again: the worker has lost it.
fn keep_job(p: &mut Processing, key: Key, mut stored: StoredJob) {
    if matches!(stored.state(), JobState::Activated | JobState::Suspended) {
        stored.state = JobState::Activatable.into();
        stored.job.deadline = -1;
        stored.job.worker.clear();
    }
    stored.is_skipped = false;
    stored.job.tenant = p.tenant.stored().into();
    jobs::create(p.txn, key, &stored);
    p.event(key, JobIntent::Created, stored.job.clone());
    match stored.state() {
        JobState::Failed => {
            p.event(key, JobIntent::Failed, stored.job);
        }
        JobState::ErrorThrown => {
            p.event(key, JobIntent::ErrorThrown, stored.job);
        }
        JobState::Activatable | JobState::Activated | JobState::Suspended => {
            job_behaviour::is_back(p, key, &stored);
        }
    }
}

/// Opens the subscriptions at the messages' partitions, which have closed the former ones. `arriving`
/// are messages on their way to the instance.
fn open(
    p: &mut Processing,
    mut subscriptions: Vec<Keyed<values::ProcessMessageSubscription>>,
    arriving: &[values::ProcessMessageSubscription],
) -> Result<()> {
    // The one that has waited longest gets a message first.
    subscriptions.sort_by_key(|subscription| subscription.key);
    for Keyed { key, value } in subscriptions {
        // The message that ends a subscription needs it no longer.
        let is_ended = value.interrupting
            && arriving.iter().any(|message| {
                (message.element_instance_key, &message.element_id)
                    == (value.element_instance_key, &value.element_id)
            });
        if !is_ended {
            let subscription = values::ProcessMessageSubscription {
                state: process_message_subscriptions::OPENING,
                ..value
            };
            messages::begin(p, Key(key), subscription)?;
        }
    }
    Ok(())
}

/// If a message with a correlation key had started the instance, no other one is started for this
/// key.
fn occupy(p: &mut Processing, instance: &ElementInstance, correlation_key: &str) -> Result<()> {
    let id = &instance.process.id;
    if correlation_key.is_empty() {
        return Ok(());
    }
    let partition = routing::message_partition(correlation_key, p.config.message_partitions);
    if partition == p.config.partition {
        if !message_start_events::is_started(p.txn, &p.tenant, id, correlation_key)? {
            message_start_events::set_started(p.txn, &p.tenant, id, correlation_key, instance.key);
        }
        return Ok(());
    }
    message_start_events::set_started_for_other(
        p.txn,
        id,
        correlation_key,
        instance.key,
        partition,
    );
    let started = values::MessageStartProcessInstanceRequest {
        message_key: Key::NONE.0,
        correlation_key: correlation_key.to_owned(),
        business_id: instance.business_id(),
        process_definition_key: instance.process.key.0,
        bpmn_process_id: id.to_string(),
        process_instance_key: instance.key.0,
        ..Default::default()
    };
    let intent = MessageStartProcessInstanceRequestIntent::Start;
    channel::send(p, partition, Command::new(Key::NONE, intent, started))
}

/// The commands that a past instance still had to evaluate.
fn decoded(steps: &[Vec<u8>]) -> Option<Vec<Command>> {
    let steps = steps.iter().map(|bytes| {
        let reader = &mut skep_protocol::wire::Reader::new(bytes);
        Command::decode(reader).ok()
    });
    steps.collect()
}
