//! Compensation: handlers undo completed activities.
//!
//! **Invariants**
//! - Each time an activity with a compensation handler completes, it creates a subscription. A
//!   scope that contains such subscriptions creates one without a handler, which represents them
//!   all and has the scope's local variables.
//! - A throw event compensates the activities in its scope that had completed when it was
//!   activated. In an event sub-process, those in the surrounding scope are included.
//! - A handler runs in the flow scope of the throw event, which waits for it. A limited number runs
//!   concurrently; when one ends, the next one starts.
//! - A subscription is deleted with its scope, unless the scope completes inside another one.
//!   If there are many, later commands delete the rest, which nothing refers to any more.
//! - The search for the next handler continues at a cached cursor, so it passes each subscription
//!   once. It finds the same handler without the cache.

use std::sync::Arc;

use skep_bpmn::model::{ElementIndex, ElementKind, EndEvent, ThrowEvent, Trigger};
use skep_protocol::{
    Command, CompensationSubscriptionIntent as Intent, Key, ProcessInstanceBatchIntent,
    ProcessInstanceIntent, values,
};

use crate::behaviours::{incidents, lifecycle, variables};
use crate::elements;
use crate::instances::ElementInstance;
use crate::json::Document;
use crate::limits;
use crate::processing::{Processing, Result};
use crate::tables::compensation_subscriptions as subscriptions;

/// Creates the subscription for a completed element instance, if it can be compensated.
pub(crate) fn completed(p: &mut Processing, instance: &ElementInstance) -> Result<()> {
    if !instance.process.has_compensation {
        return Ok(());
    }
    if instance.is_process() {
        return forget(p, instance);
    }
    p.remembered.forget_compensation_cursors(instance.key);
    let is_scope = instance.element().scope().is_some() || instance.is_body();
    if is_scope && subscriptions::is_any_in(p.txn, instance.key)? {
        let variables = variables::local_document(p, instance, &[])?;
        subscribe(p, instance, String::new(), variables)?;
    }
    if let Some(handler) = handler(instance) {
        let id = instance.process.element(handler).id.to_string();
        subscribe(p, instance, id, String::new())?;
    }
    Ok(())
}

fn subscribe(
    p: &mut Processing,
    instance: &ElementInstance,
    compensation_handler_id: String,
    variables: String,
) -> Result<()> {
    let subscription = values::CompensationSubscription {
        process_instance_key: instance.process_instance_key.0,
        process_definition_key: instance.process.key.0,
        compensable_activity_id: instance.element().id.to_string(),
        compensable_activity_instance_key: instance.key.0,
        compensable_activity_scope_key: instance.flow_scope_key.0,
        throw_event_id: String::new(),
        throw_event_instance_key: Key::NONE.0,
        compensation_handler_id,
        compensation_handler_instance_key: Key::NONE.0,
        variables,
        enclosing: None,
    };
    let key = p.next_key()?;
    subscriptions::insert(p.txn, key, &subscription);
    p.event(key, Intent::Created, subscription);
    Ok(())
}

/// The compensation handler of an element instance.
fn handler(instance: &ElementInstance) -> Option<ElementIndex> {
    let mut events = instance.boundary_events().iter();
    events.find_map(|&event| match instance.process.element(event).trigger() {
        Some(Trigger::Compensation(handler)) => Some(*handler),
        _ => None,
    })
}

/// Deletes all compensation subscriptions of a scope.
pub(crate) fn forget(p: &mut Processing, scope: &ElementInstance) -> Result<()> {
    if !scope.process.has_compensation {
        return Ok(());
    }
    delete_after(p, scope.key, Key(0))
}

/// Like [`forget`], but leaves nothing to later commands: the scope may get new subscriptions.
pub(crate) fn forget_at_once(p: &mut Processing, scope: &ElementInstance) -> Result<()> {
    match scope.process.has_compensation {
        true => delete_some(p, vec![(scope.key, Key(0))], usize::MAX),
        false => Ok(()),
    }
}

/// Deletes the next subscriptions of an ended scope and of the scopes in it, and schedules the rest.
pub(crate) fn delete_after(p: &mut Processing, scope: Key, after: Key) -> Result<()> {
    delete_some(p, vec![(scope, after)], limits::COMPENSATIONS_AT_ONCE)
}

