//! What a rewind takes back: the work of an instance since its point.

use std::borrow::Cow;
use std::collections::BTreeSet;

use prost::Message;
use skep_protocol::values::{self, BpmnElementType, BpmnEventType, PathKeys};
use skep_protocol::{
    Intent, JobIntent, ProcessInstanceIntent, ProcessMessageSubscriptionIntent, Record,
    RecordValue, TimerIntent, UserTaskIntent,
};

use super::mappings::Migrations;

/// What makes a past instance that of a rewind.
#[derive(Clone, PartialEq, Message)]
pub struct PastRewind {
    /// The operator's instructions.
    #[prost(message, required, tag = "1")]
    pub instructions: values::Rewind,
    /// The batch operation; 0 in a dry run.
    #[prost(int64, tag = "2")]
    pub batch_operation_key: i64,
    /// The time of the point, in epoch milliseconds.
    #[prost(int64, tag = "3")]
    pub time: i64,
    /// What has happened after it.
    #[prost(message, required, tag = "4")]
    pub since: Since,
}

/// The work of a root instance and of those that it calls.
#[derive(Clone, PartialEq, Message)]
pub struct Since {
    /// The messages that it has consumed.
    #[prost(message, repeated, tag = "1")]
    pub messages: Vec<values::ProcessMessageSubscription>,
    /// What has begun.
    #[prost(message, required, tag = "2")]
    pub path: PathKeys,
    /// The instances that have continued it after its end, and whose work is included.
    #[prost(int64, repeated, tag = "3")]
    pub successors: Vec<i64>,
    /// Whether there was too much to note.
    #[prost(bool, tag = "4")]
    pub is_incomplete: bool,
    /// What other rewinds have marked, which are taken back too.
    #[prost(message, required, tag = "5")]
    pub marked: PathKeys,
    /// Its work, in the order in which that has ended.
    #[prost(message, repeated, tag = "6")]
    pub work: Vec<Work>,
    /// Its migrations.
    #[prost(message, required, tag = "7")]
    pub migrations: Migrations,
}

/// A job or user task that was done, the event of a timer, a signal or a condition, or the
/// completion of a scope.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Work {
    /// Its key, or 0.
    #[prost(int64, tag = "1")]
    pub key: i64,
    /// Its element; for a completion, with a suffix.
    #[prost(string, tag = "2")]
    pub element_id: String,
    /// The number of listed messages that came before it.
    #[prost(uint64, tag = "3")]
    pub messages: u64,
    /// The process definition that has the element.
    #[prost(int64, tag = "4")]
    pub process_definition_key: i64,
}

impl Work {
    /// The process definition and the id of the work that ends with this event.
    pub(crate) fn ended_by(record: &Record) -> Option<(i64, Cow<'_, str>)> {
        let (definition, element_id): (i64, &str) = match (record.intent, &record.value) {
            (Intent::Job(JobIntent::Completed | JobIntent::ErrorThrown), RecordValue::Job(it)) => {
                (it.process_definition_key, &it.element_id)
            }
            (Intent::UserTask(UserTaskIntent::Completing), RecordValue::UserTask(it)) => {
                (it.process_definition_key, &it.element_id)
            }
            (Intent::Timer(TimerIntent::Triggered), RecordValue::Timer(it)) => {
                (it.process_definition_key, &it.target_element_id)
            }
            (
                Intent::ProcessInstance(ProcessInstanceIntent::ElementCompleted),
                RecordValue::ProcessInstance(it),
            ) if matches!(
                it.event_type(),
                BpmnEventType::Signal | BpmnEventType::Conditional
            ) =>
            {
                (it.process_definition_key, &it.element_id)
            }
            (
                Intent::ProcessInstance(ProcessInstanceIntent::ElementCompleting),
                RecordValue::ProcessInstance(it),
            ) => {
                let id = Work::completion(&it.element_id, it.element_type())?;
                return Some((it.process_definition_key, id.into()));
            }
            _ => return None,
        };
        Some((definition, element_id.into()))
    }

