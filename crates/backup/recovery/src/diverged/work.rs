//! Sums up records by process instance. Pure.
//!
//! **Invariant**: memory is bounded. If there are too many instances, those with the lowest keys
//! are kept, each with all its events.

use std::collections::BTreeMap;
use std::sync::Arc;

use skep_admin::diverged::{Change, Instance};
use skep_admin::instances::{Input, InstanceKey};
use skep_protocol::access::{Permission, ResourceType, Rights};
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::{
    Intent, ProcessInstanceIntent, Record, RecordType, RecordValue, Tenant, ValueType, values,
};

use super::limits::{CHANGES_MAX, ELEMENTS_MAX, NAME_BYTES_MAX};

/// Where a record is.
#[derive(Clone, Copy)]
pub(super) struct Place {
    pub partition: u32,
    pub time_ms: u64,
}

/// What the records so far have done.
#[derive(Default)]
pub(super) struct Work {
    rights: Option<Arc<Rights>>,
    after: i64,
    capacity: usize,
    pub instances: BTreeMap<i64, Instance>,
    /// Whether there are instances with higher keys.
    pub is_cut: bool,
    pub changes: BTreeMap<ValueType, Vec<Change>>,
    pub changes_omitted: u64,
    pub inputs: Vec<Input>,
}

impl Work {
    /// Collects up to `capacity` readable instances with keys above `after`.
    pub fn new(rights: Option<Arc<Rights>>, after: i64, capacity: usize) -> Work {
        Work {
            rights,
            after,
            capacity,
            ..Work::default()
        }
    }

    pub fn add(&mut self, record: &Record, place: Place) {
        if record.record_type != RecordType::Event {
            return;
        }
        let (key, process): (i64, &str) = match &record.value {
            RecordValue::ProcessInstance(value) => return self.add_element(record, value, place),
            RecordValue::JobBatch(batch) => {
                // Their workers may have done the work.
                for job in batch.jobs.iter().filter_map(|one| one.job.as_ref()) {
                    let tenant = Tenant::from_stored(&job.tenant);
                    if let Some(instance) = self.instance(
                        job.process_instance_key,
                        &job.bpmn_process_id,
                        &tenant,
                        place,
                    ) {
                        count(instance, "JOB ACTIVATED".to_owned());
                    }
                }
                return;
            }
            RecordValue::Job(value) => (value.process_instance_key, &value.bpmn_process_id),
            RecordValue::UserTask(value) => (value.process_instance_key, &value.bpmn_process_id),
            RecordValue::Variable(value) => (value.process_instance_key, &value.bpmn_process_id),
            RecordValue::Incident(value) => (value.process_instance_key, &value.bpmn_process_id),
            RecordValue::ProcessMessageSubscription(value) => {
                (value.process_instance_key, &value.bpmn_process_id)
            }
            RecordValue::ProcessInstanceBusinessId(value) => {
                (value.process_instance_key, &value.bpmn_process_id)
            }
            _ => return self.add_change(record, place),
        };
        if let Some(instance) = self.instance(key, process, &record.tenant, place)
            && !is_transitional(record.intent)
        {
            count(instance, event(record.intent));
        }
    }

    fn add_element(&mut self, record: &Record, value: &values::ProcessInstance, place: Place) {
        use ProcessInstanceIntent as Element;
        let key = value.process_instance_key;
        let (Some(instance), Intent::ProcessInstance(intent)) = (
            self.instance(key, &value.bpmn_process_id, &record.tenant, place),
            record.intent,
        ) else {
            return;
        };
        match (record.key.0 == key, intent) {
            (true, Element::ElementActivating) => {
                instance.is_created = true;
                instance.is_restorable = value.parent_process_instance_key <= 0;
            }
            (
                true,
                Element::ElementCompleted
                | Element::ElementTerminating
                | Element::ElementTerminated,
            ) => {
                let state = if intent == Element::ElementCompleted {
                    "COMPLETED"
                } else {
                    "TERMINATED"
                };
                (instance.state, instance.is_restorable) = (state.to_owned(), false);
            }
            (false, Element::ElementCompleted) => {
                let (elements, id) = (&mut instance.completed_elements, short(&value.element_id));
                if elements.len() < ELEMENTS_MAX && !elements.contains(&id) {
                    elements.push(id);
                }
                count(instance, "ELEMENT COMPLETED".to_owned());
            }
            (false, Element::ElementTerminated) => count(instance, "ELEMENT TERMINATED".to_owned()),
            (true, Element::ElementMigrated | Element::Suspended | Element::Resumed) => {
                count(instance, event(record.intent))
            }
            _ => {}
        }
    }

