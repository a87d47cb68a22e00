//! Message start events, and the instances that they start.
//!
//! **Invariants**
//! - Each partition has the message start events of the latest version of each process, and starts
//!   instances for the messages that it stores.
//! - If business ids are unique, a message waits while another instance of the process has its
//!   business id. Only the partition of the business id knows that, so it starts the instance for the
//!   partition that stores the message: see [`start_requests`].
//! - For each process id and non-empty correlation key, at most one instance started by a message
//!   is active. Meanwhile, further messages with this key are buffered; the end of the instance
//!   starts the next one.

use std::sync::Arc;

use skep_bpmn::model::{self, Trigger};
use skep_feel::Environment;
use skep_protocol::{
    Key, MessageStartEventSubscriptionIntent as Intent,
    MessageStartProcessInstanceRequestIntent as RequestIntent, PartitionId, values,
};

use crate::behaviours::{
    business_ids, distribution, instances, message_queues, messages as correlation, start_names,
    start_requests,
};
use crate::definitions::Definition;
use crate::instances::ElementInstance;
use crate::processing::{Processing, Result};
use crate::tables::element_instances::Given;
use crate::tables::message_queues::{self as queues, DeliveryId};
use crate::tables::{
    business_ids as business_ids_table, message_start_events as start_events,
    message_subscriptions, messages, processes,
};

/// The message start events of a process, each with its message name, or the reason why it has
/// none.
pub(crate) fn message_names<'a>(
    process: &'a model::Process,
    environment: &Environment,
) -> Vec<(&'a model::Element, std::result::Result<String, String>)> {
    let starts = process
        .scope()
        .start_events
        .iter()
        .map(|&index| process.element(index));
    starts
        .filter_map(|start| match start.trigger() {
            Some(Trigger::Message(message)) => Some((
                start,
                start_names::constant("message name", &message.name, environment),
            )),
            _ => None,
        })
        .collect()
}

/// Opens the message start events of a new latest version, and closes those of the previous one.
pub(crate) fn definition_deployed(p: &mut Processing, definition: Key) -> Result<()> {
    let Some(definition) = p.definitions.process(p.txn, definition)? else {
        return Ok(());
    };
    if let Some(before) =
        processes::version_below(p.txn, &p.tenant, &definition.id, definition.version)?
    {
        close(p, before.key())?;
    }
    let environment = p.config.environment(&p.context);
    for (start, name) in message_names(&definition, &environment) {
        // The name was evaluated during the deployment. One that depends on the clock may still
        // fail here; the start event then has no subscription.
        let Ok(message_name) = name else {
            continue;
        };
        let key = p.next_key()?;
        let subscription = subscription(&definition, start, message_name);
        start_events::insert(p.txn, &p.tenant, key, &subscription);
        p.event(key, Intent::Created, subscription);
    }
    Ok(())
}

/// Closes the message start events of a process definition.
pub(crate) fn close(p: &mut Processing, definition: Key) -> Result<()> {
    for (key, subscription) in start_events::of_process(p.txn, &p.tenant, definition)? {
        start_events::delete(p.txn, &p.tenant, &subscription);
        p.event(key, Intent::Deleted, subscription);
    }
    Ok(())
}

fn subscription(
    definition: &Definition,
    start: &model::Element,
    message_name: String,
) -> values::MessageStartEventSubscription {
    values::MessageStartEventSubscription {
        process_definition_key: definition.key.0,
        bpmn_process_id: definition.id.to_string(),
        start_event_id: start.id.to_string(),
        message_name,
        process_instance_key: Key::NONE.0,
        correlation_key: String::new(),
        message_key: Key::NONE.0,
        variables: String::new(),
        business_id: None,
    }
}

/// The start events at which a new message starts instances. `taken` are the processes of which an
/// instance has received it.
pub(crate) fn matching(
    p: &Processing,
    message: &values::Message,
    taken: &[String],
) -> Result<Vec<(Key, values::MessageStartEventSubscription)>> {
    let mut found: Vec<(Key, values::MessageStartEventSubscription)> = Vec::new();
    for (key, subscription) in start_events::of_name(p.txn, &p.tenant, &message.name)? {
        let id = &subscription.bpmn_process_id;
        let again =
            taken.contains(id) || found.iter().any(|(_, other)| other.bpmn_process_id == *id);
        if !again
            && is_free(p, id, &message.correlation_key)?
            && business_ids::taken(p, id, &message.business_id)?.is_none()
        {
            found.push((key, subscription));
        }
    }
    Ok(found)
}

fn is_free(p: &Processing, bpmn_process_id: &str, correlation_key: &str) -> Result<bool> {
    Ok(correlation_key.is_empty()
        || !start_events::is_started(p.txn, &p.tenant, bpmn_process_id, correlation_key)?)
}