fn delete_some(p: &mut Processing, mut path: Vec<(Key, Key)>, most: usize) -> Result<()> {
    for _ in 0..most {
        let Some((scope, after)) = path.pop() else {
            break;
        };
        p.remembered.forget_compensation_cursors(scope);
        let Some(key) = subscriptions::page(p.txn, scope, after, 1)?.pop() else {
            continue;
        };
        path.push((scope, key));
        let mut subscription = existing(p, key)?;
        if subscription.compensation_handler_id.is_empty() {
            path.push((Key(subscription.compensable_activity_instance_key), Key(0)));
        }
        subscriptions::delete(p.txn, key, &subscription);
        // Its variables were recorded when it was created.
        subscription.variables = String::new();
        p.event(key, Intent::Deleted, subscription);
    }
    for (scope, after) in path {
        // No step of the process instance, which may end, be migrated or be banned meanwhile.
        let rest = values::ProcessInstanceBatch {
            process_instance_key: Key::NONE.0,
            batch_element_instance_key: scope.0,
            index: after.0,
        };
        let key = p.next_key()?;
        p.follow_up(Command::new(
            key,
            ProcessInstanceBatchIntent::Terminate,
            rest,
        ));
    }
    Ok(())
}

fn existing(p: &Processing, key: Key) -> Result<values::CompensationSubscription> {
    let subscription = subscriptions::get(p.txn, key)?;
    Ok(subscription.unwrap_or_else(|| {
        panic!("compensation subscription {key} is referred to but does not exist")
    }))
}

/// Starts the first handlers for a throw event. Returns whether there are any.
pub(crate) fn throw(p: &mut Processing, thrower: &ElementInstance) -> Result<bool> {
    for begun in 0..limits::COMPENSATIONS_BEGUN_MAX {
        let is_full = begun > 0 && p.bytes() > limits::FOLLOW_UP_BYTES_MAX;
        if is_full || !begin_next(p, thrower)? {
            return Ok(begun > 0);
        }
    }
    Ok(true)
}

/// The next activity to compensate.
struct Next {
    key: Key,
    subscription: values::CompensationSubscription,
    /// The subscriptions of the completed scopes around the activity, outermost first.
    path: Vec<Key>,
}

/// The next activity that a throw event has to compensate: those of a scope from the oldest on, then
/// those in its completed scopes from the latest scope on.
fn next(p: &mut Processing, thrower: &ElementInstance) -> Result<Option<Next>> {
    p.remembered.limit_compensation_cursors();
    let only = activity(thrower).map(|index| &thrower.process.element(index).id);
    for root in scopes(p, thrower)?.into_iter().rev() {
        // The subscription and the key of each completed scope that the search has entered.
        let mut path: Vec<(Key, Key)> = Vec::new();
        let current = |path: &[(Key, Key)]| {
            path.last()
                .map_or((root, only), |&(_, scope)| (scope, None))
        };
        loop {
            let (scope, only) = current(&path);
            if let Some(mut next) = next_in(p, scope, only, thrower.key)? {
                next.path = path.into_iter().map(|(key, _)| key).collect();
                return Ok(Some(next));
            }
            let nested = &p.remembered.compensation_cursor(scope, only).nested;
            if let Some((&key, &inner)) = nested.range(..thrower.key).next_back() {
                path.push((key, inner));
                continue;
            }
            let Some((exhausted, _)) = path.pop() else {
                break;
            };
            p.remembered.forget_compensation_cursors(scope);
            let (outer, only) = current(&path);
            p.remembered
                .compensation_cursor(outer, only)
                .nested
                .remove(&exhausted);
        }
    }
    Ok(None)
}