    fn instance(
        &mut self,
        key: i64,
        process: &str,
        tenant: &Tenant,
        place: Place,
    ) -> Option<&mut Instance> {
        let may_read = self.rights.as_ref().is_none_or(|rights| {
            let readable = rights.ids(
                ResourceType::ProcessDefinition,
                Permission::ReadProcessInstance,
            );
            rights.has_tenant(tenant) && readable.contains(process)
        });
        if key <= self.after.max(0) || !may_read {
            return None;
        }
        self.instances.entry(key).or_insert_with(|| Instance {
            process_instance_key: InstanceKey(key),
            process_definition_id: short(process),
            tenant_id: tenant.id().to_owned(),
            is_created: false,
            state: "ACTIVE".to_owned(),
            events: BTreeMap::new(),
            completed_elements: Vec::new(),
            last_ms: 0,
            current: None,
            is_restorable: false,
            restored_as: None,
            duplicate_reason: None,
        });
        if self.instances.len() > self.capacity {
            self.instances.pop_last();
            self.is_cut = true;
        }
        let instance = self.instances.get_mut(&key)?;
        instance.last_ms = place.time_ms;
        Some(instance)
    }

    fn add_change(&mut self, record: &Record, place: Place) {
        let intent = record.intent;
        let is_upkeep = matches!(
            intent.name(),
            "EXPIRED" | "FETCHED" | "FOUND" | "APPENDED" | "ABORTED"
        );
        if is_upkeep || is_transitional(intent) {
            return;
        }
        let Some((name, has_tenant)) = subject(record, place.partition) else {
            return;
        };
        let listed = self.changes.entry(intent.value_type()).or_default();
        if listed.len() >= CHANGES_MAX {
            self.changes_omitted += 1;
            return;
        }
        listed.push(Change {
            time_ms: place.time_ms,
            event: event(intent),
            name: short(&name),
            tenant_id: has_tenant.then(|| record.tenant.id().to_owned()),
        });
    }
}

/// The name of what a record changes, and whether that belongs to a tenant. A correlation key is
/// not named, since it is the value of a variable.
fn subject(record: &Record, partition: u32) -> Option<(String, bool)> {
    use RecordValue as V;
    Some(match &record.value {
        V::Message(value) => (value.name.clone(), true),
        V::Signal(value) if !value.is_distributed => (value.signal_name.clone(), true),
        V::Document(value) => (value.document_id.clone(), true),
        V::TimerUpdate(_) => (record.key.to_string(), true),
        V::HistoryDeletion(value) => (value.resource_key.to_string(), false),
        // All partitions record the others.
        _ if partition != DEPLOYMENT_PARTITION.0 => return None,
        V::Process(value) => (value.bpmn_process_id.clone(), true),
        V::Decision(value) => (value.decision_id.clone(), true),
        V::Form(value) => (value.form_id.clone(), true),
        V::Resource(value) => (value.resource_id.clone(), true),
        V::ClusterVariable(value) => (value.name.clone(), !value.tenant_id.is_empty()),
        V::RetryBackoff(value) => (value.job_type.clone(), true),
        V::JobPause(value) => (value.job_type.clone(), !value.is_global),
        V::GlobalListener(value) => (value.id.clone(), false),
        V::BatchOperationCreation(value) => (value.batch_operation_key.to_string(), false),
        V::Purge(value) => (value.change_id.to_string(), false),
        V::User(entry)
        | V::Group(entry)
        | V::Role(entry)
        | V::Tenant(entry)
        | V::MappingRule(entry)
        | V::Authorization(entry) => {
            let mut ids = vec![&*entry.id, &*entry.owner_id, &*entry.resource_id];
            ids.retain(|id| !id.is_empty());
            (ids.join(" "), false)
        }
        _ => return None,
    })
}

/// Whether another event completes this one, as `COMPLETED` does `COMPLETING`.
fn is_transitional(intent: Intent) -> bool {
    intent.name().ends_with("ING")
}

fn event(intent: Intent) -> String {
    format!("{} {}", intent.value_type().name(), intent.name())
}

fn count(instance: &mut Instance, event: String) {
    *instance.events.entry(event).or_default() += 1;
}

fn short(name: &str) -> String {
    match name.len() > NAME_BYTES_MAX {
        true => format!("{}…", &name[..name.floor_char_boundary(NAME_BYTES_MAX)]),
        false => name.to_owned(),
    }
}
