//! Finds out from a partition's records what has started each instance. Pure.
//!
//! Keys differ between timelines, so a cause is identified by its content.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use serde_json::Value;
use skep_protocol::values::{self, BpmnEventType};
use skep_protocol::{
    Key, MessageStartEventSubscriptionIntent, ProcessEventIntent, ProcessInstanceIntent, Record,
    RecordType, RecordValue, TimerIntent,
};

/// What two starts of a process have in common if they are the same.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Cause {
    /// For the operator: "the same ...".
    pub name: &'static str,
    fingerprint: u64,
}

/// What else is known about a cause.
pub(super) enum Trigger {
    Timer(Key, values::Timer),
    /// With the fingerprint of its variables.
    Message(Key, u64),
    Other,
}

/// One cause of an instance. It has two if it also has a business id.
pub(super) struct Start {
    pub instance: Key,
    pub cause: Cause,
    pub trigger: Trigger,
}

impl Cause {
    /// The narrower cause of a start message that has an id.
    pub fn with_message_id(self, id: &str) -> Cause {
        Cause {
            name: "message id",
            fingerprint: fingerprint((self.fingerprint, id)),
        }
    }

    /// The same for one that has only its variables to tell it from others.
    pub fn with_variables(self, variables: u64) -> Cause {
        Cause {
            name: "message and variables",
            fingerprint: fingerprint((self.fingerprint, variables)),
        }
    }
}

pub(super) fn fingerprint(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

/// The same for variables, whatever their spelling and order.
pub(super) fn fingerprint_of_json(text: &str) -> u64 {
    match serde_json::from_str::<Value>(if text.is_empty() { "{}" } else { text }) {
        Ok(mut value) => {
            value.sort_all_objects();
            fingerprint(value.to_string())
        }
        Err(_) => fingerprint(text),
    }
}

/// Follows the records of one partition.
#[derive(Default)]
pub(super) struct Observer {
    /// The start timer that has just fired.
    timer: Option<(Key, values::Timer)>,
    /// For instances whose start event is not yet active: its variables and timer.
    pending: BTreeMap<i64, (u64, Option<(Key, values::Timer)>)>,
    /// Whether the records are those of a restored instance, which is no new start.
    is_restoring: bool,
}

impl Observer {
    /// The cause that a record reveals.
    pub fn observe(&mut self, record: &Record) -> Option<Start> {
        match &record.value {
            RecordValue::ProcessInstanceCreation(value) => {
                self.is_restoring = record.record_type == RecordType::Command
                    && value.bpmn_process_id.is_empty()
                    && value.process_definition_key <= 0;
            }
            _ if self.is_restoring || record.record_type != RecordType::Event => {}
            RecordValue::Timer(timer)
                if record.intent == TimerIntent::Triggered.into()
                    && timer.element_instance_key <= 0 =>
            {
                self.timer = Some((record.key, timer.clone()));
            }
            // The event that starts an instance gets the next key after it.
            RecordValue::ProcessEvent(event)
                if record.intent == ProcessEventIntent::Triggering.into()
                    && record.key.0 - 1 == event.process_instance_key =>
            {
                let variables = fingerprint_of_json(&event.variables);
                self.pending
                    .insert(event.process_instance_key, (variables, self.timer.take()));
            }
            RecordValue::MessageStartEventSubscription(it)
                if record.intent == MessageStartEventSubscriptionIntent::Correlated.into() =>
            {
                let content = (&*it.bpmn_process_id, &it.message_name, &it.correlation_key);
                return Some(Start {
                    trigger: Trigger::Message(
                        Key(it.message_key),
                        fingerprint_of_json(&it.variables),
                    ),
                    ..start(
                        record,
                        it.process_instance_key,
                        "message and correlation key",
                        content,
                    )
                });
            }
            RecordValue::ProcessInstanceBusinessId(it) => {
                let content = (&*it.bpmn_process_id, &it.business_id);
                return Some(start(
                    record,
                    it.process_instance_key,
                    "business id",
                    content,
                ));
            }
            RecordValue::ProcessInstance(value)
                if record.intent == ProcessInstanceIntent::ElementActivating.into() =>
            {
                return self.activated(record, value);
            }
            _ => {}
        }
        None
    }

    fn activated(&mut self, record: &Record, value: &values::ProcessInstance) -> Option<Start> {
        let (instance, process) = (value.process_instance_key, &*value.bpmn_process_id);
        if record.key.0 == instance {
            let has_id = value.parent_process_instance_key <= 0 && !value.business_id.is_empty();
            return has_id.then(|| {
                start(
                    record,
                    instance,
                    "business id",
                    (process, &value.business_id),
                )
            });
        }
        let (variables, timer) = self.pending.remove(&instance)?;
        let of_event = |name, detail: u64| {
            start(
                record,
                instance,
                name,
                (process, &*value.element_id, detail),
            )
        };
        match value.event_type() {
            BpmnEventType::Signal => Some(of_event("signal and variables", variables)),
            BpmnEventType::Conditional => Some(of_event("condition and variables", variables)),
            _ => timer.map(|(key, timer)| {
                // The due dates of a counted cycle shift when it fires late, or is deployed again.
                let occurrence = match timer.repetitions {
                    1.. => i64::from(timer.repetitions),
                    _ => timer.due_date,
                };
                Start {
                    trigger: Trigger::Timer(key, timer),
                    ..of_event("timer", occurrence.cast_unsigned())
                }
            }),
        }
    }
}

fn start(record: &Record, instance: i64, name: &'static str, content: impl Hash) -> Start {
    Start {
        instance: Key(instance),
        cause: Cause {
            name,
            fingerprint: fingerprint((&record.tenant, content)),
        },
        trigger: Trigger::Other,
    }
}
