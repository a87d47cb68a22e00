//! Compensation subscriptions of completed activities.
//!
//! Zeebe has one subscription for a completed scope. Skep has one that represents the subscriptions
//! inside the scope, and another one if the scope has a handler itself.

use std::collections::{BTreeMap, BTreeSet};

use skep_bpmn::model::{Process, Trigger};
use skep_protocol::Key;
use skep_protocol::values::CompensationSubscription;

use super::tree::inconsistent;

type Subscriptions = Vec<(Key, CompensationSubscription)>;

/// Converts the subscriptions of a process instance. Those of terminated scopes, which nothing can
/// compensate, are dropped.
pub(super) fn convert(
    found: Subscriptions,
    process: &Process,
    active: &BTreeSet<i64>,
    next_key: &mut dyn FnMut() -> Key,
) -> Result<Subscriptions, String> {
    let mut by_scope: BTreeMap<i64, Subscriptions> = BTreeMap::new();
    for (key, subscription) in found {
        check(&subscription, process)?;
        let scope = by_scope.entry(subscription.compensable_activity_scope_key);
        scope.or_default().push((key, subscription));
    }
    let mut scopes = Vec::from_iter(by_scope.keys().copied().filter(|it| active.contains(it)));
    let mut converted = Vec::new();
    while let Some(scope) = scopes.pop() {
        for (key, subscription) in by_scope.remove(&scope).unwrap_or_default() {
            let has_handler = !subscription.compensation_handler_id.is_empty();
            let activity = subscription.compensable_activity_instance_key;
            if by_scope.contains_key(&activity) {
                scopes.push(activity);
                let of_scope = CompensationSubscription {
                    compensation_handler_id: String::new(),
                    variables: "{}".to_owned(),
                    ..subscription.clone()
                };
                converted.push((if has_handler { next_key() } else { key }, of_scope));
            }
            if has_handler {
                converted.push((key, subscription));
            }
        }
    }
    Ok(converted)
}

fn check(subscription: &CompensationSubscription, process: &Process) -> Result<(), String> {
    let (id, handler) = (
        &subscription.compensable_activity_id,
        &subscription.compensation_handler_id,
    );
    if !subscription.throw_event_id.is_empty() {
        return Err(format!(
            "is compensating '{id}'. Let the compensation finish in Zeebe"
        ));
    }
    let is_modelled = process.element_by_id(id).is_some_and(|activity| {
        let mut events = activity.boundary_events.iter();
        handler.is_empty()
            || events.any(|&event| {
                matches!(process.element(event).trigger(),
                    Some(Trigger::Compensation(found)) if *process.element(*found).id == **handler)
            })
    });
    match is_modelled {
        true => Ok(()),
        false => Err(inconsistent(&format!(
            "would compensate '{id}' with a handler that its model lacks"
        ))),
    }
}