/// Advances the cursor of a scope to its first unstarted handler that is older than the throw event.
fn next_in(
    p: &mut Processing,
    scope: Key,
    only: Option<&Arc<str>>,
    thrower: Key,
) -> Result<Option<Next>> {
    // Usually the first is the handler that was started last, and the second is the result.
    let mut limit = 2;
    loop {
        let after = p.remembered.compensation_cursor(scope, only).after;
        let mut keys = subscriptions::page(p.txn, scope, after, limit)?;
        keys.retain(|&key| key < thrower);
        for &key in &keys {
            let subscription = existing(p, key)?;
            let cursor = p.remembered.compensation_cursor(scope, only);
            if only.is_none_or(|id| **id == *subscription.compensable_activity_id) {
                if subscription.compensation_handler_id.is_empty() {
                    let inner = Key(subscription.compensable_activity_instance_key);
                    cursor.nested.insert(key, inner);
                } else if subscription.throw_event_instance_key <= 0 {
                    let path = Vec::new();
                    return Ok(Some(Next {
                        key,
                        subscription,
                        path,
                    }));
                }
            }
            cursor.after = key;
        }
        if keys.len() < limit {
            return Ok(None);
        }
        limit = limits::COMPENSATIONS_AT_ONCE;
    }
}

/// Gives a handler the local variables of the completed scopes around its activity. The output
/// collection of a loop grows with the number of handlers, so it is not copied if they see it anyway.
fn restore_variables(p: &mut Processing, handler: Key, path: &[Key]) -> Result<()> {
    let process = p.existing_instance(handler)?.process.clone();
    let cached = std::mem::take(&mut p.remembered.compensated_scopes);
    for (depth, &key) in path.iter().enumerate() {
        let (id, local) = match cached.get(depth) {
            Some((known, id, local)) if *known == key => (id.clone(), Arc::clone(local)),
            _ => {
                let scope = existing(p, key)?;
                let local = Document::parse(&scope.variables).expect("variables make a document");
                (scope.compensable_activity_id, Arc::new(local))
            }
        };
        let collection = process
            .element_by_id(&id)
            .and_then(|it| it.multi_instance.as_ref()?.output_collection.as_deref());
        let mut entries = Vec::new();
        for (name, value) in &local.entries {
            if collection != Some(name.as_str())
                || variables::visible(p, handler, name)?.as_ref() != Some(value)
            {
                entries.push((name.clone(), value.clone()));
            }
        }
        variables::merge_local(p, handler, Document { entries })?;
        p.remembered.compensated_scopes.push((key, id, local));
    }
    Ok(())
}

/// The scopes whose completed activities a throw event compensates.
fn scopes(p: &mut Processing, thrower: &ElementInstance) -> Result<Vec<Key>> {
    let mut scope = p.existing_instance(thrower.flow_scope_key)?;
    let mut found = vec![scope.key];
    while matches!(scope.element().kind, ElementKind::EventSubProcess(_)) {
        scope = p.existing_instance(scope.flow_scope_key)?;
        found.push(scope.key);
    }
    Ok(found)
}

/// The single activity that a throw event compensates, if it names one.
fn activity(thrower: &ElementInstance) -> Option<ElementIndex> {
    match &thrower.element().kind {
        ElementKind::IntermediateThrowEvent(ThrowEvent::Compensation(compensation))
        | ElementKind::EndEvent(EndEvent::Compensation(compensation)) => compensation.activity,
        _ => None,
    }
}

fn begin_next(p: &mut Processing, thrower: &ElementInstance) -> Result<bool> {
    let Some(mut next) = next(p, thrower)? else {
        return Ok(false);
    };
    let scope = p.existing_instance(thrower.flow_scope_key)?;
    let process = &thrower.process;
    let handler = process
        .element_by_id(&next.subscription.compensation_handler_id)
        .expect("a handler is an element of its process")
        .index;
    next.subscription.enclosing = Some(trigger_scopes(p, thrower, &next.path)?);
    let key = p.next_key()?;
    next.subscription.throw_event_id = thrower.element().id.to_string();
    next.subscription.throw_event_instance_key = thrower.key.0;
    next.subscription.compensation_handler_instance_key = key.0;
    subscriptions::update(p.txn, next.key, &next.subscription);
    p.event(next.key, Intent::Triggered, next.subscription.clone());
    p.instances
        .change(thrower.key, |thrower| thrower.tokens += 1);
    pass_boundary_event(p, &scope, &next.subscription)?;
    let scope = p.existing_instance(scope.key)?;
    let instance = lifecycle::enter_as(p, &scope, |scope| {
        let mut instance = ElementInstance::new(key, scope, handler);
        instance.compensation_key = next.key;
        instance
    });
    restore_variables(p, key, &next.path)?;
    let step = elements::activate(p, &instance);
    incidents::raise_if_stopped(p, &instance, step)?;
    Ok(true)
}