/// Starts an instance at a message start event, and returns its key. If another partition has to do
/// that, it is asked to, and there is no key yet.
pub(crate) fn start(
    p: &mut Processing,
    key: Key,
    subscription: values::MessageStartEventSubscription,
    message_key: Key,
    message: &values::Message,
) -> Result<Option<Key>> {
    messages::mark_correlated(p.txn, message_key, &subscription.bpmn_process_id)?;
    match start_requests::partition_of(p, &message.business_id) {
        None => start_here(p, key, subscription, message_key, message, None).map(Some),
        Some(other) => request(p, other, &subscription, message_key, message).map(|()| None),
    }
}

/// Starts an instance on this partition. `key_partition` is that of the correlation key, if it is
/// another one.
fn start_here(
    p: &mut Processing,
    key: Key,
    mut subscription: values::MessageStartEventSubscription,
    message_key: Key,
    message: &values::Message,
    key_partition: Option<PartitionId>,
) -> Result<Key> {
    let definition_key = Key(subscription.process_definition_key);
    let definition: Arc<Definition> = p
        .definitions
        .process(p.txn, definition_key)?
        .expect("start events belong to deployed definitions");
    let start = definition
        .element_by_id(&subscription.start_event_id)
        .expect("a start event is an element of its definition")
        .index;
    let given = Given {
        business_id: message.business_id.clone(),
        ..Given::default()
    };
    let creator = instances::Creator {
        given: (given != Given::default()).then_some(given),
        trace_parent: message.trace_parent.as_deref(),
    };
    let instance = instances::create_given(
        p,
        &definition,
        creator,
        instances::Start::Event(start, &message.variables),
    )?;
    let (process_id, correlation_key) = (&subscription.bpmn_process_id, &message.correlation_key);
    match key_partition {
        _ if correlation_key.is_empty() => {}
        None => start_events::set_started(p.txn, &p.tenant, process_id, correlation_key, instance),
        Some(other) => {
            let txn = &mut *p.txn;
            start_events::set_started_for_other(txn, process_id, correlation_key, instance, other);
        }
    }
    subscription.process_instance_key = instance.0;
    subscription
        .correlation_key
        .clone_from(&message.correlation_key);
    subscription.message_key = message_key.0;
    subscription.variables.clone_from(&message.variables);
    subscription.business_id = Some(message.business_id.clone()).filter(|id| !id.is_empty());
    p.event(key, Intent::Correlated, subscription);
    Ok(instance)
}

/// Asks another partition to start an instance. Meanwhile the correlation key is occupied.
fn request(
    p: &mut Processing,
    partition: PartitionId,
    subscription: &values::MessageStartEventSubscription,
    message_key: Key,
    message: &values::Message,
) -> Result<()> {
    let process_id = &subscription.bpmn_process_id;
    if !message.correlation_key.is_empty() {
        start_events::occupy(
            p.txn,
            &p.tenant,
            process_id,
            &message.correlation_key,
            message_key,
        );
        let id = DeliveryId {
            correlation_key: &message.correlation_key,
            message: message_key,
            process_id,
        };
        message_queues::begin_delivery(p, id, Key::NONE, &message.business_id);
    }
    let mut others_wait = false;
    for other in business_ids_table::messages(p.txn, &p.tenant, &message.business_id)? {
        if messages::is_waiting(p.txn, other, process_id)? {
            others_wait = true;
            break;
        }
    }
    let request = values::MessageStartProcessInstanceRequest {
        message_key: message_key.0,
        message_name: message.name.clone(),
        correlation_key: message.correlation_key.clone(),
        business_id: message.business_id.clone(),
        process_definition_key: subscription.process_definition_key,
        bpmn_process_id: process_id.clone(),
        start_event_id: subscription.start_event_id.clone(),
        variables: message.variables.clone(),
        process_instance_key: Key::NONE.0,
        is_buffered: message.time_to_live > 0,
        others_wait,
        trace_parent: message.trace_parent.clone(),
    };
    start_requests::request(p, partition, request)
}

/// Starts an instance for a message of another partition, unless its business id is taken.
pub(crate) fn requested(
    p: &mut Processing,
    request: &values::MessageStartProcessInstanceRequest,
) -> Result<()> {
    let (process_id, business_id) = (&request.bpmn_process_id, &request.business_id);
    let message_key = Key(request.message_key);
    let asking = distribution::partition_of(message_key);
    if business_ids::taken(p, process_id, business_id)?.is_some() {
        if request.is_buffered || request.others_wait {
            business_ids_table::wait(p.txn, &p.tenant, process_id, business_id, asking)?;
        }
        return start_requests::answer(p, request, RequestIntent::RejectUniqueness, Key::NONE);
    }
    let Some((key, subscription)) = of_process(p, &request.message_name, process_id)? else {
        let intent = RequestIntent::RejectNoSubscription;
        return start_requests::answer(p, request, intent, Key::NONE);
    };
    let message = values::Message {
        name: request.message_name.clone(),
        correlation_key: request.correlation_key.clone(),
        variables: request.variables.clone(),
        business_id: business_id.clone(),
        trace_parent: request.trace_parent.clone(),
        ..values::Message::default()
    };
    let instance = start_here(p, key, subscription, message_key, &message, Some(asking))?;
    if request.others_wait {
        business_ids_table::wait(p.txn, &p.tenant, process_id, business_id, asking)?;
    }
    start_requests::answer(p, request, RequestIntent::Start, instance)
}

