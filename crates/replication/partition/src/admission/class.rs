//! What a client's command means for the load of a partition.

use skep_protocol::*;

use super::turns::Lane;

/// The queues of a partition, in the order of their priority.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Class {
    /// Administration: backups, deployments, identity.
    Control,
    /// Commands for existing instances.
    Finish,
    /// Messages and signals, which may continue instances or start them.
    Message,
    /// New instances, and evaluations on request.
    Start,
}

impl Class {
    /// All classes.
    pub const ALL: [Class; 4] = [Class::Control, Class::Finish, Class::Message, Class::Start];

    /// The class of a command.
    pub const fn of(intent: Intent) -> Class {
        match intent {
            Intent::ProcessInstanceCreation(_)
            | Intent::ConditionalEvaluation(_)
            | Intent::DecisionEvaluation(_)
            | Intent::Expression(_) => Class::Start,
            Intent::Message(_) | Intent::MessageCorrelation(_) | Intent::Signal(_) => {
                Class::Message
            }
            Intent::Checkpoint(_)
            | Intent::Deployment(_)
            | Intent::ResourceDeletion(_)
            | Intent::Identity(_)
            | Intent::BatchOperationLifecycleManagement(_)
            | Intent::Clock(_)
            | Intent::JobPause(_)
            | Intent::RetryBackoff(_)
            | Intent::Scale(_)
            | Intent::Settings(_)
            | Intent::Facts(_)
            | Intent::Purge(_) => Class::Control,
            _ => Class::Finish,
        }
    }

    /// Whether its commands are shed under overload.
    pub const fn is_new_work(self) -> bool {
        matches!(self, Class::Message | Class::Start)
    }

    /// The class gets at least one in so many parts of the time. New work gets little, since each
    /// start can cause dozens of completions.
    pub(super) const fn parts(self) -> u32 {
        match self {
            Class::Control | Class::Finish => 4,
            Class::Message | Class::Start => 100,
        }
    }
}

/// With whom a command takes turns, as far as it says that. The leader looks up the process of a key.
pub(super) fn lane(command: &Command) -> Lane {
    let subject: (&str, i64) = match &command.value {
        RecordValue::JobBatch(it) => (&it.job_type, -1),
        _ if !Class::of(command.intent).is_new_work() => return Lane::default(),
        RecordValue::ProcessInstanceCreation(it) if it.bpmn_process_id.is_empty() => {
            ("", it.process_definition_key)
        }
        RecordValue::ProcessInstanceCreation(it) => (&it.bpmn_process_id, 0),
        RecordValue::DecisionEvaluation(it) => (&it.decision_id, it.decision_key),
        RecordValue::Message(it) => (&it.name, 0),
        RecordValue::MessageCorrelation(it) => (&it.name, 0),
        RecordValue::Signal(it) => (&it.signal_name, 0),
        _ => ("", 0),
    };
    Lane::of(&command.tenant, subject)
}

/// Whether a command is dropped if its caller leaves before the evaluation. The result of a job is
/// not: its work is done, and would be done again.
pub const fn expires(intent: Intent) -> bool {
    !matches!(Class::of(intent), Class::Control)
        && !matches!(intent, Intent::Job(_) | Intent::JobBatch(_))
        && !relieves(intent)
}

/// Whether a command passes a fixed limit and the write rate, as in Zeebe. Refusing it would lead to
/// more records, not fewer.
pub(super) const fn relieves(intent: Intent) -> bool {
    matches!(
        intent,
        Intent::Job(JobIntent::Complete | JobIntent::Fail)
            | Intent::ProcessInstance(ProcessInstanceIntent::Cancel)
            | Intent::Deployment(DeploymentIntent::Create)
            // Load must not prevent backups.
            | Intent::Checkpoint(_)
            // The caller that causes the load can be locked out.
            | Intent::Identity(IdentityIntent::Update | IdentityIntent::Delete)
    )
}

/// Whether a command adds data, and so is refused on a nearly full disk.
pub(super) const fn needs_space(intent: Intent) -> bool {
    Class::of(intent).is_new_work()
        || matches!(
            intent,
            Intent::Deployment(_)
                | Intent::ClusterVariable(ClusterVariableIntent::Create)
                | Intent::Document(
                    DocumentIntent::Append | DocumentIntent::Create | DocumentIntent::Import
                )
        )
}
