//! Tasks and the call activity.

use std::sync::Arc;

use skep_feel::Expression;

use super::{Number, Text};

/// The properties of a job that an element creates.
#[derive(Debug)]
pub struct Job {
    /// The job type, which workers subscribe to.
    pub job_type: Text,
    /// The number of attempts.
    pub retries: Number,
    /// Constant headers for the worker.
    pub headers: Vec<Header>,
    /// Jobs with a higher priority are handed out first. `None` is that of the process.
    pub priority: Option<Number>,
    /// Deployed files that the worker needs.
    pub linked_resources: Vec<LinkedResource>,
    /// For an AI agent, its type.
    pub agent_type: Option<Arc<str>>,
}

/// A deployed file that a worker needs for a job.
#[derive(Debug)]
pub struct LinkedResource {
    /// The id of the file.
    pub resource_id: Text,
    /// What the worker does with it.
    pub resource_type: Arc<str>,
    /// By which name the worker knows it; may be empty.
    pub link_name: Arc<str>,
    /// The version that the worker gets.
    pub binding: Binding,
}

/// A custom header. Keys are unique within an element.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(missing_docs, reason = "a pair of texts")]
pub struct Header {
    pub key: Arc<str>,
    pub value: Arc<str>,
}

/// The two forms of a script task.
#[derive(Debug)]
pub enum ScriptTask {
    /// Evaluated by the engine.
    Script(Script),
    /// Done by a job worker.
    Job(Job),
}

/// A FEEL script.
#[derive(Debug)]
pub struct Script {
    /// Custom headers, for its listeners.
    pub headers: Vec<Header>,
    /// The expression to evaluate.
    pub expression: Expression,
    /// The variable for the result.
    pub result_variable: Arc<str>,
}

/// The two forms of a business rule task.
#[derive(Debug)]
pub enum BusinessRuleTask {
    /// Evaluated by the engine.
    Decision(Decision),
    /// Done by a job worker.
    Job(Job),
}

/// A called decision.
#[derive(Debug)]
pub struct Decision {
    /// The version tag of its binding, if that is an expression.
    pub tag_expression: Option<Text>,
    /// Custom headers, for its listeners.
    pub headers: Vec<Header>,
    /// The id of the decision.
    pub decision_id: Text,
    /// The variable for the result.
    pub result_variable: Arc<str>,
    /// The version to call.
    pub binding: Binding,
}

/// Selects the version of a called process, decision or form.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Binding {
    /// The latest one at the time of the call.
    Latest,
    /// The version that was deployed together with the process.
    Deployment,
    /// The latest version with this tag.
    VersionTag(Arc<str>),
}

/// A called process.
#[derive(Debug)]
pub struct CallActivity {
    /// The id of the process to call.
    pub process_id: Text,
    /// The version to call.
    pub binding: Binding,
    /// The business id of the called instance. `None` is that of the caller.
    pub business_id: Option<Text>,
    /// Whether all variables of the called instance are copied back.
    pub propagate_all_child_variables: bool,
    /// Whether all visible variables are copied to the called instance.
    pub propagate_all_parent_variables: bool,
}

/// Work done by a person.
#[derive(Debug)]
pub struct UserTask {
    /// Whether a job worker or the engine manages the task.
    pub implementation: UserTaskImplementation,
    /// The form to fill in.
    pub form: Option<Form>,
    /// The user that the task is assigned to. A static number is kept as its text.
    pub assignee: Option<Text>,
    /// Groups whose members may claim the task.
    pub candidate_groups: Option<Candidates>,
    /// Users that may claim the task.
    pub candidate_users: Option<Candidates>,
    /// The due date: a static ISO date-time, or an expression.
    pub due_date: Option<Text>,
    /// The follow-up date: a static ISO date-time, or an expression.
    pub follow_up_date: Option<Text>,
    /// 0 to 100; only for the native implementation.
    pub priority: Option<Number>,
    /// As [`Job::priority`]; only for the other implementation.
    pub job_priority: Option<Number>,
    /// Constant headers for the application.
    pub headers: Vec<Header>,
    /// Jobs for which changes of the task wait; only for the native implementation.
    pub listeners: Vec<TaskListener>,
}

/// A listener of a user task: a job for which a change of the task waits.
#[derive(Debug, Clone)]
pub struct TaskListener {
    /// The change.
    pub event: TaskEvent,
    /// Type of the job.
    pub job_type: Text,
    /// Retries of the job.
    pub retries: Number,
}

/// A change of a user task.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names are those of the model")]
pub enum TaskEvent {
    Creating,
    Assigning,
    Updating,
    Completing,
    Canceling,
}

impl TaskEvent {
    /// Its name in a model.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            TaskEvent::Creating => "creating",
            TaskEvent::Assigning => "assigning",
            TaskEvent::Updating => "updating",
            TaskEvent::Completing => "completing",
            TaskEvent::Canceling => "canceling",
        }
    }

    /// The change with this name in a model, or with the name that the first versions had.
    #[must_use]
    pub fn named(name: &str) -> Option<TaskEvent> {
        Some(match name {
            "creating" | "create" => TaskEvent::Creating,
            "assigning" | "assignment" => TaskEvent::Assigning,
            "updating" | "update" => TaskEvent::Updating,
            "completing" | "complete" => TaskEvent::Completing,
            "canceling" | "cancel" => TaskEvent::Canceling,
            _ => return None,
        })
    }
}

/// How a user task is managed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UserTaskImplementation {
    /// As a job with the type `io.camunda.zeebe:userTask`.
    JobWorker,
    /// By the engine itself.
    Native,
}

impl UserTaskImplementation {
    /// The name in messages to users.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            UserTaskImplementation::JobWorker => "job worker",
            UserTaskImplementation::Native => "zeebe user task",
        }
    }
}

/// The form of a user task.
#[derive(Debug)]
pub struct Form {
    /// The reference to the form.
    pub reference: FormReference,
    /// The version, if it is a deployed form.
    pub binding: Binding,
}

/// A reference to a form.
#[derive(Debug)]
pub enum FormReference {
    /// A key that the application resolves, or `camunda-forms:bpmn:ID` for a form embedded in the
    /// process.
    Key(Text),
    /// The id of a deployed form.
    Id(Text),
    /// A reference to an external form.
    External(Text),
}

/// A list of groups or users.
#[derive(Debug, Clone)]
pub enum Candidates {
    /// Known at deployment.
    Static(Vec<Arc<str>>),
    /// Must evaluate to a list of strings.
    Expression(Expression),
}