/// The start event of a process for messages with this name.
fn of_process(
    p: &Processing,
    message_name: &str,
    bpmn_process_id: &str,
) -> Result<Option<(Key, values::MessageStartEventSubscription)>> {
    let mut starts = start_events::of_name(p.txn, &p.tenant, message_name)?.into_iter();
    Ok(starts.find(|(_, start)| start.bpmn_process_id == bpmn_process_id))
}

/// Another partition has started an instance for a message. It occupies the correlation key now.
pub(crate) fn started(p: &mut Processing, request: &values::MessageStartProcessInstanceRequest) {
    let instance = Key(request.process_instance_key);
    let correlation_key = &request.correlation_key;
    if !correlation_key.is_empty() {
        start_events::pass_on(
            p.txn,
            &p.tenant,
            &request.bpmn_process_id,
            correlation_key,
            instance,
        );
    }
}

/// Another partition has started no instance for a message. If the message is still there, an
/// instance that waits may get it; otherwise it waits for its business id.
pub(crate) fn refused(
    p: &mut Processing,
    request: &values::MessageStartProcessInstanceRequest,
) -> Result<()> {
    let (key, process_id) = (Key(request.message_key), &request.bpmn_process_id);
    let buffered = messages::get(p.txn, key)?;
    if let Some(message) = buffered.filter(|message| message.deadline > p.now()) {
        correlation::take_back(p, key, queue(p, &message, process_id));
        match message_subscriptions::waiting_of(p.txn, &p.tenant, &message, process_id)? {
            Some(subscription) => correlation::correlate(p, subscription, key, &message)?,
            None => messages::mark_waiting(p.txn, key, process_id),
        }
    }
    let correlation_key = &request.correlation_key;
    if !correlation_key.is_empty()
        && start_events::free(p.txn, &p.tenant, process_id, correlation_key, key)?
    {
        start_next(p, process_id, correlation_key)?;
    }
    Ok(())
}

/// An instance on another partition has ended, or belongs to another process now.
pub(crate) fn released(
    p: &mut Processing,
    release: &values::MessageStartCorrelationKeyLockRelease,
) -> Result<()> {
    let (process_id, correlation_key) = (&release.bpmn_process_id, &release.correlation_key);
    if !release.business_id.is_empty() {
        return start_waiting(p, process_id, &release.business_id);
    }
    let instance = Key(release.process_instance_key);
    if !start_events::free(p.txn, &p.tenant, process_id, correlation_key, instance)? {
        return Ok(());
    }
    let next = &release.next_bpmn_process_id;
    if !next.is_empty() && !start_events::is_started(p.txn, &p.tenant, next, correlation_key)? {
        start_events::occupy(p.txn, &p.tenant, next, correlation_key, instance);
    }
    start_next(p, process_id, correlation_key)
}

/// Starts an instance for the oldest message that waits for a business id of another partition.
/// Those whose correlation key is occupied now wait for that.
fn start_waiting(p: &mut Processing, bpmn_process_id: &str, business_id: &str) -> Result<()> {
    for key in business_ids_table::messages(p.txn, &p.tenant, business_id)? {
        let Some(message) = messages::get(p.txn, key)? else {
            continue;
        };
        if message.deadline <= p.now() || !messages::is_waiting(p.txn, key, bpmn_process_id)? {
            continue;
        }
        if !is_free(p, bpmn_process_id, &message.correlation_key)? {
            correlation::take_back(p, key, queue(p, &message, bpmn_process_id));
        } else if let Some((start_key, event)) = of_process(p, &message.name, bpmn_process_id)? {
            return start(p, start_key, event, key, &message).map(drop);
        }
    }
    Ok(())
}

/// The messages that start instances of a process in turn with this one.
fn queue<'a>(
    p: &Processing,
    message: &'a values::Message,
    bpmn_process_id: &'a str,
) -> messages::Queue<'a> {
    messages::Queue {
        name: &message.name,
        correlation_key: &message.correlation_key,
        bpmn_process_id,
        taker: messages::Taker::Start {
            has_unique_ids: p.config.has_unique_business_ids,
        },
    }
}

