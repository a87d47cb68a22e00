//! What a record of the abandoned path means for the operator.

use skep_protocol::values::{BpmnElementType as Element, BpmnEventType};
use skep_protocol::{
    Intent, JobIntent, ProcessInstanceIntent, ProcessMessageSubscriptionIntent, Record,
    RecordValue, UserTaskIntent,
};

/// A consequence of a rewind.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Effect {
    /// A job of this type was done, and may have to be done again.
    Job(String),
    /// The same for a user task at this element.
    UserTask(String),
    /// A message with this name was consumed.
    Message(String),
    /// Something that cannot be taken back, or that is lost.
    Warning(String),
}

/// The effect of an event. `is_manual` says that it follows from a client's change of variables.
pub(super) fn of(record: &Record, is_manual: bool) -> Option<Effect> {
    let warning = |text: &str| Effect::Warning(text.to_owned());
    Some(match (record.intent, &record.value) {
        (Intent::Job(JobIntent::Completed | JobIntent::ErrorThrown), RecordValue::Job(job)) => {
            Effect::Job(job.job_type.to_string())
        }
        (Intent::UserTask(UserTaskIntent::Completed), RecordValue::UserTask(task)) => {
            Effect::UserTask(task.element_id.clone())
        }
        (
            Intent::ProcessMessageSubscription(ProcessMessageSubscriptionIntent::Correlated),
            RecordValue::ProcessMessageSubscription(message),
        ) if !message.is_redelivered => Effect::Message(message.message_name.clone()),
        (
            Intent::ProcessInstance(ProcessInstanceIntent::ElementCompleted),
            RecordValue::ProcessInstance(it),
        ) => {
            let throws = matches!(
                it.element_type(),
                Element::IntermediateThrowEvent | Element::EndEvent
            );
            let what = match (it.element_type(), it.event_type(), throws) {
                (Element::SendTask, ..) | (_, BpmnEventType::Message, true) => {
                    "has sent a message, which its receivers keep"
                }
                (_, BpmnEventType::Signal, true) => {
                    "has broadcast a signal, which its receivers keep"
                }
                (Element::EventSubProcess, ..) => return None,
                (_, BpmnEventType::Signal, false) => {
                    "has received a signal, which is not delivered again"
                }
                _ => return None,
            };
            Effect::Warning(format!("element '{}' {what}", it.element_id))
        }
        (Intent::ProcessInstance(ProcessInstanceIntent::Canceling), _) => {
            warning("its cancellation is undone")
        }
        (Intent::ProcessInstanceMigration(_), _) => warning("its migration is undone"),
        (Intent::ProcessInstanceModification(_), _) => warning("its modification is undone"),
        (_, RecordValue::Variable(variable)) if is_manual => Effect::Warning(format!(
            "a client has set variable '{}', which is undone",
            variable.name
        )),
        _ => return None,
    })
}