    /// The id of the completion of a scope; `None` for other elements. It has a suffix, since a
    /// multi-instance body shares the element's id with its repetitions and their jobs.
    pub(crate) fn completion(element_id: &str, element_type: BpmnElementType) -> Option<String> {
        use BpmnElementType as Type;
        match element_type {
            Type::MultiInstanceBody => Some(format!("{element_id}/body")),
            Type::Process
            | Type::SubProcess
            | Type::EventSubProcess
            | Type::AdHocSubProcess
            | Type::CallActivity => Some(format!("{element_id}/scope")),
            _ => None,
        }
    }

    /// The element id and the suffix of the id of work.
    pub(crate) fn split(id: &str) -> (&str, &str) {
        id.split_at(id.find('/').unwrap_or(id.len()))
    }

    /// The same work in a list that begins with further messages.
    pub(crate) fn after(mut self, messages: usize) -> Work {
        self.messages = self.messages.saturating_add(messages as u64);
        self
    }
}

impl Since {
    /// Notes a record of the instance. Returns whether that changes anything.
    pub fn observe(&mut self, record: &Record) -> bool {
        if self.migrations.observe(record) {
            return true;
        }
        let messages = self.messages.len() as u64;
        if let Some((process_definition_key, element_id)) = Work::ended_by(record) {
            self.work.push(Work {
                key: record.key.0,
                element_id: element_id.into_owned(),
                messages,
                process_definition_key,
            });
            return true;
        }
        let keys = match (record.intent, &record.value) {
            (
                Intent::ProcessMessageSubscription(ProcessMessageSubscriptionIntent::Correlated),
                RecordValue::ProcessMessageSubscription(message),
            ) => {
                match message.is_redelivered {
                    // Both it and the work before it are listed already, or precede the point.
                    true => {
                        let earlier = self.work.partition_point(|it| it.messages < messages);
                        self.work.truncate(earlier);
                    }
                    false => self.messages.push(message.clone()),
                }
                return true;
            }
            (_, RecordValue::ProcessInstanceRewind(rewind)) => {
                unite(&mut self.marked, &rewind.abandoned);
                unite(&mut self.marked, &rewind.replaced);
                // What is about to be repeated must not count twice for the next message.
                let marked = &self.marked;
                let marked = [&marked.jobs, &marked.user_tasks, &marked.elements];
                self.work.retain(|it| {
                    it.messages < messages
                        || marked
                            .iter()
                            .all(|keys| keys.binary_search(&it.key).is_err())
                });
                return true;
            }
            (
                Intent::ProcessInstance(ProcessInstanceIntent::ElementActivating),
                RecordValue::ProcessInstance(value),
            ) if value.element_type() != BpmnElementType::Process => &mut self.path.elements,
            (Intent::ProcessInstance(ProcessInstanceIntent::SequenceFlowTaken), _) => {
                &mut self.path.flows
            }
            (Intent::Job(JobIntent::Created), _) => &mut self.path.jobs,
            (Intent::UserTask(UserTaskIntent::Creating), _) => &mut self.path.user_tasks,
            _ => return false,
        };
        keys.push(record.key.0);
        true
    }

    /// Adds work that may overlap with this one.
    pub(crate) fn absorb(&mut self, other: Since) {
        let known: BTreeSet<i64> = self.work.iter().map(|it| it.key).collect();
        for work in other.work.into_iter().filter(|it| !known.contains(&it.key)) {
            self.work.push(work.after(self.messages.len()));
        }
        self.messages.extend(other.messages);
        self.migrations.absorb(&other.migrations);
        self.is_incomplete |= other.is_incomplete;
        unite(&mut self.path, &other.path);
        unite(&mut self.marked, &other.marked);
    }
}

fn unite(own: &mut PathKeys, other: &PathKeys) {
    for (own, other) in [
        (&mut own.elements, &other.elements),
        (&mut own.jobs, &other.jobs),
        (&mut own.user_tasks, &other.user_tasks),
        (&mut own.flows, &other.flows),
    ] {
        own.extend(other);
        own.sort_unstable();
        own.dedup();
    }
}
