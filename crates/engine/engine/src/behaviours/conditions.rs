//! Conditions on variables: events that wait in an element instance until their condition is true.
//!
//! **Invariants**
//! - A condition is evaluated in the scope of the element instance that waits: when it begins to
//!   wait, and after each change of a variable that the condition reads in that scope or one around
//!   it, once for all changes of a document.
//! - There is no memory: a condition that stays true triggers its event after each such change.
//! - Whoever waits in a scope that another event interrupts is not asked any more.
//! - A condition that fails, or has no truth value, is not true.
//! - A condition that exceeds a limit is undecided: its subscription is marked, and the waiting
//!   element instance has an incident until no marked subscription is left or it stops waiting.
//! - A process in which no condition reads a variable pays nothing for its changes.

use std::collections::BTreeSet;

use skep_bpmn::model::{Condition, Element, Trigger, VariableEvent};
use skep_protocol::values::{ConditionalSubscription, IncidentErrorType, VariableChange};
use skep_protocol::{Command, ConditionalSubscriptionIntent as Intent, Key};

use crate::behaviours::expressions;
use crate::behaviours::host_names::Secrets;
use crate::behaviours::incidents::{self, Failure, Stop};
use crate::instances::ElementInstance;
use crate::limits;
use crate::processing::{Processing, Result};
use crate::tables::conditional_subscriptions::{self as subscriptions, Concerned};
use crate::tables::element_instances::ElementState;
use crate::tables::incidents as stored_incidents;

/// The subscription for a conditional event.
pub(crate) fn subscription(event: &Element, condition: &Condition) -> ConditionalSubscription {
    let names = condition.expression.variables().iter();
    let events = condition.variable_events.iter();
    ConditionalSubscription {
        catch_event_id: event.id.to_string(),
        condition: condition.text(),
        variable_names: names.map(ToString::to_string).collect(),
        variable_events: events.map(|event| event.name().to_owned()).collect(),
        interrupting: true,
        ..ConditionalSubscription::default()
    }
}

fn subscription_of(
    instance: &ElementInstance,
    event: &Element,
    condition: &Condition,
    interrupting: bool,
) -> ConditionalSubscription {
    ConditionalSubscription {
        element_instance_key: instance.key.0,
        process_instance_key: instance.process_instance_key.0,
        process_definition_key: instance.process.key.0,
        bpmn_process_id: instance.process.id.to_string(),
        element_type: instance.element_type().into(),
        interrupting,
        ..subscription(event, condition)
    }
}

/// Opens the subscription of an element instance for an event, and triggers the event if its
/// condition is true already.
pub(crate) fn open(
    p: &mut Processing,
    instance: &ElementInstance,
    event: &Element,
    condition: &Condition,
    interrupting: bool,
) -> Result<()> {
    let key = p.next_key()?;
    let mut subscription = subscription_of(instance, event, condition, interrupting);
    keep(p, instance, key, &subscription)?;
    p.event(key, Intent::Created, subscription.clone());
    if evaluate(p, instance, key, &mut subscription)? {
        p.follow_up(Command::new(key, Intent::Trigger, subscription));
    }
    Ok(())
}

/// An element instance and the scopes around it.
fn scopes(p: &mut Processing, instance: &ElementInstance) -> Result<Vec<Key>> {
    let (mut found, mut next) = (vec![instance.key], instance.flow_scope_key);
    while next.is_some() {
        found.push(next);
        next = p.existing_instance(next)?.flow_scope_key;
    }
    Ok(found)
}

fn condition_of<'a>(
    instance: &'a ElementInstance,
    subscription: &ConditionalSubscription,
) -> Option<&'a Condition> {
    match instance
        .process
        .element_by_id(&subscription.catch_event_id)?
        .trigger()?
    {
        Trigger::Condition(condition) => Some(condition),
        _ => None,
    }
}

