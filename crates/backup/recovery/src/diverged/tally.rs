//! Counts records by tenant and process, as the preview of a restore shows them. Pure.
//!
//! **Invariants**
//! - Memory is bounded, and the result fits into a node message.
//! - The lists have no business id of an erased instance, and none of its messages.

use std::collections::{BTreeMap, BTreeSet};

use skep_admin::instances::InstanceKey;
use skep_admin::{ArchivedWork, Dropped, DroppedInstance, DroppedMessage, DroppedWork};
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::{
    DeploymentIntent, Intent, JobIntent, Key, MessageIntent, ProcessInstanceIntent, Record,
    RecordType, RecordValue, UserTaskIntent, values,
};

use super::limits::{COUNTED_ROWS_MAX, ENTRY_BYTES, ERASED_MESSAGES_MAX, LISTED_BYTES_MAX};

/// The work of the records so far. Those of each partition come in order.
#[derive(Default)]
pub(super) struct Tally {
    rows: BTreeMap<(String, Option<String>), DroppedWork>,
    /// By partition. Instances with lower keys are part of the restore point.
    first_started: BTreeMap<u32, i64>,
    instances: BTreeMap<i64, DroppedInstance>,
    messages: Vec<(i64, DroppedMessage)>,
    /// A message can be on another partition than its erasure, and so be read after it.
    erased_messages: BTreeSet<i64>,
    /// What the lists may still take.
    free_bytes: usize,
    is_cut: bool,
    /// Whether the archive lacks records.
    pub has_gap: bool,
}

fn given(text: &str) -> Option<String> {
    (!text.is_empty()).then(|| text.to_owned())
}

impl Tally {
    /// Without `lists`, it only counts.
    pub fn new(lists: bool) -> Tally {
        Tally {
            free_bytes: if lists { LISTED_BYTES_MAX } else { 0 },
            ..Tally::default()
        }
    }

    pub fn add(&mut self, records: &[Record], partition: u32) {
        for record in records {
            if let RecordValue::HistoryDeletion(deletion) = &record.value {
                self.erase(record.record_type, deletion, partition);
            }
            if record.record_type == RecordType::Event {
                self.add_event(record, partition);
            }
        }
    }

    fn erase(&mut self, kind: RecordType, deletion: &values::HistoryDeletion, partition: u32) {
        let instance = Key(deletion.resource_key);
        // These steps have no event.
        let is_step = deletion.only_messages() || instance.partition() != i64::from(partition);
        if kind != RecordType::Event && !(kind == RecordType::Command && is_step) {
            return;
        }
        if let Some(listed) = self.instances.get_mut(&instance.0) {
            listed.business_id = None;
        }
        if self.erased_messages.len() < ERASED_MESSAGES_MAX {
            self.erased_messages.extend(deletion.messages());
        }
    }

    fn add_event(&mut self, record: &Record, partition: u32) {
        use RecordValue as V;
        match (record.intent, &record.value) {
            (Intent::ProcessInstance(intent), V::ProcessInstance(value))
                if record.key.0 == value.process_instance_key =>
            {
                self.add_instance(record, intent, value, partition);
            }
            (_, V::ProcessInstanceBusinessId(value)) => {
                if let Some(listed) = self.instances.get_mut(&value.process_instance_key) {
                    listed.business_id = given(&value.business_id);
                }
            }
            (Intent::Job(JobIntent::Completed), V::Job(job)) => {
                let process = Some(&*job.bpmn_process_id);
                self.count(record, process, |it| &mut it.completed_jobs);
            }
            (Intent::UserTask(UserTaskIntent::Completed), V::UserTask(task)) => {
                let process = Some(&*task.bpmn_process_id);
                self.count(record, process, |it| &mut it.completed_user_tasks);
            }
            (Intent::Message(MessageIntent::Published), V::Message(message)) => {
                self.count(record, None, |it| &mut it.messages);
                if self.reserve(&[&message.name, &message.correlation_key, &message.message_id]) {
                    let listed = DroppedMessage {
                        tenant_id: record.tenant.id().to_owned(),
                        name: message.name.clone(),
                        correlation_key: message.correlation_key.clone(),
                        message_id: given(&message.message_id),
                    };
                    self.messages.push((record.key.0, listed));
                }
            }
            // All partitions record it.
            (Intent::Deployment(DeploymentIntent::Created), _)
                if partition == DEPLOYMENT_PARTITION.0 =>
            {
                self.count(record, None, |it| &mut it.deployments);
            }
            _ => {}
        }
    }

