//! The events of copied pairs: those that the distribution of each would have written, so that the
//! index and the exporters of a new partition know what those of an old one know.
//!
//! **Invariant**: pairs arrive in key order, so processes precede their start events, and decisions
//! are stored when their graph arrives.

use skep_protocol::values::{self, GlobalPair};
use skep_protocol::{
    ClusterVariableIntent, ConditionalSubscriptionIntent, DecisionIntent,
    DecisionRequirementsIntent, FormIntent, GlobalListenerIntent, Intent, JobPauseIntent, Key,
    MessageStartEventSubscriptionIntent, ProcessIntent, RecordValue, ResourceIntent,
    RetryBackoffIntent, SignalSubscriptionIntent, Tenant,
};

use crate::processing::{Processing, Result};
use crate::tables::{
    added_partition, decisions, decode, last_field, message_start_events, prefix, tenant_in,
};

/// Writes the events of a stored pair, in its tenant. Most tables only serve lookups, and have none.
pub(super) fn write(p: &mut Processing, pair: &GlobalPair) -> Result<()> {
    let (key, value) = (&pair.key[..], &pair.value[..]);
    if let Some(deployed) = added_partition::deployed(key, value)? {
        return definition(p, deployed.value, pair.resource.clone());
    }
    p.tenant = Tenant::default();
    match key[0] {
        prefix::MESSAGE_START_EVENTS => {
            let (own, subscription) = message_start_events::unpack(key, value)?;
            p.tenant = tenant_in(key);
            p.event(
                own,
                MessageStartEventSubscriptionIntent::Created,
                subscription,
            );
        }
        prefix::SIGNAL_SUBSCRIPTIONS => {
            let subscription: values::SignalSubscription = decode(key, value)?;
            p.tenant = tenant_in(key);
            p.event(
                last_field(key),
                SignalSubscriptionIntent::Created,
                subscription,
            );
        }
        prefix::CONDITIONAL_START_EVENTS => {
            let subscription: values::ConditionalSubscription = decode(key, value)?;
            p.tenant = tenant_in(key);
            p.event(
                last_field(key),
                ConditionalSubscriptionIntent::Created,
                subscription,
            );
        }
        prefix::CLUSTER_VARIABLES => {
            let variable: values::ClusterVariable = decode(key, value)?;
            p.tenant = Tenant::parse(&variable.tenant_id).unwrap_or_default();
            p.event(
                Key(variable.variable_key),
                ClusterVariableIntent::Created,
                variable,
            );
        }
        prefix::RETRY_BACKOFFS => {
            let policy: values::RetryBackoff = decode(key, value)?;
            p.tenant = Tenant::from_stored(&policy.tenant);
            p.event(Key(policy.policy_key), RetryBackoffIntent::Updated, policy);
        }
        prefix::JOB_PAUSES => {
            let pause: values::JobPause = decode(key, value)?;
            p.tenant = Tenant::from_stored(&pause.tenant);
            if pause.is_paused {
                p.event(Key(pause.change_key), JobPauseIntent::Paused, pause);
            }
        }
        prefix::GLOBAL_LISTENERS => {
            let listener: values::GlobalListener = decode(key, value)?;
            p.event(
                Key(listener.global_listener_key),
                GlobalListenerIntent::Created,
                listener,
            );
        }
        _ => {}
    }
    Ok(())
}

fn definition(p: &mut Processing, mut value: RecordValue, content: Vec<u8>) -> Result<()> {
    let (key, intent, tenant, resource): (_, Intent, _, _) = match &mut value {
        RecordValue::Process(it) => {
            let intent = ProcessIntent::Created.into();
            (
                it.process_definition_key,
                intent,
                &it.tenant,
                &mut it.resource,
            )
        }
        RecordValue::DecisionRequirements(it) => {
            let intent = DecisionRequirementsIntent::Created.into();
            (
                it.decision_requirements_key,
                intent,
                &it.tenant,
                &mut it.resource,
            )
        }
        RecordValue::Form(it) => {
            let intent = FormIntent::Created.into();
            (it.form_key, intent, &it.tenant, &mut it.resource)
        }
        RecordValue::Resource(it) => {
            let intent = ResourceIntent::Created.into();
            (it.resource_key, intent, &it.tenant, &mut it.resource)
        }
        _ => unreachable!("only definitions have resources"),
    };
    *resource = content;
    p.tenant = Tenant::from_stored(tenant);
    p.event(Key(key), intent, value);
    if matches!(intent, Intent::DecisionRequirements(_)) {
        for decision in decisions::of_requirements(p.txn, Key(key))? {
            p.event(
                Key(decision.decision_key),
                DecisionIntent::Created,
                decision,
            );
        }
    }
    Ok(())
}