/// Triggers the subscriptions of the completed scopes around an activity, each once. Returns the
/// innermost.
fn trigger_scopes(p: &mut Processing, thrower: &ElementInstance, path: &[Key]) -> Result<i64> {
    let mut enclosing = 0;
    for (depth, &key) in path.iter().enumerate() {
        // A scope that is cached has started a handler, and its variables can be large.
        if p.remembered
            .compensated_scopes
            .get(depth)
            .is_none_or(|it| it.0 != key)
            && let mut scope @ values::CompensationSubscription {
                enclosing: None, ..
            } = existing(p, key)?
        {
            scope.enclosing = Some(enclosing);
            subscriptions::update(p.txn, key, &scope);
            scope.variables.clear();
            scope.throw_event_id = thrower.element().id.to_string();
            scope.throw_event_instance_key = thrower.key.0;
            p.event(key, Intent::Triggered, scope);
        }
        enclosing = key.0;
    }
    Ok(enclosing)
}

/// Completes the subscriptions of the scopes in which a handler was the last.
fn complete_scopes(
    p: &mut Processing,
    mut key: Key,
    handler: &values::CompensationSubscription,
) -> Result<()> {
    let (mut enclosing, mut inner) = (
        handler.enclosing,
        Key(handler.compensable_activity_scope_key),
    );
    while let Some(outer @ 1..) = enclosing
// Usually a later one exists, which is found without passing the deleted ones.
&& subscriptions::page(p.txn, inner, key, 1)?.is_empty()
&& !subscriptions::is_any_in(p.txn, inner)?
&& let Some(mut scope) = subscriptions::get(p.txn, Key(outer))?
&& scope.compensable_activity_instance_key == inner.0
    {
        p.remembered.forget_compensation_cursors(inner);
        (key, enclosing, inner) = (
            Key(outer),
            scope.enclosing,
            Key(scope.compensable_activity_scope_key),
        );
        subscriptions::delete(p.txn, key, &scope);
        scope.variables.clear();
        scope.throw_event_id.clone_from(&handler.throw_event_id);
        scope.throw_event_instance_key = handler.throw_event_instance_key;
        p.event(key, Intent::Completed, scope);
    }
    Ok(())
}

/// Activates and completes the boundary event of the compensated activity.
fn pass_boundary_event(
    p: &mut Processing,
    scope: &ElementInstance,
    subscription: &values::CompensationSubscription,
) -> Result<()> {
    let process = &scope.process;
    let Some(activity) = process.element_by_id(&subscription.compensable_activity_id) else {
        return Ok(());
    };
    let mut events = activity.boundary_events.iter();
    let event = events.find(|&&event| {
        matches!(
            process.element(event).trigger(),
            Some(Trigger::Compensation(_))
        )
    });
    let Some(&event) = event else {
        return Ok(());
    };
    let key = p.next_key()?;
    let instance = lifecycle::enter(p, key, scope, event, 0);
    lifecycle::activated(p, &instance);
    lifecycle::completing(p, &instance);
    lifecycle::end(p, &instance, ProcessInstanceIntent::ElementCompleted)
}

/// Notifies the throw event that a handler has completed, or was terminated on its own.
pub(crate) fn handler_ended(p: &mut Processing, handler: &ElementInstance) -> Result<()> {
    let key = handler.compensation_key;
    if !key.is_some() {
        return Ok(());
    }
    // The subscription is gone if its scope has ended meanwhile.
    let Some(subscription) = subscriptions::get(p.txn, key)? else {
        return Ok(());
    };
    subscriptions::delete(p.txn, key, &subscription);
    p.event(key, Intent::Completed, subscription.clone());
    complete_scopes(p, key, &subscription)?;
    let Some(thrower) = p.instance(Key(subscription.throw_event_instance_key))? else {
        return Ok(());
    };
    p.instances
        .change(thrower.key, |thrower| thrower.tokens -= 1);
    let scope = p.existing_instance(thrower.flow_scope_key)?;
    if scope.admits(thrower.element) {
        begin_next(p, &thrower)?;
        let thrower = p.existing_instance(thrower.key)?;
        if thrower.tokens == 0 {
            lifecycle::schedule_completion(p, &thrower);
        }
    }
    Ok(())
}
