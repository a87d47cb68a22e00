//! The embedded sub-process: a scope that completes when nothing in it is active.

use skep_bpmn::model::{ElementIndex, Scope};
use skep_protocol::Key;

use crate::behaviours::incidents::{Failure, Step, Stop};
use crate::behaviours::{ad_hoc, lifecycle, subscriptions, variables};
use crate::instances::ElementInstance;
use crate::json::Document;
use crate::processing::Processing;

pub(crate) fn activate(p: &mut Processing, instance: &ElementInstance, scope: &Scope) -> Step<()> {
    subscriptions::defer(p, instance);
    lifecycle::activated(p, instance);
    let start = scope
        .none_start
        .expect("an embedded sub-process has a none start event");
    lifecycle::schedule_activation(p, instance, start)?;
    Ok(())
}

/// Activates the scope without its start event or start listeners, for an instance that starts
/// inside. Returns the key.
pub(crate) fn enter(p: &mut Processing, scope: Key, element: ElementIndex) -> Step<Key> {
    enter_with(p, scope, element, Vec::new())
}

/// Opens the subscriptions of a scope that is activated directly.
pub(crate) fn open(p: &mut Processing, scope: &ElementInstance) -> Step<()> {
    subscriptions::open(p, scope).map_err(|stop| match stop {
        Stop::State(error) => Stop::State(error),
        Stop::Incident(failure) => {
            let id = &scope.element().id;
            let message = format!(
                "Expected to subscribe to catch event(s) of '{id}' but {}",
                failure.message
            );
            Stop::Incident(Failure::new(failure.error_type, message))
        }
    })
}

/// Like [`enter`], with local variables.
pub(crate) fn enter_with(
    p: &mut Processing,
    scope: Key,
    element: ElementIndex,
    documents: Vec<Document>,
) -> Step<Key> {
    let scope = p.existing_instance(scope)?;
    let key = p.next_key()?;
    let instance = lifecycle::enter(p, key, &scope, element, 0);
    ad_hoc::create_variables(p, &instance)?;
    for document in documents {
        variables::merge_local(p, key, document)?;
    }
    open(p, &instance)?;
    lifecycle::activated(p, &instance);
    Ok(key)
}