/// Whether the condition of a stored subscription is true. Updates its mark and the incident.
fn evaluate(
    p: &mut Processing,
    instance: &ElementInstance,
    key: Key,
    subscription: &mut ConditionalSubscription,
) -> Result<bool> {
    let Some(condition) = condition_of(instance, subscription) else {
        return Ok(false);
    };
    let evaluated =
        expressions::with_visible(
            p,
            instance.key,
            Secrets::Unknown,
            |scope, env| match condition.expression.evaluate(scope, env) {
                Ok(evaluation) => Ok(evaluation.value.as_bool() == Some(true)),
                Err(error) if error.cause.is_limit() => {
                    Err(Failure::extract_value(error.to_string()))
                }
                Err(_) => Ok(false),
            },
        );
    let reason = match evaluated.flatten() {
        Ok(is_true) => {
            if std::mem::take(&mut subscription.exceeds_limit) {
                subscriptions::update(p.txn, key, subscription);
                resolve_if_decided(p, instance)?;
            }
            return Ok(is_true);
        }
        Err(Stop::State(error)) => return Err(error),
        Err(Stop::Incident(failure)) => failure.message,
    };
    if instance.state != ElementState::Completing {
        subscription.exceeds_limit = true;
        subscriptions::update(p.txn, key, subscription);
        let event = &subscription.catch_event_id;
        let message = format!("The condition of event '{event}' cannot be evaluated: {reason}");
        incidents::raise(
            p,
            instance,
            Key::NONE,
            Failure::new(IncidentErrorType::ConditionError, message),
        )?;
    }
    Ok(false)
}

/// Evaluates the undecided conditions of an element instance again, after its incident is resolved.
pub(crate) fn retry(p: &mut Processing, instance: &ElementInstance) -> Result<()> {
    for (key, mut subscription) in subscriptions::of(p.txn, instance.key)? {
        if subscription.exceeds_limit && evaluate(p, instance, key, &mut subscription)? {
            p.follow_up(Command::new(key, Intent::Trigger, subscription));
        }
    }
    Ok(())
}

fn resolve_if_decided(p: &mut Processing, instance: &ElementInstance) -> Result<()> {
    let open = subscriptions::of(p.txn, instance.key)?;
    if open.iter().any(|(_, it)| it.exceeds_limit) {
        return Ok(());
    }
    if let Some(key) = stored_incidents::of_owner(p.txn, instance.key)?
        && let Some(incident) = stored_incidents::get(p.txn, key)?
        && incident.error_type() == IncidentErrorType::ConditionError
    {
        incidents::resolve(p, key, incident);
    }
    Ok(())
}

/// Stores a subscription of an element instance.
pub(crate) fn keep(
    p: &mut Processing,
    instance: &ElementInstance,
    key: Key,
    subscription: &ConditionalSubscription,
) -> Result<()> {
    let scopes = scopes(p, instance)?;
    subscriptions::insert(p.txn, key, subscription, &scopes);
    Ok(())
}

/// Deletes the subscription of an element instance.
pub(crate) fn forget(
    p: &mut Processing,
    instance: &ElementInstance,
    key: Key,
    subscription: &ConditionalSubscription,
) -> Result<()> {
    let scopes = scopes(p, instance)?;
    subscriptions::delete(p.txn, key, subscription, &scopes);
    if subscription.exceeds_limit {
        resolve_if_decided(p, instance)?;
    }
    Ok(())
}

/// Closes the selected subscriptions of an element instance.
pub(crate) fn close_where(
    p: &mut Processing,
    instance: &ElementInstance,
    is_meant: &dyn Fn(&str) -> bool,
) -> Result<()> {
    for (key, subscription) in subscriptions::of(p.txn, instance.key)? {
        if is_meant(&subscription.catch_event_id) {
            forget(p, instance, key, &subscription)?;
            p.event(key, Intent::Deleted, subscription);
        }
    }
    Ok(())
}

/// Moves a subscription to another event of the element instance's new definition, with the
/// condition that this one has.
pub(crate) fn migrate(
    p: &mut Processing,
    instance: &ElementInstance,
    key: Key,
    before: &ConditionalSubscription,
    event: &Element,
    interrupting: bool,
) -> Result<()> {
    let Some(Trigger::Condition(condition)) = event.trigger() else {
        return Ok(());
    };
    let mut after = subscription_of(instance, event, condition, interrupting);
    after.exceeds_limit = before.exceeds_limit;
    let scopes = scopes(p, instance)?;
    subscriptions::delete(p.txn, key, before, &scopes);
    subscriptions::insert(p.txn, key, &after, &scopes);
    p.event(key, Intent::Migrated, after);
    Ok(())
}