/// Handles the end of a process instance. If a message with a correlation key had started it, the
/// oldest waiting message with this key starts the next instance, of the latest version.
pub(crate) fn instance_ended(p: &mut Processing, process_instance: Key) -> Result<()> {
    let Some(ended) = start_events::set_ended(p.txn, &p.tenant, process_instance)? else {
        return Ok(());
    };
    match ended.other_partition() {
        None => start_next(p, &ended.bpmn_process_id, &ended.correlation_key),
        Some(other) => {
            let release = values::MessageStartCorrelationKeyLockRelease {
                process_instance_key: process_instance.0,
                bpmn_process_id: ended.bpmn_process_id,
                correlation_key: ended.correlation_key,
                ..Default::default()
            };
            start_requests::release(p, other, release)
        }
    }
}

/// Handles that a process instance, whose business id had to be unique, has ended or left its
/// process: the oldest message that waits for the id starts the next instance. If there is none here,
/// the other partitions look for one.
pub(crate) fn business_id_is_free(p: &mut Processing, ended: &ElementInstance) -> Result<()> {
    let is_called = ended.parent_process_instance_key.is_some();
    if !p.config.has_unique_business_ids || ended.given.is_none() || is_called {
        return Ok(());
    }
    let (process_id, business_id) = (ended.process.id.to_string(), ended.business_id());
    if business_id.is_empty() {
        return Ok(());
    }
    for key in business_ids_table::messages(p.txn, &p.tenant, &business_id)? {
        let Some(message) = messages::get(p.txn, key)? else {
            continue;
        };
        if message.deadline <= p.now()
            || messages::is_correlated(p.txn, key, &process_id)?
            || queues::contains(p.txn, &p.tenant, &message.correlation_key, key)?
        {
            continue;
        }
        let starts = matching(p, &message, &[])?.into_iter();
        let mut own = starts.filter(|(_, start)| start.bpmn_process_id == process_id);
        if let Some((start_key, subscription)) = own.next() {
            return start(p, start_key, subscription, key, &message).map(drop);
        }
    }
    for other in business_ids_table::take_waiting(p.txn, &p.tenant, &process_id, &business_id)? {
        let release = values::MessageStartCorrelationKeyLockRelease {
            process_instance_key: ended.key.0,
            bpmn_process_id: process_id.clone(),
            business_id: business_id.clone(),
            ..Default::default()
        };
        start_requests::release(p, other, release)?;
    }
    Ok(())
}

/// Handles the migration of a process instance to another process: its correlation key is now
/// occupied there, and free in the former process.
pub(crate) fn instance_migrated(
    p: &mut Processing,
    process_instance: Key,
    bpmn_process_id: &str,
) -> Result<()> {
    let Some(before) = start_events::set_ended(p.txn, &p.tenant, process_instance)? else {
        return Ok(());
    };
    let correlation_key = &before.correlation_key;
    if let Some(other) = before.other_partition() {
        let txn = &mut *p.txn;
        start_events::set_started_for_other(
            txn,
            bpmn_process_id,
            correlation_key,
            process_instance,
            other,
        );
        let release = values::MessageStartCorrelationKeyLockRelease {
            process_instance_key: process_instance.0,
            bpmn_process_id: before.bpmn_process_id,
            correlation_key: before.correlation_key,
            next_bpmn_process_id: bpmn_process_id.to_owned(),
            ..Default::default()
        };
        return start_requests::release(p, other, release);
    }
    if !start_events::is_started(p.txn, &p.tenant, bpmn_process_id, correlation_key)? {
        start_events::set_started(
            p.txn,
            &p.tenant,
            bpmn_process_id,
            correlation_key,
            process_instance,
        );
    }
    start_next(p, &before.bpmn_process_id, correlation_key)
}

/// Starts an instance for the oldest message that waits for this correlation key.
fn start_next(p: &mut Processing, bpmn_process_id: &str, correlation_key: &str) -> Result<()> {
    let Some(latest) = processes::latest(p.txn, &p.tenant, bpmn_process_id)? else {
        return Ok(());
    };
    let mut next = None;
    for (key, subscription) in start_events::of_process(p.txn, &p.tenant, latest.key())? {
        let queue = messages::Queue {
            name: &subscription.message_name,
            correlation_key,
            bpmn_process_id,
            taker: messages::Taker::Start {
                has_unique_ids: p.config.has_unique_business_ids,
            },
        };
        let oldest = correlation::oldest_buffered(p, queue)?;
        if let Some((message_key, message)) = oldest
            && next
                .as_ref()
                .is_none_or(|(_, _, best, _)| message_key < *best)
        {
            next = Some((key, subscription, message_key, message));
        }
    }
    match next {
        Some((key, subscription, message_key, message)) => {
            start(p, key, subscription, message_key, &message).map(drop)
        }
        None => Ok(()),
    }
}