    fn add_instance(
        &mut self,
        record: &Record,
        intent: ProcessInstanceIntent,
        value: &values::ProcessInstance,
        partition: u32,
    ) {
        let (key, process) = (record.key.0, &*value.bpmn_process_id);
        let state = match intent {
            ProcessInstanceIntent::ElementActivating => {
                let first = self.first_started.entry(partition).or_insert(key);
                *first = key.min(*first);
                self.count(record, Some(process), |it| &mut it.started_instances);
                let is_root = value.parent_process_instance_key <= 0;
                if is_root && self.reserve(&[process, &value.business_id]) {
                    let listed = DroppedInstance {
                        process_instance_key: InstanceKey(key),
                        tenant_id: record.tenant.id().to_owned(),
                        process_definition_id: process.to_owned(),
                        business_id: given(&value.business_id),
                        state: DroppedInstance::ACTIVE.to_owned(),
                    };
                    self.instances.insert(key, listed);
                }
                return;
            }
            ProcessInstanceIntent::ElementCompleted => "COMPLETED",
            ProcessInstanceIntent::ElementTerminated => "TERMINATED",
            _ => return,
        };
        if let Some(listed) = self.instances.get_mut(&key) {
            state.clone_into(&mut listed.state);
        }
        let first = self.first_started.get(&partition);
        if first.is_none_or(|first| key < *first) {
            self.count(record, Some(process), |it| &mut it.ended_instances);
        }
    }

    fn count(
        &mut self,
        record: &Record,
        process: Option<&str>,
        column: fn(&mut DroppedWork) -> &mut u64,
    ) {
        let id = (record.tenant.id().to_owned(), process.map(str::to_owned));
        if self.rows.len() < COUNTED_ROWS_MAX || self.rows.contains_key(&id) {
            let row = self.rows.entry(id).or_insert_with_key(|id| DroppedWork {
                tenant_id: id.0.clone(),
                process_definition_id: id.1.clone(),
                ..DroppedWork::default()
            });
            *column(row) += 1;
        }
    }

    /// Whether the lists have room for an entry with these texts.
    fn reserve(&mut self, texts: &[&str]) -> bool {
        let bytes = ENTRY_BYTES + texts.iter().map(|text| text.len()).sum::<usize>();
        let left = self.free_bytes.checked_sub(bytes);
        self.free_bytes = left.unwrap_or(self.free_bytes);
        self.is_cut |= left.is_none();
        left.is_some()
    }

    /// `is_read` says whether the archive of the timeline was read to its end.
    pub fn finish(self, timeline: u32, is_read: bool) -> Dropped {
        let knows_erased = self.erased_messages.len() < ERASED_MESSAGES_MAX;
        let messages = self.messages.into_iter();
        let messages =
            messages.filter(|(key, _)| knows_erased && !self.erased_messages.contains(key));
        Dropped {
            work: self.rows.into_values().collect(),
            is_incomplete: true,
            archived: Some(ArchivedWork {
                timeline,
                instances: self.instances.into_values().collect(),
                messages: messages.map(|(_, listed)| listed).collect(),
                is_cut: self.is_cut || !is_read || !knows_erased,
                has_gap: self.has_gap,
            }),
            ..Dropped::default()
        }
    }
}
