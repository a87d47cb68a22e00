//! What a rewind takes back: the work of an instance since its point.

use prost::Message;
use skep_protocol::values::{self, BpmnElementType, PathKeys};
use skep_protocol::{
    Intent, JobIntent, ProcessInstanceIntent, ProcessMessageSubscriptionIntent, Record,
    RecordValue, UserTaskIntent,
};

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
}

impl Since {
    /// Notes a record of the instance. Returns whether that changes anything.
    pub fn observe(&mut self, record: &Record) -> bool {
        let path = &mut self.path;
        let keys = match (record.intent, &record.value) {
            (
                Intent::ProcessMessageSubscription(ProcessMessageSubscriptionIntent::Correlated),
                RecordValue::ProcessMessageSubscription(message),
            ) => {
                self.messages.push(message.clone());
                return true;
            }
            (_, RecordValue::ProcessInstanceRewind(rewind)) => {
                unite(&mut self.marked, &rewind.abandoned);
                unite(&mut self.marked, &rewind.replaced);
                return true;
            }
            (
                Intent::ProcessInstance(ProcessInstanceIntent::ElementActivating),
                RecordValue::ProcessInstance(value),
            ) if value.element_type() != BpmnElementType::Process => &mut path.elements,
            (Intent::ProcessInstance(ProcessInstanceIntent::SequenceFlowTaken), _) => {
                &mut path.flows
            }
            (Intent::Job(JobIntent::Created), _) => &mut path.jobs,
            (Intent::UserTask(UserTaskIntent::Creating), _) => &mut path.user_tasks,
            _ => return false,
        };
        keys.push(record.key.0);
        true
    }

    /// Adds work that may overlap with this one.
    pub(crate) fn absorb(&mut self, mut other: Since) {
        self.messages.append(&mut other.messages);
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