/// Notes a change of a variable if conditions read it.
pub(crate) fn note(
    scope: &ElementInstance,
    name: &str,
    is_new: bool,
    bytes: usize,
    changes: &mut Vec<VariableChange>,
) {
    if scope.process.condition_variables.contains(name) {
        changes.push(VariableChange {
            scope_key: scope.key.0,
            name: name.to_owned(),
            is_new,
            bytes: bytes as u64,
        });
    }
}

/// Triggers the events whose conditions are true after changes of variables in a process instance.
pub(crate) fn changed(
    p: &mut Processing,
    scope: &ElementInstance,
    changes: Vec<VariableChange>,
) -> Result<()> {
    if changes.is_empty() {
        return Ok(());
    }
    let concerned = ConditionalSubscription {
        element_instance_key: Key::NONE.0,
        process_instance_key: scope.process_instance_key.0,
        process_definition_key: scope.process.key.0,
        bpmn_process_id: scope.process.id.to_string(),
        changes,
        ..ConditionalSubscription::default()
    };
    trigger_next(p, None, concerned)
}

/// Triggers the next events after changes of variables, and schedules the rest. Others wait
/// meanwhile, even if no condition is true, so each part has an evaluation of its own. The
/// subscriptions have lower keys than the command that goes on with it: those that are opened later
/// have seen the changes.
pub(crate) fn trigger_next(
    p: &mut Processing,
    command: Option<Key>,
    mut rest: ConditionalSubscription,
) -> Result<()> {
    let bytes: usize = rest
        .changes
        .iter()
        .map(|change| change.bytes as usize)
        .sum();
    let room = limits::CONDITION_BYTES_AT_ONCE / (bytes + 1);
    let count = room.clamp(1, limits::CONDITIONS_AT_ONCE);
    let found = subscriptions::concerned(p.txn, &rest.changes, Key(rest.reached), count + 1)?;
    let (mut interrupted, mut triggers, mut has_rest) = (BTreeSet::new(), Vec::new(), false);
    let steps_max = p.expression_steps + limits::EXPRESSION_STEPS_AT_ONCE;
    for (index, (key, concerned)) in found.into_iter().enumerate() {
        if command.is_some_and(|command| key > command) {
            break;
        }
        if index == count || p.expression_steps >= steps_max {
            has_rest = true;
            break;
        }
        rest.reached = key.0;
        if is_inside(p, concerned.element_instance, &interrupted)? {
            continue;
        }
        if let Some(subscription) = look_at(p, key, concerned)? {
            if subscription.interrupting {
                interrupted.insert(concerned.element_instance);
            }
            let waiting = p.existing_instance(concerned.element_instance)?;
            triggers.push((scopes(p, &waiting)?.len(), key, subscription));
        }
    }
    // As in Zeebe, outer scopes come first.
    triggers.sort_by_key(|(depth, ..)| *depth);
    for (_, key, subscription) in triggers {
        p.follow_up(Command::new(key, Intent::Trigger, subscription));
    }
    if has_rest {
        let command = match command {
            Some(command) => command,
            None => p.next_key()?,
        };
        p.follow_up_alone(Command::new(command, Intent::Trigger, rest));
    }
    Ok(())
}

/// Whether one of the scopes around an element instance is among these.
fn is_inside(p: &mut Processing, instance: Key, scopes: &BTreeSet<Key>) -> Result<bool> {
    if scopes.is_empty() {
        return Ok(false);
    }
    let mut next = p.existing_instance(instance)?.flow_scope_key;
    while next.is_some() {
        if scopes.contains(&next) {
            return Ok(true);
        }
        next = p.existing_instance(next)?.flow_scope_key;
    }
    Ok(false)
}

/// The subscription, if its condition heeds the changes and is true.
fn look_at(
    p: &mut Processing,
    key: Key,
    concerned: Concerned,
) -> Result<Option<ConditionalSubscription>> {
    let instance = p.existing_instance(concerned.element_instance)?;
    let mut subscription = subscriptions::get(p.txn, instance.key, key)?.unwrap_or_default();
    let Some(condition) = condition_of(&instance, &subscription) else {
        return Ok(None);
    };
    let is_heeded = (concerned.by_new && condition.heeds(VariableEvent::Create))
        || (concerned.by_updated && condition.heeds(VariableEvent::Update));
    let is_true = is_heeded && evaluate(p, &instance, key, &mut subscription)?;
    Ok(is_true.then_some(subscription))
}
