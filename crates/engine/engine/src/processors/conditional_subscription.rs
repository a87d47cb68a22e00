//! CONDITIONAL_SUBSCRIPTION: triggers an event whose condition is true.

use skep_protocol::{
    Command, ConditionalSubscriptionIntent as Intent, Key, RecordValue, Rejection, values,
};

use crate::behaviours::{conditions, deliveries, events};
use crate::processing::{Processing, Result};
use crate::tables::conditional_subscriptions as subscriptions;
use crate::tables::element_instances::ElementState;

/// Evaluates a CONDITIONAL_SUBSCRIPTION command.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::ConditionalSubscription(value) = &command.value else {
        unreachable!("a CONDITIONAL_SUBSCRIPTION command carries a conditional subscription");
    };
    if !value.changes.is_empty() {
        return conditions::trigger_next(p, Some(command.key), value.clone());
    }
    let owner = Key(value.element_instance_key);
    if let Some(subscription) = subscriptions::get(p.txn, owner, command.key)? {
        deliveries::precede_event(p, owner, &subscription.catch_event_id)?;
    }
    // A message may have closed it.
    let Some(subscription) = subscriptions::get(p.txn, owner, command.key)? else {
        refuse(
            p,
            command,
            value,
            Rejection::not_found,
            "no such subscription was found",
        );
        return Ok(());
    };
    let instance = p.existing_instance(owner)?;
    let event = instance.process.element_by_id(&subscription.catch_event_id);
    let event = match event.filter(|_| instance.state == ElementState::Activated) {
        Some(event) if events::accepts(p, &instance, event)? => event,
        _ => {
            let reason = format!("the element with key '{owner}' is not active anymore");
            refuse(p, command, value, Rejection::invalid_state, &reason);
            return Ok(());
        }
    };
    if subscription.interrupting {
        conditions::forget(p, &instance, command.key, &subscription)?;
    }
    p.event(command.key, Intent::Triggered, subscription);
    events::trigger_open(p, &instance, event.index, "")
}

fn refuse(
    p: &mut Processing,
    command: &Command,
    value: &values::ConditionalSubscription,
    rejection: fn(String) -> Rejection,
    reason: &str,
) {
    let reason = format!(
        "Expected to trigger condition subscription with key '{}', but {reason} for process instance with key '{}' \
         and catch event id '{}'.",
        command.key, value.process_instance_key, value.catch_event_id
    );
    p.reject(command, rejection(reason));
}
