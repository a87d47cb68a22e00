//! New keys for everything that belongs to an instance that comes back.
//!
//! A key is never used twice: indexes, exporters and whoever they export to would mix up what has
//! ended and what runs.
//!
//! **Invariant**: the new keys have the order of the former ones. What is older is still found first
//! in every table.

use std::collections::BTreeMap;

use skep_protocol::values::BpmnElementType;
use skep_protocol::{Command, Intent, ProcessInstanceBatchIntent, RecordValue};

use crate::behaviours::instances::{from_text, to_text};
use crate::past::{PastElement, PastInstance};
use crate::processing::{Processing, Result};
use crate::tables::lists;

/// What each former key has become.
#[derive(Debug, Default)]
pub(super) struct Keys(BTreeMap<i64, i64>);

impl Keys {
    /// Gives everything new keys, apart from what has one in `kept`.
    pub fn renew(
        p: &mut Processing,
        past: &mut PastInstance,
        steps: &mut [Command],
        kept: &BTreeMap<i64, i64>,
    ) -> Result<Keys> {
        let mut keys = Keys::default();
        visit(past, steps, &mut |key| {
            keys.0.insert(*key, 0);
        });
        for (former, new) in &mut keys.0 {
            *new = match kept.get(former) {
                Some(present) => *present,
                None => p.next_key()?.0,
            };
        }
        visit(past, steps, &mut |key| *key = keys.0[key]);
        let terminate = Intent::ProcessInstanceBatch(ProcessInstanceBatchIntent::Terminate);
        for step in steps {
            match &mut step.value {
                RecordValue::ProcessInstanceBatch(batch) if step.intent == terminate => {
                    batch.index = keys.reached(batch.index);
                }
                RecordValue::ConditionalSubscription(value) => {
                    value.reached = keys.reached(value.reached);
                }
                _ => {}
            }
        }
        Ok(keys)
    }

    /// The new key of what had the highest former key up to this one; -1 if nothing had.
    fn reached(&self, former: i64) -> i64 {
        let before = self.0.range(..=former).next_back();
        before.map_or(-1, |(_, &new)| new)
    }
}

/// Visits every key that was given to the instance or to something of its own.
fn visit(past: &mut PastInstance, steps: &mut [Command], visit: &mut dyn FnMut(&mut i64)) {
    // Neither 0 nor -1 is a key.
    let visit = &mut |key: &mut i64| {
        if *key > 0 {
            visit(key);
        }
    };
    for element in &mut past.elements {
        visit_element(element, visit);
    }
    for message in &mut past.messages {
        visit(&mut message.element_instance_key);
        visit(&mut message.process_instance_key);
    }
    for step in steps {
        visit(&mut step.key.0);
        match &mut step.value {
            RecordValue::ProcessInstance(value) => {
                visit(&mut value.process_instance_key);
                visit(&mut value.flow_scope_key);
                visit(&mut value.parent_process_instance_key);
                visit(&mut value.parent_element_instance_key);
            }
            RecordValue::ProcessInstanceBatch(value) => {
                visit(&mut value.process_instance_key);
                visit(&mut value.batch_element_instance_key);
            }
            RecordValue::ConditionalSubscription(value) => {
                visit(&mut value.element_instance_key);
                visit(&mut value.process_instance_key);
                let changes = value.changes.iter_mut();
                changes.for_each(|change| visit(&mut change.scope_key));
            }
            _ => {}
        }
    }
}

fn visit_element(element: &mut PastElement, visit: &mut dyn FnMut(&mut i64)) {
    visit(&mut element.key);
    let instance = &mut element.instance;
    visit(&mut instance.process_instance_key);
    visit(&mut instance.flow_scope_key);
    visit(&mut instance.parent_process_instance_key);
    visit(&mut instance.parent_element_instance_key);
    visit(&mut instance.job_key);
    visit(&mut instance.called_process_instance_key);
    visit(&mut instance.compensation_key);
    visit(&mut instance.user_task_key);
    for variable in &mut element.variables {
        visit(&mut variable.variable.key);
    }
    if element.instance.element_type() == BpmnElementType::Process {
        visit_start_elements(element, visit);
    }
    if let Some(stored) = &mut element.job {
        visit(&mut stored.job.element_instance_key);
        visit(&mut stored.job.process_instance_key);
    }
    let waiting = element.task_transition.as_mut();
    for task in [
        element.user_task.as_mut(),
        waiting.map(|waiting| &mut waiting.task),
    ] {
        let Some(task) = task else { continue };
        visit(&mut task.user_task_key);
        visit(&mut task.element_instance_key);
        visit(&mut task.process_instance_key);
    }
    let waiting = element.task_transition.as_mut();
    if let Some(document) = waiting.and_then(|waiting| waiting.document.as_mut()) {
        visit(&mut document.scope_key);
    }
    for message in &mut element.messages {
        visit(&mut message.key);
        visit(&mut message.value.element_instance_key);
        visit(&mut message.value.process_instance_key);
    }
    visit_keyed(element, visit);
}

fn visit_keyed(element: &mut PastElement, visit: &mut dyn FnMut(&mut i64)) {
    for incident in &mut element.incidents {
        visit(&mut incident.key);
        visit(&mut incident.value.process_instance_key);
        visit(&mut incident.value.element_instance_key);
        visit(&mut incident.value.job_key);
        visit(&mut incident.value.variable_scope_key);
    }
    for timer in &mut element.timers {
        visit(&mut timer.key);
        visit(&mut timer.value.element_instance_key);
        visit(&mut timer.value.process_instance_key);
    }
    for trigger in &mut element.triggers {
        visit(&mut trigger.key);
        visit(&mut trigger.value.scope_key);
        visit(&mut trigger.value.process_instance_key);
    }
    for signal in &mut element.signals {
        visit(&mut signal.key);
        visit(&mut signal.value.catch_event_instance_key);
    }
    for condition in &mut element.conditions {
        visit(&mut condition.key);
        visit(&mut condition.value.element_instance_key);
        visit(&mut condition.value.process_instance_key);
    }
    for one in &mut element.compensations {
        visit(&mut one.key);
        visit(&mut one.value.process_instance_key);
        visit(&mut one.value.compensable_activity_instance_key);
        visit(&mut one.value.compensable_activity_scope_key);
        visit(&mut one.value.throw_event_instance_key);
        visit(&mut one.value.compensation_handler_instance_key);
        one.value.enclosing.iter_mut().for_each(&mut *visit);
    }
}

/// The elements at which a process instance has yet to start, with the keys of their scopes.
fn visit_start_elements(element: &mut PastElement, visit: &mut dyn FnMut(&mut i64)) {
    let lists = element.lists.iter_mut();
    for list in lists.filter(|list| list.name == lists::ITEMS) {
        // A long item is empty in its page.
        for text in list.items.iter_mut().filter(|text| !text.is_empty()) {
            let (mut scope, id) = from_text(text);
            visit(&mut scope.0);
            *text = to_text(scope, &id);
        }
    }
}
