//! Migrates the compensation subscriptions of completed activities.
//!
//! A subscription is kept if its activity or compensation event is mapped, and the target has a
//! handler for it. The completed scopes around it follow. All others are deleted.

use skep_bpmn::model::{Element, ElementIndex, ElementKind, Process, Trigger};
use skep_protocol::{CompensationSubscriptionIntent as Intent, Key, Rejection, values};

use super::{Checked, Migration};
use crate::instances::ElementInstance;
use crate::processing::{Processing, Result};
use crate::tables::compensation_subscriptions as subscriptions;

/// A subscription, and what becomes of it.
pub(super) struct Planned {
    key: Key,
    subscription: values::CompensationSubscription,
    /// The place of its completed scope in the plan.
    parent: Option<usize>,
    /// Its activity in the target; `None` if it is deleted.
    target: Option<ElementIndex>,
}

/// Plans the subscriptions of a scope, and of the scopes that have completed in it.
pub(super) fn plan(
    p: &mut Processing,
    migration: &Migration,
    before: &ElementInstance,
) -> Result<Checked<Vec<Planned>>> {
    let mut plan = Vec::new();
    let mut scopes = Vec::from_iter(
        before
            .process
            .has_compensation
            .then_some((before.key, None)),
    );
    while let Some((scope, parent)) = scopes.pop() {
        p.remembered.forget_compensation_cursors(scope);
        for key in subscriptions::of_scope(p.txn, scope)? {
            let Some(subscription) = subscriptions::get(p.txn, key)? else {
                continue;
            };
            let target = if subscription.compensation_handler_id.is_empty() {
                scopes.push((
                    Key(subscription.compensable_activity_instance_key),
                    Some(plan.len()),
                ));
                None
            } else {
                match compensated(migration, before, &subscription.compensable_activity_id) {
                    Ok(target) => target,
                    Err(rejection) => return Ok(Err(rejection)),
                }
            };
            plan.push(Planned {
                key,
                subscription,
                parent,
                target,
            });
        }
    }
    for at in (0..plan.len()).rev() {
        if let (Some(parent), Some(target)) = (plan[at].parent, plan[at].target) {
            let id = |at: usize| &plan[at].subscription.compensable_activity_id;
            // A multi-instance body has the id of its repetitions.
            plan[parent].target = match id(parent) == id(at) {
                true => Some(target),
                false => migration.target.element(target).flow_scope,
            };
        }
    }
    Ok(Ok(plan))
}

/// Carries out the plan of a scope.
pub(super) fn migrate(p: &mut Processing, migration: &Migration, scope: Key) {
    let process = &migration.target;
    for planned in migration.compensations.get(&scope).into_iter().flatten() {
        let mut subscription = planned.subscription.clone();
        let Some(target) = planned.target.map(|index| process.element(index)) else {
            subscriptions::delete(p.txn, planned.key, &subscription);
            p.event(planned.key, Intent::Deleted, subscription);
            continue;
        };
        subscription.process_definition_key = process.key.0;
        subscription.compensable_activity_id = target.id.to_string();
        if !subscription.compensation_handler_id.is_empty()
            && let Some((_, handler)) = compensation_of(process, target)
        {
            subscription.compensation_handler_id = handler.id.to_string();
        }
        subscriptions::update(p.txn, planned.key, &subscription);
        subscription.variables.clear();
        p.event(planned.key, Intent::Migrated, subscription);
    }
}

/// The target of a completed activity, if it can be compensated there.
fn compensated(
    migration: &Migration,
    before: &ElementInstance,
    id: &str,
) -> Checked<Option<ElementIndex>> {
    let (source, target) = (&before.process, &migration.target);
    let activity = source.element_by_id(id);
    let Some((event, _)) = activity.and_then(|it| compensation_of(source, it)) else {
        return Ok(None);
    };
    let lead = format!(
        "Expected to migrate process instance '{}' but the compensation event '{}' of the completed activity '{id}'",
        before.process_instance_key, event.id
    );
    let found = match (
        migration.mapped(&event.id),
        migration.target_of(event).map(|it| &it.kind),
    ) {
        (_, Some(ElementKind::BoundaryEvent(mapped)))
            if matches!(mapped.trigger, Trigger::Compensation(_)) =>
        {
            Some(mapped.attached_to)
        }
        (Some(mapped), _) => {
            return Err(Rejection::invalid_argument(format!(
                "{lead} is mapped to '{mapped}', which is no compensation boundary event. Map it to one, or remove the mapping to drop the compensation."
            )));
        }
        (None, _) => activity
            .and_then(|it| migration.target_of(it))
            .filter(|it| compensation_of(target, it).is_some())
            .map(|it| it.index),
    };
    let depth = source.flow_scopes(event.index).count();
    if found.is_some_and(|found| target.flow_scopes(found).count() != depth) {
        return Err(Rejection::invalid_state(format!(
            "{lead} would change its flow scope. Map it to an event at the same depth, or remove the mapping to drop the compensation."
        )));
    }
    Ok(found)
}

/// The compensation event of an activity, and its handler.
fn compensation_of<'a>(
    process: &'a Process,
    activity: &Element,
) -> Option<(&'a Element, &'a Element)> {
    let mut events = activity
        .boundary_events
        .iter()
        .map(|&it| process.element(it));
    events.find_map(|event| match event.trigger() {
        Some(Trigger::Compensation(handler)) => Some((event, process.element(*handler))),
        _ => None,
    })
}
